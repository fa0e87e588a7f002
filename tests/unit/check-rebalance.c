/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-rebalance.c: the properties of the plans of duetctl/decide/rebalance.c,
 * for random clusters.  Small plans are compared with a search of all
 * placements.  The test prints these figures, and the time of the slowest plan.
 */
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "check-suite.h"
#include "duetctl/decide/rebalance.h"
#include "duetctl/decide/rooms.h"
#include "splitmix.h"

enum { VOLUMES_MAX = 1000, POOLS = 2, TOTAL = 1000000 };

struct scene {
  struct place_view view;
  struct place_volume volumes[VOLUMES_MAX];
};

static uint64_t random_state;

#define pick(count) ((int) (splitmix_next (&random_state) % (uint64_t) (count)))

static uint64_t
size_of (const struct place_volume *volume)
{
  return MAX (volume->bytes[volume->hosts[0]], volume->bytes[volume->hosts[1]]);
}

static void
copy_scene (struct scene *to, const struct scene *from)
{
  to->view = from->view;
  to->view.volumes = memcpy (to->volumes, from->volumes,
                             from->view.count * sizeof *from->volumes);
}

/* ----------------------------------------------------------------- clusters */

static void
begin_scene (struct scene *scene, int hosts)
{
  scene->view = (struct place_view){ .host_count = hosts,
                                     .volumes = scene->volumes };
  for (int i = 0; i < hosts; i++) {
    scene->view.hosts[i].is_up = FACT_YES;
    scene->view.pools[i][0] = (struct place_pool){ .free_bytes = TOTAL,
                                                   .total_bytes = TOTAL };
  }
}

/* Returns NULL if a host has no room. */
static struct place_volume *
add_volume (struct scene *scene, unsigned pool, int first, int second,
            uint64_t bytes)
{
  auto pools = scene->view.pools;
  struct place_volume *volume = &scene->volumes[scene->view.count];

  if (pools[first][pool].free_bytes <= bytes ||
      pools[second][pool].free_bytes <= bytes)
    return NULL;
  *volume = (struct place_volume){ .pool = pool,
                                   .hosts = { first, second },
                                   .target = NO_HOST,
                                   .source = NO_HOST,
                                   .size_bytes = 2 * bytes,
                                   .is_in_sync = true };
  volume->bytes[first] = volume->bytes[second] = bytes;
  pools[first][pool].free_bytes -= bytes;
  pools[second][pool].free_bytes -= bytes;
  scene->view.count++;
  return volume;
}

/* The hosts differ by up to four times.  Some lack the second pool, and the
 * last one may be new.  A guest may run anywhere, and its disks may be apart.
 */
static void
make_scene (struct scene *scene, int hosts, size_t count, bool is_simple)
{
  int used = hosts - pick (2), first = 0, second = 1, runs_on = NO_HOST;
  uint64_t mean = (uint64_t) (used * (10 + pick (45))) * TOTAL / 100 / count;
  unsigned guest = 0;

  begin_scene (scene, hosts);
  for (int i = 0; i < hosts; i++)
    for (int pool = 0; pool < POOLS; pool++) {
      struct place_pool *own = &scene->view.pools[i][pool];
      bool has_pool = pool == 0 || (!is_simple && pick (4) != 0);

      own->free_bytes = own->total_bytes = has_pool
        ? (uint64_t) (TOTAL / 2 + pick (3 * TOTAL / 2))
        : 0;
    }
  for (size_t tries = 0; scene->view.count < count; tries++) {
    bool is_new_guest = guest == 0 || pick (3) != 0;
    uint64_t most = pick (20) == 0 ? 8 * mean : 2 * mean;
    uint64_t bytes = (uint64_t) pick (most);

    if (is_new_guest || pick (4) == 0) {
      first = pick (used);
      second = (first + 1 + pick (used - 1)) % used;
    }
    if (is_new_guest) {
      guest++;
      runs_on = pick (4) == 0 ? NO_HOST : pick (3) != 0 ? first : pick (hosts);
    }
    struct place_volume *volume = add_volume (
      scene, pick (5) == 0, first, second, bytes / (1 + tries / count));

    if (volume == NULL)
      continue;
    volume->guest = guest;
    if (runs_on != NO_HOST)
      volume->is_wanted[runs_on] = true;
    if (is_simple)
      continue;
    if (pick (30) == 0)
      volume->is_wanted[pick (hosts)] = true;
    if (pick (30) == 0)
      volume->is_blocked[pick (hosts)] = true;
    volume->is_paused = pick (50) == 0;
    volume->has_direct_client = pick (50) == 0;
    volume->is_in_sync = pick (50) != 0;
  }
}

