/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-cluster-record.c: hosts of other releases share the record, so it must
 * pass through the structs unchanged.  In the texts of JSON, ' stands for ".
 */
#include <jansson.h>

#include "check-suite.h"
#include "duetctl/cluster/cluster.h"

const char duet_version[] = "test";

#define NEWER "'newer': {'list': [1, -2, null]}"

static const char *const records[] = {
  /* Release 0.8 needs the empty objects, and the numbers that are 0. */
  "{'format': 1, 'revision': 1, 'hosts': {}, 'volumes': {}}",
  "{'format': 1, 'revision': 2, 'hosts': {}, 'volumes': {'k': {'name': 'v', "
  "'pool': 'p', 'text': '', 'number': 0, 'serial': 0, 'hosts': {'a': 0}}}, "
  "'etcd_move': {'to': 'e', 'has_keys': false, 'revision': 1, 'hosts': {}}}",
  "{'format': 1, 'revision': 9, 'changes': ['c'], 'next_number': 3, "
  "'frozen': true, 'erased': {'x': 4}, " NEWER ", "
  "'hosts': {'b': {'name': 'beta', 'leaving': true, 'returned': 2, " NEWER
  "}}, "
  "'volumes': {'k': {'name': 'v', 'pool': 'p', 'text': 'size=1M\\r\\n', "
  "'id': '0123456789abcdef', 'serial': 5, 'hosts': {'b': 0, 'a': 5}, "
  "'filling': true, 'bytes': 7, 'first_size': 8, 'filled': 3, "
  "'evicts': 5, " NEWER ", "
  "'next': {'owner': 'b', 'from': '', 'to': 'c', 'serial': 9, " NEWER "}, "
  "'moved': {'from': 'c', 'serial': 5, " NEWER "}, "
  "'replaced': {'c': {'node': 'fedcba9876543210', 'counter': 0, "
  "'unconfirmed': true, " NEWER "}}}}, "
  "'etcd_move': {'from': 'd', 'to': 'e', 'has_keys': true, 'revision': 1, "
  "'hosts': {'b': 'keys'}, " NEWER "}, "
  "'maintenance': {'host': 'beta', 'since': 1, 'until': 2, "
  "'offsets': {'alpha': -90}, " NEWER "}, "
  "'queue': {'id': 6, 'done': 0, 'skipped': 0, 'done_bytes': 0, "
  "'timed_bytes': 0, 'timed_ms': 0, 'paused': false, 'cancelled': false, " NEWER
  ", "
  "'failed': [{'volume': '', 'from': 'a', 'to': 'b', 'error': 'e', " NEWER
  "}], "
  "'moves': [{'number': 1, 'key': 'k', 'from': 'a', 'to': 'c', 'bytes': 0, "
  "'reason': 'newer', " NEWER "}, "
  "{'number': 2, 'key': 'k', 'from': 'b', 'to': 'c', 'bytes': 1, "
  "'reason': 'fill', 'attempts': 1, 'error': '', 'began_s': 0}]}}",
};

START_TEST (a_record_stays_as_it_is)
{
  CLEANUP_FREE char *text = strdup (records[_i]);
  AUTO (cluster_record, record) = {};

  for (char *at = text; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  ck_assert (schema_read (AS (cluster_record, &record), text));
  CLEANUP_FREE char *stored = schema_dump (AS (cluster_record, &record));
  json_auto_t *before = json_loads (text, 0, NULL);
  json_auto_t *after = json_loads (stored, 0, NULL);

  ck_assert_msg (json_equal (before, after), "%s", stored);
}
END_TEST

START_TEST (a_new_volume_without_a_place_is_refused)
{
  struct cluster_entry other = { .exists = true, .key = "k" };
  struct cluster cluster = { .record.volumes = { &other, 1 },
                             .view.host_count = 1 };
  struct place_volume volume = { .hosts = { NO_HOST, NO_HOST },
                                 .target = NO_HOST };

  complain_silence (true);
  ck_assert_int_eq (view_choose (&cluster, &volume, 0), NO_HOST);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("cluster-record");
  TCase *tests = tcase_create ("record");

  tcase_add_loop_test (tests, a_record_stays_as_it_is, 0,
                       sizeof records / sizeof records[0]);
  tcase_add_test (tests, a_new_volume_without_a_place_is_refused);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
