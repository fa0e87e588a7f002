/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * draft.c: adds and undoes the steps of a plan, and removes its detours.
 */
#include "draft.h"

#include <stdlib.h>

#include "rooms.h"

void *
draft_allocate (size_t count, size_t size)
{
  void *memory = calloc (count + 1, size);

  if (memory == NULL)
    abort ();
  return memory;
}

struct draft *
draft_open (struct place_view *view)
{
  struct draft *draft = draft_allocate (0, sizeof *draft);

  draft->view = view;
  for (unsigned pool = 0; pool < PLACE_POOLS; pool++)
    ledger_open (&draft->ledgers[pool], view, pool, NULL);
  return draft;
}

static void
shift (struct draft *draft, struct place_volume *volume, int from, int to,
       uint64_t bytes)
{
  draft->view->pools[from][volume->pool].free_bytes += volume->bytes[from];
  draft->view->pools[to][volume->pool].free_bytes -= bytes;
  ledger_move (&draft->ledgers[volume->pool], volume, volume->hosts[1] == from,
               to, bytes);
}

void
draft_add (struct draft *draft, struct rebalance_move move)
{
  if (draft->count == draft->capacity) {
    struct draft_step *old = draft->steps;

    draft->capacity = 2 * draft->capacity + 1;
    draft->steps = draft_allocate (draft->capacity, sizeof *old);
    for (size_t i = 0; i < draft->count; i++)
      draft->steps[i] = old[i];
    free (old);
  }
  draft->steps[draft->count++] = (struct draft_step){
    move, move.volume->bytes[move.from]
  };
  shift (draft, move.volume, move.from, move.to, place_size (move.volume));
}

bool
draft_try (struct draft *draft, struct rebalance_move move)
{
  const struct ledger *ledger = &draft->ledgers[move.volume->pool];

  if (!place_has_copy (move.volume, move.from) ||
      place_check_host (draft->view, move.volume, move.to) != PLACE_OK ||
      ledger_lack (ledger, move.volume, move.to) > 0)
    return false;
  if (move.reason != REBALANCE_EMPTY &&
      rooms_joins (draft->view, move.volume, move.from, move.to))
    return false;
  draft_add (draft, move);
  return true;
}

void
draft_undo (struct draft *draft, size_t count)
{
  while (draft->count > count) {
    const struct draft_step *step = &draft->steps[--draft->count];

    shift (draft, step->move.volume, step->move.to, step->move.from,
           step->freed_bytes);
  }
}

/* ------------------------------------------------------------------ detours */

/* Does the list MOVES fit in this order?  The draft stays empty. */
static bool
fits_in_order (struct draft *draft, const struct rebalance_move *moves,
               size_t count)
{
  size_t done = 0;

  while (done < count &&
         (moves[done].from == moves[done].to || draft_try (draft, moves[done])))
    done++;
  draft_undo (draft, 0);
  return done == count;
}

/* The move SECOND continues FIRST, or returns a copy to the host that FIRST has
 * left.  One move does the work of both, if it fits at the time of either one.
 * The other one then leads from a host to itself.
 */
static void
merge (struct draft *draft, struct rebalance_plan *plan, size_t first,
       size_t second)
{
  const struct rebalance_move a = plan->moves[first], b = plan->moves[second];
  struct rebalance_move both = a.to == b.from ? b : a, none = a;

  both.from = a.to == b.from ? a.from : b.from;
  if (a.reason == REBALANCE_REBUILD || b.reason == REBALANCE_REBUILD)
    both.reason = REBALANCE_REBUILD;
  if (a.reason == REBALANCE_APART || b.reason == REBALANCE_APART)
    both.reason = REBALANCE_APART;
  none.to = none.from;
  for (int is_late = 0; is_late < 2; is_late++) {
    plan->moves[first] = is_late ? none : both;
    plan->moves[second] = is_late ? both : none;
    if (fits_in_order (draft, plan->moves, plan->count))
      return;
  }
  plan->moves[first] = a;
  plan->moves[second] = b;
}

static bool
is_detour (const struct rebalance_move *a, const struct rebalance_move *b)
{
  return a->volume == b->volume && a->from != a->to && b->from != b->to &&
    (a->to == b->from || a->from == b->to);
}

struct rebalance_plan
draft_finish (struct draft *draft)
{
  struct rebalance_plan plan = {
    draft_allocate (draft->count, sizeof *plan.moves), draft->count
  };

  for (size_t i = 0; i < plan.count; i++)
    plan.moves[i] = draft->steps[i].move;
  draft_undo (draft, 0);
  for (size_t second = 0; second < plan.count; second++)
    for (size_t first = second; first-- > 0;)
      if (is_detour (&plan.moves[first], &plan.moves[second]))
        merge (draft, &plan, first, second);
  for (size_t i = 0; i < plan.count; i++)
    if (plan.moves[i].from != plan.moves[i].to) {
      plan.moves[draft->count] = plan.moves[i];
      draft_add (draft, plan.moves[i]);
    }
  plan.count = draft->count;
  free (draft->steps);
  free (draft);
  return plan;
}
