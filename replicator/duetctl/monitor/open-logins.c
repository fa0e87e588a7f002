/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * open-logins.c: reports the logins and keys that duet could not revoke.  Each
 * problem lasts until its login is gone.
 */
#include <libgen.h>

#include "duetctl/host/root-keys.h"
#include "duetctl/mirror/line.h"
#include "duetctl/mirror/source-login.h"
#include "duetctl/record/record.h"
#include "monitor.h"

/* The mirror knows the present logins, and the source those of its last round.
 */
static void
check_mirror (struct findings *findings, const char *name)
{
  AUTO (mirror_settings, settings) = files_read (
    mirror_settings, mirror_path (name, MIRRORS_SETTINGS));
  AUTO (mirror_report, report) = files_read (
    mirror_report, mirror_path (name, MIRRORS_REPORT));
  bool is_mirror = files_exists (mirror_path (name, MIRRORS_CATALOG));
  AUTO (strings, present) = is_mirror ? source_login_list (name)
                                      : (struct strings){};
  struct strings hosts = is_mirror ? present : report.logins;
  CLEANUP_FREE char *names = NULL;

  for (size_t i = 0; i < least (hosts.count, HOSTS_MAX); i++)
    format_append (&names, "%s%.64s", i > 0 ? ", " : "", hosts.at[i]);
  if (names != NULL)
    findings_note (findings, FINDING_LOGIN_AT_MIRROR, name, names);
  if (!is_mirror && access_is_exposed (name, &settings))
    findings_note (findings, FINDING_MIRROR_KEY_EXPOSED, name,
                   record_stored ()->retired[0].name);
}

struct pve_node {
  const char *name;
  uint64_t online;
};

VECTOR (pve_nodes, struct pve_node);

struct pve_members {
  struct pve_nodes nodes;
};

#define SELF pve_node
static SCHEMA_STRUCT (pve_node, OBJECT, FIELD_KEY (name),
                      FIELD (online, "online"));
#undef SELF
static SCHEMA_VECTOR (pve_nodes, MAP, pve_node);
#define SELF pve_members
SCHEMA_DECLARE (pve_members);
SCHEMA_STRUCT (pve_members, OBJECT, FIELD_OF (pve_nodes, nodes, "nodelist"));
#undef SELF

/* A running member of the Proxmox cluster needs its login. */
static bool
is_online_in_proxmox (const char *name)
{
  AUTO (pve_members, members) = files_read (pve_members, "/etc/pve/.members");
  const struct pve_node *node = vector_find (members.nodes, name, name);

  return node != NULL && node->online != 0;
}

/* Proxmox VE manages the logins of its hosts, and keeps that of a deleted node.
 * If a successor has the retired host's name, only it knows its own keys.
 */
static void
check_proxmox (struct findings *findings, const struct record_host *retired)
{
  const struct record_host *successor = record_find_name (retired->name);

  if (successor != NULL ? successor->id != record_own_id ()
                        : is_online_in_proxmox (retired->name))
    return;
  AUTO (pairs, authorized) = root_keys_authorized ();
  AUTO (strings, own) = root_keys_own ();

  vector_foreach (one, authorized)
    if (strcasecmp (one->value, retired->name) == 0 &&
        !lists_has_text (own, one->key))
      findings_note (findings, FINDING_LOGIN_ON_PROXMOX, retired->name,
                     one->key + strlen (one->key) -
                       least (strlen (one->key), 12));
}

void
open_logins_add (struct findings *findings)
{
  const struct record *record = record_stored ();

  if (geteuid () != 0 || record_retires_this_host ())
    return;
  AUTO (strings, paths) = files_glob (MIRRORS_FOLDER "/*/" MIRRORS_SETTINGS);

  vector_foreach (path, paths)
    check_mirror (findings, basename (dirname (files_text ("%s", *path))));
  for (size_t i = 0; i < record->retired_count && root_keys_are_shared (); i++)
    check_proxmox (findings, &record->retired[i]);
}
