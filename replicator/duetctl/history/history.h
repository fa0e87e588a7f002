/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * history.h: what has happened on all hosts, for "duetctl history".
 *
 *   read.c      reads the events in this host's journal (base/journal.h)
 *   share.c     copies them to the other hosts, and to Proxmox VE's log
 *   merge.c     puts the events of several hosts in order
 *   story.c     joins the equal events of many volumes
 *   note.c      stores the events that duetctl sees
 *   tables.c    the formats of events, for files and for other hosts
 */
#ifndef DUET_DUETCTL_HISTORY_H
#define DUET_DUETCTL_HISTORY_H

#include "base/journal.h"
#include "duetctl/host/files.h"

/* No command reads more events of one host. */
enum { HISTORY_EVENTS_MAX = 20000 };

/* Selects the last COUNT events in the journal, after a time or a cursor. */
struct history_query {
  uint64_t since_s;
  const char *after;
  unsigned count;
};

/* It owns the texts.  Only the volume and the subject can be NULL. */
VECTOR (history_events, struct journal_event);

/* The argument of the requests for events, their answer, and --json. */
struct history_message {
  struct history_events events;
  bool has_events;
  uint64_t since_s; /* the events from this time on are asked for */
  struct strings missing_hosts;
  bool has_missing_hosts;
};

SCHEMA_DECLARE (history_events);
SCHEMA_DECLARE (history_message);

/* Appends a copy of EVENT. */
void history_add (struct history_events *events, struct journal_event event);
/* Returns the name of this host in events. */
const char *history_this_host (void);
/* Adds to EVENTS, which is empty, also the copies from other hosts.  If NEWEST
 * is not NULL, it gets the cursor of the last entry, unless there is none.  The
 * caller frees that.  Returns false after printing an error.
 */
bool history_read (const struct history_query *query,
                   struct history_events *events, char **newest);

/* Returns a new list of EVENTS in the order of their times.  An event that
 * several hosts have reported is listed once.
 */
struct history_events history_merge (struct history_events events);
/* Returns a new list of the merged EVENTS for people.  What has happened to
 * several volumes of a host at about the same time is one event there.
 */
struct history_events history_tell (struct history_events events);

/* Stores an event of this host.  VOLUME may be NULL. */
void history_note (const char *kind, const char *volume, const char *format,
                   ...) __attribute__ ((format (printf, 3, 4)));
/* Stores which problems have begun and ended between two runs of the monitor.
 */
void history_note_problems (const struct findings *before,
                            const struct findings *now);
/* Stores the EVENTS that another host has sent.  Returns false after printing
 * an error.
 */
bool history_store_copies (struct history_events events);
/* Passes the new events of this host on, and keeps its progress in the file
 * PATH.  Also saves the newest events for the cluster's page.
 */
void history_share (const char *path);

#endif /* DUET_DUETCTL_HISTORY_H */
