/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade.c: live upgrade.  The loop stops reading from the clients, and has
 * some time to answer their requests.  Meanwhile, the main thread sleeps.  The
 * remaining requests are then saved in a memfd (handover.h), and the main
 * thread calls exec.  If the exec fails, the loop resumes.  If a thread hangs
 * in the disk, exec would wait for it, so the guard calls exec (guard.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fileio.h"
#include "base/notice.h"
#include "base/process.h"
#include "guard.h"
#include "reload.h"
#include "upgrade.h"

enum {
  TEXT_MAX = 2048,
  HANDOVER_US = 2000000, /* how long to wait for in-flight requests */
  HANDOVER_VERSION = 1,
};

static struct proxy *proxy;
static struct listeners *listeners;
static struct clients *clients;

static struct {
  /* Path of the binary.  A package upgrade may have replaced the file. */
  const char *program;
  char **words;             /* the arguments */
  int home;                 /* the folder in which the program was started */
  struct handover handover; /* read at the start, written before exec */
  bool is_successor;
  bool wanted; /* an upgrade is pending; used only by the loop */
  uint64_t until_us;
  bool is_saved;
  bool uses_disk; /* the loop has not waited for the local disk any longer */
  sem_t ready, failed;
} upgrade;

static void refuse (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));

/* Logs why the upgrade was refused, and reports it to "duetproxy --reload". */
static void
refuse (const char *format, ...)
{
  char text[TEXT_MAX];
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  notice_error ("%s", text);
  reload_report (text);
}

/* Writes the proxy's state to HANDOVER, except for the fencing state
 * (turnfile.h).  The fencing state is returned as text in TURNS, because the
 * caller must append it after all other data.
 */
static void
save_state (struct handover *handover, char turns[TURNFILE_MAX])
{
  struct proxy_saved saved;

  proxy_save_state (proxy, &saved);
  memcpy (turns, saved.turns, sizeof saved.turns);
  handover_put (handover, saved.client);
  handover_put (handover, saved.session);
  handover_put (handover, saved.volume);
  handover_put (handover, saved.generation.epoch);
  handover_put (handover, saved.generation.id);
  handover_put (handover, saved.advertised);
  handover_put (handover, saved.info.size_bytes);
  handover_put (handover, saved.info.can);
  handover_put (handover, saved.info.is_rotational);
  handover_put (handover, saved.info.payload_max_bytes);
  handover_put (handover, saved.info.description.cached);
}

static void
load_state (struct handover *handover)
{
  struct proxy_saved saved = { 0 };

  saved.client = handover_get (handover);
  saved.session = handover_get (handover);
  saved.volume = handover_get (handover);
  saved.generation.epoch = handover_get (handover);
  saved.generation.id = handover_get (handover);
  saved.advertised = handover_get (handover) != 0;
  saved.info.size_bytes = handover_get (handover);
  saved.info.can = (uint32_t) handover_get (handover);
  saved.info.is_rotational = handover_get (handover) != 0;
  saved.info.payload_max_bytes = (uint32_t) handover_get (handover);
  saved.info.description.cached = handover_get (handover) != 0;
  handover_get_trailer (handover, saved.turns, sizeof saved.turns);
  if (!handover->failed)
    proxy_load_state (proxy, &saved);
}

/* Restores the clients.  This is the first task of the loop. */
static void
take_clients (struct proxy_task *task)
{
  (void) task;
  if (!clients_load (clients, &upgrade.handover))
    notice_error ("some clients were disconnected during the live upgrade");
  handover_end (&upgrade.handover);
}

/* Returns false if there is no memory. */
static bool
save_all (struct handover *handover)
{
  char turns[TURNFILE_MAX];
  bool has_clients;

  if (!handover_new (handover))
    return false;
  handover_put (handover, HANDOVER_VERSION);
  listen_save (listeners, handover);
  save_state (handover, turns);
  has_clients = clients_save (clients, handover);
  handover_put_trailer (handover, turns);
  return has_clients && handover_ready (handover);
}

/* When all requests are answered or the time is up, saves the state and wakes
 * the main thread for exec.  The loop then blocks, and resumes only if the
 * upgrade fails.
 */
void
upgrade_step (void)
{
  struct handover *handover = &upgrade.handover;
  bool flushed;

  if (!upgrade.wanted)
    return;
  proxy_flush_soon (proxy);
  flushed = proxy_is_flushed (proxy);
  upgrade.uses_disk = proxy_uses_disk (proxy);
  if (!(flushed && clients_are_idle (clients) && !upgrade.uses_disk) &&
      proxy_now_us (proxy) < upgrade.until_us)
    return;
  upgrade.wanted = false;
  upgrade.is_saved = false;
  if (!clients_can_upgrade (clients))
    refuse (
      "a client uses TLS, and would be disconnected: the old program keeps "
      "running");
  else if (!flushed)
    refuse ("no node has answered a flush: the old program keeps running");
  else if (save_all (handover))
    upgrade.is_saved = true;
  else
    refuse (
      "there is no memory to save the state of the clients: the old program "
      "keeps running");
  sem_post (&upgrade.ready);
  while (sem_wait (&upgrade.failed) == -1)
    ;
  handover_end (handover);
  listen_pause (listeners, false);
  clients_pause (clients, false);
}

