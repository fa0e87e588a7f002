/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * instance.c: installs and removes the etcd instance of a witness.  instance.sh
 * does the work on the witness machine.
 */
#include "base/fileio.h"
#include "duetctl/host/task.h"
#include "instance.h"

enum {
  INSTALL_MS = 900000, /* includes the download of the packages */
  COMMAND_MS = 120000,
};

#define PREFIX      "witness-"
#define path_of(id) files_text ("%s/" PREFIX "%s.pem", conf_folder (), id)

static const char script[] = {
#include "instance.inc"
  0
};

/* ------------------------------------------------------------------ files */

static bool
has_id (const char *text)
{
  return strspn (text, "0123456789abcdef") == INSTANCE_ID - 1;
}

/* Copies the rest of the first line of TEXT that begins with START. */
static void
copy_line (const char *text, const char *start, char value[INSTANCE_TEXT])
{
  size_t skip = strlen (start);

  while (*text != '\0' && strncmp (text, start, skip) != 0) {
    text += strcspn (text, "\n");
    text += *text == '\n';
  }
  text += *text != '\0' ? skip : 0;
  snprintf (value, INSTANCE_TEXT, "%.*s", (int) strcspn (text, "\n"), text);
}

bool
instance_read (const char *path, struct instance *instance)
{
  const char *name = path != NULL ? strrchr (path, '/') : NULL;
  json_auto_t *text = NULL;

  if (name == NULL || strncmp (name, "/" PREFIX, sizeof PREFIX) != 0 ||
      !has_id (name + sizeof PREFIX))
    return false;
  snprintf (instance->id, INSTANCE_ID, "%.8s", name + sizeof PREFIX);
  strcpy (instance->path, path_of (instance->id));
  text = strcmp (path, instance->path) == 0 ? conf_files_text (path) : NULL;
  if (text == NULL)
    return false;
  copy_line (json_string_value (text), "ssh=", instance->destination);
  copy_line (json_string_value (text), "etcd=", instance->url);
  return instance->destination[0] != '\0';
}

bool
instance_delete_file (const char *id)
{
  const char *path = path_of (id);

  if (!has_id (id) || id[INSTANCE_ID - 1] != '\0')
    errno = EINVAL;
  else if (fileio_replace (path, NULL, 0, FILEIO_OWN_GROUP) == 0)
    return true;
  complain ("%s: %s", path, strerror (errno));
  return false;
}

/* -------------------------------------------------------------------- ssh */

/* Runs instance.sh.  ADDRESS is NULL, except for an installation.  Returns the
 * output, or NULL.
 */
static json_t *
run_script (const struct instance *instance, const char *action,
            const char *address)
{
  const char *words[] = { action, instance->id, address, NULL };
  struct remote_target machine = { .via = "ssh",
                                   .destination = instance->destination };

  return remote_script (&machine, script, words,
                        address != NULL ? INSTALL_MS : COMMAND_MS);
}

/* Finds the name or address that ssh connects to.  It must be plain, because it
 * is written into a unit file.  Returns false after printing an error.
 */
static bool
find_address (const char *destination, char address[CONF_HOST])
{
  static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
                              "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_";

  if (strlen (destination) < INSTANCE_TEXT &&
      strpbrk (destination, " \t\n") == NULL &&
      remote_resolve ("ssh", destination, address) != 0 &&
      address[strspn (address, plain)] == '\0')
    return true;
  complain ("\"%s\": give one host as for ssh, such as root@192.0.2.3.",
            destination);
  return false;
}

/* -------------------------------------------------------------- instances */

/* Stores the file of INSTANCE with the OUTPUT of its installation, on both
 * hosts.
 */
static bool
store_file (struct apply *apply, const struct instance *instance,
            const char *output)
{
  json_t *text = json_sprintf ("ssh=%s\n%s", instance->destination, output);

  return step_run_all (apply,
                       json_pack ("{s:s, s:{s:o}}", "step", "files", "files",
                                  instance->path, text));
}

static bool
write_task (const struct apply *apply, const struct instance *instance)
{
  json_auto_t *task = json_pack ("{s:s, s:s}", "peer_via", apply->peer_via,
                                 "witness", instance->id);

  return task != NULL && task_write (PAIR_NAME, TASK_WITNESS, task);
}

bool
instance_install (struct apply *apply, const char *destination,
                  struct instance *instance)
{
  char address[CONF_HOST];
  json_auto_t *output = NULL;

  if (!find_address (destination, address))
    return false;
  shared_files_random_hex (instance->id, INSTANCE_ID / 2);
  strcpy (instance->path, path_of (instance->id));
  snprintf (instance->destination, INSTANCE_TEXT, "%s", destination);
  if (!write_task (apply, instance) || !store_file (apply, instance, ""))
    return false;
  printf ("install etcd on %s as duet-witness-%s.service\n", destination,
          instance->id);
  output = run_script (instance, "install", address);
  if (output != NULL)
    copy_line (json_string_value (output), "etcd=", instance->url);
  if (instance->url[0] != '\0')
    return store_file (apply, instance, json_string_value (output));
  complain ("the witness was not installed on %s.  Fix the error above, and "
            "check that \"ssh %s\" logs in as root.",
            destination, destination);
  return false;
}

bool
instance_start (const struct instance *instance, bool *runs)
{
  json_auto_t *output = run_script (instance, "start", NULL);

  if (output == NULL) {
    complain ("the witness on %s cannot be started.  Fix the error above, or "
              "run duetctl witness replace with another machine.",
              instance->destination);
    return false;
  }
  *runs = strstr (json_string_value (output), "running\n") != NULL;
  return true;
}

/* Removes the instance and its files.  If its machine does not answer, only the
 * files are removed.  Returns false after printing an error.
 */
static bool
instance_remove (struct apply *apply, const struct instance *instance)
{
  json_auto_t *output = run_script (instance, "remove", NULL);
  const char *id = instance->id;

  if (output != NULL)
    printf ("Removed duet-witness-%s.service from %s.\n", id,
            instance->destination);
  else if (instance->url[0] != '\0')
    printf ("The unused witness stays on %s.  If that machine returns, run "
            "there:\n  systemctl disable --now duet-witness-%s\n"
            "  rm -r /etc/systemd/system/duet-witness-%s.service "
            "/var/lib/duet-witness/%s\n",
            instance->destination, id, id, id);
  /* This host is last, because a repeated command starts from its files. */
  for (size_t i = 1; i < apply->host_count; i++)
    if (!step_run (apply, &apply->hosts[i],
                   json_pack ("{s:s, s:s}", "step", "forget", "witness", id)))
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
  json_auto_t *task = task_read (PAIR_NAME, TASK_APPLY);
  CLEANUP_CONF struct volume_conf *stored = volume_read_conf (PAIR_NAME);
  struct instance instance;
  const char *path = path_of (id);
  bool done = names_file (stored, path) ||
    strstr (format_get_text (task, "pair"), path) != NULL ||
    !instance_read (path, &instance) || instance_remove (apply, &instance);

  if (done)
    task_end (PAIR_NAME, TASK_WITNESS);
  return done;
}

bool
instance_remove_unused (struct apply *apply, bool only_incomplete)
{
  json_auto_t *paths = files_glob (path_of ("*"));
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool done = volumes_list (&volumes);
  struct instance instance;

  list_foreach (path, paths)
    if (done && instance_read (json_string_value (path), &instance) &&
        (!only_incomplete || instance.url[0] == '\0') &&
        !is_used (apply, &volumes, instance.path))
      done = instance_remove (apply, &instance);
  return done;
}
