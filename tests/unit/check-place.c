/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-place.c: tests the decisions of duetctl/decide/place.c.
 * tests/cluster-sim runs the steps of moves and rebuilds.
 */
#include <string.h>

#include "check-suite.h"
#include "duetctl/decide/place.h"
#include "splitmix.h"

enum { VOLUMES = 3 };

static uint64_t random_state;

#define pick(count) ((int) (splitmix_next (&random_state) % (uint64_t) (count)))

/* Each host is up, and has a pool of 1000 bytes. */
static struct place_view
make_view (int hosts, uint64_t free_bytes, struct place_volume *volumes,
           size_t count)
{
  struct place_view view = { .host_count = hosts,
                             .volumes = volumes,
                             .count = count };

  for (int i = 0; i < hosts; i++) {
    view.hosts[i].is_up = FACT_YES;
    view.pools[i][0].free_bytes = free_bytes;
    view.pools[i][0].total_bytes = 1000;
  }
  return view;
}

/* Empties a random host of a cluster whose pools have random sizes. */
static bool
empty_host (struct place_volume *volumes, size_t count, int hosts, int room)
{
  struct place_view view = make_view (hosts, 0, volumes, count);
  uint64_t added[HOSTS_MAX] = { 0 }, total = (uint64_t) room * 2;

  view.hosts[0].is_leaving = true;
  for (int i = 0; i < hosts; i++)
    view.pools[i][0] = (struct place_pool){
      .free_bytes = (uint64_t) (room / 2 + pick (room)),
      .total_bytes = i != 3 ? total : 0,
    };
  for (size_t i = 0; i < count; i++) {
    volumes[i] = (struct place_volume){ .guest = (unsigned) pick (count),
                                        .hosts = { 0, 1 + pick (hosts - 1) },
                                        .target = NO_HOST,
                                        .bytes = { 1 + (uint64_t) pick (100) },
                                        .is_in_sync = true };
  }
  if (place_empty (&view, 0) != NULL)
    return false;
  for (size_t i = 0; i < count; i++) {
    int to = volumes[i].target;

    ck_assert_msg (to > 0 && to != 3 && to != volumes[i].hosts[1],
                   "a wrong host");
    added[to] += volumes[i].bytes[0];
    ck_assert_msg (added[to] + total / 10 <= view.pools[to][0].free_bytes,
                   "a host is filled");
  }
  return true;
}

START_TEST (no_copy_takes_the_reserve_of_a_host)
{
  enum { CLUSTERS = 300 };
  struct place_volume volumes[12];
  int emptied = 0;

  for (int i = 0; i < CLUSTERS; i++)
    emptied += empty_host (volumes, 12, 3 + pick (HOSTS_MAX - 2), 400);
  ck_assert (emptied > 0 && emptied < CLUSTERS);
}
END_TEST

START_TEST (a_thousand_volumes_are_planned)
{
  static struct place_volume volumes[1000];

  ck_assert (empty_host (volumes, 1000, HOSTS_MAX, 100000));
}
END_TEST

START_TEST (a_copy_is_lost_after_its_time)
{
  struct place_volume volumes[VOLUMES];
  struct place_view view = make_view (3, 800, volumes, VOLUMES);

  for (int i = 0; i < VOLUMES; i++)
    volumes[i] = (struct place_volume){ .hosts = { 0, 1 },
                                        .target = NO_HOST,
                                        .alone_ms = 10 };
  ck_assert (place_is_lost (volumes, 0, 10));
  ck_assert (!place_is_lost (volumes, 0, 11));
  ck_assert (!place_is_lost (volumes, 0, 0));
  ck_assert (!place_is_lost (volumes, 1, 10));
  /* Its host has the only current copy. */
  ck_assert_ptr_eq (place_empty (&view, 0), &volumes[0]);
  volumes[0].is_paused = true;
  ck_assert (!place_is_lost (volumes, 0, 10));
}
END_TEST

