/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxystate.h: what the proxy remembers after a restart (state=FILE).
 *
 * The file records the generation in which a node last answered the proxy.  If
 * the proxy restarted with an older generation, it could select an outdated
 * copy.  The file is replaced as a whole, and is durable when proxystate_save
 * returns.
 */
#ifndef DUET_PROXYSTATE_H
#define DUET_PROXYSTATE_H

#include <stdint.h>

#include "format/generation.h"

struct proxystate {
  uint64_t client; /* id of this proxy, never 0 */
  /* Id of the volume that "generation" belongs to; 0: unknown. */
  uint64_t volume;
  uint64_t session; /* highest session number that may have been used */
  /* Newest generation in which a node answered a request of this proxy; epoch
   * 0: none.
   */
  struct gen_id generation;
};

/* The lower half of a session number is the time when the proxy was started.
 * So the nodes can distinguish two proxies with the same state file.
 */
#define PROXYSTATE_STEP (UINT64_C (1) << 32)

/* Returns the next session number after SESSION, for a proxy that was started
 * at STARTED_S.
 */
uint64_t proxystate_session_after (uint64_t session, uint32_t started_s);

/* Takes the lock PATH.lock, so that only one proxy uses the file, and reads
 * PATH.  The lock lasts until the process ends, even after a fork.  Returns the
 * descriptor of the lock file.  On failure, sets errno and *WHY and returns -1.
 * If PATH does not exist, STATE has the client id 0.
 */
int proxystate_load (const char *path, struct proxystate *state,
                     const char **why);

/* Writes the file.  Returns 0, or -1 with errno set. */
int proxystate_save (const char *path, const struct proxystate *state);

#endif /* DUET_PROXYSTATE_H */
