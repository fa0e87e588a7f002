/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim.h: the deterministic simulator: one world of two nodes (the real
 * core, a simulated shell), one link, and a few clients, driven by one
 * event queue and one seed.
 *
 *   sim.c         options and output
 *   sim-runner.c  many seeds in several processes, shrinking
 *   sim-world.c   clock, event queue, random numbers, trace, one run
 *   sim-model.c   fault models
 *   sim-plan.c, sim-fault.c    which faults a run has; how they strike
 *   sim-local-reads.c  a proxy reads a node's copy itself
 *   sim-past.c    what a run begins with, and a copy that was mended
 *   sim-disk.c    what a sector holds in the page cache and on the disk
 *   sim-link.c    connections between the nodes
 *   sim-node.c    a node's process: events into the core
 *   sim-shell.c   the core's actions carried out
 *   sim-etcd.c    etcd, and the rules that come with it
 *   sim-flush.c, sim-flush.h   the rules of durability=flush
 *   sim-write-back.c, sim-write-back-check.c   write-back=yes, and its rules
 *   sim-calls.h   what clients' and checking files are called for
 *   sim-nbd.c     connections between clients and nodes
 *   sim-client.c  proxies, driven by the real route.c and inflight.c
 *   sim-plain.c   clients without a proxy
 *   sim-hosts.c   clients=one: a machine that moves between hosts
 *   sim-load.c    what clients read and write, and what they were told
 *   sim-admin.c   the administrator
 *   sim-once.c    a switchover applies no write twice
 *   sim-hang.c    the volume is served while one disk hangs
 *   sim-replace.c  a cluster moves or rebuilds a copy
 *   sim-blackout.c  an old or changed copy starts before the good one
 *   sim-resize.c  the volume grows
 *   sim-snapshot.c  snapshots
 *   sim-check.c, sim-check-sync.c   invariants looked at while it runs
 *   sim-history.c linearizability of what the clients saw
 *
 * Nothing here may read a clock, use an address as a number, or take
 * randomness from anywhere but the seed.
 */
#ifndef DUET_SIM_H
#define DUET_SIM_H

#include <assert.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "core.h"
#include "format/write-samples.h"
#include "core/structures/bitmaps.h"
#include "proxy/core/last-served.h"
#include "proxy/core/route.h"
#include "proxy/core/turns.h"
#include "sim-cell.h"
#include "sim-flush.h"
#include "sim-write-back.h"
#include "proxy/core/inflight.h"

enum {
  SIM_NODES = 2,
  SIM_CLIENTS = 3,
  SIM_REGIONS = 8,
  SIM_OPS = 1536,       /* client requests in a run */
  SIM_SLOTS = 256,      /* requests in a node */
  SIM_CONNS = 64,       /* client connections of a node */
  SIM_OUTSTANDING = 12, /* unanswered requests of a client */
  SIM_SESSION_CONNS = 2,
  SIM_FAULTS = 12,
  SIM_GENERATIONS = 1024,
  SIM_CUTS = 12,      /* snapshots */
  SIM_TURN_FILES = 4, /* that a proxy has written last */
  SIM_TRACE_LINES = 200,
  SIM_TRACE_WIDTH = 160,
  SIM_WAITERS = SIM_SLOTS + 64,
};

#define TAG_ZERO       UINT32_C (0x80000000)
#define SIM_MS         UINT64_C (1000)
#define SIM_NEVER      UINT64_MAX
/* A node's clock may go wrong by one in a hundred. */
#define SIM_DRIFT_UNIT INT64_C (100000)
#define SIM_DRIFT_MAX  (SIM_DRIFT_UNIT / 100)

/* What a tag reads as: all zeros are the same. */
static inline uint32_t
tag_value (uint32_t tag)
{
  return tag & TAG_ZERO ? 0 : tag;
}

struct sim;
struct sim_event;
typedef void sim_handler (struct sim *sim, const struct sim_event *event);

struct sim_event {
  uint64_t time_us;
  uint64_t tie;
  sim_handler *run;
  int node;      /* the process it belongs to, -1: none */
  uint32_t life; /* and which life of it */
  int host;      /* of this client, plus 1; 0: of none */
  uint32_t a, b;
  uint64_t c;
  void *data;
};

/* --- disk --------------------------------------------------------------- */

/* What the store knows about the data file (sim-evidence.c). */
struct evidence {
  struct file_times times, durable_times; /* of the file */
  struct sim_fingerprint {
    struct file_times times;
    struct fingerprint_sample samples[FINGERPRINT_SAMPLES];
  } saved, saving;
  bool is_tampered; /* another program has replaced the file */
  /* The rest is lost with the process. */
  struct write_samples samples;
  uint64_t writes, syncing_writes, synced_writes;
};

/* How an old data file is put back. */
enum put_back {
  PUT_BACK_IN_PLACE,  /* cp -a */
  PUT_BACK_BY_RENAME, /* cp -a to a new file */
  PUT_BACK_NEW_TIMES, /* cp to a new file */
  PUT_BACK_CONTENT,   /* dd, or a rollback of the data's file system */
  PUT_BACK_WAYS,
};

