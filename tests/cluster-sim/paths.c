/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * paths.c: replaces the system calls that take a path.  A change of a folder is
 * durable at once.  The content of a file is durable after fsync.
 */
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#include "format/zeros.h"
#include "system.h"

#define BY_DESCRIPTOR "/proc/self/fd/"
#define own_disk()    (running->host->disk)

int
system_fail (int error)
{
  errno = error;
  return -1;
}

static bool
is_in_pool (const char *path)
{
  return pools_index (path) != -1;
}

static bool
is_read_only (const char *path)
{
  return is_in_pool (path) && has_trouble (running->host, POOL_READ_ONLY);
}

static bool
is_full (const char *path)
{
  return has_trouble (running->host,
                      is_in_pool (path) ? POOL_FULL : SYSTEM_DISK_FULL);
}

int
system_begin_change (const char *path, enum change_kind kind)
{
  if (starts_with (path, "/run/"))
    return 0;
  running->has_changed = true;
  world_may_crash ();
  if (pools_access (path, true) == -1)
    return -1;
  if (is_read_only (path))
    return system_fail (EROFS);
  if (kind == CHANGE_NEEDS_ROOM && is_full (path))
    return system_fail (ENOSPC);
  if (world.fault_odds == 0 || pick (world.fault_odds) != 0)
    return 0;
  trace ("a change of %s fails", path);
  return system_fail (EIO);
}

bool
system_has_data (const struct inode *inode, size_t block)
{
  return !is_zeros (inode->bytes + block * BLOCK,
                    MIN (BLOCK, inode->size - block * BLOCK));
}

int
system_describe (const struct inode *inode, struct stat *status)
{
  if (inode == NULL)
    return system_fail (ENOENT);
  *status = (struct stat){
    .st_mode = inode->is_folder ? S_IFDIR : S_IFREG,
    .st_size = (off_t) inode->size,
    .st_mtim = { (time_t) (inode->changed_ms / SECOND),
                 (long) (inode->changed_ms % SECOND) * 1000000 },
  };
  status->st_ctim = status->st_mtim;
  for (size_t block = 0; block * BLOCK < inode->size; block++)
    status->st_blocks += system_has_data (inode, block) ? BLOCK / 512 : 0;
  return 0;
}

/* Returns the absolute form of PATH in FOLDER.  The root is "". */
static char *
resolve (int folder, const char *path, char whole[PATH_MAX])
{
  char *end = whole, *rest;

  if (starts_with (path, BY_DESCRIPTOR)) {
    folder = (int) strtol (path + strlen (BY_DESCRIPTOR), &rest, 10);
    path = rest + (rest[0] == '/');
  }
  require (path[0] == '/' || folder != AT_FDCWD, "a path is relative: %s",
           path);
  if (path[0] != '/')
    end = stpcpy (whole, descriptor_at (folder)->path);
  for (size_t length; *path != '\0'; path += length + (path[length] == '/')) {
    length = strcspn (path, "/");
    if (length > 1 || (length == 1 && path[0] != '.')) {
      *end++ = '/';
      end = mempcpy (end, path, length);
    }
  }
  *end = '\0';
  return whole;
}

/* Sets errno if it returns NULL. */
static struct inode *
find (const char *path)
{
  char whole[PATH_MAX];

  if (pools_access (resolve (AT_FDCWD, path, whole), false) == -1)
    return NULL;
  errno = ENOENT;
  return disk_find (own_disk (), whole);
}

/* ----------------------------------------------------------------- creating */

static struct inode *
create (char *path)
{
  char *slash = strrchr (path, '/');

  *slash = '\0';
  bool has_folder = disk_find (own_disk (), path) != NULL;

  *slash = '/';
  errno = ENOENT;
  return has_folder && system_begin_change (path, CHANGE_NEEDS_NO_ROOM) == 0
    ? disk_create (own_disk (), path)
    : NULL;
}

