/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * core-actions.h: helpers for the core's actions and events, shared by the
 * simulator, the exhaustive search and the fuzzer.  They map each action to its
 * completion event, and format actions and events for traces.
 *
 * To add an action, add a line to CORE_ACTIONS, and carry it out in
 * sim-shell.c.  The search and the fuzzer report it as carried out, without
 * doing anything.
 */
#ifndef DUET_TESTS_CORE_ACTIONS_H
#define DUET_TESTS_CORE_ACTIONS_H

#include <stdio.h>

#include "core.h"

#define NO_REPORT EV_TICK

/* An action, and the event that reports it as carried out. */
#define CORE_ACTIONS(X)                 \
  X (ACT_LOCAL, EV_LOCAL_DONE)          \
  X (ACT_COMPLETE, NO_REPORT)           \
  X (ACT_OPEN_DONE, NO_REPORT)          \
  X (ACT_CONN_ENDED, NO_REPORT)         \
  X (ACT_SEND, NO_REPORT)               \
  X (ACT_APPLY, EV_APPLIED)             \
  X (ACT_HASH, NO_REPORT)               \
  X (ACT_PERSIST_SB, EV_SB_DURABLE)     \
  X (ACT_PERSIST_MAP, EV_MAP_DURABLE)   \
  X (ACT_SYNC_STORE, EV_STORE_SYNCED)   \
  X (ACT_CHUNK, EV_CHUNK_DONE)          \
  X (ACT_CONNECT, NO_REPORT)            \
  X (ACT_DROP_LINK, NO_REPORT)          \
  X (ACT_STATE, NO_REPORT)              \
  X (ACT_ADMIN_DONE, NO_REPORT)         \
  X (ACT_KEY_READ, EV_ARBITER)          \
  X (ACT_KEY_CAS, EV_ARBITER)           \
  X (ACT_FLUSH_STORE, EV_STORE_FLUSHED) \
  X (ACT_GROW, EV_GROWN)                \
  X (ACT_HOLES, EV_HOLES)               \
  X (ACT_SNAPSHOT, EV_SNAPSHOT)

/* Sets EVENT to the one that reports ACTION as carried out without an error.
 * Returns false if the core expects no report.
 */
static inline bool
core_report (const struct core_action *action, struct core_event *event)
{
  *event = (struct core_event){ .type = NO_REPORT,
                                .slot = action->slot,
                                .link = action->link,
                                .seq = action->seq,
                                .version = action->version };
  switch (action->type) {
#define REPORT(name, report) \
  case name: event->type = report; break;
    CORE_ACTIONS (REPORT)
#undef REPORT
  }
  return event->type != NO_REPORT;
}

/* Heartbeats would hide the rest of a trace. */
static inline bool
is_heartbeat (const struct wire_frame *frame)
{
  return frame->type == WIRE_PING || frame->type == WIRE_PONG;
}

/* Formats ACTION for a trace.  Returns false if the trace should omit it. */
static inline bool
core_action_text (const struct core *core, const struct core_action *action,
                  char *text, size_t size)
{
  const struct wire_frame *f = &action->frame;
  const char *name = "";
  struct core_view view;

  switch (action->type) {
#define NAME(action, report) \
  case action: name = #action; break;
    CORE_ACTIONS (NAME)
#undef NAME
  }
  if (action->type == ACT_SEND)
    snprintf (text, size, "%s %s seq %llu at %llu+%u arg %llu link %u slot %u",
              name, wire_type_name (f->type), (unsigned long long) f->seq,
              (unsigned long long) f->offset, f->length,
              (unsigned long long) f->arg, action->link, action->slot);
  else if (action->type == ACT_STATE) {
    core_view (core, &view);
    snprintf (text, size, "STATE %s: %s (epoch %llu, data %s, %s)",
              core_state_name (view.state), reason_text (view.reason),
              (unsigned long long) gen_current (&view.record).epoch,
              gen_data_name (view.record.data),
              view.record.both ? "both" : "alone");
  }
  else
    snprintf (text, size, "%s slot %u error %d seq %llu version %llu %s", name,
              action->slot, action->error, (unsigned long long) action->seq,
              (unsigned long long) action->version,
              action->reason != REASON_NONE ? reason_text (action->reason)
                                            : "");
  return action->type != ACT_SEND || !is_heartbeat (f);
}

