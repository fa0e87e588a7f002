/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rollback.h: the rollback of the volume to a snapshot.
 */
#ifndef DUET_CORE_ROLLBACK_H
#define DUET_CORE_ROLLBACK_H

#include "core.h"

void rollback_note (struct core *core, uint64_t id, uint64_t limit);
enum reason rollback_reason (const struct core *core);
enum reason rollback_refusal (const struct core *core,
                              const struct core_open *open);
bool rollback_is_replicated (const struct core *core);
bool rollback_decides (const struct core *core);
bool rollback_is_due (const struct core *core);

#endif /* DUET_CORE_ROLLBACK_H */