struct disk {
  uint32_t cache[SIM_CELLS];
  uint32_t durable[SIM_CELLS];
  uint32_t written[SIM_CELLS]; /* writes so far */
  uint32_t kept[SIM_CELLS];    /* which of them is durable */
  uint64_t dirty[SIM_CELLS / 64];
  struct gen_record record; /* the superblock */
  uint8_t map[BITMAPS_PAGE_BYTES];
  struct meta_count count;      /* written with the map */
  uint64_t bad[SIM_CELLS / 64]; /* cells that cannot be read */
  bool fail_read, fail_write, fail_space, fail_sync, fail_meta;
  bool shared;        /* with fail_space, the metadata finds no room either */
  bool thin;          /* fail_sync is a lack of room in a thin pool */
  bool sync_failed;   /* stays set until a restart, or until there is room */
  int sync_error;     /* of that fdatasync */
  uint64_t rollback;  /* noted; 0: none */
  uint64_t limit;     /* the same, of the volume's size */
  uint64_t overruled; /* id of the snapshot of an overruled state */
  uint64_t slow_us;   /* added to each operation */
  bool cached;        /* a node with durability=flush has used it */
  uint32_t boots;     /* how often its machine has lost the page cache */
  bool lost_cache;    /* since the copy was last known to be complete */
  bool forgot_error;  /* likewise, a failed sync was not recorded */
  bool forgot_count;  /* its write counter has begun at 0 again */
  uint32_t cells;     /* length of the data file */
  uint32_t room;      /* and the most that it can have */
  struct evidence evidence;
};

/* A snapshot of a node's disks (sim-restore.c). */
struct image {
  bool taken;
  struct gen_record record;
  uint8_t map[BITMAPS_PAGE_BYTES];
  struct meta_count count;
  struct file_times times;
  struct sim_fingerprint fingerprint;
  uint32_t tags[SIM_CELLS];
};

/* A node's machine was cloned, and the clone is linked in its place. */
struct clone {
  bool made, runs;
  bool linked; /* it has been: the node was turned away */
  int node;
  struct image first; /* the node's disks meanwhile */
  /* The peer's generation, which the original has missed.  0 after a resync. */
  struct gen_id missed;
};

/* An old or changed copy starts before the good one (sim-blackout.c). */
struct blackout {
  bool has_begun;
  bool is_open;      /* no resync has begun since the power cut */
  bool changes_late; /* the copy is changed after it has served alone */
  bool differs;      /* the good copy has data that the other one has lost */
  bool is_written;   /* the other copy has acknowledged a write alone */
  bool may_diverge;  /* the nodes must assume that it was written */
  bool both_changed; /* neither copy may be overwritten without a command */
  bool may_wait;     /* only etcd may know the newest generation */
};

/* One node gets another host (sim-replace.c). */
struct replacement {
  enum replace_step {
    REPLACE_NONE,
    REPLACE_PAUSE,
    REPLACE_FIRST,
    REPLACE_SECOND,
    REPLACE_COMMITTED,
  } step;
  int node, count;
  uint64_t until_us;
  uint64_t of_node, paused; /* see place_may_commit */
  bool is_undecided;
};

/* Dirty cells as they are when a sync begins. */
struct disk_snapshot {
  uint32_t count;
  struct {
    uint32_t cell, tag, written;
  } * list;
};

/* --- link --------------------------------------------------------------- */

/* A frame on its way: a header and a payload as wire.c makes them.  Only
 * the payloads of data frames and hashes stand for more bytes than they
 * have: they are tags.
 */
struct packet {
  struct packet *next;
  struct wire_frame frame;     /* what is sent; decoded: what came */
  bool eof, reset;             /* reset: by the network, not by the other end */
  uint64_t start_us, ready_us; /* first and last byte are there */
  uint32_t *tags;              /* data: contents; HASH_REPLY: hashes */
  struct wire_hello *hello;
  uint8_t *payload; /* of the others */
  uint8_t header[WIRE_HEADER];
  uint64_t size, arrives; /* bytes, and how many of them get through */
  bool noise;             /* a bit was changed on the way */
};

enum pipe_state { PIPE_WAIT, PIPE_UP, PIPE_CLOSING, PIPE_DOWN };

/* One end of a connection, with the frames on their way to it. */
struct pipe_end {
  enum pipe_state state;
  bool muted; /* nothing more gets in */
  struct packet *head, *tail;
  uint64_t last_us; /* no delivery before this */
};

struct pipe {
  uint32_t id;
  struct pipe_end end[SIM_NODES];
};

/* --- node --------------------------------------------------------------- */

struct nbd;

struct slot {
  bool skips_core; /* a read, as on the fast path */
  bool used;
  struct nbd *nbd;
  uint32_t op;
  uint32_t nbd_life;
  bool local, durable; /* ACT_LOCAL under way; it ends with a sync */
  uint64_t local_us;   /* when it began */
  uint32_t *tags;      /* what a read found */
  uint32_t peer_life;
  uint32_t *written[SIM_NODES]; /* disk.written when a flush came */
};

