/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-status.c: the tables of a node's answers, and the facts that follow.
 */
#include "node-status.h"

#define OR_NULL .keeps_null = true

/* -------------------------------------------------------------------- facts */

#define STATE_WORD(name, word) word,

static bool
is_text (const char *text, const char *word)
{
  return text != NULL && strcmp (text, word) == 0;
}

static enum core_state
parse_state (const char *word)
{
  static const char *const words[] = { CORE_STATES (STATE_WORD) };

  for (enum core_state state = 0; state < CORE_STATE_COUNT; state++)
    if (is_text (word, words[state]))
      return state;
  return STATE_WAITING;
}

static enum reason
parse_reason (const char *id)
{
  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++)
    if (is_text (id, reason_name (reason)))
      return reason;
  return REASON_NONE;
}

static bool
has_role (enum core_state state)
{
  return state == STATE_PRIMARY || state == STATE_SOLO;
}

struct node_state
node_status_state (const struct node_status *status)
{
  /* A host without a copy lists the volume as a client. */
  if (status->state_name == NULL || is_text (status->state_name, "client"))
    return (struct node_state){ .answers = false };
  const struct node_arbiter *arbiter = &status->arbiter;
  const char *generation = status->generation.id;
  bool has_resync = status->resync.exists;
  struct node_state node = {
    .answers = true,
    .state = parse_state (status->state_name),
    .peer_state = parse_state (status->peer.state_name),
    .is_ready = status->is_ready,
    .is_serving = status->is_serving,
    .is_connected = status->peer.is_connected,
    .is_paused = status->paused_by != NULL,
    .has_diverged = status->diverged.exists,
    .is_verifying = status->verify.is_active,
    .is_resizing = status->resize.is_active,
    .is_rolling_back = status->snapshots.has_rollback,
    .lacks_etcd = arbiter->failure != NULL,
    .has_read_only_etcd = arbiter->is_reached && arbiter->knows_writable &&
      !arbiter->is_writable,
    .awaits_generation = arbiter->attempt != NULL,
    .resyncs_after_restart = is_text (status->durability, "flush"),
    .generation = generation != NULL ? strtoull (generation, NULL, 16) : 0,
    .epoch = status->generation.epoch,
    .members = status->members.count,
    .connections = status->connections - status->idle_connections,
    .direct_connections = status->direct_connections,
    .single_snapshots = status->snapshots.single,
  };

  node.is_in_charge = node.is_ready || has_role (node.state);
  node.peer_is_in_charge = status->peer.is_serving ||
    (node.is_connected && has_role (node.peer_state));
  node.is_in_sync = node.is_connected && !has_resync &&
    (node.state == STATE_PRIMARY || node.state == STATE_BACKUP);
  node.is_resyncing = node.is_connected &&
    (has_resync || node.state == STATE_SYNCING);
  return node;
}

static uint64_t
bytes_of (const struct node_status *status, const char *kind)
{
  const struct node_figures *found = vector_find (status->requests, kind, kind);

  return found != NULL ? found->bytes : 0;
}

static void
derive_status (void *at)
{
  struct node_status *status = at;

  status->state = node_status_state (status);
  status->reason = parse_reason (status->reason_id);
  status->may_have_written_alone = status->has_written_alone ||
    !status->knows_written_alone;
  status->read_bytes = bytes_of (status, "read");
  status->write_bytes = bytes_of (status, "write");
}

static void
derive_checksums (void *at)
{
  struct node_checksums *checksums = at;

  checksums->errors = checksums->repaired_blocks + checksums->wrong_pieces;
}

static void
derive_result (void *at)
{
  struct node_result *result = at;

  result->reason = parse_reason (result->error_id);
}

struct node_status
node_status_none (void)
{
  struct node_status status = {};

  schema_read (AS (node_status, &status), NULL);
  return status;
}

