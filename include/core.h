/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * core.h: the state machine of a node.
 *
 * core_step gets an event and returns a list of actions.  The core makes no
 * system call, reads no clock, starts no thread, writes no log, and allocates
 * no memory after core_new.  It sees offsets, lengths and results, but never
 * data.  Any thread may call the core, but the callers must serialize their
 * calls with a mutex.  The simulator runs the same code.
 *
 * The order of actions is a contract: if an action depends on durable data, the
 * core returns it only after the event that reports this data as durable
 * (EV_SB_DURABLE, EV_MAP_DURABLE, EV_STORE_SYNCED, EV_LOCAL_DONE, EV_APPLIED).
 * So different threads may carry out the actions of a list.  There is one more
 * rule: the frames of ACT_SEND are queued in the order in which the core has
 * returned them.
 */
#ifndef DUET_CORE_H
#define DUET_CORE_H

#include <stdint.h>

#include "core/structures/bitmaps.h"
#include "format/bitmaps-sizes.h"
#include "format/generation.h"
#include "format/read-permit.h"
#include "format/meta.h"
#include "format/reasons.h"
#include "wire.h"

struct bitmaps;

enum {
  CORE_REQUESTS_MAX = 1024, /* concurrent client requests */
  CORE_CONNS_MAX = 1024,    /* connections of clients */
  CORE_CHUNKS_MAX = 16,     /* resync chunks in progress */
  CORE_SENT_MAX = 8192,     /* data frames without an acknowledgement */
  CORE_SENT_BYTES_MAX = 64 * 1024 * 1024,
  CORE_ACTIONS_MAX = 4096, /* limit per call of core_step */
  /* A region's bit in the region map may be cleared only after the region has
   * not been written for this long.
   */
  CORE_REGION_IDLE_MS = 10000,
  /* The size of a node's working set.  After a crash, it is compared. */
  CORE_WORKING_SET_BYTES = 1 << 30,
  CORE_EVICT_MS = 60000,
  /* A node's "group" and "burst_writes".  They limit how much more is compared
   * after a crash than without groups (docs/dev/architecture.md, "One write").
   */
  CORE_GROUP_REGIONS = 32,
  CORE_GROUP_BUSY = 4,
  CORE_BURST_WRITES = 512,
  /* Timeout for connecting to the peer while a client waits. */
  CORE_ATTEMPT_MS = 50,
  /* The same before a forced promotion, where a wrong verdict costs data. */
  CORE_PATIENT_MS = 1000,
  /* Longest time between two attempts to reach the peer. */
  CORE_RECONNECT_MS = 250,
  CORE_PAUSED_MS = 10000, /* reconnect interval of a paused link */
  /* Minimum interval between switchovers that clients trigger.  Also the delay
   * before reconnecting after a refused handshake.
   */
  CORE_RETRY_MS = 1000,
  /* Timeouts assume that a disk trims or zeroes at least this many bytes per ms
   * (10 MB/s).
   */
  CORE_ZERO_RATE = 10 * 1024,
  /* Maximum number of ranges in each list of a verify. */
  CORE_DIFFERENCES = 64,
  /* Timeout for the peer's acknowledgements and for this node's disk, in
   * multiples of dead_ms.
   */
  CORE_STALL_FACTOR = 10,
  /* The timeout for one operation on a disk that completes other requests. */
  CORE_BUSY_FACTOR = 50,
  /* A backup with missing files counts for this long, and a primary twice as
   * long.  A small copy is saved sooner, and needs no failover.
   */
  CORE_MISSING_MS = 5000,
  CORE_ARBITER_MS = 1000, /* timeout of an etcd request (ACT_KEY_*) */
  /* Delay before the first retry of an etcd request.  Each retry doubles it. */
  CORE_ARBITER_WAIT_MS = 50,
  /* Interval of the health check of etcd. */
  CORE_PROBE_MS = 5000,
  CORE_SHARED_PROBE_MS = 60000, /* the same, with shares_etcd */
  /* Number of recent pings whose send times are remembered.  A reply to an
   * older ping does not extend the lease.
   */
  CORE_PINGS = 32,
  CORE_SLEEP_BEATS = 10, /* interval of pings on a sleeping link, in beats */
  /* A read that comes this long after the previous request lets the link sleep
   * on.  The heartbeats of an idle proxy are such reads.
   */
  CORE_LONE_READ_MS = 1000,
};

/* Values of the option arbiter=. */
enum core_arbiter {
  ARBITER_CLIENT, /* a client's proxy decides who may serve (the default) */
  ARBITER_ETCD,   /* a key in etcd decides which node may serve */
};

/* Values of the option takeover=. */
enum core_takeover {
  TAKEOVER_PROXY,  /* a proxy may make a backup the primary (the default) */
  TAKEOVER_ANY,    /* any client may */
  TAKEOVER_MANUAL, /* only the operator may */
};

/* Node states as users see them.  A "candidate" has lost the link, and waits
 * until the peer returns, or until a client or etcd chooses it to serve alone.
 */
#define CORE_STATES(X)                                                 \
  X (STATE_WAITING, "waiting") /* no contact with the peer yet */      \
  X (STATE_BACKUP, "backup")                                           \
  X (STATE_SYNCING, "syncing")     /* target of a resync */            \
  X (STATE_PRIMARY, "primary")     /* peer in sync */                  \
  X (STATE_SOLO, "solo")           /* peer's copy is outdated */       \
  X (STATE_CANDIDATE, "candidate") /* lost the link; does not serve */ \
  X (STATE_DIVERGED, "diverged")                                       \
  X (STATE_FAILED, "failed")
