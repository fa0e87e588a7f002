/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal.h: stores the events of "duetctl history" in systemd's journal.  An
 * event is an entry with JOURNAL_MESSAGE_ID, and with these fields:
 *
 *   DUET_KIND     one of the words below
 *   DUET_TIME_US  when it happened, since 1970
 *   DUET_VOLUME   if missing, the instance of the unit that has sent it
 *   DUET_SUBJECT  only for a problem: its kind and its subject
 *   DUET_HOST     only in a copy: the host on which it happened
 */
#ifndef DUET_JOURNAL_H
#define DUET_JOURNAL_H

#include <stdint.h>

#define JOURNAL_MESSAGE_ID "6b1f0c5e9d3a4c27a8e4d0b7f2596c31"

#define KIND_FAILURE    "failure"
#define KIND_STOP       "stop"
#define KIND_TAKEOVER   "takeover"
#define KIND_SWITCHOVER "switchover"
#define KIND_PAUSE      "pause"
#define KIND_REFUSAL    "refusal"
#define KIND_RESYNC     "resync"
#define KIND_REBUILD    "rebuild"
#define KIND_MOVE       "move"
#define KIND_PROBLEM    "problem"
#define KIND_RESOLVED   "resolved"
#define KIND_COMMAND    "command"
#define KIND_HOST       "host"

/* Only the kind and the text are required. */
struct journal_event {
  const char *kind, *text;
  const char *volume, *subject, *host;
  uint64_t time_us;
};

/* Stores an event of a node or proxy, if systemd runs it.  Never blocks. */
void journal_note (const char *kind, const char *text);
/* Stores EVENT, and waits for a second at most.  Returns false after an error.
 */
bool journal_store (const struct journal_event *event);
/* Should an administrator learn of this KIND without asking? */
bool journal_is_important (const char *kind);

#endif /* DUET_JOURNAL_H */
