/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connections.c: connection handling that nbdkit does not have: refuses clients
 * if few descriptors are left, identifies clients, and ends connections.
 */
#include "connections.h"

#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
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

static atomic_bool is_stopping;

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

bool
connections_are_stopping (void)
{
  return atomic_load (&is_stopping);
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

void
connection_client (struct engine_client *client)
{
  struct sockaddr_storage address = { 0 };
  socklen_t length = sizeof address;
  int64_t pid;

  if (nbdkit_peer_name ((struct sockaddr *) &address, &length) == -1)
    return;
  if (address.ss_family != AF_UNIX) {
    if (getnameinfo ((struct sockaddr *) &address, length, client->name,
                     sizeof client->name, NULL, 0, NI_NUMERICHOST) != 0)
      client->name[0] = '\0';
    return;
  }
  client->is_local = true;
  pid = nbdkit_peer_pid ();
  if (pid > 0) {
    client->process = (uint64_t) pid;
    process_name (pid, client->name, sizeof client->name);
  }
}

/* -------------------------------------------------- disconnected clients */

static thread_local atomic_bool *current;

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

/* nbdkit 1.32.4 to 1.33.9 aborts when a client disconnects while several
 * requests of its connection are in progress.  Version 1.34 has the fix, and is
 * the first one that exports nbdkit_disconnect.
 */
static void *
find_disconnect (void)
{
  return dlsym (RTLD_DEFAULT, "nbdkit_disconnect");
}

bool
connections_can_be_parallel (void)
{
  return find_disconnect () != NULL;
}

void
connection_end (void)
{
  void (*disconnect) (int without_answers);

  *(void **) &disconnect = find_disconnect ();
  if (disconnect != NULL)
    disconnect (atomic_load (&is_stopping));
}

/* ----------------------------------------------- dead and idle connections */

/* The signals that stop nbdkit. */
static const int signals[] = { SIGTERM, SIGINT, SIGQUIT, SIGHUP };
enum { SIGNALS = sizeof signals / sizeof signals[0] };
static struct sigaction server_actions[SIGNALS];
static sem_t stop_wanted;
static void (*end_all_requests) (void);
static void (*check_more) (void);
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

static void
on_signal (int number)
{
  int saved = errno;

  (void) number;
  sem_post (&stop_wanted);
  errno = saved;
}

/* Returns false after KEEPALIVE_CHECK_S. */
static bool
wait_for_stop (void)
{
  struct timespec until;

  clock_gettime (CLOCK_MONOTONIC, &until);
  until.tv_sec += KEEPALIVE_CHECK_S;
  /* A filter can also stop nbdkit, and then nbdkit_nanosleep fails. */
  return sem_clockwait (&stop_wanted, CLOCK_MONOTONIC, &until) == 0 ||
    nbdkit_nanosleep (0, 1) == -1;
}

/* Once nbdkit knows that it must stop, it answers new requests with ESHUTDOWN.
 * QEMU and Linux make an I/O error of that answer, but repeat a request after a
 * closed connection.  So nbdkit is told only when it can no longer answer.
 *
 * A connection's thread waits in recv, and only a shutdown of the socket wakes
 * it.  First, only receiving is shut down, so that in-flight requests are
 * answered.  After the grace period, sending is shut down too.
 */
static void
stop_server (void)
{
  bool is_told = false;

  atomic_store (&is_stopping, true);
  /* nbdkit may accept more connections until it has stopped. */
  for (unsigned ms = 0; !atomic_load (&done); ms += SHUTDOWN_STEP_MS) {
    bool is_late = ms >= SHUTDOWN_GRACE_MS;
    unsigned count = client_sockets_each (shut, is_late ? SHUT_RDWR : SHUT_RD);

    if (!is_told && (count == 0 || is_late)) {
      nbdkit_shutdown ();
      is_told = true;
    }
    if (ms == SHUTDOWN_GRACE_MS)
      end_all_requests ();
    pause_ms (SHUTDOWN_STEP_MS);
  }
}

/* Ends connections of dead clients, because nbdkit does not use TCP keepalive.
 * Such a connection could prevent the deletion of a snapshot, or a switchover.
 */
static void *
watch (void *opaque)
{
  (void) opaque;
  while (!wait_for_stop ()) {
    client_sockets_each (check_alive, 0);
    check_more ();
  }
  stop_server ();
  return NULL;
}

int
connections_start (void (*check) (void), void (*end_requests) (void))
{
  const struct sigaction action = { .sa_handler = on_signal,
                                    .sa_flags = SA_RESTART };
  int error;

  client_sockets_note (true);
  check_more = check;
  end_all_requests = end_requests;
  sem_init (&stop_wanted, 0, 0);
  error = thread_start (&thread, "duet-hangup", watch, NULL);
  running = error == 0;
  for (unsigned i = 0; running && i < SIGNALS; i++)
    sigaction (signals[i], &action, &server_actions[i]);
  errno = error;
  return running ? 0 : -1;
}

void
connections_stop (void)
{
  if (!running)
    return;
  for (unsigned i = 0; i < SIGNALS; i++)
    sigaction (signals[i], &server_actions[i], NULL);
  atomic_store (&done, true);
  sem_post (&stop_wanted);
  pthread_join (thread, NULL);
  running = false;
}
