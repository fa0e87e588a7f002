/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * edit.c: makes and checks a new text for pair.conf or VOLUME.conf.  The user's
 * comments, and the order and spelling of the unchanged lines, stay as they
 * are.
 */
#include "apply.h"

char *
edit_pair (const struct volume_conf *pair, const char *text,
           const char *const lines[CONF_LINES_MAX])
{
  size_t next = 0;
  char *result = NULL;

  for (unsigned number = 1; *text != '\0'; number++) {
    int length = (int) strcspn (text, "\n");
    bool is_setting = next < pair->count && pair->lines[next].line == number;
    const char *replacement = is_setting ? lines[next++] : NULL;

    if (replacement != NULL)
      format_append (&result, "%s", replacement);
    else
      format_append (&result, "%.*s\n", length, text);
    text += length + (text[length] == '\n');
  }
  return result;
}

char *
edit_setting (const struct volume_conf *conf, const char *text,
              const char *setting)
{
  const size_t length = strcspn (setting, "=");
  CLEANUP_FREE char *line = format_text ("%s\n", setting);
  const char *lines[CONF_LINES_MAX] = { NULL };
  const char *missing = setting[length + 1] != '\0' ? line : "";

  for (size_t i = 0; i < conf->count; i++)
    if (strcmp (conf->lines[i].path, conf->path) == 0 &&
        strncmp (conf->lines[i].key, setting, length) == 0 &&
        conf->lines[i].key[length] == '\0') {
      lines[i] = missing;
      missing = "";
    }

  char *result = edit_pair (conf, text, lines);

  format_append (&result, "%s", missing);
  return result;
}

struct volume_conf *
edit_parse (const char *text)
{
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  char error[CONF_ERROR];
  struct volume_conf *pair = conf_parse (path, text, strlen (text), error);

  return pair != NULL ? pair : fail_with (NULL, "%s", error);
}
