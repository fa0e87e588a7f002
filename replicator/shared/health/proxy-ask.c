/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-ask.c: asks the proxies of this host.  All questions are sent before
 * the first answer is read, so that a proxy that hangs does not delay the
 * others.
 */
#include "proxy-ask.h"

#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/textfile.h"
#include "conf/proxy-config.h"
#include "conf/volumes.h"
#include "nbd/nbd-handshake.h"
#include "net/socketfile.h"

enum { PATH_SIZE = 300 };

static const char *
socket_of (const char *volume, char path[PATH_SIZE])
{
  snprintf (path, PATH_SIZE, PROXY_SOCKET, volume);
  return path;
}

/* Returns a connection on which the question was sent, or -1. */
static int
send_question (const char *volume, const char *export)
{
  char path[PATH_SIZE];
  uint8_t bytes[2 * NBD_HANDSHAKE_SENT_MAX];
  size_t length = nbd_handshake_flags (bytes);
  int fd = socketfile_connect (socket_of (volume, path), 0);

  length += nbd_handshake_info (export, bytes + length);
  if (fd == -1 || send (fd, bytes, length, MSG_NOSIGNAL) == (ssize_t) length)
    return fd;
  close (fd);
  return -1;
}

/* Parses the COUNT bytes that have arrived.  Returns false if more are needed.
 */
static bool
is_complete (struct nbd_handshake *answer, const uint8_t *bytes, size_t count)
{
  enum nbd_handshake_progress progress = NBD_HANDSHAKE_NEXT;
  size_t at = NBD_GREETING_BYTES, size = 0;

  *answer = (struct nbd_handshake){ .option = NBD_OPT_INFO };
  if (count < at)
    return false;
  for (; progress == NBD_HANDSHAKE_NEXT; at += size)
    progress = nbd_handshake_parse (answer, bytes + at, count - at, &size);
  return progress != NBD_HANDSHAKE_PART;
}

/* Returns false if the proxy has neither answered nor closed FD in time. */
static bool
receive (int fd, uint64_t until_ms, struct nbd_handshake *answer)
{
  uint8_t bytes[NBD_HANDSHAKE_ANSWER_MAX];
  size_t count = 0;

  while (!is_complete (answer, bytes, count)) {
    struct pollfd readable = { .fd = fd, .events = POLLIN };
    uint64_t now_ms = clock_ms ();

    if (poll (&readable, 1,
              now_ms < until_ms ? (int) (until_ms - now_ms) : 0) == 0)
      return false;
    ssize_t got = recv (fd, bytes + count, sizeof bytes - count, 0);

    if (got <= 0)
      break;
    count += (size_t) got;
  }
  return true;
}

/* If a proxy cannot start, its clients wait to be accepted. */
char *
proxy_ask_connections (void)
{
  enum { CONNECTING = 2, CONNECTED = 3 }; /* as in linux/net.h */
  FILE *sockets = fopen ("/proc/net/unix", "re");
  char line[512], path[128], *paths;
  size_t size;
  FILE *out = open_memstream (&paths, &size);
  unsigned state;

  if (out == NULL)
    abort ();
  /* Columns: Num RefCount Protocol Flags Type St Inode Path */
  while (sockets != NULL && fgets (line, sizeof line, sockets) != NULL)
    if (sscanf (line, "%*s %*s %*s %*s %*s %x %*s %127s", &state, path) == 2 &&
        (state == CONNECTING || state == CONNECTED))
      fprintf (out, " %s\n", path);
  if (sockets != NULL)
    fclose (sockets);
  fclose (out);
  return paths;
}

size_t
proxy_ask_count_clients (const char *connections, const char *volume)
{
  char line[PATH_SIZE];
  size_t count = 0;

  snprintf (line, sizeof line, " " PROXY_SOCKET "\n", volume);
  for (const char *at = connections; (at = strstr (at, line)) != NULL; at++)
    count++;
  return count;
}

static void
read_answer (struct proxy_query *query, int fd, uint64_t until_ms)
{
  struct export_description description;
  struct nbd_handshake answer;

  query->has_answered = receive (fd, until_ms, &answer);
  if (query->has_answered &&
      exportname_parse_description (answer.description, &description))
    textfile_make_printable (strcpy (query->why, description.why));
}

bool
proxy_ask_to_exit (const char *volume)
{
  int fd = send_question (volume, EXPORTNAME_EXIT);
  struct export_description description;
  struct nbd_handshake answer;

  if (fd == -1)
    return false;
  bool has_answer = receive (fd, clock_ms () + VOLUMES_MS, &answer);

  close (fd);
  return has_answer &&
    exportname_parse_description (answer.description, &description) &&
    description.why[0] == '\0';
}

struct proxy_query *
proxy_ask_new (size_t count)
{
  struct proxy_query *queries = calloc (count + 1, sizeof *queries);

  if (queries == NULL)
    abort ();
  return queries;
}

/* Tries the QUERIES whose is_asked is set.  Clears it if there is no proxy. */
static void
ask_chosen (struct proxy_query *queries, size_t count, const char *export)
{
  int *fds = calloc (count + 1, sizeof *fds);

  if (fds == NULL)
    abort ();
  for (size_t i = 0; i < count; i++)
    queries[i].is_asked = queries[i].is_asked &&
      (fds[i] = send_question (queries[i].volume, export)) != -1;
  uint64_t until_ms = clock_ms () + VOLUMES_MS;

  for (size_t i = 0; i < count; i++)
    if (queries[i].is_asked) {
      read_answer (&queries[i], fds[i], until_ms);
      close (fds[i]);
    }
  free (fds);
}

void
proxy_ask_all (struct proxy_query *queries, size_t count, const char *export)
{
  char *connections = proxy_ask_connections ();

  for (size_t i = 0; i < count; i++)
    queries[i].is_asked = proxy_ask_count_clients (connections,
                                                   queries[i].volume) > 0;
  free (connections);
  ask_chosen (queries, count, export);
}

void
proxy_ask_unstored (struct proxy_query *queries, size_t count)
{
  for (size_t i = 0; i < count; i++) {
    char path[PATH_SIZE];
    glob_t found;

    snprintf (path, sizeof path, PROXY_RING "%s.state-*", queries[i].volume);
    queries[i].is_asked = glob (path, 0, NULL, &found) == 0;
    globfree (&found);
  }
  ask_chosen (queries, count, EXPORTNAME_UNSTORED);
}

const char *
proxy_ask_kind_name (enum proxy_kind kind)
{
  static const char *const names[PROXY_KINDS] = { "read", "write", "flush" };

  return names[kind];
}

static uint64_t
take_number (const char **text)
{
  char *end;
  uint64_t number = strtoull (*text, &end, 10);

  *text = end + (*end == ',');
  return number;
}

struct proxy_load
proxy_ask_parse_load (const struct proxy_query *query)
{
  const char *text = query->why;
  struct proxy_load load = { .is_known = text[0] != '\0' };

  for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
    load.requests[kind].count = take_number (&text);
    load.requests[kind].bytes = take_number (&text);
    load.requests[kind].us = take_number (&text);
  }
  load.waiting_us = take_number (&text);
  return load;
}
