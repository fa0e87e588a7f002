/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link-events.h: the link comes up, or is lost.
 */
#ifndef DUET_CORE_LINK_EVENTS_H
#define DUET_CORE_LINK_EVENTS_H

#include "core.h"

void link_events_react (struct core *core);
void link_events_on_down (struct core *core, const struct core_event *event);
void link_events_on_connect_failed (struct core *core,
                                    const struct core_event *event);
void link_events_on_up (struct core *core, const struct core_event *event);

#endif /* DUET_CORE_LINK_EVENTS_H */
