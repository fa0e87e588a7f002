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
  turns_accepted (turns, turns_ask (turns, &ask), turn, EXPORT_RIVAL_NONE, 0);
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
  turns_accepted (&turns, turns_ask (&turns, &ask), 7, EXPORT_RIVAL_NONE, 0);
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
  turns_detach (&turns, program, true, 0);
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
  turns_detach (&turns, program, true, 0);
  ck_assert_uint_eq (turns.version, version);
  ck_assert (!turns_has_ended (&turns));
  turns_attach (&turns, backup);
  ck_assert_uint_eq (turns.turn, 0);
  ck_assert_uint_ne (turns.version, version);
  /* The unflushed writes of the old turn must not be sent again. */
  ck_assert (turns_has_ended (&turns));

  /* A session that was opened with the old turn is ignored. */
  turns_accepted (&turns, version, 7, EXPORT_RIVAL_NONE, 0);
  ck_assert_uint_eq (turns.turn, 0);
  turns_accepted (&turns, turns.version, 9, EXPORT_RIVAL_NONE, 0);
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
  turns_detach (&turns, program, false, 0);
  program = turns_attach (&turns, qemu);
  ck_assert (program->fenced);

  /* A new program may send requests, but the first one stays fenced. */
  next = turns_attach (&turns, backup);
  turns_accepted (&turns, turns.version, 9, EXPORT_RIVAL_NONE, 0);
  turns_saved (&turns, turns.change);
  ck_assert (turns_may_send (&turns, next));
  ck_assert (!turns_may_send (&turns, program));
  ck_assert_ptr_eq (turns_user (&turns), next);

  /* After a clean close, the program is no longer fenced. */
  turns_detach (&turns, program, true, 0);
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
  turns_accepted (&turns, turns.version, 9, EXPORT_RIVAL_NONE, 0);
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
  ck_assert (turns_restore (&turns, qemu, true, PROGRAM_READER, 0));
  ck_assert (turns_restore (&turns, backup, false, PROGRAM_READER, 0));
  ck_assert (turns_restore (&turns, remote, false, PROGRAM_READER, 0));
  ck_assert (!turns_restore (&turns, qemu, false, PROGRAM_READER, 0));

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
  turns_detach (&turns, program, false, 0);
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
  turns_accepted (&turns, version, 7, EXPORT_RIVAL_NONE, 0);
  turns_ask (&turns, &ask);
  ck_assert_int_eq (ask.claim, EXPORT_CLAIM_TAKE);
  ck_assert_uint_eq (ask.turn, 7);
  turns_accepted (&turns, turns.version, 8, EXPORT_RIVAL_NONE, 0);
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
    turns_detach (&turns, programs[i], true, 0);
  for (i = 0; i < TURNS_PROGRAMS; i++)
    ck_assert (!program_is_known (&turns.programs[i]));
}
END_TEST

/* The node answers the next handshake.  Returns what the proxy has sent. */
static struct export_ask
handshake (struct turns *turns, enum export_rival rival, uint64_t now_ms)
{
  struct export_ask ask = { 0 };

  turns_accepted (turns, turns_ask (turns, &ask), 7, rival, now_ms);
  return ask;
}

static struct program *
start_writer (struct turns *turns)
{
  struct program *program = serve (turns, 7);

  ck_assert_int_eq (turns_write (turns, program, 1), TURNS_WRITE);
  ck_assert (handshake (turns, EXPORT_RIVAL_NONE, 1).writing);
  turns_wrote (turns, program);
  return program;
}

START_TEST (a_second_program_waits_and_is_refused)
{
  struct turns turns;
  struct program *first = start_writer (&turns);
  struct program *second = turns_attach (&turns, backup);

  ck_assert_int_eq (turns_write (&turns, second, 10), TURNS_WAIT);
  ck_assert (!turns_may_write (&turns, second));
  ck_assert_int_eq (turns_write (&turns, second, 9 + EXPORT_RIVAL_WAIT_MS),
                    TURNS_WAIT);
  ck_assert_int_eq (turns_write (&turns, second, 10 + EXPORT_RIVAL_WAIT_MS),
                    TURNS_REFUSED);
  turns_detach (&turns, first, true, 0);
  ck_assert (!handshake (&turns, EXPORT_RIVAL_NONE, 0).writing);
  ck_assert_int_eq (turns_write (&turns, second, 99999), TURNS_REFUSED);
  turns_detach (&turns, second, true, 0);
  ck_assert_int_eq (turns_write (&turns, turns_attach (&turns, backup), 99999),
                    TURNS_WRITE);
}
END_TEST

