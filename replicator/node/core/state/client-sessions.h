/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-sessions.h: the newest session of each client.
 */
#ifndef DUET_CORE_CLIENT_SESSIONS_H
#define DUET_CORE_CLIENT_SESSIONS_H

#include "core.h"

enum { CORE_CLIENTS = 256 };

/* The newest session seen from a client.  Older sessions are refused. */
struct client {
  uint64_t id; /* 0: free */
  uint64_t session;
  uint64_t used_ms;
  /* Start times of this client's proxies; 0: none or unknown. */
  uint32_t served; /* the proxy whose session was accepted last */
  /* The proxy that was served before that one.  Reset to 0 if it reconnects,
   * which reveals that one of the two proxies is a clone.
   */
  uint32_t replaced;
  /* A proxy that is refused as a clone: it uses the same client id as an older
   * running proxy, because its state file was copied.
   */
  uint32_t clone;
};

struct sessions {
  struct client list[CORE_CLIENTS];
  uint64_t clone_ms; /* when a clone was last refused; 0: never */
};

enum reason client_sessions_note (struct core *core,
                                  const struct core_open *open,
                                  uint64_t *newest);
void client_sessions_served (struct core *core, const struct core_open *open);
void client_sessions_closed (struct core *core, const struct core_open *open);
bool client_sessions_is_cloned (const struct core *core);

#endif /* DUET_CORE_CLIENT_SESSIONS_H */
