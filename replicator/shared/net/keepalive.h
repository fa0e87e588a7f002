/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keepalive.h: finds out whether the machine at the other end of a TCP
 * connection is dead.
 *
 * If a machine loses power, or a firewall forgets the connection, TCP does not
 * notice this while the connection is idle.  If data is in flight, TCP notices
 * it after a quarter of an hour.  These functions do nothing for sockets that
 * are not TCP.
 */
#ifndef DUET_KEEPALIVE_H
#define DUET_KEEPALIVE_H

#include <stdint.h>

/* Enables TCP keepalive: a probe after IDLE_S seconds without a packet, and
 * then one every INTERVAL_S seconds.  The kernel ends the connection after
 * PROBES failures.
 */
void keepalive_start (int fd, int idle_s, int interval_s, int probes);

/* Shuts down the connection if data is in flight and the other machine has
 * acknowledged nothing for LIMIT_MS.  Keepalive does not cover this case,
 * because the kernel sends no probes while data is in flight.  If the remote
 * program is only slow or stopped, its machine still acknowledges, so the
 * connection stays open.  TCP_USER_TIMEOUT is not used, because it would also
 * disconnect such a program.  Returns true if the connection was shut down.
 */
bool keepalive_end_dead (int fd, uint64_t limit_ms);

/* Ends a client's connection 60 to 80 seconds after the client's machine has
 * died.  Call this every KEEPALIVE_CHECK_S seconds.
 */
enum { KEEPALIVE_CHECK_S = 10 };

void keepalive_client (int fd);

#endif /* DUET_KEEPALIVE_H */
