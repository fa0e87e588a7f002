/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * engine.h: the interface of a node, used by the plugin, the control socket and
 * tests.  The engine owns the mutex, the threads, the store and the link, and
 * carries out the actions of the core.
 *
 * Functions return 0, or -1 with errno set.  They may block.  If the peer stops
 * answering, a request waits until the link times out (at most dead_ms).
 * Without a link, this node may not be allowed to serve until a proxy
 * reconnects and thereby chooses it as the primary.  A request waits for that
 * without a time limit.  The status shows why requests are waiting.
 * engine_stop ends all requests.
 */
#ifndef DUET_ENGINE_H
#define DUET_ENGINE_H

#include <stddef.h>
#include <stdint.h>

#include "arbiter/arbiter.h"
#include "core.h"
#include "base/latency.h"
#include "link/tls-context.h"
#include "net/paths.h"
#include "net/read-page.h"
#include "snapshot/snapshot.h"
#include "store/store.h"

struct engine;
struct engine_conn;

/* Names that the status and messages show.  An unknown name is NULL. */
struct engine_names {
  const char *volume, *node, *peer;
  /* URIs at which clients on this machine reach this node, one in each line;
   * set before the first client is accepted.
   */
  const char *uris;
  /* A warning if other machines can use the NBD port without a key, or else "".
   * Set at the same time.
   */
  const char *exposure;
};

enum { ENGINE_CLIENT = 80 }; /* longest name of a client, with its zero byte */

struct engine_client {
  char name[ENGINE_CLIENT]; /* its process or address; "": unknown */
  bool is_local;
  uint64_t process; /* of a local client; 0: unknown */
  /* Its unix socket, which must stay open until engine_close.  -1: the engine
   * asks config.client_disconnected instead.
   */
  int socket;
};

struct engine_config {
  struct engine_names names;
  /* The fields from "file" to "checksums" are those of struct store_config. */
  const char *file;
  const char *meta;
  uint64_t size;
  uint32_t region_size;
  bool existing;
  bool moved;
  enum store_cache cache;
  enum store_checksums_mode checksums;
  enum snapshot_when_full when_full;
  /* "listen" and "peer" are the addresses of struct link_config. */
  const char *listen;
  const char *peer;
  struct tls_config tls; /* keys for the TLS of the link */
  bool insecure;         /* allow a link to another machine without TLS */
  /* The file with the resync queue of this host; NULL: no queue. */
  const char *resync_queue;
  /* Keeps what the peer has missed across a restart; may be NULL. */
  const char *missed_file;
  /* engine_new sets "boot", "version", "rollback" and "limit". */
  struct core_config core;
  struct arbiter_config arbiter; /* only with ARBITER_ETCD */
  /* Writes a line to the log. */
  void (*log) (const char *line);
  /* Returns true if the client that the calling thread serves has disconnected,
   * or if the server is stopping.  Called periodically while a request waits.
   * May be NULL.
   */
  bool (*client_disconnected) (void);
  /* Returns true if clients without a proxy must be refused, because the
   * remaining file descriptors are reserved for proxies.  May be NULL.
   */
  bool (*at_client_limit) (void);
  /* Describes the client that the calling thread serves.  May be NULL. */
  void (*identify_client) (struct engine_client *client);
  /* True if nbdkit processes several requests of a connection at a time. */
  bool parallel;
};

/* Opens the store and the link, but starts no thread.  Returns NULL with a
 * message in ERROR if it fails; errno is EINVAL if the configuration is wrong.
 */
struct engine *engine_new (const struct engine_config *config, char *error,
                           size_t error_size);
/* Deletes the files that engine_new has created.  Call this instead of
 * engine_start.
 */
void engine_undo (struct engine *engine);
/* Starts the threads.  Call this after the server has forked. */
int engine_start (struct engine *engine, char *error, size_t error_size);
/* Sends BYE to the peer and ends all requests.  From now on, requests and
 * clients are refused.  Any thread may call this before engine_stop.
 */
void engine_end_requests (struct engine *engine);
/* Shuts down the link and the threads.  First calls engine_end_requests, if
 * that has not been done.
 */
void engine_stop (struct engine *engine);
void engine_free (struct engine *engine);

/* Returns the size of the volume for new clients, in bytes.  It shrinks only at
 * the end of a rollback.
 */
uint64_t engine_size (const struct engine *engine);

/* Opens a connection for a client.  NAME is the export name, see exportname.h.
 * Returns NULL with errno set if this node does not accept the client.  Then
 * ERROR has the reason, the state of the node and the address of the primary.
 */
