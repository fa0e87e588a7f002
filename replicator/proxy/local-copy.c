/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * local-copy.c: keeps the descriptors that the local node has sent.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "local-copy.h"

struct local_copy *
local_copy_new (struct read_files *files)
{
  struct local_copy *copy = files->data != -1 ? malloc (sizeof *copy) : NULL;

  if (copy == NULL)
    return NULL;
  *copy = (struct local_copy){
    .page = read_page_map (files->page),
    .fd = files->data,
    .sums_fd = files->sums,
    .is_direct = (fcntl (files->data, F_GETFL) & O_DIRECT) != 0,
    /* Only files in memory can have seals. */
    .is_in_memory = fcntl (files->data, F_GET_SEALS) != -1,
    .refs = 1,
  };
  files->data = files->sums = -1;
  if (copy->page != NULL && copy->page->checksums.is_used &&
      copy->sums_fd == -1) {
    read_page_free (copy->page);
    copy->page = NULL;
  }
  return copy;
}

void
local_copy_free (struct local_copy *copy)
{
  close (copy->fd);
  if (copy->sums_fd != -1)
    close (copy->sums_fd);
  read_page_free (copy->page);
  free (copy);
}
