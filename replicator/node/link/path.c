/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * path.c: reads the kernel's TCP statistics for the connection to the peer, to
 * detect whether data is arriving or the network is interrupted.
 */
#include <linux/tcp.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "path.h"

enum {
  /* This many unacknowledged bytes indicate a backlog of data: heartbeats and
   * acks alone never add up to this much.
   */
  BACKLOG_BYTES = 32 * 1024,
  SILENT_MS = 250,
};

void
path_open (struct path *path, int fd)
{
  int one = 1;

  *path = (struct path){ 0 };
  /* Turn off TCP's exponential retransmission backoff while few packets are in
   * flight, as with heartbeats.
   */
  setsockopt (fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &one, sizeof one);
}

void
path_poll (struct path *path, int fd, bool queued, uint64_t now_ms)
{
  struct tcp_info info;
  socklen_t length = sizeof info;
  uint64_t acked_ms;

  memset (&info, 0, sizeof info);
  if (getsockopt (fd, IPPROTO_TCP, TCP_INFO, &info, &length) == -1 ||
      now_ms < info.tcpi_last_data_recv || now_ms < info.tcpi_last_ack_recv)
    return;
  acked_ms = now_ms - info.tcpi_last_ack_recv;
  path->times.received_ms = now_ms - info.tcpi_last_data_recv;
  if (path->broken && info.tcpi_retransmits == 0)
    path->times.back_ms = acked_ms;
  path->broken = info.tcpi_retransmits > 0 ||
    (info.tcpi_unacked > 0 && info.tcpi_last_ack_recv >= SILENT_MS);
  if (info.tcpi_bytes_acked == path->progress.acked_bytes)
    return;
  if (queued ||
      info.tcpi_unacked * info.tcpi_snd_mss + info.tcpi_notsent_bytes >=
        BACKLOG_BYTES)
    path->times.taken_ms = acked_ms;
  path->progress = segments_of (&info);
}

bool
path_is_silent (const struct path *path, uint64_t now_ms, uint64_t heard_ms)
{
  return path->broken && now_ms - path->times.received_ms >= SILENT_MS &&
    now_ms >= heard_ms + SILENT_MS;
}

/* Is there a sign that small packets get through?  A dead path has none.  If no
 * full segment has ever arrived, the connection has only just been opened.
 */
static bool
passes_small_packets (const struct segments *segments)
{
  return segments->data_age_ms < SILENT_MS ||
    (segments->acked_bytes > 0 && segments->acked_bytes < segments->size);
}

bool
path_is_stuck (const struct path *path, int fd)
{
  struct segments segments = segments_read (fd);

  return segments.are_lost &&
    segments_have_stalled (&path->progress, &segments) &&
    passes_small_packets (&segments);
}
