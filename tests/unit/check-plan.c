/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-plan.c: the order of restarts, and the rules that hold in each world.
 */
#include "check-suite.h"
#include "duetctl/decide/plan.h"
#include "splitmix.h"

#define COUNT(array) ((int) (sizeof (array) / sizeof (array)[0]))

enum { WORLDS = 200000, PLANS_MAX = 24 };

#define PAIRED .answers = true, .is_connected = true, .epoch = 1
#define PRIMARY                                                  \
  .has_copy = true,                                              \
  .state = { PAIRED, .state = STATE_PRIMARY, .is_in_sync = true, \
             .is_in_charge = true }
#define BACKUP                                                  \
  .has_copy = true,                                             \
  .state = { PAIRED, .state = STATE_BACKUP, .is_in_sync = true, \
             .peer_is_in_charge = true }
#define SOURCE                                                  \
  .has_copy = true,                                             \
  .state = { PAIRED, .state = STATE_SOLO, .is_resyncing = true, \
             .is_in_charge = true }
#define TARGET                                                     \
  .has_copy = true,                                                \
  .state = { PAIRED, .state = STATE_SYNCING, .is_resyncing = true, \
             .peer_is_in_charge = true }
#define BLANK \
  .state = { .answers = true, .state = STATE_SYNCING, .is_resyncing = true }
#define ALONE       \
  .has_copy = true, \
  .state = { .answers = true, .state = STATE_SOLO, .is_in_charge = true }
#define FAILED \
  .has_copy = true, .state = { .answers = true, .state = STATE_FAILED }
#define OLD      .is_outdated = true
#define TOO_OLD  OLD, .breaks_link = true
#define PREPARED "leave0 release0 | "

static const char *const words[] = {
  [PLAN_STORE_CONF] = "conf",
  [PLAN_LEAVE_ETCD] = "leave",
  [PLAN_RELEASE_KEY] = "release",
  [PLAN_START] = "start",
  [PLAN_STOP] = "stop",
  [PLAN_RESTART_NODE] = "restart",
  [PLAN_SWITCH_AWAY] = "away",
  [PLAN_SWITCH_BACK] = "back",
  [PLAN_AWAIT_SYNC] = "wait",
  [PLAN_SKIP_REBUILD] = "skip",
  [PLAN_RELOAD_PROXIES] = "reload",
};

/* ------------------------------------------------------------------ stories */