START_TEST (only_a_running_rival_causes_a_refusal)
{
  struct turns turns;
  struct program *program = serve (&turns, 7);
  uint64_t now_ms = 1, version;

  turns_write (&turns, program, now_ms);
  for (; now_ms < 4 * EXPORT_RIVAL_WAIT_MS; now_ms += TURNS_ASK_MS) {
    ck_assert (handshake (&turns, EXPORT_RIVAL_AWAY, now_ms).defers);
    ck_assert (!turns_may_write (&turns, program));
    version = turns.version;
    ck_assert_int_eq (turns_write (&turns, program, now_ms + TURNS_ASK_MS),
                      TURNS_WRITE);
    ck_assert_uint_gt (turns.version, version);
  }
  handshake (&turns, EXPORT_RIVAL_RUNS, now_ms);
  ck_assert_int_eq (turns_write (&turns, program, now_ms), TURNS_REFUSED);
  ck_assert (!turns.writing);
}
END_TEST

/* It may have cached what the other program has overwritten. */
START_TEST (an_absent_writer_is_refused_if_another_has_written)
{
  struct turns turns;
  struct program *first = start_writer (&turns);

  turns_detach (&turns, first, false, 10);
  turns_tick (&turns, false, 9 + TURNS_DROPPED_MS);
  ck_assert (turns.writing);
  turns_tick (&turns, false, 10 + TURNS_DROPPED_MS);
  ck_assert (!turns.writing);
  if (_i == 1) {
    struct program *second = turns_attach (&turns, backup);

    ck_assert_int_eq (turns_write (&turns, second, 9000), TURNS_WRITE);
    turns_detach (&turns, second, true, 9000);
  }
  ck_assert_int_eq (turns_write (&turns, turns_attach (&turns, qemu), 9001),
                    _i == 1 ? TURNS_REFUSED : TURNS_WRITE);
}
END_TEST

START_TEST (an_announcement_expires_only_without_a_client)
{
  struct turns turns;
  struct program *program;
  uint64_t now_ms = 1;

  turns_init (&turns, false);
  turns_announce (&turns, now_ms);
  for (; now_ms < 3 * TURNS_INCOMING_MS; now_ms += 1000)
    turns_tick (&turns, true, now_ms);
  program = turns_attach (&turns, qemu);
  turns_tick (&turns, false, now_ms += 3 * TURNS_INCOMING_MS);
  ck_assert (!handshake (&turns, EXPORT_RIVAL_NONE, now_ms).defers);
  turns_detach (&turns, program, true, now_ms);
  ck_assert (handshake (&turns, EXPORT_RIVAL_NONE, now_ms).defers);

  turns_announce (&turns, now_ms);
  turns_tick (&turns, false, now_ms + TURNS_INCOMING_MS - 1);
  ck_assert (!handshake (&turns, EXPORT_RIVAL_NONE, now_ms).defers);
  turns_tick (&turns, false, now_ms + TURNS_INCOMING_MS);
  ck_assert (handshake (&turns, EXPORT_RIVAL_NONE, now_ms).defers);
}
END_TEST

START_TEST (a_reboot_ends_what_the_proxy_can_vouch_for)
{
  const struct program_id address = { TURNS_ADDRESS | 5, 0 };
  struct turns turns;

  start_writer (&turns);
  turns_restore (&turns, address, true, PROGRAM_READER, 0);
  turns_served (&turns);
  ck_assert (handshake (&turns, EXPORT_RIVAL_NONE, 0).vouches);
  turns_rebooted (&turns);
  ck_assert (!handshake (&turns, EXPORT_RIVAL_NONE, 0).vouches);
  ck_assert (!turns.writing);
  ck_assert (turns_attach (&turns, address)->fenced);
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
  tcase_add_test (tcase, a_second_program_waits_and_is_refused);
  tcase_add_test (tcase, only_a_running_rival_causes_a_refusal);
  tcase_add_loop_test (
    tcase, an_absent_writer_is_refused_if_another_has_written, 0, 2);
  tcase_add_test (tcase, an_announcement_expires_only_without_a_client);
  tcase_add_test (tcase, a_reboot_ends_what_the_proxy_can_vouch_for);
  return run_suite (suite);
}
