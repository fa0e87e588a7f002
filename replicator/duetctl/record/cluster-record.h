/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-record.h: the record of a cluster.  docs/dev/disk-format.md describes
 * its keys.  A host is the text of its id.
 *
 * Hosts of other releases change the same record.  So each "unknown" keeps the
 * keys that this release does not know.
 */
#ifndef DUET_DUETCTL_CLUSTER_RECORD_H
#define DUET_DUETCTL_CLUSTER_RECORD_H

#include "base/lists.h"
#include "conf/conf.h"
#include "conf/pools.h"
#include "duetctl/decide/queue.h"
#include "health/advice.h"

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
  bool was_leaving;  /* see migrate/old-queue.c */
  const char *unknown;
};

VECTOR (cluster_hosts, struct cluster_host);

/* The change of a volume's hosts that has begun. */
struct cluster_next {
  bool exists;
  char owner[ID_TEXT], from[ID_TEXT], to[ID_TEXT];
  uint64_t serial;
  char pool[POOL_NAME]; /* of the new copy; "": that of the entry */
  bool stays_in_room;   /* for the entry, afterwards */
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
  struct pairs pools;  /* of a host whose copy is not in the volume's pool */
  uint64_t serial, evicts;
  uint64_t filled; /* the revision at which its newest copy was complete */
  uint64_t first_size, filling_bytes;
  bool is_filling;
  bool stays_in_room; /* see struct place_volume */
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

/* A copy of the volume KEY changes its place.  See struct queue_move. */
struct queued_move {
  uint64_t number;                               /* in its job */
  char key[ID_TEXT], from[ID_TEXT], to[ID_TEXT]; /* each host may be "" */
  char pool[POOL_NAME]; /* unless it is "", all copies go there, one by one */
  uint64_t bytes;
  const char *reason; /* see cluster_record_reason */
  bool gives_up, has_failed;
  bool was_claimed; /* the next three fields are stored */
  uint64_t attempts;
  const char *error;     /* of the last attempt */
  uint64_t began_s;      /* 0: no host has a claim */
  char runner[ID_TEXT];  /* of the last attempt; the times are by its clock */
  uint64_t retry_s;      /* the next attempt waits until then */
  struct advice *advice; /* for the error */
  const char *unknown;
};

VECTOR (queued_moves, struct queued_move);

/* It has the names of the volume and the hosts. */
struct failed_move {
  const char *volume, *from, *to, *error, *unknown;
  struct advice *advice;
};

VECTOR (failed_moves, struct failed_move);

/* The moves that one command, or the loss of copies, has asked for. */
struct cluster_job {
  bool exists;
  uint64_t id;               /* the revision that has stored it */
  const char *kind;          /* see cluster_record_kind */
  struct strings leaving;    /* the hosts of a removal, until it has ended */
  struct queued_moves moves; /* that have not ended */
  struct failed_moves failed;
  uint64_t last_number;   /* of its moves */
  uint64_t done, skipped; /* numbers of moves */
  uint64_t done_bytes;
  uint64_t timed_bytes, timed_ms; /* of the moves whose duration is known */
  struct strings steps; /* the last ones that its moves have reported */
  uint64_t step_count;  /* of all that they have reported */
  bool is_paused, is_cancelled;
  const char *unknown;
};

VECTOR (cluster_jobs, struct cluster_job);

#define job_is_open(job) ((job)->moves.count + (job)->leaving.count > 0)

struct cluster_record {
  bool exists;
  uint64_t format, revision, next_number;
  bool is_frozen;
  struct strings changes; /* the ids of the last ones, the newest first */
  struct cluster_hosts hosts;
  struct pairs rooms; /* by name, so that a host has its room when it joins */
  struct cluster_entries volumes;
  struct counts erased; /* by volume: the revision of its deletion */
  struct cluster_etcd_move etcd_move;
  struct maintenance maintenance;
  struct cluster_jobs jobs;
  struct cluster_job old_queue; /* see migrate/old-queue.c */
  const char *unknown;
};

SCHEMA_DECLARE (cluster_hosts);
SCHEMA_DECLARE (cluster_next);
SCHEMA_DECLARE (cluster_keeper);
SCHEMA_DECLARE (cluster_moved);
SCHEMA_DECLARE (cluster_entry);
SCHEMA_DECLARE (cluster_etcd_move);
SCHEMA_DECLARE (queued_move);
SCHEMA_DECLARE (queued_moves);
SCHEMA_DECLARE (failed_moves);
SCHEMA_DECLARE (failed_move);
SCHEMA_DECLARE (cluster_job);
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
/* For the host NAME.  If it has no room, these return NULL, and "". */
const struct pair *
cluster_record_find_room (const struct cluster_record *record,
                          const char *name);
const char *cluster_record_room (const struct cluster_record *record,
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

/* The pool of the copy on HOST.  For any other host, that of the volume. */
const char *cluster_record_pool_on (const struct cluster_entry *entry,
                                    const char *host);
/* The pool of the copy that the begun change fills. */
#define entry_next_pool(entry) \
  ((entry)->next.pool[0] != '\0' ? (entry)->next.pool : (entry)->pool)
/* Returns a host other than EXCEPT whose copy is not in POOL, or "". */
const char *cluster_record_find_outside (const struct cluster_entry *entry,
                                         const char *pool, const char *except);

/* These return NULL if RECORD has no such job or move.  The last job of a kind
 * is an open one, or else the newest one.
 */
struct cluster_job *cluster_record_job (const struct cluster_record *record,
                                        uint64_t id);
struct cluster_job *
cluster_record_last_job (const struct cluster_record *record,
                         enum queue_kind kind);
struct queued_move *cluster_record_move (const struct cluster_record *record,
                                         uint64_t job, uint64_t number);
/* Has any job a move that has not ended? */
bool cluster_record_has_moves (const struct cluster_record *record);
/* Returns the pool to which a job moves the volume KEY, or "". */
const char *cluster_record_wanted_pool (const struct cluster_record *record,
                                        const char *key);
/* Does a job remove HOST? */
bool cluster_record_is_leaving (const struct cluster_record *record,
                                const char *host);

/* Convert between the kind of a job and its word in the record and in --json.
 * A job of a later release may have QUEUE_KINDS, and is left alone.
 */
const char *cluster_record_kind_word (enum queue_kind kind);
enum queue_kind cluster_record_kind (const struct cluster_job *job);

/* Convert between a reason and its word in the record and in --json. */
const char *cluster_record_reason_word (enum rebalance_reason reason);
enum rebalance_reason cluster_record_reason (const struct queued_move *move);

#endif /* DUET_DUETCTL_CLUSTER_RECORD_H */