/* ----------------------------------------------------------------- measures */

static void
move_copy (struct scene *scene, size_t index, int from, int to)
{
  struct place_volume *volume = &scene->volumes[index];
  uint64_t bytes = size_of (volume);

  scene->view.pools[from][volume->pool].free_bytes += volume->bytes[from];
  scene->view.pools[to][volume->pool].free_bytes -= bytes;
  volume->hosts[volume->hosts[1] == from] = to;
  volume->bytes[from] = 0;
  volume->bytes[to] = bytes;
}

/* Checks each move of PLAN, which is about the view of PLANNED, and carries it
 * out in SCENE.  Frees the plan, and returns the moved bytes.
 */
static uint64_t
carry_out (struct scene *scene, const struct scene *planned,
           struct rebalance_plan plan)
{
  uint64_t moved = 0;

  for (size_t i = 0; i < plan.count; i++) {
    const struct rebalance_move *move = &plan.moves[i];
    size_t index = (size_t) (move->volume - planned->volumes);
    const struct place_volume *volume = &scene->volumes[index];
    const struct place_pool *to = &scene->view.pools[move->to][volume->pool];
    uint64_t bytes = size_of (volume);

    if (!place_has_copy (volume, move->from) ||
        place_has_copy (volume, move->to) || volume->is_blocked[move->to] ||
        to->total_bytes == 0)
      ck_abort_msg ("a move has a wrong host");
    if (volume->is_paused || volume->has_direct_client || !volume->is_in_sync)
      ck_abort_msg ("a volume moves that must stay");
    if (bytes > 0 &&
        bytes + to->total_bytes / 100 * PLACE_RESERVE_PERCENT > to->free_bytes)
      ck_abort_msg ("a move takes the reserve of a pool");
    if (move->reason != REBALANCE_EMPTY &&
        rooms_joins (&scene->view, volume, move->from, move->to))
      ck_abort_msg ("a move brings both copies into one room");
    if (move->reason != REBALANCE_EMPTY && move->reason != REBALANCE_REBUILD &&
        move->reason != REBALANCE_APART && volume->is_wanted[move->from] &&
        !volume->is_wanted[move->to])
      ck_abort_msg ("a guest loses its local copy");
    move_copy (scene, index, move->from, move->to);
    moved += bytes;
  }
  free (plan.moves);
  return moved;
}

/* Plans for SCENE, and carries the plan out.  Returns the moved bytes. */
static uint64_t
rebalance (struct scene *scene)
{
  static struct scene planned;

  copy_scene (&planned, scene);
  return carry_out (scene, &planned, rebalance_plan (&planned.view));
}

static size_t
count_moves (const struct scene *scene)
{
  static struct scene planned;

  copy_scene (&planned, scene);
  struct rebalance_plan plan = rebalance_plan (&planned.view);

  free (plan.moves);
  return plan.count;
}

struct aims {
  unsigned shortages, remote, apart;
  double spread; /* of the first pool */
};

static struct aims
measure (const struct scene *scene)
{
  struct aims aims = { .shortages = 0 };
  unsigned hosts = 0;
  double least = 1, most = 0;

  for (size_t i = 0; i < scene->view.count; i++) {
    const struct place_volume *volume = &scene->volumes[i];

    for (int host = 0; host < scene->view.host_count; host++)
      aims.remote += volume->is_wanted[host] && !place_has_copy (volume, host);
    hosts |= 1u << volume->hosts[0] | 1u << volume->hosts[1];
    if (i + 1 == scene->view.count || volume->guest == 0 ||
        volume[1].guest != volume->guest) {
      aims.apart += (unsigned) __builtin_popcount (hosts) - 2;
      hosts = 0;
    }
  }
  for (int i = 0; i < scene->view.host_count; i++) {
    const struct place_pool *pool = &scene->view.pools[i][0];
    double share = (double) pool->free_bytes / (double) pool->total_bytes;

    least = MIN (least, share);
    most = MAX (most, share);
  }
  aims.spread = most - least;
  return aims;
}

static struct aims
measure_all (const struct scene *scene)
{
  struct aims aims = measure (scene);

  aims.shortages = rebalance_find_shortages (&scene->view);
  return aims;
}

/* --------------------------------------------------------------- properties */

static struct scene scene, other;

static const struct {
  size_t volumes;
  int clusters;
} sizes[] = { { 5, 400 }, { 20, 300 }, { 100, 40 }, { VOLUMES_MAX, 6 } };

