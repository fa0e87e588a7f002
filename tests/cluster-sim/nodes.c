/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nodes.c: a model of two nodes.  Their metadata has the real format, because
 * duetctl reads it.  tests/sim tests the real nodes.
 *
 * As in the real core, a resync of a known peer sends only the dirty blocks.
 * So a move that has sent wrong data leaves two different copies.
 */
#include "duetctl/host/metadata.h"
#include "pair.h"

#define nodes_foreach(one, host)                             \
  for (struct node **one##_slot = (host)->nodes, *one;       \
       one##_slot < (host)->nodes + NODES_MAX; one##_slot++) \
    if ((one = *one##_slot) != NULL)

enum { ALL_BLOCKS = (1 << BLOCKS) - 1, DEAD_MS = 3 * SECOND };

static uint64_t
new_id (void)
{
  return splitmix_next (&world.random) | 1;
}

/* ----------------------------------------------------------------- metadata */

static void
save (const struct node *node)
{
  uint8_t bits[BITMAPS_PAGE_BYTES] = { (uint8_t) node->dirty_blocks };
  uint8_t *slot = node->meta->bytes, *page = slot + META_MAP_OFFSET;
  struct meta_unreadable unreadable = { .count = 0 };

  for (uint64_t block = 0; block < BLOCKS; block++)
    if ((node->unreadable_blocks >> block & 1) != 0)
      unreadable.ranges[unreadable.count++] = (struct meta_range){
        block * BLOCK, BLOCK, false
      };
  meta_encode (&node->record, 2, slot);
  meta_put_unreadable (slot, &unreadable);
  meta_encode_page (0, bits, page);
  meta_encode_count (node->count, page);
}

bool
node_read_record (const struct inode *meta, struct gen_record *record)
{
  return meta != NULL && meta->size > META_MAP_OFFSET &&
    meta_decode (meta->bytes, record, &(uint64_t){ 0 }) == META_OK;
}

static void
load (struct node *node)
{
  uint8_t page[META_PAGE], bits[BITMAPS_PAGE_BYTES];
  struct meta_unreadable unreadable;

  require (node_read_record (node->meta, &node->record),
           "a node starts with damaged metadata: %s", node->file);
  meta_get_unreadable (node->meta->bytes, &unreadable);
  for (uint32_t i = 0; i < unreadable.count; i++)
    node->unreadable_blocks |= 1u << unreadable.ranges[i].offset / BLOCK;
  memcpy (page, node->meta->bytes + META_MAP_OFFSET, META_PAGE);
  meta_decode_count (page, &node->count);
  meta_decode_page (0, page, bits);
  node->dirty_blocks = bits[0];
}

static void
create_files (struct node *node)
{
  disk_resize (node->data, BLOCKS * BLOCK);
  disk_resize (node->meta, META_MAP_OFFSET + META_PAGE);
  node->record = (struct gen_record){ .node = new_id (),
                                      .size = BLOCKS * BLOCK,
                                      .region_size = 4 << 20 };
  node->count.own = 1;
  for (unsigned block = 0; block < BLOCKS; block++)
    node->record.has_data |= disk_read_block (node->data, block) != 0;
  save (node);
}

/* ----------------------------------------------------------- start and stop */

struct node *
node_find (const struct host *host, const char *name)
{
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL && strcmp (host->nodes[i]->name, name) == 0)
      return host->nodes[i];
  return NULL;
}

struct node *
node_find_server (uint64_t key)
{
  host_foreach (host)
    nodes_foreach (node, host)
      if (node->volume->key == key && node_serves (node) &&
          gen_id_equal (gen_current (&node->record), node->volume->gen))
        return node;
  return NULL;
}

/* In a pair, a node belongs to the volume that its metadata names. */
static void
identify (struct node *node)
{
  if (!world.is_pair)
    return;
  node->volume = rules_volume (node->record.volume);
  node->etcd_key = NULL;
  pair_rules_note_name (node->volume, node->name);
}

bool
node_start (const char *name, const struct volume_conf *conf, pid_t pid)
{
  struct host *host = running->host;
  const struct conf_node *peer = volume_other_node (conf);
  CLEANUP_FREE char *file = volume_file (name, conf);
  const char *meta = files_text ("%s.duet", file);
  bool is_new = disk_find (host->disk, meta) == NULL;
  int slot = 0;

  if (has_trouble (host, POOL_READ_ONLY) ||
      pools_is_broken (host, pools_index (file)) ||
      (is_new ? has_trouble (host, POOL_FULL)
              : disk_find (host->disk, file) == NULL))
    return false;
  struct etcd *etcd = etcd_new (
    &(struct etcd_config){ .urls = conf_value (conf, "etcd"),
                           .ca = conf_value (conf, "etcd-ca") },
    NULL, 0);

  if (etcd == NULL && peer != NULL && conf_value (conf, "etcd") != NULL)
    return false;
  while (slot < NODES_MAX - 1 && host->nodes[slot] != NULL)
    slot++;
  struct node *node = host->nodes[slot] = world_allocate (sizeof *node);

  node->host = host;
  node->peer_host = peer != NULL ? world_find_host (peer->name) : NULL;
  snprintf (node->name, sizeof node->name, "%s", name);
  files_format (node->file, "%s", file);
  node->peer_address = strdup (peer != NULL ? peer->address : "");
  node->link_keys = strdup (disk_text (host->disk, LINK_KEY_FILE));
  node->etcd = etcd;
  node->key = world.is_pair ? conf->link_port : conf->key;
  node->volume = rules_volume (world.is_pair ? 0 : conf->key);
  node->serial = conf->serial;
  node->pid = pid;
  node->has_existed = metadata_has_existed (name, conf);
  node->acts_ms = world.now_ms + pick (DEAD_MS);
  node->data = disk_create (host->disk, file);
  node->meta = disk_create (host->disk, meta);
  node->index = disk_create (host->disk,
                             files_text ("%s.snapshots/index", file));
  disk_resize (node->index, sizeof (struct model_snapshots));
  if (is_new)
    create_files (node);
  else
    load (node);
  identify (node);
  /* A volume that is created with --keep continues an earlier generation. */
  if (node->volume->hosts[0] == NULL &&
      gen_current (&node->record).epoch > node->volume->gen.epoch)
    node->volume->gen = gen_current (&node->record);
  disk_create (host->disk, files_text ("/run/duet/%s/control", name));
  trace ("node %s starts: serial %" PRIu64 ", peer %s, %s", name, node->serial,
         peer != NULL ? peer->name : "none", gen_data_name (node->record.data));
  return true;
}

static void
forget_peer (struct node *node)
{
  if (node->peer != NULL)
    node->was_in_sync = node->state == NODE_IN_SYNC;
  node->peer = NULL;
  node->acts_ms = world.now_ms + pick (DEAD_MS);
  if (node->state != NODE_SOLO)
    node->state = NODE_WAITING;
  if (is_true (node->verify, "active"))
    node->verify = json_pack ("{s:s}", "ended", "the link was lost");
}

static void
disconnect (struct node *node)
{
  if (node->peer != NULL)
    forget_peer (node->peer);
  forget_peer (node);
}

static bool
has_broken_disk (const struct node *node)
{
  return pools_is_broken (node->host, pools_index (node->file));
}

static bool
is_failed (const struct node *node)
{
  return node->state == NODE_FAILED || node->state == NODE_HUNG;
}

/* A solo node has the only current copy, and gives its guest the error. */
bool
node_use_disk (struct node *node)
{
  if (is_failed (node) || !has_broken_disk (node))
    return !is_failed (node);
  disconnect (node);
  if (node->state != NODE_SOLO) {
    trace ("node %s on %s fails", node->name, node->host->name);
    node->state = node->host->pools[pools_index (node->file)].fault ==
        DISK_HANGS
      ? NODE_HUNG
      : NODE_FAILED;
  }
  return false;
}

bool
node_use_disks (struct node *node)
{
  struct node *peer = node->peer;
  bool works = node_use_disk (node);

  return (peer == NULL || node_use_disk (peer)) && works;
}

void
node_stop (struct node *node)
{
  struct host *host = node->host;

  trace ("node %s on %s stops", node->name, host->name);
  disconnect (node);
  disk_remove_all (host->disk, files_text ("/run/duet/%s/", node->name));
  disk_remove (host->disk, files_text ("/run/duet/%s", node->name));
  disk_remove (host->disk, files_text ("/proc/%d/cmdline", node->pid));
  disk_remove (host->disk, files_text ("/proc/%d", node->pid));
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] == node)
      host->nodes[i] = NULL;
}

