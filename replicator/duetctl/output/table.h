/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.h: prints texts in columns.  A control character becomes a question
 * mark, so that no name or message can control the terminal.
 */
#ifndef DUET_DUETCTL_TABLE_H
#define DUET_DUETCTL_TABLE_H

#include <jansson.h>

/* Appends a cell to ROW, which is an array. */
void table_add (json_t *row, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Prints the ROWS.  ALIGN has "l" or "r" for each column.  A line is cut after
 * WIDTH characters, unless that is 0.
 */
void table_show (const json_t *rows, const char *align, size_t width);

#endif /* DUET_DUETCTL_TABLE_H */
