/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * left-files.h: the copies of a cluster that this host has left in a pool that
 * is down.
 *
 * Such a host still follows the record.  It cannot rename or delete the files,
 * so it notes whose they are.  cluster/pool-return.c does that work when the
 * pool is back.  Until then, no node starts on these files.
 */
#ifndef DUET_DUETCTL_LEFT_FILES_H
#define DUET_DUETCTL_LEFT_FILES_H

#include "base/lists.h"
#include "conf/conf.h"

struct left_note {
  const char *key, *pool;
  const char *file; /* NULL once the copy was set aside */
  uint64_t serial;
  bool stays; /* this host still has that copy, perhaps under another name */
  const char *unknown;
};

VECTOR (left_notes, struct left_note);

SCHEMA_DECLARE (left_note);
SCHEMA_DECLARE (left_notes);

struct left_notes left_files_load (void);
/* These two return false after printing an error. */
bool left_files_save (struct left_notes notes);
/* Notes the copy of the volume NAME, or updates its note. */
bool left_files_note (const char *name, const struct volume_conf *conf,
                      bool stays);
/* Has the volume of CONF a note for its pool?  CONF may be NULL. */
bool left_files_has (const struct volume_conf *conf);
/* Is FILE the data file of one of the NOTES? */
bool left_files_names (struct left_notes notes, const char *file);
/* Must the node of NAME wait, because its file may be that of another copy? */
bool left_files_blocks (const char *name, const struct volume_conf *conf);

#endif /* DUET_DUETCTL_LEFT_FILES_H */