START_TEST (a_spare_gives_its_room_only_to_a_rebuild)
{
  struct place_volume volume = { .hosts = { 0, 1 },
                                 .target = NO_HOST,
                                 .bytes = { 600 },
                                 .spare_bytes = { [2] = 600 } };
  struct place_view view = make_view (4, 400, &volume, 1);

  ck_assert_int_eq (place_choose (&view, &volume, volume.hosts[1]), 2);
  ck_assert (place_needs_eviction (&view, &volume, 2));
  view.pools[3][0].free_bytes = 800;
  ck_assert_int_eq (place_choose (&view, &volume, volume.hosts[1]), 3);
  ck_assert (!place_needs_eviction (&view, &volume, 3));
  view.pools[3][0].is_read_only = true;
  ck_assert_int_eq (place_check (&view, &volume, 3), PLACE_READ_ONLY);
  volume.source = NO_HOST;
  ck_assert_int_eq (place_choose (&view, &volume, volume.hosts[1]), NO_HOST);
}
END_TEST

static const uint64_t new_sizes[] = { 200, 100000 };

/* The first size fits only if the copies are spread.  The second never does. */
START_TEST (empty_volumes_are_spread)
{
  struct place_volume volumes[6];
  struct place_view view = make_view (3, 990, volumes, 0);
  int copies[3] = { 0 };

  view.pools[2][0].free_bytes = 970;
  for (; view.count < 6; view.count++) {
    struct place_volume *volume = &volumes[view.count];

    *volume = (struct place_volume){ .hosts = { NO_HOST, NO_HOST },
                                     .target = NO_HOST,
                                     .full_bytes = new_sizes[_i],
                                     .size_bytes = new_sizes[_i],
                                     .is_wanted = { _i == 0 } };
    for (int i = 0; i < 2; i++) {
      volume->hosts[i] = place_choose (&view, volume, NO_HOST);
      ck_assert_int_ne (volume->hosts[i], NO_HOST);
      copies[volume->hosts[i]]++;
    }
  }
  ck_assert (copies[0] == 4 && copies[1] == 4 && copies[2] == 4);
}
END_TEST

START_TEST (etcd_must_confirm_the_members)
{
  struct place_volume volume = { .is_in_sync = true };

  ck_assert (
    place_may_commit (&(struct place_generation){ 7, 7, 1, false }, 0));
  ck_assert (
    !place_may_commit (&(struct place_generation){ 7, 7, 1, true }, 0));
  ck_assert (
    !place_may_commit (&(struct place_generation){ 7, 7, 2, false }, 0));
  ck_assert (
    !place_may_commit (&(struct place_generation){ 6, 7, 1, false }, 0));
  ck_assert (
    !place_may_commit (&(struct place_generation){ 7, 7, 1, false }, 6));
  ck_assert (place_has_two_copies (&volume, 2));
  ck_assert (!place_has_two_copies (&volume, 1));
}
END_TEST

START_TEST (a_copy_that_has_left_its_host_is_set_aside)
{
  struct place_local local = { .is_host = true,
                               .serial = 9,
                               .since = 9,
                               .has_conf = true,
                               .is_node = true,
                               .conf_serial = 4 };

  ck_assert_uint_eq (place_steps (&local),
                     PLACE_STOP | PLACE_SET_ASIDE | PLACE_CONFIGURE);
  local.since = 4;
  ck_assert_uint_eq (place_steps (&local), PLACE_STOP | PLACE_CONFIGURE);
}
END_TEST

START_TEST (the_files_of_a_returned_disk_are_set_aside)
{
  struct place_local local = { .serial = 9,
                               .has_conf = true,
                               .conf_serial = 9 };

  ck_assert_uint_eq (place_steps (&local), 0);
  local.has_stray_files = true;
  ck_assert_uint_eq (place_steps (&local), PLACE_SET_ASIDE);
  local.owns_next = true;
  ck_assert_uint_eq (place_steps (&local), PLACE_CANCEL);
}
END_TEST

