/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.h: prints texts in columns.  A control character becomes a question
 * mark, so that no name or message can control the terminal.
 */
#ifndef DUET_DUETCTL_TABLE_H
#define DUET_DUETCTL_TABLE_H

#include <jansson.h>

/* A table is an array of rows, and a row is an array of texts.  HEADS are the
 * cells of the first row, separated by commas.
 */
json_t *table_new (const char *heads);
/* Appends an empty row, which belongs to TABLE. */
json_t *table_new_row (json_t *table);
/* Appends a cell to ROW. */
void table_add (json_t *row, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Appends a row with CELLS, a list that ends with NULL. */
void table_add_row (json_t *table, const char *const *cells);
/* Prints the ROWS, without the columns that are empty.  ALIGN has "l" or "r"
 * for each column.  A line is cut after WIDTH characters, unless that is 0.
 */
void table_print (FILE *out, const json_t *rows, const char *align,
                  size_t width);

#endif /* DUET_DUETCTL_TABLE_H */
