/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-queue.h: divides a host's link and disks among the background work of
 * its nodes: the resyncs, reconciles and verifies that they send.  Below,
 * "resync" stands for all three, unless another one is named.
 *
 * The queue has no coordinator.  Each node publishes one entry, reads the
 * entries of the other nodes, and computes its own budget.  The entries are
 * hints: a wrong entry can change the speed of a resync, but not its result.
 * engine/queue-file.c stores the entries.
 *
 * Order.  The first QUEUE_RUNNING resyncs run, and the others wait.  Short
 * resyncs and reconciles come first.  The other reconciles follow, because
 * they are bounded, and block snapshots and switchovers.  Within each group,
 * volumes in use come first, and then the least data left.  A verify runs only
 * while nothing but verifies is queued.
 *
 * Health.  An entry is ignored if it is older than QUEUE_EXPIRES_MS, because
 * its node hangs or has ended.  An entry is also ignored while its resync is
 * stalled, for example by the peer's disk.  A waiting resync is not stalled.
 * But on an overloaded disk, each resync that starts would stall too.  So only
 * QUEUE_RUNNING stalled resyncs that still make progress are ignored.
 *
 * Speed.  While clients of another volume are active, the running resyncs
 * together use QUEUE_PERCENT of the capacity, and space their chunks evenly.
 * So the link's queue stays short.  The capacity is the speed that the resyncs
 * reach without this limit.  To measure it, all nodes lift the limit at the
 * same time, for QUEUE_PROBE_MS in each QUEUE_PERIOD_MS.  A measurement
 * continues while each update raises its result by QUEUE_RISE_PERCENT.
 *
 * Working sets.  After a crash, the working sets of all volumes are compared.
 * So those on one disk share QUEUE_WORKING_SETS_MIB.  Each node may use an
 * equal share, or all that the others leave.
 *
 * Progress.  Each node tells the others if the disk has just answered a call
 * that had to wait.  So they know that a busy disk works.
 */
#ifndef DUET_CORE_RESYNC_QUEUE_H
#define DUET_CORE_RESYNC_QUEUE_H

#include "core.h"

enum {
  QUEUE_RUNNING = 2,
  QUEUE_SHORT_BYTES = 64 * 1024 * 1024,
  QUEUE_EXPIRES_MS = 1000,
  /* A running resync is stalled if it does less work in a second. */
  QUEUE_STALLED_BYTES = 1024 * 1024,
  /* Clients count as active for this time after a request. */
  QUEUE_ACTIVE_MS = 2000,
  QUEUE_PERCENT = 65,
  QUEUE_PERIOD_MS = 4000,
  QUEUE_PROBE_MS = 300,
  QUEUE_RISE_PERCENT = 5,
  /* Interval of the updates of a node that runs a resync, or is about to. */
  QUEUE_POLL_MS = 50,
  QUEUE_SLOW_POLL_MS = 250, /* the same for all other nodes */
  QUEUE_SAMPLES = 5,        /* updates from which a speed is computed */
  QUEUE_WORKING_SETS_MIB = 4096,
  /* An idle node with a working set updates its entry at this interval. */
  QUEUE_IDLE_POLL_MS = 10000,
  /* Changes with the layout of struct queue_entry, because nodes of different
   * versions share a queue during an upgrade.
   */
  QUEUE_VERSION = 1,
};

/* Flags of an entry. */
enum {
  QUEUE_SENDS = 1 << 0, /* the node is the source of a resync or reconcile */
  QUEUE_IN_USE = 1 << 1,
  QUEUE_WAITS = 1 << 2,
  QUEUE_STALLED = 1 << 3,
  QUEUE_MEASURED = 1 << 4,  /* "rate" is known */
  QUEUE_UNLIMITED = 1 << 5, /* the queue has not limited "rate" */
  /* Older releases ignore the next four. */
  QUEUE_RECONCILES = 1 << 6,
  QUEUE_VERIFIES = 1 << 7,
  QUEUE_CREEPS = 1 << 8, /* stalled, but with some progress */
  QUEUE_DISK_ANSWERS = 1 << 9,
};

enum queue_work { WORK_NONE, WORK_RESYNC, WORK_RECONCILE, WORK_VERIFY };

/* All nodes of the host use the same clock.  Speeds are bytes of work
 * (core_resync_work) per second.
 */
struct queue_entry {
  uint32_t version, flags;
  uint64_t updated_ms;
  uint64_t request_ms; /* last request of a client; 0: none */
  uint64_t left_bytes;
  uint64_t rate;
  uint64_t capacity; /* 0: unknown */
  /* Older releases write zeros. */
  uint64_t disk; /* equal for the nodes on one disk */
  uint64_t working_set_bytes;
};

/* What a node knows about its own volume. */
struct queue_input {
  uint64_t now_ms;
  enum queue_work work;
  bool in_use;
  bool had_request; /* since the last update */
  uint64_t left_bytes, work_bytes;
  uint64_t disk, marked_bytes;
  uint64_t answered_ms; /* see store_disk_answered_ms */
};

struct queue_sample {
  uint64_t ms, work_bytes;
};

/* A node's state.  It begins as zeros. */
struct resync_queue {
  struct queue_entry entry;
  struct core_budget budget;
  uint32_t position; /* from 1; 0: the node has no background work */
  bool disk_answers; /* to another node */
  /* The last updates since the resync was allowed to run, newest first. */
  struct queue_sample samples[QUEUE_SAMPLES];
  uint32_t sample_count;
  uint32_t unlimited_count;  /* intervals since the rate was last limited */
  struct queue_sample since; /* start of the current check for a stall */
};

/* Computes the entry, the budget and the position of QUEUE.  ENTRIES are the
 * COUNT entries of the host.  OWN is this node's index, which decides between
 * equal resyncs.  Returns the time until the next update, in ms.
 */
uint64_t resync_queue_update (struct resync_queue *queue,
                              const struct queue_input *input,
                              const struct queue_entry *entries, uint32_t count,
                              uint32_t own);

#endif /* DUET_CORE_RESYNC_QUEUE_H */
