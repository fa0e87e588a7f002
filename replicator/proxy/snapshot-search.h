/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-search.h: opens a snapshot at one node, or lists the snapshots of
 * all nodes.  A snapshot does not always exist on every node.
 * Each search is a job, because name servers and nodes may be slow.
 * The job reads only constant fields, and passes its result to the loop with
 * proxy_post.
 */
#ifndef DUET_SNAPSHOT_SEARCH_H
#define DUET_SNAPSHOT_SEARCH_H

#include "proxy.h"

struct search {
  struct proxy_task task; /* runs when the search has ended */
  struct proxy *proxy;
  void *owner; /* NULL: the result is not needed any more */
  /* Called on the loop thread, if there is an owner. */
  void (*ended) (struct search *search);
  int cancel; /* eventfd */

  /* Export name of the snapshot to search for, or "" to list all exports. */
  char name[NBD_HANDSHAKE_NAME_MAX];
  /* The export description that the snapshot must have; "": any. */
  char description[EXPORTNAME_DESCRIPTION_MAX];
  /* For a snapshot: the node and the deadlines, from the route. */
  struct route_step ask;

  /* The result: */
  struct conn *conn; /* NULL: the node has not opened the snapshot */
  struct export_info info;
  struct nbd_list *list;
  uint32_t unreachable;    /* number of addresses that could not be reached */
  uint32_t refused;        /* number of addresses without the snapshot */
  char why[PROXY_WHY_MAX]; /* why each of them has failed or refused */
};

/* Begins a search.  Returns NULL if memory or descriptors run out.  Loop thread
 * only.
 */
struct search *snapshot_search_begin (const struct search *wanted);
/* Cancels a search whose result is no longer needed.  Loop thread only. */
void snapshot_search_cancel (struct search *search);

#endif /* DUET_SNAPSHOT_SEARCH_H */
