/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * files.c: opens the folder of a file step by step, and then reaches the file
 * through /proc.  So nobody can replace a folder by a link meanwhile.
 */
#include <fcntl.h>
#include <glob.h>
#include <stdarg.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "files.h"

#define path_in(folder, name) files_text ("/proc/self/fd/%d/%s", folder, name)

char *
files_format (char text[PATH_MAX], const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (text, PATH_MAX, format, arguments);
  va_end (arguments);
  return text;
}

struct strings
files_glob (const char *pattern)
{
  struct strings paths = {};
  glob_t found = { 0 };

  glob (pattern, GLOB_BRACE, NULL, &found);
  for (size_t i = 0; i < found.gl_pathc; i++)
    lists_add_text (&paths, "%s", found.gl_pathv[i]);
  globfree (&found);
  return paths;
}

bool
files_exists (const char *path)
{
  return access (path, F_OK) == 0;
}

bool
files_is_in_pool (const char *path)
{
  return strncmp (path, DATA_FOLDER "/", strlen (DATA_FOLDER "/")) == 0;
}

/* Returns the flags to open the first LENGTH bytes of PATH. */
static int
flags_for (const char *path, size_t length)
{
  bool is_below = length > strlen (DATA_FOLDER) && files_is_in_pool (path);

  return O_RDONLY | O_CLOEXEC | O_NONBLOCK | (is_below ? O_NOFOLLOW : 0);
}

/* Nodes must be able to enter the new folder.  A chmod could follow a link. */
static bool
make_folder (int parent, const char *name)
{
  mode_t mask = umask (022);
  bool exists = mkdirat (parent, name, 0755) == 0 || errno == EEXIST;

  umask (mask);
  return exists && fileio_commit (path_in (parent, ".")) == 0;
}

/* Opens the folder of PATH.  Returns -1 with errno set. */
static int
open_folder (const char *path, bool creates)
{
  int folder = open (path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC);
  const char *end;

  for (const char *at = path; folder != -1 && (end = strchr (at, '/')) != NULL;
       at = end + 1) {
    const char *name = files_text ("./%.*s", (int) (end - at), at);
    CLEANUP_CLOSE int parent = folder;
    int flags = flags_for (path, (size_t) (end - path)) | O_DIRECTORY | O_PATH;

    folder = openat (parent, name, flags);
    if (folder == -1 && errno == ENOENT && creates &&
        make_folder (parent, name))
      folder = openat (parent, name, flags);
  }
  return folder;
}

char *
files_load_text (const char *path)
{
  CLEANUP_CLOSE int folder = open_folder (path, false);
  int fd = folder != -1
    ? openat (folder, basename (path), flags_for (path, strlen (path)))
    : -1;
  FILE *file = fd != -1 ? fdopen (fd, "r") : NULL;
  char *text = NULL;

  if (file == NULL) {
    cleanup_close (&fd);
    return NULL;
  }
  ssize_t length = getdelim (&text, &(size_t){ 0 }, '\0', file);

  fclose (file);
  if (length > 0 && text[length - 1] != '\0')
    return text;
  free (text);
  return NULL;
}

bool
files_save_text (const char *path, const char *text, mode_t mode)
{
  char why[POOL_WHY];

  if (files_is_in_pool (path) && pools_is_missing (NULL, POOL_DEFAULT, why))
    return fail_with (false, "%s.", why);

  CLEANUP_CLOSE int folder = open_folder (path, text != NULL);
  bool saved = folder == -1
    ? text == NULL && errno == ENOENT
    : fileio_replace (path_in (folder, basename (path)), text, mode,
                      FILEIO_OWN_GROUP) == 0;

  if (!saved)
    complain (
      "%s: %s", path,
      errno == ENOTDIR || errno == ELOOP
        ? "a symbolic link or a file stands in the place of its folder.  "
          "Remove that."
        : fileio_error (errno, path));
  return saved;
}

bool
files_remove (const char *path)
{
  CLEANUP_CLOSE int folder = open_folder (path, false);
  bool removed = folder == -1 ||
    run_program (WORDS ("rm", "-rf",
                        files_text ("/proc/%d/fd/%d/%s", (int) getpid (),
                                    folder, basename (path)))) == 0;

  return removed && files_delete (path);
}

FILE *
files_lock (const char *path, int operation)
{
  CLEANUP_CLOSE int folder = open_folder (path, true);
  int flags = flags_for (path, strlen (path)) | O_CREAT;
  int fd = folder != -1 ? openat (folder, basename (path), flags, 0600) : -1;
  FILE *lock = fd != -1 && flock (fd, operation) == 0 ? fdopen (fd, "r") : NULL;

  if (lock == NULL)
    cleanup_close (&fd);
  if (lock == NULL && errno != EWOULDBLOCK)
    complain ("%s: %s", path, strerror (errno));
  return lock;
}
