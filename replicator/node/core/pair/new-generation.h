/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-generation.h: this node creates a generation.
 */
#ifndef DUET_CORE_NEW_GENERATION_H
#define DUET_CORE_NEW_GENERATION_H

#include "core.h"

void new_generation_begin (struct core *core, enum gen_kind kind,
                           uint64_t client, uint64_t session);
void new_generation_enter (struct core *core, enum gen_kind kind);

#endif /* DUET_CORE_NEW_GENERATION_H */
