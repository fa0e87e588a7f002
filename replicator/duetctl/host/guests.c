/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guests.c: which guest of Proxmox VE uses a volume.  The number in the name of
 * a disk is only its owner: see users_of in DuetPlugin.pm.
 */
#include "duetctl/host/host.h"
#include "files.h"

#define PENDING(line)                                            \
  (strncasecmp (line, "[pending]", strlen ("[pending]")) == 0 || \
   strncasecmp (line, "[pve:pending]", strlen ("[pve:pending]")) == 0)

/* Adds GUEST to the array of each disk in its configuration TEXT. */
static void
add_disks (json_t *users, unsigned guest, char *text)
{
  bool is_current = true;
  char *line, *word;

  while ((line = strsep (&text, "\n")) != NULL) {
    if (line[0] == '[')
      is_current = PENDING (line);
    if (!is_current || line[0] == '#' ||
        strncmp (line, "unused", strlen ("unused")) == 0)
      continue;
    while ((word = strsep (&line, ", \t")) != NULL) {
      const char *slash = strrchr (word, '/'), *colon = strrchr (word, ':');
      const char *name = slash != NULL ? slash : colon;

      if (colon != NULL && names_guest (name + 1) != 0)
        json_array_append_new (child_at (users, name + 1, json_array ()),
                               json_integer (guest));
    }
  }
}

json_t *
guests_read (void)
{
  json_auto_t *paths = files_glob (GUESTS_FOLDERS "/*.conf");
  json_t *users = json_object ();

  list_foreach (one, paths) {
    const char *path = json_string_value (one);
    struct textfile file = { .text = NULL };

    if (textfile_read (path, &file) == NULL)
      add_disks (users, (unsigned) strtoul (basename (path), NULL, 10),
                 file.text);
    textfile_free (&file);
  }
  return users;
}

unsigned
guests_user_of (const json_t *guests, const char *volume)
{
  const json_t *users = json_object_get (
    guests, files_text ("%.*s", (int) strcspn (volume, "."), volume));

  return users == NULL || list_has_number (users, names_guest (volume))
    ? names_guest (volume)
    : (unsigned) list_number_at (users, 0);
}

/* A virtual machine has a "name", and a container a "hostname". */
static json_t *
find_name (char *text)
{
  for (char *line; (line = strsep (&text, "\n")) != NULL && line[0] != '[';) {
    const char *key = strsep (&line, ":");

    if (line != NULL &&
        (strcmp (key, "name") == 0 || strcmp (key, "hostname") == 0))
      return text_json (textfile_trim (line));
  }
  return json_string ("");
}

json_t *
guests_read_names (void)
{
  json_auto_t *paths = files_glob (GUESTS_FOLDERS "/*.conf");
  json_t *names = json_object ();

  list_foreach (one, paths) {
    const char *path = json_string_value (one);
    struct textfile file = { .text = NULL };

    if (textfile_read (path, &file) == NULL)
      json_object_set_new (
        names, files_text ("%lu", strtoul (basename (path), NULL, 10)),
        find_name (file.text));
    textfile_free (&file);
  }
  return names;
}
