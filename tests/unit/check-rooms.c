/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-rooms.c: what the rooms mean for new copies, plans, the queue, and the
 * members of etcd.  check-rebalance.c has the properties of random plans.
 */
#include <ctype.h>

#include "check-suite.h"
#include "duetctl/decide/etcd-plan.h"
#include "duetctl/decide/queue.h"
#include "duetctl/decide/rooms.h"

#define COUNT(table) ((int) (sizeof table / sizeof table[0]))

enum { VOLUMES = 4, TOTAL = 1000, BYTES = 100 };

static struct place_volume volumes[VOLUMES];
static struct place_view view;

/* ROOMS has a letter for each host: a, b or c, w for a witness, or - for no
 * room.  A capital means that the host is away.
 */
static void
set_hosts (const char *rooms)
{
  static const char *const names[] = { "a", "b", "c", "witness", "" };

  view = (struct place_view){ .host_count = (int) strlen (rooms),
                              .volumes = volumes };
  for (int i = 0; i < view.host_count; i++) {
    char letter = (char) tolower (rooms[i]);

    view.hosts[i].room = names[strcspn ("abcw-", (char[]){ letter, '\0' })];
    view.hosts[i].is_up = letter == rooms[i] ? FACT_YES : FACT_NO;
    view.pools[i][0] = (struct place_pool){ .free_bytes = TOTAL - 2 * BYTES,
                                            .total_bytes = TOTAL };
  }
}

static struct place_volume *
add_volume (int first, int second)
{
  struct place_volume *volume = &volumes[view.count++];

  *volume = (struct place_volume){ .hosts = { first, second },
                                   .target = NO_HOST,
                                   .source = NO_HOST,
                                   .is_in_sync = second != NO_HOST,
                                   .has_two_members = second != NO_HOST };
  for (int i = 0; i < 2; i++)
    if (volume->hosts[i] != NO_HOST)
      volume->bytes[volume->hosts[i]] = BYTES;
  return volume;
}

/* --------------------------------------------------------------- new copies */

/* The guest runs on host 1, which also has the most space. */
static const struct {
  const char *rooms;
  int second, from, chosen; /* the first copy is on host 0 */
} choices[] = {
  { "aab", NO_HOST, NO_HOST, 2 },
  { "---", NO_HOST, NO_HOST, 1 },
  { "aa-", NO_HOST, NO_HOST, 2 },
  /* Two copies in one room are better than one. */
  { "aaB", NO_HOST, NO_HOST, 1 },
  { "aaBB", 2, 2, 1 },
  { "aaw", NO_HOST, NO_HOST, 1 },
  { "aAw", NO_HOST, NO_HOST, NO_HOST },
  /* The room of the copy that stays counts. */
  { "aaBb", 2, 2, 3 },
  { "abba", 2, 0, 3 },
  { "abba", 2, 2, 1 },
};

START_TEST (a_new_copy_prefers_another_room)
{
  set_hosts (choices[_i].rooms);
  struct place_volume *volume = add_volume (0, choices[_i].second);

  volume->is_wanted[1] = true;
  view.pools[1][0].free_bytes = TOTAL;
  ck_assert_int_eq (place_choose (&view, volume, choices[_i].from),
                    choices[_i].chosen);
}
END_TEST

START_TEST (a_full_room_gets_no_new_volume)
{
  set_hosts ("aab");
  struct place_volume *volume = add_volume (0, NO_HOST);

  volume->bytes[0] = 0;
  view.pools[2][0].free_bytes = TOTAL / 20;
  ck_assert_int_eq (place_choose (&view, volume, NO_HOST), 1);
}
END_TEST

START_TEST (a_witness_has_no_space_for_rebuilds)
{
  set_hosts ("abw");
  add_volume (0, 1);
  ck_assert_uint_eq (rebalance_find_shortages (&view), 3);
}
END_TEST

/* -------------------------------------------------------------------- plans */

static size_t
count_moves (struct rebalance_plan plan)
{
  free (plan.moves);
  return plan.count;
}

