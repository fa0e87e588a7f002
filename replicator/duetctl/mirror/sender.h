/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.h: only the members of a pair or cluster speak for it.  A retired host
 * may not know that it is retired, so the catalog keeps the newest record
 * that a sender has named.
 */
#ifndef DUET_DUETCTL_MIRROR_SENDER_H
#define DUET_DUETCTL_MIRROR_SENDER_H

#include "health/mirror-files.h"

/* What a host knows of its pair.  The texts are ids. */
struct sender {
  bool exists;      /* false: the host has no record */
  const char *host; /* the sender itself; the catalog does not keep it */
  const char *pair;
  uint64_t revision; /* of the record */
  struct strings hosts, retired;
  const char *unknown;
};

SCHEMA_DECLARE (sender);

struct sender sender_describe (void);
/* Returns false if a newer record has retired SENDER.  Otherwise, KNOWN becomes
 * the newest record.  It does not exist at first.
 *
 * If a host is retired, a sender without a record may be that one.
 */
bool sender_admit (struct sender *known, const struct sender *sender);
/* Has this host retired a host that the mirror's REPORT does not name yet? */
bool sender_must_report (const struct mirror_report *report);

#endif /* DUET_DUETCTL_MIRROR_SENDER_H */
