/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * dispatch.h: frames from the peer.
 */
#ifndef DUET_CORE_DISPATCH_H
#define DUET_CORE_DISPATCH_H

#include "core.h"

void dispatch_frame (struct core *core, const struct core_event *event);

#endif /* DUET_CORE_DISPATCH_H */
