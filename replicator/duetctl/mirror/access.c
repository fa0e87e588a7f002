/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * access.c: creates, installs and uses the ssh key of a mirror.
 */
#include <pwd.h>

#include "base/fileio.h"
#include "line.h"

#define KEY_FILE   "key"
#define HOSTS_FILE "known_hosts"
#define HOST_ALIAS "duet-mirror-%zu"

json_t *
access_key (const char *name, json_t **public_key)
{
  const char *path = mirror_path (name, KEY_FILE);
  const char *create[] = { "ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                           "-C",         "",   "-f", path,      NULL };
  const char *derive[] = { "ssh-keygen", "-y", "-f", path, NULL };

  /* A power cut can leave a damaged key.  ssh-keygen needs the folder, and
   * would ask before it overwrites.
   */
  if (run_quietly (derive) != 0 && files_save_text (path, "", 0600) &&
      unlink (path) == 0)
    run_program (create);
  *public_key = fileio_commit (path) == 0 ? run_for_text (derive, "", 0) : NULL;
  if (*public_key != NULL)
    return conf_files_text (path);
  return fail_with (NULL, "%s cannot be created.  Install openssh-client.",
                    path);
}

bool
access_authorize (const char *name, const char *public_key)
{
  const struct passwd *user = getpwuid (getuid ());
  const char *end = files_text (" duet-mirror-%s", name);
  const char *folder = files_text ("%s/.ssh", user != NULL ? user->pw_dir : "");
  const char *link = files_text ("%s/authorized_keys", folder);
  CLEANUP_FREE char *text = format_text ("%s", ""), *line = NULL;
  char real[PATH_MAX];
  /* On Proxmox VE, the file is a link into the cluster's file system. */
  const char *path = realpath (link, real) != NULL ? real : link;
  size_t room;
  FILE *in = fopen (path, "re");
  bool done = in != NULL || errno == ENOENT, had_key = false;

  if (user == NULL)
    abort ();
  while (in != NULL && getline (&line, &room, in) != -1) {
    size_t count = strcspn (line, "\n");

    line[count] = '\0';
    if (count >= strlen (end) && strcmp (line + count - strlen (end), end) == 0)
      had_key = true;
    else
      format_append (&text, "%s\n", line);
  }
  done &= in == NULL || !ferror (in);
  if (in != NULL)
    fclose (in);
  if (public_key != NULL) {
    fileio_make_folder (folder, 0700);
    format_append (
      &text, "restrict,command=\"duetctl mirror sync %s --second\" %.*s%s\n",
      name, (int) strcspn (public_key, "\n"), public_key, end);
  }
  if (!done)
    return fail_with (false, "%s cannot be read.", path);
  return (public_key == NULL && !had_key) || files_save_text (path, text, 0600);
}

json_t *
access_host_keys (void)
{
  json_t *keys = json_array ();
  json_auto_t *paths = files_glob ("/etc/ssh/ssh_host_*_key.pub");

  list_foreach (path, paths)
    json_array_append_new (keys, conf_files_text (json_string_value (path)));
  return keys;
}

bool
access_save (const char *name, const json_t *key, const json_t *host_keys)
{
  CLEANUP_FREE char *text = format_text ("%s", "");

  list_foreach (keys, host_keys)
    list_foreach (one, keys)
      if (json_is_string (one))
        format_append (&text, HOST_ALIAS " %.*s\n", keys_i,
                       (int) strcspn (json_string_value (one), "\n"),
                       json_string_value (one));
  return files_save_text (mirror_path (name, KEY_FILE), json_string_value (key),
                          0600) &&
    files_save_text (mirror_path (name, HOSTS_FILE), text, 0600);
}

bool
access_remove (const char *name)
{
  return files_save (mirror_path (name, KEY_FILE), NULL) &&
    files_save (mirror_path (name, KEY_FILE ".pub"), NULL) &&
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
  const char *host = json_string_value (
    json_array_get (mirror_file_settings (mirror->settings).hosts, i));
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
  const char *words[] = { "mirror", "sync", "--second", mirror->name, NULL };

  return line_connect (options, host, words);
}
