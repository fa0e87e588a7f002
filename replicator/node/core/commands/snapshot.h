/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.h: a point in time that is the same on both copies.
 */
#ifndef DUET_CORE_SNAPSHOT_H
#define DUET_CORE_SNAPSHOT_H

#include "core.h"

/* The phases of a snapshot command; see snapshot.c. */
enum snapshot_phase {
  SNAPSHOT_OFF,
  SNAPSHOT_WAITING,
  SNAPSHOT_RESERVED,
  SNAPSHOT_HOLDING,
  SNAPSHOT_HELD,
  SNAPSHOT_RUNNING,
  SNAPSHOT_ASKED,
  SNAPSHOT_FORWARDED,
};

/* A command of the backup that waits until this primary has finished another.
 */
struct snapshot_queued {
  uint64_t id;           /* 0: none */
  enum wire_snapshot op; /* MAKE or RESERVE */
};

struct snapshot {
  enum snapshot_phase phase;
  enum wire_snapshot op;
  /* Of a creation in steps: RESERVE, HOLD or COMMIT.  Otherwise equal to the
   * first value of "op".
   */
  enum wire_snapshot step;
  uint64_t id;
  uint64_t limit; /* ROLLBACK: the new value of core->limit */
  bool for_peer;  /* the backup has forwarded the command to this primary */
  bool for_admin; /* the administrator waits for the result */
  bool alone;     /* the peer is not involved */
  /* The operation is in progress in this node's store, or at the peer. */
  bool local_busy, peer_busy;
  bool local_due;       /* this node waits for the peer to go first */
  uint32_t link;        /* the link on which the command was sent or received */
  uint64_t here, there; /* each node's enum wire_snapshot_result */
  /* If creation failed on one node and is being undone, the error that caused
   * the failure. Otherwise OK.
   */
  uint64_t undo_error;
  bool undo_is_local; /* that error came from this node's store */
  uint64_t began_ms, deadline_ms, hold_ms, local_ms;
  uint64_t held_ms; /* how long writes waited for the last snapshot */
  enum reason why;  /* why the command failed; NONE: it succeeded */
  struct snapshot_queued queued;
};

/* The state that is reset when the link is lost. */
struct snapshot_link {
  bool listed;      /* the peer knows this node's snapshots */
  bool busy;        /* the store is running a command that the peer sent */
  uint64_t busy_ms; /* when that command began */
  uint64_t new_id;  /* the snapshot that it creates, or 0 */
};

bool snapshot_runs (const struct core *core);
bool snapshot_holds (const struct core *core);
/* How long a command waits for a disk, on either node. */
uint64_t snapshot_patience_ms (const struct core *core);

bool snapshot_begin (struct core *core, enum wire_snapshot op, uint64_t id,
                     bool for_peer);
/* Sets the SIZE that the volume will have after a rollback command.  Call this
 * right after snapshot_begin.
 */
void snapshot_set_size (struct core *core, uint64_t size);

/* Begins or continues the administrator's COMMAND.  Returns false if it has to
 * wait for another command.  This file sends the reply, perhaps before this
 * function returns.
 */
bool snapshot_for_admin (struct core *core, const struct core_command *command);

void snapshot_on_request (struct core *core, const struct wire_frame *frame);

void snapshot_on_result (struct core *core, const struct wire_frame *frame);
void snapshot_on_store_done (struct core *core, const struct core_event *event);
void snapshot_link_lost (struct core *core);
void snapshot_on_store_changed (struct core *core,
                                const struct core_event *event);
void snapshot_advance (struct core *core);
uint64_t snapshot_deadline (const struct core *core);

void snapshot_on_missed (struct core *core, const struct core_event *event);
void snapshot_repeat_rollback (struct core *core);

void snapshot_check (const struct core *core);

#endif /* DUET_CORE_SNAPSHOT_H */
