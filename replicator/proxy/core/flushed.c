/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flushed.c: a list of the flushed writes that wait for the state file.
 */
#include "flushed.h"

#include <stddef.h>

void
flushed_add (struct flushed *flushed, struct flushed_write *write, void *data,
             const struct last_served *last)
{
  *write = (struct flushed_write){ .data = data, .change = last->change };
  STAILQ_INSERT_TAIL (flushed, write, next);
}

void *
flushed_take (struct flushed *flushed)
{
  struct flushed_write *first = STAILQ_FIRST (flushed);

  if (first == NULL)
    return NULL;
  STAILQ_REMOVE_HEAD (flushed, next);
  return first->data;
}

void *
flushed_take_saved (struct flushed *flushed, const struct last_served *last)
{
  const struct flushed_write *first = STAILQ_FIRST (flushed);

  if (first == NULL || !last_served_is_durable (last, first->change))
    return NULL;
  return flushed_take (flushed);
}
