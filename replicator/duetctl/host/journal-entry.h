/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal-entry.h: reads an entry of systemd's journal.
 */
#ifndef DUET_DUETCTL_JOURNAL_ENTRY_H
#define DUET_DUETCTL_JOURNAL_ENTRY_H

#include <systemd/sd-journal.h>

#define CLEANUP_JOURNAL __attribute__ ((cleanup (sd_journal_closep)))

/* Returns the field NAME of the present entry as a printable text, which the
 * caller frees, or NULL.
 */
char *journal_entry_get (sd_journal *journal, const char *name);

#endif /* DUET_DUETCTL_JOURNAL_ENTRY_H */