struct chunk_buffer {
  bool done;             /* read, since the last ACT_CHUNK */
  uint32_t first, count; /* cells */
  uint64_t blocks;
  bool compare;
  uint64_t unreadable; /* blocks that nobody can read */
  uint32_t queued;     /* frames in the queue */
  uint32_t *tags;
  uint32_t *hashes; /* of the last HASH_REPLY */
  uint64_t hashes_offset;
  bool accept;
};

/* Who waits for an fdatasync. */
struct waiter {
  struct core_event done; /* what the core is told then */
  bool beside_worker;     /* EV_APPLIED: the worker did not wait */
};

/* What a target does with frames that may touch the store, in order. */
struct job {
  struct job *next;
  bool durable;
  struct packet *packet;
};

/* The newest session of a client that a process let in. */
struct accepted {
  uint64_t client, session;
};

/* What a clean stop leaves for the next process, as engine/missed-file.c. */
struct sim_missed {
  bool exists;
  struct core_missed head;
  struct core_range ranges[SIM_CELLS];
  size_t count;
  /* These stand for the time at which the data file was last changed. */
  uint32_t cache[SIM_CELLS], written[SIM_CELLS];
};

struct node {
  int index;
  bool alive;
  uint32_t life;
  uint64_t pause_until; /* stopped (SIGSTOP) */
  uint64_t base_ms;     /* where its clock began */
  int64_t drift;        /* in SIM_DRIFT_UNIT: it goes so much faster */
  struct core *core;
  struct disk disk;
  struct sim_missed missed;
  bool misses_files; /* its open files were deleted (sim-missing.c) */
  uint64_t boot;
  bool stopping;
  uint64_t holder; /* the client that was the holder at its last action */
  bool was_fenced; /* it was switched off, and has not met its peer since */
  bool alone;      /* peer=none: nobody reaches it, and it reaches nobody */

  uint64_t tick_us; /* the tick that is in the queue */

  struct slot slots[SIM_SLOTS];
  struct nbd *conns[SIM_CONNS];
  struct read_permit *permit; /* a new one in each life */
  const struct nbd *reader;   /* gets the permit; may be NULL */
  struct accepted newest[SIM_CLIENTS];
  struct chunk_buffer chunks[CORE_CHUNKS_MAX];
  uint32_t local_writes;
  struct gen_id proxied; /* newest generation that a proxied session opened */
  bool asked;            /* by a proxied client, since the link was lost */
  bool tried;            /* an attempt to reach the peer has failed since */
  bool mended_late;      /* its disk failed after the last fault */
  bool replaced;         /* its peer will turn it away, once */
  bool dark;             /* when it died its machine went with it */
  bool old;              /* restored, and nothing tells but its peer */
  bool given_up;         /* its administrator has asked for that */
  bool off;              /* and nobody switches it on */
  uint64_t written_turn; /* of the newest write that began here */
  struct write_back_node write_back;

  /* group commit */
  bool syncing;
  struct disk_snapshot snapshot;
  struct waiter waiting[SIM_WAITERS], served[SIM_WAITERS];
  uint32_t waiting_count, served_count;
  uint32_t syncs_unreported; /* waiters that have yet to get their error */

  /* metadata writes under way */
  bool record_busy, map_busy, grow_busy;
  uint32_t grow_cells;
  struct gen_record record_next;
  uint8_t map_next[BITMAPS_PAGE_BYTES];
  struct meta_count count_next;

  /* link */
  struct pipe *pipe;
  uint64_t link_up_us;
  bool link_closed; /* by the peer */
  bool dialing;
  uint64_t dial_deadline;
  uint32_t dial_number;
  uint32_t data_before; /* the record's, before this step */
  struct gen_id gen_before;
  uint64_t size;    /* that counted after the last step */
  bool hello_out;   /* sent, decision not seen yet */
  bool said_failed; /* a hello has described a failed, but intact copy */
  bool was_excused; /* its last report of a restore was allowed to be wrong */
  bool accuses;     /* its last BYE: the peer breaks the protocol */
  struct packet *held; /* data frames not named yet */
  struct job *jobs, *jobs_tail;
  bool job_busy;           /* the worker is at it */
  struct sector_ask *asks; /* for what it cannot read */
  uint64_t asked_number;
  uint64_t written_seq;     /* applied, not synced yet */
  bool written_sync, lacks; /* it shall be; sim-flush.c */
  /* Synced beside the worker, and what that has written since. */
  bool settling, settle_sync;
  uint64_t settle_seq; /* 0: nothing */

  /* the administrator's */
  bool wanting;
  bool wanted_in_doubt; /* failed, syncing or given up at the command */
  uint32_t wanted_number;
  struct core_command wanted;
  struct gen_id wanted_gen; /* when a snapshot was asked for */
  uint64_t wanted_us;
  uint64_t size_at_command;
  uint64_t etcd_cut_until; /* partition from etcd */
  uint64_t deaf_until;     /* hears nothing of its peer */
  uint64_t etcd_ticket;    /* the question that is out; 0: none */
  struct gen_id etcd_name; /* of the newest attempt written down */
};

