/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-queue.c: release 0.8 has one "queue" in the record, for a rebalance, and
 * marks the hosts of a removal as "leaving".  Both become jobs.
 */
#include <sys/param.h>

#include "migrate.h"

bool
old_queue_exists (const struct cluster_record *record)
{
  vector_foreach (host, record->hosts)
    if (host->was_leaving)
      return true;
  return record->old_queue.exists;
}

static void
convert_queue (struct cluster_record *record)
{
  struct cluster_job job = record->old_queue;

  record->old_queue = (struct cluster_job){};
  lists_set_text (&job.kind, cluster_record_kind_word (QUEUE_FOR_REBALANCE));
  vector_foreach (move, job.moves) {
    strcpy (move->runner, move->from);
    job.last_number = MAX (job.last_number, move->number);
  }
  vector_add (&record->jobs, job);
}

/* The removal has no moves until its command is repeated. */
static void
convert_removal (struct cluster_record *record)
{
  struct cluster_job job = { .exists = true, .id = record->revision };

  vector_foreach (host, record->hosts) {
    if (host->was_leaving)
      lists_add_text (&job.leaving, "%s", host->id);
    host->was_leaving = false;
  }
  if (job.leaving.count == 0)
    return;
  job.kind = lists_copy_text (cluster_record_kind_word (QUEUE_FOR_REMOVAL));
  vector_add (&record->jobs, job);
}

bool
old_queue_convert (struct cluster_record *record)
{
  bool exists = old_queue_exists (record);

  if (record->old_queue.exists)
    convert_queue (record);
  convert_removal (record);
  return exists;
}
