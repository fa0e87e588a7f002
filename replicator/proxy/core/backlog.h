/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * backlog.h: decides when the proxy answers a write early, with write-back=yes.
 * The backlog is the writes that their client has an answer for, and the proxy
 * has not.  A write leaves it when it is stored: a node has answered it.
 *
 * Such a write is in write-ring.h before its answer.  It is promised in
 * inflight.h, which orders it against other requests and flushes.  The proxy
 * keeps its turn meanwhile (turns_owe), and needs the node's grant
 * (core/state/grant.c).
 *
 * This module makes no system calls.  The simulator runs the same code.
 */
#ifndef DUET_BACKLOG_H
#define DUET_BACKLOG_H

#include <stdint.h>

#include "exportname.h"

enum {
  BACKLOG_MS = 50, /* the time in which the backlog should be stored */
  BACKLOG_WRITES_MAX = 512,
  /* The limit of its bytes moves between these two. */
  BACKLOG_BYTES_MIN = 64 << 10,
  BACKLOG_BYTES_MAX = 16 << 20,
  BACKLOG_RETRY_MS = 200, /* pause before a failed write is repeated */
  /* First and longest pause before the proxy asks for the grant again. */
  BACKLOG_ASK_MS = 125,
  BACKLOG_ASK_MAX_MS = 8000,
};

struct backlog {
  uint32_t writes;
  uint64_t bytes, bytes_max;
  uint32_t failed; /* answered writes whose last attempt has failed */
  int error;       /* of the newest such attempt; 0 if "failed" is 0 */
  uint64_t retry_ms;

  uint64_t asked;              /* the session of the newest handshake */
  enum export_write_back mode; /* of the live session */
  bool is_reported;            /* that session has reported a backlog */
  bool is_wanted; /* in that session, a write has lacked only the grant */
  uint64_t ask_ms, ask_gap_ms;
};

void backlog_init (struct backlog *backlog);

/* Fills in ASK for a handshake.  The node relies on that report, so the grant
 * of the live session ends.
 */
void backlog_ask (struct backlog *backlog, struct export_ask *ask);
/* Records that the session with the handshake ASK has become the live one. */
void backlog_session (struct backlog *backlog, const struct export_ask *ask,
                      enum export_write_back mode, uint64_t now_ms);
/* Must the live session be replaced, to report the end of the backlog or to ask
 * for the grant?
 */
bool backlog_needs_session (const struct backlog *backlog, uint64_t now_ms);

/* May a write of BYTES be answered early?  Ask only if turns_may_promise is
 * true, and the live session could send it.  OLDEST_MS is from
 * inflight_promised_ms.
 */
bool backlog_may_answer (struct backlog *backlog, uint64_t bytes,
                         uint64_t oldest_ms, uint64_t now_ms);
/* Records an early answer.  WRITES is 0 if it was merged into the last write.
 */
void backlog_add (struct backlog *backlog, uint32_t writes, uint64_t bytes);
/* Removes a write that was stored, or lost, TOOK_MS after its early answer. */
void backlog_remove (struct backlog *backlog, uint64_t bytes, uint64_t took_ms);

/* Records the result of an attempt to store an answered write, also an
 * unflushed one.  *LAST_ERROR belongs to that write, and begins as 0.  Call
 * this with 0 before a write is given up.
 */
void backlog_attempted (struct backlog *backlog, int *last_error, int error,
                        uint64_t now_ms);
/* May a write with this LAST_ERROR be sent? */
bool backlog_may_repeat (const struct backlog *backlog, int last_error,
                         uint64_t now_ms);
/* Returns the error with which a client's flush, or else its write of data,
 * must fail now, or 0.
 */
int backlog_refusal (const struct backlog *backlog, bool is_flush);

#endif /* DUET_BACKLOG_H */
