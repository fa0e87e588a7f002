/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-unflushed.c: writes that were answered and not flushed: what is kept,
 * what is sent again and in which order, what a flush lets go.  At the end
 * random histories against a plain array: however sessions come and go,
 * each byte ends as its last answered write left it.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/core/flushed.h"
#include "proxy/core/unflushed.h"
#include "splitmix.h"
#include "check-suite.h"

enum { CAPACITY = 8, BYTES = 1000 };

static struct unflushed *unflushed;

static void
set_up (void)
{
  unflushed = unflushed_new (CAPACITY, BYTES);
  ck_assert_ptr_nonnull (unflushed);
  unflushed_session (unflushed, 1);
}

static void
tear_down (void)
{
  unflushed_check (unflushed);
  unflushed_free (unflushed);
}

/* A write is sent and answered; its number. */
static uint64_t
keep (uint64_t offset, uint64_t length)
{
  struct unflushed_write write = { .offset = offset, .length = length };

  ck_assert (unflushed_reserve (unflushed, length));
  return unflushed_add (unflushed, &write, length);
}

/* How many a flush of NUMBER lets go. */
static uint32_t
let_go (uint64_t number)
{
  struct unflushed_write write;
  uint32_t count = 0;

  while (unflushed_flushed (unflushed, number, &write))
    count++;
  return count;
}

START_TEST (room_ends)
{
  uint32_t i;

  for (i = 0; i < CAPACITY - 1; i++)
    keep (i, 1);
  ck_assert (unflushed_reserve (unflushed, 1)); /* sent, not answered */
  ck_assert (!unflushed_reserve (unflushed, 1));
  unflushed_release (unflushed, 1);
  ck_assert (!unflushed_reserve (unflushed, BYTES));
  ck_assert (unflushed_reserve (unflushed, BYTES - (CAPACITY - 1)));
  ck_assert (!unflushed_reserve (unflushed, 0));
  unflushed_release (unflushed, BYTES - (CAPACITY - 1));
  ck_assert_uint_eq (let_go (unflushed_newest (unflushed)), CAPACITY - 1);
  /* Whatever its size. */
  ck_assert (unflushed_reserve (unflushed, 100 * BYTES));
  ck_assert (!unflushed_reserve (unflushed, 1));
  unflushed_release (unflushed, 100 * BYTES);
}
END_TEST

START_TEST (half_wants_a_flush)
{
  ck_assert (!unflushed_wants_flush (unflushed));
  keep (0, BYTES / 2);
  ck_assert (!unflushed_wants_flush (unflushed));
  keep (0, 1);
  ck_assert (unflushed_wants_flush (unflushed));
  let_go (unflushed_newest (unflushed));
  ck_assert (!unflushed_wants_flush (unflushed));
}
END_TEST

START_TEST (a_flush_covers_what_was_answered_before_it)
{
  uint64_t newest;

  ck_assert_uint_eq (let_go (unflushed_newest (unflushed)), 0);
  keep (0, 1);
  keep (1, 1);
  newest = unflushed_newest (unflushed);
  keep (2, 1);
  ck_assert_uint_eq (let_go (newest), 2);
  ck_assert_uint_eq (let_go (newest), 0);
  ck_assert_uint_eq (unflushed_count (unflushed), 1);
  ck_assert_uint_eq (let_go (unflushed_newest (unflushed)), 1);
}
END_TEST

START_TEST (a_flushed_write_waits_for_its_generation)
{
  struct flushed flushed = STAILQ_HEAD_INITIALIZER (flushed);
  struct last_served last = { .change = 1 };
  struct flushed_write writes[2];

  flushed_add (&flushed, &writes[0], &writes[0], &last);
  last.change = 2;
  flushed_add (&flushed, &writes[1], &writes[1], &last);
  ck_assert_ptr_null (flushed_take_saved (&flushed, &last));
  last_served_saved (&last, 1);
  ck_assert_ptr_eq (flushed_take_saved (&flushed, &last), &writes[0]);
  ck_assert_ptr_null (flushed_take_saved (&flushed, &last));
  ck_assert_ptr_eq (flushed_take (&flushed), &writes[1]);
  ck_assert_ptr_null (flushed_take (&flushed));
}
END_TEST

START_TEST (the_same_process_needs_nothing)
{
  uint64_t number;

  keep (0, 1);
  unflushed_lost (unflushed);
  unflushed_session (unflushed, 1);
  ck_assert (unflushed_all_sent (unflushed));
  ck_assert (!unflushed_next (unflushed, &number));
}
END_TEST

START_TEST (another_gets_all_in_order)
{
  uint64_t a = keep (0, 10), b = keep (20, 10), c = keep (5, 10), number;

  unflushed_lost (unflushed);
  unflushed_session (unflushed, 2);
  ck_assert (!unflushed_all_sent (unflushed));
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, a);
  ck_assert_uint_eq (unflushed_write (unflushed, number).length, 10);
  unflushed_sent (unflushed, a);
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, b);
  unflushed_sent (unflushed, b);
  /* It overlaps the first one, which was not answered. */
  ck_assert (!unflushed_next (unflushed, &number));
  unflushed_answered (unflushed, b);
  ck_assert (!unflushed_next (unflushed, &number));
  unflushed_answered (unflushed, a);
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, c);
  unflushed_sent (unflushed, c);
  ck_assert (!unflushed_all_sent (unflushed));
  unflushed_answered (unflushed, c);
  ck_assert (unflushed_all_sent (unflushed));
}
END_TEST

