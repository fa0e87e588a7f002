/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * surveyed.h: what the hosts of "duetctl apply" send each other, and its task.
 */
#ifndef DUET_DUETCTL_SURVEYED_H
#define DUET_DUETCTL_SURVEYED_H

#include "duetctl/host/host.h"
#include "duetctl/run/request.h"

/* Each step uses only some of the fields. */
struct step_request {
  enum request_id step; /* a STEP of run/request-table.h */
  const char *volume;   /* NULL: a survey of all volumes */
  const char *setting;  /* NULL, or the line that the surveyed volume gets */
  const char *text;     /* of VOLUME.conf; may be NULL */
  const char *pair;     /* the text of pair.conf */
  const char *witness;  /* the id of an instance of etcd */
  struct pairs files;   /* their texts, by path */
  bool keeps_edits, keeps_file;
  bool etcd_moves; /* the command tests the next etcd itself */
};

struct surveyed_volume {
  bool exists; /* the host has this volume */
  const char *name;
  const char *skipped, *refused; /* NULL, or the reason */
  const char *psk, *nbd_psk; /* the key files of a foreign volume, or NULL */
  const char *text;          /* the VOLUME.conf that it should have, or "" */
  bool converts; /* the file has another text now, because it is complete */
  bool edits;    /* the same, because of the request's setting */
  struct strings hosts; /* their names; empty in a pair */

  bool is_examined;  /* the remaining fields are known */
  bool has_copy;     /* the metadata exists, and belongs to a volume */
  char id[ID_TEXT];  /* of that volume, or "" */
  bool runs;         /* the node runs, and its units are enabled */
  bool has_old_keys; /* a key file has changed since the node started */
  struct pairs own;  /* its settings that differ from pair.conf */
  /* The settings that differ in the running process.  A new one is true, and an
   * old one is false.
   */
  struct flags node, proxy;
  struct node_status status;
};

VECTOR (surveyed_volumes, struct surveyed_volume);

struct surveyed_host {
  bool exists;          /* the host has carried out the step */
  bool is_surveyed;     /* that step was a survey */
  const char *node;     /* the name of the host in pair.conf */
  bool is_applying;     /* it has the task file of an apply command */
  const char *key_name; /* NULL, or that of the new keys in this task */
  struct flags files;   /* the paths of the files that differ */
  /* For each volume without a copy there: its proxy needs a reload. */
  struct flags proxies;
  struct surveyed_volumes volumes;
};

/* A failed step is answered with "false", so that it differs from a failed ssh.
 */
struct step_reply {
  struct surveyed_host host;
  bool is_done; /* is sent if HOST does not exist, and is always false */
};

/* The content of TASK_APPLY or TASK_WITNESS. */
struct apply_task {
  bool exists;
  bool is_apply; /* TASK_APPLY */
  const char *peer_via;
  const char *pair;    /* the next pair.conf */
  const char *witness; /* the id of the instance that is being installed */
  /* As in struct apply.  These texts may be NULL. */
  const char *old_pair, *key_name, *volume, *setting;
  struct flags confirmed;
  bool changes_witness;
};

SCHEMA_DECLARE (step_request);
SCHEMA_DECLARE (surveyed_volume);
SCHEMA_DECLARE (surveyed_host);
SCHEMA_DECLARE (step_reply);
SCHEMA_DECLARE (apply_task);

#endif /* DUET_DUETCTL_SURVEYED_H */
