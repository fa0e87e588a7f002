/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.h: the handshake.
 */
#ifndef DUET_CORE_HANDSHAKE_H
#define DUET_CORE_HANDSHAKE_H

#include "core.h"

void handshake_create_without_peer (struct core *core);
void handshake_advance (struct core *core);
void handshake_on_hello (struct core *core, const struct wire_hello *hello,
                         const struct wire_frame *frame);

#endif /* DUET_CORE_HANDSHAKE_H */
