/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * checksum-node.h: a node of check-checksum-sim.c: the shipped checksums on
 * three faulty files.  The node can die at any call of its files.
 */
#ifndef DUET_CHECKSUM_NODE_H
#define DUET_CHECKSUM_NODE_H

#include "checksums/checksums.h"
#include "faulty-file.h"

/* What a backup can hold. */
struct node_files {
  struct faulty_file of[3]; /* by enum checksums_file */
  uint32_t id;              /* as in the fingerprint */
  uint64_t size;
};

struct node {
  struct checksums *checksums;
  struct checksum_cache cache;
  struct node_files files, backup;
  uint64_t changes, synced_changes;
  bool keeps_marks;
  uint32_t calls_left; /* until it dies; 0: no limit */
  bool is_dead;
  bool is_full; /* the file of checksums gets no pages */
  void (*in_sync) (
    struct node *node); /* runs once, during a sync of the data */
};

static inline bool
node_dies (struct node *node)
{
  if (node->calls_left > 0 && --node->calls_left == 0)
    node->is_dead = true;
  errno = EIO;
  return node->is_dead;
}

static inline int
node_read (void *opaque, enum checksums_file file, void *buffer,
           uint64_t offset, uint64_t length, bool may_wait)
{
  struct node *node = opaque;

  (void) may_wait;
  assert (file != FILE_DATA || offset + length <= node->files.size);
  faulty_read (&node->files.of[file], buffer, offset, length);
  return 0;
}

static inline int
node_write_page (void *opaque, enum checksums_file file,
                 const uint8_t page[CHECKSUM_PAGE], uint64_t offset)
{
  struct node *node = opaque;

  if (node_dies (node) || (file == FILE_SUMS && node->is_full))
    return -1;
  faulty_write (&node->files.of[file], page, offset, CHECKSUM_PAGE);
  return 0;
}

static inline int
node_sync (void *opaque, enum checksums_file file)
{
  struct node *node = opaque;

  return node_dies (node) ? -1 : faulty_sync (&node->files.of[file]);
}

/* The truncation is not durable yet. */
static inline int
node_empty_sums (void *opaque)
{
  struct node *node = opaque;

  if (node_dies (node))
    return -1;
  faulty_write (&node->files.of[FILE_SUMS], NULL, 0, INT64_MAX);
  return 0;
}

static inline uint64_t
node_next_data (void *opaque, enum checksums_file file, uint64_t offset)
{
  return faulty_next_data (&((struct node *) opaque)->files.of[file], offset);
}

static inline uint64_t
node_hole_blocks (void *opaque, uint64_t offset, uint64_t length)
{
  uint64_t holes = UINT64_MAX, at = offset;

  while ((at = node_next_data (opaque, FILE_DATA, at)) < offset + length) {
    holes &= ~(UINT64_C (1) << (at - offset) / CHECKSUM_BLOCK);
    at += CHECKSUM_BLOCK;
  }
  return holes;
}

static inline uint64_t
node_count_changes (void *opaque)
{
  return ((struct node *) opaque)->changes;
}

static inline int
node_sync_changes (void *opaque, uint64_t count)
{
  struct node *node = opaque;
  void (*meanwhile) (struct node *) = node->in_sync;

  if (node->synced_changes < count) {
    if (node_sync (node, FILE_DATA) == -1)
      return -1;
    node->synced_changes = node->changes;
  }
  node->in_sync = NULL;
  if (meanwhile != NULL)
    meanwhile (node);
  return 0;
}

static inline bool
node_keeps_mark (void *opaque, uint64_t offset, uint64_t length)
{
  (void) offset;
  (void) length;
  return ((struct node *) opaque)->keeps_marks;
}

/* Opens the checksums as the store does.  Returns false if the node has died.
 */
static inline bool
node_open (struct node *node, uint32_t new_id)
{
  static const struct checksums_io io = {
    node_read,          node_write_page,   node_sync,
    node_empty_sums,    node_next_data,    node_hole_blocks,
    node_count_changes, node_sync_changes, node_keeps_mark,
  };
  struct checksums_config config = { &io, node, &node->cache, node->files.size,
                                     node->files.id };

  faulty_sync (&node->files.of[FILE_MARKS]);
  faulty_sync (&node->files.of[FILE_DATA]);
  node->changes = node->synced_changes = 0;
  node->checksums = config.id != 0 ? checksums_load (&config) : NULL;
  config.id = new_id;
  if (node->checksums == NULL)
    node->checksums = checksums_create (&config);
  if (node->checksums != NULL)
    node->files.id = checksums_id (node->checksums);
  return node->checksums != NULL;
}

static inline void
node_copy_files (struct node_files *to, const struct node_files *from)
{
  for (unsigned i = 0; i < 3; i++)
    faulty_copy (&to->of[i], &from->of[i]);
  to->id = from->id;
  to->size = from->size;
}

#endif /* DUET_CHECKSUM_NODE_H */
