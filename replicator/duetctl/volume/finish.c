/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * finish.c: duetctl finish: resumes each task (host/task.h).
 */
#include "delete.h"
#include "duetctl/apply/apply.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "duetctl/mirror/mirror.h"

/* Each returns the exit status, or PEER_LOST. */
static int (*const resume[TASK_KINDS]) (const char *name) = {
  [TASK_RENAME] = rename_finish,     [TASK_POOL] = pool_task_finish,
  [TASK_DELETE] = delete_finish,     [TASK_CREATE] = create_finish,
  [TASK_APPLY] = apply_finish,       [TASK_WITNESS] = apply_finish_witness,
  [TASK_MIRROR] = mirror_finish_add, [TASK_PROMOTE] = mirror_finish_promote,
  [TASK_ROLLBACK] = rollback_finish,
};

/* Works on the tasks of KIND, for VOLUME or for all names if it is NULL. */
static int
finish_kind (enum task_kind kind, const char *volume)
{
  DIR *folder = opendir (conf_folder ());
  char name[CONF_VOLUME];
  enum task_kind found;
  int status = EXIT_OK;

  while (folder != NULL && task_next (folder, name, &found)) {
    if (found != kind || (volume != NULL && strcmp (volume, name) != 0))
      continue;
    int one = resume[kind](name);

    if (one == PEER_LOST || (one == EXIT_OK && task_exists (name, kind)))
      one = EXIT_UNREACHABLE;
    if (one != EXIT_OK)
      status = one;
  }
  if (folder != NULL)
    closedir (folder);
  return status;
}

int
run_finish (const struct command_line *line)
{
  int status = EXIT_OK;

  task_begin_finishing ();
  for (enum task_kind kind = 0; kind < TASK_KINDS; kind++) {
    int one = finish_kind (kind, line->volume);

    if (one != EXIT_OK)
      status = one;
  }
  return status;
}
