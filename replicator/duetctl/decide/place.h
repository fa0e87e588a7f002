/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * place.h: decides where the copies of a cluster go, and what a host does with
 * its own.  These functions are pure; tests/cluster-sim/ runs them.
 */
#ifndef DUET_DUETCTL_PLACE_H
#define DUET_DUETCTL_PLACE_H

#include "duetctl/record/record.h"
#include "gate.h"
#include "health/world.h"

enum {
  NO_HOST = -1,
  PLACE_POOLS = 32,
  PLACE_RESERVE_PERCENT = 10, /* of a pool; no move or rebuild takes it */
  PLACE_REBUILDS = 2,         /* at a time, from or to one host */
};

/* ------------------------------------------------------------- the cluster */

/* One pool on one host.  A plan changes it with each move. */
struct place_pool {
  uint64_t free_bytes;
  uint64_t total_bytes; /* 0: the host lacks the pool */
  bool is_read_only;
  bool is_draining; /* the queue empties it */
};

/* A host is its index in struct place_view. */
struct place_volume {
  const char *key;
  /* The numbers of its guest and its template in Proxmox VE; 0: none. */
  unsigned guest, base;
  unsigned pool;                    /* a further copy goes there */
  bool is_in_other_pool[HOSTS_MAX]; /* the copy on that host */
  bool changes_pool;                /* such copies are to leave their pool */
  int hosts[2];                     /* each may be NO_HOST */
  int target;                /* a move or rebuild has reserved room there */
  uint64_t bytes[HOSTS_MAX]; /* that each host stores, with the snapshots */
  /* Of superseded copies that may give their room to a rebuild. */
  uint64_t spare_bytes[HOSTS_MAX];
  uint64_t incoming_bytes;   /* a mirror is about to add them to each copy */
  uint64_t full_bytes;       /* a new volume can grow to this size; else 0 */
  uint64_t size_bytes;       /* the same for an existing one; 0: unknown */
  bool is_wanted[HOSTS_MAX]; /* that host creates it, or has a client of it */
  bool is_queued_for[HOSTS_MAX]; /* a move to that host waits in the queue */
  bool is_blocked[HOSTS_MAX];    /* other data has its name there */
  bool is_in_use, is_in_sync, is_paused;
  /* A command has put both copies into one room, or has cancelled their
   * separation.  Only another command moves them apart.
   */
  bool stays_in_room;
  bool has_direct_client; /* one without a proxy, which a move disconnects */
  bool has_two_members;   /* like is_in_sync, but a copy may lack snapshots */
  int source;             /* has the only current copy, or is NO_HOST */
  uint64_t alone_ms;      /* how long that node has had no usable peer */
  bool is_filling;        /* a new copy gets its data, or is about to */
};

struct place_view {
  struct world_host hosts[HOSTS_MAX]; /* they own nothing */
  struct place_pool pools[HOSTS_MAX][PLACE_POOLS];
  int host_count;
  struct place_volume *volumes;
  size_t count;
};

enum place_refusal {
  PLACE_OK,
  PLACE_HAS_COPY,
  PLACE_WITNESS,
  PLACE_AWAY,
  PLACE_LEAVING,
  PLACE_MAINTENANCE,
  PLACE_NO_POOL,
  PLACE_READ_ONLY,
  PLACE_BLOCKED,
  PLACE_FULL,
};

#define view_foreach(one, view)                    \
  for (struct place_volume *one = (view)->volumes; \
       one < (view)->volumes + (view)->count; one++)
#define place_has_copy(volume, host) \
  ((volume)->hosts[0] == (host) || (volume)->hosts[1] == (host))
#define place_peer(volume, host) ((volume)->hosts[(volume)->hosts[0] == (host)])

/* The host that replaces the copy on FROM.  A current copy is sent by its own
 * host, and an outdated one is rebuilt by the other host.
 */
#define place_runner(volume, from) \
  ((volume)->has_two_members ? (from) : (volume)->source)

/* Does HOST have a copy in POOL that must catch up with its peer? */
static inline bool
place_has_outdated (const struct place_view *view, unsigned pool, int host)
{
  view_foreach (volume, view)
    if (volume->pool == pool && volume->source != NO_HOST &&
        volume->source != host && place_has_copy (volume, host))
      return true;
  return false;
}

/* Returns the room that a further copy of VOLUME needs. */
static inline uint64_t
place_size (const struct place_volume *volume)
{
  uint64_t most = 0;

  for (int i = 0; i < HOSTS_MAX; i++)
    most = volume->bytes[i] > most ? volume->bytes[i] : most;
  return most;
}

