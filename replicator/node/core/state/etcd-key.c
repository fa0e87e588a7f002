/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-key.c: with arbiter=etcd, owns what this node knows of the volume's key
 * (core->etcd_key).  etcd.c reads and writes the key.
 */
#include "core/internal.h"
#include "etcd-key.h"

static struct etcd_key *
own (struct core *core)
{
  return (struct etcd_key *) &core->etcd_key;
}

/* Remembers that this process granted a switchover in the current generation.
 */
void
etcd_key_switch_granted (struct core *core)
{
  own (core)->granted = gen_current (&core->record);
}

/* Invalidates the cached state of the key after a change of the generation. */
void
etcd_key_forget (struct core *core)
{
  own (core)->state = KEY_UNREAD;
}

/* The peer has created GEN for a switchover.  Is it certain that this node has
 * never entered GEN, so that no write was acknowledged in it?  It is if this
 * process has granted the switchover.  It is also if the peer's copy failed in
 * GEN, and the handshake has made this copy the source.
 */
static bool
is_unused_switch (const struct core *core, struct gen_id gen)
{
  return gen_id_equal (core->etcd_key.granted, gen_current (&core->record)) ||
    (core->peering.relation == REL_SOURCE &&
     gen_id_equal (gen, gen_current (&core->peer.hello.record)));
}

/* Classifies the generation in the etcd key relative to this node's own. */
static enum key_state
classify_key (const struct core *core, const struct arbiter_answer *answer)
{
  const struct gen_record *record = &core->record;
  const struct arbiter_value *value = &answer->value;
  bool child;

  if (answer->revision == 0)
    return KEY_ABSENT;
  if (!answer->understood || value->volume != record->volume ||
      value->gen.epoch == 0)
    return KEY_FOREIGN;
  if (gen_id_equal (value->gen, gen_current (record)))
    return KEY_MINE;
  if (gen_holds (record, value->gen) ||
      gen_discarded_fate (&record->discarded, value->gen.id) != GEN_VALID)
    return KEY_OLDER;
  child = gen_id_equal (value->parent, gen_current (record)) &&
    value->gen.epoch == gen_current (record).epoch + 1;
  if (child && value->maker == record->node && value->kind >= GEN_SOLO &&
      value->kind <= GEN_SWITCH)
    return KEY_OWN_CHILD;
  if (child && value->maker == record->peer && value->kind == GEN_SWITCH &&
      is_unused_switch (core, value->gen))
    return KEY_PEER_SWITCH;
  return KEY_AHEAD;
}

/* Records etcd's ANSWER to a read, or to a compare-and-swap if SWAPPED is true.
 */
void
etcd_key_note_answer (struct core *core, const struct arbiter_answer *answer,
                      bool swapped)
{
  struct etcd_key *key = own (core);

  key->reached = answer->result == ARBITER_DONE ||
    answer->result == ARBITER_CONFLICT;
  if (!key->reached)
    return;
  key->revision = answer->revision;
  key->state = swapped && answer->result == ARBITER_DONE
    ? KEY_MINE
    : classify_key (core, answer);
}

/* Called when the generation in the key has become this node's. */
void
etcd_key_set_mine (struct core *core)
{
  own (core)->state = KEY_MINE;
}

/* Does the key hold a generation that this node does not know? */
bool
etcd_key_is_later (const struct core *core)
{
  return core->etcd_key.state == KEY_AHEAD ||
    core->etcd_key.state == KEY_OWN_CHILD;
}

/* Is there an attempt to create a generation in etcd whose outcome is still
 * unknown?
 */
bool
etcd_key_is_undecided (const struct core *core)
{
  return core->record.attempt.kind != GEN_NONE;
}

/* Would etcd allow a switchover, as far as is known? */
bool
etcd_key_allows_switch (const struct core *core)
{
  if (!core_uses_etcd (core))
    return true;
  return core->etcd_key.reached &&
    (core->etcd_key.state == KEY_MINE || core->etcd_key.state == KEY_ABSENT ||
     core->etcd_key.state == KEY_OLDER);
}

/* Does the key hold this node's present generation? */
bool
etcd_key_confirms (const struct core *core)
{
  return core_uses_etcd (core) && core->etcd_key.reached &&
    core->etcd_key.state == KEY_MINE;
}

/* Does etcd hold a newer generation although this node is solo?  That means
 * that this node was restored to an earlier state.
 */
bool
etcd_key_is_ahead (const struct core *core)
{
  return core_uses_etcd (core) && !core->record.both &&
    !etcd_key_is_undecided (core) && etcd_key_is_later (core);
}
