/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-config.h: the options of a proxy.
 */
#ifndef DUET_PROXY_CONFIG_H
#define DUET_PROXY_CONFIG_H

#include <stdint.h>

enum { PROXY_NODES_MAX = 16, PROXY_CONNECTIONS_MAX = 16 };

/* With write-back=yes, a proxy has a file whose path is this, the name of its
 * state file, a hyphen and 16 hexadecimal digits.
 */
#define PROXY_RING "/dev/shm/duetproxy-"

/* Why a proxy with snapshots-only=yes refuses a client. */
#define PROXY_SNAPSHOTS_ONLY \
  "this proxy serves only snapshots: open the export snapshot/NAME"

struct proxy_config {
  const char *uris[PROXY_NODES_MAX];
  uint32_t nodes;       /* number of URIs, from 1 to PROXY_NODES_MAX */
  uint32_t connections; /* from 1 to PROXY_CONNECTIONS_MAX */
  /* If a request gets no answer within this time, the proxy tries to open a
   * session with another node.  It may start trying earlier (route.c).
   */
  uint64_t timeout_ms;
  /* Requests fail if no node is available for this long; 0: wait forever. */
  uint64_t give_up_ms;
  const char *state_path; /* absolute path; NULL: no state is saved */
};

#endif /* DUET_PROXY_CONFIG_H */
