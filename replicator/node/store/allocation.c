/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * allocation.c: records in memory where a sparse file may have data.
 */
#include "allocation.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/piece-set.h"
#include "filesystem.h"

enum {
  PIECE = 64 * 1024,
  IDLE_US = 1000 * 1000,
  /* A scan doubles its smallest extent after each such time. */
  DOUBLING_US = 150 * 1000,
  DOUBLINGS_MAX = 46, /* the extent is then 4 EiB */
};

struct allocation {
  pthread_mutex_t lock; /* guards "pieces" */
  struct piece_set pieces;
  _Atomic uint64_t changed_us; /* 0: never */
};

bool
allocation_seek_is_slow (int fd)
{
  return filesystem_is_zfs (fd);
}

struct allocation *
allocation_new (void)
{
  struct allocation *map = calloc (1, sizeof *map);

  if (map != NULL)
    pthread_mutex_init (&map->lock, NULL);
  return map;
}

void
allocation_free (struct allocation *map)
{
  if (map == NULL)
    return;
  piece_set_clear (&map->pieces);
  pthread_mutex_destroy (&map->lock);
  free (map);
}

static uint64_t
round_up (uint64_t offset)
{
  return offset / PIECE + (offset % PIECE != 0);
}

static uint64_t
clamp (uint64_t value, uint64_t low, uint64_t high)
{
  return value < low ? low : value > high ? high : value;
}

static void
add (struct allocation *map, uint64_t offset, uint64_t end)
{
  pthread_mutex_lock (&map->lock);
  piece_set_add_range (&map->pieces, offset / PIECE, round_up (end));
  pthread_mutex_unlock (&map->lock);
}

void
allocation_add (struct allocation *map, uint64_t offset, uint64_t length)
{
  if (length > 0)
    add (map, offset, offset + length);
  map->changed_us = clock_us ();
}

void
allocation_remove (struct allocation *map, uint64_t offset, uint64_t length)
{
  pthread_mutex_lock (&map->lock);
  piece_set_remove_range (&map->pieces, round_up (offset),
                          (offset + length) / PIECE);
  pthread_mutex_unlock (&map->lock);
  map->changed_us = clock_us ();
}

uint64_t
allocation_next_data (struct allocation *map, uint64_t offset, uint64_t end)
{
  pthread_mutex_lock (&map->lock);
  uint64_t piece = piece_set_next (&map->pieces, offset / PIECE);

  pthread_mutex_unlock (&map->lock);
  return piece == NO_PIECE || offset >= end
    ? end
    : clamp (piece * PIECE, offset, end);
}

uint64_t
allocation_next_hole (struct allocation *map, uint64_t offset, uint64_t end)
{
  pthread_mutex_lock (&map->lock);
  uint64_t piece = piece_set_next_gap (&map->pieces, offset / PIECE,
                                       round_up (end));

  pthread_mutex_unlock (&map->lock);
  return offset >= end ? end : clamp (piece * PIECE, offset, end);
}

/* Returns the next offset with data or a hole, at most END.  After an error,
 * the range counts as data.
 */
static uint64_t
seek (int fd, uint64_t offset, uint64_t end, int whence)
{
  off_t at = lseek (fd, (off_t) offset, whence);

  if (at == -1)
    return whence == SEEK_DATA && errno != ENXIO ? offset : end;
  return clamp ((uint64_t) at, offset, end);
}

void
allocation_scan (struct allocation *map, int fd, uint64_t offset, uint64_t end)
{
  const uint64_t changed_us = map->changed_us;
  uint64_t began_us = 0;

  while ((offset = allocation_next_hole (map, offset, end)) < end &&
         map->changed_us == changed_us &&
         (offset = seek (fd, offset, end, SEEK_DATA)) < end) {
    /* The first call does not count, because it may have synced the pool. */
    if (began_us == 0)
      began_us = clock_us ();
    if (allocation_next_data (map, offset, end) == offset)
      continue;
    uint64_t doublings = clamp ((clock_us () - began_us) / DOUBLING_US, 0,
                                DOUBLINGS_MAX);
    uint64_t least = clamp ((uint64_t) PIECE << doublings, 0,
                            end - offset / PIECE * PIECE);

    add (map, offset,
         clamp (seek (fd, offset, end, SEEK_HOLE),
                offset / PIECE * PIECE + least, end));
  }
}

bool
allocation_is_idle (const struct allocation *map)
{
  const uint64_t changed_us = map->changed_us;

  return changed_us == 0 || clock_us () - changed_us >= IDLE_US;
}
