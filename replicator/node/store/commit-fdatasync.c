/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commit-fdatasync.c: group commit: concurrent writes share an fdatasync.
 *
 * An fdatasync must not count for a write that came after its beginning.  After
 * one fdatasync has failed, no later one may count.
 *
 * A flush of the disk takes longer than the writes, and RWF_DSYNC would need
 * one flush for each write.  A leader does not wait for more writes: rounds
 * would be larger, but the throughput would be the same or lower.
 *
 * The fdatasyncs run in numbered rounds, one at a time.  A caller belongs to
 * the next round that begins:
 *   - No round is running: the caller leads a new round at once, in its own
 *     thread.  No other thread has to wake up.
 *   - A round is running: the first caller becomes the leader of the next round
 *     and sleeps on GO.  The callers after it are followers: they sleep on DONE
 *     until that round has ended.
 *
 * A follower that has called commit_start does not sleep.  It leaves a waiter
 * with the round, and the leader reports to it.
 *
 * At the end of a round, its leader (1) publishes the result, (2) wakes the
 * next leader, (3) wakes its followers, (4) reports to the waiters.  The next
 * leader takes the lock when it is awake, so callers that come before this
 * moment still belong to its round.  The followers do not take the lock, so
 * they do not delay the next leader.  A round costs at most two futex calls.
 *
 * Why the data of a caller is durable: its write had returned before the caller
 * took the lock and read BEGUN.  Its round is BEGUN + 1.  The leader of that
 * round increases BEGUN later, under the same lock, and calls fdatasync after
 * that.  The caller returns after DONE of that round, which is set after
 * fdatasync has returned.  So a caller waits for the rest of one round and for
 * one whole round.
 *
 * Why no caller sleeps forever: ELECTED, FOLLOWERS and RUNNING change only
 * under the lock.  At its end, a leader either sees the next leader and wakes
 * it, or clears RUNNING under the same lock, so that the next caller leads.
 * Followers exist only if their round has a leader.  GO and DONE are set before
 * the wake-up, and FUTEX_WAIT compares them again in the kernel.  They are set
 * under the lock, so a slow leader cannot overwrite a newer value.  Its late
 * wake-up has no effect.
 *
 * Why two DONE words are enough: followers of round n + 2 come after round n +
 * 1 has begun.  Then round n has ended, and its followers and waiters were
 * taken from the lists.  If a follower of round n still sleeps, it finds DONE
 * at n or at n + 2, and both wake it.  Numbers are compared by their
 * difference, so they may overflow.
 *
 * Why an error is final: the kernel reports a failed write only once, to one
 * fdatasync of the open file, and may have dropped the data.  The next
 * fdatasync would succeed.  So rounds do not overlap, nothing else syncs this
 * open file, and after an error no round calls fdatasync.  Only
 * commit_start_over ends this state, and it gives up all earlier writes.
 *
 * The kernel also writes data back by itself.  It reports a failure once to
 * each open file.  So commit_check asks through a second open file, and cannot
 * take the error away from an fdatasync.
 */
#include "commit-fdatasync.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fileio.h"
#include "device-progress.h"
#include "base/clock.h"

struct commit {
  int fd;                  /* does not change */
  atomic_int error;        /* the first error; it stays */
  atomic_bool *has_failed; /* see commit_report_to; may be NULL */
  /* Futex words: stored under the lock, read without it. */
  _Atomic uint32_t done[2]; /* [n % 2]: the last round n that has ended */
  _Atomic uint32_t go;      /* the round that may begin */

  /* Protects the following fields.  Not held during system calls. */
  pthread_mutex_t lock;
  bool running;          /* there is a leader */
  bool elected;          /* there is a leader for round begun + 1 */
  uint32_t begun;        /* the last round that has begun */
  uint32_t followers[2]; /* [n % 2]: callers that sleep until round n ends */
  /* [n % 2]: callers of commit_start in round n, oldest first. */
  struct commit_waiter *waiters[2], **waiters_end[2];
  uint64_t syncs;
  uint64_t served;

  /* The number of writes, and how many of them an fdatasync has covered. */
  _Atomic uint64_t writes, synced_writes;
  _Atomic uint64_t began_ms; /* of the running fdatasync; 0: none */
  int watch_fd;              /* -1: none */
  /* Held from the kernel's report until "error" is set. */
  pthread_mutex_t watch_lock;

  /* Durations and numbers of callers of the fdatasyncs; not under the lock. */
  struct latency duration, group;
  _Atomic uint64_t slow_sync_ms;

  /* These do not change after commit_on_done. */
  void (*tell) (void *opaque, struct commit_waiter *list, int error);
  void *opaque;
};

