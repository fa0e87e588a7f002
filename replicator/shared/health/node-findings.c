/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-findings.c: see node-findings.h.
 */
#include "node-findings.h"

#include <string.h>

#include "base/temporary-snapshots.h"
#include "base/values.h"

/* With etcd, a node without its peer soon takes over for these reasons. */
static bool
can_take_over (const struct node_status *status)
{
  switch (status->reason) {
  case REASON_LINK_LOST:
  case REASON_PEER_SILENT:
  case REASON_PEER_STOPPED:
  case REASON_PEER_ENDED_LINK:
  case REASON_PEER_FAILED:
  case REASON_PEER_STALLS:
  case REASON_ETCD_TOOK_OVER:
  case REASON_ETCD_LEASE_WAITS:
  case REASON_ETCD_ATTEMPT:
    return status->arbiter.is_reached && !status->state.lacks_etcd;
  default: return false;
  }
}

/* Without etcd, such a node waits until a client comes. */
static bool
awaits_client (const struct node_status *status)
{
  const char *reason = status->reason_text;

  return strstr (reason, reason_text (REASON_SERVE_PROXY)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_HOLDER)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_ANY)) != NULL;
}

bool
node_findings_is_available (const struct node_status *status)
{
  struct node_state node = status->state;

  if (status->reason == REASON_ROLLBACK_INTERRUPTED)
    return false;
  return node.is_in_charge || node.peer_is_in_charge ||
    node.state == STATE_BACKUP || node.peer_state == STATE_BACKUP ||
    can_take_over (status) || awaits_client (status);
}

static bool
is_degraded (const struct node_status *status)
{
  switch (status->reason) {
  /* Both copies are current.  A node is briefly unhealthy in these states while
   * the roles change.  If a disk or the peer hangs, the reason changes.
   */
  case REASON_CREATING:
  case REASON_JOINING_HERE:
  case REASON_JOINING_THERE:
  case REASON_SYNC_PRIMARY:
  case REASON_SYNC_BACKUP:
  case REASON_SYNC_SWITCHING:
  case REASON_SYNC_DIFFERENT: return status->state.is_rolling_back;
  /* A stall makes a node unhealthy, but is a problem of its own kind. */
  case REASON_SOLO_NO_PEER:
    return !status->is_healthy &&
      findings_find (&status->findings, PROBLEM_STALLED, NULL) == NULL;
  /* A solo node is healthy, but the next failure would stop the volume. */
  default: return !status->is_healthy || status->state.state == STATE_SOLO;
  }
}

/* Each node with a copy knows an unfinished return, whatever its role is. */
static void
check_return (struct findings *findings, const struct node_status *status)
{
  const char *snapshot = status->snapshots.rollback;
  const char *mirror = strstr (snapshot, "Z.");

  if (snapshot_is_of_return (snapshot) &&
      status->reason != REASON_ROLLBACK_RUNS)
    findings_note (findings, FINDING_RETURN_UNFINISHED,
                   mirror != NULL ? mirror + strlen ("Z.") : "NAME", snapshot,
                   status->volume_name);
}

static void
check_copies (struct findings *findings, const struct node_status *status)
{
  uint64_t different = status->compared.different_bytes;
  uint64_t unreadable = status->unreadable.bytes;
  const char *reason = status->reason_text;
  char size[VALUES_TEXT];

  if (status->state.has_diverged)
    findings_note (findings, FINDING_DIVERGED, reason);
  else if (is_degraded (status))
    findings_note (findings, FINDING_DEGRADED, reason);
  if (different > 0)
    findings_note (findings, FINDING_DIFFERENT,
                   values_human_size (different, true, size));
  if (unreadable > 0)
    findings_note (findings, FINDING_BAD_BLOCKS,
                   values_human_size (unreadable, true, size));
}

static void
check_snapshots (struct findings *findings, const char *name,
                 struct node_snapshots snapshots)
{
  if (snapshots.single > 0 && !snapshots.awaits_peer)
    findings_note (findings, FINDING_SINGLE_SNAPSHOTS, snapshots.single_names);
  if (snapshots.lost > 0)
    findings_note (findings, FINDING_LOST_SNAPSHOTS,
                   FINDINGS_NUMBER (snapshots.lost), name);
  else if (snapshots.damaged > 0)
    findings_note (findings, FINDING_DAMAGED_SNAPSHOTS,
                   FINDINGS_NUMBER (snapshots.damaged), name);
}

static void
check_arbiter (struct findings *findings, const struct node_status *status)
{
  const char *why = status->arbiter.failure;

  if (why == NULL && status->state.has_read_only_etcd)
    why = "it refuses writes";
  if (why != NULL)
    findings_note (findings, FINDING_NO_ARBITER, why);
}

void
node_findings_add_mirrors (struct findings *findings, struct mirror_rows rows)
{
  vector_foreach (row, rows) {
    if (row->is_late)
      findings_note (findings, FINDING_MIRROR_LATE, row->volume, row->mirror,
                     row->text);
    if (row->has_warning)
      findings_note (findings, FINDING_MIRROR_AT_RISK, row->volume, row->mirror,
                     row->text);
  }
}

static void
check_node (struct findings *findings, const struct node_status *status)
{
  const char *reason = status->reason_text;

  check_return (findings, status);
  check_copies (findings, status);
  check_snapshots (findings, status->volume_name, status->snapshots);
  if (status->reason == REASON_ETCD_BOTH_BEHIND)
    findings_note (findings, FINDING_BEHIND_ETCD, reason);
  /* A host that was off when it was retired can learn only this. */
  if (strstr (reason, reason_text (REASON_TLS_KEY_HERE)) != NULL)
    findings_note (findings, FINDING_KEY_REFUSED);
  check_arbiter (findings, status);
}

struct findings
node_findings_list (const struct node_status *status)
{
  struct findings findings = { NULL };

  /* The engine has some findings that no other key shows. */
  findings_add_all (&findings, &status->findings, "");
  check_node (&findings, status);
  node_findings_add_mirrors (&findings, status->mirrors);
  return findings;
}
