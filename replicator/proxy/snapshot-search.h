/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-search.h: asks all nodes at the same time for a snapshot, which only
 * some of them may have, or for the list of snapshots.  Each search has its own
 * thread, because name servers and nodes may be slow.  The thread reads only
 * constant fields, and passes its result to the loop with proxy_post.
 */
#ifndef DUET_SNAPSHOT_SEARCH_H
#define DUET_SNAPSHOT_SEARCH_H

#include "proxy.h"

struct search {
  struct proxy_task task; /* runs when the search has ended */
  struct proxy *proxy;
  void *owner; /* NULL: the result is not needed any more */
  /* Called in the loop, if there is an owner. */
  void (*ended) (struct search *search);
  pthread_t thread;
  int cancel; /* eventfd */

  /* Export name of the snapshot to search for, or "" to list all exports. */
  char name[NBD_HANDSHAKE_NAME_MAX];
  /* The export description that the snapshot must have; "": any. */
  char description[EXPORTNAME_DESCRIPTION_MAX];
  /* Index of the node to avoid: it is used only if no other node has the
   * snapshot.
   */
  uint32_t last;

  /* The result: */
  struct conn *conn; /* NULL: no node has the snapshot */
  uint32_t node;
  struct export_info info;
  struct nbd_list *list;
  uint32_t unreachable;    /* nodes that could not be asked */
  uint32_t refused;        /* nodes that do not have the snapshot */
  char why[PROXY_WHY_MAX]; /* why each node has failed or refused */
};

/* Begins a search.  Returns NULL if there is no memory or no thread.  Loop
 * thread only.
 */
struct search *search_begin (const struct search *wanted);
/* Cancels the search, because OWNER does not need the result any more.  Loop
 * thread only.
 */
void search_cancel (struct search *search);

#endif /* DUET_SNAPSHOT_SEARCH_H */