WRAP (int, openat, int folder, const char *path, int flags, ...)
{
  char whole[PATH_MAX];
  struct inode *inode = disk_find (own_disk (), resolve (folder, path, whole));

  if (pools_access (whole, false) == -1)
    return -1;
  if (inode != NULL && (flags & O_EXCL) != 0)
    return system_fail (EEXIST);
  if (inode == NULL && (flags & O_CREAT) == 0)
    return system_fail (ENOENT);
  if (inode == NULL && (inode = create (whole)) == NULL)
    return -1;
  int fd = descriptor_open ();

  descriptor_at (fd)->inode = inode;
  descriptor_at (fd)->path = strdup (whole);
  return fd;
}

WRAP (int, open, const char *path, int flags, ...)
{
  return openat (AT_FDCWD, path, flags, 0);
}

WRAP (int, mkdirat, int folder, const char *path, mode_t mode UNUSED)
{
  char whole[PATH_MAX];

  if (disk_find (own_disk (), resolve (folder, path, whole)) != NULL)
    return system_fail (EEXIST);
  struct inode *inode = create (whole);

  if (inode == NULL)
    return -1;
  inode->is_folder = true;
  return 0;
}

WRAP (int, mkdir, const char *path, mode_t mode)
{
  return mkdirat (AT_FDCWD, path, mode);
}

/* -------------------------------------------------- renaming and deleting */

static bool
is_in_folder (const struct file *file, const char *folder)
{
  size_t length = strlen (folder);

  return file->length > length && file->path[length] == '/' &&
    starts_with (file->path, folder) &&
    strchr (file->path + length + 1, '/') == NULL;
}

static bool
has_files (const char *folder)
{
  disk_foreach (file, own_disk ())
    if (is_in_folder (file, folder))
      return true;
  return false;
}

WRAP (int, rename, const char *from, const char *to)
{
  char old[PATH_MAX], new[PATH_MAX];

  if (disk_find (own_disk (), resolve (AT_FDCWD, from, old)) == NULL)
    return system_fail (ENOENT);
  if (has_files (resolve (AT_FDCWD, to, new)))
    return system_fail (ENOTEMPTY);
  if (system_begin_change (new, CHANGE_NEEDS_NO_ROOM) == -1)
    return -1;
  if (!starts_with (new, "/run/"))
    trace ("renames %s to %s", old, new);
  rules_check_unused (running->host, old);
  rules_check_unused (running->host, new);
  disk_rename (own_disk (), old, new);
  rules_note_change (new);
  if (is_in_pool (new))
    rules_check_removed (new);
  return 0;
}

WRAP (int, unlinkat, int folder, const char *path, int flags UNUSED)
{
  char whole[PATH_MAX];
  const struct inode *inode = disk_find (own_disk (),
                                         resolve (folder, path, whole));

  if (pools_access (whole, false) == -1)
    return -1;
  if (inode == NULL)
    return system_fail (is_read_only (whole) ? EROFS : ENOENT);
  if (has_files (whole))
    return system_fail (ENOTEMPTY);
  if (system_begin_change (whole, CHANGE_NEEDS_NO_ROOM) == -1)
    return -1;
  if (!starts_with (whole, "/run/"))
    trace ("deletes %s", whole);
  rules_check_unused (running->host, whole);
  disk_remove (own_disk (), whole);
  if (is_in_pool (whole))
    rules_check_removed (whole);
  return 0;
}

WRAP (int, unlink, const char *path)
{
  return unlinkat (AT_FDCWD, path, 0);
}

WRAP (int, remove, const char *path)
{
  return unlinkat (AT_FDCWD, path, 0);
}

WRAP (int, rmdir, const char *path)
{
  return unlinkat (AT_FDCWD, path, AT_REMOVEDIR);
}

/* ------------------------------------------------------------------ queries */

WRAP (int, access, const char *path, int mode)
{
  if (find (path) == NULL)
    return -1;
  return (mode & W_OK) != 0 && is_read_only (path) ? system_fail (EROFS) : 0;
}

WRAP (int, stat, const char *path, struct stat *status)
{
  const struct inode *inode = find (path);
  int result = inode != NULL ? system_describe (inode, status) : -1;

  if (result == 0 && ends_with (path, "/control"))
    status->st_mode = S_IFSOCK;
  return result;
}

