/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * replies.h: the answers to the requests of these names (run/request-table.h).
 */
#ifndef DUET_DUETCTL_REPLIES_H
#define DUET_DUETCTL_REPLIES_H

#include "duetctl/record/record.h"
#include "duetctl/run/request.h"
#include "reported.h"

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

/* The answer to "newer-files".  It is empty unless that host has some. */
struct request_offer {
  struct request_etcd etcd;
  struct cluster_record record;
  struct record_file host_list;
  struct pairs files; /* their contents, by path */
};

SCHEMA_DECLARE (request_offer);
SCHEMA_DECLARE (request_remains);
SCHEMA_DECLARE (request_scan);
SCHEMA_DECLARE (request_advance);

#endif /* DUET_DUETCTL_REPLIES_H */
