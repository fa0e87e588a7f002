/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nodes.h: recognizes a host that should be a node, but has another name.
 */
#ifndef DUET_CONF_NODES_H
#define DUET_CONF_NODES_H

#include "conf.h"

/* "systemctl enable" creates this link for the node of a volume. */
#define NODES_UNIT_LINK(volume) \
  "/etc/systemd/system/multi-user.target.wants/duet@" volume ".service"
#define MONITOR_TIMER_LINK \
  "/etc/systemd/system/timers.target.wants/duet-monitor.timer"

/* Does this host start a node of VOLUME at boot? */
bool nodes_is_enabled (const char *volume);
/* Call this if conf_this_node finds no node.  Returns TEXT, with a message that
 * names the line to change.
 */
const char *nodes_explain_unlisted (const struct volume_conf *conf,
                                    char text[CONF_ERROR]);

#endif /* DUET_CONF_NODES_H */
