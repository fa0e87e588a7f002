/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * migrate.h: converts the files that earlier releases have left.
 *
 * Each conversion can be interrupted and repeated, and writes only what 0.8 can
 * read.  The functions return false after printing an error.
 */
#ifndef DUET_DUETCTL_MIGRATE_H
#define DUET_DUETCTL_MIGRATE_H

#include "duetctl/host/files.h"
#include "duetctl/record/cluster-record.h"

/* --------------------------------------------------------------- migrate.c */

/* Converts all files of this host, after an installation. */
bool migrate_after_install (void);
/* The same, but only at the first call after a boot.  The files may have come
 * from a backup since the installation.
 */
bool migrate_after_boot (void);

/* --------------------------------------------------------- keep-defaults.c */

/* Adds the defaults of OLD_VERSION that have changed to each VOLUME.conf that
 * relies on them, and prints the new lines.
 */
bool keep_defaults (const char *old_version);

/* ------------------------------------------------------------- old-pools.c */

/* Makes this host safe against a missing pool.  IS_NEW: an earlier release may
 * have run since the boot.
 */
bool old_pools_repair (bool is_new);

/* ------------------------------------------------------------ old-mirror.c */

/* Converts the folders of the mirror NAME.  If its data disk is missing, this
 * changes nothing and succeeds.
 */
bool old_mirror_convert (const char *name);

/* ------------------------------------------------------------- old-queue.c */

/* Has RECORD a queue or a removal of release 0.8? */
bool old_queue_exists (const struct cluster_record *record);
/* Turns these into jobs, in a transaction.  No host may have that release any
 * more.  Returns false if there were none.
 */
bool old_queue_convert (struct cluster_record *record);

#endif /* DUET_DUETCTL_MIGRATE_H */
