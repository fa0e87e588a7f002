/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * silent-hosts.h: the other hosts that answer on no path.  A report outlasts
 * its host, but this test does not.
 */
#ifndef DUET_SILENT_HOSTS_H
#define DUET_SILENT_HOSTS_H

#include "conf/conf.h"

struct silent_hosts {
  bool is_tested;
  const char *names[CONF_HOSTS];
  size_t count;
};

/* Tests the hosts of PAIR, which may be NULL.  The names belong to PAIR. */
struct silent_hosts silent_hosts_find (const struct volume_conf *pair);
/* SILENT may be NULL. */
bool silent_hosts_have (const struct silent_hosts *silent, const char *name);

#endif /* DUET_SILENT_HOSTS_H */