#define CORE_STATE_ENUM(name, word) name,
enum core_state { CORE_STATES (CORE_STATE_ENUM) CORE_STATE_COUNT };

/* Values of the option durability=. */
enum core_durability {
  /* A write is durable when it is acknowledged (the default). */
  DURABILITY_WRITE,
  DURABILITY_FLUSH, /* a write is durable after the next flush */
};

/* Values of the option clients=. */
enum core_clients {
  CLIENTS_ANY, /* all clients may write concurrently */
  /* When a client writes, clients that were attached before it are fenced. */
  CLIENTS_ONE,
};

/* Values of the option primary=. */
enum core_primary {
  PRIMARY_ANY,    /* the primary stays where it is (the default) */
  PRIMARY_HOLDER, /* the node on the holder's host becomes primary */
};

/* Values of the option overruled=. */
enum core_overruled {
  OVERRULED_KEEP, /* the copies stay diverged (the default) */
  /* A copy that the peer's take --fence has overruled gets a resync. */
  OVERRULED_RESYNC,
};

struct core_config {
  uint64_t heartbeat_ms; /* heartbeat interval, >= 1 */
  /* The link is closed after this much silence.  Must exceed heartbeat_ms. */
  uint64_t dead_ms;
  uint64_t resync_rate; /* bytes per second, 0: no limit */
  enum core_takeover takeover;
  enum core_arbiter arbiter;
  /* Both are 0 unless the arbiter is etcd.  A primary with a backup may serve
   * for lease_ms after sending a ping that the backup answers.  A backup waits
   * for grace_ms before it takes over.  lease_ms must exceed heartbeat_ms, and
   * grace_ms must be at least core_grace_min (lease_ms).
   */
  uint32_t lease_ms, grace_ms;
  /* Hundreds of nodes may use this etcd, and their cluster watches it. */
  bool shares_etcd;
  /* Identifies the kernel's page cache: changes at each boot.  0: unknown. */
  uint64_t cache_id;
  uint64_t boot;    /* random number, new at each start */
  uint64_t version; /* version of this program, below 2^63 */
  bool alone;       /* peer=none: the volume has only one copy */
  /* The volume has had a copy before, so it must not be created empty. */
  bool has_existed;
  struct bitmaps_group group;
  /* A burst begins if more writes than this wait for their bit in a second. */
  uint32_t burst_writes;
  /* The bits of the most recently written regions stay set, up to this size and
   * up to BITMAPS_WORKING_SET_MAX regions.
   */
  uint64_t working_set_bytes;
  /* At this interval, one of them is cleared for a sample of the data. */
  uint64_t evict_ms;
  enum core_durability durability;
  enum core_clients clients;
  bool write_back; /* needs DURABILITY_FLUSH and CLIENTS_ONE */
  enum core_primary primary;
  /* Only with PRIMARY_HOLDER: the delay of the switchover, at least 1, and the
   * host name that a proxy on this machine reports, padded with zeros.
   */
  uint64_t primary_delay_ms;
  char host[GEN_HOST];
  enum core_overruled overruled;
  /* Unused: overruled-keep= is only accepted, for existing files. */
  uint64_t overruled_keep_ms;
  /* Only with DURABILITY_FLUSH, else 0.  The node flushes when flush_bytes are
   * unflushed, or when the oldest unflushed write is flush_ms old.  Both are at
   * least 1.
   */
  uint64_t flush_bytes, flush_ms;
  /* Id of the snapshot that an unfinished rollback restores; 0: no rollback. */
  uint64_t rollback;
  /* Size of the volume if a rollback has made it smaller than the data files;
   * otherwise 0.
   */
  uint64_t limit;
};

/* Returns the smallest grace= that is safe for the given lease=.  The margin
 * allows each node's clock to drift by 2 % and to round to whole milliseconds.
 */
static inline uint32_t
core_grace_min (uint32_t lease_ms)
{
  return lease_ms + lease_ms / 20 + 2;
}

/* -------------------------------------------------------- arbiter=etcd */

/*
 * The value of the volume's key in etcd, which describes the newest generation.
 * Each attempt to create a generation uses a new random id, so a node that
 * finds that id in etcd knows that its attempt succeeded.
 */
struct arbiter_value {
  uint64_t volume;
  struct gen_id gen;
  /* The previous generation; epoch 0 if none is known. */
  struct gen_id parent;
  uint32_t kind;    /* enum gen_kind */
  uint64_t maker;   /* id of the node that created "gen" */
  uint64_t primary; /* id of the primary node; 0: none yet */
  /* Node ids; the second is 0 if only the primary's copy is up to date. */
  uint64_t members[2];
};

enum arbiter_result {
  /* READ: "value" is the present value.  CAS: the key was changed. */
  ARBITER_DONE,
  /* CAS: the key was not changed, because its revision was not the expected
   * one.  "value" is the present value.
   */
  ARBITER_CONFLICT,
  /* etcd did not answer.  A CAS may have changed the key, or may still do so.
   */
  ARBITER_UNKNOWN,
  /* The request was certainly not carried out: there was no connection, or etcd
   * refused the request before looking at the key.
   */
  ARBITER_UNREACHABLE,
};

