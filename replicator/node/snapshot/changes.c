/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * changes.c: lists the pieces that were written between two snapshots.  They
 * are the union of the sets of all entries in between.  The union is built for
 * one window of the volume at a time, so that "lock" is held only briefly.
 * Windows without changes are skipped.
 */
#include <errno.h>

#include "internal.h"
#include "store/store.h"

enum { WINDOW = 64 * PIECE_SET_LEAF }; /* pieces: 16 GiB */

/* Finds the entries of an interval.  The caller holds "lock". */
static int
find_interval (const struct chain *chain, const struct changes *changes,
               uint32_t *from, uint32_t *to)
{
  uint32_t newest = chain->count;

  *from = chain_find_listed (chain, changes->interval.from);
  *to = chain_find_listed (chain, changes->interval.to);
  if (*from == chain->count ||
      (changes->interval.to != 0 && *to == chain->count))
    return ENOENT;
  if (*to < *from)
    return EINVAL;
  if (chain->entries[*from].state == SNAPSHOT_LOST)
    return EIO;
  if (changes->interval.to != 0 || changes->newest == 0)
    return 0;
  while (chain->entries[--newest].state == SNAPSHOT_DELETED)
    continue;
  return chain->entries[newest].snapshot->label.id == changes->newest ? 0
                                                                      : ESTALE;
}

/* Fills SET with the next changes from window->first on, and sets WINDOW to the
 * pieces that SET covers.
 */
static int
fill_window (struct snapshots *snapshots, const struct changes *changes,
             struct piece_range *window, struct piece_set *set)
{
  const struct chain *chain = &snapshots->chain;
  uint32_t from, to;

  pthread_mutex_lock (&snapshots->lock);
  int error = find_interval (chain, changes, &from, &to);

  if (error == 0) {
    window->first = least (chain_next (chain, from, to, window->first),
                           changes->pieces.end);
    window->end = window->first +
      least (WINDOW, changes->pieces.end - window->first);
    for (; from < to && window->first < window->end; from++)
      piece_set_add_set (set, &chain->entries[from].snapshot->pieces,
                         window->first, window->end);
  }
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

static int
visit_window (const struct changes *changes, struct piece_range window,
              const struct piece_set *set)
{
  struct piece_range run = { .end = window.first };

  while ((run.first = piece_set_next (set, run.end)) < window.end) {
    run.end = piece_set_next_gap (set, run.first, window.end);
    if (changes->run (changes->opaque, run) == -1)
      return -1;
  }
  return 0;
}

int
changes_visit (struct snapshots *snapshots, const struct changes *changes)
{
  struct piece_range window = { .end = changes->pieces.first };
  struct piece_set set = { 0 };
  int r;

  do {
    window.first = window.end;
    r = fill_window (snapshots, changes, &window, &set);
    if (r == 0)
      r = visit_window (changes, window, &set);
    piece_set_clear (&set);
  } while (r == 0 && window.end < changes->pieces.end);
  return r;
}

/* ------------------------------------------------------ ranges for users */

struct report {
  int (*changed) (void *opaque, uint64_t offset, uint64_t length);
  void *opaque;
  uint64_t size; /* of the volume at the end of the interval */
  /* The part by which the volume has grown counts as changed.  If a list is
   * void, that is the whole volume.  It is emptied when it has been reported.
   */
  struct piece_range grown;
  struct piece_range pending; /* the next run may extend this one */
};

static int
flush (const struct report *report)
{
  uint64_t offset = report->pending.first * SNAPSHOT_PIECE;

  return report->pending.first == report->pending.end
    ? 0
    : report->changed (
        report->opaque, offset,
        least (report->pending.end * SNAPSHOT_PIECE, report->size) - offset);
}

static int
join (struct report *report, struct piece_range run)
{
  if (run.first >= run.end)
    return 0;
  if (run.first <= report->pending.end) {
    if (run.end > report->pending.end)
      report->pending.end = run.end;
    return 0;
  }
  int r = flush (report);

  report->pending = run;
  return r;
}

static int
report_run (void *opaque, struct piece_range run)
{
  struct report *report = opaque;

  if (report->grown.first <= run.first) {
    if (join (report, report->grown) == -1)
      return -1;
    report->grown.end = report->grown.first;
  }
  return join (report, run);
}

static int
measure (struct snapshots *snapshots, struct changes *changes,
         struct report *report)
{
  const struct chain *chain = &snapshots->chain;
  uint32_t from, to;

  pthread_mutex_lock (&snapshots->lock);
  int error = find_interval (chain, changes, &from, &to);

  if (error == 0) {
    uint64_t old_end = void_is_between (chain, from, to)
      ? 0
      : pieces_in (visible_size (chain->entries[from].snapshot));

    report->size = to < chain->count
      ? visible_size (chain->entries[to].snapshot)
      : chain->limit != 0 ? chain->limit
                          : store_size (snapshots->store);
    changes->pieces.end = least (changes->pieces.end, pieces_in (report->size));
    report->grown = changes->pieces;
    if (report->grown.first < old_end)
      report->grown.first = old_end;
  }
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

int
snapshots_changes (
  struct snapshots *snapshots, struct snapshot_interval interval,
  struct snapshot_range range,
  int (*changed) (void *opaque, uint64_t offset, uint64_t length), void *opaque)
{
  uint64_t first = range.offset / SNAPSHOT_PIECE;
  struct report report = { .changed = changed,
                           .opaque = opaque,
                           .pending = { first, first } };
  struct changes changes = {
    .interval = interval,
    .pieces = { first, pieces_in (range.offset + range.length) },
    .run = report_run,
    .opaque = &report,
  };

  if (measure (snapshots, &changes, &report) == -1 ||
      changes_visit (snapshots, &changes) == -1 ||
      report_run (&report, (struct piece_range){ NO_PIECE, NO_PIECE }) == -1)
    return -1;
  return flush (&report);
}

bool
snapshots_is_void (struct snapshots *snapshots,
                   struct snapshot_interval interval)
{
  const struct changes changes = { .interval = interval };
  uint32_t from, to;

  pthread_mutex_lock (&snapshots->lock);
  bool is_void = find_interval (&snapshots->chain, &changes, &from, &to) == 0 &&
    void_is_between (&snapshots->chain, from, to);

  pthread_mutex_unlock (&snapshots->lock);
  return is_void;
}
