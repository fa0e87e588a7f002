/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * internal.h: shared by the files of the proxy.
 *
 *   proxy.c            start and stop, state file, log
 *   loop.c             the thread that processes requests
 *   session.c          the live session and its connections
 *   conn.c             a connection to a node
 *   node.c             a thread for each node, which opens sessions
 *   node-paths.c       moves a session to another path to the same node
 *   request.c          a request and its answer
 *   local-reads.c      reads the copy on this machine without its node
 *   local-disk.c       the system calls of those reads
 *   export-info.c      clients that wait for the size of the volume
 *   status.c           the status of the proxy
 *   unflushed.c        copies of unflushed writes
 *   write-back.c       answers writes early
 *   users.c            which programs may use the volume
 *   writers.c          which of them may write
 *   claim.c            commands that take the volume or release it
 *   snapshot.c         the requests of clients that read snapshots
 *   snapshot-route.c   selects the node for each of these clients
 *   snapshot-search.c  opens a snapshot at a node
 *
 * The mutex protects all fields, unless their comment says otherwise.  The loop
 * releases it only while it waits.  Other threads call proxy_lock, and never
 * hold it while they connect, write a file or write to the log.  A function
 * that needs the mutex has a name with "_locked", or belongs to the loop.
 */
#ifndef DUET_PROXY_INTERNAL_H
#define DUET_PROXY_INTERNAL_H

#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "exportname.h"
#include "base/jobs.h"
#include "base/latency.h"
#include "base/stalls.h"
#include "local-copy.h"
#include "private-fd.h"
#include "proxy.h"
#include "proxy/core/backlog.h"
#include "proxy/core/flushed.h"
#include "proxy/core/unflushed.h"
#include "proxy/core/last-served.h"
#include "proxy/core/inflight.h"
#include "proxystate.h"
#include "ring-file.h"
#include "upstream.h"

/* Each write of the state file reserves this many session numbers in advance.
 */
#define PROXY_SESSIONS_AHEAD (1000 * PROXYSTATE_STEP)

enum {
  PROXY_THREADS = 2,          /* besides the disk thread and those for nodes */
  PROXY_SEARCH_THREADS = 256, /* further searches for snapshots wait */
  PROXY_LOG_LINES = 64,
  PROXY_LOG_MAX = 1024,
  PROXY_PROBE_S = 1, /* interval of TCP keepalive probes */
  /* A connection is dead after this many keepalive probes have failed. */
  PROXY_PROBES = 9,
  /* A connection is dead if sent data gets no TCP ACK within PROXY_ACK_TIMEOUTS
   * times the "timeout=" setting.
   */
  PROXY_ACK_TIMEOUTS = 3,
  /* Delay before retrying a failed state file write or internal request. */
  PROXY_RETRY_MS = 1000,
  /* Longest time that a new client waits until the node knows of it. */
  PROXY_CHECK_MS = 500,
  PROXY_RESEND_MAX = 32,     /* maximum number of resent writes in flight */
  PROXY_SNAPSHOT_MAX = 1024, /* maximum number of snapshot requests in flight */
  /* Size of proxy->sendings, which is indexed by the low PROXY_COOKIE_BITS bits
   * of a request's NBD cookie.
   */
  PROXY_SENDINGS_MAX = PROXY_REQUESTS_MAX + PROXY_RESEND_MAX +
    PROXY_SNAPSHOT_MAX,
  PROXY_COOKIE_BITS = 16,
  UNFLUSHED_WRITES = 32768,
  UNFLUSHED_BYTES = 64 << 20,
  /* A ring also needs room for gaps. */
  UNFLUSHED_RING_BYTES = UNFLUSHED_BYTES + (8 << 20),
};

TAILQ_HEAD (sending_list, sending);
TAILQ_HEAD (request_list, proxy_request);
TAILQ_HEAD (wait_list, proxy_wait);
TAILQ_HEAD (snapshot_list, proxy_snapshot);