WRAP (int, lstat, const char *path, struct stat *status)
{
  return stat (path, status);
}

WRAP (int, statvfs, const char *path, struct statvfs *status)
{
  fsblkcnt_t blocks = POOL_BYTES / BLOCK, left = blocks / 2;

  if (pools_access (path, false) == -1)
    return -1;
  /* The hosts differ, so that each has its own rank for a new copy. */
  left += splitmix_hash (world.pool_seed + (uint64_t) running->host->name[1]) %
    1000;
  if (is_in_pool (path) && has_trouble (running->host, POOL_TIGHT))
    left = blocks * PLACE_RESERVE_PERCENT / 100 + 3;
  *status = (struct statvfs){ .f_frsize = BLOCK, .f_blocks = blocks };
  status->f_bfree = status->f_bavail = is_full (path) ? 0 : left;
  return 0;
}

WRAP (int, fstatvfs, int fd, struct statvfs *status)
{
  return statvfs (descriptor_at (fd)->path, status);
}

WRAP (json_t *, json_load_file, const char *path, size_t flags UNUSED,
      json_error_t *error UNUSED)
{
  return disk_load (own_disk (), path);
}

/* ------------------------------------------------------------------ folders */

struct listing {
  int fd;
  json_t *names;
  size_t next;
  struct dirent entry;
};

WRAP (DIR *, opendir, const char *path)
{
  int fd = open (path, O_RDONLY);

  if (fd == -1)
    return NULL;
  struct listing *listing = world_allocate (sizeof *listing);
  const char *folder = descriptor_at (fd)->path;

  listing->fd = fd;
  listing->names = json_array ();
  disk_foreach (file, own_disk ())
    if (is_in_folder (file, folder))
      json_array_append_new (listing->names,
                             json_string (strrchr (file->path, '/') + 1));
  return (DIR *) listing;
}

WRAP (struct dirent *, readdir, DIR *folder)
{
  struct listing *listing = (struct listing *) folder;
  const json_t *name = json_array_get (listing->names, listing->next++);

  if (name == NULL)
    return NULL;
  strcpy (listing->entry.d_name, json_string_value (name));
  return &listing->entry;
}

WRAP (int, dirfd, DIR *folder)
{
  return ((struct listing *) folder)->fd;
}

WRAP (int, closedir, DIR *folder)
{
  struct listing *listing = (struct listing *) folder;

  close (listing->fd);
  json_decref (listing->names);
  free (listing);
  return 0;
}

static void
add_matches (const char *pattern, glob_t *found)
{
  const char *brace = strchr (pattern, '{');
  const char *ending = pattern + strlen (pattern);

  while (ending > pattern && strchr ("*?]", ending[-1]) == NULL)
    ending--;
  size_t fixed = strlen (ending);

  if (brace == NULL) {
    disk_foreach (file, own_disk ())
      if (file->length >= fixed &&
          (fixed == 0 || file->path[file->length - fixed] == *ending) &&
          is_word (file->path + file->length - fixed, ending) &&
          fnmatch (pattern, file->path, FNM_PATHNAME) == 0)
        found->gl_pathv[found->gl_pathc++] = file->path;
    return;
  }
  for (const char *at = brace; *at != '}'; at += 1 + strcspn (at + 1, ",}"))
    add_matches (files_text ("%.*s%.*s%s", (int) (brace - pattern), pattern,
                             (int) strcspn (at + 1, ",}"), at + 1,
                             strchr (brace, '}') + 1),
                 found);
}

/* The result is valid until the next call, or the next change of a file. */
WRAP (int, glob, const char *pattern, int flags UNUSED,
      int (*on_error) (const char *, int) UNUSED, glob_t *found)
{
  static char *paths[FILES_MAX];

  *found = (glob_t){ .gl_pathv = paths };
  if (pools_access (pattern, false) == 0)
    add_matches (pattern, found);
  return found->gl_pathc > 0 ? 0 : GLOB_NOMATCH;
}

WRAP (void, globfree, glob_t *found UNUSED)
{
}
