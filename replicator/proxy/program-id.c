/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * program-id.c: identifies the process of a client.
 */
#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <xxhash.h>

#include "program-id.h"

enum { STAT_MAX = 1024 };

/* Returns the time at which PID was started, in clock ticks since the boot, or
 * 0.  This is the 22nd word of its stat file.  The second word is a name in
 * parentheses, which may contain any character.  The third is stored in *STATE.
 */
static uint64_t
start_of (int64_t pid, char *state)
{
  char path[64], text[STAT_MAX] = "";
  uint64_t started = 0;
  const char *name_end;
  FILE *file;

  snprintf (path, sizeof path, "/proc/%" PRIi64 "/stat", pid);
  file = fopen (path, "re");
  if (file == NULL)
    return 0;
  text[fread (text, 1, sizeof text - 1, file)] = '\0';
  fclose (file);
  name_end = strrchr (text, ')');
  if (name_end == NULL ||
      sscanf (name_end + 1,
              " %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s "
              "%*s %*s %*s %*s %" SCNu64,
              state, &started) != 2)
    return 0;
  return started;
}

struct program_id
program_id_of_process (int64_t pid)
{
  if (pid < 1)
    return (struct program_id){ 0 };
  return (struct program_id){ .pid = (uint64_t) pid,
                              .started = start_of (pid, &(char){ 0 }) };
}

/* The usual loopback addresses are one host. */
struct program_id
program_id_of_address (const char *address)
{
  static const char mapped[] = "::ffff:";

  if (strncmp (address, mapped, strlen (mapped)) == 0)
    address += strlen (mapped);
  if (strcmp (address, "::1") == 0)
    address = "127.0.0.1";
  return (struct program_id){ .pid = TURNS_ADDRESS |
                                XXH3_64bits (address, strlen (address)) };
}

struct program_id
program_id_of_socket (int fd)
{
  struct sockaddr_storage address;
  struct ucred peer = { 0 };
  socklen_t length = sizeof address;
  char text[NI_MAXHOST];

  if (getpeername (fd, (struct sockaddr *) &address, &length) == 0 &&
      address.ss_family != AF_UNIX &&
      getnameinfo ((struct sockaddr *) &address, length, text, sizeof text,
                   NULL, 0, NI_NUMERICHOST) == 0)
    return program_id_of_address (text);
  length = sizeof peer;
  if (getsockopt (fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == -1)
    peer.pid = 0;
  return program_id_of_process (peer.pid);
}

struct program_id
program_id_of_device (uint32_t pid)
{
  return (struct program_id){ .pid = TURNS_DEVICE | pid };
}

uint32_t
program_id_device (struct program_id id)
{
  return program_is_local (id) && id.pid & TURNS_DEVICE ? (uint32_t) id.pid : 0;
}

const char *
program_id_text (struct program_id id, char text[PROGRAM_TEXT])
{
  if (!program_is_local (id))
    return "a client that is connected over TCP";
  if (program_id_device (id) != 0)
    return "the device of duetctl attach";
  snprintf (text, PROGRAM_TEXT, "process %" PRIu64, id.pid);
  return text;
}

bool
program_id_is_alive (struct program_id id)
{
  uint64_t started;
  char state = 0;

  if (id.pid >= TURNS_DEVICE)
    return true;
  if (kill ((pid_t) id.pid, 0) == -1 && errno == ESRCH)
    return false;
  started = start_of ((int64_t) id.pid, &state);
  return state != 'Z' &&
    (started == 0 || id.started == 0 || started == id.started);
}
