/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * claim.c: see claim.h.  The question is a script, because the hosts claim
 * during an upgrade too.
 */
#include "claim.h"

#include "base/clock.h"
#include "duetctl/output/waiting.h"
#include "duetctl/run/reach.h"
#include "files.h"
#include "net/time-limits.h"
#include "task.h"

enum { PATIENCE_MS = 600000, RETRY_MS = 500 };

/* A host that hangs delays the command only once. */
static struct counts silent_hosts;

static struct run_capture
start_question (const struct claim *claim, const struct conf_node *node)
{
  const struct remote_target target = { .via = claim->via,
                                        .node = node,
                                        .is_quiet = true };

  if (lists_get_count (silent_hosts, node->name) != 0 || !reach_has_ssh (node))
    return (struct run_capture){};
  return remote_script_start (
    &target, "[ ! -e \"$1\" ] || flock -ns \"$1\" true || echo locked",
    WORDS (TASK_LOCK_PATH (claim->volume)), LIMIT_SSH_LOGIN_MS);
}

const struct conf_node *
claim_find_other (const struct claim *claim)
{
  struct run_capture questions[CONF_HOSTS] = {};
  const struct conf_node *found = NULL;

  if (claim->via == NULL || strcmp (claim->via, "none") == 0)
    return NULL;
  volume_foreach_other (node, claim->hosts)
    questions[node - claim->hosts->nodes] = start_question (claim, node);
  volume_foreach_other (node, claim->hosts) {
    struct run_capture question = questions[node - claim->hosts->nodes];
    uint64_t began_ms = clock_ms ();
    CLEANUP_FREE char *answer = remote_script_end (question);

    if (answer != NULL && answer[0] != '\0')
      found = node;
    if (answer == NULL && clock_ms () - began_ms >= LIMIT_SSH_LOGIN_MS)
      lists_count (&silent_hosts, node->name, 1);
  }
  return found;
}

int
claim_take (const struct claim *claim)
{
  uint64_t until_ms = clock_ms () + PATIENCE_MS;

  for (;; run_sleep_ms (1 + arc4random_uniform (RETRY_MS))) {
    int lock = task_lock (claim->volume, true);
    const struct conf_node *other = lock != -1 ? claim_find_other (claim)
                                               : NULL;

    if (other == NULL)
      return lock;
    close (lock);
    if (clock_ms () >= until_ms || run_was_interrupted ())
      return fail_with (-1,
                        "%s: a duetctl on %s is still working on this volume: "
                        "fuser %s shows it there.",
                        claim->volume, other->name,
                        TASK_LOCK_PATH (claim->volume));
    waiting_set_detail ("a command on %s has the volume", other->name);
  }
}
