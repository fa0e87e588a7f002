/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedules.h: the settings snapshots=, backups= and backup-folder=.
 */
#ifndef DUET_SCHEDULES_H
#define DUET_SCHEDULES_H

#include "base/retain.h"
#include "conf.h"

enum schedule_kind { SCHEDULE_SNAPSHOTS, SCHEDULE_BACKUPS, SCHEDULE_KINDS };

/* These return NULL, or what is wrong with VALUE. */
const char *schedules_check (const char *value);
const char *schedules_check_folder (const char *value);

/* Returns the key of KIND, such as "snapshots". */
const char *schedules_key (enum schedule_kind kind);
/* Parses the VALUE of such a key.  For NULL or "none", no rules exist. */
struct retain_rules schedules_parse (const char *value);

/* Returns the folder for the backups of the volume or pair with CONF, or NULL.
 * HOST becomes the only host that has the folder, or "".  CONF may be NULL.
 */
const char *schedules_folder (const struct volume_conf *conf,
                              char host[CONF_HOST]);

#endif /* DUET_SCHEDULES_H */
