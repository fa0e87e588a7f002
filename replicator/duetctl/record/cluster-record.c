/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-record.c: the tables of the record, and its lookups.
 */
#include "cluster-record.h"

#include "base/host-names.h"
#include "health/node-status.h"

#define ALWAYS .always = true

#define SELF maintenance_offset
static SCHEMA_STRUCT (maintenance_offset, TUPLE, FIELD (host, NULL),
                      FIELD (seconds, NULL));
#undef SELF

SCHEMA_VECTOR (maintenance_offsets, MAP, maintenance_offset);

#define SELF maintenance
SCHEMA_STRUCT (maintenance, OBJECT, FIELD_EXISTS (exists),
               FIELD (host, "host", .always = true),
               FIELD (since_s, "since", .always = true),
               FIELD (until_s, "until", .always = true),
               FIELD_OF (maintenance_offsets, offsets, "offsets"),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF cluster_host
static SCHEMA_STRUCT (cluster_host, OBJECT, FIELD_KEY (id),
                      FIELD (name, "name", ALWAYS),
                      FIELD (was_leaving, "leaving"),
                      FIELD (returned, "returned"), FIELD_UNKNOWN (unknown));
SCHEMA_VECTOR (cluster_hosts, MAP, cluster_host);
#undef SELF

#define SELF cluster_next
SCHEMA_STRUCT (cluster_next, OBJECT, FIELD_EXISTS (exists),
               FIELD (owner, "owner", ALWAYS), FIELD (from, "from", ALWAYS),
               FIELD (to, "to", ALWAYS), FIELD (serial, "serial", ALWAYS),
               FIELD (pool, "pool"), FIELD (stays_in_room, "stays_in_room"),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF cluster_keeper
SCHEMA_STRUCT (cluster_keeper, OBJECT, FIELD_KEY (host),
               FIELD_ID (node, "node"), FIELD (counter, "counter", ALWAYS),
               FIELD (is_unconfirmed, "unconfirmed"), FIELD_UNKNOWN (unknown));
static SCHEMA_VECTOR (cluster_keepers, MAP, cluster_keeper);
#undef SELF

#define SELF cluster_moved
SCHEMA_STRUCT (cluster_moved, OBJECT, FIELD_EXISTS (exists),
               FIELD (from, "from", ALWAYS), FIELD (serial, "serial", ALWAYS),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF cluster_entry
SCHEMA_STRUCT (cluster_entry, OBJECT, FIELD_KEY (key), FIELD_EXISTS (exists),
               FIELD (name, "name", ALWAYS), FIELD (pool, "pool", ALWAYS),
               FIELD_CONTENT (text, "text", .keeps_null = true),
               FIELD (number, "number", KNOWN_IF (has_number)),
               FIELD (serial, "serial", ALWAYS),
               FIELD_OF (counts, hosts, "hosts", ALWAYS),
               FIELD_OF (pairs, pools, "pools"), FIELD (is_filling, "filling"),
               FIELD (filling_bytes, "bytes"),
               FIELD (stays_in_room, "stays_in_room"),
               FIELD (first_size, "first_size"),
               FIELD (id, "id", KNOWN_IF (has_id)), FIELD (filled, "filled"),
               FIELD (evicts, "evicts"), FIELD_OF (cluster_next, next, "next"),
               FIELD_OF (cluster_keepers, replaced, "replaced"),
               FIELD_OF (cluster_moved, moved, "moved"),
               FIELD_UNKNOWN (unknown));
static SCHEMA_VECTOR (cluster_entries, MAP, cluster_entry);
#undef SELF

#define SELF cluster_etcd_move
SCHEMA_STRUCT (cluster_etcd_move, OBJECT, FIELD_EXISTS (exists),
               FIELD (from, "from"), FIELD (to, "to", ALWAYS),
               FIELD (has_keys, "has_keys", ALWAYS),
               FIELD (revision, "revision", ALWAYS),
               FIELD_OF (pairs, parts, "hosts", ALWAYS),
               FIELD_UNKNOWN (unknown));
#undef SELF

#define SELF queued_move
SCHEMA_STRUCT (queued_move, OBJECT, FIELD (number, "number", ALWAYS),
               FIELD (key, "key", ALWAYS), FIELD (from, "from", ALWAYS),
               FIELD (to, "to", ALWAYS), FIELD (pool, "pool"),
               FIELD (bytes, "bytes", ALWAYS), FIELD (reason, "reason", ALWAYS),
               FIELD (gives_up, "gives_up"), FIELD (has_failed, "failed"),
               FIELD (runner, "runner"), FIELD (retry_s, "retry_s"),
               FIELD_ADVICE (advice, "advice"),
               FIELD (attempts, "attempts", KNOWN_IF (was_claimed)),
               FIELD (error, "error", KNOWN_IF (was_claimed)),
               FIELD (began_s, "began_s", KNOWN_IF (was_claimed)),
               FIELD_UNKNOWN (unknown));
#undef SELF

SCHEMA_VECTOR (queued_moves, LIST, queued_move);

#define SELF failed_move
SCHEMA_STRUCT (failed_move, OBJECT, FIELD (volume, "volume", ALWAYS),
               FIELD (from, "from", ALWAYS), FIELD (to, "to", ALWAYS),
               FIELD (error, "error", ALWAYS), FIELD_ADVICE (advice, "advice"),
               FIELD_UNKNOWN (unknown));
#undef SELF

SCHEMA_VECTOR (failed_moves, LIST, failed_move);

#define SELF cluster_job
SCHEMA_STRUCT (
  cluster_job, OBJECT, FIELD_EXISTS (exists), FIELD (id, "id", ALWAYS),
  FIELD (kind, "kind"), FIELD_OF (strings, leaving, "leaving"),
  FIELD (last_number, "last_number"), FIELD_OF (strings, steps, "steps"),
  FIELD (step_count, "step_count"),
  FIELD_OF (queued_moves, moves, "moves", ALWAYS),
  FIELD_OF (failed_moves, failed, "failed", ALWAYS),
  FIELD (done, "done", ALWAYS), FIELD (skipped, "skipped", ALWAYS),
  FIELD (done_bytes, "done_bytes", ALWAYS),
  FIELD (timed_bytes, "timed_bytes", ALWAYS),
  FIELD (timed_ms, "timed_ms", ALWAYS), FIELD (is_paused, "paused", ALWAYS),
  FIELD (is_cancelled, "cancelled", ALWAYS), FIELD_UNKNOWN (unknown));
#undef SELF

static SCHEMA_VECTOR (cluster_jobs, LIST, cluster_job);

/* Release 0.8 can add a volume or a host only to an object that exists. */
#define SELF cluster_record
SCHEMA_STRUCT (cluster_record, OBJECT, FIELD_EXISTS (exists),
               FIELD (format, "format", ALWAYS),
               FIELD (revision, "revision", ALWAYS),
               FIELD_OF (cluster_entries, volumes, "volumes", ALWAYS),
               FIELD_OF (cluster_hosts, hosts, "hosts", ALWAYS),
               FIELD_OF (pairs, rooms, "rooms"),
               FIELD_OF (cluster_etcd_move, etcd_move, "etcd_move"),
               FIELD_OF (strings, changes, "changes"),
               FIELD (next_number, "next_number"),
               FIELD_OF (counts, erased, "erased"), FIELD (is_frozen, "frozen"),
               FIELD_OF (maintenance, maintenance, "maintenance"),
               FIELD_OF (cluster_jobs, jobs, "jobs"),
               FIELD_OF (cluster_job, old_queue, "queue"),
               FIELD_UNKNOWN (unknown));
#undef SELF

const struct cluster_entry *
cluster_record_entry (const struct cluster_record *record, const char *key)
{
  static const struct cluster_entry none = { .key = "",
                                             .name = "",
                                             .pool = "" };
  const struct cluster_entry *entry = key != NULL
    ? vector_find (record->volumes, key, key)
    : NULL;

  return entry != NULL ? entry : &none;
}

const struct cluster_host *
cluster_record_host (const struct cluster_record *record, const char *id)
{
  static const struct cluster_host none = { .id = "", .name = "" };
  const struct cluster_host *host = vector_find (record->hosts, id, id);

  return host != NULL ? host : &none;
}

void
cluster_record_add_host (struct cluster_hosts *hosts, uint64_t id,
                         const char *name)
{
  vector_add (hosts,
              (struct cluster_host){
                .id = lists_copy_text (id_text (id, (char[ID_TEXT]){})),
                .name = lists_copy_text (name) });
}

const struct pair *
cluster_record_find_room (const struct cluster_record *record, const char *name)
{
  vector_foreach (one, record->rooms)
    if (names_is_host (one->key, name))
      return one;
  return NULL;
}

const char *
cluster_record_room (const struct cluster_record *record, const char *name)
{
  const struct pair *found = cluster_record_find_room (record, name);

  return found != NULL ? found->value : "";
}

bool
cluster_record_remove_entry (struct cluster_record *record, const char *key)
{
  struct cluster_entry *entry = vector_find (record->volumes, key, key);

  if (entry == NULL)
    return false;

  cluster_entry_clear (entry);
  vector_remove (&record->volumes, (size_t) (entry - record->volumes.at));
  return true;
}

bool
cluster_record_has_key (struct counts list, const char *key)
{
  return vector_find (list, key, key) != NULL;
}

const char *
cluster_record_pool_on (const struct cluster_entry *entry, const char *host)
{
  const char *pool = lists_get (entry->pools, host);

  return pool != NULL && entry_has_host (entry, host) ? pool : entry->pool;
}

const char *
cluster_record_find_outside (const struct cluster_entry *entry,
                             const char *pool, const char *except)
{
  vector_foreach (host, entry->hosts)
    if (strcmp (host->key, except) != 0 &&
        strcmp (cluster_record_pool_on (entry, host->key), pool) != 0)
      return host->key;
  return "";
}

/* --------------------------------------------------------------------- jobs */

struct cluster_job *
cluster_record_job (const struct cluster_record *record, uint64_t id)
{
  vector_foreach (job, record->jobs)
    if (job->id == id)
      return job;
  return NULL;
}

struct cluster_job *
cluster_record_last_job (const struct cluster_record *record,
                         enum queue_kind kind)
{
  struct cluster_job *last = NULL;

  vector_foreach (job, record->jobs) {
    if (cluster_record_kind (job) != kind)
      continue;
    if (job_is_open (job))
      return job;
    if (last == NULL || job->id > last->id)
      last = job;
  }
  return last;
}

struct queued_move *
cluster_record_move (const struct cluster_record *record, uint64_t job,
                     uint64_t number)
{
  vector_foreach (one, record->jobs)
    vector_foreach (move, one->moves)
      if (one->id == job && move->number == number)
        return move;
  return NULL;
}

bool
cluster_record_has_moves (const struct cluster_record *record)
{
  vector_foreach (job, record->jobs)
    if (job->moves.count > 0)
      return true;
  return false;
}

const char *
cluster_record_wanted_pool (const struct cluster_record *record,
                            const char *key)
{
  vector_foreach (job, record->jobs)
    vector_foreach (move, job->moves)
      if (move->pool[0] != '\0' && strcmp (move->key, key) == 0)
        return move->pool;
  return "";
}

bool
cluster_record_is_leaving (const struct cluster_record *record,
                           const char *host)
{
  vector_foreach (job, record->jobs)
    if (lists_has_text (job->leaving, host))
      return true;
  return false;
}

static const char *const kinds[QUEUE_KINDS] = {
  [QUEUE_FOR_MOVE] = "move",
  [QUEUE_FOR_REMOVAL] = "removal",
  [QUEUE_FOR_REBUILD] = "rebuild",
  [QUEUE_FOR_REBALANCE] = "rebalance",
  [QUEUE_FOR_SEPARATION] = "separation",
};

const char *
cluster_record_kind_word (enum queue_kind kind)
{
  return kinds[kind];
}

enum queue_kind
cluster_record_kind (const struct cluster_job *job)
{
  enum queue_kind kind = 0;

  while (kind < QUEUE_KINDS && strcmp (job->kind, kinds[kind]) != 0)
    kind++;
  return kind;
}

static const char *const reasons[REBALANCE_REASONS] = {
  [REBALANCE_EMPTY] = "empty", [REBALANCE_REBUILD] = "rebuild",
  [REBALANCE_GUEST] = "guest", [REBALANCE_TOGETHER] = "together",
  [REBALANCE_ROOM] = "room",   [REBALANCE_FILL] = "fill",
  [REBALANCE_APART] = "apart",
};

const char *
cluster_record_reason_word (enum rebalance_reason reason)
{
  return reasons[reason];
}

enum rebalance_reason
cluster_record_reason (const struct queued_move *move)
{
  for (int i = 0; i < REBALANCE_REASONS; i++)
    if (strcmp (move->reason, reasons[i]) == 0)
      return (enum rebalance_reason) i;
  return REBALANCE_FILL;
}