/* Each plan ends with a bar.  After a wait, the nodes are in sync. */
static const struct {
  const char *steps;
  struct plan_world world;
} stories[] = {
  { PREPARED "wait0 reload0 | ", { .nodes = { { PRIMARY }, { BACKUP } } } },
  { PREPARED "away1 restart1 wait0 | away0 restart0 wait0 back0 reload0 | ",
    { .nodes = { { PRIMARY, OLD }, { BACKUP, OLD } } } },
  { PREPARED "away0 restart0 wait0 | away1 restart1 wait0 reload0 | ",
    { .nodes = { { BACKUP, OLD }, { PRIMARY, OLD } },
      .follows_holder = true } },
  { PREPARED "wait0 | away1 restart1 wait0 reload0 | ",
    { .nodes = { { SOURCE }, { TARGET, OLD } } } },
  { "conf1 leave0 release0 | start1 wait0 reload0 | ",
    { .nodes = { { ALONE }, { .needs_conf = true, .is_stopped = true } } } },
  { PREPARED "stop1 restart0 release0 start1 reload0 wait0 | ",
    { .nodes = { { PRIMARY, TOO_OLD }, { BACKUP, TOO_OLD } } } },
  { PREPARED "wait0 | stop1 restart0 release0 start1 reload0 wait0 | ",
    { .nodes = { { SOURCE, TOO_OLD }, { TARGET, TOO_OLD } } } },
  /* This resync cannot end with two etcds. */
  { "leave0 | restart0 release0 reload0 wait0 | ",
    { .nodes = { { SOURCE, TOO_OLD, .has_old_etcd = true }, { TARGET } } } },
  { PREPARED "skip0 reload0 | ",
    { .nodes = { { SOURCE }, { BLANK } }, .is_cluster = true } },
  { "leave0 | restart0 release0 reload0 | ",
    { .nodes = { { ALONE, OLD }, { ALONE, OLD } }, .is_single = true } },
  { "refused",
    { .nodes = { { PRIMARY, OLD }, { BACKUP, .is_in_maintenance = true } } } },
  { "refused",
    { .nodes = { { PRIMARY, OLD }, { BACKUP } }, .is_moving = true } },
  /* The maintenance counts as soon as the copies are in sync. */
  { PREPARED "wait0 | refused",
    { .nodes = { { SOURCE, OLD }, { TARGET, .is_in_maintenance = true } } } },
  { PREPARED "away0 restart0 wait0 back0 reload0 | ",
    { .nodes = { { PRIMARY, OLD }, { BACKUP, .is_in_maintenance = true } },
      .is_repair = true } },
  { "refused", { .nodes = { { ALONE, OLD }, { FAILED } } } },
  { "refused", { .nodes = { { .is_stopped = true }, { BLANK } } } },

  { "| ", { PLAN_UPGRADE, .nodes = { { PRIMARY } } } },
  { "away0 restart0 wait0 | ",
    { PLAN_UPGRADE, .nodes = { { PRIMARY, OLD } } } },
  { "refused", { PLAN_UPGRADE, .nodes = { { FAILED, OLD } } } },
  { "restart0 | ", { PLAN_RESTART, .nodes = { { FAILED, OLD } } } },
  { "refused", { PLAN_RESTART, .nodes = { { ALONE, OLD } } } },
  { "refused", { PLAN_RESTART, .nodes = { { TARGET, OLD } } } },
};

static void
bring_in_sync (struct plan_world *world)
{
  for (int i = 0; i < PLAN_NODES; i++) {
    world->nodes[i].state.is_in_sync = true;
    world->nodes[i].state.is_resyncing = world->nodes[i].is_stopped = false;
  }
}

START_TEST (nodes_restart_in_this_order)
{
  struct plan_world world = stories[_i].world;
  struct plan_past past = {};
  struct plan plan = {};
  char text[256] = "", *end = text;

  while (!plan.is_last) {
    plan = plan_next_steps (&world, &past);
    for (size_t i = 0; i < plan.count; i++) {
      const struct plan_step *step = &plan.steps[i];

      end += sprintf (end, "%s%d ", words[step->action], step->node);
      plan_note (&past, step);
      if (step->action == PLAN_AWAIT_SYNC)
        bring_in_sync (&world);
    }
    end = stpcpy (end, plan.refusal != PLAN_ACCEPTED ? "refused" : "| ");
  }
  ck_assert_str_eq (text, stories[_i].steps);
}
END_TEST

/* -------------------------------------------------------------------- rules */

static uint64_t seed = 1;

#define pick(count) (splitmix_next (&seed) % (count))
#define rarely()    (pick (4) == 0)

static struct plan_node
draw_node (void)
{
  static const struct plan_node nodes[] = {
    { PRIMARY }, { BACKUP }, { PRIMARY }, { BACKUP }, { SOURCE },
    { TARGET },  { BLANK },  { ALONE },   { FAILED }, { .is_stopped = true },
  };
  struct plan_node node = nodes[pick (COUNT (nodes))];

  node.needs_conf = rarely ();
  node.is_stopped |= rarely ();
  node.is_outdated = !rarely ();
  node.breaks_link = node.is_outdated && rarely ();
  node.has_old_etcd = node.breaks_link && pick (2);
  node.has_lost_etcd = node.has_old_etcd && pick (2);
  node.is_in_maintenance = rarely ();
  node.state.lacks_etcd = rarely ();
  node.state.resyncs_after_restart = pick (2);
  node.state.single_snapshots = rarely ();
  return node;
}

