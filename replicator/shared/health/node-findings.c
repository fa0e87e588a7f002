/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-findings.c: see node-findings.h.
 */
#include "node-findings.h"

#include "base/json-lists.h"
#include "base/temporary-snapshots.h"
#include "base/values.h"
#include "listed.h"
#include "node-details.h"
#include "node-state.h"

enum reason
node_findings_reason (const json_t *status)
{
  bool is_refusal = json_object_get (status, "error") != NULL;
  const char *id = text_at (status, is_refusal ? "error_id" : "reason_id");

  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++)
    if (strcmp (id, reason_name (reason)) == 0)
      return reason;
  return REASON_NONE;
}

/* With etcd, a node without its peer soon takes over for these reasons. */
static bool
can_take_over (const json_t *status)
{
  switch (node_findings_reason (status)) {
  case REASON_LINK_LOST:
  case REASON_PEER_SILENT:
  case REASON_PEER_STOPPED:
  case REASON_PEER_ENDED_LINK:
  case REASON_PEER_FAILED:
  case REASON_PEER_STALLS:
  case REASON_ETCD_TOOK_OVER:
  case REASON_ETCD_LEASE_WAITS:
  case REASON_ETCD_ATTEMPT:
    return node_details_of (status).reaches_etcd &&
      !node_state_of (status).lacks_etcd;
  default: return false;
  }
}

/* Without etcd, such a node waits until a client comes. */
static bool
awaits_client (const json_t *status)
{
  const char *reason = node_details_of (status).reason;

  return strstr (reason, reason_text (REASON_SERVE_PROXY)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_HOLDER)) != NULL ||
    strstr (reason, reason_text (REASON_SERVE_ANY)) != NULL;
}

bool
node_findings_is_available (const json_t *status)
{
  struct node_state node = node_state_of (status);

  if (node_findings_reason (status) == REASON_ROLLBACK_INTERRUPTED)
    return false;
  return node.is_in_charge || node.peer_is_in_charge ||
    node.state == STATE_BACKUP || node.peer_state == STATE_BACKUP ||
    can_take_over (status) || awaits_client (status);
}

/* A stall makes a node unhealthy, but is a problem of its own kind. */
static bool
is_unhealthy (const json_t *status)
{
  struct node_details node = node_details_of (status);

  return !node.is_healthy &&
    list_find (node.problems, "kind", PROBLEM_STALLED) == NULL;
}

static bool
is_degraded (const json_t *status)
{
  switch (node_findings_reason (status)) {
  /* Both copies are current.  A node is briefly unhealthy in these states while
   * the roles change.  If a disk or the peer hangs, the reason changes.
   */
  case REASON_CREATING:
  case REASON_JOINING_HERE:
  case REASON_JOINING_THERE:
  case REASON_SYNC_PRIMARY:
  case REASON_SYNC_BACKUP:
  case REASON_SYNC_SWITCHING:
  case REASON_SYNC_DIFFERENT: return node_state_of (status).is_rolling_back;
  case REASON_SOLO_NO_PEER: return is_unhealthy (status);
  /* A solo node is healthy, but the next failure would stop the volume. */
  default:
    return !node_details_of (status).is_healthy ||
      node_state_of (status).state == STATE_SOLO;
  }
}

/* Each node with a copy knows an unfinished return, whatever its role is. */
static void
check_return (struct findings *findings, const json_t *status)
{
  const char *snapshot = node_details_of (status).rollback;
  const char *mirror = strstr (snapshot, "Z.");

  if (snapshot_is_of_return (snapshot) &&
      node_findings_reason (status) != REASON_ROLLBACK_RUNS)
    findings_note (findings, FINDING_RETURN_UNFINISHED,
                   mirror != NULL ? mirror + strlen ("Z.") : "NAME", snapshot,
                   node_details_of (status).volume_name);
}

static void
check_copies (struct findings *findings, const json_t *status)
{
  uint64_t different = node_details_comparison (status).left_bytes;
  uint64_t unreadable = node_details_of (status).unreadable_bytes;
  const char *reason = node_details_of (status).reason;
  char size[VALUES_TEXT];

  if (node_state_of (status).has_diverged)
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
check_arbiter (struct findings *findings, const json_t *status)
{
  const char *why = node_details_of (status).etcd_failure;

  if (why == NULL && node_state_of (status).has_read_only_etcd)
    why = "it refuses writes";
  if (why != NULL)
    findings_note (findings, FINDING_NO_ARBITER, why);
}

void
node_findings_add_mirrors (struct findings *findings, const json_t *mirrors)
{
  list_foreach (item, mirrors) {
    struct listed_mirror row = listed_mirror (item);

    if (row.is_late)
      findings_note (findings, FINDING_MIRROR_LATE, row.volume, row.mirror,
                     row.text);
    if (row.is_at_risk)
      findings_note (findings, FINDING_MIRROR_AT_RISK, row.volume, row.mirror,
                     row.text);
  }
}

struct findings
node_findings_of (const json_t *status)
{
  struct node_details node = node_details_of (status);
  /* The engine has some findings that no other key shows. */
  struct findings findings = findings_json_parse (node.problems);

  check_return (&findings, status);
  check_copies (&findings, status);
  check_snapshots (&findings, node.volume_name,
                   node_details_snapshots (status));
  if (node_findings_reason (status) == REASON_ETCD_BOTH_BEHIND)
    findings_note (&findings, FINDING_BEHIND_ETCD, node.reason);
  /* A host that was off when it was retired can learn only this. */
  if (strstr (node.reason, reason_text (REASON_TLS_KEY_HERE)) != NULL)
    findings_note (&findings, FINDING_KEY_REFUSED);
  check_arbiter (&findings, status);
  node_findings_add_mirrors (&findings, node.mirrors);
  return findings;
}

json_t *
node_findings_json (const json_t *status)
{
  CLEANUP_FINDINGS struct findings findings = node_findings_of (status);

  return findings_json (&findings);
}
