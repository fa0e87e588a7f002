/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connections.c: connection handling that nbdkit does not have: refuses clients
 * if few descriptors are left, identifies clients, and ends connections.
 */
#include "connections.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "client-sockets.h"
#include "base/clock.h"
#include "net/keepalive.h"
#include "base/notice.h"
#include "base/process.h"
#include "base/thread.h"

enum {
  SILENT_MS = 5000,
  SILENT_CHECK_MS = 1000,
  /* Size of NBD's client flags plus the shortest NBD option. */
  REQUEST_BYTES = 20,
  /* While nbdkit stops, the client sockets are shut down at this interval. */
  SHUTDOWN_STEP_MS = 10,
  /* When nbdkit stops, in-flight requests have this much time to finish. */
  SHUTDOWN_GRACE_MS = 300
};

/* ----------------------------------------------------------- new clients */

/* Shuts down a TCP connection whose client has not sent an NBD option yet and
 * has been silent for SILENT_MS.
 */
static void
end_silent (int fd, int unused)
{
  struct tcp_info info = { 0 };
  socklen_t length = sizeof info;

  (void) unused;
  if (getsockopt (fd, IPPROTO_TCP, TCP_INFO, &info, &length) == 0 &&
      info.tcpi_bytes_received < REQUEST_BYTES &&
      info.tcpi_last_data_recv >= SILENT_MS)
    shutdown (fd, SHUT_RDWR);
}

/* Calls end_silent for all clients, at most once in SILENT_CHECK_MS. */
static void
end_all_silent (void)
{
  static _Atomic uint64_t next_ms;
  uint64_t now_ms = clock_ms (), due_ms = atomic_load (&next_ms);

  if (now_ms >= due_ms &&
      atomic_compare_exchange_strong (&next_ms, &due_ms,
                                      now_ms + SILENT_CHECK_MS))
    client_sockets_each (end_silent, 0);
}

/* Refuses a new client if the process is close to its limit of file
 * descriptors.  Otherwise nbdkit would use up all descriptors, and the node
 * could not connect to its peer.  When this function refuses a client, it also
 * shuts down connections that never sent a request (port scanners, for
 * example).  That makes room for a proxy that fails over to this node.
 */
int
connections_preconnect (int readonly)
{
  (void) readonly;
  if (!process_is_at_client_limit ())
    return 0;
  end_all_silent ();
  notice_error ("a client is refused: this process may have %llu file "
                "descriptors, and the last ones are reserved for the server; "
                "end other clients, or raise the limit (systemd: LimitNOFILE=)",
                (unsigned long long) process_descriptor_limit ());
  return -1;
}

int64_t
connection_process (void)
{
  struct sockaddr_storage address = { 0 };
  socklen_t length = sizeof address;

  if (nbdkit_peer_name ((struct sockaddr *) &address, &length) == -1 ||
      address.ss_family != AF_UNIX)
    return 0;
  return nbdkit_peer_pid ();
}

bool
connection_client (char *name, size_t size)
{
  struct sockaddr_storage address = { 0 };
  socklen_t length = sizeof address;
  int64_t pid;

  name[0] = '\0';
  if (nbdkit_peer_name ((struct sockaddr *) &address, &length) == -1)
    return false;
  if (address.ss_family != AF_UNIX) {
    if (getnameinfo ((struct sockaddr *) &address, length, name,
                     (socklen_t) size, NULL, 0, NI_NUMERICHOST) != 0)
      name[0] = '\0';
    return false;
  }
  pid = nbdkit_peer_pid ();
  if (pid > 0)
    process_name (pid, name, size);
  return true;
}

/* -------------------------------------------------- disconnected clients */

static _Thread_local atomic_bool *current;

void
connection_enter (atomic_bool *closed)
{
  current = closed;
}

/* A plugin can detect a closed connection only by calling nbdkit_nanosleep,
 * which then fails.  After a client has disconnected, every such call logs a
 * line, so the result is cached for the connection.
 */
bool
connection_check_closed (void)
{
  static pthread_mutex_t asking = PTHREAD_MUTEX_INITIALIZER;
  int saved = errno;
  bool closed;

  pthread_mutex_lock (&asking);
  closed = current != NULL && atomic_load (current);
  if (!closed) {
    closed = nbdkit_nanosleep (0, 1) == -1;
    if (closed && current != NULL)
      atomic_store (current, true);
  }
  pthread_mutex_unlock (&asking);
  errno = saved;
  return closed;
}

/* ----------------------------------------------- dead and idle connections */

static void (*end_all_requests) (void);
static pthread_t thread;
static bool running;
static atomic_bool done;

static void
check_alive (int fd, int unused)
{
  (void) unused;
  keepalive_client (fd);
}

static void
shut (int fd, int how)
{
  shutdown (fd, how);
}

static void
pause_ms (unsigned ms)
{
  const struct timespec pause = { .tv_nsec = (long) ms * 1000000 };

  nanosleep (&pause, NULL);
}

/* Ends connections of dead clients, because nbdkit does not use TCP keepalive.
 * Such a connection could prevent the deletion of a snapshot, or a switchover.
 *
 * Also ends idle connections when nbdkit shuts down, because nbdkit does not
 * exit until all connections are closed.  A connection's thread waits in recv,
 * and only a shutdown of the socket wakes it.  First, only receiving is shut
 * down, so that requests in progress are answered.  Later, sending is shut down
 * too, for clients that do not read their answers.
 */
static void *
watch (void *opaque)
{
  unsigned passed_ms = 0;

  (void) opaque;
  while (!atomic_load (&done) && nbdkit_nanosleep (KEEPALIVE_CHECK_S, 0) == 0)
    client_sockets_each (check_alive, 0);
  /* Repeat the shutdown of the sockets, because nbdkit may just have accepted
   * one more client.
   */
  while (!atomic_load (&done)) {
    client_sockets_each (shut,
                         passed_ms < SHUTDOWN_GRACE_MS ? SHUT_RD : SHUT_RDWR);
    pause_ms (SHUTDOWN_STEP_MS);
    passed_ms += SHUTDOWN_STEP_MS;
    if (passed_ms == SHUTDOWN_GRACE_MS)
      end_all_requests ();
  }
  return NULL;
}

int
connections_start (void (*end_requests) (void))
{
  int error;

  client_sockets_note (true);
  end_all_requests = end_requests;
  error = thread_start (&thread, "duet-hangup", watch, NULL);
  running = error == 0;
  errno = error;
  return running ? 0 : -1;
}

void
connections_stop (void)
{
  if (!running)
    return;
  atomic_store (&done, true);
  /* The thread may be asleep in nbdkit_nanosleep.  Only a shutdown of the
   * server interrupts that sleep, so request one before joining the thread.
   */
  nbdkit_shutdown ();
  pthread_join (thread, NULL);
  running = false;
}
