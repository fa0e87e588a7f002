/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * serve-alone.h: a node goes solo by itself.
 */
#ifndef DUET_CORE_SERVE_ALONE_H
#define DUET_CORE_SERVE_ALONE_H

#include "core.h"

void serve_alone_advance (struct core *core);
void serve_alone_outdate_if_older (struct core *core, enum gen_verdict verdict);

#endif /* DUET_CORE_SERVE_ALONE_H */