/* One connection of a session, or of a client that reads a snapshot. */
struct conn {
  struct proxy_source source;
  struct proxy *proxy;
  struct proxy_snapshot *snapshot;
  struct channel channel;   /* CHANNEL_NONE after conn_close */
  struct tls_context *keys; /* TLS credentials; NULL: no TLS */
  struct arena *arena;      /* shared with a local node, or NULL */
  uint64_t session;
  struct sending_list sendings; /* requests in flight */
  uint32_t load;                /* length of "sendings" */
  uint64_t bytes;               /* payload of the requests in flight */
  uint64_t used_ms;             /* when the last request was sent */
  uint64_t large_ms; /* when the last large request was sent; 0: never */
  /* The connection gets no more requests, and is closed after the last answer.
   */
  bool retiring;
  bool is_dead;              /* the node's machine does not answer */
  struct sending *unwritten; /* the next request to be sent */
  size_t written;            /* bytes of "unwritten" that were sent */
  struct input input;
  size_t need;     /* size of the answer that has begun to arrive */
  uint32_t events; /* events that the loop waits for */
  bool is_writing; /* the connection is in proxy->writing */
  STAILQ_ENTRY (conn) writing;
  STAILQ_ENTRY (conn) closed;
};
STAILQ_HEAD (conn_list, conn);

/* A session that a node's thread has opened. */
struct session {
  uint64_t number;
  uint32_t node;
  struct export_ask ask; /* sent as export name by each connection */
  uint64_t version;      /* turns.version when "ask" was filled */
  struct export_info info;
  bool predates_writer;    /* as in struct node, when "ask" was filled */
  bool is_local;           /* it uses the node's local-socket= */
  struct local_copy *copy; /* NULL: all reads go to the node */
};

/* A task for a node's thread.  The fields are those of struct route_step. */
struct node_task {
  enum route_ask ask;
  uint64_t attempt;
  bool unreachable;
  uint64_t handshake_deadline_ms;
  uint64_t result_deadline_ms;
};

struct node {
  struct proxy *proxy; /* does not change */
  uint32_t index;      /* does not change */
  const char *uri;     /* does not change */
  struct uri parts;    /* parsed "uri"; does not change */
  /* Only the node's thread uses the next four fields. */
  struct resolver *resolver;
  struct resolver_result addresses;
  int path;          /* of the newest session with this node */
  uint64_t check_ms; /* when the preferred paths are tested next */
  int cancel;        /* eventfd that wakes the thread and cancels its task */
  bool has_task;
  struct node_task task;
  bool joins; /* the thread must add connections to the live session */
  /* The node runs 0.8, which refuses "defers", "writing" and "vouches".  Only
   * the node's thread uses this field.
   */
  bool predates_writer;
  /* Why the node does not serve, as last logged.  The same message is not
   * repeated.
   */
  char logged[UPSTREAM_MESSAGE_MAX];
  /* The last session at this node ended with lost large packets. */
  bool has_lost_packets;
  /* The limit for the TCP segments of new connections; 0: none.  The node's
   * thread reads this field and the next one without the lock.
   */
  _Atomic int max_segment;
  _Atomic uint64_t avoid_ms; /* the node counts as unreachable until then */
  char small_path[INET6_ADDRSTRLEN]; /* the address that needs the limit */
  /* Until then, new readers of snapshots ask another node first. */
  uint64_t late_until_ms;
};

enum proxy_level { PROXY_NOTICE, PROXY_ERROR };

struct log_line {
  enum proxy_level level;
  char text[PROXY_LOG_MAX];
};

/* An unflushed write that is being sent again. */
struct resend {
  struct proxy *proxy;
  struct sending sending;
  struct unflushed_data *data; /* NULL: this entry is free */
  uint64_t number;
};

