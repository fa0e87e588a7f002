/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * discard.h: gives up this copy in favour of the peer's after a fork.
 */
#ifndef DUET_CORE_DISCARD_H
#define DUET_CORE_DISCARD_H

#include "core.h"

uint32_t discard_fencing (const struct core *core);
void discard_begin (struct core *core, bool overruled);
void discard_without_snapshot (struct core *core);
enum reason discard_doubtful (struct core *core);
bool discard_cancel_both (struct core *core);
bool discard_is_overruled (const struct core *core);
enum reason discard_if_decided (struct core *core);
bool discard_is_peers_turn (const struct core *core);
void discard_note_target (struct core *core);

#endif /* DUET_CORE_DISCARD_H */
