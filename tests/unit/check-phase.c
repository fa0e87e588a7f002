/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-phase.c: the phases and steps of a change of hosts, for all views, and
 * how an edit of pair.conf survives such a change.
 */
#include "check-suite.h"
#include "duetctl/decide/phase.h"
#include "duetctl/host/applied.h"

#define COUNT(table) ((int) (sizeof table / sizeof table[0]))
#define STEP(name)   (1u << PHASE_STEP_##name)

static unsigned
all_steps (const struct phase_view *view)
{
  unsigned done = 0;

  for (enum phase_step step;
       (step = phase_next_step (view, done)) != PHASE_STEP_NONE;
       done |= 1u << step)
    if (1u << step <= done)
      ck_abort_msg ("a step is repeated, or is out of order");
  return done;
}

#define RECORD .has_record = true
#define MOVING RECORD, .has_previous = true

static const struct {
  struct phase_view view;
  enum phase phase;
  unsigned steps;
} views[] = {
  { { RECORD }, PHASE_STABLE, 0 },
  { { RECORD, .has_leaving_host = true }, PHASE_EMPTYING, 0 },
  { { RECORD, .list_differs = true, .record_lacks_host = true },
    PHASE_LISTED,
    STEP (FETCH) },
  { { RECORD, .list_differs = true, .has_install_task = true },
    PHASE_INSTALLING,
    STEP (RESUME) },
  { { RECORD, .is_frozen = true }, PHASE_FROZEN, STEP (FETCH) },
  { { .is_copy_frozen = true }, PHASE_FROZEN, STEP (FREEZE) | STEP (FETCH) },
  { { .is_locked = true }, PHASE_NO_RECORD, STEP (FETCH) },
  { { RECORD, .conf_lacks_host = true }, PHASE_BEHIND, STEP (FETCH) },
  { { MOVING, .part = PHASE_PART_NODES, .previous_has_keys = true },
    PHASE_NODES,
    STEP (MOVE_VOLUMES) },
  { { MOVING, .part = PHASE_PART_KEYS },
    PHASE_KEYS,
    STEP (STOP_PREVIOUS) | STEP (MOVE_VOLUMES) },
  { { RECORD, .has_apply_task = true }, PHASE_APPLYING, STEP (RESUME) },
  { { RECORD, .record_lacks_host = true }, PHASE_JOINING, STEP (ADMIT) },
  { { MOVING, .others_have_parts = true }, PHASE_WAITING, 0 },
  { { MOVING }, PHASE_CLEANUP, STEP (DELETE_PREVIOUS) },
};

START_TEST (the_table_holds)
{
  ck_assert_str_eq (phase_name (phase_of (&views[_i].view)),
                    phase_name (views[_i].phase));
  ck_assert_uint_eq (all_steps (&views[_i].view), views[_i].steps);
}
END_TEST

static void
check_view (const struct phase_view *view)
{
  unsigned steps = all_steps (view);
  bool is_current = view->has_record && !view->is_frozen;

  if (view->is_locked && (steps & ~(STEP (FREEZE) | STEP (FETCH))) != 0)
    ck_abort_msg ("a host disturbs a running command");
  if (!is_current &&
      (steps & ~(STEP (RESUME) | STEP (FREEZE) | STEP (FETCH))) != 0)
    ck_abort_msg ("a host acts on a record that may be outdated");
  if ((steps & STEP (STOP_PREVIOUS)) != 0 && view->previous_has_keys)
    ck_abort_msg ("an etcd with valid keys is stopped");
  if ((steps & STEP (DELETE_PREVIOUS)) != 0 &&
      (view->part != PHASE_PART_NONE || view->others_have_parts))
    ck_abort_msg ("an etcd is deleted while a host may need it");
  if (!view->is_locked &&
      (!is_current || view->part != PHASE_PART_NONE || view->has_apply_task ||
       view->has_install_task) &&
      steps == 0)
    ck_abort_msg ("a host waits although it has work");
}

START_TEST (no_view_has_a_harmful_step)
{
  struct phase_view view = { .part = (enum phase_part) _i };
  bool *flags[] = { &view.is_locked,         &view.has_install_task,
                    &view.has_apply_task,    &view.list_differs,
                    &view.is_copy_frozen,    &view.has_record,
                    &view.is_frozen,         &view.has_leaving_host,
                    &view.conf_lacks_host,   &view.record_lacks_host,
                    &view.others_have_parts, &view.has_previous,
                    &view.previous_has_keys };

  for (int bits = 0; bits < 1 << COUNT (flags); bits++) {
    for (int i = 0; i < COUNT (flags); i++)
      *flags[i] = (bits >> i & 1) != 0;
    check_view (&view);
  }
}
END_TEST

#define A     "node=a 192.0.2.1\n"
#define B     "node=b 192.0.2.2\n"
#define C     "node=c 192.0.2.3\n"
#define NEW_B "node=b 198.51.100.2\n"

/* The applied text, the user's edit, the next applied text, and the result. */
static const char *const merges[][4] = {
  { A B "etcd=1\n", A B "etcd=1\n", A "etcd=2\n", A "etcd=2\n" },
  { A B "etcd=1\n", A NEW_B "etcd=1\n", A B C "etcd=2\n",
    A NEW_B C "etcd=2\n" },
  /* An edit does not bring back a removed host. */
  { A B C, A NEW_B C, A C, A C },
  { A "dead=3s\n", A, A B "dead=3s\n", A B },
  { A, A "# why\ndead=3s", A B, A B "# why\ndead=3s\n" },
  /* If both change a line, the applied change counts. */
  { A "dead=3s\n", A "dead=4s\n", A "dead=5s\n", A "dead=5s\n" },
  { A "pool=x /x\n", A "pool=x /x\npool=y /y\n", A B "pool=x /x\n",
    A B "pool=x /x\npool=y /y\n" },
  /* A setting that can be repeated is added, changed and removed. */
  { A "nbdkit=-x\n", A "nbdkit=-x\nnbdkit=-y\n", A B "nbdkit=-x\n",
    A B "nbdkit=-x\nnbdkit=-y\n" },
  { "nbdkit=-x\nnbdkit=-y\n", "nbdkit=-x\nnbdkit=-z\n",
    B "nbdkit=-x\nnbdkit=-y\n", B "nbdkit=-x\nnbdkit=-z\n" },
  { "nbdkit=-x\nnbdkit=-y\n", "nbdkit=-x\n", B "nbdkit=-x\nnbdkit=-y\n",
    B "nbdkit=-x\n" },
};

START_TEST (an_edit_survives_a_change)
{
  const char *const *texts = merges[_i];
  char *result = applied_merge (texts[0], texts[1], texts[2]);

  ck_assert_str_eq (result, texts[3]);
  free (result);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("phase");
  TCase *tcase = tcase_create ("phase");

  tcase_add_loop_test (tcase, the_table_holds, 0, COUNT (views));
  tcase_add_loop_test (tcase, no_view_has_a_harmful_step, PHASE_PART_NONE,
                       PHASE_PART_NODES + 1);
  tcase_add_loop_test (tcase, an_edit_survives_a_change, 0, COUNT (merges));
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
