/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * files.c: the folder of a mirror, its lock, and the values in its files.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fileio.h"
#include "mirror.h"

#define TIME_FORMAT "%Y-%m-%dT%H:%M:%SZ"

bool
mirror_check_name (const char *name)
{
  if (conf_is_volume (name) && strlen (name) < MIRROR_NAME &&
      strchr (name, '.') == NULL)
    return true;
  complain (
    "\"%s\": the name of a mirror has at most %d letters, digits, _ and "
    "-, such as offsite.",
    name, MIRROR_NAME - 1);
  return false;
}

const char *
mirror_path (const char *name, const char *file, char path[PATH_MAX])
{
  snprintf (path, PATH_MAX, MIRRORS_FOLDER "/%s/%s", name, file);
  return path;
}

json_t *
mirror_load (const char *name, const char *file)
{
  char path[PATH_MAX];

  return json_load_file (mirror_path (name, file, path), 0, NULL);
}

/* Sets *CONTENT to NULL if FILE does not exist.  A damaged file is an error. */
static bool
load_optional (const char *name, const char *file, json_t **content)
{
  char path[PATH_MAX];
  json_error_t error;

  json_decref (*content);
  *content = json_load_file (mirror_path (name, file, path), 0, &error);
  if (format_get_number (*content, "format") > MIRROR_FORMAT) {
    complain ("%s is from a newer version of duet.  Install that version.",
              path);
    return false;
  }
  if (*content != NULL || (access (path, F_OK) == -1 && errno == ENOENT))
    return true;
  complain ("%s cannot be read: %s", path, error.text);
  return false;
}

bool
mirror_open (struct mirror *mirror, const char *name)
{
  char path[PATH_MAX];

  *mirror = (struct mirror){ .name = name };
  if (!mirror_check_name (name))
    return false;
  if (access (mirror_path (name, "", path), F_OK) == -1)
    complain ("%s: there is no such mirror on this machine.  See: duetctl "
              "mirror list",
              name);
  else if (load_optional (name, MIRROR_SETTINGS, &mirror->settings) &&
           load_optional (name, MIRROR_CATALOG, &mirror->catalog))
    return true;
  mirror_close (mirror);
  return false;
}

bool
mirror_open_catalog (struct mirror *mirror, const char *name)
{
  if (!mirror_open (mirror, name))
    return false;
  if (mirror->catalog != NULL)
    return true;
  complain ("%s: this machine belongs to the pair.  Run the command at the "
            "mirror.",
            name);
  mirror_close (mirror);
  return false;
}

void
mirror_close (struct mirror *mirror)
{
  json_decref (mirror->settings);
  json_decref (mirror->catalog);
  mirror->settings = mirror->catalog = NULL;
}

/* Creates the folders that lead to PATH.  Nodes must be able to enter them,
 * because they read the report.
 */
static bool
make_folders (char *path)
{
  bool made = true;

  for (char *slash = path + strlen (MIRRORS_FOLDER); made && slash != NULL;
       slash = strchr (slash + 1, '/')) {
    *slash = '\0';
    made = mkdir (path, 0755) == 0
      ? chmod (path, 0755) == 0 && fileio_sync_folder (path) == 0
      : errno == EEXIST;
    *slash = '/';
  }
  return made;
}

bool
mirror_save_text (const char *name, const char *file, const char *text,
                  mode_t mode)
{
  char path[PATH_MAX];

  mirror_path (name, file, path);
  if (make_folders (path) &&
      fileio_replace (path, text, mode, FILEIO_OWN_GROUP) == 0)
    return true;
  complain ("%s: %s", path, fileio_error (errno, path));
  return false;
}

bool
mirror_save (const char *name, const char *file, const json_t *content)
{
  char *text = json_dumps (content, JSON_COMPACT);
  bool saved;

  if (text == NULL)
    abort ();
  saved = mirror_save_text (name, file, text,
                            strcmp (file, MIRRORS_REPORT) == 0 ? 0644 : 0600);
  free (text);
  return saved;
}

/* ------------------------------------------------------------------- lock */

static int
lock_file (const char *name, const char *file, int operation)
{
  char path[PATH_MAX];
  int fd = open (mirror_path (name, file, path), O_RDWR | O_CREAT | O_CLOEXEC,
                 0600);

  if (fd != -1 && flock (fd, operation) == 0)
    return fd;
  int error = errno;

  if (error != EWOULDBLOCK)
    complain ("%s: %s", path, strerror (error));
  if (fd != -1)
    close (fd);
  errno = error;
  return -1;
}

int
mirror_lock (struct mirror *mirror, bool wait)
{
  int lock = lock_file (mirror->name, "lock", LOCK_EX | LOCK_NB);

  if (lock == -1 && errno == EWOULDBLOCK && wait) {
    int wanted = lock_file (mirror->name, "wanted", LOCK_SH);

    if (progress_on_terminal ())
      printf ("%s: waiting for the running round to stop\n", mirror->name);
    lock = lock_file (mirror->name, "lock", LOCK_EX);
    if (wanted != -1)
      close (wanted);
  }
  if (lock == -1 ||
      load_optional (mirror->name, MIRROR_CATALOG, &mirror->catalog))
    return lock;
  close (lock);
  errno = EINVAL;
  return -1;
}

bool
mirror_is_wanted (const struct mirror *mirror)
{
  int fd = lock_file (mirror->name, "wanted", LOCK_EX | LOCK_NB);

  if (fd != -1)
    close (fd);
  return fd == -1;
}

/* ----------------------------------------------------------------- values */

const char *
mirror_time_text (uint64_t time, char text[MIRROR_TIME])
{
  struct tm utc;

  if (gmtime_r (&(time_t){ (time_t) time }, &utc) == NULL ||
      strftime (text, MIRROR_TIME, TIME_FORMAT, &utc) == 0)
    strcpy (text, "-");
  return text;
}

uint64_t
mirror_time_of (const char *text)
{
  struct tm utc = { 0 };
  const char *end = strptime (text, TIME_FORMAT, &utc);

  return end != NULL && *end == '\0' && timegm (&utc) > 0
    ? (uint64_t) timegm (&utc)
    : 0;
}

static bool
has_value (const json_t *list, json_t *value)
{
  size_t i = 0;

  while (i < json_array_size (list) &&
         !json_equal (json_array_get (list, i), value))
    i++;
  json_decref (value);
  return i < json_array_size (list);
}

bool
mirror_has_text (const json_t *list, const char *text)
{
  return has_value (list, json_string (text));
}

bool
mirror_has_time (const json_t *list, uint64_t time)
{
  return has_value (list, number_json (time));
}

uint64_t
mirror_number_at (const json_t *list, size_t i)
{
  return (uint64_t) json_integer_value (json_array_get (list, i));
}

json_t *
mirror_split (const char *list)
{
  json_t *words = json_array ();
  char *copy = strdup (list), *rest = copy;

  while (rest != NULL)
    json_array_append_new (words,
                           text_json (textfile_trim (strsep (&rest, ","))));
  free (copy);
  return words;
}

void
mirror_set_number (json_t *object, const char *key, uint64_t value)
{
  json_object_set_new (object, key, number_json (value));
}
