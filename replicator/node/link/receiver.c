/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * receiver.c: receives frames.  The buffer has room for two frames of the
 * largest size.  A frame is passed on where it lies in the buffer.  An
 * incomplete frame is moved to the beginning only if the rest would not fit.
 * While the callback runs, nothing is received, and TCP slows down the peer.
 *
 * Only one thread receives at a time.  Normally this is the thread of
 * receiver_run.  While it pauses, a worker that waits for an acknowledgement
 * may receive it itself.  This saves the time to wake the worker up.
 *   - The thread pauses when the frame callback returns LINK_PAUSE.
 *   - The thread continues after receiver_resume, when a worker has met the end
 *     of the connection or a frame that only the thread may handle, and when no
 *     worker has come for PAUSE_MS.
 *   - One worker receives at a time.  The thread waits until it has finished.
 *   - The buffer, and the reason for the end of the connection, are passed on
 *     under the mutex.
 *
 * A shutdown of the socket wakes up a worker as it wakes up the thread.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "receiver.h"
#include "base/thread.h"
#include "format/checksum.h"

enum { PAUSE_MS = 5 };

enum arrival { ARRIVAL_PART, ARRIVAL_WHOLE, ARRIVAL_BAD };

/* What the receiving thread does next. */
enum next {
  NEXT_RECEIVE, /* receive more */
  NEXT_NOTHING, /* receive more; nothing has arrived for a long time */
  NEXT_PAUSE,   /* let workers receive */
  NEXT_THREAD,  /* the frame is for the thread of receiver_run */
  NEXT_END,
};

int
receiver_init (struct receiver *receiver)
{
  pthread_mutex_init (&receiver->mutex, NULL);
  thread_init_timed_cond (&receiver->changed);
  receiver->buffer = malloc (RECEIVER_BUFFER);
  return receiver->buffer != NULL ? 0 : -1;
}

void
receiver_free (struct receiver *receiver)
{
  assert (!receiver->paused);
  free (receiver->buffer);
  pthread_cond_destroy (&receiver->changed);
  pthread_mutex_destroy (&receiver->mutex);
}

/* ------------------------------------------------------- receiving */

/* Decodes the header of the frame at "start". */
static enum arrival
look (const struct receiver *receiver, struct wire_frame *frame,
      enum wire_reason *reason)
{
  const uint8_t *bytes = receiver->buffer + receiver->start;
  size_t length = receiver->end - receiver->start;

  if (length < WIRE_HEADER)
    return ARRIVAL_PART;
  *reason = wire_decode (bytes, frame);
  if (*reason == WIRE_OK && frame->type == WIRE_GREETING_FRAME)
    /* It may only be the first frame of a connection. */
    *reason = WIRE_BAD_TYPE;
  if (*reason != WIRE_OK)
    return ARRIVAL_BAD;
  if (length < WIRE_HEADER + (size_t) frame->payload_length)
    return ARRIVAL_PART;
  return ARRIVAL_WHOLE;
}

/* Makes room for the rest of the frame at "start". */
static void
make_room (struct receiver *receiver)
{
  size_t length = receiver->end - receiver->start;
  size_t need = WIRE_HEADER;
  enum wire_reason reason;
  struct wire_frame frame;

  if (length >= WIRE_HEADER) {
    enum arrival arrival = look (receiver, &frame, &reason);

    assert (arrival == ARRIVAL_PART);
    need += frame.payload_length;
  }
  if (length == 0 || RECEIVER_BUFFER - receiver->start < need) {
    memmove (receiver->buffer, receiver->buffer + receiver->start, length);
    receiver->start = 0;
    receiver->end = length;
  }
  assert (receiver->end < RECEIVER_BUFFER);
}

static enum next
receive (struct receiver *receiver, const char **why)
{
  struct channel *channel = receiver->channel;
  uint64_t before = channel->receives;
  ssize_t received;

  make_room (receiver);
  received = channel_receive (channel, receiver->buffer + receiver->end,
                              RECEIVER_BUFFER - receiver->end, why);
  atomic_fetch_add_explicit (&receiver->receives, channel->receives - before,
                             memory_order_relaxed);
  if (received == -1) {
    receiver->peer_closed = errno == 0 || errno == ECONNRESET;
    return NEXT_END;
  }
  if (received == 0)
    return NEXT_NOTHING;
  receiver->end += (size_t) received;
  atomic_fetch_add_explicit (&receiver->bytes, (uint64_t) received,
                             memory_order_relaxed);
  return NEXT_RECEIVE;
}

static bool
is_for_workers (const struct wire_frame *frame)
{
  return wire_is_ack (frame->type) || frame->type == WIRE_PING ||
    frame->type == WIRE_PONG;
}

