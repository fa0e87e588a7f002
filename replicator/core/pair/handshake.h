/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.h: the handshake, and the adoption of new generations.
 */
#ifndef DUET_CORE_HANDSHAKE_H
#define DUET_CORE_HANDSHAKE_H

#include "core.h"

void create_without_peer (struct core *core);
void announce_generation (struct core *core, enum gen_kind kind);
bool link_can (const struct core *core, enum wire_ability ability);
void on_hello (struct core *core, const struct wire_hello *hello,
               const struct wire_frame *frame);
void on_adopt (struct core *core, const struct core_event *event);
void on_adopted (struct core *core);
void handshake_advance (struct core *core);

#endif /* DUET_CORE_HANDSHAKE_H */
