/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lock.c: locks a file on several hosts.
 *
 * On another host, a shell holds the lock while heartbeats arrive.  So the lock
 * ends if this host loses its power.
 */
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "change.h"

enum {
  POLL_MS = 50,
  RETRY_MS = 1000,
  ANSWER_MS = 30000,
  HEARTBEAT_MS = 3000,
  TRIES_WITH_OWN_LOCK = 30,
};

static const char holder[] =
  "umask 077; exec 9>> \"$0\"; flock -n 9 || exec echo duet-lock:busy; "
  "echo duet-lock:taken; while read -rt 20; do :; done";

static const char *
path_of (const struct change *change, const struct change_lock *lock)
{
  return lock == &change->gate ? "/run/duetctl.lock"
                               : "/run/duetctl-" PAIR_NAME ".lock";
}

int
lock_here (struct change *change, struct change_lock *lock, bool is_shared)
{
  const char *path = path_of (change, lock);
  int fd = open (path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

  if (fd == -1)
    return fail_with (EXIT_REFUSED, "%s: %s", path, strerror (errno));
  lock->fds[0] = fd;
  lock->pids[0] = 0;
  lock->count = 1;
  for (int polls = 0;
       flock (fd, (is_shared ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0; polls++) {
    if (errno != EWOULDBLOCK)
      return fail_with (EXIT_REFUSED, "%s: %s", path, strerror (errno));
    if (change->is_optional || run_timed_out ())
      return fail_with (EXIT_TIMEOUT,
                        "another command still changes the hosts.");
    if (polls == 1000 / POLL_MS)
      complain (
        "waiting for another command, which changes the hosts: fuser %s shows "
        "it.",
        path);
    run_sleep_ms (POLL_MS);
  }
  return EXIT_OK;
}

static int
share (struct change *change, struct change_lock *lock)
{
  if (lock_here (change, lock, true) == EXIT_OK)
    return lock->fds[0];
  lock_release (lock);
  return -1;
}

int
lock_share_gate (void)
{
  struct change change = { .is_optional = false };

  return share (&change, &change.gate);
}

int
lock_share_pair (void)
{
  struct change change = { .is_optional = false };

  return share (&change, &change.pair_lock);
}

void
lock_await_pair (void)
{
  struct change change = { .is_optional = false };

  lock_here (&change, &change.pair_lock, false);
  lock_release (&change.pair_lock);
}

int
lock_try_pair (void)
{
  struct change change = { .is_optional = true };
  int fd = open (path_of (&change, &change.pair_lock),
                 O_RDWR | O_CREAT | O_CLOEXEC, 0600);

  if (fd == -1 || flock (fd, LOCK_EX | LOCK_NB) == 0)
    return fd;
  close (fd);
  return -1;
}

/* Ends when the other end of the socket is closed, and closes the socket. */
static void *
send_heartbeats (void *argument)
{
  struct pollfd end = { .fd = (int) (intptr_t) argument, .events = POLLRDHUP };

  while (poll (&end, 1, HEARTBEAT_MS) <= 0)
    send (end.fd, "\n", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
  close (end.fd);
  return NULL;
}

/* A login script may print text before the answer. */
static int
read_answer (int fd)
{
  struct pollfd input = { .fd = fd, .events = POLLIN };
  char last[sizeof "duet-lock:"] = "";

  while (poll (&input, 1, ANSWER_MS) == 1 &&
         read (fd, last + sizeof last - 1, 1) == 1) {
    if (memcmp (last, "duet-lock:", sizeof last - 1) == 0)
      return last[sizeof last - 1] == 't' ? EXIT_OK : LOCK_BUSY;
    memmove (last, last + 1, sizeof last - 1);
  }
  return EXIT_UNREACHABLE;
}

static int
lock_other (struct change *change, struct change_lock *lock, size_t i)
{
  int ends[2], status;
  pthread_t thread;
  pid_t pid;

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return EXIT_UNREACHABLE;
  pid = remote_start_bash (&change->targets[i],
                           WORDS (holder, path_of (change, lock)), ends[1]);
  close (ends[1]);
  lock->fds[lock->count] = ends[0];
  lock->pids[lock->count++] = pid;
  status = read_answer (ends[0]);
  if (status != EXIT_OK)
    return status;
  if (pthread_create (
        &thread, NULL, send_heartbeats,
        (void *) (intptr_t) fcntl (ends[0], F_DUPFD_CLOEXEC, 0)) != 0)
    return EXIT_UNREACHABLE;
  pthread_detach (thread);
  return EXIT_OK;
}

bool
lock_is_held (const struct change_lock *lock)
{
  for (size_t i = 1; i < lock->count; i++)
    if (poll (&(struct pollfd){ .fd = lock->fds[i], .events = POLLRDHUP }, 1,
              0) == 1)
      return false;
  return true;
}

bool
lock_check (const struct change_lock *lock)
{
  if (lock_is_held (lock))
    return true;
  return fail_with (false,
                    "the lock on the other host has ended, because its "
                    "connection was lost.  Run the command again.");
}

static void
release_last (struct change_lock *lock)
{
  size_t i = --lock->count;

  if (lock->pids[i] != 0)
    shutdown (lock->fds[i], SHUT_RDWR);
  close (lock->fds[i]);
  if (lock->pids[i] > 0 && kill (lock->pids[i], SIGTERM) == 0)
    waitpid (lock->pids[i], NULL, 0);
}

void
lock_release (struct change_lock *lock)
{
  while (lock->count > 0)
    release_last (lock);
}

/* Of two commands that wait for each other's host, that with the lower token
 * keeps its own.  A command for a volume may need the gates of both hosts, so
 * nobody keeps a gate.  Returns like lock_others.
 */
static int
wait_for (struct change *change, struct change_lock *lock, size_t i)
{
  const struct machine *machines = change->facts.machines;
  size_t kept = lock != &change->gate && machines[0].token < machines[i].token;
  int status = LOCK_BUSY;

  for (int tries = 1; status == LOCK_BUSY; tries++) {
    /* A reboot changes a token, so both commands may think they are first. */
    if (tries == TRIES_WITH_OWN_LOCK)
      kept = 0;
    while (lock->count > kept)
      release_last (lock);
    if (tries == 5)
      complain ("waiting for a command on %s.", machines[i].name);
    run_sleep_ms (arc4random_uniform (RETRY_MS));
    status = lock_other (change, lock, i);
  }
  if (status != EXIT_OK || (kept == 1 && i == 1))
    return status;
  lock_release (lock);
  return LOCK_BUSY;
}

int
lock_others (struct change *change, struct change_lock *lock)
{
  int status = EXIT_OK;

  for (size_t i = 1; i < change->facts.count && status == EXIT_OK; i++) {
    /* A retiring host may be off when the later steps run. */
    if (decide_changes (&change->plan, i) &&
        (!change->has_begun || change->facts.machines[i].role == ROLE_HOST))
      status = lock_other (change, lock, i);
    if (status == LOCK_BUSY && !change->is_optional)
      status = wait_for (change, lock, i);
    if (status == EXIT_UNREACHABLE)
      complain ("%s could not be locked.  Check that it runs, and try again.",
                change->facts.machines[i].name);
  }
  return status;
}
