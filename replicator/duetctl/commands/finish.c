/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * finish.c: duetctl finish: resumes each task (host/task.h).
 */
#include "duetctl/volume/delete.h"
#include "duetctl/apply/apply.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/mirror/mirror.h"
#include "duetctl/cluster/cluster.h"

/* Each returns the exit status, or PEER_LOST. */
static int (*const resume[TASK_KINDS]) (const char *name) = {
  [TASK_RENAME] = rename_finish,     [TASK_POOL] = pool_task_finish,
  [TASK_DELETE] = delete_finish,     [TASK_CREATE] = create_finish,
  [TASK_APPLY] = apply_finish,       [TASK_WITNESS] = apply_finish_witness,
  [TASK_MIRROR] = mirror_finish_add, [TASK_PROMOTE] = mirror_finish_promote,
  [TASK_PLACE] = sync_finish,        [TASK_ROLLBACK] = rollback_finish,
};

struct task {
  enum task_kind kind;
  const char *name;
};

static int
resume_task (const void *argument)
{
  const struct task *task = argument;

  return resume[task->kind](task->name);
}

/* A task of a volume has steps on this host that must not wait for the other
 * one, so only this host is surveyed.  The other one checks the ids of each
 * call.
 */
static int
finish_task (enum task_kind kind, const char *name)
{
  struct task task = { kind, name };
  struct change_work work = { .kind = REQUEST_OTHER,
                              .run = resume_task,
                              .argument = &task };

  if (!conf_is_volume (name) || !task_exists (name, kind))
    return EXIT_OK;
  outcome_note (true);
  int status = kind <= TASK_CREATE ? change_volumes (&work)
                                   : resume_task (&task);
  if (status == PEER_LOST || (status == EXIT_OK && task_exists (name, kind)))
    return EXIT_UNREACHABLE;
  return status;
}

int
run_finish (const struct command_line *line)
{
  int status = EXIT_OK;

  task_begin_finishing ();
  outcome_note (false);
  for (enum task_kind kind = 0; kind < TASK_KINDS; kind++) {
    AUTO (strings, names) = {};

    if (line->volume != NULL)
      lists_add_text (&names, "%s", line->volume);
    else
      names = task_list (kind);
    vector_foreach (name, names) {
      int one = finish_task (kind, *name);

      if (one != EXIT_OK)
        status = one;
    }
  }
  return status;
}