START_TEST (a_plan_is_safe_and_final)
{
  int clusters = sizes[_i].clusters * short_or_long (1, 30), changed = 0;
  clock_t slowest = 0;

  for (int seed = 0; seed < clusters; seed++) {
    random_state = number_from ("SEED", 1) + (uint64_t) seed;
    make_scene (&scene, seed % 2 ? HOSTS_MAX : 3 + pick (HOSTS_MAX - 2),
                sizes[_i].volumes, false);
    struct aims before = measure_all (&scene);
    clock_t began = clock ();

    changed += rebalance (&scene) > 0;
    slowest = MAX (slowest, clock () - began);
    struct aims after = measure_all (&scene);

    ck_assert_msg ((after.shortages & ~before.shortages) == 0,
                   "seed %d: a host can no longer be rebuilt", seed);
    ck_assert_msg (before.shortages != 0 || after.remote <= before.remote,
                   "seed %d: more disks are remote", seed);
    ck_assert_msg (count_moves (&scene) == 0, "seed %d: a second plan", seed);
  }
  ck_assert_int_gt (changed, clusters / 2);
  printf (
    "%zu volumes: the slowest of %d plans took %.1f ms of processor time\n",
    sizes[_i].volumes, clusters, (double) slowest * 1000 / CLOCKS_PER_SEC);
}
END_TEST

/* Could a copy of VOLUME go to another room? */
static bool
could_move_apart (const struct place_volume *volume)
{
  for (int i = 0; i < scene.view.host_count; i++)
    if (!rooms_are_same (scene.view.hosts, volume->hosts[0], i) &&
        place_check (&scene.view, volume, i) == PLACE_OK)
      return rebalance_can_move (&scene.view, volume);
  return false;
}

START_TEST (a_plan_keeps_the_copies_in_different_rooms)
{
  static const char *const rooms[] = { "east", "west", "north" };
  int clusters = sizes[_i].clusters * short_or_long (1, 30);

  for (int seed = 0; seed < clusters; seed++) {
    random_state = number_from ("SEED", 1) + (uint64_t) seed;
    make_scene (&scene, 3 + pick (HOSTS_MAX - 2), sizes[_i].volumes, false);
    for (int i = 0; i < scene.view.host_count; i++)
      scene.view.hosts[i].room = rooms[pick (2 + seed % 2)];
    if (pick (2)) {
      copy_scene (&other, &scene);
      carry_out (&scene, &other, rebalance_separate (&other.view));
    }
    rebalance (&scene);
    view_foreach (volume, &scene.view)
      if (rooms_has_both (&scene.view, volume) && could_move_apart (volume))
        ck_abort_msg ("seed %d: two copies stay in one room", seed);
    ck_assert_msg (count_moves (&scene) == 0, "seed %d: a second plan", seed);
  }
}
END_TEST

START_TEST (an_emptied_host_keeps_only_what_cannot_leave)
{
  int emptied = 0;

  for (random_state = 1; emptied < 100;) {
    make_scene (&scene, 3 + pick (HOSTS_MAX - 2), 30, false);
    int pool = pick (2) ? ALL_POOLS : pick (POOLS);

    copy_scene (&other, &scene);
    struct rebalance_plan plan = rebalance_empty (&other.view, 0, pool);

    for (size_t i = 0; i < plan.count; i++)
      ck_assert (
        plan.moves[i].from == 0 &&
        (pool == ALL_POOLS || plan.moves[i].volume->pool == (unsigned) pool));
    emptied += carry_out (&scene, &other, plan) > 0;
    view_foreach (volume, &scene.view)
      if (place_has_copy (volume, 0) &&
          (pool == ALL_POOLS || volume->pool == (unsigned) pool))
        ck_assert (!rebalance_can_move (&scene.view, volume) ||
                   place_choose (&scene.view, volume, 0) == NO_HOST);
  }
}
END_TEST

/* ----------------------------------------------------------------- examples */

START_TEST (a_new_host_gets_its_share)
{
  begin_scene (&scene, 4);
  for (int i = 0; i < 30; i++)
    add_volume (&scene, 0, i % 3, (i + 1) % 3, TOTAL / 40);
  /* An equal share is 15 copies, and each of the last ones gains little. */
  uint64_t copies = rebalance (&scene) / (TOTAL / 40);

  ck_assert (copies >= 12 && copies <= 15);
  ck_assert (measure (&scene).spread * 100 <=
             (double) REBALANCE_SPREAD_PERCENT + 0.01);
}
END_TEST