struct engine_conn *engine_open (struct engine *engine, const char *name,
                                 char *error, size_t error_size);

/* Like engine_open, but does not call config.identify_client. */
struct engine_conn *engine_open_for (struct engine *engine, const char *name,
                                     const struct engine_client *client,
                                     char *error, size_t error_size);
/* Aborts the requests of a client that has disconnected.  Does not block. */
void engine_hang_up (struct engine_conn *conn);
/* Call this when no request of CONN is in progress.  Does not block. */
void engine_close (struct engine_conn *conn);
/* Records that a client was refused for lack of file descriptors.  The status
 * then shows a warning for a minute.
 */
void engine_note_fd_limit (struct engine *engine);
/* Records that large packets did not reach the client at ADDRESS, and that all
 * clients now get at most LIMIT bytes in one.  The status then has a problem.
 */
void engine_note_client_mtu (struct engine *engine, const char *address,
                             int limit);
/* Return the size of the export that CONN has opened, and whether the export is
 * writable.  A snapshot is read-only, and has the size that the volume had when
 * the snapshot was made.
 */
uint64_t engine_conn_size (const struct engine_conn *conn);
bool engine_conn_writable (const struct engine_conn *conn);
/* May CONN's proxy answer writes early?  Then it relies on the order in which
 * engine_submit gets its writes and flushes.
 */
bool engine_conn_is_granted (const struct engine_conn *conn);
/* Returns true if CONN has opened "snapshot/NEW/OLD", an export whose extents
 * show the changes between two snapshots.
 */
bool engine_conn_is_diff (const struct engine_conn *conn);
struct engine_extent_calls {
  int (*extent) (void *opaque, uint64_t offset, uint64_t length, bool hole);
  int (*unchanged) (void *opaque, uint64_t offset, uint64_t length);
  void *opaque;
};
/* Like engine_extents, for an export "snapshot/NEW/OLD".  Calls "unchanged"
 * instead of "extent" for ranges that were not written between the two
 * snapshots.  May report only the first part of the range.
 */
int engine_changed_extents (struct engine_conn *conn, uint64_t length,
                            uint64_t offset,
                            const struct engine_extent_calls *calls);

/* These functions process a client's request.  They fail with ESHUTDOWN if the
 * node has ended the connection; the client must then connect again.
 */
int engine_read (struct engine_conn *conn, void *buffer, uint64_t length,
                 uint64_t offset);
/* With FUA, the request and all earlier writes become durable. */
int engine_write (struct engine_conn *conn, const void *buffer, uint64_t length,
                  uint64_t offset, bool fua);
/* Both functions make the range read as zeros.  If PUNCH is true, the space may
 * be freed, as by a trim.  If FAST is true and zeroing would be as slow as a
 * write, engine_zero fails with EOPNOTSUPP.  One exception: a large trim may
 * leave data that a snapshot needs, the same on both nodes.
 */
int engine_trim (struct engine_conn *conn, uint64_t length, uint64_t offset,
                 bool fua);
int engine_zero (struct engine_conn *conn, uint64_t length, uint64_t offset,
                 bool punch, bool fast, bool fua);
int engine_flush (struct engine_conn *conn);
/* EXTENT may end the search early: it sets errno to ECANCELED, and returns -1.
 */
int engine_extents (struct engine_conn *conn, uint64_t length, uint64_t offset,
                    int (*extent) (void *opaque, uint64_t offset,
                                   uint64_t length, bool hole),
                    void *opaque);
int engine_cache (struct engine_conn *conn, uint64_t length, uint64_t offset);

enum engine_kind {
  ENGINE_READ,
  ENGINE_WRITE,
  ENGINE_TRIM,
  ENGINE_ZERO,
  ENGINE_FLUSH,
  ENGINE_EXTENTS,
  ENGINE_CACHE,
  ENGINE_KINDS,
};

/* A request for engine_submit.  The fields up to "fua" are the arguments
 * of the function above for its kind.  It cannot read a snapshot.
 */
struct engine_call {
  struct engine_call *next;
  struct engine_conn *conn;
  enum engine_kind kind;
  uint64_t offset, length;
  void *buffer; /* the data, or the first argument of "extent" */
  /* To end the list early, it fails with ECANCELED. */
  int (*extent) (void *opaque, uint64_t offset, uint64_t length, bool hole);
  bool punch, fast, fua;
  int error; /* the result: 0 or an errno */
  uint64_t began_us;
  uint32_t *sums;
};

