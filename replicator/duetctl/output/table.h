/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.h: prints texts in columns.  A control character becomes a question
 * mark, so that no name or message can control the terminal.
 */
#ifndef DUET_DUETCTL_TABLE_H
#define DUET_DUETCTL_TABLE_H

#include <stdio.h>

#include "base/lists.h"

/* The rows.  AUTO (table, NAME) frees them. */
VECTOR (table, struct strings);

/* HEADS are the cells of the first row, separated by commas.  If they are NULL,
 * the table begins without a row.
 */
struct table table_new (const char *heads);
void table_clear (struct table *table);
/* Names a COLUMN that is shown only if it is needed. */
void table_set_head (struct table *table, unsigned column, const char *head);
/* Appends an empty row, which is valid until the next one. */
struct strings *table_new_row (struct table *table);
/* Appends a cell to ROW. */
void table_add (struct strings *row, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Appends a row with CELLS, a list that ends with NULL. */
void table_add_row (struct table *table, const char *const *cells);
/* Prints the ROWS, without the columns that are empty.  ALIGN has "l" or "r"
 * for each column.  A line is cut after WIDTH characters, unless that is 0.
 */
void table_print (FILE *out, struct table rows, const char *align,
                  size_t width);

#endif /* DUET_DUETCTL_TABLE_H */
