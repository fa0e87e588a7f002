/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rescue.h: saves an open file that was deleted or replaced.  The caller keeps
 * writes away, or repeats them in the new file.  The functions return 0, or -1
 * with errno set.
 */
#ifndef DUET_RESCUE_H
#define DUET_RESCUE_H

#include <stdint.h>

enum { RESCUE_STEP = 1024 * 1024 }; /* bytes that are read at once */

struct rescue {
  int from;         /* the open file */
  int to;           /* the new file, PATH.saving */
  const char *path; /* where the open file belongs */
  uint64_t size;    /* of the open file at the beginning */
  char *temporary;
  uint8_t *buffer;
  uint64_t unsynced; /* bytes */
};

/* Does PATH lead to no file, or to another file than FD?  An I/O error proves
 * neither.  This function writes nothing.
 */
bool rescue_is_missing (int fd, const char *path);

/* Creates the new file, and any missing folders.  Fails with EXDEV if PATH is
 * no longer on the file system of FD, and with ENOSPC if the copy would not
 * fit.  Call rescue_end afterwards, also after an error.
 */
int rescue_begin (struct rescue *rescue, int fd, const char *path);
/* Copies a range of at most RESCUE_STEP bytes.  Blocks of zeros are skipped. */
int rescue_copy (struct rescue *rescue, uint64_t offset, uint64_t length);
/* Syncs the new file if much was copied since the last sync. */
int rescue_pace (struct rescue *rescue);
/* Copies all data from OFFSET up to END. */
int rescue_copy_range (struct rescue *rescue, uint64_t offset, uint64_t end);
/* Copies a whole file with its zeros, so that later writes need no room. */
int rescue_copy_small (struct rescue *rescue);
/* Makes the new file durable, and lets the descriptor "from" refer to it. */
int rescue_switch (struct rescue *rescue);
/* Gives the new file its name, durably.  A file that is there already is
 * renamed to PATH.replaced-TIME.
 */
int rescue_rename (struct rescue *rescue);
/* Deletes the new file, unless it is in use.  Preserves errno. */
void rescue_end (struct rescue *rescue);

/* Returns a number that grows while this process copies a file. */
uint64_t rescue_progress (void);

#endif /* DUET_RESCUE_H */
