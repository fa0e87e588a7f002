/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-snapshot-receive.c: two stores fetch snapshots from each other.  The
 * test plays the engine: it writes to both stores, resyncs one that was away,
 * and carries the requests.  Every snapshot is compared with a model.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "check-suite.h"
#include "power-loss.h"
#include "snapshot/difference.h"
#include "splitmix.h"
#include "store/store.h"
#include "temp-folder.h"

enum {
  PIECE = SNAPSHOT_PIECE,
  PIECES = 24,
  MOST = PIECES * PIECE,
  MODELS = 16,
  PATH = 256,
};

struct node {
  char file[PATH];
  struct store *store;
  struct snapshots *snapshots;
  bool is_away;
};

/* Index 0 is the volume. */
static struct model {
  bool exists, released;
  uint64_t size;
  uint8_t bytes[MOST];
} models[MODELS + 1];

static char folder[PATH - 32];
static struct node nodes[2];
static uint64_t random_state, newest, barriers;
static uint64_t answer_bytes;
static unsigned answers_left; /* the link is lost when this reaches 0 */
static bool is_busy;          /* things happen between two requests */

static uint64_t
below (uint64_t limit)
{
  return splitmix_next (&random_state) % limit;
}

/* ------------------------------------------------------------- the nodes */

static void
start (struct node *node, uint64_t size)
{
  const struct store_config config = { .file = node->file, .size = size };
  struct gen_record record;
  char why[512];

  node->store = store_open (&config, &record, why, sizeof why);
  ck_assert_msg (node->store != NULL, "%s", why);
  node->snapshots = snapshots_open (
    node->store,
    &(struct snapshots_config){ .beside = node->file, .node = record.node },
    why, sizeof why);
  ck_assert_str_eq (why, "");
}

static void
stop (struct node *node)
{
  snapshots_close (node->snapshots);
  store_close (node->store);
}

static void
remove_files (const char *start_of_path)
{
  char command[2 * PATH];

  snprintf (command, sizeof command, "rm -rf '%s'*", start_of_path);
  ck_assert_int_eq (system (command), 0);
}

static void
setup (void)
{
  temp_folder_create (folder, sizeof folder, NULL);
  models[0].size = MOST - 1000;
  for (unsigned n = 0; n < 2; n++) {
    snprintf (nodes[n].file, PATH, "%s/%u.img", folder, n);
    start (&nodes[n], models[0].size);
  }
}

static void
teardown (void)
{
  stop (&nodes[0]);
  stop (&nodes[1]);
  ck_assert_int_eq (temp_folder_remove (folder), 0);
}

static void
write_volume (uint64_t offset, uint64_t length, uint8_t value)
{
  memset (models[0].bytes + offset, value, length);
  for (struct node *node = nodes; node < nodes + 2; node++)
    if (!node->is_away)
      ck_assert_int_eq (
        value == 0
          ? store_zero (node->store, offset, length, true, false)
          : store_write (node->store, models[0].bytes + offset, offset, length),
        0);
}

/* Few values and whole pieces, so that old content often returns. */
static void
write_randomly (void)
{
  uint64_t offset = below (PIECES) * PIECE + below (2) * 5000;
  uint64_t length = (1 + below (3)) * PIECE;

  write_volume (offset, least (length, models[0].size - offset),
                (uint8_t) below (3));
}

static void
make (void)
{
  struct snapshot_label label = { .id = ++newest };

  snprintf (label.name, sizeof label.name, "s%u", (unsigned) newest);
  models[newest] = models[0];
  models[newest].exists = true;
  for (struct node *node = nodes; node < nodes + 2; node++)
    if (!node->is_away)
      ck_assert_int_eq (snapshots_make (node->snapshots, &label), 0);
}

/* Both nodes do it, as if the missed command had been resent. */
static void
end_snapshot (uint64_t id, bool release)
{
  for (struct node *node = nodes; node < nodes + 2; node++)
    if ((release ? snapshots_release : snapshots_delete) (node->snapshots,
                                                          id) == -1)
      ck_assert (errno == ENOENT || errno == ENODATA);
  models[id].exists &= release;
  models[id].released = true;
}