/* -------------------------------------------------------------- generations */

/* What the key in etcd says, compared with the generation of a node. */
enum key_state {
  KEY_UNREAD,
  KEY_ABSENT,
  KEY_FOREIGN,
  KEY_OLDER,
  KEY_MINE,
  KEY_AHEAD
};

static struct node *find_peer (const struct node *node);

/* With arbiter=client, the proxy knows the newest generation.  It can select
 * only a node that has seen its peer since its start.
 */
static enum key_state
ask_proxy (const struct node *node)
{
  if (!gen_id_equal (node->volume->gen, gen_current (&node->record)))
    return KEY_AHEAD;
  return node->was_in_sync || find_peer (node) != NULL ? KEY_MINE : KEY_ABSENT;
}

static enum key_state
classify_key (struct node *node)
{
  if (node->etcd == NULL)
    return ask_proxy (node);
  if (node->etcd_key == NULL)
    node->etcd_key = etcd_model_key (node->etcd->instance, node->record.volume);
  const struct model_key *key = node->etcd_key;

  if (key->expires_ms == 0)
    return KEY_ABSENT;
  if (key->gen.epoch == 0)
    return KEY_FOREIGN;
  if (gen_id_equal (key->gen, gen_current (&node->record)))
    return KEY_MINE;
  return gen_holds (&node->record, key->gen) ? KEY_OLDER : KEY_AHEAD;
}