const char *
node_status_name_of (const struct node_status *status, const char *id)
{
  const char *name = strcmp (id, status->node_id) == 0 ? status->name
    : strcmp (id, status->peer.id) == 0                ? status->peer.name
                                                       : "";

  return name[0] != '\0' ? name : id[0] != '\0' ? id : "-";
}

bool
node_status_resync (const struct node_status *status, uint64_t *done,
                    uint64_t *total)
{
  const struct node_resync *resync = &status->resync;

  *done = resync->exists ? resync->done_bytes : status->filling_done_bytes;
  *total = resync->exists ? resync->total_bytes : status->filling_total_bytes;
  return *total > 0;
}

/* ------------------------------------------------------------------- tables */

#define SELF node_path
static SCHEMA_STRUCT (node_path, OBJECT, FIELD (address, "address"),
                      FIELD (is_up, "up", KNOWN_IF (is_tested)),
                      FIELD (is_current, "current"));
#undef SELF
static SCHEMA_VECTOR (node_paths, LIST, node_path);

#define SELF node_peer
SCHEMA_STRUCT (node_peer, OBJECT, FIELD_EXISTS (exists), FIELD_SOURCE (source),
               FIELD (id, "node"), FIELD (name, "name"),
               FIELD (address, "address"), FIELD (state_name, "state"),
               FIELD (version, "version"),
               FIELD_OF (node_paths, paths, "paths"),
               FIELD (is_connected, "connected"),
               FIELD (is_serving, "serving"));
#undef SELF

#define SELF node_generation
SCHEMA_STRUCT (node_generation, OBJECT, FIELD (epoch, "epoch", .always = true),
               FIELD (id, "id", .always = true));
#undef SELF

#define SELF node_arbiter
static SCHEMA_STRUCT (node_arbiter, OBJECT, FIELD (kind, "kind"),
                      FIELD (failure, "reason", OR_NULL),
                      FIELD (attempt, "attempt", OR_NULL),
                      FIELD (is_reached, "reached", KNOWN_IF (is_etcd)),
                      FIELD (is_writable, "writable",
                             KNOWN_IF (knows_writable)));
#undef SELF

#define SELF node_holder
SCHEMA_STRUCT (node_holder, OBJECT, FIELD_EXISTS (exists),
               FIELD_SOURCE (source), FIELD (host, "host"),
               FIELD (fenced, "fenced", OR_NULL), FIELD (since_s, "since"));
#undef SELF

#define SELF node_resync
SCHEMA_STRUCT (node_resync, OBJECT, FIELD_EXISTS (exists),
               FIELD_SOURCE (source), FIELD (waits, "waiting"),
               FIELD (position, "position"), FIELD (done_bytes, "done_bytes"),
               FIELD (total_bytes, "total_bytes"),
               FIELD (bytes_per_second, "bytes_per_second"));
#undef SELF

#define SELF node_diverged
static SCHEMA_STRUCT (node_diverged, OBJECT, FIELD_EXISTS (exists),
                      FIELD (since_s, "since"),
                      FIELD (dirty_blocks, "dirty_blocks"),
                      FIELD (dirty_bytes, "dirty_bytes"));
#undef SELF

#define SELF node_verify
SCHEMA_STRUCT (node_verify, OBJECT, FIELD_EXISTS (exists),
               FIELD_SOURCE (source), FIELD (is_active, "active"),
               FIELD (waits, "waiting"), FIELD (repairs, "repair"),
               FIELD (is_of_one_copy, "one_copy"),
               FIELD (why_ended, "ended", OR_NULL),
               FIELD (checked_bytes, "checked_bytes"),
               FIELD (total_bytes, "total_bytes"),
               FIELD (bytes_per_second, "bytes_per_second"),
               FIELD (different_blocks, "different_blocks"),
               FIELD (repaired_blocks, "repaired_blocks"),
               FIELD (accepted_blocks, "accepted_blocks"),
               FIELD (lost_blocks, "lost_blocks"),
               FIELD_OF (byte_ranges, differences, "differences"),
               FIELD_OF (byte_ranges, lost, "lost"));