/* Writes only the pieces that differ. */
static void
resync (struct node *node)
{
  static uint8_t buffer[PIECE];

  for (uint64_t at = 0; at < models[0].size; at += PIECE) {
    uint64_t length = least (PIECE, models[0].size - at);

    ck_assert_int_eq (store_read (node->store, buffer, at, length), 0);
    if (memcmp (buffer, models[0].bytes + at, length) != 0)
      ck_assert_int_eq (
        store_write (node->store, models[0].bytes + at, at, length), 0);
  }
  node->is_away = false;
}

static void
replace_disk (struct node *node)
{
  stop (node);
  remove_files (node->file);
  start (node, models[0].size);
  resync (node);
}

/* ---------------------------------------------------------- the transfer */

static struct node *
other (const struct node *node)
{
  return &nodes[node == nodes];
}

static void
disturb (void)
{
  uint64_t what = below (30);

  if (what < 8)
    write_randomly ();
  else if (what < 16)
    snapshots_reclaim (nodes[below (2)].snapshots);
  else if (what == 16 && newest < MODELS)
    make ();
  else if (what == 17)
    end_snapshot (1 + below (MODELS) % newest, below (2));
}

static int
ask (void *node, const uint8_t *request, const uint8_t **answer, size_t *length)
{
  static uint8_t buffer[SNAPSHOT_ANSWER_MIN];

  if (--answers_left == 0)
    return result_of (ENOTCONN);
  *answer = buffer;
  *length = snapshots_answer (other (node)->snapshots, request, buffer,
                              sizeof buffer);
  answer_bytes += *length;
  if (is_busy)
    disturb ();
  return 0;
}

static int
barrier (void *node, uint64_t id)
{
  ck_assert_int_eq (snapshots_barrier (other (node)->snapshots, id), 0);
  return snapshots_barrier (((struct node *) node)->snapshots, id);
}

static void
began (void *node, const struct snapshot_label *label)
{
  (void) node;
  ck_assert_uint_le (label->id, newest);
}

static int
receive_one (struct node *node)
{
  static struct snapshot_info list[SNAPSHOTS_MAX];
  uint32_t count = snapshots_list (other (node)->snapshots, list);
  const struct snapshot_peer peer = {
    .list = list,
    .count = count,
    .newest = count > 0 ? list[count - 1].label.id : 0,
    .barrier_id = 1000 + ++barriers,
    .opaque = node,
    .ask = ask,
    .barrier = barrier,
    .began = began,
  };
  int r = snapshots_receive (node->snapshots, &peer);

  ck_assert_msg (r >= 0 || errno == ENOTCONN || (is_busy && errno == ESTALE),
                 "%s", strerror (errno));
  return r;
}

static void
receive_all (void)
{
  is_busy = false;
  answers_left = 0;
  for (unsigned idle = 0, n = 0; idle < 4; n++) {
    ck_assert_uint_lt (n, 20 * MODELS);
    idle = receive_one (&nodes[n % 2]) == 0 ? idle + 1 : 0;
    while (snapshots_reclaim (nodes[n % 2].snapshots))
      continue;
  }
}

/* ------------------------------------------------------------ the checks */

static int
add_change (void *opaque, uint64_t offset, uint64_t length)
{
  for (uint64_t at = offset; at < offset + length; at += PIECE)
    *(uint64_t *) opaque |= UINT64_C (1) << (at / PIECE);
  return 0;
}

/* Returns a bit for each changed piece, or -1. */
static int64_t
changes (const struct node *node, uint64_t from, uint64_t to)
{
  int64_t bits = 0;

  return snapshots_changes (
           node->snapshots, (struct snapshot_interval){ from, to },
           (struct snapshot_range){ 0, MOST }, add_change, &bits) == 0
    ? bits
    : -1;
}

