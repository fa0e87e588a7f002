/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * system.h: what the replacements of system calls share.  paths.c has these
 * functions.
 */
#ifndef DUET_CLUSTER_SIM_SYSTEM_H
#define DUET_CLUSTER_SIM_SYSTEM_H

#include <sys/stat.h>

#include "world.h"

enum change_kind { CHANGE_NEEDS_NO_ROOM, CHANGE_NEEDS_ROOM };

/* Sets errno, and returns -1. */
int system_fail (int error);
/* Call this before each change of PATH.  It may crash, or return -1. */
int system_begin_change (const char *path, enum change_kind kind);
/* A block of zeros is a hole. */
bool system_has_data (const struct inode *inode, size_t block);
/* Like stat.  INODE is NULL if the file is missing. */
int system_describe (const struct inode *inode, struct stat *status);

#endif /* DUET_CLUSTER_SIM_SYSTEM_H */
