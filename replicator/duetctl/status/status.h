/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.h: the status of a node, and parts of tables, as text.
 */
#ifndef DUET_DUETCTL_STATUS_H
#define DUET_DUETCTL_STATUS_H

#include "duetctl/output/output.h"
#include "health/rows.h"

void status_show (FILE *out, const struct node_status *status);
/* Shows the status twice a second.  Stops after TIMES updates, or runs until
 * interrupted if TIMES is 0.  Returns the exit status.
 */
int status_watch (const char *path, uint64_t times);
/* Prints the resyncs in ROWS, and the time until they end.  Prints nothing if
 * there is no resync.
 */
void resyncs_show (const struct volume_rows *rows);

#endif /* DUET_DUETCTL_STATUS_H */
