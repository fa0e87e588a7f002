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
#include "duetctl/run/request.h"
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

/* Sends CHANGE to each other host, until one fails.  *LAST is that host. */
static int
send_to_others (const struct volume_conf *pair,
                const struct pool_change *change, const char **last)
{
  enum request_id id = change->folders != NULL ? REQ_ADD_POOL : REQ_REMOVE_POOL;
  int status = EXIT_OK;

  volume_foreach_other (node, pair)
    if (status == EXIT_OK) {
      *last = node->name;
      status = request_run (change->peer_via, node, id,
                            AS (pool_change, change));
    }
  return status;
}

static int
match_peer (const struct volume_conf *pair, const struct pool_task *task)
{
  const struct conf_line *line = pools_find (pair, task->pool);
  const struct pool_change change = { task->pool,
                                      line != NULL ? pools_folders (line)
                                                   : NULL,
                                      .peer_via = task->peer_via };

  return send_to_others (pair, &change, &(const char *){ "" });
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

/* Sends CHANGE to the other host under a task, which stays if that host may
 * have changed.  Returns the exit status, or PEER_LOST.
 */
static int
change_peer (const struct volume_conf *pair, const struct pool_change *change)
{
  const struct pool_task task = { change->name, change->peer_via };
  const char *host = "the other host";
  /* If the other host refuses an earlier task, this command may be the fix. */
  int status = resume ();

  if (status != PEER_LOST)
    status = task_write (PAIR_NAME, TASK_POOL, AS (pool_task, &task))
      ? send_to_others (pair, change, &host)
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
              change->name, host);
  return status;
}

bool
pool_task_change (const struct volume_conf *pair,
                  const struct pool_change *change, const char *text)
{
  bool done;

  if (pair->node_count == 1 || change->peer_via == NULL)
    return store_pair (pair, text);
  volume_foreach_other (node, pair)
    if (!request_check_release (change->peer_via, node))
      return false;
  done = change_peer (pair, change) == EXIT_OK && store_pair (pair, text);
  if (done)
    task_end (PAIR_NAME, TASK_POOL);
  else if (task_exists (PAIR_NAME, TASK_POOL))
    task_finish_later ();
  return done;
}
