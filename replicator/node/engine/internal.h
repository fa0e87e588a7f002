/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: the engine's state, shared by its files.
 *
 *   engine.c            start and stop
 *   step.c              calls the core, dispatches its actions; the timer
 *   store.c             actions on the store
 *   disk-return.c       waits until a full or slow disk can be used again
 *   missing-files.c     notices and saves files that were deleted or replaced
 *   connection.c        opens and closes the connections of clients
 *   request.c           the steps of a client's request
 *   client.c            requests whose caller waits, as nbdkit's threads do
 *   calls.c             requests whose caller gets a callback
 *   lend.c              lets the local proxy read the copy itself
 *   holder.c            clients=one: host names and messages
 *   status.c            status, statistics and export description
 *   admin.c             commands of the administrator
 *   events.c            the list of recent events
 *   milestones.c        the events that "duetctl history" shows
 *   load.c              the totals for "duetctl top"
 *   log.c               the log
 *   snapshot.c          snapshot actions, and the lists of both nodes
 *   snapshot-command.c  commands for snapshots
 *   snapshot-fetch.c    fetches the snapshots that only the peer has
 *   snapshot-transfer.c the frames for that, in both directions
 *   snapshot-status.c   the snapshots in the status
 *   snapshot-missed.c   deletions that the peer has missed
 *   snapshot-names.c    finds a snapshot by name
 *   snapshot-void.c     makes a list of changes void on both nodes
 *   snapshot-read.c     clients that read a snapshot
 *   etcd-key.c          requests to etcd, for arbiter=etcd
 *   peer.c              frames from the peer
 *   apply.c             writes the peer's data frames
 *   sync.c              makes the peer's writes durable
 *   frames.c            frames to the peer
 *   chunk.c             reads and compares the chunks of a resync
 *   queue-file.c        shares the resync queue with the host's other nodes
 *   repair.c            fetches unreadable blocks from the peer
 *   fill.c              computes missing checksums in the background
 *   missed-file.c       keeps what the peer has missed across a restart
 *   map-memory.c        returns the memory of cleared maps to the system
 *   core-clock.c        the core's clock
 *
 * LOCK in comments means engine->lock.  LOCK guards the core and the fields
 * whose comment says so.  LOCK is never held across a system call that may
 * block.  The link, the store and the jobs have internal locks.  LOCK must not
 * be taken while one of those is held.
 */
#ifndef DUET_ENGINE_INTERNAL_H
#define DUET_ENGINE_INTERNAL_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "engine.h"
#include "exportname.h"
#include "base/jobs.h"
#include "base/latency.h"
#include "base/stalls.h"
#include "link/link.h"
#include "core/resync/resync-queue.h"
#include "core/structures/bitmaps.h"
#include "snapshot/snapshot.h"
#include "store/store.h"

/* Appended to the text of store_changed_why. */
#define ENGINE_CHANGED "all data will be compared with the peer's copy"

#define ENGINE_NO_THREADS                                              \
  "the system refuses new threads, so this node is slower, and new "   \
  "connections to its NBD port fail, also those of a failover: raise " \
  "TasksMax= of its unit or slice, end other tasks, or free some memory"

enum {
  /* Limits on the number and total size of the peer's frames in one batch
   * (struct engine_batch).
   */
  ENGINE_SYNC_FRAMES = 512,
  ENGINE_SYNC_BYTES = 8 * 1024 * 1024,
  /* If a write of at least this size must be durable, its writeback starts at
   * once, before the fdatasync.  Smaller writes are better batched.
   */
  ENGINE_WRITEBACK_BYTES = 128 * 1024,
  /* A batch that needs an fdatasync ends at this size.  If more frames are
   * waiting, a job does the fdatasync while the receiver thread continues.
   */
  ENGINE_BACKGROUND_SYNC_BYTES = 128 * 1024,
  ENGINE_LINE = 768,    /* longest line for the log */
  ENGINE_REFUSED = 320, /* longest message about a refused link */
  ENGINE_SLOW_MS = 500, /* the status reports writes that wait this long */
  /* A failure to connect is logged after it has occurred this many times in a
   * row, which takes 1 to 2 s.
   */
  ENGINE_FAILURES = 8,
  ENGINE_LOGGED = 8,  /* log lines remembered to avoid repeats */
  ENGINE_HASHES = 64, /* blocks in a chunk */
  /* Interval at which a waiting request checks whether its client has
   * disconnected.
   */
  ENGINE_WAIT_MS = 500,
  /* If single requests are acknowledged within this time of each other, the
   * client is taken to be writing steadily at queue depth 1.
   */
  ENGINE_DEPTH_ONE_US = 4000,
  ENGINE_IO_BATCH = 64,     /* writes of clients in one job */
  ENGINE_CALL_THREADS = 32, /* limit for each kind of job in calls.c */
  ENGINE_SAMPLES = 10,      /* samples for the speed of a resync */
  ENGINE_SAMPLE_MS = 500,
  ENGINE_RANGES = 512, /* changed ranges in one reply */
  /* How many labels (id, name, time) of pending snapshots are remembered. */
  ENGINE_LABELS = 8,
  ENGINE_FRAMES_AWAITED = 1 << 16, /* flag in frames_out: the worker sleeps */
  /* Longer frames are sent without batching. */
  ENGINE_BATCHED_BYTES = 16 * 1024,
  /* The link is closed if more frames than this are queued because the peer
   * does not read them.  A healthy peer stays below 1 % of the limit.
   */
  ENGINE_UNREAD_MAX = 8192,
};

/* Frames of LINK up to SEQ that this node has written, and not yet reported as
 * durable to the core.
 */
