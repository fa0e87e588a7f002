/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.h: with arbiter=etcd, a node creates a generation by writing it to the
 * volume's key in etcd, using compare-and-swap.
 */
#ifndef DUET_CORE_ETCD_H
#define DUET_CORE_ETCD_H

#include "core.h"

/* The purpose of the compare-and-swap in flight. */
enum etcd_swap {
  SWAP_NONE, /* the request is a read */
  SWAP_ATTEMPT,
  /* Cancels an earlier request to create a generation.  Rewriting the old value
   * changes the key's revision.  The earlier request expects the old revision,
   * and therefore can no longer succeed.
   */
  SWAP_CANCEL,
  SWAP_PUBLISH, /* writes the present generation to a missing or old key */
};

struct etcd {
  uint64_t start_ms;  /* when this node was started */
  uint64_t linked_ms; /* time of the last step with a working link */
  uint64_t ticket;    /* serial number of the newest request */
  bool in_flight;     /* that request is in flight */
  enum etcd_swap swap;
  /* next_ms is the earliest time of the next request, wait_ms is the current
   * retry delay, and probe_ms is the time of the next health check.
   */
  uint64_t next_ms, wait_ms, probe_ms;
  uint64_t shared_probe_ms; /* replaces probe_ms: see next_probe_ms */
  uint64_t read_done;       /* serial number of the last finished read */
  /* The kind of generation that this node wants to create, or GEN_NONE. */
  enum gen_kind wanted;
  /* The node reads the etcd key before it creates the wanted generation.  True
   * once that read has finished, even if it failed.
   */
  bool queried;
  bool allowed; /* the key's value permits the wanted generation */
  /* Serial number of a connection attempt to the peer.  This node may create
   * the wanted generation only after that attempt fails.
   */
  uint64_t attempt;
  uint64_t version; /* superblock version that records the new generation */
  bool sent;        /* the request for that generation may have reached etcd */
  /* True if the peer is known not to compete for that generation.  When this
   * node recorded the generation, either the link was up or the peer had
   * reported that it cannot serve.
   */
  bool agreed;
  struct arbiter_value value; /* scratch for ACT_KEY_CAS */
};

void etcd_init (struct core *core);
void etcd_start (struct core *core);

void etcd_on_answer (struct core *core, const struct core_event *event);

uint64_t etcd_read_soon (struct core *core);
bool etcd_read_done (const struct core *core, uint64_t number);
void etcd_advance (struct core *core);
uint64_t etcd_deadline (const struct core *core);
bool etcd_refuses (const struct core *core);
enum reason etcd_reason (const struct core *core);
void etcd_check (const struct core *core);

#endif /* DUET_CORE_ETCD_H */
