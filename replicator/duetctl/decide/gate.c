/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gate.c: finds what a step would lose, and which of these losses count for it.
 */
#include "gate.h"

#define BIT(answer) (1u << (answer))

enum {
  COPIES = BIT (GATE_LAST_COPY) | BIT (GATE_MAYBE_LAST_COPY),
  CONTENT = COPIES | BIT (GATE_LAST_WRITES) | BIT (GATE_LAST_SNAPSHOT) |
    BIT (GATE_LAST_BLOCKS),
  JOBS = BIT (GATE_MOVING) | BIT (GATE_OTHER_IN_MAINTENANCE),
};

/* A restart ignores snapshots, because it is brief.  A maintenance ignores
 * clients, because their guests migrate afterwards.
 */
static const unsigned obstacles_of[] = {
  [GATE_RESTART] = COPIES | JOBS | BIT (GATE_NOT_IN_SYNC) | BIT (GATE_NO_ETCD),
  [GATE_MAINTENANCE] = CONTENT | JOBS | BIT (GATE_NO_ETCD) |
    BIT (GATE_NO_QUORUM),
  [GATE_RELEASE] = COPIES | BIT (GATE_NOT_IN_SYNC) | BIT (GATE_LAST_SNAPSHOT),
  [GATE_MOVE] = CONTENT | JOBS,
  [GATE_RETIRE] = COPIES | BIT (GATE_IN_USE),
  [GATE_REPLACE] = CONTENT | BIT (GATE_OTHER_IN_MAINTENANCE),
  [GATE_DISCARD] = COPIES | BIT (GATE_IN_USE),
  [GATE_CLEAR] = COPIES | BIT (GATE_IN_USE) | BIT (GATE_STILL_RECORDED),
};

struct gate_question
gate_facts_of_node (enum gate_step step, const struct node_state *node)
{
  struct gate_question question = {
    .step = step,
    .own = GATE_UNKNOWN,
    .other = GATE_UNKNOWN,
    .lacks_etcd = node->lacks_etcd || node->has_read_only_etcd,
  };

  if (node->is_in_sync)
    question.own = question.other = GATE_CURRENT;
  else if (node->is_in_charge) {
    question.own = GATE_CURRENT;
    question.other = GATE_OUTDATED;
  }
  else if (node->peer_is_in_charge) {
    question.own = GATE_OUTDATED;
    question.other = GATE_CURRENT;
  }
  return question;
}

/* A broken copy serves nobody, so it may be away for a while.  But its disk may
 * hold the last of the data, so it must not be given up without evidence.
 */
static unsigned
weigh_content (const struct gate_question *facts)
{
  bool returns = facts->step <= GATE_RELEASE;
  unsigned found = 0;

  if (returns && facts->is_broken && facts->own != GATE_CURRENT)
    return 0;
  /* A candidate cannot know whether the other node has served alone since. */
  if (facts->other == GATE_CANDIDATE && facts->is_broken &&
      !facts->is_known_to_other)
    found |= BIT (GATE_LAST_WRITES);
  if (facts->own == GATE_NO_COPY)
    return found;
  if (facts->other == GATE_UNKNOWN)
    found |= BIT (GATE_MAYBE_LAST_COPY);
  if (facts->other == GATE_NO_COPY || facts->other == GATE_OUTDATED)
    found |= BIT (GATE_LAST_COPY);
  if (facts->has_own_writes)
    found |= BIT (GATE_LAST_WRITES);
  if (facts->has_own_snapshots && !(returns && facts->is_broken))
    found |= BIT (GATE_LAST_SNAPSHOT);
  if (facts->has_own_blocks && !facts->is_broken)
    found |= BIT (GATE_LAST_BLOCKS);
  if (facts->own != GATE_CURRENT)
    found |= BIT (GATE_NOT_IN_SYNC);
  return found;
}

/* Can one of the members that stay get the votes of a majority? */
static bool
keeps_quorum (const struct gate_members *members)
{
  for (size_t i = 0; i < members->count; i++) {
    size_t votes = 0;

    for (size_t j = 0; j < members->count; j++)
      votes += members->stays[j] &&
        (i == j || (members->reaches[i][j] && members->reaches[j][i]));
    if (members->stays[i] && votes > members->count / 2)
      return true;
  }
  return false;
}

/* If the own copy is not current, the other node is alone already.  The step is
 * then a repair, which a maintenance or a dead etcd must not block.
 */
static unsigned
weigh_service (const struct gate_question *facts)
{
  bool is_member = facts->own == GATE_CURRENT && !facts->is_broken;
  unsigned found = 0;

  if (facts->is_in_use)
    found |= BIT (GATE_IN_USE);
  if (facts->is_moving && !facts->is_broken)
    found |= BIT (GATE_MOVING);
  if (is_member && facts->other_is_in_maintenance)
    found |= BIT (GATE_OTHER_IN_MAINTENANCE);
  if (facts->own == GATE_CURRENT && facts->lacks_etcd)
    found |= BIT (GATE_NO_ETCD);
  if (facts->members != NULL && !keeps_quorum (facts->members))
    found |= BIT (GATE_NO_QUORUM);
  if (facts->is_recorded)
    found |= BIT (GATE_STILL_RECORDED);
  return found;
}

enum gate_answer
gate_ask (const struct gate_question *question)
{
  unsigned found = (weigh_content (question) | weigh_service (question)) &
    obstacles_of[question->step];

  return found != 0 ? (enum gate_answer) __builtin_ctz (found) : GATE_OPEN;
}

const char *
gate_explain (enum gate_answer answer)
{
  static const char *const texts[GATE_ANSWERS] = {
    [GATE_OPEN] = "",
    [GATE_IN_USE] = "it is in use on this host.  Migrate or stop its guest",
    [GATE_LAST_COPY] =
      "this host has its only current copy.  Wait until the copies are in sync",
    [GATE_MAYBE_LAST_COPY] =
      "no other host is known to serve it.  Start its other node",
    [GATE_LAST_WRITES] =
      "this host may have writes that the other copy lacks.  Let the nodes "
      "connect",
    [GATE_LAST_SNAPSHOT] =
      "this host has the only copy of a snapshot.  Let the peer receive it, "
      "or delete it",
    [GATE_LAST_BLOCKS] = "the other copy has blocks that cannot be read.  "
                         "Repair them: duetctl verify VOLUME",
    [GATE_NOT_IN_SYNC] = "its copies are not in sync.  Wait for the resync",
    [GATE_MOVING] =
      "one of its copies is being moved.  Wait until the move has ended",
    [GATE_OTHER_IN_MAINTENANCE] =
      "the host of its other copy is in maintenance.  Run duetctl host "
      "maintenance with --wait or --stop",
    [GATE_NO_ETCD] =
      "it needs etcd to continue, and etcd does not work.  Repair etcd: "
      "duetctl health",
    [GATE_NO_QUORUM] =
      "etcd would have no quorum without this host.  Repair the other "
      "members, and the network between them",
    [GATE_STILL_RECORDED] =
      "this host is still a member of its cluster.  First run on another "
      "host: duetctl host remove THIS-HOST",
  };

  return texts[answer];
}
