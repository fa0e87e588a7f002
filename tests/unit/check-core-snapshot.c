/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-core-snapshot.c: how long snapshot commands wait for disks and for each
 * other, and when a creation in steps fails.
 */
#include "check-etcd.h"
#include "check-suite.h"

enum {
  FIRST = 7, /* ids of snapshots */
  SECOND = 8,
  PATIENCE = CORE_STALL_FACTOR * DEAD + CORE_RETRY_MS,
};

static void
pair_with (uint64_t primary)
{
  static const uint8_t page[BITMAPS_PAGE_BYTES];
  struct wire_frame map_frame = { .type = WIRE_MARKS,
                                  .arg = 1,
                                  .payload_length = BITMAPS_PAGE_BYTES };
  struct wire_frame in = HELLO_FRAME (0);
  struct arbiter_value value;
  struct wire_hello hello;

  begin (primary);
  value = present ();
  answer (ARBITER_DONE, 30, &value);
  link_up ();
  hello = peer_hello ();
  step ((struct core_event){
    .type = EV_FRAME, .link = w.link, .frame = &in, .hello = &hello });
  if (primary == ME)
    step ((struct core_event){
      .type = EV_FRAME, .link = w.link, .frame = &map_frame, .payload = page });
  frame (WIRE_SNAPSHOTS, 0);
}

/* Lets MS pass while the peer answers heartbeats.  No command may end. */
static void
pass_linked (uint64_t ms)
{
  uint64_t end_ms = w.now + ms;

  do {
    frame (WIRE_PONG, w.ping);
    ck_assert (!w.told);
    pass (BEAT);
    ck_assert (!w.told);
  } while (w.now < end_ms);
}

static void
command (enum wire_snapshot op, uint64_t id)
{
  forget_actions ();
  step ((struct core_event){
    .type = EV_ADMIN,
    .command = { .kind = ADMIN_SNAPSHOT, .snapshot = op, .id = id } });
}

static void
peers_command (enum wire_snapshot op, uint64_t id)
{
  struct wire_frame in = { .type = WIRE_SNAPSHOT,
                           .offset = op,
                           .arg = id,
                           .gen = gen_current (core_record (w.core)) };

  forget_actions ();
  step ((struct core_event){ .type = EV_FRAME, .link = w.link, .frame = &in });
}

static void
store_done (uint64_t id)
{
  step ((struct core_event){
    .type = EV_SNAPSHOT, .slot = SNAPSHOT_FOR_ME, .seq = id });
}

static void
both_stores_done (uint64_t id)
{
  store_done (id);
  frame (WIRE_SNAPSHOT_DONE, id);
}

static bool
answered (int error)
{
  return w.told && w.error == error;
}

static void
hold (uint64_t id)
{
  pass_linked (BEAT); /* for the lease */
  command (WIRE_SNAPSHOT_RESERVE, id);
  ck_assert (answered (0));
  command (WIRE_SNAPSHOT_HOLD, id);
  ck_assert (answered (0));
}

START_TEST (a_creation_waits_for_slow_disks)
{
  pair_with (ME);
  pass_linked (BEAT);
  command (WIRE_SNAPSHOT_MAKE, FIRST);
  pass_linked (4 * DEAD);
  store_done (FIRST);
  pass_linked (4 * DEAD);
  frame (WIRE_SNAPSHOT_DONE, FIRST);
  ck_assert (answered (0));
  end ();
}
END_TEST

START_TEST (the_backups_command_waits_for_its_turn)
{
  pair_with (ME);
  pass_linked (BEAT);
  command (WIRE_SNAPSHOT_MAKE, FIRST);
  peers_command (WIRE_SNAPSHOT_ASK, SECOND);
  ck_assert (!sent (WIRE_SNAPSHOT_DONE) && !sent (WIRE_SNAPSHOT));
  both_stores_done (FIRST);
  ck_assert (answered (0) && sent (WIRE_SNAPSHOT));
  both_stores_done (SECOND);
  ck_assert (sent (WIRE_SNAPSHOT_DONE));
  end ();
}
END_TEST

START_TEST (the_primarys_command_waits_for_its_turn)
{
  pair_with (ME);
  pass_linked (BEAT);
  peers_command (WIRE_SNAPSHOT_ASK, FIRST);
  command (WIRE_SNAPSHOT_MAKE, SECOND);
  pass_linked (4 * DEAD);
  both_stores_done (FIRST);
  ck_assert (!w.told && sent (WIRE_SNAPSHOT));
  both_stores_done (SECOND);
  ck_assert (answered (0));
  end ();
}
END_TEST

static void
ask_for_switchover (void)
{
  forget_actions ();
  step ((struct core_event){ .type = EV_ADMIN,
                             .command = { .kind = ADMIN_SWITCH } });
}

START_TEST (a_switchover_on_the_primary_waits_for_a_snapshot)
{
  pair_with (ME);
  pass_linked (BEAT);
  peers_command (WIRE_SNAPSHOT_ASK, FIRST);
  ask_for_switchover ();
  ck_assert (sent (WIRE_SWITCH_OFFER));
  frame (WIRE_SWITCH_REQUEST, 0);
  ck_assert (sent (WIRE_SWITCH_DENY));
  both_stores_done (FIRST);
  pass (BEAT);
  ck_assert (!w.told && sent (WIRE_SWITCH_OFFER));
  frame (WIRE_SWITCH_REQUEST, 0);
  ck_assert (sent (WIRE_SWITCH_GRANT));
  end ();
}
END_TEST

