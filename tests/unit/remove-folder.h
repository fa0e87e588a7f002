/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * remove-folder.h: removes the temporary folder of a unit test.
 */
#ifndef DUET_REMOVE_FOLDER_H
#define DUET_REMOVE_FOLDER_H

#include <ftw.h>
#include <stdio.h>

static inline int
remove_entry (const char *path, const struct stat *st, int type,
              struct FTW *position)
{
  (void) st, (void) type, (void) position;
  return remove (path);
}

/* Removes PATH with its contents.  Returns 0, or -1 with errno set. */
static inline int
remove_folder (const char *path)
{
  enum { OPEN_FOLDERS = 16 };

  return nftw (path, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
}

#endif /* DUET_REMOVE_FOLDER_H */
