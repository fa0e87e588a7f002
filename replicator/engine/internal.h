/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: the engine's state, shared by its files.
 *
 *   engine.c          how it starts and ends
 *   step.c     the step under the mutex, the actions, the timer
 *   store.c    what the core wants of the store
 *   client.c   clients' calls: one request is carried out by the
 *                     thread that brought it
 *   status.c   what the node says of itself
 *   admin.c    what the administrator asks for
 *   events.c   what has changed lately
 *   log.c      lines for the log
 *   snapshot.c snapshots, by name
 *   snapshot-read.c clients that read one
 *   etcd-key.c      the volume's key in etcd, for arbiter=etcd
 *   peer.c     what comes from the peer, by the link's receiver
 *   sync.c     and is made durable
 *   frames.c   what goes there
 *   chunk.c    chunks of a resync, read and compared
 *   repair.c   blocks that cannot be read come from the peer
 *   now.c             the core's time
 *   jobs.c            threads for what the step may not wait for
 *
 * Locks: there is one, engine->lock.  It guards the core and every field
 * below that says so, and is never held across a system call that may
 * block.  The link's, the store's and the jobs' locks are inside them and
 * are taken after it, never around it.
 */
#ifndef DUET_ENGINE_INTERNAL_H
#define DUET_ENGINE_INTERNAL_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#include "engine.h"
#include "exportname.h"
#include "jobs.h"
#include "latency.h"
#include "link/link.h"
#include "core/marks.h"
#include "store/snapshot.h"
#include "store/store.h"

/* Behind store_changed_why. */
#define ENGINE_CHANGED "all of it is to be compared with the peer's copy"

enum {
  ENGINE_SYNC_FRAMES = 512, /* applied before one fdatasync */
  ENGINE_SYNC_BYTES = 8 * 1024 * 1024,
  /* What is as long as this and shall be durable begins on its way to the
   * disk when it is written, not when the fdatasync comes.  Shorter writes
   * are better gathered.
   */
  ENGINE_WRITEBACK_BYTES = 128 * 1024,
  /* When so much is written and more is there, a job syncs. */
  ENGINE_BESIDE_BYTES = 128 * 1024,
  ENGINE_LINE = 768,     /* longest line for the log */
  ENGINE_REFUSED = 320,  /* an address and why */
  ENGINE_SLOW_MS = 500,  /* that writes wait for the peer is worth a word */
  ENGINE_FAILURES = 8,   /* in a row make a line in the log: 1 to 2 s */
  ENGINE_LOGGED = 8,     /* lines remembered */
  ENGINE_HASHES = 64,    /* blocks in a chunk */
  ENGINE_WAIT_MS = 500,  /* between looks at stopping () */
  ENGINE_LONE_US = 4000, /* between acks of one who asks again and again */
  ENGINE_SAMPLES = 10,   /* of a resync's progress */
  ENGINE_SAMPLE_MS = 500,
  ENGINE_RANGES = 512,             /* that were written, told at once */
  ENGINE_LABELS = 8,               /* of snapshots that are about to be made */
  ENGINE_FRAMES_AWAITED = 1 << 16, /* in frames_out: its thread sleeps */
  ENGINE_GATHERED_BYTES = 16 * 1024, /* frames that are longer leave at once */
  ENGINE_UNREAD_MAX = 8192,          /* answers that the peer does not read; one
                                that does never has a hundredth of them */
};

/* Frames of LINK up to SEQ that this node has written, and not yet reported as
 * durable to the core.
 */
struct engine_batch {
  uint32_t link;
  uint64_t seq;
  uint32_t frames;
  uint64_t bytes;
  bool sync; /* one of them has to be durable */
  int error; /* of writing them */
};

/* A job makes frames durable while the receiver continues (sync.c). */
struct engine_syncing {
  bool running;
  struct engine_batch next; /* what the job has to report */
};

/* What has to be done when LOCK is released.  All steps under one lock add to
 * it, and engine_unlock_and_send does it.
 */
struct engine_due {
  bool flush;
  uint32_t gathered; /* frames that need no flush while core_gathers */
  uint32_t woken[CORE_REQUESTS_MAX], woken_count; /* requests */
  uint32_t drop_link;                             /* 0: none */
};

/* A frame under way to the link, with what its end means. */
struct out_frame {
  struct link_frame link; /* first */
  struct engine *engine;
  uint32_t request; /* NO_SLOT: none */
  uint32_t chunk;
  bool embedded; /* else malloc'd, payload behind */
  bool counted;  /* in unread */
};

