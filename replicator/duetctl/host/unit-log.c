/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-log.c: see unit-log.h.
 */
#include "unit-log.h"

#include <systemd/sd-journal.h>

#include "files.h"

#define MESSAGE    "MESSAGE="
/* A node can print several errors, and the first one has the cause. */
#define NODE_ERROR "nbdkit: error: "

enum { SYNC_MS = 5000 };

/* Returns NULL if the entry has no text. */
static char *
read_message (sd_journal *journal)
{
  const void *field;
  size_t length;

  if (sd_journal_get_data (journal, "MESSAGE", &field, &length) < 0)
    return NULL;
  return strndup ((const char *) field + strlen (MESSAGE),
                  length - strlen (MESSAGE));
}

static char *
find_reason (sd_journal *journal, uint64_t since_us)
{
  char *reason = NULL;

  sd_journal_seek_realtime_usec (journal, since_us);
  while (sd_journal_next (journal) > 0) {
    free (reason);
    reason = read_message (journal);
    if (reason != NULL &&
        strncmp (reason, NODE_ERROR, strlen (NODE_ERROR)) == 0)
      return memmove (reason, reason + strlen (NODE_ERROR),
                      strlen (reason) - strlen (NODE_ERROR) + 1);
  }
  return reason;
}

char *
unit_log_reason (const char *unit, uint64_t since_us)
{
  __attribute__ ((cleanup (sd_journal_closep))) sd_journal *journal = NULL;
  char *reason = NULL;

  /* journald may not have read the last lines yet. */
  run_limited (WORDS ("journalctl", "--sync"), RUN_SILENT, SYNC_MS);
  if (sd_journal_open (&journal, SD_JOURNAL_LOCAL_ONLY) >= 0 &&
      sd_journal_add_match (journal, "_TRANSPORT=stdout", 0) >= 0 &&
      sd_journal_add_match (journal, files_text ("_SYSTEMD_UNIT=%s", unit),
                            0) >= 0)
    reason = find_reason (journal, since_us);
  if (reason == NULL)
    return format_text ("journalctl -u %s shows why.", unit);
  textfile_make_printable (reason);
  return reason;
}
