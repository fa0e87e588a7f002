/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gate-facts.c: converts the state of a node to a question for the gate.
 */
#include "gate-facts.h"

/* Only the single member of a generation accepts clients. */
enum gate_answer
gate_facts_ask_discard (const struct node_state *node)
{
  return GATE_ASK (GATE_DISCARD, .own = GATE_CURRENT,
                   .other = node->has_diverged ? GATE_CURRENT : GATE_UNKNOWN,
                   .is_in_use = node->has_diverged && node->members == 1 &&
                     node->connections > 0);
}

void
gate_facts_add_jobs (struct gate_question *question,
                     const struct volume_conf *conf,
                     const struct cluster_record *record)
{
  const struct conf_node *peer = volume_other_node (conf);
  AUTO (maintenance, stored) = {};

  if (!record->exists)
    stored = maintenance_load ();
  const struct cluster_entry *entry = cluster_record_entry (
    record, id_text (conf->key, (char[ID_TEXT]){ "" }));

  question->is_moving = entry->next.serial != 0;
  question->other_is_in_maintenance = peer != NULL &&
    maintenance_has_host (record->exists ? &record->maintenance : &stored,
                          peer->name);
}
