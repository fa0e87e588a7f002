/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * textfile.c: normalizes a text file.  The result is UTF-8, and its lines end
 * with '\n'.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "textfile.h"

enum encoding { BYTES, UTF16_LE, UTF16_BE, UTF32 };

/* Byte order marks.  The longer ones must come first. */
static const struct {
  const char *bytes;
  size_t length;
  enum encoding encoding;
} byte_order_marks[] = {
  { "\xff\xfe\0\0", 4, UTF32 }, { "\0\0\xfe\xff", 4, UTF32 },
  { "\xef\xbb\xbf", 3, BYTES }, { "\xff\xfe", 2, UTF16_LE },
  { "\xfe\xff", 2, UTF16_BE },
};

/* Detects the encoding of BYTES, and sets *MARK to the length of the byte order
 * mark.  Some editors write UTF-16 without a mark.  Then every second byte of
 * the first letters is zero.
 */
static enum encoding
encoding_of (const uint8_t *bytes, size_t size, size_t *mark)
{
  const size_t count = sizeof byte_order_marks / sizeof byte_order_marks[0];

  for (size_t i = 0; i < count; i++) {
    *mark = byte_order_marks[i].length;
    if (size >= *mark && memcmp (bytes, byte_order_marks[i].bytes, *mark) == 0)
      return byte_order_marks[i].encoding;
  }
  *mark = 0;
  if (size < 4 || size % 2 != 0 || (bytes[0] == 0) == (bytes[1] == 0) ||
      (bytes[2] == 0) == (bytes[3] == 0) || (bytes[0] == 0) != (bytes[2] == 0))
    return BYTES;
  return bytes[0] == 0 ? UTF16_BE : UTF16_LE;
}

static char *
put_utf8 (char *to, uint32_t character)
{
  if (character < 0x80) {
    *to++ = (char) character;
    return to;
  }
  if (character < 0x800)
    *to++ = (char) (0xc0 | character >> 6);
  else {
    if (character < 0x10000)
      *to++ = (char) (0xe0 | character >> 12);
    else {
      *to++ = (char) (0xf0 | character >> 18);
      *to++ = (char) (0x80 | (character >> 12 & 0x3f));
    }
    *to++ = (char) (0x80 | (character >> 6 & 0x3f));
  }
  *to++ = (char) (0x80 | (character & 0x3f));
  return to;
}

static uint32_t
unit_at (const uint8_t *bytes, enum encoding encoding)
{
  return encoding == UTF16_LE ? (uint32_t) (bytes[0] | bytes[1] << 8)
                              : (uint32_t) (bytes[0] << 8 | bytes[1]);
}

/* Converts BYTES from UTF-16 to UTF-8.  file->text must have room for three
 * bytes for each two bytes of input.  Returns false if the text ends within a
 * character.
 */
static bool
from_utf16 (const uint8_t *bytes, size_t size, enum encoding encoding,
            struct textfile *file)
{
  char *to = file->text;

  if (size % 2 != 0)
    return false;
  for (size_t i = 0; i < size; i += 2) {
    uint32_t unit = unit_at (bytes + i, encoding);

    if (unit >= 0xd800 && unit < 0xdc00 && i + 2 < size) {
      uint32_t low = unit_at (bytes + i + 2, encoding);

      if (low < 0xdc00 || low > 0xdfff)
        return false;
      unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
      i += 2;
    }
    else if (unit >= 0xd800 && unit < 0xe000)
      return false;
    to = put_utf8 (to, unit);
  }
  file->length = (size_t) (to - file->text);
  return true;
}

/* Replaces "\r\n" and "\r" by "\n", and removes blanks at the ends of lines.
 * Also removes a Ctrl-Z at the end, with which DOS marks the end of a file.
 */