START_TEST (a_separation_keeps_the_local_copy)
{
  set_hosts ("aabb");
  for (int i = 0; i < 2; i++) {
    add_volume (i, !i)->guest = 100;
    volumes[i].is_wanted[_i] = true;
  }
  ck_assert_uint_eq (count_moves (rebalance_separate (&view)), 2);
  ck_assert (place_has_copy (&volumes[0], _i));
  /* The disks of the guest stay together. */
  ck_assert (place_has_copy (&volumes[1], volumes[0].hosts[0]) &&
             place_has_copy (&volumes[1], volumes[0].hosts[1]));
  ck_assert_uint_eq (count_moves (rebalance_separate (&view)), 0);
}
END_TEST

static bool *const obstacles[] = {
  &volumes[0].stays_in_room,        &volumes[0].is_paused,
  &volumes[0].has_direct_client,    &volumes[0].is_queued_for[2],
  &volumes[0].is_blocked[2],        &view.hosts[2].is_in_maintenance,
  &view.hosts[2].is_leaving,        &view.pools[2][0].is_read_only,
  &view.hosts[1].is_in_maintenance,
};

/* No copy goes to another host of its own room instead. */
START_TEST (a_separation_begins_only_if_it_can_succeed)
{
  set_hosts ("aabaw");
  add_volume (0, 1);
  *obstacles[_i] = true;
  ck_assert_uint_eq (count_moves (rebalance_separate (&view)), 0);
  *obstacles[_i] = false;
  ck_assert_uint_eq (count_moves (rebalance_separate (&view)), 1);
}
END_TEST

START_TEST (only_a_command_separates_while_a_room_is_unnamed)
{
  set_hosts ("aab-");
  add_volume (0, 1)->stays_in_room = _i;
  ck_assert_uint_eq (rooms_find_unnamed (&view), 1u << 3);
  ck_assert_uint_eq (count_moves (rebalance_separate (&view)), 0);
  ck_assert_uint_eq (count_moves (rebalance_plan (&view)), 1);
  set_hosts ("--w");
  ck_assert_uint_eq (rooms_find_unnamed (&view), 0);
}
END_TEST

START_TEST (a_guest_gets_the_copy_of_its_room)
{
  set_hosts ("aabb");
  add_volume (_i ? 0 : 2, _i ? 2 : 0)->is_wanted[1] = true;
  ck_assert_uint_eq (count_moves (rebalance_plan (&view)), 1);
  ck_assert (place_has_copy (volumes, 1) && place_has_copy (volumes, 2));
}
END_TEST

START_TEST (an_emptied_room_leaves_both_copies_in_the_other)
{
  set_hosts ("aab");
  add_volume (0, 2);
  ck_assert_uint_eq (count_moves (rebalance_empty (&view, 2, ALL_POOLS)), 1);
  ck_assert (rooms_has_both (&view, volumes));
}
END_TEST

/* ---------------------------------------------------------------- the queue */

/* The move takes the copy from host 0 to host 2.  Host 1 keeps its copy. */
static const struct {
  const char *rooms;
  enum queue_kind kind;
  enum rebalance_reason reason;
  enum queue_verdict verdict;
} verdicts[] = {
  { "aab", QUEUE_FOR_SEPARATION, REBALANCE_APART, QUEUE_READY },
  { "aAb", QUEUE_FOR_SEPARATION, REBALANCE_APART, QUEUE_HOST_AWAY },
  /* The timer then chooses another host. */
  { "aaB", QUEUE_FOR_SEPARATION, REBALANCE_APART, QUEUE_OBSOLETE },
  /* A room has changed since the plan. */
  { "abc", QUEUE_FOR_SEPARATION, REBALANCE_APART, QUEUE_OBSOLETE },
  { "aaa", QUEUE_FOR_SEPARATION, REBALANCE_APART, QUEUE_OBSOLETE },
  { "abb", QUEUE_FOR_REBALANCE, REBALANCE_FILL, QUEUE_OBSOLETE },
  { "abb", QUEUE_FOR_REBALANCE, REBALANCE_APART, QUEUE_OBSOLETE },
  { "abw", QUEUE_FOR_REBALANCE, REBALANCE_FILL, QUEUE_NO_PLACE },
  /* The user wants this. */
  { "abb", QUEUE_FOR_REBALANCE, REBALANCE_EMPTY, QUEUE_READY },
  { "abb", QUEUE_FOR_MOVE, REBALANCE_FILL, QUEUE_READY },
};

