/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * options.c: fills the struct that a table describes, and prints the help.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "options.h"
#include "base/suggest.h"

enum { HELP_COLUMN = 21, NAMES_MAX = 64, NAME_SIZE = 40 };

const struct conf_option *
option_find (const struct option_table *table, const char *name)
{
  for (size_t i = 0; i < table->count; i++)
    if (strcmp (table->options[i].name, name) == 0)
      return &table->options[i];
  return NULL;
}

bool
option_adds_up (const struct conf_option *option)
{
  return option != NULL && (option->type == TYPE_LIST || option->has_commas);
}

uint64_t
options_default (const struct option_table *table, const char *name)
{
  const struct conf_option *option = option_find (table, name);
  char why[OPTION_ERROR];
  uint64_t number;

  option_parse (option, option->initial, &number, why);
  return number;
}

bool
options_suggest (const struct option_table *table, const char *prefix,
                 const char *name, char meant[OPTION_ERROR])
{
  char names[NAMES_MAX][NAME_SIZE];
  const char *list[NAMES_MAX], *found;
  size_t count = table->count < NAMES_MAX ? table->count : NAMES_MAX;

  for (size_t i = 0; i < count; i++) {
    snprintf (names[i], NAME_SIZE, "%s%s", prefix, table->options[i].name);
    list[i] = names[i];
  }
  found = suggest (name, list, count);
  if (found != NULL)
    snprintf (meant, OPTION_ERROR, "%s", found);
  return found != NULL;
}

/* ------------------------------------------------------------- a member */

static bool
is_text (const struct conf_option *option)
{
  return option->type <= TYPE_LIST;
}

/* Returns the address of the string member of OPTION in TARGET.  For TYPE_LIST,
 * the member is an array.
 */
static char **
texts_of (const struct conf_option *option, const void *target)
{
  return (char **) ((uintptr_t) target + option->offset);
}

static uint64_t
load_number (const struct conf_option *option, const void *target)
{
  const void *member = (const char *) target + option->offset;

  return option->width == sizeof (uint64_t) ? *(const uint64_t *) member
    : option->width == sizeof (uint32_t)    ? *(const uint32_t *) member
                                            : *(const bool *) member;
}

static void
store_number (const struct conf_option *option, void *target, uint64_t number)
{
  void *member = (char *) target + option->offset;

  if (option->width == sizeof (uint64_t))
    *(uint64_t *) member = number;
  else if (option->width == sizeof (uint32_t))
    *(uint32_t *) member = (uint32_t) number;
  else
    *(bool *) member = number != 0;
}

static bool
store_text (const struct conf_option *option, void *target, const char *value,
            char why[OPTION_ERROR])
{
  char **texts = texts_of (option, target), *text;
  size_t count = option->width / sizeof (char *), i = 0;

  while (option->type == TYPE_LIST && i < count && texts[i] != NULL)
    i++;
  if (i == count) {
    snprintf (why, OPTION_ERROR, "given more than %zu times", count);
    return false;
  }
  text = option_complete_text (option, value, why);
  if (text != NULL && option->has_commas && texts[i] != NULL &&
      strcmp (text, texts[i]) != 0) {
    char *both;

    if (asprintf (&both, "%s,%s", texts[i], text) == -1)
      abort ();
    free (text);
    text = option_complete_text (option, both, why);
    free (both);
  }
  if (text == NULL)
    return false;
  free (texts[i]);
  texts[i] = text;
  return true;
}

static bool
store (const struct conf_option *option, void *target, const char *value,
       char why[OPTION_ERROR])
{
  uint64_t number;

  if (!option_parse (option, value, &number, why))
    return false;
  if (is_text (option))
    return store_text (option, target, value, why);
  if (!option_is_in_range (option, number, why))
    return false;
  store_number (option, target, number);
  return true;
}

static bool
is_set (const struct conf_option *option, const void *target)
{
  return is_text (option) ? texts_of (option, target)[0] != NULL
                          : load_number (option, target) != 0;
}

/* ------------------------------------------------------------- the struct */

void
options_begin (const struct option_table *table, void *target)
{
  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];

    if (option->type == TYPE_WORD && option->initial != NULL)
      store_number (option, target, options_default (table, option->name));
  }
}