/* A snapshot, sim-snapshot.c. */
struct cut {
  uint64_t id;
  uint32_t asked, answered;  /* order numbers; 0: there was no yes */
  bool deleted;              /* or it may be, at any moment */
  bool gone;                 /* that was answered with yes */
  bool missed[SIM_NODES];    /* this node remembers its deletion */
  uint32_t *tags[SIM_NODES]; /* NULL: it is not there */
  uint32_t cells[SIM_NODES];
};

/* --- clients ------------------------------------------------------------ */

struct message {
  struct message *next;
  enum { MSG_OPEN, MSG_REQUEST, MSG_EOF, MSG_OPENED, MSG_REPLY } type;
  uint32_t op;
  int error;
  struct gen_id gen;
  uint32_t *tags;
};

/* A client's connection to a node: TCP, both directions in order. */
struct nbd {
  uint32_t id;
  int node;
  uint32_t node_life;
  /* core_write_verifier and core_flushed_verifier when the node answered */
  uint64_t boot, flushed;
  int client;
  uint32_t client_life;
  struct core_open open;
  struct read_permit *permit; /* of the process that has answered */
  uint32_t slot;              /* in the node */
  enum { NBD_NEW, NBD_OPENING, NBD_OPEN, NBD_DONE } server;
  bool server_eof;   /* the client hung up */
  bool server_muted; /* nothing more gets in here */
  bool ended;        /* ACT_CONN_ENDED */
  bool has_backup;   /* the node had one when it answered */
  bool met_silence;  /* the holder was silent when the node accepted it */
  bool is_granted;   /* its proxy may answer writes early */
  bool client_open, client_gone;
  bool cut;            /* by the network, and the client knows */
  struct gen_id gen;   /* as told at the open */
  struct gen_id bound; /* the node's, when it said yes */
  uint32_t cells;      /* the size, then */
  uint64_t turn;       /* with clients=one: given by the node, then */
  enum export_rival rival;
  bool fenced;        /* and refused permanently */
  enum gen_fate fate; /* of the generation that a refused client has shown */
  uint64_t given;     /* newest turn that a client had when it asked */
  uint32_t requests;  /* at the server */
  struct message *to_server, *to_server_tail;
  struct message *to_client, *to_client_tail;
  uint64_t server_last, client_last;
};

enum op_kind { OP_READ, OP_WRITE, OP_ZERO, OP_TRIM, OP_FLUSH };

struct op {
  enum op_kind kind;
  bool fua;
  int client;
  uint32_t client_life;
  uint32_t first, count;      /* cells */
  uint32_t invoked, answered; /* order numbers, 0: never; invoked: sent for
                                 the first time */
  uint64_t began_us;
  uint32_t sends;
  uint32_t applied; /* how often a serving node has begun this write */
  int error;        /* of the answer */
  bool stale;       /* what a read has found does not count */
  bool refused;     /* a disk did not take this write when it was sent again */
  uint64_t turn;    /* with clients=one */
  uint64_t pid;     /* the same: the program that has sent it */
  bool is_heartbeat;
  bool aside;    /* sent by a proxy on its own behalf, or by a backup program */
  uint32_t over; /* order number; without an answer, it has not
                                   happened since; 0: it may yet */
  uint32_t *values;             /* of a read */
  uint64_t *durable[SIM_NODES]; /* cells that were durable there once */
  bool *undone; /* of a failed write: the cells that a disk has lost, or NULL */
  struct op_early early; /* with write-back=yes */
};

static inline bool
op_flushes (const struct op *op)
{
  return op->kind == OP_FLUSH || op->fua;
}

static inline bool
op_writes (const struct op *op)
{
  return op->kind != OP_READ && op->kind != OP_FLUSH;
}

/* An answer that is passed on when the state file is written. */
struct late {
  struct late *next;
  uint32_t op;
  int node;
  struct gen_id gen;
  int error;
  uint32_t *tags;
  uint64_t change; /* see last-served.h */
};

/* A host that may run the machine, sim-hosts.c. */
struct host {
  struct turns turns;
  struct turns files[SIM_TURN_FILES];
  uint32_t file_count;
  bool saving;
  uint64_t asked, version; /* of turns; shown by the newest ask, and by the live
                              session */
  uint64_t shown;          /* turn */
  uint64_t pid;
  struct program *program; /* NULL: the machine is not attached here */
  bool runs, quiet;        /* and has requests, or is about to stop */
  bool is_backup;          /* the program is not the machine, and only reads */
  struct program *second;  /* another program that tries to write, or NULL */
  bool is_announced;       /* the machine migrates here, and has not written */
  bool is_releasing;       /* a release waits until the writes are flushed */
  bool is_taking;          /* the proxy has asked to take the volume */
  /* The newest session with an announcement, or the administrator's take. */
  uint64_t replacing_session;
  bool was_off;          /* the host has booted, and no node has served it */
  uint64_t runs_until;   /* no other program may write before this time */
  uint64_t heartbeat_us; /* when the proxy has sent the last one */
  uint64_t reads_until;  /* the machine does not write before this time */
};

