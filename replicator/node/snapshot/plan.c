/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * plan.c: chooses the next snapshot to fetch from the peer.
 *
 * A snapshot is stored as its difference to a newer one, so the newest missing
 * snapshot comes first.  Its base is the next newer snapshot that both nodes
 * have, or the volume.
 *
 * A kept snapshot is read through the files of the released ones that follow
 * it.  So those need their content first.  If neither node has that content,
 * the snapshot is placed behind them instead.
 *
 * When nothing is missing, the files with damaged pieces are fetched again, and
 * then the lists of changes that install.c has made inexact.
 */
#include "internal.h"

/* The state of a walk through the peer's list, from the newest snapshot. */
struct walk {
  const struct chain *chain;
  const struct snapshot_peer *peer;
  uint32_t first_kept;   /* index of the peer's oldest kept snapshot */
  uint32_t first_needed; /* the same, among those that this node needs */
  uint64_t base;         /* the oldest common snapshot so far */
  uint64_t solid_base;   /* the same, among those with content on this node */
};

/* Is the snapshot missing or lost here, and can the chain take it? */
static bool
is_needed (const struct chain *chain, const struct snapshot_info *info)
{
  uint32_t i = chain_find (chain, info->label.id);

  if (info->state == SNAPSHOT_LOST)
    return false;
  return i < chain->count
    ? chain->entries[i].state == SNAPSHOT_LOST
    : chain_find_name (chain, info->label.name) == chain->count &&
      chain_has_slot (chain);
}

static uint64_t
id_at (const struct chain *chain, uint32_t i)
{
  return i < chain->count ? chain->entries[i].snapshot->label.id : 0;
}

/* Entry I is the peer's snapshot J.  Must it be fetched for its content? */
static bool
needs_refill (const struct walk *walk, uint32_t i, uint32_t j)
{
  const struct chain *chain = walk->chain;

  return j > walk->first_needed && !chain_has_content (chain, i) &&
    !chain->entries[i].snapshot->peer_lacks_content &&
    walk->base == walk->solid_base &&
    walk->base == id_at (chain, chain_head_after (chain, i));
}

/* Returns 1 if PLAN is set, 0 if nothing is missing, and -1 if reclaim.c has to
 * remove a deleted snapshot first.
 */
static int
plan_missing (struct walk *walk, struct plan *plan)
{
  const struct chain *chain = walk->chain;

  for (uint32_t j = walk->peer->count; j-- > 0;) {
    const struct snapshot_info *info = &walk->peer->list[j];
    uint32_t i = chain_find_listed (chain, info->label.id);

    if (is_needed (chain, info)) {
      bool content = info->state == SNAPSHOT_KEPT ||
        (j > walk->first_kept && walk->base == walk->solid_base);

      *plan = (struct plan){ *info, content ? walk->solid_base : walk->base,
                             content, PLAN_INSERT };
      return 1;
    }
    if (i == chain->count || chain->entries[i].error != 0)
      continue;
    if (needs_refill (walk, i, j)) {
      *plan = (struct plan){ *info, walk->base, true, PLAN_REFILL };
      return chain_head_after (chain, i) == i + 1 ? 1 : -1;
    }
    walk->base = info->label.id;
    if (chain_has_content (chain, i))
      walk->solid_base = walk->base;
  }
  return 0;
}

static uint32_t
find_at_peer (const struct snapshot_peer *peer, uint64_t id)
{
  uint32_t j = 0;

  while (j < peer->count &&
         (peer->list[j].label.id != id || peer->list[j].state == SNAPSHOT_LOST))
    j++;
  return j;
}

/* A void list may lack pieces that the other node's file has.  The pieces of a
 * deleted snapshot get their turn when reclaim.c has moved them to a head.
 */
static bool
plan_repair (const struct chain *chain, const struct snapshot_peer *peer,
             struct plan *plan)
{
  for (uint32_t i = 0; i < chain->count; i++) {
    const struct entry *entry = &chain->entries[i];

    if (entry->state > SNAPSHOT_RELEASED || entry->is_void ||
        !chain_is_read_through (chain, i) ||
        chain_head_after (chain, i) != i + 1 ||
        damage_count_pieces (entry->snapshot) <=
          entry->snapshot->hopeless_count)
      continue;
    uint64_t base = id_at (chain, i + 1);
    uint32_t from = find_at_peer (peer, entry->snapshot->label.id);
    uint32_t to = base != 0 ? find_at_peer (peer, base) : peer->count;
    bool is_usable = from < to && (base == 0 || to < peer->count);

    for (uint32_t j = from; j < to; j++)
      is_usable &= !peer->list[j].is_void;
    if (is_usable) {
      *plan = (struct plan){ peer->list[from], base, true, PLAN_REPAIR };
      return true;
    }
  }
  return false;
}

static bool
plan_correction (const struct chain *chain, const struct snapshot_peer *peer,
                 struct plan *plan)
{
  for (uint32_t i = 0; i < chain->count; i++) {
    struct snapshot *snapshot = chain->entries[i].snapshot;

    if (!snapshot->is_inexact)
      continue;
    uint32_t next = chain_head_after (chain, i);
    uint32_t from = find_at_peer (peer, snapshot->label.id);
    uint32_t to = find_at_peer (peer, id_at (chain, next));

    if (chain->entries[i].state > SNAPSHOT_RELEASED || to == peer->count ||
        from > to)
      snapshot->is_inexact = false; /* the peer has no such list */
    else if (next == i + 1) {
      *plan = (struct plan){ peer->list[from], id_at (chain, next),
                             chain_wants_content (chain, i), PLAN_CORRECT };
      return true;
    }
  }
  return false;
}

bool
plan_next (const struct chain *chain, const struct snapshot_peer *peer,
           struct plan *plan)
{
  struct walk walk = { chain, peer, peer->count, peer->count, 0, 0 };

  for (uint32_t j = peer->count; j-- > 0;)
    if (peer->list[j].state == SNAPSHOT_KEPT) {
      walk.first_kept = j;
      if (is_needed (chain, &peer->list[j]))
        walk.first_needed = j;
    }
  int r = plan_missing (&walk, plan);

  return r == 1 ||
    (r == 0 &&
     (plan_repair (chain, peer, plan) || plan_correction (chain, peer, plan)));
}
