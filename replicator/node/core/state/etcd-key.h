/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-key.h: what this node knows of the volume's key in etcd.
 */
#ifndef DUET_CORE_ETCD_KEY_H
#define DUET_CORE_ETCD_KEY_H

#include "core.h"

/* The generation in the volume's key, compared with this node's generation. */
enum key_state {
  KEY_UNREAD,
  KEY_MINE,
  KEY_ABSENT,
  /* An earlier generation of this node, because etcd was restored.  Or a
   * generation that was given up (record_peer_gave_up).
   */
  KEY_OLDER,
  /* The key names this node as the creator of a generation that this node does
   * not know.  A node records each generation before it asks etcd, so this node
   * was restored or cloned.
   */
  KEY_OWN_CHILD,
  /* This node agreed to a switchover, and the peer created the new generation
   * in etcd.  This node has not recorded that generation yet.
   */
  KEY_PEER_SWITCH,
  /* The peer has created a generation that this node does not know. */
  KEY_AHEAD,
  KEY_FOREIGN, /* not a valid value for this volume */
};

struct etcd_key {
  bool reached; /* etcd has answered the last request */
  enum key_state state;
  uint64_t revision;     /* the key's revision in the newest answer */
  struct gen_id granted; /* generation of the last granted switchover */
};

void etcd_key_switch_granted (struct core *core);
void etcd_key_forget (struct core *core);
void etcd_key_note_answer (struct core *core,
                           const struct arbiter_answer *answer, bool swapped);
void etcd_key_set_mine (struct core *core);
bool etcd_key_is_later (const struct core *core);
bool etcd_key_is_undecided (const struct core *core);
bool etcd_key_allows_switch (const struct core *core);
bool etcd_key_confirms (const struct core *core);
bool etcd_key_is_ahead (const struct core *core);

#endif /* DUET_CORE_ETCD_KEY_H */
