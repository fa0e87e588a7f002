/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-queue.c: the verdicts of duetctl/decide/queue.c, and the thresholds of
 * the hints.  tests/cluster-sim runs the queue with faults.
 */
#include "check-suite.h"
#include "duetctl/decide/hint.h"
#include "duetctl/decide/queue.h"

enum { VOLUMES = 4, TOTAL = 1000, BYTES = 200 };

static struct place_volume volumes[VOLUMES];
static struct queue_move moves[VOLUMES];
static struct place_view view;
static struct queue queue;

static void
add_move (int first, int second, int to, unsigned pool)
{
  struct place_volume *volume = &volumes[view.count++];

  *volume = (struct place_volume){ .pool = pool,
                                   .hosts = { first, second },
                                   .target = NO_HOST,
                                   .source = NO_HOST,
                                   .is_in_sync = true,
                                   .has_two_members = true };
  volume->bytes[first] = volume->bytes[second] = BYTES;
  moves[queue.count++] = (struct queue_move){ .kind = QUEUE_FOR_REBALANCE,
                                              .volume = volume,
                                              .from = first,
                                              .to = to,
                                              .reason = REBALANCE_FILL,
                                              .claimant = first };
}

/* The first move takes a copy from host 0 to host 2.  Host 1 keeps its copy. */
static void
set_up (void)
{
  view = (struct place_view){ .host_count = HOSTS_MAX, .volumes = volumes };
  queue = (struct queue){ .moves = moves, .rebuild_after_ms = 10 };
  for (int i = 0; i < HOSTS_MAX; i++) {
    view.hosts[i].is_up = FACT_YES;
    for (int pool = 0; pool < 3; pool++)
      view.pools[i][pool] = (struct place_pool){ .free_bytes = 600,
                                                 .total_bytes = TOTAL };
  }
  add_move (0, 1, 2, 0);
}

static enum queue_verdict
judge (size_t move)
{
  queue_judge (&view, &queue);
  return moves[move].verdict;
}

#define expect(move, verdict) ck_assert_int_eq (judge (move), verdict)

static const struct {
  bool *fact;
  enum queue_verdict verdict;
} obstacles[] = {
  { &moves[0].is_paused, QUEUE_PAUSED },
  { &view.hosts[7].is_in_maintenance, QUEUE_MAINTENANCE },
  { &view.hosts[7].is_leaving, QUEUE_REMOVAL },
  { &view.pools[2][0].is_read_only, QUEUE_POOL_DOWN },
  { &volumes[0].is_paused, QUEUE_VOLUME_PAUSED },
  { &volumes[0].has_direct_client, QUEUE_DIRECT_CLIENT },
  { &volumes[0].is_in_sync, QUEUE_NOT_IN_SYNC },
  { &volumes[0].is_wanted[0], QUEUE_HAS_GUEST },
  { &volumes[0].is_blocked[2], QUEUE_NO_PLACE },
  { &moves[0].is_claimed, QUEUE_RUNS },
};

START_TEST (each_obstacle_has_its_verdict)
{
  expect (0, QUEUE_READY);
  *obstacles[_i].fact = !*obstacles[_i].fact;
  expect (0, obstacles[_i].verdict);
}
END_TEST

START_TEST (a_move_waits_only_for_its_own_hosts)
{
  for (int i = 0; i < HOSTS_MAX; i++) {
    view.hosts[i].is_up = FACT_NO;
    expect (0, i <= 2 ? QUEUE_HOST_AWAY : QUEUE_READY);
    view.hosts[i].is_up = FACT_YES;
    expect (0, QUEUE_READY);
  }
}
END_TEST

START_TEST (rebuilds_are_first)
{
  add_move (4, 5, 6, 1);
  volumes[1].is_in_sync = volumes[1].has_two_members = false;
  volumes[1].source = 5;
  expect (0, QUEUE_REBUILD);
  volumes[1].alone_ms = 1;
  expect (0, QUEUE_REBUILD);
  /* No rebuild will come. */
  queue.rebuild_after_ms = 0;
  expect (0, QUEUE_READY);
  queue.rebuild_after_ms = 10;
  for (int i = 0; i < HOSTS_MAX; i++)
    view.pools[i][1].free_bytes = 0;
  expect (0, QUEUE_READY);
}
END_TEST

