/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keys.c: looks up a key from VOLUME.conf in the option tables, and checks the
 * key's value.
 */
#include <stdio.h>
#include <string.h>

#include "conf.h"
#include "base/values.h"

static const struct option_table *const tables[] = { &file_table, &node_table,
                                                     &proxy_table };

enum { TABLES = sizeof tables / sizeof tables[0] };

void
conf_identify (struct conf_line *line)
{
  line->table = &node_table;
  line->option = NULL;
  for (size_t i = 0; i < TABLES && line->option == NULL; i++) {
    size_t prefix = strlen (tables[i]->prefix);

    if (strncmp (line->key, tables[i]->prefix, prefix) == 0)
      line->option = option_find (tables[i], line->key + prefix);
    if (line->option != NULL)
      line->table = tables[i];
  }
}

bool
conf_suggest (const char *key, char meant[OPTION_ERROR])
{
  for (size_t i = 0; i < TABLES; i++)
    if (options_suggest (tables[i], tables[i]->prefix, key, meant))
      return true;
  return false;
}

/* Can PATH serve as an absolute path?  PATH must contain a slash.  It need not
 * begin with one, because systemd starts the units in the root directory.  A
 * leading "." is refused.  So is a leading "~" or "$", because no shell expands
 * it.
 */
static bool
is_full_path (const char *path)
{
  return strchr (path, '/') != NULL && strchr ("~$.", path[0]) == NULL;
}

bool
conf_is_well_formed (const struct conf_line *line, char why[OPTION_ERROR])
{
  uint64_t number;

  if (line->option == NULL)
    return true;
  if (!option_parse (line->option, line->value, &number, why))
    return false;
  if (line->option->type != TYPE_PATH || is_full_path (line->value))
    return true;
  snprintf (why, OPTION_ERROR, "not an absolute path, which begins with /");
  return false;
}

bool
conf_is_key_file (const struct conf_line *line)
{
  return line->option != NULL && line->option->type == TYPE_PATH &&
    line->value[0] == '/' &&
    (strstr (line->key, "tls-") != NULL || strstr (line->key, "etcd-") != NULL);
}

const char *
conf_plain_value (const struct conf_line *line, char plain[VALUES_TEXT])
{
  const char *value = line->value, *unit = value + strspn (value, "0123456789");
  enum option_type type = line->option != NULL ? line->option->type : TYPE_TEXT;
  uint64_t number, one = type == TYPE_SECONDS ? 1000 : 1;
  char why[OPTION_ERROR];

  if (*unit == '\0')
    return value;
  if ((type == TYPE_SIZE || type == TYPE_RATE) && unit[1] != '\0' &&
      option_parse (line->option, value, &number, why))
    return values_size_text (number, plain);
  if ((type != TYPE_MS && type != TYPE_SECONDS) ||
      values_time (value, 1, &number) != NULL || number % one != 0)
    return value;
  snprintf (plain, VALUES_TEXT, "%llu", (unsigned long long) (number / one));
  return plain;
}
