/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore.h: the exhaustive search runs the real core and the proxy's route in
 * a small world, with each fault at each moment.
 *
 *   explore.c         options, scopes and output
 *   explore-search.c  visits all states, depth first, and tells a violation
 *   explore-core.c    copies and restores a core
 *   explore-world.c   the clock, the order of events, and the faults that last
 *   explore-node.c    the process and the disk of a node
 *   explore-link.c    the connection between the nodes
 *   explore-etcd.c    the volume's key
 *   explore-client.c  the guest and its proxy
 *   explore-server.c  the proxy's connections at a node
 *   explore-check.c   the invariants
 *
 * The world has two nodes, one link, etcd, a volume of two blocks, and a guest
 * that follows a short script.  Whatever may happen next is a choice: a frame
 * arrives, a superblock is durable, a node dies with half of its work written.
 *
 * Events take no time, and have a fixed order.  The clock moves to the next
 * deadline when no event is left.  Two budgets let a run deviate from that:
 *
 *   - A hold takes an event out of the order.  The event then happens at any
 *     later point before the clock moves.
 *   - A fault kills, cuts or stalls something, at any point.
 *
 * The search takes each way to spend both budgets.  Each run must end with a
 * pair in sync.  The world is one struct without pointers, and the cores lie at
 * fixed addresses, so memcpy copies and restores a state.
 *
 * Only the simulator has clients without a proxy, two clients at a time,
 * unaligned and overlapping requests, torn sectors, full disks, restores,
 * snapshots, commands, and clocks that drift.
 */
#ifndef DUET_EXPLORE_H
#define DUET_EXPLORE_H

#include <stddef.h>
#include <stdint.h>

#include "core/internal.h"
#include "proxy/core/route.h"

enum {
  NODES = 2,
  BLOCKS = 2,
  FLUSH = BLOCKS, /* in place of a block's number: the request is a flush */
  CONNS = 8,      /* connections of the proxy, in all */
  SLOTS = 6,      /* requests, and connections, in one node */
  FRAMES = 32,    /* on the way in one direction */
  HELLOS = 2,
  JOBS = 7,
  CHUNKS = 4,
  REPORTS = 6, /* that a node's store will give to its core */
  QUEUE = 8,   /* messages in one direction of a connection */
  HOLDS = 3,
  NONE = 255,
  EVERY_ORDER = 255, /* in place of a number of holds */
};

/* The settings.  A short stall is noticed by the proxy, but not by the nodes.
 */
enum {
  BEAT_MS = 400,
  DEAD_MS = 1000,
  SHORT_MS = 600,
  LONG_MS = 3500,
  REST_MS = 60000, /* after this time without a fault, all must be at rest */
};

#define NEVER UINT64_MAX

/* Planted bugs outside of the core: the search must find each of them. */
#define PLANTS(X)                                                          \
  X (PLANT_NONE, "none", "")                                               \
  X (PLANT_SUPERBLOCK, "superblock",                                       \
     "the superblocks that a process has written are lost when it dies")   \
  X (PLANT_SYNC, "sync", "a flush of the store writes nothing")            \
  X (PLANT_MAP, "map", "a region map that was reported durable is lost")   \
  X (PLANT_RESEND, "resend", "the proxy does not resend unflushed writes") \
  X (PLANT_ETCD, "etcd", "etcd ignores the revision of a swap")
#define PLANT_ENUM(name, word, text) name,
enum plant { PLANTS (PLANT_ENUM) PLANT_COUNT };

/* What may happen next, and its words (%c: the node).  Faults begin with F_. */
#define CHOICES(X)                                          \
  X (E_TIME, "time passes")                                 \
  X (E_HOLD, "the next event is held back")                 \
  X (E_START, "%c starts")                                  \
  X (E_TICK, "a deadline of %c is reached")                 \
  X (E_DIALLED, "%c reaches its peer")                      \
  X (E_NOT_DIALLED, "%c cannot reach its peer")             \
  X (E_UP, "%c has a link")                                 \
  X (E_FRAME, "%c receives a frame")                        \
  X (E_EOF, "%c sees the end of the link")                  \
  X (E_DOWN, "%c has finished with the lost link")          \
  X (E_RESTART, "%c has failed and is restarted")           \
  X (E_JOB, "%c stores a frame's data, or hashes its own")  \
  X (E_LOCAL, "%c has carried out a request")               \
  X (E_REPORT, "%c has done what its core asked for")       \
  X (E_CHUNK, "%c has read a chunk")                        \
  X (E_ETCD, "etcd gets a request of %c")                   \
  X (E_ANSWER, "%c gets the result of its request to etcd") \
  X (E_TAKE, "%c receives a message of the proxy")          \
  X (E_GONE, "%c sees that the proxy has hung up")          \
  X (E_REPLY, "the proxy receives a message of %c")         \
  X (E_LOST, "the proxy sees its connection to %c end")     \
  X (E_PONG, "the proxy gets the result of its ping to %c") \
  X (E_ROUTE, "a deadline of the proxy is reached")         \
  X (E_GUEST, "the guest takes its next step")              \
  X (F_KILL, "%c is killed")                                \
  X (F_POWER, "%c loses power")                             \
  X (F_CUT, "the link is reset")                            \
  X (F_PARTITION, "the link's network fails")               \
  X (F_ISOLATE, "%c reaches neither its peer nor etcd")     \
  X (F_FREEZE, "%c is frozen")                              \
  X (F_SLOW, "the disk of %c stalls")                       \
  X (F_HIDE, "the proxy cannot reach %c")                   \
  X (F_HANG_UP, "the proxy loses its connection to %c")     \
  X (F_ETCD, "a request of %c to etcd times out")           \
  X (F_STORE, "the disk of %c returns an error")
