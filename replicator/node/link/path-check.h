/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * path-check.h: tests each path to the peer regularly, so that a dead path is
 * known before the link needs it.  A path works if the peer's link port accepts
 * a connection.  A single path is never tested: the link itself shows its
 * state.  No function blocks.
 */
#ifndef DUET_PATH_CHECK_H
#define DUET_PATH_CHECK_H

#include "net/dial.h"
#include "net/paths.h"

struct path_check {
  struct dial dials[PATHS_MAX];
  unsigned running; /* set of the paths whose test has no result yet */
  uint64_t next_ms; /* when the next tests begin */
};

/* Starts the tests that are due, and stores their results in PATHS.  Returns
 * the set of paths with a new result.
 */
unsigned path_check_advance (struct path_check *check, struct paths *paths,
                             uint64_t now_ms);

/* Returns when path_check_advance must be called again. */
uint64_t path_check_wake_ms (const struct path_check *check, uint64_t now_ms);

/* Cancels the running tests.  The next ones are due at once. */
void path_check_reset (struct path_check *check);

#endif /* DUET_PATH_CHECK_H */
