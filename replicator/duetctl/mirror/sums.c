/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sums.c: the checksum of a state is the sum of the hashes of its pieces, each
 * seeded with its offset.  So it follows from the checksum of an older state,
 * the "base", and from the pieces that have changed.  A round therefore reads
 * only its changes, and verify reads the shared data only once.
 *
 * A piece that cannot be read counts as 0.  So verify finds all such pieces,
 * and a later state that has replaced them matches its checksum.
 */
#include <errno.h>
#include <xxhash.h>

#include "catalog.h"
#include "format/zeros.h"
#include "source.h"

struct sum {
  uint64_t time, base;    /* a base of 0 means that all data is read */
  uint64_t offset, value; /* the progress */
  /* The pieces that count as 0.  From "offset" on, those of the base. */
  struct piece_set *unreadable;
};

enum sum_result { SUM_FAILED, SUM_UNREADABLE, SUM_CONTINUES, SUM_DONE };

/* Adds the hash of a piece, multiplied by SIGN.  Zeros count as 0. */
static bool
add_piece (struct sum *sum, struct nbd_handle *nbd, uint64_t length, int sign)
{
  static uint8_t piece[PIECE];

  if (nbd_pread (nbd, piece, length, sum->offset, 0) == -1)
    return false;
  if (!is_zeros (piece, length))
    sum->value += (uint64_t) sign *
      XXH3_64bits_withSeed (piece, length, sum->offset);
  return true;
}

/* Replaces the base's piece at sum->offset.  OLD is the base, or NULL. */
static bool
replace_piece (struct sum *sum, struct nbd_handle *new, struct nbd_handle *old,
               uint64_t length)
{
  uint64_t piece = sum->offset / PIECE;

  if (old != NULL && !piece_set_has (sum->unreadable, piece) &&
      !add_piece (sum, old, length, -1))
    return false;
  piece_set_remove_range (sum->unreadable, piece, piece + 1);
  if (add_piece (sum, new, length, 1))
    return true;
  if (nbd_get_errno () != EIO)
    return false;
  piece_set_add (sum->unreadable, piece);
  return true;
}

static enum sum_result
add_window (struct sum *sum, struct nbd_handle *new, struct nbd_handle *old,
            const struct byte_ranges *changes, uint64_t until_ms)
{
  uint64_t size = (uint64_t) nbd_get_size (new);
  struct read_plan plan = { .list = NULL };
  uint64_t begin = mirror_next_change (changes, sum->offset, size);
  bool read = mirror_plan (&plan, new, changes, begin,
                           least (size, begin + MIRROR_WINDOW));
  struct extent next;

  while ((next = mirror_next_extent (&plan, sum->offset)).length > 0 && read &&
         clock_ms () < until_ms) {
    sum->offset = next.offset / PIECE * PIECE;
    uint64_t length = least (PIECE, size - sum->offset);

    read = replace_piece (sum, new, old, length);
    sum->offset += length;
  }
  free (plan.list);
  if (!read)
    return nbd_get_errno () == EIO ? SUM_UNREADABLE : SUM_FAILED;
  if (next.length == 0)
    sum->offset = plan.size;
  return sum->offset == size ? SUM_DONE : SUM_CONTINUES;
}

