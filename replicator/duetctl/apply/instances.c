/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * instances.c: gives all hosts the file of an etcd (etcd/instance.h), names it
 * in pair.conf, and removes the instances that no configuration names.
 */
#include "apply.h"
#include "duetctl/output/waiting.h"

/* Stands for the ssh destination of an instance on the hosts of a cluster. */
#define ON_HOSTS "(the hosts)"

/* Stores the file of INSTANCE with the OUTPUT of its installation, on both
 * hosts.
 */
static bool
store_file (struct apply *apply, const struct instance *instance,
            const char *output)
{
  CLEANUP_FREE char *text = format_text ("ssh=%s\n%s", instance->destination,
                                         output);
  struct pair file = { instance->path, text };

  return step_run_all (
    apply,
    (struct step_request){ .step = REQ_STORE_FILES, .files = { &file, 1 } });
}

static bool
write_task (const struct apply *apply, const struct instance *instance)
{
  const struct apply_task task = { .exists = true,
                                   .peer_via = apply->peer_via,
                                   .witness = instance->id };

  return task_write (PAIR_NAME, TASK_WITNESS, AS (apply_task, &task));
}

static bool
begin (struct apply *apply, const char *destination, struct instance *instance)
{
  shared_files_random_hex (instance->id, INSTANCE_ID / 2);
  strcpy (instance->path, instance_path (instance->id));
  snprintf (instance->destination, INSTANCE_TEXT, "%s", destination);
  return write_task (apply, instance) && store_file (apply, instance, "");
}

bool
instance_install_on_hosts (struct apply *apply, struct instance *instance)
{
  const struct conf_node *nodes[INSTANCE_MEMBERS];
  size_t count = 0;

  for (; count < apply->host_count && count < INSTANCE_MEMBERS; count++)
    nodes[count] = apply->hosts[count].node;
  if (!begin (apply, ON_HOSTS, instance))
    return false;
  CLEANUP_FREE char *text = instance_create_members (
    instance, apply->change->targets, nodes, count);

  return text != NULL && store_file (apply, instance, text);
}

bool
instance_install (struct apply *apply, const char *destination,
                  struct instance *instance)
{
  char address[CONF_HOST];

  if (!instance_find_address (destination, address) ||
      !begin (apply, destination, instance))
    return false;
  CLEANUP_FREE char *text = instance_create_witness (instance, address);

  return text != NULL && store_file (apply, instance, text);
}

/* Removes the instance and its files.  If its machine does not answer, only the
 * files are removed.  Returns false after printing an error.
 */
static bool
instance_remove (struct apply *apply, const struct instance *instance)
{
  const char *id = instance->id;

  if (strcmp (instance->destination, ON_HOSTS) != 0)
    instance_remove_witness (instance);
  /* This host is last, because a repeated command starts from its files. */
  for (size_t i = 1; i < apply->host_count; i++)
    if (!step_run (
          apply, &apply->hosts[i],
          (struct step_request){ .step = REQ_FORGET_ETCD, .witness = id }))
      return false;
  return instance_delete_file (id);
}

static bool
names_file (const struct volume_conf *conf, const char *path)
{
  const char *value = conf_value (conf, "etcd-ca");

  return value != NULL && strcmp (value, path) == 0;
}

/* A volume can name a witness in its own file. */
static bool
is_used (const struct apply *apply, const struct volumes *volumes,
         const char *path)
{
  for (size_t i = 0; i < volumes->count; i++)
    if (names_file (volumes->list[i].conf, path))
      return true;
  return names_file (apply->pair, path);
}

bool
instance_undo (struct apply *apply, const char *id)
{
  AUTO (apply_task, task) = apply_read_task (TASK_APPLY);
  CLEANUP_CONF struct volume_conf *stored = volume_read_conf (PAIR_NAME);
  struct instance instance;
  const char *path = instance_path (id);
  bool done = names_file (stored, path) || strstr (task.pair, path) != NULL ||
    !instance_read (path, &instance) || instance_remove (apply, &instance);

  if (done)
    task_end (PAIR_NAME, TASK_WITNESS);
  return done;
}

bool
instance_remove_unused (struct apply *apply, bool only_incomplete)
{
  AUTO (strings, paths) = files_glob (instance_path ("*"));
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool done = volumes_list (&volumes);
  struct instance instance;

  vector_foreach (path, paths)
    if (done && instance_read (*path, &instance) &&
        (!only_incomplete || instance.url[0] == '\0') &&
        !is_used (apply, &volumes, instance.path))
      done = instance_remove (apply, &instance);
  return done;
}

/* -------------------------------------------------------------- pair.conf */

static bool
is_replaced (const char *key, bool keeps_etcd)
{
  return strcmp (key, "arbiter") == 0 || strncmp (key, "etcd", 4) == 0 ||
    (!keeps_etcd && (strcmp (key, "lease") == 0 || strcmp (key, "grace") == 0));
}

bool
instance_use (struct apply *apply, const struct instance *instance)
{
  const struct volume_conf *pair = apply->pair;
  const char *lines[CONF_LINES_MAX] = { NULL };
  CLEANUP_FREE char *text = NULL;

  for (size_t i = 0; i < pair->count; i++)
    lines[i] = is_replaced (pair->lines[i].key, instance != NULL) ? "" : NULL;
  text = edit_pair (pair, lists_get (apply->files, pair->path), lines);
  /* The explicit default keeps duet-proxmox from adding a witness again. */
  if (instance == NULL)
    format_append (&text, "arbiter=client\n");
  else
    format_append (
      &text, "arbiter=etcd\netcd=%s\netcd-ca=%s\netcd-cert=%s\netcd-key=%s\n",
      instance->url, instance->path, instance->path, instance->path);
  if (conf_is_cluster (pair))
    format_append (&text, CLUSTER_LINE);
  apply->changes_witness = true;
  waiting_set_step ("testing etcd from each host");
  return step_run_all (
           apply,
           (struct step_request){ .step = REQ_CHECK_ETCD, .pair = text }) &&
    apply_use_pair (apply, text);
}
