/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * source-login.c: keeps the keys in a file of the mirror.  A key stays there
 * while it can log in, also after its host has left the source.
 */
#include "source-login.h"

#include <grp.h>
#include <shadow.h>

#include "duetctl/decide/logins.h"
#include "duetctl/host/root-keys.h"

#define KEYS_FILE "source-keys.json"

enum { SSHD_MS = 10000, HOST_TEXT = 64 };

json_t *
source_login_describe (void)
{
  json_auto_t *own = root_keys_own ();
  json_t *keys = json_object ();
  char host[CONF_HOST];

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, host);
  list_foreach (key, own)
    json_object_set_new (keys, json_string_value (key), text_json (host));
  return keys;
}

/* Returns the stored keys and the DESCRIBED ones, as far as they can log in. */
static json_t *
find_open (const json_t *stored, const json_t *described)
{
  json_auto_t *authorized = root_keys_authorized ();
  json_t *open = json_object ();

  object_foreach (key, comment, authorized) {
    const char *host = string_at (has_key (stored, key) ? stored : described,
                                  key);

    if (host != NULL)
      json_object_set_new (open, key,
                           text_json (files_text ("%.*s", HOST_TEXT, host)));
  }
  return open;
}

static json_t *
load_open (const char *name)
{
  json_auto_t *stored = files_load (mirror_path (name, KEYS_FILE));

  return stored != NULL ? find_open (stored, NULL) : json_object ();
}

void
source_login_note (const char *name, const json_t *keys)
{
  const char *path = mirror_path (name, KEYS_FILE);
  json_auto_t *stored = files_load (path), *open = find_open (stored, keys);

  if (json_object_size (open) > 0 && !json_equal (open, stored))
    files_save (path, open);
}

static json_t *
hosts_of (json_t *keys)
{
  json_t *hosts = json_array ();

  object_foreach (key, host, keys)
    if (!list_has_text (hosts, json_string_value (host)))
      json_array_append (hosts, host);
  return hosts;
}

json_t *
source_login_list (const char *name)
{
  json_auto_t *open = load_open (name);

  return hosts_of (open);
}

/* -------------------------------------------------------------- revocation */

static bool
has_other_key (const json_t *open)
{
  json_auto_t *authorized = root_keys_authorized (), *own = root_keys_own ();

  object_foreach (key, host, authorized)
    if (!has_key (open, key) && !list_has_text (own, key))
      return true;
  return false;
}

static bool
has_password (const char *user)
{
  const struct spwd *entry = getspnam (user);

  return entry != NULL && entry->sp_pwdp[0] == '$';
}

/* Can a member of the group sudo log in with a password? */
static bool
has_sudoer (void)
{
  const struct group *group = getgrnam ("sudo");

  for (size_t i = 0; group != NULL && group->gr_mem[i] != NULL; i++)
    if (has_password (group->gr_mem[i]))
      return true;
  return false;
}

/* The etcd of a cluster has members, but is no witness. */
static bool
is_witness (void)
{
  json_auto_t *all = files_glob ("/var/lib/duet-witness/*/");
  json_auto_t *members = files_glob (
    "/var/lib/duet-witness/*/member-of-cluster");

  return json_array_size (all) > json_array_size (members);
}

static bool
is_partner (const json_t *hosts)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  list_foreach (one, hosts) {
    const char *host = json_string_value (one);

    if (volume_find_node (pair, host) != NULL ||
        (root_keys_are_shared () &&
         files_exists (files_text ("/etc/pve/nodes/%.*s",
                                   (int) strcspn (host, "."), host))))
      return true;
  }
  return false;
}

static const char *
why_needed (const json_t *open, const json_t *hosts)
{
  CLEANUP_FREE char *sshd = run_capture (WORDS ("/usr/sbin/sshd", "-T"), "",
                                         true, SSHD_MS);
  bool takes_passwords = sshd != NULL &&
    strstr (sshd, "\npasswordauthentication yes\n") != NULL;

  return logins_why_needed (&(struct logins_facts){
    .has_other_key = has_other_key (open),
    .accepts_password = takes_passwords &&
      strstr (sshd, "\npermitrootlogin yes\n") != NULL && has_password ("root"),
    .has_sudoer = takes_passwords && has_sudoer (),
    .is_witness = is_witness (),
    .is_partner = is_partner (hosts),
  });
}

json_t *
source_login_revoke (const char *name)
{
  json_auto_t *open = load_open (name), *hosts = hosts_of (open);
  CLEANUP_FREE char *names = NULL;

  if (json_object_size (open) == 0)
    return json_string ("");
  list_foreach (host, hosts)
    format_append (&names, "%s%s", host_i > 0 ? ", " : "",
                   json_string_value (host));
  const char *why = why_needed (open, hosts);

  if (why != NULL)
    return json_sprintf (
      "root of %s keeps its login at the mirror, because %s.  It can "
      "erase the states, so duetctl health reports that.  See \"Root's "
      "login\" in docs/mirror.md.",
      names, why);
  return root_keys_revoke (open)
    ? json_sprintf ("root of %s can no longer log in at the mirror.", names)
    : NULL;
}
