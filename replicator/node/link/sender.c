/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.c: sends frames.  Any thread may queue a frame; the engine's mutex
 * lets only one do this at a time.  Any thread may flush, and sends the frames
 * of all threads.
 *
 * "lock" says who sends.  It is FREE, HELD, or AWAITED: held, while the
 * receiver's thread waits for it.  Only the holder takes frames from the queue,
 * sends them and calls their done().  A flush that finds the lock held returns
 * at once, because the holder will send its frames too.
 *
 * Why no frame is forgotten: all accesses to queued, taken and lock are
 * sequentially consistent, so they happen in one order.  A thread that queues
 * does
 *     Q1  queued++            (the frame is in the queue)
 *     Q2  compare-and-swap of lock from FREE to HELD; if it fails, return
 * and the holder does
 *     H1  exchange lock with FREE
 *     H2  load queued and compare it with taken
 * If Q2 failed, it has read a value from before H1.  So Q1 happened before H2,
 * and H2 sees the frame.  Then the holder takes the lock again, or another
 * thread has it already and does the same later.
 *
 * The holder takes at most queued - taken frames, so each of them is completely
 * in the queue.  But the pointer to the next frame may be missing for a few
 * instructions of another thread.  Then the queue returns "would block", and
 * the holder tries again.
 *
 * No thread waits for the socket.  If both receivers waited with full sockets,
 * they would wait for each other.  And a waiting timer thread could not notice
 * that the peer is dead.  So if the socket is full, or a thread has sent enough
 * frames of others, the drain thread takes over the lock and the unfinished
 * batch.  The core limits the bytes in the queue (CORE_SENT_BYTES_MAX), and the
 * engine limits the answers to the peer (ENGINE_UNREAD_MAX).
 */
#include <assert.h>
#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#include "sender.h"
#include "base/clock.h"
#include "base/thread.h"

enum {
  BATCH_FRAMES = 64,         /* frames in one batch */
  BATCH_BYTES = 1024 * 1024, /* a batch gets no more frames after so many */
  BATCHES_FOR_OTHERS = 8,    /* after so many, the drain thread continues */
  /* With TLS, batches are short, so that the network and the peer work on one
   * while the next is encrypted.  Seven writes of 4 KiB fill two TLS records.
   */
  TLS_BATCH_BYTES = 7 * 4096,
};

enum lock { LOCK_FREE, LOCK_HELD, LOCK_AWAITED };

enum progress {
  PROGRESS_DONE,   /* the queue is empty */
  PROGRESS_FULL,   /* the socket is full */
  PROGRESS_ENOUGH, /* frames are left for another thread */
};

/* The frames that are being sent.  iov[iov_at] is the next to be sent. */
struct batch {
  uint32_t frames_count;
  int iov_count, iov_at;
  struct link_frame *frames[BATCH_FRAMES];
  struct iovec iov[2 * BATCH_FRAMES];
  uint8_t headers[BATCH_FRAMES][WIRE_HEADER];
};

struct sender {
  struct cds_wfcq_tail tail; /* where threads add frames */
  _Atomic uint64_t queued;   /* frames queued so far */

  struct __cds_wfcq_head head; /* only the holder of the lock uses it */
  _Atomic uint64_t taken;      /* frames taken from the queue so far */
  _Atomic int lock;            /* enum lock */
  struct channel *channel;     /* under the lock; NULL: no connection */
  uint32_t link;               /* under the lock; 0: no connection */
  bool broken;                 /* under the lock; the channel has failed */
  atomic_bool failed; /* it failed, and not because the peer closed it */
  atomic_bool full;   /* the drain thread waits for the socket */
  struct batch batch; /* only the holder of the lock uses it */

  pthread_mutex_t mutex;
  pthread_cond_t lock_released; /* the receiver's thread waits for it */
  pthread_cond_t drain_wake;    /* the drain thread waits here */
  bool draining;                /* under the mutex: it has the lock */
  bool stopping;                /* under the mutex */
  bool started;                 /* the drain thread is running */
  pthread_t drain;

  _Atomic uint64_t bytes_sent, frames_sent, sends;
};

