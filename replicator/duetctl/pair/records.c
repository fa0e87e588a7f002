/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * records.c: each host's records of takeover.c are the lines of a file in a
 * cluster file system.  A host can change these files only with a quorum.
 */
#include <limits.h>

#include "base/fileio.h"
#include "duetctl/host/files.h"
#include "pair.h"

bool
records_read (const char *prefix, const char *host, struct pairs *records)
{
  CLEANUP_FREE char *path = format_text ("%s%s", prefix, host);
  FILE *file = fopen (path, "re");
  char line[LINE_MAX];

  if (file == NULL)
    return errno == ENOENT;
  while (fgets (line, sizeof line, file) != NULL) {
    CLEANUP_FREE char *record = lists_copy_text (textfile_trim (line));
    const char *volume = strtok (line, " \n");

    if (volume != NULL)
      lists_set (records, volume, record);
  }
  bool is_complete = !ferror (file);
  fclose (file);
  if (!is_complete)
    pairs_clear (records);
  return is_complete;
}

int
records_set (const char *prefix, const char *host, const char *volume,
             const char *record)
{
  AUTO (pairs, records) = {};
  bool is_read = records_read (prefix, host, &records);
  const char *old = lists_get (records, volume);
  CLEANUP_FREE char *path = format_text ("%s%s", prefix, host);
  CLEANUP_FREE char *text = format_text ("%s", "");

  if (is_read && strcmp (old != NULL ? old : "", record) == 0)
    return EXIT_OK;
  lists_set (&records, volume, record[0] != '\0' ? record : NULL);
  vector_foreach (one, records)
    format_append (&text, "%s\n", one->value);
  /* The file system of Proxmox VE refuses any other mode. */
  if (is_read && fileio_replace (path, text, 0640, FILEIO_OWN_GROUP) == 0)
    return EXIT_OK;
  complain ("%s: %s cannot be updated: %s.  Check the cluster's quorum.",
            volume, path, strerror (errno));
  return EXIT_REFUSED;
}

bool
records_check_clones (const char *prefix, const char *template)
{
  AUTO (strings, paths) = files_glob (files_text ("%s*", prefix));

  vector_foreach (path, paths) {
    AUTO (pairs, records) = {};

    records_read (*path, "", &records);
    vector_foreach (one, records) {
      const char *base = names_template (one->key);

      if (base != NULL && strcmp (base, template) == 0 && !is_volume (one->key))
        return fail_with (false,
                          "%s has the linked clone %s, which this host has not "
                          "received yet.  Start the other host first.",
                          template, one->key);
    }
  }
  return true;
}
