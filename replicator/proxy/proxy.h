/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy.h: the part of the failover proxy that talks to the nodes.  The
 * client-facing code is in program/.
 *
 * One thread, the loop, processes all requests: it sends them to a node,
 * receives the answers and passes them on.  Work that may block runs in other
 * threads.  Sessions are opened by one thread per node, and files are written
 * by a separate thread.  The live session is the one that requests are sent to.
 * If it is lost, its in-flight requests are sent again in the next one.
 *
 * One mutex protects everything.  The loop releases it only while it waits.  So
 * functions marked "Loop thread only" may be called only by functions that the
 * loop has called.  Other threads use proxy_post.
 *
 * route.h decides where the proxy connects.  inflight.h decides which
 * requests may be sent.
 */
#ifndef DUET_PROXY_H
#define DUET_PROXY_H

#include <stdint.h>
#include <sys/queue.h>

#include "conf/proxy-config.h"
#include "base/buffer.h"
#include "proxy/core/route.h"
#include "proxy/core/turns.h"
#include "turnfile.h"
#include "upstream.h"

enum {
  PROXY_REQUESTS_MAX = 1024, /* requests in flight; others wait */
  PROXY_WHY_MAX = 2048,
};

struct proxy;

/* The state that a proxy passes to the new program in a live upgrade. */
struct proxy_saved {
  uint64_t client, session, volume;
  /* The fencing token and the client processes that use the volume, in the
   * format of turnfile.c.  The string is empty if the old program did not pass
   * this information on.
   */
  char turns[TURNFILE_MAX];
  struct gen_id generation;
  bool advertised; /* clients know the size and features in "info" */
  struct export_info info;
};

/* Creates a proxy, and reads the state file.  Returns NULL with a message in
 * ERROR if it fails.
 */
struct proxy *proxy_new (const struct proxy_config *config, char *error,
                         size_t error_size);
void proxy_free (struct proxy *proxy);

/* Writes the state file, if there is one.  Call this before a live upgrade, to
 * make sure that the new program will be able to use the file.  Returns false
 * after an error.
 */
bool proxy_write_state_file (struct proxy *proxy);
/* Continues with the state of the predecessor.  Call this before proxy_start.
 */
void proxy_load_state (struct proxy *proxy, const struct proxy_saved *saved);
/* Returns the state for the successor.  Loop thread only. */
void proxy_save_state (const struct proxy *proxy, struct proxy_saved *saved);
/* If there are unflushed writes, sends a flush in the next event loop
 * iteration.  Loop thread only.
 */
void proxy_flush_soon (struct proxy *proxy);

/* Are all writes flushed, so that the new process of a live upgrade will not
 * have to send any of them again?  Loop thread only.
 */
bool proxy_is_flushed (const struct proxy *proxy);

/* Returns how many writes have an early answer, and are not stored yet.  Loop
 * thread only.
 */
uint32_t proxy_backlog (const struct proxy *proxy);

/* Does the node know that the last writer has ended, if it has?  Otherwise, the
 * next one on another host would wait for this proxy's return.  Loop thread
 * only.
 */
bool proxy_has_reported_writer (struct proxy *proxy);

/* Starts the threads.  Call this after fork.  Returns 0, or -1 with errno set.
 */
int proxy_start (struct proxy *proxy);

/* Ends all requests, and refuses new ones.  Any thread may call this before
 * proxy_stop.
 */
void proxy_end_requests (struct proxy *proxy);

/* Calls proxy_end_requests if necessary, and ends all threads.  Returns false
 * if a thread or a read still waits for the local disk.
 */
bool proxy_stop (struct proxy *proxy);

/* Lets another proxy use the state file.  Call this only just before exit. */
void proxy_unlock_state_file (struct proxy *proxy);

/* ------------------------------------------------------------- the loop */

/* A file descriptor that the loop waits for. */
struct proxy_source {
  void (*ready) (struct proxy_source *source, uint32_t events);
};

