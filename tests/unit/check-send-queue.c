/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-send-queue.c: with arbiter=etcd, a heartbeat waits behind the writes in
 * the send queue.  That wait must be much shorter than the lease, and the limit
 * must not slow a fast link.  Each test runs with both settings of durability=.
 */
#include <sys/param.h>

#include "core/internal.h"

/* The core has functions with these names too. */
#define link_up   peer_connects
#define link_down peer_disconnects
#include "check-etcd.h"
#include "check-suite.h"

enum {
  MIB = 1 << 20,
  DEPTH = 16,
  CONN = 3,
  /* Rates of the link, in bytes per millisecond. */
  SLOW = 2500,
  BUSY = 10000,
  GIGABIT = 120000,
};

static uint64_t carried; /* bytes of the oldest frame */

static void
start (bool uses_flush)
{
  struct gen_record record = member (ME);

  record.size = DEPTH * MIB;
  w.flush = uses_flush;
  w.now = 1000000;
  boot (&record, TAKEOVER_PROXY);
  join_up ();
  frame (WIRE_PONG, w.ping);
  step ((struct core_event){ .type = EV_OPEN, .slot = CONN });
  ck_assert (w.opened && w.open_error == 0);
}

static void
write_in_free_slots (void)
{
  for (uint32_t slot = 0; slot < DEPTH; slot++)
    if (w.core->requests.list[slot].state == R_FREE)
      step ((struct core_event){ .type = EV_REQUEST,
                                 .slot = slot,
                                 .request = { .kind = REQ_WRITE,
                                              .conn = CONN,
                                              .offset = slot * MIB,
                                              .length = MIB } });
}

/* Both disks take no time. */
static void
finish_disk_work (void)
{
  uint64_t flushing = w.flushing, peer_flush = w.peer_flush;

  for (uint32_t slot = 0; slot < DEPTH; slot++)
    if (w.core->requests.list[slot].local_busy)
      step ((struct core_event){ .type = EV_LOCAL_DONE, .slot = slot });
  if (flushing != 0 && flushing == w.flushing) {
    w.flushing = 0;
    step ((struct core_event){ .type = EV_STORE_FLUSHED, .version = flushing });
  }
  if (peer_flush != 0 && peer_flush == w.peer_flush) {
    w.peer_flush = 0;
    frame (WIRE_FLUSHED, peer_flush);
  }
}

static void
carry (uint64_t bytes)
{
  const struct unacked *queue = &w.core->unacked;
  const struct sent *oldest = &queue->frames[queue->head];
  const struct wire_frame ack = { .type = w.flush ? WIRE_RECEIVED : WIRE_ACK,
                                  .gen = gen_current (core_record (w.core)),
                                  .seq = oldest->seq };

  carried = queue->count > 0 ? carried + bytes : 0;
  if (queue->count == 0 || carried < oldest->cost)
    return;
  carried -= oldest->cost;
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &ack });
}

/* Lets MS pass on a link with RATE.  Returns the most bytes in the queue. */
static uint64_t
run (uint64_t ms, uint64_t rate, bool client_writes)
{
  uint64_t most = 0;

  for (uint64_t i = 0; i < ms; i++) {
    pass (1);
    frame (WIRE_PONG, w.ping);
    if (client_writes)
      write_in_free_slots ();
    finish_disk_work ();
    most = MAX (most, w.core->unacked.bytes);
    carry (rate);
    ck_assert (serving ());
  }
  return most;
}

static void
assert_short_queue (void)
{
  uint64_t most = run (3000, BUSY, true);

  ck_assert_uint_ge (most, 2 * MIB);
  ck_assert_uint_le (most / BUSY, LEASE / 3);
}

START_TEST (the_queue_is_short_from_the_first_write)
{
  start (_i);
  assert_short_queue ();
  end ();
}
END_TEST

START_TEST (the_queue_follows_the_rate)
{
  start (_i);
  ck_assert_uint_eq (run (500, GIGABIT, true), DEPTH * MIB);
  run (2000, BUSY, true);
  assert_short_queue ();
  end ();
}
END_TEST

START_TEST (an_old_rate_does_not_count)
{
  start (_i);
  run (500, GIGABIT, true);
  run (6000, GIGABIT, false);
  assert_short_queue ();
  end ();
}
END_TEST

/* On the slow link, the queue holds one write, and is empty after each. */
START_TEST (the_queue_grows_again_after_a_slow_time)
{
  start (_i);
  run (1000, SLOW, true);
  ck_assert_uint_eq (run (1000, SLOW, true), MIB);
  ck_assert_uint_eq (run (1000, GIGABIT, true), DEPTH * MIB);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("send-queue");
  TCase *queue = tcase_create ("queue");

  tcase_add_loop_test (queue, the_queue_is_short_from_the_first_write, 0, 2);
  tcase_add_loop_test (queue, the_queue_follows_the_rate, 0, 2);
  tcase_add_loop_test (queue, an_old_rate_does_not_count, 0, 2);
  tcase_add_loop_test (queue, the_queue_grows_again_after_a_slow_time, 0, 2);
  suite_add_tcase (suite, queue);
  return run_suite (suite);
}