/* Passes each complete frame to the callback. */
static enum next
pass_on (struct receiver *receiver, bool worker, const char **why)
{
  const struct link_callbacks *callbacks = receiver->callbacks;
  enum wire_reason reason = WIRE_OK;
  struct wire_frame frame, following;
  uint32_t sums[WIRE_PAYLOAD_MAX / CHECKSUM_BLOCK];
  enum next next = NEXT_RECEIVE;
  enum arrival arrival = look (receiver, &frame, &reason);

  while (arrival == ARRIVAL_WHOLE) {
    const uint8_t *payload = receiver->buffer + receiver->start + WIRE_HEADER;

    if (worker && !is_for_workers (&frame))
      return NEXT_THREAD;
    if (frame.type == WIRE_WRITE &&
        checksum_count (frame.offset, frame.length) > 0) {
      checksum_each (payload, frame.length / CHECKSUM_BLOCK, sums);
      frame.block_sums = sums;
    }
    reason = wire_check_payload (&frame, payload);
    if (reason != WIRE_OK)
      break;
    receiver->start += WIRE_HEADER + (size_t) frame.payload_length;
    arrival = look (receiver, &following, &reason);

    *why = "dropped";
    if (atomic_load_explicit (receiver->stop, memory_order_acquire))
      return NEXT_END;
    atomic_fetch_add_explicit (&receiver->frames, 1, memory_order_relaxed);
    *why = "frame refused";
    /* A thread that calls receiver_resume after this line must get an answer:
     * then the pause ends at once.
     */
    if (!worker)
      atomic_store (&receiver->resume, false);
    switch (callbacks->frame (receiver->opaque, receiver->link, &frame, payload,
                              arrival != ARRIVAL_WHOLE)) {
    case -1: return NEXT_END;
    case LINK_PAUSE: next = NEXT_PAUSE; break;
    default: next = NEXT_RECEIVE;
    }
    frame = following;
  }
  *why = wire_reason_text (reason);
  return reason == WIRE_OK ? next : NEXT_END;
}

/* ------------------------------------------------- pausing */

static struct timespec
pause_until (void)
{
  struct timespec until;

  clock_gettime (CLOCK_MONOTONIC, &until);
  until.tv_nsec += PAUSE_MS * 1000000L;
  until.tv_sec += until.tv_nsec / 1000000000;
  until.tv_nsec %= 1000000000;
  return until;
}

/* Lets workers receive until this thread is needed.  Then sets WHY if the
 * connection has ended.
 */
static enum next
pause_receiver (struct receiver *receiver, const char **why)
{
  struct timespec until = pause_until ();

  pthread_mutex_lock (&receiver->mutex);
  uint64_t seen = receiver->workers;

  receiver->paused = true;
  while (receiver->worker_receives || !receiver->resume) {
    int error = pthread_cond_timedwait (&receiver->changed, &receiver->mutex,
                                        &until);

    if (error == 0)
      continue;
    if (seen == receiver->workers && !receiver->worker_receives)
      break;
    seen = receiver->workers;
    until = pause_until ();
  }
  receiver->paused = false;
  atomic_store (&receiver->resume, false);
  *why = receiver->why;
  pthread_mutex_unlock (&receiver->mutex);
  return *why != NULL ? NEXT_END : NEXT_PAUSE;
}

bool
receiver_receive_acks (struct receiver *receiver, bool (*enough) (void *opaque),
                       void *opaque)
{
  const char *why = NULL;
  enum next next;

  pthread_mutex_lock (&receiver->mutex);
  bool may = receiver->paused && !receiver->worker_receives &&
    !receiver->resume;

  if (may) {
    receiver->worker_receives = true;
    receiver->workers++;
  }
  pthread_mutex_unlock (&receiver->mutex);
  if (!may)
    return false;

  do {
    next = receive (receiver, &why);
    if (next == NEXT_RECEIVE)
      next = pass_on (receiver, true, &why);
  } while ((next == NEXT_RECEIVE || next == NEXT_PAUSE) && !enough (opaque));

  pthread_mutex_lock (&receiver->mutex);
  receiver->worker_receives = false;
  if (next == NEXT_END)
    receiver->why = why;
  if (next == NEXT_END || next == NEXT_THREAD)
    receiver->resume = true;
  if (receiver->resume)
    pthread_cond_signal (&receiver->changed);
  pthread_mutex_unlock (&receiver->mutex);
  return true;
}

void
receiver_resume (struct receiver *receiver)
{
  pthread_mutex_lock (&receiver->mutex);
  receiver->resume = true;
  if (receiver->paused && !receiver->worker_receives)
    pthread_cond_signal (&receiver->changed);
  pthread_mutex_unlock (&receiver->mutex);
}

/* Only a worker needs a time limit.  On an idle link, the limit would wake the
 * receiver's thread needlessly.
 */
static void
limit_wait (struct receiver *receiver, bool is_limited)
{
  const struct timeval wait = { .tv_usec = is_limited ? LINK_RECEIVE_MS * 1000
                                                      : 0 };

  if (receiver->is_wait_limited == is_limited)
    return;
  receiver->is_wait_limited = is_limited;
  setsockopt (receiver->channel->fd, SOL_SOCKET, SO_RCVTIMEO, &wait,
              sizeof wait);
}

const char *
receiver_run (struct receiver *receiver, struct channel *channel, uint32_t link,
              const struct link_callbacks *callbacks, void *opaque,
              const atomic_bool *stop)
{
  enum next next = NEXT_RECEIVE;
  const char *why;

  receiver->start = receiver->end = 0;
  receiver->channel = channel;
  receiver->link = link;
  receiver->callbacks = callbacks;
  receiver->opaque = opaque;
  receiver->stop = stop;
  receiver->why = NULL;
  receiver->peer_closed = false;
  receiver->is_wait_limited = false;
  do {
    if (next == NEXT_PAUSE || next == NEXT_NOTHING)
      limit_wait (receiver, next == NEXT_PAUSE);
    if (next == NEXT_PAUSE)
      next = pause_receiver (receiver, &why);
    else
      next = receive (receiver, &why);
    if (next == NEXT_RECEIVE || next == NEXT_PAUSE)
      next = pass_on (receiver, false, &why);
  } while (next != NEXT_END);
  return why;
}
