/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.h: the status of a proxy.
 */
#ifndef DUET_PROXY_STATUS_H
#define DUET_PROXY_STATUS_H

#include <jansson.h>

#include "base/latency.h"
#include "proxy.h"

/* This struct takes 20 KB, which is too much for the stack. */
struct proxy_status {
  struct {
    const char *uri; /* valid until the proxy is freed */
    /* Why the node does not serve, or "". */
    char problem[UPSTREAM_MESSAGE_MAX];
  } nodes[ROUTE_NODES_MAX];
  uint32_t node_count;
  int state_error; /* errno of the last write of the state file, or 0 */
  bool live;
  uint32_t node;        /* index of the live session's node */
  uint64_t session;     /* number of the newest session; 0: there was none */
  uint32_t connections; /* connections of the live session */
  uint32_t missing; /* connections that are needed and could not be opened */
  uint64_t client;  /* id of this proxy */
  /* The generation in which a node last answered a request of this proxy. */
  struct gen_id generation;
  uint64_t size_bytes; /* size of the volume; 0: unknown */
  uint64_t turn;       /* fencing token (turns.h); 0: none */
  struct proxy_holder holder;
  /* Process ids of the fenced clients; 0: connected over TCP. */
  uint64_t fenced[TURNS_PROGRAMS];
  uint32_t fenced_count;
  uint64_t reconnects, replays;
  uint32_t inflight;
  bool write_back; /* the live session lets the proxy answer writes early */
  uint64_t backlog_bytes;
  uint64_t pause_us, longest_pause_us;
  uint64_t stalls; /* number of stalls since the start (base/stalls.h) */
  char stall_problem[EXPORTNAME_WHY_MAX];    /* see proxy_stall_problem */
  char unstored_problem[EXPORTNAME_WHY_MAX]; /* see proxy_unstored_problem */
  bool healthy;                              /* see docs/metrics.md */
  struct {
    struct latency_counts latency;
    uint64_t bytes, errors;
  } requests[UPSTREAM_KINDS];
};

void proxy_status (struct proxy *proxy, struct proxy_status *status);

/* If requests wait too long, or did so because of a wrong MTU, writes what
 * happened and what to do to TEXT.  Otherwise, TEXT becomes "".  Call this in
 * the loop, or with the mutex.
 */
void proxy_stall_problem (const struct proxy *proxy,
                          char text[EXPORTNAME_WHY_MAX]);

/* The same for writes with an early answer that fail, or were lost. */
void proxy_unstored_problem (const struct proxy *proxy,
                             char text[EXPORTNAME_WHY_MAX]);

/* Writes the answer to EXPORTNAME_LOAD.  Call this in the loop. */
void proxy_describe_load (const struct proxy *proxy,
                          char text[EXPORTNAME_WHY_MAX]);

/* Returns the name of a kind of request, for example "read". */
const char *proxy_kind_name (enum upstream_kind kind);

/* Returns the status as JSON, or NULL if there is no memory.
 * duet-api(7) lists the keys; they must not change.
 */
json_t *proxy_status_json (const struct proxy_status *status);

#endif /* DUET_PROXY_STATUS_H */
