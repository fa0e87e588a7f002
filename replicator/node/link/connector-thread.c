/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connector-thread.c: starts and stops the connector.  Its thread waits with
 * poll for all sockets: those that listen, new connections without a greeting,
 * and one outgoing attempt.  The thread never blocks elsewhere, so a peer that
 * does not answer delays nothing.  net/lookup.c has an exception for a limit of
 * tasks.
 */
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "connector-internal.h"
#include "link.h"
#include "listener.h"
#include "base/thread.h"

/* between two looks at the resolver, or at a test of the network */
enum { LOOK_AGAIN_MS = 5 };

/* ---------------------------------------------------------- the thread */

static uint64_t
next_deadline (const struct connector *connector)
{
  uint64_t next = NEVER;

  for (size_t i = 0; i < INCOMING_MAX; i++)
    if (connector->incoming[i].channel.fd != -1)
      next = least (next, connector->incoming[i].deadline_ns);
  if (connector->state != DIAL_IDLE)
    next = least (next, connector->deadline_ns);
  if (connector->state == DIAL_LOOKING_UP)
    next = least (next, connector_now_ns () + LOOK_AGAIN_MS * NS_PER_MS);
  if (connector->state == DIAL_CONNECTING)
    next = least (next, dial_wake_ms (&connector->dial) * NS_PER_MS);
  if (connector->outgoing.channel.fd != -1)
    next = least (next, connector->outgoing.deadline_ns);
  if (atomic_load (&connector->probe_until_ms) != 0)
    next = least (next, connector_now_ns () + LOOK_AGAIN_MS * NS_PER_MS);
  if (connector->paths.count > 1)
    next = least (
      next, path_check_wake_ms (&connector->check, clock_ms ()) * NS_PER_MS);
  if (connector->accept_ns != 0)
    next = least (next, connector->accept_ns);
  return next;
}

/* The sockets that poll watches.  Each has a fixed place; an unused one has fd
 * -1.
 */
enum {
  POLL_WAKE,
  POLL_OUTGOING,
  POLL_DIAL,
  POLL_INCOMING = POLL_DIAL + LOOKUP_ADDRESSES,
  POLL_LISTENERS = POLL_INCOMING + INCOMING_MAX,
  POLL_MAX = POLL_LISTENERS + LISTENERS_MAX,
};

static struct pollfd
poll_of (const struct handshake *handshake)
{
  return (struct pollfd){
    .fd = handshake->channel.fd,
    .events = (short) (channel_has_unsent (&handshake->channel)
                         ? POLLIN | POLLOUT
                         : POLLIN),
  };
}

