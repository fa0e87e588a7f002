/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-schedule.c: what the schedules make, keep and report.
 */
#include "check-suite.h"
#include "duetctl/backup/archive.h"
#include "duetctl/backup/schedule.h"
#include "splitmix.h"
#include "wire.h"

/* A week begins at START_S. */
enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, START_S = 21000 * DAY_S };

static void
add (struct snapshot_items *items, const char *name, const char *state)
{
  vector_add (items,
              (struct snapshot_item){ .name = lists_copy_text (name),
                                      .id = lists_copy_text (name),
                                      .state = lists_copy_text (state),
                                      .is_here = true });
}

/* One run of the timer. */
static void
run (struct snapshot_items *items, const char *text, uint64_t now_s)
{
  struct retain_rules rules = schedules_parse (text);

  if (schedule_has_slot (*items) &&
      schedule_is_due (SCHEDULE_SNAPSHOTS, &rules, *items, now_s))
    add (items, SCHEDULE_NAME (SCHEDULE_SNAPSHOTS, now_s), "kept");
  AUTO (strings, ids) = schedule_expired_snapshots (&rules, *items);

  for (size_t i = items->count; i-- > 0;)
    if (lists_has_text (ids, items->at[i].id)) {
      struct snapshot_items gone = {};

      vector_add (&gone, items->at[i]);
      vector_remove (items, i);
      snapshot_items_clear (&gone);
    }
}

static bool
has (struct snapshot_items items, uint64_t time)
{
  return vector_find (items, name, SCHEDULE_NAME (SCHEDULE_SNAPSHOTS, time)) !=
    NULL;
}

START_TEST (two_weeks)
{
  AUTO (snapshot_items, items) = {};

  add (&items, "scheduled.2020-01-01T0:0:0Z", "kept");
  add (&items, "scheduled-backup.2020-01-01T00:00:00Z", "released");
  for (uint64_t time = START_S; time < START_S + 14 * DAY_S; time += 600)
    run (&items, "hourly=6,daily=3", time);
  for (uint64_t hour = 18; hour < 24; hour++)
    ck_assert (has (items, START_S + 13 * DAY_S + hour * HOUR_S));
  for (uint64_t day = 11; day < 14; day++)
    ck_assert (has (items, START_S + day * DAY_S));
  ck_assert_uint_eq (items.count, 2 + 6 + 3);
}
END_TEST

START_TEST (a_day_begins_at_local_midnight)
{
  AUTO (snapshot_items, items) = {};

  setenv ("TZ", "WEST+8", 1);
  tzset ();
  for (uint64_t time = START_S; time < START_S + 2 * DAY_S; time += HOUR_S)
    run (&items, "daily=2", time);
  ck_assert (has (items, START_S + 8 * HOUR_S));
  ck_assert (has (items, START_S + DAY_S + 8 * HOUR_S));
  ck_assert_uint_eq (items.count, 2);
}
END_TEST

