/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * freshness.h: which copy is kept if one of them was restored or changed.
 */
#ifndef DUET_FORMAT_FRESHNESS_H
#define DUET_FORMAT_FRESHNESS_H

#include "generation.h"

/* What a node reports in its hello. */
struct freshness_copy {
  const struct gen_record *record;
  uint32_t counter;    /* its write counter; META_UNKNOWN: not reported */
  uint32_t remembered; /* the peer's counter, as this node has stored it */
  bool ignores_proof;  /* the node is of 0.8, which lacks gen_doubt.proven */
};

enum freshness {
  FRESHNESS_BY_HISTORY, /* the verdict of gen_decide holds */
  FRESHNESS_KEEP_MINE,
  FRESHNESS_KEEP_PEERS,
  FRESHNESS_KEEP_BOTH,
};

/* The result for (A, B) mirrors the result for (B, A). */
enum freshness freshness_decide (const struct freshness_copy *me,
                                 const struct freshness_copy *peer);

/* Was COPY restored or changed, so that it may lack data of OTHER? */
bool freshness_is_doubtful (const struct freshness_copy *copy,
                            const struct freshness_copy *other);

#endif /* DUET_FORMAT_FRESHNESS_H */