static enum key_state
read_key (struct node *node)
{
  return etcd_model_answers (node->etcd) ? classify_key (node) : KEY_UNREAD;
}

bool
node_is_confirmed (struct node *node)
{
  return read_key (node) == KEY_MINE;
}

/* Only a node with a link may replace a missing or older key. */
static bool
may_replace_key (struct node *node)
{
  enum key_state state = classify_key (node);
  bool is_behind = state == KEY_ABSENT || state == KEY_OLDER;

  return (state == KEY_MINE || (is_behind && node->peer != NULL)) &&
    etcd_model_takes_writes (node->etcd);
}

static void
publish_generation (struct node *node)
{
  enum key_state state = classify_key (node);

  if ((state == KEY_OLDER || (state == KEY_ABSENT && node->record.both)) &&
      node->etcd != NULL && etcd_model_takes_writes (node->etcd))
    etcd_model_publish (node->etcd->instance, &node->record);
}

/* Has neither a copy nor the present etcd the volume's newest generation? */
static bool
is_forgotten (struct node *node)
{
  return gen_id_equal (node->volume->gen, node->volume->erased_gen) &&
    node->etcd != NULL && classify_key (node) != KEY_AHEAD;
}

/* SECOND is NULL if the primary is the only member. */
static void
begin_generation (struct node *primary, struct node *second, enum gen_kind kind)
{
  struct gen_record *record = &primary->record;
  struct model_volume *volume = primary->volume;

  require (kind == GEN_FORCE || volume->gen.epoch == 0 || volume->is_restored ||
             gen_id_equal (gen_current (record), volume->gen) ||
             is_forgotten (primary),
           "data: the outdated copy of %s on %s takes over", primary->name,
           primary->host->name);
  trace ("%s: generation %s on %s %s", primary->name, gen_kind_name (kind),
         primary->host->name, second != NULL ? second->host->name : "");
  gen_advance (record, kind, new_id (), 0, 0);
  record->data = DATA_CURRENT;
  record->has_data = false;
  record->primary = record->node;
  record->both = second != NULL;
  volume->gen = gen_current (record);
  volume->members[0] = record->node;
  volume->members[1] = second != NULL ? second->record.node : 0;
  volume->hosts[0] = primary->host;
  volume->hosts[1] = second != NULL ? second->host : NULL;
  primary->state = second != NULL ? NODE_IN_SYNC : NODE_SOLO;
  if (second != NULL) {
    uint64_t node = second->record.node;

    record->peer = node;
    record->doubt = (struct gen_doubt){ .unwritten = 0 };
    second->record = *record;
    second->record.node = node;
    second->record.peer = record->node;
    second->state = NODE_IN_SYNC;
    identify (second);
    primary->dirty_blocks = second->dirty_blocks = 0;
    primary->count.peer = second->count.own;
    second->count.peer = primary->count.own;
    primary->has_met_peer = second->has_met_peer = true;
    save (second);
  }
  save (primary);
  if (primary->peer_host != NULL && primary->etcd != NULL &&
      etcd_model_takes_writes (primary->etcd))
    etcd_model_publish (primary->etcd->instance, record);
}