static void
fill_polls (const struct connector *connector, bool accepting,
            struct pollfd polls[POLL_MAX])
{
  for (size_t i = 0; i < POLL_MAX; i++)
    polls[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
  polls[POLL_WAKE].fd = connector->wake;
  polls[POLL_OUTGOING] = poll_of (&connector->outgoing);
  if (connector->state == DIAL_CONNECTING)
    dial_polls (&connector->dial, &polls[POLL_DIAL]);
  for (size_t i = 0; i < INCOMING_MAX; i++)
    polls[POLL_INCOMING + i] = poll_of (&connector->incoming[i]);
  for (size_t i = 0; accepting && i < connector->listeners_count; i++)
    polls[POLL_LISTENERS + i].fd = connector->listeners[i];
}

/* Waits for an event and handles all that have happened.  New connections come
 * last: if there is no room, they replace a connection whose greeting has not
 * come, and a greeting that is here already must be read before that.
 */
static void
serve (struct connector *connector)
{
  struct pollfd polls[POLL_MAX];
  uint64_t now = connector_now_ns ();
  uint64_t next;
  int wait_ms = -1;

  if (connector->accept_ns <= now)
    connector->accept_ns = 0;
  fill_polls (connector, connector->accept_ns == 0, polls);
  next = next_deadline (connector);
  if (next != NEVER)
    wait_ms = next <= now ? 0
                          : (int) ((next - now + NS_PER_MS - 1) / NS_PER_MS);
  if (poll (polls, POLL_MAX, wait_ms) == -1)
    return;

  if (polls[POLL_WAKE].revents != 0) {
    uint64_t wakes;

    if (read (connector->wake, &wakes, sizeof wakes) == -1)
      assert (errno == EAGAIN);
  }
  if (polls[POLL_OUTGOING].revents != 0)
    connector_on_outgoing (connector);
  for (size_t i = 0; i < INCOMING_MAX; i++)
    if (polls[POLL_INCOMING + i].revents != 0) {
      connector->incoming[i].heard = true;
      connector_on_incoming (connector, &connector->incoming[i]);
    }
  for (size_t i = 0; i < connector->listeners_count; i++)
    if (polls[POLL_LISTENERS + i].revents != 0)
      connector_on_listener (connector, connector->listeners[i]);
  connector_on_time (connector, connector_now_ns ());
  if (atomic_load (&connector->probe_until_ms) != 0)
    connector_on_probe (connector);
  connector_paths_advance (connector);
}

/* The peer may open the next connection, which inherits this option. */
static void
limit_listeners (const struct connector *connector, int max_segment)
{
  for (size_t i = 0; i < connector->listeners_count; i++)
    setsockopt (connector->listeners[i], IPPROTO_TCP, TCP_MAXSEG, &max_segment,
                sizeof max_segment);
}

static void *
connector_main (void *argument)
{
  struct connector *connector = argument;
  int max_segment = 0;

  for (;;) {
    pthread_mutex_lock (&connector->mutex);
    bool stopping = connector->stopping;
    bool wanted = connector->wanted;
    uint64_t wanted_ns = connector->wanted_ns;
    connector->wanted = false;
    pthread_mutex_unlock (&connector->mutex);

    if (stopping)
      return NULL;
    if (max_segment != connector_max_segment (connector)) {
      max_segment = connector_max_segment (connector);
      limit_listeners (connector, max_segment);
    }
    if (wanted)
      connector_on_wanted (connector, wanted_ns);
    serve (connector);
  }
}

static void
wake_up (struct connector *connector)
{
  uint64_t one = 1;

  if (write (connector->wake, &one, sizeof one) == -1)
    /* The counter is full, so the thread is woken anyway. */
    assert (errno == EAGAIN);
}

void
connector_probe (struct connector *connector, uint32_t probe_ms)
{
  atomic_store (&connector->is_silent, true);
  if (connector->paths.count == 0 ||
      atomic_load (&connector->probe_until_ms) != 0)
    return;
  atomic_store (&connector->probe_until_ms, clock_ms () + probe_ms);
  wake_up (connector);
}

uint64_t
connector_back_ms (const struct connector *connector)
{
  return atomic_load (&connector->back_ms);
}

void
connector_limit_segments (struct connector *connector, int max_segment)
{
  atomic_store (&connector->max_segment, max_segment);
  wake_up (connector);
}

int
connector_max_segment (const struct connector *connector)
{
  return atomic_load (&connector->max_segment);
}

/* With TLS, an attempt gets twice the time: it needs one more round trip, and
 * both sides compute for milliseconds.
 */
void
connector_dial (struct connector *connector, uint32_t timeout_ms)
{
  if (connector->tls != NULL)
    timeout_ms *= 2;
  pthread_mutex_lock (&connector->mutex);
  connector->wanted = true;
  connector->wanted_ns = connector_now_ns () + timeout_ms * NS_PER_MS;
  pthread_mutex_unlock (&connector->mutex);
  wake_up (connector);
}

/* ----------------------------------------------------------- life cycle */

/* Checks an address.  Returns -1 with a message if the link would send data
 * unencrypted to other machines, and insecure=yes is not set.  NAME is the
 * value of the option WHICH.
 */
static int
check_open (const struct connector *connector, const struct sockaddr *address,
            const char *which, const char *name, char *error, size_t error_size)
{
  if (connector->tls != NULL || connector->insecure ||
      address_is_local (address))
    return 0;
  snprintf (error, error_size,
            "%s=%s is not a loopback address, and the link has no TLS: give "
            "tls-psk= (or tls-ca=, tls-cert= and tls-key=), or insecure=yes "
            "if nobody else can reach that network",
            which, name);
  return -1;
}

static int
open_listeners (struct connector *connector, const char *name, size_t paths,
                char *error, size_t error_size)
{
  struct addrinfo *found = address_resolve (name, 1, error, error_size);
  int count = -1;
  int bad = 0;

  if (found == NULL)
    return -1;
  connector->is_open |= !address_is_loopback (found);
  for (const struct addrinfo *a = found; a != NULL && bad == 0; a = a->ai_next)
    bad = check_open (connector, a->ai_addr, "listen", name, error, error_size);
  if (bad == 0)
    count = listener_open_all (found, "listen", name, paths > 1,
                               connector->listeners +
                                 connector->listeners_count,
                               LISTENERS_MAX / paths, error, error_size);
  freeaddrinfo (found);
  if (count == -1)
    return -1;
  connector->listeners_count += (nfds_t) count;
  return 0;
}

/* Prepares the lookup of the peer's name.  Only an IP address is checked here.
 * A name is resolved while the node runs, and may_dial checks its addresses.
 */
static int
find_peer (struct connector *connector, const char name[PATHS_TEXT],
           char *error, size_t error_size)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  struct lookup *lookup;

