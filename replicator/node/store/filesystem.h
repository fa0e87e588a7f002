/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * filesystem.h: checks the file system of a data or metadata file: whether the
 * file may be created there, and whether it survives a reboot.
 */
#ifndef DUET_FILESYSTEM_H
#define DUET_FILESYSTEM_H

/* If PATH, which does not exist, would be created below /dev, /proc, /sys or
 * /run, returns that folder.  PATH is then probably a mistyped device name.
 * Otherwise returns NULL.
 */
const char *filesystem_system_folder (const char *path);

/* Is the file in memory, so that it is lost when the machine stops? */
bool filesystem_is_memory (int fd);

/* Is the file on NFS?  There, the error of a write can be reported to another
 * write.
 */
bool filesystem_is_nfs (int fd);

bool filesystem_is_zfs (int fd);

/* Does the file system check the content of the file in each read? */
bool filesystem_has_checksums (int fd);

/* Can the file share its blocks with a reflink copy or a snapshot? */
bool filesystem_shares_blocks (int fd);

#endif /* DUET_FILESYSTEM_H */