START_TEST (a_small_gain_moves_nothing)
{
  begin_scene (&scene, 4);
  for (int i = 0; i < 12; i++)
    add_volume (&scene, 0, i % 3, (i + 1) % 3, TOTAL / 100);
  ck_assert_uint_eq (count_moves (&scene), 0);
  /* The move of a large volume would only make another host the full one. */
  begin_scene (&scene, 3);
  add_volume (&scene, 0, 0, 1, TOTAL / 2);
  for (int i = 0; i < 10; i++)
    add_volume (&scene, 0, 0, 1, TOTAL / 100000);
  ck_assert_uint_eq (count_moves (&scene), 0);
}
END_TEST

START_TEST (the_disks_of_a_guest_follow_it_together)
{
  begin_scene (&scene, 4);
  for (int i = 0; i < 3; i++) {
    struct place_volume *disk = add_volume (&scene, 0, i == 2 ? 2 : 0, 1, 1000);

    disk->guest = 100;
    disk->is_wanted[3] = true;
  }
  ck_assert_uint_eq (rebalance (&scene), 3000);
  view_foreach (disk, &scene.view)
    ck_assert (place_has_copy (disk, 1) && place_has_copy (disk, 3));
}
END_TEST

START_TEST (other_copies_make_room_for_a_guest)
{
  begin_scene (&scene, 6);
  add_volume (&scene, 0, 0, 1, TOTAL * 3 / 10)->is_wanted[2] = true;
  add_volume (&scene, 0, 2, 3, TOTAL * 4 / 10)->is_wanted[2] = true;
  add_volume (&scene, 0, 2, 4, TOTAL * 4 / 10);
  rebalance (&scene);
  ck_assert_uint_eq (measure (&scene).remote, 0);
}
END_TEST

/* Only the hosts 0 to 2 are large enough for the first volume. */
START_TEST (a_rebuild_counts_more_than_a_local_copy)
{
  begin_scene (&scene, 5);
  for (int i = 3; i < 5; i++)
    scene.view.pools[i][0].free_bytes = scene.view.pools[i][0]
                                          .total_bytes = TOTAL * 6 / 10;
  add_volume (&scene, 0, 0, 1, TOTAL * 7 / 10);
  add_volume (&scene, 0, 2, 3, TOTAL / 4)->is_wanted[2] = true;
  ck_assert_uint_eq (rebalance_find_shortages (&scene.view), 3);
  ck_assert_uint_eq (rebalance (&scene), TOTAL / 4);
  ck_assert_uint_eq (rebalance_find_shortages (&scene.view), 0);
  ck_assert (!place_has_copy (&scene.volumes[1], 2));
}
END_TEST

/* Host 0 is full, and has only a part of the second volume. */
START_TEST (a_resync_counts_more_than_a_local_copy)
{
  begin_scene (&scene, 3);
  add_volume (&scene, 0, 0, 1, TOTAL * 4 / 10)->is_wanted[0] = true;
  struct place_volume *outdated = add_volume (&scene, 0, 0, 1, TOTAL / 2);

  outdated->is_in_sync = false;
  outdated->source = 1;
  outdated->bytes[0] = TOTAL * 4 / 10;
  scene.view.pools[0][0].total_bytes = TOTAL * 8 / 10;
  scene.view.pools[0][0].free_bytes = 0;
  struct rebalance_plan plan = rebalance_plan (&scene.view);

  ck_assert_uint_eq (plan.count, 1);
  ck_assert_int_eq (plan.moves[0].from, 0);
  ck_assert_int_eq (plan.moves[0].reason, REBALANCE_REBUILD);
  free (plan.moves);
}
END_TEST

/* -------------------------------------------------------------- the optimum */

/* Can the copies of LOST from the volume FIRST on be given to other hosts? */
static bool
can_rebuild (struct scene *one, int lost, size_t first)
{
  const struct place_volume *volume = &one->volumes[first];

  if (first == one->view.count)
    return true;
  if (!place_has_copy (volume, lost) || size_of (volume) == 0)
    return can_rebuild (one, lost, first + 1);
  for (int i = 0; i < one->view.host_count; i++) {
    struct place_pool *pool = &one->view.pools[i][0];

    if (place_has_copy (volume, i) ||
        size_of (volume) + pool->total_bytes / 100 * PLACE_RESERVE_PERCENT >
          pool->free_bytes)
      continue;
    pool->free_bytes -= size_of (volume);
    bool fits = can_rebuild (one, lost, first + 1);

    pool->free_bytes += size_of (volume);
    if (fits)
      return true;
  }
  return false;
}

static unsigned
find_true_shortages (struct scene *one)
{
  unsigned hosts = 0;

  for (int i = 0; i < one->view.host_count; i++)
    hosts |= (unsigned) !can_rebuild (one, i, 0) << i;
  return hosts;
}