struct arbiter_answer {
  enum arbiter_result result;
  uint64_t revision; /* mod revision of the key; 0: there is no key */
  /* True if the content of the key could be parsed into "value". */
  bool understood;
  struct arbiter_value value;
};

/* ------------------------------------------------------------ events */

/* In each comment, "Fields" lists the fields of struct core_event that the
 * event uses.
 */
enum core_event_type {
  EV_START, /* the first event */
  EV_TICK,  /* core_deadline was reached; allowed at any time */
  /* A client connects.  Fields: slot (connection index), open. */
  EV_OPEN,
  /* A connection was closed, and has no requests left.  Fields: slot
   * (connection index).
   */
  EV_CLOSE,
  /* A client sent a request.  Fields: slot (request index), request. */
  EV_REQUEST,
  /* ACT_LOCAL is finished.  After a successful write the data is in the store,
   * and is durable if the action asked for that.
   * Fields: slot (request index), error, lost, again.
   */
  EV_LOCAL_DONE,
  /* The connection to the peer is established, and both nodes have identified
   * themselves.  There is only one link at a time.  Fields: link.
   */
  EV_LINK_UP,
  /* The link ended.  All its frames were applied or dropped, so they cannot
   * change the store any more.  Fields: link, peer_closed.
   */
  EV_LINK_DOWN,
  EV_CONNECT_FAILED, /* an ACT_CONNECT has failed */
  /* A frame arrived.  The caller keeps the payload of a data frame until
   * ACT_APPLY names the frame's seq.
   * Fields: link, frame.  HELLO and ADOPT also set "hello", and other control
   * frames with a payload set "payload".
   */
  EV_FRAME,
  /* ACT_APPLY wrote all frames up to seq, and made them durable if the action
   * asked for that.  Fields: link, seq, error.
   */
  EV_APPLIED,
  /* ACT_PERSIST_SB is finished.  Fields: version, error. */
  EV_SB_DURABLE,
  /* ACT_PERSIST_MAP is finished.  Fields: error. */
  EV_MAP_DURABLE,
  /* ACT_SYNC_STORE is finished.  Fields: version, error. */
  EV_STORE_SYNCED,
  /* ACT_CHUNK is finished.  Fields: slot (chunk index), error, and six masks
   * with one bit per block.  "blocks" were read and differ from the peer's;
   * "zeros" are those of them that are all zeros.  This node cannot read the
   * blocks in "unreadable", and the peer cannot read those in
   * "peer_unreadable".  Those in "repaired" were fetched from the peer, and
   * those in "accepted" were made valid as they are.
   */
  EV_CHUNK_DONE,
  /* The frames of a chunk left the send queue, so the chunk's buffer may be
   * reused.  Fields: slot (chunk index).
   */
  EV_CHUNK_FREE,
  /* A client disconnected while a request was still waiting.  The core aborts
   * the request.  EV_CLOSE follows.  Fields: slot (connection index).
   */
  EV_HANGUP,
  /* The process stops: end all requests that wait.  If the caller finishes the
   * actions that follow, the node's return needs no comparison.
   */
  EV_STOP,
  EV_STORE_SHORT, /* the data file is shorter than the volume */
  /* The administrator gave a command.  Fields: slot (identifies the caller),
   * command.
   */
  EV_ADMIN,
  /* This node is about to close the link, because an error occurred, a frame
   * was invalid, or a new connection replaces the link.  This event is not
   * needed after ACT_DROP_LINK, or if the peer closed the link.  Fields: link.
   */
  EV_LINK_CLOSING,
  /* An ACT_KEY_* is finished.  Fields: version, arbiter. */
  EV_ARBITER,
  /* ACT_FLUSH_STORE is finished.  Fields: version, error. */
  EV_STORE_FLUSHED,
  /* ACT_GROW is finished.  Fields: error, bytes, room.  If a block device is
   * too small (ENOSPC), "bytes" is its size; otherwise 0.  On success, "room"
   * has empty bitmaps for the new size, which the core then owns, or is NULL if
   * the size is unchanged.
   */
  EV_GROWN,
  /* ACT_HOLES is finished.  Fields: version, payload (BITMAPS_PAGE_BYTES, with
   * a bit set for each hole), bytes (the next offset after the range that may
   * have data, or the size).
   */
  EV_HOLES,
  /* ACT_SNAPSHOT is finished, and its result is durable.
   * Fields: slot, link, seq, error.
   */
  EV_SNAPSHOT,
  /* This node's list of snapshots, its rollback state or its size limit has
   * changed.
   * Fields: seq (the new value of "rollback" in struct core_config), bytes (the
   * new value of "limit").
   */
  EV_SNAPSHOTS,
  /* The peer may have missed a snapshot operation, so the core sends the
   * operation again.  Ignored unless core_may_send_missed returns true.
   * Fields: seq (snapshot id), version (WIRE_SNAPSHOT_DELETE or
   * WIRE_SNAPSHOT_RELEASE).
   */
  EV_SNAPSHOT_MISSED,
  /* An ACT_PERSIST_* has found the disk full.  It stays in flight until there
   * is room, and this event is repeated meanwhile.  Fields: error.
   */
  EV_METADATA_FULL,
  /* The slow disk has finished all operations.  Or the full disk has room
   * again, and the page cache has only data that is on the disk.  Or the
   * missing files are saved.  Ignored if core_awaits_store returns
   * SETBACK_NONE.
   */
  EV_STORE_BACK,
  /* The disk has finished a part of a long fdatasync, or of long work for the
   * snapshots.  So the operations in progress do not count as hung.
   */
  EV_STORE_PROGRESS,
  /* The host's resync queue limits the resync that this node sends.  The limit
   * expires unless the event is repeated.  Fields: budget.
   */
  EV_BUDGET,
  /* The open data or metadata file was deleted or replaced, so a restart would
   * lose this copy.  This event is repeated until the file is saved.
   * Fields: version (for how many ms the file has been missing).
   */
  EV_STORE_MISSING,
  /* The disk has completed requests, perhaps only those of other volumes.  This
   * event is needed only while core_disk_is_late returns true.
   */
  EV_STORE_BUSY,
  /* A program asks for the status.  A sleeping link sends a ping, so that the
   * next status shows whether the peer is alive.
   */
  EV_STATUS,
};