static void
check_changes (const struct node *node, uint64_t from, uint64_t to)
{
  int64_t bits = changes (node, from, to);

  ck_assert_int_ne (bits, -1);
  for (uint64_t piece = 0; piece < PIECES; piece++)
    if (memcmp (models[from].bytes + piece * PIECE,
                models[to].bytes + piece * PIECE, PIECE) != 0)
      ck_assert ((bits >> piece & 1) != 0);
}

/* Returns a bit for each usable snapshot of NODE. */
static uint64_t
check_node (const struct node *node)
{
  static struct snapshot_info list[SNAPSHOTS_MAX];
  static uint8_t buffer[MOST];
  uint32_t count = snapshots_list (node->snapshots, list);
  uint64_t usable = 0;

  for (uint32_t i = 0; i < count; i++) {
    uint64_t id = list[i].label.id;

    ck_assert (models[id].exists);
    if (list[i].state == SNAPSHOT_LOST)
      continue;
    usable |= UINT64_C (1) << id;
    ck_assert_int_eq (list[i].state == SNAPSHOT_RELEASED, models[id].released);
    if (i + 1 < count || !node->is_away)
      check_changes (node, id, i + 1 < count ? list[i + 1].label.id : 0);
    if (models[id].released)
      continue;
    ck_assert_int_eq (
      snapshots_read (node->snapshots, id, buffer, list[i].size, 0), 0);
    ck_assert (memcmp (buffer, models[id].bytes, models[id].size) == 0);
  }
  return usable;
}

/* Both nodes have all snapshots.  From FIRST on, their lists are equal. */
static void
check_equal (uint64_t first)
{
  ck_assert_uint_eq (check_node (&nodes[0]), (UINT64_C (2) << newest) - 2);
  ck_assert_uint_eq (check_node (&nodes[1]), (UINT64_C (2) << newest) - 2);
  for (uint64_t id = first; id <= newest; id++) {
    uint64_t to = id < newest ? id + 1 : 0;

    ck_assert_int_eq (changes (&nodes[0], id, to), changes (&nodes[1], id, to));
  }
}

static void
make_history (unsigned count)
{
  while (count-- > 0) {
    make ();
    for (unsigned i = 0; i < 4; i++)
      write_randomly ();
  }
}

/* ------------------------------------------------------------- the tests */

START_TEST (a_new_disk_gets_all_snapshots)
{
  random_state = (uint64_t) _i;
  make_history (6);
  end_snapshot (1, true);
  end_snapshot (4, true);
  end_snapshot (6, true);
  replace_disk (&nodes[1]);
  receive_all ();
  check_equal (1);
}
END_TEST

/* If snapshot 1 is released too, the node that was away frees the content of
 * snapshot 5, which the missing snapshots need.
 */
START_TEST (a_node_that_was_away_gets_the_same_lists)
{
  random_state = (uint64_t) _i;
  make_history (1);
  if (_i % 2 == 0)
    end_snapshot (1, true);
  nodes[1].is_away = true;
  make_history (3);
  resync (&nodes[1]);
  make_history (1);
  end_snapshot (5, true);
  while (snapshots_reclaim (nodes[1].snapshots))
    continue;
  receive_all ();
  check_equal (1);
}
END_TEST

START_TEST (an_interrupted_transfer_continues)
{
  write_volume (0, models[0].size, 1);
  make ();
  write_volume (0, models[0].size, 2);
  replace_disk (&nodes[1]);
  for (int r = -1; r == -1;) {
    answers_left = 6;
    r = receive_one (&nodes[1]);
    stop (&nodes[1]);
    start (&nodes[1], 0);
  }
  ck_assert_uint_lt (answer_bytes, (PIECES + 1) * PIECE);
  check_equal (1);
}
END_TEST

