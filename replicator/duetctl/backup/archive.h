/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * archive.h: the scheduled backups of one volume, in the folder NAME.ID of the
 * target.  docs/dev/disk-format.md describes its files.
 *
 *   archive.c        finds, adds and deletes them
 *   archive-chain.c  pure: which ones belong together, and which ones stay
 *   archive-check.c  checks the target, and the files of a backup
 */
#ifndef DUET_DUETCTL_ARCHIVE_H
#define DUET_DUETCTL_ARCHIVE_H

#include "base/retain.h"
#include "duetctl/host/files.h"

/* The endings of the files of a backup. */
#define ARCHIVE_IMAGE ".qcow2"
#define ARCHIVE_FACTS ".json"
#define ARCHIVE_NEW   ".new"

/* An increment needs the backup with the preceding number. */
struct archive_backup {
  uint64_t number, time;
  bool is_full;
};

VECTOR (archive_backups, struct archive_backup);

struct archive {
  char *folder;
  char name[CONF_VOLUME], id[ID_TEXT]; /* of the volume */
  struct archive_backups backups;      /* by number, because clocks can jump */
  FILE *lock;
};

VECTOR (archives, struct archive);

/* The content of the file with ARCHIVE_FACTS. */
struct archive_facts {
  bool exists;
  uint64_t size_bytes; /* of the volume */
  uint64_t file_bytes, checksum;
};

SCHEMA_DECLARE (archive_facts);

/* A function that returns false has printed an error. */

/* ---------------------------------------------------------------- archive.c */

/* Adds all archives in the folder TARGET to LIST, for reading. */
bool archive_find_all (struct archives *list, const char *target);
void archives_clear (struct archives *list);
/* Opens the archive of the volume ID for writing, and gives it NAME.  If
 * another host has locked it, the result has no lock, and must only be closed.
 */
bool archive_open (struct archive *archive, const char *target,
                   const char *name, const char *id);
void archive_close (struct archive *archive);
/* The caller frees the result. */
char *archive_path (const struct archive *archive,
                    const struct archive_backup *backup, const char *ending);
struct archive_facts archive_read_facts (const struct archive *archive,
                                         const struct archive_backup *backup);
/* Returns the backup on which an increment at TIME can be made, or NULL. */
const struct archive_backup *archive_find_base (const struct archive *archive,
                                                uint64_t time);
/* Adds BACKUP of a volume of SIZE bytes, whose image has ARCHIVE_NEW. */
bool archive_commit (struct archive *archive,
                     const struct archive_backup *backup, uint64_t size);
bool archive_drop_unfinished (const struct archive *archive);
bool archive_expire (struct archive *archive, const struct retain_rules *rules);

/* ---------------------------------------------------------- archive-chain.c */

/* Returns NULL if there is none. */
const struct archive_backup *archive_last (const struct archive *archive);
struct archive_backup archive_next (const struct archive *archive,
                                    uint64_t time, bool is_full);
/* Returns the full backup that BACKUP needs, or NULL if one of them is missing.
 */
const struct archive_backup *
archive_chain_start (const struct archive *archive,
                     const struct archive_backup *backup);
/* Must a backup at TIME begin a new chain? */
bool archive_chain_is_closed (const struct archive *archive, uint64_t time);
/* Returns the indexes of the backups to delete, the last one first. */
struct numbers archive_choose_expired (const struct archive *archive,
                                       const struct retain_rules *rules);

/* ---------------------------------------------------------- archive-check.c */

/* May backups of the volume with CONF be written to the folder TARGET? */
bool archive_check_target (const char *target, const struct volume_conf *conf);
/* Sets file_bytes and checksum in FACTS to those of the file PATH. */
bool archive_measure (const char *path, struct archive_facts *facts);
/* Reads each file that BACKUP needs, and checks that it is unchanged. */
bool archive_check_backup (const struct archive *archive,
                           const struct archive_backup *backup);

#endif /* DUET_DUETCTL_ARCHIVE_H */