static inline const char *
core_event_name (enum core_event_type type)
{
  switch (type) {
  case EV_START: return "start";
  case EV_TICK: return "tick";
  case EV_OPEN: return "open";
  case EV_CLOSE: return "close";
  case EV_REQUEST: return "request";
  case EV_LOCAL_DONE: return "local-done";
  case EV_LINK_UP: return "link-up";
  case EV_LINK_DOWN: return "link-down";
  case EV_CONNECT_FAILED: return "connect-failed";
  case EV_FRAME: return "frame";
  case EV_APPLIED: return "applied";
  case EV_SB_DURABLE: return "sb-durable";
  case EV_MAP_DURABLE: return "map-durable";
  case EV_STORE_SYNCED: return "store-synced";
  case EV_CHUNK_DONE: return "chunk-done";
  case EV_CHUNK_FREE: return "chunk-free";
  case EV_HANGUP: return "hangup";
  case EV_STOP: return "stop";
  case EV_STORE_SHORT: return "store-short";
  case EV_STORE_MISSING: return "store-missing";
  case EV_ADMIN: return "admin";
  case EV_LINK_CLOSING: return "link-closing";
  case EV_ARBITER: return "arbiter";
  case EV_STORE_FLUSHED: return "store-flushed";
  case EV_GROWN: return "grown";
  case EV_HOLES: return "holes";
  case EV_SNAPSHOT: return "snapshot";
  case EV_SNAPSHOTS: return "snapshots";
  case EV_SNAPSHOT_MISSED: return "snapshot-missed";
  case EV_METADATA_FULL: return "metadata-full";
  case EV_BUDGET: return "budget";
  case EV_STORE_BUSY: return "store-busy";
  case EV_STATUS: return "status";
  case EV_STORE_PROGRESS: return "store-progress";
  case EV_STORE_BACK: return "store-back";
  }
  return "";
}

/* Formats EVENT for a trace.  Returns false if the trace should omit it. */
static inline bool
core_event_text (const struct core_event *event, char *text, size_t size)
{
  const struct wire_frame *f = event->frame;

  if (event->type == EV_TICK || (event->type == EV_FRAME && is_heartbeat (f)))
    return false;
  if (event->type == EV_FRAME)
    snprintf (text, size, "frame %s seq %llu at %llu+%u arg %llu link %u",
              wire_type_name (f->type), (unsigned long long) f->seq,
              (unsigned long long) f->offset, f->length,
              (unsigned long long) f->arg, event->link);
  else if (event->type == EV_OPEN)
    snprintf (text, size, "open conn %u client %llx session %llu shown %llu%s",
              event->slot, (unsigned long long) event->open.client,
              (unsigned long long) event->open.session,
              (unsigned long long) event->open.shown.epoch,
              event->open.unreachable ? " unreachable" : "");
  else if (event->type == EV_REQUEST)
    snprintf (text, size, "request %u conn %u kind %d at %llu+%llu",
              event->slot, event->request.conn, event->request.kind,
              (unsigned long long) event->request.offset,
              (unsigned long long) event->request.length);
  else
    snprintf (text, size,
              "%s slot %u link %u seq %llu error %d version %llu blocks %llx",
              core_event_name (event->type), event->slot, event->link,
              (unsigned long long) event->seq, event->error,
              (unsigned long long) event->version,
              (unsigned long long) event->blocks);
  return true;
}

#endif /* DUET_TESTS_CORE_ACTIONS_H */
