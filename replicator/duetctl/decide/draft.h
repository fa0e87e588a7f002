/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * draft.h: a plan while rebalance.c searches for it.  A step changes the view
 * and the ledgers at once, and can be undone.
 */
#ifndef DUET_DUETCTL_DRAFT_H
#define DUET_DUETCTL_DRAFT_H

#include "ledger.h"
#include "rebalance.h"

struct draft {
  struct place_view *view;
  struct ledger ledgers[PLACE_POOLS];
  struct draft_step {
    struct rebalance_move move;
    uint64_t freed_bytes;
  } * steps;
  size_t count, capacity;
};

/* Like calloc, but never returns NULL. */
void *draft_allocate (size_t count, size_t size)
  __attribute__ ((returns_nonnull));

struct draft *draft_open (struct place_view *view);
/* Adds MOVE, whether it fits or not. */
void draft_add (struct draft *draft, struct rebalance_move move);
/* Adds MOVE if it fits.  Only to empty a host, it may bring both copies into
 * one room.
 */
bool draft_try (struct draft *draft, struct rebalance_move move);
/* Keeps only the first COUNT steps. */
void draft_undo (struct draft *draft, size_t count);
/* Frees DRAFT, and returns its result without detours. */
struct rebalance_plan draft_finish (struct draft *draft);

#endif /* DUET_DUETCTL_DRAFT_H */
