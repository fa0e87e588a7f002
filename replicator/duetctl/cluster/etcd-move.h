/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-move.h: lets each host finish its part of a move to a new etcd, if the
 * command that has begun the move is gone.
 */
#ifndef DUET_DUETCTL_ETCD_MOVE_H
#define DUET_DUETCTL_ETCD_MOVE_H

#include "cluster.h"

/* Notes the move in the first RECORD of the instance TO.  FROM is the previous
 * instance, or NULL.  HAS_KEYS says that its keys of the volumes are valid.
 */
void etcd_move_begin (json_t *record, const char *from, const char *to,
                      bool has_keys);
/* Notes in RECORD that all nodes and keys have moved. */
void etcd_move_end (json_t *record);
/* Has RECORD moved to the etcd of PAIR after its REVISION? */
bool etcd_move_is_after (const json_t *record, const struct volume_conf *pair,
                         uint64_t revision);
/* Returns the revision of RECORD.  An interrupted host may have stored RECORD
 * without its pair.conf.  Then the result is the last one before that move.
 */
uint64_t etcd_move_known_revision (const json_t *record,
                                   const struct volume_conf *pair);
/* Has HOST yet to do its part of a move to the etcd of PAIR? */
bool etcd_move_awaits (const json_t *record, const struct volume_conf *pair,
                       const char *host);
/* For the timer.  Adds to PROBLEMS what it has to wait for. */
void etcd_move_continue (struct cluster *cluster, json_t *problems);
/* Restarts the node of NAME if it uses another etcd than pair.conf names.
 * Returns false after printing an error.
 */
bool etcd_move_restart (const char *name);

#endif /* DUET_DUETCTL_ETCD_MOVE_H */