/* Commands of the administrator. */
enum core_admin {
  ADMIN_SWITCH,  /* switch over: another node becomes primary */
  ADMIN_FORCE,   /* this node serves alone, even if the peer has newer data */
  ADMIN_DISCARD, /* discard this copy after the two have diverged */
  ADMIN_VERIFY,  /* begin to check and compare the copies */
  ADMIN_VERIFY_STOP,
  ADMIN_PAUSE,  /* end the link until ADMIN_RESUME */
  ADMIN_RESUME, /* connect again */
  ADMIN_RESYNC, /* compare the peer's whole copy and make it equal */
  ADMIN_RESIZE, /* begin to enlarge the volume to "size" bytes */
  /* Run a snapshot operation on both nodes.  The fields "snapshot" and "id" of
   * struct core_command select the operation and the snapshot.
   */
  ADMIN_SNAPSHOT,
  ADMIN_SAVE, /* begin to write the metadata again, which tests the disk */
  ADMIN_KINDS,
};

struct core_command {
  enum core_admin kind;
  /* SWITCH: the node that becomes primary. */
  enum { ADMIN_TO_OTHER, ADMIN_TO_ME, ADMIN_TO_PEER } to;
  /* SWITCH: proceed even if clients without a proxy lose their connection. */
  bool end_plain;
  /* FORCE: proceed even if the peer's copy is better, or may be. */
  bool any_copy;
  bool repair;   /* VERIFY: make the copies equal */
  bool accept;   /* VERIFY: make blocks without a good copy valid as they are */
  bool one_copy; /* VERIFY: a node that serves alone may check its own copy */
  uint64_t rate; /* VERIFY: bytes per second; 0: no limit */
  /* RESIZE, ROLLBACK: the new size in bytes.  With ROLLBACK, 0 keeps the size.
   */
  uint64_t size;
  /* SNAPSHOT: the operation to run; never WIRE_SNAPSHOT_ASK.  RESERVE, HOLD and
   * COMMIT create a snapshot in steps, and CANCEL ends such a creation.
   */
  enum wire_snapshot snapshot;
  /* SNAPSHOT: id of the snapshot.  MAKE needs an unused id.  ROLLBACK with id 0
   * ends the rollback.
   */
  uint64_t id;
};

enum core_request_kind {
  REQ_READ,
  REQ_WRITE,
  REQ_TRIM,
  REQ_ZERO,
  REQ_FLUSH,
};

struct core_range {
  uint64_t offset, length;
};

/* How many bytes at the beginning and at the end of a request were holes of
 * this node's copy.  Each may be the whole length, and either may be too small.
 */
struct core_hole_edges {
  uint64_t head, tail;
  uint64_t found_ms; /* when the search began */
};

/* What a client reports when it connects (see exportname.h). */
struct core_open {
  bool proxied;
  /* The id of a proxy is not 0.  With CLIENTS_ONE, a client without a proxy has
   * an id that stands for its host.
   */
  uint64_t client;
  uint64_t session; /* proxied: session number, from 1 */
  /* Newest generation in which the client was served; epoch 0: none. */
  struct gen_id shown;
  bool unreachable; /* the client cannot reach the primary */
  bool idle;        /* the client is a proxy without a client of its own */
  /* Id of the snapshot that this client restores; 0 for an ordinary client. */
  uint64_t rollback;
  /* Only with CLIENTS_ONE: */
  char host[GEN_HOST]; /* host of the client; not empty */
  /* The client's fencing token (holder.c); 0 requests a new one. */
  uint64_t turn;
  /* Make this client the volume's only writer now, not at its first write. */
  bool take;
  /* With "take": an operator or a cluster manager says that the peer's machine
   * is switched off.
   */
  bool fence;
  /* The client gives up its exclusive right to write, if it has it. */
  bool release;
  bool defers, writing, vouches, backlog; /* as in struct export_ask */
  /* Without a proxy: the client's process, if it uses a unix socket; else 0. */
  uint64_t process;
};

/* What the network reports about the link.  Times are from the caller's clock;
 * 0: unknown.
 */
struct core_path {
  uint64_t received_ms; /* when the last bytes arrived */
  uint64_t back_ms; /* when the network worked again after an interruption */
  /* When the peer's TCP stack last acknowledged data while more was queued. */
  uint64_t taken_ms;
};

/* A node's share of its host (core/resync/resync-queue.h). */
struct core_budget {
  bool waits;    /* the resyncs or comparisons of other volumes go first */
  bool yields;   /* clients of other volumes are active */
  uint64_t rate; /* bytes per second; 0: no limit */
  uint64_t working_set_bytes; /* an upper limit; 0: none */
};