/* The same request brings a copy of the older snapshot up to date. */
START_TEST (a_difference_leads_to_the_newer_snapshot)
{
  const struct snapshot_peer peer = { .opaque = &nodes[1], .ask = ask };
  struct difference_request request = { { 1, 3 }, 0, 3, { 0, PIECES } };
  struct difference answer;
  const uint8_t *content;
  uint64_t piece;

  make_history (3);
  for (; request.pieces.first < PIECES; request.pieces.first = answer.next) {
    ck_assert_int_eq (difference_ask (&peer, &request, &answer), 0);
    while (difference_next (&answer, &piece, &content) == 1)
      memcpy (models[1].bytes + piece * PIECE, content, PIECE);
  }
  ck_assert (memcmp (models[1].bytes, models[3].bytes, MOST) == 0);
}
END_TEST

static void
random_step (struct node *node)
{
  bool is_linked = !nodes[0].is_away && !nodes[1].is_away;
  uint64_t what = below (40);

  if (what < 20)
    disturb ();
  else if (what < 23 && newest < MODELS)
    make ();
  else if (what < 27 && is_linked)
    node->is_away = true;
  else if (what < 27)
    resync (&nodes[nodes[1].is_away]);
  else if (what < 29) {
    stop (node);
    start (node, 0);
  }
  else if (what == 29 && below (3) == 0)
    snapshots_make_room (node->snapshots);
  else if (what == 30 && is_linked && below (3) == 0)
    replace_disk (node);
  else if (is_linked) {
    answers_left = 1 + (unsigned) below (25);
    receive_one (node);
  }
}

START_TEST (random_operations_match_the_model)
{
  random_state = (uint64_t) _i;
  make ();
  is_busy = true;
  for (unsigned step = 0; step < 200; step++) {
    random_step (&nodes[below (2)]);
    check_node (&nodes[step % 2]);
  }
  resync (&nodes[nodes[1].is_away]);
  uint64_t usable = check_node (&nodes[0]) | check_node (&nodes[1]);

  receive_all ();
  ck_assert_uint_eq (check_node (&nodes[0]), usable);
  ck_assert_uint_eq (check_node (&nodes[1]), usable);
}
END_TEST

/* Runs in a child process until the power is lost. */
static void
work_without_end (void)
{
  start (&nodes[0], 0);
  start (&nodes[1], 0);
  power.random = random_state;
  power.calls_left = 1 + below (60);
  for (;;) {
    struct node *node = &nodes[below (2)];

    if (below (4) == 0)
      write_randomly ();
    else if (below (12) == 0)
      end_snapshot (2 + below (newest - 1), false);
    else if (!snapshots_reclaim (node->snapshots))
      receive_one (node);
  }
}

/* The power is lost during writes, deletions and transfers. */
START_TEST (snapshots_survive_a_loss_of_power)
{
  int status;

  random_state = (uint64_t) _i;
  make_history (2);
  nodes[1].is_away = true;
  make_history (6);
  resync (&nodes[1]);
  for (unsigned round = 0; round < 30; round++) {
    stop (&nodes[0]);
    stop (&nodes[1]);
    below (2);
    pid_t child = fork ();

    if (child == 0)
      work_without_end ();
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (WEXITSTATUS (status), POWER_LOST);
    for (struct node *node = nodes; node < nodes + 2; node++) {
      start (node, 0);
      resync (node);
      ck_assert ((check_node (node) & 1 << 1) != 0);
    }
  }
}
END_TEST

int
main (void)
{
  const char *text = getenv ("SEEDS");
  int seeds = text != NULL ? atoi (text) : short_or_long (2, 8);
  Suite *suite = suite_create ("snapshot-receive");
  TCase *tests = tcase_create ("transfer");

  tcase_add_checked_fixture (tests, setup, teardown);
  tcase_set_timeout (tests, 60);
  tcase_add_loop_test (tests, a_new_disk_gets_all_snapshots, 0, 3);
  tcase_add_loop_test (tests, a_node_that_was_away_gets_the_same_lists, 0, 4);
  tcase_add_test (tests, an_interrupted_transfer_continues);
  tcase_add_test (tests, a_difference_leads_to_the_newer_snapshot);
  tcase_add_loop_test (tests, random_operations_match_the_model, 0, seeds);
  tcase_add_loop_test (tests, snapshots_survive_a_loss_of_power, 0, seeds);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
