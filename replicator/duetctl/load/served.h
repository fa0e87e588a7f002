/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * served.h: the load of the guests that this host's nodes serve.  It is part of
 * the host's report in a cluster, for the page.
 */
#ifndef DUET_DUETCTL_SERVED_H
#define DUET_DUETCTL_SERVED_H

#include <jansson.h>

/* LIST is from volumes_json, with all volumes of this host.  Returns a new
 * object for the time since an earlier call.  It has
 * "read_bytes_per_second" and "write_bytes_per_second".  Its "volumes" has both
 * keys for each of the busiest volumes, by name.
 */
json_t *served_measure (const json_t *list);

#endif /* DUET_DUETCTL_SERVED_H */