#undef SELF

#define SELF node_compared
SCHEMA_STRUCT (node_compared, OBJECT, FIELD_EXISTS (exists),
               FIELD_SOURCE (source), FIELD (time_s, "time"),
               FIELD (found_s, "found"),
               FIELD (different_blocks, "different_blocks"),
               FIELD (different_bytes, "different_bytes"));
#undef SELF

#define SELF node_checksums
SCHEMA_DERIVED (node_checksums, derive_checksums, FIELD_EXISTS (is_known),
                FIELD_SOURCE (source), FIELD (why_off, "reason", OR_NULL),
                FIELD (uncovered_bytes, "uncovered_bytes"),
                FIELD (repaired_blocks, "repaired_blocks"),
                FIELD (wrong_pieces, "wrong_pieces"));
#undef SELF

#define SELF node_snapshots
SCHEMA_STRUCT (node_snapshots, OBJECT, FIELD_EXISTS (is_known),
               FIELD_SOURCE (source), FIELD (awaits_peer, "awaits_peer"),
               FIELD (count, "count"), FIELD (lost, "lost"),
               FIELD (damaged, "damaged"), FIELD (disk_bytes, "disk_bytes"),
               FIELD (single, "one_copy"), FIELD (gave_way_s, "gave_way"),
               FIELD (single_names, "one_copy_names"),
               FIELD (receiving, "receiving", OR_NULL),
               FIELD (rollback, "rollback", KNOWN_IF (has_rollback)));
#undef SELF

#define SELF node_resize
SCHEMA_STRUCT (node_resize, OBJECT, FIELD_EXISTS (exists),
               FIELD_SOURCE (source), FIELD (from_bytes, "from_bytes"),
               FIELD (is_active, "active"), FIELD (to_bytes, "to_bytes"),
               FIELD (failure, "ended", OR_NULL));
#undef SELF

#define SELF node_space
static SCHEMA_STRUCT (node_space, OBJECT, FIELD_EXISTS (exists),
                      FIELD (used_bytes, "used_bytes"),
                      FIELD (free_bytes, "free_bytes"),
                      FIELD (total_bytes, "total_bytes"));
#undef SELF

#define SELF node_unreadable
static SCHEMA_STRUCT (node_unreadable, OBJECT, FIELD (bytes, "bytes"),
                      FIELD_OF (byte_ranges, ranges, "ranges"));
#undef SELF

#define SELF node_link
static SCHEMA_STRUCT (node_link, OBJECT, FIELD (frames_sent, "frames_sent"),
                      FIELD (frames_received, "frames_received"),
                      FIELD (bytes_sent, "bytes_sent"),
                      FIELD (bytes_received, "bytes_received"));
#undef SELF

#define SELF node_figures
static SCHEMA_STRUCT (node_figures, OBJECT, FIELD_KEY (kind),
                      FIELD (count, "count"), FIELD (bytes, "bytes"),
                      FIELD (errors, "errors"), FIELD (p50_us, "p50_us"),
                      FIELD (p99_us, "p99_us"), FIELD (max_us, "max_us"));
#undef SELF
static SCHEMA_VECTOR (node_requests, MAP, node_figures);

