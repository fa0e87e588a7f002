/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.c: see table.h.
 */
#include "table.h"

#include <glib.h>
#include <libsmartcols.h>
#include <locale.h>

#include "output.h"

struct table
table_new (const char *heads)
{
  struct table table = {};

  if (heads != NULL)
    vector_add (&table, lists_split (heads));
  return table;
}

void
table_clear (struct table *table)
{
  vector_foreach (row, *table)
    strings_clear (row);
  free (table->at);
  *table = (struct table){};
}

void
table_set_head (struct table *table, unsigned column, const char *head)
{
  lists_set_text (&table->at[0].at[column], head);
}

struct strings *
table_new_row (struct table *table)
{
  vector_add (table, (struct strings){});
  return &table->at[table->count - 1];
}

void
table_add (struct strings *row, const char *format, ...)
{
  va_list args;
  char *text;

  va_start (args, format);
  if (vasprintf (&text, format, args) == -1)
    abort ();
  va_end (args);
  textfile_make_printable (text);
  /* U+0080 to U+009F are control characters too. */
  for (unsigned char *at = (unsigned char *) text; *at != '\0'; at++)
    if (*at == '\n' || *at == '\t')
      *at = ' ';
    else if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0)
      at[0] = at[1] = '?';
  vector_add (row, text);
}

void
table_add_row (struct table *table, const char *const *cells)
{
  struct strings *row = table_new_row (table);

  for (; *cells != NULL; cells++)
    table_add (row, "%s", *cells);
}

/* Returns the lines, which the caller frees.  The cells are UTF-8 in any
 * locale.
 */
static char *
lay_out (struct table rows, const char *align)
{
  struct libscols_table *table = scols_new_table ();
  locale_t before = uselocale (textfile_utf8_locale ());
  char *text = NULL;

  scols_table_enable_noheadings (table, true);
  scols_table_enable_noencoding (table, true);
  scols_table_set_termforce (table, SCOLS_TERMFORCE_NEVER);
  scols_table_set_column_separator (table, "  ");
  for (; *align != '\0'; align++)
    scols_table_new_column (
      table, "", 0, SCOLS_FL_HIDDEN | (*align == 'r' ? SCOLS_FL_RIGHT : 0));
  vector_foreach (row, rows) {
    struct libscols_line *line = scols_table_new_line (table, NULL);

    for (size_t j = 0; j < row->count; j++) {
      const char *cell = row->at[j];
      struct libscols_column *column = scols_table_get_column (table, j);

      scols_line_set_data (line, j, cell);
      if (cell[0] != '\0')
        scols_column_set_flags (
          column, scols_column_get_flags (column) & ~SCOLS_FL_HIDDEN);
    }
  }
  scols_print_table_to_string (table, &text);
  scols_unref_table (table);
  uselocale (before);
  return text;
}

void
table_print (FILE *out, struct table rows, const char *align, size_t width)
{
  CLEANUP_FREE char *text = rows.count > 0 ? lay_out (rows, align) : NULL;

  for (char *rest = text, *line; (line = strsep (&rest, "\n")) != NULL;) {
    if (width != 0 && g_utf8_strlen (line, -1) > (glong) width)
      *g_utf8_offset_to_pointer (line, (glong) width) = '\0';
    fprintf (out, "%s\n", g_strchomp (line));
  }
}