struct engine_batch {
  uint32_t link;
  uint64_t seq;
  uint32_t frames;
  uint64_t bytes;
  bool sync; /* at least one frame needs an fdatasync */
  int error; /* errno of a failed write or read, or 0 */
};

/* State of the job that makes the peer's writes durable while the receiver
 * thread continues (sync.c).
 */
struct engine_syncing {
  bool running;
  struct engine_batch next; /* the batch that the job syncs and reports next */
};

/* Work that is deferred until LOCK is released.  Each step of the core may add
 * work, and engine_unlock_and_send does all of it.
 */
struct engine_deferred {
  /* True if the queued frames must be sent at once. */
  bool flush;
  /* Number of small queued frames that may wait to be sent together with later
   * ones.  The core decides how long.
   */
  uint32_t batched;
  /* Slots of the requests whose workers must be woken. */
  uint32_t woken[CORE_REQUESTS_MAX], woken_count;
  /* Slots of the calls whose local I/O is due. */
  uint32_t local[CORE_REQUESTS_MAX], local_count;
  struct engine_call *finished;
  uint32_t drop_link; /* number of the link to close; 0: none */
};

/* A frame in the send queue, and the buffer to release when it has been sent.
 */
struct out_frame {
  struct link_frame link; /* must be the first field */
  struct engine *engine;
  /* The slot of the request or chunk whose buffer has the payload.  An unused
   * field is NO_SLOT.
   */
  uint32_t request;
  uint32_t chunk;
  /* True if the frame is part of a struct engine_request, and must not be
   * freed.
   */
  bool embedded;
  bool counted; /* the frame is counted in engine->unread */
};

/* A client's request.
 *
 * To wait, its worker sets "asleep" under LOCK and then waits for "wake".  A
 * thread that changes the request clears "asleep", and posts "wake" once after
 * it has released LOCK.
 *
 * To wait for its frames, the worker sets ENGINE_FRAMES_AWAITED in frames_out
 * instead.  The thread that releases the last frame posts "wake".
 *
 * The request of a call (calls.c) has no worker, and never uses "wake".
 */
struct engine_request {
  sem_t wake;
  struct commit_waiter synced; /* waits for the fdatasync of a write */
  /* LOCK guards the following fields. */
  bool local_io_due, done, asleep;
  bool local_sync; /* the local I/O ends with an fdatasync */
  int error;
  uint64_t began_ms;        /* on clock_ms; 0: the slot is free */
  uint64_t epoch;           /* of the generation in which the request began */
  struct core_event event;  /* the original EV_REQUEST */
  void *buffer;             /* data of a read or write */
  uint32_t *sums;           /* from engine_sum_write */
  struct engine_call *call; /* NULL: a worker waits for the request */
  uint64_t local_us;        /* when its local I/O began */
  atomic_uint frames_out;   /* frames that refer to buffer */
  struct out_frame frame;
};

struct engine_conn {
  struct engine *engine;
  uint32_t slot;
  sem_t wake;
  /* The fields from "open" to "idle" are written under LOCK. */
  atomic_bool open;
  bool done;          /* the core has accepted or refused the client */
  int error;          /* errno of a refusal, or 0 */
  enum reason reason; /* why the client was refused */
  /* The client's newer session, if that caused the refusal, else 0. */
  uint64_t newest;
  /* clients=one: the client's number.  Newer clients have higher ones. */
  uint64_t turn;
  struct gen_id gen; /* in which the client was accepted */
  /* The client's name as shown in the status output; empty if it is unknown. */
  char client[ENGINE_CLIENT];
  int socket; /* as in struct engine_client */
  bool is_proxy;
  enum export_rival rival; /* at the time when the client was accepted */
  bool is_granted;         /* the proxy may answer writes early */
  /* The proxy has a descriptor of the data file with this store_file_number. */
  bool is_lent;
  uint64_t lent_file;
  uint64_t ended_ms; /* when the core ended the connection; 0: it has not */
  bool idle;         /* the client is a proxy without a client of its own */
  /* The remaining fields are for a connection to a snapshot.  Such a connection
   * is allocated separately, not in engine->conns.
   */
  uint64_t snapshot; /* id of the snapshot; 0: a connection to the volume */
  uint64_t since;    /* id of the snapshot to compare with, or 0 */
  uint64_t size;
  struct snapshot_label label;
};

/* Data frames from the peer that cannot be written yet (see apply.c). */
struct frame_queue {
  uint32_t count;
  uint64_t bytes; /* of all payloads */
  struct wire_frame frames[ENGINE_SYNC_FRAMES];
  uint8_t *payloads[ENGINE_SYNC_FRAMES];
};

struct engine_snapshot_list {
  uint32_t count;
  struct snapshot_info list[SNAPSHOTS_MAX];
};

/* A snapshot that this node deleted, or whose data it freed.  The peer may
 * still have to do the same (snapshot-missed.c).
 */
struct engine_missed {
  uint64_t id;
  uint64_t sent_ms;  /* when the change was last sent to the peer; 0: never */
  uint32_t pause_ms; /* until the next attempt */
  bool is_confirmed;
};

/* The peer's request for a difference. */
struct engine_asked {
  uint32_t link; /* 0: there is no request */
  uint64_t number;
  uint8_t request[SNAPSHOT_REQUEST];
};

/* The state of snapshot-transfer.c. */
struct engine_transfer {
  pthread_cond_t wake; /* an answer has arrived, or the link may be lost */
  uint64_t requests;   /* number of this node's last request */
  uint64_t awaited;    /* the same, while its answer is missing; otherwise 0 */
  uint8_t *answer;     /* NULL: none */
  size_t answer_length;
  struct engine_asked asked;
  bool answering;  /* a job answers the peer's requests */
  uint64_t due_us; /* resync-rate= allows the next answer at this time */
};

