/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-move.h: moves the volumes of a cluster to its new etcd.
 */
#ifndef DUET_DUETCTL_ETCD_MOVE_H
#define DUET_DUETCTL_ETCD_MOVE_H

#include "cluster.h"
#include "duetctl/decide/phase.h"

struct arbiter;

/* The last move of a record to another etcd.  It points into the record. */
struct etcd_move {
  const char *from;   /* the id of the previous instance, or "" */
  uint64_t revision;  /* of the first record in the new one; 0: no move */
  bool has_keys;      /* the previous keys of the volumes are valid */
  bool is_current;    /* pair.conf names the new instance */
  struct pairs parts; /* for etcd_move_part */
};

struct etcd_move etcd_move_parse (const struct cluster_record *record,
                                  const struct volume_conf *pair);
enum phase_part etcd_move_part (const struct etcd_move *move, const char *host);

/* Notes the move in the first RECORD of the instance TO.  FROM may be NULL. */
void etcd_move_begin (struct cluster_record *record, const char *from,
                      const char *to, bool has_keys);
/* Notes in RECORD that all nodes and keys have moved. */
void etcd_move_end (struct cluster_record *record);

/* The step of a host for its own volumes.  Adds to FINDINGS what it has to wait
 * for.  The caller has the pair's lock.
 */
void etcd_move_volumes (struct cluster *cluster, struct findings *findings);
/* The same step in a command, which restarts both nodes itself.  This is the
 * function "leave_etcd" of struct apply.
 */
bool etcd_move_key (struct apply *apply, const char *name, uint64_t id,
                    bool *has_left);
/* Keeps all nodes of the volume ID from creating a generation in the PREVIOUS
 * etcd.  Returns false if they may still do so.
 */
bool etcd_move_close_key (struct arbiter *previous, uint64_t id);
/* Restarts the node of NAME if it uses another etcd than pair.conf names.
 * Returns false after printing an error.
 */
bool etcd_move_restart (const char *name);

#endif /* DUET_DUETCTL_ETCD_MOVE_H */
