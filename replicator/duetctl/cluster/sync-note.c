/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync-note.c: what a sync notes about a volume: its error, or its task.
 */
#include "cluster.h"
#include "duetctl/host/task.h"

void
sync_note_error (struct cluster *cluster, const char *key)
{
  struct advice *advice = NULL;
  CLEANUP_FREE char *text = complain_take_advised (&advice);

  if (lists_get (cluster->errors, key) == NULL)
    vector_add (&cluster->advice, NULL);
  lists_set (&cluster->errors, key, text);
  const struct pair *error = vector_find (cluster->errors, key, key);
  struct advice **place = &cluster->advice.at[error - cluster->errors.at];

  advice_free (place);
  *place = advice;
}

void
sync_note_forget (struct cluster *cluster)
{
  vector_foreach (advice, cluster->advice)
    advice_free (advice);
  free (cluster->advice.at);
  cluster->advice = (struct advice_list){};
  pairs_clear (&cluster->errors);
}

/* The task has no content. */
bool
sync_note_task (const char *name)
{
  return task_write (name, TASK_PLACE, AS (pairs, &(struct pairs){}));
}
