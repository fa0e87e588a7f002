/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-etcd-plan.c: how the members of a cluster's etcd change, and how a
 * volume leaves an interrupted move to another etcd.
 */
#include <string.h>

#include "check-suite.h"
#include "duetctl/decide/etcd-plan.h"

#define COUNT(table) ((int) (sizeof table / sizeof table[0]))

enum { AFTER_MS = 1000 };
enum mode { TIMER, NEVER, COMMAND };

/* HOSTS has a letter for each host: u is up, a is away, l is leaving, f has
 * failed, h is held and away, H is held and up, and p is up and in pair.conf.
 * MEMBERS has one for the member on that host: v is a voter, s has just become
 * silent, x has been silent for AFTER_MS, l is a learner, and - is none.  A
 * member after the last host has no host.  The first host decides.
 */
static struct etcd_view
make_view (const char *hosts, const char *members, enum mode mode)
{
  struct etcd_view view = { .host_count = (int) strlen (hosts),
                            .after_ms = mode == NEVER ? 0 : AFTER_MS,
                            .is_commanded = mode == COMMAND };

  for (int i = 0; i < view.host_count; i++) {
    view.hosts[i] = (struct world_host){
      .is_up = strchr ("ah", hosts[i]) == NULL ? FACT_YES : FACT_NO,
      .is_leaving = hosts[i] == 'l',
      .is_in_maintenance = strchr ("hH", hosts[i]) != NULL,
    };
    view.has_failed[i] = hosts[i] == 'f';
    view.is_listed[i] = hosts[i] == 'p';
  }
  for (int i = 0; members[i] != '\0'; i++)
    if (members[i] != '-')
      view.members[view.member_count++] = (struct etcd_member){
        .host = i < view.host_count ? i : NO_HOST,
        .is_learner = members[i] == 'l',
        .is_silent = strchr ("sx", members[i]) != NULL,
        .silent_ms = members[i] == 'x' ? AFTER_MS : AFTER_MS - 1,
      };
  return view;
}

#define KEEP                    \
  {                             \
    ETCD_PLAN_KEEP, -1, NO_HOST \
  }
#define REMOVE(member, host)       \
  {                                \
    ETCD_PLAN_REMOVE, member, host \
  }
#define ADD(host)           \
  {                         \
    ETCD_PLAN_ADD, -1, host \
  }
#define PROMOTE(member)                \
  {                                    \
    ETCD_PLAN_PROMOTE, member, NO_HOST \
  }

static const struct {
  const char *hosts, *members;
  enum mode mode;
  struct etcd_step step;
} steps[] = {
  { "uuuu", "vvv-", TIMER, KEEP },
  { "uuuu", "vvv-", COMMAND, KEEP },
  { "uu", "vv", COMMAND, KEEP },
  /* A replacement from its start to its end. */
  { "uuau", "vvs-", TIMER, KEEP },
  { "uuau", "vvx-", TIMER, REMOVE (2, 3) },
  { "uuau", "vv--", TIMER, ADD (3) },
  { "uuau", "vv-l", TIMER, PROMOTE (2) },
  { "uuau", "vv-v", TIMER, KEEP },
  /* The member is not lost. */
  { "uuau", "vvx-", NEVER, KEEP },
  { "uuhu", "vvx-", TIMER, KEEP },
  { "uuuu", "vvx-", TIMER, KEEP },
  /* It is lost on this host, or has no host. */
  { "uuuu", "xvv-", TIMER, REMOVE (0, 3) },
  { "uuu", "vv-x", TIMER, REMOVE (2, 2) },
  /* There is no successor. */
  { "uua", "vvx", TIMER, KEEP },
  { "uuu", "xvv", TIMER, KEEP },
  { "uuaalfH", "vvx----", TIMER, KEEP },
  { "uuaalfHu", "vvx-----", TIMER, REMOVE (2, 7) },
  /* There is no quorum. */
  { "uaau", "vxx-", TIMER, KEEP },
  { "uuuu", "vss-", COMMAND, KEEP },
  { "uau", "vx-", TIMER, KEEP },
  /* A command does not wait, and prefers the hosts that old nodes know. */
  { "uuu", "vvs", COMMAND, REMOVE (2, 2) },
  { "uuup", "vv-s", COMMAND, REMOVE (2, 3) },
  { "uuup", "vv--", COMMAND, ADD (3) },
  { "uuuf", "vv--", COMMAND, ADD (2) },
  /* An interrupted replacement. */
  { "uuau", "vv--", NEVER, ADD (3) },
  { "uuau", "vvl-", TIMER, REMOVE (2, NO_HOST) },
  { "uuuu", "vvvl", TIMER, REMOVE (3, NO_HOST) },
  { "uuau", "vvxl", TIMER, REMOVE (3, NO_HOST) },
  { "uuua", "vvvx", TIMER, REMOVE (3, NO_HOST) },
};

