/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resyncs.c: the part of "duetctl list" that shows the resync queue of this
 * host, and the time until all volumes have two copies.
 */
#include "duetctl/output/table.h"
#include "status.h"

struct row {
  const char *volume;
  uint64_t position, left_bytes, rate;
  bool waits;
};

static struct row
row_of (const json_t *volume, const json_t *resync)
{
  return (struct row){
    .volume = format_get_text (volume, "volume"),
    .position = number_at (resync, "position"),
    .left_bytes = number_at (resync, "total_bytes") -
      number_at (resync, "done_bytes"),
    .rate = number_at (resync, "bytes_per_second"),
    .waits = is_true (resync, "waiting"),
  };
}

static int
compare_rows (const void *a, const void *b)
{
  const struct row *x = a, *y = b;

  if (x->position != y->position)
    return x->position < y->position ? -1 : 1;
  return strcmp (x->volume, y->volume);
}

/* ARE_ALL is true if the volumes without a row need no repair. */
static void
show_rows (const struct row *rows, size_t count, bool are_all)
{
  char time[SIZE_TEXT];
  uint64_t left_bytes = 0, rate = 0;
  g_autoptr (GPtrArray) table = table_new ("RESYNC,LEFT,SPEED");

  for (const struct row *row = rows; row < rows + count; row++) {
    GPtrArray *cells = table_new_row (table);

    table_add (cells, "%s", row->volume);
    table_add (cells, "%s", SIZE_OF (row->left_bytes));
    table_add (cells, "%s%s", row->waits ? "waiting" : SIZE_OF (row->rate),
               row->waits ? "" : "/s");
    left_bytes += row->left_bytes;
    rate += row->rate;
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
resyncs_show (const json_t *list)
{
  CLEANUP_FREE struct row *rows = calloc (json_array_size (list) + 1,
                                          sizeof *rows);
  size_t count = 0, targets = 0;
  bool are_all = true;

  if (rows == NULL)
    return;
  list_foreach (volume, list) {
    const json_t *resync = json_object_get (volume, "resync");
    const char *state = format_get_text (volume, "state");
    bool healthy = is_true (volume, "healthy");

    /* A primary's resync is a reconcile: the volume already has two copies. */
    if (json_is_object (resync) && strcmp (state, "solo") == 0)
      rows[count++] = row_of (volume, resync);
    else
      are_all &= healthy && strcmp (state, "solo") != 0;
    targets += strcmp (state, "syncing") == 0 &&
      json_is_string (json_object_get (volume, "served_by"));
  }
  qsort (rows, count, sizeof *rows, compare_rows);
  if (count > 0)
    show_rows (rows, count, are_all);
  if (targets > 0)
    printf ("Resyncs to this host: %zu.  For their queue, run duetctl list on "
            "the other host.\n",
            targets);
}
