/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * allocation.h: records in memory where a sparse file may have data.
 *
 * This replaces SEEK_DATA and SEEK_HOLE.  On ZFS, these calls block all writes
 * to a file with new data until the whole pool is synced.
 *
 * The unit is a piece of 64 KiB.  A piece outside the map contains only zeros.
 * Any thread may call the functions.
 */
#ifndef DUET_ALLOCATION_H
#define DUET_ALLOCATION_H

#include <stdint.h>

struct allocation;

/* Returns true if FD is on ZFS. */
bool allocation_seek_is_slow (int fd);

/* Returns an empty map, or NULL if there is no memory. */
struct allocation *allocation_new (void);
void allocation_free (struct allocation *map);

/* Adds each piece that the range touches. */
void allocation_add (struct allocation *map, uint64_t offset, uint64_t length);
/* Removes each piece that is completely in the range. */
void allocation_remove (struct allocation *map, uint64_t offset,
                        uint64_t length);

/* Return the first offset from OFFSET on that may have data, or that is in a
 * hole.  Both return END if there is none.
 */
uint64_t allocation_next_data (struct allocation *map, uint64_t offset,
                               uint64_t end);
uint64_t allocation_next_hole (struct allocation *map, uint64_t offset,
                               uint64_t end);

/* Adds the data that the file system reports for FD between OFFSET and END.  If
 * that is slow, small holes count as data, so a scan takes a few seconds at
 * most.  The scan stops as soon as another thread changes the map.
 */
void allocation_scan (struct allocation *map, int fd, uint64_t offset,
                      uint64_t end);
/* Returns true if the last second had no allocation_add or allocation_remove.
 */
bool allocation_is_idle (const struct allocation *map);

#endif /* DUET_ALLOCATION_H */
