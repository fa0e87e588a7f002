/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * refusal.c: tells the user why a plan is refused, or what it has not achieved.
 */
#include "change.h"

/* $H is the machine that the refusal is about, $V is the volume, and $A is
 * "both" or "all".  $R is a host of the record, whose name the plan has in
 * place of a volume's.
 */
static const char *const texts[REFUSALS] = {
  [REFUSAL_AWAY] = "$H cannot be reached.  This command needs $A hosts.",
  [REFUSAL_RETIRED] = RECORD_RETIRED,
  [REFUSAL_FOREIGN] =
    "$H is a host of another pair or cluster.  Check the name and the "
    "address.  If that is no longer needed, run there: duetctl teardown",
  [REFUSAL_NOT_MEMBER] =
    "$H is not the host that was set up under this name.  Check its address.  "
    "If it is the successor, run on the remaining host: duetctl setup NEW-HOST",
  [REFUSAL_SAME_NAME] = "$H has the name of this host.  A pair needs two hosts "
                        "with different names.",
  [REFUSAL_CLONE] =
    "$H is a clone of a host that runs, or is this host itself.  Check its "
    "address.  A clone needs a new installation before it can join the pair.",
  [REFUSAL_DIRECTION] = "$H has configuration or volumes of the pair that this "
                        "host lacks.  Run the command on $H.",
  [REFUSAL_CONNECTED] =
    "the volumes are still connected to the pair's other host.  Switch that "
    "host off before $H replaces it.",
  [REFUSAL_LAST_COPY] = "$H has the only current copy of $V.  Keep that host "
                        "until the copies are in sync: duetctl status $V",
  [REFUSAL_STRAY_VOLUME] =
    "$H has an old copy of $V, which the pair cannot use.  Save "
    "its data if you need it.  Then run on $H only: duetctl delete $V --data "
    "--peer-via=none",
  [REFUSAL_OTHER_VOLUME] = "$H has another volume with the name $V.  Rename it "
                           "there: duetctl rename $V NEW --peer-via=none",
  [REFUSAL_TWO_VOTES] =
    "$H would be a host and the witness, and its failure would stop all "
    "volumes.  Run the setup with --witness=root@OTHER, or --witness=none.",
  [REFUSAL_HAS_VOLUMES] = "$H still has volumes: see duetctl list there.  "
                          "Delete them first.",
  [REFUSAL_NOT_JOINING] =
    "$H is not the machine that is recorded under this name.  Check its "
    "address.  See \"Replace a host\" in docs/operate.md.",
  [REFUSAL_NOT_LEAVING] =
    "$R is a recorded host, but pair.conf lacks it.  If you have deleted its "
    "line, undo that.",
  [REFUSAL_NOT_EMPTY] =
    "$H has volumes or configuration of duet.  Delete the volumes there, and "
    "run there: duetctl teardown --peer-via=none",
  [REFUSAL_TOO_OLD] =
    "$H has a release of duet before 0.8.  Upgrade it first: see docs/NEWS.md.",
  [REFUSAL_NOT_RECORDED] = "$H does not have its id.  Run the command again.",
  [REFUSAL_OLD_KEYS] =
    "$H still uses keys that a retired host has.  They are replaced only while "
    "the witness answers.  Check duetctl witness, and run the command again.",
  [REFUSAL_OLD_LOGIN] =
    "a retired host can still log in on $H.  Remove its key "
    "from root's authorized_keys there.",
  [REFUSAL_FILES_DIFFER] = "$H has other keys than this host.  Run: duetctl "
                           "apply",
  [REFUSAL_VOLUME_MISSING] =
    "$V: $H does not have the volume.  Run the command "
    "again.",
  [REFUSAL_VOLUME_REMAINS] =
    "$V: $H still has the volume under this name.  Run "
    "the command again.",
};

static const char *
name_of (const struct change *change, size_t i)
{
  const struct remote_target *target = &change->targets[i];

  if (target->node != NULL)
    return target->node->name;
  return target->destination != NULL && !target->is_quiet
    ? target->destination
    : change->facts.machines[i].name;
}

/* HOST must be named together with the hosts that already leave.  The caller
 * frees the result.
 */
static char *
format_leaving (const struct change *change, const char *host)
{
  char *names = NULL;

  for (size_t i = 0; i < change->request.leaving.count; i++)
    format_append (&names, "%s ", change->request.leaving.items[i]);
  format_append (&names, "%s", host);
  return names;
}

/* Returns NULL if the text of the refusal says all. */
static struct advice *
advise (const struct change *change, const char *host)
{
  const struct decision *plan = &change->plan;

  if (!change->request.is_cluster)
    return NULL;
  if (plan->refusal == REFUSAL_NOT_LEAVING)
    host = plan->volume;
  CLEANUP_FREE char *names = format_leaving (change, host);

  if (plan->refusal == REFUSAL_AWAY && record_find_name (host) != NULL)
    return ADVISE ({ ADVICE_START_HOST, host }, { ADVICE_REMOVE_LOST, names });
  if (plan->refusal == REFUSAL_NOT_JOINING &&
      plan->standings[plan->machine] == STANDING_RETURNED)
    return ADVISE ({ ADVICE_CONTINUE_REMOVAL, names });
  if (plan->refusal == REFUSAL_NOT_LEAVING)
    return ADVISE ({ ADVICE_CONTINUE_ADDITION, host },
                   { ADVICE_REMOVE_LOST, names });
  return NULL;
}

int
refusal_report (const struct change *change)
{
  const struct decision *plan = &change->plan;
  const struct remote_target *target = &change->targets[plan->machine];
  const char *host = name_of (change, plan->machine);
  CLEANUP_FREE char *text = NULL;

  /* remote_reach has explained a refused login. */
  if (plan->refusal == REFUSAL_AWAY && target->node != NULL &&
      remote_reach (target->via, target->node) == PEER_REFUSES)
    return EXIT_UNREACHABLE;
  for (const char *at = texts[plan->refusal]; *at != '\0'; at++)
    if (*at == '$')
      format_append (&text, "%s",
                     *++at == 'H'                   ? host
                       : *at == 'V' || *at == 'R'   ? plan->volume
                       : change->request.is_cluster ? "all"
                                                    : "both");
    else
      format_append (&text, "%c", *at);
  complain_advise (advise (change, host), "%s", text);
  return plan->refusal == REFUSAL_AWAY && target->node != NULL
    ? EXIT_UNREACHABLE
    : EXIT_REFUSED;
}
