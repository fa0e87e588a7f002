/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-probe.c: writes, syncs and reads one block in each pool.
 *
 * No signal ends a process that waits for a hung disk.  So each probe is a
 * child process, which duetctl can leave behind.  The child holds a lock, and
 * the next probe of that pool begins only when the lock is free.
 */
#include "pool-probe.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "base/free-space.h"
#include "files.h"
#include "pool.h"

#define NAMED_FILE ".duet-check"

enum { BLOCK = 4096, FULL_BYTES = 1 << 20, POLL_MS = 10 };

/* ---------------------------------------------------------------- the child */

/* A file without a name leaves nothing behind in a crash.  But ZFS logs no
 * write to such a file, so its sync would not reach the disk.
 */
static int
create_file (const char *folder)
{
  const char *path = files_text ("%s/" NAMED_FILE, folder);
  int fd = open (folder, O_TMPFILE | O_RDWR, 0600);

  if (fd == -1 ? errno != EOPNOTSUPP : !fileio_is_on_zfs (fd))
    return fd;
  cleanup_close (&fd);
  unlink (path);
  return open (path, O_CREAT | O_EXCL | O_RDWR, 0600);
}

/* Returns 0, or the error of *STEP. */
static int
store_and_read (const char *folder, enum pool_step *step)
{
  static alignas (BLOCK) uint8_t written[BLOCK], found[BLOCK];
  CLEANUP_CLOSE int fd = create_file (folder);

  /* A file system that compresses would not store zeros. */
  arc4random_buf (written, BLOCK);
  *step = POOL_STEP_WRITE;
  if (fd == -1 || fileio_write (fd, written, BLOCK, 0) == -1)
    return errno;
  *step = POOL_STEP_SYNC;
  if (fdatasync (fd) == -1)
    return errno;
  *step = POOL_STEP_READ;
  posix_fadvise (fd, 0, 0, POSIX_FADV_DONTNEED);
  if (fileio_read (fd, found, BLOCK, 0) == -1)
    return errno;
  return memcmp (written, found, BLOCK) == 0 ? 0 : EBADMSG;
}

/* Returns like store_and_read. */
static int
test_pool (const struct volume_conf *pair, const char *pool,
           enum pool_step *step)
{
  char folder[POOL_PATH];
  struct free_space space;

  *step = POOL_STEP_LABEL;
  if (pool_has_other_label (pair, pool, NULL))
    return EMEDIUMTYPE;
  *step = POOL_STEP_WRITE;
  if (!pool_folder_is_writable (pool_root (pair, pool, folder)))
    return errno;
  /* A write into a full thin pool can make the kernel stop the file system. */
  if (free_space_of_path (folder, &space) && space.free_bytes < FULL_BYTES)
    return ENOSPC;
  int error = store_and_read (folder, step);

  /* One bad sector is no failed disk, so try another file. */
  if (error != 0 && *step == POOL_STEP_READ)
    error = store_and_read (folder, step);
  unlink (files_text ("%s/" NAMED_FILE, folder));
  if (error == 0)
    pool_set_label (pair, pool);
  return error;
}

/* The child must keep no other lock, and no pipe of ssh. */
static _Noreturn void
run_child (const struct volume_conf *pair, const char *pool, int lock,
           struct pool_probe *shared)
{
  dup2 (lock, STDIN_FILENO);
  close_range (STDOUT_FILENO, ~0U, 0);
  shared->error = test_pool (pair, pool, &shared->step);
  shared->has_ended = true;
  _exit (0);
}

/* --------------------------------------------------------------- the parent */

struct attempt {
  const char *pool;
  pid_t child; /* 0: not started; -1: ended */
  char statistics[64];
  uint64_t requests;
};

/* Returns the number of completed reads and writes of the pool's block device.
 * ZFS has no such device, so it never shows progress.
 */
