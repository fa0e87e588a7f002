/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * take.h: makes this host the holder of a volume, in a pair or a cluster.  An
 * int result is the exit status.
 */
#ifndef DUET_DUETCTL_TAKE_H
#define DUET_DUETCTL_TAKE_H

#include "duetctl/host/host.h"

enum other_host { OTHER_ONLINE, OTHER_OFFLINE, OTHER_FENCED };
enum need { NEED_DATA, NEED_COPY, NEED_PRIMARY };

/* The options of "duetctl take --other-host".  Each text may be NULL. */
struct takeover_request {
  enum other_host other;
  enum need need;
  const char *snapshot, *records, *own_record, *other_record, *peer_via;
  bool no_quorum, writing, if_needed, if_unused, dry_run;
};

/* What that command prints with --json. */
struct takeover_result {
  bool exists;
  const char *action;
  const char *cause, *message; /* NULL unless the action is a refusal */
  bool is_outdated;
  const char *record; /* NULL, or the one that this host needs */
  struct node_status status;
  struct findings problems;
};

SCHEMA_DECLARE (takeover_result);

struct export_description;

/* Asks this host's proxy to take or release VOLUME.  REQUEST is a special name
 * of exportname.h.  Sets HOLDER to the host that may write now.
 */
int take_ask (const char *volume, const char *request,
              struct export_description *holder);
/* NODE is the status of this host's node, and may not exist. */
bool take_is_exclusive (const struct volume_conf *conf,
                        const struct node_status *node);
bool take_is_held_here (const struct volume_conf *conf,
                        const struct node_status *node);
/* Does an application that starts here have to take VOLUME? */
bool take_is_needed (const char *volume);
/* Releases VOLUME, if this host is the holder and reaches a node that serves.
 */
void take_release_if_held (const char *volume);
/* Has this host's proxy a client that does not disconnect within LEAVE_MS? */
bool take_has_client (const char *volume, uint64_t leave_ms);
/* Is OTHER_HOST "fenced", and does no program here use VOLUME?  The other host
 * may still be the holder, and the node counts it as a client for a minute.
 */
bool take_is_abandoned (const char *volume, const char *other_host);

#endif /* DUET_DUETCTL_TAKE_H */
