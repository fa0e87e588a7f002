/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reboot.h: keeps a copy that may be old from serving after a boot.
 */
#ifndef DUET_CORE_REBOOT_H
#define DUET_CORE_REBOOT_H

#include "core.h"

bool reboot_awaits_peer (const struct core *core);
bool reboot_refuses (const struct core *core, const struct core_open *open);

void reboot_start (struct core *core);
void reboot_confirm (struct core *core);
void reboot_on_handshake (struct core *core, enum gen_verdict verdict);
void reboot_on_peer_outdated (struct core *core);
void reboot_advance (struct core *core);

#endif /* DUET_CORE_REBOOT_H */
