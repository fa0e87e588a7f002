/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.h: the volume grows.
 */
#ifndef DUET_CORE_RESIZE_H
#define DUET_CORE_RESIZE_H

#include "core.h"
#include "marks.h"

/* Where a growth is. */
enum grow_phase {
  GROW_OFF,
  GROW_NOTING,  /* that it was begun is being made durable */
  GROW_MAKING,  /* ACT_GROW is out */
  GROW_MADE,    /* for the operator: the peer is to be asked */
  GROW_ASKED,   /* and was */
  GROW_SAVING,  /* the new size is being made durable */
  GROW_UNDOING, /* ACT_GROW with the old size is out */
};

enum grow_cause {
  GROW_BY_OPERATOR, /* of this node, the primary */
  GROW_BY_PEER,     /* the primary's word */
  GROW_TO_MATCH,    /* the peer's copy is larger */
  GROW_ABORTED,     /* the operator's, given up */
};

struct grow {
  enum grow_phase phase;
  enum grow_cause cause;
  uint64_t to;        /* bytes */
  uint64_t version;   /* of the superblock that is waited for */
  uint64_t begun_ms;  /* ACT_GROW */
  uint32_t link;      /* on which it began */
  struct marks *room; /* for the new size, until it is the node's */
  struct core_resize view;
  bool raised;     /* core->limit is to become VIEW's size, or has */
  uint64_t wanted; /* by the primary, bytes; 0: nothing */
  /* Copies that met and differ in size. */
  uint64_t met;       /* the peer's, the last time; 0: equal */
  uint64_t retry_ms;  /* no growth to meet it before */
  enum reason failed; /* why the last one came to nothing */
};

void resize_publish (struct core *core);
bool resize_runs (const struct core *core);
enum reason resize_begin (struct core *core,
                          const struct core_command *command);
void on_resize (struct core *core, uint64_t to);
void on_resized (struct core *core, uint64_t result, uint64_t bytes);
bool resize_handshake (struct core *core, enum gen_verdict verdict);
bool resize_is_long (const struct core *core);
void resize_link_lost (struct core *core);
void on_grown (struct core *core, const struct core_event *event);
void resize_advance (struct core *core);
void resize_check (const struct core *core);

#endif /* DUET_CORE_RESIZE_H */