#define CHOICE_ENUM(name, words) name,
enum choice_kind { CHOICES (CHOICE_ENUM) CHOICE_COUNT };

/* kind << 16 | detail << 1 | node; node is 0 where there is none. */
typedef uint32_t choice;
enum { CHOICES_MAX = 512 };

struct choices {
  uint32_t count;
  choice list[CHOICES_MAX];
};

static inline void
offer (struct choices *choices, enum choice_kind kind, unsigned node,
       unsigned detail)
{
  if (choices->count == CHOICES_MAX)
    __builtin_trap ();
  choices->list[choices->count++] = (choice) kind << 16 | detail << 1 | node;
}

static inline enum choice_kind
choice_kind (choice c)
{
  return (enum choice_kind) (c >> 16);
}

static inline unsigned
choice_node (choice c)
{
  return c & 1;
}

static inline unsigned
choice_detail (choice c)
{
  return (c & 0xffff) >> 1;
}

/* ------------------------------------------------------------------- link */

struct frame_in_flight {
  struct wire_frame frame;
  uint8_t tags[BLOCKS]; /* data, or hashes */
  uint8_t map;          /* MARKS, CLEAR, HOLES */
  uint8_t extra;        /* HELLO, ADOPT: which of "hellos" */
};

/* One end of a connection: WAIT until the core is told that it is up, and
 * CLOSING until the node has finished with what it had of it.
 */
enum end_state { END_NONE, END_WAIT, END_UP, END_CLOSING };

struct end {
  enum end_state state;
  uint32_t id;
  bool deaf;   /* nothing more gets in, only the end of it */
  bool eof;    /* which may be seen now */
  bool closed; /* the peer has closed it */
  uint32_t count, holder_count;
  struct frame_in_flight inbox[FRAMES];
  bool hello_used[HELLOS];
  struct wire_hello hellos[HELLOS];
  struct gen_holder holders[QUEUE]; /* of the HOLDER frames, in order */
};

/* ------------------------------------------------------------------- etcd */

struct question {
  enum { Q_NONE, Q_ASKED, Q_ANSWERED } state;
  bool swap;
  uint64_t ticket, revision;
  struct arbiter_value value;
  struct arbiter_answer answer;
};

/* ----------------------------------------------------------------- client */

/* A write or a read of a block, or a flush.  Each write has a higher tag. */
struct request_message {
  uint8_t block, tag;
  bool read, resent;
  uint8_t covers[BLOCKS]; /* a flush: the writes that were answered before */
};

enum message_type { M_OPENED, M_REFUSED, M_ANSWER, M_END };

struct message {
  uint8_t type;
  struct request_message request; /* ANSWER; for a read, with its result */
  bool fenced, has_backup;
  int error;
  struct gen_id gen;
  uint64_t turn, boot, flushed; /* OPENED: as in struct export_description */
};

/* At the server: not taken yet, being opened, open, over. */
enum server_state { S_NEW, S_OPENING, S_OPEN, S_OVER };

struct connection {
  bool used;
  uint8_t node;
  uint8_t server; /* enum server_state */
  uint8_t slot;   /* in the node */
  bool client_gone, hung_up;
  bool broken; /* its node died */
  struct core_open open;
  struct gen_id gen; /* told at the open */
  uint32_t to_server_count, to_client_count;
  struct request_message to_server[QUEUE];
  struct message to_client[QUEUE];
};

enum stage { OP_NONE, OP_DUE, OP_SENT };

struct operation {
  enum stage stage;
  struct request_message request;
  uint64_t sent_ms;
};

/* What the proxy of a host remembers. */
struct identity {
  uint64_t session, turn;
  struct gen_id shown;
};

