/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * save.h: saves a snapshot as a qcow2 file.
 */
#ifndef DUET_DUETCTL_SAVE_H
#define DUET_DUETCTL_SAVE_H

#include "duetctl/host/nbd-reader.h"

struct save_job {
  struct nbd_reader_backup_options options; /* with the nodes */
  const char *volume;                       /* NULL: unknown */
  /* The file of options.since, in the same folder.  NULL: SINCE.qcow2. */
  const char *base;
  /* Check the room first, and read the file back.  No part may exist. */
  bool is_unattended;
  uint64_t copied, size; /* the result, in bytes */
};

/* Returns false after printing an error. */
bool save_snapshot (struct save_job *job);

#endif /* DUET_DUETCTL_SAVE_H */
