/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * process.c: settings of the process.  If the kernel refuses one, the server
 * works without it.
 */
#include "process.h"

#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "notice.h"

/* On most systems, linux/prctl.h is too old to define these. */
#ifndef PR_FUTEX_HASH
#define PR_FUTEX_HASH           78
#define PR_FUTEX_HASH_SET_SLOTS 1
#endif

enum {
  SERVER_DESCRIPTORS = 256,
  PROXY_DESCRIPTORS = 128,
  /* Number of slots in the kernel's futex hash table for this process.  The
   * number must be a power of two.  Each slot takes 64 bytes.
   */
  FUTEX_SLOTS = 1024,
};

static rlim_t limit = RLIM_INFINITY;

/* ------------------------------------------------------------ properties */

static void
raise_descriptor_limit (void)
{
  struct rlimit files;

  if (getrlimit (RLIMIT_NOFILE, &files) == -1)
    return;
  limit = files.rlim_cur;
  files.rlim_cur = files.rlim_max;
  if (setrlimit (RLIMIT_NOFILE, &files) == 0)
    limit = files.rlim_cur;
}

/* Makes this process an IO flusher.  If the client is the kernel of this
 * machine (nbd-client, nbdfuse) and has too many dirty pages, the kernel blocks
 * processes that write files.  This process must not be blocked, because the
 * kernel needs it to write back those pages.
 *
 * The kernel blocks an IO flusher only if the disk that the flusher writes to
 * has too many dirty pages.  Also, a flusher's memory allocations never start
 * writeback of other processes' pages.
 *
 * The setting needs CAP_SYS_RESOURCE and Linux 5.6.
 */
static void
become_io_flusher (void)
{
#ifdef PR_SET_IO_FLUSHER
  if (prctl (PR_SET_IO_FLUSHER, 1, 0, 0, 0) == -1)
    notice_debug ("not an IO flusher: %m");
#endif
}

void
process_prepare (void)
{
  raise_descriptor_limit ();
  become_io_flusher ();
}

/* nbdkit has 16 threads for each connection, and a proxy has 16 connections.
 * So a few hundred threads sleep, each on a futex.  Since Linux 6.17, each
 * process has its own table of futexes, with only 16 entries on a small
 * machine.  A larger table makes each wake-up faster.
 */
void
process_prepare_threads (void)
{
  if (prctl (PR_FUTEX_HASH, PR_FUTEX_HASH_SET_SLOTS, FUTEX_SLOTS, 0, 0) == -1)
    notice_debug ("no larger table of futexes: %m");
}

/* ----------------------------------------------------------- descriptors */

/* Are at most RESERVED descriptors left? */
static bool
only_reserved_left (rlim_t reserved)
{
  int lowest_free = eventfd (0, EFD_CLOEXEC);

  if (lowest_free == -1)
    return true;
  close (lowest_free);
  return limit != RLIM_INFINITY && (rlim_t) lowest_free + reserved >= limit;
}

static rlim_t
at_most (rlim_t share, rlim_t most)
{
  return share < most ? share : most;
}

bool
process_is_at_client_limit (void)
{
  return only_reserved_left (at_most (limit / 3, SERVER_DESCRIPTORS));
}

bool
process_is_at_plain_client_limit (void)
{
  return only_reserved_left (at_most (limit / 3, SERVER_DESCRIPTORS) +
                             at_most (limit / 8, PROXY_DESCRIPTORS));
}

uint64_t
process_descriptor_limit (void)
{
  return limit;
}

/* ---------------------------------------------------------------- systemd */

void
process_report_ready (void)
{
  sd_notify (0, "READY=1");
}

void
process_report_busy (void)
{
  sd_notify (0, "EXTEND_TIMEOUT_USEC=120000000");
}

bool
process_report_main (int64_t pid)
{
  return sd_notifyf (0, "MAINPID=%" PRIi64, pid) > 0;
}

/* ------------------------------------------------------------------ /proc */

static bool
is_blocked (const char *stat_path)
{
  FILE *file = fopen (stat_path, "re");
  char line[64] = "";

  if (file == NULL)
    return false;
  const char *name_end = fgets (line, sizeof line, file) != NULL
    ? strrchr (line, ')')
    : NULL;

  fclose (file);
  return name_end != NULL && strncmp (name_end, ") D", 3) == 0;
}

bool
process_has_blocked_thread (void)
{
  bool found = false;
  glob_t threads;

  if (glob ("/proc/self/task/*/stat", GLOB_NOSORT, NULL, &threads) != 0)
    return true;
  for (size_t i = 0; i < threads.gl_pathc && !found; i++)
    found = is_blocked (threads.gl_pathv[i]);
  globfree (&threads);
  return found;
}

void
process_host_name (char *name, size_t size)
{
  if (gethostname (name, size) == -1)
    name[0] = '\0';
  name[strcspn (name, ".")] = '\0';
}

bool
process_boot_id (char text[PROCESS_BOOT_ID])
{
  FILE *file = fopen ("/proc/sys/kernel/random/boot_id", "re");
  bool found;

  if (file == NULL)
    return false;
  found = fscanf (file, "%36s", text) == 1 &&
    strlen (text) == PROCESS_BOOT_ID - 1;
  fclose (file);
  return found;
}

void
process_name (int64_t pid, char *name, size_t size)
{
  char path[64], command[32] = "";
  FILE *file;

  snprintf (path, sizeof path, "/proc/%" PRIi64 "/comm", pid);
  file = fopen (path, "re");
  if (file != NULL && fgets (command, sizeof command, file) != NULL)
    command[strcspn (command, "\n")] = '\0';
  if (file != NULL)
    fclose (file);
  snprintf (name, size,
            command[0] != '\0' ? "%s (process %" PRIi64 ")"
                               : "%sprocess %" PRIi64,
            command, pid);
}
