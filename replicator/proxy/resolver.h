/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolver.h: finds the addresses of a node.  Those that will probably answer
 * come first.
 */
#ifndef DUET_RESOLVER_H
#define DUET_RESOLVER_H

#include <stdint.h>

#include "conf/uri.h"
#include "net/paths.h"

struct resolver;

struct resolver_result {
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  size_t count;
};

/* Begins to look up the name in the background.  Returns NULL if there is no
 * memory.
 */
struct resolver *resolver_new (const struct uri *uri);
void resolver_free (struct resolver *resolver);

/* Stores the addresses of the node in RESULT.  If the first lookup is still
 * pending, waits for it until UNTIL_MS (clock_ms) or until CANCEL_FD is
 * readable.  Returns NULL, or an error message if there is no address.
 */
const char *resolver_find (struct resolver *resolver, int cancel_fd,
                           uint64_t until_ms, struct resolver_result *result);

/* Makes ADDRESS that of the unix socket PATH. */
void resolver_set_socket (struct lookup_address *address, const char *path);

/* Returns the paths to the node, or NULL unless there are several. */
struct paths *resolver_paths (struct resolver *resolver);

/* Prefers ADDRESS the next time, because it has answered.  Returns its path. */
int resolver_prefer (struct resolver *resolver,
                     const struct lookup_address *address);

/* Records that the node at the first address does not serve.  The next attempt
 * tries the other addresses first, because one host name may resolve to both
 * nodes.  This does not apply to a node with several paths.
 */
void resolver_demote (struct resolver *resolver);

#endif /* DUET_RESOLVER_H */
