/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guests.c: which guest of Proxmox VE uses a volume.  The number in the name of
 * a disk is only its owner: see users_of in DuetPlugin.pm.
 */
#include "files.h"

#define SELF guest_disk
static SCHEMA_STRUCT (guest_disk, TUPLE, FIELD (name, NULL),
                      FIELD (guest, NULL));
#undef SELF
SCHEMA_VECTOR (guest_disks, LIST, guest_disk);

#define PENDING(line)                                            \
  (strncasecmp (line, "[pending]", strlen ("[pending]")) == 0 || \
   strncasecmp (line, "[pve:pending]", strlen ("[pve:pending]")) == 0)

/* Adds each disk in the configuration TEXT of GUEST. */
static void
add_disks (struct guest_disks *disks, unsigned guest, char *text)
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
        vector_add (disks,
                    (struct guest_disk){ format_text ("%s", name + 1), guest });
    }
  }
}

struct guest_disks
guests_read (void)
{
  AUTO (strings, paths) = files_glob (GUESTS_FOLDERS "/*.conf");
  struct guest_disks disks = {};

  vector_foreach (one, paths) {
    const char *path = *one;
    struct textfile file = { .text = NULL };

    if (textfile_read (path, &file) == NULL)
      add_disks (&disks, (unsigned) strtoul (basename (path), NULL, 10),
                 file.text);
    textfile_free (&file);
  }
  return disks;
}

unsigned
guests_user_of (struct guest_disks disks, const char *volume)
{
  const char *name = files_text ("%.*s", (int) strcspn (volume, "."), volume);
  const struct guest_disk *first = vector_find (disks, name, name);
  unsigned owner = names_guest (volume);

  vector_foreach (disk, disks)
    if (disk->guest == owner && strcmp (disk->name, name) == 0)
      return owner;
  return first != NULL ? (unsigned) first->guest : owner;
}

/* A virtual machine has a "name", and a container a "hostname". */
static const char *
find_name (char *text)
{
  for (char *line; (line = strsep (&text, "\n")) != NULL && line[0] != '[';) {
    const char *key = strsep (&line, ":");

    if (line != NULL &&
        (strcmp (key, "name") == 0 || strcmp (key, "hostname") == 0))
      return textfile_trim (line);
  }
  return "";
}

struct pairs
guests_read_names (void)
{
  AUTO (strings, paths) = files_glob (GUESTS_FOLDERS "/*.conf");
  struct pairs names = {};

  vector_foreach (one, paths) {
    const char *path = *one;
    struct textfile file = { .text = NULL };

    if (textfile_read (path, &file) == NULL) {
      CLEANUP_FREE char *name = lists_copy_text (find_name (file.text));

      lists_set (&names,
                 files_text ("%lu", strtoul (basename (path), NULL, 10)), name);
    }
    textfile_free (&file);
  }
  return names;
}
