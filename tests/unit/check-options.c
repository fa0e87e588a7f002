/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-options.c: checks that each option in the table has a valid example,
 * fits into the help, and is described in the manual with the same default.
 * Also checks that valid values are stored and invalid ones are refused.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check-suite.h"
#include "conf/table.h"
#include "base/textfile.h"
#include "base/values.h"

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))

#define MANUAL "docs/man/duet.conf.pod"

enum { COLUMNS = 80 };

static const struct {
  const struct option_table *table;
  const char *heading; /* of its section in the manual */
} tables[] = {
  { &node_table, "\n=head1 NODES\n" },
  { &proxy_table, "\n=head1 PROXIES\n" },
  { &file_table, "\n=head1 HOSTS AND VOLUMES\n" },
};

START_TEST (examples_are_valid)
{
  const struct option_table *table = tables[_i].table;

  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];
    const char *example = option_example (option, "");
    char why[OPTION_ERROR];
    uint64_t number;

    ck_assert_msg (example != NULL, "%s= has no example", option->name);
    ck_assert_msg (option_parse (option, example, &number, why), "%s=%s: %s",
                   option->name, example, why);
    if (option->type > TYPE_LIST)
      ck_assert_msg (option_is_in_range (option, number, why), "%s=%s: %s",
                     option->name, example, why);
  }
}
END_TEST

START_TEST (the_help_fits_on_a_screen)
{
  char help[OPTIONS_HELP], *rest = help, *line;

  options_print_help (tables[_i].table, help);
  ck_assert_uint_lt (strlen (help), sizeof help - 1);
  while ((line = strsep (&rest, "\n")) != NULL)
    ck_assert_msg (strlen (line) <= COLUMNS, "too long: %s", line);
}
END_TEST

/* ------------------------------------------------------------- the manual */

/* Returns the default as the manual writes it: a time is a number without a
 * unit.
 */
static const char *
default_text (const struct conf_option *option, char text[VALUES_TEXT])
{
  char why[OPTION_ERROR];
  uint64_t number;

  if (option->type == TYPE_YES_NO && option->initial == NULL)
    return "no";
  if (option->type == TYPE_WORD && option->initial == NULL)
    return option->words[0];
  if (option->type != TYPE_MS && option->type != TYPE_SECONDS)
    return option->initial;
  if (option->initial == NULL ||
      !option_parse (option, option->initial, &number, why))
    return NULL;
  snprintf (text, VALUES_TEXT, "%llu",
            (unsigned long long) number /
              (option->type == TYPE_SECONDS ? 1000 : 1));
  return text;
}

/* Returns the section of the manual with this HEADING.  The caller frees it. */
static char *
read_section (const char *heading)
{
  struct textfile manual;

  ck_assert_ptr_null (textfile_read (MANUAL, &manual));
  const char *start = strstr (manual.text, heading);
  ck_assert_msg (start != NULL, MANUAL " lacks %s", heading);
  const char *end = strstr (start + 1, "\n=head1 ");
  ck_assert_ptr_nonnull (end);
  char *section = strndup (start, (size_t) (end - start));

  textfile_free (&manual);
  return section;
}

/* Returns the description of the first item in TEXT that has MARK in its title,
 * or NULL if there is none.  Several options may share one item.
 */
static const char *
find_item (const char *text, const char *mark)
{
  while ((text = strstr (text, "\n=item ")) != NULL) {
    size_t length = strcspn (++text, "\n");

    if (memmem (text, length, mark, strlen (mark)) != NULL)
      return text + length + strlen ("\n\n");
  }
  return NULL;
}

static bool
begins_with_default (const char *item, const char *initial)
{
  char plain[64], marked[64];

  snprintf (plain, sizeof plain, "Default: %s.", initial);
  snprintf (marked, sizeof marked, "Default: C<%s>", initial);
  return strncmp (item, plain, strlen (plain)) == 0 ||
    strncmp (item, marked, strlen (marked)) == 0;
}

START_TEST (the_manual_has_each_option_once_with_its_default)
{
  const struct option_table *table = tables[_i].table;
  char *section = read_section (tables[_i].heading);

  for (size_t i = 0; i < table->count; i++) {
    const struct conf_option *option = &table->options[i];
    char mark[64], text[VALUES_TEXT];
    const char *initial = default_text (option, text);

    snprintf (mark, sizeof mark, "B<%s%s=", table->prefix, option->name);
    const char *item = find_item (section, mark);
    ck_assert_msg (item != NULL, MANUAL " has no item %s>", mark);
    ck_assert_msg (find_item (item, mark) == NULL, MANUAL " has two items %s>",
                   mark);
    ck_assert_msg (initial == NULL || begins_with_default (item, initial),
                   MANUAL ": %s> must begin with \"Default: %s.\"", mark,
                   initial);
  }
  free (section);
}
END_TEST

START_TEST (each_option_in_the_manual_exists)
{
  const struct option_table *table = tables[_i].table;
  char *section = read_section (tables[_i].heading), *rest = section, *line;
  size_t prefix = strlen (table->prefix), found = 0;

  while ((line = strsep (&rest, "\n")) != NULL) {
    if (strncmp (line, "=item ", strlen ("=item ")) != 0)
      continue;
    while ((line = strstr (line, "B<")) != NULL) {
      line += strlen ("B<");
      const char *name = strsep (&line, "=");

      ck_assert_msg (line != NULL &&
                       strncmp (name, table->prefix, prefix) == 0 &&
                       option_find (table, name + prefix) != NULL,
                     MANUAL ": there is no option %s=", name);
      found++;
    }
  }
  ck_assert_uint_eq (found, table->count);
  free (section);
}
END_TEST

