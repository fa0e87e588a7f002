/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spare.h: decides whether a host of a cluster may delete a copy.  A spare is a
 * copy that the record does not name.  These functions are pure;
 * tests/unit/check-spare.c has their tables.
 */
#ifndef DUET_DUETCTL_SPARE_H
#define DUET_DUETCTL_SPARE_H

#include "format/meta.h"

/* ------------------------------------------------------------------- writes */

/* The metadata of a copy. */
struct spare_metadata {
  struct gen_record record;
  struct meta_count count; /* both are META_UNKNOWN if their page is damaged */
  struct meta_unreadable unreadable;
  bool has_dirty_regions;
};

/* The node that has kept its copy when the spare was replaced. */
struct spare_keeper {
  uint64_t node;    /* 0: unknown */
  uint32_t counter; /* its own write counter */
  /* It had not met its peer since its start, so it may have been restored. */
  bool is_unconfirmed;
};

/* Might SPARE have writes that were missing at KEEPER? */
bool spare_is_ahead (const struct spare_metadata *spare,
                     const struct spare_keeper *keeper);
/* Might SPARE have writes of a generation that is missing among the COUNT ids
 * in HISTORY, which is that of a current copy?
 */
bool spare_has_forked (const struct gen_record *spare, const uint64_t *history,
                       uint32_t count);
/* Is FORCED, the id of a forced generation or 0, missing in the history of
 * SPARE?  The commit of a move may be lost with its etcd.  If the source of
 * that move is restored and promoted, only the target has the last writes.
 */
bool spare_misses_promotion (const struct gen_record *spare, uint64_t forced);
/* Might SPARE be able to read a block of this range? */
bool spare_may_read (const struct spare_metadata *spare, uint64_t offset,
                     uint64_t length);

/* ------------------------------------------------------------------ verdict */

enum spare_kind {
  SPARE_INCOMING,   /* a move or an import has written it */
  SPARE_SUPERSEDED, /* another host has got its place */
  SPARE_NAMED,      /* it still has the name of its volume */
};

enum spare_comparison { SPARE_NOT_COMPARED, SPARE_EQUAL, SPARE_DIFFERENT };

struct spare_facts {
  enum spare_kind kind;
  /* The files. */
  bool is_empty;     /* nothing was ever stored, or the data file is deleted */
  bool is_expected;  /* a process fills it, or the record names its serial */
  bool is_returning; /* its pool is back, and its files are being renamed */
  bool is_import;    /* from an image, which still exists */
  bool has_metadata; /* and that and the list of snapshots can be read */
  /* The volume. */
  bool is_in_record;
  bool is_erased;     /* it was deleted with --data */
  bool is_in_the_way; /* its next copy needs the spare's room */
  /* The current copies. */
  bool has_two_copies; /* with all snapshots, and etcd names both */
  bool lacks_source;   /* it is recorded, but no node is known to serve */
  bool is_answered;    /* their hosts have reported on this spare */
  enum spare_comparison comparison;
  /* What the spare may have, and they lack. */
  bool has_own_writes, has_own_snapshots, has_own_blocks;
};

enum spare_verdict {
  SPARE_DELETE,
  /* The spare stays for now. */
  SPARE_IN_USE,
  SPARE_AWAITS_NAME,
  SPARE_AWAITS_ANSWER,
  SPARE_AWAITS_COPIES,     /* nothing unique is known */
  SPARE_AWAITS_COMPARISON, /* likewise */
  /* The spare stays until the administrator acts. */
  SPARE_VOLUME_GONE,
  SPARE_DAMAGED,
  SPARE_OWN_WRITES,
  SPARE_OWN_SNAPSHOTS,
  SPARE_OWN_BLOCKS,
  SPARE_COPIES_DIFFER,
};

enum spare_verdict spare_decide (const struct spare_facts *facts);

#endif /* DUET_DUETCTL_SPARE_H */
