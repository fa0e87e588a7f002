/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * writers.c: with clients=one, lets one program write, and reports the refusal
 * of each other one.  turns.h has the rules.
 */
#include <stdio.h>

#include "base/journal.h"
#include "program-id.h"
#include "internal.h"

void
writers_describe_rival (const struct proxy *proxy, char *text, size_t size)
{
  char holder[PROXY_HOLDER_TEXT];

  users_describe_holder (proxy, holder);
  snprintf (text, size,
            "%s, and its program is still running.  Stop that program, or "
            "take the volume from it: run duetctl take VOLUME on %s",
            holder, proxy->host);
}

static void
report_refusal (struct proxy *proxy, const struct program *program)
{
  const struct program *writer = turns_writer (&proxy->turns);
  char why[EXPORTNAME_WHY_MAX], line[PROXY_LOG_MAX], text[PROGRAM_TEXT];

  if (writer == NULL)
    writers_describe_rival (proxy, why, sizeof why);
  else
    snprintf (why, sizeof why,
              "%s on %s is writing to the volume.  Stop that program, or take "
              "the volume from it: run duetctl take VOLUME",
              program_id_text (writer->id, text), proxy->host);
  snprintf (line, sizeof line,
            "the writes of %s are refused: %s.  Then open the volume again",
            program_id_text (program->id, text), why);
  proxy_log_locked (proxy, PROXY_ERROR, "%s", line);
  journal_note (KIND_REFUSAL, line);
}

static void
report_replaced (struct proxy *proxy, const struct program *before,
                 const struct program *now)
{
  char old[PROGRAM_TEXT], new[PROGRAM_TEXT];

  proxy_log_locked (proxy, PROXY_NOTICE,
                    "%s writes to the volume now; the writes of %s are refused "
                    "until it opens the volume again",
                    program_id_text (now->id, new),
                    program_id_text (before->id, old));
}

enum turns_verdict
writers_judge (struct proxy *proxy, struct proxy_user *user)
{
  struct program *program = user->program;

  if (turns_may_write (&proxy->turns, program))
    return TURNS_WRITE;

  const struct program *before = turns_writer (&proxy->turns);
  bool was_refused = program->role == PROGRAM_REFUSED;
  enum turns_verdict verdict = turns_write (&proxy->turns, program,
                                            proxy->now_us / 1000);

  if (verdict == TURNS_REFUSED && !was_refused)
    report_refusal (proxy, program);
  else if (before != NULL && before->role == PROGRAM_REFUSED)
    report_replaced (proxy, before, program);
  users_save_if_due (proxy);
  return verdict;
}

static bool
has_silent_client (const struct proxy *proxy)
{
  uint32_t connections = 0;

  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    connections += proxy->turns.programs[i].connections;
  return proxy->users > connections;
}

void
writers_tick (struct proxy *proxy)
{
  if (!proxy->turns.writing && proxy->turns.incoming_ms == 0)
    return;
  turns_forget_ended (&proxy->turns, program_id_is_alive);
  turns_tick (&proxy->turns, has_silent_client (proxy), proxy->now_us / 1000);
  users_save_if_due (proxy);
  proxy->writers_due = true;
}

bool
proxy_has_reported_writer (struct proxy *proxy)
{
  uint64_t version = proxy->turns.version;

  turns_forget_ended (&proxy->turns, program_id_is_alive);
  if (version != proxy->turns.version)
    proxy_kick (proxy->kick);
  return proxy->stopping || proxy->turns.writing || !proxy->is_reported_writing;
}