struct client {
  int index;
  bool proxied;
  bool alive;
  uint32_t life;
  uint32_t depth;                /* requests at once */
  uint64_t cut_until[SIM_NODES]; /* partition from a node */
  uint32_t flaps;                /* sessions that break when they begin */
  uint32_t wanders;              /* of these, the node is out of reach */
  uint64_t late_us;              /* its next connection is so slow */
  uint64_t hangs_until;          /* its host, with all that is there */
  bool off;                      /* the same is switched off */
  struct host host;
  uint32_t ops[SIM_OUTSTANDING]; /* unanswered, NO_OP: free */
  uint32_t op_count;
  uint32_t doubts[SIM_OUTSTANDING]; /* writes that it was never told of */
  uint32_t doubt_count;

  /* state file of a proxy */
  uint64_t id, session;
  struct gen_id saved;

  /* proxy */
  struct last_served last_served; /* perhaps not yet in the file */
  struct route route;
  uint64_t tick_us;
  struct inflight *table; /* slots are those of ops */
  uint64_t tags[SIM_OUTSTANDING];
  bool answered[SIM_OUTSTANDING]; /* not passed on yet */
  uint32_t writes;      /* of the live session: neither answered nor refused */
  struct keeper keeper; /* with durability=flush */
  struct write_back_host write_back;
  enum route_ask ask;
  uint64_t attempt;
  struct nbd *asking, *accepted;
  bool saving; /* the memory */
  struct late *late, *late_tail;

  /* session, or a plain client's connection */
  bool live;
  int node;
  uint32_t cells;       /* the size that it counts on */
  bool bound;           /* because it was answered */
  uint32_t shown_cells; /* by the session's first connection */
  struct gen_id served;
  uint32_t want; /* connections in a session */
  struct nbd *nbd[SIM_SESSION_CONNS];
  uint32_t nbd_count;
};

#define NO_OP UINT32_MAX

/* --- the run ------------------------------------------------------------ */

enum sim_mode {
  MODE_ONE,
  MODE_STORE,
  MODE_MANY,
  MODE_PLAIN,
  MODE_ANY,
  MODE_FORCE,
  MODE_APART,
  MODE_ETCD,
  MODE_FLUSH,
  MODE_FSTORE,
  MODE_FPLAIN,
  MODE_FFORCE,
  MODE_HOSTS,
  MODE_EHOSTS,
  MODE_FHOSTS,
  MODE_FEHOSTS,
  MODE_WHOSTS,
  MODE_WEHOSTS,
  MODE_COUNT,
};

/* What the fault model of a mode allows. */
struct model {
  const char *name;
  const char *text;
  uint32_t proxied_min, proxied_max;
  uint32_t plain_min, plain_max;
  enum core_takeover takeover;
  enum core_arbiter arbiter;
  enum core_durability durability;
  bool partition; /* links and pauses, any number at once */
  bool store;     /* store errors */
  bool split;     /* two nodes may acknowledge apart from each other */
  bool manual;    /* now and then with takeover=manual */
  bool force;     /* the operator promotes and gives up */
  bool disks;     /* both disks may fail at the same time */
  bool hosts;     /* clients=one: one machine that moves between them */
  bool write_back;
};

enum fault_kind {
  FAULT_CRASH,
  FAULT_POWER,
  FAULT_STOP,
  FAULT_BOTH,
  FAULT_CUT,
  FAULT_PARTITION,
  FAULT_PAUSE,
  FAULT_CLIENT_CUT,
  FAULT_CLIENT_PARTITION,
  FAULT_CLIENT_CRASH,
  FAULT_CLIENT_AMNESIA,
  FAULT_SLOW,
  FAULT_IDLE,
  FAULT_READ,
  FAULT_WRITE,
  FAULT_SPACE,
  FAULT_SYNC,
  FAULT_TOGETHER,
  FAULT_REFUSE,
  FAULT_NOISE,
  FAULT_FLAP,
  FAULT_WANDER,
  FAULT_DEAF,
  FAULT_META,
  FAULT_SWITCH,
  FAULT_CLIENT_STALL,
  FAULT_CLIENT_LATE,
  FAULT_FORCE,
  FAULT_DISCARD,
  FAULT_VERIFY,
  FAULT_HOLD, /* the link is paused; or a full resync is asked for */
  FAULT_RESIZE,
  FAULT_ETCD_CUT, /* from here on: with arbiter=etcd only */
  FAULT_ETCD_DOWN,
  FAULT_ISOLATE,
  FAULT_ONE_WAY,
  FAULT_DISKS, /* both disks fail; plan_disks decides in which runs */
  FAULT_KINDS,
};

