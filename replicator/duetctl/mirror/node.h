/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node.h: requests to the node of a volume on this machine.
 */
#ifndef DUET_DUETCTL_MIRROR_NODE_H
#define DUET_DUETCTL_MIRROR_NODE_H

#include "mirror.h"

/* Returns the index of this machine among the nodes of VOLUME, or -1. */
int mirror_this_node (const char *volume);

/* Sends REQUEST, and frees it.  Returns the answer. */
json_t *mirror_ask (const char *volume, json_t *request);
json_t *mirror_status (const char *volume);
/* Returns the array that "duetctl snapshot list --json" prints. */
json_t *mirror_snapshots (const char *volume);
/* WHAT is "create", "delete" or "release". */
bool mirror_snapshot (const char *volume, const char *what, const char *name);
/* Runs duetctl with WORDS on this machine, and shows only its errors. */
bool mirror_duetctl (const char *const *words);
/* Creates the snapshot that the linked clones of a template need, if VOLUME is
 * a template of Proxmox VE.
 */
void mirror_restore_template (const char *volume);

#endif /* DUET_DUETCTL_MIRROR_NODE_H */