static enum sum_result
advance (struct sum *sum, const char *volume)
{
  WATCHDOG (volume);
  const char *base = sum->base != 0 ? files_text ("/%s", UTC_OF (sum->base))
                                    : "";
  struct nbd_handle *new = mirror_connect (
    volume, files_text ("snapshot/%s%s", UTC_OF (sum->time), base));
  struct nbd_handle *old = sum->base != 0
    ? mirror_connect (volume, files_text ("snapshot%s", base))
    : NULL;
  bool is_open = new != NULL &&
    (sum->base == 0 ||
     (old != NULL && nbd_get_size (old) == nbd_get_size (new)));
  enum sum_result result = is_open ? SUM_CONTINUES : SUM_FAILED;
  AUTO (byte_ranges, changes) = is_open && old != NULL
    ? mirror_changes (volume, UTC_OF (sum->base), UTC_OF (sum->time),
                      sum->offset, (uint64_t) nbd_get_size (new))
    : (struct byte_ranges){};
  uint64_t until_ms = clock_ms () + MIRROR_STEP_MS;

  while (result == SUM_CONTINUES && clock_ms () < until_ms)
    result = add_window (sum, new, old, old != NULL ? &changes : NULL,
                         until_ms);
  mirror_disconnect (new);
  mirror_disconnect (old);
  if (result >= SUM_CONTINUES || sum->base == 0)
    return result;
  /* The base may have expired, be unreadable, or have another size. */
  piece_set_clear (sum->unreadable);
  *sum = (struct sum){ .time = sum->time, .unreadable = sum->unreadable };
  return SUM_CONTINUES;
}

/* Returns false if the state TIME has no readable checksum. */
static bool
load_sum (const struct mirror *mirror, const struct entry *entry, uint64_t time,
          uint64_t *value)
{
  AUTO (disk_sum, file) = {};

  disk_read (mirror, entry, time, DISK_SUM, AS (disk_sum, &file));
  *value = strtoull (file.value, NULL, 16);
  return strlen (file.value) == ID_TEXT - 1;
}

/* ------------------------------------------------------------- new states */

/* Begins the oldest missing checksum.  A comparison with the pair may have
 * replaced damaged pieces, so the checksum after it has no base.
 */
static struct sum
next_sum (const struct mirror *mirror, const struct entry *entry)
{
  const struct numbers states = entry->states;
  struct sum sum = { .time = 0 };

  for (size_t i = 0; i < states.count && sum.time == 0; i++) {
    uint64_t time = states.at[i];

    if (disk_has (mirror, entry, time, DISK_DAMAGED))
      sum.base = 0;
    else if (disk_has (mirror, entry, time, DISK_SUM))
      sum.base = time;
    else
      sum.time = time;
  }
  if (lists_has_number (entry->compared, sum.time) ||
      !load_sum (mirror, entry, sum.base, &sum.value))
    sum = (struct sum){ .time = sum.time };
  return sum;
}

bool
sums_step (const struct mirror *mirror, struct entry *entry)
{
  struct sum sum = { entry->summing.time, entry->summing.base,
                     entry->summing.offset, entry->summing.value, NULL };
  struct piece_set unreadable = { 0 };
  enum sum_result result;

  memset (&entry->summing, 0, sizeof entry->summing);
  if (!lists_has_number (entry->states, sum.time))
    sum = next_sum (mirror, entry);
  if (sum.time == 0) {
    entry->compared.count = 0;
    return false;
  }
  sum.unreadable = &unreadable;
  result = advance (&sum, entry->copy);
  if (result == SUM_UNREADABLE || unreadable.count > 0) {
    bool is_marked = damage_mark (mirror, entry, sum.time, &unreadable);

    piece_set_clear (&unreadable);
    return is_marked && adopt_states (mirror, entry);
  }
  if (result == SUM_CONTINUES) {
    entry->summing.time = sum.time;
    entry->summing.base = sum.base;
    entry->summing.offset = sum.offset;
    entry->summing.value = sum.value;
  }
  if (result != SUM_DONE ||
      !disk_write_sum (mirror, entry, sum.time, sum.value))
    return result == SUM_CONTINUES;
  if (sum.time == catalog_newest (entry))
    entry->compared.count = 0;
  return sum.time != catalog_newest (entry);
}

/* ----------------------------------------------------------------- verify */

enum { SHOWN_RANGES = 16 }; /* of one state */

