/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * delete-task.c: the task file (task.h) of a deletion, and its steps on both
 * nodes.
 */
#include <glib.h>
#include <stdio.h>

#include "create.h"
#include "delete.h"
#include "name-lock.h"
#include "duetctl/host/task.h"
#include "duetctl/run/request.h"

/* Adds the ports and the id of the local volume to TASK.  Existing entries are
 * kept.  They belong to an older volume of this name, which the other node has
 * yet to delete.
 */
static void
add_volume (struct task_deletion *task, const struct volume_conf *conf,
            const char *file)
{
  static const char *const keys[] = { "link-port", "nbd-port", "http",
                                      "proxy-http" };
  char id[ID_TEXT];

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    if (ports_of_number (conf, keys[i], 0) != 0)
      vector_add (&task->ports, ports_of_number (conf, keys[i], 0));
  if (existing_volume_id (conf, file, id))
    lists_add_text (&task->ids, "%s", id);
}

/* An interrupted create may have no VOLUME.conf yet.  Its task BEGUN then names
 * the pool.
 */
static char *
find_file (const char *name, const struct volume_conf *conf,
           const struct task_creation *begun)
{
  const char *pool = conf == NULL ? begun->pool : NULL;
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  return pool != NULL ? volume_file_in_pool (name, pair, pool)
                      : volume_file (name, conf);
}

struct task_deletion
delete_make_task (const struct volume_request *request,
                  const struct volume_conf *conf, const struct conf_node *peer)
{
  AUTO (task_deletion, old) = task_content_deletion (request->name);
  AUTO (task_creation, begun) = task_content_creation (request->name);
  CLEANUP_FREE char *file = find_file (request->name, conf, &begun);
  struct leftover found = {
    .is_valid = conf != NULL,
    .is_begun = begun.exists,
    .keeps = begun.keeps,
    .use = begun.exists && file != NULL ? existing_data_use (conf, file)
                                        : USE_SERVED,
  };
  struct leftover_erasure earlier = { old.erases, old.only_unused };
  struct leftover_erasure erasure = leftover_choose_erasure (
    &found, old.exists ? &earlier : NULL);
  /* A failed creation leaves a task for the other node only. */
  bool is_here = !old.exists || old.file != NULL || begun.exists ||
    is_volume (request->name);
  const char *path = conf == NULL && old.file != NULL ? old.file : file;
  struct task_peer there = { .via = request->peer_via };

  if (there.via == NULL && old.peer.via != NULL)
    there = old.peer;
  else if (peer != NULL)
    there.node = *peer;
  struct task_deletion task = {};
  const struct task_deletion borrowed = {
    .exists = true,
    .peer = there,
    .file = is_here ? path : NULL,
    .ports = old.ports,
    .ids = old.ids,
    .is_here = is_here,
    .erases = request->data || erasure.erases,
    .only_unused = !request->data && erasure.only_unused,
    /* The other host checks its own clients, also if it follows much later. */
    .checks_clients = request->if_unused,
  };

  if (borrowed.file != NULL && !g_utf8_validate (borrowed.file, -1, NULL))
    return fail_with (task, "%s: the path of its data is not in UTF-8.",
                      request->name);
  task_deletion_set (&task, &borrowed);
  if (conf != NULL && file != NULL)
    add_volume (&task, conf, file);
  return task;
}

/* -------------------------------------------------------------- both nodes */

/* Deletes the volume on the other node.  Returns the exit status, or PEER_LOST.
 */
static int
delete_on_peer (const char *name, const struct task_deletion *task)
{
  const struct conf_node *peer = &task->peer.node;
  CLEANUP_FREE char *ids = lists_join (task->ids, ",");
  const char *via = task->peer.via;
  const struct volume_request request = {
    name, .ids = task->ids.count > 0 ? ids : NULL, .data = task->erases,
    .unused = task->only_unused, .if_unused = task->checks_clients
  };
  /* The other node may have the volume under another name. */
  int status = rename_undo (name, true);

  if (status != EXIT_OK)
    return status;
  status = request_run (via, peer, REQ_DELETE, AS (volume_request, &request));
  if (status == EXIT_REFUSED && !volume_is_on_peer (via, peer, name, true))
    status = EXIT_OK;
  return status == EXIT_NO_VOLUME ? EXIT_OK : status;
}

/* ------------------------------------------------------------------ steps */

static int
carry_out_here (const char *name, struct task_deletion *task)
{
  if (!task->is_here)
    return EXIT_OK;
  int status = delete_here (name, task->file != NULL ? task->file : "-",
                            task->erases);

  task->is_here = false;
  return status != EXIT_OK ||
      task_write (name, TASK_DELETE, AS (task_deletion, task))
    ? status
    : EXIT_REFUSED;
}

int
delete_carry_out (const char *name, struct task_deletion *task,
                  bool peer_is_away)
{
  int status = carry_out_here (name, task);

  if (status == EXIT_OK && task->peer.via != NULL) {
    status = peer_is_away ? PEER_LOST : delete_on_peer (name, task);
    if (status == PEER_LOST) {
      printf (
        "%s: %s cannot be reached.  It deletes the volume when it is back.\n",
        name, task->peer.node.name);
      task_finish_later ();
    }
    else if (status != EXIT_OK)
      complain (
        "%s: not deleted on %s yet.  When that is fixed, run the same command "
        "again.\nOtherwise, duetctl finish deletes it there, at the latest "
        "after the next boot.",
        name, task->peer.node.name);
  }
  if (status == EXIT_OK)
    task_end (name, TASK_DELETE);
  return status;
}

int
delete_resume (const char *name, bool on_peer)
{
  AUTO (task_deletion, task) = task_content_deletion (name);

  if (!task.exists)
    return EXIT_OK;
  return on_peer ? delete_carry_out (name, &task, false)
                 : carry_out_here (name, &task);
}

int
delete_finish (const char *name)
{
  AUTO (task_deletion, task) = task_content_deletion (name);
  CLEANUP_CLOSE int lock = name_lock (name, task.peer.via, true);

  return lock != -1 ? delete_resume (name, true) : EXIT_REFUSED;
}

bool
delete_plan_on_peer (const struct creation *creation, const char *id)
{
  const struct volume_request *request = creation->request;
  const struct conf_node *peer = &creation->pair->nodes[1 - creation->me];

  /* A creation reaches the other node only after an earlier deletion. */
  if (task_exists (request->name, TASK_DELETE))
    return false;
  uint64_t port = ports_of_number (creation->pair, "link-port",
                                   creation->number);
  const struct task_deletion task = {
    .exists = true,
    .peer = { request->peer_via, *peer },
    .ports = { &port, 1 },
    .ids = { &id, id != NULL },
    .erases = !creation->keeps_data,
    .only_unused = id == NULL,
    .checks_clients = true,
  };

  return task_write (request->name, TASK_DELETE, AS (task_deletion, &task));
}