struct fault {
  enum fault_kind kind;
  int node, client;
  uint64_t wait_us; /* armed so long after the last fired */
  int action;       /* fires at this action, -1: at once */
  int at;           /* of this node */
  uint8_t frame;    /* and ACT_SEND: of this frame, 0: any */
  uint32_t nth;
  uint32_t dice;      /* for what its kind leaves to chance */
  uint64_t delay_us;  /* from the action to the fault */
  uint64_t length_us; /* until it is repaired */
  bool busy;          /* a client that is cut off: requests do not wait for the
                      next fault */
};

/* What takes the place of random faults and requests (a story).  With a
 * script every delay is the typical one, nothing happens by chance, and
 * events keep their order.
 */
struct sim_script {
  void (*begin) (struct sim *sim);
  void (*after) (struct sim *sim); /* each event of the world */
  void (*on_event) (struct sim *sim, struct node *node,
                    const struct core_event *event);
  void (*on_action) (struct sim *sim, struct node *node,
                     const struct core_action *action);
};

struct sim_options {
  const struct sim_script *script; /* NULL: random faults and requests */
  uint64_t seed;
  enum sim_mode mode;
  uint32_t faults;   /* at most: the first of the plan */
  uint32_t skip;     /* bits of those that are left out */
  uint32_t requests; /* at most; 0: as the seed says */
  uint64_t max_events;
  uint32_t kill;        /* see write_back_kill_if_due; 0: none */
  bool tries_each_kill; /* repeats each seed with each value of "kill" */
  bool trace;           /* keep the last lines */
  bool follow;          /* and print all of them at once */
  uint32_t check_every; /* core_check at every so many steps, 0: never */
};
#define SIM_CHECK_BY_SEED UINT32_MAX /* at each step of every 8th seed */

/* sim-etcd.c */
struct etcd_key {
  uint64_t clock;    /* etcd's revision */
  uint64_t revision; /* of the key, 0: it is not there */
  struct arbiter_value value;
  struct gen_id past[SIM_GENERATIONS]; /* all that it ever held */
  uint32_t past_count;
  uint64_t served[SIM_NODES]; /* newest epoch in which it answered */
};

enum phase { PHASE_RUN, PHASE_HEAL, PHASE_QUIET, PHASE_READ, PHASE_DONE };

struct arena;

struct sim {
  struct sim_options options;
  const struct model *model;
  uint64_t random, plan_random;
  uint64_t now_us;
  uint32_t order; /* counts invocations and answers */
  uint64_t events, steps;
  uint32_t steps_with_ring; /* events after which a write ring had writes */
  uint64_t hash;            /* of the whole trace */
  struct arena *arena;

  struct sim_event *queue;
  uint32_t queue_count, queue_room;
  uint64_t ties; /* events queued, with a script */

  uint32_t cells; /* of the volume, at most */
  uint32_t first_cells, region_cells, regions;
  uint32_t working_set; /* regions */
  uint64_t heartbeat_ms, dead_ms, resync_rate;
  enum core_takeover takeover;
  enum core_overruled overruled;
  uint64_t past_client; /* the pair has a past, made for it; 0: it has none */
  uint32_t lease_ms, grace_ms;
  struct flush_run flush; /* sim-flush.c */
  struct etcd_key etcd;

  struct node nodes[SIM_NODES];
  uint32_t pipes;
  uint64_t partition_until;
  uint64_t refuse_until; /* the peer's port is closed */

  struct client clients[SIM_CLIENTS];
  int client_count;
  uint32_t nbds;
  struct op ops[SIM_OPS];
  uint32_t op_count, op_limit;
  uint32_t hot[4];    /* cells around which requests gather */
  uint32_t hot_width; /* how far they spread there */
  uint32_t reads_percent;
  uint64_t think_us; /* a client's pause between requests */

