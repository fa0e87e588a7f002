/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * claim.c: lets one thread at a time change or judge a block.
 */
#include "checksums/internal.h"

static bool
is_claimed (const struct checksums *checksums, const struct claim *claim)
{
  const struct claim *other;

  LIST_FOREACH (other, &checksums->claims, entry)
    if (other->first < claim->end && claim->first < other->end)
      return true;
  return false;
}

void
claim_begin (struct checksums *checksums, struct claim *claim)
{
  pthread_mutex_lock (&checksums->lock);
  while (is_claimed (checksums, claim))
    pthread_cond_wait (&checksums->released, &checksums->lock);
  LIST_INSERT_HEAD (&checksums->claims, claim, entry);
  pthread_mutex_unlock (&checksums->lock);
}

/* A change has overwritten the mismatches in its blocks. */
static void
count_repairs (struct checksums *checksums, const struct claim *claim)
{
  uint64_t *list = checksums->mismatches;

  for (uint32_t i = checksums->mismatch_count; i-- > 0;)
    if (list[i] >= claim->first && list[i] < claim->end) {
      list[i] = list[--checksums->mismatch_count];
      checksums->repaired += claim->repairs;
    }
}

void
claim_end (struct checksums *checksums, struct claim *claim)
{
  int saved = errno;

  pthread_mutex_lock (&checksums->lock);
  if (claim->has_changed)
    count_repairs (checksums, claim);
  if (claim->changes_data)
    pages_note_activity (checksums, claim);
  LIST_REMOVE (claim, entry);
  pthread_cond_broadcast (&checksums->released);
  pthread_mutex_unlock (&checksums->lock);
  errno = saved;
}
