/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * milestones.c: selects the changes of a node that "duetctl history" shows.
 * Of the two nodes, the primary reports a change that concerns both.
 */
#include <stdarg.h>
#include <stdio.h>

#include "internal.h"
#include "base/journal.h"

struct milestone {
  const char *kind;
  char text[ENGINE_REASON];
};

static void
run_note (void *engine, void *job)
{
  const struct milestone *milestone = job;

  (void) engine;
  journal_note (milestone->kind, milestone->text);
}

__attribute__ ((format (printf, 3, 4))) static void
note (struct engine *engine, const char *kind, const char *format, ...)
{
  struct milestone *milestone = job_new (sizeof *milestone);
  va_list args;

  milestone->kind = kind;
  va_start (args, format);
  vsnprintf (milestone->text, sizeof milestone->text, format, args);
  va_end (args);
  jobs_add (engine->log_jobs, run_note, milestone);
}

void
engine_note_generation_locked (struct engine *engine,
                               const struct core_view *view)
{
  const struct gen_record *record = &view->record;
  const char *why = reason_text (
    view->link_reason != REASON_NONE ? view->link_reason : REASON_NO_PEER_YET);
  const char *peer = engine->config.names.peer;
  bool is_planned = reason_is_planned (view->link_reason);

  if (peer == NULL)
    peer = "its peer";
  if (record->primary != record->node)
    return;
  switch ((enum gen_kind) record->history[0].kind) {
  case GEN_SOLO:
    /* A solo node also begins a generation for each new client. */
    if (engine->events.had_backup)
      note (engine, is_planned ? KIND_STOP : KIND_FAILURE,
            "this copy continues without %s: %s", peer, why);
    break;
  case GEN_TAKEOVER:
    note (engine, is_planned ? KIND_STOP : KIND_TAKEOVER,
          "this copy serves now, without %s: %s", peer, why);
    break;
  case GEN_FORCE:
    note (engine, KIND_TAKEOVER, "this copy was promoted by force");
    break;
  case GEN_SWITCH:
    note (engine, KIND_SWITCHOVER, "this copy serves now; both are in sync");
    break;
  case GEN_JOIN:
    note (engine, KIND_RESYNC, "ended: both copies are in sync");
    break;
  default: break;
  }
}

void
engine_note_refusal_locked (struct engine *engine,
                            const struct engine_conn *conn, enum reason reason)
{
  const char *who = conn->client[0] != '\0' ? conn->client : "a client";
  char why[ENGINE_REASON];

  engine_refusal_locked (engine, reason, why);
  engine_log (engine, "the writes of %s are refused: %s", who, why);
  note (engine, KIND_REFUSAL, "the writes of %s are refused: %s", who, why);
}

void
engine_note_state_locked (struct engine *engine, const struct core_view *before,
                          const struct core_view *view)
{
  if (view->state != before->state &&
      (view->state == STATE_FAILED || view->state == STATE_DIVERGED))
    note (engine, KIND_FAILURE, "%s: %s", core_state_name (view->state),
          reason_text (view->reason));
  if (view->resyncing && !before->resyncing &&
      view->peer_state == STATE_SYNCING)
    note (engine, KIND_RESYNC, "begun: this copy is the source");
}
