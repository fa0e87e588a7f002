/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * generation.h: generations, their history, and the rules that decide which
 * copy is newer.
 *
 * The members are the nodes whose copies have every acknowledged write.  A
 * generation is a period in which the primary and the members do not change.
 * It is named by (epoch, random id); two generations with the same epoch but
 * different ids are children of one ancestor.  Everything here is pure: values
 * in, verdicts out.
 */
#ifndef DUET_CORE_GENERATION_H
#define DUET_CORE_GENERATION_H

#include <stdint.h>

#include "reasons.h"

enum { GEN_HISTORY = 32 }; /* generations a node remembers */

/* The highest epoch that is accepted from a peer, so that a bad value cannot
 * make this node's epoch overflow.  At one generation per microsecond, a pair
 * needs 146,000 years to reach it.  A superblock may have twice this value,
 * because a node continues to count from the epoch that it has accepted.
 */
#define GEN_EPOCH_MAX (UINT64_MAX / 4)

/* Epoch 0 means no generation: a blank node, or a client that has no saved
 * state.
 */
struct gen_id {
  uint64_t epoch;
  uint64_t id;
};

/* How a generation was created.  See the table in docs/dev/architecture.md,
 * "Generations".
 */
#define GEN_KINDS(X)                                           \
  X (GEN_NONE, "none")         /* no generation yet */         \
  X (GEN_CREATE, "create")     /* a new volume */              \
  X (GEN_SOLO, "solo")         /* the primary goes on alone */ \
  X (GEN_TAKEOVER, "takeover") /* the backup takes over */     \
  X (GEN_JOIN, "join")         /* a resync has finished */     \
  X (GEN_SWITCH, "switch")     /* planned change of primary */ \
  X (GEN_FORCE, "force")       /* promote --force */
#define GEN_ENUM(name, text) name,
enum gen_kind { GEN_KINDS (GEN_ENUM) GEN_KIND_COUNT };

/* One entry of the history. */
struct generation {
  struct gen_id gen;
  uint64_t client;  /* the client that caused it; 0: none */
  uint64_t session; /* that client's session; but see note_written */
  uint32_t kind;    /* enum gen_kind */
  /* When this node created the generation, in seconds since 1970; 0: unknown.
   * Only for display, and not sent to the peer.
   */
  uint32_t made_s;
};

/* The state of a node's copy. */
#define DATA_STATES(X)                                                   \
  X (DATA_BLANK, "blank")     /* never part of a volume */               \
  X (DATA_CURRENT, "current") /* has all writes of its generation */     \
  X (DATA_SYNCING, "syncing") /* being overwritten by the peer's copy */ \
  X (DATA_FAILED, "failed")   /* its store failed; see gen_is_intact */
#define DATA_ENUM(name, text) name,
enum data_state { DATA_STATES (DATA_ENUM) DATA_STATE_COUNT };

/* Differences that duetctl verify has found and that are not repaired yet.
 * Times are in seconds since 1970.
 */
struct gen_compared {
  uint64_t whole_s; /* end of the last complete comparison; 0: none */
  uint64_t found_s; /* when the differences were found */
  uint64_t different_bytes, different_blocks;
};

enum { GEN_HOST = 32 }; /* longest host name of a client, with its zero */

/* clients=one: the client that may write (holder.c). */
struct gen_holder {
  uint64_t turns;        /* newest fencing token assigned; 0: none */
  uint64_t turn;         /* this client's token; older ones are refused */
  uint64_t client;       /* id; 0: a client without a proxy, or no holder */
  uint64_t since_s;      /* the holder's first write, in seconds since 1970 */
  char host[GEN_HOST];   /* padded with zeros; empty: no holder */
  char fenced[GEN_HOST]; /* host of the previous holder, now refused */
};

/* What a node can tell a proxy about the generation that last served it. */
enum gen_fate {
  GEN_VALID,     /* the node has not given it up */
  GEN_UNWRITTEN, /* it was given up, but its data equals the volume's */
  GEN_LOST,      /* it was given up, together with its data */
};

enum { GEN_DISCARDED = 16 };

