/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-restart.c: a node that the cluster restarts gets its new peer and name,
 * and no other edit.
 */
#include "check-suite.h"
#include "duetctl/cluster/cluster.h"

const char duet_version[] = "test";

#define LINK "arbiter=etcd,etcd=e,listen=a"

/* The words are separated by commas. */
static const struct {
  const char *applied, *fresh;
  bool is_renamed;
  const char *merged;
} rows[] = {
  { "old,dead=3,file=x,moved=yes," LINK ",peer=b,placement=1",
    "new,beat=2,file=typo,size=9,listen=typo,peer=c,placement=2", false,
    "new,dead=3,file=x," LINK ",size=9,peer=c,placement=2" },
  { "n,dead=3,file=x,control=x,peer=b", "n,file=y,control=y,peer=b", true,
    "n,dead=3,file=y,control=y,peer=b" },
  { "n,dead=3," LINK ",resync-queue=q,peer=b", "n,dead=9,peer=none", false,
    "n,dead=3,peer=none" },
  { "n,dead=3,peer=none", "n,dead=9," LINK ",peer=c", false,
    "n,dead=3," LINK ",peer=c" },
  { "n,peer=b", "n,clients=any,peer=b", false, "n,clients=any,peer=b" },
  { "n,clients=one,peer=b", "n,clients=any,peer=b", false,
    "n,clients=one,peer=b" },
  { "n,--tls-psk=x/control.keys,peer=b", "n,--tls-psk=y/control.keys,peer=b",
    true, "n,--tls-psk=y/control.keys,peer=b" },
};

START_TEST (only_the_record_changes_the_command)
{
  AUTO (strings, applied) = lists_split (rows[_i].applied);
  AUTO (strings, fresh) = lists_split (rows[_i].fresh);
  AUTO (strings, merged) = restart_merge (applied, fresh, rows[_i].is_renamed);
  CLEANUP_FREE char *text = lists_join (merged, ",");
  ck_assert_str_eq (text, rows[_i].merged);
}
END_TEST

START_TEST (a_new_etcd_brings_no_other_edit)
{
  AUTO (strings, applied) = lists_split ("n,dead=3,etcd=e,etcd-ca=e,listen=a");
  AUTO (strings, fresh) = lists_split ("n,dead=9,etcd=f,etcd-ca=f,listen=a");
  AUTO (strings, wanted) = lists_split ("n,dead=3,listen=a,etcd=f,etcd-ca=f");
  AUTO (strings, moved) = lists_split ("n,-i,b,etcd=f,listen=b");
  AUTO (strings, here) = restart_change_etcd (applied, fresh);
  AUTO (strings, there) = restart_change_etcd (applied, moved);

  ck_assert (schema_equal (AS (strings, &here), AS (strings, &wanted)));
  ck_assert (schema_equal (AS (strings, &there), AS (strings, &moved)));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("restart");
  TCase *tcase = tcase_create ("restart");

  tcase_add_loop_test (tcase, only_the_record_changes_the_command, 0,
                       sizeof rows / sizeof rows[0]);
  tcase_add_test (tcase, a_new_etcd_brings_no_other_edit);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