/* Calls SOURCE->ready when one of EVENTS (EPOLL*) happens to FD.  MODIFY is
 * true if FD is watched already, and only EVENTS changes.  Call this in the
 * loop thread, or before proxy_start.  Returns 0, or -1 with errno set.
 */
int proxy_watch (struct proxy *proxy, int fd, uint32_t events,
                 struct proxy_source *source, bool modify);

/* Sets a function that is called at the end of each event loop iteration.  The
 * function can send all answers of that iteration at once.  Call this before
 * proxy_start.
 */
void proxy_on_round (struct proxy *proxy, void (*call) (void *opaque),
                     void *opaque);

/* Returns the time at which the current event loop iteration began. */
uint64_t proxy_now_us (const struct proxy *proxy);

/* Returns the pool for received data. */
struct pool *proxy_pool (struct proxy *proxy);

/* Returns the size of the volume, which may have grown, or 0 if it is unknown.
 * Loop thread only.
 */
uint64_t proxy_size_bytes (const struct proxy *proxy);

/* Is the local copy being read or closed?  Loop thread only. */
bool proxy_uses_disk (const struct proxy *proxy);
/* Has the local disk not answered for half a second?  Loop thread only. */
bool proxy_disk_hangs (const struct proxy *proxy);

/* A function to run in the loop thread.  Any thread may queue a task with
 * proxy_post.
 */
struct proxy_task {
  void (*run) (struct proxy_task *task);
  struct proxy_task *next; /* next task in the queue of the proxy */
};

void proxy_post (struct proxy *proxy, struct proxy_task *task);

/* ---------------------------------------------------------------- users */

/* The host that last used the volume, as far as the proxy knows. */
struct proxy_holder {
  uint64_t turn; /* the host's fencing token (turns.h); 0: none */
  /* Time of the host's first write, in seconds since 1970. */
  uint64_t since;
  char host[EXPORTNAME_HOST_MAX]; /* empty: the host has released the volume */
};

/* Returns the host that last wrote to the volume.  Loop thread only. */
struct proxy_holder proxy_holder (const struct proxy *proxy);

/* A command to take the volume for this host, or to release it. */
struct proxy_claim {
  enum export_claim claim; /* WRITES: announce a migration to this host */
  bool defers;             /* TAKE: a running writer keeps the volume */
  /* Called on the loop thread when the command has ended.  ERROR is NULL if it
   * has succeeded.
   */
  void (*done) (struct proxy_claim *claim, const char *error);
  /* Set by the proxy: */
  uint64_t began_ms, end_ms;
  bool is_begun; /* the next handshake has the command */
  bool reached;  /* a node has begun to carry out the command */
};

/* These begin and cancel a command to take or release the volume.  DONE may be
 * called at once, but never after proxy_cancel_claim.  Loop thread only.
 */
void proxy_claim (struct proxy *proxy, struct proxy_claim *claim);
void proxy_cancel_claim (struct proxy *proxy);

/* A client connection, which can be fenced (turns.h).  The caller sets "id" and
 * zeroes the other fields.
 */
struct proxy_user {
  struct program_id id;
  /* Set by the proxy at the first request; NULL until then. */
  struct program *program;
  bool counted; /* proxy_count_user was called */
};

/* Counts the connection as a client.  A proxy without clients reports to the
 * node that it is idle.  Loop thread only.
 */
void proxy_count_user (struct proxy *proxy, struct proxy_user *user);

/* Links a connection to its program again after a live upgrade.  Otherwise, a
 * clean end before its next request would count as a dropped connection.  Loop
 * thread only.
 */
void proxy_resume_user (struct proxy *proxy, struct proxy_user *user);

/* Removes a connection that has ended and has no request in progress.  CLOSED
 * is true if the client has sent NBD_CMD_DISC.  Loop thread only.
 */
void proxy_end_user (struct proxy *proxy, struct proxy_user *user, bool closed);

/* ------------------------------------------------------------- requests */

/* One transmission of a request, or of a part of it, on a connection to a node.
 */
