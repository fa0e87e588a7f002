/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * items.h: what a host says about its copies, snapshots, pools and guests.
 * A missing text is "", unless a comment allows NULL.
 */
#ifndef DUET_ITEMS_H
#define DUET_ITEMS_H

#include "node-status.h"
#include "pool-state.h"

/* The part of a row (rows.h) that other hosts show. */
struct copy_facts {
  bool exists;
  /* Of its node; "client" if the host needs none; NULL without an answer. */
  const char *state_name;
  const char *served_by; /* may be NULL */
  const char *problem;   /* NULL, or why it lacks a healthy node or a copy */
  uint64_t size_bytes, used_bytes;
  bool has_size, has_used;
  struct node_holder holder;
  struct findings findings;
  bool is_healthy, is_serving, is_ready;
  bool is_available, knows_available;
  bool lacks_link; /* its node runs, and tries to reach its peer */
};

SCHEMA_DECLARE (copy_facts);

/* Has only the facts about the node's own role.  COPY may be NULL. */
struct node_state items_state (const struct copy_facts *copy);
/* Should its node run, and does not answer? */
#define items_is_down(copy) \
  ((copy)->state_name == NULL && (copy)->problem != NULL)

struct snapshot_item {
  const char *source, *name, *id;
  const char *state, *peer_state; /* such as "kept"; "": that node lacks it */
  struct byte_ranges damaged;
  uint64_t time_ms, size_bytes, changed_bytes, disk_bytes, copies;
  bool is_here, is_void;
};

VECTOR (snapshot_items, struct snapshot_item);

/* The answer to the command "snapshots". */
struct snapshot_list {
  bool exists; /* false: the request has failed */
  struct snapshot_items items;
};

SCHEMA_DECLARE (snapshot_items);
SCHEMA_DECLARE (snapshot_list);

/* A pool on one host. */
struct pool_facts {
  const char *name; /* only in a pool_map */
  const char *host;
  const char *folder, *state_name; /* they may be NULL */
  bool is_known, is_mounted, is_read_only;
  bool has_free, has_total, has_margin;
  uint64_t free_bytes, total_bytes;
  int64_t margin_bytes; /* for the rebuilds if that host is lost */
};

VECTOR (pool_map, struct pool_facts);   /* of one host, by name */
VECTOR (pool_hosts, struct pool_facts); /* of one pool */
SCHEMA_DECLARE (pool_facts);
SCHEMA_DECLARE (pool_map);
SCHEMA_DECLARE (pool_hosts);

/* What "duetctl pool list --json" prints. */
struct pool_row {
  const char *name;
  bool is_of_cluster;
  struct pool_hosts hosts; /* this host is the first one */
};

VECTOR (pool_rows, struct pool_row);
SCHEMA_DECLARE (pool_rows);

enum pool_state items_pool_state (const struct pool_facts *pool);

/* In bytes per second. */
struct guest_rates {
  const char *volume; /* only in the map */
  uint64_t read, write;
};

VECTOR (volume_rates, struct guest_rates);

struct guest_load {
  bool exists;
  struct guest_rates all;
  struct volume_rates volumes; /* the busiest ones */
};

SCHEMA_DECLARE (guest_load);

#endif /* DUET_ITEMS_H */
