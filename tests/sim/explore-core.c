/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-core.c: copies and restores a core.
 *
 * The linker sends each calloc and free here (--wrap).  Each node has an array
 * for the memory of its core.  core_new allocates the same sizes in the same
 * order each time, so the pointers in a core are always the same, and a copy of
 * the memory is a copy of the core.
 *
 * A core has 1.5 MB, mostly arrays for thousands of requests and frames.  This
 * world uses only the first entries of each array.  So only these parts are
 * copied.  Now and then core_place_audit checks that all else is still zero.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "explore.h"

enum {
  ARENA = 6 * 1024 * 1024,
  ALLOCATIONS = 14,
  PARTS = 32,
  SENT_KEPT = 16,
  APPLY_KEPT = 24,
  MAP_KEPT = 16,
  PREPARES_KEPT = 8,
  RECENT_BYTES = 512,
  RANGE_TAGS = CORE_REQUESTS_MAX + CORE_CHUNKS_MAX,
};

/* What core_new allocates, in this order. */
enum allocation {
  ALLOC_CORE,
  ALLOC_BITMAPS,
  ALLOC_BLOCK_MAP,
  ALLOC_COARSE,
  ALLOC_MARKED,
  ALLOC_SUMMARY,
  ALLOC_MAP,
  ALLOC_DURABLE,
  ALLOC_TAKEN,
  ALLOC_AHEAD,
  ALLOC_USERS,
  ALLOC_LAST_USE,
  ALLOC_RANGES,
  ALLOC_RECENT,
  ALLOC_COUNT,
};

struct part {
  size_t offset, bytes;
};

static struct arena {
  _Alignas(64) uint8_t bytes[ARENA];
  size_t used;
  uint32_t count;
  size_t start[ALLOCATIONS], size[ALLOCATIONS];
} arenas[NODES], *arena_now;

static struct part parts[PARTS];
static uint32_t part_count;
static size_t unflushed_bytes;

struct core *cores[NODES];

void *__wrap_calloc (size_t count, size_t size);
void *__real_calloc (size_t count, size_t size);
void __wrap_free (void *memory);
void __real_free (void *memory);

void *
__wrap_calloc (size_t count, size_t size)
{
  struct arena *arena = arena_now;
  size_t bytes = count * size;

  if (arena == NULL)
    return __real_calloc (count, size);
  assert (arena->count < ALLOCATIONS && arena->used + bytes + 64 <= ARENA);
  arena->start[arena->count] = arena->used;
  arena->size[arena->count++] = bytes;
  arena->used += (bytes + 63) / 64 * 64;
  return arena->bytes + arena->start[arena->count - 1];
}

void
__wrap_free (void *memory)
{
  uint8_t *byte = memory;

  if (byte < arenas[0].bytes || byte >= (uint8_t *) &arenas[NODES])
    __real_free (memory);
}

/* --- what is kept ------------------------------------------------------- */

static void
keep_part (size_t offset, size_t bytes)
{
  assert (part_count < PARTS);
  parts[part_count++] = (struct part){ offset, bytes };
  unflushed_bytes += bytes;
}

#define AT(member) offsetof (struct core, member)

/* From one member of struct core to another, that one not included. */
#define KEEP_BETWEEN(from, to) keep_part (AT (from), AT (to) - AT (from))
#define KEEP_FIRST(member, count) \
  keep_part (AT (member), (count) * sizeof ((struct core *) NULL)->member[0])

static size_t
range_entry (const struct arena *arena)
{
  return arena->size[ALLOC_RANGES] / RANGE_TAGS;
}

static size_t
range_header (const struct arena *arena)
{
  return arena->size[ALLOC_RANGES] % RANGE_TAGS;
}

static void
list_parts (void)
{
  const struct arena *arena = &arenas[0];
  size_t entry = range_entry (arena), header = range_header (arena);
  size_t ranges = arena->start[ALLOC_RANGES];
  uint32_t i;

  assert (arena->count == ALLOC_COUNT && arena->start[ALLOC_CORE] == 0);
  keep_part (0, AT (unacked.frames));
  KEEP_FIRST (unacked.frames, SENT_KEPT);
  KEEP_BETWEEN (unacked.head, target.frames);
  KEEP_FIRST (target.frames, APPLY_KEPT);
  KEEP_BETWEEN (peer_bits, peer_bits.out.ring[PREPARES_KEPT]);
  KEEP_BETWEEN (peer_bits.in, peer_bits.in.ring[PREPARES_KEPT]);
  KEEP_BETWEEN (peer_bits.sent, clearing.regions);
  KEEP_FIRST (conns.list, SLOTS);
  KEEP_BETWEEN (conns.used, sessions.list);
  KEEP_FIRST (sessions.list, 2);
  KEEP_BETWEEN (sessions.clone_ms, requests.list);
  KEEP_FIRST (requests.list, SLOTS);
  KEEP_BETWEEN (requests.lists, holes);
  KEEP_BETWEEN (holes, holes.bits[MAP_KEPT]);
  KEEP_BETWEEN (reported, out);
  keep_part (arena->start[ALLOC_RECENT], RECENT_BYTES);
  for (i = ALLOC_BITMAPS; i <= ALLOC_LAST_USE; i++)
    keep_part (arena->start[i],
               arena->size[i] >= BITMAPS_PAGE_BYTES && i != ALLOC_BITMAPS
                 ? MAP_KEPT
                 : arena->start[i + 1] - arena->start[i]);
  keep_part (ranges, header + SLOTS * entry);
  keep_part (ranges + header + CORE_REQUESTS_MAX * entry, CHUNKS * entry);
}

