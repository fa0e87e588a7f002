/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-copy.c: keeps the descriptors that the local node has sent.
 */
#include <fcntl.h>
#include <unistd.h>

#include "local-copy.h"

struct local_copy *
local_copy_new (struct read_files *files)
{
  struct read_page *page = files->data != -1 ? read_page_map (files->page)
                                             : NULL;
  struct local_copy *copy;

  if (page == NULL)
    return NULL;
  copy = job_new (sizeof *copy);
  *copy = (struct local_copy){
    .page = page,
    .fd = files->data,
    .is_direct = (fcntl (files->data, F_GETFL) & O_DIRECT) != 0,
    /* Only files in memory can have seals. */
    .is_in_memory = fcntl (files->data, F_GET_SEALS) != -1,
    .refs = 1,
  };
  files->data = -1;
  return copy;
}

static void
run_close (void *owner, void *job)
{
  struct local_copy *copy = job;

  (void) owner;
  close (copy->fd);
  read_page_free (copy->page);
}

void
local_copy_unref (struct local_copy *copy, struct jobs *jobs)
{
  if (copy != NULL && --copy->refs == 0)
    jobs_add (jobs, run_close, copy);
}
