/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * access.c: creates, installs and uses the ssh key of a mirror.
 */
#include <errno.h>
#include <glob.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access.h"
#include "base/fileio.h"
#include "duetctl/apply/apply.h"
#include "duetctl/run.h"

#define KEY_FILE   "key"
#define HOSTS_FILE "known_hosts"
#define HOST_ALIAS "duet-mirror-%zu"

enum { OPTION = PATH_MAX + 32 };

json_t *
access_key (const char *name, json_t **public_key)
{
  char path[PATH_MAX], public_path[PATH_MAX];
  const char *keygen[] = { "ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                           "-C",         "",   "-f", path,      NULL };
  json_t *key;

  mirror_path (name, KEY_FILE, path);
  *public_key = shared_files_text (
    mirror_path (name, KEY_FILE ".pub", public_path));
  key = *public_key != NULL ? shared_files_text (path) : NULL;
  if (key != NULL)
    return key;
  json_decref (*public_key);
  *public_key = NULL;
  /* This creates the folder.  ssh-keygen would ask before it overwrites. */
  if (mirror_save_text (name, KEY_FILE, "", 0600) && unlink (path) == 0 &&
      run_program (keygen) == 0)
    *public_key = shared_files_text (public_path);
  if (*public_key != NULL)
    return shared_files_text (path);
  complain ("%s cannot be created.  Install openssh-client.", path);
  return NULL;
}

/* Prints the lines of the file PATH, except those that end with END. */
static bool
print_others (FILE *out, const char *path, const char *end)
{
  FILE *in = fopen (path, "re");
  char *line = NULL;
  size_t room;
  bool whole;

  if (in == NULL)
    return errno == ENOENT;
  while (getline (&line, &room, in) != -1) {
    size_t length = strcspn (line, "\n");

    line[length] = '\0';
    if (length < strlen (end) ||
        strcmp (line + length - strlen (end), end) != 0)
      fprintf (out, "%s\n", line);
  }
  whole = !ferror (in);
  free (line);
  fclose (in);
  return whole;
}

bool
access_authorize (const char *name, const char *public_key)
{
  const struct passwd *user = getpwuid (getuid ());
  char link[PATH_MAX], path[PATH_MAX], end[OPTION], *text = NULL;
  size_t length;
  FILE *out = open_memstream (&text, &length);
  json_t *old;
  bool done;

  if (out == NULL || user == NULL)
    abort ();
  snprintf (link, sizeof link, "%s/.ssh", user->pw_dir);
  if (public_key != NULL)
    mkdir (link, 0700);
  snprintf (link, sizeof link, "%s/.ssh/authorized_keys", user->pw_dir);
  /* On Proxmox VE, the file is a link into the cluster's file system. */
  if (realpath (link, path) == NULL)
    strcpy (path, link);
  snprintf (end, sizeof end, " duet-mirror-%s", name);
  done = print_others (out, path, end);
  if (public_key != NULL)
    fprintf (out,
             "restrict,command=\"duetctl mirror sync %s --second\" %.*s%s\n",
             name, (int) strcspn (public_key, "\n"), public_key, end);
  fclose (out);
  old = shared_files_text (path);
  if (done && strcmp (text, old != NULL ? json_string_value (old) : "") != 0)
    done = fileio_replace (path, text, 0600, FILEIO_OWN_GROUP) == 0;
  if (!done)
    complain ("%s: %s", path, strerror (errno));
  json_decref (old);
  free (text);
  return done;
}

json_t *
access_host_keys (void)
{
  json_t *keys = json_array ();
  glob_t found = { 0 };

  glob ("/etc/ssh/ssh_host_*_key.pub", 0, NULL, &found);
  for (size_t i = 0; i < found.gl_pathc; i++)
    json_array_append_new (keys, shared_files_text (found.gl_pathv[i]));
  globfree (&found);
  return keys;
}

bool
access_save (const char *name, const json_t *key, const json_t *host_keys)
{
  const json_t *keys, *one;
  char *text = NULL;
  size_t length, i, k;
  FILE *out = open_memstream (&text, &length);
  bool saved;

  if (out == NULL)
    abort ();
  json_array_foreach (host_keys, i, keys) {
    json_array_foreach (keys, k, one)
      if (json_is_string (one))
        fprintf (out, HOST_ALIAS " %.*s\n", i,
                 (int) strcspn (json_string_value (one), "\n"),
                 json_string_value (one));
  }
  fclose (out);
  saved = mirror_save_text (name, KEY_FILE, json_string_value (key), 0600) &&
    mirror_save_text (name, HOSTS_FILE, text, 0600);
  free (text);
  return saved;
}

bool
access_remove (const char *name)
{
  char path[PATH_MAX];

  unlink (mirror_path (name, KEY_FILE, path));
  unlink (mirror_path (name, KEY_FILE ".pub", path));
  return access_authorize (name, NULL);
}

bool
access_check_host (const char *host)
{
  if (host[0] != '\0' && host[0] != '-' && textfile_is_utf8 (host) &&
      strpbrk (host, " \t\n,") == NULL)
    return true;
  complain ("\"%s\": give one host as for ssh, such as gamma or "
            "ssh://root@192.0.2.3:2222.",
            host);
  return false;
}

struct line *
access_connect (const struct mirror *mirror, size_t i)
{
  const char *host = json_string_value (
    json_array_get (json_object_get (mirror->settings, "hosts"), i));
  char key[PATH_MAX], path[PATH_MAX], hosts[OPTION], alias[OPTION];
  const char *words[] = {
    "ssh",
    "-T",
    "-i",
    mirror_path (mirror->name, KEY_FILE, key),
    "-oIdentitiesOnly=yes",
    "-oBatchMode=yes",
    "-oConnectTimeout=10",
    "-oControlPath=none",
    "-oCompression=no",
    "-oStrictHostKeyChecking=yes",
    "-oUpdateHostKeys=no",
    /* The other site must not get the credentials of this one. */
    "-oForwardAgent=no",
    "-oForwardX11=no",
    "-oClearAllForwardings=yes",
    hosts,
    alias,
    host,
    "duetctl mirror sync --second",
    mirror->name,
    NULL,
  };

  snprintf (hosts, sizeof hosts, "-oUserKnownHostsFile=%s",
            mirror_path (mirror->name, HOSTS_FILE, path));
  snprintf (alias, sizeof alias, "-oHostKeyAlias=" HOST_ALIAS, i);
  return line_connect (host, words, true);
}