#define SELF node_status
SCHEMA_DERIVED (
  node_status, derive_status, FIELD_EXISTS (exists), FIELD_SOURCE (source),
  FIELD (state_name, "state", OR_NULL), FIELD (reason_text, "reason"),
  FIELD (reason_id, "reason_id"), FIELD (version, "version"),
  FIELD (durability, "durability"), FIELD (volume_id, "volume"),
  FIELD (node_id, "node"), FIELD (volume_name, "volume_name"),
  FIELD (name, "node_name"), FIELD (missing_file, "missing_file", OR_NULL),
  FIELD (paused_by, "paused", OR_NULL), FIELD (is_serving, "serving"),
  FIELD (is_ready, "ready"), FIELD (is_healthy, "healthy"),
  FIELD (is_exclusive, "exclusive"), FIELD (is_replaced, "replaced"),
  FIELD (overrules, "overrules"), FIELD (is_unconfirmed, "unconfirmed"),
  FIELD (has_written_alone, "written_alone", KNOWN_IF (knows_written_alone)),
  FIELD (has_write_back, "write_back"),
  FIELD (uses_write_back, "write_back_active"),
  FIELD (size_bytes, "size_bytes"),
  FIELD (growing_to_bytes, "growing_to_bytes"),
  FIELD (dirty_bytes, "dirty_bytes"),
  FIELD (unflushed_bytes, "unflushed_bytes"),
  FIELD (filling_done_bytes, "filling_done_bytes"),
  FIELD (filling_total_bytes, "filling_total_bytes"),
  FIELD (connections, "connections"),
  FIELD (idle_connections, "idle_connections"),
  FIELD (direct_connections, "direct_connections"),
  FIELD (fdatasyncs, "fdatasyncs"), FIELD (sync_callers, "sync_callers"),
  FIELD (rss_bytes, "rss_bytes"),
  FIELD_OF (node_generation, generation, "generation"),
  FIELD_OF (node_peer, peer, "peer"),
  FIELD_OF (node_arbiter, arbiter, "arbiter"),
  FIELD_OF (node_holder, holder, "holder"),
  FIELD_OF (node_resync, resync, "resync"),
  FIELD_OF (node_diverged, diverged, "diverged"),
  FIELD_OF (node_verify, verify, "verify"),
  FIELD_OF (node_compared, compared, "compared"),
  FIELD_OF (node_checksums, checksums, "checksums"),
  FIELD_OF (node_snapshots, snapshots, "snapshots"),
  FIELD_OF (node_resize, resize, "resize"),
  FIELD_OF (node_space, space, "space"),
  FIELD_OF (node_unreadable, unreadable, "unreadable"),
  FIELD_OF (node_link, link, "link"),
  FIELD_OF (node_requests, requests, "requests"),
  FIELD_OF (mirror_rows, mirrors, "mirrors"),
  FIELD_OF (findings, findings, "problems"),
  FIELD_OF (strings, members, "members"), FIELD_OF (strings, nbd_uris, "nbd"),
  FIELD_OF (strings, warnings, "warnings"),
  FIELD_OF (strings, all_clients, "clients"),
  FIELD_OF (strings, clients, "active_clients"));
#undef SELF

#define SELF node_request
SCHEMA_STRUCT (node_request, OBJECT, FIELD (command, "command"),
               FIELD (action, "do"), FIELD (name, "name", OR_NULL),
               FIELD (from, "from", OR_NULL), FIELD (to, "to", OR_NULL),
               FIELD (force, "force"), FIELD (any_copy, "any_copy"),
               FIELD (end_plain, "end_plain"), FIELD (full, "full"),
               FIELD (stop, "stop"), FIELD (repair, "repair"),
               FIELD (accept, "accept"), FIELD (one_copy, "one_copy"),
               FIELD (after, "after"), FIELD (size, "size"),
               FIELD (rate, "rate"),
               FIELD (offset, "offset", KNOWN_IF (has_range)),
               FIELD (length, "length", KNOWN_IF (has_range)));
#undef SELF

#define SELF node_result
SCHEMA_DERIVED (node_result, derive_result, FIELD_EXISTS (exists),
                FIELD (error, "error", KNOWN_IF (is_refused)),
                FIELD (error_id, "error_id"),
                FIELD (is_undecided, "undecided"));
#undef SELF

#define SELF node_done
SCHEMA_STRUCT (node_done, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (node_status, status, "status"),
               FIELD (took_us, "took_us", KNOWN_IF (has_time)),
               FIELD_OF (byte_ranges, in_doubt, "in_doubt",
                         KNOWN_IF (has_doubt)));
#undef SELF
