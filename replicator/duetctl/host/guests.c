/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * guests.c: which guest of Proxmox VE uses a volume.  The number in the name of
 * a disk is only its owner: see users_of in DuetPlugin.pm.
 */
#include <ctype.h>

#include "files.h"

#define SELF guest_disk
static SCHEMA_STRUCT (guest_disk, TUPLE, FIELD (name, NULL), FIELD (pool, NULL),
                      FIELD (guest, NULL));
#undef SELF
SCHEMA_VECTOR (guest_disks, LIST, guest_disk);

#define PENDING(line)                                            \
  (strncasecmp (line, "[pending]", strlen ("[pending]")) == 0 || \
   strncasecmp (line, "[pve:pending]", strlen ("[pve:pending]")) == 0)

/* Returns the pool of each of duet's storages, by the name of the storage. */
static struct pairs
read_storages (void)
{
  struct textfile file = { .text = NULL };
  struct pairs pools = {};
  char storage[NAME_MAX + 1] = "", pool[NAME_MAX + 1];

  textfile_read (GUESTS_STORAGES, &file);
  for (char *rest = file.text, *line; (line = strsep (&rest, "\n")) != NULL;) {
    if (sscanf (line, "duet: %255s", storage) == 1)
      lists_set (&pools, storage, POOL_DEFAULT);
    else if (isalpha ((unsigned char) line[0]))
      storage[0] = '\0';
    else if (storage[0] != '\0' &&
             sscanf (line, " pool%*[ \t]%255s", pool) == 1)
      lists_set (&pools, storage, pool);
  }
  textfile_free (&file);
  return pools;
}

/* Adds WORD if it is a disk in one of STORAGES: [KEY=]STORAGE:[BASE/]NAME. */
static void
add_disk (struct guest_disks *disks, struct pairs storages, unsigned guest,
          char *word)
{
  const char *storage = strsep (&word, ":");
  const char *equals = strrchr (storage, '=');
  const char *pool = lists_get (storages,
                                equals != NULL ? equals + 1 : storage);

  if (pool != NULL && word != NULL)
    vector_add (disks,
                (struct guest_disk){ format_text ("%s", basename (word)),
                                     format_text ("%s", pool), guest });
}

/* Adds each disk in the configuration TEXT of GUEST. */
static void
add_disks (struct guest_disks *disks, struct pairs storages, unsigned guest,
           char *text)
{
  bool is_current = true;
  char *line, *word;

  while ((line = strsep (&text, "\n")) != NULL) {
    if (line[0] == '[')
      is_current = PENDING (line);
    if (!is_current || line[0] == '#' ||
        strncmp (line, "unused", strlen ("unused")) == 0)
      continue;
    strsep (&line, ":");
    while ((word = strsep (&line, ", \t")) != NULL)
      add_disk (disks, storages, guest, word);
  }
}

struct guest_disks
guests_read (void)
{
  AUTO (strings, paths) = files_glob (GUESTS_FOLDERS "/*.conf");
  AUTO (pairs, storages) = read_storages ();
  struct guest_disks disks = {};

  vector_foreach (one, paths) {
    const char *path = *one;
    struct textfile file = { .text = NULL };

    if (textfile_read (path, &file) == NULL)
      add_disks (&disks, storages,
                 (unsigned) strtoul (basename (path), NULL, 10), file.text);
    textfile_free (&file);
  }
  return disks;
}

unsigned
guests_user_of (struct guest_disks disks, const char *volume)
{
  const char *name = files_text ("%.*s", (int) strcspn (volume, "."), volume);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  unsigned owner = names_guest (volume), first = 0;

  vector_foreach (disk, disks) {
    if (strcmp (disk->name, name) != 0 ||
        strcmp (disk->pool, pools_of_volume (conf)) != 0)
      continue;
    if (disk->guest == owner)
      return owner;
    if (first == 0)
      first = (unsigned) disk->guest;
  }
  return first != 0 ? first : owner;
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
