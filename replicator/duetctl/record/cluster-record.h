/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-record.h: the record of a cluster.  docs/disk-format.md describes its
 * keys.  A host is the text of its id.
 *
 * Hosts of other releases change the same record.  So each "unknown" keeps the
 * keys that this release does not know.
 */
#ifndef DUET_DUETCTL_CLUSTER_RECORD_H
#define DUET_DUETCTL_CLUSTER_RECORD_H

#include "base/lists.h"
#include "conf/conf.h"
#include "duetctl/decide/rebalance.h"

/* The seconds that HOST adds to the times, because its clock differed. */
struct maintenance_offset {
  const char *host;
  int64_t seconds;
};

VECTOR (maintenance_offsets, struct maintenance_offset);

struct maintenance {
  bool exists; /* its time may be over */
  char host[CONF_HOST];
  uint64_t since_s, until_s; /* by the clock of that host */
  struct maintenance_offsets offsets;
  const char *unknown;
};

SCHEMA_DECLARE (maintenance_offsets);
SCHEMA_DECLARE (maintenance);

struct cluster_host {
  const char *id, *name;
  uint64_t returned; /* the revision that has ended its last maintenance */
  bool is_leaving;
  const char *unknown;
};

VECTOR (cluster_hosts, struct cluster_host);

/* The change of a volume's hosts that has begun. */
struct cluster_next {
  bool exists;
  char owner[ID_TEXT], from[ID_TEXT], to[ID_TEXT];
  uint64_t serial;
  const char *unknown;
};

/* The node that kept its copy when the one on HOST was replaced.  See struct
 * spare_keeper.
 */
struct cluster_keeper {
  const char *host;
  uint64_t node, counter;
  bool is_unconfirmed;
  const char *unknown;
};

VECTOR (cluster_keepers, struct cluster_keeper);

/* The last move of a volume. */
struct cluster_moved {
  bool exists;
  char from[ID_TEXT];
  uint64_t serial;
  const char *unknown;
};

/* A volume. */
struct cluster_entry {
  bool exists;
  const char *key, *name, *pool;
  const char *text; /* of VOLUME.conf; may be NULL */
  char id[ID_TEXT]; /* in its metadata */
  bool has_id;      /* a new volume gets it when its copies are in sync */
  uint64_t number;  /* of its ports */
  bool has_number;
  struct counts hosts; /* the serial at which each one got its copy */
  uint64_t serial, evicts;
  uint64_t filled; /* the revision at which its newest copy was complete */
  uint64_t first_size, filling_bytes;
  bool is_filling;
  struct cluster_next next;
  struct cluster_moved moved;
  struct cluster_keepers replaced;
  const char *unknown;
};

VECTOR (cluster_entries, struct cluster_entry);

/* The last move of the record to another etcd. */
struct cluster_etcd_move {
  bool exists;
  const char *from, *to; /* the ids of the instances */
  uint64_t revision;     /* of the first record in the new one */
  bool has_keys;         /* the previous keys of the volumes are valid */
  struct pairs parts;    /* what each unfinished host has yet to move */
  const char *unknown;
};

struct queued_move {
  uint64_t number; /* in its plan */
  char key[ID_TEXT], from[ID_TEXT], to[ID_TEXT];
  uint64_t bytes;
  const char *reason; /* see cluster_record_reason */
  bool was_claimed;   /* the next three fields are stored */
  uint64_t attempts;
  const char *error; /* of the last attempt */
  uint64_t began_s;  /* by the clock of "from"; 0: that host has no claim */
  const char *unknown;
};

VECTOR (queued_moves, struct queued_move);

/* It has the names of the volume and the hosts. */
struct failed_move {
  const char *volume, *from, *to, *error, *unknown;
};

VECTOR (failed_moves, struct failed_move);

struct cluster_queue {
  bool exists;
  uint64_t id;               /* the revision that has stored the plan */
  struct queued_moves moves; /* that have not ended */
  struct failed_moves failed;
  uint64_t done, skipped; /* numbers of moves */
  uint64_t done_bytes;
  uint64_t timed_bytes, timed_ms; /* of the moves whose duration is known */
  bool is_paused, is_cancelled;
  const char *unknown;
};

struct cluster_record {
  bool exists;
  uint64_t format, revision, next_number;
  bool is_frozen;
  struct strings changes; /* the ids of the last ones, the newest first */
  struct cluster_hosts hosts;
  struct cluster_entries volumes;
  struct counts erased; /* by volume: the revision of its deletion */
  struct cluster_etcd_move etcd_move;
  struct maintenance maintenance;
  struct cluster_queue queue;
  const char *unknown;
};

#define queue_is_active(record) ((record)->queue.moves.count > 0)

SCHEMA_DECLARE (cluster_hosts);
SCHEMA_DECLARE (cluster_next);
SCHEMA_DECLARE (cluster_keeper);
SCHEMA_DECLARE (cluster_moved);
SCHEMA_DECLARE (cluster_entry);
SCHEMA_DECLARE (cluster_etcd_move);
SCHEMA_DECLARE (queued_move);
SCHEMA_DECLARE (queued_moves);
SCHEMA_DECLARE (failed_moves);
SCHEMA_DECLARE (cluster_queue);
SCHEMA_DECLARE (cluster_record);

/* If RECORD lacks the item, these two return one with empty texts.  Such an
 * entry does not "exist".  The KEY of a volume that is only planned is NULL.
 */
const struct cluster_entry *
cluster_record_entry (const struct cluster_record *record, const char *key);
const struct cluster_host *
cluster_record_host (const struct cluster_record *record, const char *id);
#define cluster_record_has_host(record, host) \
  (vector_find ((record)->hosts, id, host) != NULL)
void cluster_record_add_host (struct cluster_hosts *hosts, uint64_t id,
                              const char *name);
/* Returns false if there is no volume KEY. */
bool cluster_record_remove_entry (struct cluster_record *record,
                                  const char *key);

#define entry_has_host(entry, host) \
  cluster_record_has_key ((entry)->hosts, host)
bool cluster_record_has_key (struct counts list, const char *key);
/* The serial at which HOST got its copy, or 0. */
#define entry_since(entry, host) lists_get_count ((entry)->hosts, host)
/* 0: the volume is not complete yet. */
#define entry_id(entry)          strtoull ((entry)->id, NULL, 16)

/* Convert between a reason and its word in the record and in --json. */
const char *cluster_record_reason_word (enum rebalance_reason reason);
enum rebalance_reason cluster_record_reason (const struct queued_move *move);

#endif /* DUET_DUETCTL_CLUSTER_RECORD_H */