/* Host 0 has no room for the outdated copy of the second volume. */
START_TEST (a_repair_does_not_wait_for_itself)
{
  add_move (0, 1, 3, 0);
  add_move (4, 5, 6, 1);
  add_move (4, 5, 6, 2);
  for (int i = 1; i <= 2; i++) {
    volumes[i].is_in_sync = volumes[i].has_two_members = false;
    volumes[i].source = volumes[i].hosts[1];
    volumes[i].alone_ms = 1;
  }
  expect (0, QUEUE_REBUILD);
  volumes[1].bytes[0] = BYTES / 2;
  view.pools[0][0].free_bytes = BYTES / 2;
  expect (0, QUEUE_READY);
  expect (3, QUEUE_REBUILD);
  /* Either copy alone would fit. */
  volumes[1].bytes[0] = 0;
  volumes[2] = volumes[1];
  view.pools[0][0].total_bytes = 4 * BYTES;
  view.pools[0][0].free_bytes = BYTES * 3 / 2;
  expect (0, QUEUE_READY);
  /* The room of another pool is of no use. */
  volumes[0].pool = 1;
  expect (0, QUEUE_REBUILD);
}
END_TEST

START_TEST (hosts_and_disks_have_limits)
{
  add_move (3, 4, 2, 0);
  add_move (3, 4, 2, 1);
  add_move (5, 6, 2, 2);
  expect (1, QUEUE_TURN);
  expect (2, QUEUE_READY);
  expect (3, QUEUE_TURN);
  /* A later move that runs counts too, unless its host is lost. */
  moves[1].is_claimed = true;
  expect (0, QUEUE_TURN);
  expect (2, QUEUE_TURN);
  view.hosts[3].is_up = FACT_NO;
  expect (0, QUEUE_READY);
}
END_TEST

START_TEST (a_move_of_the_user_counts)
{
  add_move (3, 4, 5, 0);
  queue.count = 1;
  volumes[1].target = 2;
  expect (0, QUEUE_TURN);
}
END_TEST

START_TEST (a_waiting_move_keeps_its_room)
{
  add_move (3, 4, 2, 0);
  volumes[0].is_paused = true;
  expect (1, QUEUE_READY);
  view.pools[2][0].free_bytes = 400;
  expect (1, QUEUE_TURN);
}
END_TEST

START_TEST (a_move_waits_only_for_room_that_will_come)
{
  add_move (3, 4, 0, 0);
  volumes[0].is_paused = true;
  view.pools[0][0].free_bytes = 250;
  expect (1, QUEUE_TURN);
  moves[0].attempts = QUEUE_ATTEMPTS;
  expect (0, QUEUE_FAILED);
  expect (1, QUEUE_NO_PLACE);
}
END_TEST

START_TEST (the_record_shows_how_a_move_has_ended)
{
  volumes[0].hosts[0] = 2;
  volumes[0].has_two_members = false;
  expect (0, QUEUE_NOT_IN_SYNC);
  volumes[0].has_two_members = true;
  expect (0, QUEUE_DONE);
  volumes[0].hosts[0] = 3;
  expect (0, QUEUE_OBSOLETE);
  volumes[0].hosts[0] = 0;
  moves[0].to = NO_HOST;
  expect (0, QUEUE_OBSOLETE);
  moves[0].reason = REBALANCE_EMPTY;
  expect (0, QUEUE_NO_PLACE);
  moves[0].volume = NULL;
  expect (0, QUEUE_OBSOLETE);
}
END_TEST

/* ------------------------------------------------------- the other jobs */

/* The move takes its copy from a host that is lost, to the best one. */
static void
lose_copy (size_t move, enum queue_kind kind)
{
  struct place_volume *volume = &volumes[move];

  volume->is_in_sync = volume->has_two_members = false;
  volume->source = volume->hosts[1];
  volume->alone_ms = 10;
  view.hosts[volume->hosts[0]].is_up = FACT_NO;
  moves[move].kind = kind;
  moves[move].to = NO_HOST;
  moves[move].chooses = moves[move].gives_up = true;
}

