/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * access.c: creates, installs and uses the ssh key of a mirror.
 */
#include <glib.h>

#include "base/fileio.h"
#include "duetctl/host/root-keys.h"
#include "duetctl/record/record.h"
#include "line.h"

#define KEY_FILE      "key"
#define NEXT_KEY_FILE "key.next"
#define HOSTS_FILE    "known_hosts"
#define HOST_ALIAS    "duet-mirror-%zu"

const char *
access_last_retired (char id[ID_TEXT])
{
  const struct record *record = record_stored ();

  return record->retired_count > 0 ? id_text (record->retired[0].id, id) : "";
}

bool
access_is_exposed (const char *name, const struct mirror_settings *settings)
{
  const char *retired = access_last_retired ((char[ID_TEXT]){ "" });

  return retired[0] != '\0' && files_exists (mirror_path (name, KEY_FILE)) &&
    (settings->key_after == NULL || strcmp (retired, settings->key_after) != 0);
}

/* Until the mirror has accepted a new key, the rounds need the present one. */
char *
access_key (const char *name, bool renews, const char **public_key)
{
  const char *path = mirror_path (name, renews ? NEXT_KEY_FILE : KEY_FILE);
  const char *create[] = { "ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                           "-C",         "",   "-f", path,      NULL };
  const char *derive[] = { "ssh-keygen", "-y", "-f", path, NULL };

  /* A power cut can leave a damaged key.  ssh-keygen needs the folder, and
   * would ask before it overwrites.
   */
  if ((renews || run_quietly (derive) != 0) &&
      files_save_text (path, "", 0600) && unlink (path) == 0)
    run_program (create);
  /* ssh refuses a key beside the public part of another one. */
  unlink (files_text ("%s.pub", path));
  *public_key = fileio_commit (path) == 0 ? run_for_text (derive, "", 0) : NULL;
  char *key = *public_key != NULL ? conf_files_text (path) : NULL;

  if (renews)
    unlink (path);
  if (key == NULL)
    complain ("%s cannot be created.  Install openssh-client.", path);
  return key;
}

bool
access_authorize (const char *name, const char *public_key)
{
  const char *end = files_text (" duet-mirror-%s", name);
  CLEANUP_FREE char *command = g_strjoinv (
    " ", (char **) request_words (REQ_MIRROR_ROUND, SUBJECT (name)));
  AUTO (strings, lines) = {};
  AUTO (strings, kept) = {};

  if (!root_keys_read_lines (&lines))
    return false;
  vector_foreach (line, lines)
    if (!g_str_has_suffix (*line, end))
      lists_add_text (&kept, "%s", *line);
  if (public_key != NULL)
    lists_add_text (&kept, "restrict,command=\"duetctl %s\" %.*s%s", command,
                    (int) strcspn (public_key, "\n"), public_key, end);
  return (public_key == NULL && kept.count == lines.count) ||
    root_keys_write_lines (kept);
}

struct strings
access_host_keys (void)
{
  struct strings keys = {};
  AUTO (strings, paths) = files_glob ("/etc/ssh/ssh_host_*_key.pub");

  vector_foreach (path, paths) {
    char *key = conf_files_text (*path);

    if (key != NULL)
      vector_add (&keys, key);
  }
  return keys;
}

bool
access_save (const char *name, const char *private_key,
             struct access_keys host_keys)
{
  CLEANUP_FREE char *text = format_text ("%s", "");

  for (size_t i = 0; i < host_keys.count; i++)
    vector_foreach (key, host_keys.at[i])
      if ((*key)[0] != '\0')
        format_append (&text, HOST_ALIAS " %.*s\n", i,
                       (int) strcspn (*key, "\n"), *key);
  return files_delete (mirror_path (name, KEY_FILE ".pub")) &&
    files_save_text (mirror_path (name, KEY_FILE), private_key, 0600) &&
    files_save_text (mirror_path (name, HOSTS_FILE), text, 0600);
}

bool
access_remove (const char *name)
{
  return files_delete (mirror_path (name, KEY_FILE)) &&
    files_delete (mirror_path (name, KEY_FILE ".pub")) &&
    access_authorize (name, NULL);
}

bool
access_check_host (const char *host)
{
  if (host[0] != '\0' && host[0] != '-' && textfile_is_utf8 (host) &&
      strpbrk (host, " \t\n,") == NULL)
    return true;
  return fail_with (false,
                    "\"%s\": give one host as for ssh, such as gamma or "
                    "ssh://root@192.0.2.3:2222.",
                    host);
}

struct line *
access_connect (const struct mirror *mirror, size_t i)
{
  const char *host = mirror->settings.hosts.at[i];
  const char *options[] = {
    "-T",
    "-i",
    mirror_path (mirror->name, KEY_FILE),
    "-oIdentitiesOnly=yes",
    "-oBatchMode=yes",
    "-oControlPath=none",
    "-oCompression=no",
    "-oStrictHostKeyChecking=yes",
    "-oUpdateHostKeys=no",
    /* The other site must not get the credentials of this one. */
    "-oForwardAgent=no",
    "-oForwardX11=no",
    "-oClearAllForwardings=yes",
    files_text ("-oUserKnownHostsFile=%s",
                mirror_path (mirror->name, HOSTS_FILE)),
    files_text ("-oHostKeyAlias=" HOST_ALIAS, i),
    NULL,
  };

  return line_connect (options, host, REQ_MIRROR_ROUND, mirror->name);
}
