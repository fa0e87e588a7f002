/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * holder.h: tracks which client may write, for clients=one.
 */
#ifndef DUET_CORE_HOLDER_H
#define DUET_CORE_HOLDER_H

#include "core.h"

struct conn;

enum { HOLDER_OFFERS = 4 };

/* A turn that was assigned to a proxy, which was then not accepted in time. */
struct offer {
  uint64_t client, turn;
  uint64_t known;    /* as in struct conn */
  struct gen_id gen; /* in which the turn was assigned */
};

/* Replication state of core->record.holder, which says which client may write.
 * The changes of that field are numbered from 1.
 */
struct holder {
  uint64_t number;
  uint64_t binding; /* the newest change that requests must wait for */
  uint64_t version; /* superblock version with the newest change */
  /* On this link, as primary or source: */
  /* The newest change that was sent, and the newest that the peer has made
   * durable.
   */
  uint64_t sent, known;
  /* As backup or target: */
  bool reply_due;  /* send WIRE_HELD when the received change is durable */
  uint64_t answer; /* that change's number, which WIRE_HELD returns */
  /* The peer sent an outdated record.holder: reply with this node's own. */
  bool corrects;
  struct gen_holder reported; /* payload of the HOLDER frame */
  struct offer offers[HOLDER_OFFERS];
  uint64_t used_turn; /* no client is known to have a higher turn */
};

bool holder_is_enforced (const struct core *core);

void holder_start (struct core *core);

void holder_replicate (struct core *core);
void holder_on_frame (struct core *core, const struct core_event *event);
void holder_on_held (struct core *core, uint64_t number);
void holder_link_lost (struct core *core);
bool holder_awaits (const struct core *core);
bool holder_is_replicated (const struct core *core);
void holder_advance (struct core *core);

bool holder_replaces (const struct gen_holder *next, const struct conn *conn);
enum reason holder_refusal (const struct core *core,
                            const struct core_open *open);
bool holder_is_passive (const struct core_open *open);
bool holder_is_here (const struct core *core);
bool holder_is_free (const struct core *core);
bool holder_may_promote (const struct core *core, const struct core_open *open);
bool holder_plain_may_promote (const struct core *core);
bool holder_may_write (struct core *core, struct conn *conn,
                       struct gen_holder *next);
void holder_take (struct core *core, const struct gen_holder *next);
void holder_release (struct core *core, const struct conn *conn);
bool holder_assign_turn (struct core *core, struct conn *conn);
void holder_note_accepted (struct core *core, const struct conn *conn);
bool holder_is_saved (const struct core *core, const struct conn *conn);
void holder_check (const struct core *core);

#endif /* DUET_CORE_HOLDER_H */