/* A request, and how its thread sleeps: under LOCK it sets asleep, and then
 * waits for WAKE.  Who has news for it clears asleep, and posts WAKE once
 * when LOCK is released.  At the end the same with FRAMES_AWAITED in
 * frames_out instead of asleep: who takes the last frame off posts.
 */
struct engine_request {
  sem_t wake;
  struct commit_waiter synced; /* its write's, on its way to EV_LOCAL_DONE */
  /* lock: */
  bool local_go, done, asleep;
  bool local_sync; /* the local part ends with an fdatasync */
  int error;
  struct core_event event; /* as it began */
  void *buffer;            /* data of a read or write */
  uint64_t local_us;       /* when its local part began */
  atomic_uint frames_out;  /* frames that refer to buffer */
  struct out_frame frame;
};

struct engine_conn {
  struct engine *engine;
  uint32_t slot;
  sem_t wake;
  atomic_bool open;           /* written under LOCK */
  bool done;                  /* lock */
  int error;                  /* lock */
  enum reason reason;         /* lock */
  uint64_t newest;            /* lock */
  uint64_t turn;              /* lock */
  char client[ENGINE_CLIENT]; /* lock; who it is, "": not known */
  bool idle;                  /* lock; a proxy that has no client */
  /* Of a snapshot; then it is not one of the engine's own. */
  uint64_t snapshot; /* id, else 0 */
  uint64_t since;    /* the one that it is compared with, or 0 */
  uint64_t size;
  struct snapshot_label label;
};

/* Frames of the peer that wait until snapshots have what they replace, and
 * those behind them; all together, so that they wait only once.
 */
struct held_frames {
  uint32_t count;
  struct wire_frame frames[ENGINE_SYNC_FRAMES];
  uint8_t *payloads[ENGINE_SYNC_FRAMES];
};

struct engine_snapshot_list {
  uint32_t count;
  struct snapshot_info list[SNAPSHOTS_MAX];
};

/* A snapshot that was deleted or released here; see snapshot-missed.c.
 */
struct engine_missed {
  uint64_t id;
  uint64_t sent_ms; /* when the peer was told last; 0: never */
};

struct engine_snapshots {
  struct snapshot_label labels[ENGINE_LABELS];
  uint32_t labels_noted;
  /* This node's, as the peer was told, and the peer's. */
  struct engine_snapshot_list here, there;
  bool there_known; /* that list has come over the present link */
  struct engine_missed missed[SNAPSHOTS_MISSED]; /* as the store has them */
  uint32_t missed_count;
  uint64_t disk_bytes, free_bytes; /* taken by them, and left */
  bool nearly_full;
  uint64_t rollback;  /* as the core knows it */
  uint64_t limit;     /* the same */
  atomic_bool ending; /* without LOCK */
};

/* A resync chunk's buffers. */
struct engine_chunk {
  uint8_t *data;                             /* MARKS_CHUNK bytes */
  uint8_t hashes[ENGINE_HASHES * WIRE_HASH]; /* the peer's */
  atomic_uint frames_out;
};

/* A block that cannot be read here, asked of the peer. */
struct engine_repair {
  pthread_mutex_t one; /* of them at a time; taken before engine->lock */
  /* engine->lock: */
  uint32_t link;   /* by which the peer was asked; 0: it was lost */
  uint64_t number; /* of the question */
  bool answered;
  uint32_t length; /* of the answer; 0: the peer cannot read it either */
  uint8_t content[STORE_BLOCK];
};

/* How far a resync had come, newest last; its speed is taken from them. */
struct engine_samples {
  uint64_t started_ms; /* which resync */
  uint32_t count;
  struct {
    uint64_t ms, left_bytes;
  } list[ENGINE_SAMPLES];
};

/* The administrator's command that is being carried out. */
struct engine_command {
  pthread_cond_t wake; /* done */
  bool busy, done;
  int error;
  enum reason reason;
};

/* The last events, number N at N - 1 modulo their count. */
struct engine_events {
  uint64_t count;   /* since the start */
  uint64_t changes; /* of the core, when they were looked at */
  struct core_view shown;
  struct gen_id gen; /* durable */
  struct engine_event list[ENGINE_EVENTS];
};

