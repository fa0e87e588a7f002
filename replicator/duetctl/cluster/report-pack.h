/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * report-pack.h: compresses the reports, because each member of etcd keeps the
 * last 6,000 of them in memory.  docs/disk-format.md has the format.
 */
#ifndef DUET_DUETCTL_REPORT_PACK_H
#define DUET_DUETCTL_REPORT_PACK_H

#include "duetctl/record/cluster-record.h"

/* Returns the new value for REPORT in etcd.  It is compressed if each of the
 * record's HOSTS can read that, as their decoded REPORTS show.
 */
json_t *report_pack_encode (json_t *report, struct cluster_hosts hosts,
                            json_t *reports);
/* Returns a new reference to the report in VALUE, or NULL if it is damaged. */
json_t *report_pack_decode (json_t *value);

#endif /* DUET_DUETCTL_REPORT_PACK_H */