  enum phase phase;
  uint64_t phase_us;
  uint32_t read_next;
  struct fault faults[SIM_FAULTS];
  uint32_t fault_count, fault_next;
  uint32_t fault_planned; /* before some were left out */
  uint64_t fault_kinds;   /* bits of those that this run may have */
  bool fault_burst;       /* they come close together */
  bool fault_armed;
  uint64_t idle_until; /* no new requests before */
  uint64_t busy_until; /* they do not wait for the next fault before */
  uint32_t repairs;    /* scheduled and not done yet */
  bool store_fault;    /* a store error has been injected */
  bool both_fail;      /* the plan has FAULT_DISKS */
  bool old_release;    /* then failures are recorded as by an older release */
  bool disk_hung;      /* a disk was so slow that its node may give up */
  bool may_split;      /* its client forgot what nobody can prove */
  int cut_for_good;    /* clients cannot reach this node in the end; -1 */
  uint32_t commands_granted;
  bool snapshots;             /* this run has some */
  uint64_t rollback;          /* that somebody was told is noted; 0: none */
  struct gen_id rollback_gen; /* in which it was */
  uint64_t rollback_asked_us; /* newest command to begin or end one */
  struct cut cuts[SIM_CUTS];
  uint32_t cut_count;
  struct image images[SIM_NODES];
  struct clone clone;
  struct replacement replace;
  struct blackout blackout;
  uint32_t restores;    /* so far */
  uint64_t tried_until; /* and its clients ask for more until then */
  uint64_t settled_us;  /* the pair is whole and idle since; 0: is not */
  bool spoilt;          /* a copy was changed behind its node's back */
  bool old_served;      /* one went on alone that was restored */
  uint64_t pids;
  struct {
    int at;                    /* where the manager wants the machine */
    uint64_t given[SIM_NODES]; /* newest turn that this node must know of */
    uint64_t sent;             /* newest that wrote, or took the volume */
    uint32_t senders; /* a bit for each client that wrote with that turn */
    uint64_t written; /* and one was answered, with this order number */
    uint32_t written_order;
    int writer;             /* the client of that write */
    uint64_t stopped_until; /* the machine runs nowhere until then */
    int next;               /* where it is to start then */
    bool overruled;         /* a fenced host may have lost writes */
    uint64_t end_us;        /* when a node last ended a connection */
    uint32_t quick_ends;    /* ends in a row with short gaps */
  } hosts;
  struct {
    bool automatic;  /* the last accepted switchover was automatic */
    bool overdue;    /* the run only waits for such a switchover */
    uint64_t due_ms; /* when in the quiet phase a switchover was last due */
    bool commanded;  /* since the last handshake: an operator's switchover */
    bool chosen;     /* such a switchover is in effect, */
    uint64_t epoch;  /* in this generation, */
    uint64_t holder; /* and with this holder */
    /* The command with this number was given during an automatic switchover. */
    uint32_t command[SIM_NODES];
    /* The clock of each node at its last heartbeat. */
    uint64_t pinged_ms[SIM_NODES];
  } follow;

  /* sim-check.c */
  uint32_t differing[SIM_REGIONS]; /* cells that differ */
  uint8_t differs[SIM_CELLS];
  struct seen_gen {
    bool written; /* a client has got the answer to a write */
    bool dropped; /* clients=one: see note_dropped */
    struct gen_id gen;
    uint32_t kind; /* enum gen_kind */
    struct seen_gen *parent;
    int acked_by; /* node, -1: nobody */
  } gens[SIM_GENERATIONS];
  uint32_t gen_count;
};

/* Shared with the parent process: what happened, even after an abort.
 * The sums are those of all runs of the child that have ended; in a run
 * that failed they are its own up to there.
 */
struct sim_report {
  uint64_t seed;
  uint32_t kill;   /* of the options */
  bool has_killed; /* the run has reached that step */
  bool failed;
  char rule[512];
  char lines[SIM_TRACE_LINES][SIM_TRACE_WIDTH];
  uint64_t line_count;
  uint64_t events, requests, runs, hash, virtual_us;
};
extern struct sim_report *sim_report;

/* sim-runner.c */
enum run_policy {
  RUN_EXPLAIN, /* stop at the lowest seed that fails, say nothing */
  RUN_BRIEF,   /* the same, and say one line */
  RUN_ALL,     /* all seeds, a line for each failure */
};
struct run_totals {
  uint64_t runs, requests, events, hash;
  uint64_t failed, first_failed;
  uint32_t kill;  /* of first_failed */
  char rule[512]; /* of first_failed */
};
void runner_run (const struct sim_options *options, uint64_t seeds,
                 uint32_t jobs, enum run_policy policy,
                 struct run_totals *totals);
/* One run, its trace to stdout. */
bool runner_follow (const struct sim_options *options);
/* Make a failed run smaller; RESULT has its trace.  False: it does not
 * fail again.
 */
bool runner_shrink (const struct sim_options *failed, struct sim_options *small,
                    struct sim_report *result);

