/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair.h: operations that change which host serves or holds a volume.  An int
 * result is the exit status.
 */
#ifndef DUET_DUETCTL_PAIR_H
#define DUET_DUETCTL_PAIR_H

#include "duetctl/volume/take.h"

/* Fills RECORDS, which is empty, with those (takeover.c) in the file PREFIX +
 * HOST, by volume name.  Returns false if the file cannot be read.
 */
bool records_read (const char *prefix, const char *host, struct pairs *records);
/* Stores RECORD, or deletes the volume's record if RECORD is "". */
int records_set (const char *prefix, const char *host, const char *volume,
                 const char *record);
/* A host that has created a linked clone alone has a record of it.  Returns
 * false after printing an error if this host lacks such a clone of TEMPLATE.
 */
bool records_check_clones (const char *prefix, const char *template);

/* Makes VOLUME usable on this host.  Sets *RESULT to what --json prints, unless
 * RESULT is NULL.
 */
int takeover_run (const struct takeover_request *request, const char *volume,
                  struct takeover_result *result);
/* Updates the record of VOLUME, and starts the resync of a blank peer.  If
 * VOLUME does not exist, removes its records.
 */
int takeover_refresh (const struct takeover_request *request,
                      const struct volume_conf *pair, const char *volume);

#endif /* DUET_DUETCTL_PAIR_H */