struct write_back {
  struct backlog backlog;
  struct ring_file file;
  bool has_logged_no_ring;
  /* The writes of the predecessor in the ring that have no request yet. */
  uint64_t recovered, recovered_end;
  /* The newest request, if it waits for further writes to be merged. */
  struct proxy_request *tail;
  uint64_t end;      /* offset of the end of the last early write */
  bool refusals_due; /* a write has failed, so waiting requests may have to */
  char loss[EXPORTNAME_WHY_MAX]; /* describes the last loss of writes, or "" */
  uint64_t loss_ms;
};

struct proxy {
  struct proxy_config config;   /* does not change */
  struct private_fd state_lock; /* only the main thread uses it */
  /* Each thread, including the loop, takes "turnstile" before the mutex.  So
   * the loop cannot starve a thread that waits for the mutex.
   */
  pthread_mutex_t turnstile, mutex;

  /* Only the loop uses the following fields. */
  int epoll, kick, timer;
  struct proxy_source timer_source;
  uint64_t timer_ms; /* when the timer expires; UINT64_MAX: never */
  /* Tasks from proxy_post, newest first.  Accessed without the mutex. */
  _Atomic (struct proxy_task *) tasks;
  void (*on_round) (void *opaque);
  void *round_opaque;
  uint64_t now_us; /* start of this event loop iteration */
  uint64_t tick_ms;
  bool ended;

  /* Two threads can run the loop, see loop.c. */
  bool is_at_disk; /* the disk thread may be waiting for the disk */
  uint64_t disk_since_us, disk_calls;
  bool is_standby_running; /* the standby thread runs the loop */
  bool is_standby_idle;    /* it waits without a time limit */
  bool is_loop_over;
  /* proxy_stop has not waited for the disk thread, which must touch nothing. */
  bool is_disk_given_up;
  sem_t standby_wake, disk_wake;
  struct local_copy_list unused_copies; /* the disk thread closes them */
  struct local_reads *reads;            /* NULL until the first local read */

  /* Time of the last event, other than the timer or a heartbeat's answer. */
  uint64_t event_us;
  bool is_idle; /* the loop ticks rarely */

  struct route route;
  struct inflight *table;
  /* The requests in the table, by slot. */
  struct proxy_request *requests[PROXY_REQUESTS_MAX];
  /* Requests in flight, by the low bits of their cookie. */
  struct sending *sendings[PROXY_SENDINGS_MAX];
  /* The requests in the stages REQUEST_HELD, _QUEUED, _UNSAVED and _UNSURE. */
  struct request_list held, queued, unsaved, unsure;
  uint32_t waiting; /* requests that cannot be sent yet */
  bool may_send;    /* check again whether waiting requests can be sent */

  bool live; /* "session" is open, and gets the requests */
  struct session session;
  uint64_t lost_session; /* the newest session whose loss was logged */
  struct conn *conns[PROXY_CONNECTIONS_MAX];
  uint32_t conn_count;
  uint32_t conn_max; /* limit for conn_count */
  bool joining;      /* more connections are being opened */
  /* Target for conn_count while connections are added. */
  uint32_t join_max;
  uint32_t join_failures; /* consecutive failures to add connections */
  /* Start of the current attempt to add connections, or earliest time of the
   * next attempt.
   */
  uint64_t join_ms;
  /* Connections that have data to send in this event loop iteration. */
  struct conn_list writing;
  /* Connections to free at the end of this event loop iteration. */
  struct conn_list closed;
  struct pool pool;
  uint64_t trim_ms; /* time of the next buffer_pool_trim */

  /* The session that a node has just accepted, while route_step decides whether
   * to use it.
   */
  const struct session *accepted;
  /* The accepted session's connection; NULL after session_adopt_locked. */
  struct conn *accepted_conn;

  bool info_known;
  /* The export info advertised to clients.  Later, only the size changes. */
  struct export_info info;
  /* The request "first" was answered, or is not needed.  See export-info.c. */
  bool has_answer;
  /* The proxy's first request.  Its answer makes the proxy save the node's
   * generation.
   */
  struct proxy_request first;
  bool first_flushes;
  uint64_t first_ms; /* earliest time to retry "first" */
  struct wait_list waits;
  /* A request that tests whether the session still works. */
  struct proxy_request check;
  uint64_t checks_wanted, checks_begun, checks_done;
  char check_byte;

