/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-status.h: the status of a node of any release, and its other answers.
 * duet-api(7) explains the keys.  A missing text is "", unless a comment allows
 * NULL.  A struct with a "source" is rendered as the node has sent it.
 */
#ifndef DUET_NODE_STATUS_H
#define DUET_NODE_STATUS_H

#include "base/lists.h"
#include "findings.h"
#include "format/reasons.h"
#include "mirrors.h"
#include "node-state.h"

SCHEMA_DECLARE (findings);

/* A field for a "struct advice *". */
extern const struct schema findings_advice_schema;
#define FIELD_ADVICE(member, text)                         \
  {                                                        \
    .key = text, .offset = offsetof (struct SELF, member), \
    .type = &findings_advice_schema                        \
  }

struct node_path {
  const char *address;
  bool is_tested, is_up, is_current;
};

VECTOR (node_paths, struct node_path);

struct node_peer {
  bool exists;
  const char *source;
  const char *id, *name, *address, *state_name, *version;
  struct node_paths paths;
  bool is_connected, is_serving;
};

struct node_generation {
  const char *id;
  uint64_t epoch;
};

struct node_arbiter {
  const char *kind;
  const char *failure; /* NULL, or why the node cannot use etcd */
  const char *attempt; /* NULL, or the generation that it has asked for */
  bool is_etcd;        /* else the following are false */
  bool is_reached, knows_writable, is_writable;
};

/* The host that may write to a volume with clients=one. */
struct node_holder {
  bool exists;
  const char *source, *host;
  const char *fenced; /* may be NULL */
  uint64_t since_s;
};

/* A resync of which the node is the source. */
struct node_resync {
  bool exists, waits;
  const char *source;
  uint64_t position; /* in the queue of its host */
  uint64_t done_bytes, total_bytes, bytes_per_second;
};

/* What only this copy has. */
struct node_diverged {
  bool exists;
  uint64_t since_s, dirty_blocks, dirty_bytes;
};

/* The last comparison of the copies since the start of the node. */
struct node_verify {
  bool exists, is_active, waits, repairs, is_of_one_copy;
  const char *source;
  const char *why_ended; /* NULL unless it was cancelled */
  uint64_t checked_bytes, total_bytes, bytes_per_second;
  uint64_t different_blocks, repaired_blocks, accepted_blocks, lost_blocks;
  struct byte_ranges differences, lost;
};

/* What the last complete one has left. */
struct node_compared {
  bool exists;
  const char *source;
  uint64_t time_s; /* 0: never */
  uint64_t found_s, different_blocks, different_bytes;
};

struct node_checksums {
  bool is_known; /* the node has answered, and is newer than 0.8 */
  const char *source;
  const char *why_off; /* may be NULL */
  uint64_t uncovered_bytes, repaired_blocks, wrong_pieces;
  uint64_t errors; /* how often its disk has returned wrong bytes */
};

struct node_snapshots {
  bool is_known, awaits_peer;
  const char *source;
  uint64_t count, lost, damaged, disk_bytes;
  uint64_t single;     /* with one copy */
  uint64_t gave_way_s; /* when it last deleted scheduled ones for room */
  const char *single_names;
  const char *receiving; /* may be NULL */
  const char *rollback;  /* the snapshot of an unfinished one */
  bool has_rollback;
};

struct node_resize {
  bool exists, is_active;
  const char *source;
  uint64_t from_bytes, to_bytes;
  const char *failure; /* may be NULL */
};

struct node_space {
  bool exists;
  uint64_t used_bytes, free_bytes, total_bytes;
};

struct node_unreadable {
  uint64_t bytes;
  struct byte_ranges ranges;
};

struct node_link {
  uint64_t frames_sent, frames_received, bytes_sent, bytes_received;
};

struct node_figures {
  const char *kind; /* of the requests, such as "read" */
  uint64_t count, bytes, errors, p50_us, p99_us, max_us;
};

VECTOR (node_requests, struct node_figures);