struct sending {
  TAILQ_ENTRY (sending) next; /* in the order in which they were sent */
  struct conn *conn;          /* NULL unless in flight */
  struct upstream_call call;
  uint64_t cookie;
  uint8_t header[36];
  bool written; /* the whole request was sent */
  /* The data of a read, if call.in is NULL: CALL.length bytes at DATA.  A write
   * has a chunk only while the node may read it in the connection's arena.
   */
  struct chunk *chunk;
  const uint8_t *data;
  uint32_t got; /* bytes of data received so far */
  int error;    /* first error so far */
  void (*answered) (struct sending *sending, int error);
};

enum request_stage {
  REQUEST_NEW,
  REQUEST_HELD,   /* waits until another writer on this host has ended */
  REQUEST_QUEUED, /* waits for a free slot in the table */
  REQUEST_WAITS,  /* is in the table, and waits until it can be sent */
  REQUEST_SENT,   /* is in flight */
  /* The node answered, but the state file must be written before the client
   * gets the answer.
   */
  REQUEST_UNSAVED,
  /* The node answered this flush, but not yet all writes that it must cover. */
  REQUEST_UNSURE,
};

/* A request of any length, which survives failovers.  The caller sets the
 * fields up to "done" and zeroes the others.
 */
struct proxy_request {
  struct upstream_call call;
  struct chunk *payload; /* the caller's chunk with call.out, or NULL */
  bool internal; /* internal request: not in the statistics, and queued first */
  /* The client's connection; NULL: the proxy's own request. */
  struct proxy_user *user;
  struct proxy_snapshot *snapshot; /* the snapshot to read; NULL: the volume */
  /* Called on the loop thread when the request has ended.  ERROR is 0, the
   * errno of the node, EIO after the time limit, or ESHUTDOWN if the proxy ends
   * or the request was dropped.  DONE may call proxy_begin, but not proxy_drop.
   */
  void (*done) (struct proxy_request *request, int error);

  /* The data of a read, if call.in was NULL.  Valid until buffer_chunk_unref.
   */
  struct chunk *chunk;
  const uint8_t *data;

  /* Only the proxy uses the following fields. */
  struct proxy *proxy;
  enum request_stage stage;
  TAILQ_ENTRY (proxy_request) queue; /* for HELD, QUEUED, UNSAVED and UNSURE */
  uint32_t slot;                     /* index in proxy->table */
  uint32_t length_done;
  struct sending sending;
  uint64_t began_us, end_ms;
  uint64_t role_changes; /* of the proxy, when the request began */
  /* Sequence number of an update to the state file (last-served.h).  The client
   * gets its answer only after that update is durable.
   */
  uint64_t change;
  int error;
  bool again;   /* the request was sent before */
  bool dropped; /* no client waits for the answer */
  bool fenced;  /* refused, because its client is fenced */
  /* For write-back.c: */
  bool is_promised; /* it stands for a write that was answered early */
  int store_error;  /* of its last attempt */
  /* For unflushed.c: */
  /* A copy of the write, until it is answered; or NULL. */
  struct unflushed_data *copy;
  /* For a flush: number of the newest unflushed write that it covers. */
  uint64_t flush_up_to;
  uint64_t boot;  /* boot id of the node that answered the first part */
  bool may_enter; /* room for "copy" is reserved, or not needed */
  bool begun;     /* a part was answered, so "boot" is valid */
  bool last;      /* the part in flight is the last one */
  bool torn;      /* nodes with different boot ids have answered its parts */
  /* The node acknowledged this write from its cache, and the proxy has no copy
   * of the data to resend after a failover.
   */
  bool has_no_copy;
  /* A flush is being sent to make this write durable, because the proxy would
   * be unable to resend it.
   */
  bool final_flush;
};

/* Begins a request.  Until it has ended, the buffers of CALL belong to the
 * proxy.  Loop thread only.
 */
void proxy_begin (struct proxy *proxy, struct proxy_request *request);

