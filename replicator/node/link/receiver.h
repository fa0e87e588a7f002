/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * receiver.h: receives frames and passes them on in order.
 */
#ifndef DUET_RECEIVER_H
#define DUET_RECEIVER_H

#include <pthread.h>
#include <stdatomic.h>

#include "net/channel.h"
#include "link.h"

enum { RECEIVER_BUFFER = 2 * (WIRE_HEADER + WIRE_PAYLOAD_MAX) };

/* Only receiver.c uses the fields.  Its first comment explains who may receive.
 */
struct receiver {
  _Atomic uint64_t bytes, frames, receives;

  pthread_mutex_t mutex; /* no other lock is taken while it is held */
  /* Signalled when the thread must continue, and when a worker has finished. */
  pthread_cond_t changed;
  bool paused;          /* under the mutex: the thread of receiver_run pauses */
  bool worker_receives; /* under the mutex: a worker receives */
  /* The thread must continue, or must not pause after the present frame.  Set
   * under the mutex; the thread clears it.
   */
  atomic_bool resume;
  uint64_t workers; /* under the mutex: how often a worker has received */
  /* Under the mutex: why the connection has ended, if a worker saw it. */
  const char *why;
  /* The peer's end was closed, by its process or its kernel. */
  bool peer_closed;

  /* Only the thread that receives uses the following fields. */
  uint8_t *buffer; /* malloc returns memory that is used only when written */
  /* The range of bytes that have arrived and were not passed on. */
  size_t start, end;
  struct channel *channel;
  uint32_t link;
  const struct link_callbacks *callbacks;
  void *opaque;
  const atomic_bool *stop;
  bool is_wait_limited; /* to LINK_RECEIVE_MS */
};

/* -1 with errno: no memory; receiver_free is to be called all the same. */
int receiver_init (struct receiver *receiver);
void receiver_free (struct receiver *receiver);

/* Receives frames from CHANNEL and calls the frame callback until the
 * connection ends, a frame is invalid or refused, or *STOP is true.  The socket
 * is blocking.  Returns the reason, as static text.
 */
const char *receiver_run (struct receiver *receiver, struct channel *channel,
                          uint32_t link, const struct link_callbacks *callbacks,
                          void *opaque, const atomic_bool *stop);

/* See link_receive_acks and link_resume_receiver. */
bool receiver_receive_acks (struct receiver *receiver,
                            bool (*enough) (void *opaque), void *opaque);
void receiver_resume (struct receiver *receiver);

#endif /* DUET_RECEIVER_H */
