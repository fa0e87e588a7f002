/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * alerts.h: an alert is a problem together with its history.  All times are
 * those of clock_ms.
 */
#ifndef DUET_DUETCTL_ALERTS_H
#define DUET_DUETCTL_ALERTS_H

#include "base/lists.h"
#include "health/verdict.h"

/* The values are stored. */
enum alert_phase { ALERT_NEW, ALERT_REPORTED, ALERT_GONE };

/* A mail is omitted if the mails are off, or if another host sends them. */
enum mail_result { MAIL_FAILED, MAIL_SENT, MAIL_OMITTED };

struct alert {
  const char *key; /* "KIND: SUBJECT" */
  const char *kind, *subject, *text;
  struct strings affects;
  enum alert_phase phase;
  int64_t since_ms; /* when the phase NEW began */
  int64_t seen_ms;  /* the last run that found the problem */
  int64_t mails;    /* how often the phase REPORTED has begun */
  bool is_found;    /* this run has found the problem */
  /* A mail, sent or not, has listed the problem as open, and no sent mail has
   * listed it as resolved since.
   */
  bool is_listed;
  bool was_mailed_here; /* this host has sent such a mail */
};

VECTOR (alert_list, struct alert);

/* A time is 0 if there was no such event. */
struct alerts {
  struct alert_list list;
  bool was_stored;
  int64_t mail_ms;   /* the last attempt to send a mail */
  int64_t judged_ms; /* the last verdict about all hosts */
};

SCHEMA_DECLARE (alert);
SCHEMA_DECLARE (alerts);

#define alerts_foreach(one, alerts) vector_foreach (one, (alerts)->list)

/* ----------------------------------------------------------------- alerts.c */

/* Returns the new findings of the alerts that the last update has found. */
struct findings alerts_list_found (const struct alerts *alerts);
/* Without a verdict in this run, VERDICT and WORLD are zeros. */
void alerts_update (struct alerts *alerts, const struct verdict *verdict,
                    const struct world *world, int64_t now_ms,
                    int64_t delay_ms);
bool alerts_need_mail (const struct alerts *alerts, int64_t now_ms,
                       int64_t delay_ms);
/* Does the next mail list ALERT as a problem, or as resolved? */
bool alert_is_open (const struct alert *alert);
bool alert_is_resolved (const struct alert *alert);
/* Has a problem ended that this host has mailed?  The present sender of the
 * cluster may never have known it, as when it was down itself.
 */
bool alerts_owe_mail (const struct alerts *alerts);
/* Call this after each mail that was due. */
void alerts_record_mail (struct alerts *alerts, enum mail_result result);

/* ------------------------------------------------------------------ state.c */

/* Each run saves the alerts below /run, which works even if the disks are full.
 * After each attempt to send a mail, they are also saved on disk, for the next
 * boot.  alerts_save returns false after printing an error.
 */
struct alerts alerts_load (int64_t now_ms);
bool alerts_save (const struct alerts *alerts, const char *folder);

#endif /* DUET_DUETCTL_ALERTS_H */
