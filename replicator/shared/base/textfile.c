/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * textfile.c: normalizes a text file.  The C library decodes its UTF-8, and
 * no other encoding is read.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

#include "textfile.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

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
  size_t mark = strlen (BYTE_ORDER_MARK);

  if (size < mark || memcmp (bytes, BYTE_ORDER_MARK, mark) != 0)
    mark = 0;
  *file = (struct textfile){ .text = NULL };
  if (memchr (bytes, '\0', size) != NULL)
    return "it is not a text in UTF-8, because it has zero bytes.  If it is "
           "UTF-16 (\"Unicode\" on Windows), save it as UTF-8";
  file->text = strndup ((const char *) bytes + mark, size - mark);
  if (file->text == NULL)
    return "out of memory";
  file->length = size - mark;
  file->changed = mark > 0;
  end_lines (file);
  return NULL;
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

static locale_t utf8;

/* The package libc-bin has this locale. */
static void
load_utf8 (void)
{
  utf8 = newlocale (LC_CTYPE_MASK, "C.UTF-8", (locale_t) 0);
}

locale_t
textfile_utf8_locale (void)
{
  static pthread_once_t once = PTHREAD_ONCE_INIT;

  pthread_once (&once, load_utf8);
  return utf8;
}

/* Returns the number of bytes of the UTF-8 character at TEXT, or 0 if it is
 * invalid.  The C library also accepts numbers beyond Unicode.
 */
static size_t
utf8_length (const uint8_t *text)
{
  enum { LONGEST = 4, LAST_CHARACTER = 0x10ffff };
  wchar_t character;

  if (text[0] < 0x80)
    return 1;
  locale_t before = uselocale (textfile_utf8_locale ());
  size_t length = mbrtowc (&character, (const char *) text,
                           strnlen ((const char *) text, LONGEST),
                           &(mbstate_t){ 0 });

  uselocale (before);
  return length <= LONGEST && character <= LAST_CHARACTER ? length : 0;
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
    { BYTE_ORDER_MARK, "" },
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
