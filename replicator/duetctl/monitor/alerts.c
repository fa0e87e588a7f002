/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alerts.c: decides when a mail is due.  An alert is stored as its problem,
 * with further keys.  It has these phases:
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

struct alert {
  enum phase phase;
  int64_t since_ms; /* when the phase NEW began */
  int64_t seen_ms;  /* the last run that found the problem */
  int64_t mails;    /* how often the phase REPORTED has begun */
  bool is_found;    /* this run has found the problem */
  /* A mail, sent or not, has listed the problem as open, and no sent mail has
   * listed it as resolved since.
   */
  bool is_listed;
};

static struct alert
parse_alert (const json_t *stored)
{
  return (struct alert){
    .phase = (enum phase) number_at (stored, "phase"),
    .since_ms = json_integer_value (json_object_get (stored, "since_ms")),
    .seen_ms = json_integer_value (json_object_get (stored, "seen_ms")),
    .mails = json_integer_value (json_object_get (stored, "mails")),
    .is_found = is_true (stored, "found"),
    .is_listed = is_true (stored, "listed"),
  };
}

static void
store (json_t *stored, const struct alert *alert)
{
  json_object_update_new (
    stored,
    json_pack ("{s:i, s:I, s:I, s:I, s:b, s:b}", "phase", (int) alert->phase,
               "since_ms", (json_int_t) alert->since_ms, "seen_ms",
               (json_int_t) alert->seen_ms, "mails", (json_int_t) alert->mails,
               "found", alert->is_found, "listed", alert->is_listed));
}

static int64_t
hold_ms (const struct alert *alert, int64_t delay_ms)
{
  int64_t ms = delay_ms;

  if (alert->phase != PHASE_REPORTED)
    return delay_ms;
  for (int64_t i = 1; i < alert->mails && ms < HOLD_MAX_MS; i++)
    ms *= HOLD_FACTOR;
  return ms < HOLD_MAX_MS ? ms : HOLD_MAX_MS;
}

#define name_of(problem)                               \
  files_text ("%s: %s", listed_problem (problem).kind, \
              listed_problem (problem).subject)

bool
alerts_have_listed (const json_t *alerts, const json_t *problem)
{
  return parse_alert (json_object_get (alerts, name_of (problem))).is_listed;
}

static void
on_found (json_t *alerts, json_t *problem, int64_t now_ms)
{
  const char *key = name_of (problem);
  json_t *stored = json_object_get (alerts, key);
  struct alert alert = parse_alert (stored);

  if (!json_is_object (stored)) {
    alert.phase = PHASE_GONE;
    if (json_object_set_new (alerts, key, stored = json_object ()) == -1)
      return;
  }
  if (alert.phase == PHASE_GONE) {
    alert.phase = PHASE_NEW;
    alert.since_ms = now_ms;
  }
  alert.seen_ms = now_ms;
  alert.is_found = true;
  store (stored, &alert);
  json_object_del (stored, "affects");
  json_object_update (stored, problem);
}

void
alerts_update (json_t *alerts, json_t *problems, int64_t now_ms,
               int64_t delay_ms)
{
  const char *key;
  json_t *stored;
  void *next;

  object_foreach (name, old, alerts) {
    struct alert alert = parse_alert (old);

    alert.is_found = false;
    store (old, &alert);
  }
  list_foreach (problem, problems)
    on_found (alerts, problem, now_ms);
  json_object_foreach_safe (alerts, next, key, stored) {
    struct alert alert = parse_alert (stored);
    int64_t absent_ms = now_ms - alert.seen_ms;

    if (alert.is_found)
      continue;
    if (absent_ms >= hold_ms (&alert, delay_ms))
      alert.phase = PHASE_GONE;
    store (stored, &alert);
    if (absent_ms >= FORGET_MS)
      json_object_del (alerts, key);
  }
}

json_t *
alerts_problems (json_t *alerts)
{
  json_t *problems = json_array ();
  const char *colon;

  /* The key of an alert is "KIND: SUBJECT". */
  object_foreach (key, stored, alerts)
    if (parse_alert (stored).is_found && (colon = strstr (key, ": ")) != NULL)
      problems_add (problems, listed_problem (stored).kind, colon + 2, "%s",
                    listed_problem (stored).text);
  return problems;
}

bool
alert_is_open (const json_t *stored)
{
  struct alert alert = parse_alert (stored);

  return alert.is_found || (alert.is_listed && alert.phase != PHASE_GONE);
}

bool
alert_is_resolved (const json_t *stored)
{
  struct alert alert = parse_alert (stored);

  return alert.is_listed && alert.phase == PHASE_GONE;
}

/* These problems cannot end by themselves. */
static bool
is_urgent (const json_t *problem)
{
  return listed_problem_is (problem, PROBLEM_DIVERGED) ||
    listed_problem_is (problem, PROBLEM_DIFFERENT);
}

static bool
is_due (const json_t *stored, int64_t now_ms, int64_t delay_ms)
{
  struct alert alert = parse_alert (stored);

  return alert.phase == PHASE_NEW && alert.is_found &&
    (is_urgent (stored) || now_ms - alert.since_ms >= delay_ms);
}

/* After an outage, the volumes get in sync one by one.  Only the last of them
 * causes a mail.
 */
static bool
is_last_of_kind (json_t *alerts, const json_t *resolved)
{
  object_foreach (key, stored, alerts)
    if (alert_is_open (stored) &&
        listed_problem_is (stored, listed_problem (resolved).kind))
      return false;
  return true;
}

bool
alerts_need_mail (json_t *alerts, int64_t now_ms, int64_t delay_ms)
{
  object_foreach (key, stored, alerts)
    if (is_due (stored, now_ms, delay_ms) ||
        (alert_is_resolved (stored) && is_last_of_kind (alerts, stored)))
      return true;
  return false;
}

void
alerts_record_mail (json_t *alerts, bool sent)
{
  object_foreach (key, stored, alerts) {
    struct alert alert = parse_alert (stored);
    bool is_open = alert_is_open (stored);

    if (sent && is_open && alert.phase != PHASE_REPORTED) {
      alert.phase = PHASE_REPORTED;
      alert.mails++;
    }
    /* A problem that ends before sendmail works is reported as resolved. */
    if (sent || is_open)
      alert.is_listed = is_open;
    store (stored, &alert);
  }
}

void
alerts_reset_times (json_t *alerts, int64_t now_ms)
{
  object_foreach (key, stored, alerts) {
    struct alert alert = parse_alert (stored);

    alert.since_ms = alert.seen_ms = now_ms;
    store (stored, &alert);
  }
}
