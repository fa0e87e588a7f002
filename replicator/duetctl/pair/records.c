/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * records.c: each host's records of takeover.c are the lines of a file in a
 * cluster file system.  A host can change these files only with a quorum.
 */
#include <limits.h>

#include "base/fileio.h"
#include "pair.h"

json_t *
records_read (const char *prefix, const char *host)
{
  CLEANUP_FREE char *path = format_text ("%s%s", prefix, host);
  json_auto_t *records = json_object ();
  FILE *file = fopen (path, "re");
  char line[LINE_MAX];

  if (file == NULL)
    return errno == ENOENT ? json_object () : NULL;
  while (fgets (line, sizeof line, file) != NULL) {
    json_t *record = text_json (textfile_trim (line));

    json_object_set_new (records, strtok (line, " \n"), record);
  }
  bool is_complete = !ferror (file);
  fclose (file);
  return is_complete ? json_incref (records) : NULL;
}

int
records_set (const char *prefix, const char *host, const char *volume,
             const char *record)
{
  json_auto_t *records = records_read (prefix, host);
  CLEANUP_FREE char *path = format_text ("%s%s", prefix, host);
  CLEANUP_FREE char *text = format_text ("%s", "");

  if (records != NULL && text_is (records, volume, record))
    return EXIT_OK;

  bool is_set = json_object_set_new (records, volume, text_json (record)) == 0;
  object_foreach (name, line, records)
    if (json_string_length (line) > 0)
      format_append (&text, "%s\n", json_string_value (line));
  /* The file system of Proxmox VE refuses any other mode. */
  if (is_set && fileio_replace (path, text, 0640, FILEIO_OWN_GROUP) == 0)
    return EXIT_OK;
  complain ("%s: %s cannot be updated: %s.  Check the cluster's quorum.",
            volume, path, strerror (errno));
  return EXIT_REFUSED;
}
