/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-control.c: the control socket of a modelled node, and the other ways in
 * which duetctl uses a volume's content.
 */
#include "duetctl/volume/create.h"
#include "format/reasons.h"
#include "net/control-query.h"
#include "queue.h"
#include "base/temporary-snapshots.h"
#include "snapshot/snapshot.h"
#include "system.h"

#define refusal(text)                                  \
  json_pack ("{s:s, s:s*}", "error", text, "error_id", \
             reason_name (reason_of_text (text)))

/* Such a node takes over as soon as etcd agrees. */
static bool
is_candidate (const struct node *node)
{
  return node->state == NODE_WAITING && node->peer == NULL && node->was_in_sync;
}

static const char *
state_of (const struct node *node)
{
  if (node->state == NODE_IN_SYNC)
    return node_serves (node) ? "primary" : "backup";
  if (node->state == NODE_FAILED || node->state == NODE_HUNG)
    return "failed";
  if (is_candidate (node))
    return "candidate";
  return node->state == NODE_SOLO ? "solo"
    : node->state == NODE_TARGET  ? "syncing"
                                  : "waiting";
}

static json_t *
list_ranges (unsigned blocks)
{
  json_t *ranges = json_array ();

  for (int block = 0; block < BLOCKS; block++)
    if ((blocks >> block & 1) != 0)
      json_array_append_new (ranges,
                             json_pack ("[i, i]", block * BLOCK, BLOCK));
  return ranges;
}

static bool
has_peer_snapshot (const struct node *node, uint64_t id)
{
  return node->peer != NULL &&
    node_snapshot_find (node_snapshots (node->peer), id) != NULL;
}

static int
count_missing (const struct node *node)
{
  const struct model_snapshots *snapshots = node_snapshots (node);
  int count = 0;

  for (unsigned i = 0; i < snapshots->count; i++)
    count += !has_peer_snapshot (node, snapshots->list[i].id);
  return count;
}

static const char *
reason_of (struct node *node)
{
  if (node->state == NODE_FAILED)
    return reason_text (REASON_DATA_ERROR);
  if (node_needs_recovery (node))
    return reason_text (REASON_ETCD_UNKNOWN_GENERATION);
  return is_candidate (node) ? reason_text (REASON_LINK_LOST) : state_of (node);
}

static json_t *
describe (struct node *node)
{
  const struct node *peer = node->peer;
  struct gen_id gen = gen_current (&node->record);
  bool has_etcd = node->peer_host == NULL || etcd_model_answers (node->etcd);
  bool saves_metadata = world.fault_odds != 0 && pick (8) == 0;
  bool serves = node_serves (node) && !saves_metadata;
  bool resyncs = peer != NULL && node->state != NODE_IN_SYNC;

  return json_pack (
    "{s:s, s:s, s:s*, s:b, s:b, s:b, s:b, s:s*, s:o, s:{s:o, s:o},"
    " s:{s:b, s:b, s:s}, s:{s:o}, s:o*,"
    " s:O*, s:{s:i}, s:{s:o}, s:{s:b, s:s*}, s:O*, s:i, s:s}",
    "state", state_of (node), "reason", reason_of (node), "reason_id",
    reason_name (reason_of_text (reason_of (node))), "serving", serves, "ready",
    serves, "healthy", node->state == NODE_IN_SYNC || node->state == NODE_SOLO,
    "unconfirmed", gen_is_unconfirmed (&node->record), "paused",
    node->is_paused ? "here" : NULL, "volume", id_json (node->record.volume),
    "generation", "id", id_json (gen.id), "epoch", number_json (gen.epoch),
    "peer", "connected", peer != NULL, "serving",
    peer != NULL && node_serves (peer), "state",
    peer != NULL ? state_of (peer) : "", "link", "frames_received",
    number_json (world.now_ms), "resync", resyncs ? json_object () : NULL,
    "verify", node->verify, "snapshots", "one_copy",
    count_missing (node) + (peer != NULL ? count_missing (peer) : 0),
    "unreadable", "ranges", list_ranges (node->unreadable_blocks), "arbiter",
    "reached", has_etcd, "reason", has_etcd ? NULL : "no answer", "compared",
    node->verify, "direct_connections", queue_count_direct_clients (node),
    "node_name", node->host->name);
}

/* ---------------------------------------------------------------- snapshots */

static json_t *
describe_snapshot (const struct node *node, const struct model_snapshot *one,
                   bool is_here)
{
  const char *state = one->is_released ? "released" : "kept";

  return json_pack ("{s:o, s:s, s:s, s:b, s:s?}", "id", id_json (one->id),
                    "name", one->name, "state", state, "here", is_here, "peer",
                    has_peer_snapshot (node, one->id) ? state : NULL);
}

