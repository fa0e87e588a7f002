/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-text.h: keeps the user's lines in each host's VOLUME.conf.
 */
#ifndef DUET_DUETCTL_VOLUME_TEXT_H
#define DUET_DUETCTL_VOLUME_TEXT_H

#include "cluster.h"

/* Returns the text OWN of the file PATH with the changes from BEFORE to AFTER.
 * A setting that OWN has changed too stays.  Returns NULL if one of the texts,
 * or the result, is invalid.  The caller frees the result.
 */
char *volume_text_merge (const char *path, const char *own, const char *before,
                         const char *after);
/* Merges the changes between the records STORED and cluster->record into each
 * VOLUME.conf.  Call it before STORED is replaced; it can be repeated.
 */
bool volume_text_follow (const struct cluster *cluster,
                         const struct cluster_record *stored);

#endif /* DUET_DUETCTL_VOLUME_TEXT_H */
