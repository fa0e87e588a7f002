/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link.c: the connection to the peer.  connector.c opens it, sender.c and
 * receiver.c use it, and the callbacks report to the engine.
 *
 * A connection has these states.  The connector's thread sets the first one,
 * the receiver's thread the others:
 *
 *   waiting     accepted by both nodes; the present connection is shut down
 *   present     has an id, is used by the sender; up() was called
 *   ended       the socket is shut down, by either side, because of an error,
 *               by link_drop, or because another connection is waiting
 *   closed      done() was called for each frame in the queue, the socket is
 *               closed, and down() was called
 *
 * After the BYE frame of a planned end, "ended" shuts down only the receiving
 * side at first.  Under load, that frame waits behind writes.  If it were lost,
 * the peer would report a failure.
 *
 * The mutex is held only for a few instructions.  While it is held, no callback
 * is called and no other lock is taken.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "base/clock.h"
#include "connector.h"
#include "link.h"
#include "net/segments.h"
#include "path.h"
#include "receiver.h"
#include "sender.h"
#include "base/thread.h"

struct link {
  struct link_callbacks callbacks;
  void *opaque;
  char *peer_address; /* the value of peer=, or NULL */
  uint32_t probe_ms;  /* longest test whether the peer can be reached */
  struct connector *connector;
  struct sender *sender;
  struct receiver receiver;

  pthread_mutex_t mutex;
  pthread_cond_t changed; /* signalled when "waiting" or "stopping" is set */
  struct channel waiting; /* under the mutex; CHANNEL_NONE: none */
  uint64_t waiting_ms;    /* under the mutex; since when there is one */
  struct channel present; /* under the mutex; set by the receiver's thread */
  struct path path;       /* under the mutex; of "present" */
  uint32_t id;            /* under the mutex; of "present", 0: none */
  const char *why;   /* under the mutex; why this node has ended "present" */
  atomic_bool ended; /* "present" is shut down; set under the mutex */
  bool stopping;     /* under the mutex */
  bool started;      /* the threads are running */
  uint32_t last_id;  /* only the receiver's thread uses it */
  /* The last connection on which a planned end was announced; 0: none. */
  _Atomic uint32_t goodbye_id;
  /* If one of the next so many connections loses large packets too, the
   * segments are limited.  Only the receiver's thread uses this field.
   */
  uint32_t suspected;
  pthread_t thread;
};

/* Shuts down the present connection, if that has not been done.  The receiver's
 * thread notices this and does the rest.
 */
static void
end_present_locked (struct link *link, const char *why)
{
  if (link->present.fd == -1 || atomic_load (&link->ended))
    return;
  link->why = why;
  atomic_store (&link->ended, true);
  if (atomic_load (&link->goodbye_id) == link->id)
    channel_shutdown_receive (&link->present);
  else
    channel_shutdown (&link->present);
}

/* --------------------------------------- from the connector's thread */

/* Reports that this node is about to shut down the present connection. */
static void
report_closing (struct link *link)
{
  pthread_mutex_lock (&link->mutex);
  bool open = link->present.fd != -1 && !atomic_load (&link->ended);
  uint32_t id = link->id;

  pthread_mutex_unlock (&link->mutex);
  if (open && link->callbacks.closing != NULL)
    link->callbacks.closing (link->opaque, id);
}

static void
on_taken (void *opaque, struct channel channel)
{
  struct link *link = opaque;

  report_closing (link);
  pthread_mutex_lock (&link->mutex);
  end_present_locked (link, "replaced by a new connection");
  if (link->waiting.fd == -1)
    link->waiting_ms = clock_ms ();
  channel_close (&link->waiting);
  link->waiting = channel;
  pthread_cond_signal (&link->changed);
  pthread_mutex_unlock (&link->mutex);
}

static void
on_failed (void *opaque, const char *why, enum link_failure failure)
{
  struct link *link = opaque;

  link->callbacks.connect_failed (link->opaque, why, failure);
}

static void
on_refused (void *opaque, const char *address, const char *why)
{
  struct link *link = opaque;

  if (link->callbacks.refused != NULL)
    link->callbacks.refused (link->opaque, address, why);
}

static void
on_path_changed (void *opaque, unsigned path, bool works)
{
  struct link *link = opaque;

  if (link->callbacks.path_changed != NULL)
    link->callbacks.path_changed (link->opaque, path, works);
}

static bool
on_connected (void *opaque)
{
  struct link *link = opaque;

  pthread_mutex_lock (&link->mutex);
  bool connected = link->waiting.fd != -1 ||
    (link->present.fd != -1 && !atomic_load (&link->ended));
  pthread_mutex_unlock (&link->mutex);
  return connected;
}

/* The receiver's thread writes the peer's data, so it can hang with the disk.
 * Each new connection would then make the peer's clients wait for a handshake.
 */
static bool
on_blocked (void *opaque)
{
  struct link *link = opaque;

  pthread_mutex_lock (&link->mutex);
  bool blocked = link->waiting.fd != -1 &&
    clock_ms () - link->waiting_ms >= link->probe_ms;
  pthread_mutex_unlock (&link->mutex);
  return blocked;
}

