/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * await.h: waits until a node is in a certain state.
 */
#ifndef DUET_DUETCTL_AWAIT_H
#define DUET_DUETCTL_AWAIT_H

#include "host.h"

#define AWAIT_NO_LIMIT (UINT64_MAX / 2)

struct await {
  /* The node has the socket "control", or else is this host's of "volume". */
  const char *control, *volume;
  bool is_on_any_host; /* in a cluster: as find_node_status chooses */

  bool (*is_over) (const struct node_state *node);
  uint64_t limit_ms; /* 0: the node is asked once */
  /* While this is true, the limit begins again.  It may be NULL. */
  bool (*has_progress) (const struct node_state *node);
  bool obeys_timeout; /* also a signal and --timeout end the wait */
  bool shows_progress;
};

/* Returns the last status, also at the limit.  It does not exist if the node
 * has not answered then.  Prints no error.
 */
struct node_status await_node (const struct await *wait);
#define AWAIT(...) await_node (&(struct await){ __VA_ARGS__ })

/* Conditions for is_over. */
bool await_in_sync (const struct node_state *node);
/* The same, and each snapshot has two copies. */
bool await_two_copies (const struct node_state *node);
/* The node is in sync or solo. */
bool await_current (const struct node_state *node);
/* The node is in sync or serves. */
bool await_usable (const struct node_state *node);

/* For has_progress.  Without etcd, a resync does not end. */
bool await_resync_runs (const struct node_state *node);

#endif /* DUET_DUETCTL_AWAIT_H */
