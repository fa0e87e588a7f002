/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * notice.h: before a command restarts or deletes a volume, it tells all hosts.
 * So none of them takes the stopped node for a fault.  A notice decides nothing
 * else: it needs no etcd, and a host that misses it only raises an alarm.
 *
 * Each host keeps the notices in the world's file.  One has the "kind" of its
 * job, the "volume", the "host" of a restart, "until_ms", and then "ended_ms".
 */
#ifndef DUET_DUETCTL_NOTICE_H
#define DUET_DUETCTL_NOTICE_H

#include "duetctl/run/request.h"
#include "health/world.h"

struct notice {
  enum job_kind kind;
  const char *volume;
  const char *via;  /* NULL: only this host is told */
  const char *host; /* of the restarted node; NULL: this one */
};

/* These print no error.  A notice that is not ended expires after a minute. */
void notice_begin (const struct notice *notice);
/* If the job has failed, it explains nothing, not even older reports. */
void notice_end (const struct notice *notice, bool has_succeeded);
/* Stores the notice in the REQUEST of another host. */
void notice_receive (const struct request *request);

#endif /* DUET_DUETCTL_NOTICE_H */
