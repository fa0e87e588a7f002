/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-key.c: carries out the core's requests to etcd.  A dedicated thread
 * makes one call at a time, so that no client's thread blocks on etcd.
 */
#include <stdio.h>

#include "internal.h"

/* A request to etcd.  It has its own copy of the value that the core wants to
 * write to the volume's key.
 */
struct key_job {
  struct core_action action;
  struct arbiter_value value; /* for ACT_KEY_READ, only value.volume is set */
};

/* Log once when etcd stops answering, and once when it answers again. */
static void
note_answer_locked (struct engine *engine, const struct arbiter_answer *answer)
{
  bool answered = answer->result == ARBITER_DONE ||
    answer->result == ARBITER_CONFLICT;
  char *reason = engine->arbiter_reason;

  if (engine->stopping)
    return;
  if (answered && reason[0] != '\0')
    engine_log (engine, "etcd answers again");
  if (!answered && reason[0] == '\0')
    engine_log (engine, "etcd does not answer: %s",
                arbiter_reason (engine->arbiter));
  if (answered && answer->revision != 0 && !answer->understood)
    engine_log_once_locked (engine,
                            "etcd: the volume's key holds something that this "
                            "version of duet did not write");
  snprintf (reason, ETCD_REASON_MAX, "%s",
            answered ? "" : arbiter_reason (engine->arbiter));
}

/* Logs when etcd starts or stops refusing writes, which can happen even while
 * it answers reads.  The user needs an early warning, because a takeover has to
 * write to etcd.
 */
static void
note_writable_locked (struct engine *engine)
{
  const char *refusal = arbiter_write_refusal (engine->arbiter);

  if (engine->stopping)
    return;
  if (refusal[0] != '\0' && engine->arbiter_refusal[0] == '\0')
    engine_log (engine, ENGINE_READ_ONLY_ETCD, refusal);
  if (refusal[0] == '\0' && engine->arbiter_refusal[0] != '\0')
    engine_log (engine, "etcd accepts writes again");
  snprintf (engine->arbiter_refusal, ETCD_REASON_MAX, "%s", refusal);
}

/* Records a loss of data in etcd, which is reported until the node restarts.
 * A node that serves alone then accepts the older data.  It must replace an old
 * key before the outdated peer uses it, or stop if the peer was faster.
 */
static void
note_damage_locked (struct engine *engine, const struct arbiter_answer *answer)
{
  bool is_foreign = answer->revision != 0 && !answer->understood;
  struct core_view view;

  engine->arbiter_damage = is_foreign ? REASON_ETCD_FOREIGN_KEY : REASON_NONE;
  if (!arbiter_has_lost_data (engine->arbiter))
    return;
  engine->arbiter_damage = REASON_ETCD_LOST_DATA;
  core_view (engine->core, &view);
  if (answer->result == ARBITER_UNREACHABLE && view.serving &&
      !view.record.both && view.attempt == GEN_NONE)
    arbiter_forget (engine->arbiter);
}

static void
run_key (void *opaque, void *data)
{
  struct engine *engine = opaque;
  const struct key_job *job = data;
  struct arbiter_answer answer;
  struct core_event event = { .type = EV_ARBITER,
                              .version = job->action.version,
                              .arbiter = &answer };

  if (job->action.type == ACT_KEY_READ)
    arbiter_read (engine->arbiter, job->value.volume, &answer);
  else
    arbiter_swap (engine->arbiter, job->action.seq, &job->value, &answer);
  pthread_mutex_lock (&engine->lock);
  note_answer_locked (engine, &answer);
  note_writable_locked (engine);
  note_damage_locked (engine, &answer);
  engine_step_locked (engine, &event);
  engine_unlock_and_send (engine);
}

void
engine_ask_arbiter_locked (struct engine *engine,
                           const struct core_action *action)
{
  struct key_job *job;

  if (engine->etcd_stopped)
    return;
  job = job_new (sizeof *job);
  job->action = *action;
  if (action->type == ACT_KEY_CAS)
    job->value = *core_arbiter_value (engine->core);
  else
    job->value.volume = core_record (engine->core)->volume;
  jobs_add (engine->etcd_jobs, run_key, job);
}
