/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-output.c: duetctl's tables, and the secrets that it hides.
 */
#include "duetctl/output/secrets.h"
#include "duetctl/output/table.h"
#include "duetctl/host/host.h"
#include "check-suite.h"

static void
assert_table (struct table table, size_t width, const char *expected)
{
  CLEANUP_FREE char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);

  table_print (out, table, "llrl", width);
  fclose (out);
  ck_assert_str_eq (text, expected);
}

START_TEST (columns_fit_their_cells)
{
  AUTO (table, table) = table_new ("NAME,,SIZE,NOTE");
  AUTO (table, empty) = table_new (NULL);

  table_add_row (&table, WORDS ("B\u00fccher", "", "1 GiB", "a\033[2J\nb"));
  table_add_row (&table, WORDS ("vm"));
  assert_table (table, 0,
                "NAME     SIZE  NOTE\n"
                "B\u00fccher  1 GiB  a?[2J b\n"
                "vm\n");
  assert_table (table, 7, "NAME\nB\u00fccher\nvm\n");
  assert_table (empty, 0, "");
}
END_TEST

static const char *const secrets[][2] = {
  { "https://me:p@ss@host/a:b@c", "https://me:(hidden)@host/a:b@c" },
  { "nbd://[fd00::1]:10809/a@b", "nbd://[fd00::1]:10809/a@b" },
  { "a\nHTTP-Password = two words\nb", "a\nHTTP-Password = (hidden)\nb" },
  { "{\"token\": \"x\", \"a\": 1}", "{\"token\": \"(hidden)\", \"a\": 1}" },
  { "\xff sshpass -p x ssh", "\xff sshpass -p (hidden) ssh" },
  { "{\"token\": \"a\\\"b\"}", "{\"token\": \"(hidden)\"}" },
  { "{\"secrets\":[1,2]}", "{\"secrets\":[1,2]}" },
  { "{\"passwords\": {\"a\": 1}}", "{\"passwords\": {\"a\": 1}}" },
  { "tokens: solo: serving alone", "tokens: solo: serving alone" },
  { "Password: two words", "Password: (hidden)" },
  { "password:\nnext line", "password:\nnext line" },
};

START_TEST (secrets_are_hidden)
{
  CLEANUP_FREE char *shown = secrets_hide (secrets[_i][0]);

  ck_assert_str_eq (shown, secrets[_i][1]);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("output");
  TCase *tcase = tcase_create ("output");

  tcase_add_test (tcase, columns_fit_their_cells);
  tcase_add_loop_test (tcase, secrets_are_hidden, 0,
                       sizeof secrets / sizeof secrets[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
