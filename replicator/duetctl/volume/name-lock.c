/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * name-lock.c: see name-lock.h.
 */
#include "name-lock.h"

#include "duetctl/host/claim.h"
#include "duetctl/host/files.h"
#include "duetctl/host/task.h"

int
name_lock (const char *name, const char *via, bool first)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  return first && pair != NULL ? claim_take (&(struct claim){ name, pair, via })
                               : task_lock (name, first);
}
