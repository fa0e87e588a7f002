/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.c: see table.h.
 */
#include "table.h"

#include <glib.h>
#include <libsmartcols.h>
#include <locale.h>

#include "output.h"

json_t *
table_new (const char *heads)
{
  return json_pack ("[o]", list_split (heads));
}

json_t *
table_new_row (json_t *table)
{
  json_array_append_new (table, json_array ());
  return json_array_get (table, json_array_size (table) - 1);
}

void
table_add (json_t *row, const char *format, ...)
{
  va_list args;

  va_start (args, format);
  g_autofree char *text = g_strdup_vprintf (format, args);

  va_end (args);
  /* text_json replaces the other ones.  U+0080 to U+009F control too. */
  for (unsigned char *at = (unsigned char *) text; *at != '\0'; at++)
    if (*at == '\n' || *at == '\t')
      *at = ' ';
    else if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0)
      at[0] = at[1] = '?';
  json_array_append_new (row, text_json (text));
}

void
table_add_row (json_t *table, const char *const *cells)
{
  json_t *row = table_new_row (table);

  for (; *cells != NULL; cells++)
    table_add (row, "%s", *cells);
}

/* Returns the lines, which the caller frees.  The cells are UTF-8 in any
 * locale.
 */
static char *
lay_out (const json_t *rows, const char *align)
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
  list_foreach (row, rows) {
    struct libscols_line *line = scols_table_new_line (table, NULL);

    list_foreach (cell, row) {
      struct libscols_column *column = scols_table_get_column (table, cell_i);

      scols_line_set_data (line, cell_i, json_string_value (cell));
      if (json_string_length (cell) > 0)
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
table_print (FILE *out, const json_t *rows, const char *align, size_t width)
{
  CLEANUP_FREE char *text = json_array_size (rows) > 0 ? lay_out (rows, align)
                                                       : NULL;

  for (char *rest = text, *line; (line = strsep (&rest, "\n")) != NULL;) {
    if (width != 0 && g_utf8_strlen (line, -1) > (glong) width)
      *g_utf8_offset_to_pointer (line, (glong) width) = '\0';
    fprintf (out, "%s\n", g_strchomp (line));
  }
}