/* A node also lists the snapshots that only its peer has. */
static json_t *
list_snapshots (const struct node *node)
{
  struct model_snapshots *own = node_snapshots (node);
  struct model_snapshots *other = node->state == NODE_IN_SYNC
    ? node_snapshots (node->peer)
    : NULL;
  json_t *list = json_array ();

  for (unsigned i = 0; i < own->count; i++)
    json_array_append_new (list, describe_snapshot (node, &own->list[i], true));
  for (unsigned i = 0; other != NULL && i < other->count; i++)
    if (node_snapshot_find (own, other->list[i].id) == NULL)
      json_array_append_new (list,
                             describe_snapshot (node, &other->list[i], false));
  return json_pack ("{s:o}", "snapshots", list);
}

/* NAME may also be an id. */
static struct model_snapshot *
find_named (const struct node *node, const char *name)
{
  struct model_snapshots *snapshots = node_snapshots (node);

  for (unsigned i = 0; i < snapshots->count; i++)
    if (strcmp (snapshots->list[i].name, name) == 0)
      return &snapshots->list[i];
  return node_snapshot_find (snapshots, strtoull (name, NULL, 16));
}

static bool
change_snapshot (struct node *node, const json_t *request)
{
  const char *name = text_at (request, "name");
  struct model_snapshot *found = find_named (node, name);

  /* The node deletes it as soon as it takes the last room. */
  if (text_is (request, "do", "create") && node->snapshots_fill_pool &&
      strncmp (name, MOVE_SNAPSHOT, strlen (MOVE_SNAPSHOT)) == 0)
    return true;
  if (text_is (request, "do", "create"))
    return found == NULL &&
      node_snapshot_create (node, name, splitmix_next (&world.random) | 1);
  if (found == NULL && node->state == NODE_IN_SYNC)
    found = find_named (node->peer, name);
  if (found != NULL && text_is (request, "do", "release"))
    found->is_released = true;
  else if (found != NULL)
    node_snapshot_delete (node, found->id);
  return found != NULL;
}

static json_t *
list_changes (const struct node *node, const json_t *request)
{
  const struct model_snapshot *from = find_named (node,
                                                  text_at (request, "from"));
  const struct model_snapshot *to = find_named (node, text_at (request, "to"));
  unsigned blocks = 0, count = BLOCKS - (unsigned) node->volume->is_shrunk;

  if (from == NULL || (to == NULL && has_key (request, "to")))
    return refusal ("there is no such snapshot");
  for (unsigned block = 0; block < count; block++)
    if (from->writes[block] !=
        (to != NULL ? to->writes[block] : disk_read_block (node->data, block)))
      blocks |= 1u << block;
  return json_pack ("{s:o, s:i}", "ranges", list_ranges (blocks), "size_bytes",
                    (int) count * BLOCK);
}

WRAP (int, snapshots_summarize, const char *beside,
      struct snapshot_summary *summary)
{
  const struct inode *index = disk_find (
    running->host->disk, files_text ("%s.snapshots/index", beside));
  struct model_snapshots snapshots = { .count = 0 };

  if (pools_access (beside, false) == -1)
    return -1;
  if (index != NULL && index->size != sizeof snapshots)
    return system_fail (EINVAL);
  if (index != NULL)
    memcpy (&snapshots, index->bytes, sizeof snapshots);
  summary->kept_count = 0;
  for (unsigned i = 0; i < snapshots.count; i++)
    if (!snapshots.list[i].is_released) {
      struct snapshot_label *label = &summary->kept[summary->kept_count++];

      label->id = snapshots.list[i].id;
      strcpy (label->name, snapshots.list[i].name);
    }
  summary->ended_count = snapshots.ended_count;
  memcpy (summary->ended, snapshots.ended,
          snapshots.ended_count * sizeof snapshots.ended[0]);
  return 0;
}

/* ----------------------------------------------------------------- requests */

static bool
begin_verify (struct node *node)
{
  if (node->state != NODE_IN_SYNC || !node_serves (node))
    return false;
  node->verify = json_pack ("{s:b}", "active", true);
  node->verify_ends_ms = world.now_ms + pick (5 * SECOND);
  return true;
}