START_TEST (a_command_waits_only_for_what_it_needs)
{
  moves[0].kind = _i;
  view.hosts[7].is_in_maintenance = view.hosts[6].is_leaving = true;
  volumes[0].has_direct_client = volumes[0].is_wanted[0] = true;
  expect (0, QUEUE_READY);
  ck_assert_int_eq (moves[0].runner, 0);
  for (int host = 1; host <= 2; host++) {
    view.hosts[host].is_in_maintenance = true;
    expect (0, QUEUE_MAINTENANCE);
    ck_assert_int_eq (moves[0].awaited_host, host);
    view.hosts[host].is_in_maintenance = false;
  }
  moves[0].has_failed = true;
  expect (0, QUEUE_FAILED);
}
END_TEST

START_TEST (only_a_copy_that_was_outdated_is_given_up)
{
  lose_copy (0, _i);
  expect (0, QUEUE_READY);
  ck_assert_int_eq (moves[0].runner, 1);
  moves[0].gives_up = false;
  expect (0, QUEUE_HOST_AWAY);
  view.hosts[0].is_up = FACT_YES;
  expect (0, QUEUE_NOT_IN_SYNC);
  volumes[0].is_paused = true;
  expect (0, QUEUE_VOLUME_PAUSED);
  /* The copy that should leave has become the only current one. */
  volumes[0].is_paused = false;
  volumes[0].source = 0;
  moves[0].gives_up = true;
  expect (0, QUEUE_NOT_IN_SYNC);
}
END_TEST

START_TEST (a_removal_runs_one_move_at_a_time)
{
  add_move (3, 4, 5, 1);
  moves[0].kind = moves[1].kind = QUEUE_FOR_REMOVAL;
  expect (1, QUEUE_TURN);
  moves[1].job++;
  expect (1, QUEUE_READY);
  moves[1].job--;
  view.hosts[1].is_up = FACT_NO;
  expect (1, QUEUE_READY);
}
END_TEST

START_TEST (a_rebuild_lasts_while_the_copy_is_lost)
{
  lose_copy (0, QUEUE_FOR_REBUILD);
  expect (0, QUEUE_READY);
  ck_assert_int_eq (moves[0].runner, 1);
  queue.rebuild_after_ms = 11;
  expect (0, QUEUE_NOT_IN_SYNC);
  moves[0].is_cancelled = true;
  expect (0, QUEUE_CANCELLED);
  volumes[0].is_paused = true;
  expect (0, QUEUE_OBSOLETE);
  volumes[0].is_paused = false;
  volumes[0].alone_ms = 0;
  expect (0, QUEUE_OBSOLETE);
  volumes[0].hosts[0] = 2;
  volumes[0].is_filling = true;
  expect (0, QUEUE_FILLS);
  volumes[0].has_two_members = true;
  expect (0, QUEUE_DONE);
}
END_TEST

START_TEST (a_host_takes_part_in_two_rebuilds)
{
  for (size_t i = 0; i < 3; i++) {
    if (i > 0)
      add_move (0, 1, 2, 0);
    lose_copy (i, QUEUE_FOR_REBUILD);
  }
  volumes[2].is_in_use = true;
  expect (0, QUEUE_TURN);
  expect (2, QUEUE_READY);
  volumes[2].is_in_use = false;
  for (size_t i = 0; i < 2; i++) {
    expect (i, QUEUE_READY);
    expect (i + 1, QUEUE_TURN);
    volumes[i].hosts[0] = 2 + (int) i;
    volumes[i].is_filling = true;
  }
  expect (2, QUEUE_TURN);
  volumes[0].is_filling = false;
  expect (2, QUEUE_READY);
}
END_TEST

/* The host of the move was lost while it had the claim. */
START_TEST (no_waiting_move_holds_back_a_rebuild)
{
  moves[queue.count++] = (struct queue_move){ .kind = QUEUE_FOR_REBUILD,
                                              .volume = volumes,
                                              .to = NO_HOST,
                                              .chooses = true,
                                              .gives_up = true };
  lose_copy (0, QUEUE_FOR_MOVE);
  expect (0, QUEUE_READY);
  expect (1, QUEUE_TURN);
  moves[0].gives_up = false;
  moves[0].is_claimed = true;
  volumes[0].target = 2;
  expect (0, QUEUE_HOST_AWAY);
  expect (1, QUEUE_READY);
  /* That host reports, but its disk hangs. */
  view.hosts[0].is_up = FACT_YES;
  expect (0, QUEUE_RUNS);
  expect (1, QUEUE_READY);
}
END_TEST

