/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * journal-entry.h: reads an entry of systemd's journal.
 */
#ifndef DUET_DUETCTL_JOURNAL_ENTRY_H
#define DUET_DUETCTL_JOURNAL_ENTRY_H

#include <jansson.h>
#include <systemd/sd-journal.h>

#define CLEANUP_JOURNAL __attribute__ ((cleanup (sd_journal_closep)))

/* Returns the fields of the present entry as an object of printable texts. */
json_t *journal_entry_read (sd_journal *journal);

#endif /* DUET_DUETCTL_JOURNAL_ENTRY_H */
