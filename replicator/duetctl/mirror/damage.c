/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * damage.c: the damaged states.  Each has a file of the kind DISK_DAMAGED.  It
 * lists the ranges that cannot be read.  If the place of the damage is unknown,
 * as after a wrong checksum, the file has the value true.
 */
#include "catalog.h"
#include "duetctl/backup/snapshot.h"
#include "source.h"

enum {
  STORED_RANGES = 1000, /* in one file */
  SHOWN_RANGES = 4,     /* in a warning */
};

static void
add_ranges (struct piece_set *set, const json_t *ranges)
{
  list_foreach (range, ranges) {
    uint64_t offset = list_number_at (range, 0);

    piece_set_add_range (set, offset / PIECE,
                         (offset + list_number_at (range, 1) + PIECE - 1) /
                           PIECE);
  }
}

static json_t *
ranges_of (const struct piece_set *set)
{
  json_t *ranges = json_array ();

  for (uint64_t first, end = 0; json_array_size (ranges) < STORED_RANGES &&
       (first = piece_set_next (set, end)) != NO_PIECE;) {
    end = piece_set_next_gap (set, first, NO_PIECE);
    json_array_append_new (ranges,
                           json_pack ("[o, o]", number_json (first * PIECE),
                                      number_json ((end - first) * PIECE)));
  }
  return ranges;
}

json_t *
damage_ranges (const struct mirror *mirror, const struct entry *entry,
               uint64_t time, const json_t *snapshot)
{
  json_auto_t *stored = disk_read (mirror, entry, time, DISK_DAMAGED);
  struct piece_set set = { 0 };

  add_ranges (&set, stored);
  add_ranges (&set, listed_snapshot (snapshot).damaged);
  json_t *ranges = ranges_of (&set);

  piece_set_clear (&set);
  return ranges;
}

static bool
store (const struct mirror *mirror, const struct entry *entry, uint64_t time,
       const json_t *ranges)
{
  json_auto_t *stored = disk_read (mirror, entry, time, DISK_DAMAGED);
  const json_t *content = json_array_size (ranges) > 0 ? ranges : json_true ();

  return !json_equal (stored, content) &&
    disk_write (mirror, entry, time, DISK_DAMAGED, content);
}

bool
damage_mark (const struct mirror *mirror, const struct entry *entry,
             uint64_t time, const struct piece_set *unreadable)
{
  json_auto_t *ranges = ranges_of (unreadable);

  return store (mirror, entry, time, ranges);
}

bool
damage_adopt (const struct mirror *mirror, const struct entry *entry,
              const json_t *snapshots)
{
  bool has_changed = false;

  list_foreach (one, snapshots) {
    uint64_t time = mirror_time_of (listed_snapshot (one).name);

    if (!list_has_number (entry->states, time) ||
        (strcmp (listed_snapshot (one).state, "kept") == 0 &&
         json_array_size (listed_snapshot (one).damaged) == 0))
      continue;
    json_auto_t *ranges = damage_ranges (mirror, entry, time, one);

    has_changed |= store (mirror, entry, time, ranges);
  }
  return has_changed;
}

const char *
damage_text (const json_t *ranges, size_t most)
{
  CLEANUP_FREE char *text = snapshot_ranges_text (ranges, most);
  static char *last;

  free (last);
  last = json_array_size (ranges) > 0
    ? format_text (": %s cannot be read", text)
    : format_text ("%s", "");
  return last;
}

json_t *
damage_warning (const struct mirror *mirror, const struct entry *entry)
{
  struct piece_set set = { 0 };
  uint64_t first = 0, last = 0, count = 0;

  list_foreach (state, entry->states) {
    uint64_t time = (uint64_t) json_integer_value (state);

    if (!disk_has (mirror, entry, time, DISK_DAMAGED))
      continue;
    json_auto_t *stored = disk_read (mirror, entry, time, DISK_DAMAGED);

    add_ranges (&set, stored);
    first = count++ == 0 ? time : first;
    last = time;
  }
  json_auto_t *ranges = ranges_of (&set);

  piece_set_clear (&set);
  if (count == 0)
    return NULL;
  return json_sprintf (
    "%s damaged%s.  Check the disks of the mirror, and see there: duetctl "
    "mirror states %s",
    count == 1 ? files_text ("the state %s is", mirror_time_text (first))
               : files_text ("%" PRIu64 " states from %s to %s are", count,
                             mirror_time_text (first), mirror_time_text (last)),
    damage_text (ranges, SHOWN_RANGES), mirror->name);
}
