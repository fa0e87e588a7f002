/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-accept.h: accepts or refuses clients.
 */
#ifndef DUET_CORE_CLIENT_ACCEPT_H
#define DUET_CORE_CLIENT_ACCEPT_H

#include "core.h"

void client_accept_advance (struct core *core);
void client_accept_on_open (struct core *core, const struct core_event *event);
uint64_t client_accept_deadline (const struct core *core);

#endif /* DUET_CORE_CLIENT_ACCEPT_H */