struct search {
  const struct scene *start;
  struct aims reached; /* by the plan */
  uint64_t least;      /* bytes that must move to reach as much */
  bool finds_better;   /* in the aims 1 or 2 */
};

static void
judge_placement (struct search *search, struct scene *one, uint64_t moved)
{
  const struct aims *reached = &search->reached;
  struct aims aims = measure (one);

  for (int i = 0; i < one->view.host_count; i++) {
    const struct place_pool *pool = &one->view.pools[i][0];

    if ((int64_t) pool->free_bytes <
        (int64_t) MIN (pool->total_bytes / 100 * PLACE_RESERVE_PERCENT,
                       search->start->view.pools[i][0].free_bytes))
      return;
  }
  aims.shortages = find_true_shortages (one);
  if ((aims.shortages & ~reached->shortages) != 0)
    return;
  search->finds_better |= aims.shortages != reached->shortages ||
    aims.remote < reached->remote;
  if (aims.remote <= reached->remote && aims.apart <= reached->apart &&
      aims.spread <=
        MAX (reached->spread, (double) REBALANCE_SPREAD_PERCENT / 100.0))
    search->least = MIN (search->least, moved);
}

/* Tries all hosts for the volumes from FIRST on. */
static void
try_placements (struct search *search, struct scene *one, size_t first,
                uint64_t moved)
{
  if (first == one->view.count) {
    judge_placement (search, one, moved);
    return;
  }
  const struct place_volume *old = &search->start->volumes[first];
  struct place_volume *volume = &one->volumes[first];
  uint64_t bytes = size_of (old);

  for (int a = 0; a < one->view.host_count; a++)
    for (int b = a + 1; b < one->view.host_count; b++) {
      uint64_t added = (place_has_copy (old, a) ? 0 : bytes) +
        (place_has_copy (old, b) ? 0 : bytes);

      for (int i = 0; i < 2; i++) {
        one->view.pools[volume->hosts[i]][0].free_bytes += bytes;
        volume->hosts[i] = i == 0 ? a : b;
        one->view.pools[volume->hosts[i]][0].free_bytes -= bytes;
        volume->bytes[volume->hosts[i]] = bytes;
      }
      try_placements (search, one, first + 1, moved + added);
    }
}

START_TEST (small_plans_are_near_the_optimum)
{
  static struct scene start;
  int clusters = short_or_long (60, 1000), optimal = 0, improvable = 0;
  uint64_t planned = 0, needed = 0;

  for (int seed = 0; seed < clusters; seed++) {
    random_state = (uint64_t) seed;
    make_scene (&start, 4, 6, true);
    copy_scene (&scene, &start);
    copy_scene (&other, &start);
    uint64_t moved = rebalance (&scene);
    struct search search = { &start, measure (&scene), moved, false };

    search.reached.shortages = find_true_shortages (&scene);
    ck_assert_msg (
      (search.reached.shortages & ~rebalance_find_shortages (&scene.view)) == 0,
      "seed %d: a promised rebuild does not fit", seed);
    try_placements (&search, &other, 0, 0);
    planned += moved;
    needed += search.least;
    optimal += moved == search.least;
    improvable += search.finds_better;
  }
  printf ("%d small plans move %.3f times the least data; %d move the least; "
          "%d miss a possible rebuild or local copy\n",
          clusters, (double) planned / (double) needed, optimal, improvable);
  ck_assert_uint_le (planned, needed * 5 / 4);
  ck_assert_int_le (improvable, clusters / 5);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("rebalance");
  TCase *plans = tcase_create ("plans");

  setlinebuf (stdout);
  tcase_set_timeout (plans, 600);
  tcase_add_loop_test (plans, a_plan_is_safe_and_final, 0,
                       sizeof sizes / sizeof sizes[0]);
  tcase_add_loop_test (plans, a_plan_keeps_the_copies_in_different_rooms, 0,
                       sizeof sizes / sizeof sizes[0]);
  tcase_add_test (plans, an_emptied_host_keeps_only_what_cannot_leave);
  tcase_add_test (plans, a_new_host_gets_its_share);
  tcase_add_test (plans, a_small_gain_moves_nothing);
  tcase_add_test (plans, the_disks_of_a_guest_follow_it_together);
  tcase_add_test (plans, other_copies_make_room_for_a_guest);
  tcase_add_test (plans, a_rebuild_counts_more_than_a_local_copy);
  tcase_add_test (plans, a_resync_counts_more_than_a_local_copy);
  tcase_add_test (plans, small_plans_are_near_the_optimum);
  suite_add_tcase (suite, plans);

  return run_suite (suite);
}
