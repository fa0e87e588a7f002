/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-state.c: parses the status of a node.
 */
#include "node-state.h"

#include "base/json-lists.h"

#define STATE_WORD(name, word) word,

static enum core_state
parse_state (const char *word)
{
  static const char *const words[] = { CORE_STATES (STATE_WORD) };

  for (enum core_state state = 0; state < CORE_STATE_COUNT; state++)
    if (strcmp (word, words[state]) == 0)
      return state;
  return STATE_WAITING;
}

static bool
has_role (enum core_state state)
{
  return state == STATE_PRIMARY || state == STATE_SOLO;
}

static void
parse_roles (struct node_state *node, const json_t *status)
{
  const json_t *peer = json_object_get (status, "peer");
  bool has_resync = json_is_object (json_object_get (status, "resync"));

  node->peer_state = parse_state (text_at (peer, "state"));
  node->is_connected = is_true (peer, "connected");
  node->is_serving = is_true (status, "serving");
  node->is_ready = is_true (status, "ready");
  node->is_in_charge = node->is_ready || has_role (node->state);
  node->peer_is_in_charge = is_true (peer, "serving") ||
    (node->is_connected && has_role (node->peer_state));
  node->is_in_sync = node->is_connected && !has_resync &&
    (node->state == STATE_PRIMARY || node->state == STATE_BACKUP);
  node->is_resyncing = node->is_connected &&
    (has_resync || node->state == STATE_SYNCING);
}

struct node_state
node_state_of (const json_t *status)
{
  const char *word = string_at (status, "state");

  /* A host without a copy lists the volume as a client. */
  if (word == NULL || strcmp (word, "client") == 0)
    return (struct node_state){ .answers = false };
  const json_t *arbiter = json_object_get (status, "arbiter");
  const json_t *generation = json_object_get (status, "generation");
  const json_t *snapshots = json_object_get (status, "snapshots");
  const json_t *paused = json_object_get (status, "paused");
  struct node_state node = {
    .answers = true,
    .state = parse_state (word),
    /* The status names the node that has paused, and the list has true. */
    .is_paused = json_is_string (paused) || json_is_true (paused),
    .has_diverged = json_is_object (json_object_get (status, "diverged")),
    .is_verifying = is_true (json_object_get (status, "verify"), "active"),
    .is_resizing = is_true (json_object_get (status, "resize"), "active"),
    .is_rolling_back = string_at (snapshots, "rollback") != NULL,
    .lacks_etcd = string_at (arbiter, "reason") != NULL,
    .has_read_only_etcd = is_true (arbiter, "reached") &&
      json_is_false (json_object_get (arbiter, "writable")),
    .awaits_generation = string_at (arbiter, "attempt") != NULL,
    .resyncs_after_restart = text_is (status, "durability", "flush"),
    .generation = id_at (generation, "id"),
    .epoch = number_at (generation, "epoch"),
    .members = json_array_size (json_object_get (status, "members")),
    .connections = number_at (status, "connections") -
      number_at (status, "idle_connections"),
    .direct_connections = number_at (status, "direct_connections"),
    .single_snapshots = number_at (snapshots, "one_copy"),
  };

  parse_roles (&node, status);
  return node;
}
