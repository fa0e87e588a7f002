/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * temp-folder.h: creates and removes the temporary folder of a unit test.
 */
#ifndef DUET_TEMP_FOLDER_H
#define DUET_TEMP_FOLDER_H

#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

/* Creates a new folder in PARENT, and stores its name in the SIZE bytes of
 * PATH.  If PARENT is NULL, uses $TMPDIR or /tmp.
 */
static inline void
temp_folder_create (char *path, size_t size, const char *parent)
{
  if (parent == NULL)
    parent = getenv ("TMPDIR");
  if (parent == NULL)
    parent = "/tmp";
  ck_assert_int_lt (snprintf (path, size, "%s/duet-unit.XXXXXX", parent),
                    (int) size);
  ck_assert_ptr_nonnull (mkdtemp (path));
}

static inline int
remove_entry (const char *path, const struct stat *st, int type,
              struct FTW *position)
{
  (void) st, (void) type, (void) position;
  return remove (path);
}

/* Removes PATH with its contents.  Returns 0, or -1 with errno set. */
static inline int
temp_folder_remove (const char *path)
{
  enum { OPEN_FOLDERS = 16 };

  return nftw (path, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
}

#endif /* DUET_TEMP_FOLDER_H */