size_t
core_kept_bytes (void)
{
  return NODES * unflushed_bytes;
}

void
core_keep (uint8_t *bytes)
{
  unsigned n;
  uint32_t i;

  for (n = 0; n < NODES; n++) {
    if (cores[n] == NULL)
      continue;
    for (i = 0; i < part_count; i++) {
      memcpy (bytes, arenas[n].bytes + parts[i].offset, parts[i].bytes);
      bytes += parts[i].bytes;
    }
  }
}

/* The world has been put back already: it says who is alive. */
void
core_put_back (const uint8_t *bytes)
{
  unsigned n;
  uint32_t i;

  for (n = 0; n < NODES; n++) {
    cores[n] = NULL;
    if (!world.nodes[n].process.alive)
      continue;
    cores[n] = (struct core *) arenas[n].bytes;
    for (i = 0; i < part_count; i++) {
      memcpy (arenas[n].bytes + parts[i].offset, bytes, parts[i].bytes);
      bytes += parts[i].bytes;
    }
  }
}

/* --- birth -------------------------------------------------------------- */

void
core_place_start (unsigned node, const struct core_config *config)
{
  struct arena *arena = &arenas[node];
  static uint8_t map[BITMAPS_PAGE_BYTES];
  uint32_t i;

  arena->used = 0;
  arena->count = 0;
  for (i = 0; i < part_count; i++)
    memset (arena->bytes + parts[i].offset, 0, parts[i].bytes);
  map[0] = world.nodes[node].disk.map;
  arena_now = arena;
  cores[node] = core_new (config, &world.nodes[node].disk.record, map,
                          sizeof map);
  arena_now = NULL;
  assert (cores[node] == (struct core *) arena->bytes);
}

/* Learn from a first core what there is to be kept. */
void
core_place_init (void)
{
  const struct core_config config = { .heartbeat_ms = 1, .dead_ms = 2 };

  if (part_count > 0)
    return;
  core_place_start (0, &config);
  list_parts ();
  memset (arenas[0].bytes, 0, ARENA);
  cores[0] = NULL;
}

/* Leave no trace of what is over: a ring that is empty begins at 0, an
 * entry of range-locks.c that is not entered is all zeros.
 */
void
core_place_tidy (unsigned node)
{
  struct core *core = cores[node];
  struct arena *arena = &arenas[node];
  uint8_t *entries = arena->bytes + arena->start[ALLOC_RANGES] +
    range_header (arena);
  struct sent copy[SENT_KEPT];
  uint32_t i, tag;

  assert (core->unacked.count <= SENT_KEPT);
  for (i = 0; i < core->unacked.count; i++)
    copy[i] = core->unacked.frames[(core->unacked.head + i) % CORE_SENT_MAX];
  memset (core->unacked.frames, 0,
          (SENT_KEPT + 1) * sizeof core->unacked.frames[0]);
  memcpy (core->unacked.frames, copy, core->unacked.count * sizeof copy[0]);
  core->unacked.head = 0;
  assert (core->target.rx_seq < APPLY_KEPT);
  for (i = 0; i < SLOTS + CHUNKS; i++) {
    tag = i < SLOTS ? i : CORE_REQUESTS_MAX + i - SLOTS;
    if (!ranges_entered (core->ranges, tag))
      memset (entries + tag * range_entry (arena), 0, range_entry (arena));
  }
}

uint64_t
core_hash (uint64_t hash)
{
  unsigned n;
  uint32_t i;

  for (n = 0; n < NODES; n++)
    for (i = 0; cores[n] != NULL && i < part_count; i++)
      hash = XXH3_64bits_withSeed (arenas[n].bytes + parts[i].offset,
                                   parts[i].bytes, hash);
  return hash;
}

/* --- proof that the parts are enough ------------------------------------ */

static bool
is_kept (size_t offset)
{
  uint32_t i;

  for (i = 0; i < part_count; i++)
    if (offset >= parts[i].offset && offset < parts[i].offset + parts[i].bytes)
      return true;
  return offset >= AT (clearing.regions) && offset < AT (conns);
}

/* Outside of the parts, and of what is only used within a step, a core
 * is as core_new has left it: zeros, and the same for both nodes.
 */
void
core_place_audit (void)
{
  unsigned n;
  size_t i;

  for (n = 0; n < NODES; n++) {
    if (cores[n] == NULL)
      continue;
    for (i = 0; i < arenas[n].used; i++) {
      if (i == AT (out))
        i = sizeof (struct core);
      if (arenas[n].bytes[i] == 0 || is_kept (i))
        continue;
      fprintf (stderr, "explore: byte %zu of core %c is used and not kept\n", i,
               letter (n));
      exit (2);
    }
  }
}
