/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirrors.h: how old the copies at other sites are.  "duetctl mirror" saves a
 * report for each mirror, on the pair and at the mirror.  The ages are computed
 * when a report is read, so they also grow if no round runs.
 */
#ifndef DUET_MIRRORS_H
#define DUET_MIRRORS_H

#include <jansson.h>
#include <stdint.h>

/* Each mirror has a folder of its name in this folder. */
#define MIRRORS_FOLDER "/var/lib/duet-mirror"
#define MIRRORS_REPORT "report.json"

/* Returns an array with an object for each volume of each mirror.  duetctl(1)
 * lists its keys.
 */
json_t *mirrors_list (void);
/* The same for one volume.  NAME is NULL if the volume has no configuration
 * file; such a volume has no mirror.
 */
json_t *mirrors_of_volume (uint64_t id, const char *name);

#endif /* DUET_MIRRORS_H */
