/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * maintenance.h: at most one host of a pair or cluster is in maintenance.  An
 * object with the keys "host", "since" and "until" says which one, and for how
 * long.  A cluster has it in its record.  A pair has it in a file on each host.
 *
 * The times are from the clock of that host.  If other clocks differed at the
 * beginning, "offsets" has the seconds that each of these hosts adds.
 */
#ifndef DUET_DUETCTL_MAINTENANCE_H
#define DUET_DUETCTL_MAINTENANCE_H

#include "duetctl/decide/downtime.h"
#include "files.h"

#define MAINTENANCE_FILE files_text ("%s/maintenance.json", conf_folder ())

#define maintenance_of(record) json_object_get (record, "maintenance")
/* The text is valid until the end of the enclosing block. */
#define maintenance_end(state) \
  format_date (maintenance_time (state).until_s, (char[SIZE_TEXT]){ "" })

/* Returns what this host has stored, or NULL.  Its time may be over. */
json_t *maintenance_load (void);
/* STATE may be NULL.  Its host is then "". */
const char *maintenance_host (const json_t *state);
struct downtime maintenance_time (const json_t *state);
bool maintenance_is_active (const json_t *state);
/* Is STATE active, and about the host NAME? */
bool maintenance_has_host (const json_t *state, const char *name);
/* Print a line if STATE, or the stored one, is active. */
void maintenance_print (const json_t *state);
void maintenance_show (void);

#endif /* DUET_DUETCTL_MAINTENANCE_H */