/* ------------------------------------------------ the receiver thread */

/* Waits for the next connection and makes it the present one.  Returns false if
 * the link is to stop.
 */
static bool
next_connection (struct link *link)
{
  pthread_mutex_lock (&link->mutex);
  while (!link->stopping && link->waiting.fd == -1)
    pthread_cond_wait (&link->changed, &link->mutex);

  bool stopping = link->stopping;

  if (!stopping) {
    if (++link->last_id == 0)
      link->last_id = 1;
    link->present = link->waiting;
    link->waiting = CHANNEL_NONE;
    link->id = link->last_id;
    link->why = NULL;
    path_open (&link->path, link->present.fd);
    atomic_store (&link->ended, false);
  }
  pthread_mutex_unlock (&link->mutex);
  return !stopping;
}

/* Did the peer's end close the connection, or its kernel after the process
 * died?  The receiver may not see an error of the sender, so the sender is
 * asked too.
 */
static bool
was_closed_by_peer (struct link *link)
{
  return !sender_failed (link->sender) && link->receiver.peer_closed;
}

/* Limits the TCP segments if two connections in a row have ended because large
 * packets were lost.  Then a part of the network drops them without reporting
 * it (a path MTU black hole).  With several paths, a good connection on another
 * path may lie between the two.  If the limit does not help, one connection is
 * proof enough for the smallest segments.
 */
static void
limit_segments (struct link *link, bool stuck)
{
  bool is_limited = link_max_segment (link) != 0;
  bool is_repeated = stuck && (link->suspected > 0 || is_limited);
  struct link_paths paths;

  connector_paths_read (link->connector, &paths);
  if (stuck && !is_repeated)
    link->suspected = paths.count > 1 ? 2 : 1;
  else if (is_repeated)
    link->suspected = 0;
  else if (link->suspected > 0)
    link->suspected--;
  if (!is_repeated)
    return;
  connector_limit_segments (link->connector,
                            is_limited ? SEGMENTS_SMALLEST : SEGMENTS_SMALL);
  if (link->callbacks.refused != NULL)
    link->callbacks.refused (link->opaque,
                             link->peer_address != NULL ? link->peer_address
                                                        : "the peer",
                             "large packets vanish on the way (path MTU): "
                             "trying smaller ones; give both nodes' "
                             "interfaces the MTU of the path");
}

/* Uses the present connection until it ends.  Calls up() and down(). */
static void
use_connection (struct link *link)
{
  struct channel *channel = &link->present;
  uint32_t id = link->id;
  struct channel ended;
  const char *why;
  bool peer_closed, stuck;

  fcntl (channel->fd, F_SETFL, fcntl (channel->fd, F_GETFL) & ~O_NONBLOCK);
  channel->sends_apart = link_max_segment (link) == SEGMENTS_SMALLEST;
  sender_open (link->sender, channel, id);
  link->callbacks.up (link->opaque, id);
  why = receiver_run (&link->receiver, channel, id, &link->callbacks,
                      link->opaque, &link->ended);
  peer_closed = was_closed_by_peer (link);
  if (!peer_closed)
    report_closing (link);

  pthread_mutex_lock (&link->mutex);
  if (atomic_load (&link->ended))
    peer_closed = false;
  end_present_locked (link, why);
  why = link->why;
  stuck = path_is_stuck (&link->path, channel->fd);
  pthread_mutex_unlock (&link->mutex);

  if (atomic_load (&link->goodbye_id) == id)
    sender_deliver (link->sender, LINK_GOODBYE_MS);
  channel_shutdown (channel);
  limit_segments (link, stuck);
  sender_close (link->sender);

  pthread_mutex_lock (&link->mutex);
  ended = *channel;
  *channel = CHANNEL_NONE;
  link->id = 0;
  pthread_mutex_unlock (&link->mutex);
  channel_close (&ended);
  link->callbacks.down (link->opaque, id, why, peer_closed);
}

static void *
link_main (void *argument)
{
  struct link *link = argument;

  while (next_connection (link))
    use_connection (link);
  return NULL;
}

/* ---------------------------------------------------------- life cycle */

struct link *
link_new (const struct link_config *config,
          const struct link_callbacks *callbacks, void *opaque, char *error,
          size_t error_size)
{
  static const struct connector_callbacks connector_callbacks = {
    .taken = on_taken,
    .failed = on_failed,
    .refused = on_refused,
    .path_changed = on_path_changed,
    .connected = on_connected,
    .blocked = on_blocked,
  };
  struct link *link = calloc (1, sizeof *link);

  assert (config->node != 0);
  if (link == NULL)
    goto no_memory;
  link->callbacks = *callbacks;
  link->opaque = opaque;
  link->probe_ms = config->greeting_ms;
  link->waiting = link->present = CHANNEL_NONE;
  pthread_mutex_init (&link->mutex, NULL);
  pthread_cond_init (&link->changed, NULL);

  link->sender = sender_new ();
  bool has_receiver = receiver_init (&link->receiver) == 0;

  if (config->peer != NULL)
    link->peer_address = strdup (config->peer);
  if (link->sender == NULL || !has_receiver ||
      (config->peer != NULL && link->peer_address == NULL))
    goto no_memory;
  link->connector = connector_new (config, &connector_callbacks, link, error,
                                   error_size);
  if (link->connector == NULL) {
    link_free (link);
    return NULL;
  }
  return link;

no_memory:
  snprintf (error, error_size, "out of memory");
  link_free (link);
  return NULL;
}

