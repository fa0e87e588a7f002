/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.h: what a host asks of another one with "duetctl host --second", and
 * the answers.  commands/host-commands.c has the steps.
 */
#ifndef DUET_DUETCTL_REQUEST_H
#define DUET_DUETCTL_REQUEST_H

#include "duetctl/record/cluster-record.h"
#include "duetctl/record/record.h"
#include "reported.h"

#define REQUEST_COMMAND WORDS ("host", "--second")

/* Release 0.8 compares the whole object, so it must not get further keys. */
struct request_etcd {
  bool exists;
  const char *ca; /* may be NULL */
  const char *urls;
};

/* Each step uses only some of the fields. */
struct request {
  const char *step;
  const char *volume;           /* "empty" and "notice" */
  const char *state, *kind;     /* "notice", which also has a "host" */
  const char *key;              /* "sync", "scan" and "commit"; may be NULL */
  uint64_t offset;              /* "scan" */
  uint64_t serial, paused;      /* "commit" */
  struct cluster_hosts logins;  /* "join" */
  struct cluster_record record; /* "follow" */
  /* "files": what the host that asks has at present. */
  const char *host;
  struct request_etcd etcd;
  uint64_t host_count, revision;
  bool has_revision;
};

/* The answers to the steps of these names. */
struct request_scan {
  uint64_t offset;
};

struct request_advance {
  bool is_locked, is_unfinished;
};

/* What a host has for a forced removal, which may find no etcd. */
struct request_remains {
  struct strings incomplete; /* the keys of these copies */
  struct reported_spares spares;
};

/* The answer to "files".  It is empty unless that host has newer ones. */
struct request_offer {
  struct request_etcd etcd;
  struct cluster_record record;
  struct record_file host_list;
  struct pairs files; /* their contents, by path */
};

SCHEMA_DECLARE (request_offer);
SCHEMA_DECLARE (request_remains);
SCHEMA_DECLARE (request_etcd);
SCHEMA_DECLARE (request);
SCHEMA_DECLARE (request_scan);
SCHEMA_DECLARE (request_advance);

/* Sends REQUEST to the other host NODE of CONF.  Returns false if there is no
 * ANSWER.
 */
bool request_send (const struct volume_conf *conf, const struct conf_node *node,
                   const struct request *request, struct schema_ref answer);

#endif /* DUET_DUETCTL_REQUEST_H */