struct check {
  const struct mirror *mirror;
  struct line *line;
  struct sum last;             /* of the previous state, as it was read */
  struct piece_set unreadable; /* of the same state */
  unsigned good;
  int status;
  bool has_changed; /* a state has got or lost its mark */
};

/* Reads the state TIME into check->last. */
static enum sum_result
read_state (struct check *check, const struct entry *entry, uint64_t time)
{
  struct sum sum = { time, check->last.time, 0, check->last.value,
                     &check->unreadable };
  enum sum_result result;

  if (sum.base == 0)
    piece_set_clear (&check->unreadable);
  while ((result = advance (&sum, catalog_local_name (entry))) ==
           SUM_CONTINUES &&
         !run_was_interrupted ())
    if (check->line != NULL) /* a request restarts the other side's limit */
      line_ask (check->line, NO_STRUCT, .kind = DO_TIDY);
  check->last = result == SUM_DONE ? sum : (struct sum){ .time = 0 };
  return result;
}

static void
check_state (struct check *check, const struct entry *entry, uint64_t time)
{
  const struct mirror *mirror = check->mirror;
  bool was_damaged = disk_has (mirror, entry, time, DISK_DAMAGED), is_damaged;
  uint64_t expected;
  bool has_sum = load_sum (mirror, entry, time, &expected);
  bool has_file = disk_has (mirror, entry, time, DISK_SUM);
  enum sum_result result = has_file || was_damaged
    ? read_state (check, entry, time)
    : SUM_FAILED;
  bool is_read = result == SUM_DONE || result == SUM_UNREADABLE;

  is_damaged = result == SUM_UNREADABLE ||
    (is_read && check->unreadable.count > 0) ||
    (is_read && has_sum ? check->last.value != expected : was_damaged);
  if (is_damaged && is_read)
    check->has_changed |= damage_mark (mirror, entry, time, &check->unreadable);
  else if (!is_damaged && was_damaged)
    check->has_changed |= disk_write (mirror, entry, time, DISK_DAMAGED,
                                      NO_STRUCT);
  check->good += !is_damaged && is_read && has_sum;
  AUTO (byte_ranges, ranges) = damage_ranges (mirror, entry, time, NULL);

  if (is_damaged)
    check->status = fail_with (
      EXIT_DIFFERENT,
      "%s: the restore point %s is damaged%s.  Check the disks of the mirror.",
      entry->volume, UTC_OF (time), damage_text (ranges, SHOWN_RANGES));
  else if (is_read && !has_sum &&
           disk_write_sum (mirror, entry, check->last.time,
                           check->last.value)) {
    complain (
      "%s: the checksum of the restore point %s could not be read, and was "
      "computed again.  Check the disks of the mirror.",
      entry->volume, UTC_OF (time));
    check->status = check->status != EXIT_OK ? check->status : EXIT_REFUSED;
  }
  /* A state without this file is new, or has just expired. */
  else if (result != SUM_DONE && disk_has (mirror, entry, time, DISK_SUM)) {
    complain (
      "%s: the restore point %s cannot be checked: see duetctl status %s.",
      entry->volume, UTC_OF (time), catalog_local_name (entry));
    check->status = check->status != EXIT_OK ? check->status : EXIT_REFUSED;
  }
}

int
sums_verify (struct mirror *mirror, struct line *line)
{
  struct check check = { .mirror = mirror, .line = line };
  size_t count = 0;

  if (!adopt_for_reading (mirror, true))
    return EXIT_REFUSED;
  catalog_foreach (mirror, entry) {
    check.last = (struct sum){ .time = 0 };
    count += entry->states.count;
    vector_foreach (state, entry->states)
      if (!run_was_interrupted ())
        check_state (&check, entry, *state);
  }
  piece_set_clear (&check.unreadable);
  if (check.has_changed)
    adopt_for_reading (mirror, true);
  if (line == NULL)
    printf ("%s: %u of %zu restore points match their checksums\n",
            mirror->name, check.good, count);
  return check.status;
}