/* The state of snapshot-fetch.c. */
struct engine_fetch {
  bool running, again;       /* a job exists; another one must follow it */
  char name[SNAPSHOT_NAME];  /* the snapshot that is being fetched, or "" */
  int error;                 /* why the last attempt has failed, or 0 */
  uint64_t delay_ms, due_ms; /* of the next attempt */
};

struct engine_snapshots {
  /* These two do not change after engine_new. */
  struct snapshots *store;
  char why[ENGINE_LINE]; /* why some snapshots could not be opened, or "" */
  struct engine_transfer transfer;
  struct engine_fetch fetch;
  atomic_uint reclaims; /* requests to free space that are not finished */
  /* A thread takes this mutex before it reads the list of snapshots from the
   * store, and releases it after it has passed the result to the core.  So an
   * older result cannot replace a newer one.  Taken before engine->lock.
   */
  pthread_mutex_t polling;
  struct snapshot_label labels[ENGINE_LABELS];
  uint32_t labels_noted;
  /* The snapshots of this node, as sent to the peer, and those of the peer. */
  struct engine_snapshot_list local, peer;
  bool peer_list_known; /* the peer has sent its list on the present link */
  /* The snapshot that the peer creates and has not listed yet, or 0. */
  uint64_t peer_creates;
  /* The snapshots for which the peer missed a "delete" or "release" command.
   * This is a copy of the list that the store keeps.
   */
  struct engine_missed missed[SNAPSHOTS_MISSED];
  uint32_t missed_count;
  bool forgets_confirmed; /* this copy was discarded, see snapshot-missed.c */
  uint64_t disk_bytes, free_bytes; /* space used by snapshots; free space */
  bool nearly_full;
  uint64_t gave_way_s;    /* see snapshots_scheduled_gave_way_s */
  uint32_t damaged_count; /* see snapshots_count_damaged */
  /* snapshots_rollback and snapshots_limit, as last reported to the core. */
  uint64_t rollback;
  uint64_t limit;
  atomic_bool ending; /* the node is stopping; read without LOCK */
};

/* A resync chunk's buffers. */
struct engine_chunk {
  uint8_t *data;                             /* BITMAPS_CHUNK bytes */
  uint8_t hashes[ENGINE_HASHES * WIRE_HASH]; /* the peer's hash of each block */
  atomic_uint frames_out;
};

/* The request to the peer for a block that this node cannot read. */
struct engine_repair {
  /* Serializes repairs and changes of the data file's size, because a bad
   * sector accepts only a write of its whole block.  Taken before engine->lock.
   */
  pthread_mutex_t lock;
  /* The following fields are guarded by engine->lock, not by the mutex above.
   */
  /* The link on which the request was sent; 0 if that link is lost or no
   * request is pending.
   */
  uint32_t link;
  uint64_t number; /* identifies the request; the reply repeats it */
  bool answered;
  /* Bytes in the reply; 0 if the peer cannot read the block either. */
  uint32_t length;
  enum block_state state;
  uint8_t content[STORE_BLOCK];
};

/* The state of fill.c. */
struct engine_fill {
  struct jobs *jobs;
  _Atomic uint64_t read_bytes;
  /* LOCK guards the following fields. */
  pthread_cond_t wake;
  bool is_running;
  bool is_queued; /* it has so much to do that it uses the resync queue */
};

/* Samples of a resync's progress, newest last, to compute its speed. */
struct engine_samples {
  uint64_t started_ms; /* start time of the sampled resync */
  uint32_t count;
  struct {
    uint64_t ms, left_bytes;
  } list[ENGINE_SAMPLES];
};

/* The state of queue-file.c. */
struct engine_queue {
  struct jobs *jobs;
  /* Only the job uses the next four fields. */
  int fd;         /* -1: the file is not open */
  uint32_t index; /* of this node's entry */
  int error;      /* errno of the last update, or 0 */
  struct resync_queue state;
  /* LOCK guards the following fields. */
  bool updating; /* the job is queued or running */
  uint64_t due_ms;
  uint64_t active_until_ms; /* so long, the timer polls for the next update */
  uint64_t seen_answer_ms;  /* the slow call that has last woken the timer */
  /* Values of the last update. */
  enum queue_work work;
  uint64_t requests, told_answer_ms;
  uint32_t position;
  bool waits, yields;
  uint64_t
    answered_ms; /* when the disk last answered another node (clock_ms) */
};

/* Totals for "duetctl top", besides those of the clients' requests. */
struct engine_work {
  _Atomic uint64_t metadata_us;   /* spent in saving it */
  _Atomic uint64_t replica_bytes; /* clients' writes that the peer has sent */
  /* Of resyncs and comparisons: */
  _Atomic uint64_t read_bytes, written_bytes, sent_bytes;
};

/* The administrator's command that is being carried out. */
struct engine_command {
  pthread_cond_t wake; /* broadcast when "done" or "turn" changes */
  /* Each command draws a ticket, and runs when "turn" has that number. */
  uint64_t tickets, turn;
  bool done;
  int error;
  enum reason reason;
};

/* A ring of the last events.  Event N is at index (N - 1) % ENGINE_EVENTS. */
struct engine_events {
  uint64_t count;   /* number of events since the start */
  uint64_t changes; /* value of core_changes when "shown" was updated */
  struct core_view shown;
  struct gen_id gen; /* the newest durable generation */
  struct engine_event list[ENGINE_EVENTS];
  bool had_backup; /* in the newest durable generation */
};

/* The return of a copy whose disk was full or slow, for engine_poll_return. */
struct engine_return {
  uint64_t delay_ms;   /* between the last failure and the return */
  uint64_t due_ms;     /* earliest time of the return; 0: no failure */
  uint64_t resumed_ms; /* time of the last return */
};