/* What the guest may rely on in a block. */
struct block_model {
  uint8_t value;  /* what the last answer said is there */
  uint8_t maybe;  /* a write that ended with an error, or 0 */
  bool unflushed; /* the proxy still has a copy of "value" */
};

struct client_model {
  const char *script; /* the steps that are left; a constant */
  uint64_t pause_ms;  /* the guest waits until then */
  struct identity hosts[NODES];
  uint8_t host;  /* whose proxy is active */
  bool is_stale; /* it acts for the guest on the host that was left */
  struct route route;
  uint64_t ticked_ms, greeting_ms;
  uint8_t asking, live; /* connections, or NONE */
  uint8_t next_tag;
  uint64_t boot; /* that has answered the unflushed writes */
  struct block_model blocks[BLOCKS];
  struct operation ops[BLOCKS + 1], resends[BLOCKS];
  struct gen_id acked; /* newest generation that acknowledged */
  uint8_t acked_by;
};

/* ------------------------------------------------------------------- node */

struct slot {
  bool used, local, durable;
  uint8_t connection;
  struct request_message request;
};

/* A frame that may touch the store, or a question for hashes. */
struct job {
  bool hash, durable;
  uint32_t link;
  struct frame_in_flight in;
};

struct chunk_model {
  bool reading, compare;
  uint32_t free_due; /* frames just queued from its buffer */
  uint64_t offset, blocks;
  uint8_t tags[BLOCKS], hashes[BLOCKS];
};

struct report {
  enum core_event_type type;
  uint64_t version;
};

struct metadata {
  struct gen_record record;
  uint8_t map;
  struct meta_count count;
};

/* All that a node loses with its process. */
struct process {
  bool alive, dialing;
  bool sync_failed; /* then each later sync fails, as in the store */
  bool has_error;   /* of its disk; the node will be restarted */
  bool hello_out;   /* said, decision not seen yet */
  uint64_t ticked_ms, dial_until_ms;
  struct report reports[REPORTS]; /* in the order in which they were asked */
  uint32_t report_count;
  struct metadata next; /* being written */
  struct slot slots[SLOTS];
  uint8_t connections[SLOTS]; /* by core slot; NONE */
  struct chunk_model chunks[CHUNKS];
  struct frame_in_flight held[JOBS];
  struct job jobs[JOBS];
  uint32_t held_count, job_count;
  struct question question;
};

/* What a fault stops for some time. */
enum stall {
  STALL_DOWN,   /* the node is not started */
  STALL_OFF,    /* its machine does not answer */
  STALL_FROZEN, /* its process does not run */
  STALL_DISK,   /* its disk finishes nothing */
  STALL_LINK,   /* its frames vanish */
  STALL_ETCD,   /* it cannot reach etcd */
  STALL_HIDDEN, /* it exchanges nothing with the proxy */
  STALLS,
};

struct node_model {
  uint64_t lives, boots;
  uint64_t until_ms[STALLS]; /* 0: it is not stalled */
  uint8_t cache[BLOCKS], durable[BLOCKS];
  uint8_t newest[BLOCKS]; /* the highest tag that the cache has had */
  bool forgotten[BLOCKS]; /* by a failed sync: never written back */
  struct metadata disk;
  struct metadata at_start; /* only for planted bugs */
  struct question orphan;   /* a swap whose sender does not wait any more */
  struct process process;
};

struct world {
  uint64_t now_ms, fault_ms;
  struct node_model nodes[NODES];
  struct end ends[NODES];
  struct connection connections[CONNS];
  struct client_model client;
  uint64_t revision; /* of the key in etcd; 0: there is none */
  struct arbiter_value key;
  uint32_t links;
  uint32_t held_count;
  choice held[HOLDS];
  uint32_t faults_left;
  uint32_t holds_left; /* the last member: the hash leaves it out */
};

extern struct world world;

enum setup {
  SETUP_PAIR,  /* clients=one, primary=holder, durability=flush */
  SETUP_ETCD,  /* the same, and arbiter=etcd */
  SETUP_PLAIN, /* clients=any, durability=write */
};

struct bounds {
  enum setup setup;
  bool fresh;         /* from two blank nodes, else from a pair in service */
  bool apart;         /* the blocks lie in two regions, else in one */
  const char *script; /* see explore-client.c */
  uint32_t holds, faults;
  uint32_t kinds; /* bits of the fault kinds that may happen, from F_KILL */
  enum plant plant;
};
extern struct bounds bounds;

static inline bool
kind_allowed (enum choice_kind kind)
{
  return bounds.kinds >> (kind - F_KILL) & 1;
}

static inline bool
is_stalled (unsigned node, enum stall what)
{
  return world.nodes[node].until_ms[what] != 0;
}

