/* SPDX-License-Identifier: BSD-3-Clause */
/* reload.c: "duetproxy --reload" signals a running proxy, and waits for the
 * result on an abstract unix socket that is named after the proxy's process id
 * (which exec does not change).  The old or the new program connects to this
 * socket, and sends an error message, or nothing if the reload succeeded.
 *
 * After a hang of the disk, the proxy and its guard (guard.h) have two process
 * ids, and either may have got the signal.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/notice.h"
#include "guard.h"
#include "reload.h"

enum {
  TIMEOUT_MS = 30000,
  SUCCESSOR_MS = 3000, /* for a report after the process has ended */
  TEXT_MAX = 2048,
  NAME_MAX_BYTES = 16, /* the kernel's size limit for a process name */
};

static const char variable[] = "DUETPROXY_PREDECESSOR";
static pid_t predecessor; /* 0: none, or it had the same process id */

static socklen_t
address_of (pid_t proxy, struct sockaddr_un *address)
{
  *address = (struct sockaddr_un){ .sun_family = AF_UNIX };
  /* An abstract socket: the first byte of its name is zero. */
  return (socklen_t) (offsetof (struct sockaddr_un, sun_path) + 1 +
                      (size_t) snprintf (address->sun_path + 1,
                                         sizeof address->sun_path - 1,
                                         "duetproxy-reload-%ld", (long) proxy));
}

void
reload_name_predecessor (void)
{
  char number[32];

  snprintf (number, sizeof number, "%ld", (long) getpid ());
  setenv (variable, number, 1);
}

void
reload_init (void)
{
  const char *number = getenv (variable);

  predecessor = number != NULL ? atoi (number) : 0;
  unsetenv (variable);
}

static void
report_as (pid_t pid, const char *error)
{
  struct sockaddr_un address;
  socklen_t length = address_of (pid, &address);
  int fd = socket (AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

  if (fd == -1)
    return;
  if (connect (fd, (struct sockaddr *) &address, length) == 0 && error != NULL)
    send (fd, error, strlen (error), MSG_NOSIGNAL);
  close (fd);
}

void
reload_report (const char *error)
{
  report_as (getpid (), error);
  if (guard_pid () != 0)
    report_as (guard_pid (), error);
  if (predecessor != 0)
    report_as (predecessor, error);
  predecessor = 0;
}

/* Does PID belong to a duetproxy?  The reload signal would kill other programs,
 * such as nbdkit.
 */
static bool
is_duetproxy (pid_t pid)
{
  char path[64], name[NAME_MAX_BYTES + 1] = "";
  FILE *file;

  snprintf (path, sizeof path, "/proc/%ld/comm", (long) pid);
  file = fopen (path, "re");
  if (file == NULL)
    return false;
  if (fgets (name, sizeof name, file) != NULL)
    name[strcspn (name, "\n")] = '\0';
  fclose (file);
  return strcmp (name, "duetproxy") == 0 || strcmp (name, GUARD_NAME) == 0;
}

/* Returns -1 if there is no such process. */
static uid_t
user_of (pid_t pid)
{
  char path[64];
  struct stat st;

  snprintf (path, sizeof path, "/proc/%ld", (long) pid);
  return stat (path, &st) == 0 ? st.st_uid : (uid_t) -1;
}

/* Waits for the proxy PID to report the result of its reload.  Ignores other
 * programs and users that connect to LISTENER.  Returns false if no report
 * arrives.
 */
static bool
await_report (int listener, int process, pid_t pid, char text[TEXT_MAX])
{
  uint64_t until_ms = clock_ms () + TIMEOUT_MS, now_ms;
  struct pollfd polls[] = { { .fd = listener, .events = POLLIN },
                            { .fd = process, .events = POLLIN } };
  uid_t user = user_of (pid);

  while ((now_ms = clock_ms ()) < until_ms) {
    struct ucred sender = { 0 };
    socklen_t size = sizeof sender;
    ssize_t length;
    int fd;

    if (poll (polls, 2, (int) (until_ms - now_ms)) == -1 && errno != EINTR)
      return false;
    if (polls[1].revents != 0) {
      polls[1].fd = -1;
      until_ms = clock_ms () + SUCCESSOR_MS;
    }
    fd = polls[0].revents != 0 ? accept4 (listener, NULL, NULL, SOCK_CLOEXEC)
                               : -1;
    if (fd == -1)
      continue;
    getsockopt (fd, SOL_SOCKET, SO_PEERCRED, &sender, &size);
    bool is_trusted = sender.pid == pid ||
      (sender.uid == user && is_duetproxy (sender.pid));

    length = is_trusted ? recv (fd, text, TEXT_MAX - 1, 0) : -1;
    close (fd);
    if (length < 0)
      continue;
    text[length] = '\0';
    return true;
  }
  snprintf (text, TEXT_MAX, "it has ended");
  return polls[1].fd == -1;
}

int
reload_proxy (const char *number)
{
  char *end, text[TEXT_MAX] = "";
  pid_t pid = (pid_t) strtol (number, &end, 10);
  struct sockaddr_un address;
  socklen_t length = address_of (pid, &address);
  int process = pid > 0 && *end == '\0' ? pidfd_open (pid, 0) : -1;
  int listener;

  if (process == -1 || !is_duetproxy (pid)) {
    notice_error ("--reload=%s: no duetproxy has this process id", number);
    return EXIT_FAILURE;
  }
  listener = socket (AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (listener == -1 ||
      bind (listener, (struct sockaddr *) &address, length) == -1 ||
      listen (listener, SOMAXCONN) == -1)
    notice_error ("--reload=%s: %s", number,
                  errno == EADDRINUSE ? "it is being reloaded already"
                                      : strerror (errno));
  else if (pidfd_send_signal (process, SIGUSR2, NULL, 0) == -1)
    notice_error ("--reload=%s: %m", number);
  else if (!await_report (listener, process, pid, text))
    notice_error (
      "--reload=%s: the proxy has not reported a result within %d s: see "
      "its log",
      number, TIMEOUT_MS / 1000);
  else if (text[0] != '\0')
    notice_error ("--reload=%s: %s", number, text);
  else
    return EXIT_SUCCESS;
  return EXIT_FAILURE;
}