/* sim-world.c */
void sim_run (const struct sim_options *options);
void *sim_alloc (struct sim *sim, size_t bytes); /* zeroed */
uint64_t sim_random (struct sim *sim);
uint64_t sim_below (struct sim *sim, uint64_t bound);
bool sim_chance (struct sim *sim, uint32_t one_in);
/* Most often near TYPICAL, now and then much longer. */
uint64_t sim_delay (struct sim *sim, uint64_t typical_us);
void sim_at (struct sim *sim, uint64_t time_us, struct sim_event event);
void sim_after (struct sim *sim, uint64_t delay_us, struct sim_event event);
void sim_trace (struct sim *sim, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
void sim_mix (struct sim *sim, uint64_t value);
_Noreturn void sim_fail (struct sim *sim, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
bool sim_tracing (const struct sim *sim);

/* sim-model.c, sim-plan.c */
extern const struct model sim_models[MODE_COUNT];
void fault_plan (struct sim *sim);

/* sim-fault.c */
void fault_begin (struct sim *sim);
void fault_on_action (struct sim *sim, int node,
                      const struct core_action *action);
void fault_reboot (struct sim *sim, int node);
void fault_kill (struct sim *sim, int node);
void fault_refuse_writes (struct sim *sim);
void fault_heal (struct sim *sim);
void fault_mend_late (struct sim *sim);

/* sim-restore.c */
void restore_take (struct sim *sim, int node);
void restore_put (struct sim *sim, int node);
void restore_put_data (struct sim *sim, int node, enum put_back way);
void restore_distrust (struct sim *sim, int node, enum gen_evidence evidence);
bool restore_fits (const struct sim *sim, int node);
void restore_change (struct sim *sim, int node, uint32_t cell, bool certain);
void restore_note (struct sim *sim);
bool restore_node (struct sim *sim);
void restore_serves (struct sim *sim, const struct node *node);
void restore_over (struct sim *sim);
void clone_linked (struct sim *sim);
void clone_look (struct sim *sim);
void clone_counted (struct sim *sim);
bool clone_hides (const struct sim *sim, int node);

/* sim-blackout.c */
void blackout_note (struct sim *sim);
bool blackout_begin (struct sim *sim);
bool blackout_poll (struct sim *sim);
void blackout_note_request (struct sim *sim, const struct op *op);
void blackout_note_answer (struct sim *sim, const struct node *node,
                           const struct op *op);
void blackout_check_target (struct sim *sim, const struct node *node);
void blackout_check_equal (struct sim *sim);

/* sim-replace.c */
void replace_poll (struct sim *sim);
bool replace_refuses_link (const struct sim *sim);

/* sim-past.c */
void past_replace (struct sim *sim, struct node *node);
void past_make (struct sim *sim);
void past_mend (struct sim *sim, struct node *node);

/* sim-disk.c */
void disk_rewrite (struct sim *sim, int node, uint32_t cell, uint32_t tag);
void disk_write (struct sim *sim, int node, uint32_t first, uint32_t count,
                 const uint32_t *tags);
void disk_sync_begin (struct sim *sim, int node, struct disk_snapshot *snap);
void disk_sync_end (struct sim *sim, int node,
                    const struct disk_snapshot *snap);
void disk_sync_fail (struct sim *sim, int node);
void disk_open (struct sim *sim, int node);
void disk_power_cut (struct sim *sim, int node);
void disk_zero (struct sim *sim, int node, uint32_t first, uint32_t count);

/* sim-link.c */
void link_dial (struct sim *sim, struct node *node, uint64_t timeout_ms);
void link_put (struct sim *sim, struct node *node, uint32_t link,
               struct packet *packet);
void link_close (struct sim *sim, struct node *node, bool silent);
void link_cut (struct sim *sim);
void link_noise (struct sim *sim, int to);
void link_deafen (struct sim *sim, int deaf);
void link_drained (struct sim *sim, struct node *node);
bool link_moves (struct sim *sim, const struct node *node, bool inwards);

/* sim-etcd.c */
void etcd_model_ask (struct sim *sim, struct node *node,
                     const struct core_action *action);
void etcd_check_action (struct sim *sim, struct node *node,
                        const struct core_action *action);
void etcd_check_record (struct sim *sim, int node,
                        const struct gen_record *record);
/* Does what "duetctl witness recover" does on NODE. */
void etcd_recover (struct sim *sim, const struct node *node);
void etcd_check_served (struct sim *sim, int node, struct gen_id gen);

/* sim-node.c */
void node_init (struct sim *sim, int index);
bool node_poll_return (struct sim *sim, struct node *node);
void node_start (struct sim *sim, struct node *node);
void node_crash (struct sim *sim, struct node *node, bool power);
uint64_t node_clock_ms (const struct sim *sim, const struct node *node);
void node_step (struct sim *sim, struct node *node, struct core_event *event);
void node_link_up (struct sim *sim, struct node *node, uint32_t link);
void node_frame (struct sim *sim, struct node *node, struct packet *packet);
/* CLOSED: by the other end, not by a fault of the network. */
void node_link_lost (struct sim *sim, struct node *node, bool closed);
void node_worker (struct sim *sim, struct node *node);
void node_worker_next (struct sim *sim, struct node *node);
void node_worker_idle (struct sim *sim, struct node *node);
void node_wait_sync (struct sim *sim, struct node *node, struct waiter waiter);
struct sim_event node_event (const struct node *node, sim_handler *run);

/* sim-local-reads.c */
void local_reads_publish (struct node *node);
/* Returns false if the request NUMBER must go to the node. */
bool local_reads_try (struct sim *sim, struct nbd *nbd, uint32_t number);

/* sim-shell.c */
/* The read of slot NUMBER goes past the core (core_reads_bypass). */
void shell_read_freely (struct sim *sim, struct node *node, uint32_t number);
void shell_act (struct sim *sim, struct node *node,
                const struct core_action *action);
void shell_trace_event (struct sim *sim, const struct node *node,
                        const struct core_event *event);
bool store_read_fails (const struct node *node);
void shell_hash (struct sim *sim, struct node *node,
                 const struct wire_frame *frame);

#include "sim-calls.h"

#endif /* DUET_SIM_H */
