/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * meta-dump.h: what "duetctl dump-meta" has read from a metadata file.
 */
#ifndef DUET_DUETCTL_META_DUMP_H
#define DUET_DUETCTL_META_DUMP_H

#include "base/schema.h"
#include "format/meta.h"

struct dumped_slot {
  enum meta_reason reason; /* the other fields need META_OK */
  struct gen_record record;
  uint64_t sequence;
  bool is_newest;
};

struct dumped_map {
  uint64_t pages, bad_pages, regions, regions_set, dirty_bytes;
};

struct meta_dump {
  const char *file;
  bool is_locked;
  struct dumped_slot slots[META_SLOTS];
  enum meta_reason reason; /* the following need META_OK */
  struct gen_record record;
  struct meta_disk disk;
  uint64_t unreadable_bytes;
  struct dumped_map map;
};

/* It only renders. */
extern const struct schema meta_dump_schema;

#endif /* DUET_DUETCTL_META_DUMP_H */
