/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror.c: opens and locks a mirror.
 */
#include <errno.h>
#include <sys/file.h>

#include "catalog.h"
#include "duetctl/migrate/migrate.h"

enum { LOCK_MS = 10 * 60 * 1000, POLL_MS = 20 };

bool
mirror_check_name (const char *name)
{
  if (conf_is_volume (name) && strlen (name) < MIRROR_NAME &&
      strchr (name, '.') == NULL)
    return true;
  return fail_with (false,
                    "\"%s\": the name of a mirror has at most %d letters, "
                    "digits, _ and -, such as offsite.",
                    name, MIRROR_NAME - 1);
}

/* Damaged settings count as missing, so that they block no recovery. */
bool
mirror_read (struct mirror *mirror, const char *name)
{
  const char *path = mirror_path (name, MIRRORS_SETTINGS);

  if (!mirror_check_name (name))
    return false;
  mirror->name = name;
  files_load_valid (path, AS (mirror_settings, &mirror->settings));
  if (access (path, R_OK) == 0 || errno == ENOENT)
    return old_mirror_convert (name) && disk_load_catalog (mirror);
  return fail_with (false, "%s cannot be read: %s", path, strerror (errno));
}

bool
mirror_open (struct mirror *mirror, const char *name)
{
  if (!mirror_read (mirror, name))
    return false;
  if (mirror->catalog != NULL || files_exists (mirror_path (name, "")))
    return true;
  return fail_with (
    false,
    "%s: there is no such mirror on this machine.  See: duetctl mirror list",
    name);
}

bool
mirror_open_catalog (struct mirror *mirror, const char *name)
{
  if (!mirror_open (mirror, name))
    return false;
  if (mirror->catalog == NULL)
    complain (
      "%s: this machine belongs to the source.  Run the command at the mirror.",
      name);
  return mirror->catalog != NULL;
}

void
mirror_close (struct mirror *mirror)
{
  mirror_settings_clear (&mirror->settings);
  disk_free_catalog (mirror->catalog);
  mirror_unlock (mirror);
}

bool
mirror_save_report (const struct mirror *mirror,
                    const struct mirror_report *report)
{
  return !files_exists (mirror_path (mirror->name, MIRRORS_SETTINGS)) ||
    files_publish (mirror_path (mirror->name, MIRRORS_REPORT),
                   AS (mirror_report, report));
}

struct mirror_report
mirror_read_report (const struct mirror *mirror)
{
  return files_read (mirror_report, mirror_path (mirror->name, MIRRORS_REPORT));
}

bool
mirror_save_settings (const struct mirror *mirror)
{
  return files_publish (mirror_path (mirror->name, MIRRORS_SETTINGS),
                        AS (mirror_settings, &mirror->settings));
}

/* ------------------------------------------------------------------- lock */

/* Returns false if another process has the lock. */
static bool
try_lock (struct mirror *mirror)
{
  mirror->lock = files_lock (mirror_path (mirror->name, "lock"),
                             LOCK_EX | LOCK_NB);
  return mirror->lock != NULL || errno != EWOULDBLOCK;
}

bool
mirror_lock (struct mirror *mirror, bool wait)
{
  if (!try_lock (mirror) && wait) {
    FILE *wanted = files_lock (mirror_path (mirror->name, "wanted"), LOCK_SH);

    if (terminal_is_used ())
      printf ("%s: waiting for the running round to stop\n", mirror->name);
    for (int ms = 0; ms < LOCK_MS && !try_lock (mirror); ms += POLL_MS)
      run_sleep_ms (POLL_MS);
    if (mirror->lock == NULL)
      complain (
        "%s: another duetctl still works on the mirror: fuser %s shows it.",
        mirror->name, mirror_path (mirror->name, "lock"));
    if (wanted != NULL)
      fclose (wanted);
  }
  return mirror->lock != NULL && mirror_read (mirror, mirror->name);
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
  if (mirror->lock == NULL)
    return false;
  FILE *wanted = files_lock (mirror_path (mirror->name, "wanted"),
                             LOCK_EX | LOCK_NB);

  return wanted == NULL || fclose (wanted) != 0;
}
