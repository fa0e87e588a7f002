/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * promote.h: turns promoted volumes into copies again.
 */
#ifndef DUET_DUETCTL_PROMOTE_H
#define DUET_DUETCTL_PROMOTE_H

#include "mirror.h"

/* Records that the pair has the content of ENTRY's promoted volume, in the
 * volume with this ID.  The caller saves the catalog.
 */
void promote_note_return (json_t *entry, const char *id);
/* Turns all such volumes into copies.  The caller holds the lock. */
bool promote_finish_returns (struct mirror *mirror);

#endif /* DUET_DUETCTL_PROMOTE_H */