int
options_set (const struct option_table *table, void *target, const char *name,
             const char *value, char error[OPTION_ERROR])
{
  const struct conf_option *option = option_find (table, name);
  char why[OPTION_ERROR], similar[OPTION_ERROR];

  if (option != NULL && store (option, target, value, why))
    return 0;
  if (option != NULL)
    snprintf (error, OPTION_ERROR, "%s=%.400s: %.500s", name, value, why);
  else if (options_suggest (table, "", name, similar))
    snprintf (error, OPTION_ERROR,
              "unknown parameter '%.200s': do you mean %.200s=?", name,
              similar);
  else
    snprintf (error, OPTION_ERROR, "unknown parameter '%.200s'", name);
  return -1;
}

/* Does TARGET have the option NEEDED, such as "http" or "arbiter=etcd"? */
static bool
has_needed (const struct option_table *table, const void *target,
            const char *needed)
{
  if (needed == NULL)
    return true;

  char name[NAME_SIZE], why[OPTION_ERROR];
  const char *value = strchr (needed, '=');
  const struct conf_option *option;
  uint64_t number = 0;

  snprintf (name, sizeof name, "%.*s", (int) strcspn (needed, "="), needed);
  option = option_find (table, name);
  if (value == NULL)
    return is_set (option, target);
  option_parse (option, value + 1, &number, why);
  return load_number (option, target) == number;
}

int
options_complete (const struct option_table *table, void *target,
                  char error[OPTION_ERROR])
{
  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];
    bool given = is_set (option, target);
    const char *missing = !has_needed (table, target, option->needs)
      ? option->needs
      : !has_needed (table, target, option->also_needs) ? option->also_needs
                                                        : NULL;

    if (missing != NULL) {
      if (!given)
        continue;
      snprintf (error, OPTION_ERROR, "%s=%s needs %s%s", option->name,
                option->type == TYPE_YES_NO ? "yes" : "", missing,
                strchr (missing, '=') == NULL ? "=" : "");
      return -1;
    }
    if (!given && option->initial != NULL && option->type != TYPE_WORD &&
        options_set (table, target, option->name, option->initial, error) == -1)
      return -1;
  }
  return 0;
}

void
options_free (const struct option_table *table, void *target)
{
  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];

    for (size_t j = 0; is_text (option) && j < option->width / sizeof (char *);
         j++)
      free (texts_of (option, target)[j]);
  }
}

/* ------------------------------------------------------------------- help */

static const char *
placeholder (const struct conf_option *option, char words[OPTION_WORDS_TEXT])
{
  static const char *const of_type[] = {
    [TYPE_TEXT] = "TEXT",         [TYPE_PATH] = "FILENAME",
    [TYPE_ADDRESS] = "HOST:PORT", [TYPE_LISTEN] = "HOST:PORT",
    [TYPE_LIST] = "TEXT",         [TYPE_YES_NO] = "yes|no",
    [TYPE_NUMBER] = "N",          [TYPE_PORT] = "PORT",
    [TYPE_SIZE] = "SIZE",         [TYPE_MS] = "MS",
    [TYPE_SECONDS] = "SECONDS",   [TYPE_RATE] = "SIZE",
  };

  if (option->placeholder != NULL)
    return option->placeholder;
  if (option->type != TYPE_WORD)
    return of_type[option->type];
  option_join_words (option, "|", "|", words);
  return words;
}

void
options_print_help (const struct option_table *table, char help[OPTIONS_HELP])
{
  size_t length = 0;

  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];
    const char *initial = option->type == TYPE_WORD && option->initial == NULL
      ? option->words[0]
      : option->initial;
    char words[OPTION_WORDS_TEXT], name[2 * OPTION_WORDS_TEXT];
    int width = snprintf (name, sizeof name, "%s=%s", option->name,
                          placeholder (option, words));

    length += (size_t) snprintf (
      help + length, OPTIONS_HELP - length, "%s%-*s%s%*s%s%s%s%s.",
      i > 0 ? "\n" : "", HELP_COLUMN, name, width < HELP_COLUMN ? "" : "\n",
      width < HELP_COLUMN ? 0 : HELP_COLUMN, "", option->help,
      initial != NULL ? " (default: " : "", initial != NULL ? initial : "",
      initial != NULL ? ")" : "");
  }
}