struct core_event {
  enum core_event_type type;
  uint64_t now_ms; /* set in each event; never decreases */
  uint64_t random; /* set in each event: 64 new random bits */
  /* Set in each event: seconds since 1970, only for display; 0: unknown. */
  uint64_t wall_s;
  /* Must be set in each event at or after core_deadline.  Otherwise a slow link
   * could look like a dead one.
   */
  struct core_path path;
  uint32_t slot;
  uint32_t link;
  int error; /* errno or 0 */
  /* With an error: an fdatasync has failed, so the store must not be used any
   * more.
   */
  bool fatal;
  uint64_t seq;
  uint64_t version;
  uint64_t blocks;
  uint64_t zeros;
  uint64_t unreadable, peer_unreadable;
  uint64_t repaired, accepted;
  uint64_t bytes;
  /* LOCAL_DONE of a failed read: the data is unreadable on every copy, but the
   * disk as a whole still works.
   */
  bool lost;
  /* LOCAL_DONE with an error: the request must be retried, because the link was
   * lost while an unreadable block was being fetched from the peer.
   */
  bool again;
  uint64_t took_us; /* LOCAL_DONE: duration of a write; 0: unknown */
  struct bitmaps *room;
  /* LINK_DOWN: the peer's end was closed, by its process or its kernel.  False
   * after any other error, for example a timeout of TCP.
   */
  bool peer_closed;
  /* CONNECT_FAILED: the peer is running and linked to another process. */
  bool replaced;
  /* CONNECT_FAILED: the peer's machine answers, but no node listens there. */
  bool absent;
  struct core_open open;
  struct {
    enum core_request_kind kind;
    uint32_t conn;
    uint64_t offset;
    uint64_t length;
    bool punch; /* ZERO: the space may be freed */
    bool fua;   /* a write that is also a flush, which includes that write */
    struct core_hole_edges holes; /* only for TRIM, and ZERO with "punch" */
  } request;
  struct core_command command;
  const struct wire_frame *frame;
  const struct wire_hello *hello;
  const uint8_t *payload;
  const struct arbiter_answer *arbiter;
  const struct core_budget *budget;
};

/* ----------------------------------------------------------- actions */

/* In each comment, "Fields" lists the fields of struct core_action that the
 * action uses.
 */
enum core_action_type {
  /* Read or write this node's copy, or do nothing for a flush.  If "durable" is
   * set, call fdatasync afterwards.  EV_LOCAL_DONE follows.
   * Fields: slot (request index), durable.
   */
  ACT_LOCAL,
  /* Answer the client.  The slot can then be reused.
   * Fields: slot (request index), error.  If a second writer is refused, the
   * first such answer also has a reason, and "first" is its connection index.
   */
  ACT_COMPLETE,
  /* Accept the client, or refuse it if "error" is set.  A refusal frees the
   * slot.  If the client is refused because it has a newer session, "version"
   * is that session's number; otherwise it is 0.
   * Fields: slot (connection index), error, reason, version, seq (the client's
   * fencing token, or 0), frame.gen (the generation to report to an accepted
   * client; a newer one may not be durable yet), first (enum export_rival),
   * granted (its proxy may answer writes early).
   */
  ACT_OPEN_DONE,
  /* End a client's connection if possible.  All its requests will fail with
   * ESHUTDOWN.  Fields: slot (connection index), granted (it has a grant and no
   * request, so its proxy should be told at once).
   */
  ACT_CONN_ENDED,
  /* Queue a frame for sending.  Fields: link, frame.  The payloads are:
   * WRITE: the data of request "slot", starting at byte
   *   frame.offset - request.offset
   * WRITE with WIRE_RESYNC: the data of chunk "slot", starting at byte
   *   frame.offset % BITMAPS_CHUNK
   * HELLO, ADOPT: core_hello
   * MARKS: core_map_page (frame.offset)
   * CLEAR: core_clear
   * HOLES: core_holes
   * SNAPSHOT: the label of snapshot frame.arg
   * SNAPSHOTS: the labels of all snapshots
   */
  ACT_SEND,
  /* Write the data of the frame numbered seq.  If "durable" is set, call
   * fdatasync afterwards.  EV_APPLIED follows.  Fields: link, seq, durable.
   */
  ACT_APPLY,
  /* Answer the peer's request when all frames of earlier ACT_APPLYs are
   * written.  For a HASH_REQUEST, compute the hashes and send a HASH_REPLY with
   * the same offset, length and arg.  For a READ_REQUEST, send the data in a
   * READ_REPLY.  Fields: link, frame (the request).
   */
  ACT_HASH,
  /* Write the current core_record to the superblock.  Only one such write is in
   * flight at a time.  EV_SB_DURABLE follows, with the same "version".
   */
  ACT_PERSIST_SB,
  /* Save the current contents of the region map pages "first" to "last".
   * EV_MAP_DURABLE follows.  Only one such write is in flight at a time.
   */
  ACT_PERSIST_MAP,
  /* Call fdatasync on the data file.  EV_STORE_SYNCED follows, with the same
   * "version".
   */
  ACT_SYNC_STORE,
  /* Read the given blocks of a chunk.  If "compare" is set, find the blocks
   * that differ from the hashes in the last HASH_REPLY with arg = slot.
   * If "accept" is set, make the blocks valid that have no good copy.
   * EV_CHUNK_DONE follows.
   * Fields: slot (chunk index), offset, length, blocks, compare, accept.
   */
  ACT_CHUNK,
  /* Try once to connect to the peer.  The field "version" holds the timeout in
   * ms.  The timeout also applies to an attempt that is already in progress.
   */
  ACT_CONNECT,
  ACT_DROP_LINK, /* close "link"; EV_LINK_DOWN follows */
  ACT_STATE,     /* the state or its reason has changed: log it */
  /* Report the result of an EV_ADMIN command.  Each command gets exactly one
   * result, within 2 * dead_ms plus one second.
   * Fields: slot (identifies the caller), error, reason.
   */
  ACT_ADMIN_DONE,
  /* Do a linearizable read of the volume's key in etcd (ARBITER_ETCD only).
   * Exactly one EV_ARBITER must follow within CORE_ARBITER_MS.  After it
   * reports that event, the caller must not send the request to etcd again.
   * Only one ACT_KEY_* is in flight at a time.
   * Fields: version (a serial number, which EV_ARBITER returns).
   */
  ACT_KEY_READ,
  /* If the mod revision of the key is seq, or if there is no key and seq is 0,
   * set the key to core_arbiter_value.  EV_ARBITER has the value of the key in
   * any case.  Fields: seq, version (as for ACT_KEY_READ).
   */
  ACT_KEY_CAS,
  /* Call fdatasync in the background (DURABILITY_FLUSH only).  The field
   * "version" holds a serial number.  EV_STORE_FLUSHED follows, with the same
   * number.
   */
  ACT_FLUSH_STORE,
  /* Durably enlarge the data and metadata files for a volume of "length" bytes,
   * which is at least the current size.  The added data must read as zeros, and
   * the added pages of the region map must be clear.  A data file that is too
   * long is truncated.  EV_GROWN follows.  Only one ACT_GROW is in flight at a
   * time.
   */
  ACT_GROW,
  /* Find the holes of the data file in a range.  Each bit of the result stands
   * for "blocks" blocks.  EV_HOLES follows, with the same "version".  If there
   * are several requests, only the newest counts.
   * Fields: offset, length, blocks, version.
   */
  ACT_HOLES,
  /* Run a snapshot operation.  A new snapshot must contain all earlier writes
   * and no later ones, so with FOR_PEER this action must stay in order with
   * ACT_APPLY.  For ROLLBACK, "length" is the new "limit" (see struct
   * core_config).  EV_SNAPSHOT follows.  Each slot has only one operation in
   * flight at a time.
   * Fields: slot (enum core_snapshot_for), seq (snapshot id), version (enum
   * wire_snapshot, never ASK).
   */
  ACT_SNAPSHOT,
};

