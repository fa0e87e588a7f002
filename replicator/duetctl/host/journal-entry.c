/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal-entry.c: see journal-entry.h.
 */
#include "journal-entry.h"

#include <glib.h>

#include "host.h"

json_t *
journal_entry_read (sd_journal *journal)
{
  json_t *entry = json_object ();
  const void *bytes;
  size_t length;

  sd_journal_restart_data (journal);
  while (sd_journal_enumerate_available_data (journal, &bytes, &length) > 0) {
    g_autofree char *field = g_strndup (bytes, length);
    char *value = field;
    const char *name = strsep (&value, "=");

    if (value != NULL)
      json_object_set_new (entry, name, text_json (value));
  }
  return entry;
}