/* May HOST get a copy of VOLUME?  VOLUME need not be in VIEW. */
enum place_refusal place_check (const struct place_view *view,
                                const struct place_volume *volume, int host);
/* The same without regard to its room. */
enum place_refusal place_check_host (const struct place_view *view,
                                     const struct place_volume *volume,
                                     int host);
/* Does that copy fit only if the superseded copies on HOST are deleted? */
bool place_needs_eviction (const struct place_view *view,
                           const struct place_volume *volume, int host);
/* Returns the best of these hosts, or NO_HOST.  Each new copy is placed here,
 * unless the user or the aim of a plan names its host.  It replaces the copy on
 * FROM, which is NO_HOST if the volume has fewer than two.
 */
int place_choose (const struct place_view *view,
                  const struct place_volume *volume, int from);
/* Like place_check and place_choose.  But if the copy on FROM changes its pool,
 * that host can have the new copy too, and is then the best one.
 */
enum place_refusal place_check_move (const struct place_view *view,
                                     const struct place_volume *volume,
                                     int from, int host);
int place_choose_move (const struct place_view *view,
                       const struct place_volume *volume, int from);
/* Gives two hosts to each volume of VIEW from the index FIRST on.  Returns
 * NULL, or a volume that does not fit.
 */
const struct place_volume *place_new_volumes (struct place_view *view,
                                              size_t first);
/* Should HOST rebuild the second copy of VOLUME?  AFTER_MS 0 means never. */
bool place_is_lost (const struct place_volume *volume, int host,
                    uint64_t after_ms);
/* Asks the gate whether the copy of VOLUME may leave HOST, as far as the view
 * knows.
 */
enum gate_answer place_ask_gate (const struct place_view *view,
                                 const struct place_volume *volume, int host);
/* Sets the target of each volume that has a copy on HOST.  Returns NULL, or a
 * volume that would not get two current copies.
 */
const struct place_volume *place_empty (struct place_view *view, int host);

/* ---------------------------------------------------------------- one host */

/* A volume as the record has it, and as the VOLUME.conf of one host has it. */
struct place_local {
  bool is_host;
  uint64_t serial;
  uint64_t since; /* the serial at which this host got its present copy */
  bool has_conf, is_node;
  bool has_stray_files; /* of this volume, although VOLUME.conf has no node */
  uint64_t conf_serial;
  uint64_t next_serial; /* of a change that has begun, or 0 */
  bool owns_next;       /* this host has begun it */
  bool is_moving;       /* and its process still runs */
};

/* In the order in which they are carried out. */
enum place_step {
  PLACE_CANCEL = 1, /* a begun change, in the record; then decide again */
  PLACE_STOP = 2,
  PLACE_SET_ASIDE = 4, /* the copy is superseded */
  PLACE_CONFIGURE = 8, /* write VOLUME.conf, and start what it needs */
};

unsigned place_steps (const struct place_local *local);
/* A forced removal has left this node as the only host of its volume.  Must it
 * be promoted by force?  Only the user may choose a copy that is incomplete.
 */
bool place_needs_promotion (bool is_ready, bool is_complete);

/* What the removal of hosts means for a volume. */
enum place_fate {
  PLACE_UNTOUCHED,
  PLACE_MUST_MOVE, /* before the hosts can leave */
  PLACE_LOSES_COPY,
  PLACE_FORGOTTEN,
};

/* LEAVING of its COPIES are on these hosts, which the user perhaps GIVES_UP. */
enum place_fate place_after_removal (size_t copies, size_t leaving,
                                     bool gives_up);

/* What a node and the volume's key in etcd say about the newest generation. */
struct place_generation {
  uint64_t of_node, of_key; /* ids; 0: unknown */
  unsigned members;         /* according to the key */
  /* The node has asked etcd for a generation, and lacks the answer.  That may
   * still make its former peer a member, also after a restart.
   */
  bool is_undecided;
};

/* May the record name a new peer for this node?  The node must already run with
 * the next placement, so that its former peer cannot join it again.  If that
 * peer's files were copied, PAUSED is the generation at that time, or else 0.
 */
bool place_may_commit (const struct place_generation *now, uint64_t paused);
/* Are both copies of VOLUME current and complete?  MEMBERS is from its key. */
bool place_has_two_copies (const struct place_volume *volume, unsigned members);

#endif /* DUET_DUETCTL_PLACE_H */