static void
end_lines (struct textfile *file)
{
  const char *from = file->text, *end = from + file->length;
  /* "to" is the end of the output.  "filled" is the same, but excludes trailing
   * blanks.
   */
  char *to = file->text, *filled = to;

  if (end > from && end[-1] == 0x1a)
    end--;
  for (; from < end; from++)
    if (*from == '\n' || *from == '\r') {
      if (*from == '\r' && from + 1 < end && from[1] == '\n')
        from++;
      *filled++ = '\n';
      to = filled;
    }
    else {
      *to++ = *from;
      if (*from != ' ' && *from != '\t')
        filled = to;
    }
  *filled = '\0';
  file->changed |= (size_t) (filled - file->text) != file->length;
  file->length = (size_t) (filled - file->text);
}

const char *
textfile_clean (const void *bytes, size_t size, struct textfile *file)
{
  const uint8_t *from = bytes;
  size_t mark;
  enum encoding encoding = encoding_of (from, size, &mark);
  const char *wrong = NULL;

  *file = (struct textfile){ .changed = mark > 0 || encoding != BYTES,
                             .recoded = encoding != BYTES };
  if (encoding == UTF32)
    return "it is stored as UTF-32: save it as UTF-8";
  from += mark;
  size -= mark;
  file->text = malloc (size + size / 2 + 1);
  if (file->text == NULL)
    return "out of memory";
  if (encoding == BYTES) {
    memcpy (file->text, from, size);
    file->length = size;
  }
  else if (!from_utf16 (from, size, encoding, file))
    wrong = "it is stored as UTF-16 and damaged: save it as UTF-8";
  if (wrong == NULL && memchr (file->text, '\0', file->length) != NULL)
    wrong = "it is not a text: there are zero bytes in it";
  if (wrong == NULL)
    end_lines (file);
  else
    textfile_free (file);
  return wrong;
}

/* Returns NULL, or a message that says what is wrong. */
static const char *
read_all (int fd, uint8_t *buffer, size_t *size)
{
  *size = 0;
  while (*size <= TEXTFILE_MAX) {
    ssize_t got = read (fd, buffer + *size, TEXTFILE_MAX + 1 - *size);

    if (got == 0)
      return NULL;
    if (got > 0)
      *size += (size_t) got;
    else if (errno != EINTR)
      return strerror (errno);
  }
  return "it has more than 1 MiB: is it the right file?";
}