static void
continue_alone (struct node *node)
{
  if (node->record.data != DATA_CURRENT)
    return;
  if (!node->record.both)
    node->state = read_key (node) == KEY_AHEAD ? NODE_WAITING : NODE_SOLO;
  else if (may_replace_key (node)) {
    node->record.doubt.unwritten = !node->has_met_peer;
    begin_generation (node, NULL, GEN_SOLO);
  }
}

void
node_meet_client (struct node *node)
{
  if (node->state == NODE_IN_SYNC && node->record.history_count == 1 &&
      may_replace_key (node))
    begin_generation (node, node->peer, GEN_SWITCH);
}

bool
node_promote (struct node *node)
{
  if (node->peer_host != NULL || node->record.data != DATA_CURRENT)
    return false;
  begin_generation (node, NULL, GEN_FORCE);
  return true;
}

bool
node_pause (struct node *node)
{
  struct node *peer = node->peer;

  if (node->state != NODE_IN_SYNC || !may_replace_key (node))
    return false;
  node->is_paused = true;
  disconnect (node);
  continue_alone (node_serves (node) ? node : peer);
  return true;
}

bool
node_switch_over (struct node *to)
{
  if (to == NULL || !node_use_disks (to) || to->state != NODE_IN_SYNC ||
      !may_replace_key (to))
    return false;
  if (!node_serves (to)) {
    json_decrefp (&to->peer->verify);
    begin_generation (to, to->peer, GEN_SWITCH);
  }
  return true;
}

/* ------------------------------------------------------------------- writes */

static void
store_block (struct node *node, unsigned block, uint64_t write)
{
  disk_write_block (node->data, block, write);
  node->unreadable_blocks &= ~(1u << block);
}

/* An unconfirmed node does not count, so that its peer can still recognize a
 * restored copy.
 */
void
node_write (struct node *server, unsigned block, uint64_t write)
{
  struct node *peer = server->peer;

  store_block (server, block, write);
  server->record.answered = true;
  if (server->state == NODE_IN_SYNC) {
    store_block (peer, block, write);
    server->count.peer = ++peer->count.own;
    peer->count.peer = ++server->count.own;
    save (peer);
  }
  else {
    server->dirty_blocks |= 1u << block;
    server->record.doubt.written |= !server->has_met_peer;
    server->count.own += !gen_is_unconfirmed (&server->record);
  }
  save (server);
}

/* ---------------------------------------------------------------- snapshots */

struct model_snapshot *
node_snapshot_find (struct model_snapshots *snapshots, uint64_t id)
{
  for (unsigned i = 0; i < snapshots->count; i++)
    if (snapshots->list[i].id == id)
      return &snapshots->list[i];
  return NULL;
}

bool
node_has_own_snapshot (const struct node *node)
{
  for (unsigned i = 0; i < MODEL_SNAPSHOTS && node->peer != NULL; i++) {
    uint64_t id = node->volume->snapshots[i];

    if (id != 0 && node_snapshot_find (node_snapshots (node), id) != NULL &&
        node_snapshot_find (node_snapshots (node->peer), id) == NULL)
      return true;
  }
  return false;
}

