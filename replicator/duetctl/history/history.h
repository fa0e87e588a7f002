/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * history.h: what has happened on all hosts, for "duetctl history".
 *
 *   read.c      reads the events in this host's journal (base/journal.h)
 *   share.c     copies them to the other hosts, and to Proxmox VE's log
 *   merge.c     puts the events of several hosts in order
 *   story.c     joins the equal events of many volumes
 *   note.c      stores the events that duetctl sees
 *
 * An event is an object with "time_us", "host", "kind" and "text".  If they
 * apply, it also has "volume" and "subject".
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

struct history_page {
  json_t *events; /* NULL: the journal cannot be read */
  json_t *cursor; /* of the last entry; NULL: there is none */
};

#define CLEANUP_PAGE __attribute__ ((cleanup (history_free_page)))

/* The texts belong to EVENT.  Only "volume" and "subject" can be NULL. */
struct journal_event history_parse_event (const json_t *event);
/* Returns the name of this host in events. */
const char *history_this_host (void);
/* The events include the copies from other hosts.  Prints an error if they are
 * NULL.
 */
struct history_page history_read (const struct history_query *query);
void history_free_page (struct history_page *page);

/* Returns a new list of EVENTS in the order of their times.  An event that
 * several hosts have reported is listed once.
 */
json_t *history_merge (const json_t *events);
/* Returns a new list of the merged EVENTS for people.  What has happened to
 * several volumes of a host at about the same time is one event there.
 */
json_t *history_tell (const json_t *events);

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
bool history_store_copies (const json_t *events);
/* Passes the new events of this host on, and keeps its progress in the file
 * PATH.  Also saves the newest events for the cluster's page.
 */
void history_share (const char *path);

#endif /* DUET_DUETCTL_HISTORY_H */