/* ----------------------------------------------------------------- values */

static const struct {
  const struct option_table *table;
  const char *name, *value;
  const char *says;
} wrong[] = {
  { &node_table, "colour", "blue", "unknown parameter 'colour'" },
  { &node_table, "resync-rat", "1", "do you mean resync-rate=?" },
  { &node_table, "size", "", "size=: the value is missing" },
  { &node_table, "size", "0", "size=0: must be above 0" },
  { &node_table, "size", "large", "size=large: not a size" },
  { &node_table, "region", "3M", "must be a power of two from 256K to 1G" },
  { &node_table, "region", "2G", "must be a power of two from 256K to 1G" },
  { &node_table, "beat", "0", "must be 1 to 60000 milliseconds" },
  { &node_table, "flush-every", "2h", "must be 1 to 3600 seconds" },
  { &node_table, "takeover", "Any", "must be proxy, any or manual" },
  { &node_table, "durability", "2", "must be write or flush" },
  { &node_table, "moved", "maybe", "moved=maybe: must be yes or no" },
  { &node_table, "peer", "192.0.2.1", "a port is missing" },
  { &node_table, "listen", ":0", "the port must be a number" },
  { &proxy_table, "connections", "17", "connections=17: must be 1 to 16" },
  { &proxy_table, "connections", "-1", "not a number" },
  { &proxy_table, "timeout", "9", "must be 10 to 3600000 milliseconds" },
};

START_TEST (wrong_values_are_refused)
{
  const struct option_table *table = wrong[_i].table;
  char error[OPTION_ERROR] = "", *zeros = calloc (1, table->size);
  char *target = calloc (1, table->size);

  ck_assert_int_eq (
    options_set (table, target, wrong[_i].name, wrong[_i].value, error), -1);
  ck_assert_msg (strstr (error, wrong[_i].says) != NULL,
                 "\"%s\" does not say \"%s\"", error, wrong[_i].says);
  ck_assert_mem_eq (target, zeros, table->size);
  free (target);
  free (zeros);
}
END_TEST

static void
set (struct node_options *options, const char *name, const char *value)
{
  char error[OPTION_ERROR];

  ck_assert_msg (options_set (&node_table, options, name, value, error) == 0,
                 "%s", error);
}

START_TEST (values_are_stored_with_defaults)
{
  struct node_options options = { .control = NULL };
  char error[OPTION_ERROR];

  set (&options, "file", "/a");
  set (&options, "file", "/srv/a b.img");
  set (&options, "control", "control");
  set (&options, "listen", "*:7100");
  set (&options, "region", "1 MiB");
  set (&options, "beat", "0.1 s");
  set (&options, "moved", "On");
  set (&options, "takeover", "manual");
  set (&options, "durability", "flush");
  set (&options, "flush-every", "2");
  ck_assert_int_eq (options_complete (&node_table, &options, error), 0);
  ck_assert_str_eq (options.config.file, "/srv/a b.img");
  ck_assert_int_eq (options.control[0], '/');
  ck_assert_ptr_nonnull (strstr (options.config.listen, ":7100"));
  ck_assert_int_ne (options.config.listen[0], '*');
  ck_assert_uint_eq (options.config.region_size, 1 << 20);
  ck_assert_uint_eq (options.config.core.heartbeat_ms, 100);
  ck_assert_uint_eq (options.config.core.dead_ms, 1000);
  ck_assert (options.config.moved);
  ck_assert (!options.config.existing);
  ck_assert_int_eq (options.config.core.takeover, TAKEOVER_MANUAL);
  ck_assert_uint_eq (options.config.core.flush_ms, 2000);
  ck_assert_uint_eq (options.config.core.flush_bytes, 32 << 20);
  /* These options get their defaults only with arbiter=etcd. */
  ck_assert_uint_eq (options.config.core.lease_ms, 0);
  ck_assert_ptr_null (options.config.arbiter.prefix);
  options_free (&node_table, &options);
}
END_TEST

START_TEST (an_option_needs_another_one)
{
  struct node_options options = { .control = NULL };
  char error[OPTION_ERROR];

  set (&options, "http-expose", "yes");
  ck_assert_int_eq (options_complete (&node_table, &options, error), -1);
  ck_assert_str_eq (error, "http-expose=yes needs http=");
  set (&options, "http", "127.0.0.1:7180");
  ck_assert_int_eq (options_complete (&node_table, &options, error), 0);
  set (&options, "lease", "2s");
  ck_assert_int_eq (options_complete (&node_table, &options, error), -1);
  ck_assert_str_eq (error, "lease= needs arbiter=etcd");
  set (&options, "arbiter", "etcd");
  ck_assert_int_eq (options_complete (&node_table, &options, error), 0);
  ck_assert_str_eq (options.config.arbiter.prefix, "/duet/");
  options_free (&node_table, &options);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("options");
  TCase *tcase = tcase_create ("options");

  suite_add_tcase (suite, tcase);
  tcase_add_loop_test (tcase, examples_are_valid, 0, COUNT (tables));
  /* The third table, that of VOLUME.conf, has no help. */
  tcase_add_loop_test (tcase, the_help_fits_on_a_screen, 0, 2);
  tcase_add_loop_test (tcase, the_manual_has_each_option_once_with_its_default,
                       0, COUNT (tables));
  tcase_add_loop_test (tcase, each_option_in_the_manual_exists, 0,
                       COUNT (tables));
  tcase_add_loop_test (tcase, wrong_values_are_refused, 0, COUNT (wrong));
  tcase_add_test (tcase, values_are_stored_with_defaults);
  tcase_add_test (tcase, an_option_needs_another_one);
  return run_suite (suite);
}
