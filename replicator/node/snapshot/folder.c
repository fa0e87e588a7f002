/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * folder.c: the names of the files in the folder of the snapshots, and the file
 * ID.limit.
 *
 * After a rollback to a snapshot from before a resize, the volume is smaller
 * than its data file, and so are new snapshots.  ID.limit has the size of such
 * a snapshot, as a decimal number and a newline.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "internal.h"

enum { ID_DIGITS = 16 };

char *
folder_path (const struct snapshots *snapshots, uint64_t id, const char *suffix)
{
  char *path;

  if (asprintf (&path, "%s/%016" PRIx64 ".%s", snapshots->folder, id, suffix) ==
      -1)
    abort ();
  return path;
}

char *
folder_twin (const struct snapshots *snapshots, uint64_t id)
{
  return snapshots->has_twins ? folder_path (snapshots, id, FOLDER_TWIN) : NULL;
}

int
folder_make (const struct snapshots *snapshots)
{
  if (mkdir (snapshots->folder, 0700) == 0)
    return fileio_sync_folder (snapshots->folder);
  return errno == EEXIST ? 0 : -1;
}

int
folder_sync (const struct snapshots *snapshots)
{
  char *path = folder_path (snapshots, 0, FOLDER_OLD);
  int r = fileio_sync_folder (path);

  free (path);
  return r;
}

bool
folder_has (const struct snapshots *snapshots, uint64_t id, const char *suffix)
{
  char *path = folder_path (snapshots, id, suffix);
  bool has = access (path, F_OK) == 0;

  free (path);
  return has;
}

uint64_t
folder_disk_bytes (const struct snapshots *snapshots, uint64_t id,
                   const char *suffix)
{
  char *path = folder_path (snapshots, id, suffix);
  struct stat st;
  uint64_t bytes = stat (path, &st) == 0 ? (uint64_t) st.st_blocks * 512 : 0;

  free (path);
  return bytes;
}

void
folder_empty (const struct snapshots *snapshots, uint64_t id,
              const char *suffix)
{
  char *path = folder_path (snapshots, id, suffix);

  if (truncate (path, 0) == -1)
    unlink (path);
  free (path);
}

void
folder_remove (const struct snapshots *snapshots, uint64_t id,
               const char *suffix)
{
  int saved = errno;
  char *path = folder_path (snapshots, id, suffix);

  unlink (path);
  free (path);
  errno = saved;
}

void
folder_remove_all (const struct snapshots *snapshots, uint64_t id)
{
  folder_remove (snapshots, id, FOLDER_OLD);
  folder_remove (snapshots, id, FOLDER_NEW);
  folder_remove (snapshots, id, FOLDER_LIMIT);
  folder_remove (snapshots, id, FOLDER_TWIN);
}

void
folder_clean (struct snapshots *snapshots, const char *suffix,
              bool (*is_needed) (struct snapshots *snapshots, uint64_t id))
{
  DIR *dir = opendir (snapshots->folder);
  const struct dirent *entry;

  if (dir == NULL)
    return;
  while ((entry = readdir (dir)) != NULL) {
    const char *name = entry->d_name;

    if (strspn (name, "0123456789abcdef") == ID_DIGITS &&
        name[ID_DIGITS] == '.' && strcmp (name + ID_DIGITS + 1, suffix) == 0 &&
        !is_needed (snapshots, strtoull (name, NULL, 16)))
      unlinkat (dirfd (dir), name, 0);
  }
  closedir (dir);
}

/* ---------------------------------------------------------------- limits */

int
folder_write_limit (const struct snapshots *snapshots,
                    const struct snapshot *snapshot)
{
  char *path;
  int fd;
  bool written;

  if (snapshot->limit == 0)
    return 0;
  path = folder_path (snapshots, snapshot->label.id, FOLDER_LIMIT);
  fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOCTTY, 0600);
  free (path);
  if (fd == -1)
    return -1;
  written = dprintf (fd, "%" PRIu64 "\n", snapshot->limit) > 0 &&
    fsync (fd) == 0;
  if (close (fd) == -1)
    written = false;
  return written ? 0 : -1;
}

void
folder_read_limit (const struct snapshots *snapshots, struct snapshot *snapshot)
{
  char *path = folder_path (snapshots, snapshot->label.id, FOLDER_LIMIT);
  FILE *file = fopen (path, "re");

  free (path);
  if (file == NULL)
    return;
  if (fscanf (file, "%" SCNu64, &snapshot->limit) != 1 ||
      snapshot->limit >= snapshot->size)
    snapshot->limit = 0;
  fclose (file);
}
