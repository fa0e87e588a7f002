/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-stalls.h: asks the proxies of this host whether requests wait too long.
 */
#ifndef DUET_DUETCTL_PROXY_STALLS_H
#define DUET_DUETCTL_PROXY_STALLS_H

#include "health/rows.h"

/* If the proxy of a volume reports a stall or writes that are not stored, or
 * does not answer, its row gets that problem and is not healthy.  Only proxies
 * with clients or a write ring are asked.
 */
void proxy_stalls_add (struct volume_rows *rows);

#endif /* DUET_DUETCTL_PROXY_STALLS_H */