struct engine {
  struct engine_config config;
  struct store *store;
  struct tls_context *tls; /* NULL: the link has none */
  struct link *link;
  struct jobs *jobs;          /* metadata, syncs */
  struct jobs *log_jobs;      /* the log, also when the disk hangs */
  struct jobs *chunk_jobs;    /* resync reads */
  struct jobs *snapshot_jobs; /* space that is given back */
  struct arbiter *arbiter;    /* NULL: arbiter=client */
  struct jobs *key_jobs;      /* calls to it, one thread */
  _Atomic uint64_t size;      /* that clients get, written under LOCK */

  pthread_mutex_t lock;
  /* lock: */
  struct core *core;
  /* The number of this time of free reads (core_reads_freely), or 0; written
   * under LOCK, 0 before anything that the step leads to has begun.
   */
  _Atomic uint64_t free_reads;
  uint64_t free_reads_count;
  _Atomic uint64_t deadline_ms; /* of the core, after its last step */
  bool stopping;
  pthread_cond_t timer_wake; /* CLOCK_MONOTONIC */
  uint64_t timer_target;     /* ms, when the timer looks next */
  pthread_cond_t slot_free;
  uint32_t free_requests[CORE_REQUESTS_MAX], free_request_count;
  uint32_t free_conns[CORE_CONNS_MAX], free_conn_count;
  /* When a client last found no place, and no file descriptor; 0: none. */
  _Atomic uint64_t conn_limit_ms, fd_limit_ms;
  struct engine_conn conns[CORE_CONNS_MAX];
  struct engine_request requests[CORE_REQUESTS_MAX];
  struct engine_chunk chunks[CORE_CHUNKS_MAX];
  uint64_t random;
  pthread_cond_t applied; /* apply_seq, dead_link or the
                                           state changed */
  uint32_t apply_link, dead_link;
  enum reason dead_reason; /* why dead_link was dropped */
  uint64_t apply_seq;
  bool apply_sync; /* that frame shall be durable */
  struct engine_syncing syncing;
  bool polling;             /* run_poll is queued or runs */
  bool changed;             /* store_changed_why, and the copies have not been
                               in sync since */
  struct store_space space; /* when it last looked */
  /* Lines logged since the pair was last at one, so that what a refused
   * peer causes at each of its attempts is said once.
   */
  char logged[ENGINE_LOGGED][ENGINE_LINE];
  uint32_t logged_count;
  enum core_state logged_state;
  /* Why the last attempt to reach the peer came to nothing. */
  char refused[ENGINE_REFUSED];
  uint32_t failures;   /* for that same reason, one after the other */
  uint64_t refused_ms; /* when; 0: never */
  bool refused_again;  /* since the last attempt ended */
  char arbiter_reason[ETCD_REASON_MAX];  /* "": etcd answers */
  char arbiter_refusal[ETCD_REASON_MAX]; /* "": etcd accepts writes */
  bool keys_ended;                       /* etcd is asked nothing any more */
  struct engine_samples samples;
  struct engine_command command;
  struct engine_events events;
  struct engine_snapshots snapshots;
  struct engine_repair repair;
  /* The newest ping, until its answer has come (else ping_us is 0), and
   * how long the last answer took.
   */
  uint64_t ping_token, ping_us, rtt_us;
  struct engine_due due;

  /* the link's frame callback only: */
  uint64_t lone_ack_us; /* when an ack last came that woke the worker of the
                           only request */
  struct engine_batch batch;
  struct held_frames held;
  uint8_t *hash_buffer; /* MARKS_CHUNK bytes */

  /* Control frames that are queued and not sent, but for the marks. */
  atomic_uint unread;

  pthread_t timer;
  bool running;

  /* figures, atomics: */
  struct latency latency[ENGINE_KINDS], rtt;
  atomic_uint_fast64_t count[ENGINE_KINDS], bytes[ENGINE_KINDS],
    errors[ENGINE_KINDS];
};

#define NO_SLOT UINT32_MAX

/* now.c */
uint64_t engine_now_ms (void);
/* From now on it counts what the machine missed while it was paused: so much
 * since the start.
 */
void engine_watch_pauses (void);
uint64_t engine_missed_ms (void);

/* step.c */
/* One step and its actions; LOCK is held.  Adds to engine->due. */
void engine_step_locked (struct engine *engine, struct core_event *event);
/* The same for a frame of the peer.  True: the caller has to carry out OWN
 * (ACT_HASH or ACT_SNAPSHOT) before it continues with the next frame.
 */
bool engine_step_frame_locked (struct engine *engine, struct core_event *event,
                               struct core_action *own);
/* Take the lock, step, release, send what was queued. */
void engine_step (struct engine *engine, struct core_event *event);
/* Release the lock, then send what steps under it have queued, and wake
 * whom they had news for.
 */
