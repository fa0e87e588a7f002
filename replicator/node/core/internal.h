/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: the state of the core.  Private to this folder.
 *
 * Each NAME.h declares the state that NAME.c owns, and the functions that other
 * files may call.  README.md lists the layers and their files.
 */
#ifndef DUET_CORE_INTERNAL_H
#define DUET_CORE_INTERNAL_H

#include <assert.h>

#include "core/clients/client-requests.h"
#include "core/clients/flush.h"
#include "core/commands/admin.h"
#include "core/commands/follow.h"
#include "core/commands/link-pause.h"
#include "core/commands/resize.h"
#include "core/commands/snapshot.h"
#include "core/commands/status-view.h"
#include "core/commands/switchover.h"
#include "core/pair/active-regions.h"
#include "core/pair/clean-stop.h"
#include "core/pair/data-receive.h"
#include "core/pair/data-send.h"
#include "core/pair/peer-bits.h"
#include "core/pair/etcd.h"
#include "core/resync/resync-holes.h"
#include "core/resync/resync-speed.h"
#include "core/resync/verify.h"
#include "core/state/admin-reply.h"
#include "core/state/alone.h"
#include "core/state/chunk.h"
#include "core/state/client-sessions.h"
#include "core/state/conns.h"
#include "core/state/disk.h"
#include "core/state/drain.h"
#include "core/state/etcd-key.h"
#include "core/state/generation-change.h"
#include "core/state/grant.h"
#include "core/state/heartbeat.h"
#include "core/state/holder.h"
#include "core/state/writer.h"
#include "core/state/lease.h"
#include "core/state/link.h"
#include "core/state/overruled.h"
#include "core/state/peering.h"
#include "core/state/reconnect.h"
#include "core/state/record.h"
#include "core/state/resync-progress.h"
#include "core/state/write-counter.h"
#include "core/structures/bitmaps.h"
#include "core/structures/range-locks.h"
#include "core.h"

#define NO_SLOT UINT32_MAX /* no request, chunk or connection */

/* An OWNED part is const.  Only its owner casts that away to change it.  Tests
 * may define OWNED as empty.
 */
#ifndef OWNED
#define OWNED const
#endif

/* The comment after each OWNED part names its owner. */
struct core {
  struct core_config config;
  uint64_t now_ms;
  uint64_t wall_s;
  uint64_t random; /* splitmix state, fed by each event */
  bool started, stopping;

  /* This copy. */
  OWNED struct gen_record record, previous; /* record.c */
  OWNED struct saving saving;               /* record.c */
  OWNED struct change change;               /* generation-change.c */
  OWNED struct disk disk;                   /* disk.c */
  OWNED struct overruled overruled;         /* overruled.c */
  OWNED struct counters counters;           /* write-counter.c */
  OWNED struct clean_stop clean_stop;       /* clean-stop.c */
  OWNED uint64_t size; /* resize.c; durable size of the copies */
  struct bitmaps *bitmaps;

  /* The peer, and whether this node may serve without it. */
  OWNED enum link_phase phase;        /* link.c */
  OWNED uint32_t link;                /* link.c; number of the link */
  OWNED bool link_lost;               /* link.c; see link_events_react */
  OWNED struct this_link this_link;   /* link.c */
  OWNED struct heartbeat heartbeat;   /* heartbeat.c */
  OWNED struct reconnect reconnect;   /* reconnect.c */
  OWNED struct drain drain;           /* drain.c */
  OWNED struct peer peer;             /* peering.c */
  OWNED struct peering peering;       /* peering.c */
  OWNED struct switchover switchover; /* switchover.c */
  OWNED struct follow follow;         /* follow.c */
  OWNED struct pause pause;           /* link-pause.c */
  OWNED struct alone alone;           /* alone.c */
  OWNED struct etcd etcd;             /* etcd.c */
  OWNED struct etcd_key etcd_key;     /* etcd-key.c */
  OWNED struct lease lease;           /* lease.c */
  OWNED struct holder holder;         /* holder.c */
  OWNED struct writer writer;         /* writer.c */
  OWNED struct grant grant;           /* grant.c */
  struct wire_hello hello;            /* scratch for HELLO and ADOPT */

  /* Data frames. */
  OWNED struct stream stream;       /* data-send.c */
  OWNED struct unacked unacked;     /* data-send.c */
  OWNED struct target target;       /* data-receive.c */
  OWNED struct peer_bits peer_bits; /* peer-bits.c */

  /* Resync. */
  OWNED struct resync resync;                 /* resync-progress.c */
  OWNED struct chunk chunks[CORE_CHUNKS_MAX]; /* chunk.c */
  OWNED struct speed speed;                   /* resync-speed.c */
  OWNED struct clearing clearing;             /* active-regions.c */

  /* Clients. */
  OWNED struct conns conns;       /* conns.c */
  OWNED struct sessions sessions; /* client-sessions.c */
  OWNED struct requests requests; /* client-requests.c */
  OWNED struct flush flush;       /* flush.c */
  /* Range locks.  A request's tag is its slot, and a chunk's tag is
   * CORE_REQUESTS_MAX plus its slot.
   */
  struct ranges *ranges;

  /* Commands. */
  OWNED struct admin admin;                 /* admin.c */
  OWNED struct admin_reply reply;           /* admin-reply.c */
  OWNED struct grow grow;                   /* resize.c */
  OWNED struct snapshot snapshot;           /* snapshot.c */
  OWNED struct snapshot_link snapshot_link; /* snapshot.c */
  /* rollback.c; snapshot id of the durably recorded rollback; 0: none. */
  OWNED uint64_t rollback;
  /* rollback.c; the size that clients see, if a rollback made the volume
   * smaller than its copies ("size").  0: clients see the full size.
   */
  OWNED uint64_t limit;
  OWNED struct verify verify; /* verify.c */
  OWNED struct holes holes;   /* resync-holes.c */

  OWNED struct reported reported; /* status-view.c */
  struct core_actions out;
};

/* Returns A + B, saturated at UINT64_MAX, which means never. */
static inline uint64_t
core_add_time (uint64_t a, uint64_t b)
{
  return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

static inline bool
core_is_primary (const struct core *core)
{
  return core->record.primary == core->record.node;
}

static inline bool
core_uses_etcd (const struct core *core)
{
  return core->config.arbiter == ARBITER_ETCD;
}

static inline bool
core_uses_flush (const struct core *core)
{
  return core->config.durability == DURABILITY_FLUSH;
}

#endif /* DUET_CORE_INTERNAL_H */