/* Who has requested the change of a snapshot. */
enum core_snapshot_for {
  SNAPSHOT_FOR_ME,
  /* The peer requested the change.  A creation or rollback must run after the
   * data frames that preceded the request, and before those that follow it.
   */
  SNAPSHOT_FOR_PEER,
  /* Only this node keeps its overruled state.  The shell names the snapshot. */
  SNAPSHOT_OVERRULED,
};

struct core_action {
  enum core_action_type type;
  uint32_t slot;
  uint32_t link;
  int error;
  uint32_t first, last;
  bool compare, accept;
  bool durable, granted;
  uint64_t seq;
  uint64_t version;
  uint64_t offset;
  uint64_t length;
  uint64_t blocks;
  enum reason reason;
  struct wire_frame frame;
};

struct core_actions {
  uint32_t count;
  /* The list was full: call core_step with EV_TICK at once. */
  bool more;
  struct core_action list[CORE_ACTIONS_MAX];
};

/* ---------------------------------------------------------- functions */

struct core;

/* Creates a core from the RECORD and region MAP that were read from the
 * metadata file.  MAP is MAP_BYTES long and laid out like bitmaps_map; NULL
 * stands for an empty map.  For a new node, pass a RECORD with node, size,
 * region_size and has_data filled in and data = DATA_BLANK.  Returns NULL if
 * there is no memory.
 */
struct core *core_new (const struct core_config *config,
                       const struct gen_record *record, const uint8_t *map,
                       uint64_t map_bytes);
/* Sets the write counters that were saved with the region map.  Call this
 * before the first call of core_step.
 */
void core_load_count (struct core *core, struct meta_count count);
void core_free (struct core *core);

/* What a node that has served alone knows of its peer's copy when it stops. */
struct core_missed {
  uint64_t node, cache_id, size;
  struct gen_id gen;
  struct meta_count count;
  uint64_t peer;
  struct gen_id peer_gen;
  uint32_t seal_above;
  bool was_target;
};

struct core_range {
  uint64_t offset, length;
};

/* After a clean stop: do the dirty blocks suffice for a peer that returns
 * sealed?  Then sets *MISSED.
 */
bool core_describe_missed (const struct core *core, struct core_missed *missed);
/* Replaces *RANGE, which begins as zeros, with the next dirty blocks. */
bool core_next_missed (const struct core *core, struct core_range *range);
/* Gives the results of both to the next core, after core_load_count.  Nothing
 * may have changed the data since the stop.  Ignores what does not fit.
 */
void core_load_missed (struct core *core, const struct core_missed *missed,
                       const struct core_range *ranges, size_t count);

/* Processes an event, and returns the actions to carry out.  The list is valid
 * until the next call.
 */
const struct core_actions *core_step (struct core *core,
                                      const struct core_event *event);

/* Returns the time at which the next EV_TICK is due, or UINT64_MAX if none is.
 */
