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

/* Adds the key in LINE to the object KEYS. */
static void
add_line (json_t *keys, const char *line)
{
  CLEANUP_FREE char *copy = format_text ("%s", line != NULL ? line : "");
  struct authorized_key parsed;

  if (logins_parse_line (copy, &parsed))
    json_object_set_new (keys, parsed.key, text_json (parsed.host));
}

json_t *
root_keys_own (void)
{
  json_auto_t *paths = files_glob (files_text ("%s/.ssh/*", home ()));
  json_auto_t *keys = json_object ();
  json_t *list = json_array ();

  list_foreach (one, paths) {
    const char *path = json_string_value (one);
    json_auto_t *public = conf_files_text (files_text ("%s.pub", path));
    CLEANUP_FREE char *derived = NULL;

    if (public == NULL && strncmp (basename (path), "id_", 3) == 0 &&
        strchr (basename (path), '.') == NULL)
      derived = run_capture (WORDS ("ssh-keygen", "-y", "-P", "", "-f", path),
                             "", true, KEYGEN_MS);
    add_line (keys, public != NULL ? json_string_value (public) : derived);
  }
  object_foreach (key, host, keys)
    json_array_append_new (list, json_string (key));
  return list;
}

/* A comment may be in any encoding. */
json_t *
root_keys_read_lines (void)
{
  char path[PATH_MAX];
  FILE *in = fopen (find_file (path), "re");
  bool is_read = in != NULL || errno == ENOENT;
  json_auto_t *lines = json_array ();
  CLEANUP_FREE char *line = NULL;
  size_t room;

  while (in != NULL && getline (&line, &room, in) != -1)
    json_array_append_new (lines,
                           json_stringn_nocheck (line, strcspn (line, "\n")));
  if (in != NULL) {
    is_read = !ferror (in);
    fclose (in);
  }
  return is_read ? json_incref (lines)
                 : fail_with (NULL, "%s cannot be read.", path);
}

bool
root_keys_write_lines (const json_t *lines)
{
  CLEANUP_FREE char *text = format_text ("%s", "");

  list_foreach (line, lines)
    format_append (&text, "%s\n", json_string_value (line));
  fileio_make_folder (files_text ("%s/.ssh", home ()), 0700);
  return files_save_text (find_file ((char[PATH_MAX]){ "" }), text, 0600);
}

json_t *
root_keys_authorized (void)
{
  json_auto_t *lines = root_keys_read_lines ();
  json_t *keys = json_object ();

  list_foreach (line, lines)
    add_line (keys, json_string_value (line));
  return keys;
}

bool
root_keys_are_shared (void)
{
  return strncmp (find_file ((char[PATH_MAX]){ "" }), "/etc/pve/",
                  strlen ("/etc/pve/")) == 0;
}

bool
root_keys_revoke (const json_t *keys)
{
  json_auto_t *lines = root_keys_read_lines ();

  list_foreach (line, lines) {
    CLEANUP_FREE char *copy = format_text ("%s", json_string_value (line));
    CLEANUP_FREE char *comment = format_text ("# removed by duet: %s", copy);
    struct authorized_key parsed;

    if (logins_parse_line (copy, &parsed) && has_key (keys, parsed.key))
      json_string_set_nocheck (line, comment);
  }
  return lines != NULL && root_keys_write_lines (lines);
}