const char *
textfile_read (const char *path, struct textfile *file)
{
  int fd = open (path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
  uint8_t *buffer = NULL;
  const char *wrong;
  struct stat st;
  size_t size;

  *file = (struct textfile){ .text = NULL };
  if (fd == -1 || fstat (fd, &st) == -1)
    wrong = strerror (errno);
  else if (S_ISDIR (st.st_mode))
    wrong = "it is a directory, not a file";
  else if ((buffer = malloc (TEXTFILE_MAX + 1)) == NULL)
    wrong = "out of memory";
  else {
    wrong = read_all (fd, buffer, &size);
    if (wrong == NULL)
      wrong = textfile_clean (buffer, size, file);
    explicit_bzero (buffer, size);
  }
  free (buffer);
  if (fd != -1)
    close (fd);
  return wrong;
}

/* Returns the number of bytes of the UTF-8 character at TEXT, or 0 if it is
 * invalid.
 */
static size_t
utf8_length (const uint8_t *text)
{
  static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
  size_t length = text[0] < 0x80 ? 1
    : text[0] >> 5 == 6          ? 2
    : text[0] >> 4 == 14         ? 3
    : text[0] >> 3 == 30         ? 4
                                 : 0;
  uint32_t character = length > 1 ? text[0] & (0x7fu >> length) : text[0];

  for (size_t i = 1; i < length; i++) {
    if (text[i] >> 6 != 2)
      return 0;
    character = character << 6 | (text[i] & 0x3f);
  }
  if (length == 0 || character < least[length] || character > 0x10ffff ||
      (character >= 0xd800 && character < 0xe000))
    return 0;
  return length;
}

bool
textfile_is_utf8 (const char *text)
{
  const uint8_t *at = (const uint8_t *) text;

  while (*at != '\0') {
    size_t length = utf8_length (at);

    if (length == 0)
      return false;
    at += length;
  }
  return true;
}

void
textfile_make_printable (char *text)
{
  while (*text != '\0') {
    size_t length = utf8_length ((const uint8_t *) text);

    if (length == 0 || *text == 0x7f ||
        ((unsigned char) *text < ' ' && *text != '\n' && *text != '\t')) {
      *text = '?';
      length = 1;
    }
    text += length;
  }
}

void
textfile_plain_blanks (char *text)
{
  static const struct {
    const char *character, *plain;
  } blanks[] = {
    { "\xc2\xa0", " " },     /* no-break space */
    { "\xe2\x80\xaf", " " }, /* narrow no-break space */
    { "\xe3\x80\x80", " " }, /* full-width space */
    { "\xe2\x80\x8b", "" },  /* zero-width space */
    /* Byte order mark in the middle, from a file that was appended. */
    { "\xef\xbb\xbf", "" },
  };
  char *to = text;

  while (*text != '\0') {
    size_t i = 0, count = sizeof blanks / sizeof blanks[0];

    while (i < count &&
           strncmp (text, blanks[i].character, strlen (blanks[i].character)) !=
             0)
      i++;
    if (i == count)
      *to++ = *text++;
    else {
      text += strlen (blanks[i].character);
      if (blanks[i].plain[0] != '\0')
        *to++ = blanks[i].plain[0];
    }
  }
  *to = '\0';
}

char *
textfile_trim (char *text)
{
  size_t length;

  text += strspn (text, " \t\n\v\f");
  length = strlen (text);
  while (length > 0 && strchr (" \t\n\v\f", text[length - 1]) != NULL)
    length--;
  text[length] = '\0';
  return text;
}

void
textfile_free (struct textfile *file)
{
  if (file->text != NULL)
    explicit_bzero (file->text, file->length);
  free (file->text);
  file->text = NULL;
  file->length = 0;
}

const char *
textfile_check_pem (const char *path)
{
  struct textfile file;
  const char *wrong = textfile_read (path, &file);

  if (wrong == NULL && file.recoded)
    wrong = "it is stored as UTF-16: save it as UTF-8";
  textfile_free (&file);
  return wrong;
}

/* Strips the quotes and any trailing comment from *VALUE.  In an unquoted
 * value, "#" starts a comment only at the beginning or after a blank.  Returns
 * NULL on success, or an error message.
 */
static const char *
cut_value (char **value)
{
  char *text = *value;

  if (text[0] == '"' || text[0] == '\'') {
    char *end = strchr (text + 1, text[0]);

    if (end == NULL)
      return "the closing quote is missing";
    *value = text + 1;
    *end = '\0';
    text = textfile_trim (end + 1);
    return text[0] == '\0' || text[0] == '#'
      ? NULL
      : "there is text after the closing quote";
  }
  for (char *at = text; *at != '\0'; at++)
    if (*at == '#' && (at == text || at[-1] == ' ' || at[-1] == '\t')) {
      *at = '\0';
      break;
    }
  *value = textfile_trim (text);
  return NULL;
}

bool
textfile_next_setting (struct textfile_setting *setting)
{
  char *text;

  do {
    if (setting->rest == NULL)
      return false;
    text = strsep (&setting->rest, "\n");
    textfile_plain_blanks (text);
    text = textfile_trim (text);
    setting->line++;
  } while (text[0] == '\0' || text[0] == '#' || text[0] == ';');
  setting->key = text;
  setting->value = NULL;
  setting->wrong = "not KEY=VALUE";
  if (text[0] == '=' || strchr (text, '=') == NULL)
    return true;
  setting->key = textfile_trim (strsep (&text, "="));
  for (char *at = setting->key; *at != '\0'; at++)
    *at = (char) tolower ((unsigned char) *at);
  setting->value = textfile_trim (text);
  setting->wrong = cut_value (&setting->value);
  return true;
}
