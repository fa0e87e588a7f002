/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flush.h: keeps track of unflushed writes, for durability=flush.
 */
#ifndef DUET_CORE_FLUSH_H
#define DUET_CORE_FLUSH_H

#include "core/structures/flush-window.h"
#include "core.h"

struct request;

/* What a flush covers: "wrote" and window.added at its beginning. */
struct flush_totals {
  uint64_t bytes, cost;
};

/* Byte counts are totals since the start.  A write is counted when it is
 * acknowledged.
 */
struct flush {
  /* Used while this node is the primary or serves alone: */
  uint64_t wrote;     /* bytes written */
  uint64_t durable;   /* bytes that are durable on all up-to-date nodes */
  uint64_t oldest_ms; /* time of the oldest unflushed write; 0: none */
  uint64_t newest_ms; /* time of the newest write */
  struct flush_window window;
  uint64_t prepare_bytes; /* "wrote" when the last switchover was requested */
  bool running;           /* a background flush is in progress */
  bool local_done;
  bool mutual; /* the peer flushes, too */
  /* These fields describe the background flush.  began_ms is its start time,
   * and "began" has the totals at that time.  "number" identifies its
   * WIRE_FLUSH, and local_version identifies its ACT_FLUSH_STORE.
   */
  struct flush_totals began;
  uint64_t began_ms, number, local_version;
  /* Used for flushes that involve the peer, on the current link: */
  /* "asked" is the number of the newest WIRE_FLUSH that was sent.  "done" is
   * the number of the newest one that the peer completed.
   */
  uint64_t asked, done;
  bool sent_data; /* the next flush needs a new WIRE_FLUSH */
  /* Both nodes have completed a flush on this link. */
  bool mutual_done;
  /* mutual_ms is the start time of the last flush that both nodes completed.
   * mutual_bytes is the value of "wrote" at that time.
   */
  uint64_t mutual_bytes, mutual_ms;
  /* As backup: the newest WIRE_FLUSH received, the last data frame before it,
   * and the newest WIRE_FLUSH that was started.
   */
  uint64_t wanted, wanted_seq, begun;
  /* Number and start time of the backup's running ACT_FLUSH_STORE. The number
   * is 0 if no flush is running.
   */
  uint64_t target_version, target_ms;
  /* Both the primary and the backup use the following fields: */
  uint64_t version; /* number of the newest ACT_FLUSH_STORE */
  bool sync_due;    /* an fdatasync is due, because the link was lost */
};

void flush_init (struct core *core);
void flush_link_up (struct core *core);
void flush_link_lost (struct core *core);
bool flush_is_synced (const struct core *core);

void flush_sends (struct core *core);
bool flush_on_done (struct core *core, uint64_t number);
bool flush_covers_all (const struct core *core);
uint64_t flush_clear_before (const struct core *core, uint64_t idle_before_ms);
uint64_t flush_timeout_ms (const struct core *core);
void flush_prepare_switch (struct core *core);
bool flush_prepares_switch (const struct core *core);

void flush_begin_request (struct core *core, struct request *r);
void flush_end_request (struct core *core, const struct request *r);
void flush_begin_write (struct core *core, const struct request *r);
void flush_wrote (struct core *core, const struct request *r);
bool flush_holds_back (const struct core *core);

void flush_on_request (struct core *core, uint64_t number);
void flush_store_done (struct core *core, uint64_t version);
void flush_store_failed (struct core *core, uint64_t version);

void flush_advance (struct core *core);
uint64_t flush_deadline (const struct core *core);

#endif /* DUET_CORE_FLUSH_H */
