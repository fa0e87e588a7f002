/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * turnfile.c: a text file that lists a proxy's client processes and their turn
 * (the fencing token; see turns.h).
 *
 *   duetproxy-turn 1
 *   client 0123456789abcdef
 *   boot 5f1c2a34-89ab-4cde-8f01-23456789abcd
 *   turn 7
 *   vouches
 *   incoming 86400000
 *   program 1234 567890 fenced
 *   program 2345 678901 attached
 *   program 3456 789012 writer
 *   program 4567 890123 refused
 *   end
 *
 * A "program" line gives a process id and the start time of that process.
 * The lines "vouches" and "incoming" are optional; the latter has the time of
 * the monotonic clock at which the announcement of a migration expires.
 *
 * After a reboot, all these lines are dropped, except for programs that have
 * connected over TCP.  They may run on another machine.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "atomic-file.h"
#include "base/clock.h"
#include "base/process.h"
#include "turnfile.h"

enum { BOOT_MAX = 40, WORD_MAX = 16 };

static const char fenced[] = "fenced", vouches[] = "vouches\n";
static const char *const roles[] = {
  [PROGRAM_READER] = "attached",
  [PROGRAM_WRITER] = "writer",
  [PROGRAM_ABSENT] = "absent",
  [PROGRAM_REFUSED] = "refused",
};

/* An unknown WORD is found when the text is formatted again. */
static enum program_role
role_of (const char *word)
{
  enum program_role role = PROGRAM_REFUSED;

  while (role != PROGRAM_READER && strcmp (word, roles[role]) != 0)
    role--;
  return role;
}

/* Reads the id of the boot.  It is "-" if the kernel does not report it. */
static void
read_boot (char boot[BOOT_MAX])
{
  if (!process_boot_id (boot))
    strcpy (boot, "-");
}

static int
format (const struct turns *turns, uint64_t client, const char *boot,
        char text[TURNFILE_MAX])
{
  int length = snprintf (text, TURNFILE_MAX,
                         "duetproxy-turn 1\n"
                         "client %016" PRIx64 "\n"
                         "boot %s\n"
                         "turn %" PRIu64 "\n%s",
                         client, boot, turns->turn,
                         turns->vouches ? vouches : "");

  if (turns->incoming_ms != 0)
    length += snprintf (text + length, (size_t) (TURNFILE_MAX - length),
                        "incoming %" PRIu64 "\n", turns->incoming_ms);
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++) {
    const struct program *program = &turns->programs[i];

    if (program_is_known (program))
      length += snprintf (text + length, (size_t) (TURNFILE_MAX - length),
                          "program %" PRIu64 " %" PRIu64 " %s\n",
                          program->id.pid, program->id.started,
                          program->fenced ? fenced : roles[program->role]);
  }
  return length +
    snprintf (text + length, (size_t) (TURNFILE_MAX - length), "end\n");
}

/* Parses the file's TEXT.  Adds each client program listed there to TURNS, even
 * if the file was written before the last boot.
 */
static bool
parse (const char *text, struct turns *turns, uint64_t *client,
       char boot[BOOT_MAX])
{
  const char *at;
  int length = 0;

  if (sscanf (text,
              "duetproxy-turn 1 client %16" SCNx64 " boot %39s turn %" SCNu64
              "\n%n",
              client, boot, &turns->turn, &length) != 3 ||
      length == 0)
    return false;
  at = text + length;
  turns->vouches = strncmp (at, vouches, strlen (vouches)) == 0;
  at += turns->vouches ? strlen (vouches) : 0;
  if (sscanf (at, "incoming %" SCNu64 "\n%n", &turns->incoming_ms, &length) ==
      1)
    at += length;
  for (; strcmp (at, "end\n") != 0; at += length) {
    struct program_id id;
    char word[WORD_MAX];

    length = 0;
    if (sscanf (at, "program %" SCNu64 " %" SCNu64 " %15s\n%n", &id.pid,
                &id.started, word, &length) != 3 ||
        length == 0 ||
        !turns_restore (turns, id, strcmp (word, fenced) == 0, role_of (word),
                        clock_ms ()))
      return false;
  }
  return true;
}

static char *
path_of (const char *state_path)
{
  char *path;

  return asprintf (&path, "%s.turn", state_path) != -1 ? path : NULL;
}

int
turnfile_format (const struct turns *turns, uint64_t client,
                 char text[TURNFILE_MAX])
{
  char boot[BOOT_MAX];

  read_boot (boot);
  return format (turns, client, boot, text);
}

bool
turnfile_parse (const char *text, size_t length, uint64_t client,
                struct turns *turns)
{
  char again[TURNFILE_MAX], boot[BOOT_MAX], now[BOOT_MAX];
  struct turns read = *turns;
  uint64_t owner;

  /* The text must be exactly what this program would write. */
  if (!parse (text, &read, &owner, boot) ||
      (size_t) format (&read, owner, boot, again) != length ||
      strcmp (text, again) != 0)
    return false;
  if (owner != client)
    return true;
  read_boot (now);
  if (strcmp (boot, now) != 0)
    turns_rebooted (&read);
  *turns = read;
  return true;
}

int
turnfile_load (const char *state_path, uint64_t client, struct turns *turns)
{
  char text[TURNFILE_MAX], *path = path_of (state_path);
  ssize_t length;

  if (path == NULL)
    return -1;
  length = atomic_file_read (path, text, sizeof text);
  if (length != -1)
    atomic_file_sync_folder (path);
  free (path);
  if (length == -1)
    return errno == ENOENT ? 0 : -1;
  if (turnfile_parse (text, (size_t) length, client, turns))
    return 0;
  errno = EINVAL;
  return -1;
}

int
turnfile_save (const char *state_path, uint64_t client,
               const struct turns *turns)
{
  char text[TURNFILE_MAX], *path = path_of (state_path);
  int length, result;

  if (path == NULL)
    return -1;
  length = turnfile_format (turns, client, text);
  result = atomic_file_replace (path, text, (size_t) length);
  free (path);
  return result;
}