static void
add_snapshot (struct node *node, const struct model_snapshot *snapshot)
{
  struct model_snapshots *snapshots = node_snapshots (node);

  if (snapshots->count < MODEL_SNAPSHOTS &&
      !has_trouble (node->host, POOL_FULL) &&
      node_snapshot_find (snapshots, snapshot->id) == NULL) {
    snapshots->list[snapshots->count++] = *snapshot;
    node->index->changed_ms = world.now_ms;
  }
}

bool
node_snapshot_create (struct node *node, const char *name, uint64_t id)
{
  struct model_snapshot snapshot = { .id = id };

  if (!node_use_disks (node) ||
      (node->state != NODE_IN_SYNC && node->state != NODE_SOLO))
    return false;
  snprintf (snapshot.name, sizeof snapshot.name, "%s", name);
  for (unsigned block = 0; block < BLOCKS; block++)
    snapshot.writes[block] = disk_read_block (node->data, block);
  add_snapshot (node, &snapshot);
  if (node_snapshot_find (node_snapshots (node), id) == NULL)
    return false;
  if (node->state == NODE_IN_SYNC)
    add_snapshot (node->peer, &snapshot);
  return true;
}

static void
end_snapshot (struct node *node, uint64_t id)
{
  struct model_snapshots *snapshots = node_snapshots (node);
  struct model_snapshot *found = node_snapshot_find (snapshots, id);
  const unsigned most = sizeof snapshots->ended / sizeof snapshots->ended[0];

  if (found != NULL)
    *found = snapshots->list[--snapshots->count];
  for (unsigned i = 0; i < snapshots->ended_count; i++)
    if (snapshots->ended[i] == id)
      return;
  require (snapshots->ended_count < most, "too many snapshots have ended");
  snapshots->ended[snapshots->ended_count++] = id;
  node->index->changed_ms = world.now_ms;
}

void
node_snapshot_delete (struct node *node, uint64_t id)
{
  end_snapshot (node, id);
  if (node->state == NODE_IN_SYNC)
    end_snapshot (node->peer, id);
}

static void
fetch_snapshots (struct node *node)
{
  const struct model_snapshots *own = node_snapshots (node);
  const struct model_snapshots *other = node_snapshots (node->peer);

  for (unsigned i = 0; i < other->ended_count; i++)
    end_snapshot (node, other->ended[i]);
  for (unsigned i = 0; i < own->ended_count; i++)
    end_snapshot (node->peer, own->ended[i]);
  for (unsigned i = 0; i < other->count; i++)
    add_snapshot (node, &other->list[i]);
  node->fetches_ms = world.now_ms + pick (15 * SECOND);
}

/* -------------------------------------------------------- resync and verify */

static void
copy_block (struct node *source, struct node *target, unsigned block)
{
  uint64_t write = disk_read_block (source->data, block);
  unsigned bit = 1u << block;

  if ((source->data->bad_blocks & bit) == 0)
    store_block (target, block, write);
  else if (disk_read_block (target->data, block) != write ||
           (target->data->bad_blocks & bit) != 0) {
    disk_write_block (target->data, block, write);
    target->data->bad_blocks |= bit;
    source->unreadable_blocks |= bit;
    target->unreadable_blocks |= bit;
  }
  else
    store_block (source, block, write);
}

static struct gen_id
last_shared (const struct gen_record *record)
{
  for (uint32_t i = 0; i < record->history_count; i++)
    if (gen_keeps_both (record->history[i].kind))
      return record->history[i].gen;
  return record->history[record->history_count - 1].gen;
}