  int state_error; /* errno of the last write of the state file, or 0 */
  /* The content of the state file.  The current generation and volume are in
   * "last_served" instead.
   */
  struct proxystate state;
  struct last_served last_served;
  uint64_t next_session; /* see proxystate_session_after */
  /* Held while the state file is written; taken before the other locks. */
  pthread_mutex_t save_mutex;
  sem_t writer_wake; /* posted when there is something to save or to log */

  char host[EXPORTNAME_HOST_MAX]; /* name of this machine; does not change */
  struct turns turns;
  /* turns.change when programs were last fenced for a discarded copy */
  uint64_t discard_seq;
  struct proxy_holder holder; /* the last known writer of the volume */
  bool fence_pending; /* programs were fenced, so their requests must end */
  bool writers_due;   /* waiting writes must be judged again */
  bool is_reported_writing; /* as in the last session that a node accepted */
  uint64_t sign_us; /* when the last heartbeat or write has shown the writer */
  uint32_t users;   /* client connections that have asked for the volume */
  uint64_t idle_ms; /* when "users" became 0 */
  uint64_t advertised_bytes; /* largest size sent to a connected client */
  bool
    updating_idle; /* the session is being replaced to change its idle flag */
  bool asked_idle; /* the last handshake had the idle flag and no claim */
  uint64_t renewed_ms; /* when users.c began to replace the session, or 0 */
  /* The pending command to take or release the volume, or NULL. */
  struct proxy_claim *claim;

  bool stopping;
  struct unflushed *unflushed;
  struct flushed flushed;
  bool needs_flush; /* the node of the live session has durability=flush */
  struct resend resend[PROXY_RESEND_MAX];
  uint32_t resends_inflight; /* writes that are being sent again */
  uint64_t resends_total;    /* counter for the cookies of resent writes */
  /* When a write was last resent or answered; UINT64_MAX: none is in flight. */
  uint64_t resend_ms;
  int flush_error; /* error for the client's next flush */
  struct proxy_request unflushed_flush;
  /* Time of the proxy's next flush.  It comes earlier if "unflushed" is half
   * full.
   */
  uint64_t next_flush_ms, flush_every_ms, flush_began_ms;
  uint64_t retry_flush_ms; /* earliest retry after a failed flush */
  struct write_back write_back;

  bool problem_logged; /* a problem was logged since the last session began */
  struct log_line log[PROXY_LOG_LINES]; /* queue for the writer thread */
  uint32_t log_first, log_count;

  /* For status.c. */
  uint64_t sessions, replays;
  /* Time of the last answer, or of the last moment without requests. */
  uint64_t quiet_us;
  uint64_t longest_pause_us; /* longest stall while requests were waiting */
  struct stalls stalls;
  uint64_t role_changes;  /* new sessions that were more than a reconnect */
  uint64_t noted_changes; /* the history has the pauses of so many */
  struct proxy_stats {    /* not under the mutex */
    struct latency latency;
    _Atomic uint64_t bytes, errors;
  } stats[UPSTREAM_KINDS];

  struct snapshot_list snapshots;
  /* Number of running snapshot searches.  The loop does not exit before they
   * have ended.
   */
  uint32_t searches;
  /* Exists while the threads run. */
  struct jobs *search_jobs;
  uint64_t snapshot_sent;  /* requests to snapshots since the start */
  bool snapshots_may_send; /* a waiting snapshot request may be ready */

  struct node nodes[ROUTE_NODES_MAX];
  pthread_t threads[PROXY_THREADS + ROUTE_NODES_MAX];
  uint32_t thread_count;
  pthread_t disk_thread;
  bool has_disk_thread;
};

/* -------------------------------------------------------------- proxy.c */

void proxy_lock (struct proxy *proxy);
void proxy_unlock (struct proxy *proxy);

