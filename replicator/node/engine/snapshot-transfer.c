/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-transfer.c: carries requests for the difference between two
 * snapshots over the link, and their answers (snapshot/difference.c).
 *
 * Each node has at most one request in flight, and an answer is about as long
 * as a chunk of a resync.  That is the smallest window of a resync, so a
 * client's write waits for one answer at most.  As in a resync, the sending
 * node's resync-rate= limits the speed.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "internal.h"

enum {
  ANSWER_MAX = SNAPSHOT_ANSWER_MIN + BITMAPS_CHUNK - SNAPSHOT_PIECE,
  MISSED_POLL_MS = 50,
  ANSWERS_PER_SECOND = 10, /* at least, if the rate allows that */
};

static_assert ((int) SNAPSHOT_REQUEST == (int) WIRE_DIFFERENCE_BYTES,
               "the wire format checks the length");

/* Queues a frame on LINK.  LOCK is held. */
static void
send_locked (struct engine *engine, uint32_t link, struct wire_frame header,
             const uint8_t *payload)
{
  struct core_action action = { .link = link, .frame = header };
  struct out_frame *frame;

  action.frame.gen = gen_current (core_record (engine->core));
  frame = engine_new_frame (engine, &action, header.payload_length);
  memcpy (frame + 1, payload, header.payload_length);
  link_queue (engine->link, &frame->link);
  engine->deferred.flush = true;
}

/* --------------------------------------------------------------- asking */

int
engine_ask_difference (struct engine *engine, uint32_t link,
                       const uint8_t *request, const uint8_t **answer,
                       size_t *length)
{
  struct engine_transfer *transfer = &engine->snapshots.transfer;

  pthread_mutex_lock (&engine->lock);
  engine_forget_difference_locked (engine);
  if (core_difference_link (engine->core) == link) {
    transfer->awaited = ++transfer->requests;
    send_locked (engine, link,
                 (struct wire_frame){ .type = WIRE_DIFFERENCE_REQUEST,
                                      .payload_length = SNAPSHOT_REQUEST,
                                      .arg = transfer->awaited },
                 request);
    engine_unlock_and_send (engine);
    link_resume_receiver (engine->link);
    pthread_mutex_lock (&engine->lock);
  }
  while (transfer->answer == NULL &&
         core_difference_link (engine->core) == link)
    pthread_cond_wait (&transfer->wake, &engine->lock);
  transfer->awaited = 0;
  *answer = transfer->answer;
  *length = transfer->answer_length;
  pthread_mutex_unlock (&engine->lock);
  errno = ENOTCONN;
  return *answer != NULL ? 0 : -1;
}

void
engine_forget_difference_locked (struct engine *engine)
{
  free (engine->snapshots.transfer.answer);
  engine->snapshots.transfer.answer = NULL;
}

static void
take_answer_locked (struct engine_transfer *transfer,
                    const struct wire_frame *frame, const uint8_t *payload)
{
  if (transfer->awaited == 0 || frame->arg != transfer->awaited)
    return;
  transfer->awaited = 0;
  transfer->answer = malloc (frame->payload_length);
  if (transfer->answer == NULL)
    abort ();
  transfer->answer_length = frame->payload_length;
  memcpy (transfer->answer, payload, frame->payload_length);
  pthread_cond_broadcast (&transfer->wake);
}

/* ------------------------------------------------------------ answering */

static size_t
answer_room (uint64_t rate)
{
  uint64_t room = rate == 0 ? ANSWER_MAX : rate / ANSWERS_PER_SECOND;

  return room < SNAPSHOT_ANSWER_MIN ? SNAPSHOT_ANSWER_MIN
    : room > ANSWER_MAX             ? ANSWER_MAX
                                    : room;
}

/* Waits until an answer is allowed, or LINK is lost.  Deletions that the peer
 * has missed go first: they make room, and they change the lists of changes.
 * LOCK is held.
 */
static void
wait_for_turn_locked (struct engine *engine, uint32_t link)
{
  struct engine_transfer *transfer = &engine->snapshots.transfer;

  while (core_difference_link (engine->core) == link) {
    uint64_t now_us = clock_us ();

    if (now_us >= transfer->due_us && !engine_has_unsent_missed_locked (engine))
      return;
    struct timespec until = engine_monotonic_after (
      now_us < transfer->due_us ? (transfer->due_us - now_us + 999) / 1000
                                : MISSED_POLL_MS);

    pthread_cond_clockwait (&transfer->wake, &engine->lock, CLOCK_MONOTONIC,
                            &until);
  }
}

/* BUFFER has ANSWER_MAX bytes. */
static void
run_answer (void *opaque, void *buffer)
{
  struct engine *engine = opaque;
  struct engine_transfer *transfer = &engine->snapshots.transfer;
  uint64_t rate = engine->config.core.resync_rate;

  pthread_mutex_lock (&engine->lock);
  while (transfer->asked.link != 0) {
    const struct engine_asked asked = transfer->asked;
    struct wire_frame header = { .type = WIRE_DIFFERENCE, .arg = asked.number };

    transfer->asked.link = 0;
    wait_for_turn_locked (engine, asked.link);
    pthread_mutex_unlock (&engine->lock);
    uint64_t began_us = clock_us ();

    header.payload_length = (uint32_t) snapshots_answer (
      engine->snapshots.store, asked.request, buffer, answer_room (rate));
    pthread_mutex_lock (&engine->lock);
    if (rate != 0)
      transfer->due_us = began_us +
        header.payload_length * UINT64_C (1000000) / rate;
    if (!engine->stopping)
      send_locked (engine, asked.link, header, buffer);
    engine_unlock_and_send (engine);
    pthread_mutex_lock (&engine->lock);
  }
  transfer->answering = false;
  pthread_mutex_unlock (&engine->lock);
}

void
engine_on_difference_locked (struct engine *engine, uint32_t link,
                             const struct wire_frame *frame,
                             const uint8_t *payload)
{
  struct engine_transfer *transfer = &engine->snapshots.transfer;

  if (!core_accepts_differences (engine->core))
    return;
  if (frame->type == WIRE_DIFFERENCE) {
    take_answer_locked (transfer, frame, payload);
    return;
  }
  /* The peer has given up an earlier request that is still waiting here. */
  transfer->asked.link = link;
  transfer->asked.number = frame->arg;
  memcpy (transfer->asked.request, payload, SNAPSHOT_REQUEST);
  if (!transfer->answering)
    jobs_add (engine->snapshot_jobs, run_answer, job_new (ANSWER_MAX));
  transfer->answering = true;
}