struct sender *
sender_new (void)
{
  struct sender *sender = calloc (1, sizeof *sender);

  if (sender == NULL)
    return NULL;
  __cds_wfcq_init (&sender->head, &sender->tail);
  pthread_mutex_init (&sender->mutex, NULL);
  pthread_cond_init (&sender->lock_released, NULL);
  pthread_cond_init (&sender->drain_wake, NULL);
  return sender;
}

void
sender_free (struct sender *sender)
{
  if (sender == NULL)
    return;
  assert (!sender->started);
  assert (atomic_load (&sender->lock) == LOCK_FREE);
  assert (sender->link == 0);
  assert (atomic_load (&sender->queued) == atomic_load (&sender->taken));
  pthread_cond_destroy (&sender->drain_wake);
  pthread_cond_destroy (&sender->lock_released);
  pthread_mutex_destroy (&sender->mutex);
  free (sender);
}

void
sender_queue (struct sender *sender, struct link_frame *frame)
{
  assert (frame->done != NULL);
  assert (frame->link != 0);
  assert ((frame->frame.payload_length > 0) == (frame->payload != NULL));

  cds_wfcq_node_init (&frame->node);
  cds_wfcq_enqueue (&sender->head, &sender->tail, &frame->node);
  atomic_fetch_add (&sender->queued, 1);
}

/* ------------------------------------------------- with the lock */

static bool
is_queue_empty (struct sender *sender)
{
  return atomic_load (&sender->queued) == atomic_load (&sender->taken);
}

static struct link_frame *
dequeue (struct sender *sender)
{
  struct cds_wfcq_node *node;

  while ((node = __cds_wfcq_dequeue_nonblocking (
            &sender->head, &sender->tail)) == CDS_WFCQ_WOULDBLOCK)
    sched_yield ();
  assert (node != NULL);
  atomic_fetch_add (&sender->taken, 1);
  return caa_container_of (node, struct link_frame, node);
}

/* Adds BYTES to the iovec.  If they follow the last bytes in memory, as headers
 * without payload do, the last entry becomes longer.
 */
static void
add_bytes (struct batch *batch, const void *bytes, size_t length)
{
  if (batch->iov_count > 0) {
    struct iovec *last = &batch->iov[batch->iov_count - 1];

    if ((const uint8_t *) last->iov_base + last->iov_len == bytes) {
      last->iov_len += length;
      return;
    }
  }
  batch->iov[batch->iov_count++] = (struct iovec){
    .iov_base = (void *) (uintptr_t) bytes,
    .iov_len = length,
  };
}

/* Adds FRAME to the batch.  Nobody changes its payload until done(), so the
 * checksum stays right.
 */
static void
add_frame (struct batch *batch, struct link_frame *frame)
{
  uint8_t *header = batch->headers[batch->frames_count];
  uint32_t length = frame->frame.payload_length;

  frame->frame.payload_crc = wire_payload_crc (&frame->frame, frame->payload);
  wire_encode (&frame->frame, header);
  add_bytes (batch, header, WIRE_HEADER);
  if (length > 0)
    add_bytes (batch, frame->payload, length);
  batch->frames[batch->frames_count++] = frame;
}

/* Fills the batch from the queue.  Drops frames of earlier connections. */
static void
take_frames (struct sender *sender)
{
  struct batch *batch = &sender->batch;
  bool has_tls = sender->channel != NULL && sender->channel->tls != NULL;
  size_t bytes = 0, limit = has_tls ? TLS_BATCH_BYTES : BATCH_BYTES;

  assert (batch->frames_count == 0);
  while (batch->frames_count < BATCH_FRAMES && bytes < limit &&
         !is_queue_empty (sender)) {
    struct link_frame *frame = dequeue (sender);

    if (frame->link != sender->link || sender->broken) {
      frame->done (frame);
      continue;
    }
    add_frame (batch, frame);
    bytes += WIRE_HEADER + frame->frame.payload_length;
  }
}