/* Queues a line, which the writer thread logs later.  The loss or return of a
 * node is a notice, not an error.
 */
void proxy_log_locked (struct proxy *proxy, enum proxy_level level,
                       const char *format, ...)
  __attribute__ ((format (printf, 3, 4)));

/* Returns a random number other than 0. */
uint64_t proxy_random_id (void);

/* Returns the number for a new session.  Numbers are reserved ahead of time in
 * the state file.  If none is left, this call reserves more, and returns 0 if
 * it cannot write the file.
 */
uint64_t proxy_take_session (struct proxy *proxy);

/* ---------------------------------------------------------- loop.c */

/* Passes an event to the state machine that selects the node (route.h), and
 * carries out its decision.
 */
void proxy_event_locked (struct proxy *proxy, enum route_event_type type,
                         uint64_t attempt);

/* Creates the epoll, eventfd and timer descriptors.  Returns 0, or -1 with
 * errno set.
 */
int loop_init (struct proxy *proxy);

/* Returns true if the live session's generation is still new to the proxy.  The
 * proxy records a generation only after a node answers one of the proxy's
 * requests in that generation.
 */
bool proxy_is_fresh (const struct proxy *proxy);

/* Wakes up the loop, or the thread that waits for this eventfd. */
void proxy_kick (int eventfd);
void *loop_disk_main (void *argument);
void *loop_standby_main (void *argument);
/* These release and take the mutex around calls that may wait for the disk. */
void loop_before_disk (struct proxy *proxy);
void loop_after_disk (struct proxy *proxy);

/* --------------------------------------------------- local-reads.c */

/* Like conn_send, but queues a read of the local copy.  Returns false if the
 * request must go to the node.
 */
bool local_reads_begin (struct proxy *proxy, struct sending *sending,
                        uint64_t cookie);
/* Has local_reads_run anything to do? */
bool local_reads_are_due (const struct proxy *proxy);
/* Starts the queued reads, ends the completed ones, and closes unused copies.
 * Releases the mutex meanwhile.  Returns true if a read has ended.  Disk thread
 * only.
 */
bool local_reads_run (struct proxy *proxy);
/* COPY may be NULL. */
void local_reads_unref_copy (struct proxy *proxy, struct local_copy *copy);
/* Sends late reads to the node. */
void local_reads_tick (struct proxy *proxy);
/* Call this when the live session has been abandoned. */
void local_reads_lost (struct proxy *proxy);
/* The disk thread calls this after the loop.  It waits for all reads. */
void local_reads_end (struct proxy *proxy);

/* ------------------------------------------------------- session.c */

/* Makes SESSION the live one, with its first connection. */
void session_adopt_locked (struct proxy *proxy, const struct session *session,
                           struct conn *conn);
/* Adds a connection to the live session.  Closes CONN if it belongs to another
 * session.
 */
void session_add_conn_locked (struct proxy *proxy, struct conn *conn);

/* Called at the end of an attempt to add connections to the live session.  If a
 * connection failed to open, WHY is the reason.  Otherwise WHY is NULL.
 */
void session_joined_locked (struct proxy *proxy, const char *why);

/* Returns how many connections are needed but could not be opened. */
uint32_t session_missing_locked (const struct proxy *proxy);

/* Leaves the live session.  Requests that it has not answered will be sent
 * again.
 */
void session_abandon_locked (struct proxy *proxy);

/* Ends connections whose node does not answer, and those that are not needed.
 */
void session_tick (struct proxy *proxy);

/* Abandons the live session, with WHY as the reason.  With ROUTE_DRAIN, the
 * session first gets the answers to its writes.  Does nothing unless NUMBER is
 * the number of the live session.
 */
void session_lost_locked (struct proxy *proxy, uint64_t number,
                          enum route_event_type type, const char *why);

/* Has the live session a write that is neither answered nor refused? */
bool session_is_writing (const struct proxy *proxy);

/* Returns a connection for one more request, or NULL if the request must wait.
 */
