/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-move.c: when the leaving copy can be the source of a move, and what a
 * host's VOLUME.conf takes over from the cluster's record.
 */
#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"
#include "duetctl/cluster/move.h"
#include "duetctl/cluster/volume-text.h"

#define ROUND "move.round-7-0"

/* Parses TEXT, in which ' stands for a double quote. */
static json_t *
parse (const char *text)
{
  CLEANUP_FREE char *copy = strdup (text);

  for (char *at = copy; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  json_t *value = json_loads (copy, 0, NULL);

  ck_assert_ptr_nonnull (value);
  return value;
}

static struct node_status
healthy_with (const char *changes)
{
  json_t *json = parse (
    "{'state': 'backup', 'peer': {'connected': true}, 'generation': {'epoch': "
    "5}}");
  struct node_status status = {};

  json_object_update_new (json, parse (changes));
  schema_take (AS (node_status, &status), json);
  return status;
}

static struct snapshot_items
parse_snapshots (const char *text)
{
  struct snapshot_items items = {};

  schema_take (AS (snapshot_items, &items), parse (text));
  return items;
}

#define LIST(state) \
  "[{'name': '" ROUND "', 'here': true, 'state': '" state "'}]"

static const struct {
  const char *leaving, *snapshots;
  enum move_verdict verdict;
} sources[] = {
  { "{}", LIST ("kept"), MOVE_CONTINUE },
  { "{'generation': {'epoch': 6}}", LIST ("kept"), MOVE_CONTINUE },
  { "{'generation': {'epoch': 7}}", LIST ("kept"), MOVE_RESTART },
  { "{'generation': {'epoch': 4}}", LIST ("kept"), MOVE_RESTART },
  { "{'state': 'syncing'}", LIST ("kept"), MOVE_RESTART },
  { "{'resync': {}}", LIST ("kept"), MOVE_RESTART },
  { "{'unreadable': {'ranges': [[0, 4096]]}}", LIST ("kept"), MOVE_USE_OTHER },
  { "{}", LIST ("lost"), MOVE_USE_OTHER },
  { "{}", "[]", MOVE_USE_OTHER },
};

START_TEST (the_source_is_checked)
{
  AUTO (node_status, leaving) = healthy_with (sources[_i].leaving);
  AUTO (snapshot_items, snapshots) = parse_snapshots (sources[_i].snapshots);
  const struct move_state state = {
    &leaving, NULL, { true, snapshots }, 5, ROUND
  };
  const char *why = NULL;

  ck_assert_int_eq (move_check_source (&state, &why), sources[_i].verdict);
  ck_assert ((why == NULL) == (sources[_i].verdict == MOVE_CONTINUE));
}
END_TEST

START_TEST (a_move_leaves_two_snapshots_to_the_user)
{
  AUTO (node_status, status) = healthy_with ("{}");
  AUTO (snapshot_items, snapshots) = {};
  const char *why;

  for (unsigned count = 0; count <= 256; count++) {
    const struct move_state state = {
      &status, &status, { true, snapshots }, 0, ""
    };
    unsigned rounds = move_check_rounds (snapshots);

    ck_assert (count < 254 ? rounds > 0 && count + rounds <= 254 : rounds == 0);
    ck_assert_int_eq (move_check_source (&state, &why),
                      rounds > 0 ? MOVE_CONTINUE : MOVE_USE_OTHER);
    vector_add (&snapshots, (struct snapshot_item){ .name = strdup ("other") });
  }
}
END_TEST

START_TEST (the_keeper_may_lack_something)
{
  AUTO (snapshot_items, snapshots) = parse_snapshots (
    "[{'name': 'both', 'here': true, 'state': 'kept', 'peer': 'kept'},"
    " {'name': 'there', 'here': false, 'state': 'kept', 'peer': 'kept'},"
    " {'name': 'lost', 'here': true, 'state': 'lost', 'peer': null},"
    " {'name': 'overruled.20260301-120000', 'here': true, 'state': 'kept'},"
    " {'name': '" ROUND "', 'here': true, 'state': 'kept'},"
    " {'name': 'only', 'here': true, 'state': 'kept', 'peer': 'lost'}]");
  AUTO (node_status, good) = healthy_with ("{}");
  AUTO (node_status,
        bad) = healthy_with ("{'unreadable': {'ranges': [[0, 4096]]}}");

  ck_assert_str_eq (move_check_missing (snapshots, false), "only");
  snapshots.at[5].is_here = false;
  ck_assert_ptr_null (move_check_missing (snapshots, false));
  ck_assert_str_eq (move_check_missing (snapshots, true), ROUND);
  ck_assert (move_check_keeper_is_damaged (
    &(struct move_state){ .leaving = &good, .keeper = &bad }));
  ck_assert (!move_check_keeper_is_damaged (
    &(struct move_state){ .leaving = &bad, .keeper = &good }));
  ck_assert (!move_check_keeper_is_damaged (
    &(struct move_state){ .leaving = &bad, .keeper = &bad }));
}
END_TEST

#define NODES "node=a 192.0.2.1\nnode=b 192.0.2.2\ninsecure=yes\nfile=/v.img\n"

static const struct {
  const char *own, *before, *after, *merged;
} texts[] = {
  { "# mine\nproxy-timeout=9s\n", "", "cache=none # why\n",
    "# mine\nproxy-timeout=9s\ncache=none # why\n" },
  { "dead=3s\n", "dead=3s\n", "dead=5s\n", "dead=5s\n" },
  { "takeover=manual\n# mine\n", "takeover=manual\n", "", "# mine\n" },
  { "resync-rate=1M\n", "resync-rate=2M\n", "resync-rate=3M\n",
    "resync-rate=1M\n" },
  { "", "dead=3s\n", "dead=3s\ncache=none\n", "cache=none\n" },
  { "nbdkit=-v\n", "nbdkit=-v\n", "nbdkit=-v\nnbdkit=--threads=4\n",
    "nbdkit=-v\nnbdkit=--threads=4\n" },
};

START_TEST (a_file_keeps_its_own_lines)
{
  const char *before = files_text (NODES "%s", texts[_i].before);
  const char *after = files_text (NODES "%s", texts[_i].after);
  CLEANUP_FREE char *merged = volume_text_merge (
    "/v.conf", files_text (NODES "%s", texts[_i].own), before, after);

  ck_assert_ptr_nonnull (merged);
  ck_assert_str_eq (merged + strlen (NODES), texts[_i].merged);
  CLEANUP_FREE char *again = volume_text_merge ("/v.conf", merged, before,
                                                after);

  ck_assert_str_eq (again, merged);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("move");
  TCase *tcase = tcase_create ("move");

  tcase_add_loop_test (tcase, the_source_is_checked, 0,
                       sizeof sources / sizeof sources[0]);
  tcase_add_test (tcase, a_move_leaves_two_snapshots_to_the_user);
  tcase_add_test (tcase, the_keeper_may_lack_something);
  tcase_add_loop_test (tcase, a_file_keeps_its_own_lines, 0,
                       sizeof texts / sizeof texts[0]);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