/* The generations that this copy gave up most recently (discard.c). */
struct gen_discarded {
  uint64_t ids[GEN_DISCARDED]; /* newest first; unused entries are 0 */
  /* Neither copy had acknowledged a write since the fork.  So what clients have
   * read in these generations is still valid.  If that holds only for the newer
   * ids, the flag is false, and one unused entry follows these ids.
   */
  bool same_data;
  bool overruled; /* the newest were given up for the peer's take --fence */
};

/* What decides the fate of a copy that was restored or changed (freshness.c).
 * A node is unchecked from its start until its peer has accepted its write
 * counter.  That check also resets the first four fields.
 */
struct gen_doubt {
  /* Counts the newest generations, if the node has created them while it was
   * unchecked, and no client has written in them.
   */
  uint32_t unwritten;
  bool written; /* a client has written while the node was solo and unchecked */
  bool changed; /* another program may have changed the data */
  bool proven;  /* with "changed": the content of the data shows the change */
  /* The copy is outdated, and the peer's copy replaces it even if that one has
   * an older generation or a lower write counter.
   */
  bool given_up;
};

/* No boot has this id. */
#define GEN_ANY_BOOT (UINT64_MAX - 1)

/*
 * The persistent state of a node.  It is stored in the superblock and sent in
 * the hello, unless a field's comment says otherwise.  history[0] is the
 * present generation, and older ones follow.  This node's copy was up to date
 * when it entered the present generation.  The flag "both" below says
 * whether the peer's copy was, too.
 */
struct gen_record {
  uint64_t volume; /* volume id, 0 while blank */
  uint64_t node;   /* this node's id, never 0 */
  uint64_t peer;   /* the peer's node id, 0 while unknown */
  uint64_t size;   /* volume size in bytes; never shrinks */
  /* Target size of a resize in progress; 0: none.  The data file may have this
   * size already.  Not sent to the peer.
   */
  uint64_t grow_to;
  /* Size before the first resize; 0: never resized.  Not sent to the peer. */
  uint64_t made_size;
  uint32_t region_size; /* bytes, a power of two, 256 KiB .. 1 GiB */
  uint32_t data;        /* enum data_state */
  uint64_t primary;     /* node id of the primary, 0: none yet */
  /* True if both copies count as up to date in the present generation; false if
   * only this copy does.
   */
  bool both;
  /* This generation is binding: a client got a reply in it, or the operator or
   * the peer confirmed it (record_confirm).
   */
  bool answered;
  bool outdated; /* the peer's copy replaces this one */
  /* DATA_BLANK: the data file is not empty.  DATA_FAILED: see gen_is_intact. */
  bool has_data;
  /* True if acknowledged writes may exist only in the page cache
   * (durability=flush).  Not sent to the peer.
   */
  bool cached;
  /* The page cache (core_config.cache_id) that holds these writes.  0 if the
   * copy may also miss flushed writes, or if an older release has set "cached".
   * Not sent to the peer.
   */
  uint64_t cache_id;
  /* The boot (core_config.cache_id) in which the node has learned that its peer
   * has not gone on alone.  GEN_ANY_BOOT if the peer cannot, and 0 if the node
   * need not know (reboot.c).  Not sent to the peer.
   */
  uint64_t current_boot;
  /* The peer's copy may have more writes, because this node may have lost its
   * page cache, or was replaced by a clone.  This flag is sent, but not stored.
   */
  bool possibly_outdated;
  /* Counts how many of the newest generations are known to have served no
   * client.  The count is durably reset to 0 before a client is answered.  With
   * clients=one, only writes count, and so does take --fence.
   */
  uint32_t idle;
  uint32_t history_count; /* 0 while blank, at most GEN_HISTORY */
  struct generation history[GEN_HISTORY];
  /* With arbiter=etcd: a generation that may have been requested from etcd,
   * with an unknown result.  If there is none, the kind is GEN_NONE.  Not sent
   * to the peer.
   */
  struct generation attempt;
  uint64_t attempt_revision; /* key revision that the attempt expects */
  /* Result of duetctl verify.  Not sent to the peer. */
  struct gen_compared compared;
  struct gen_holder holder; /* sent in a HOLDER frame */
  bool holder_pending;      /* the peer may not have "holder" yet */
  /* take --fence has chosen this copy, and the peer was not resynced since. */
  bool overrules;
  struct gen_discarded discarded; /* not sent to the peer */
  struct gen_doubt doubt;         /* sent in the header of the hello */
};