/* Call this once, before engine_submit.  DONE gets lists of finished calls.  It
 * runs in any thread, also inside engine_submit, engine_hang_up and
 * engine_close.  It must neither block nor call the engine.  Returns 0, or -1
 * with errno if a thread cannot be started.
 */
int engine_start_calls (struct engine *engine,
                        void (*done) (void *opaque, struct engine_call *list),
                        void *opaque);
/* Begins the calls in LIST.  Does not block. */
void engine_submit (struct engine *engine, struct engine_call *list);
/* Carries out one CALL in this thread, and sets its error.  DONE is not called.
 */
void engine_run_call (struct engine_call *call);

/* The page for the local proxy.  The caller of engine_submit holds its mutex
 * "alive".
 */
struct read_page *engine_read_page (const struct engine *engine);
/* Returns new descriptors with which the client of CONN can read the copy
 * itself, if that client is a proxy.
 */
struct read_files engine_lend_copy (struct engine_conn *conn);

/* Writes the description of this node's export (exportname.h), at most
 * EXPORTNAME_DESCRIPTION_MAX bytes.
 */
void engine_describe (struct engine *engine, char *text);
/* Like engine_describe, for a client that lists the exports.  If the last
 * engine_open of this thread was refused, TEXT includes the reason.
 */
void engine_describe_list (struct engine *engine, char *text);
/* Calls ADD for each snapshot that clients can read here, with its name and
 * description.  Stops and returns -1 if ADD returns -1.
 */
int engine_list_snapshots (struct engine *engine,
                           int (*add) (void *opaque, const char *name,
                                       const char *text),
                           void *opaque);
/* Writes the description of the export that CONN has opened.  A snapshot has
 * the same description on both nodes.
 */
void engine_conn_describe (const struct engine_conn *conn, char *text);

/* ------------------------------------------------------- administration */

/* Carries out an admin command, and waits up to 2 * dead_ms plus one second for
 * the result.  Returns 0, or -1 with errno set and a message in ERROR.  While
 * one command is in progress, others are refused.
 */
int engine_admin (struct engine *engine, const struct core_command *command,
                  char *error, size_t error_size);

enum { ENGINE_DOUBT_RANGES = 256 };

/* The parts of a copy that may have old or torn data (core_is_in_doubt).  If
 * there are too many, the last range covers all remaining ones.
 */
struct engine_doubt {
  uint32_t count;
  struct {
    uint64_t offset, length;
  } ranges[ENGINE_DOUBT_RANGES];
};

/* Carries out "promote --force" like engine_admin; see core_command for
 * ANY_COPY.  Sets DOUBT to the ranges that were in doubt before, and logs them.
 */
int engine_promote (struct engine *engine, bool any_copy,
                    struct engine_doubt *doubt, char *error, size_t error_size);

struct engine_snapshot_request {
  enum wire_snapshot op;
  /* The name of the snapshot.  With WIRE_SNAPSHOT_ROLLBACK, "" ends the
   * rollback.
   */
  const char *name;
  /* With WIRE_SNAPSHOT_ROLLBACK, the new size of the volume, or 0 to keep the
   * size.
   */
  uint64_t size;
};

/* Creates, deletes or releases a snapshot on both nodes, or begins or ends a
 * rollback.  Waits and returns like engine_admin.
 */
int engine_snapshot (struct engine *engine,
                     const struct engine_snapshot_request *request, char *error,
                     size_t error_size);

/* This volume's part of a snapshot of several volumes.  Begins as zeros. */
struct engine_group {
  struct snapshot_label label;
  bool has_turn;  /* other commands wait */
  bool committed; /* the snapshot may exist */
};
/* Checks NAME, and prepares the files of the snapshot. */
int engine_group_prepare (struct engine *engine, struct engine_group *group,
                          const char *name, char *error, size_t error_size);
/* Carries out the next STEP: WIRE_SNAPSHOT_RESERVE, then HOLD, then COMMIT. */
int engine_group_step (struct engine *engine, struct engine_group *group,
                       enum wire_snapshot step, char *error, size_t error_size);
/* Lets writes and other commands continue, and deletes the snapshot if it
 * exists.  Call this unless all steps have succeeded on all volumes.
 */
int engine_group_cancel (struct engine *engine, struct engine_group *group,
                         char *error, size_t error_size);

