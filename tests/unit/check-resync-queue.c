/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-resync-queue.c: the nodes of a host share a link of fixed speed, and
 * update their entries in simulated time.
 */
#include <check.h>
#include <string.h>

#include "check-suite.h"
#include "core/resync/resync-queue.h"

#define MIB UINT64_C (1048576)
#define GIB (1024 * MIB)

enum { NODES = 20, GUEST = NODES - 1, SECOND = 1000 };

struct node {
  struct resync_queue queue;
  struct queue_input input;
  uint64_t due_ms;
  uint64_t most_per_ms; /* of its peer's disk */
  bool hangs;
};

static struct node nodes[NODES];
static struct queue_entry entries[NODES];
static uint64_t now_ms, link_per_ms;
/* Results of the last run_for. */
static uint64_t used_percent, full_percent;

static void
setup (void)
{
  memset (nodes, 0, sizeof nodes);
  memset (entries, 0, sizeof entries);
  now_ms = 123456;
  link_per_ms = 120000;
  for (unsigned i = 0; i < NODES; i++) {
    nodes[i].most_per_ms = UINT64_MAX;
    nodes[i].due_ms = now_ms + i * 7;
  }
}

static void
begin (unsigned i, uint64_t bytes)
{
  nodes[i].input.work = WORK_RESYNC;
  nodes[i].input.left_bytes = bytes;
}

static bool
runs (unsigned i)
{
  return nodes[i].queue.position != 0 && !nodes[i].queue.budget.waits;
}

static uint64_t
least (uint64_t a, uint64_t b)
{
  return a < b ? a : b;
}

static uint64_t
wanted_by (unsigned i)
{
  const struct node *node = &nodes[i];
  uint64_t rate = node->queue.budget.rate;

  if (!runs (i) || node->hangs)
    return 0;
  return least (least (node->input.left_bytes, node->most_per_ms),
                rate != 0 ? rate / SECOND : link_per_ms);
}

/* Simulates one ms.  Returns the bytes that the link has carried. */
static uint64_t
tick (void)
{
  uint64_t wanted = 0;

  now_ms++;
  for (unsigned i = 0; i < NODES; i++)
    wanted += wanted_by (i);
  for (unsigned i = 0; i < NODES; i++) {
    struct node *node = &nodes[i];
    uint64_t sent = wanted_by (i);

    if (wanted > link_per_ms)
      sent = sent * link_per_ms / wanted;
    node->input.work_bytes += sent;
    node->input.left_bytes -= sent;
    if (node->input.left_bytes == 0)
      node->input.work = WORK_NONE;
    node->input.now_ms = now_ms;
    if (node->hangs || now_ms < node->due_ms)
      continue;
    node->due_ms = now_ms +
      resync_queue_update (&node->queue, &node->input, entries, NODES, i);
    entries[i] = node->queue.entry;
  }
  return least (wanted, link_per_ms);
}

static void
run_for (uint64_t ms)
{
  uint64_t bytes = 0, full_ms = 0;

  for (uint64_t i = 0; i < ms; i++) {
    uint64_t sent = tick ();

    bytes += sent;
    full_ms += sent == link_per_ms;
  }
  used_percent = bytes * 100 / (link_per_ms * ms);
  full_percent = full_ms * 100 / ms;
}

/* Starts resyncs of the nodes 0 to 3, which queue in this order. */
static void
begin_four (void)
{
  for (unsigned i = 0; i < 4; i++)
    begin (i, (i + 1) * 10 * GIB);
  run_for (SECOND);
  ck_assert (runs (0) && runs (1) && !runs (2) && !runs (3));
}

START_TEST (short_resyncs_and_volumes_in_use_go_first)
{
  static const uint32_t expected[] = { 5, 4, 3, 2, 1, 6 };

  link_per_ms = 4000;
  begin (0, GIB);
  begin (1, 3 * GIB);
  begin (2, 2 * GIB);
  begin (3, 30 * MIB);
  begin (4, 60 * MIB);
  begin (5, GIB + 100 * MIB);
  nodes[1].input.in_use = nodes[2].input.in_use = nodes[4].input.in_use = true;
  run_for (SECOND);
  for (unsigned i = 0; i < 6; i++) {
    ck_assert_uint_eq (nodes[i].queue.position, expected[i]);
    ck_assert (runs (i) == (expected[i] <= QUEUE_RUNNING));
  }
}
END_TEST

START_TEST (equal_resyncs_get_different_places)
{
  nodes[0].most_per_ms = nodes[1].most_per_ms = nodes[2].most_per_ms = 0;
  for (unsigned i = 0; i < 3; i++)
    begin (i, GIB);
  run_for (SECOND / 2);
  for (unsigned i = 0; i < 3; i++)
    ck_assert_uint_eq (nodes[i].queue.position, i + 1);
}
END_TEST

