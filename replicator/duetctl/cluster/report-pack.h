/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * report-pack.h: compresses the reports, because each member of etcd keeps the
 * last 6,000 of them in memory.  docs/dev/disk-format.md has the format.
 */
#ifndef DUET_DUETCTL_REPORT_PACK_H
#define DUET_DUETCTL_REPORT_PACK_H

#include "duetctl/record/cluster-record.h"
#include "reported.h"

/* Returns the value for REPORT in etcd, which the caller frees.  It is
 * compressed if each of the record's HOSTS can read that, as their REPORTS
 * show.
 */
char *report_pack_encode (struct report *report, struct cluster_hosts hosts,
                          struct reports reports);
/* Parses such a VALUE.  Returns false if it is damaged. */
bool report_pack_decode (const char *value, struct report *report);

#endif /* DUET_DUETCTL_REPORT_PACK_H */
