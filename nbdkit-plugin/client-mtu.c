/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-mtu.c: finds clients that get only small packets.  The size of TCP's
 * segments is fixed when a connection opens, so such a client must reconnect.
 */
#include "client-mtu.h"

#include <netdb.h>
#include <pthread.h>
#include <string.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "client-sockets.h"
#include "net/segments.h"

enum { SUSPECTS_MAX = 64 }; /* further ones wait for a later check */

/* The connections that were losing large packets at one check. */
struct suspects {
  unsigned count;
  struct suspect {
    uint64_t cookie;
    struct segments segments;
  } list[SUSPECTS_MAX];
};

static struct suspects before, now;
static int limit;
static void (*report_client) (const char *address, int limit);

/* The client that was reset last. */
static struct {
  pthread_mutex_t mutex;
  char address[NI_MAXHOST];
  uint64_t until_ms;
} avoided = { .mutex = PTHREAD_MUTEX_INITIALIZER };

bool
client_mtu_avoids (const char *address)
{
  pthread_mutex_lock (&avoided.mutex);
  bool is_avoided = clock_ms () < avoided.until_ms &&
    strcmp (address, avoided.address) == 0;

  pthread_mutex_unlock (&avoided.mutex);
  return is_avoided;
}

static void
avoid (const char address[NI_MAXHOST])
{
  pthread_mutex_lock (&avoided.mutex);
  strcpy (avoided.address, address);
  avoided.until_ms = clock_ms () + SEGMENTS_AVOID_MS;
  pthread_mutex_unlock (&avoided.mutex);
}

static void
set_limit (int fd, int bytes)
{
  setsockopt (fd, IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes);
}

static void
reset_client (int fd, const struct segments *segments)
{
  /* A normal close would wait behind the lost packets. */
  const struct linger at_once = { .l_onoff = 1 };
  struct sockaddr_storage address;
  socklen_t length = sizeof address;
  char name[NI_MAXHOST];

  if (getpeername (fd, (struct sockaddr *) &address, &length) == -1 ||
      getnameinfo ((struct sockaddr *) &address, length, name, sizeof name,
                   NULL, 0, NI_NUMERICHOST) != 0)
    return;
  avoid (name);
  limit = segments_next_limit (segments, limit);
  client_sockets_each_listener (set_limit, limit);
  setsockopt (fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  shutdown (fd, SHUT_RDWR);
  report_client (name, limit);
}

static void
check_client (int fd, int unused)
{
  struct suspect client = { .segments = segments_read (fd) };
  socklen_t length = sizeof client.cookie;

  (void) unused;
  if (!client.segments.are_lost ||
      getsockopt (fd, SOL_SOCKET, SO_COOKIE, &client.cookie, &length) == -1)
    return;
  for (unsigned i = 0; i < before.count; i++)
    if (before.list[i].cookie == client.cookie &&
        segments_fail_beside_probes (&before.list[i].segments,
                                     &client.segments))
      reset_client (fd, &client.segments);
  if (now.count < SUSPECTS_MAX)
    now.list[now.count++] = client;
}

void
client_mtu_check (void (*report) (const char *address, int limit))
{
  report_client = report;
  now.count = 0;
  client_sockets_each (check_client, 0);
  before = now;
}
