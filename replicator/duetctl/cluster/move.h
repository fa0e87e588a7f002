/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.h: moves one copy to another host.
 */
#ifndef DUET_DUETCTL_MOVE_H
#define DUET_DUETCTL_MOVE_H

#include "queue.h"

/* ------------------------------------------------------------------- move.c */

/* May the copy of VOLUME go from FROM to *TO?  If *TO is NO_HOST, chooses it.
 */
bool move_check_hosts (const struct cluster *cluster,
                       const struct place_volume *volume, int from, int *to);

/* Moves or rebuilds the copy of CLAIM, and waits for two current ones. */
bool move_copy (struct cluster *cluster, struct queue_claim *claim);

/* ------------------------------------------------------------- move-check.c */

/* The functions of this file only read their arguments. */

enum move_verdict {
  MOVE_CONTINUE,
  MOVE_RESTART,   /* what was sent so far is not reliable */
  MOVE_USE_OTHER, /* the leaving copy cannot be the source */
};

/* What the nodes report while the leaving copy is sent. */
struct move_state {
  const struct node_status *leaving, *keeper;
  struct snapshot_list snapshots; /* as the leaving node lists them */
  uint64_t epoch;       /* at the previous check; 0: this is the first */
  const char *snapshot; /* tracks the changes; "": none yet */
};

/* Sets *WHY, unless the result is MOVE_CONTINUE. */
enum move_verdict move_check_source (const struct move_state *state,
                                     const char **why);
/* Does one of these snapshots keep its content? */
bool move_check_has_content (struct snapshot_items snapshots);
/* Returns how many snapshots a move may add to these. */
unsigned move_check_rounds (struct snapshot_items snapshots);
/* Returns the name of a snapshot that the node with this list has, and its peer
 * lacks, or NULL.
 */
const char *move_check_missing (struct snapshot_items snapshots,
                                bool also_temporary);
/* Does only the keeper fail to read some blocks? */
bool move_check_keeper_is_damaged (const struct move_state *state);

/* ------------------------------------------------------------ move-keeper.c */

/* Makes sure that KEEPER can read its copy.  The nodes have these control
 * sockets.  The reading stops if MAY_CONTINUE returns false.
 */
bool move_keeper_repair (const struct cluster *cluster,
                         const struct queue_claim *claim,
                         const struct conf_node *keeper,
                         const char *own_control, const char *keeper_control,
                         bool (*may_continue) (void *opaque), void *opaque);
/* The step "scan" on the keeper: reads the next part of its copy, and advances
 * *OFFSET.
 */
bool move_keeper_scan (const struct cluster *cluster, const char *key,
                       uint64_t *offset);

/* --------------------------------------------------------------- transfer.c */

/* While a round sends data, it calls MAY_CONTINUE once a second.  If that
 * returns false, the round fails without a message.
 */
void transfer_set_guard (struct transfer *transfer,
                         bool (*may_continue) (void *opaque), void *opaque);
/* Has a round failed because it could not read a file? */
bool transfer_is_unreadable (const struct transfer *transfer);
/* Has a round failed because the other host's pool is nearly full? */
bool transfer_is_full (const struct transfer *transfer);

#endif /* DUET_DUETCTL_MOVE_H */