START_TEST (the_table_of_members_holds)
{
  struct etcd_view view = make_view (steps[_i].hosts, steps[_i].members,
                                     steps[_i].mode);
  struct etcd_step step = etcd_plan_members (&view);

  ck_assert_int_eq (step.action, steps[_i].step.action);
  ck_assert_int_eq (step.member, steps[_i].step.member);
  ck_assert_int_eq (step.host, steps[_i].step.host);
}
END_TEST

static void
check_step (const struct etcd_view *view)
{
  struct etcd_step step = etcd_plan_members (view);
  int voters = 0, working = 0;
  bool removes_working = false;

  for (int i = 0; i < view->member_count; i++) {
    const struct etcd_member *member = &view->members[i];
    bool is_removed = step.action == ETCD_PLAN_REMOVE && step.member == i;

    removes_working |= is_removed && !member->is_learner && !member->is_silent;
    if (step.host != NO_HOST && member->host == step.host && !is_removed)
      ck_abort_msg ("a host gets a second member");
    voters += !member->is_learner && !is_removed;
    working += !member->is_learner && !member->is_silent;
  }
  if (removes_working && (working <= voters || voters < ETCD_VOTERS))
    ck_abort_msg ("a voter is removed that works, and is needed");
  if (step.action != ETCD_PLAN_KEEP && working <= voters / 2)
    ck_abort_msg ("a step leaves no quorum");
  if ((step.action == ETCD_PLAN_ADD || step.action == ETCD_PLAN_PROMOTE) &&
      (voters >= ETCD_VOTERS || working < voters))
    ck_abort_msg ("etcd grows before its lost member is removed");
}

START_TEST (no_step_costs_the_quorum)
{
  enum { HOSTS = 5, STATES = 100000 };
  char hosts[HOSTS + 1] = "", members[HOSTS + 1] = "";

  for (int state = 0; state < STATES; state++) {
    for (int i = 0, rest = state; i < HOSTS; i++, rest /= 10) {
      hosts[i] = "ua"[rest % 2];
      members[i] = "vsxl-"[rest % 10 / 2];
    }
    struct etcd_view view = make_view (hosts, members, (enum mode) _i);

    check_step (&view);
  }
}
END_TEST

#define STALE .is_node_stale = true
#define MOVED .is_peer_up = true, .has_peer_moved = true

static const struct {
  struct etcd_volume volume;
  unsigned steps;
} volumes[] = {
  { { .has_key = true }, 0 },
  { { .has_key = true, STALE }, ETCD_PLAN_RESTART },
  { { .has_key = true, MOVED }, 0 },
  { { STALE }, ETCD_PLAN_WAIT },
  { { STALE, .has_peer_moved = true }, ETCD_PLAN_WAIT },
  { { .is_peer_up = true }, ETCD_PLAN_WAIT },
  { { STALE, .is_peer_up = true }, ETCD_PLAN_RESTART | ETCD_PLAN_WAIT },
  { { MOVED }, ETCD_PLAN_RELEASE },
  { { STALE, MOVED }, ETCD_PLAN_RESTART | ETCD_PLAN_RELEASE },
};

START_TEST (the_table_of_volumes_holds)
{
  ck_assert_uint_eq (etcd_plan_volume (&volumes[_i].volume), volumes[_i].steps);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("etcd-plan");
  TCase *tcase = tcase_create ("etcd-plan");

  tcase_add_loop_test (tcase, the_table_of_members_holds, 0, COUNT (steps));
  tcase_add_loop_test (tcase, no_step_costs_the_quorum, TIMER, COMMAND + 1);
  tcase_add_loop_test (tcase, the_table_of_volumes_holds, 0, COUNT (volumes));
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
