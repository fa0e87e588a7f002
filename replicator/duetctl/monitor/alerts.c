/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alerts.c: decides when a mail is due.  An alert has these keys in addition to
 * those of its problem:
 *
 *   phase     see below
 *   since_ms  when the phase NEW began
 *   seen_ms   the last run that found the problem
 *   found     this run has found the problem
 *   listed    a mail, sent or not, has listed the problem as open, and no
 *             sent mail has listed it as resolved since
 *   mails     how often the phase REPORTED has begun
 *
 *   NEW ---- a mail ----> REPORTED ---- absent for the hold time ----> GONE
 *   NEW ------------------------------- absent for delay= -----------> GONE
 *   GONE ---- found again ----> NEW;    absent for two days ----> deleted
 *
 * The hold time is delay= at first, and grows each time the problem is reported
 * again.  So a problem that comes and goes causes few mails.
 */
#include "monitor.h"

enum phase { PHASE_NEW, PHASE_REPORTED, PHASE_GONE };

enum {
  HOLD_FACTOR = 4,
  HOLD_MAX_MS = 24 * 3600 * 1000,
  FORGET_MS = 2 * HOLD_MAX_MS,
};

static int64_t
get (const json_t *alert, const char *key)
{
  return json_integer_value (json_object_get (alert, key));
}

static void
set (json_t *alert, const char *key, int64_t value)
{
  json_object_set_new (alert, key, json_integer (value));
}

static bool
is_reported (const json_t *alert)
{
  return get (alert, "phase") == PHASE_REPORTED;
}

static int64_t
hold_ms (const json_t *alert, int64_t delay_ms)
{
  int64_t ms = delay_ms;

  for (int64_t i = 1; i < get (alert, "mails") && ms < HOLD_MAX_MS; i++)
    ms *= HOLD_FACTOR;
  return ms < HOLD_MAX_MS ? ms : HOLD_MAX_MS;
}

#define name_of(problem)                               \
  files_text ("%s: %s", listed_problem (problem).kind, \
              listed_problem (problem).subject)

bool
alerts_have_listed (const json_t *alerts, const json_t *problem)
{
  return is_true (json_object_get (alerts, name_of (problem)), "listed");
}

static void
on_found (json_t *alerts, json_t *problem, int64_t now_ms)
{
  const char *key = name_of (problem);
  json_t *alert = json_object_get (alerts, key);

  if (!json_is_object (alert)) {
    alert = json_pack ("{s:i}", "phase", PHASE_GONE);
    if (json_object_set_new (alerts, key, alert) == -1)
      return;
  }
  if (get (alert, "phase") == PHASE_GONE) {
    set (alert, "phase", PHASE_NEW);
    set (alert, "since_ms", now_ms);
  }
  set (alert, "seen_ms", now_ms);
  json_object_set_new (alert, "found", json_true ());
  json_object_del (alert, "affects");
  json_object_update (alert, problem);
}

void
alerts_update (json_t *alerts, json_t *problems, int64_t now_ms,
               int64_t delay_ms)
{
  const char *key;
  json_t *alert;
  void *next;

  object_foreach (name, old, alerts)
    json_object_set_new (old, "found", json_false ());
  list_foreach (problem, problems)
    on_found (alerts, problem, now_ms);
  json_object_foreach_safe (alerts, next, key, alert) {
    int64_t absent_ms = now_ms - get (alert, "seen_ms");

    if (is_true (alert, "found"))
      continue;
    if (absent_ms >=
        (is_reported (alert) ? hold_ms (alert, delay_ms) : delay_ms))
      set (alert, "phase", PHASE_GONE);
    if (absent_ms >= FORGET_MS)
      json_object_del (alerts, key);
  }
}

json_t *
alerts_problems (json_t *alerts)
{
  json_t *problems = json_array ();
  const char *colon;

  /* The alerts of older releases have their subject only in the name. */
  object_foreach (key, alert, alerts)
    if (is_true (alert, "found") && (colon = strstr (key, ": ")) != NULL)
      problems_add (problems, text_at (alert, "kind"), colon + 2, "%s",
                    text_at (alert, "text"));
  return problems;
}

bool
alert_is_open (const json_t *alert)
{
  return is_true (alert, "found") ||
    (is_true (alert, "listed") && get (alert, "phase") != PHASE_GONE);
}

bool
alert_is_resolved (const json_t *alert)
{
  return is_true (alert, "listed") && get (alert, "phase") == PHASE_GONE;
}

/* These problems cannot end by themselves. */
static bool
is_urgent (const json_t *alert)
{
  return text_is (alert, "kind", PROBLEM_DIVERGED) ||
    text_is (alert, "kind", PROBLEM_DIFFERENT);
}

static bool
is_due (const json_t *alert, int64_t now_ms, int64_t delay_ms)
{
  return get (alert, "phase") == PHASE_NEW && is_true (alert, "found") &&
    (is_urgent (alert) || now_ms - get (alert, "since_ms") >= delay_ms);
}

/* After an outage, the volumes get in sync one by one.  Only the last of them
 * causes a mail.
 */
static bool
is_last_of_kind (json_t *alerts, const json_t *resolved)
{
  const char *kind = format_get_text (resolved, "kind");

  object_foreach (key, alert, alerts)
    if (alert_is_open (alert) &&
        strcmp (format_get_text (alert, "kind"), kind) == 0)
      return false;
  return true;
}

bool
alerts_need_mail (json_t *alerts, int64_t now_ms, int64_t delay_ms)
{
  object_foreach (key, alert, alerts)
    if (is_due (alert, now_ms, delay_ms) ||
        (alert_is_resolved (alert) && is_last_of_kind (alerts, alert)))
      return true;
  return false;
}

void
alerts_record_mail (json_t *alerts, bool sent)
{
  object_foreach (key, alert, alerts) {
    bool listed = alert_is_open (alert);

    if (sent && listed && !is_reported (alert)) {
      set (alert, "phase", PHASE_REPORTED);
      set (alert, "mails", get (alert, "mails") + 1);
    }
    /* A problem that ends before sendmail works is reported as resolved. */
    if (sent || listed)
      json_object_set_new (alert, "listed", json_boolean (listed));
  }
}

void
alerts_reset_times (json_t *alerts, int64_t now_ms)
{
  object_foreach (key, alert, alerts) {
    set (alert, "since_ms", now_ms);
    set (alert, "seen_ms", now_ms);
  }
}