START_TEST (a_node_that_hangs_loses_its_place)
{
  begin_four ();
  nodes[0].hangs = true;
  run_for (QUEUE_EXPIRES_MS + 2 * QUEUE_POLL_MS);
  ck_assert (runs (2) && !runs (3));
  nodes[0].hangs = false;
  run_for (3 * SECOND);
  ck_assert (runs (0) && !runs (2));
}
END_TEST

START_TEST (stalled_resyncs_continue_without_a_place)
{
  begin_four ();
  nodes[0].most_per_ms = 0;
  nodes[1].most_per_ms = 500;
  run_for (3 * SECOND);
  ck_assert (runs (0) && runs (1) && runs (2) && runs (3));
  nodes[0].most_per_ms = UINT64_MAX;
  run_for (3 * SECOND);
  ck_assert (runs (2) && !runs (3));
}
END_TEST

START_TEST (a_stalled_resync_that_must_wait_has_a_place)
{
  static const uint32_t expected[] = { 2, 3, 4, 1 };

  begin_four ();
  nodes[1].most_per_ms = 0;
  run_for (3 * SECOND);
  ck_assert (runs (1) && runs (2));
  nodes[3].input.in_use = true;
  run_for (SECOND);
  for (unsigned i = 0; i < 4; i++)
    ck_assert_uint_eq (nodes[i].queue.position, expected[i]);
  nodes[3].input.in_use = false;
  run_for (3 * SECOND);
  ck_assert (runs (1) && runs (2));
}
END_TEST

START_TEST (foreign_entries_are_ignored)
{
  begin_four ();
  nodes[0].hangs = nodes[1].hangs = true;
  entries[0].version++;
  entries[1].updated_ms = UINT64_MAX;
  run_for (2 * QUEUE_POLL_MS);
  ck_assert (runs (2) && runs (3));
}
END_TEST

START_TEST (resyncs_yield_only_while_other_clients_are_active)
{
  begin_four ();
  run_for (QUEUE_PERIOD_MS);
  ck_assert_uint_eq (full_percent, 100);
  nodes[GUEST].input.had_request = true;
  run_for (SECOND);
  run_for (3 * QUEUE_PERIOD_MS);
  ck_assert_uint_ge (used_percent, 65);
  ck_assert_uint_le (full_percent, 10);
  nodes[GUEST].input.had_request = false;
  run_for (QUEUE_ACTIVE_MS + SECOND);
  run_for (QUEUE_PERIOD_MS);
  ck_assert_uint_eq (full_percent, 100);
}
END_TEST

START_TEST (the_speed_follows_the_link)
{
  nodes[GUEST].input.had_request = true;
  begin_four ();
  link_per_ms = _i == 0 ? link_per_ms / 4 : link_per_ms * 4;
  run_for (QUEUE_PERIOD_MS + SECOND);
  run_for (2 * QUEUE_PERIOD_MS);
  ck_assert_uint_ge (used_percent, 65);
  ck_assert_uint_le (full_percent, 10);
}
END_TEST

START_TEST (a_slow_resync_leaves_its_share_to_the_other)
{
  nodes[GUEST].input.had_request = true;
  nodes[0].most_per_ms = 5000;
  begin_four ();
  run_for (3 * QUEUE_PERIOD_MS);
  ck_assert_uint_ge (used_percent, 65);
  ck_assert_uint_le (full_percent, 10);
}
END_TEST

/* Each of these resyncs ends before the next measurement of the capacity. */
START_TEST (many_short_resyncs_yield_and_end)
{
  nodes[GUEST].input.had_request = true;
  for (unsigned i = 0; i < GUEST; i++)
    begin (i, 50 * MIB);
  run_for (10 * SECOND);
  ck_assert_uint_ge (used_percent, 60);
  ck_assert_uint_le (full_percent, 20);
  run_for (5 * SECOND);
  for (unsigned i = 0; i < GUEST; i++)
    ck_assert_uint_eq (nodes[i].queue.position, 0);
}
END_TEST

START_TEST (reconciles_pass_long_resyncs_and_verifies_come_last)
{
  static const uint32_t expected[] = { 4, 3, 2, 1 };

  link_per_ms = 4000;
  begin (0, 10 * MIB);
  begin (1, 100 * MIB);
  begin (2, GIB);
  begin (3, 60 * MIB);
  nodes[0].input.work = WORK_VERIFY;
  nodes[2].input.work = WORK_RECONCILE;
  nodes[0].input.in_use = nodes[1].input.in_use = true;
  run_for (SECOND);
  for (unsigned i = 0; i < 4; i++)
    ck_assert_uint_eq (nodes[i].queue.position, expected[i]);
}
END_TEST