static struct plan_world
draw_world (void)
{
  struct plan_world world = { .aim = (enum plan_aim) pick (3) };

  for (int i = 0; i < PLAN_NODES; i++)
    world.nodes[i] = draw_node ();
  world.is_cluster = pick (2);
  world.is_moving = rarely ();
  world.is_confirmed = rarely ();
  world.is_repair = world.aim == PLAN_MATCH && rarely ();
  return world;
}

/* Does one of the steps FIRST to END - 1 have this ACTION for NODE? */
static bool
has_step (const struct plan *plan, size_t first, size_t end,
          enum plan_action action, int node)
{
  for (size_t i = first; i < end; i++)
    if (plan->steps[i].action == action && plan->steps[i].node == node &&
        (action != PLAN_START || plan->steps[i].is_cleanup))
      return true;
  return false;
}

/* Returns the rule that the step I breaks, or NULL.  It stops a node. */
static const char *
judge_stop (const struct plan_world *world, const struct plan *plan, size_t i)
{
  const struct plan_step *step = &plan->steps[i];
  const struct plan_node *node = &world->nodes[step->node];
  bool is_together = world->aim == PLAN_MATCH && plan_stops_both (world);
  bool is_member = node->state.is_in_sync;

  if (!node->is_outdated)
    return "a node restarts without a reason";
  if (has_step (plan, 0, i, PLAN_AWAIT_SYNC, 0))
    return "a node restarts after a wait, without a new look";
  if (step->action == PLAN_STOP &&
      !has_step (plan, i, plan->count, PLAN_START, step->node))
    return "a node can stay stopped";
  if (is_member && !node->state.lacks_etcd && !world->is_repair &&
      (world->is_moving || world->nodes[1 - step->node].is_in_maintenance))
    return "a restart disturbs a move or a maintenance";
  if (is_together)
    return NULL;
  if (is_member && node->state.lacks_etcd && node->state.resyncs_after_restart)
    return "the volume stops until etcd works";
  if (is_member)
    return has_step (plan, 0, i, PLAN_SWITCH_AWAY, step->node)
      ? NULL
      : "a node restarts while it may serve";
  return world->aim == PLAN_RESTART && !node->state.is_in_charge
    ? NULL
    : "a node restarts without a current peer";
}

/* The world does not react here, so only the plan can bring the end. */
static const char *
judge_run (const struct plan_world *world, unsigned *restarts)
{
  struct plan_past past = {};

  for (int plans = 0; plans < PLANS_MAX; plans++) {
    struct plan plan = plan_next_steps (world, &past);

    if (plan.count == 0 && !plan.is_last)
      return "an empty plan is not the last one";
    for (size_t i = 0; i < plan.count; i++) {
      const struct plan_step *step = &plan.steps[i];
      bool stops = step->action == PLAN_STOP ||
        step->action == PLAN_RESTART_NODE;

      if (stops && past.has_restarted[step->node])
        return "a node restarts twice";
      if (stops && judge_stop (world, &plan, i) != NULL)
        return judge_stop (world, &plan, i);
      *restarts += stops;
      plan_note (&past, step);
    }
    if (plan.is_last)
      return NULL;
  }
  return "the plans do not end";
}

START_TEST (no_world_makes_a_restart_unsafe)
{
  unsigned restarts = 0;

  for (int i = 0; i < WORLDS; i++) {
    struct plan_world world = draw_world ();
    const char *fault = judge_run (&world, &restarts);

    if (fault != NULL)
      ck_abort_msg ("world %d: %s", i, fault);
  }
  ck_assert_uint_gt (restarts, WORLDS / 10);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("plan");
  TCase *tests = tcase_create ("plan");

  tcase_add_loop_test (tests, nodes_restart_in_this_order, 0, COUNT (stories));
  tcase_add_test (tests, no_world_makes_a_restart_unsafe);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
