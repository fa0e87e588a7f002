/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-hosts.h: which hosts of a cluster have a pool.  FOLDERS are the words of
 * a pool= line after the name: FOLDER or HOST:FOLDER, with blanks in between.
 * A function that returns false has printed an error.
 */
#ifndef DUET_DUETCTL_POOL_HOSTS_H
#define DUET_DUETCTL_POOL_HOSTS_H

#include "duetctl/host/host.h"

/* Returns FOLDERS with the words ADDED, which replace those of the same hosts.
 * Returns NULL if ADDED would change the folder for all hosts.  The caller
 * frees the result.
 */
char *pool_hosts_merge (const char *folders, const char *added);
/* Checks that POOL is mounted on two hosts of PAIR, and on each host that the
 * words ADDED name.
 */
bool pool_hosts_check_mounted (const struct volume_conf *pair, const char *pool,
                               const char *added);
/* If NEXT gives POOL another folder on this host than PAIR, checks that the
 * present folder is not in use.
 */
bool pool_hosts_check_unused (const struct volume_conf *pair,
                              const struct volume_conf *next, const char *pool);
/* Checks that each other host answers. */
bool pool_hosts_check_up (const struct volume_conf *pair, const char *via);

#endif /* DUET_DUETCTL_POOL_HOSTS_H */
