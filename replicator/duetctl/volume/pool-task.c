/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-task.c: changes a pool= line in pair.conf on both hosts.
 *
 * The change counts when this host has stored its file.  After an interruption,
 * the task (task.h) gives the other host the same line as this one.
 */
#include <sys/stat.h>

#include "base/fileio.h"
#include "duetctl/host/applied.h"
#include "duetctl/host/task.h"
#include "volumes.h"

/* The lock of the pair itself can be held for hours. */
#define LOCK PAIR_NAME ".pools"

struct pool_task {
  const char *pool, *peer_via;
};

SCHEMA_DECLARE (pool_task);
#define SELF pool_task
SCHEMA_STRUCT (pool_task, OBJECT, FIELD (pool, "pool"),
               FIELD (peer_via, "peer_via"));
#undef SELF

/* Runs WORDS on each other host, until one fails.  Sets *LAST to that host. */
static int
run_on_others (const struct volume_conf *pair, const char *via,
               const char *const *words, const char **last)
{
  int status = EXIT_OK;

  volume_foreach_other (node, pair)
    if (status == EXIT_OK) {
      *last = node->name;
      status = remote_run (via, node, words);
    }
  return status;
}

static int
match_peer (const struct volume_conf *pair, const struct pool_task *task)
{
  const char *pool = task->pool;
  const struct conf_line *line = pools_find (pair, pool);
  const char *words[] = { "pool",
                          line != NULL ? "add" : "remove",
                          "--second",
                          pool,
                          line != NULL ? pools_folders (line) : NULL,
                          NULL };

  return run_on_others (pair, task->peer_via, words, &(const char *){ "" });
}

/* The caller has the lock. */
static int
resume (void)
{
  AUTO (pool_task, task) = {};
  CLEANUP_CONF struct volume_conf *pair = NULL;
  int status;

  if (!task_read (PAIR_NAME, TASK_POOL, AS (pool_task, &task)))
    return EXIT_OK;
  pair = conf_files_read_pair ();
  status = pair != NULL ? match_peer (pair, &task) : EXIT_REFUSED;
  if (status == EXIT_OK)
    task_end (PAIR_NAME, TASK_POOL);
  return status;
}

int
pool_task_lock (bool first)
{
  return task_lock (LOCK, first);
}

int
pool_task_finish (const char *name)
{
  CLEANUP_CLOSE int lock = pool_task_lock (true);

  (void) name;
  return lock != -1 ? resume () : EXIT_REFUSED;
}

static bool
store_pair (const struct volume_conf *pair, const char *text)
{
  struct stat old;

  if (!applied_change (pair, text))
    return false;
  if (stat (pair->path, &old) == 0 &&
      fileio_replace (pair->path, text, old.st_mode & 0777, old.st_gid) == 0)
    return true;
  complain ("%s: %s", pair->path, fileio_error (errno, pair->path));
  return false;
}

/* Runs WORDS on the other host under a task, which stays if that host may have
 * changed.  Returns the exit status, or PEER_LOST.
 */
static int
change_peer (const struct volume_conf *pair, const char *pool,
             const char *peer_via, const char *const *words)
{
  const struct pool_task task = { pool, peer_via };
  const char *host = "the other host";
  /* If the other host refuses an earlier task, this command may be the fix. */
  int status = resume ();

  if (status != PEER_LOST)
    status = task_write (PAIR_NAME, TASK_POOL, AS (pool_task, &task))
      ? run_on_others (pair, peer_via, words, &host)
      : EXIT_REFUSED;
  /* In a cluster, the task undoes the change on the hosts before that one. */
  if (status != EXIT_OK && status != PEER_LOST) {
    if (pair->node_count == CONF_NODES)
      task_end (PAIR_NAME, TASK_POOL);
    else
      resume ();
  }
  if (status != EXIT_OK)
    complain ("pool %s: the command has failed on %s.  Nothing was changed on "
              "this host.",
              pool, host);
  return status;
}

bool
pool_task_change (const struct volume_conf *pair, const char *pool,
                  const char *peer_via, const char *const *words,
                  const char *text)
{
  bool done;

  if (pair->node_count == 1 || peer_via == NULL)
    return store_pair (pair, text);
  done = change_peer (pair, pool, peer_via, words) == EXIT_OK &&
    store_pair (pair, text);
  if (done)
    task_end (PAIR_NAME, TASK_POOL);
  else if (task_exists (PAIR_NAME, TASK_POOL))
    task_finish_later ();
  return done;
}
