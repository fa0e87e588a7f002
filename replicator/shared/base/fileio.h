/* SPDX-License-Identifier: BSD-3-Clause */
/* fileio.h: helpers for reads and writes without short transfers, for file
 * locks, and for folders.
 */
#ifndef DUET_FILEIO_H
#define DUET_FILEIO_H

#include <errno.h>
#include <stdint.h>
#include <sys/types.h>

/* Does ERROR mean that the disk or a quota is full? */
static inline bool
fileio_is_full (int error)
{
  return error == ENOSPC || error == EDQUOT;
}

/* Reads until LENGTH bytes have arrived or the file ends.  Continues after a
 * short transfer or a signal.  Returns the number of bytes, or -1 with errno
 * set.
 */
int64_t fileio_read_up_to (int fd, void *buffer, uint64_t length,
                           uint64_t offset);
/* Read or write all bytes.  Return 0, or -1 with errno set.  A read past the
 * end of the file fails with EIO.
 */
int fileio_read (int fd, void *buffer, uint64_t length, uint64_t offset);
int fileio_write (int fd, const void *buffer, uint64_t length, uint64_t offset);
int fileio_write_zeros (int fd, uint64_t length, uint64_t offset);
/* Like fileio_read, but a bad sector outside the range causes no error.  The
 * kernel reads up to 2 MiB of a file as one unit, which fails as a whole.
 */
int fileio_read_only_this (int fd, void *buffer, uint64_t length,
                           uint64_t offset);

/* Takes a write lock on LENGTH bytes at OFFSET.  If LENGTH is 0, the lock
 * extends to the end of the file.  The lock belongs to the open file and not to
 * the process.  Does not wait.  Returns -1 with EBUSY if another open file has
 * the lock.
 */
int fileio_lock (int fd, uint64_t offset, uint64_t length);

/* Calls fdatasync, and retries if a signal interrupts it.  This retry is safe,
 * because an interrupted call does not consume a pending writeback error.
 * Returns 0, or -1 with errno set.
 */
int fileio_sync (int fd);

bool fileio_is_on_zfs (int fd);

/* Removes the range from the kernel's cache, so that the next read asks the
 * disk.  This is necessary after a write to the disk has failed: the kernel
 * then treats its pages as written.  Pages that are dirty, or mapped by another
 * program, stay in the cache.
 */
void fileio_drop_cache (int fd, uint64_t offset, uint64_t length);

/* Returns PATH as an absolute path, which the caller frees, or NULL with errno
 * set.
 */
char *fileio_absolute_path (const char *path);

/* Opens the folder of PATH.  With O_TMPFILE, opens a new file without a name in
 * that folder.  Returns -1 with errno set after an error.
 */
int fileio_open_folder (const char *path, int flags);
/* Describes ERROR, which occurred when PATH was created or written.  Unlike
 * strerror, distinguishes a file system without free inodes from a full one.
 * Does not change errno.
 */
const char *fileio_error (int error, const char *path);
/* Makes the entry of PATH in its folder durable. */
int fileio_sync_folder (const char *path);

/* -------------------------------------------------------- durable changes */

/* Each of these changes is atomic, and durable when the function returns 0.
 * After an error, the functions return -1 with errno set.
 */

#define FILEIO_OWN_GROUP ((gid_t) -1)

/* Gives the file PATH the content TEXT, MODE and GROUP.  If TEXT is NULL,
 * deletes the file.  An interruption can leave PATH.new, which the next call
 * deletes.
 */
int fileio_replace (const char *path, const char *text, mode_t mode,
                    gid_t group);
/* Deletes the file or empty folder PATH, if it exists. */
int fileio_remove (const char *path);
/* Makes a file durable that a user or another program has written. */
int fileio_commit (const char *path);
/* FROM and TO must be in the same folder. */
int fileio_rename (const char *from, const char *to);
/* Creates the folder PATH, unless it exists.  The umask does not apply. */
int fileio_make_folder (const char *path, mode_t mode);

/* Returns the errno of a writeback that has failed since the last call for this
 * open file, or 0.  Waits for nothing.
 */
int fileio_take_writeback_error (int fd);

/* Opens the file FD again for reading, with these further FLAGS.  Returns -1
 * with errno set if that fails.
 */
int fileio_reopen (int fd, int flags);
/* Like fileio_reopen, but replaces the open descriptor NUMBER.  Returns 0. */
int fileio_reopen_as (int fd, int flags, int number);

#endif /* DUET_FILEIO_H */
