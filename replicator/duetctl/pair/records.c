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
  FILE *file = fopen (path, "re");
  char line[LINE_MAX];
  json_t *records;

  if (file == NULL)
    return errno == ENOENT ? json_object () : NULL;
  records = json_object ();
  while (fgets (line, sizeof line, file) != NULL) {
    json_t *record = text_json (textfile_trim (line));

    json_object_set_new (records, strtok (line, " \n"), record);
  }
  if (ferror (file)) {
    json_decref (records);
    records = NULL;
  }
  fclose (file);
  return records;
}

static bool
write_all (const char *path, json_t *records)
{
  const char *volume;
  json_t *record;
  CLEANUP_FREE char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);

  if (out == NULL)
    abort ();
  json_object_foreach (records, volume, record)
    if (json_string_length (record) > 0)
      fprintf (out, "%s\n", json_string_value (record));
  fclose (out);
  /* The file system of Proxmox VE refuses any other mode. */
  return fileio_replace (path, text, 0640, FILEIO_OWN_GROUP) == 0;
}

int
records_set (const char *prefix, const char *host, const char *volume,
             const char *record)
{
  json_auto_t *records = records_read (prefix, host);
  CLEANUP_FREE char *path = format_text ("%s%s", prefix, host);

  if (records != NULL && strcmp (text_at (records, volume), record) == 0)
    return EXIT_OK;
  if (json_object_set_new (records, volume, text_json (record)) == 0 &&
      write_all (path, records))
    return EXIT_OK;
  complain ("%s: %s cannot be updated: %s.  Check the cluster's quorum.",
            volume, path, strerror (errno));
  return EXIT_REFUSED;
}
