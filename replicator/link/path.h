/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * path.h: asks the kernel's TCP about the connection to the peer: whether parts
 * of frames arrive, and whether the network was interrupted.
 */
#ifndef DUET_PATH_H
#define DUET_PATH_H

#include <stdbool.h>
#include <stdint.h>

#include "core.h"

struct path {
  /* How much of this node's data was acknowledged at the last path_poll. */
  uint64_t acked_bytes;
  bool broken; /* at the last call, TCP was retransmitting */
  struct core_path times;
};

/* Prepares a new connection: TCP retransmits lost packets often, so that it
 * notices soon when an outage is over.
 */
void path_open (struct path *path, int fd);

/* Updates "times".  NOW_MS is the present time of the clock that they use.
 * QUEUED is true if the socket was full.
 */
void path_poll (struct path *path, int fd, bool queued, uint64_t now_ms);

/* Is TCP waiting for overdue acknowledgements, while no data has arrived
 * recently?
 */
bool path_is_silent (const struct path *path, uint64_t now_ms);

/* At the end of a connection: did only the greeting arrive at the peer,
 * although this node has sent more?
 */
bool path_is_stuck (int fd);

#endif /* DUET_PATH_H */