/* Cancels the request of a client that has disconnected.  If the request is in
 * flight, it ends when the node answers.  Otherwise it ends at the next timer
 * tick.  Loop thread only.
 */
void proxy_drop (struct proxy_request *request);

/* ---------------------------------------------------------- new clients */

enum { PROXY_HOLD_PATH = 128 }; /* a socket's path and a suffix */

/* A new client that is waiting for the size and features of the volume.  The
 * proxy learns them when it opens a session at a node.  The features stay the
 * same for all clients as long as the proxy runs.  The size may change.
 */
struct proxy_wait {
  /* The proxy calls this on the loop thread. */
  void (*done) (struct proxy_wait *wait, int error);
  struct export_info info; /* valid if the error is 0 */
  /* While this file exists, the client waits, unless the program "id" is using
   * the volume already.  Empty: there is no such file.
   */
  char hold_path[PROXY_HOLD_PATH];
  struct program_id id;
  /* Only the proxy uses the following fields. */
  TAILQ_ENTRY (proxy_wait) next;
  uint64_t began_ms, end_ms, count_ms, check;
};

/* proxy_await_info calls wait->done when the size and features of the volume
 * are known.  The callback gets EIO if the time limit expires, or ESHUTDOWN if
 * the proxy shuts down.  proxy_cancel_wait ends the wait without the callback.
 * Loop thread only.
 */
void proxy_await_info (struct proxy *proxy, struct proxy_wait *wait);
void proxy_cancel_wait (struct proxy *proxy, struct proxy_wait *wait);

/* ------------------------------------------------------------ snapshots */

/* A snapshot that a client reads.  The proxy reads it from any node that has
 * it.  If that node fails or is late, the proxy resends the requests to another
 * node.  All functions are called on the loop thread.  The caller sets "name"
 * and "done", and zeroes the other fields.
 */
struct proxy_snapshot {
  /* Name of the export, or "" to request only the list of exports. */
  char name[NBD_HANDSHAKE_NAME_MAX];
  /* Called when the snapshot was found, or with an ERROR: ENOENT if no node has
   * it, EIO after the time limit, ESHUTDOWN if the proxy ends.
   */
  void (*done) (struct proxy_snapshot *snapshot, int error);

  /* The result.  "why" is valid if "done" is called with ENOENT.  The other
   * three fields are valid if it is called without an error.
   */
  struct export_info info;
  char description[EXPORTNAME_DESCRIPTION_MAX]; /* equal on all nodes */
  char why[PROXY_WHY_MAX]; /* why each node did not provide the snapshot */
  struct nbd_list *list;   /* if the name is "": the exports of all nodes */

  /* The fields above are valid.  After a live upgrade, the caller restores them
   * and sets this flag.
   */
  bool known;

  /* Only the proxy uses the following fields. */
  struct proxy *proxy;
  TAILQ_ENTRY (proxy_snapshot) next;
  struct route route;
  struct search *search;         /* the route's attempt in progress, or NULL */
  uint64_t end_ms;               /* deadline for finding the snapshot */
  uint32_t refused, unreachable; /* addresses, in this round of the route */
  struct conn *conn;             /* to route.node; NULL: not connected */
  /* Since when the first request is the oldest one in flight. */
  uint64_t head_ms;
  /* Until then, a late answer counts as the first one of a session. */
  uint64_t settled_ms;
  bool was_late;          /* the last connection was left for that reason */
  uint64_t return_ms;     /* when the node on this host is asked again */
  uint64_t return_gap_ms; /* the time between two such attempts */
  TAILQ_HEAD (, proxy_request) requests;
};

void proxy_open_snapshot (struct proxy *proxy, struct proxy_snapshot *snapshot);
/* Ends the requests to SNAPSHOT with ESHUTDOWN.  After this call,
 * snapshot->done is never called.
 */
void proxy_close_snapshot (struct proxy_snapshot *snapshot);

#endif /* DUET_PROXY_H */
