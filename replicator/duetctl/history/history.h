/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * history.h: what has happened on all hosts, for "duetctl history".
 *
 *   read.c      reads the events in this host's journal (base/journal.h)
 *   share.c     copies them to the other hosts, and to Proxmox VE's log
 *   merge.c     puts the events of several hosts in order
 *   story.c     joins the equal events of many volumes
 *   note.c      stores the events that duetctl sees
 *   json.c      parses and renders events, for files and for other hosts
 *
 * A list of events is an array of struct journal_event.  Its texts are interned
 * with GLib, so an event can be copied, and equal texts have equal pointers.
 * Only the volume and the subject can be NULL.
 */
#ifndef DUET_DUETCTL_HISTORY_H
#define DUET_DUETCTL_HISTORY_H

#include <glib.h>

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

#define history_foreach(event, events)                                         \
  for (struct journal_event *event = (void *) (events)->data; event != NULL && \
       event < &g_array_index (events, struct journal_event, (events)->len);   \
       event++)

#define history_new() g_array_new (false, false, sizeof (struct journal_event))

/* Appends EVENT, and interns its texts. */
void history_add (GArray *events, struct journal_event event);
/* Returns the name of this host in events. */
const char *history_this_host (void);
/* Returns a new list, which includes the copies from other hosts, or NULL after
 * printing an error.  If NEWEST is not NULL, it gets the interned cursor of the
 * last entry, unless there is none.
 */
GArray *history_read (const struct history_query *query, const char **newest);

/* Returns a new list of EVENTS in the order of their times.  An event that
 * several hosts have reported is listed once.
 */
GArray *history_merge (const GArray *events);
/* Returns a new list of the merged EVENTS for people.  What has happened to
 * several volumes of a host at about the same time is one event there.
 */
GArray *history_tell (const GArray *events);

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
bool history_store_copies (const GArray *events);
/* Passes the new events of this host on, and keeps its progress in the file
 * PATH.  Also saves the newest events for the cluster's page.
 */
void history_share (const char *path);

/* ------------------------------------------------------------------- json.c */

/* The input of "history --second". */
struct history_request {
  GArray *events; /* new, and to be stored; NULL: events are asked for */
  uint64_t since_s;
};

struct history_request history_parse_request (FILE *input);
/* Returns the request to store EVENTS, which is also the answer to a request
 * for them.  The caller frees it.
 */
char *history_format_events (const GArray *events);
/* Ends CALL, and adds its answer to EVENTS.  Returns false if there is none. */
bool history_receive (struct run_capture call, GArray *events);
/* Prints what "history --json" shows. */
void history_show_json (const GArray *events, const GPtrArray *missing_hosts);
/* Saves EVENTS for the cluster's page, if they have changed. */
void history_publish (const GArray *events);
/* The file PATH has the cursor of each receiver.  The table has interned texts.
 */
GHashTable *history_load_cursors (const char *path);
void history_save_cursors (const char *path, GHashTable *cursors);

#endif /* DUET_DUETCTL_HISTORY_H */
