/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * root-keys.c: reads and changes the folder .ssh of the user who runs duetctl.
 */
#include "root-keys.h"

#include <pwd.h>

#include "base/fileio.h"
#include "duetctl/decide/logins.h"

enum { KEYGEN_MS = 10000 };

static const char *
home (void)
{
  const struct passwd *user = getpwuid (getuid ());

  return user != NULL ? user->pw_dir : "/root";
}

/* On Proxmox VE, the file is a link into the cluster's file system. */
static const char *
find_file (char path[PATH_MAX])
{
  const char *link = files_text ("%s/.ssh/authorized_keys", home ());

  return realpath (link, path) != NULL ? path : files_format (path, "%s", link);
}

/* Adds the key in LINE to KEYS. */
static void
add_line (struct pairs *keys, const char *line)
{
  CLEANUP_FREE char *copy = format_text ("%s", line != NULL ? line : "");
  struct authorized_key parsed;

  if (!logins_parse_line (copy, &parsed))
    return;
  CLEANUP_FREE char *host = lists_copy_text (parsed.host);

  lists_set (keys, parsed.key, host);
}

struct strings
root_keys_own (void)
{
  AUTO (strings, paths) = files_glob (files_text ("%s/.ssh/*", home ()));
  AUTO (pairs, keys) = {};
  struct strings list = {};

  vector_foreach (one, paths) {
    const char *path = *one;
    CLEANUP_FREE char *public = conf_files_text (files_text ("%s.pub", path));
    CLEANUP_FREE char *derived = NULL;

    if (public == NULL && strncmp (basename (path), "id_", 3) == 0 &&
        strchr (basename (path), '.') == NULL)
      derived = run_capture (WORDS ("ssh-keygen", "-y", "-P", "", "-f", path),
                             "", true, KEYGEN_MS);
    add_line (&keys, public != NULL ? public : derived);
  }
  vector_foreach (one, keys)
    lists_add_text (&list, "%s", one->key);
  return list;
}

bool
root_keys_read_lines (struct strings *lines)
{
  char path[PATH_MAX];
  FILE *in = fopen (find_file (path), "re");
  bool is_read = in != NULL || errno == ENOENT;
  CLEANUP_FREE char *line = NULL;
  size_t room;

  while (in != NULL && getline (&line, &room, in) != -1)
    lists_add_text (lines, "%.*s", (int) strcspn (line, "\n"), line);
  if (in != NULL) {
    is_read = !ferror (in);
    fclose (in);
  }
  return is_read || fail_with (false, "%s cannot be read.", path);
}

bool
root_keys_write_lines (struct strings lines)
{
  CLEANUP_FREE char *text = format_text ("%s", "");

  vector_foreach (line, lines)
    format_append (&text, "%s\n", *line);
  fileio_make_folder (files_text ("%s/.ssh", home ()), 0700);
  return files_save_text (find_file ((char[PATH_MAX]){ "" }), text, 0600);
}

struct pairs
root_keys_authorized (void)
{
  AUTO (strings, lines) = {};
  struct pairs keys = {};

  if (root_keys_read_lines (&lines))
    vector_foreach (line, lines)
      add_line (&keys, *line);
  return keys;
}

bool
root_keys_are_shared (void)
{
  return strncmp (find_file ((char[PATH_MAX]){ "" }), "/etc/pve/",
                  strlen ("/etc/pve/")) == 0;
}

bool
root_keys_revoke (struct pairs keys)
{
  AUTO (strings, lines) = {};
  AUTO (strings, next) = {};

  if (!root_keys_read_lines (&lines))
    return false;
  vector_foreach (line, lines) {
    CLEANUP_FREE char *copy = format_text ("%s", *line);
    struct authorized_key parsed;
    bool is_revoked = logins_parse_line (copy, &parsed) &&
      lists_get (keys, parsed.key) != NULL;

    lists_add_text (&next, "%s%s", is_revoked ? "# removed by duet: " : "",
                    *line);
  }
  return root_keys_write_lines (next);
}
