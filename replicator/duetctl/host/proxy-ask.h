/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-ask.h: questions to the proxies of this host.
 */
#ifndef DUET_DUETCTL_PROXY_ASK_H
#define DUET_DUETCTL_PROXY_ASK_H

#include <jansson.h>

#include "exportname.h"

/* Asks for the description of EXPORT.  Each object in LIST names a "volume".
 * Only proxies with clients are asked, so no proxy is started.  Returns a new
 * object with the why= of each, by volume, or null if it has not answered.  A
 * proxy that does not know EXPORT describes the volume, and gives "".
 */
json_t *proxy_ask_all (const json_t *list, const char *export);
/* Asks the proxy of VOLUME to exit.  Returns true if it does. */
bool proxy_ask_to_exit (const char *volume);
/* Returns an object whose keys are the paths of the unix sockets that have
 * a client.
 */
json_t *proxy_ask_used_sockets (void);

#endif /* DUET_DUETCTL_PROXY_ASK_H */
