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
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json-lists.h"
#include "conf/proxy-config.h"
#include "conf/volumes.h"
#include "listed.h"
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
json_t *
proxy_ask_used_sockets (void)
{
  enum { CONNECTING = 2, CONNECTED = 3 }; /* as in linux/net.h */
  FILE *sockets = fopen ("/proc/net/unix", "re");
  json_t *paths = json_object ();
  char line[512], path[128];
  unsigned state;

  if (sockets == NULL)
    return paths;
  /* Columns: Num RefCount Protocol Flags Type St Inode Path */
  while (fgets (line, sizeof line, sockets) != NULL)
    if (sscanf (line, "%*s %*s %*s %*s %*s %x %*s %127s", &state, path) == 2 &&
        (state == CONNECTING || state == CONNECTED))
      json_object_set_new (paths, path, json_true ());
  fclose (sockets);
  return paths;
}

static json_t *
read_answer (int fd, uint64_t until_ms)
{
  struct export_description description;
  struct nbd_handshake answer;

  if (!receive (fd, until_ms, &answer))
    return json_null ();
  return text_json (
    exportname_parse_description (answer.description, &description)
      ? description.why
      : "");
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

/* Asks the proxies whose sockets are keys of USED. */
static json_t *
ask_some (const json_t *list, const json_t *used, const char *export)
{
  int *fds = calloc (json_array_size (list) + 1, sizeof *fds);
  json_t *answers = json_object ();
  uint64_t until_ms;

  if (fds == NULL)
    abort ();
  list_foreach (entry, list) {
    const char *volume = listed_volume (entry).name;
    char path[PATH_SIZE];

    fds[entry_i] = is_true (used, socket_of (volume, path))
      ? send_question (volume, export)
      : -1;
  }
  until_ms = clock_ms () + VOLUMES_MS;
  list_foreach (entry, list)
    if (fds[entry_i] != -1) {
      json_object_set_new (answers, listed_volume (entry).name,
                           read_answer (fds[entry_i], until_ms));
      close (fds[entry_i]);
    }
  free (fds);
  return answers;
}

json_t *
proxy_ask_all (const json_t *list, const char *export)
{
  json_auto_t *used = proxy_ask_used_sockets ();

  return ask_some (list, used, export);
}

json_t *
proxy_ask_unstored (const json_t *list)
{
  json_auto_t *sockets = json_object ();

  list_foreach (entry, list) {
    const char *volume = listed_volume (entry).name;
    char path[PATH_SIZE];
    glob_t found;

    snprintf (path, sizeof path, PROXY_RING "%s.state-*", volume);
    if (glob (path, 0, NULL, &found) == 0)
      json_object_set_new (sockets, socket_of (volume, path), json_true ());
    globfree (&found);
  }
  return ask_some (list, sockets, EXPORTNAME_UNSTORED);
}

/* Parses the answer to EXPORTNAME_LOAD. */
static json_t *
parse_load (const char *text)
{
  static const char *const keys[] = { "read",  "read_bytes",  "read_us",
                                      "write", "write_bytes", "write_us",
                                      "flush", "flush_bytes", "flush_us" };
  json_t *totals = json_object ();
  char *end;

  for (size_t i = 0; i < sizeof keys / sizeof keys[0] && *text != '\0'; i++) {
    set_number (totals, keys[i], strtoull (text, &end, 10));
    text = end + (*end == ',');
  }
  return json_pack ("{s:o, s:o}", "totals", totals, "waiting_us",
                    number_json (strtoull (text, NULL, 10)));
}

json_t *
proxy_ask_load (const json_t *list)
{
  json_auto_t *answers = proxy_ask_all (list, EXPORTNAME_LOAD);
  json_t *loads = json_object ();

  object_foreach (name, answer, answers)
    json_object_set_new (loads, name, parse_load (text_at (answers, name)));
  return loads;
}
