/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * path.h: reads the kernel's TCP statistics for the connection to the peer.
 * They show whether parts of frames arrive, and whether the network was
 * interrupted.
 */
#ifndef DUET_PATH_H
#define DUET_PATH_H

#include <stdint.h>

#include "core.h"
#include "net/segments.h"

struct path {
  /* The state at the last path_poll that found new data acknowledged. */
  struct segments progress;
  /* At the last path_poll, TCP was retransmitting or its acknowledgements were
   * overdue.
   */
  bool broken;
  struct core_path times;
};

/* Configures a new connection to retransmit lost packets at short intervals, so
 * that it recovers quickly after an outage.
 */
void path_open (struct path *path, int fd);

/* Updates path->times.  NOW_MS is the time of the core's clock.  QUEUED is true
 * if the socket's send buffer was full.
 */
void path_poll (struct path *path, int fd, bool queued, uint64_t now_ms);

/* Is TCP waiting for overdue acknowledgements, while no data has arrived
 * recently?
 */
bool path_is_silent (const struct path *path, uint64_t now_ms,
                     uint64_t heard_ms);

/* Returns true if large packets do not reach the peer, although small ones get
 * through.  This suggests a path MTU problem.  Call this when the connection
 * ends.
 */
bool path_is_stuck (const struct path *path, int fd);

#endif /* DUET_PATH_H */
