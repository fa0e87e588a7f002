/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guard.c: a second process that exists once the local disk has hung.
 *
 * A thread that hangs in a disk survives exit and SIGKILL.  Its process then
 * keeps all sockets open, cannot call exec, and never ends for its parent.  The
 * guard shares the proxy's memory and descriptors, but never uses the disk:
 *
 * - When the proxy's main thread has ended, the guard closes all descriptors.
 *   So clients reconnect, and a new proxy can listen.
 * - In a live upgrade, the guard executes the new program.
 * - Under systemd, the guard is the main process, and passes signals on.
 *   systemd ignores a new main process while it stops a unit.  So the guard
 *   starts as soon as the disk hangs, and never gives this role back.
 *
 * Reads in a separate process would need no guard, but they are a quarter
 * slower.
 */
#include <linux/futex.h>
#include <poll.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/process.h"
#include "guard.h"

enum {
  CHECK_NS = 250000000, /* how often each process checks the other one */
  STACK_BYTES = 64 << 10,
};

/* The guard is no thread of libc, and has the main thread's errno.  So it calls
 * only syscall, no call fails while that thread runs, and sanitizers must not
 * see it.  ThreadSanitizer would take clone for a fork.
 */
#define IN_GUARD __attribute__ ((no_sanitize ("address", "thread")))
extern int __clone (int (*run) (void *), void *stack, int flags, void *argument,
                    ...);

static struct {
  sigset_t signals;
  pid_t proxy;
  pid_t pid; /* 0: no guard runs */
  int pidfd, signalfd;
  bool is_main; /* for systemd */
  bool was_dumpable;
  volatile int is_proxy_alive; /* the kernel clears it, and wakes its futex */
  volatile bool has_own_descriptors;
  /* What the guard does after the proxy's end. */
  int exit_status;
  const char *program;
  char **words;
} guard;

/* ------------------------------------------------------------ in the guard */

static IN_GUARD void
pass_signals_on (void)
{
  while (guard.is_proxy_alive) {
    struct pollfd signals = { .fd = guard.signalfd, .events = POLLIN };
    struct timespec limit = { .tv_nsec = CHECK_NS };
    struct signalfd_siginfo info;

    if (syscall (SYS_ppoll, &signals, 1, &limit, NULL, 0) != 1 ||
        syscall (SYS_read, guard.signalfd, &info, sizeof info) == -1)
      continue;
    if (info.ssi_signo == SIGIO && info.ssi_pid == (uint32_t) guard.proxy)
      syscall (SYS_futex, &guard.is_proxy_alive, FUTEX_WAIT, 1, NULL);
    else
      syscall (SYS_kill, guard.proxy, info.ssi_signo);
  }
}

static IN_GUARD int
close_shared_descriptors (void *unused)
{
  (void) unused;
  while (!guard.has_own_descriptors)
    syscall (SYS_sched_yield);
  return (int) syscall (SYS_close_range, 0, ~0U, 0);
}

/* The guard takes copies of the descriptors.  Afterwards, only a third process
 * can close those of the hanging thread.
 */
static IN_GUARD void
execute (void)
{
  static alignas (max_align_t) char stack[STACK_BYTES];
  int closer = __clone (close_shared_descriptors, stack + sizeof stack,
                        CLONE_VM | CLONE_FILES | SIGCHLD, NULL);

  if (closer == -1)
    return;
  syscall (SYS_close_range, ~0U, ~0U, CLOSE_RANGE_UNSHARE);
  guard.has_own_descriptors = true;
  syscall (SYS_wait4, closer, NULL, 0, NULL);
  syscall (SYS_execve, guard.program, guard.words, environ);
}

static IN_GUARD int
run_guard (void *unused)
{
  (void) unused;
  /* With this name, "killall duetproxy" spares the guard. */
  syscall (SYS_prctl, PR_SET_NAME, GUARD_NAME, 0, 0, 0);
  pass_signals_on ();
  if (guard.program != NULL)
    execute ();
  syscall (SYS_close_range, 0, ~0U, 0);
  return guard.exit_status;
}

/* ------------------------------------------------------------ in the proxy */

void
guard_init (const sigset_t *signals)
{
  guard.signals = *signals;
}

bool
guard_start (void)
{
  static alignas (max_align_t) char stack[STACK_BYTES];

  /* After a crash, a core dump would wait for the hanging thread. */
  guard.was_dumpable |= prctl (PR_GET_DUMPABLE) == 1;
  prctl (PR_SET_DUMPABLE, 0);
  if (guard.pid != 0)
    return true;
  guard.signalfd = signalfd (-1, &guard.signals, SFD_CLOEXEC);
  if (guard.signalfd == -1)
    return false;
  guard.proxy = getpid ();
  guard.exit_status = EXIT_FAILURE;
  guard.is_proxy_alive = 1;
  syscall (SYS_set_tid_address, &guard.is_proxy_alive);
  pid_t pid = __clone (run_guard, stack + sizeof stack,
                       CLONE_VM | CLONE_FILES | CLONE_FS | CLONE_PARENT |
                         CLONE_PIDFD,
                       NULL, &guard.pidfd);

  if (pid == -1) {
    close (guard.signalfd);
    return false;
  }
  guard.pid = pid;
  guard.is_main = process_report_main (pid);
  return true;
}

static bool
has_ended (int timeout_ms)
{
  struct pollfd process = { .fd = guard.pidfd, .events = POLLIN };

  return poll (&process, 1, timeout_ms) == 1;
}

static void
forget (void)
{
  close (guard.pidfd);
  close (guard.signalfd);
  guard.pid = 0;
}

bool
guard_stop (void)
{
  if (guard.was_dumpable)
    prctl (PR_SET_DUMPABLE, 1);
  if (guard.pid == 0)
    return true;
  if (guard.is_main)
    return false;
  pidfd_send_signal (guard.pidfd, SIGKILL, NULL, 0);
  while (!has_ended (-1))
    ;
  forget ();
  return true;
}

pid_t
guard_pid (void)
{
  return guard.pid;
}

int
guard_wait_for_signal (void)
{
  static const struct timespec limit = { .tv_nsec = CHECK_NS };

  for (;;) {
    int number = guard.pid != 0 ? sigtimedwait (&guard.signals, NULL, &limit)
                                : sigwaitinfo (&guard.signals, NULL);

    if (guard.pid != 0 && has_ended (0)) {
      forget ();
      if (guard.is_main)
        return SIGTERM;
    }
    if (number != -1)
      return number;
  }
}

/* The guard then waits for the proxy's end, instead of checking it later. */
static void
announce_end (void)
{
  if (guard.pid != 0)
    pidfd_send_signal (guard.pidfd, SIGIO, NULL, 0);
}

void
guard_prepare_exit (int status)
{
  guard.exit_status = status;
  announce_end ();
}

void
guard_exec (const char *program, char **words)
{
  guard.program = program;
  guard.words = words;
  announce_end ();
  _exit (EXIT_SUCCESS);
}
