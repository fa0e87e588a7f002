/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shortcuts.c: faster ways to parse and format texts, which is most of a run.
 * Nothing here changes the course of a run.
 */
#include <stdarg.h>
#include <xxhash.h>

#include "duetctl/load/guest-load.h"
#include "world.h"

enum { CONF_SLOTS = 1024, JSON_SLOTS = 128 };

static uint64_t
hash_text (const char *text, uint64_t before)
{
  return splitmix_hash (before) ^ XXH3_64bits (text, strlen (text));
}

/* ------------------------------------------------------------ configuration */

typeof (conf_read) __real_conf_read;
typeof (conf_parse) __real_conf_parse;
typeof (conf_parse_in_pair) __real_conf_parse_in_pair;

/* Returns the place for the file PATH with TEXT.  A new place has NULL. */
static struct volume_conf **
find_conf (const char *path, const char *text, const char *pair_text)
{
  static struct volume_conf *confs[CONF_SLOTS];
  static uint64_t hashes[CONF_SLOTS];

  if (pair_text == NULL)
    pair_text = disk_text (running->host->disk, PAIR_FILE);
  uint64_t hash = hash_text (path, hash_text (text, hash_text (pair_text, 0)));

  if (hashes[hash % CONF_SLOTS] != hash)
    confs[hash % CONF_SLOTS] = NULL;
  hashes[hash % CONF_SLOTS] = hash;
  return &confs[hash % CONF_SLOTS];
}

WRAP (struct volume_conf *, conf_read, const char *path, char error[CONF_ERROR])
{
  const char *text = disk_text (running->host->disk, path);
  struct volume_conf **conf = find_conf (path, text, NULL);

  if (*conf == NULL || text[0] == '\0')
    *conf = __real_conf_read (path, error);
  return *conf;
}

WRAP (struct volume_conf *, conf_parse, const char *path, const void *bytes,
      size_t size, char error[CONF_ERROR])
{
  CLEANUP_FREE char *text = strndup (bytes, size);
  struct volume_conf **conf = find_conf (path, text, "");

  if (*conf == NULL)
    *conf = __real_conf_parse (path, bytes, size, error);
  return *conf;
}

WRAP (struct volume_conf *, conf_parse_in_pair, const char *path,
      const char *text, const char *pair_text, char error[CONF_ERROR])
{
  struct volume_conf **conf = find_conf (path, text, pair_text);

  if (*conf == NULL)
    *conf = __real_conf_parse_in_pair (path, text, pair_text, error);
  return *conf;
}

/* duetctl never changes a parsed configuration, so all processes share it. */
WRAP (void, conf_free, struct volume_conf *conf UNUSED)
{
}

/* --------------------------------------------------------------------- JSON */

typeof (json_loadb) __real_json_loadb;
typeof (json_dumps) __real_json_dumps;

/* Like find_conf. */
static json_t **
find_json (const char *text, size_t size)
{
  static json_t *values[JSON_SLOTS];
  static uint64_t hashes[JSON_SLOTS];
  uint64_t hash = XXH3_64bits (text, size);

  if (hashes[hash % JSON_SLOTS] != hash)
    json_decrefp (&values[hash % JSON_SLOTS]);
  hashes[hash % JSON_SLOTS] = hash;
  return &values[hash % JSON_SLOTS];
}

/* Unlike json_deep_copy, this shares strings and numbers. */
static json_t *
copy_json (json_t *value)
{
  json_t *copy;

  if (json_is_object (value)) {
    copy = json_object ();
    object_foreach (key, item, value)
      json_object_set_new_nocheck (copy, key, copy_json (item));
  }
  else if (json_is_array (value)) {
    copy = json_array ();
    list_foreach (item, value)
      json_array_append_new (copy, copy_json (item));
  }
  else
    copy = json_incref (value);
  return copy;
}

WRAP (json_t *, json_loadb, const char *text, size_t size, size_t flags,
      json_error_t *error)
{
  json_t **value = find_json (text, size);

  if (*value == NULL)
    *value = __real_json_loadb (text, size, 0, NULL);
  if (*value == NULL)
    return __real_json_loadb (text, size, flags, error);
  if (error != NULL)
    error->position = (int) size;
  /* duetctl changes at most the first level of a report that it has read. */
  return has_key (*value, "other_data") ? json_copy (*value)
                                        : copy_json (*value);
}

WRAP (json_t *, json_loads, const char *text, size_t flags, json_error_t *error)
{
  return text != NULL ? json_loadb (text, strlen (text), flags, error) : NULL;
}

static char dumped[1 << 20];

static char *
append (char *end, char letter)
{
  *end = letter;
  return end + 1;
}

