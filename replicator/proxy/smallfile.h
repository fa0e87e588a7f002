/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * smallfile.h: replaces a small text file as a whole.  After a crash, it has
 * the old or the new text.
 */
#ifndef DUET_SMALLFILE_H
#define DUET_SMALLFILE_H

#include <stddef.h>
#include <sys/types.h>

/* Reads PATH into TEXT and adds a zero byte.  Ignores what does not fit.
 * Returns the length, or -1 with errno set.
 */
ssize_t smallfile_read (const char *path, char *text, size_t size);

/* Writes PATH; the text is durable when this returns 0.  Returns -1 and sets
 * errno if it fails.
 */
int smallfile_replace (const char *path, const char *text, size_t length);

/* Syncs the folder of PATH, because an earlier process may have been killed
 * before its rename was durable.  Call this before the first smallfile_replace,
 * if PATH exists.  Returns 0, or -1 with errno set.
 */
int smallfile_sync_folder (const char *path);

#endif /* DUET_SMALLFILE_H */
