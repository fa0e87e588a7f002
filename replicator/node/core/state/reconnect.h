/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reconnect.h: attempts to connect to the peer.
 *
 * Attempts are numbered.  If a client or a command needs a new attempt, it gets
 * a number from reconnect_ask, and waits for a verdict on that number.  Only
 * reconnect.c decides whether an attempt has failed.
 */
#ifndef DUET_CORE_RECONNECT_H
#define DUET_CORE_RECONNECT_H

#include "core.h"

struct reconnect {
  uint64_t number; /* number of the newest attempt */
  /* The newest attempt that was requested, and the newest that has failed. */
  uint64_t wanted, failed;
  uint64_t patient; /* the newest attempt of reconnect_ask_patiently */
  /* The newest attempt that found a peer whose copy may be newer, but did not
   * establish a link.  This node must not go solo after such an attempt.
   */
  uint64_t found_newer;
  bool reached; /* a link has come up since the last failure */
  bool running; /* an attempt is in progress */
  /* The running attempt has the long timeout of a background attempt. */
  bool long_timeout;
  uint64_t next_ms;  /* start of the next background attempt */
  uint64_t delay_ms; /* present backoff */
};

uint64_t reconnect_ask (struct core *core);
uint64_t reconnect_ask_patiently (struct core *core);
uint64_t reconnect_ask_unless_failed (struct core *core);
uint64_t reconnect_next (const struct core *core);

bool reconnect_has_failed (const struct core *core, uint64_t attempt);
bool reconnect_found_newer (const struct core *core, uint64_t attempt);
bool reconnect_has_ended (const struct core *core, uint64_t attempt);

void reconnect_succeeded (struct core *core);
void reconnect_failed (struct core *core);
void reconnect_refused (struct core *core, bool is_newer);
void reconnect_later (struct core *core);

void reconnect_in (struct core *core, uint64_t delay_ms);
void reconnect_now (struct core *core);
uint64_t reconnect_deadline (const struct core *core);
void reconnect_tick (struct core *core);
void reconnect_advance (struct core *core);

#endif /* DUET_CORE_RECONNECT_H */
