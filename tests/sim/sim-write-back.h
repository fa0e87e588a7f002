/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-write-back.h: the simulator's state for write-back=yes.  A part of sim.h.
 */
#ifndef DUET_SIM_WRITE_BACK_H
#define DUET_SIM_WRITE_BACK_H

#include "proxy/core/backlog.h"
#include "proxy/core/write-ring.h"
#include "sim-flush.h"

/* A request as its program sees it.  The times are order numbers; 0: never.
 * The rest of struct op describes what happens between proxy and node.
 */
struct op_early {
  uint32_t began;    /* the proxy has received the request */
  uint32_t promised; /* the proxy has answered the write early */
  uint32_t stored;   /* a node's answer to the write has reached the proxy */
  uint32_t flushed;  /* a flush after the write has succeeded */
  uint32_t epoch;    /* of the host when the request began */
  struct gen_id gen; /* of the session at the early answer */
  uint32_t missed;   /* of a flush: a write that was not durable, plus 1 */
  uint64_t number;   /* in the ring */
  int store_error;   /* for backlog_attempted */
};

/* What is lost with the proxy's process. */
struct write_back_proxy {
  struct backlog backlog;
  struct {
    bool is_promised, is_sent;
    uint64_t began_ms;
    struct late *unsure; /* the node's answer to a flush */
  } slots[FLUSH_SLOTS];
  uint32_t promised;                 /* slots */
  struct op *tail;                   /* waits for writes that continue it */
  uint64_t recovered, recovered_end; /* in the ring, without a slot so far */
  bool is_idle_session;
  uint64_t flush_ms;        /* earliest time for the proxy's own flush */
  const struct op *no_room; /* the newest failed attempt had ENOSPC */
  uint32_t renewals; /* sessions for the backlog since the last request */
};

struct write_back_host {
  struct write_back_proxy proxy;
  struct write_ring *ring;
  size_t ring_size;
  uint32_t epoch;    /* counts the crashes and fencings of the host */
  uint64_t lost_pid; /* this program has lost an answered write by fencing */
  bool has_met_errors;
  uint32_t kills, quiet_sessions;
};

/* What a node knows of the holder. */
struct write_back_node {
  uint64_t holder;   /* at the node's last action */
  uint32_t life;     /* in which the node was primary then; 0: it was not */
  uint64_t heard_us; /* the holder's silence cannot have begun earlier */
};

struct nbd;
struct op;

/* sim-write-back.c */
void write_back_start (struct sim *sim, struct client *client, bool has_ring);
void write_back_kill_if_due (struct sim *sim);
void write_back_crash_host (struct sim *sim, struct client *client);
void write_back_fenced (struct sim *sim, struct client *client);
void write_back_drop_requests (struct sim *sim, struct client *client);
void write_back_ask (struct client *client, struct core_open *open);
void write_back_adopted (struct sim *sim, struct client *client,
                         const struct nbd *nbd);
void write_back_abandoned (struct client *client);
bool write_back_has_room (const struct client *client, uint32_t count);
bool write_back_is_full (const struct client *client);
bool write_back_flush_is_due (const struct sim *sim,
                              const struct client *client);
bool write_back_merges (struct sim *sim, struct client *client);
void write_back_begin (struct sim *sim, struct client *client, uint32_t slot);
bool write_back_may_send (const struct sim *sim, const struct client *client,
                          const struct op *op);
void write_back_attempted (struct sim *sim, struct client *client,
                           struct op *op, int error);
void write_back_stored (struct sim *sim, struct client *client, uint32_t slot,
                        uint64_t number);
void write_back_free (struct sim *sim, struct client *client, struct op *op);
void write_back_ended (struct sim *sim, struct client *client, uint32_t slot,
                       int error);
void write_back_step (struct sim *sim, struct client *client);

/* sim-write-back-check.c */
void early_check_action (struct sim *sim, struct node *node,
                         const struct core_action *action);
void early_check_admitted (struct sim *sim, const struct client *client,
                           const struct op *op);
void early_check_success (struct sim *sim, const struct client *client,
                          const struct op *op);
void early_check_ring (struct sim *sim, const struct client *client);
void early_note_fenced (struct sim *sim, struct client *client);
void early_check_turn_end (struct sim *sim, const struct client *client);
void early_check_end (struct sim *sim);
bool early_must_see (const struct op *read, const struct op *write);
bool early_precedes (const struct op *old, const struct op *new);

#endif /* DUET_SIM_WRITE_BACK_H */
