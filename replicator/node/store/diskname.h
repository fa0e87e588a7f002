/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * diskname.h: the permanent name of a block device.
 */
#ifndef DUET_DISKNAME_H
#define DUET_DISKNAME_H

#include "format/meta.h"

/* Stores a persistent identifier of the device FD in NAME.  The identifier
 * survives a reboot or a move to another slot.  It is prefixed with its type,
 * for example "wwid naa.5000..." or "dm-uuid LVM-...".  NAME is empty for a
 * regular file and for a device without such a name.
 */
void diskname_read (int fd, char name[META_DISK_NAME]);

/* Does the device FD support WRITE ZEROES, to zero a range by itself?  True if
 * this is unknown.
 */
bool diskname_has_write_zeroes (int fd);

#endif /* DUET_DISKNAME_H */