  if (name[0] == '[') {
    struct addrinfo *number = address_resolve (name, 0, error, error_size);

    if (number == NULL)
      return -1;
    freeaddrinfo (number);
  }
  if (connector->paths.count == 0)
    memcpy (connector->peer, name, sizeof connector->peer);
  lookup = address_lookup (name);
  if (!paths_add (&connector->paths, lookup)) {
    snprintf (error, error_size, "out of memory");
    return -1;
  }
  for (size_t i = lookup_addresses (lookup, addresses); i > 0; i--)
    if (check_open (connector, (struct sockaddr *) &addresses[i - 1].sockaddr,
                    "peer", name, error, error_size) == -1)
      return -1;
  return 0;
}

static int
open_paths (struct connector *connector, const struct link_config *config,
            char *error, size_t error_size)
{
  struct paths_text own = { 0 }, peers = { 0 };

  if (config->listen != NULL)
    paths_split (config->listen, &own);
  if (config->peer != NULL)
    paths_split (config->peer, &peers);
  for (size_t i = 0; i < own.count; i++)
    if (open_listeners (connector, own.items[i], own.count, error,
                        error_size) == -1)
      return -1;
  for (size_t i = 0; i < peers.count; i++)
    if (find_peer (connector, peers.items[i], error, error_size) == -1)
      return -1;
  return 0;
}

struct connector *
connector_new (const struct link_config *config,
               const struct connector_callbacks *callbacks, void *opaque,
               char *error, size_t error_size)
{
  struct connector *connector = calloc (1, sizeof *connector);

  if (connector == NULL) {
    snprintf (error, error_size, "out of memory");
    return NULL;
  }
  connector->node = config->node;
  connector->boot = config->boot;
  connector->greeting_ms = config->greeting_ms;
  connector->tls = config->tls;
  connector->insecure = config->insecure;
  connector->callbacks = *callbacks;
  connector->opaque = opaque;
  connector->path = -1;
  connector->outgoing.channel = CHANNEL_NONE;
  for (size_t i = 0; i < INCOMING_MAX; i++)
    connector->incoming[i].channel = CHANNEL_NONE;
  pthread_mutex_init (&connector->mutex, NULL);

  connector->wake = eventfd (0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (connector->wake == -1) {
    snprintf (error, error_size, "eventfd: %s", strerrordesc_np (errno));
    goto failed;
  }
  if (open_paths (connector, config, error, error_size) == -1)
    goto failed;
  return connector;

failed:
  connector_free (connector);
  return NULL;
}

void
connector_free (struct connector *connector)
{
  if (connector == NULL)
    return;
  assert (!connector->started);
  handshake_close (&connector->outgoing);
  for (size_t i = 0; i < INCOMING_MAX; i++)
    handshake_close (&connector->incoming[i]);
  for (size_t i = 0; i < connector->listeners_count; i++)
    close (connector->listeners[i]);
  dial_end (&connector->dial);
  dial_end (&connector->probe);
  path_check_reset (&connector->check);
  paths_free (&connector->paths);
  if (connector->wake != -1)
    close (connector->wake);
  pthread_mutex_destroy (&connector->mutex);
  free (connector);
}

int
connector_start (struct connector *connector)
{
  int error = thread_start (&connector->thread, "duet-connect", connector_main,
                            connector);

  connector->started = error == 0;
  return error;
}

void
connector_stop (struct connector *connector)
{
  if (!connector->started)
    return;
  pthread_mutex_lock (&connector->mutex);
  connector->stopping = true;
  pthread_mutex_unlock (&connector->mutex);
  wake_up (connector);
  pthread_join (connector->thread, NULL);
  connector->started = false;

  /* Now a peer that tries to connect gets an error at once. */
  for (size_t i = 0; i < connector->listeners_count; i++)
    close (connector->listeners[i]);
  connector->listeners_count = 0;
}