START_TEST (a_switchover_on_the_backup_waits_for_a_snapshot)
{
  pair_with (PEER);
  ask_for_switchover ();
  for (uint64_t end_ms = w.now + 4 * DEAD; w.now < end_ms; pass (BEAT)) {
    ck_assert (sent (WIRE_SWITCH_REQUEST));
    frame (WIRE_SWITCH_DENY, WIRE_DENY_SNAPSHOT);
    ck_assert (!w.told);
  }
  frame (WIRE_SWITCH_DENY, WIRE_DENY_BUSY);
  ck_assert (answered (EPERM));
  end ();
}
END_TEST

START_TEST (a_hold_ends_at_its_time_limit)
{
  uint64_t ms = _i == 0 ? PATIENCE - 2 * BEAT : PATIENCE;

  pair_with (ME);
  hold (FIRST);
  pass_linked (ms);
  command (WIRE_SNAPSHOT_COMMIT, FIRST);
  ck_assert (sent (WIRE_SNAPSHOT) == (ms < PATIENCE));
  ck_assert (answered (EPERM) == (ms == PATIENCE));
  end ();
}
END_TEST

/* Without its lease, the primary cannot know that the backup did not serve. */
START_TEST (an_interrupted_hold_is_not_resumed)
{
  pair_with (ME);
  hold (FIRST);
  pass (2 * LEASE);
  pass_linked (2 * BEAT);
  ck_assert (serving ());
  command (WIRE_SNAPSHOT_COMMIT, FIRST);
  ck_assert (answered (EPERM) && !sent (WIRE_SNAPSHOT));
  end ();
}
END_TEST

START_TEST (the_backup_can_cancel_its_hold)
{
  pair_with (ME);
  pass_linked (BEAT);
  peers_command (WIRE_SNAPSHOT_RESERVE, FIRST);
  peers_command (WIRE_SNAPSHOT_HOLD, FIRST);
  ck_assert (sent (WIRE_SNAPSHOT_DONE));
  command (WIRE_SNAPSHOT_MAKE, SECOND);
  ck_assert (!sent (WIRE_SNAPSHOT));
  peers_command (WIRE_SNAPSHOT_CANCEL, FIRST);
  ck_assert (sent (WIRE_SNAPSHOT) && !sent (WIRE_SNAPSHOT_DONE));
  end ();
}
END_TEST

/* Only a disk that is full is still used. */
START_TEST (a_failed_copy_can_make_room)
{
  int error = _i == 0 ? ENOSPC : EIO;

  pair_with (PEER);
  step ((struct core_event){ .type = EV_STORE_SYNCED, .error = error });
  command (WIRE_SNAPSHOT_MAKE, SECOND);
  ck_assert (answered (EPERM));
  command (WIRE_SNAPSHOT_DELETE, FIRST);
  ck_assert (!sent (WIRE_SNAPSHOT));
  if (error == ENOSPC)
    store_done (FIRST);
  ck_assert (answered (error == ENOSPC ? 0 : EPERM));
  end ();
}
END_TEST

/* The peer returns.  If a dirty bit is set, the copies may still differ. */
START_TEST (a_creation_waits_for_the_reconcile)
{
  uint8_t page[BITMAPS_PAGE_BYTES] = { (uint8_t) _i };
  struct wire_frame in = HELLO_FRAME (0);
  struct wire_hello hello;
  struct core_event event = {
    .type = EV_FRAME, .frame = &in, .hello = &hello, .payload = page
  };

  begin (ME);
  hello = peer_hello ();
  link_up ();
  event.link = w.link;
  step (event);
  in = (struct wire_frame){ .type = WIRE_MARKS,
                            .arg = 1,
                            .payload_length = BITMAPS_PAGE_BYTES };
  step (event);
  frame (WIRE_SNAPSHOTS, 0);
  frame (WIRE_PONG, w.ping);
  ck_assert (serving ());
  command (WIRE_SNAPSHOT_MAKE, FIRST);
  ck_assert (!w.told);
  ck_assert_int_eq (sent (WIRE_SNAPSHOT), _i == 0);
  end ();
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("core-snapshot");
  TCase *tests = tcase_create ("core-snapshot");

  tcase_add_test (tests, a_creation_waits_for_slow_disks);
  tcase_add_test (tests, the_backups_command_waits_for_its_turn);
  tcase_add_test (tests, the_primarys_command_waits_for_its_turn);
  tcase_add_test (tests, a_switchover_on_the_primary_waits_for_a_snapshot);
  tcase_add_test (tests, a_switchover_on_the_backup_waits_for_a_snapshot);
  tcase_add_loop_test (tests, a_hold_ends_at_its_time_limit, 0, 2);
  tcase_add_test (tests, an_interrupted_hold_is_not_resumed);
  tcase_add_test (tests, the_backup_can_cancel_its_hold);
  tcase_add_loop_test (tests, a_failed_copy_can_make_room, 0, 2);
  tcase_add_loop_test (tests, a_creation_waits_for_the_reconcile, 0, 2);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
