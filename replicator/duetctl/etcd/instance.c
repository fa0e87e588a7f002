/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * instance.c: installs and removes the etcd instance of a witness.  instance.sh
 * does the work on the witness machine.
 */
#include "base/fileio.h"
#include "conf/uri.h"
#include "duetctl/host/task.h"
#include "duetctl/output/waiting.h"
#include "instance.h"

enum {
  INSTALL_MS = 900000, /* includes the download of the packages */
  COMMAND_MS = 120000,
};

#define PREFIX      "witness-"
/* Stands for the ssh destination of an instance on the hosts of a cluster. */
#define ON_HOSTS    "(the hosts)"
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
instance_read_id (const char *id, struct instance *instance)
{
  return instance_read (path_of (id), instance);
}

static bool
has_member_here (const char *id)
{
  return files_exists (
    files_text ("/var/lib/duet-witness/%s/member-of-cluster", id));
}

bool
instance_remove_member (const char *id)
{
  if (!has_id (id) || id[INSTANCE_ID - 1] != '\0')
    return fail_with (false, "%s: %s", path_of (id), strerror (EINVAL));
  if (!has_member_here (id))
    return true;
  json_auto_t *output = remote_script (&(struct remote_target){ .via = NULL },
                                       script, WORDS ("remove", id),
                                       COMMAND_MS);

  return output != NULL;
}

