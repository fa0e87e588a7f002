/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal-entry.c: see journal-entry.h.
 */
#include "journal-entry.h"

#include <glib.h>

#include "host.h"

char *
journal_entry_get (sd_journal *journal, const char *name)
{
  size_t begin = strlen (name) + strlen ("="), length;
  const void *bytes;

  if (sd_journal_get_data (journal, name, &bytes, &length) < 0)
    return NULL;
  char *value = g_strndup ((const char *) bytes + begin, length - begin);

  textfile_make_printable (value);
  return value;
}
