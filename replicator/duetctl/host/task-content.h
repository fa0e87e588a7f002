/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task-content.h: the task files (task.h) of a volume, as structs.  A missing
 * text is NULL, unless a comment says otherwise.
 */
#ifndef DUET_DUETCTL_TASK_CONTENT_H
#define DUET_DUETCTL_TASK_CONTENT_H

#include "base/lists.h"
#include "conf/conf.h"

/* The other node, on which a task has work. */
struct task_peer {
  const char *via;       /* NULL: there is no such work */
  struct conf_node node; /* a missing text is "" */
};

/* The options of the command. */
struct task_creation {
  bool exists;
  const char *size, *from, *format, *pool, *peer_via;
  struct pairs settings;
  long number;
  bool keeps, is_second;
};

struct task_deletion {
  bool exists;
  struct task_peer peer;
  const char *file;
  /* Of the volumes that the other node has to delete: */
  struct numbers ports;
  struct strings ids;
  bool is_here;        /* this node has not deleted its part yet */
  bool erases;         /* the data is deleted too */
  bool only_unused;    /* the other node deletes only a volume never used */
  bool checks_clients; /* the other node refuses while it has a client */
  const char *unknown; /* keeps the keys that this release does not know */
};

struct task_rename {
  bool exists;
  struct task_peer peer; /* it may have the new name */
  const char *new_name;  /* "" if the file is damaged */
  bool is_here;          /* this node may have changed something */
  bool runs, attaches;   /* the units, and duet-attach@, were enabled */
  const char *unknown;
};

struct task_rollback {
  bool exists;
  bool has_no_undo;
};

SCHEMA_DECLARE (task_creation);
SCHEMA_DECLARE (task_deletion);
SCHEMA_DECLARE (task_rename);
SCHEMA_DECLARE (task_rollback);

/* These read the task of VOLUME.  The caller clears the result. */
struct task_creation task_content_creation (const char *volume);
struct task_deletion task_content_deletion (const char *volume);
struct task_rename task_content_rename (const char *volume);
struct task_rollback task_content_rollback (const char *volume);

#endif /* DUET_DUETCTL_TASK_CONTENT_H */