static void
begin_resync (struct node *source, struct node *target)
{
  target->needs_full_resync = target->record.data != DATA_CURRENT ||
    source->record.peer != target->record.node ||
    source->count.peer != target->count.own ||
    !gen_id_equal (last_shared (&source->record),
                   gen_current (&target->record));
  target->was_incomplete = target->record.data == DATA_SYNCING;
  target->state = NODE_TARGET;
  target->acts_ms = world.now_ms + pick (pick (4) == 0 ? 30 * SECOND : SECOND);
  target->record.data = DATA_SYNCING;
  target->record.volume = source->record.volume;
  identify (target);
  target->record.has_data = false;
  target->record.doubt = (struct gen_doubt){ .unwritten = 0 };
  save (target);
}

static void
finish_resync (struct node *source, struct node *target)
{
  unsigned blocks = target->needs_full_resync ? ALL_BLOCKS
                                              : source->dirty_blocks;

  for (unsigned block = 0; block < BLOCKS; block++) {
    if ((blocks >> block & 1) != 0)
      copy_block (source, target, block);
    require (disk_read_block (source->data, block) ==
               disk_read_block (target->data, block),
             "%s: the copies differ after a resync", source->name);
  }
  /* A restored source may lack writes that the incomplete copy has had. */
  if (target->was_incomplete && source->host->is_restored &&
      source->volume->is_restored)
    rules_note_damage ();
  begin_generation (source, target, GEN_JOIN);
}

static void
finish_verify (struct node *node)
{
  for (unsigned block = 0; block < BLOCKS; block++)
    copy_block (node, node->peer, block);
  save (node);
  save (node->peer);
  node->verify = json_pack ("{s:i}", "different_blocks",
                            node->volume->copies_differ);
}

/* ----------------------------------------------------------------- the link */

/* Does PEER know a later state of NODE than NODE has? */
static bool
is_restored (const struct node *node, const struct node *peer)
{
  return peer->record.data == DATA_CURRENT &&
    peer->record.peer == node->record.node &&
    peer->count.peer > node->count.own;
}

/* A node sends the first key of its file, and accepts all of them. */
static bool
accepts (const struct node *node, const struct node *peer)
{
  return is_word (node->peer_address, peer->host->address) &&
    memmem (node->link_keys, strlen (node->link_keys), peer->link_keys,
            strcspn (peer->link_keys, "\n")) != NULL;
}

static struct node *
find_peer (const struct node *node)
{
  if (node->peer_host == NULL || !world_connects (node->host, node->peer_host))
    return NULL;
  nodes_foreach (peer, node->peer_host)
    if (peer->key == node->key && peer->serial == node->serial &&
        accepts (node, peer) && accepts (peer, node) && !peer->is_paused &&
        !node->is_paused && !is_failed (peer) && !has_broken_disk (peer))
      return peer;
  return NULL;
}

bool
node_needs_recovery (struct node *node)
{
  const struct node *peer = find_peer (node);

  return node->state == NODE_WAITING && node->record.data == DATA_CURRENT &&
    node->record.both && peer != NULL && peer->record.data == DATA_BLANK &&
    read_key (node) == KEY_ABSENT;
}

bool
node_has_diverged (const struct node *node)
{
  const struct node *peer = find_peer (node);

  /* A restore has brought back an imported image without its metadata. */
  if (peer != NULL && node->host->is_restored &&
      node->record.data == DATA_BLANK && node->record.has_data &&
      peer->record.data == DATA_CURRENT)
    return true;
  return peer != NULL && node->record.doubt.written && is_restored (node, peer);
}

static void
begin_volume (struct node *node, struct node *peer)
{
  if (!node->record.has_data &&
      (node->has_existed || (peer != NULL && peer->has_existed)))
    return;
  require (node->volume->gen.epoch == 0 || node->volume->is_restored,
           "data: %s begins again as an empty volume", node->name);
  require (node->volume->creator == NULL ||
             !is_word (node->volume->creator->verb, "undelete"),
           "data: %s is undeleted as an empty volume", node->name);
  node->record.volume = new_id ();
  identify (node);
  begin_generation (node, node->record.has_data ? NULL : peer, GEN_CREATE);
}