struct commit *
commit_new (int fd)
{
  struct commit *commit = calloc (1, sizeof *commit);

  if (commit == NULL)
    return NULL;
  commit->fd = fd;
  commit->watch_fd = -1;
  pthread_mutex_init (&commit->watch_lock, NULL);
  for (unsigned side = 0; side < 2; side++)
    commit->waiters_end[side] = &commit->waiters[side];
  int error = pthread_mutex_init (&commit->lock, NULL);
  if (error != 0) {
    free (commit);
    errno = error;
    return NULL;
  }
  return commit;
}

void
commit_free (struct commit *commit)
{
  if (commit == NULL)
    return;
  assert (!commit->running);
  if (commit->watch_fd != -1)
    close (commit->watch_fd);
  pthread_mutex_destroy (&commit->watch_lock);
  pthread_mutex_destroy (&commit->lock);
  free (commit);
}

static void
lock (struct commit *commit)
{
  int error = pthread_mutex_lock (&commit->lock);
  assert (error == 0);
}

static void
unlock (struct commit *commit)
{
  int error = pthread_mutex_unlock (&commit->lock);
  assert (error == 0);
}

/* Sleeps until WORD has reached ROUND. */
static void
wait_for (_Atomic uint32_t *word, uint32_t round)
{
  for (;;) {
    uint32_t value = atomic_load_explicit (word, memory_order_acquire);

    if (value - round <= INT32_MAX)
      return;
    syscall (SYS_futex, word, FUTEX_WAIT_PRIVATE, value, NULL, NULL, 0);
  }
}

static void
wake (_Atomic uint32_t *word, int count)
{
  syscall (SYS_futex, word, FUTEX_WAKE_PRIVATE, count, NULL, NULL, 0);
}

int
commit_error (const struct commit *commit)
{
  return atomic_load (&commit->error);
}