static bool
carry_out (struct node *node, const json_t *request)
{
  const char *command = text_at (request, "command");

  trace ("node %s on %s: %s %s %s", node->name, node->host->name, command,
         text_at (request, "do"), text_at (request, "name"));
  if (strcmp (command, "save") == 0)
    return node_use_disk (node);
  if (strcmp (command, "resume") != 0 && !node_use_disks (node))
    return false;
  if (strcmp (command, "snapshot") == 0)
    return change_snapshot (node, request);
  if (strcmp (command, "verify") == 0)
    return begin_verify (node);
  if (strcmp (command, "switchover") == 0)
    return node_switch_over (node->peer);
  if (strcmp (command, "pause") == 0)
    return node_pause (node);
  if (strcmp (command, "promote") == 0)
    return node_promote (node);
  require (strcmp (command, "resume") == 0, "%s is not modelled", command);
  node->is_paused = false;
  return true;
}

static json_t *
answer (struct node *node, const json_t *request)
{
  if (text_is (request, "command", "status"))
    return describe (node);
  if (text_is (request, "command", "snapshots"))
    return list_snapshots (node);
  if (text_is (request, "command", "changes"))
    return list_changes (node, request);
  return carry_out (node, request) ? json_object () : refusal ("not now");
}

/* tunnel_open puts a folder of the host before the path of the socket. */
static struct node *
find_listener (const char *path)
{
  char host[CONF_HOST], name[CONF_VOLUME];
  const struct host *there = running->host;

  if (sscanf (path, "/run/tunnel/%255[^/]", host) == 1)
    there = world_find_host (host);
  if (sscanf (strstr (path, "/run/duet/"), "/run/duet/%255[^/]", name) != 1 ||
      !world_connects (running->host, there))
    return NULL;
  return node_find (there, name);
}

WRAP (bool, control_query_connect, struct control_query *query,
      const char *path, unsigned wait_s UNUSED)
{
  *query = (struct control_query){ .fd = -1 };
  errno = ECONNREFUSED;
  if (find_listener (path) == NULL)
    return false;
  query->fd = descriptor_open ();
  descriptor_at (query->fd)->path = strdup (path);
  return true;
}

/* Until control_query_receive, query->text is the answer as a JSON value. */
WRAP (bool, control_query_send, struct control_query *query,
      const json_t *request)
{
  enum fault fault = world_begin_call ();
  struct node *node = find_listener (descriptor_at (query->fd)->path);
  json_auto_t *result = node != NULL && fault != FAULT_FAILS
    ? answer (node, request)
    : NULL;

  if (fault == FAULT_NONE)
    query->text = (char *) json_incref (result);
  world_end_call ();
  return true;
}

WRAP (json_t *, control_query_receive, struct control_query *query)
{
  errno = ECONNRESET;
  return json_incref ((json_t *) (void *) query->text);
}

WRAP (void, control_query_end, struct control_query *query)
{
  json_decref ((json_t *) (void *) query->text);
  cleanup_close (&query->fd);
  *query = (struct control_query){ .fd = -1 };
}

/* ------------------------------------------------------------------ content */

/* The modelled nodes choose their primary without a client.  In a pair, duetctl
 * tells by the second generation that a volume was used.
 */
WRAP (int, nbd_aio_connect_unix, struct nbd_handle *nbd UNUSED,
      const char *path)
{
  for (int i = 0; i < NODES_MAX && world.is_pair; i++) {
    struct node *node = running->host->nodes[i];

    if (node != NULL && is_word (path, files_text (PROXY_SOCKET, node->name)))
      node_meet_client (node);
  }
  return 0;
}

WRAP (int, nbd_aio_is_ready, struct nbd_handle *nbd UNUSED)
{
  return true;
}

WRAP (int, nbd_shutdown, struct nbd_handle *nbd UNUSED, uint32_t flags UNUSED)
{
  return 0;
}

WRAP (bool, create_check_size, const struct creation *creation UNUSED)
{
  return true;
}

WRAP (bool, image_import, const struct image *image UNUSED, const char *file,
      uint64_t size UNUSED)
{
  if (pools_access (file, true) == -1)
    return fail_with (false, "the image cannot be stored.");
  struct inode *data = disk_create (running->host->disk, file);

  disk_resize (data, BLOCKS * BLOCK);
  disk_write_block (data, 0, IMPORTED_WRITE);
  return world_begin_call () == FAULT_NONE ||
    fail_with (false, "the image cannot be read.");
}

WRAP (bool, image_open, const char *from, const char *format UNUSED,
      struct image *image)
{
  *image = (struct image){ .path = strdup (from), .size = BLOCKS * BLOCK };
  return true;
}

WRAP (bool, image_check, const char *from UNUSED,
      const struct image *image UNUSED)
{
  return true;
}

WRAP (void, image_close, struct image *image UNUSED)
{
}
