/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal.c: sends entries in the journal's native protocol.
 */
#include "journal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "clock.h"

enum { VALUE_BYTES = 1000, FIELDS = 9, NAME_BYTES = 24 };

struct entry {
  char bytes[FIELDS * (NAME_BYTES + VALUE_BYTES)];
  size_t length;
};

/* A line break in VALUE would begin another field. */
static void
add_field (struct entry *entry, const char *name, const char *value)
{
  if (value == NULL || value[0] == '\0')
    return;
  char *begin = entry->bytes + entry->length;

  entry->length += (size_t) snprintf (begin, NAME_BYTES + VALUE_BYTES,
                                      "%s=%.*s", name, VALUE_BYTES, value);
  for (char *at = begin; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  entry->bytes[entry->length++] = '\n';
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

  entry->length = 0;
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

static bool
send_event (const struct journal_event *event, int flags)
{
  static const struct sockaddr_un address = {
    .sun_family = AF_UNIX, .sun_path = "/run/systemd/journal/socket"
  };
  const struct timeval limit = { .tv_sec = 1 };
  int fd = socket (AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  struct entry entry;

  if (fd == -1)
    return false;
  encode (event, &entry);
  setsockopt (fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  ssize_t sent = sendto (fd, entry.bytes, entry.length, flags | MSG_NOSIGNAL,
                         (const struct sockaddr *) &address, sizeof address);

  close (fd);
  return sent != -1;
}

void
journal_note (const char *kind, const char *text)
{
  if (getenv ("JOURNAL_STREAM") != NULL)
    send_event (&(struct journal_event){ .kind = kind, .text = text },
                MSG_DONTWAIT);
}

bool
journal_store (const struct journal_event *event)
{
  return send_event (event, 0);
}