/* The state of missing-files.c. */
struct engine_missing {
  struct jobs *jobs;
  /* Only the job that polls the store uses the next two fields. */
  uint64_t check_ms; /* time of the next check */
  bool is_copy;      /* the data or the metadata is missing */
  /* LOCK guards the following fields. */
  uint64_t since_ms; /* when a file was first missed; 0: none is missing */
  const char *path;  /* the file that is reported as missing, or NULL */
  bool is_saving;
  pthread_cond_t ended; /* "is_saving" has become false; CLOCK_MONOTONIC */
  int error;            /* of the last attempt to save the files, or 0 */
  uint64_t retry_ms;
  const char *saved; /* the last file that has come back, or NULL */
  uint64_t saved_ms;
};

/* The state of calls.c.  It does not change after engine_start_calls. */
struct engine_calls {
  struct jobs *io_jobs, *waiting_jobs, *zeroing_jobs;
  void (*done) (void *opaque, struct engine_call *list);
  void *opaque;
};

struct engine {
  struct engine_config config;
  struct store *store;
  struct tls_context *tls; /* NULL if the link has no TLS */
  struct link *link;
  /* The addresses in listen= and peer=; they do not change. */
  struct paths_text own_addresses, peer_addresses;
  struct jobs *jobs; /* writes metadata, calls fdatasync */
  /* Writes the log.  This queue has its own thread, so that jobs that are stuck
   * on a hung data disk do not delay log messages.
   */
  struct jobs *log_jobs;
  struct jobs *chunk_jobs;    /* reads the chunks of a resync */
  struct jobs *grow_jobs;     /* zeroes the new part of a block device */
  struct jobs *snapshot_jobs; /* frees, fetches and sends snapshots */
  struct arbiter *arbiter;    /* NULL with arbiter=client */
  struct jobs *etcd_jobs;     /* requests to etcd, one thread */
  struct engine_calls calls;
  struct read_page *page;
  int page_fd; /* -1: the page cannot be shared */
  /* Size of the volume for clients; written under LOCK. */
  _Atomic uint64_t size;

  pthread_mutex_t lock;
  /* LOCK guards the following fields. */
  struct core *core;
  /* Not 0 while reads may bypass the core (core_reads_bypass).  Each such
   * period has a new number.  Written under LOCK.  When a call of core_step
   * ends the period, this field is reset to 0 before any of the returned
   * actions is carried out.
   */
  _Atomic uint64_t fast_read_period;
  uint64_t fast_read_periods;
  _Atomic uint64_t deadline_ms; /* core_deadline after the last core_step */
  /* The connection that gets the permit in the page, or NULL. */
  const struct engine_conn *reader;
  bool stopping;
  pthread_cond_t timer_wake; /* CLOCK_MONOTONIC */
  uint64_t timer_target;     /* when the timer wakes up next, in ms */
  pthread_cond_t slot_free;
  uint32_t free_requests[CORE_REQUESTS_MAX], free_request_count;
  LIST_HEAD (, engine_watch) watches;
  uint32_t free_conns[CORE_CONNS_MAX], free_conn_count;
  /* When a client was last refused for lack of connection slots, and for lack
   * of file descriptors; 0: never.
   */
  _Atomic uint64_t conn_limit_ms, fd_limit_ms;
  /* From engine_note_client_mtu; under the lock.  0: there is no limit. */
  int client_segment;
  char client_with_mtu[PATHS_TEXT];
  struct engine_conn conns[CORE_CONNS_MAX];
  struct engine_request requests[CORE_REQUESTS_MAX];
  struct engine_chunk chunks[CORE_CHUNKS_MAX];
  uint64_t random;
  /* Broadcast when apply_seq, dropped_link, "syncing", "repair" or the node's
   * state changes.
   */
  pthread_cond_t applied;
  uint32_t apply_link, dropped_link;
  enum reason drop_reason; /* why dropped_link was dropped */
  /* The core allows the frames of apply_link up to this number to be written.
   */
  uint64_t apply_seq;
  uint64_t apply_sync_seq; /* the last of them that needs an fdatasync */
  struct engine_syncing syncing;
  bool polling; /* run_poll is queued or running */
  /* Only for run_poll: the next release of memory, and core_cleared_regions at
   * the last one.
   */
  struct engine_map_memory {
    uint64_t next_ms, cleared;
  } map_memory;
  uint32_t sync_jobs; /* ACT_SYNC_STORE and ACT_FLUSH_STORE in progress */
  struct engine_return back;
  struct engine_missing missing;
  /* True if another program has changed the data (store_changed_why), and the
   * copies have not been in sync since.
   */
  bool changed;
  struct store_space space; /* disk space at the last poll */
  /* Recent log lines, kept to suppress duplicates.  Without this list, the same
   * line would be logged each time a refused peer tries to connect.
   * engine_log_state_locked clears the list.
   */
  char logged[ENGINE_LOGGED][ENGINE_LINE];
  uint32_t logged_count;
  enum core_state logged_state;
  /* Why the last attempt to reach the peer failed. */
  char refused[ENGINE_REFUSED];
  uint32_t failures;   /* consecutive failures with that reason */
  uint64_t refused_ms; /* when a link was last refused; 0: never */
  /* True if a link was refused since the last failed attempt to connect. */
  bool refused_again;
  enum reason arbiter_damage; /* what is wrong with the data in etcd */
  char arbiter_reason[ETCD_REASON_MAX];  /* why etcd does not answer, or "" */
  char arbiter_refusal[ETCD_REASON_MAX]; /* why etcd refuses writes, or "" */
  bool etcd_stopped; /* the node is stopping: send no more requests to etcd */
  struct engine_samples samples;
  struct stalls stalls;
  struct engine_work work;
  struct engine_queue queue;
  struct engine_fill fill;
  struct engine_command command;
  struct engine_events events;
  struct engine_snapshots snapshots;
  struct engine_repair repair;
  /* The newest ping, its send time (0 once it is answered), and the last round
   * trip time.
   */
  uint64_t ping_token, ping_us, rtt_us;
  struct engine_deferred deferred;