START_TEST (a_rebalance_does_not_wait_for_a_cancelled_rebuild)
{
  add_move (4, 5, 6, 1);
  lose_copy (0, QUEUE_FOR_REBUILD);
  expect (1, QUEUE_REBUILD);
  moves[0].is_cancelled = true;
  expect (1, QUEUE_READY);
}
END_TEST

START_TEST (a_move_to_a_pool_needs_two_copies_until_its_end)
{
  moves[0].kind = QUEUE_FOR_MOVE;
  moves[0].to = NO_HOST;
  moves[0].chooses = true;
  expect (0, QUEUE_READY);
  volumes[0].is_in_sync = volumes[0].has_two_members = false;
  volumes[0].source = 1;
  expect (0, QUEUE_NOT_IN_SYNC);
  moves[0].has_reached_pool = volumes[0].is_filling = true;
  expect (0, QUEUE_FILLS);
  volumes[0].has_two_members = true;
  expect (0, QUEUE_DONE);
}
END_TEST

START_TEST (hints_need_a_clear_case)
{
  const uint64_t day_ms = UINT64_C (24) * 3600 * 1000, gib = 1 << 30;

  ck_assert (hint_is_remote_and_busy (day_ms, 10 * gib));
  ck_assert (!hint_is_remote_and_busy (day_ms - 1, 100 * gib));
  ck_assert (!hint_is_remote_and_busy (day_ms, gib));
  ck_assert (!hint_is_remote_and_busy (0, 0));
  view.pools[3][0].free_bytes = 800;
  ck_assert_uint_eq (hint_find_empty_hosts (&view), 0);
  view.pools[0][0].free_bytes = 500;
  view.pools[3][0].free_bytes = 950;
  ck_assert_uint_eq (hint_find_empty_hosts (&view), 1u << 3);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("queue");
  TCase *verdicts = tcase_create ("verdicts");

  tcase_add_checked_fixture (verdicts, set_up, NULL);
  tcase_add_loop_test (verdicts, each_obstacle_has_its_verdict, 0,
                       sizeof obstacles / sizeof obstacles[0]);
  tcase_add_test (verdicts, a_move_waits_only_for_its_own_hosts);
  tcase_add_test (verdicts, rebuilds_are_first);
  tcase_add_test (verdicts, a_repair_does_not_wait_for_itself);
  tcase_add_test (verdicts, hosts_and_disks_have_limits);
  tcase_add_test (verdicts, a_move_of_the_user_counts);
  tcase_add_test (verdicts, a_waiting_move_keeps_its_room);
  tcase_add_test (verdicts, a_move_waits_only_for_room_that_will_come);
  tcase_add_test (verdicts, the_record_shows_how_a_move_has_ended);
  tcase_add_loop_test (verdicts, a_command_waits_only_for_what_it_needs,
                       QUEUE_FOR_MOVE, QUEUE_FOR_REMOVAL + 1);
  tcase_add_loop_test (verdicts, only_a_copy_that_was_outdated_is_given_up,
                       QUEUE_FOR_MOVE, QUEUE_FOR_REMOVAL + 1);
  tcase_add_test (verdicts, a_removal_runs_one_move_at_a_time);
  tcase_add_test (verdicts, a_rebuild_lasts_while_the_copy_is_lost);
  tcase_add_test (verdicts, a_host_takes_part_in_two_rebuilds);
  tcase_add_test (verdicts, no_waiting_move_holds_back_a_rebuild);
  tcase_add_test (verdicts, a_rebalance_does_not_wait_for_a_cancelled_rebuild);
  tcase_add_test (verdicts, a_move_to_a_pool_needs_two_copies_until_its_end);
  tcase_add_test (verdicts, hints_need_a_clear_case);
  suite_add_tcase (suite, verdicts);

  return run_suite (suite);
}
