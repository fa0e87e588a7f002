/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * atomic-file.h: replaces a small text file as a whole.  After a crash, it has
 * the old or the new text.
 */
#ifndef DUET_ATOMIC_FILE_H
#define DUET_ATOMIC_FILE_H

#include <stddef.h>
#include <sys/types.h>

/* Reads PATH into TEXT and adds a zero byte.  Ignores what does not fit.
 * Returns the length, or -1 with errno set.
 */
ssize_t atomic_file_read (const char *path, char *text, size_t size);

/* Writes PATH; the text is durable when this returns 0.  Returns -1 and sets
 * errno if it fails.
 */
int atomic_file_replace (const char *path, const char *text, size_t length);

/* Syncs the folder of PATH, because an earlier process may have been killed
 * before its rename was durable.  Call this before the first
 * atomic_file_replace, if PATH exists.  Returns 0, or -1 with errno set.
 */
int atomic_file_sync_folder (const char *path);

#endif /* DUET_ATOMIC_FILE_H */