START_TEST (only_the_user_gives_up_a_copy)
{
  ck_assert_int_eq (place_after_removal (2, 0, true), PLACE_UNTOUCHED);
  ck_assert_int_eq (place_after_removal (2, 1, false), PLACE_MUST_MOVE);
  ck_assert_int_eq (place_after_removal (2, 2, false), PLACE_MUST_MOVE);
  ck_assert_int_eq (place_after_removal (2, 1, true), PLACE_LOSES_COPY);
  ck_assert_int_eq (place_after_removal (2, 2, true), PLACE_FORGOTTEN);
  ck_assert_int_eq (place_after_removal (1, 1, true), PLACE_FORGOTTEN);
  ck_assert (place_needs_promotion (false, true));
  ck_assert (!place_needs_promotion (false, false));
  ck_assert (!place_needs_promotion (true, true));
}
END_TEST

/* Both copies are in another pool than the pool 0. */
static struct place_volume
make_leaving_volume (void)
{
  return (struct place_volume){ .hosts = { 0, 1 },
                                .target = NO_HOST,
                                .source = NO_HOST,
                                .bytes = { 300, 300 },
                                .is_in_other_pool = { true, true },
                                .changes_pool = true,
                                .is_in_sync = true,
                                .has_two_members = true };
}

START_TEST (a_copy_changes_its_pool_on_its_host_if_it_fits)
{
  struct place_volume volume = make_leaving_volume ();
  struct place_view view = make_view (3, 900, &volume, 1);

  view.pools[0][0].free_bytes = 401;
  ck_assert_int_eq (place_choose_move (&view, &volume, 0), 0);
  ck_assert_int_eq (place_check_move (&view, &volume, 0, 1), PLACE_HAS_COPY);
  view.pools[0][0].free_bytes = 400;
  ck_assert_int_eq (place_check_move (&view, &volume, 0, 0), PLACE_FULL);
  ck_assert_int_eq (place_choose_move (&view, &volume, 0), 2);
  view.pools[2][0].total_bytes = 0;
  ck_assert_int_eq (place_choose_move (&view, &volume, 0), NO_HOST);
}
END_TEST

START_TEST (no_other_move_stays_on_its_host)
{
  struct place_volume volume = make_leaving_volume ();
  struct place_view view = make_view (3, 900, &volume, 1);
  bool *const facts[] = { &volume.changes_pool, &volume.has_two_members,
                          &volume.is_in_other_pool[0], &volume.is_blocked[0],
                          &view.hosts[0].is_leaving };

  *facts[_i] = !*facts[_i];
  ck_assert_int_eq (place_choose_move (&view, &volume, 0), 2);
}
END_TEST

START_TEST (a_move_to_a_pool_reserves_the_whole_copy)
{
  struct place_volume volumes[] = {
    make_leaving_volume (),
    { .hosts = { 1, 2 }, .target = NO_HOST, .bytes = { 0, 300, 300 } },
  };
  struct place_view view = make_view (3, 600, volumes, 2);

  ck_assert_int_eq (place_check (&view, &volumes[1], 0), PLACE_OK);
  volumes[0].target = 0;
  ck_assert_int_eq (place_check (&view, &volumes[1], 0), PLACE_FULL);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("place");
  TCase *plans = tcase_create ("plans");

  tcase_add_test (plans, no_copy_takes_the_reserve_of_a_host);
  tcase_add_test (plans, a_thousand_volumes_are_planned);
  tcase_add_test (plans, a_copy_is_lost_after_its_time);
  tcase_add_test (plans, a_spare_gives_its_room_only_to_a_rebuild);
  tcase_add_loop_test (plans, empty_volumes_are_spread, 0, 2);
  tcase_add_test (plans, etcd_must_confirm_the_members);
  tcase_add_test (plans, a_copy_that_has_left_its_host_is_set_aside);
  tcase_add_test (plans, the_files_of_a_returned_disk_are_set_aside);
  tcase_add_test (plans, only_the_user_gives_up_a_copy);
  tcase_add_test (plans, a_copy_changes_its_pool_on_its_host_if_it_fits);
  tcase_add_loop_test (plans, no_other_move_stays_on_its_host, 0, 5);
  tcase_add_test (plans, a_move_to_a_pool_reserves_the_whole_copy);
  suite_add_tcase (suite, plans);

  return run_suite (suite);
}