static enum queue_verdict
judge (struct queue_move move)
{
  move.volume = volumes;
  move.to = 2;
  queue_judge (&view, &(struct queue){ .moves = &move, .count = 1 });
  return move.verdict;
}

START_TEST (the_queue_judges_by_the_present_rooms)
{
  set_hosts (verdicts[_i].rooms);
  add_volume (0, 1);
  ck_assert_int_eq (
    judge ((struct queue_move){ .kind = verdicts[_i].kind,
                                .reason = verdicts[_i].reason }),
    verdicts[_i].verdict);
}
END_TEST

START_TEST (a_separation_gives_way_but_never_up)
{
  const struct queue_move move = { .kind = QUEUE_FOR_SEPARATION,
                                   .reason = REBALANCE_APART,
                                   .attempts = 100 };

  set_hosts ("aabb");
  add_volume (0, 1);
  ck_assert_int_eq (judge (move), QUEUE_READY);
  view.hosts[3].is_in_maintenance = true;
  ck_assert_int_eq (judge (move), QUEUE_MAINTENANCE);
  volumes[0].stays_in_room = true;
  ck_assert_int_eq (judge (move), QUEUE_OBSOLETE);
  ck_assert_uint_eq (queue_retry_s (QUEUE_FOR_SEPARATION, 1), 60);
  ck_assert_uint_eq (queue_retry_s (QUEUE_FOR_SEPARATION, 3), 240);
  ck_assert_uint_eq (queue_retry_s (QUEUE_FOR_SEPARATION, 100) / 3600, 17);
  ck_assert_uint_eq (queue_retry_s (QUEUE_FOR_REBALANCE, 3), 60);
}
END_TEST

/* --------------------------------------------------------------------- etcd */

/* VOTERS has a bit for each host with a member.  That of a host that is away is
 * lost.
 */
static struct etcd_view
make_etcd (unsigned voters)
{
  struct etcd_view etcd = { .host_count = view.host_count, .after_ms = 1 };

  for (int i = 0; i < view.host_count; i++) {
    etcd.hosts[i] = view.hosts[i];
    if ((voters >> i & 1) != 0)
      etcd.members[etcd.member_count++] = (struct etcd_member){
        .host = i, .is_silent = view.hosts[i].is_up != FACT_YES, .silent_ms = 1
      };
  }
  return etcd;
}

/* Carries out all steps, and returns the voters.  Only the removal of a lost
 * member may leave fewer than three.
 */
static unsigned
take_steps (struct etcd_view etcd)
{
  unsigned voters = 0;

  for (int steps = 0;; steps++) {
    struct etcd_step step = etcd_plan_members (&etcd);

    if (step.action == ETCD_PLAN_KEEP)
      break;
    if (steps == 10)
      ck_abort_msg ("the members keep changing");
    if (step.action == ETCD_PLAN_ADD)
      etcd.members[etcd.member_count++] = (struct etcd_member){
        .host = step.host, .is_learner = true
      };
    else if (step.action == ETCD_PLAN_PROMOTE)
      etcd.members[step.member].is_learner = false;
    else if (!etcd.members[step.member].is_silent &&
             etcd.member_count <= ETCD_VOTERS)
      ck_abort_msg ("a working member leaves before its successor votes");
    else
      etcd.members[step.member] = etcd.members[--etcd.member_count];
  }
  for (int i = 0; i < etcd.member_count; i++)
    voters |= 1u << etcd.members[i].host;
  return voters;
}

