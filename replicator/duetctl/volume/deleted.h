/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * deleted.h: the copies that "duetctl delete" keeps without --data.  Nothing
 * records them: they are the files of a pool that no volume uses.
 */
#ifndef DUET_DUETCTL_DELETED_H
#define DUET_DUETCTL_DELETED_H

#include "duetctl/host/files.h"

struct deleted_copy {
  const char *name, *pool, *host, *file;
  const char *id; /* of the volume; "": its metadata cannot be read */
  uint64_t size_bytes, used_bytes, deleted_s;
  struct pairs settings; /* the lines that only this volume has had */
};

VECTOR (deleted_copies, struct deleted_copy);

/* What one or several hosts have. */
struct deleted_list {
  bool exists;
  struct deleted_copies copies;
  struct strings live_ids;      /* of the volumes that exist */
  struct strings missing_hosts; /* they have not answered */
  struct strings begun_names;   /* their creation is not complete */
};

SCHEMA_DECLARE (deleted_copies);
SCHEMA_DECLARE (deleted_list);

/* Stores the settings of CONF with the copy that has the data FILE. */
void deleted_keep_settings (const struct volume_conf *conf, const char *file);
/* Returns them.  META is the path of its metadata. */
struct pairs deleted_read_settings (const char *meta);
/* Returns the data files of this host that no volume uses, with their pools. */
struct pairs deleted_find_files (const struct volume_conf *pair);
/* Describes them.  After printing an error, the result does not exist. */
struct deleted_list deleted_list_here (void);
/* The same for all hosts, if VIA is not NULL.  A copy of a volume that still
 * exists on any host is left out.
 */
struct deleted_list deleted_list_all (const char *via);
/* Keeps the commands apart that use or remove the deleted copies of NAME.  It
 * is like name_lock, whose lock such a command takes later.
 */
int deleted_lock (const char *name, const char *via, bool first);
/* Deletes the files of the deleted volume NAME in POOL, if it has this ID.
 * Returns the exit status.
 */
int deleted_purge_here (const char *name, const char *pool, const char *id);

#endif /* DUET_DUETCTL_DELETED_H */