static void
finish_batch (struct sender *sender)
{
  struct batch *batch = &sender->batch;

  for (uint32_t i = 0; i < batch->frames_count; i++)
    batch->frames[i]->done (batch->frames[i]);
  batch->frames_count = 0;
  batch->iov_count = batch->iov_at = 0;
}

static void
count_sent (struct sender *sender, size_t bytes)
{
  struct batch *batch = &sender->batch;

  atomic_fetch_add_explicit (&sender->sends, 1, memory_order_relaxed);
  atomic_fetch_add_explicit (&sender->bytes_sent, bytes, memory_order_relaxed);
  while (batch->iov_at < batch->iov_count) {
    struct iovec *iov = &batch->iov[batch->iov_at];

    if (bytes < iov->iov_len) {
      iov->iov_base = (uint8_t *) iov->iov_base + bytes;
      iov->iov_len -= bytes;
      return;
    }
    bytes -= iov->iov_len;
    batch->iov_at++;
  }
  assert (bytes == 0);
}

/* Sends the batch.  Returns false if the socket is full.  If the connection is
 * broken, drops the batch and shuts down only the receiving side.  So the
 * receiver's thread notices the error, and the core learns of it
 * (callbacks.closing) before the peer does.
 */
static bool
send_batch (struct sender *sender)
{
  struct batch *batch = &sender->batch;

  while (batch->iov_at < batch->iov_count ||
         channel_has_unsent (sender->channel)) {
    ssize_t sent = channel_send (sender->channel, batch->iov + batch->iov_at,
                                 batch->iov_count - batch->iov_at);

    if (sent >= 0)
      count_sent (sender, (size_t) sent);
    else if (errno == EAGAIN)
      return false;
    else if (errno != EINTR) {
      if (errno != ECONNRESET && errno != EPIPE)
        atomic_store (&sender->failed, true);
      sender->broken = true;
      channel_shutdown_receive (sender->channel);
      finish_batch (sender);
      return true;
    }
  }
  atomic_fetch_add_explicit (&sender->frames_sent, batch->frames_count,
                             memory_order_relaxed);
  finish_batch (sender);
  return true;
}

/* Sends the frames in the queue, at most BATCHES batches (0: no limit). */
static enum progress
send_queued (struct sender *sender, uint32_t batches)
{
  for (uint32_t i = 0; batches == 0 || i < batches; i++) {
    if (sender->batch.frames_count == 0)
      take_frames (sender);
    if (sender->batch.frames_count == 0)
      return PROGRESS_DONE;
    if (!send_batch (sender))
      return PROGRESS_FULL;
  }
  return PROGRESS_ENOUGH;
}

/* ------------------------------------------------------- the role */

static bool
try_lock (struct sender *sender)
{
  int expected = LOCK_FREE;

  return atomic_compare_exchange_strong (&sender->lock, &expected, LOCK_HELD);
}

static void
release_lock (struct sender *sender)
{
  assert (sender->batch.frames_count == 0);
  if (atomic_exchange (&sender->lock, LOCK_FREE) == LOCK_AWAITED) {
    pthread_mutex_lock (&sender->mutex);
    pthread_cond_signal (&sender->lock_released);
    pthread_mutex_unlock (&sender->mutex);
  }
}

/* Waits for the lock.  The holder sees that it is AWAITED, and takes the mutex
 * before it signals.  So the signal cannot come before the wait.
 */
static void
wait_lock (struct sender *sender)
{
  pthread_mutex_lock (&sender->mutex);
  while (!try_lock (sender)) {
    int expected = LOCK_HELD;

    atomic_compare_exchange_strong (&sender->lock, &expected, LOCK_AWAITED);
    if (expected != LOCK_FREE)
      pthread_cond_wait (&sender->lock_released, &sender->mutex);
  }
  pthread_mutex_unlock (&sender->mutex);
}

static void
pass_to_drain (struct sender *sender)
{
  pthread_mutex_lock (&sender->mutex);
  assert (sender->started);
  assert (!sender->draining);
  sender->draining = true;
  pthread_cond_signal (&sender->drain_wake);
  pthread_mutex_unlock (&sender->mutex);
}

