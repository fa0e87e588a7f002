/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alerts.c: decides when a mail is due.  An alert has these phases:
 *
 *   NEW ---- a mail ----> REPORTED ---- absent for the hold time ----> GONE
 *   NEW ------------------------------- absent for delay= -----------> GONE
 *   GONE ---- found again ----> NEW;    absent for two days ----> deleted
 *
 * The hold time is delay= at first, and grows each time the problem is reported
 * again.  So a problem that comes and goes causes few mails.
 */
#include "alerts.h"

#include "duetctl/output/output.h"

enum {
  HOLD_FACTOR = 4,
  HOLD_MAX_MS = 24 * 3600 * 1000,
  FORGET_MS = 2 * HOLD_MAX_MS,
};

#define has_kind(alert, name) (strcmp ((alert)->kind, name) == 0)

static struct alert *
find_alert (const struct alerts *alerts, const char *kind, const char *subject)
{
  alerts_foreach (alert, alerts)
    if (has_kind (alert, kind) && strcmp (alert->subject, subject) == 0)
      return alert;
  return NULL;
}

/* A new alert is GONE.  The result is valid until the next call. */
static struct alert *
get_alert (struct alerts *alerts, const char *kind, const char *subject)
{
  if (find_alert (alerts, kind, subject) == NULL)
    vector_add (&alerts->list,
                (struct alert){ .key = format_text ("%s: %s", kind, subject),
                                .kind = format_text ("%s", kind),
                                .subject = format_text ("%s", subject),
                                .phase = ALERT_GONE });
  return find_alert (alerts, kind, subject);
}

struct findings
alerts_list_found (const struct alerts *alerts)
{
  struct findings found = { NULL };

  alerts_foreach (alert, alerts)
    if (alert->is_found)
      findings_add (&found,
                    &(struct finding){ .kind = alert->kind,
                                       .subject = alert->subject,
                                       .text = alert->text },
                    "");
  return found;
}

/* ------------------------------------------------------------ a new verdict */

/* Can WORLD tell whether the problem of ALERT has ended?  A volume that has a
 * new problem may hide an older one.
 */
static bool
can_check (const struct world *world, const struct alert *alert)
{
  if (!world->knows_volumes)
    return false;
  if (has_kind (alert, PROBLEM_CONF) || has_kind (alert, PROBLEM_STOPPED) ||
      has_kind (alert, PROBLEM_UNFINISHED))
    return true;
  for (size_t i = 0; i < world->volume_count; i++) {
    const struct world_volume *volume = &world->volumes[i];

    if (strcmp (volume->name, alert->subject) != 0)
      continue;
    if (volume->findings.first == NULL || volume->is_elsewhere ||
        volume->is_disabled)
      return true;
    return has_kind (alert, PROBLEM_DIVERGED) || has_kind (alert, PROBLEM_PATH)
      ? volume->is_connected
      : volume->is_checked;
  }
  return findings_find (&world->of_this_host, PROBLEM_CONF, alert->subject) ==
    NULL;
}

/* Each host of a pair mails what only its own monitor finds. */
static bool
is_for_mail (const struct world *world, const struct problem *cause)
{
  return cause->source != SOURCE_EXPECTED &&
    (world->is_cluster || cause->source != SOURCE_MONITOR ||
     cause->affect_count > 0);
}

static void
on_found (struct alerts *alerts, const struct problem *problem, int64_t now_ms)
{
  struct alert *alert = get_alert (alerts, problem->finding->kind,
                                   problem->finding->subject);

  if (alert->phase == ALERT_GONE) {
    alert->phase = ALERT_NEW;
    alert->since_ms = now_ms;
  }
  alert->is_found = true;
  strings_clear (&alert->affects);
  for (size_t i = 0; i < problem->affect_count; i++)
    lists_add_text (&alert->affects, "%s", problem->affects[i]);
  lists_set_text (&alert->text, problem->finding->text);
}

/* A mail has the causes.  A problem that a mail has listed also stays if it has
 * got a cause or an excuse, or the next mail would call it resolved.
 */
