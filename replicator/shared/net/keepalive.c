/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keepalive.c: uses TCP keepalive probes and acknowledgements to detect that
 * the machine at the other end of a connection is dead.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "keepalive.h"
#include "time-limits.h"

enum {
  /* The other machine may count as dead only after this many unanswered
   * retransmissions or probes, because a single packet may just be lost.
   */
  REPEATED = 2,
};

void
keepalive_start (int fd, int idle_s, int interval_s, int probes)
{
  int on = 1;

  setsockopt (fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
  setsockopt (fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
  setsockopt (fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
  setsockopt (fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

bool
keepalive_end_dead (int fd, uint64_t limit_ms)
{
  struct tcp_info info;
  socklen_t length = sizeof info;

  memset (&info, 0, sizeof info);
  if (getsockopt (fd, IPPROTO_TCP, TCP_INFO, &info, &length) == -1 ||
      (info.tcpi_retransmits < REPEATED && info.tcpi_probes < REPEATED) ||
      info.tcpi_last_ack_recv <= limit_ms)
    return false;
  shutdown (fd, SHUT_RDWR);
  return true;
}

void
keepalive_client (int fd)
{
  int on = 0;
  socklen_t length = sizeof on;

  /* Set the times only once, because each change restarts the timer. */
  if (getsockopt (fd, SOL_SOCKET, SO_KEEPALIVE, &on, &length) == 0 && on == 0)
    keepalive_start (fd, LIMIT_CLIENT_IDLE_S, LIMIT_CLIENT_INTERVAL_S,
                     LIMIT_CLIENT_PROBES);
  keepalive_end_dead (fd, LIMIT_CLIENT_DEAD_MS);
}
