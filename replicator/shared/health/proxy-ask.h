/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-ask.h: questions to the proxies of this host.
 */
#ifndef DUET_PROXY_ASK_H
#define DUET_PROXY_ASK_H

#include <stddef.h>

#include "exportname.h"

/* The caller sets the volume.  The other fields begin as zeros. */
struct proxy_query {
  const char *volume;
  bool is_asked, has_answered;
  /* The why= of the answer.  A proxy that does not know the question describes
   * the volume, and gives "".
   */
  char why[EXPORTNAME_WHY_MAX];
};

enum proxy_kind { PROXY_READ, PROXY_WRITE, PROXY_FLUSH, PROXY_KINDS };

struct proxy_requests {
  uint64_t count, bytes, us;
};

/* The totals since the start of a proxy. */
struct proxy_load {
  bool is_known;
  struct proxy_requests requests[PROXY_KINDS];
  uint64_t waiting_us;
};

/* Returns a word such as "read", which appears in JSON and in metrics. */
const char *proxy_ask_kind_name (enum proxy_kind kind);

/* Returns COUNT new queries.  The caller frees them. */
struct proxy_query *proxy_ask_new (size_t count);
/* Asks for the description of EXPORT.  Only proxies with clients are asked, so
 * no proxy is started.
 */
void proxy_ask_all (struct proxy_query *queries, size_t count,
                    const char *export);
/* The same for EXPORTNAME_UNSTORED.  It asks each proxy that has a write ring,
 * because the writes of a client that has ended count too.
 */
void proxy_ask_unstored (struct proxy_query *queries, size_t count);
/* Parses the answer to EXPORTNAME_LOAD. */
struct proxy_load proxy_ask_parse_load (const struct proxy_query *query);
/* Asks the proxy of VOLUME to exit.  Returns true if it does. */
bool proxy_ask_to_exit (const char *volume);

/* Returns a text that lists the connections to the proxies from this network
 * namespace.  The caller frees it.
 */
char *proxy_ask_connections (void);
/* Returns how many of these CONNECTIONS the proxy of VOLUME has. */
size_t proxy_ask_count_clients (const char *connections, const char *volume);

#endif /* DUET_PROXY_ASK_H */
