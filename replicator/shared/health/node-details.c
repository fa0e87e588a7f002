/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-details.c: parses the details in the status of a node.
 */
#include "node-details.h"

#include "base/json-lists.h"
#include "base/problem-kinds.h"

struct node_details
node_details_of (const json_t *status)
{
  const json_t *peer = json_object_get (status, "peer");
  const json_t *arbiter = json_object_get (status, "arbiter");
  const json_t *space = json_object_get (status, "space");
  const json_t *resize = json_object_get (status, "resize");
  const json_t *unreadable = json_object_get (status, "unreadable");

  return (struct node_details){
    .reason = text_at (status, "reason"),
    .volume_id = text_at (status, "volume"),
    .node_id = text_at (status, "node"),
    .generation_id = text_at (json_object_get (status, "generation"), "id"),
    .volume_name = text_at (status, "volume_name"),
    .name = text_at (status, "node_name"),
    .peer_name = text_at (peer, "name"),
    .holder = text_at (json_object_get (status, "holder"), "host"),
    .missing_file = string_at (status, "missing_file"),
    .etcd_failure = string_at (arbiter, "reason"),
    .rollback = text_at (json_object_get (status, "snapshots"), "rollback"),
    .is_healthy = is_true (status, "healthy"),
    .is_exclusive = is_true (status, "exclusive"),
    .reaches_etcd = is_true (arbiter, "reached"),
    .misses_etcd = json_is_false (json_object_get (arbiter, "reached")),
    .overrules = is_true (status, "overrules"),
    .is_unconfirmed = is_true (status, "unconfirmed"),
    .may_have_written_alone = !json_is_false (
      json_object_get (status, "written_alone")),
    .runs_installed_version = status != NULL && !is_true (status, "replaced"),
    .has_resync = json_is_object (json_object_get (status, "resync")),
    .has_resize = json_is_object (resize),
    .has_space = json_is_object (space),
    .resize_failure = string_at (resize, "ended"),
    .size_bytes = number_at (status, "size_bytes"),
    .used_bytes = number_at (space, "used_bytes"),
    .total_bytes = number_at (space, "total_bytes"),
    .free_bytes = number_at (space, "free_bytes"),
    .unreadable_bytes = number_at (unreadable, "bytes"),
    .frames_received = number_at (json_object_get (status, "link"),
                                  "frames_received"),
    .unreadable_ranges = json_object_get (unreadable, "ranges"),
    .problems = json_object_get (status, "problems"),
    .mirrors = json_object_get (status, "mirrors"),
    .nbd_uris = json_object_get (status, "nbd"),
    .clients = json_object_get (status, "active_clients"),
  };
}

struct node_comparison
node_details_comparison (const json_t *status)
{
  const json_t *verify = json_object_get (status, "verify");
  const json_t *compared = json_object_get (status, "compared");

  return (struct node_comparison){
    .exists = json_is_object (verify),
    .is_active = is_true (verify, "active"),
    .is_of_one_copy = is_true (verify, "one_copy"),
    .is_cancelled = string_at (verify, "ended") != NULL,
    .different_blocks = number_at (verify, "different_blocks"),
    .left_blocks = number_at (compared, "different_blocks"),
    .left_bytes = number_at (compared, "different_bytes"),
    .time_s = number_at (compared, "time"),
  };
}

struct node_checksums
node_details_checksums (const json_t *status)
{
  const json_t *all = json_object_get (status, "checksums");

  return (struct node_checksums){
    .is_known = json_is_object (all),
    .why_off = string_at (all, "reason"),
    .uncovered_bytes = number_at (all, "uncovered_bytes"),
    .errors = number_at (all, "repaired_blocks") +
      number_at (all, "wrong_pieces"),
  };
}

struct node_snapshots
node_details_snapshots (const json_t *status)
{
  const json_t *all = json_object_get (status, "snapshots");

  return (struct node_snapshots){
    .lost = number_at (all, "lost"),
    .damaged = number_at (all, "damaged"),
    .disk_bytes = number_at (all, "disk_bytes"),
    .single = number_at (all, "one_copy"),
    .single_names = text_at (all, "one_copy_names"),
    .receiving = string_at (all, "receiving"),
    .is_known = json_is_object (all),
    .awaits_peer = is_true (all, "awaits_peer"),
  };
}

struct node_holder
node_details_holder (const json_t *status)
{
  const json_t *holder = json_object_get (status, "holder");

  return (struct node_holder){ .exists = json_is_object (holder),
                               .host = string_at (holder, "host"),
                               .fenced = string_at (holder, "fenced"),
                               .since_s = number_at (holder, "since") };
}

enum reason
node_details_reason (const json_t *status)
{
  bool is_refusal = json_object_get (status, "error") != NULL;
  const char *id = text_at (status, is_refusal ? "error_id" : "reason_id");

  for (enum reason reason = REASON_NONE + 1; reason < REASON_COUNT; reason++)
    if (strcmp (id, reason_name (reason)) == 0)
      return reason;
  return REASON_NONE;
}

struct node_refusal
node_details_result (const json_t *answer)
{
  return (struct node_refusal){
    .error = string_at (answer, "error"),
    .is_undecided = is_true (answer, "undecided"),
  };
}
