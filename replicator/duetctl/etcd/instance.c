/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * instance.c: installs and removes the etcd of a witness or a cluster.
 * instance.sh does the work on each machine.
 */
#include "base/fileio.h"
#include "conf/uri.h"
#include "duetctl/output/waiting.h"
#include "instance.h"

enum {
  INSTALL_MS = 900000, /* includes the download of the packages */
  COMMAND_MS = 120000,
};

static const char script[] = {
#embed "instance.sh" suffix(, )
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
  CLEANUP_FREE char *text = NULL;

  if (name == NULL ||
      strncmp (name, "/" INSTANCE_PREFIX, sizeof INSTANCE_PREFIX) != 0 ||
      !has_id (name + sizeof INSTANCE_PREFIX))
    return false;
  snprintf (instance->id, INSTANCE_ID, "%.8s", name + sizeof INSTANCE_PREFIX);
  strcpy (instance->path, instance_path (instance->id));
  text = strcmp (path, instance->path) == 0 ? conf_files_text (path) : NULL;
  if (text == NULL)
    return false;
  copy_line (text, "ssh=", instance->destination);
  copy_line (text, "etcd=", instance->url);
  return instance->destination[0] != '\0';
}

bool
instance_read_id (const char *id, struct instance *instance)
{
  return instance_read (instance_path (id), instance);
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
    return fail_with (false, "%s: %s", instance_path (id), strerror (EINVAL));
  if (!has_member_here (id))
    return true;
  CLEANUP_FREE char *output = remote_script (
    &(struct remote_target){ .via = NULL }, script, WORDS ("remove", id),
    COMMAND_MS);

  return output != NULL;
}

bool
instance_delete_file (const char *id)
{
  if (!instance_remove_member (id))
    return false;
  const char *path = instance_path (id), *urls = instance_urls_path (path);

  if (files_exists (urls) && !files_delete (urls))
    return false;
  if (fileio_replace (path, NULL, 0, FILEIO_OWN_GROUP) == -1)
    return fail_with (false, "%s: %s", path, strerror (errno));
  return true;
}

/* -------------------------------------------------------------------- ssh */

/* Runs instance.sh.  ARGUMENT may be NULL.  Returns the output, which the
 * caller frees, or NULL.
 */
static char *
run_script (const struct instance *instance, const char *action,
            const char *argument)
{
  const char *words[] = { action, instance->id, argument, NULL };
  struct remote_target machine = { .via = "ssh",
                                   .destination = instance->destination };

  return remote_script (&machine, script, words,
                        strcmp (action, "install") == 0 ? INSTALL_MS
                                                        : COMMAND_MS);
}

bool
instance_find_address (const char *destination, char address[CONF_HOST])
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

/* Appends a URL for the first two paths of NODE, with a comma and START. */
static void
append_urls (char **text, const char *start, const struct conf_node *node,
             unsigned port)
{
  AUTO (strings, addresses) = lists_split (node->address);
  char host[URI_HOST];

  vector_foreach (address, addresses)
    if (address - addresses.at < 2)
      format_append (text, ",%shttps://%s:%u", start,
                     uri_format_host (*address, host), port);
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
  CLEANUP_FREE char *output = remote_script (
    target, text, WORDS (action, id, node->name, urls, peer_urls, members),
    COMMAND_MS);

  return output != NULL;
}

char *
instance_create_members (struct instance *instance,
                         const struct remote_target *targets,
                         const struct conf_node *const *nodes, size_t count)
{
  CLEANUP_FREE char *addresses = NULL, *urls = NULL, *members = NULL;
  unsigned ports[INSTANCE_MEMBERS];

  for (size_t i = 0; i < count; i++) {
    const struct conf_node *node = nodes[i];

    printf ("Installing etcd on %s\n", node->name);
    waiting_set_step ("installing etcd on %s", node->name);
    CLEANUP_FREE char *port = remote_script (
      &targets[i], script, WORDS ("prepare", instance->id), INSTALL_MS);

    if (port == NULL)
      return NULL;
    ports[i] = (unsigned) strtoul (port, NULL, 10);
    format_append (&addresses, ",%s", node->address);
    append_urls (&urls, "", node, ports[i]);
    append_urls (&members, files_text ("%s=", node->name), node, ports[i] + 1);
  }
  CLEANUP_FREE char *keys = remote_script (
    targets, script, WORDS ("certify", instance->id, addresses), COMMAND_MS);

  if (keys == NULL || urls == NULL)
    return NULL;
  for (size_t i = 0; i < count; i++)
    if (!start_member (&targets[i], nodes[i],
                       WORDS ("join", instance->id, members + 1, keys),
                       ports[i]))
      return NULL;
  snprintf (instance->url, INSTANCE_TEXT, "%s", urls + 1);
  return format_text ("etcd=%s%s", instance->url, strchrnul (keys, '\n'));
}

