/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * exposure.h: detects a port that other machines can use without a key.
 */
#ifndef DUET_EXPOSURE_H
#define DUET_EXPOSURE_H

#include <sys/socket.h>

#include "conf.h"

#define EXPOSURE_RISK "anybody who reaches it can read and write the volume"
/* For a file of which exposure_is_refused is true. */
#define EXPOSURE_REFUSAL                                                     \
  "the NBD port needs no key, so " EXPOSURE_RISK                             \
  ".  Create a key with \"psktool -u duet -p FILE\", copy it to the nodes "  \
  "and clients, and add the line nbd-tls-psk=FILE.  If you trust the whole " \
  "network, add the line insecure=yes"

enum { EXPOSURE_TEXT = 512 };

/* Does CONF give a node such a port?  Asks no name server, so each host name
 * except "localhost" counts as reachable from other machines.
 */
bool exposure_of_conf (const struct volume_conf *conf);
/* Is it such a port, and does CONF lack insecure=yes? */
bool exposure_is_refused (const struct volume_conf *conf);
/* Has CONF a key in a line nbdkit=, but does not say whether TLS is required?
 */
bool exposure_has_implied_tls (const struct volume_conf *conf);
/* Is host-http= no loopback address, and does CONF lack host-http-expose=? */
bool exposure_refuses_page (const struct volume_conf *conf);

/* For a server that needs no key from its clients and listens at ADDRESS.  If
 * other machines can reach ADDRESS, writes the problem and its remedy to TEXT,
 * and returns true.  Unless IS_ALLOWED, the text is for a refused start.
 */
bool exposure_of_listener (const struct sockaddr *address, bool is_allowed,
                           char text[EXPOSURE_TEXT]);

#endif /* DUET_EXPOSURE_H */