uint64_t core_deadline (const struct core *core);

/* Returns the size of the volume for clients, in bytes.  This size is durable
 * on all up-to-date nodes.  It shrinks only at the end of a rollback.
 */
uint64_t core_size (const struct core *core);

/* These three functions return the data for ACT_PERSIST_SB, ACT_SEND and
 * ACT_PERSIST_MAP.
 */
const struct gen_record *core_record (const struct core *core);
const struct wire_hello *core_hello (const struct core *core);
const uint8_t *core_map_page (const struct core *core, uint32_t page);
/* As bitmaps_array and bitmaps_cleared_regions, for this core's maps. */
struct bitmaps_array core_map_array (const struct core *core, unsigned number);
uint64_t core_cleared_regions (const struct core *core);
/* Returns the payload of a HOLDER frame: which client has the right to write.
 */
const struct gen_holder *core_holder (const struct core *core);
/* Returns the write counters to save with page 0 of the region map. */
struct meta_count core_count (const struct core *core);
/* These two functions return the payloads of CLEAR and HOLES frames. */
const uint64_t *core_clear (const struct core *core);
const uint8_t *core_holes (const struct core *core);
/* Returns the value for ACT_KEY_CAS.  Valid until the next core_step. */
const struct arbiter_value *core_arbiter_value (const struct core *core);
/* Returns the value that describes the present generation of RECORD. */
struct arbiter_value core_arbiter_value_of (const struct gen_record *record);
/* Is the core waiting for this HASH_REPLY?  Call this before core_step, because
 * an unexpected reply must not overwrite hashes that are in use.
 */
bool core_hash_wanted (const struct core *core, const struct wire_frame *frame);

/* Returns false once the store has failed.  The caller must then drop the data
 * frames that are waiting for ACT_APPLY, or it would not notice when the link
 * closes.
 */
bool core_takes_data (const struct core *core);

/* If the store has failed for a reason that can pass, and all operations on it
 * have ended, returns that reason.
 */
enum core_setback { SETBACK_NONE, SETBACK_FULL, SETBACK_SLOW, SETBACK_MISSING };
enum core_setback core_awaits_store (const struct core *core);

/* After EV_STOP: does the core still need the link for a moment? */
bool core_awaits_last_acks (const struct core *core);

/* Are both nodes idle, so that heartbeats are rare? */
bool core_is_asleep (const struct core *core);
/* Returns the time from which the peer's silence counts. */
uint64_t core_peer_heard_ms (const struct core *core);

/* Has the store failed for a reason that only a restart ends? */
bool core_disk_is_broken (const struct core *core);

/* Has an operation on the store been running for longer than dead_ms? */
bool core_disk_is_late (const struct core *core);

/* Could the data in REGION be old or torn, because this copy has failed or its
 * resync has not finished?
 */
bool core_is_in_doubt (const struct core *core, uint64_t region);

/* Does this node create snapshot ID now, or run a command to delete it? */
bool core_changes_snapshot (const struct core *core, uint64_t id);

/* Would EV_SNAPSHOT_MISSED have an effect now? */
bool core_may_send_missed (const struct core *core);
/* Was this copy discarded?  The snapshot commands that the peer has confirmed
 * must then never be sent again.
 */
bool core_must_forget_missed (const struct core *core);
/* Returns the link over which locally unreadable blocks can be fetched from the
 * peer (READ_REQUEST), or 0 if there is none.  The caller's request or chunk
 * must hold the range lock.  A link is returned only if the peer is in sync, so
 * the peer has all acknowledged writes.  There is one exception: if the peer's
 * machine was restored to a state that lacks only the last second of writes,
 * the restore can go undetected (core/state/write-counter.c).
 */
uint32_t core_repair_link (const struct core *core);
/* Returns how many of the LENGTH bytes at OFFSET to request from the peer.  In
 * a resize, the local file grows before the peer's.  The rest of the range is
 * then beyond the end of the peer's copy, and contains zeros.
 */
uint32_t core_repair_length (const struct core *core, uint64_t offset,
                             uint32_t length);
/* Returns the work that this node's resyncs have finished, in the bytes that
 * struct core_budget limits.
 */
uint64_t core_resync_work (const struct core *core);
/* Is there a link to a peer that can transfer snapshots? */
bool core_accepts_differences (const struct core *core);
/* Returns that link if the copies are in sync, so that this node may fetch
 * snapshots.  Otherwise returns 0.
 */
uint32_t core_difference_link (const struct core *core);
/* Is the request in SLOT waiting only for the peer's acknowledgement? */
bool core_waits_for_ack (const struct core *core, uint32_t slot);
/* QUEUED is the number of frames that were queued but not sent yet.  Returns
 * true if these frames may be delayed and batched with later ones.  A delay is
 * allowed only while earlier frames are in flight, so call this function again
 * when an acknowledgement arrives.
 */
bool core_may_batch (const struct core *core, uint32_t queued);
/* May requests start, and may their replies be sent? */
bool core_may_serve (const struct core *core);
/* Returns true if reads on open connections may bypass the core until the next
 * call of core_step.  The result is true only while this node is serving and no
 * write is in progress.  So such a read sees only data that is stored on all
 * up-to-date nodes (invariant I3 in docs/dev/architecture.md).  The read must
 * end before core_deadline, which is never later than the end of the lease.
 */