static uint64_t
count_requests (const struct attempt *attempt)
{
  FILE *file = fopen (attempt->statistics, "re");
  uint64_t reads = 0, writes = 0;

  if (file == NULL)
    return 0;
  int count = fscanf (file, "%" SCNu64 " %*u %*u %*u %" SCNu64, &reads,
                      &writes);

  fclose (file);
  return count == 2 ? reads + writes : 0;
}

static void
prepare (const struct volume_conf *pair, struct attempt *attempt,
         struct pool_probe *probe)
{
  char folder[POOL_PATH];
  struct statx found;

  if (pools_is_missing (pair, attempt->pool, NULL)) {
    *probe = (struct pool_probe){ .has_ended = true, .error = ENOMEDIUM };
    attempt->child = -1;
  }
  else if (statx (AT_FDCWD, pool_root (pair, attempt->pool, folder),
                  AT_STATX_DONT_SYNC, 0, &found) == 0) {
    snprintf (attempt->statistics, sizeof attempt->statistics,
              "/sys/dev/block/%u:%u/stat", found.stx_dev_major,
              found.stx_dev_minor);
    attempt->requests = count_requests (attempt);
  }
}

/* Starts the child if it can.  Returns true if the child has ended. */
static bool
advance (const struct volume_conf *pair, struct attempt *attempt,
         struct pool_probe *shared)
{
  if (attempt->child != 0)
    return waitpid (attempt->child, NULL, WNOHANG) == attempt->child;
  FILE *lock = files_lock (
    files_text ("/run/duet-pools/%s.lock", attempt->pool), LOCK_EX | LOCK_NB);

  if (lock == NULL)
    return false;
  pid_t child = fork ();

  if (child == 0)
    run_child (pair, attempt->pool, fileno (lock), shared);
  attempt->child = child > 0 ? child : 0;
  fclose (lock);
  return false;
}

/* No probe can notice that ZFS ignores its sync.  Call this only for a pool
 * that has just worked, because zfs waits for a hung one.
 */
static bool
ignores_syncs (const struct volume_conf *pair, const char *pool)
{
  char folder[POOL_PATH];

  if (!files_exists ("/dev/zfs"))
    return false;
  if (!files_exists (pools_data_folder (pair, pool, folder)))
    pool_root (pair, pool, folder);
  return run_limited (
           WORDS ("sh", "-c",
                  "zfs get -H -o value sync \"$0\" | grep -qx disabled",
                  folder),
           RUN_SILENT, POOL_SLOW_MS) == 0;
}

void
pool_probe_all (const struct volume_conf *pair, struct strings pools,
                struct pool_probe *probes)
{
  size_t count = pools.count, size = (count + 1) * sizeof *probes;
  CLEANUP_FREE struct attempt *attempts = calloc (count + 1, sizeof *attempts);
  struct pool_probe *shared = mmap (NULL, size, PROT_READ | PROT_WRITE,
                                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  uint64_t began_ms = clock_ms ();
  bool waits = true;

  if (attempts == NULL || shared == MAP_FAILED)
    abort ();
  for (size_t i = 0; i < count; i++) {
    attempts[i].pool = pools.at[i];
    probes[i] = (struct pool_probe){ .has_ended = false };
    prepare (pair, &attempts[i], &probes[i]);
  }
  for (; waits && clock_ms () < began_ms + POOL_WAIT_MS;
       run_sleep_ms (POLL_MS)) {
    waits = false;
    for (size_t i = 0; i < count; i++) {
      if (attempts[i].child != -1 && advance (pair, &attempts[i], &shared[i])) {
        probes[i] = shared[i];
        probes[i].took_ms = clock_ms () - began_ms;
        attempts[i].child = -1;
      }
      waits |= attempts[i].child != -1;
    }
  }
  for (size_t i = 0; i < count; i++) {
    probes[i].has_progress = count_requests (&attempts[i]) !=
      attempts[i].requests;
    probes[i].ignores_syncs = probes[i].has_ended && probes[i].error == 0 &&
      ignores_syncs (pair, attempts[i].pool);
  }
  munmap (shared, size);
}
