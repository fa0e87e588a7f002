/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gate-facts.h: collects the facts for decide/gate.h about a node of this host.
 */
#ifndef DUET_DUETCTL_GATE_FACTS_H
#define DUET_DUETCTL_GATE_FACTS_H

#include "duetctl/decide/gate.h"
#include "maintenance.h"

/* May NODE give up its copy for that of its peer? */
enum gate_answer gate_facts_ask_discard (const struct node_state *node);
/* Adds the moves and the maintenance that concern the volume with CONF.  In a
 * pair, the cluster's RECORD does not exist.
 */
void gate_facts_add_jobs (struct gate_question *question,
                          const struct volume_conf *conf,
                          const struct cluster_record *record);

#endif /* DUET_DUETCTL_GATE_FACTS_H */
