/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-turns.c: which programs may use a volume with clients=one.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/core/turns.h"
#include "check-suite.h"

static const struct program_id qemu = { 100, 5000 }, backup = { 101, 6000 };
static const struct program_id remote = { 0, 0 };

/* Sets up a proxy that has received the fencing token TURN from its node.
 * Returns its only program, which has already done I/O.
 */
static struct program *
serve (struct turns *turns, uint64_t turn)
{
  struct export_ask ask = { 0 };
  struct program *program;

  turns_init (turns, true);
  program = turns_attach (turns, qemu);
  turns_accepted (turns, turns_ask (turns, &ask), turn);
  ck_assert (ask.has_turn);
  ck_assert_uint_eq (ask.turn, 0);
  turns_saved (turns, turns->change);
  program->began = true;
  return program;
}

START_TEST (first_request_waits_for_the_file)
{
  struct export_ask ask = { 0 };
  struct program *program;
  struct turns turns;

  turns_init (&turns, true);
  program = turns_attach (&turns, qemu);
  turns_accepted (&turns, turns_ask (&turns, &ask), 7);
  ck_assert (turns_is_due (&turns));
  ck_assert (!turns_may_send (&turns, program));
  turns_saved (&turns, turns.change);
  ck_assert (turns_may_send (&turns, program));
  ck_assert (!turns_is_due (&turns));

  turns_ask (&turns, &ask);
  ck_assert_uint_eq (ask.turn, 7);
}
END_TEST

START_TEST (only_the_new_program_waits_for_the_file)
{
  struct program *first, *second;
  struct turns turns;

  first = serve (&turns, 7);
  second = turns_attach (&turns, backup);
  ck_assert_uint_eq (turns.turn, 7);
  ck_assert (turns_may_send (&turns, first));
  ck_assert (!turns_may_send (&turns, second));
  turns_saved (&turns, turns.change);
  ck_assert (turns_may_send (&turns, second));
}
END_TEST

START_TEST (nothing_waits_without_turns)
{
  struct program *program;
  struct turns turns;

  program = serve (&turns, 0);
  turns_detach (&turns, program, true);
  program = turns_attach (&turns, backup);
  ck_assert_uint_eq (turns.version, 1);
  ck_assert (!turns_is_due (&turns));
  ck_assert (turns_may_send (&turns, program));
}
END_TEST

START_TEST (an_unused_proxy_requests_a_new_turn)
{
  struct program *program;
  struct turns turns;
  uint64_t version;

  program = serve (&turns, 7);
  version = turns.version;
  turns_detach (&turns, program, true);
  ck_assert_uint_eq (turns.version, version);
  ck_assert (!turns_has_ended (&turns));
  turns_attach (&turns, backup);
  ck_assert_uint_eq (turns.turn, 0);
  ck_assert_uint_ne (turns.version, version);
  /* The unflushed writes of the old turn must not be sent again. */
  ck_assert (turns_has_ended (&turns));

  /* A session that was opened with the old turn is ignored. */
  turns_accepted (&turns, version, 7);
  ck_assert_uint_eq (turns.turn, 0);
  turns_accepted (&turns, turns.version, 9);
  ck_assert_uint_eq (turns.turn, 9);
}
END_TEST

START_TEST (a_program_is_fenced_until_it_closes_the_disk)
{
  struct program *program, *next;
  struct turns turns;

  program = serve (&turns, 7);
  ck_assert (turns_fenced (&turns, turns.version));
  ck_assert_uint_eq (turns.turn, 0);
  ck_assert (!turns_may_send (&turns, program));
  ck_assert_ptr_null (turns_user (&turns));

  /* The program loses its connection and reconnects.  It stays fenced. */
  turns_detach (&turns, program, false);
  program = turns_attach (&turns, qemu);
  ck_assert (program->fenced);

  /* A new program may send requests, but the first one stays fenced. */
  next = turns_attach (&turns, backup);
  turns_accepted (&turns, turns.version, 9);
  turns_saved (&turns, turns.change);
  ck_assert (turns_may_send (&turns, next));
  ck_assert (!turns_may_send (&turns, program));
  ck_assert_ptr_eq (turns_user (&turns), next);

  /* After a clean close, the program is no longer fenced. */
  turns_detach (&turns, program, true);
  program = turns_attach (&turns, qemu);
  ck_assert (!program->fenced);
}
END_TEST

START_TEST (refusals_of_old_sessions_do_not_count)
{
  struct turns turns;
  uint64_t version;

  serve (&turns, 7);
  version = turns.version;
  ck_assert (turns_fenced (&turns, version));
  ck_assert (!turns_fenced (&turns, version));
  /* A proxy that has no turn cannot be fenced. */
  ck_assert (!turns_fenced (&turns, turns.version));
}
END_TEST