START_TEST (lost_again)
{
  uint64_t a = keep (0, 10), b = keep (20, 10), number;

  unflushed_session (unflushed, 2);
  unflushed_sent (unflushed, a);
  unflushed_sent (unflushed, b);
  unflushed_answered (unflushed, b);
  unflushed_lost (unflushed);
  /* The same process: only what it has not answered. */
  unflushed_session (unflushed, 2);
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, a);
  unflushed_sent (unflushed, a);
  ck_assert (!unflushed_next (unflushed, &number));
  unflushed_lost (unflushed);
  /* And back to the first one: nobody knows what it has lost. */
  unflushed_session (unflushed, 1);
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, a);
  unflushed_sent (unflushed, a);
  ck_assert (unflushed_next (unflushed, &number));
  ck_assert_uint_eq (number, b);
  unflushed_sent (unflushed, b);
  unflushed_answered (unflushed, a);
  unflushed_answered (unflushed, b);
  ck_assert_uint_eq (let_go (unflushed_newest (unflushed)), 2);
}
END_TEST

/* ---------------------------------------------------------------- random */

enum { VOLUME = 24, FLIGHT = 3 };

/* A server with a cache, which forgets at will when it is another one. */
struct server {
  uint32_t cache[VOLUME], disk[VOLUME], told[VOLUME];
  uint64_t random, boot;
};

static void
put (uint32_t *bytes, uint64_t offset, uint64_t length, uint32_t value)
{
  uint64_t i;

  for (i = offset; i < offset + length; i++)
    bytes[i] = value;
}

static void
forget (struct server *server)
{
  uint32_t i;

  for (i = 0; i < VOLUME; i++)
    if (splitmix_next (&server->random) % 2)
      server->cache[i] = server->disk[i];
  memcpy (server->disk, server->cache, sizeof server->disk);
  server->boot++;
}

/* All that must be sent again is, unless the session is lost: false. */
static bool
send_again (struct server *server)
{
  uint64_t flight[FLIGHT], number;
  uint32_t count = 0, i;

  while (!unflushed_all_sent (unflushed)) {
    if (count < FLIGHT && unflushed_next (unflushed, &number)) {
      unflushed_sent (unflushed, number);
      flight[count++] = number;
      continue;
    }
    if (splitmix_next (&server->random) % 16 == 0)
      return false;
    i = (uint32_t) (splitmix_next (&server->random) % count);
    put (server->cache, unflushed_write (unflushed, flight[i]).offset,
         unflushed_write (unflushed, flight[i]).length,
         (uint32_t) (uintptr_t) unflushed_write (unflushed, flight[i]).data);
    unflushed_answered (unflushed, flight[i]);
    flight[i] = flight[--count];
    unflushed_check (unflushed);
  }
  return true;
}

static void
new_session (struct server *server)
{
  do {
    unflushed_lost (unflushed);
    if (splitmix_next (&server->random) % 2)
      forget (server);
    unflushed_session (unflushed, server->boot);
    unflushed_check (unflushed);
  } while (!send_again (server));
}

START_TEST (nothing_is_lost)
{
  struct server server = { .random = (uint64_t) _i, .boot = 1 };
  uint64_t offset, length;
  struct unflushed_write write;
  uint32_t step;

  for (step = 1; step < 2000; step++) {
    offset = splitmix_next (&server.random) % (VOLUME - 6);
    length = 1 + splitmix_next (&server.random) % 6;
    if (splitmix_next (&server.random) % 8 == 0)
      new_session (&server);
    ck_assert_int_eq (memcmp (server.cache, server.told, sizeof server.told),
                      0);
    if (!unflushed_reserve (unflushed, length)) {
      memcpy (server.disk, server.cache, sizeof server.disk);
      ck_assert_uint_gt (let_go (unflushed_newest (unflushed)), 0);
      continue;
    }
    put (server.cache, offset, length, step);
    put (server.told, offset, length, step);
    write = (struct unflushed_write){ offset, length,
                                      (void *) (uintptr_t) step };
    unflushed_add (unflushed, &write, length);
  }
}
END_TEST

START_TEST (a_switchover_flushes_only_what_its_primary_has)
{
  uint64_t number = keep (0, 10);

  ck_assert_uint_eq (unflushed_switched (unflushed, 1), number);
  ck_assert_uint_eq (unflushed_switched (unflushed, 0), 0);
  ck_assert_uint_eq (unflushed_switched (unflushed, 2), 0);
  unflushed_session (unflushed, 2);
  ck_assert_uint_eq (unflushed_switched (unflushed, 2), 0);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("unflushed");
  TCase *tcase = tcase_create ("unflushed");

  tcase_add_checked_fixture (tcase, set_up, tear_down);
  tcase_add_test (tcase, room_ends);
  tcase_add_test (tcase, half_wants_a_flush);
  tcase_add_test (tcase, a_flush_covers_what_was_answered_before_it);
  tcase_add_test (tcase, a_flushed_write_waits_for_its_generation);
  tcase_add_test (tcase, the_same_process_needs_nothing);
  tcase_add_test (tcase, another_gets_all_in_order);
  tcase_add_test (tcase, lost_again);
  tcase_add_test (tcase, a_switchover_flushes_only_what_its_primary_has);
  tcase_add_loop_test (tcase, nothing_is_lost, 0, 50);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
