/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * delete-task.c: the task file (task.h) of a deletion, and its steps on both
 * nodes.
 */
#include <stdio.h>

#include "create.h"
#include "delete.h"
#include "duetctl/host/task.h"

/* Adds the ports and the id of the local volume to TASK.  Existing entries are
 * kept.  They belong to an older volume of this name, which the other node has
 * yet to delete.
 */
static void
add_volume (json_t *task, const struct volume_conf *conf, const char *file)
{
  static const char *const keys[] = { "link-port", "nbd-port", "http",
                                      "proxy-http" };
  char id[ID_TEXT];

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    if (ports_of_number (conf, keys[i], 0) != 0)
      json_array_append_new (task_content_deletion (task).ports,
                             json_integer (ports_of_number (conf, keys[i], 0)));
  if (existing_volume_id (conf, file, id))
    json_array_append_new (task_content_deletion (task).ids, json_string (id));
}

/* An interrupted create may have no VOLUME.conf yet.  Its task BEGUN then names
 * the pool.
 */
static char *
find_file (const char *name, const struct volume_conf *conf,
           const json_t *begun)
{
  const char *pool = conf == NULL ? task_content_creation (begun).pool : NULL;
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  return pool != NULL ? volume_file_in_pool (name, pair, pool)
                      : volume_file (name, conf);
}

json_t *
delete_make_task (const struct volume_request *request,
                  const struct volume_conf *conf, const struct conf_node *peer)
{
  json_auto_t *before = task_read (request->name, TASK_DELETE);
  json_auto_t *begun = task_read (request->name, TASK_CREATE);
  CLEANUP_FREE char *file = find_file (request->name, conf, begun);
  struct leftover found = {
    .is_valid = conf != NULL,
    .is_begun = begun != NULL,
    .keeps = task_content_creation (begun).keeps,
    .use = begun != NULL && file != NULL ? existing_data_use (conf, file)
                                         : USE_SERVED,
  };
  struct task_deletion old = task_content_deletion (before);
  struct leftover_erasure earlier = { old.erases, old.only_unused };
  struct leftover_erasure erasure = leftover_choose_erasure (
    &found, before != NULL ? &earlier : NULL);
  /* A failed creation leaves a task for the other node only. */
  bool is_here = before == NULL || old.file != NULL || begun != NULL ||
    is_volume (request->name);
  const char *path = conf == NULL && old.file != NULL ? old.file : file;
  struct task_peer there = { .via = request->peer_via };

  if (there.via == NULL && old.peer.via != NULL)
    there = old.peer;
  else if (peer != NULL)
    there.node = *peer;
  json_t *task = json_pack (
    "{s:b, s:b, s:b, s:s?, s:s?, s:s?, s:s?, s:[], s:[]}", "here", is_here,
    "data", request->data || erasure.erases, "unused",
    !request->data && erasure.only_unused, "file", is_here ? path : NULL,
    "peer_via", there.via, "peer", there.node.name, "address",
    there.node.address, "ports", "ids");

  json_array_extend (task_content_deletion (task).ports, old.ports);
  json_array_extend (task_content_deletion (task).ids, old.ids);
  if (conf != NULL && file != NULL)
    add_volume (task, conf, file);
  return task;
}

/* -------------------------------------------------------------- both nodes */

/* Deletes the volume on the other node.  Returns the exit status, or PEER_LOST.
 */
static int
delete_on_peer (const char *name, const struct task_deletion *task)
{
  const struct conf_node *peer = &task->peer.node;
  CLEANUP_FREE char *ids = NULL;
  const char *via = task->peer.via;
  const char *words[9] = { "delete", name, "--yes", "--second" };
  size_t count = 4;
  /* The other node may have the volume under another name. */
  int status = rename_undo (name, true);

  if (status != EXIT_OK)
    return status;
  if (task->erases)
    words[count++] = "--data";
  list_foreach (id, task->ids)
    format_append (&ids, "%s%s",
                   ids != NULL ? "," : "--ids=", json_string_value (id));
  if (ids != NULL)
    words[count++] = ids;
  if (task->only_unused)
    words[count++] = "--unused";
  if (task->checks_clients)
    words[count++] = "--if-unused";
  status = remote_run (via, peer, words);
  if (status == EXIT_REFUSED && !volume_is_on_peer (via, peer, name, true))
    status = EXIT_OK;
  return status == EXIT_NO_VOLUME ? EXIT_OK : status;
}

/* ------------------------------------------------------------------ steps */

static int
carry_out_here (const char *name, json_t *task)
{
  struct task_deletion deletion = task_content_deletion (task);
  int status = EXIT_OK;

  if (deletion.is_here) {
    status = delete_here (name, format_get_text (task, "file"),
                          deletion.erases);
    json_object_set_new (task, "here", json_false ());
    if (status == EXIT_OK && !task_write (name, TASK_DELETE, task))
      status = EXIT_REFUSED;
  }
  return status;
}

int
delete_carry_out (const char *name, json_t *task, bool peer_is_away)
{
  int status = carry_out_here (name, task);
  struct task_deletion deletion = task_content_deletion (task);

  if (status == EXIT_OK && deletion.peer.via != NULL) {
    status = peer_is_away ? PEER_LOST : delete_on_peer (name, &deletion);
    if (status == PEER_LOST) {
      printf (
        "%s: %s cannot be reached.  It deletes the volume when it is back.\n",
        name, deletion.peer.node.name);
      task_finish_later ();
    }
    else if (status != EXIT_OK)
      complain (
        "%s: not deleted on %s yet.  When that is fixed, run the same command "
        "again.\nOtherwise, duetctl finish deletes it there, at the latest "
        "after the next boot.",
        name, deletion.peer.node.name);
  }
  if (status == EXIT_OK)
    task_end (name, TASK_DELETE);
  return status;
}

int
delete_resume (const char *name, bool on_peer)
{
  json_auto_t *task = task_read (name, TASK_DELETE);

  if (task == NULL)
    return EXIT_OK;
  return on_peer ? delete_carry_out (name, task, false)
                 : carry_out_here (name, task);
}

int
delete_finish (const char *name)
{
  CLEANUP_CLOSE int lock = task_lock (name, true);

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
  json_auto_t *task = json_pack (
    "{s:b, s:b, s:b, s:b, s:s, s:s, s:s, s:[i], s:[s*]}", "here", 0,
    "if_unused", 1, "data", !creation->keeps_data, "unused", id == NULL,
    "peer_via", request->peer_via, "peer", peer->name, "address", peer->address,
    "ports",
    (int) ports_of_number (creation->pair, "link-port", creation->number),
    "ids", id);
  return task != NULL && task_write (request->name, TASK_DELETE, task);
}