struct conn *session_pick_conn (struct proxy *proxy);

/* ---------------------------------------------------------------- conn.c */

/* Creates a connection of the session NUMBER from OPENING, whose handshake is
 * complete, and takes its channel.  Returns NULL if there is no memory; then
 * OPENING keeps the channel.  Any thread may call this, without the mutex.
 */
struct conn *conn_new (struct proxy *proxy, struct opening *opening,
                       uint64_t number);
/* Begins to wait for data on the connection.  Returns 0, or -1 with errno set.
 */
int conn_watch (struct conn *conn);

/* Sends SENDING->call at the end of this event loop iteration.  COOKIE is
 * unique.  Its low bits are a free index of proxy->sendings.
 */
void conn_send (struct conn *conn, struct sending *sending, uint64_t cookie);
void conn_flush (struct conn *conn);

/* Closes the connection.  Its requests in flight count as not sent. */
void conn_close (struct conn *conn);
void conn_free (struct conn *conn);

/* ------------------------------------------------------- request.c */

static inline struct proxy_request *
request_of (struct sending *sending)
{
  return (struct proxy_request *) ((char *) sending -
                                   offsetof (struct proxy_request, sending));
}

/* The steps of proxy_begin, for a promised request. */
void request_prepare (struct proxy *proxy, struct proxy_request *request);
void request_enter (struct proxy *proxy, struct proxy_request *request);
/* Lengthens the newest request, which has not been sent. */
void request_grow (struct proxy *proxy, struct proxy_request *request,
                   uint32_t bytes);
/* Gives up all promised requests.  No session may be live. */
void requests_end_promised (struct proxy *proxy);
/* Fails the waiting requests for which write_back_refusal has an error. */
void requests_refuse (struct proxy *proxy);
/* Ends or repeats the flushes whose promised writes have an answer now. */
void requests_cover (struct proxy *proxy);

/* Sends all requests that may be sent. */
void requests_send (struct proxy *proxy);
/* requests_lost requeues the requests of a lost session.  requests_fence fails
 * the requests of fenced clients.  requests_tick fails any request that reached
 * the give-up= timeout, and any unsent request whose client disconnected
 * (proxy_drop).  requests_end fails all requests at shutdown.
 */
void requests_lost (struct proxy *proxy);
void requests_fence (struct proxy *proxy);
/* Continues or refuses the writes that wait for another writer. */
void requests_judge_writes (struct proxy *proxy);
void requests_tick (struct proxy *proxy);
void requests_end (struct proxy *proxy);
/* Continue requests that have waited for the state file, or for room in the
 * table.
 */
void requests_saved (struct proxy *proxy);
void requests_enter (struct proxy *proxy);

/* Returns the time at which the oldest waiting request of a client began, or
 * NOW_MS if there is none.
 */
uint64_t requests_oldest_ms (const struct proxy *proxy, uint64_t now_ms);

/* Records the live session's generation as the one that last served this proxy
 * (last-served.h).  Call this when the node answers a request.
 */
void request_record_generation (struct proxy *proxy);

/* --------------------------------------------------------- export-info.c */

void export_info_init (struct proxy *proxy);
void export_info_step (struct proxy *proxy);

/* ------------------------------------------------------ unflushed.c */

/* Allocates the ring of unflushed writes.  Returns false if out of memory. */
bool unflushed_init (struct proxy *proxy);
void unflushed_end (struct proxy *proxy);

/* Call this before REQUEST enters the in-flight table.  If it is a write that
 * must be retained until a flush, copies it and reserves room in the ring of
 * unflushed writes.  Returns false if there is no room yet.
 */
bool unflushed_enter (struct proxy *proxy, struct proxy_request *request);
/* Like unflushed_enter, but the copy must be in the write ring.  The request
 * then refers to that data.
 */
bool unflushed_promise (struct proxy *proxy, struct proxy_request *request);
/* Appends the data of CALL to the copy of the promised REQUEST.  Returns false
 * if there is no room.
 */