bool
instance_delete_file (const char *id)
{
  if (!instance_remove_member (id))
    return false;
  const char *path = path_of (id), *urls = instance_urls_path (path);

  if (files_exists (urls) && !files_save (urls, NULL))
    return false;
  if (fileio_replace (path, NULL, 0, FILEIO_OWN_GROUP) == -1)
    return fail_with (false, "%s: %s", path, strerror (errno));
  return true;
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

static bool
begin (struct apply *apply, const char *destination, struct instance *instance)
{
  shared_files_random_hex (instance->id, INSTANCE_ID / 2);
  strcpy (instance->path, path_of (instance->id));
  snprintf (instance->destination, INSTANCE_TEXT, "%s", destination);
  return write_task (apply, instance) && store_file (apply, instance, "");
}

/* Appends a URL for the first two paths of NODE, with a comma and START. */
static void
append_urls (char **text, const char *start, const struct conf_node *node,
             unsigned port)
{
  json_auto_t *addresses = list_split (node->address);
  char host[URI_HOST];

  list_foreach (address, addresses)
    if (address_i < 2)
      format_append (text, ",%shttps://%s:%u", start,
                     uri_format_host (json_string_value (address), host), port);
}

/* ACTION is "join" for the first members, and "add" for later ones. */
static bool
start_member (const struct remote_target *target, const struct conf_node *node,
              const char *const words[4], unsigned port)
{
  const char *action = words[0], *id = words[1];
  const char *members = words[2], *credentials = words[3];
  CLEANUP_FREE char *urls = instance_format_urls (node, port);
  CLEANUP_FREE char *peer_urls = instance_format_urls (node, port + 1);
  CLEANUP_FREE char *text = format_text ("credentials=%.*s\n%s",
                                         (int) strcspn (credentials, "\n"),
                                         credentials, script);
  json_auto_t *output = remote_script (
    target, text, WORDS (action, id, node->name, urls, peer_urls, members),
    COMMAND_MS);

  return output != NULL;
}

bool
instance_install_on_hosts (struct apply *apply, struct instance *instance)
{
  size_t count = apply->host_count < INSTANCE_MEMBERS ? apply->host_count
                                                      : INSTANCE_MEMBERS;
  CLEANUP_FREE char *addresses = NULL, *urls = NULL, *members = NULL;
  const struct remote_target *targets = apply->change->targets;
  unsigned ports[INSTANCE_MEMBERS];

  if (count == 0 || !begin (apply, ON_HOSTS, instance))
    return false;
  for (size_t i = 0; i < count; i++) {
    const struct conf_node *node = apply->hosts[i].node;

    printf ("Installing etcd on %s\n", node->name);
    waiting_set_step ("installing etcd on %s", node->name);
    json_auto_t *port = remote_script (
      &targets[i], script, WORDS ("prepare", instance->id), INSTALL_MS);

    if (port == NULL)
      return false;
    ports[i] = (unsigned) strtoul (json_string_value (port), NULL, 10);
    format_append (&addresses, ",%s", node->address);
    append_urls (&urls, "", node, ports[i]);
    append_urls (&members, files_text ("%s=", node->name), node, ports[i] + 1);
  }
  json_auto_t *output = remote_script (
    targets, script, WORDS ("certify", instance->id, addresses), COMMAND_MS);
  const char *keys = json_string_value (output);

  for (size_t i = 0; i < count; i++)
    if (keys == NULL ||
        !start_member (&targets[i], apply->hosts[i].node,
                       WORDS ("join", instance->id, members + 1, keys),
                       ports[i]))
      return false;
  snprintf (instance->url, INSTANCE_TEXT, "%s", urls + 1);
  CLEANUP_FREE char *text = format_text ("etcd=%s%s", instance->url,
                                         strchrnul (keys, '\n'));

  return store_file (apply, instance, text);
}

bool
instance_install (struct apply *apply, const char *destination,
                  struct instance *instance)
{
  char address[CONF_HOST];
  json_auto_t *output = NULL;

  if (!find_address (destination, address))
    return false;
  if (!begin (apply, destination, instance))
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
  bool is_on_hosts = strcmp (instance->destination, ON_HOSTS) == 0;
  json_auto_t *output = is_on_hosts ? NULL
                                    : run_script (instance, "remove", NULL);
  const char *id = instance->id;

  if (output != NULL)
    printf ("Removed duet-witness-%s.service from %s.\n", id,
            instance->destination);
  else if (instance->url[0] != '\0' && !is_on_hosts)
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

/* ------------------------------------------------ the members of a cluster */

char *
instance_get_urls (const struct volume_conf *pair)
{
  const char *ca = conf_value (pair, "etcd-ca");
  const char *urls = conf_value (pair, "etcd");
  json_auto_t *file = ca != NULL ? conf_files_text (instance_urls_path (ca))
                                 : NULL;

  if (file != NULL)
    urls = json_string_value (file);
  if (urls == NULL)
    urls = "";
  return format_text ("%.*s", (int) strcspn (urls, "\n"), urls);
}

bool
instance_has_same_urls (const char *a, const char *b)
{
  json_auto_t *first = list_split (a), *second = list_split (b);

  list_foreach (url, first)
    if (!list_has_text (second, json_string_value (url)))
      return false;
  return json_array_size (first) == json_array_size (second);
}

bool
instance_store_urls (const struct volume_conf *pair, const char *urls)
{
  CLEANUP_FREE char *present = instance_get_urls (pair);
  const char *ca = conf_value (pair, "etcd-ca");

  return ca == NULL || instance_has_same_urls (present, urls) ||
    conf_files_write (instance_urls_path (ca), files_text ("%s\n", urls));
}

char *
instance_select_urls (const char *urls, const struct conf_node *node)
{
  json_auto_t *all = list_split (urls != NULL ? urls : "");
  json_auto_t *addresses = list_split (node->address);
  char host[URI_HOST], *text = NULL;

  list_foreach (url, all)
    list_foreach (address, addresses)
      if (strstr (
            json_string_value (url),
            files_text ("/%s:",
                        uri_format_host (json_string_value (address), host))))
        format_append (&text, text != NULL ? ",%s" : "%s",
                       json_string_value (url));
  return text;
}

char *
instance_format_urls (const struct conf_node *node, unsigned port)
{
  CLEANUP_FREE char *text = NULL;

  append_urls (&text, "", node, port);
  return format_text ("%s", text + 1);
}

bool
instance_is_here (const struct instance *instance)
{
  return has_member_here (instance->id);
}

bool
instance_prepare_host (const struct instance *instance,
                       const struct remote_target *host)
{
  json_auto_t *output = remote_script (
    host, script, WORDS ("prepare", instance->id), INSTALL_MS);

  return output != NULL;
}

json_t *
instance_certify (const struct instance *instance,
                  const struct remote_target *host, const char *addresses)
{
  json_auto_t *output = remote_script (
    host, script, WORDS ("extend", instance->id, addresses), COMMAND_MS);

  return json_string_length (output) > 0 ? json_incref (output) : NULL;
}

/* Nodes of earlier releases know only the first port of each host. */
unsigned
instance_clear_host (const struct instance *instance,
                     const struct remote_target *host,
                     const struct conf_node *node)
{
  CLEANUP_FREE char *first = instance_select_urls (instance->url, node);
  json_auto_t *port = remote_script (
    host, script,
    WORDS ("clear", instance->id,
           first != NULL ? strrchr (first, ':') + 1 : NULL),
    COMMAND_MS);

  return port != NULL ? (unsigned) strtoul (json_string_value (port), NULL, 10)
                      : 0;
}

bool
instance_add_member (const struct instance *instance,
                     const struct remote_target *host,
                     const struct conf_node *node, unsigned port,
                     const char *peers, const char *credentials)
{
  CLEANUP_FREE char *members = format_text ("%s", peers);

  append_urls (&members, files_text ("%s=", node->name), node, port + 1);
  return start_member (host, node,
                       WORDS ("add", instance->id, members, credentials), port);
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
  text = edit_pair (pair, text_at (apply->files, pair->path), lines);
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
           apply, json_pack ("{s:s, s:s}", "step", "etcd", "pair", text)) &&
    apply_use_pair (apply, text);
}