  /* Only the thread that receives frames uses the next four fields. */
  /* The last time at which an acknowledgement woke a worker whose request was
   * the only one in progress.
   */
  uint64_t depth_one_ack_us;
  struct engine_batch batch;
  struct frame_queue waiting, held;
  uint8_t *hash_buffer; /* BITMAPS_CHUNK bytes */

  /* Number of frames from engine_new_frame that are still in the send queue.
   * Frames with pages of the region map (WIRE_MARKS) are not counted.
   */
  atomic_uint unread;

  pthread_t timer;
  bool running;

  /* Statistics.  They are atomic and need no lock. */
  struct latency rtt;
  struct latency_totals totals[ENGINE_KINDS]; /* use engine_totals */
  atomic_uint_fast64_t errors[ENGINE_KINDS];
};

/* The totals of reads are in the page, because the local proxy adds its own. */
static inline struct latency_totals *
engine_totals (struct engine *engine, enum engine_kind kind)
{
  return kind == ENGINE_READ ? &engine->page->reads : &engine->totals[kind];
}

#define NO_SLOT UINT32_MAX

/* core-clock.c */
uint64_t engine_now_ms (void);
/* From now on, engine_now_ms includes the time in which the machine was paused.
 * engine_paused_ms returns the total of that time.
 */
void engine_watch_pauses (void);
uint64_t engine_paused_ms (void);
/* Converts a time of engine_now_ms for another process. */
struct read_time engine_shared_time (uint64_t ms);
/* Returns the milliseconds since 1970. */
uint64_t engine_wall_ms (void);
/* Returns the CLOCK_MONOTONIC time MS milliseconds from now, for a timed wait.
 */
struct timespec engine_monotonic_after (uint64_t ms);

/* step.c */
/* Passes EVENT to the core and dispatches the resulting actions.  Work that
 * must wait for the release of LOCK is added to engine->deferred.  LOCK is
 * held.
 */
void engine_step_locked (struct engine *engine, struct core_event *event);
/* Like engine_step_locked, for a frame of the peer.  Returns true if the caller
 * must carry out the action *OWN (ACT_HASH or ACT_SNAPSHOT) before the next
 * frame.
 */
bool engine_step_frame_locked (struct engine *engine, struct core_event *event,
                               struct core_action *own);
/* Takes LOCK, then calls engine_step_locked and engine_unlock_and_send. */
void engine_step (struct engine *engine, struct core_event *event);
/* Releases LOCK, then sends the queued frames and wakes the workers whose
 * requests have changed.
 */
void engine_unlock_and_send (struct engine *engine);
uint64_t engine_random_locked (struct engine *engine);
/* The timer thread.  Calls the core at each deadline, until "running" is false.
 */
void *engine_timer (void *engine);

/* store.c */
/* Queues a job for an action on the store; LOCK is held. */
void engine_store_locked (struct engine *engine,
                          const struct core_action *action);
/* Queues the periodic check of the store: file length, free space and
 * snapshots.  LOCK is held.
 */
void engine_poll_store_locked (struct engine *engine);

/* map-memory.c */
/* Called once a second, without LOCK. */
void engine_release_map_memory (struct engine *engine);

/* disk-return.c */
/* A write of the metadata has failed with ERROR.  If the disk is full, waits a
 * moment and returns true: then the caller repeats the write.
 */
bool engine_wait_for_metadata_room (struct engine *engine, int error);
/* Lets a copy return if its disk has room again.  Called once a second. */
void engine_poll_return (struct engine *engine);

/* missing-files.c */
/* Called once a second by the job that polls the store. */
void engine_poll_missing (struct engine *engine);
/* Saves missing files before the node ends.  Call this after the last poll. */
void engine_rescue_at_stop (struct engine *engine);

/* missed-file.c.  Call these while no other thread runs. */
void engine_load_missed (struct engine *engine);
void engine_save_missed (const struct engine *engine);
/* Returns false if there is nothing to report.  LOCK is held. */
bool engine_describe_missing_locked (const struct engine *engine,
                                     char text[ENGINE_REASON]);

/* queue-file.c */
/* Updates this node's entry in the resync queue, if that is due.  Returns the
 * time at which the timer must call again.  LOCK is held.
 */
uint64_t engine_poll_queue_locked (struct engine *engine);
/* Returns a number that changes with each read or write of a client. */
uint64_t engine_count_requests_locked (struct engine *engine);
/* Wakes the timer if the disk has answered a slow call.  LOCK is held. */
void engine_note_answer_locked (struct engine *engine);

