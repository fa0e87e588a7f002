/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.c: see table.h.
 */
#include "table.h"

#include <stdarg.h>

#include "output.h"

enum { COLUMNS_MAX = 16, CELL_BYTES = 2048 };

static bool
continues_character (char byte)
{
  return (byte & 0xc0) == 0x80;
}

void
table_add (json_t *row, const char *format, ...)
{
  char text[CELL_BYTES];
  va_list args;

  va_start (args, format);
  vsnprintf (text, sizeof text, format, args);
  va_end (args);
  /* text_json replaces the other ones.  U+0080 to U+009F control too. */
  for (unsigned char *at = (unsigned char *) text; *at != '\0'; at++)
    if (*at == '\n' || *at == '\t')
      *at = ' ';
    else if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0)
      at[0] = at[1] = '?';
  json_array_append_new (row, text_json (text));
}

static size_t
count_characters (const char *text)
{
  size_t count = 0;

  for (; *text != '\0'; text++)
    count += !continues_character (*text);
  return count;
}

static void
show_line (const char *line, size_t width)
{
  size_t length = 0, shown = 0;

  for (; line[length] != '\0'; length++)
    if (!continues_character (line[length]) && width != 0 && shown++ == width)
      break;
  while (length > 0 && line[length - 1] == ' ')
    length--;
  printf ("%.*s\n", (int) length, line);
}

void
table_show (const json_t *rows, const char *align, size_t width)
{
  size_t widths[COLUMNS_MAX] = { 0 };

  list_foreach (row, rows)
    list_foreach (cell, row)
      if (count_characters (json_string_value (cell)) > widths[cell_i])
        widths[cell_i] = count_characters (json_string_value (cell));
  list_foreach (row, rows) {
    CLEANUP_FREE char *line = format_text ("%s", "");

    list_foreach (cell, row) {
      const char *text = json_string_value (cell);
      int blanks = (int) (widths[cell_i] - count_characters (text));

      if (widths[cell_i] != 0)
        format_append (&line, "%*s%s%*s  ", align[cell_i] == 'r' ? blanks : 0,
                       "", text, align[cell_i] == 'r' ? 0 : blanks, "");
    }
    show_line (line, width);
  }
}