int
link_start (struct link *link)
{
  int error = sender_start (link->sender);

  if (error == 0)
    error = thread_start (&link->thread, "duet-receive", link_main, link);
  link->started = error == 0;
  if (error == 0)
    error = connector_start (link->connector);
  if (error != 0) {
    link_stop (link);
    errno = error;
    return -1;
  }
  return 0;
}

void
link_stop (struct link *link)
{
  connector_stop (link->connector);
  if (link->started) {
    report_closing (link);
    pthread_mutex_lock (&link->mutex);
    link->stopping = true;
    end_present_locked (link, "stopped");
    pthread_cond_signal (&link->changed);
    pthread_mutex_unlock (&link->mutex);
    pthread_join (link->thread, NULL);
    link->started = false;
  }
  channel_close (&link->waiting);
  sender_stop (link->sender);
}

void
link_free (struct link *link)
{
  if (link == NULL)
    return;
  assert (!link->started);
  connector_free (link->connector);
  if (link->sender != NULL)
    sender_flush (link->sender);
  sender_free (link->sender);
  receiver_free (&link->receiver);
  free (link->peer_address);
  pthread_cond_destroy (&link->changed);
  pthread_mutex_destroy (&link->mutex);
  free (link);
}

/* ------------------------------------------------------- from any thread */

void
link_connect (struct link *link, uint32_t timeout_ms)
{
  /* Check this now, and not in the connector's thread.  Otherwise, if the
   * connection ended in between, the thread would open a new one without a
   * request.
   */
  if (!on_connected (link))
    connector_dial (link->connector, timeout_ms);
}

void
link_drop (struct link *link, uint32_t id)
{
  pthread_mutex_lock (&link->mutex);
  if (id != 0 && link->id == id)
    end_present_locked (link, "dropped");
  pthread_mutex_unlock (&link->mutex);
}

static bool
is_planned_end (const struct wire_frame *frame)
{
  return frame->type == WIRE_BYE &&
    (frame->arg == WIRE_BYE_STOP || frame->arg == WIRE_BYE_PAUSE);
}

void
link_queue (struct link *link, struct link_frame *frame)
{
  if (is_planned_end (&frame->frame))
    atomic_store (&link->goodbye_id, frame->link);
  sender_queue (link->sender, frame);
}

void
link_flush (struct link *link)
{
  sender_flush (link->sender);
}

bool
link_receive_acks (struct link *link, bool (*enough) (void *opaque),
                   void *opaque)
{
  return receiver_receive_acks (&link->receiver, enough, opaque);
}

void
link_resume_receiver (struct link *link)
{
  receiver_resume (&link->receiver);
}

/* Adds the time at which connector_probe has reached the peer again. */
static void
add_back_ms (const struct link *link, uint64_t now_ms, struct core_path *path)
{
  uint64_t back_ms = connector_back_ms (link->connector);
  uint64_t ago_ms = clock_ms () - back_ms;

  if (back_ms != 0 && ago_ms <= now_ms && now_ms - ago_ms > path->back_ms)
    path->back_ms = now_ms - ago_ms;
}

void
link_poll_path (struct link *link, uint64_t now_ms, uint64_t heard_ms,
                struct core_path *path)
{
  *path = (struct core_path){ 0 };
  pthread_mutex_lock (&link->mutex);
  if (link->id != 0) {
    path_poll (&link->path, link->present.fd, sender_is_full (link->sender),
               now_ms);
    if (path_is_silent (&link->path, now_ms, heard_ms) &&
        !atomic_load (&link->ended))
      connector_probe (link->connector, link->probe_ms);
    *path = link->path.times;
    add_back_ms (link, now_ms, path);
  }
  pthread_mutex_unlock (&link->mutex);
}

void
link_paths (struct link *link, struct link_paths *paths)
{
  connector_paths_read (link->connector, paths);
  if (!on_connected (link))
    paths->current = -1;
}

int
link_max_segment (const struct link *link)
{
  return connector_max_segment (link->connector);
}

void
link_counts (struct link *link, struct link_counts *counts)
{
  const struct receiver *receiver = &link->receiver;

  sender_counts (link->sender, counts);
  counts->bytes_received = atomic_load_explicit (&receiver->bytes,
                                                 memory_order_relaxed);
  counts->frames_received = atomic_load_explicit (&receiver->frames,
                                                  memory_order_relaxed);
  counts->receives = atomic_load_explicit (&receiver->receives,
                                           memory_order_relaxed);
}
