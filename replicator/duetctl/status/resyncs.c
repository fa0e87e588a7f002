/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resyncs.c: the part of "duetctl list" that shows the resync queue of this
 * host, and the time until all volumes have two copies.
 */
#include "duetctl/host/files.h"
#include "duetctl/output/table.h"
#include "status.h"

VECTOR (queue, const struct volume_row *);

static int
compare_rows (const void *a, const void *b)
{
  const struct volume_row *x = *(void *const *) a, *y = *(void *const *) b;

  if (x->status.resync.position != y->status.resync.position)
    return x->status.resync.position < y->status.resync.position ? -1 : 1;
  return strcmp (x->name, y->name);
}

/* ARE_ALL is true if the volumes that are not in QUEUE need no repair. */
static void
show_queue (struct queue queue, bool are_all)
{
  char time[SIZE_TEXT];
  uint64_t left_bytes = 0, rate = 0;
  AUTO (table, table) = table_new ("RESYNC,LEFT,SPEED");

  for (size_t i = 0; i < queue.count; i++) {
    const struct volume_row *row = queue.at[i];
    const struct node_resync *resync = &row->status.resync;
    uint64_t left = resync->total_bytes - resync->done_bytes;

    table_add_row (
      &table,
      WORDS (row->name, SIZE_OF (left),
             resync->waits
               ? "waiting"
               : files_text ("%s/s", SIZE_OF (resync->bytes_per_second))));
    left_bytes += left;
    rate += resync->bytes_per_second;
  }
  putchar ('\n');
  table_print (stdout, table, "lrl", 0);
  printf ("%s left", SIZE_OF (left_bytes));
  if (rate > 0)
    printf (": %s volumes have two copies in about %s",
            are_all ? "all" : "these", format_clock (left_bytes / rate, time));
  printf ("\n");
}

void
resyncs_show (const struct volume_rows *rows)
{
  CLEANUP_VECTOR struct queue queue = {};
  size_t targets = 0;
  bool are_all = true;

  rows_foreach (row, rows) {
    enum core_state state = row->status.state.state;

    /* A primary's resync is a reconcile: the volume already has two copies. */
    if (row->status.resync.exists && state == STATE_SOLO)
      vector_add (&queue, row);
    else
      are_all &= row->facts.is_healthy && state != STATE_SOLO;
    targets += state == STATE_SYNCING && row->facts.served_by != NULL;
  }
  if (queue.count > 0) {
    qsort (queue.at, queue.count, sizeof *queue.at, compare_rows);
    show_queue (queue, are_all);
  }
  if (targets > 0)
    printf ("Resyncs to this host: %zu.  For their queue, run duetctl list on "
            "the other host.\n",
            targets);
}
