/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal.c: sends events to the journal.  libsystemd waits without a limit if
 * journald hangs, as with its disk.  So a thread sends each event.
 */
#include "journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define SD_JOURNAL_SUPPRESS_LOCATION
#include <systemd/sd-journal.h>
#include <unistd.h>

#include "clock.h"
#include "thread.h"

enum {
  VALUE_BYTES = 1000,
  FIELDS = 9,
  NAME_BYTES = 24,
  THREADS_MAX = 32, /* further events are lost while journald hangs */
  WAIT_S = 1,
};

struct entry {
  char texts[FIELDS][NAME_BYTES + VALUE_BYTES];
  struct iovec fields[FIELDS];
  int count;
};

static atomic_int threads;

/* An event is one line in the history and in Proxmox VE's log. */
static void
add_field (struct entry *entry, const char *name, const char *value)
{
  if (value == NULL || value[0] == '\0')
    return;
  char *text = entry->texts[entry->count];

  snprintf (text, sizeof entry->texts[0], "%s=%.*s", name, VALUE_BYTES, value);
  for (char *at = text; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  entry->fields[entry->count++] = (struct iovec){ text, strlen (text) };
}

bool
journal_is_important (const char *kind)
{
  return strcmp (kind, KIND_FAILURE) == 0 || strcmp (kind, KIND_REFUSAL) == 0 ||
    strcmp (kind, KIND_TAKEOVER) == 0 || strcmp (kind, KIND_PROBLEM) == 0;
}

static void
encode (const struct journal_event *event, struct entry *entry)
{
  char number[NAME_BYTES];

  add_field (entry, "MESSAGE_ID", JOURNAL_MESSAGE_ID);
  add_field (entry, "MESSAGE", event->text);
  add_field (entry, "SYSLOG_IDENTIFIER",
             event->host != NULL ? "duet-other-host" : "duet-history");
  snprintf (number, sizeof number, "%d",
            journal_is_important (event->kind) && event->host == NULL
              ? LOG_WARNING
              : LOG_NOTICE);
  add_field (entry, "PRIORITY", number);
  snprintf (number, sizeof number, "%" PRIu64,
            event->time_us != 0 ? event->time_us
                                : clock_read_us (CLOCK_REALTIME));
  add_field (entry, "DUET_TIME_US", number);
  add_field (entry, "DUET_KIND", event->kind);
  add_field (entry, "DUET_VOLUME", event->volume);
  add_field (entry, "DUET_SUBJECT", event->subject);
  add_field (entry, "DUET_HOST", event->host);
}

/* Frees the entry, and returns an errno or 0. */
static void *
send_entry (void *argument)
{
  struct entry *entry = argument;
  intptr_t error = -sd_journal_sendv (entry->fields, entry->count);

  free (entry);
  threads--;
  return (void *) error;
}

/* Returns an errno, or 0 if THREAD sends the event. */
static int
start_sending (const struct journal_event *event, pthread_t *thread)
{
  struct entry *entry = threads++ < THREADS_MAX ? calloc (1, sizeof *entry)
                                                : NULL;

  if (entry != NULL) {
    encode (event, entry);
    if (thread_start (thread, "duet-journal", send_entry, entry) == 0)
      return 0;
  }
  free (entry);
  threads--;
  return EAGAIN;
}

/* The last event of a server is often the cause of its end. */
static void __attribute__ ((destructor)) await_threads (void)
{
  uint64_t until_ms = clock_ms () + WAIT_S * 1000;

  while (threads > 0 && clock_ms () < until_ms)
    usleep (1000);
}

void
journal_note (const char *kind, const char *text)
{
  pthread_t thread;

  if (getenv ("JOURNAL_STREAM") != NULL &&
      start_sending (&(struct journal_event){ .kind = kind, .text = text },
                     &thread) == 0)
    pthread_detach (thread);
}

bool
journal_store (const struct journal_event *event)
{
  struct timespec until;
  pthread_t thread;
  void *error;

  if ((errno = start_sending (event, &thread)) != 0)
    return false;
  clock_gettime (CLOCK_MONOTONIC, &until);
  until.tv_sec += WAIT_S;
  if (pthread_clockjoin_np (thread, &error, CLOCK_MONOTONIC, &until) != 0) {
    pthread_detach (thread);
    error = (void *) (intptr_t) ETIMEDOUT;
  }
  errno = (int) (intptr_t) error;
  return errno == 0;
}
