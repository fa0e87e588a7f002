/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-requests.h: the states of a client's request.
 */
#ifndef DUET_CORE_CLIENT_REQUESTS_H
#define DUET_CORE_CLIENT_REQUESTS_H

#include "core.h"
#include "flush.h"

struct conn;

/*
 * A request is in the list of exactly one state:
 *
 *   HELD       waits until this node may serve
 *   DEFERRED   a write without a proxy: waits for another writer to end, and
 *              is then HELD again, or refused
 *   LOCKING    waits for its range lock
 *   MARKING    holds its range; a region bit is not durable yet
 *   READY      holds its range; waits for room in the link's window, for
 *              the backup's region bit, or for the node to serve again
 *   RUNNING    waits for the local I/O and the peer's ack; after that,
 *              the reply waits until the node may serve
 *   RECONCILE  touches a block that is not known to be equal on both
 *              copies: waits, without its range, then starts again
 *
 *   HELD -> LOCKING -> [MARKING ->] READY -> RUNNING -> ACT_COMPLETE
 *              ^                      | |^      |
 *              +----- RECONCILE <-----+ |+------+ its link was lost: redo
 */
enum request_state {
  R_FREE,
  R_HELD,
  R_DEFERRED,
  R_LOCKING,
  R_MARKING,
  R_READY,
  R_RUNNING,
  R_RECONCILE,
  R_STATES,
};

struct request {
  enum request_state state;
  enum core_request_kind kind;
  bool punch;
  bool flushes;     /* with durability=flush: a flush, or a write with FUA */
  bool local_busy;  /* the local I/O (ACT_LOCAL) is in progress */
  bool peer_needed; /* reply waits for the peer's ack */
  bool redo;        /* repeat the request, because the link was lost */
  bool used;        /* counted as a write in flight by bitmaps_use */
  bool aborted;     /* ends with abort_error when its I/O has finished */
  int abort_error;
  int error;  /* result of the local I/O */
  bool lost;  /* the data is unreadable both here and on the peer */
  bool again; /* a read that must be restarted */
  /* The timeout for the local I/O is measured from this time, which is normally
   * when the I/O began.  Trim and zero can be slow, so for them this time is
   * set length / CORE_ZERO_RATE milliseconds later.
   */
  uint64_t local_ms;
  uint32_t conn;
  uint64_t number; /* in the order of arrival */
  uint64_t offset;
  uint64_t length;
  struct core_hole_edges holes;
  /* The part of a write that can change the content.  Only that part needs
   * dirty bits and an fdatasync.
   */
  struct core_range changes;
  uint64_t last_seq; /* sequence number of the last frame sent */
  /* Number of the WIRE_FLUSH that the peer must complete; 0: none. */
  uint64_t flush;
  struct flush_totals began; /* the writes that its flush covers */
  /* Links in the list of all requests that are in the same state. */
  uint32_t prev, next;
};

struct request_list {
  uint32_t head, tail;
};

struct requests {
  struct request list[CORE_REQUESTS_MAX];
  struct request_list lists[R_STATES];
  uint32_t used, writes, flushes;
  uint64_t arrivals;
  uint32_t local;    /* requests whose local I/O is in progress */
  uint64_t local_ms; /* none of those I/Os began before this time */
  bool were_served;  /* core_may_serve at the end of the last core_step */
};

void client_requests_init (struct core *core);

void client_requests_unlock (struct core *core, uint32_t tag);
void client_requests_on_request (struct core *core,
                                 const struct core_event *event);
void client_requests_on_local_done (struct core *core,
                                    const struct core_event *event);
void client_requests_continue (struct core *core, uint32_t slot);
void client_requests_acked (struct core *core, uint32_t slot, uint64_t seq);
void client_requests_flushed (struct core *core, uint64_t number);

void client_requests_end_conns (struct core *core, bool plain_too, int error);
void client_requests_link_lost (struct core *core);
void client_requests_solo (struct core *core);
bool client_requests_any_running (const struct core *core);
bool client_requests_any_write (const struct core *core);
void client_requests_fence (struct core *core, const struct core_open *open);
bool client_requests_acquire (struct core *core, struct conn *conn);
bool client_requests_is_replaced (struct core *core, const struct conn *conn);
void client_requests_on_hangup (struct core *core, uint32_t slot);
void client_requests_find_oldest (struct core *core);

void client_requests_advance (struct core *core, bool hold_writes);
uint64_t client_requests_deadline (const struct core *core);

#endif /* DUET_CORE_CLIENT_REQUESTS_H */
