/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * segments.c: reads the kernel's statistics of a TCP connection, and decides
 * whether its path drops large packets.  Also sends on such a path.
 */
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "segments.h"

enum {
  STATE_ESTABLISHED = 1,  /* of tcpi_state; linux/tcp.h has no name for it */
  HANDSHAKE_BYTES = 4096, /* more than TLS and NBD need together */
  /* A proxy probes each second, and gives up after ten without an answer.  TCP
   * has repeated its packets within this time after a shorter outage.
   */
  LONG_MS = 15000,
  /* More than a client's retransmissions between two checks. */
  PROBES_MIN = 6,
  STALL_MS = 200,        /* TCP's shortest retransmission timeout */
  NEW_BYTES = 32 * 1024, /* a working path takes these without a stall */
};

/* If an interface of this machine drops the large packets, they count as sent,
 * but are still queued.
 */
static bool
loses_large_packets (const struct tcp_info *info)
{
  if (info->tcpi_bytes_sent - info->tcpi_bytes_retrans <=
      info->tcpi_bytes_acked + SEGMENTS_SMALLEST)
    return false;
  /* Only these totals remain if the other side has reset the connection. */
  if (info->tcpi_bytes_retrans > info->tcpi_bytes_acked)
    return true;
  if (info->tcpi_unacked > 0)
    return info->tcpi_retransmits > 0;
  return info->tcpi_notsent_bytes > SEGMENTS_SMALLEST &&
    info->tcpi_snd_wnd >= info->tcpi_snd_mss;
}

/* A full window is the receiver's fault only if the data has reached it.  On a
 * new connection, one large request fills the window, also if it is lost.
 */
static uint64_t
busy_us (const struct tcp_info *info)
{
  return info->tcpi_busy_time -
    (info->tcpi_bytes_acked < NEW_BYTES ? 0 : info->tcpi_rwnd_limited);
}

struct segments
segments_of (const struct tcp_info *info)
{
  return (struct segments){
    .are_lost = loses_large_packets (info),
    .is_established = info->tcpi_state == STATE_ESTABLISHED,
    .size = info->tcpi_snd_mss,
    .received = info->tcpi_segs_in,
    .ack_age_ms = info->tcpi_last_ack_recv,
    .data_age_ms = info->tcpi_last_data_recv,
    .acked_bytes = info->tcpi_bytes_acked,
    .busy_ms = busy_us (info) / 1000,
  };
}

struct segments
segments_read (int fd)
{
  struct tcp_info info = { 0 };
  socklen_t length = sizeof info;

  if (getsockopt (fd, IPPROTO_TCP, TCP_INFO, &info, &length) == -1)
    return (struct segments){ .are_lost = false };
  return segments_of (&info);
}

bool
segments_have_stalled (const struct segments *before,
                       const struct segments *now)
{
  if (now->acked_bytes < NEW_BYTES)
    return now->busy_ms >= STALL_MS;
  return now->acked_bytes == before->acked_bytes &&
    now->busy_ms - before->busy_ms >= STALL_MS;
}

bool
segments_fail_at_once (const struct segments *now)
{
  return now->are_lost && now->busy_ms >= STALL_MS && now->acked_bytes > 0 &&
    now->acked_bytes < MAX (now->size, HANDSHAKE_BYTES);
}

bool
segments_fail_beside_probes (const struct segments *before,
                             const struct segments *now)
{
  return before->are_lost && now->are_lost && now->is_established &&
    now->acked_bytes == before->acked_bytes && now->ack_age_ms >= LONG_MS &&
    now->received - before->received >= PROBES_MIN;
}

int
segments_next_limit (const struct segments *now, int limit)
{
  return now->size > SEGMENTS_SMALL && limit != SEGMENTS_SMALLEST
    ? SEGMENTS_SMALL
    : SEGMENTS_SMALLEST;
}

ssize_t
segments_send_apart (int fd, const struct iovec *iov, int count)
{
  enum { PIECE = 512 }; /* leaves room for TCP's options */
  ssize_t total = 0;

  for (int i = 0; i < count; i++)
    for (size_t done = 0; done < iov[i].iov_len;) {
      ssize_t sent = send (fd, (const char *) iov[i].iov_base + done,
                           MIN (iov[i].iov_len - done, (size_t) PIECE),
                           MSG_DONTWAIT | MSG_NOSIGNAL | MSG_EOR);

      if (sent == -1)
        return total > 0 ? total : -1;
      done += (size_t) sent;
      total += sent;
    }
  return total;
}