/* log.c */
void engine_log (struct engine *engine, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Logs a line, unless it is in engine->logged; LOCK is held. */
void engine_log_once_locked (struct engine *engine, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Logs the state and its reason; LOCK is held. */
void engine_log_state_locked (struct engine *engine);

/* request.c */
/* Returns the checksums of a write, for the link and the store.  Returns NULL
 * if it has a part of a block.  The request frees them.
 */
uint32_t *engine_sum_write (const void *buffer, uint64_t offset,
                            uint64_t length);
/* Takes a free slot, reports EVENT to the core, and returns the slot.  CALL is
 * NULL if this thread will wait for the request.  LOCK is held.
 */
uint32_t engine_begin_request_locked (struct engine_conn *conn,
                                      struct core_event *event, void *buffer,
                                      uint32_t *sums, struct engine_call *call);
void engine_end_request_locked (struct engine *engine, uint32_t slot);

/* A request that uses the disk without a slot, such as a read of a snapshot.
 * While it is watched, the status reports it if it hangs.
 */
struct engine_watch {
  LIST_ENTRY (engine_watch) entry;
  struct engine *engine;
  uint64_t began_ms;
};

/* LOCK is not held.  Neither function changes errno. */
void engine_begin_watch (struct engine *engine, struct engine_watch *watch);
void engine_end_watch (struct engine_watch *watch);

/* Watches the request until the end of the block. */
#define WATCH_REQUEST(engine)                                             \
  __attribute__ ((cleanup (engine_end_watch))) struct engine_watch watch; \
  engine_begin_watch (engine, &watch)

/* Returns the time at which the oldest request began, or NOW_MS if there is
 * none.  Both are times of clock_ms.  LOCK is held.
 */
uint64_t engine_oldest_request_locked (const struct engine *engine,
                                       uint64_t now_ms);
/* Carries out ACT_LOCAL for at most ENGINE_IO_BATCH requests, and reports that
 * to the core.  LOCK is not held before, and is held afterwards.
 */
void engine_do_local_io (struct engine *engine, const uint32_t *slots,
                         uint32_t count);
/* Adds a request to the statistics.  Returns its result R, and preserves errno.
 */
int engine_count_request (struct engine *engine, enum engine_kind kind,
                          uint64_t began_us, uint64_t length, int r);
/* The store calls this when the fdatasync for the clients' writes in LIST has
 * finished.  ERROR is its errno, or 0.
 */
void engine_on_synced (void *engine, struct commit_waiter *list, int error);

/* calls.c */
/* Queues jobs for ACT_LOCAL of the calls in SLOTS. */
void engine_start_local_io (struct engine *engine, const uint32_t *slots,
                            uint32_t count);
/* Carries out ACT_COMPLETE; LOCK is held.  If frames still refer to the call's
 * buffer, the call ends after engine_call_frames_done.
 */
void engine_complete_call_locked (struct engine *engine, uint32_t slot);
void engine_call_frames_done (struct engine *engine, uint32_t slot);

/* lend.c; LOCK is held. */
void engine_publish_permit_locked (struct engine *engine);
/* Disconnects the proxies that have a descriptor of a former data file. */
void engine_recall_copy_locked (struct engine *engine);

/* admin.c: engine_admin in three parts, for callers that need more than one
 * action in their turn.  Call them without LOCK.
 */
void engine_begin_turn (struct engine *engine);
int engine_run_command (struct engine *engine,
                        const struct core_command *command, char *error,
                        size_t error_size);
void engine_end_turn (struct engine *engine);

/* status.c */
/* Writes to TEXT why the node is in the state shown in VIEW, adding details
 * that only the engine knows.  LOCK is held.
 */
void engine_reason_locked (const struct engine *engine,
                           const struct core_view *view,
                           char text[ENGINE_REASON]);
/* The fields of the export description that depend on the client
 * (exportname.h).
 */
struct engine_open_result {
  const char *why; /* why the client was refused; NULL if it was accepted */
  uint64_t newest;
  uint64_t turn;
  struct gen_id gen; /* epoch 0 unless the client was accepted */
  bool fenced;
  enum export_rival rival;
  bool is_granted;
  enum gen_fate fate;
  bool pending;
};
void engine_describe_to (struct engine *engine,
                         const struct engine_open_result *result, char *text);
/* Samples the progress of a resync.  The timer calls this; LOCK is held. */
void engine_sample_locked (struct engine *engine, uint64_t now_ms);

/* events.c: records the node's start, and any change of status after a call of
 * core_step.
 */
void engine_started_locked (struct engine *engine);
void engine_report_changes_locked (struct engine *engine);

/* holder.c */
/* Size of the buffer for the text that says which host has the right to write,
 * and since when.
 */
enum { ENGINE_HOLDER = 80 };
void engine_read_turn (const struct engine *engine,
                       const struct export_ask *ask,
                       const struct engine_client *who, struct core_open *open);
void engine_refusal_locked (const struct engine *engine, enum reason reason,
                            char text[ENGINE_REASON]);
bool engine_holder_changed (const struct gen_holder *before,
                            const struct gen_holder *now);
void engine_holder_message (const struct gen_holder *now,
                            char text[ENGINE_REASON]);

/* etcd-key.c */
/* Queues ACT_KEY_READ or ACT_KEY_CAS for the thread that talks to etcd.  LOCK
 * is held.
 */
void engine_ask_arbiter_locked (struct engine *engine,
                                const struct core_action *action);

/* A format string: %s is etcd's reason. */
#define ENGINE_READ_ONLY_ETCD                                                \
  "etcd refuses writes, so neither node could take over: see \"etcd is the " \
  "arbiter\" in docs/problems.md (%s)"

#define ENGINE_SNAPSHOTS_LOST                                             \
  "snapshots of this node are lost, the volume is not affected: duetctl " \
  "snapshot list shows which, and why; with space, the node fetches the " \
  "peer's copies; delete those that both nodes have lost"
#define ENGINE_SNAPSHOTS_FULL                                                \
  "the disk of this node's snapshots is nearly full: when it is full, they " \
  "are dropped to make space for the volume; delete or release some, or "    \
  "make space"
#define ENGINE_SNAPSHOTS_FULL_KEEP                                             \
  "the disk of this node's snapshots is nearly full: when it is full, writes " \
  "fail; delete or release some snapshots, or make space"

/* snapshot-status.c */
/* Adds the snapshots' statistics and warnings to STATUS; LOCK is held. */
/* Is the unfinished rollback a return from a mirror? */
bool engine_is_returning_locked (const struct engine *engine);
void engine_snapshot_status_locked (const struct engine *engine,
                                    struct engine_status *status);
const char *engine_snapshots_full_text (const struct engine *engine);
/* Counts the nodes that have a snapshot in its best state.  HERE and THERE are
 * NULL if that node does not list the snapshot.
 */
unsigned engine_snapshot_copies (const struct snapshot_info *here,
                                 const struct snapshot_info *there);

/* snapshot-fetch.c */
/* Looks for snapshots to fetch.  Call this now and then, and whenever the link
 * or a list of snapshots has changed.  LOCK is held.
 */
void engine_fetch_locked (struct engine *engine);
bool engine_is_barrier (const struct snapshot_label *label);
const char *engine_fetch_error (int error);

/* snapshot-transfer.c */
/* The "ask" of struct snapshot_peer.  Fails with ENOTCONN if LINK is lost. */
int engine_ask_difference (struct engine *engine, uint32_t link,
                           const uint8_t *request, const uint8_t **answer,
                           size_t *length);
/* Frees the last answer; LOCK is held. */
void engine_forget_difference_locked (struct engine *engine);
/* Handles WIRE_DIFFERENCE_REQUEST and WIRE_DIFFERENCE; LOCK is held. */
void engine_on_difference_locked (struct engine *engine, uint32_t link,
                                  const struct wire_frame *frame,
                                  const uint8_t *payload);

/* snapshot.c */
void engine_start_snapshots (struct engine *engine);
/* Remembers the label of a snapshot until the snapshot is created.  LOCK is
 * held.
 */
void engine_note_label_locked (struct engine *engine,
                               const struct snapshot_label *label);
/* Must the operation WHAT (enum wire_snapshot) run in order with the peer's
 * data frames?
 */
bool engine_snapshot_is_ordered (uint64_t what);
/* Reports changes of this node's snapshots to the core.  If SEND is true, also
 * resends snapshot commands that the peer missed (snapshot-missed.c).
 */
void engine_poll_snapshots (struct engine *engine, bool send);
/* Is this the snapshot of an overruled state?  It stays on one node. */
bool engine_is_overruled (const struct snapshot_label *label);
/* Makes the snapshot ID of the overruled state.  Returns 0 or -1. */
int engine_keep_overruled (struct engine *engine, uint64_t id);
/* Reports the oldest such snapshot as a problem. */
void engine_warn_of_overruled_locked (const struct engine *engine,
                                      struct engine_status *status);
/* Queues a job for an ACT_SNAPSHOT; LOCK is held. */
void engine_snapshot_locked (struct engine *engine,
                             const struct core_action *action);
/* Carries out an ACT_SNAPSHOT in this thread; LOCK is not held. */
void engine_run_snapshot (struct engine *engine,
                          const struct core_action *action);
/* Measure, encode and decode the payload of WIRE_SNAPSHOT and WIRE_SNAPSHOTS;
 * LOCK is held.
 */
size_t engine_snapshot_payload (const struct engine *engine,
                                const struct core_action *action);
void engine_fill_snapshot_locked (const struct engine *engine,
                                  const struct core_action *action,
                                  uint8_t *payload);
void engine_receive_snapshots_locked (struct engine *engine,
                                      const struct wire_frame *frame,
                                      const uint8_t *payload);

/* connection.c */
/* Has the client of the connection in SLOT disconnected? */
bool engine_client_is_gone (struct engine *engine, uint32_t slot);
/* Waits for WAKE.  Periodically checks whether the client of connection SLOT
 * has disconnected or the server is stopping, because nbdkit can neither close
 * the connection nor exit while a request waits.  In that case, reports
 * EV_HANGUP and returns false.
 */
bool engine_wait_for_wake (struct engine *engine, sem_t *wake, uint32_t slot);
/* Records why the last open in this thread was refused.  The client gets REASON
 * if it then lists the exports.  REASON may be NULL.
 */
void engine_note_refusal (const char *reason);

/* snapshot-void.c */
/* Makes the newest list of changes void, and logs WHY.  LOCK is not held. */
void engine_void_changes (struct engine *engine, const char *why);
/* Makes the lists void that are void at the peer.  LOCK is not held. */
void engine_check_void_lists (struct engine *engine);
/* Queues a job for that, if there is such a list. */
void engine_schedule_void_check_locked (struct engine *engine);

/* snapshot-read.c */
struct engine_conn *engine_open_snapshot (struct engine *engine,
                                          const char *name, char *error,
                                          size_t error_size);
void engine_close_snapshot (struct engine_conn *conn);

/* snapshot-names.c */
/* Returns the entry of LIST with this ID, or NULL. */
const struct snapshot_info *
engine_listed_snapshot (const struct engine_snapshot_list *list, uint64_t id);
/* Finds a snapshot of either node by its name or id.  On failure, returns NULL
 * with a message in ERROR, and errno ENOENT (there is none) or ENOTUNIQ (there
 * are two).  LOCK is held.
 */
const struct snapshot_label *
engine_find_snapshot_locked (const struct engine *engine, const char *name,
                             char *error, size_t error_size);
/* Finds a snapshot of this node.  Returns 0, or -1 with a message in ERROR. */
int engine_find_snapshot_here (struct engine *engine, const char *name,
                               struct snapshot_info *info, char *error,
                               size_t error_size);
/* Finds a snapshot of either node, or returns NULL.  LOCK is held. */
const struct snapshot_label *
engine_snapshot_by_id_locked (const struct engine *engine, uint64_t id);
/* Returns the snapshot id for the export "rollback/NAME", or 0. */
uint64_t engine_rollback_id_locked (const struct engine *engine,
                                    const char *name);
/* Returns true if this node deleted snapshot ID and is still waiting for the
 * peer to confirm the deletion.  LOCK is held.
 */
bool engine_is_deleted_locked (const struct engine *engine, uint64_t id);
/* Returns true if this node does not have the peer's newest snapshot. */
bool engine_peer_saves_more (struct engine *engine);

/* snapshot-missed.c */
/* Goes through the snapshot commands that the peer missed, and forgets those
 * that the peer has carried out since.  If SEND is true, sends the next
 * remaining command.
 */
void engine_send_missed (struct engine *engine, bool send);
/* Is there such a command that was never sent again?  LOCK is held. */
bool engine_has_unsent_missed_locked (const struct engine *engine);
/* Copies the result of snapshots_missed to the engine.  LOCK is held. */
void engine_note_missed_locked (struct engine *engine,
                                const struct snapshot_missed *list,
                                uint32_t count);
/* Sets forgets_confirmed if this copy is discarded.  LOCK is held. */
void engine_note_discard_locked (struct engine *engine);

/* peer.c */
extern const struct link_callbacks engine_link_callbacks;

/* apply.c */
/* Has the core allowed data frame SEQ to be written?  If so, notes whether the
 * batch needs an fdatasync.  LOCK is held.
 */
bool engine_may_apply_locked (struct engine *engine, uint64_t seq);
/* Writes or queues FRAME.  MAY_APPLY is the result of engine_may_apply_locked.
 */
void engine_apply_frame (struct engine *engine, const struct wire_frame *frame,
                         const uint8_t *payload, bool may_apply);
/* Call this after each frame.  LAST is true if no further frame has arrived. */
void engine_apply_due (struct engine *engine, bool last);
/* Empties engine->waiting.  Blocks until the core allows each frame. */
void engine_apply_waiting (struct engine *engine);
/* Copies old data to the snapshots, then writes the frames of engine->held. */
void engine_apply_held (struct engine *engine);
/* Drops the queued frames of a link that has ended. */
void engine_apply_abort (struct engine *engine);

/* sync.c */
/* Makes BATCH durable and reports it to the core.  The thread that receives
 * frames calls this.  MORE is true if further frames have arrived.
 */
void engine_sync_batch (struct engine *engine, const struct engine_batch *batch,
                        bool more);

/* frames.c */
/* Carry out ACT_SEND; LOCK is held. */
void engine_queue_locked (struct engine *engine,
                          const struct core_action *action);
/* Allocates a frame, followed by room for PAYLOAD bytes. */
struct out_frame *engine_new_frame (struct engine *engine,
                                    const struct core_action *action,
                                    size_t payload);

/* chunk.c */
/* Carry out ACT_CHUNK. */
void engine_read_chunk (struct engine *engine,
                        const struct core_action *action);
/* Answers a HASH_REQUEST.  An unreadable block gets a hash of all zeros, which
 * never matches, so the source sends the block.  Returns 0, or errno if the
 * disk has failed.
 */
int engine_answer_hash (struct engine *engine, uint32_t link,
                        const struct wire_frame *request);

/* fill.c */
/* Starts to compute missing checksums, if that is due. */
void engine_poll_fill_locked (struct engine *engine);

/* repair.c */
enum engine_repair_result {
  REPAIR_DONE,     /* all blocks can be read */
  REPAIR_ACCEPTED, /* only for the log: the caller gets REPAIR_DONE */
  REPAIR_NO_PEER,  /* a block is unreadable, and the peer is not in sync */
  REPAIR_LOST,     /* a block is unreadable on both nodes */
  REPAIR_AGAIN,    /* the link was lost: restart the request */
  REPAIR_FAILED,   /* the disk has failed */
};
/* Fetches the unreadable blocks of the range from the peer, and rewrites them.
 * If FOR_WRITE is true, repairs only blocks that the write covers partially.
 * The caller holds the range lock.
 */
enum engine_repair_result engine_repair (struct engine *engine, uint64_t offset,
                                         uint64_t length, bool for_write);
/* Like engine_repair.  If no copy of a block is good, makes its best bytes
 * valid.
 */
enum engine_repair_result engine_accept (struct engine *engine, uint64_t offset,
                                         uint64_t length);
/* In a reconcile, the block at OFFSET differs from the peer's.  Takes the
 * peer's if that is what this node had recorded before its crash, copies it
 * to DATA, and returns true.  The caller holds the range lock.
 */
bool engine_restore_hinted (struct engine *engine, uint64_t offset,
                            uint32_t length, uint8_t *data);
/* If the first or last block of the range is unreadable and only partly
 * covered, marks it as invalid.  The backup calls this after a failed write;
 * the primary still has the data.  Returns true if the write may be retried.
 */
bool engine_invalidate_edges (struct engine *engine, uint64_t offset,
                              uint64_t length);
/* Answers a READ_REQUEST of the primary.  Returns 0, or errno if the disk has
 * failed.
 */
int engine_answer_read (struct engine *engine, uint32_t link,
                        const struct wire_frame *request);
/* Wake the thread that waits for a READ_REPLY: the reply has arrived, or the
 * link was lost.  LOCK is held.
 */
void engine_on_read_reply_locked (struct engine *engine,
                                  const struct wire_frame *frame,
                                  const uint8_t *payload);
void engine_end_repair_locked (struct engine *engine);
/* Logs a message about a range, unless it was logged recently. */
void engine_log_range (struct engine *engine, uint64_t offset, uint64_t length,
                       const char *what);

/* milestones.c: called for each new durable generation, and for each change. */
void engine_note_generation_locked (struct engine *engine,
                                    const struct core_view *view);
void engine_note_refusal_locked (struct engine *engine,
                                 const struct engine_conn *conn,
                                 enum reason reason);
void engine_note_state_locked (struct engine *engine,
                               const struct core_view *before,
                               const struct core_view *view);

#endif /* DUET_ENGINE_INTERNAL_H */
