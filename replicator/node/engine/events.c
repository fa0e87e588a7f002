/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * events.c: a ring buffer of the last events of this process.  A reader passes
 * the number of the last event that it has seen, so the node keeps no state for
 * readers.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "internal.h"
#include "base/values.h"

static const char *const kind_names[] = {
  [EVENT_START] = "start",
  [EVENT_STATE] = "state",
  [EVENT_LINK] = "link",
  [EVENT_RESYNC] = "resync",
  [EVENT_GENERATION] = "generation",
  [EVENT_SIZE] = "size",
  [EVENT_HOLDER] = "holder",
};

const char *
engine_event_name (enum engine_event_kind kind)
{
  return kind_names[kind];
}

/* Adds an event; the caller fills in its text.  LOCK is held. */
static struct engine_event *
add_locked (struct engine *engine, enum engine_event_kind kind)
{
  struct engine_events *events = &engine->events;
  struct engine_event *event = &events->list[events->count % ENGINE_EVENTS];

  *event = (struct engine_event){
    .number = ++events->count,
    .time_ms = engine_wall_ms (),
    .kind = kind,
    .state = events->shown.state,
    .gen = events->gen,
  };
  return event;
}

void
engine_started_locked (struct engine *engine)
{
  struct engine_events *events = &engine->events;

  core_view (engine->core, &events->shown);
  events->gen = gen_current (&events->shown.record);
  events->had_backup = events->shown.record.both;
  events->changes = core_changes (engine->core);
  snprintf (add_locked (engine, EVENT_START)->text, ENGINE_REASON,
            "the node has started");
}

static void
report_link_locked (struct engine *engine, const struct core_view *view)
{
  struct engine_event *event = add_locked (engine, EVENT_LINK);

  if (view->linked)
    snprintf (event->text, ENGINE_REASON, "connected to the peer");
  else
    snprintf (event->text, ENGINE_REASON, "not connected: %s",
              view->link_reason != REASON_NONE ? reason_text (view->link_reason)
                                               : "no reason");
}

static void
report_resync_locked (struct engine *engine, const struct core_view *view)
{
  struct engine_event *event = add_locked (engine, EVENT_RESYNC);
  char size[VALUES_TEXT];

  if (view->resyncing)
    snprintf (event->text, ENGINE_REASON, "begun: at most %s differ",
              values_human_size (view->dirty_bytes, false, size));
  else if (!view->linked)
    snprintf (event->text, ENGINE_REASON, "interrupted");
  else
    snprintf (event->text, ENGINE_REASON, "ended");
}

static void
report_generation_locked (struct engine *engine,
                          const struct gen_record *record)
{
  struct engine_event *event = add_locked (engine, EVENT_GENERATION);

  snprintf (event->text, ENGINE_REASON, "%" PRIu64 ".%016" PRIx64 " (%s): %s",
            event->gen.epoch, event->gen.id,
            gen_kind_name ((enum gen_kind) record->history[0].kind),
            record->both ? "both nodes are members"
                         : "this node is the only member");
}

static void
report_size_locked (struct engine *engine, uint64_t before, uint64_t size)
{
  struct engine_event *event = add_locked (engine, EVENT_SIZE);
  char from[VALUES_TEXT], to[VALUES_TEXT];

  snprintf (event->text, ENGINE_REASON, "the volume has %s from %s to %s",
            size > before ? "grown" : "shrunk",
            values_human_size (before, true, from),
            values_human_size (size, true, to));
  engine_log (engine, "%s", event->text);
}

static void
report_holder_locked (struct engine *engine, const struct gen_holder *holder)
{
  struct engine_event *event = add_locked (engine, EVENT_HOLDER);

  engine_holder_message (holder, event->text);
  engine_log (engine, "%s", event->text);
}

static void
report_view_locked (struct engine *engine)
{
  struct engine_events *events = &engine->events;
  struct core_view before = events->shown, view;
  struct gen_id gen = events->gen;
  char reason[ENGINE_REASON];

  events->changes = core_changes (engine->core);
  core_view (engine->core, &view);
  events->shown = view;
  if (view.gen_durable)
    events->gen = gen_current (&view.record);
  /* Keep the last connection error until a handshake succeeds.  A TCP
   * connection alone does not clear the error.
   */
  if (view.linked && !before.linked)
    engine->refused[0] = '\0';
  if (view.linked != before.linked)
    report_link_locked (engine, &view);
  if (!gen_id_equal (gen, events->gen)) {
    report_generation_locked (engine, &view.record);
    engine_note_generation_locked (engine, &view);
    events->had_backup = view.record.both;
  }
  engine_note_state_locked (engine, &before, &view);
  if (view.record.size != before.record.size)
    report_size_locked (engine, before.record.size, view.record.size);
  if (engine_holder_changed (&before.record.holder, &view.record.holder))
    report_holder_locked (engine, &view.record.holder);
  if (view.state != before.state || view.reason != before.reason) {
    engine_reason_locked (engine, &view, reason);
    memcpy (add_locked (engine, EVENT_STATE)->text, reason, sizeof reason);
  }
  if (view.resyncing != before.resyncing)
    report_resync_locked (engine, &view);
  engine_fetch_locked (engine);
}

void
engine_report_changes_locked (struct engine *engine)
{
  /* Compare the change counter first: this runs after every step of the core,
   * and copying a struct core_view each time would be expensive.
   */
  if (core_changes (engine->core) == engine->events.changes)
    return;
  report_view_locked (engine);
  engine_poll_queue_locked (engine); /* a resync may have begun or ended */
}

uint64_t
engine_events (struct engine *engine, uint64_t after, struct engine_event *list,
               uint32_t *count, uint64_t *boot)
{
  const struct engine_events *events = &engine->events;
  uint64_t first = 1, number, newest;

  pthread_mutex_lock (&engine->lock);
  newest = events->count;
  if (newest > ENGINE_EVENTS)
    first = newest - ENGINE_EVENTS + 1;
  if (after >= first && after <= newest)
    first = after + 1;
  *count = 0;
  for (number = first; number <= newest; number++)
    list[(*count)++] = events->list[(number - 1) % ENGINE_EVENTS];
  *boot = engine->config.core.boot;
  pthread_mutex_unlock (&engine->lock);
  return newest;
}