void
sender_flush (struct sender *sender)
{
  while (!is_queue_empty (sender) && try_lock (sender)) {
    if (send_queued (sender, BATCHES_FOR_OTHERS) != PROGRESS_DONE) {
      pass_to_drain (sender);
      return;
    }
    release_lock (sender);
  }
}

/* Sends all frames in the queue.  The drain thread has the lock, and releases
 * it.
 */
static void
drain_queue (struct sender *sender)
{
  do {
    while (send_queued (sender, 0) == PROGRESS_FULL) {
      struct pollfd full = { .fd = sender->channel->fd, .events = POLLOUT };

      /* poll also returns if the socket is shut down. */
      atomic_store (&sender->full, true);
      poll (&full, 1, -1);
      atomic_store (&sender->full, false);
    }
    release_lock (sender);
  } while (!is_queue_empty (sender) && try_lock (sender));
}

static void *
drain_main (void *argument)
{
  struct sender *sender = argument;

  pthread_mutex_lock (&sender->mutex);
  while (!sender->stopping || sender->draining) {
    if (!sender->draining) {
      pthread_cond_wait (&sender->drain_wake, &sender->mutex);
      continue;
    }
    sender->draining = false;
    pthread_mutex_unlock (&sender->mutex);
    drain_queue (sender);
    pthread_mutex_lock (&sender->mutex);
  }
  pthread_mutex_unlock (&sender->mutex);
  return NULL;
}

/* ---------------------------------------------------- connections */

int
sender_start (struct sender *sender)
{
  int error = thread_start (&sender->drain, "duet-send", drain_main, sender);

  sender->started = error == 0;
  return error;
}

void
sender_stop (struct sender *sender)
{
  if (!sender->started)
    return;
  pthread_mutex_lock (&sender->mutex);
  sender->stopping = true;
  pthread_cond_signal (&sender->drain_wake);
  pthread_mutex_unlock (&sender->mutex);
  pthread_join (sender->drain, NULL);
  sender->started = false;
}

void
sender_open (struct sender *sender, struct channel *channel, uint32_t link)
{
  assert (link != 0);
  wait_lock (sender);
  assert (sender->link == 0);
  sender->channel = channel;
  sender->link = link;
  sender->broken = false;
  atomic_store (&sender->failed, false);
  release_lock (sender);
  sender_flush (sender);
}

bool
sender_failed (const struct sender *sender)
{
  return atomic_load (&sender->failed);
}

/* The queue is checked before the lock: the thread that has taken the last
 * frame holds the lock until that frame is in the socket.
 */
static bool
is_delivered (struct sender *sender)
{
  int unacknowledged = 0;

  if (!is_queue_empty (sender) || atomic_load (&sender->lock) != LOCK_FREE)
    return false;
  ioctl (sender->channel->fd, SIOCOUTQ, &unacknowledged);
  return unacknowledged == 0;
}

void
sender_deliver (struct sender *sender, uint32_t timeout_ms)
{
  /* Without events, poll returns early only if the connection has ended. */
  struct pollfd end = { .fd = sender->channel->fd };
  uint64_t deadline_ms = clock_ms () + timeout_ms;

  sender_flush (sender);
  while (!is_delivered (sender) && clock_ms () < deadline_ms)
    if (poll (&end, 1, 1) == 1)
      return;
}

void
sender_close (struct sender *sender)
{
  wait_lock (sender);
  sender->channel = NULL;
  sender->link = 0;
  /* There is no connection, so the frames in the queue are dropped. */
  take_frames (sender);
  assert (sender->batch.frames_count == 0);
  release_lock (sender);
  sender_flush (sender);
}

bool
sender_is_full (const struct sender *sender)
{
  return atomic_load (&sender->full);
}

void
sender_counts (struct sender *sender, struct link_counts *counts)
{
  counts->bytes_sent = atomic_load_explicit (&sender->bytes_sent,
                                             memory_order_relaxed);
  counts->frames_sent = atomic_load_explicit (&sender->frames_sent,
                                              memory_order_relaxed);
  counts->sends = atomic_load_explicit (&sender->sends, memory_order_relaxed);
}