struct engine_snapshot {
  /* The snapshot's details, from this node if it has the snapshot, otherwise
   * from the peer.
   */
  struct snapshot_info info;
  /* "here" is true if this node has the snapshot.  "there" is true if it was in
   * the last list that the peer sent.
   */
  bool here, there;
  enum snapshot_state peer_state;
  unsigned copies; /* nodes that have it in its best state; 0: it is lost */
};
/* Lists the snapshots of both nodes, oldest first.  LIST has room for 2 *
 * SNAPSHOTS_MAX.
 */
uint32_t engine_snapshots (struct engine *engine, struct engine_snapshot *list);

/* See snapshots_damage. */
uint32_t engine_snapshot_damage (struct engine *engine, uint64_t id,
                                 struct snapshot_range *list, uint32_t most);
/* Records that a rollback cannot restore RANGE, so that reads of it fail until
 * it is written.  Fails with EPERM unless a rollback runs on a node without a
 * peer, and with EINVAL if RANGE is not within the volume.
 */
int engine_invalidate (struct engine *engine, struct snapshot_range range);

/* The period between two snapshots, for engine_changes. */
struct engine_interval {
  /* Names of snapshots.  If "to" is NULL, the period lasts until now. */
  const char *from, *to;
  /* engine_changes sets this to the size of the volume at "to". */
  uint64_t size;
};
/* Calls CHANGED for each range that was written during INTERVAL.  The search
 * starts at OFFSET.  See snapshots_changes.
 */
int engine_changes (struct engine *engine, struct engine_interval *interval,
                    uint64_t offset,
                    int (*changed) (void *opaque, uint64_t offset,
                                    uint64_t length),
                    void *opaque);

/* ----------------------------------------------------------- statistics */

struct engine_stats {
  uint64_t count; /* requests answered without an error */
  uint64_t errors;
  uint64_t bytes;
  /* Latencies.  A percentile is the upper limit of its histogram bucket. */
  uint64_t p50_us, p99_us, max_us;
};

enum {
  ENGINE_REASON = 640, /* longest reason, with its zero byte */
  ENGINE_WARNINGS = 20 + PATHS_MAX,
  /* Maximum number of clients that the status lists. */
  ENGINE_CLIENTS = 8,
};

/* Totals since the start of the node.  They are cheap to read. */
struct engine_load {
  uint64_t boot; /* changes when the totals begin again */
  struct core_view view;
  struct engine_load_requests {
    uint64_t count, bytes, us;
  } requests[ENGINE_KINDS];
  uint64_t disk_us;       /* spent in fdatasync and in saving the metadata */
  uint64_t replica_bytes; /* clients' writes that the peer has sent */
  uint64_t sent_bytes;    /* on the link */
  /* The part of resyncs and comparisons: */
  uint64_t work_read_bytes, work_written_bytes, work_sent_bytes;
};

void engine_load (struct engine *engine, struct engine_load *load);