struct node_status {
  bool exists;             /* the node has answered */
  struct node_state state; /* decisions read this */
  enum reason reason;
  const char *source;
  const char *state_name; /* NULL without an answer */
  const char *reason_text, *reason_id, *version, *durability;
  const char *volume_id, *node_id, *volume_name, *name;
  const char *missing_file; /* NULL, or a deleted file that it has open */
  const char *paused_by;    /* may be NULL */
  bool is_serving, is_ready, is_healthy, is_exclusive;
  bool is_replaced; /* another version is installed */
  bool overrules, is_unconfirmed;
  bool knows_written_alone, has_written_alone;
  bool may_have_written_alone; /* also true without an answer */
  bool has_write_back, uses_write_back;
  uint64_t size_bytes, growing_to_bytes, dirty_bytes, unflushed_bytes;
  uint64_t filling_done_bytes, filling_total_bytes;
  uint64_t connections, idle_connections, direct_connections;
  uint64_t fdatasyncs, sync_callers, rss_bytes;
  uint64_t read_bytes, write_bytes;
  struct node_generation generation;
  struct node_peer peer;
  struct node_arbiter arbiter;
  struct node_holder holder;
  struct node_resync resync;
  struct node_diverged diverged;
  struct node_verify verify;
  struct node_compared compared;
  struct node_checksums checksums;
  struct node_snapshots snapshots;
  struct node_resize resize;
  struct node_space space;
  struct node_unreadable unreadable;
  struct node_link link;
  struct node_requests requests;
  struct mirror_rows mirrors;
  struct findings findings; /* those that it has sent; see node-findings.h */
  struct strings members, nbd_uris, warnings;
  struct strings all_clients, clients; /* the second without idle proxies */
};

SCHEMA_DECLARE (node_generation);
SCHEMA_DECLARE (node_peer);
SCHEMA_DECLARE (node_holder);
SCHEMA_DECLARE (node_resync);
SCHEMA_DECLARE (node_verify);
SCHEMA_DECLARE (node_compared);
SCHEMA_DECLARE (node_checksums);
SCHEMA_DECLARE (node_snapshots);
SCHEMA_DECLARE (node_resize);
SCHEMA_DECLARE (node_status);

/* Returns the status of a node that does not answer. */
struct node_status node_status_none (void);
/* Computes the field "state".  The texts of STATUS may be NULL. */
struct node_state node_status_state (const struct node_status *status);
/* Returns the name of the node or of its peer, if it has this ID.  Otherwise
 * returns the ID.
 */
const char *node_status_name_of (const struct node_status *status,
                                 const char *id);
/* Reads the progress of the resync, in bytes, from the STATUS of either node.
 * Returns false if no resync runs, or if its progress is unknown.
 */
bool node_status_resync (const struct node_status *status, uint64_t *done,
                         uint64_t *total);

/* ---------------------------------------------------------------- commands */

/* docs/dev/protocol.md has the commands.  An empty field is not sent. */
struct node_request {
  const char *command;
  const char *action; /* the key "do" */
  const char *name, *from, *to;
  bool force, any_copy, end_plain, full, stop, repair, accept, one_copy;
  bool has_range; /* "offset" and "length" are sent even if they are 0 */
  uint64_t after, size, rate, offset, length;
};

/* A request until the end of the block: REQUEST ("verify", .stop = true). */
#define REQUEST(...) (&(const struct node_request){ .command = __VA_ARGS__ })

/* What the answer to any command says about its success. */
struct node_result {
  bool exists, is_refused;
  bool is_undecided;  /* the refused command can still take effect */
  enum reason reason; /* of a refusal */
  char error[2000], error_id[64];
};

/* The answer to a command that changes the state. */
struct node_done {
  bool exists, has_time, has_doubt;
  struct node_status status;
  uint64_t took_us;
  struct byte_ranges in_doubt;
};

SCHEMA_DECLARE (node_request);
SCHEMA_DECLARE (node_result);
SCHEMA_DECLARE (node_done);

#endif /* DUET_NODE_STATUS_H */
