/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * memory.c: a faster malloc, also for the libraries.  A seed has one thread and
 * a short life, so a list of free blocks for each power of two is enough.
 */
#include <sys/mman.h>

#include "world.h"

#define EXPORTED __attribute__ ((visibility ("default")))

enum { ORDERS = 31 };

struct block {
  size_t order;
  struct block *next;
};

static struct block *free_blocks[ORDERS];

static struct block *
take_fresh (size_t bytes)
{
  static size_t left = (size_t) 1 << (ORDERS - 1);
  static char *heap;

  if (heap == NULL) {
    heap = mmap (NULL, left, PROT_READ | PROT_WRITE,
                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    madvise (heap, left, MADV_HUGEPAGE);
  }
  if (heap == MAP_FAILED || bytes > left)
    abort ();
  left -= bytes;
  return (struct block *) (void *) (heap + left);
}

static void *
allocate (size_t size)
{
  size_t order = 64 -
    (size_t) __builtin_clzll (size + sizeof (struct block) - 1);

  if (order >= ORDERS)
    abort ();
  struct block *block = free_blocks[order];

  if (block != NULL)
    free_blocks[order] = block->next;
  else
    block = take_fresh ((size_t) 1 << order);
  *block = (struct block){ order, block };
  return block + 1;
}

EXPORTED void *
malloc (size_t size)
{
  return allocate (size);
}

EXPORTED void *
calloc (size_t count, size_t size)
{
  return memset (allocate (count * size), 0, count * size);
}

/* A block in use points to itself, so a second free is noticed. */
EXPORTED void
free (void *memory)
{
  if (memory == NULL)
    return;
  struct block *block = (struct block *) memory - 1;

  if (block->next != block)
    abort ();
  block->next = free_blocks[block->order];
  free_blocks[block->order] = block;
}

EXPORTED void *
realloc (void *memory, size_t size)
{
  if (memory == NULL)
    return allocate (size);
  const struct block *block = (struct block *) memory - 1;
  size_t room = ((size_t) 1 << block->order) - sizeof *block;

  if (size <= room)
    return memory;
  void *larger = memcpy (allocate (size), memory, room);

  free (memory);
  return larger;
}
