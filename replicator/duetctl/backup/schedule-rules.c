/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule-rules.c: the decisions of the schedules.  These functions read no
 * clock and ask no node.
 */
#include "base/temporary-snapshots.h"
#include "schedule.h"
#include "wire.h"

enum {
  /* This many snapshots of a volume are left to users, moves and mirrors. */
  FREE_SLOTS = 32,
  SNAPSHOT_GRACE_S = 10 * 60,
  /* A backup can take hours, and waits for those of other volumes. */
  BACKUP_GRACE_S = 12 * 3600,
};

const char *
schedule_prefix (enum schedule_kind kind)
{
  return kind == SCHEDULE_SNAPSHOTS ? SCHEDULED_SNAPSHOT : SCHEDULED_BACKUP;
}

/* A snapshot that only the peer has is on its way, and has no place in the
 * order yet.
 */
uint64_t
schedule_time_of (enum schedule_kind kind, const struct snapshot_item *snapshot)
{
  size_t length = strlen (schedule_prefix (kind));

  if (!snapshot->is_here ||
      strncmp (snapshot->name, schedule_prefix (kind), length) != 0)
    return 0;
  uint64_t time = format_read_utc (snapshot->name + length);

  return strcmp (snapshot->name + length, UTC_OF (time)) == 0 ? time : 0;
}

uint64_t
schedule_local_s (uint64_t time)
{
  struct tm local = {};

  localtime_r (&(time_t){ (time_t) time }, &local);
  return time + (uint64_t) local.tm_gmtoff;
}

/* Returns the time of the last success, or 0. */
static uint64_t
last_s (enum schedule_kind kind, struct snapshot_items snapshots)
{
  const char *state = kind == SCHEDULE_SNAPSHOTS ? "kept" : "released";
  uint64_t time = 0;

  vector_foreach (one, snapshots)
    if (strcmp (one->state, state) == 0 && schedule_time_of (kind, one) != 0)
      time = schedule_time_of (kind, one);
  return time;
}

/* The clock may have been set back, so an earlier period is due too. */
bool
schedule_is_due (enum schedule_kind kind, const struct retain_rules *rules,
                 struct snapshot_items snapshots, uint64_t now_s)
{
  return retain_next_s (rules, schedule_local_s (last_s (kind, snapshots))) !=
    retain_next_s (rules, schedule_local_s (now_s));
}

bool
schedule_is_late (enum schedule_kind kind, const struct retain_rules *rules,
                  struct snapshot_items snapshots, uint64_t since_s,
                  uint64_t now_s)
{
  uint64_t grace_s = kind == SCHEDULE_SNAPSHOTS ? SNAPSHOT_GRACE_S
                                                : BACKUP_GRACE_S;
  uint64_t due_s = retain_next_s (rules,
                                  schedule_local_s (last_s (kind, snapshots)));

  return since_s + grace_s < now_s &&
    due_s + grace_s < schedule_local_s (now_s);
}

/* Only the counts decide, because a volume has no run time that follows it from
 * host to host.  A wrong date pushes out one state of each rule.
 */
struct numbers
schedule_choose_expired (const struct retain_rules *rules, struct numbers times)
{
  CLEANUP_FREE struct retain_state *states = calloc (times.count + 1,
                                                     sizeof *states);
  struct numbers expired = {};

  if (states == NULL)
    abort ();
  for (size_t i = 0; i < times.count; i++)
    states[i].time = schedule_local_s (times.at[i]);
  retain_choose (rules, states, times.count, UINT64_MAX);
  for (size_t i = 0; i < times.count; i++)
    if (!states[i].stays)
      vector_add (&expired, i);
  return expired;
}

bool
schedule_has_slot (struct snapshot_items snapshots)
{
  return snapshots.count + FREE_SLOTS < WIRE_SNAPSHOTS_MAX;
}

struct strings
schedule_expired_snapshots (const struct retain_rules *rules,
                            struct snapshot_items snapshots)
{
  CLEANUP_VECTOR struct strings own = {};
  AUTO (numbers, times) = {};
  struct strings ids = {};

  vector_foreach (one, snapshots)
    if (schedule_time_of (SCHEDULE_SNAPSHOTS, one) != 0) {
      vector_add (&own, one->id);
      vector_add (&times, schedule_time_of (SCHEDULE_SNAPSHOTS, one));
    }
  AUTO (numbers, expired) = schedule_choose_expired (rules, times);
  struct snapshot_items left = { .count = snapshots.count - expired.count };

  /* If users need the slots, the oldest go too.  The next one needs a slot. */
  for (size_t i = 0; i + 1 < own.count; i++) {
    bool is_expired = lists_has_number (expired, i);

    if (!is_expired && schedule_has_slot (left))
      continue;
    left.count -= !is_expired;
    lists_add_text (&ids, "%s", own.at[i]);
  }
  return ids;
}

struct schedule_dues
schedule_group (struct schedule_dues dues, size_t i)
{
  struct schedule_dues group = {};

  for (size_t j = 0; j < dues.count && dues.at[i].is_ours; j++) {
    bool is_member = j == i ||
      (dues.at[i].guest != 0 && dues.at[j].guest == dues.at[i].guest);

    if (is_member && j < i)
      break;
    if (is_member)
      vector_add (&group, dues.at[j]);
  }
  return group;
}
