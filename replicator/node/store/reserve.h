/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reserve.h: disk space that keeps the metadata file writable on a full disk.
 */
#ifndef DUET_RESERVE_H
#define DUET_RESERVE_H

#include <stdint.h>

/* Allocates the reserve of the file, if it needs one and there is room. */
void reserve_fill (int fd);

/* Like fileio_write, within the file's length.  If the disk is full, uses the
 * reserve.
 */
int reserve_write (int fd, const void *buffer, uint64_t length,
                   uint64_t offset);

#endif /* DUET_RESERVE_H */
