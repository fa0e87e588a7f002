/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-turnfile.c: a proxy saves its turn (fencing token) and its client
 * processes to the turn file, and restores them.  It refuses a malformed file.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proxy/turnfile.h"
#include "check-suite.h"
#include "temp-folder.h"

enum { CLIENT = 0xc1 };

static const struct program_id qemu = { 100, 5000 }, other = { 101, 6000 };

/* Sets up a turn with two local programs and one TCP client.  The first program
 * is fenced.
 */
static void
fill (struct turns *turns)
{
  turns_init (turns, true);
  turns_attach (turns, qemu)->fenced = true;
  turns_attach (turns, other);
  turns_attach (turns, (struct program_id){ 0 });
  turns->turn = 7;
}

static void
check_filled (struct turns *turns)
{
  ck_assert_uint_eq (turns->turn, 7);
  ck_assert (turns_attach (turns, qemu)->fenced);
  ck_assert (!turns_attach (turns, other)->fenced);
  ck_assert (turns_attach (turns, other)->began);
  ck_assert (program_is_known (&turns->programs[0]));
}

START_TEST (survives_a_restart)
{
  char folder[32], path[64], file[80];
  struct turns turns;

  temp_folder_create (folder, sizeof folder, "/tmp");
  snprintf (path, sizeof path, "%s/state", folder);
  snprintf (file, sizeof file, "%s.turn", path);
  turns_init (&turns, true);
  ck_assert_int_eq (turnfile_load (path, CLIENT, &turns), 0);
  ck_assert_uint_eq (turns.turn, 0);
  fill (&turns);
  ck_assert_int_eq (turnfile_save (path, CLIENT, &turns), 0);

  turns_init (&turns, true);
  ck_assert_int_eq (turnfile_load (path, CLIENT + 1, &turns), 0);
  ck_assert_uint_eq (turns.turn, 0);
  ck_assert_int_eq (turnfile_load (path, CLIENT, &turns), 0);
  check_filled (&turns);

  ck_assert_int_eq (truncate (file, 40), 0);
  turns_init (&turns, true);
  ck_assert_int_eq (turnfile_load (path, CLIENT, &turns), -1);
  ck_assert_int_eq (errno, EINVAL);
  unlink (file);
  snprintf (file, sizeof file, "%s.turn.new", path);
  unlink (file);
  ck_assert_int_eq (rmdir (folder), 0);
}
END_TEST

START_TEST (process_ids_are_dropped_after_a_reboot)
{
  char text[TURNFILE_MAX], *boot;
  struct turns turns;

  fill (&turns);
  turnfile_format (&turns, CLIENT, text);
  boot = strstr (text, "boot ");
  ck_assert_ptr_nonnull (boot);
  boot[5] = boot[5] == '0' ? '1' : '0';
  turns_init (&turns, true);
  ck_assert (turnfile_parse (text, strlen (text), CLIENT, &turns));
  ck_assert_uint_eq (turns.turn, 7);
  ck_assert (!turns_attach (&turns, qemu)->fenced);
  ck_assert (program_is_known (&turns.programs[0]));
}
END_TEST

#define HEAD "duetproxy-turn 1\nclient 00000000000000c1\nboot x\nturn 7\n"

static const struct {
  const char *text;
  bool good;
} texts[] = {
  { HEAD "end\n", true },
  { HEAD "program 1 2 attached\nprogram 3 4 fenced\nend\n", true },
  { "", false },
  { HEAD, false },
  { HEAD "end", false },
  { HEAD "end\n ", false },
  { HEAD "program 1 2 attached\nprogram 1 2 fenced\nend\n", false },
  { HEAD "program 1 2 loved\nend\n", false },
  { HEAD "program 1 2\nend\n", false },
  { HEAD "program -1 2 fenced\nend\n", false },
  { HEAD "program 01 2 fenced\nend\n", false },
  { "duetproxy-turn 2\nclient 00000000000000c1\nboot x\nturn 7\nend\n", false },
};

START_TEST (only_well_formed_files_are_accepted)
{
  const char *text = texts[_i].text;
  struct turns turns;

  turns_init (&turns, true);
  ck_assert_int_eq (turnfile_parse (text, strlen (text), CLIENT, &turns),
                    texts[_i].good);
  ck_assert_uint_eq (turns.turn, texts[_i].good ? 7 : 0);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("turnfile");
  TCase *tcase = tcase_create ("turnfile");

  suite_add_tcase (suite, tcase);
  tcase_add_test (tcase, survives_a_restart);
  tcase_add_test (tcase, process_ids_are_dropped_after_a_reboot);
  tcase_add_loop_test (tcase, only_well_formed_files_are_accepted, 0,
                       (int) (sizeof texts / sizeof texts[0]));
  return run_suite (suite);
}
