/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * damage.c: the damaged states.  Each has a file of the kind DISK_DAMAGED.  It
 * lists the ranges that cannot be read.  If the place of the damage is unknown,
 * as after a wrong checksum, the file has the value true.
 */
#include "catalog.h"
#include "source.h"

enum {
  STORED_RANGES = 1000, /* in one file */
  SHOWN_RANGES = 4,     /* in a warning */
};

struct damage {
  struct byte_ranges ranges;
  bool is_anywhere;
};

SCHEMA_DECLARE (damage);

#define SELF damage
SCHEMA_STRUCT (damage, EITHER, FIELD_OF (byte_ranges, ranges, NULL),
               FIELD (is_anywhere, NULL));
#undef SELF

static void
add_ranges (struct piece_set *set, struct byte_ranges ranges)
{
  vector_foreach (range, ranges)
    piece_set_add_range (set, range->offset / PIECE,
                         (range->offset + range->length + PIECE - 1) / PIECE);
}

static void
add_stored (struct piece_set *set, const struct mirror *mirror,
            const struct entry *entry, uint64_t time)
{
  AUTO (damage, stored) = {};

  disk_read (mirror, entry, time, DISK_DAMAGED, AS (damage, &stored));
  add_ranges (set, stored.ranges);
}

static struct byte_ranges
ranges_of (const struct piece_set *set)
{
  struct byte_ranges ranges = {};

  for (uint64_t first, end = 0; ranges.count < STORED_RANGES &&
       (first = piece_set_next (set, end)) != NO_PIECE;) {
    end = piece_set_next_gap (set, first, NO_PIECE);
    vector_add (&ranges,
                (struct byte_range){ first * PIECE, (end - first) * PIECE });
  }
  return ranges;
}

struct byte_ranges
damage_ranges (const struct mirror *mirror, const struct entry *entry,
               uint64_t time, const struct snapshot_item *snapshot)
{
  struct piece_set set = { 0 };

  add_stored (&set, mirror, entry, time);
  if (snapshot != NULL)
    add_ranges (&set, snapshot->damaged);
  struct byte_ranges ranges = ranges_of (&set);

  piece_set_clear (&set);
  return ranges;
}

static bool
store (const struct mirror *mirror, const struct entry *entry, uint64_t time,
       struct byte_ranges ranges)
{
  const struct damage content = { ranges, ranges.count == 0 };
  AUTO (damage, stored) = {};

  disk_read (mirror, entry, time, DISK_DAMAGED, AS (damage, &stored));
  return !schema_equal (AS (damage, &stored), AS (damage, &content)) &&
    disk_write (mirror, entry, time, DISK_DAMAGED, AS (damage, &content));
}

bool
damage_mark (const struct mirror *mirror, const struct entry *entry,
             uint64_t time, const struct piece_set *unreadable)
{
  AUTO (byte_ranges, ranges) = ranges_of (unreadable);

  return store (mirror, entry, time, ranges);
}

bool
damage_adopt (const struct mirror *mirror, const struct entry *entry,
              struct snapshot_items snapshots)
{
  bool has_changed = false;

  vector_foreach (one, snapshots) {
    uint64_t time = format_read_utc (one->name);

    if (!lists_has_number (entry->states, time) ||
        (strcmp (one->state, "kept") == 0 && one->damaged.count == 0))
      continue;
    AUTO (byte_ranges, ranges) = damage_ranges (mirror, entry, time, one);

    has_changed |= store (mirror, entry, time, ranges);
  }
  return has_changed;
}

const char *
damage_text (struct byte_ranges ranges, size_t most)
{
  CLEANUP_FREE char *text = snapshot_ranges_text (ranges, most);
  static char *last;

  free (last);
  last = ranges.count > 0 ? format_text (": %s cannot be read", text)
                          : format_text ("%s", "");
  return last;
}

char *
damage_warning (const struct mirror *mirror, const struct entry *entry)
{
  struct piece_set set = { 0 };
  uint64_t first = 0, last = 0, count = 0;

  vector_foreach (state, entry->states) {
    uint64_t time = *state;

    if (!disk_has (mirror, entry, time, DISK_DAMAGED))
      continue;
    add_stored (&set, mirror, entry, time);
    first = count++ == 0 ? time : first;
    last = time;
  }
  AUTO (byte_ranges, ranges) = ranges_of (&set);

  piece_set_clear (&set);
  if (count == 0)
    return NULL;
  return format_text (
    "%s damaged%s.  Check the disks of the mirror, and see there: duetctl "
    "mirror states %s",
    count == 1 ? files_text ("the restore point %s is", UTC_OF (first))
               : files_text ("%" PRIu64 " restore points from %s to %s are",
                             count, UTC_OF (first), UTC_OF (last)),
    damage_text (ranges, SHOWN_RANGES), mirror->name);
}
