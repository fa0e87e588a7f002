/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * state.c: the files of the monitor.
 */
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "duetctl/host/world-store.h"
#include "monitor.h"

#define STATE_FILE "/state.json"

#define ALWAYS .always = true

#define SELF alert
SCHEMA_STRUCT (alert, OBJECT, FIELD_KEY (key), FIELD (kind, "kind", ALWAYS),
               FIELD (subject, "subject", ALWAYS), FIELD (text, "text", ALWAYS),
               FIELD_OF (strings, affects, "affects", ALWAYS),
               FIELD_AS (SCHEMA_NUMBER, phase, "phase", ALWAYS),
               FIELD (since_ms, "since_ms", ALWAYS),
               FIELD (seen_ms, "seen_ms", ALWAYS),
               FIELD (mails, "mails", ALWAYS),
               FIELD (is_found, "found", ALWAYS),
               FIELD (is_listed, "listed", ALWAYS),
               FIELD (was_mailed_here, "mailed_here"));
#undef SELF
static SCHEMA_VECTOR (alert_list, MAP, alert);
#define SELF alerts
SCHEMA_STRUCT (alerts, OBJECT,
               FIELD_OF (alert_list, list, "alerts", KNOWN_IF (was_stored),
                         ALWAYS),
               FIELD (mail_ms, "mail_ms"),
               FIELD (judged_ms, "judged_ms", ALWAYS));
#undef SELF

/* Returns false if the file is missing or damaged.  Only its key identifies an
 * alert.
 */
static bool
read_state (struct alerts *alerts, const char *path)
{
  schema_read_file (AS (alerts, alerts), path);
  for (size_t i = alerts->list.count; i-- > 0;) {
    struct alert *alert = &alerts->list.at[i];
    const char *colon = strstr (alert->key, ": ");

    if (colon == NULL) {
      alert_clear (alert);
      vector_remove (&alerts->list, i);
      continue;
    }
    lists_set_text (
      &alert->kind,
      files_text ("%.*s", (int) (colon - alert->key), alert->key));
    lists_set_text (&alert->subject, colon + 2);
  }
  return alerts->was_stored;
}

struct alerts
alerts_load (int64_t now_ms)
{
  struct alerts alerts = {};

  if (read_state (&alerts, MONITOR_RUNTIME_FOLDER STATE_FILE))
    return alerts;
  /* The times of an earlier boot are meaningless. */
  read_state (&alerts, MONITOR_FOLDER STATE_FILE);
  alerts.mail_ms = alerts.judged_ms = 0;
  alerts_foreach (alert, &alerts)
    alert->since_ms = alert->seen_ms = now_ms;
  return alerts;
}

bool
alerts_save (const struct alerts *alerts, const char *folder)
{
  const char *path = files_text ("%s" STATE_FILE, folder);
  CLEANUP_FREE char *text = schema_dump_lines (AS (alerts, alerts), 1);

  mkdir (folder, 0700);
  if (text != NULL && fileio_replace (path, text, 0600, FILEIO_OWN_GROUP) == 0)
    return true;
  return fail_with (false, "%s: %s.  A mail may be sent twice.", path,
                    strerror (errno));
}

/* --------------------------------------------------------- the world's file */

static void
add_absences (void *absences, const void *argument)
{
  const struct world *world = argument;

  for (size_t i = 0; i < world->host_count; i++)
    if (world->hosts[i].is_up == FACT_NO)
      *lists_count (absences, world->hosts[i].name, 0) = clock_ms ();
}

/* In a pair, all facts are new, so none outlasts an absence. */
void
monitor_save_absences (const struct world *world)
{
  AUTO (counts, absences) = {};

  add_absences (&absences, world);
  if (!world->is_cluster || absences.count == 0)
    return;
  complain_silence (true);
  world_store_edit (WORLD_ABSENCES, AS (counts, &absences), add_absences,
                    world);
  complain_silence (false);
}

void
monitor_save_findings (const struct findings *own, size_t causes,
                       bool is_silent)
{
  const struct saved_monitor result = { true, *own, causes, is_silent };

  world_store (WORLD_MONITOR, AS (saved_monitor, &result));
}