START_TEST (a_program_without_io_is_not_fenced)
{
  struct program *next;
  struct turns turns;

  serve (&turns, 7);
  next = turns_attach (&turns, backup);
  ck_assert (turns_fenced (&turns, turns.version));
  ck_assert (!next->fenced);
  turns_accepted (&turns, turns.version, 9);
  turns_saved (&turns, turns.change);
  ck_assert (turns_may_send (&turns, next));
}
END_TEST

static uint64_t alive_pid;

static bool
is_alive (struct program_id id)
{
  return id.pid == alive_pid;
}

START_TEST (programs_are_restored_after_a_restart)
{
  const struct program_id reused = { 100, 9000 };
  struct program *program;
  struct turns turns;

  turns_init (&turns, true);
  turns.turn = 7;
  ck_assert (turns_restore (&turns, qemu, true));
  ck_assert (turns_restore (&turns, backup, false));
  ck_assert (turns_restore (&turns, remote, false));
  ck_assert (!turns_restore (&turns, qemu, false));

  alive_pid = qemu.pid;
  turns_forget_ended (&turns, is_alive);
  program = turns_attach (&turns, qemu);
  ck_assert (program->fenced);
  /* The remote program may reconnect, so the proxy keeps its fencing token (7).
   * A new program shares this token.
   */
  program = turns_attach (&turns, reused);
  ck_assert (!program->fenced);
  ck_assert_uint_eq (turns.turn, 7);
  program = turns_attach (&turns, remote);
  ck_assert (program->began);
  ck_assert_uint_eq (turns.turn, 7);
}
END_TEST

START_TEST (exited_programs_do_not_keep_a_turn)
{
  struct program *program;
  struct turns turns;

  program = serve (&turns, 7);
  turns_detach (&turns, program, false);
  alive_pid = 0;
  turns_forget_ended (&turns, is_alive);
  turns_attach (&turns, backup);
  ck_assert_uint_eq (turns.turn, 0);
}
END_TEST

START_TEST (a_claim_is_made_once)
{
  struct export_ask ask = { 0 };
  struct turns turns;
  uint64_t version;

  serve (&turns, 7);
  version = turns.version;
  turns_claim (&turns, EXPORT_CLAIM_TAKE);
  turns_accepted (&turns, version, 7);
  turns_ask (&turns, &ask);
  ck_assert_int_eq (ask.claim, EXPORT_CLAIM_TAKE);
  ck_assert_uint_eq (ask.turn, 7);
  turns_accepted (&turns, turns.version, 8);
  turns_ask (&turns, &ask);
  ck_assert_int_eq (ask.claim, EXPORT_CLAIM_WRITES);
  ck_assert_uint_eq (ask.turn, 8);
}
END_TEST

START_TEST (more_programs_than_table_entries)
{
  struct program *programs[2 * TURNS_PROGRAMS];
  struct turns turns;
  uint32_t i;

  turns_init (&turns, false);
  for (i = 0; i < 2 * TURNS_PROGRAMS; i++)
    programs[i] = turns_attach (&turns, (struct program_id){ i + 1, 1 });
  ck_assert_ptr_eq (programs[2 * TURNS_PROGRAMS - 1], &turns.programs[0]);
  ck_assert_uint_eq (turns.programs[0].id.pid, 0);
  while (i-- > 0)
    turns_detach (&turns, programs[i], true);
  for (i = 0; i < TURNS_PROGRAMS; i++)
    ck_assert (!program_is_known (&turns.programs[i]));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("turns");
  TCase *tcase = tcase_create ("turns");

  suite_add_tcase (suite, tcase);
  tcase_add_test (tcase, first_request_waits_for_the_file);
  tcase_add_test (tcase, only_the_new_program_waits_for_the_file);
  tcase_add_test (tcase, nothing_waits_without_turns);
  tcase_add_test (tcase, an_unused_proxy_requests_a_new_turn);
  tcase_add_test (tcase, a_program_is_fenced_until_it_closes_the_disk);
  tcase_add_test (tcase, refusals_of_old_sessions_do_not_count);
  tcase_add_test (tcase, a_program_without_io_is_not_fenced);
  tcase_add_test (tcase, programs_are_restored_after_a_restart);
  tcase_add_test (tcase, exited_programs_do_not_keep_a_turn);
  tcase_add_test (tcase, a_claim_is_made_once);
  tcase_add_test (tcase, more_programs_than_table_entries);
  return run_suite (suite);
}
