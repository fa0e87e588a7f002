/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * thin-status.c: runs `dmsetup status`, and saves its output.
 *
 * If the disk of a pool hangs, dmsetup can hang too, and no signal ends it.
 * The monitor must still send its mail.  So duetctl continues without dmsetup.
 * dmsetup inherits a lock with its error output, which prevents further ones.
 */
#include "thin-status.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/free-space.h"
#include "host.h"

#define NEW_STATUS FREE_SPACE_THIN_STATUS ".new"
#define ERRORS     FREE_SPACE_THIN_STATUS ".errors"

enum { LIMIT_MS = 3000 };

static bool
run_dmsetup (int output, int errors)
{
  /* Without --noflush, each pool would commit its metadata. */
  pid_t child = run_start (
    WORDS ("/sbin/dmsetup", "status", "--noflush", "--target", "thin-pool"),
    output, errors);
  int status = -1;

  if (child == -1)
    return false;
  struct pollfd exited = { .fd = pidfd_open (child, 0), .events = POLLIN };

  poll (&exited, 1, LIMIT_MS);
  if (exited.fd != -1)
    close (exited.fd);
  return waitpid (child, &status, WNOHANG) == child && status == 0;
}

void
thin_status_renew (void)
{
  const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC;
  CLEANUP_CLOSE int errors = -1, output = -1;

  if (access ("/sys/module/dm_thin_pool", F_OK) == 0)
    errors = open (ERRORS, flags, 0600);
  if (errors != -1 && flock (errors, LOCK_EX | LOCK_NB) == 0)
    output = open (NEW_STATUS, flags, 0600);
  if (output != -1 && fchmod (output, 0644) == 0 &&
      run_dmsetup (output, errors))
    rename (NEW_STATUS, FREE_SPACE_THIN_STATUS);
}
