/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-log.c: see unit-log.h.
 */
#include "unit-log.h"

#include <glib.h>

#include "files.h"
#include "journal-entry.h"

/* A node can print several errors, and the first one has the cause. */
#define NODE_ERROR "nbdkit: error: "

enum { SYNC_MS = 5000 };

static char *
find_reason (sd_journal *journal, uint64_t since_us)
{
  char *reason = NULL;
  bool is_error = false;

  sd_journal_seek_realtime_usec (journal, since_us);
  while (!is_error && sd_journal_next (journal) > 0) {
    g_autofree char *message = journal_entry_get (journal, "MESSAGE");
    const char *line = message != NULL ? message : "";

    is_error = g_str_has_prefix (line, NODE_ERROR);
    free (reason);
    reason = format_text ("%s", is_error ? line + strlen (NODE_ERROR) : line);
  }
  return reason;
}

char *
unit_log_reason (const char *unit, uint64_t since_us)
{
  CLEANUP_JOURNAL sd_journal *journal = NULL;
  char *reason = NULL;

  /* journald may not have read the last lines yet. */
  run_limited (WORDS ("journalctl", "--sync"), RUN_SILENT, SYNC_MS);
  if (sd_journal_open (&journal, SD_JOURNAL_LOCAL_ONLY) >= 0 &&
      sd_journal_add_match (journal, "_TRANSPORT=stdout", 0) >= 0 &&
      sd_journal_add_match (journal, files_text ("_SYSTEMD_UNIT=%s", unit),
                            0) >= 0)
    reason = find_reason (journal, since_us);
  return reason != NULL ? reason
                        : format_text ("journalctl -u %s shows why.", unit);
}