/* Does the node's process take steps now? */
static inline bool
is_running (unsigned node)
{
  return world.nodes[node].process.alive && !is_stalled (node, STALL_FROZEN);
}

static inline char
letter (unsigned node)
{
  return (char) ('A' + node);
}

static inline uint64_t
block_offset (unsigned block)
{
  return block * (bounds.apart ? (uint64_t) BITMAPS_CHUNK : BITMAPS_BLOCK);
}

/* Removes the first of the COUNT entries of LIST, and leaves no trace of it. */
#define SHIFT(list, count)                                        \
  do {                                                            \
    memmove (&(list)[0], &(list)[1], --(count) * sizeof *(list)); \
    memset (&(list)[count], 0, sizeof *(list));                   \
  } while (0)

/* explore-core.c */
extern struct core *cores[NODES]; /* NULL: the node is dead */
extern bool stepped[NODES];       /* since core_check has run on them */
/* Once, when the world has its nodes' records. */
void core_place_init (void);
void core_place_start (unsigned node, const struct core_config *config);
void core_place_tidy (unsigned node);
void core_place_audit (void);
size_t core_kept_bytes (void);
/* Both cores; BYTES is core_kept_bytes long. */
void core_keep (uint8_t *bytes);
void core_put_back (const uint8_t *bytes);
/* Of the kept parts of both, and what HASH is of. */
uint64_t core_hash (uint64_t hash);

/* explore-world.c */
/* Creates the state in which the search begins. */
void world_begin (void);
/* The first choice is the one without a deviation.  There is none at rest. */
void world_choices (struct choices *choices);
void world_choose (choice c);
void world_tell (choice c);
void world_stall (unsigned node, enum stall what, uint64_t ms);
/* Lowers *NEXT_MS to MS, if that is in the future. */
void world_wake_at (uint64_t *next_ms, uint64_t ms);

/* Each part has a function that offers its events, one that offers its faults,
 * and one that carries out a choice, or returns false if that is not its own.
 */

/* explore-node.c */
void node_blank (unsigned node);
void node_events (unsigned node, struct choices *choices);
void node_faults (unsigned node, struct choices *choices);
bool node_choose (choice c);
void node_step (unsigned node, struct core_event *event);

/* explore-link.c */
void link_events (unsigned node, struct choices *choices);
void link_faults (struct choices *choices);
bool link_choose (choice c);
void link_queue_frame (unsigned node, const struct core_action *action,
                       const uint8_t tags[BLOCKS]);
void link_close_end (unsigned node);
/* Without power, the node's machine does not tell the peer. */
void link_node_died (unsigned node, bool has_power);

/* explore-etcd.c */
void key_ask (unsigned node, const struct core_action *action);
void key_events (unsigned node, struct choices *choices);
void key_faults (unsigned node, struct choices *choices);
bool key_choose (choice c);
/* The node does not wait for its request any more. */
void key_abandon (unsigned node);

/* explore-client.c */
void client_begin (void);
void client_events (struct choices *choices);
void client_faults (struct choices *choices);
bool client_choose (choice c);
void client_wake_at (uint64_t *next_ms);
bool client_is_done (void);

/* explore-server.c */
/* Returns the number of a new connection. */
uint8_t server_connect (unsigned node, const struct core_open *open);
void server_hang_up (unsigned connection);
void server_events (struct choices *choices);
bool server_choose (choice c);
/* Carries out an action for a client.  GEN is the node's before that step. */
void server_act (unsigned node, const struct core_action *action,
                 struct gen_id gen);
/* If a connection has ended and has no request left, returns its event. */
bool server_close_one (unsigned node, struct core_event *event);
void server_node_died (unsigned node);

/* explore-check.c */
void check_complete (unsigned node, const struct core_action *action,
                     uint32_t data_before);
void check_open_done (unsigned node, const struct core_action *action);
void check_local (unsigned node, const struct core_action *action);
void check_hello (unsigned node);
void check_accepted (unsigned node, struct gen_id gen);
void check_read (unsigned block, uint8_t tag);
void check_world (void);
/* Both nodes serve as a pair, the copies are equal, nobody waits. */
bool check_at_rest (void);

/* explore-search.c */
struct search_result {
  bool found, complete;
  char rule[512];
  uint64_t states, steps, runs;
  double seconds; /* of the processor */
};
/* With TELLS, prints the way to a violation. */
void search_run (uint64_t states_max, bool tells, struct search_result *result);
/* Prints a line of that way. */
void tell (const char *format, ...) __attribute__ ((format (printf, 1, 2)));
extern bool telling;
/* Ends the present choice. */
_Noreturn void violation (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));

#endif /* DUET_EXPLORE_H */