/* The year has both changes of summer time. */
START_TEST (summer_time_adds_and_skips_no_day)
{
  const struct retain_rules rules = schedules_parse ("daily=1");
  uint64_t last_s = START_S - 2 * HOUR_S, days = 0;

  setenv ("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
  tzset ();
  for (uint64_t time = last_s; time < START_S + 364 * DAY_S; time += 1200) {
    AUTO (snapshot_items, items) = {};

    add (&items, SCHEDULE_NAME (SCHEDULE_SNAPSHOTS, last_s), "kept");
    if (!schedule_is_due (SCHEDULE_SNAPSHOTS, &rules, items, time))
      continue;
    ck_assert_uint_eq (schedule_local_s (time) % DAY_S, 0);
    last_s = time;
    days++;
  }
  ck_assert_uint_eq (days, 364);
}
END_TEST

START_TEST (shorter_rules_take_effect_at_once)
{
  AUTO (snapshot_items, items) = {};

  for (uint64_t hour = 0; hour < 30; hour++)
    run (&items, "hourly=30", START_S + hour * HOUR_S);
  run (&items, "hourly=3", START_S + 29 * HOUR_S + 60);
  ck_assert_uint_eq (items.count, 3);
}
END_TEST

START_TEST (users_keep_their_slots)
{
  AUTO (snapshot_items, items) = {};
  uint64_t time = START_S;

  for (int i = 0; i < 100; i++)
    add (&items, files_text ("user-%d", i), "kept");
  for (int i = 0; i < 300; i++) {
    run (&items, "hourly=200", time += HOUR_S);
    ck_assert (has (items, time));
    ck_assert_uint_lt (items.count, WIRE_SNAPSHOTS_MAX - 32);
  }
  ck_assert (has (items, time - 122 * HOUR_S));
  ck_assert_str_eq (items.at[99].name, "user-99");
}
END_TEST

START_TEST (only_a_finished_backup_counts)
{
  const struct retain_rules rules = schedules_parse ("daily=1");
  AUTO (snapshot_items, items) = {};

#define IS_LATE(since_s, now_s) \
  schedule_is_late (SCHEDULE_BACKUPS, &rules, items, since_s, now_s)
  ck_assert (!IS_LATE (START_S, START_S + 11 * HOUR_S));
  ck_assert (IS_LATE (START_S, START_S + 13 * HOUR_S));
  add (&items, SCHEDULE_NAME (SCHEDULE_BACKUPS, START_S), "released");
  add (&items, SCHEDULE_NAME (SCHEDULE_BACKUPS, START_S + DAY_S), "kept");
  ck_assert (!IS_LATE (0, START_S + DAY_S + 11 * HOUR_S));
  ck_assert (IS_LATE (0, START_S + DAY_S + 13 * HOUR_S));
  ck_assert (!IS_LATE (START_S + 3 * DAY_S, START_S + 3 * DAY_S + HOUR_S));
  ck_assert (
    schedule_is_due (SCHEDULE_BACKUPS, &rules, items, START_S + DAY_S));
#undef IS_LATE
}
END_TEST

/* Whichever hosts serve the disks, exactly one takes each of them. */
START_TEST (one_host_takes_a_guest)
{
  enum { VOLUMES = 8, HOSTS = 3 };
  uint64_t seed = (uint64_t) _i, hosts[VOLUMES];
  struct schedule_due all[VOLUMES];
  unsigned taken[VOLUMES] = {}, groups[3] = {};

  for (unsigned i = 0; i < VOLUMES; i++) {
    all[i] = (struct schedule_due){
      .kind = i, .guest = (unsigned) (splitmix_next (&seed) % 3)
    };
    hosts[i] = splitmix_next (&seed) % HOSTS;
  }
  for (uint64_t host = 0; host < HOSTS; host++) {
    for (size_t i = 0; i < VOLUMES; i++)
      all[i].is_ours = hosts[i] == host;
    for (size_t i = 0; i < VOLUMES; i++) {
      CLEANUP_VECTOR struct schedule_dues group = schedule_group (
        (struct schedule_dues){ all, VOLUMES }, i);

      groups[all[i].guest] += group.count > 0;
      ck_assert (all[i].guest != 0 || group.count <= 1);
      vector_foreach (one, group)
        taken[one->kind]++;
    }
  }
  for (size_t i = 0; i < VOLUMES; i++)
    ck_assert_uint_eq (taken[i], 1);
  ck_assert (groups[1] <= 1 && groups[2] <= 1);
}
END_TEST

static size_t
count_broken (const struct archive *archive)
{
  size_t count = 0;

  vector_foreach (backup, archive->backups)
    count += archive_chain_start (archive, backup) == NULL;
  return count;
}

/* The clock jumps, increments fail, and the user deletes files. */
START_TEST (retention_breaks_no_chain)
{
  static const char *const texts[] = { "daily=1", "daily=14,weekly=4",
                                       "hourly=5,monthly=2" };
  const struct retain_rules rules = schedules_parse (texts[_i % 3]);
  uint64_t seed = (uint64_t) _i, time = START_S;
  struct archive archive = {};

  for (int i = 0; i < 300; i++) {
    uint64_t dice = splitmix_next (&seed) % 100;

    time += dice == 0 ? (uint64_t) -400 * DAY_S
                      : splitmix_next (&seed) % (_i % 2 ? 2 * DAY_S : HOUR_S);
    if (dice == 1 && archive.backups.count > 0)
      vector_remove (&archive.backups,
                     splitmix_next (&seed) % archive.backups.count);
    struct archive_backup next = archive_next (
      &archive, time, dice < 5 || archive_chain_is_closed (&archive, time));

    vector_add (&archive.backups, next);
    size_t broken = count_broken (&archive);
    AUTO (numbers, expired) = archive_choose_expired (&archive, &rules);

    vector_foreach (index, expired) {
      vector_remove (&archive.backups, *index);
      if (count_broken (&archive) != broken)
        ck_abort_msg ("a deletion has broken a chain");
    }
    const struct archive_backup *last = archive_last (&archive);

    ck_assert (last->number == next.number &&
               archive_chain_start (&archive, last) != NULL);
    ck_assert_uint_le (archive.backups.count - broken, 19 * 32);
  }
  archive_close (&archive);
}
END_TEST

START_TEST (weekly_backups_are_full)
{
  const struct retain_rules rules = schedules_parse ("daily=2,weekly=3");
  struct archive archive = {};

  for (uint64_t time = START_S; time < START_S + 30 * DAY_S; time += DAY_S) {
    struct archive_backup next = archive_next (
      &archive, time, archive_chain_is_closed (&archive, time));

    vector_add (&archive.backups, next);
    AUTO (numbers, expired) = archive_choose_expired (&archive, &rules);

    vector_foreach (index, expired)
      vector_remove (&archive.backups, *index);
  }
  ck_assert_uint_eq (archive.backups.count, 4);
  for (uint64_t i = 0; i < 3; i++)
    ck_assert (archive.backups.at[i].is_full &&
               archive.backups.at[i].time == START_S + (i + 2) * 7 * DAY_S);
  archive_close (&archive);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("schedule");
  TCase *tcase = tcase_create ("schedule");

  setenv ("TZ", "UTC0", 1);
  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, two_weeks);
  tcase_add_test (tcase, users_keep_their_slots);
  tcase_add_test (tcase, only_a_finished_backup_counts);
  tcase_add_loop_test (tcase, one_host_takes_a_guest, 0, 20);
  tcase_add_loop_test (tcase, retention_breaks_no_chain, 0, 12);
  tcase_add_test (tcase, weekly_backups_are_full);
  tcase_add_test (tcase, shorter_rules_take_effect_at_once);
  /* These change the time zone. */
  tcase_add_test (tcase, summer_time_adds_and_skips_no_day);
  tcase_add_test (tcase, a_day_begins_at_local_midnight);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
