/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-place-new.c: the hosts that duetctl/decide/place.c chooses for new
 * volumes, one at a time or for a return from a mirror.
 */
#include "check-suite.h"
#include "duetctl/decide/ledger.h"

enum { HOSTS = 3, TOTAL = 1000 };

static struct place_view
make_view (const uint64_t free_bytes[HOSTS], struct place_volume *volumes,
           size_t count)
{
  struct place_view view = { .host_count = HOSTS,
                             .volumes = volumes,
                             .count = count };

  for (int i = 0; i < HOSTS; i++) {
    view.hosts[i].is_up = FACT_YES;
    view.pools[i][0].free_bytes = free_bytes[i];
    view.pools[i][0].total_bytes = TOTAL;
  }
  return view;
}

static struct place_volume
make_volume (unsigned guest, uint64_t incoming_bytes)
{
  return (struct place_volume){ .guest = guest,
                                .incoming_bytes = incoming_bytes,
                                .hosts = { NO_HOST, NO_HOST },
                                .target = NO_HOST,
                                .source = NO_HOST };
}

/* Host 0 creates the volume. */
static const struct {
  uint64_t free_bytes[HOSTS], size;
  int first, second;
} creations[] = {
  { { 300, 800, 900 }, 200, 0, 2 },
  { { 150, 800, 900 }, 200, 2, 1 },
  { { 150, 180, 900 }, 200, 2, 0 },
  /* If no host has room for the whole size, the reserve decides. */
  { { 300, 800, 900 }, 5000, 0, 2 },
  { { 50, 800, 900 }, 5000, 2, 1 },
  { { 50, 0, 900 }, 5000, 2, 0 },
};

START_TEST (a_new_volume_gets_room_to_grow)
{
  struct place_view view = make_view (creations[_i].free_bytes, NULL, 0);
  struct place_volume volume = make_volume (0, 0);

  view.volumes = &volume;
  volume.is_wanted[0] = true;
  volume.full_bytes = creations[_i].size;
  volume.hosts[0] = place_choose (&view, &volume, NO_HOST);
  ck_assert_int_eq (volume.hosts[0], creations[_i].first);
  ck_assert_int_eq (place_choose (&view, &volume, NO_HOST),
                    creations[_i].second);
}
END_TEST

enum { VOLUMES = 4 };

static const struct {
  uint64_t bytes[VOLUMES];
  bool fits, stays_together; /* the first two are the disks of one guest */
} returns[] = {
  { { 100, 100, 100, 100 }, true, true },
  { { 350, 350, 350, 0 }, true, false },
  { { 50, 100, 700, 250 }, true, true },
  { { 480, 480, 480, 0 }, true, false },
  { { 420, 420, 400, 200 }, false, false },
  { { 600, 600, 0, 0 }, false, false },
  { { 1001, 0, 0, 0 }, false, false },
};

START_TEST (returned_volumes_share_the_hosts)
{
  struct place_volume volumes[VOLUMES];
  struct place_view view = make_view ((uint64_t[]){ TOTAL, TOTAL, TOTAL },
                                      volumes, VOLUMES);
  uint64_t used[HOSTS] = { 0 };

  for (int i = 0; i < VOLUMES; i++)
    volumes[i] = make_volume (i < 2, returns[_i].bytes[i]);
  ck_assert_int_eq (place_new_volumes (&view, 0) == NULL, returns[_i].fits);
  if (!returns[_i].fits)
    return;
  for (int i = 0; i < VOLUMES; i++) {
    ck_assert_int_ne (volumes[i].hosts[0], volumes[i].hosts[1]);
    used[volumes[i].hosts[0]] += returns[_i].bytes[i];
    used[volumes[i].hosts[1]] += returns[_i].bytes[i];
  }
  for (int i = 0; i < HOSTS; i++)
    ck_assert_uint_le (used[i], TOTAL);
  ck_assert_int_eq (place_has_copy (&volumes[0], volumes[1].hosts[0]) &&
                      place_has_copy (&volumes[0], volumes[1].hosts[1]),
                    returns[_i].stays_together);
}
END_TEST

