/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * archive-chain.c: a chain is a full backup, and the increments on top of it.
 * These functions read no file and no clock.
 */
#include "archive.h"
#include "schedule.h"

enum { CHAIN_MAX = 32 };

const struct archive_backup *
archive_last (const struct archive *archive)
{
  const struct archive_backups *all = &archive->backups;

  return all->count > 0 ? &all->at[all->count - 1] : NULL;
}

struct archive_backup
archive_next (const struct archive *archive, uint64_t time, bool is_full)
{
  const struct archive_backup *last = archive_last (archive);

  return (struct archive_backup){ last != NULL ? last->number + 1 : 1, time,
                                  is_full };
}

const struct archive_backup *
archive_chain_start (const struct archive *archive,
                     const struct archive_backup *backup)
{
  for (; !backup->is_full; backup--)
    if (backup == archive->backups.at ||
        backup[-1].number + 1 != backup->number)
      return NULL;
  return backup;
}

/* The backup that weekly= keeps is then a full one, and needs no other file. */
bool
archive_chain_is_closed (const struct archive *archive, uint64_t time)
{
  static const struct retain_rules weeks = { .weekly = 1 };
  const struct archive_backup *last = archive_last (archive);
  const struct archive_backup *start = last != NULL
    ? archive_chain_start (archive, last)
    : NULL;

  return start == NULL || last - start + 1 >= CHAIN_MAX ||
    retain_next_s (&weeks, schedule_local_s (last->time)) !=
    retain_next_s (&weeks, schedule_local_s (time));
}

/* An increment that lacks a file takes no place of a good backup.  It stays,
 * because the administrator may have moved that file away.
 */
struct numbers
archive_choose_expired (const struct archive *archive,
                        const struct retain_rules *rules)
{
  AUTO (numbers, whole) = {};
  AUTO (numbers, times) = {};
  struct numbers indexes = {};
  bool is_needed = false;

  vector_foreach (backup, archive->backups)
    if (archive_chain_start (archive, backup) != NULL) {
      vector_add (&whole, (uint64_t) (backup - archive->backups.at));
      vector_add (&times, backup->time);
    }
  AUTO (numbers, expired) = schedule_choose_expired (rules, times);

  for (size_t i = whole.count; i-- > 0;) {
    is_needed |= !lists_has_number (expired, i);
    if (!is_needed)
      vector_add (&indexes, whole.at[i]);
    is_needed &= !archive->backups.at[whole.at[i]].is_full;
  }
  return indexes;
}
