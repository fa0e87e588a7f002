/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * linked-clone.h: a linked clone of Proxmox VE is a volume with a qcow2 image,
 * which has only the differences to its template.  A copy of that volume would
 * be useless once the template is gone.
 */
#ifndef DUET_DUETCTL_LINKED_CLONE_H
#define DUET_DUETCTL_LINKED_CLONE_H

#include "duetctl/host/nbd-reader.h"

/* Checks that the export NBD is no linked clone.  VOLUME and SNAPSHOT are its
 * names, or NULL if they are unknown.  Returns false after printing an error.
 */
bool linked_clone_check_export (struct nbd_handle *nbd, const char *volume,
                                const char *snapshot);

#endif /* DUET_DUETCTL_LINKED_CLONE_H */