/* The lowest bit is the first host. */
static const struct {
  const char *rooms;
  unsigned before, after;
  int deciding; /* afterwards */
} elections[] = {
  { "aabbw", 0b00111, 0b10101, NO_HOST },
  { "aaabw", 0b00111, 0b11001, NO_HOST },
  { "aabbw", 0b10111, 0b10101, NO_HOST },
  { "aabb", 0b0111, 0b0111, 0 },
  { "----", 0b0111, 0b0111, NO_HOST },
  /* The successor of a lost member is in its room, if that is possible. */
  { "aaBbw", 0b10101, 0b11001, NO_HOST },
  { "aaBBw", 0b10101, 0b10011, 0 },
  { "aabbW", 0b10101, 0b00111, 0 },
};

START_TEST (the_votes_move_to_different_rooms)
{
  set_hosts (elections[_i].rooms);
  unsigned voters = take_steps (make_etcd (elections[_i].before));

  ck_assert_uint_eq (voters, elections[_i].after);
  ck_assert_int_eq (rooms_find_deciding (&view, voters),
                    elections[_i].deciding);
}
END_TEST

START_TEST (a_working_member_stays_while_etcd_is_at_risk)
{
  set_hosts ("aabbw");
  struct etcd_view etcd = make_etcd (0b00111);

  if (_i == 0)
    etcd.members[2].is_silent = true;
  else
    etcd.hosts[2].is_in_maintenance = true;
  ck_assert_int_eq (etcd_plan_members (&etcd).action, ETCD_PLAN_KEEP);
}
END_TEST

/* All rooms of five hosts, with each choice of three or four voters. */
START_TEST (three_rooms_always_get_one_vote_each)
{
  enum { HOSTS = 5, STATES = 1024 };
  char rooms[HOSTS + 1] = "";

  for (int state = 0; state < STATES; state++) {
    int count = 0;

    for (int i = 0; i < HOSTS; i++) {
      rooms[i] = "abw-"[state >> 2 * i & 3];
      count += rooms[i] == '-' || memchr (rooms, rooms[i], (size_t) i) == NULL;
    }
    set_hosts (rooms);
    for (unsigned before = 0; before < 1u << HOSTS; before++) {
      if ((unsigned) __builtin_popcount (before) - ETCD_VOTERS > 1)
        continue;
      unsigned voters = take_steps (make_etcd (before));

      if (__builtin_popcount (voters) != ETCD_VOTERS ||
          (rooms_find_deciding (&view, voters) == NO_HOST) != (count >= 3))
        ck_abort_msg ("%s: the voters %x become %x", rooms, before, voters);
    }
  }
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("rooms");
  TCase *cases = tcase_create ("rooms");

  tcase_add_loop_test (cases, a_new_copy_prefers_another_room, 0,
                       COUNT (choices));
  tcase_add_test (cases, a_full_room_gets_no_new_volume);
  tcase_add_test (cases, a_witness_has_no_space_for_rebuilds);
  tcase_add_loop_test (cases, a_separation_keeps_the_local_copy, 0, 2);
  tcase_add_loop_test (cases, a_separation_begins_only_if_it_can_succeed, 0,
                       COUNT (obstacles));
  tcase_add_loop_test (cases, only_a_command_separates_while_a_room_is_unnamed,
                       0, 2);
  tcase_add_loop_test (cases, a_guest_gets_the_copy_of_its_room, 0, 2);
  tcase_add_test (cases, an_emptied_room_leaves_both_copies_in_the_other);
  tcase_add_loop_test (cases, the_queue_judges_by_the_present_rooms, 0,
                       COUNT (verdicts));
  tcase_add_test (cases, a_separation_gives_way_but_never_up);
  tcase_add_loop_test (cases, the_votes_move_to_different_rooms, 0,
                       COUNT (elections));
  tcase_add_loop_test (cases, a_working_member_stays_while_etcd_is_at_risk, 0,
                       2);
  tcase_add_test (cases, three_rooms_always_get_one_vote_each);
  suite_add_tcase (suite, cases);

  return run_suite (suite);
}
