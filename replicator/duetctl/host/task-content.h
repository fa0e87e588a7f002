/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * task-content.h: the task files (task.h) of a volume, as structs.  TASK may be
 * NULL.  The texts and lists belong to it.  A missing text is NULL, unless a
 * comment says otherwise.
 */
#ifndef DUET_DUETCTL_TASK_CONTENT_H
#define DUET_DUETCTL_TASK_CONTENT_H

#include <jansson.h>

#include "conf/conf.h"

/* The other node, on which a task has work. */
struct task_peer {
  const char *via; /* NULL: there is no such work */
  struct conf_node node;
};

/* The options of the command. */
struct task_creation {
  const char *size, *from, *format, *pool, *peer_via;
  long number;
  bool keeps, is_second;
};

struct task_deletion {
  struct task_peer peer;
  const char *file;
  json_t *ports, *ids; /* of the volumes that the other node has to delete */
  bool is_here;        /* this node has not deleted its part yet */
  bool erases;         /* the data is deleted too */
  bool only_unused;    /* the other node deletes only a volume never used */
  bool checks_clients; /* the other node refuses while it has a client */
};

struct task_rename {
  struct task_peer peer; /* it may have the new name */
  const char *new_name;  /* "" if the file is damaged */
  bool is_here;          /* this node may have changed something */
  bool runs, attaches;   /* the units, and duet-attach@, were enabled */
};

struct task_rollback {
  bool has_no_undo;
};

/* For a deletion or a rename. */
struct task_peer task_content_peer (const json_t *task);
struct task_creation task_content_creation (const json_t *task);
struct task_deletion task_content_deletion (const json_t *task);
struct task_rename task_content_rename (const json_t *task);
struct task_rollback task_content_rollback (const json_t *task);

#endif /* DUET_DUETCTL_TASK_CONTENT_H */
