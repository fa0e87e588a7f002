/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-cluster-record.c: hosts of other releases share the record, so it must
 * pass through the structs unchanged.  In the texts of JSON, ' stands for ".
 */
#include <jansson.h>

#include "check-suite.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/migrate/migrate.h"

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
  "{'format': 1, 'revision': 9, 'hosts': {}, 'volumes': {}, 'jobs': [{'id': 6, "
  "'kind': 'newer', 'leaving': ['a'], 'last_number': 1, 'steps': ['s'], "
  "'step_count': 2, 'done': 0, 'skipped': 0, 'done_bytes': 0, "
  "'timed_bytes': 0, 'timed_ms': 0, 'paused': false, 'cancelled': false, "
  "'failed': [], 'moves': [{'number': 1, 'key': 'k', 'from': '', 'to': '', "
  "'bytes': 1, 'reason': '', 'gives_up': true, 'failed': true, 'runner': 'a', "
  "'retry_s': 5, 'attempts': 1, 'error': 'e', 'began_s': 0}], " NEWER "}]}",
};

static char *
with_quotes (const char *text)
{
  char *copy = strdup (text);

  for (char *at = copy; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  return copy;
}

START_TEST (a_record_stays_as_it_is)
{
  CLEANUP_FREE char *text = with_quotes (records[_i]);
  AUTO (cluster_record, record) = {};

  ck_assert (schema_read (AS (cluster_record, &record), text));
  CLEANUP_FREE char *stored = schema_dump (AS (cluster_record, &record));
  json_auto_t *before = json_loads (text, 0, NULL);
  json_auto_t *after = json_loads (stored, 0, NULL);

  ck_assert_msg (json_equal (before, after), "%s", stored);
}
END_TEST

START_TEST (the_queue_and_the_removal_of_0_8_become_jobs)
{
  CLEANUP_FREE char *text = with_quotes (records[2]);
  AUTO (cluster_record, record) = {};

  ck_assert (schema_read (AS (cluster_record, &record), text));
  ck_assert (old_queue_convert (&record));
  CLEANUP_FREE char *stored = schema_dump (AS (cluster_record, &record));

  ck_assert (schema_read (AS (cluster_record, &record), stored));
  ck_assert (!old_queue_exists (&record) && !old_queue_convert (&record));
  const struct cluster_job *plan = cluster_record_last_job (
    &record, QUEUE_FOR_REBALANCE);

  ck_assert_uint_eq (record.jobs.count, 2);
  ck_assert (plan->id == 6 && plan->moves.count == 2 &&
             plan->failed.count == 1);
  ck_assert_str_eq (cluster_record_move (&record, 6, 2)->runner, "b");
  ck_assert (cluster_record_is_leaving (&record, "b"));
  ck_assert (!cluster_record_is_leaving (&record, "a"));
}
END_TEST

/* MORE ends each object. */
#define PAIR(more)                                                        \
  "{'format':1,'id':'0000000000000001','revision':2,'hosts':[{"           \
  "'id':'0000000000000003','name':'a','addresses':['x','y'],"             \
  "'ssh_address':'x','ssh_port':22,'login':'00000000000000ff'" more "}]," \
  "'retired':[{'id':'0000000000000004','name':'b','addresses':[],"        \
  "'ssh_address':'','ssh_port':0,'login':'0000000000000000','secrets':["  \
  "'0000000000000000','0000000000000005','0000000000000000'],"            \
  "'may_log_in':true" more "}],'key':'0000000000000006','witness':null,"  \
  "'volumes':[{'id':'0000000000000007','name':'v'" more "}]" more "}"

/* A host that adopts pair.json keeps its unknown keys.  A change drops them. */
START_TEST (pair_json_stays_as_it_is)
{
  CLEANUP_FREE char *newer = with_quotes (PAIR (",'newer':1"));
  CLEANUP_FREE char *known = with_quotes (PAIR (""));
  AUTO (record_file, file) = {};
  struct record record;

  ck_assert (schema_read (AS (record_file, &file), newer));
  ck_assert (record_parse (&file, &record));
  AUTO (record_file, changed) = record_to_file (&record);
  CLEANUP_FREE char *adopted = schema_dump (AS (record_file, &file));
  CLEANUP_FREE char *written = schema_dump (AS (record_file, &changed));

  free (record.volumes);
  ck_assert_str_eq (adopted, newer);
  ck_assert_str_eq (written, known);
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
  ck_assert_int_eq (view_choose (&cluster, &volume, NO_HOST, 0), NO_HOST);
}
END_TEST

/* Such a job would excuse the loss of a copy. */
START_TEST (a_cancelled_change_is_no_creation)
{
  struct count hosts[] = { { "a", FIRST_SERIAL }, { "b", FIRST_SERIAL } };
  struct cluster_entry entry = { .exists = true,
                                 .key = "k",
                                 .name = "v",
                                 .hosts = { hosts, 2 },
                                 .serial = FIRST_SERIAL,
                                 .first_size = 1,
                                 .is_filling = true };
  struct cluster cluster = { .record.volumes = { &entry, 1 } };
  AUTO (saved_view, first) = { .jobs = job_list_build (&cluster) };

  ck_assert_uint_eq (first.jobs.count, 1);
  ck_assert_str_eq (first.jobs.at[0].kind, "create");
  entry.filled = 3;
  ck_assert_uint_eq (job_list_build (&cluster).count, 0);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("cluster-record");
  TCase *tests = tcase_create ("record");

  tcase_add_loop_test (tests, a_record_stays_as_it_is, 0,
                       sizeof records / sizeof records[0]);
  tcase_add_test (tests, the_queue_and_the_removal_of_0_8_become_jobs);
  tcase_add_test (tests, a_cancelled_change_is_no_creation);
  tcase_add_test (tests, pair_json_stays_as_it_is);
  tcase_add_test (tests, a_new_volume_without_a_place_is_refused);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