/* The result of a handshake, from this node's point of view. */
#define GEN_VERDICTS(X)                                              \
  X (GEN_SYNC, "same generation")                                    \
  X (GEN_ADOPT_MINE, "the peer has yet to adopt my switch")          \
  X (GEN_ADOPT_PEER, "I have yet to adopt the peer's switch")        \
  X (GEN_SOURCE, "my copy is newer")                                 \
  X (GEN_TARGET, "the peer's copy is newer")                         \
  X (GEN_CREATE_MINE, "both are blank, I create the volume")         \
  X (GEN_CREATE_PEER, "both are blank, the peer creates the volume") \
  X (GEN_DIVERGED, "both copies were written independently")         \
  X (GEN_REFUSE_VOLUME, "the peer belongs to another volume")        \
  X (GEN_REFUSE_SIZE, "the peer's volume has another size")          \
  X (GEN_REFUSE_REGION, "the peer uses another region size")         \
  X (GEN_REFUSE_NODE, "one node is paired with a third one")         \
  X (GEN_REFUSE_SELF, "the peer has this node's own id")             \
  X (GEN_REFUSE_DATA, "a blank node's data file is not empty")       \
  X (GEN_REFUSE_BLANK, "one node is blank, the other is not alone")  \
  X (GEN_REFUSE_STALE, "neither copy is both current and newest")    \
  X (GEN_REFUSE_ARBITER, "the peer has another arbiter=")            \
  X (GEN_REFUSE_DURABILITY, "the peer has another durability=")
#define GEN_VERDICT_ENUM(name, text) name,
enum gen_verdict { GEN_VERDICTS (GEN_VERDICT_ENUM) GEN_VERDICT_COUNT };

const char *gen_kind_name (enum gen_kind kind);
const char *gen_data_name (enum data_state state);
const char *gen_verdict_text (enum gen_verdict verdict);

/* Why ME does not link to PEER, when gen_decide has returned GEN_REFUSE_*. */
enum reason gen_refusal (enum gen_verdict verdict, const struct gen_record *me,
                         const struct gen_record *peer);

static inline bool
gen_id_equal (struct gen_id a, struct gen_id b)
{
  return a.epoch == b.epoch && a.id == b.id;
}

/* Returns the epoch and id of the present generation, or {0, 0} if the node is
 * blank.
 */
struct gen_id gen_current (const struct gen_record *record);

/* Is GEN the present generation of RECORD or in its history? */
bool gen_knows (const struct gen_record *record, struct gen_id gen);

/* Does RECORD's history show that a resync finished (GEN_JOIN) after generation
 * GEN?  The caller passes a generation in which the peer's copy was complete.
 */
bool gen_joined_since (const struct gen_record *record, struct gen_id gen);

/* Does RECORD's copy have the writes that were acknowledged in GEN?
 *
 * If the history is full and GEN is older than all its entries, the answer is
 * yes, so that a client is not refused after a long idle period.  This answer
 * is safe, because the nodes are in sync at least once in any GEN_HISTORY
 * consecutive generations (see gen_advance).  So older writes can be missing
 * only if the operator chose to give them up, with "duetctl discard" or
 * "duetctl promote --force".
 */
bool gen_holds (const struct gen_record *record, struct gen_id gen);

/* Adds a generation (epoch + 1, RANDOM) at the front of the history, and resets
 * "answered".  If the history is full, the oldest entry is dropped.
 *
 * The handshake needs the last generation that both nodes shared.  That entry
 * is never dropped, because a solo node adds at most two entries until the peer
 * rejoins.  The node adds the first entry when it goes solo to accept a proxy
 * that reconnects.  Only that proxy may use this generation, and gen_replace
 * reuses the entry for the proxy's later sessions.  The node adds the second
 * entry when another client connects.  Any client may use that generation.
 */
void gen_advance (struct gen_record *record, enum gen_kind kind,
                  uint64_t random, uint64_t client, uint64_t session);

/* Replaces the present generation by one for a newer session of the same
 * client.  The present generation must be unknown outside this node.  So no
 * information is lost, and the history does not fill up with generations that
 * served no client.
 */
void gen_replace (struct gen_record *record, uint64_t random, uint64_t session);