struct engine_status {
  struct core_view view;
  char reason[ENGINE_REASON]; /* why the node is in this state */
  bool healthy; /* true if the node needs no attention, see docs/metrics.md */
  bool stalled; /* requests wait too long, see base/stalls.h */
  uint64_t stalls; /* number of stalls since the start */
  /* Problems that do not stop the node. */
  char warnings[ENGINE_WARNINGS][ENGINE_REASON];
  /* If set, the warning is a problem of this kind: see base/problem-kinds.h. */
  const char *warning_kinds[ENGINE_WARNINGS];
  uint32_t warning_count;
  /* A file that was deleted or replaced, and is not saved yet; else NULL. */
  const char *missing_file;
  /* Names of the connected clients, without duplicates. */
  char clients[ENGINE_CLIENTS][ENGINE_CLIENT];
  /* True if that entry of "clients" is a proxy without a client of its own. */
  bool clients_idle[ENGINE_CLIENTS];
  uint32_t client_count;
  uint32_t idle_connections;   /* of idle proxies, or ended by the node */
  uint32_t direct_connections; /* of clients without a proxy */
  /* Number of snapshots on this node, and how many of them are lost. */
  uint32_t snapshots, snapshots_lost;
  uint32_t snapshots_damaged; /* see snapshots_count_damaged */
  /* Snapshots that still need their second copy, and the newest of them. */
  uint32_t snapshots_single;
  char snapshots_single_names[4 * SNAPSHOT_NAME];
  /* The peer's list is on its way, so snapshots_single may be too high. */
  bool snapshots_await_peer;
  char snapshot_receiving[SNAPSHOT_NAME]; /* being fetched; "": none */
  uint64_t snapshot_bytes;       /* disk space of this node's snapshots */
  uint64_t snapshots_gave_way_s; /* see snapshots_scheduled_gave_way_s */
  /* Name of the snapshot that the volume is being rolled back to, if known. */
  char rollback[SNAPSHOT_NAME];
  char resize_ended[ENGINE_REASON]; /* why an enlargement has failed, or "" */
  char peer_address[256];           /* the first address in peer= */
  /* All addresses in peer=, if there are several. */
  struct engine_path {
    char address[PATHS_TEXT];
    enum paths_state state;
    bool current; /* the link uses this path */
  } paths[PATHS_MAX];
  size_t path_count;
  enum core_arbiter arbiter;
  enum core_durability durability;
  bool write_back;
  bool is_granted; /* the holder's proxy may answer writes early now */
  char arbiter_reason[ETCD_REASON_MAX]; /* why etcd does not answer, or "" */
  bool arbiter_writable;                /* etcd would accept a write */
  struct engine_stats requests[ENGINE_KINDS];
  uint64_t resync_bytes_per_second;   /* average of the last five seconds */
  uint64_t verify_bytes_per_second;   /* average since the verify began */
  struct store_unreadable unreadable; /* ranges that this node cannot read */
  struct store_checksums checksums;
  uint64_t wrong_pieces; /* see snapshots_wrong_pieces */
  struct engine_names names;
  /* The resync's place in the host's queue, from 1; 0: it is not queued. */
  uint32_t resync_position;
  bool resync_waits, verify_waits; /* other volumes go first */
  /* Space in the file system of the data file.  All three are 0 if the space is
   * unknown, or if the data is on a block device.
   */
  uint64_t used_bytes, free_bytes, disk_bytes;
  uint64_t fdatasyncs; /* syncs of the data file since the start */
  /* Number of sync requests.  One fdatasync can serve several of them. */
  uint64_t sync_callers;
  struct engine_stats sync; /* duration of the fdatasyncs */
  /* How many sync requests each fdatasync served.  Here, the _us fields hold
   * counts instead of microseconds.
   */
  struct engine_stats sync_group;
  uint64_t rtt_us; /* round trip time of the last ping; 0: unknown */
  uint64_t events; /* number of the newest event */
  const char *tls; /* "psk" or "x509"; NULL: the link has no TLS */
  uint64_t bytes_sent, bytes_received; /* traffic on the link */
  uint64_t frames_sent, frames_received;
  uint64_t link_sends, link_receives; /* sendmsg and recv calls */
};
void engine_status (struct engine *engine, struct engine_status *status);
/* Pings the peer if the link sleeps.  A later status has the result. */
void engine_test_peer (struct engine *engine);

/* Histograms since the start of the process.  sync_group counts the callers per
 * fdatasync; the others count microseconds.  This struct takes 26 KB, which is
 * too large for the stack.
 */
struct engine_histograms {
  struct latency_counts requests[ENGINE_KINDS];
  struct latency_counts sync, sync_group, rtt;
};
void engine_histograms (struct engine *engine,
                        struct engine_histograms *histograms);

const char *engine_kind_name (enum engine_kind kind);

/* -------------------------------------------------------------- events */

enum { ENGINE_EVENTS = 256 }; /* size of the ring buffer of events */

enum engine_event_kind {
  EVENT_START,
  EVENT_STATE, /* the state or its reason has changed */
  EVENT_LINK,
  EVENT_RESYNC,
  EVENT_GENERATION,
  EVENT_SIZE,
  EVENT_HOLDER,
};

struct engine_event {
  uint64_t number;  /* events are numbered from 1, without gaps */
  uint64_t time_ms; /* since 1970 */
  enum engine_event_kind kind;
  enum core_state state; /* the state after the event */
  struct gen_id gen;
  char text[ENGINE_REASON]; /* describes the event in one sentence */
};

const char *engine_event_name (enum engine_event_kind kind);

/* Copies the events after number AFTER, oldest first.  Copies all events in the
 * ring buffer if AFTER is 0, or is higher than the newest number because it
 * comes from an earlier process.  LIST has room for ENGINE_EVENTS.  *BOOT is
 * different for each process.  Returns the newest number.
 */
uint64_t engine_events (struct engine *engine, uint64_t after,
                        struct engine_event *list, uint32_t *count,
                        uint64_t *boot);

#endif /* DUET_ENGINE_H */