bool unflushed_append (struct proxy *proxy, struct proxy_request *request,
                       const struct upstream_call *call);
/* Makes REQUEST the write NUMBER of the ring.  Returns false if there is no
 * memory.
 */
bool unflushed_recover (struct proxy *proxy, struct proxy_request *request,
                        uint64_t number);
/* Frees the copy of a finished request, unless the copy now belongs to the ring
 * of unflushed writes.
 */
void unflushed_discard (struct proxy *proxy, struct proxy_request *request);

/* Call these when a part of a request is sent, and when it has succeeded. */
void unflushed_sending (struct proxy *proxy, struct proxy_request *request);
void unflushed_answer (struct proxy *proxy, struct proxy_request *request);

/* Call these when a session becomes the live one, and when it is abandoned. */
void unflushed_adopted_locked (struct proxy *proxy);
void unflushed_abandoned_locked (struct proxy *proxy);

/* Sends unflushed writes again, and flushes if it is time. */
void unflushed_step (struct proxy *proxy);

/* Frees the flushed writes whose generation is durable in the state file.  Call
 * this before an answer is passed on.
 */
void unflushed_saved (struct proxy *proxy);
bool unflushed_has_copies (const struct proxy *proxy);
/* Drops the copies of all unflushed writes, so they will never be resent. */
void unflushed_forget (struct proxy *proxy);

/* ---------------------------------------------------- write-back.c */

/* Takes over the ring of the predecessor, after the state was read.  Returns
 * false with a message in ERROR if it fails.
 */
bool write_back_init (struct proxy *proxy, char *error, size_t error_size);
void write_back_adopted_locked (struct proxy *proxy);
void write_back_step (struct proxy *proxy);
/* Gives up the backlog, and reports that with the cause WHY. */
void write_back_fenced (struct proxy *proxy, const char *why);

/* Call this for each request that is about to enter the table.  Returns true if
 * a promised request has taken its place, so that it can be answered.
 */
bool write_back_answers (struct proxy *proxy,
                         const struct proxy_request *request);
bool write_back_may_send (const struct proxy *proxy,
                          const struct proxy_request *request);
/* See backlog_attempted. */
void write_back_attempted (struct proxy *proxy, int *last_error, int error);
/* Returns the error for REQUEST while an answered write fails, or 0. */
int write_back_refusal (const struct proxy *proxy,
                        const struct proxy_request *request);
/* Must the copy of a new write be in the ring? */
bool write_back_uses_ring (const struct proxy *proxy);

/* --------------------------------------------------------- users.c */

/* Registers a request of USER.  Returns false if it must fail. */
bool user_enter (struct proxy *proxy, struct proxy_user *user);
/* May the request be sent to the live session? */
bool user_may_send (const struct proxy *proxy,
                    const struct proxy_request *request);
/* Records that USER has written or read data.  From now on, its process is
 * fenced when another host takes the volume.
 */
void user_record_io (struct proxy_user *user);

/* Records that SESSION has become the live one. */
void users_adopted_locked (struct proxy *proxy, struct session *session);
/* Processes a refusal of SESSION.  DESCRIPTION is the state that the node has
 * reported.
 */
void users_refused_locked (struct proxy *proxy, const struct session *session,
                           const struct export_description *description);
/* Records that the live session has carried out a write. */
void users_wrote (struct proxy *proxy, struct proxy_user *user);
/* Wakes the thread that writes the turn file, if that has changed. */
void users_save_if_due (struct proxy *proxy);
enum { PROXY_HOLDER_TEXT = EXPORTNAME_HOST_MAX + 64 };
/* Says which host has used the volume, and since when. */
void users_describe_holder (const struct proxy *proxy,
                            char why[PROXY_HOLDER_TEXT]);

/* Replaces the session if a value sent in its handshake is outdated: the
 * fencing token, the request to take or release the volume, or the idle flag.
 * Fails the requests of fenced clients.
 */
void users_step (struct proxy *proxy);