bool core_reads_bypass (const struct core *core);
/* Returns the terms on which the proxy of the connection in SLOT may read this
 * copy itself, until the next call of core_step.  The time is the core's.
 */
struct read_terms core_read_terms (const struct core *core, uint32_t slot);

/* The verify in progress, or the last one. */
struct core_verify {
  bool active, repair, accept;
  bool one_copy;       /* only this node's copy is read */
  enum reason ended;   /* why it was aborted; NONE if it completed */
  uint64_t started_ms; /* 0: no comparison since the node started */
  uint64_t checked_bytes;
  uint64_t different_bytes, different_blocks;
  /* Number of entries in "list".  Ranges that do not fit are left out. */
  uint32_t count;
  struct core_difference {
    uint64_t offset, length;
  } list[CORE_DIFFERENCES];
  /* Blocks that were bad on one node, and were copied from the other. */
  uint64_t repaired_blocks;
  /* Blocks without a good copy: made valid as they are, or still unreadable. */
  uint64_t accepted_blocks, lost_blocks;
  uint32_t lost_count; /* like "count" */
  struct core_difference lost[CORE_DIFFERENCES];
};

/* The resize in progress, or the last one that was requested on this node. */
struct core_resize {
  bool active;
  enum reason ended;   /* why the resize failed, or NONE */
  uint64_t started_ms; /* 0: no resize since the node started */
  uint64_t from_bytes, to_bytes;
  /* If a block device was too small for the resize, its size; otherwise 0. */
  uint64_t disk_bytes;
};

/* What the status shows. */
/* Has this copy given up GENERATION, which a refused proxy has sent? */
enum gen_fate core_fate (const struct core *core, struct gen_id generation);

/* Is a new generation or holder on its way to the disks?  Then a refused
 * request to take or release the volume may still take effect.
 */
bool core_claim_is_pending (const struct core *core);

struct core_view {
  enum core_state state;
  enum reason reason;
  enum reason link_reason; /* why the last link was lost, or NONE */
  bool gen_durable;        /* the newest generation is durable */
  bool diverged;           /* diverged from the connected peer */
  /* If "diverged" is true: the number of generations that only this node has.
   */
  uint32_t fork;
  bool needs_peer; /* the peer may have writes that clients rely on */
  bool refused;    /* the last link was refused; "reason" says why */
  /* Size of the peer's volume.  Valid only if "refused" is true. */
  uint64_t peer_size_bytes;
  bool paused;      /* this node's operator has paused the link */
  bool peer_paused; /* the peer has paused the link, as far as known */
  bool serving;     /* client requests are carried out */
  bool ready;       /* the same, but also during a save or a handshake */
  bool linked;      /* connected, and the handshake is finished */
  /* This node is the source of a resync.  That includes a reconcile, which
   * repairs differences between two up-to-date copies, as after a crash.
   */
  bool resyncing;
  enum core_state peer_state; /* STATE_WAITING if unknown */
  bool peer_serving;          /* the peer is believed to serve clients */
  uint64_t peer_version;      /* 0 if the peer has not reported its version */
  struct gen_record record;   /* record.size is the size that clients see */
  uint64_t dirty_bytes;
  uint64_t marked_bytes; /* of the regions whose bit is set in the region map */
  /* On the target of a resync: the total number of bytes to receive, and how
   * many of them are still missing.  Both are 0 if unknown.
   */
  uint64_t missing_max_bytes, missing_bytes;
  uint64_t resync_total_bytes;
  uint64_t resync_started_ms;
  uint32_t requests; /* requests in progress */
  uint32_t conns;
  uint64_t rtt_ms; /* round trip time of the last ping */
  /* Age of the oldest write that waits for the peer; 0: none. */
  uint64_t queue_ms;
  struct core_verify verify;
  struct core_resize resize;
  uint64_t growing_to; /* target size of a running resize, or 0 */
  /* Only with ARBITER_ETCD: */
  bool arbiter_reached;   /* etcd has answered the last request */
  enum gen_kind attempt;  /* the generation that etcd was asked to create */
  uint64_t lease_left_ms; /* primary: time until its lease expires */
  uint64_t grace_left_ms; /* backup: time until it may take over */
  /* Age of the oldest pending disk operation if it exceeds dead_ms, else 0. */
  uint64_t disk_late_ms;
  uint64_t unflushed_bytes; /* written since the last flush */
  /* A client was refused, because another one has the same identity. */
  bool cloned;
  uint64_t held_ms;  /* how long the last snapshot held back writes */
  uint64_t rollback; /* see struct core_config */
  /* True if "reason" says that a rollback is running or was interrupted. */
  bool rolling_back;
  bool exclusive; /* clients=one, and the peer supports it */
};
void core_view (const struct core *core, struct core_view *view);

/* Returns a number that changes whenever this copy may have lost unflushed
 * writes.  A proxy that sees a new number sends these writes again.
 */
uint64_t core_write_verifier (const struct core *core);
/* After a switchover to this node, returns the former primary's number; else 0.
 * All writes that were acknowledged with that number are durable.
 */
uint64_t core_flushed_verifier (const struct core *core);

/* Returns a counter that grows when the state, its reason, the link, the
 * generation or the size changes, or when a resync begins or ends.
 */
uint64_t core_changes (const struct core *core);

const char *core_state_name (enum core_state state);

/* Checks all invariants that concern one node, and aborts if one is broken.
 * Test builds call this after each core_step.
 */
void core_check (const struct core *core);

#endif /* DUET_CORE_H */