/* NODE leads the handshake.  Returns false if the nodes do not connect. */
static bool
shake_hands (struct node *node, struct node *peer)
{
  if (node->record.data == DATA_BLANK && peer->record.data == DATA_BLANK &&
      !peer->record.has_data)
    begin_volume (node, peer);
  if (node->record.data != DATA_CURRENT || peer->record.has_data ||
      node_has_diverged (node) ||
      (peer->record.volume != 0 && peer->record.volume != node->record.volume))
    return false;
  bool is_current = peer->record.data == DATA_CURRENT;
  bool is_equal = is_current &&
    gen_id_equal (gen_current (&node->record), gen_current (&peer->record));
  enum key_state state = read_key (node);

  if (state == KEY_AHEAD ||
      (state != KEY_MINE && is_current &&
       !gen_holds (&node->record, gen_current (&peer->record))))
    return false;
  /* A blank node cannot confirm that this copy is still a member.  After a
   * restore, the model skips the "witness recover" that real nodes then need.
   */
  if (state != KEY_MINE && node->record.both &&
      peer->record.data == DATA_BLANK && !node->volume->is_restored)
    return false;
  if (is_restored (node, peer)) {
    /* This handshake is a link, so a missing key may be replaced. */
    if ((state != KEY_ABSENT && !may_replace_key (node)) ||
        !etcd_model_takes_writes (peer->etcd))
      return false;
    begin_generation (peer, NULL, GEN_FORCE);
    begin_resync (peer, node);
  }
  else if (is_equal && !is_restored (peer, node))
    node->state = peer->state = NODE_IN_SYNC;
  else {
    continue_alone (node);
    begin_resync (node, peer);
  }
  return true;
}

static void
act_without_link (struct node *node)
{
  struct node *peer = find_peer (node);

  if (node->peer_host == NULL) {
    if (node->record.data == DATA_BLANK)
      begin_volume (node, NULL);
    if (node->record.data == DATA_CURRENT && !node->record.both)
      node->state = NODE_SOLO;
  }
  else if (peer != NULL && shake_hands (node, peer)) {
    node->peer = peer;
    peer->peer = node;
    node->has_met_peer = peer->has_met_peer = true;
  }
  else if (world.now_ms >= node->acts_ms &&
           (node->state != NODE_SOLO || classify_key (node) == KEY_AHEAD))
    continue_alone (node);
}

/* NODE is in sync with its peer. */
static void
note_copies (struct node *node)
{
  rules_note_in_sync (node);
  if (!node_has_own_snapshot (node) && !node_has_own_snapshot (node->peer))
    node->volume->complete_ms = world.now_ms;
}

static void
act (struct node *node)
{
  if (node->state == NODE_HUNG && !has_broken_disk (node))
    node->state = NODE_WAITING;
  /* Only idle nodes in sync leave their disks alone. */
  if ((node->state != NODE_IN_SYNC || is_true (node->verify, "active")) &&
      !node_use_disks (node))
    return;
  if (node->peer != NULL &&
      (!world_connects (node->host, node->peer->host) ||
       !is_word (node->peer_address, node->peer->host->address)))
    disconnect (node);
  /* An outdated copy is no source. */
  if (node->state == NODE_TARGET && read_key (node->peer) == KEY_AHEAD)
    disconnect (node);
  if (node->peer_host != NULL && node_serves (node))
    publish_generation (node);
  if (node->peer == NULL)
    act_without_link (node);
  else if (node->state == NODE_WAITING)
    continue_alone (node);
  else if (node->state == NODE_TARGET && world.now_ms >= node->acts_ms &&
           !has_trouble (node->host, POOL_FULL) &&
           may_replace_key (node->peer)) {
    finish_resync (node->peer, node);
    note_copies (node);
  }
  else if (node->state == NODE_IN_SYNC) {
    if (has_broken_disk (node) || has_broken_disk (node->peer))
      return;
    note_copies (node);
    if (world.now_ms >= node->fetches_ms)
      fetch_snapshots (node);
    if (is_true (node->verify, "active") &&
        world.now_ms >= node->verify_ends_ms)
      finish_verify (node);
  }
}

void
nodes_tick (void)
{
  host_foreach (host)
    nodes_foreach (node, host)
      act (node);
}