/* Has the proxy neither a client, nor the writes of one? */
bool users_are_gone (const struct proxy *proxy);
/* Does a client of the previous process still run, or may it? */
bool users_may_return (const struct proxy *proxy);
/* Does the proxy have clients, although the node still counts it as idle? */
bool users_are_unreported (const struct proxy *proxy);

/* --------------------------------------------------------- claim.c */

/* Completes a pending command to take or release the volume, if it has
 * succeeded or timed out.
 */
void claim_step (struct proxy *proxy);
/* Called when a node has refused SESSION.  Extends the timeout of the command
 * if the node is still carrying it out.
 */
void claim_refused_locked (struct proxy *proxy, const struct session *session,
                           const struct export_description *description);

/* ------------------------------------------------------ snapshot.c */

struct search;

/* Begins a request to a snapshot. */
void snapshot_begin (struct proxy *proxy, struct proxy_request *request);
/* Closes the connection.  The requests in flight wait for the next one. */
void snapshot_disconnect (struct proxy_snapshot *snapshot);
/* Handles the result of a search.  snapshot_found takes the connection or the
 * list of SEARCH.  snapshot_missing follows a round in which no node accepted.
 */
void snapshot_found (struct proxy_snapshot *snapshot, struct search *search);
void snapshot_missing (struct proxy_snapshot *snapshot);
/* Returns the reader whose request has waited longest, or NULL. */
const struct proxy_snapshot *snapshots_oldest (const struct proxy *proxy);
/* The loop calls snapshots_tick at each timer tick, snapshots_send in each
 * iteration, and snapshots_end at shutdown.
 */
void snapshots_tick (struct proxy *proxy);
void snapshots_send (struct proxy *proxy);
void snapshots_end (struct proxy *proxy);

/* ------------------------------------------------------ snapshot-route.c */

/* These begin and end the selection of a node. */
void snapshot_route_start (struct proxy_snapshot *snapshot);
void snapshot_route_stop (struct proxy_snapshot *snapshot);
/* Leaves the node.  With ROUTE_LOST_TIMEOUT, another one is asked first. */
void snapshot_route_lost (struct proxy_snapshot *snapshot,
                          enum route_event_type type, const char *why);
void snapshot_route_tick (struct proxy_snapshot *snapshot);
/* Returns when snapshot_route_tick is due, or ROUTE_NEVER. */
uint64_t snapshot_route_deadline (const struct proxy_snapshot *snapshot);

/* ------------------------------------------------------------- writers.c */

/* Decides on a write of USER, and reports its first refusal. */
enum turns_verdict writers_judge (struct proxy *proxy, struct proxy_user *user);
/* Describes the running writer on another host, and the way to go on. */
void writers_describe_rival (const struct proxy *proxy, char *text,
                             size_t size);
void writers_tick (struct proxy *proxy);

/* ---------------------------------------------------------------- node.c */

/* Main function of a node's thread.  ARGUMENT is its struct node. */
void *node_main (void *argument);

/* Logs why the node does not serve, unless that repeats the previous message.
 */
void node_log_locked (struct node *node, const char *verb, const char *message);

/* Gives the node's thread a new task, and cancels the last one. */
void node_ask_locked (struct node *node, const struct node_task *task);
/* Asks the node's thread to add connections to the live session. */
void node_join_locked (struct node *node);

/* ---------------------------------------------------------- node-paths.c */

/* Records that the node has answered TASK on PATH.  The node's thread calls the
 * functions of this file.
 */
void node_paths_answered (struct node *node, const struct node_task *task,
                          int path);
/* Tests the preferred paths if that is due, and returns to one that works.
 * Returns the time until the next call in milliseconds; -1: no call is needed.
 */
int node_paths_check (struct node *node);
/* Limits the TCP segments for NODE if its path passes only small packets.  Call
 * this before the connections of its live session are closed.
 */
void node_paths_check_mtu_locked (struct node *node);

#endif /* DUET_PROXY_INTERNAL_H */