START_TEST (a_surviving_volume_keeps_its_room)
{
  struct place_volume volumes[] = { make_volume (0, 600),
                                    make_volume (0, 500) };
  struct place_view view = make_view ((uint64_t[]){ TOTAL, TOTAL, TOTAL },
                                      volumes, 2);

  volumes[0].hosts[0] = 0;
  volumes[0].hosts[1] = 1;
  ck_assert_ptr_eq (place_new_volumes (&view, 1), &volumes[1]);
}
END_TEST

/* Host 2 has the most room, but only it could take the large volume. */
START_TEST (room_for_a_rebuild_is_kept)
{
  struct place_volume volumes[] = { make_volume (0, 0), make_volume (0, 0) };
  struct place_view view = make_view ((uint64_t[]){ 400, 400, 750 }, volumes,
                                      2);

  view.host_count = 5;
  view.hosts[3] = view.hosts[4] = view.hosts[0];
  view.pools[3][0] = view.pools[4][0] = view.pools[0][0];
  volumes[0].hosts[0] = 0;
  volumes[0].hosts[1] = 1;
  volumes[0].bytes[0] = volumes[0].bytes[1] = 600;
  volumes[1].incoming_bytes = 100;
  ck_assert_ptr_null (place_new_volumes (&view, 1));
  ck_assert (!place_has_copy (&volumes[1], 2));
}
END_TEST

START_TEST (copies_and_queued_moves_count)
{
  struct place_volume volumes[] = { make_volume (0, 0), make_volume (0, 0) };
  struct place_view view = make_view ((uint64_t[]){ 900, 900, 890 }, volumes,
                                      1);

  volumes[0].hosts[0] = 0;
  volumes[0].hosts[1] = 1;
  volumes[0].is_in_sync = true;
  ck_assert_int_eq (place_choose (&view, &volumes[1], NO_HOST), 2);
  volumes[0].is_queued_for[2] = true;
  ck_assert_int_eq (place_choose (&view, &volumes[1], NO_HOST), 0);
  view.pools[0][0].is_draining = volumes[1].is_wanted[0] = true;
  ck_assert_int_eq (place_choose (&view, &volumes[1], NO_HOST), 1);
  /* None of that causes a refusal. */
  ck_assert_int_eq (place_check (&view, &volumes[1], 0), PLACE_OK);
}
END_TEST

/* A volume of 100 bytes is on the hosts 0 and 1.  The reserve is 100 too. */
START_TEST (the_margin_is_what_a_rebuild_leaves)
{
  struct place_volume volume = make_volume (0, 0);
  struct place_view view = make_view ((uint64_t[]){ 900, 900, 250 }, &volume,
                                      1);
  struct ledger ledger;

  volume.hosts[0] = 0;
  volume.hosts[1] = 1;
  volume.bytes[0] = volume.bytes[1] = 100;
  ledger_open (&ledger, &view, 0, NULL);
  ck_assert_int_eq (ledger_margin (&ledger, 0), 50);
  ck_assert_int_eq (ledger_margin (&ledger, 2), INT64_MAX);
  ck_assert_int_eq (place_check (&view, &volume, 2), PLACE_OK);
  view.pools[2][0].free_bytes = 170;
  ledger_open (&ledger, &view, 0, NULL);
  ck_assert_int_eq (ledger_margin (&ledger, 1), -30);
  ck_assert_int_eq (place_check (&view, &volume, 2), PLACE_FULL);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("place-new");
  TCase *choices = tcase_create ("choices");

  tcase_add_loop_test (choices, a_new_volume_gets_room_to_grow, 0,
                       sizeof creations / sizeof creations[0]);
  tcase_add_loop_test (choices, returned_volumes_share_the_hosts, 0,
                       sizeof returns / sizeof returns[0]);
  tcase_add_test (choices, a_surviving_volume_keeps_its_room);
  tcase_add_test (choices, room_for_a_rebuild_is_kept);
  tcase_add_test (choices, copies_and_queued_moves_count);
  tcase_add_test (choices, the_margin_is_what_a_rebuild_leaves);
  suite_add_tcase (suite, choices);

  return run_suite (suite);
}
