/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirrors.h: how old the copies at other sites are.  "duetctl mirror" saves a
 * report for each mirror, on the pair and at the mirror.  The ages are computed
 * when a report is read, so they also grow if no round runs.
 */
#ifndef DUET_MIRRORS_H
#define DUET_MIRRORS_H

#include "base/schema.h"
#include "conf/conf.h"

/* Each mirror has a folder of its name in this folder. */
#define MIRRORS_FOLDER   "/var/lib/duet-mirror"
#define MIRRORS_REPORT   "report.json"
#define MIRRORS_SETTINGS "settings.json"
#define MIRRORS_VERIFIED "verified.json" /* the last comparison with the pair */
#define MIRRORS_CATALOG  "catalog.json"  /* exists only at the mirror */

/* Can a volume with CONF be mirrored from this host?  CONF may be NULL. */
bool mirrors_can_cover (const struct volume_conf *conf);

/* One volume at one mirror.  duet-api(7) explains the fields. */
struct mirror_row {
  const char *mirror, *volume, *text;
  uint64_t time, age_s, interval_s, left_bytes;
  bool is_late, is_slow, has_warning;
};

VECTOR (mirror_rows, struct mirror_row);
SCHEMA_DECLARE (mirror_rows);

/* Returns a row for each volume of each mirror.  A volume that a report should
 * have and lacks is listed too.  If a file of a mirror cannot be read, the
 * volume "*" is late.  If the monthly verify has failed, that volume has a
 * warning.
 */
struct mirror_rows mirrors_rows (void);
/* The same for one volume.  NAME is NULL if the volume has no configuration
 * file; such a volume has no mirror.
 */
struct mirror_rows mirrors_of_volume (uint64_t id, const char *name);

#endif /* DUET_MIRRORS_H */
