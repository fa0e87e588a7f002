/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catalog.h: what the mirror has.  A state exists from the moment at which the
 * catalog lists it.  The catalog is replaced atomically, so the volumes of a
 * group get a state together.  Its array "volumes" has an entry for each copy:
 *
 *   id, volume, group   the volume on the pair
 *   copy                the name of its copy
 *   added, deleted      since when the pair has, or lacks, the volume
 *   states              the times of the complete states, oldest first
 *   segments            what the copy contains now (transfer.h)
 *   error, took_s       the result of the last round
 *   left_bytes, left_s  what remains of the running round
 *   promoted, step      the name of the promoted volume; see promote.c
 *
 * The catalog also has the keys "format", "number", which is that of the newest
 * copy, and "error", which says why the last connection has failed.
 */
#ifndef DUET_DUETCTL_CATALOG_H
#define DUET_DUETCTL_CATALOG_H

#include "mirror.h"

#define catalog_foreach(mirror, i, entry) \
  json_array_foreach (json_object_get ((mirror)->catalog, "volumes"), i, entry)

/* Saves the catalog, and the report for this machine. */
bool catalog_save (const struct mirror *mirror);
/* Returns the report that conf/mirrors.c reads. */
json_t *catalog_report (const struct mirror *mirror);

/* Adds new volumes, and follows renames and deletions.  VOLUMES is the answer
 * to "survey".
 */
void catalog_update (struct mirror *mirror, const json_t *volumes);
/* Deletes the copies of deleted volumes whose states have expired. */
void catalog_expire_deleted (struct mirror *mirror);

/* Does the pair have the volume of ENTRY, and is its copy not promoted? */
bool catalog_is_mirrored (const json_t *entry);
/* Returns 0 if ENTRY has no state. */
uint64_t catalog_newest (const json_t *entry);

/* Adds the state TIME to the array of entries GROUP, whose copies have this
 * content now.  TAKEN is the answer to "snapshot".  Returns false if a snapshot
 * cannot be created.  The caller saves the catalog, and then calls
 * catalog_delete_unlisted.
 */
bool catalog_add_state (const struct mirror *mirror, json_t *group,
                        uint64_t time, const json_t *taken);
void catalog_delete_unlisted (const struct mirror *mirror, const json_t *entry);

/* Returns the guest configuration in a state, or NULL without a message. */
json_t *catalog_guest (const struct mirror *mirror, const json_t *entry,
                       uint64_t time);

#endif /* DUET_DUETCTL_CATALOG_H */