char *
instance_create_witness (struct instance *instance, const char *address)
{
  printf ("install etcd on %s as duet-witness-%s.service\n",
          instance->destination, instance->id);
  CLEANUP_FREE char *output = run_script (instance, "install", address);

  if (output != NULL)
    copy_line (output, "etcd=", instance->url);
  if (instance->url[0] != '\0')
    return format_text ("%s", output);
  return fail_with (NULL,
                    "the witness was not installed on %s.  Fix the error "
                    "above, and check that \"ssh %s\" logs in as root.",
                    instance->destination, instance->destination);
}

void
instance_remove_witness (const struct instance *instance)
{
  CLEANUP_FREE char *output = run_script (instance, "remove", NULL);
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
}

bool
instance_start (const struct instance *instance, bool *runs)
{
  CLEANUP_FREE char *output = run_script (instance, "start", NULL);

  if (output == NULL) {
    complain ("the witness on %s cannot be started.  Fix the error above, or "
              "run duetctl witness replace HOST with another machine.",
              instance->destination);
    return false;
  }
  *runs = strstr (output, "running\n") != NULL;
  return true;
}

bool
instance_upgrade (const struct instance *instance, bool may_restart,
                  bool *was_outdated)
{
  CLEANUP_FREE char *output = run_script (instance, "upgrade",
                                          may_restart ? "restart" : NULL);

  *was_outdated = output != NULL && strstr (output, "outdated\n") != NULL;
  return output != NULL;
}

/* ------------------------------------------------ the members of a cluster */

char *
instance_get_urls (const struct volume_conf *pair)
{
  const char *ca = conf_value (pair, "etcd-ca");
  const char *urls = conf_value (pair, "etcd");
  CLEANUP_FREE char *file = ca != NULL
    ? conf_files_text (instance_urls_path (ca))
    : NULL;

  if (file != NULL)
    urls = file;
  if (urls == NULL)
    urls = "";
  return format_text ("%.*s", (int) strcspn (urls, "\n"), urls);
}

bool
instance_has_same_urls (const char *a, const char *b)
{
  AUTO (strings, first) = lists_split (a);
  AUTO (strings, second) = lists_split (b);

  vector_foreach (url, first)
    if (!lists_has_text (second, *url))
      return false;
  return first.count == second.count;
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
  AUTO (strings, all) = lists_split (urls != NULL ? urls : "");
  AUTO (strings, addresses) = lists_split (node->address);
  char host[URI_HOST], *text = NULL;

  vector_foreach (url, all)
    vector_foreach (address, addresses)
      if (strstr (*url, files_text ("/%s:", uri_format_host (*address, host))))
        format_append (&text, text != NULL ? ",%s" : "%s", *url);
  return text;
}

char *
instance_urls_of (const struct volume_conf *pair, const struct conf_node *node)
{
  CLEANUP_FREE char *urls = instance_get_urls (pair);

  return instance_select_urls (urls, node);
}

bool
instance_has_member (const struct volume_conf *pair, const char *name)
{
  const struct conf_node *node = volume_find_node (pair, name);
  CLEANUP_FREE char *urls = node != NULL ? instance_urls_of (pair, node) : NULL;

  return urls != NULL;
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
  CLEANUP_FREE char *output = remote_script (
    host, script, WORDS ("prepare", instance->id), INSTALL_MS);

  return output != NULL;
}

char *
instance_certify (const struct instance *instance,
                  const struct remote_target *host, const char *addresses)
{
  CLEANUP_FREE char *output = remote_script (
    host, script, WORDS ("extend", instance->id, addresses), COMMAND_MS);

  return output != NULL && output[0] != '\0' ? format_text ("%s", output)
                                             : NULL;
}

/* The member keeps its port if it can, so that no node needs a new URL. */
unsigned
instance_clear_host (const struct instance *instance,
                     const struct remote_target *host,
                     const struct conf_node *node)
{
  CLEANUP_FREE char *first = instance_select_urls (instance->url, node);
  CLEANUP_FREE char *port = remote_script (
    host, script,
    WORDS ("clear", instance->id,
           first != NULL ? strrchr (first, ':') + 1 : NULL),
    COMMAND_MS);

  return port != NULL ? (unsigned) strtoul (port, NULL, 10) : 0;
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
