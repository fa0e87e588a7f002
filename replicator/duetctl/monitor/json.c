/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json.c: the files of the monitor.  Its state is an object with the keys
 * "mail_ms", "judged_ms" and "alerts".  The key of an alert is "KIND: SUBJECT".
 */
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "duetctl/host/world-store.h"
#include "monitor.h"

#define STATE_FILE "/state.json"

static int64_t
time_at (const json_t *object, const char *key)
{
  return json_integer_value (json_object_get (object, key));
}

static void
parse_alert (struct alerts *alerts, const char *key, const json_t *stored)
{
  const char *colon = strstr (key, ": ");

  if (colon == NULL)
    return;
  struct alert *alert = alerts_get (
    alerts, files_text ("%.*s", (int) (colon - key), key), colon + 2);
  g_autoptr (GStrvBuilder) affects = g_strv_builder_new ();

  list_foreach (name, json_object_get (stored, "affects"))
    if (json_is_string (name))
      g_strv_builder_add (affects, json_string_value (name));
  alert->text = g_strdup (text_at (stored, "text"));
  alert->affects = g_strv_builder_end (affects);
  alert->phase = (enum alert_phase) number_at (stored, "phase");
  alert->since_ms = time_at (stored, "since_ms");
  alert->seen_ms = time_at (stored, "seen_ms");
  alert->mails = time_at (stored, "mails");
  alert->is_found = is_true (stored, "found");
  alert->is_listed = is_true (stored, "listed");
}

/* Returns false if the file is missing or damaged. */
static bool
read_state (struct alerts *alerts, const char *path)
{
  json_auto_t *state = json_load_file (path, 0, NULL);
  json_t *stored = json_object_get (state, "alerts");

  object_foreach (key, one, stored)
    parse_alert (alerts, key, one);
  alerts->mail_ms = time_at (state, "mail_ms");
  alerts->judged_ms = time_at (state, "judged_ms");
  return json_is_object (stored);
}

struct alerts
alerts_load (int64_t now_ms)
{
  struct alerts alerts = alerts_new ();

  if (read_state (&alerts, MONITOR_RUNTIME_FOLDER STATE_FILE))
    return alerts;
  /* The times of an earlier boot are meaningless. */
  read_state (&alerts, MONITOR_FOLDER STATE_FILE);
  alerts.mail_ms = alerts.judged_ms = 0;
  alerts_foreach (alert, &alerts)
    alert->since_ms = alert->seen_ms = now_ms;
  return alerts;
}

static json_t *
describe_alert (const struct alert *alert)
{
  json_t *affects = json_array ();

  for (char **name = alert->affects; *name != NULL; name++)
    json_array_append_new (affects, json_string (*name));
  return json_pack (
    "{s:s, s:s, s:o, s:o, s:i, s:I, s:I, s:I, s:b, s:b}", "kind", alert->kind,
    "subject", alert->subject, "text", text_json (alert->text), "affects",
    affects, "phase", (int) alert->phase, "since_ms",
    (json_int_t) alert->since_ms, "seen_ms", (json_int_t) alert->seen_ms,
    "mails", (json_int_t) alert->mails, "found", alert->is_found, "listed",
    alert->is_listed);
}

bool
alerts_save (const struct alerts *alerts, const char *folder)
{
  const char *path = files_text ("%s" STATE_FILE, folder);
  json_auto_t *state = json_pack (
    "{s:{}, s:o*, s:I}", "alerts", "mail_ms",
    alerts->mail_ms != 0 ? json_integer (alerts->mail_ms) : NULL, "judged_ms",
    (json_int_t) alerts->judged_ms);

  alerts_foreach (alert, alerts)
    json_object_set_new (json_object_get (state, "alerts"),
                         files_text ("%s: %s", alert->kind, alert->subject),
                         describe_alert (alert));
  CLEANUP_FREE char *text = json_dumps (state, JSON_INDENT (1));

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
monitor_save_findings (const struct findings *own, const struct findings *all,
                       bool is_silent)
{
  const struct saved_monitor result = { true, *own, *all, is_silent };

  world_store_typed (WORLD_MONITOR, AS (saved_monitor, &result));
}
