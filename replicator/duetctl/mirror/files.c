/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * files.c: the folder of a mirror, its lock, and the values in its files.
 */
#include <errno.h>
#include <glob.h>
#include <stdarg.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fileio.h"
#include "catalog.h"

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

char *
mirror_format (char text[PATH_MAX], const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (text, PATH_MAX, format, arguments);
  va_end (arguments);
  return text;
}

json_t *
mirror_glob (const char *pattern)
{
  json_t *paths = json_array ();
  glob_t found = { 0 };

  glob (pattern, GLOB_BRACE, NULL, &found);
  for (size_t i = 0; i < found.gl_pathc; i++)
    json_array_append_new (paths, json_string (found.gl_pathv[i]));
  globfree (&found);
  return paths;
}

json_t *
mirror_load (const char *path)
{
  return json_load_file (path, JSON_DECODE_ANY, NULL);
}

bool
mirror_exists (const char *path)
{
  return access (path, F_OK) == 0;
}

/* Damaged settings count as missing, so that they block no recovery. */
static bool
read_files (struct mirror *mirror)
{
  const char *path = mirror_path (mirror->name, MIRROR_SETTINGS);

  json_decref (mirror->settings);
  mirror->settings = mirror_load (path);
  if (access (path, R_OK) == 0 || errno == ENOENT)
    return disk_load_catalog (mirror);
  complain ("%s cannot be read: %s", path, strerror (errno));
  return false;
}

bool
mirror_read (struct mirror *mirror, const char *name)
{
  mirror->name = name;
  return mirror_check_name (name) && read_files (mirror);
}

bool
mirror_open (struct mirror *mirror, const char *name)
{
  if (!mirror_read (mirror, name))
    return false;
  if (mirror->catalog != NULL || mirror_exists (mirror_path (name, "")))
    return true;
  complain ("%s: there is no such mirror on this machine.  See: duetctl "
            "mirror list",
            name);
  return false;
}

bool
mirror_open_catalog (struct mirror *mirror, const char *name)
{
  if (!mirror_open (mirror, name))
    return false;
  if (mirror->catalog == NULL)
    complain ("%s: this machine belongs to the pair.  Run the command at the "
              "mirror.",
              name);
  return mirror->catalog != NULL;
}

void
mirror_close (struct mirror *mirror)
{
  json_decref (mirror->settings);
  json_decref (mirror->catalog);
  mirror_unlock (mirror);
}

/* Creates the folders that lead to PATH.  Nodes must be able to enter them,
 * because they read the report.
 */
static bool
make_folders (const char *path)
{
  bool made = true;

  for (const char *slash = path; made && (slash = strchr (slash + 1, '/'));) {
    const char *folder = mirror_text ("%.*s", (int) (slash - path), path);

    made = mirror_exists (folder) || fileio_make_folder (folder, 0755) == 0;
  }
  return made;
}

bool
mirror_save_text (const char *path, const char *text, mode_t mode)
{
  if ((text == NULL || make_folders (path)) &&
      fileio_replace (path, text, mode, FILEIO_OWN_GROUP) == 0)
    return true;
  complain ("%s: %s", path, fileio_error (errno, path));
  return false;
}

bool
mirror_save (const char *path, const json_t *content)
{
  char *text = json_dumps (content, JSON_COMPACT | JSON_ENCODE_ANY);
  bool saved;

  if (text == NULL && content != NULL)
    abort ();
  saved = mirror_save_text (path, text,
                            strstr (path, "/" MIRRORS_REPORT) ? 0644 : 0600);
  free (text);
  return saved;
}

bool
mirror_remove (const char *path)
{
  return run_program ((const char *[]){ "rm", "-rf", path, NULL }) == 0 &&
    mirror_save (path, NULL);
}

/* ------------------------------------------------------------------- lock */

/* Locks FILE, and returns it.  Its fclose releases the lock. */
static FILE *
lock_file (const char *name, const char *file, int operation)
{
  const char *path = mirror_path (name, file);
  mode_t mask = umask (077);
  FILE *lock = make_folders (path) ? fopen (path, "ae") : NULL;

  umask (mask);
  if (lock != NULL && flock (fileno (lock), operation) == 0)
    return lock;
  int error = errno;

  if (error != EWOULDBLOCK)
    complain ("%s: %s", path, strerror (error));
  if (lock != NULL)
    fclose (lock);
  errno = error;
  return NULL;
}

bool
mirror_lock (struct mirror *mirror, bool wait)
{
  mirror->lock = lock_file (mirror->name, "lock", LOCK_EX | LOCK_NB);
  if (mirror->lock == NULL && errno == EWOULDBLOCK && wait) {
    FILE *wanted = lock_file (mirror->name, "wanted", LOCK_SH);

    if (progress_on_terminal ())
      printf ("%s: waiting for the running round to stop\n", mirror->name);
    mirror->lock = lock_file (mirror->name, "lock", LOCK_EX);
    if (wanted != NULL)
      fclose (wanted);
  }
  return mirror->lock != NULL && read_files (mirror);
}

void
mirror_unlock (struct mirror *mirror)
{
  if (mirror->lock != NULL)
    fclose (mirror->lock);
  mirror->lock = NULL;
}

bool
mirror_is_wanted (const struct mirror *mirror)
{
  FILE *wanted = lock_file (mirror->name, "wanted", LOCK_EX | LOCK_NB);

  return wanted == NULL || fclose (wanted) != 0;
}

/* ----------------------------------------------------------------- values */

const char *
mirror_format_time (uint64_t time, char text[MIRROR_TIME])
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

bool
mirror_has_text (const json_t *list, const char *text)
{
  mirror_foreach (one, list)
    if (json_is_string (one) && strcmp (json_string_value (one), text) == 0)
      return true;
  return false;
}

bool
mirror_has_time (const json_t *list, uint64_t time)
{
  mirror_foreach (one, list)
    if ((uint64_t) json_integer_value (one) == time)
      return true;
  return false;
}

uint64_t
mirror_number_at (const json_t *list, size_t i)
{
  return (uint64_t) json_integer_value (json_array_get (list, i));
}

json_t *
mirror_find (const json_t *list, const char *key, const char *text)
{
  mirror_foreach (object, list)
    if (text[0] != '\0' && strcmp (text_at (object, key), text) == 0)
      return object;
  return NULL;
}

json_t *
mirror_child (json_t *object, const char *key, json_t *fresh)
{
  if (json_object_get (object, key) == NULL)
    json_object_set (object, key, fresh);
  json_decref (fresh);
  return json_object_get (object, key);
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
