/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * segments.h: detects that a network passes only small packets (a path MTU
 * black hole), and chooses a smaller size for TCP segments.
 *
 * The sender of the large packets sees that they are lost.  But a dead path
 * loses them too, so each rule also needs a sign that small packets pass.
 */
#ifndef DUET_SEGMENTS_H
#define DUET_SEGMENTS_H

#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

/* These TCP segments fit into the smallest packets of IPv6 and of IPv4. */
enum { SEGMENTS_SMALL = 1220, SEGMENTS_SMALLEST = 536 };

/* A path that has lost large packets counts as dead for this time, so that a
 * proxy can fail over to the other node.  Then it is used with small packets.
 */
enum { SEGMENTS_AVOID_MS = 10000 };

/* The state of a TCP connection.  For any other socket, all fields are 0. */
struct segments {
  bool are_lost;        /* TCP tries to send large packets, without success */
  bool is_established;  /* neither side has closed the connection */
  uint32_t size;        /* of a full segment */
  uint32_t received;    /* packets, including keepalive probes */
  uint32_t ack_age_ms;  /* time since the last acknowledgement */
  uint32_t data_age_ms; /* time since data last arrived */
  uint64_t acked_bytes;
  uint64_t busy_ms; /* total time with data that waited for the network */
};

struct tcp_info;

struct segments segments_of (const struct tcp_info *info);
struct segments segments_read (int fd);

/* Has data waited for an acknowledgement long enough to blame the path?  A
 * reset also leaves large packets without one.  BEFORE is the state when the
 * last progress was seen.
 */
bool segments_have_stalled (const struct segments *before,
                            const struct segments *now);

/* Has a new connection passed its handshake, and lost its first large packets?
 */
bool segments_fail_at_once (const struct segments *now);

/* Have large packets been lost for long, while a proxy at the other end has
 * kept the connection alive?  BEFORE is the state KEEPALIVE_CHECK_S ago.
 */
bool segments_fail_beside_probes (const struct segments *before,
                                  const struct segments *now);

/* Returns the next limit for segments, after those of NOW were lost.  LIMIT is
 * the present one, or 0.
 */
int segments_next_limit (const struct segments *now, int limit);

/* Like sendmsg without waiting, but gives the kernel one small segment at a
 * time.  Otherwise TCP passes many segments as one large packet to the driver,
 * and relies on it to split them.  A faulty offload or a filter drops those.
 */
ssize_t segments_send_apart (int fd, const struct iovec *iov, int count);

#endif /* DUET_SEGMENTS_H */
