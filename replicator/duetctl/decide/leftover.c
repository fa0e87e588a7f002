/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * leftover.c: the rules for the remains of an interrupted create.
 */
#include "leftover.h"

#include <stddef.h>

static bool
is_fresh (const struct leftover *found)
{
  return found->is_begun && !found->keeps && found->use < USE_SERVED;
}

bool
leftover_is_disposable (const struct leftover *found)
{
  return found->use == USE_NONE || is_fresh (found);
}

bool
leftover_is_unfinished (const struct leftover *found, bool is_second)
{
  if (!found->exists)
    return found->is_begun;
  if (!found->is_valid || found->is_in_use)
    return false;
  if (found->keeps)
    return found->is_begun ||
      (is_second && !found->is_in_charge && found->has_same_port);
  if (found->is_begun)
    return is_fresh (found);
  /* The copy of a complete volume is blank after its disk was replaced. */
  if (!is_second)
    return found->use == USE_NONE && !found->is_recorded;
  /* If a command of the other node arrives late, it must not delete a volume
   * that works.
   */
  return found->use == USE_NONE ||
    (found->use == USE_CONNECTED && !found->is_connected);
}

struct leftover_erasure
leftover_choose_erasure (const struct leftover *found,
                         const struct leftover_erasure *earlier)
{
  /* A copy that is only blank may have a peer with the last copy. */
  bool is_unfinished = found->is_valid && is_fresh (found);

  if (earlier != NULL && (is_unfinished || !found->is_valid))
    return *earlier;
  return (struct leftover_erasure){ is_unfinished, is_unfinished };
}
