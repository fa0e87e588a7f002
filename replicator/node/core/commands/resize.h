/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.h: state and functions for enlarging the volume.
 */
#ifndef DUET_CORE_RESIZE_H
#define DUET_CORE_RESIZE_H

#include "core/structures/bitmaps.h"
#include "core.h"

enum grow_phase {
  GROW_OFF,
  GROW_INTENT,    /* grow_to is being made durable */
  GROW_EXTENDING, /* ACT_GROW is in progress */
  GROW_EXTENDED,  /* primary: WIRE_RESIZE is to be sent */
  GROW_ASKED,     /* primary: waiting for WIRE_RESIZED */
  GROW_SAVING,    /* the new size is being made durable */
  GROW_UNDOING,   /* ACT_GROW with the old size is in progress */
};

enum grow_cause {
  GROW_BY_OPERATOR, /* a command on this node, the primary */
  GROW_ALONE,       /* a command on this node, which is solo */
  GROW_BY_PEER,     /* a request of the primary */
  GROW_TO_MATCH,    /* the peer's copy is larger */
  GROW_ABORTED,     /* a command that was aborted */
};

struct grow {
  enum grow_phase phase;
  enum grow_cause cause;
  uint64_t to;          /* new size in bytes */
  uint64_t version;     /* superblock version that must become durable */
  uint64_t begun_ms;    /* start of ACT_GROW */
  uint32_t link;        /* the link on which the resize began */
  struct bitmaps *room; /* bitmaps for the new size, until bitmaps_grow */
  struct core_resize view;
  bool raised;     /* the change of core->limit to the new size has begun */
  uint64_t wanted; /* size that the primary has requested; 0: none */
  /* If a handshake finds different sizes: */
  uint64_t peer_size; /* the peer's size at the last handshake; 0: equal */
  uint64_t retry_ms;  /* earliest time to try GROW_TO_MATCH again */
  enum reason failed; /* why the last GROW_TO_MATCH failed */
};

void resize_publish (struct core *core);
bool resize_runs (const struct core *core);
void resize_resume (struct core *core);

enum reason resize_begin (struct core *core,
                          const struct core_command *command);

void resize_on_request (struct core *core, uint64_t to);
void resize_on_result (struct core *core, uint64_t result, uint64_t bytes);

bool resize_handshake (struct core *core, enum gen_verdict verdict);
bool resize_is_long (const struct core *core);
void resize_link_lost (struct core *core);

void resize_on_grown (struct core *core, const struct core_event *event);
void resize_advance (struct core *core);
void resize_advance_limit (struct core *core);

void resize_check (const struct core *core);

#endif /* DUET_CORE_RESIZE_H */
