/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.c: the persistent record.  Only this file changes core->record.
 *
 * Each function is one transition: it asserts what must hold before, changes
 * the fields that belong together, and has the superblock written.  The states
 * of this copy are:
 *
 *   blank ---create---> current ---fail---> failed
 *     |                  ^   |               |  ^
 *     |              adopt   overwrite       |  |
 *     |                  |   v               |  |
 *     +--overwrite---> syncing <--overwrite--+  |
 *                         |                     |
 *                         +--------fail---------+
 *
 * If no resync is possible, a failed copy becomes current again by "recover".
 * The operator can also choose a syncing copy for that.
 *
 * A current copy serves no client while it is outdated (the peer's copy
 * replaces it).  If it is possibly outdated (the peer's copy may hold more), it
 * serves only after a handshake, or in a new generation (record_needs_peer).
 */
#include <string.h>

#include "core/internal.h"
#include "action.h"
#include "etcd-key.h"
#include "record.h"

/* core->record is const so that other source files cannot change it (see OWNED
 * in internal.h).  Casting const away is legal, because struct core is
 * allocated on the heap.
 */
static struct gen_record *
writable (const struct gen_record *record)
{
  return (struct gen_record *) record;
}

static struct saving *
saving_of (struct core *core)
{
  return (struct saving *) &core->saving;
}

/* Returns a nonzero random number.  Each event supplies only 64 random bits,
 * which splitmix64 (Steele, Lea, Flood 2014) expands into as many numbers as
 * the step needs.
 */
static uint64_t
random_id (struct core *core)
{
  uint64_t z = core->random += UINT64_C (0x9e3779b97f4a7c15);

  z = (z ^ (z >> 30)) * UINT64_C (0xbf58476d1ce4e5b9);
  z = (z ^ (z >> 27)) * UINT64_C (0x94d049bb133111eb);
  z ^= z >> 31;
  return z != 0 ? z : 1;
}

/* Schedules a write of the superblock.  If BINDING is true, the node waits
 * until the write is durable (record_is_saved).
 */
static void
save (struct core *core, bool binding)
{
  struct saving *saving = saving_of (core);

  record_check (&core->record);
  saving->version++;
  if (binding)
    saving->binding = saving->version;
}

/* An idle node finds out that its disk has failed or hangs only by a write. */
void
record_save_again (struct core *core)
{
  if (!core->disk.failed)
    save (core, false);
}

void
record_write (struct core *core)
{
  struct saving *saving = saving_of (core);

  if (saving->writing != 0 || saving->durable == saving->version)
    return;
  saving->writing = saving->version;
  saving->began_ms = core->now_ms;
  action_emit (core, ACT_PERSIST_SB)->version = saving->version;
}

void
record_written (struct core *core, uint64_t version)
{
  saving_of (core)->writing = 0;
  saving_of (core)->durable = version;
}

/* Is the record durable, apart from changes that nothing waits for? */
bool
record_is_saved (const struct core *core)
{
  return core->saving.durable >= core->saving.binding;
}

void
record_check (const struct gen_record *record)
{
  assert (record->node != 0);
  if (record->data == DATA_BLANK)
    assert (record->history_count == 0);
  if (record->data == DATA_CURRENT)
    assert (record->history_count > 0);
  assert (record->idle <= record->history_count);
  assert (record->doubt.unwritten <= record->history_count);
  assert (record->outdated || !record->doubt.given_up);
  if (record->possibly_outdated)
    assert (record->both && record->cached);
}

void
record_load (struct core *core, const struct gen_record *stored)
{
  /* If a crash interrupted a resize, the store undid that resize and reset
   * grow_to when it opened the files.
   */
  assert (stored->grow_to == 0);
  *writable (&core->record) = *stored;
}

/* Called when the node starts.  If the node last ran with durability=flush and
 * was in sync with its peer, it may have lost unflushed writes that the peer
 * has, so its copy is possibly outdated.
 */
void
record_start (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  record->possibly_outdated = record->cached && record->both &&
    record->data == DATA_CURRENT;
  if (record->cached && record->attempt.kind == GEN_JOIN)
    saving_of (core)->old_join = record->attempt.gen.id;
  if (core_uses_flush (core) && !record->cached) {
    record->cached = true;
    record->cache_id = core->config.cache_id;
    save (core, true);
  }
}

/* Must this node wait for its peer, whose copy may have writes that clients
 * rely on?  A copy that has only lost unflushed writes is like a disk after a
 * power failure.  That is enough for the one client of clients=one: its proxy
 * sends these writes again, or has died with them.  Without a reboot, the page
 * cache still has them.
 */
bool
record_needs_peer (const struct core *core)
{
  const struct gen_record *record = &core->record;

  return record->possibly_outdated &&
    (record->cache_id == 0 ||
     (core->config.clients != CLIENTS_ONE &&
      record->cache_id != core->config.cache_id));
}

/* ---------------------------------------------------- state of the copy */

/* Creates the volume.  Normally, both copies start as up to date.  But this
 * copy is the only up-to-date one if no peer is configured, or if this node's
 * file already contains data.  In the second case, the peer gets the data by a
 * resync.
 */
void
record_create (struct core *core)
{
  struct gen_record *record = writable (&core->record);
  bool alone = core->config.alone || record->has_data;

  assert (record->data == DATA_BLANK);
  record->volume = random_id (core);
  gen_advance (record, GEN_CREATE, random_id (core), 0, 0);
  record->data = DATA_CURRENT;
  record->both = !alone;
  record->primary = alone ? record->node : 0;
  record->answered = alone;
  record->has_data = false;
  save (core, true);
}

/* Marks this copy as outdated, so that the peer's copy will replace it. */
void
record_outdate (struct core *core)
{
  assert (core->record.data == DATA_CURRENT ||
          core->record.data == DATA_FAILED);
  writable (&core->record)->outdated = true;
  writable (&core->record)->overrules = false;
  save (core, true);
}

/* Records which generations this copy has given up. */
void
record_discard (struct core *core, const struct gen_discarded *discarded)
{
  writable (&core->record)->discarded = *discarded;
  save (core, true);
}

/* Like record_outdate, but the peer's copy may be the older one. */
void
record_give_up (struct core *core)
{
  record_outdate (core);
  writable (&core->record)->doubt.given_up = true;
}

/* Called when the peer has durably become the target of a resync.  If it was
 * given up, this node records the generations that only the peer had.  They
 * then count neither in etcd's key nor for a proxy that was served in them.
 */
void
record_peer_gave_up (struct core *core)
{
  struct gen_record peer = core->peer.hello.record;

  if (!peer.doubt.given_up || gen_fork (&peer, &core->record) == 0)
    return;
  peer.discarded = core->record.discarded;
  writable (&core->record)->discarded = gen_discard (&peer, &core->record);
  save (core, true);
}

/* Called when the nodes have checked each other's write counter, and have
 * agreed on the copy that counts.
 */
void
record_checked (struct core *core)
{
  struct gen_doubt *doubt = &writable (&core->record)->doubt;

  saving_of (core)->checked = true;
  if (!gen_is_unconfirmed (&core->record) && !doubt->changed)
    return;
  *doubt = (struct gen_doubt){ .given_up = doubt->given_up };
  save (core, false);
}

/* Is GENERATION one of those that this copy has given up? */
bool
record_has_discarded (const struct gen_record *record, struct gen_id generation)
{
  return gen_discarded_fate (&record->discarded, generation.id) != GEN_VALID;
}

/* Records that take --fence has chosen this copy.  From then on, the copy is
 * not discarded automatically, even if no client writes to it.
 */
void
record_overrule (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  assert (!record->both);
  record->overrules = true;
  record->idle = 0;
  record->doubt.written |= record->doubt.unwritten > 0;
  record->doubt.unwritten = 0;
  save (core, true);
}

/* Clears the "outdated" flag, which this node set so that the peer could serve
 * alone.  Called if the peer never answered a client as a solo node, and the
 * peer's copy is now failed or possibly outdated.  In that case, the local copy
 * still has all acknowledged writes.  Also called if the peer's copy is given
 * up, or if giving up this copy is cancelled.
 */
void
record_reinstate (struct core *core)
{
  if (!core->record.outdated)
    return;
  writable (&core->record)->outdated = false;
  writable (&core->record)->doubt.given_up = false;
  save (core, true);
}

/* Marks a copy that counts as in sync as possibly outdated.  Called if the peer
 * may have newer writes: it is linked to a third node, such as a clone of this
 * one, or it remembers a higher write counter of this copy.
 */
void
record_suspect (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  if (record->data != DATA_CURRENT || !record->both || record->outdated ||
      record_is_suspect (core))
    return;
  record->cached = record->possibly_outdated = true;
  record->cache_id = 0;
  save (core, true);
}

/* May this copy have missed flushed writes, as after record_suspect? */
bool
record_is_suspect (const struct core *core)
{
  return core->record.possibly_outdated && core->record.cache_id == 0;
}

/* Records that a resync is overwriting this copy. */
void
record_overwrite (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  assert (record->data != DATA_SYNCING);
  record->volume = core->peer.hello.record.volume;
  record->data = DATA_SYNCING;
  record->has_data = false;
  saving_of (core)->overwrites++;
  save (core, true);
}

/* The source of a resync may have lost its page cache.  Then the resync removes
 * unflushed writes from this copy, although this process has kept running.
 */
uint64_t
core_write_verifier (const struct core *core)
{
  return core->config.boot + core->saving.overwrites;
}

/* Reverts a new generation that is not known outside this node yet, so that the
 * generation does not keep the peer from serving.  With arbiter=etcd nothing is
 * reverted, because etcd already knows the generation.  The size and
 * record.holder are kept.
 */
static void
revert_generation (struct core *core)
{
  struct gen_record *record = writable (&core->record), now = *record;

  if (core->change.kind == GEN_NONE || core->change.kind == GEN_CREATE ||
      core->change.adopts || core_uses_etcd (core))
    return;
  *record = core->previous;
  record->size = now.size;
  record->grow_to = now.grow_to;
  record->made_size = now.made_size;
  record->holder = now.holder;
  record->holder_pending = now.holder_pending;
}

/* Marks this copy as failed.  It stays intact (gen_is_intact) if it was
 * current, unless it may have missed flushed writes already.
 */
void
record_fail (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  revert_generation (core);
  if (record->data != DATA_CURRENT && record->data != DATA_SYNCING)
    return;
  record->has_data = record->data == DATA_CURRENT && !record_is_suspect (core);
  record->data = DATA_FAILED;
  save (core, true);
}

/* Records that this failed copy has lost data that was durable. */
void
record_damage (struct core *core)
{
  if (!gen_is_intact (&core->record))
    return;
  writable (&core->record)->has_data = false;
  save (core, true);
}

/* Makes a copy that failed in its first resync a target again. */
void
record_continue_first_resync (struct core *core)
{
  assert (core->record.data == DATA_FAILED && core->record.history_count == 0);
  writable (&core->record)->data = DATA_SYNCING;
  save (core, true);
}

/* Makes a failed or syncing copy current in its present generation.  The copy
 * has lost its unflushed writes, as in a power cut, so proxies send them again.
 * CHOSEN is true if the operator has chosen this copy, whatever the peer has.
 */
void
record_recover (struct core *core, bool chosen)
{
  /* No boot has this id, and 0 would mean that flushed writes may be missing.
   */
  const uint64_t lost_cache_id = UINT64_MAX;
  struct gen_record *record = writable (&core->record);

  assert (chosen || gen_is_intact (record));
  assert (record->data == DATA_FAILED || record->data == DATA_SYNCING);
  record->data = DATA_CURRENT;
  record->has_data = false;
  record->outdated = record->outdated && !chosen;
  if (chosen)
    record->doubt = (struct gen_doubt){ 0 };
  record->possibly_outdated = record->cached && record->both && !chosen;
  if (record->cached)
    record->cache_id = lost_cache_id;
  saving_of (core)->overwrites++;
  save (core, true);
}

/* ---------------------------------------------------------- generations */

/* Is a request in progress after which a generation is not idle?  A flush may
 * cover earlier writes of the holder, which the peer has lost with its cache.
 */
static bool
ends_idle (const struct core *core)
{
  if (core->config.clients != CLIENTS_ONE)
    return core->requests.used > 0;
  return core->requests.writes > 0 ||
    (core->requests.flushes > 0 &&
     core->config.durability == DURABILITY_FLUSH &&
     core->record.holder.host[0] != '\0');
}

/* Counts the new generation in record->idle, the number of recent generations
 * in which no client was answered.  This count allows the copy to be discarded
 * automatically after a split brain (gen_can_discard).
 *
 * Resetting the count costs a write of the superblock before the first answer.
 * So the generation is not counted if a request is already waiting.
 *
 * A generation that only one proxy may use increases a nonzero count, but
 * leaves a count of 0 unchanged.  In that case, another rule applies: the copy
 * can be discarded if the proxy moved to the peer without getting an answer
 * from this node.  The session numbers reveal such a move (is_abandoned in
 * generation.c).
 *
 * With clients=one, reads leave a generation idle.  Proxies on both hosts may
 * read while the volume has no holder, so every generation is counted.
 */
static void
note_idle (struct core *core, enum gen_kind kind)
{
  struct gen_record *record = writable (&core->record);
  uint32_t idle = core->previous.idle;
  bool alone = kind == GEN_SOLO || kind == GEN_TAKEOVER;
  bool begins = alone && core->previous.both &&
    (record->history[0].client == 0 || core->config.clients == CLIENTS_ONE);

  if (ends_idle (core) || (!alone && kind != GEN_JOIN))
    return;
  if (idle > 0 || begins)
    record->idle = idle < record->history_count ? idle + 1 : idle;
}

/* Counts the new generation in doubt.unwritten.  An ordinary failover is not
 * counted, so it needs no further write of the superblock.
 */
static void
note_unwritten (struct core *core, enum gen_kind kind)
{
  struct gen_record *record = writable (&core->record);

  if (kind != GEN_SOLO && kind != GEN_TAKEOVER)
    record->doubt.unwritten = 0;
  else if (!core->saving.checked && record->peer != 0 &&
           record->doubt.unwritten < record->history_count)
    record->doubt.unwritten++;
}

static void
advance (struct core *core, enum gen_kind kind, uint64_t id, uint64_t client,
         uint64_t session)
{
  struct gen_record *record = writable (&core->record);

  gen_advance (record, kind, id, client, session);
  record->history[0].made_s = (uint32_t) core->wall_s;
  note_unwritten (core, kind);
}

/* Makes this node the primary of the new generation. */
static void
become_primary (struct core *core, enum gen_kind kind)
{
  struct gen_record *record = writable (&core->record);

  saving_of (core)->made = true;
  record->primary = record->node;
  record->both = gen_keeps_both (kind);
  record->outdated = record->possibly_outdated = false;
  record->doubt.given_up = false;
  if (record->current_boot != 0 &&
      (record->both || record->current_boot != GEN_ANY_BOOT))
    record->current_boot = core->config.cache_id;
  if (kind == GEN_FORCE)
    record->doubt.changed = record->doubt.proven = false;
  if (record->both)
    record->overrules = false;
  else
    record->holder_pending = false;
  save (core, true);
}

/* Creates a generation for CLIENT's SESSION, or for all clients if CLIENT is 0.
 */
void
record_make (struct core *core, enum gen_kind kind, uint64_t client,
             uint64_t session)
{
  struct gen_record *record = writable (&core->record);
  bool replaces = kind == GEN_SOLO && !record->both && client != 0 &&
    record->history[0].client == client;

  assert (core->change.kind == GEN_NONE);
  assert (record->data == DATA_CURRENT);
  if (kind == GEN_FORCE)
    record->outdated = record->doubt.given_up = false;
  else
    assert (!record->outdated && !record_needs_peer (core));
  if (kind == GEN_TAKEOVER || kind == GEN_SWITCH)
    assert (!core_is_primary (core));
  if (kind == GEN_JOIN || kind == GEN_SWITCH)
    assert (record->both == (kind == GEN_SWITCH));

  *writable (&core->previous) = *record;
  if (replaces)
    gen_replace (record, random_id (core), session);
  else {
    advance (core, kind, random_id (core), client, session);
    note_idle (core, kind);
  }
  become_primary (core, kind);
}

/* Sets "answered" without waiting for the first reply to a client, so that this
 * node accepts any client.  Call this only if the peer cannot have taken over,
 * or if the operator chose this node to serve.
 */
void
record_confirm (struct core *core)
{
  assert (core->record.answered || core->change.kind != GEN_NONE);
  writable (&core->record)->answered = true;
}

/* Adopts a generation that the peer has created. */
void
record_adopt (struct core *core, const struct gen_record *peer)
{
  gen_adopt (writable (&core->record), peer);
  save (core, true);
}

/* Called when the key in etcd shows that the peer completed a switchover.  The
 * argument MADE is the generation that the peer created.  Adopts that
 * generation, and records the peer as the primary.
 */
void
record_adopt_switch (struct core *core, struct gen_id made)
{
  struct gen_record *record = writable (&core->record);

  assert (record->both && record->primary != record->peer);
  advance (core, GEN_SWITCH, made.id, 0, 0);
  record->primary = record->peer;
  save (core, true);
}

/* Records a generation to request from etcd.  Each retry uses the same id. */
void
record_attempt (struct core *core, enum gen_kind kind)
{
  struct gen_record *record = writable (&core->record);

  assert (record->data == DATA_CURRENT);
  assert (record->attempt.kind == GEN_NONE);
  record->attempt = (struct generation){
    .gen = { gen_current (record).epoch + 1, random_id (core) },
    .kind = kind,
  };
  record->attempt_revision = core->etcd_key.revision;
  save (core, false);
}

/* Called when etcd has accepted the requested generation. Adds it to the
 * history, with this node as the primary.
 */
void
record_attempt_done (struct core *core)
{
  struct gen_record *record = writable (&core->record);
  struct generation made = record->attempt;

  assert (made.kind != GEN_NONE);
  record->attempt = (struct generation){ .kind = GEN_NONE };
  record->attempt_revision = 0;
  advance (core, (enum gen_kind) made.kind, made.gen.id, 0, 0);
  become_primary (core, (enum gen_kind) made.kind);
  /* As in record_start, the peer may have writes that this copy has lost. */
  if (made.gen.id == core->saving.old_join && record->data == DATA_CURRENT)
    record->cached = record->possibly_outdated = true;
}

/* Forgets the requested generation, once it is certain that etcd will never
 * accept it.
 */
void
record_attempt_failed (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  assert (record->attempt.kind != GEN_NONE);
  record->attempt = (struct generation){ .kind = GEN_NONE };
  record->attempt_revision = 0;
  save (core, false);
}

/* --------------------------------------------- holder, clients and peer */

/* Records HOLDER.  If BINDING is true, clients wait until it is durable. */
void
record_hold (struct core *core, const struct gen_holder *holder, bool binding)
{
  assert (holder->turn <= holder->turns);
  writable (&core->record)->holder = *holder;
  save (core, binding);
}

/* PENDING is true if the backup may not know yet which client may write. */
void
record_hold_pending (struct core *core, bool pending)
{
  if (core->record.holder_pending == pending)
    return;
  writable (&core->record)->holder_pending = pending;
  save (core, false);
}

/* Is a write in progress that must be recorded in doubt.written?  If etcd has
 * the generation in which this node was solo at its start, the peer has not
 * been resynced since.
 */
static bool
is_first_unchecked_write (const struct core *core)
{
  const struct gen_record *record = &core->record;

  if (core->requests.writes == 0 || record->both)
    return false;
  return record->doubt.unwritten > 0 ||
    (!core->saving.checked && !core->saving.wrote && record->peer != 0 &&
     !core->config.alone && !etcd_key_confirms (core));
}

/* A backup may contain doubt.written.  So a write in the generation of an
 * earlier process also changes that generation's session, at random.  The peer
 * gets the number at the end of its resync, and can then tell whether a
 * restored copy was written again.  A client that uses such a generation has
 * recorded it, so the session no longer decides a fork.
 */
static void
note_written (struct core *core)
{
  struct gen_record *record = writable (&core->record);

  record->doubt.unwritten = 0;
  record->doubt.written = true;
  saving_of (core)->wrote = true;
  if (!core->saving.made)
    record->history[0].session += 1 + (uint32_t) random_id (core);
}

/* Called before requests are started.  Records if one of them ends the idle or
 * unwritten generations, so that this copy can no longer be discarded
 * automatically.  Requests wait until the updated superblock is durable.
 */
void
record_serve (struct core *core)
{
  struct gen_record *record = writable (&core->record);
  bool is_first_write = is_first_unchecked_write (core);

  if (!is_first_write && (record->idle == 0 || !ends_idle (core)))
    return;
  record->idle = 0;
  if (is_first_write)
    note_written (core);
  save (core, false);
  saving_of (core)->serving = core->saving.version;
}

void
record_answer (struct core *core)
{
  assert (core->record.idle == 0 || !ends_idle (core));
  if (core->record.answered)
    return;
  writable (&core->record)->answered = true;
  save (core, false);
}

/* Records the peer's node id.  IS_NEWEST is true if this copy has all writes
 * that the peer's copy has.
 */
void
record_set_peer (struct core *core, bool is_newest)
{
  struct gen_record *record = writable (&core->record);
  uint64_t peer = core->peer.hello.record.node;

  if (is_newest)
    record->possibly_outdated = false;
  if (record->peer == peer)
    return;
  record->peer = peer;
  save (core, true);
}

/* --------------------------------------------------------- other fields */

/* Records that all writes of an earlier run with durability=flush are durable.
 */
void
record_flushed (struct core *core)
{
  assert (!core->record.possibly_outdated);
  writable (&core->record)->cached = false;
  writable (&core->record)->cache_id = 0;
  save (core, false);
}

/* Records that the present page cache has all unflushed writes. */
void
record_cache_is_whole (struct core *core)
{
  assert (core->record.cached && !core->record.possibly_outdated);
  if (core->record.cache_id == core->config.cache_id)
    return;
  writable (&core->record)->cache_id = core->config.cache_id;
  save (core, false);
}

/* Records the boot in which this copy counts as current (reboot.c).  The next
 * boot must not rely on an older GEN_ANY_BOOT, so the node waits for its end.
 */
void
record_current_boot (struct core *core, uint64_t boot)
{
  bool was_any = core->record.current_boot == GEN_ANY_BOOT;

  if (core->record.current_boot == boot || core->disk.failed)
    return;
  writable (&core->record)->current_boot = boot;
  save (core, was_any);
}

/* Records that a resize may extend the data file to TO bytes. */
void
record_grow (struct core *core, uint64_t to)
{
  struct gen_record *record = writable (&core->record);

  assert (to > record->size);
  if (record->grow_to < to)
    record->grow_to = to;
  save (core, false);
}

/* Records the new SIZE, after the data file and the metadata have grown. */
void
record_grown (struct core *core, uint64_t size)
{
  struct gen_record *record = writable (&core->record);

  assert (size > record->size && size <= record->grow_to);
  if (record->made_size == 0)
    record->made_size = record->size;
  record->size = size;
  record->grow_to = 0;
  save (core, false);
}

/* Removes an aborted resize from the record, after the data file has been
 * restored to its old length.
 */
void
record_grow_undone (struct core *core)
{
  if (core->record.grow_to == 0)
    return;
  writable (&core->record)->grow_to = 0;
  save (core, false);
}

void
record_compared (struct core *core, struct gen_compared compared)
{
  if (memcmp (&core->record.compared, &compared, sizeof compared) == 0)
    return;
  writable (&core->record)->compared = compared;
  save (core, false);
}
