/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * note.c: stores the events that duetctl itself sees.
 */
#include <stdarg.h>

#include "health/listed.h"
#include "health/problems.h"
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

static bool
has_problem (const json_t *problems, const json_t *wanted)
{
  struct listed_problem problem = listed_problem (wanted);

  return problems_find (problems, problem.kind, problem.subject) != NULL;
}

static void
note_problem (const char *kind, const json_t *problem, bool has_text)
{
  const char *subject = listed_problem (problem).subject;
  const char *name = files_text ("%s: %s", listed_problem (problem).kind,
                                 subject);

  store (&(struct journal_event){
    .kind = kind,
    .volume = is_volume (subject) ? subject : NULL,
    .subject = name,
    .text = has_text
      ? files_text ("%s: %s", name, listed_problem (problem).text)
      : name });
}

void
history_note_problems (const json_t *before, const json_t *now)
{
  list_foreach (problem, before)
    if (!has_problem (now, problem))
      note_problem (KIND_RESOLVED, problem, false);
  list_foreach (problem, now)
    if (!has_problem (before, problem))
      note_problem (KIND_PROBLEM, problem, true);
}

bool
history_store_copies (const json_t *events)
{
  list_foreach (one, events) {
    struct journal_event event = history_parse_event (one);

    if (!journal_store (&event))
      return fail_with (false,
                        "the journal takes no entries: %s.  See: systemctl "
                        "status systemd-journald",
                        strerror (errno));
  }
  return true;
}