int
commit_watch (struct commit *commit, const char *path)
{
  int fd = open (path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

  if (fd == -1)
    return -1;
  /* If a sandbox refuses the call, only an fdatasync can report errors. */
  int error = fileio_take_writeback_error (fd);

  if (error == ENOSYS || error == EPERM)
    close (fd);
  else
    commit->watch_fd = fd;
  return 0;
}

int
commit_switch_watch (struct commit *commit, int fd)
{
  if (commit->watch_fd == -1)
    return 0;
  pthread_mutex_lock (&commit->watch_lock);
  int r = fileio_reopen_as (fd, 0, commit->watch_fd);

  pthread_mutex_unlock (&commit->watch_lock);
  return r;
}

void
commit_report_to (struct commit *commit, atomic_bool *has_failed)
{
  commit->has_failed = has_failed;
  *has_failed = commit_error (commit) != 0;
}

void
commit_note_write (struct commit *commit)
{
  commit->writes++;
}

uint64_t
commit_writes (const struct commit *commit)
{
  return commit->writes;
}

uint64_t
commit_synced_writes (const struct commit *commit)
{
  return commit->synced_writes;
}

/* Keeps the first error.  Returns false if there was one already. */
static bool
set_error (struct commit *commit, int error)
{
  if (commit->has_failed != NULL)
    *commit->has_failed = true;
  return atomic_compare_exchange_strong (&commit->error, &(int){ 0 }, error);
}

/* The next program that opens the file does not learn of a reported error.  So
 * data that the disk may have lost must leave the cache now.
 */
static void
drop_cache (const struct commit *commit)
{
  fileio_drop_cache (commit->fd, 0, INT64_MAX);
}

int
commit_check (struct commit *commit)
{
  if (commit_error (commit) != 0 || commit->synced_writes == commit->writes)
    return commit_error (commit);
  pthread_mutex_lock (&commit->watch_lock);
  int error = fileio_take_writeback_error (commit->watch_fd);
  bool is_first = error != 0 && set_error (commit, error);

  pthread_mutex_unlock (&commit->watch_lock);
  if (is_first)
    drop_cache (commit);
  return commit_error (commit);
}

int
commit_start_over (struct commit *commit)
{
  if (commit_check (commit) == 0)
    return 0;
  fileio_take_writeback_error (commit->watch_fd);
  /* This proves nothing about earlier writes.  It makes all pages clean,
   * because the kernel does not drop dirty ones.
   */
  if (fileio_sync (commit->fd) == -1)
    return -1;
  drop_cache (commit);
  if (commit->has_failed != NULL)
    *commit->has_failed = false;
  atomic_store (&commit->error, 0);
  return 0;
}

/* Returns the result of the last round: 0, or -1 with errno. */
static int
result (struct commit *commit)
{
  int error = atomic_load_explicit (&commit->error, memory_order_relaxed);

  if (error == 0)
    return 0;
  errno = error;
  return -1;
}

/* Takes the list of waiters of round SIDE, and adds their number to COUNT. */
static struct commit_waiter *
take_waiters_locked (struct commit *commit, unsigned side, uint32_t *count)
{
  struct commit_waiter *list = commit->waiters[side], *waiter;

  for (waiter = list; waiter != NULL; waiter = waiter->next)
    (*count)++;
  commit->waiters[side] = NULL;
  commit->waiters_end[side] = &commit->waiters[side];
  return list;
}

static void
note_duration (struct commit *commit, uint64_t took_us)
{
  latency_add (&commit->duration, took_us);
  if (took_us / 1000 >= DEVICE_PROGRESS_WAIT_MS)
    commit->slow_sync_ms = clock_ms ();
}

uint64_t
commit_total_us (const struct commit *commit)
{
  return commit->duration.sum_us;
}

uint64_t
commit_slow_sync_ms (const struct commit *commit)
{
  return commit->slow_sync_ms;
}

/* Runs ROUND, which has begun.  Its leader calls this without the lock.  SELF
 * is 1 if the leader waits for the result, 0 if it is one of the waiters.
 */
static int
run_round (struct commit *commit, uint32_t round, bool failed, uint32_t self)
{
  unsigned side = round % 2;
  uint64_t began_us = clock_us (), writes = commit->writes;

  commit->began_ms = began_us / 1000;
  if (!failed && fileio_sync (commit->fd) == -1) {
    set_error (commit, errno); /* before a read can see the disk's old data */
    drop_cache (commit);
  }
  else if (!failed)
    commit->synced_writes = writes;
  commit->began_ms = 0;
  if (!failed)
    note_duration (commit, clock_us () - began_us);
  int r = result (commit);

  int saved = errno;
  lock (commit);
  assert (commit->running && commit->begun == round);
  bool elected = commit->elected;
  uint32_t followers = commit->followers[side];
  commit->running = elected;
  commit->followers[side] = 0;
  uint32_t served = self + followers;
  struct commit_waiter *waiters = take_waiters_locked (commit, side, &served);
  commit->served += served;
  /* After this store, the followers may read ERROR, see wait_for. */
  atomic_store_explicit (&commit->done[side], round, memory_order_release);
  atomic_store_explicit (&commit->go, round + 1, memory_order_release);
  unlock (commit);

  if (elected)
    wake (&commit->go, 1);
  if (followers > 0)
    wake (&commit->done[side], INT_MAX);
  if (!failed)
    latency_add (&commit->group, served);
  if (waiters != NULL)
    commit->tell (commit->opaque, waiters, r == 0 ? 0 : saved);
  errno = saved;
  return r;
}

/* Leads ROUND, the next round, which has no leader yet.  SELF as in run_round.
 * The caller holds the lock; it is released here.
 */
static int
lead (struct commit *commit, uint32_t round, uint32_t self)
{
  if (commit->running) {
    commit->elected = true;
    unlock (commit);
    wait_for (&commit->go, round);
    lock (commit);
    assert (commit->running && commit->elected);
    commit->elected = false;
  }
  assert (commit->begun + 1 == round);
  commit->running = true;
  commit->begun = round;
  bool failed = result (commit) == -1;
  if (!failed)
    commit->syncs++;
  unlock (commit);
  return run_round (commit, round, failed, self);
}

int
commit_sync (struct commit *commit)
{
  lock (commit);
  uint32_t round = commit->begun + 1;

  if (commit->running && commit->elected) {
    commit->followers[round % 2]++;
    unlock (commit);
    wait_for (&commit->done[round % 2], round);
    return result (commit);
  }
  return lead (commit, round, 1);
}

void
commit_on_done (struct commit *commit,
                void (*done) (void *opaque, struct commit_waiter *list,
                              int error),
                void *opaque)
{
  commit->tell = done;
  commit->opaque = opaque;
}

void
commit_start (struct commit *commit, struct commit_waiter *first,
              struct commit_waiter *last)
{
  lock (commit);
  uint32_t round = commit->begun + 1;

  last->next = NULL;
  *commit->waiters_end[round % 2] = first;
  commit->waiters_end[round % 2] = &last->next;
  if (commit->running && commit->elected)
    unlock (commit);
  else
    lead (commit, round, 0);
}

uint64_t
commit_began_ms (const struct commit *commit)
{
  return commit->began_ms;
}

void
commit_counts (struct commit *commit, uint64_t *syncs, uint64_t *served)
{
  lock (commit);
  *syncs = commit->syncs;
  *served = commit->served;
  unlock (commit);
}

void
commit_histograms (const struct commit *commit, struct latency_counts *duration,
                   struct latency_counts *group)
{
  latency_read (&commit->duration, duration);
  latency_read (&commit->group, group);
}