START_TEST (verifies_take_turns_and_wait_for_a_resync)
{
  for (unsigned i = 0; i < 3; i++) {
    begin (i, (i + 1) * 10 * GIB);
    nodes[i].input.work = WORK_VERIFY;
  }
  run_for (SECOND);
  ck_assert (runs (0) && runs (1) && !runs (2));
  begin (3, 100 * GIB);
  run_for (SECOND);
  ck_assert (!runs (0) && !runs (1) && !runs (2) && runs (3));
  nodes[3].most_per_ms = 0;
  run_for (3 * SECOND);
  ck_assert (runs (0) && runs (1) && !runs (2));
}
END_TEST

START_TEST (an_overloaded_disk_gets_four_resyncs_at_most)
{
  unsigned running = 0;

  link_per_ms = 1000;
  for (unsigned i = 0; i < NODES; i++)
    begin (i, (i + 1) * GIB);
  run_for (30 * SECOND);
  for (unsigned i = 0; i < NODES; i++)
    running += runs (i);
  ck_assert_uint_eq (running, 2 * QUEUE_RUNNING);
}
END_TEST

/* Each node wants WANTED[i], and takes what its budget allows.  Returns the sum
 * for the disk 1.
 */
static uint64_t
fill_working_sets (const uint64_t *wanted)
{
  uint64_t sum = 0;

  for (unsigned round = 0; round < 10; round++) {
    run_for (SECOND);
    for (unsigned i = 0; i < NODES; i++)
      nodes[i].input.marked_bytes = least (
        wanted[i], nodes[i].queue.budget.working_set_bytes);
  }
  for (unsigned i = 0; i < NODES; i++)
    sum += nodes[i].input.disk == 1 ? nodes[i].input.marked_bytes : 0;
  return sum;
}

START_TEST (the_working_sets_of_a_disk_share_one_limit)
{
  const uint64_t total = QUEUE_WORKING_SETS_MIB * MIB;
  uint64_t wanted[NODES];

  for (unsigned i = 0; i < NODES; i++) {
    nodes[i].input.disk = i == GUEST ? 2 : 1;
    wanted[i] = i < 2 || i == GUEST ? GIB : 20 * MIB;
  }
  fill_working_sets (wanted);
  ck_assert_uint_eq (nodes[0].input.marked_bytes, GIB);
  for (unsigned i = 0; i < NODES; i++)
    wanted[i] = GIB;
  ck_assert_uint_le (fill_working_sets (wanted), total);
  for (unsigned i = 0; i < GUEST; i++)
    ck_assert_uint_ge (nodes[i].input.marked_bytes, total / GUEST);
  ck_assert_uint_eq (nodes[GUEST].input.marked_bytes, GIB);
  for (unsigned i = 1; i < GUEST; i++)
    nodes[i].hangs = true;
  run_for (3 * QUEUE_IDLE_POLL_MS);
  fill_working_sets (wanted);
  ck_assert_uint_eq (nodes[0].input.marked_bytes, GIB);
}
END_TEST

START_TEST (nodes_learn_that_their_disk_answers_others)
{
  nodes[0].input.disk = nodes[1].input.disk = 1;
  run_for (SECOND);
  ck_assert (!nodes[1].queue.disk_answers);
  nodes[0].input.answered_ms = now_ms;
  run_for (3 * QUEUE_SLOW_POLL_MS);
  ck_assert (nodes[1].queue.disk_answers && !nodes[2].queue.disk_answers);
  nodes[0].hangs = _i == 1;
  run_for (QUEUE_EXPIRES_MS + QUEUE_SLOW_POLL_MS);
  ck_assert (!nodes[1].queue.disk_answers);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("resync-queue");
  TCase *tcase = tcase_create ("resync-queue");

  tcase_set_timeout (tcase, 60);
  tcase_add_checked_fixture (tcase, setup, NULL);
  tcase_add_test (tcase, short_resyncs_and_volumes_in_use_go_first);
  tcase_add_test (tcase, equal_resyncs_get_different_places);
  tcase_add_test (tcase, a_node_that_hangs_loses_its_place);
  tcase_add_test (tcase, stalled_resyncs_continue_without_a_place);
  tcase_add_test (tcase, a_stalled_resync_that_must_wait_has_a_place);
  tcase_add_test (tcase, foreign_entries_are_ignored);
  tcase_add_test (tcase, resyncs_yield_only_while_other_clients_are_active);
  tcase_add_loop_test (tcase, the_speed_follows_the_link, 0, 2);
  tcase_add_test (tcase, a_slow_resync_leaves_its_share_to_the_other);
  tcase_add_test (tcase, many_short_resyncs_yield_and_end);
  tcase_add_test (tcase, reconciles_pass_long_resyncs_and_verifies_come_last);
  tcase_add_test (tcase, verifies_take_turns_and_wait_for_a_resync);
  tcase_add_test (tcase, an_overloaded_disk_gets_four_resyncs_at_most);
  tcase_add_test (tcase, the_working_sets_of_a_disk_share_one_limit);
  tcase_add_loop_test (tcase, nodes_learn_that_their_disk_answers_others, 0, 2);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
