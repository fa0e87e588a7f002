/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * session.h: the newest session of each client.
 */
#ifndef DUET_CORE_SESSION_H
#define DUET_CORE_SESSION_H

#include "core.h"

enum { CORE_CLIENTS = 256 };

/* Newest session seen of each client, so that older ones are refused. */
struct client {
  uint64_t id; /* 0: free */
  uint64_t session;
  uint64_t used_ms;
  /* When each of its proxies was started, 0: none, or it does not say. */
  uint32_t served;   /* the one whose session was accepted last */
  uint32_t replaced; /* the one before that, if it has not come back */
  uint32_t clone;    /* one with the same memory that is turned away */
};

struct sessions {
  struct client list[CORE_CLIENTS];
  uint64_t clone_ms; /* when a clone asked last; 0: never */
};

enum reason session_note (struct core *core, const struct core_open *open,
                          uint64_t *newest);
void session_served (struct core *core, const struct core_open *open);
void session_closed (struct core *core, const struct core_open *open);
bool session_is_cloned (const struct core *core);

#endif /* DUET_CORE_SESSION_H */
