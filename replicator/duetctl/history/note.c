/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * note.c: stores the events that duetctl itself sees.
 */
#include <stdarg.h>

#include "history.h"

/* With DUET_CONF_DIR, the command does not concern this host's services. */
static void
store (const struct journal_event *event)
{
  if (getenv ("DUET_CONF_DIR") == NULL)
    journal_store (event);
}

void
history_note (const char *kind, const char *volume, const char *format, ...)
{
  char text[PATH_MAX];
  va_list args;

  va_start (args, format);
  vsnprintf (text, sizeof text, format, args);
  va_end (args);
  store (
    &(struct journal_event){ .kind = kind, .volume = volume, .text = text });
}

static void
note_problem (const char *kind, const struct finding *problem, bool has_text)
{
  const char *name = files_text ("%s: %s", problem->kind, problem->subject);

  store (&(struct journal_event){
    .kind = kind,
    .volume = is_volume (problem->subject) ? problem->subject : NULL,
    .subject = name,
    .text = has_text ? files_text ("%s: %s", name, problem->text) : name });
}

void
history_note_problems (const struct findings *before,
                       const struct findings *now)
{
  findings_foreach (one, before)
    if (findings_find (now, one->kind, one->subject) == NULL)
      note_problem (KIND_RESOLVED, one, false);
  findings_foreach (one, now)
    if (findings_find (before, one->kind, one->subject) == NULL)
      note_problem (KIND_PROBLEM, one, true);
}

bool
history_store_copies (struct history_events events)
{
  vector_foreach (event, events)
    if (!journal_store (event))
      return fail_with (false,
                        "the journal takes no entries: %s.  See: systemctl "
                        "status systemd-journald",
                        strerror (errno));
  return true;
}
