/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * maintenance.h: at most one host of a pair or cluster is in maintenance.  A
 * cluster has that in its record.  A pair has it in a file on each host.
 */
#ifndef DUET_DUETCTL_MAINTENANCE_H
#define DUET_DUETCTL_MAINTENANCE_H

#include "duetctl/decide/downtime.h"
#include "duetctl/record/cluster-record.h"
#include "files.h"

#define MAINTENANCE_FILE files_text ("%s/maintenance.json", conf_folder ())

/* The text is valid until the end of the enclosing block. */
#define maintenance_end(state) \
  format_date (maintenance_time (state).until_s, (char[SIZE_TEXT]){ "" })

/* Returns what this host has stored. */
struct maintenance maintenance_load (void);
struct downtime maintenance_time (const struct maintenance *state);
bool maintenance_is_active (const struct maintenance *state);
/* Is STATE active, and about the host NAME? */
bool maintenance_has_host (const struct maintenance *state, const char *name);
/* Print a line if STATE, or the stored one, is active. */
void maintenance_print (const struct maintenance *state);
void maintenance_show (void);

#endif /* DUET_DUETCTL_MAINTENANCE_H */
