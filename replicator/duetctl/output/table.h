/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.h: prints texts in columns.  A control character becomes a question
 * mark, so that no name or message can control the terminal.
 */
#ifndef DUET_DUETCTL_TABLE_H
#define DUET_DUETCTL_TABLE_H

#include <glib.h>
#include <stdio.h>

/* A table is an array of rows, and a row is an array of texts.  HEADS are the
 * cells of the first row, separated by commas.  If they are NULL, the table
 * begins without a row.
 */
GPtrArray *table_new (const char *heads);
/* Names a COLUMN that is shown only if it is needed. */
void table_set_head (GPtrArray *table, unsigned column, const char *head);
/* Appends an empty row, which belongs to TABLE. */
GPtrArray *table_new_row (GPtrArray *table);
/* Appends a cell to ROW. */
void table_add (GPtrArray *row, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Appends a row with CELLS, a list that ends with NULL. */
void table_add_row (GPtrArray *table, const char *const *cells);
/* Prints the ROWS, without the columns that are empty.  ALIGN has "l" or "r"
 * for each column.  A line is cut after WIDTH characters, unless that is 0.
 */
void table_print (FILE *out, const GPtrArray *rows, const char *align,
                  size_t width);

#endif /* DUET_DUETCTL_TABLE_H */
