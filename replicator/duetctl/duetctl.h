/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duetctl.h: the lower layers (README.md), and the operations that commands of
 * several folders use.
 */
#ifndef DUET_DUETCTL_H
#define DUET_DUETCTL_H

#include "host/host.h"

/* Translates the value of --to=, which may be a host name, to "this", "peer" or
 * "other".  NODE is the node's status.  Returns NULL after printing an error.
 */
const char *switchover_target (const char *to, const json_t *node);
/* Like ask, for a switchover. */
json_t *switchover_ask (const char *path, const char *to, bool end_plain);
/* Enlarges the volume whose primary listens on PATH, and waits for the end.
 * Returns the node's status if it has a result.  Sets the exit status.
 */
json_t *resize_volume (const char *path, uint64_t bytes, int *status);
/* Runs "duetctl take".  Returns the exit status. */
int take_volume (const char *volume, bool fence);
/* Runs "duetctl release", if this host is the holder and reaches a node that
 * serves.  Prints only errors.
 */
void take_release_if_held (const char *volume);

void status_show (FILE *out, const json_t *status);
/* Shows the status twice a second.  Stops after TIMES updates, or runs until
 * interrupted if TIMES is 0.  Returns the exit status.
 */
int status_watch (const char *path, uint64_t times);

/* Returns what was written between two snapshots, or since FROM if TO is NULL.
 * The answer has "ranges" with pairs of offset and length, and "size_bytes".
 * Returns NULL after printing an error.
 */
json_t *snapshot_ask_changes (const char *path, const char *from,
                              const char *to, int *status);

/* The program duet-start, which has its own arguments.  Returns an exit status
 * of sysexits.h.
 */
int start_main (int count, char **words);

#endif /* DUET_DUETCTL_H */