static void
begin_upgrade (struct proxy_task *task)
{
  (void) task;
  listen_pause (listeners, true);
  clients_pause (clients, true);
  upgrade.until_us = proxy_now_us (proxy) + HANDOVER_US;
  upgrade.wanted = true;
}

/* Reads error messages from FD, joins them into one line in TEXT, and closes
 * FD.
 */
static void
read_errors (int fd, char text[TEXT_MAX])
{
  static const char head[] = "duetproxy: error: ";
  size_t size = 0, length = 0;
  FILE *file = fdopen (fd, "r");
  char *line = NULL;

  while (file != NULL && getline (&line, &size, file) != -1) {
    const char *rest = strncmp (line, head, strlen (head)) == 0
      ? line + strlen (head)
      : line;

    line[strcspn (line, "\n")] = '\0';
    snprintf (text + length, TEXT_MAX - length, "%s%s", length > 0 ? "; " : "",
              rest);
    length = strlen (text);
  }
  free (line);
  if (file != NULL)
    fclose (file);
  else
    close (fd);
}

/* Runs the new program with WORDS as its argv, and captures the program's
 * standard error in WHY.  Returns the wait status, or -1.
 */
static int
run (char **words, char why[TEXT_MAX])
{
  posix_spawn_file_actions_t actions;
  int ends[2], status = -1;
  pid_t child;

  if (pipe2 (ends, O_CLOEXEC) == -1)
    return -1;
  posix_spawn_file_actions_init (&actions);
  posix_spawn_file_actions_adddup2 (&actions, ends[1], STDERR_FILENO);
  if (posix_spawn (&child, upgrade.program, &actions, NULL, words, environ) !=
      0)
    child = -1;
  posix_spawn_file_actions_destroy (&actions);
  close (ends[1]);
  read_errors (ends[0], why);
  while (child != -1 && waitpid (child, &status, 0) == -1 && errno == EINTR)
    ;
  return status;
}

/* Runs the new program with --check.  Returns false, with the errors in WHY, if
 * it rejects the arguments or VOLUME.conf.
 */
static bool
check_new_program (char why[TEXT_MAX])
{
  size_t count = 0, i;
  char **words;
  int status;

  why[0] = '\0';
  while (upgrade.words[count] != NULL)
    count++;
  words = calloc (count + 2, sizeof *words);
  if (words == NULL)
    return false;
  words[0] = upgrade.words[0];
  words[1] = (char *) "--check";
  for (i = 1; i < count; i++)
    words[i + 1] = upgrade.words[i];
  status = run (words, why);
  free (words);
  return status == 0;
}

/* Returns only after an error. */
static void
execute (void)
{
  bool is_blocked = upgrade.uses_disk && process_has_blocked_thread ();

  if (!is_blocked && guard_stop ())
    execv (upgrade.program, upgrade.words);
  else if (guard_start ()) {
    reload_name_predecessor ();
    proxy_unlock_state_file (proxy);
    guard_exec (upgrade.program, upgrade.words);
  }
  refuse ("%s: %s: the old program keeps running", upgrade.program,
          strerror (errno));
}

void
upgrade_run (void)
{
  static struct proxy_task task = { .run = begin_upgrade };
  char why[TEXT_MAX];

  if (fchdir (upgrade.home) == -1 || !check_new_program (why))
    refuse (
      "%s%s%s does not accept this command line: the old program keeps running",
      why, why[0] != '\0' ? ": " : "", upgrade.program);
  else if (!proxy_write_state_file (proxy))
    refuse ("the new program could not read and write the state= file: the old "
            "program keeps running");
  else {
    proxy_post (proxy, &task);
    while (sem_wait (&upgrade.ready) == -1)
      ;
    if (upgrade.is_saved)
      execute ();
    sem_post (&upgrade.failed);
  }
}

void
upgrade_init (char **words)
{
  /* The name by which the program was called.  An upgrade replaces this file.
   */
  upgrade.program = fileio_absolute_path ((const char *) getauxval (AT_EXECFN));
  upgrade.words = words;
  reload_init ();
  upgrade.home = open (".", O_PATH | O_DIRECTORY | O_CLOEXEC);
  sem_init (&upgrade.ready, 0, 0);
  sem_init (&upgrade.failed, 0, 0);
  upgrade.is_successor = handover_inherit (&upgrade.handover) &&
    handover_get (&upgrade.handover) == HANDOVER_VERSION;
}

struct handover *
upgrade_inherited (void)
{
  return upgrade.is_successor ? &upgrade.handover : NULL;
}

void
upgrade_ready (struct proxy *ours, struct listeners *sockets,
               struct clients *all_clients)
{
  proxy = ours;
  listeners = sockets;
  clients = all_clients;
  if (upgrade.is_successor)
    load_state (&upgrade.handover);
}

void
upgrade_take_clients (void)
{
  static struct proxy_task task = { .run = take_clients };

  if (upgrade.is_successor)
    proxy_post (proxy, &task);
}
