/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * monitor.h: duetctl monitor, which reports the problems of this host by mail.
 * duet-monitor.timer runs the command once a minute.
 *
 *   settings.c     reads /etc/duet/monitor.rc
 *   host-check.c   checks this host
 *   open-logins.c  finds the hosts that can log in where they should not
 *   all-hosts.c    adds the other hosts, and gets the verdict
 *   pair-view.c    has the facts about both hosts of a pair
 *   alerts.c       decides when a mail is due
 *   state.c        stores the alerts, and what the pages and reports need
 *   mail.c         writes a mail, and passes it to sendmail
 */
#ifndef DUET_DUETCTL_MONITOR_H
#define DUET_DUETCTL_MONITOR_H

#include "alerts.h"
#include "duetctl/host/files.h"
#include "health/world-parse.h"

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

/* Sets the findings and the volumes of SOURCES.  Each finding has a subject.
 * For the mail, PREVIOUS has those of the previous run.  Otherwise it is NULL.
 */
void host_check (struct world_sources *sources, const struct settings *settings,
                 const struct volumes *volumes,
                 const struct findings *previous);
/* Is the node of VOLUME stopped, and its unit disabled? */
bool host_check_is_disabled (const struct volume *volume);
/* Returns the Unix time of the last COMPARISON of the copies of VOLUME.  If
 * there was none, returns the time at which VOLUME.conf was written.
 */
uint64_t host_check_compared_s (const struct volume *volume, uint64_t time_s);
/* Records whether the monthly verify has FAILED to compare VOLUME. */
void host_check_record_verify (const struct volume *volume, bool failed);
/* When the monthly verify has last read the only copy of VOLUME; 0: never. */
uint64_t host_check_one_copy_s (const struct volume *volume);
void host_check_record_one_copy (const struct volume *volume);
/* Adds the logins of a mirror's source, and those of retired hosts. */
void open_logins_add (struct findings *findings);

/* --------------------------------------------------------- schedule-check.c */

/* Adds what is wrong with the schedules of VOLUMES to the SOURCES. */
void schedule_check (struct world_sources *sources,
                     const struct volumes *volumes);

/* Notes in the world's file which hosts of WORLD are down. */
void monitor_save_absences (const struct world *world);
/* Saves what struct saved_monitor describes. */
void monitor_save_findings (const struct findings *own, size_t causes,
                            bool is_silent);

/* Send a mail, and log the result.  Return true if sendmail has accepted it. */
bool mail_send_alerts (const struct settings *settings,
                       const struct alerts *alerts);
bool mail_send_test (const struct settings *settings);

#endif /* DUET_DUETCTL_MONITOR_H */
