/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-run.h: remembers the result of the last search for a hole.
 *
 * SEEK_HOLE has no limit, and passes each extent of the file up to the next
 * hole.  So a backup that asks about many small ranges would pass the same
 * extents for each of them.  Any thread may call the functions.
 */
#ifndef DUET_DATA_RUN_H
#define DUET_DATA_RUN_H

#include <stdint.h>
#include <sys/types.h>

struct data_run;

/* Returns NULL if there is no memory. */
struct data_run *data_run_new (void);
void data_run_free (struct data_run *run);

/* Like lseek with SEEK_HOLE.  The hole may have been filled meanwhile. */
off_t data_run_next_hole (struct data_run *run, int fd, uint64_t offset);
/* Call this after each change that may have made a hole. */
void data_run_forget (struct data_run *run);

#endif /* DUET_DATA_RUN_H */