/* Copies the history of OTHER to RECORD.  RECORD's copy then counts as up to
 * date in OTHER's newest generation.  The node ids and the size in RECORD are
 * unchanged.
 */
void gen_adopt (struct gen_record *record, const struct gen_record *other);

/* Why a node suspects that another program has changed its data. */
enum gen_evidence {
  GEN_EVIDENCE_WEAK,       /* such as the file's times */
  GEN_EVIDENCE_CONTENT,    /* blocks lack what the node has stored in them */
  GEN_EVIDENCE_OTHER_DISK, /* which may have an exact copy of the data */
};

/* Records that another program may have changed the data.  Unless the EVIDENCE
 * is weak, the copy is not served while the peer may have a complete one.
 */
void gen_distrust (struct gen_record *record, enum gen_evidence evidence);

/* Are both copies up to date in a generation of this kind?  Do not pass
 * GEN_CREATE: a new volume may start with one such copy or with two.
 */
static inline bool
gen_keeps_both (uint32_t kind)
{
  return kind == GEN_JOIN || kind == GEN_SWITCH;
}

/* Returns the number of generations at the front of ME's history that are
 * unknown to PEER.
 */
uint32_t gen_fork (const struct gen_record *me, const struct gen_record *peer);

/* Has promote --force created one of ME's generations that PEER has missed? */
bool gen_is_forced (const struct gen_record *me, const struct gen_record *peer);

/* Returns ME's list of discarded generations, after ME's copy is given up for
 * PEER's.  If the list is full, the oldest entries are dropped.
 */
struct gen_discarded gen_discard (const struct gen_record *me,
                                  const struct gen_record *peer);

/* Returns GEN_VALID if the generation ID is not in the list. */
enum gen_fate gen_discarded_fate (const struct gen_discarded *discarded,
                                  uint64_t id);

/* Is RECORD's copy the only up-to-date one, and may it have acknowledged writes
 * that the peer has missed?
 */
bool gen_written_alone (const struct gen_record *record);

/* Has RECORD's node gone on alone after a start, and not met its peer since?
 * Then the copy may be a restored one.
 */
static inline bool
gen_is_unconfirmed (const struct gen_record *record)
{
  return record->doubt.unwritten > 0 || record->doubt.written;
}

/* For two copies that have diverged (GEN_DIVERGED): returns true if ME can be
 * discarded in favour of PEER, because all its generations since the fork are
 * idle (gen_record.idle).  Never true for both nodes.
 */
bool gen_can_discard (const struct gen_record *me,
                      const struct gen_record *peer);

/* Have the histories forked, and has only PEER's copy been written since?  Then
 * PEER's copy is the one to keep, even if its disk has failed.  Never true for
 * both nodes.
 */
bool gen_loses_fork (const struct gen_record *me,
                     const struct gen_record *peer);

/* Implements the table in docs/dev/architecture.md, "Generations".  The verdict
 * for (A, B) mirrors the verdict for (B, A).
 *
 * Two copies may differ in size after an interrupted resize, and a blank copy
 * may be smaller.  The verdict ignores that, and applies once the smaller copy
 * has grown.
 */
enum gen_verdict gen_decide (const struct gen_record *me,
                             const struct gen_record *peer);

/* Is RECORD's copy failed, but as good as a current copy after a power cut?
 *
 * A failed write or fdatasync leaves old or new data in each sector that was
 * being written, and changes no other sector.  So a copy that was current when
 * it failed still has each write that was durable, and differs from the peer's
 * only in dirty regions.  A failed copy is not intact if a resync was
 * overwriting it, if its file was truncated or changed, or if an older release
 * has recorded the failure.
 */
static inline bool
gen_is_intact (const struct gen_record *record)
{
  return record->data == DATA_FAILED && record->has_data;
}

/* Is ME intact, and after a recovery at least as new as PEER? */
bool gen_would_prevail (const struct gen_record *me,
                        const struct gen_record *peer);

/* May the intact copy ME count as current again?  It may if PEER cannot resync
 * it, and has no writes that ME has missed.  Can be true for both nodes.
 */
bool gen_can_recover (const struct gen_record *me,
                      const struct gen_record *peer);

#endif /* DUET_CORE_GENERATION_H */
