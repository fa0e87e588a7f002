/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * monitor.h: duetctl monitor, which reports the problems of this host by mail.
 * duet-monitor.timer runs the command once a minute.
 *
 *   settings.c  reads /etc/duet/monitor.rc
 *   problems.c  finds the current problems
 *   open-logins.c  finds the hosts that can log in where they should not
 *   expected.c  leaves out those that a maintenance explains
 *   causes.c    adds the verdict (all-hosts.h), and names each cause once
 *   pair-view.c  gives the page of a pair the facts about both hosts
 *   alerts.c    decides when a mail is due
 *   mail.c      writes a mail, and passes it to sendmail
 */
#ifndef DUET_DUETCTL_MONITOR_H
#define DUET_DUETCTL_MONITOR_H

#include "health/problems.h"
#include "duetctl/host/files.h"

/* This folder is outside the pools, which may be full or unmounted. */
#define MONITOR_FOLDER         "/var/lib/duet-monitor"
#define MONITOR_RUNTIME_FOLDER "/run/duet-monitor"

enum { SETTING_TEXT = 512 };

struct settings {
  bool mails;
  char mail_to[SETTING_TEXT];
  char mail_from[SETTING_TEXT]; /* "": sendmail chooses the sender */
  char sendmail[SETTING_TEXT];
  int64_t delay_ms;
  unsigned full_percent;
  char error[CONF_ERROR]; /* the first error in the file; "": none */
};

/* A setting that is missing or wrong gets its default. */
void settings_read (struct settings *settings);

/* Returns a list of all problems of this host.  Each has a subject.  Sets LIST
 * to the result of volumes_json for VOLUMES, with updated "problems".  For the
 * mail, PREVIOUS is the result of the previous run.  Otherwise it is NULL.
 */
json_t *problems_of_host (const struct settings *settings,
                          const struct volumes *volumes, json_t **list,
                          const json_t *previous);
/* Adds the logins of a mirror's source, and those of retired hosts. */
void open_logins_add (json_t *problems);
/* Is the node of VOLUME stopped, and its unit disabled? */
bool problems_is_disabled (const struct volume *volume);
/* Returns the Unix time at which the node with STATUS has compared the copies.
 * If it never has, returns the time at which VOLUME.conf was written.
 */
uint64_t problems_compared_s (const struct volume *volume,
                              const json_t *status);
/* Records whether the monthly verify has FAILED to compare VOLUME. */
void problems_record_verify (const struct volume *volume, bool failed);

/* An alert is a problem together with its history.  Its name in ALERTS is
 * "KIND: SUBJECT".  All times are those of clock_ms.
 */
void alerts_update (json_t *alerts, json_t *problems, int64_t now_ms,
                    int64_t delay_ms);
bool alerts_need_mail (json_t *alerts, int64_t now_ms, int64_t delay_ms);
/* Returns a new list with the problems of the last update. */
json_t *alerts_problems (json_t *alerts);
/* Has a mail listed PROBLEM as open? */
bool alerts_have_listed (const json_t *alerts, const json_t *problem);
/* Does the next mail list ALERT as a problem, or as resolved? */
bool alert_is_open (const json_t *alert);
bool alert_is_resolved (const json_t *alert);
/* Call this after each attempt to send a mail. */
void alerts_record_mail (json_t *alerts, bool sent);
/* Call this for alerts of an earlier boot, whose times are meaningless. */
void alerts_reset_times (json_t *alerts, int64_t now_ms);

/* Removes the PROBLEMS that the maintenance of a host explains, unless a mail
 * has listed them already.  LIST is the result of problems_of_host, or NULL.
 */
void expected_remove (json_t *problems, const json_t *list, json_t *alerts);

/* Returns a new list for the mail: the causes among PROBLEMS, and among those
 * that the verdict adds.  OWN and LIST are as in all-hosts.h; LIST may be NULL.
 */
json_t *causes_find (json_t *own, json_t *list, json_t *problems,
                     json_t *alerts);

/* Send a mail, and log the result.  Return true if sendmail has accepted it. */
bool mail_send_alerts (const struct settings *settings, json_t *alerts);
bool mail_send_test (const struct settings *settings);

#endif /* DUET_DUETCTL_MONITOR_H */
