/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * place.h: is this a place where a data file may be created, and will it
 * survive a reboot?
 */
#ifndef DUET_PLACE_H
#define DUET_PLACE_H

#include <stdbool.h>

/* Returns the system's folder, for example /dev, in which PATH would be
 * created, or NULL if it is another folder.  PATH does not exist.  In such a
 * folder, PATH is probably a mistyped device name.
 */
const char *place_of_system (const char *path);

/* Is the file in memory, so that it is lost when the machine stops? */
bool place_is_memory (int fd);

/* Is the file on NFS?  There, the error of a write can be reported to another
 * write.
 */
bool place_is_nfs (int fd);

#endif /* DUET_PLACE_H */
