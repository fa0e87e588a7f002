/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * applied.c: stores pair.conf, and tells the user's edits from the rest.
 */
#include "applied.h"

#define APPLIED files_text ("%s/" PAIR_NAME ".applied", conf_folder ())

#define SELF pair
static SCHEMA_STRUCT (pair, TUPLE, FIELD (key, NULL),
                      FIELD_CONTENT (value, NULL, .keeps_null = true));
#undef SELF
const struct schema applied_files_schema = { .kind = SCHEMA_MAP,
                                             .size = sizeof (struct pairs),
                                             .item = &pair_schema };

/* -------------------------------------------------------------------- merge */

static struct strings
split_lines (const char *text)
{
  struct strings lines = {};

  while (*text != '\0') {
    size_t length = strcspn (text, "\n");

    lists_add_text (&lines, "%.*s", (int) length, text);
    text += length + (text[length] == '\n');
  }
  return lines;
}

/* If a setting can be repeated, its value is a part of the key.  For node= and
 * pool=, that is only the name.
 */
static size_t
key_length (const char *line)
{
  size_t length = strcspn (line, "=");
  struct conf_line setting = { .key = files_text ("%.*s", (int) length, line) };

  if (strcmp (setting.key, "node") == 0 || strcmp (setting.key, "pool") == 0)
    return strcspn (line, " \t");
  conf_identify (&setting);
  return line[0] == '#' || option_adds_up (setting.option) ? strlen (line)
                                                           : length;
}

/* Returns the one of LINES that has the key of LINE, or NULL. */
static const char *
find_key (struct strings lines, const char *line)
{
  size_t length = key_length (line);

  vector_foreach (one, lines) {
    const char *other = *one;

    if (key_length (other) == length && strncmp (other, line, length) == 0)
      return other;
  }
  return NULL;
}

char *
applied_merge (const char *before, const char *after, const char *text)
{
  AUTO (strings, old) = split_lines (before);
  AUTO (strings, new) = split_lines (after);
  AUTO (strings, lines) = split_lines (text);
  char *result = format_text ("%s", "");

  vector_foreach (one, lines) {
    const char *line = *one;

    if (lists_has_text (old, line) && !lists_has_text (new, line))
      line = find_key (new, line);
    if (line != NULL)
      format_append (&result, "%s\n", line);
  }
  vector_foreach (one, new) {
    const char *line = *one;

    if (find_key (old, line) == NULL && find_key (lines, line) == NULL)
      format_append (&result, "%s\n", line);
  }
  return result;
}

/* -------------------------------------------------------------------- files */

static struct volume_conf *
parse (const char *text)
{
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  char error[CONF_ERROR];

  return text != NULL ? conf_parse (path, text, strlen (text), error) : NULL;
}

struct volume_conf *
applied_conf (const struct volume_conf *pair)
{
  CLEANUP_FREE char *text = conf_files_text (APPLIED);
  struct volume_conf *conf = parse (text);
  const char *applied = conf_value (conf, "etcd-ca");
  const char *present = conf_value (pair, "etcd-ca");

  /* This file is outdated if only pair.conf has got the next etcd. */
  if (applied != NULL && present != NULL && strcmp (applied, present) == 0)
    return conf;
  conf_free (conf);
  return NULL;
}

char *
applied_text (const struct volume_conf *pair)
{
  CLEANUP_CONF struct volume_conf *conf = applied_conf (pair);

  return conf != NULL ? conf_files_text (APPLIED) : NULL;
}

/* Returns TEXT with the edits of the present pair.conf, or NULL. */
static char *
add_edits (const char *path, const char *text)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  CLEANUP_FREE char *applied = applied_text (pair),
                    *present = conf_files_text (path);

  if (applied == NULL || present == NULL || strcmp (applied, present) == 0)
    return NULL;
  CLEANUP_FREE char *merged = applied_merge (applied, present, text);
  CLEANUP_CONF struct volume_conf *conf = parse (merged);

  return conf != NULL ? format_text ("%s", merged) : NULL;
}

/* pair.conf comes first.  If the second write is lost, the new text looks like
 * an edit, and no edit is undone.
 */
static bool
store_pair (const char *path, const char *text, bool keeps_edits)
{
  CLEANUP_FREE char *edited = keeps_edits ? add_edits (path, text) : NULL;
  CLEANUP_CONF struct volume_conf *conf = parse (text);

  return conf_files_write (path, edited != NULL ? edited : text) &&
    (!conf_is_cluster (conf) || conf_files_write (APPLIED, text));
}

bool
applied_store (struct pairs files, bool keeps_edits)
{
  CLEANUP_FREE char *pair_path = conf_path (PAIR_NAME);

  vector_foreach (file, files)
    if (file->value == NULL ||
        !(strcmp (file->key, pair_path) == 0
            ? store_pair (file->key, file->value, keeps_edits)
            : conf_files_write (file->key, file->value)))
      return false;
  return true;
}

bool
applied_change (const struct volume_conf *pair, const char *text)
{
  CLEANUP_FREE char *applied = applied_text (pair);
  CLEANUP_FREE char *present = conf_files_text (pair->path);

  if (applied == NULL || present == NULL)
    return true;
  CLEANUP_FREE char *next = applied_merge (present, text, applied);

  return conf_files_write (APPLIED, next);
}
