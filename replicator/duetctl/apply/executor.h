/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * executor.h: carries out the plans of decide/plan.h for one volume.
 */
#ifndef DUET_DUETCTL_EXECUTOR_H
#define DUET_DUETCTL_EXECUTOR_H

#include "apply.h"

struct executor {
  struct apply *apply; /* its hosts take the steps */
  struct apply_volume volume;
  const struct volume_conf *claimed_from; /* the other hosts; may be NULL */
  /* A failed node needs no claim, because no other host can rely on it. */
  bool skips_claim;
  /* Asks the nodes afresh, and sets VOLUME and WORLD.  Returns the exit status,
   * or EXIT_NO_VOLUME without a message if the volume has been deleted.
   */
  int (*observe) (struct executor *executor);
  struct plan_world world;
  /* Of the first node.  If it is NULL, the executor sets it.  The caller frees
   * it.
   */
  char *control;

  struct plan_past past;
  bool stops_job; /* a step has failed, and may fail for other volumes too */
};

/* Claims the volume, and takes the steps of one plan after the other.  Returns
 * the exit status.
 */
int executor_run (struct executor *executor);

#endif /* DUET_DUETCTL_EXECUTOR_H */
