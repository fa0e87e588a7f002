/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sparse.h: fills the data file of a new volume, and keeps it thin.
 */
#ifndef DUET_DUETCTL_SPARSE_H
#define DUET_DUETCTL_SPARSE_H

#include <stdint.h>

/* Like fileio_write, for a range that reads as zeros.  Its blocks of 4 KiB stay
 * holes if they get only zeros, so the file may end before the range does.
 */
int sparse_write (int fd, const void *buffer, uint64_t length, uint64_t offset);

#endif /* DUET_DUETCTL_SPARSE_H */
