/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * metadata.h: reads the metadata of a copy, and remembers on the system disk
 * that a volume has had one here.
 *
 * After the loss of their disks, the nodes of a volume look like those of a new
 * one.  So VOLUME.node, beside VOLUME.conf, has the id of the first node that
 * has run here.
 */
#ifndef DUET_DUETCTL_METADATA_H
#define DUET_DUETCTL_METADATA_H

#include "conf/conf.h"
#include "format/generation.h"

/* Reads the metadata of the data FILE.  CONF may be NULL.  Sets errno after an
 * error.  It is ENOENT if no node was ever started.
 */
bool metadata_read (const struct volume_conf *conf, const char *file,
                    struct gen_record *record);

/* Returns the space of the copy with the data FILE, with its snapshots. */
uint64_t metadata_used_bytes (const char *file);

/* Writes VOLUME.node, unless that file exists or the copy has no metadata.
 * These three functions return false after printing an error.
 */
bool metadata_remember (const char *name, const struct volume_conf *conf);
/* Call this when NAME is deleted, or passes to a new volume. */
bool metadata_forget (const char *name);
bool metadata_rename (const char *name, const char *new_name);
/* If the node of NAME is blank, is that because a copy was lost or moved? */
bool metadata_has_existed (const char *name, const struct volume_conf *conf);

#endif /* DUET_DUETCTL_METADATA_H */
