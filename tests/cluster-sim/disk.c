/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk.c: the files of one host, as a list of paths.
 */
#include <xxhash.h>

#include "world.h"

#define hash_of(path) XXH3_64bits (path, strlen (path))

bool
starts_with (const char *text, const char *start)
{
  while (*start != '\0' && *start == *text++)
    start++;
  return *start == '\0';
}

bool
ends_with (const char *text, const char *end)
{
  size_t length = strlen (text), end_length = strlen (end);

  return length >= end_length && strcmp (text + length - end_length, end) == 0;
}

struct inode *
disk_find (const struct disk *disk, const char *path)
{
  uint64_t hash = hash_of (path);

  for (size_t i = 0; i < disk->count; i++)
    if (disk->files[i].hash == hash)
      return disk->files[i].inode;
  return NULL;
}

struct inode *
disk_create (struct disk *disk, const char *path)
{
  struct inode *inode = disk_find (disk, path);

  if (inode != NULL)
    return inode;
  if (path[0] != '\0') {
    CLEANUP_FREE char *folder = strndup (path,
                                         (size_t) (strrchr (path, '/') - path));

    disk_create (disk, folder)->is_folder = true;
  }
  require (disk->count < FILES_MAX, "a host has too many files: %s", path);
  inode = world_allocate (sizeof *inode);
  inode->changed_ms = world.now_ms;
  disk->files[disk->count++] = (struct file){ strdup (path), hash_of (path),
                                              strlen (path), inode };
  return inode;
}

void
disk_resize (struct inode *inode, size_t size)
{
  uint8_t *bytes = realloc (inode->bytes, size + 1);

  if (bytes == NULL)
    abort ();
  if (size > inode->size)
    memset (bytes + inode->size, 0, size - inode->size);
  bytes[size] = '\0';
  inode->bytes = bytes;
  inode->size = size;
}

void
disk_store (struct disk *disk, const char *path, const void *bytes, size_t size)
{
  struct inode *inode = disk_create (disk, path);

  disk_resize (inode, size);
  memcpy (inode->bytes, bytes, size);
}

/* The inode stays, because a process may have it open. */
static void
remove_file (struct disk *disk, struct file *file)
{
  free (file->path);
  *file = disk->files[--disk->count];
}

void
disk_remove (struct disk *disk, const char *path)
{
  uint64_t hash = hash_of (path);

  for (size_t i = disk->count; i-- > 0;)
    if (disk->files[i].hash == hash)
      remove_file (disk, &disk->files[i]);
}

void
disk_remove_all (struct disk *disk, const char *start)
{
  for (size_t i = disk->count; i-- > 0;)
    if (starts_with (disk->files[i].path, start))
      remove_file (disk, &disk->files[i]);
}

void
disk_rename (struct disk *disk, const char *from, const char *to)
{
  size_t length = strlen (from);

  disk_remove (disk, to);
  disk_foreach (file, disk)
    if (starts_with (file->path, from) &&
        (file->path[length] == '\0' || file->path[length] == '/')) {
      CLEANUP_FREE char *old = file->path;

      file->path = format_text ("%s%s", to, old + length);
      file->hash = hash_of (file->path);
      file->length = strlen (file->path);
    }
}

const char *
disk_text (const struct disk *disk, const char *path)
{
  const struct inode *inode = disk_find (disk, path);

  return inode != NULL && inode->size > 0 ? (const char *) inode->bytes : "";
}

json_t *
disk_load (const struct disk *disk, const char *path)
{
  const struct inode *inode = disk_find (disk, path);

  return inode != NULL
    ? json_loadb ((const char *) inode->bytes, inode->size, 0, NULL)
    : NULL;
}

struct disk *
disk_copy_durable (const struct disk *disk)
{
  struct disk *copy = world_allocate (sizeof *copy);

  for (size_t i = 0; i < disk->count; i++) {
    const struct inode *old = disk->files[i].inode;
    size_t size = old->is_dirty ? old->synced_size : old->size;

    if (starts_with (disk->files[i].path, "/run/") ||
        starts_with (disk->files[i].path, "/proc/"))
      continue;
    struct inode *new = disk_create (copy, disk->files[i].path);

    disk_resize (new, size);
    if (size > 0)
      memcpy (new->bytes, old->is_dirty ? old->synced : old->bytes, size);
    new->is_folder = old->is_folder;
    new->changed_ms = old->changed_ms;
    new->bad_blocks = old->bad_blocks;
  }
  return copy;
}

uint64_t
disk_read_block (const struct inode *data, unsigned block)
{
  uint64_t write = 0;

  if ((block + 1) * BLOCK <= data->size)
    memcpy (&write, data->bytes + block * BLOCK, sizeof write);
  return write;
}

void
disk_write_block (struct inode *data, unsigned block, uint64_t write)
{
  memcpy (data->bytes + block * BLOCK, &write, sizeof write);
  data->bad_blocks &= ~(1u << block);
  data->changed_ms = world.now_ms;
}
