/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-ask.h: questions to the proxies of this host.
 */
#ifndef DUET_PROXY_ASK_H
#define DUET_PROXY_ASK_H

#include <jansson.h>

#include "exportname.h"

/* Asks for the description of EXPORT.  Each object in LIST names a "volume".
 * Only proxies with clients are asked, so no proxy is started.  Returns a new
 * object with the why= of each, by volume, or null if it has not answered.  A
 * proxy that does not know EXPORT describes the volume, and gives "".
 */
json_t *proxy_ask_all (const json_t *list, const char *export);
/* The same for EXPORTNAME_UNSTORED.  It asks each proxy that has a write ring,
 * because the writes of a client that has ended count too.
 */
json_t *proxy_ask_unstored (const json_t *list);
/* Likewise returns the load of each proxy: "waiting_us", and the "totals".
 * These are "read", "write" and "flush", and each of them with "_bytes" and
 * with "_us".  A proxy that does not answer has none of them.
 */
json_t *proxy_ask_load (const json_t *list);
/* Asks the proxy of VOLUME to exit.  Returns true if it does. */
bool proxy_ask_to_exit (const char *volume);
/* Returns an object whose keys are the paths of the unix sockets that have
 * a client.
 */
json_t *proxy_ask_used_sockets (void);

#endif /* DUET_PROXY_ASK_H */