static char *
dump_string (char *end, const char *text)
{
  const char *limit = dumped + sizeof dumped / 2;

  for (*end++ = '"'; *text != '\0' && end < limit; text++)
    if (*text == '\n')
      end = stpcpy (end, "\\n");
    else if ((unsigned char) *text < ' ' || *text == '"' || *text == '\\')
      end += sprintf (end, "\\u%04x", *text);
    else
      *end++ = *text;
  require (end < limit, "a JSON text is too long");
  return append (end, '"');
}

static char *
dump_digits (char *end, uint64_t number)
{
  if (number >= 10)
    end = dump_digits (end, number / 10);
  *end = (char) ('0' + number % 10);
  return end + 1;
}

/* Appends VALUE and a comma at END, and returns the new end. */
static char *
dump (char *end, json_t *value)
{
  if (json_is_object (value)) {
    *end++ = '{';
    object_foreach (key, item, value)
      end = dump (append (dump_string (end, key), ':'), item);
    end = append (end - (end[-1] == ','), '}');
  }
  else if (json_is_array (value)) {
    *end++ = '[';
    list_foreach (item, value)
      end = dump (end, item);
    end = append (end - (end[-1] == ','), ']');
  }
  else if (json_is_string (value))
    end = dump_string (end, json_string_value (value));
  else if (json_is_integer (value) && json_integer_value (value) >= 0)
    end = dump_digits (end, (uint64_t) json_integer_value (value));
  else if (json_is_number (value))
    end += json_dumpb (value, end, 64, JSON_ENCODE_ANY);
  else
    end = stpcpy (end,
                  json_is_true (value)     ? "true"
                    : json_is_null (value) ? "null"
                                           : "false");
  return append (end, ',');
}

/* Another process is about to parse this text. */
WRAP (char *, json_dumps, const json_t *value, size_t flags)
{
  json_t *own = (json_t *) (uintptr_t) value;

  if (!json_is_object (value) && !json_is_array (value))
    return __real_json_dumps (value, flags);
  size_t size = (size_t) (dump (dumped, own) - dumped) - 1;
  json_t **known = find_json (dumped, size);

  if (*known == NULL)
    *known = copy_json (own);
  return strndup (dumped, size);
}

WRAP (void, terminal_show_json, struct schema_ref answer)
{
  CLEANUP_FREE char *text = schema_dump (answer);

  if (text != NULL)
    fputs (text, stdout);
}

/* -------------------------------------------------------------------- files */

/* The real functions open each folder of a path, as a guard against links. */
WRAP (char *, files_load_text, const char *path)
{
  const struct inode *inode = disk_find (running->host->disk, path);

  return inode != NULL && inode->size > 0
    ? strndup ((const char *) inode->bytes, inode->size)
    : NULL;
}

typeof (files_save_text) __real_files_save_text;

/* A change in /run never fails. */
WRAP (bool, files_save_text, const char *path, const char *text, mode_t mode)
{
  if (text == NULL || !starts_with (path, "/run/"))
    return __real_files_save_text (path, text, mode);
  disk_store (running->host->disk, path, text, strlen (text));
  return true;
}

/* -------------------------------------------------------------------- texts */

/* Most formats have only %s and %c.  Returns the length of the whole result. */
static size_t
format_into (char *text, size_t size, const char *format, va_list arguments)
{
  size_t length = 0;

  for (const char *at = format; (at = strchr (at, '%')) != NULL; at++)
    if (at[1] != 's' && at[1] != 'c')
      return (size_t) vsnprintf (text, size, format, arguments);
  while (*format != '\0') {
    const char *part = format;
    size_t count = (size_t) (strchrnul (format, '%') - format);
    char letter[2] = "";

    format += count > 0 ? count : 2;
    if (count == 0) {
      if (part[1] == 'c')
        letter[0] = (char) va_arg (arguments, int);
      part = part[1] == 'c' ? letter : va_arg (arguments, const char *);
      count = strlen (part);
    }
    require (length + count < size, "a text is too long");
    memcpy (text + length, part, count);
    length += count;
  }
  text[length] = '\0';
  return length;
}

WRAP (int, vasprintf, char **text, const char *format, va_list arguments)
{
  size_t length = format_into (dumped, sizeof dumped, format, arguments);

  *text = strdup (dumped);
  return (int) length;
}

WRAP (int, asprintf, char **text, const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  int length = vasprintf (text, format, arguments);

  va_end (arguments);
  return length;
}

WRAP (char *, files_format, char text[PATH_MAX], const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  format_into (text, PATH_MAX, format, arguments);
  va_end (arguments);
  return text;
}

/* ------------------------------------------------------------------ display */

/* The load decides nothing. */
WRAP (struct guest_load, guest_load_measure,
      const struct volume_conf *pair UNUSED,
      const struct volumes *volumes UNUSED,
      const struct volume_rows *rows UNUSED)
{
  return (struct guest_load){};
}
