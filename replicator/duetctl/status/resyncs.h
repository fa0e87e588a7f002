/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resyncs.h: shows the resync queue of this host.
 */
#ifndef DUET_RESYNCS_H
#define DUET_RESYNCS_H

#include <jansson.h>

/* Prints the resyncs in LIST, which comes from volumes_json, and the time until
 * they end.  Prints nothing if there is no resync.
 */
void resyncs_show (const json_t *list);

#endif /* DUET_RESYNCS_H */
