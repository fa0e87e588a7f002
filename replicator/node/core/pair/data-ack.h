/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-ack.h: the peer's acknowledgements of data frames.
 */
#ifndef DUET_CORE_DATA_ACK_H
#define DUET_CORE_DATA_ACK_H

#include "core.h"

void data_ack_on_received (struct core *core, uint64_t seq);
void data_ack_on_durable (struct core *core, uint64_t seq);

#endif /* DUET_CORE_DATA_ACK_H */
