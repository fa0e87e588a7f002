/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list.h: the parts of "duetctl list" that its table and its JSON share.
 */
#ifndef DUET_DUETCTL_LIST_H
#define DUET_DUETCTL_LIST_H

#include "conf/exposure.h"
#include "duetctl/commands.h"
#include "health/overview.h"

#define LIST_EXPOSURE_WARNING                    \
  "the NBD port needs no key, so " EXPOSURE_RISK \
  ": set nbd-tls-psk= in VOLUME.conf, see duet.conf(5)"

static inline bool
list_is_exposed (const struct volume *volume)
{
  return volume->conf != NULL && exposure_of_conf (volume->conf);
}

/* The list of OVERVIEW is in the order of VOLUMES. */
void list_show_json (const struct overview *overview,
                     const struct volumes *volumes, const char *peer_via);
/* Prints the hosts' disk space.  Returns the exit status. */
int list_hosts (const char *peer_via, bool json);

#endif /* DUET_DUETCTL_LIST_H */
