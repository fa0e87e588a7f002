/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-etcd.c: the volume's key in etcd.  A swap may still take effect
 * after its sender has given up, or has died.
 */
#include <string.h>

#include "explore.h"

enum { ORPHAN = 1 }; /* the detail of E_ETCD */

void
key_ask (unsigned node, const struct core_action *action)
{
  struct question *question = &world.nodes[node].process.question;

  if (question->state != Q_NONE)
    violation ("%c asks etcd two things at once", letter (node));
  question->state = Q_ASKED;
  question->ticket = action->version;
  question->swap = action->type == ACT_KEY_CAS;
  question->revision = action->seq;
  if (question->swap)
    question->value = *core_arbiter_value (cores[node]);
  if (is_stalled (node, STALL_ETCD)) {
    question->state = Q_ANSWERED;
    question->answer.result = ARBITER_UNREACHABLE;
  }
}

static void
carry_out (struct question *question)
{
  question->state = Q_ANSWERED;
  question->answer.result = ARBITER_DONE;
  if (question->swap && question->revision != world.revision &&
      bounds.plant != PLANT_ETCD)
    question->answer.result = ARBITER_CONFLICT;
  else if (question->swap) {
    world.revision++;
    world.key = question->value;
  }
  question->answer.revision = world.revision;
  question->answer.understood = world.revision != 0;
  question->answer.value = world.key;
}

void
key_abandon (unsigned node)
{
  struct node_model *n = &world.nodes[node];
  struct question *question = &n->process.question;

  if (question->state == Q_NONE)
    return;
  if (question->state == Q_ASKED && question->swap)
    n->orphan = *question;
  question->state = Q_ANSWERED;
  question->answer = (struct arbiter_answer){ .result = ARBITER_UNKNOWN };
}

static void
answer (unsigned node)
{
  struct question question = world.nodes[node].process.question;
  struct core_event event = { .type = EV_ARBITER,
                              .version = question.ticket,
                              .arbiter = &question.answer };

  memset (&world.nodes[node].process.question, 0, sizeof question);
  node_step (node, &event);
}

void
key_events (unsigned node, struct choices *choices)
{
  const struct node_model *n = &world.nodes[node];

  if (n->orphan.state == Q_ASKED && !is_stalled (node, STALL_ETCD))
    offer (choices, E_ETCD, node, ORPHAN);
  if (n->process.question.state == Q_ASKED)
    offer (choices, E_ETCD, node, 0);
  if (n->process.question.state == Q_ANSWERED && is_running (node))
    offer (choices, E_ANSWER, node, 0);
}

/* With the detail 1, etcd stays away, and gets the request at its return. */
void
key_faults (unsigned node, struct choices *choices)
{
  if (!kind_allowed (F_ETCD) ||
      world.nodes[node].process.question.state == Q_NONE)
    return;
  offer (choices, F_ETCD, node, 0);
  offer (choices, F_ETCD, node, 1);
}

bool
key_choose (choice c)
{
  unsigned node = choice_node (c);
  struct node_model *n = &world.nodes[node];

  switch (choice_kind (c)) {
  case E_ETCD:
    carry_out (choice_detail (c) == ORPHAN ? &n->orphan : &n->process.question);
    if (choice_detail (c) == ORPHAN)
      memset (&n->orphan, 0, sizeof n->orphan);
    break;
  case E_ANSWER: answer (node); break;
  case F_ETCD:
    key_abandon (node);
    world_stall (node, STALL_ETCD, choice_detail (c) * LONG_MS);
    break;
  default: return false;
  }
  return true;
}