static void
note_verdict (struct alerts *alerts, const struct verdict *verdict,
              const struct world *world, int64_t now_ms)
{
  for (size_t i = 0; i < verdict->cause_count; i++)
    if (is_for_mail (world, verdict->causes[i]))
      on_found (alerts, verdict->causes[i], now_ms);
  verdict_foreach (problem, verdict) {
    const struct alert *alert = find_alert (alerts, problem->finding->kind,
                                            problem->finding->subject);

    if (alert != NULL && alert->is_listed &&
        problem->source != SOURCE_EXPECTED && problem->source != SOURCE_CAUSE)
      on_found (alerts, problem, now_ms);
  }
}

static int64_t
hold_ms (const struct alert *alert, int64_t delay_ms)
{
  int64_t ms = delay_ms;

  if (alert->phase != ALERT_REPORTED)
    return delay_ms;
  for (int64_t i = 1; i < alert->mails && ms < HOLD_MAX_MS; i++)
    ms *= HOLD_FACTOR;
  return ms < HOLD_MAX_MS ? ms : HOLD_MAX_MS;
}

void
alerts_update (struct alerts *alerts, const struct verdict *verdict,
               const struct world *world, int64_t now_ms, int64_t delay_ms)
{
  alerts_foreach (alert, alerts)
    alert->is_found &= alert->is_listed && !can_check (world, alert);
  note_verdict (alerts, verdict, world, now_ms);
  for (size_t i = alerts->list.count; i-- > 0;) {
    struct alert *alert = &alerts->list.at[i];

    if (alert->is_found)
      alert->seen_ms = now_ms;
    else if (now_ms - alert->seen_ms >= FORGET_MS) {
      alert_clear (alert);
      vector_remove (&alerts->list, i);
    }
    else if (now_ms - alert->seen_ms >= hold_ms (alert, delay_ms))
      alert->phase = ALERT_GONE;
  }
}

/* -------------------------------------------------------------------- mails */

bool
alert_is_open (const struct alert *alert)
{
  return alert->is_found || (alert->is_listed && alert->phase != ALERT_GONE);
}

bool
alert_is_resolved (const struct alert *alert)
{
  return alert->is_listed && alert->phase == ALERT_GONE;
}

static bool
is_due (const struct alert *alert, int64_t now_ms, int64_t delay_ms)
{
  /* These problems cannot end by themselves. */
  bool is_urgent = has_kind (alert, PROBLEM_DIVERGED) ||
    has_kind (alert, PROBLEM_DIFFERENT);

  return alert->phase == ALERT_NEW && alert->is_found &&
    (is_urgent || now_ms - alert->since_ms >= delay_ms);
}

/* After an outage, the volumes get in sync one by one.  Only the last of them
 * causes a mail.
 */
static bool
is_last_of_kind (const struct alerts *alerts, const struct alert *resolved)
{
  alerts_foreach (alert, alerts)
    if (alert_is_open (alert) && has_kind (alert, resolved->kind))
      return false;
  return true;
}

bool
alerts_need_mail (const struct alerts *alerts, int64_t now_ms, int64_t delay_ms)
{
  alerts_foreach (alert, alerts)
    if (is_due (alert, now_ms, delay_ms) ||
        (alert_is_resolved (alert) && is_last_of_kind (alerts, alert)))
      return true;
  return false;
}

bool
alerts_owe_mail (const struct alerts *alerts)
{
  alerts_foreach (alert, alerts)
    if (alert_is_resolved (alert) && alert->was_mailed_here)
      return true;
  return false;
}

void
alerts_record_mail (struct alerts *alerts, enum mail_result result)
{
  bool sent = result != MAIL_FAILED;

  alerts_foreach (alert, alerts) {
    bool is_open = alert_is_open (alert);

    if (sent && is_open && alert->phase != ALERT_REPORTED) {
      alert->phase = ALERT_REPORTED;
      alert->mails++;
    }
    if (sent)
      alert->was_mailed_here = is_open &&
        (alert->was_mailed_here || result == MAIL_SENT);
    /* A problem that ends before sendmail works is reported as resolved. */
    if (sent || is_open)
      alert->is_listed = is_open;
  }
}