void engine_unlock_and_send (struct engine *engine);
uint64_t engine_random_locked (struct engine *engine);
/* The thread that steps when time has passed, until RUNNING is false. */
void *engine_timer (void *engine);

/* store.c */
/* Have what the core wants of the store done; LOCK is held. */
void engine_store_locked (struct engine *engine,
                          const struct core_action *action);
/* Now and then: is the store whole, and how much room has it?  LOCK is held. */
void engine_poll_store_locked (struct engine *engine);

/* log.c */
void engine_log (struct engine *engine, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Unless the same was said since the link last did its work; LOCK is
 * held.
 */
void engine_log_once_locked (struct engine *engine, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* State and reason; LOCK is held. */
void engine_log_state_locked (struct engine *engine);

/* client.c */
/* Clients' writes are durable, or ERROR has happened (commit_on_done). */
void engine_on_synced (void *engine, struct commit_waiter *list, int error);

/* status.c */
/* The reason that VIEW gives, with what the engine knows beyond it; LOCK
 * is held.
 */
void engine_reason_locked (const struct engine *engine,
                           const struct core_view *view,
                           char text[ENGINE_REASON]);
/* What one client is told besides (exportname.h). */
struct engine_open_result {
  const char *why; /* it was refused; NULL: it was not */
  uint64_t newest;
  uint64_t turn;
  bool fenced;
};
void engine_describe_to (struct engine *engine,
                         const struct engine_open_result *result, char *text);
/* Now and then, so that the speed of a resync is known; LOCK is held. */
void engine_sample_locked (struct engine *engine, uint64_t now_ms);

/* events.c: both with LOCK held; the second after each step. */
void engine_started_locked (struct engine *engine);
void engine_report_changes_locked (struct engine *engine);

/* holder.c */
enum { ENGINE_HOLDER = 80 }; /* longest text about a holder */
void engine_read_turn (const struct engine *engine,
                       const struct export_ask *ask, const char *client,
                       bool here, struct core_open *open);
void engine_refusal_locked (const struct engine *engine, enum reason reason,
                            char text[ENGINE_REASON]);
bool engine_holder_changed (const struct gen_holder *before,
                            const struct gen_holder *now);
void engine_holder_message (const struct gen_holder *now,
                            char text[ENGINE_REASON]);

/* etcd-key.c */
/* Carry out ACT_KEY_READ or ACT_KEY_CAS, in a thread that may wait; LOCK
 * is held.
 */
void engine_ask_arbiter_locked (struct engine *engine,
                                const struct core_action *action);

/* With the reason. */
#define ENGINE_READ_ONLY_ETCD                                            \
  "etcd refuses writes, so neither node could take over: see \"etcd is " \
  "the referee\" in docs/recovery.md (%s)"

#define ENGINE_SNAPSHOTS_LOST                                              \
  "snapshots of this node are lost, the volume is not concerned: duetctl " \
  "snapshot list says which, and why; delete them, and make a new one"
#define ENGINE_SNAPSHOTS_FULL                                               \
  "the disk of this node's snapshots is nearly full: when it is, they are " \
  "given up for the volume; delete or release some, or make room"

/* snapshot.c */
/* Figures and warnings; LOCK is held. */
void engine_snapshot_status_locked (const struct engine *engine,
                                    struct engine_status *status);
void engine_start_snapshots (struct engine *engine);
/* Of a snapshot that is about to be made: remembered until then.  LOCK is held.
 */
void engine_note_label_locked (struct engine *engine,
                               const struct snapshot_label *label);
/* Must WHAT, enum wire_snapshot, be done in its place among the peer's frames?
 */
bool engine_snapshot_is_ordered (uint64_t what);
/* Has the list of this node's snapshots changed?  TELL: the peer may be told
 * what it has missed.
 */
void engine_poll_snapshots (struct engine *engine, bool send);
/* Carry out an ACT_SNAPSHOT, or have it done; LOCK is held. */
void engine_snapshot_locked (struct engine *engine,
                             const struct core_action *action);
/* The same now, in this thread; LOCK is not held. */
void engine_run_snapshot (struct engine *engine,
                          const struct core_action *action);
/* What the peer is told, in WIRE_SNAPSHOT and WIRE_SNAPSHOTS; LOCK is held. */
size_t engine_snapshot_payload (const struct engine *engine,
                                const struct core_action *action);
void engine_fill_snapshot_locked (const struct engine *engine,
                                  const struct core_action *action,
                                  uint8_t *payload);
void engine_receive_snapshots_locked (struct engine *engine,
                                      const struct wire_frame *frame,
                                      const uint8_t *payload);

/* client.c */
/* Why the last open in this thread was refused, for its connection if that asks
 * for the list of exports; NULL: no reason that a client must know.
 */
void engine_note_refusal (const char *reason);

/* snapshot-read.c */
struct engine_conn *engine_open_snapshot (struct engine *engine,
                                          const char *name, char *error,
                                          size_t error_size);
void engine_close_snapshot (struct engine_conn *conn);

/* snapshot-names.c */
/* The snapshot that NAME, or an id in its place, means, on either node.  NULL
 * after a message, with errno: ENOENT: there is none; ENOTUNIQ: there are two.
 * LOCK is held.
 */
const struct snapshot_label *
engine_find_snapshot_locked (const struct engine *engine, const char *name,
                             char *error, size_t error_size);
/* The same, if this node has it; 0, or -1 after a message. */
int engine_find_snapshot_here (struct engine *engine, const char *name,
                               struct snapshot_info *info, char *error,
                               size_t error_size);
/* On either node; NULL: neither has it.  LOCK is held. */
const struct snapshot_label *
engine_snapshot_by_id_locked (const struct engine *engine, uint64_t id);
/* The one that the export "rollback/NAME" is for; 0: there is none. */
uint64_t engine_rollback_id_locked (const struct engine *engine,
                                    const char *name);
/* Was it deleted here, and is not yet known to be deleted at the peer?  LOCK is
 * held.
 */
bool engine_is_deleted_locked (const struct engine *engine, uint64_t id);

/* snapshot-missed.c */
/* Forget what the peer has carried out, and TELL it the next of the rest. */
void engine_send_missed (struct engine *engine, bool send);
/* The store remembers these; LOCK is held. */
void engine_note_missed_locked (struct engine *engine, const uint64_t *ids,
                                uint32_t count);

/* peer.c */
extern const struct link_callbacks engine_link_callbacks;

/* sync.c */
/* For the receiver: make BATCH durable, and report it to the core.  MORE: the
 * next frames have arrived.
 */
void engine_sync_batch (struct engine *engine, const struct engine_batch *batch,
                        bool more);

/* frames.c */
/* Carry out ACT_SEND; LOCK is held. */
void engine_queue_locked (struct engine *engine,
                          const struct core_action *action);
/* With room for PAYLOAD bytes behind it. */
struct out_frame *engine_new_frame (struct engine *engine,
                                    const struct core_action *action,
                                    size_t payload);

/* chunk.c */
/* Carry out ACT_CHUNK. */
void engine_read_chunk (struct engine *engine,
                        const struct core_action *action);
/* The source asks for hashes of this node's blocks.  That of a block that
 * cannot be read is all zeros: it is equal to no other, so the source sends the
 * block.  Returns 0, or errno if the disk has failed.
 */
int engine_answer_hash (struct engine *engine, uint32_t link,
                        const struct wire_frame *request);

/* repair.c */
enum engine_repaired {
  REPAIR_DONE,   /* all can be read */
  REPAIR_ALONE,  /* some cannot, and there is no peer to ask */
  REPAIR_LOST,   /* some cannot, at either node */
  REPAIR_AGAIN,  /* the link was lost: try again when there is another */
  REPAIR_FAILED, /* the disk has failed */
};
/* Have the blocks of the range read from the peer where this node cannot, and
 * written here.  FOR_WRITE: only those that are about to be written in part.
 * The caller holds the range.
 */
enum engine_repaired engine_repair (struct engine *engine, uint64_t offset,
                                    uint64_t length, bool for_write);
/* A backup is about to write a part of blocks that it cannot read: give up the
 * rest of them, which the primary has.  True: the write may be tried again.
 */
bool engine_free_edges (struct engine *engine, uint64_t offset,
                        uint64_t length);
/* The primary asks for a block.  Returns 0, or errno if the disk has failed. */
int engine_answer_read (struct engine *engine, uint32_t link,
                        const struct wire_frame *request);
/* Its answer has come, or none will; LOCK is held. */
void engine_note_answer_locked (struct engine *engine,
                                const struct wire_frame *frame,
                                const uint8_t *payload);
void engine_end_repair_locked (struct engine *engine);
/* A line for the log, once. */
void engine_log_range (struct engine *engine, uint64_t offset, uint64_t length,
                       const char *what);

#endif /* DUET_ENGINE_INTERNAL_H */
