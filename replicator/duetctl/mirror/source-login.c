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

struct pairs
source_login_describe (void)
{
  AUTO (strings, own) = root_keys_own ();
  struct pairs keys = {};
  char host[CONF_HOST];

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, host);
  vector_foreach (key, own)
    lists_set (&keys, *key, host);
  return keys;
}

/* Returns the stored keys and the DESCRIBED ones, as far as they can log in. */
static struct pairs
find_open (struct pairs stored, struct pairs described)
{
  AUTO (pairs, authorized) = root_keys_authorized ();
  struct pairs open = {};

  vector_foreach (one, authorized) {
    const char *host = lists_get (stored, one->key);

    if (host == NULL && (host = lists_get (described, one->key)) == NULL)
      continue;
    char *shown = files_text ("%.*s", HOST_TEXT, host);

    textfile_make_printable (shown);
    lists_set (&open, one->key, shown);
  }
  return open;
}

static struct pairs
load_open (const char *name)
{
  AUTO (pairs, stored) = files_read (pairs, mirror_path (name, KEYS_FILE));

  return stored.count > 0 ? find_open (stored, (struct pairs){})
                          : (struct pairs){};
}

void
source_login_note (const char *name, struct pairs keys)
{
  const char *path = mirror_path (name, KEYS_FILE);
  AUTO (pairs, stored) = files_read (pairs, path);
  AUTO (pairs, open) = find_open (stored, keys);

  if (open.count > 0 && !schema_equal (AS (pairs, &open), AS (pairs, &stored)))
    files_save (path, AS (pairs, &open));
}

static struct strings
hosts_of (struct pairs keys)
{
  struct strings hosts = {};

  vector_foreach (one, keys)
    if (!lists_has_text (hosts, one->value))
      lists_add_text (&hosts, "%s", one->value);
  return hosts;
}

struct strings
source_login_list (const char *name)
{
  AUTO (pairs, open) = load_open (name);

  return hosts_of (open);
}

/* -------------------------------------------------------------- revocation */

static bool
has_other_key (struct pairs open)
{
  AUTO (pairs, authorized) = root_keys_authorized ();
  AUTO (strings, own) = root_keys_own ();

  vector_foreach (one, authorized)
    if (lists_get (open, one->key) == NULL && !lists_has_text (own, one->key))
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
  AUTO (strings, all) = files_glob ("/var/lib/duet-witness/*/");
  AUTO (strings,
        members) = files_glob ("/var/lib/duet-witness/*/member-of-cluster");

  return all.count > members.count;
}

static bool
is_partner (struct strings hosts)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  vector_foreach (one, hosts) {
    const char *host = *one;

    if (volume_find_node (pair, host) != NULL ||
        (root_keys_are_shared () &&
         files_exists (files_text ("/etc/pve/nodes/%.*s",
                                   (int) strcspn (host, "."), host))))
      return true;
  }
  return false;
}

static const char *
why_needed (struct pairs open, struct strings hosts)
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

char *
source_login_revoke (const char *name)
{
  AUTO (pairs, open) = load_open (name);
  AUTO (strings, hosts) = hosts_of (open);
  CLEANUP_FREE char *names = NULL;

  if (open.count == 0)
    return lists_copy_text ("");
  vector_foreach (host, hosts)
    format_append (&names, "%s%s", names != NULL ? ", " : "", *host);
  const char *why = why_needed (open, hosts);

  if (why != NULL)
    return format_text (
      "root of %s keeps its login at the mirror, because %s.  It can erase the "
      "restore points, so duetctl health reports that.  See \"Root's login\" "
      "in docs/mirror.md.",
      names, why);
  return root_keys_revoke (open)
    ? format_text ("root of %s can no longer log in at the mirror.", names)
    : NULL;
}
