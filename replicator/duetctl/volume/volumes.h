/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.h: operations on whole volumes.
 *
 *   create.h     create
 *   image.h      the disk image for create --from
 *   delete.h     delete
 *   deleted.h    what a deletion keeps
 *   rename.c     rename
 *   name-lock.h  keeps these commands apart
 *   pool-task.c  adds and removes pools, with pool-hosts.c
 */
#ifndef DUET_DUETCTL_VOLUMES_H
#define DUET_DUETCTL_VOLUMES_H

#include "base/values.h"
#include "duetctl/host/host.h"

/* The options and arguments of the command line, or of another host. */
struct volume_request {
  const char *name, *size;
  const char *new_name;  /* for rename */
  const char *from;      /* a disk image; NULL: none */
  const char *format;    /* format of the image; NULL: unknown */
  const char *pool;      /* for create; NULL: the default pool */
  const char *hosts;     /* for create in a cluster; NULL: it chooses */
  struct pairs settings; /* for create: further lines by key */
  const char *peer_via;  /* ssh-like command to reach the peer, or NULL */
  /* Offset added to the ports in pair.conf; -1: choose a free offset. */
  long number;
  /* Comma-separated ids.  The volume is deleted only if it has one of them. */
  const char *ids;
  uint64_t timeout_ms; /* time limit for create; 0: none */
  bool if_unused;      /* delete the volume only if it has no client now */
  bool is_fenced;      /* a host that does not answer has no client */
  bool unused;         /* delete the volume only if it was never used */
  bool second;         /* the command was begun on the other node */
  bool attempt;        /* fail silently if a port is in use */
  bool keep;           /* use the data of a deleted volume of this name */
  bool data;           /* delete the data too */
  bool confirmed;      /* do not ask for confirmation */
};

/* The next line of a pool. */
struct pool_change {
  const char *name;
  const char *folders; /* NULL: the pool is removed */
  /* These are not sent. */
  const char *peer_via; /* NULL: only this host is changed */
  bool is_second;       /* the command was begun on another host */
};

SCHEMA_DECLARE (volume_request);
SCHEMA_DECLARE (pool_change);

/* Each returns the exit status. */
int create_volume (const struct volume_request *request);
int delete_volume (const struct volume_request *request);
/* Sets SIZE to the size of the image request->from.  Returns false after
 * printing an error.
 */
bool create_find_size (const struct volume_request *request,
                       char size[VALUES_TEXT]);
/* Connects once through the proxy, so that the nodes choose a primary. */
void create_use_once (const char *name);
/* Resume the task (task.h) of the volume NAME.  Return the exit status, or
 * PEER_LOST.
 */
int create_finish (const char *name);
int rename_finish (const char *name);
int rename_volume (const struct volume_request *request);
/* Undoes an incomplete rename from or to NAME: on this node, and on the other
 * one if ON_PEER is true.  The caller has locked NAME.  Returns the exit
 * status, or PEER_LOST.
 */
int rename_undo (const char *name, bool on_peer);

/* Sends CHANGE to the other hosts, and then stores TEXT as pair.conf of this
 * host.  Returns false after printing an error.  The caller has read PAIR under
 * pool_task_lock.
 */
bool pool_task_change (const struct volume_conf *pair,
                       const struct pool_change *change, const char *text);
/* Like task_lock, for the pool= lines. */
int pool_task_lock (bool first);
/* Resumes the task (task.h) of pool_task_change.  Returns the exit status, or
 * PEER_LOST.
 */
int pool_task_finish (const char *name);

/* Removes the loop device of VOLUME, and those of its snapshots that are not
 * mounted.  Returns the exit status.
 */
int loop_detach_all (const char *volume);

#endif /* DUET_DUETCTL_VOLUMES_H */
