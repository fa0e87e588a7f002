/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * engine.h: a node, for the plugin, the control socket and tests.  The engine
 * has the mutex, the threads, the store and the link, and carries out the
 * actions of the core.
 *
 * Functions return 0, or -1 with errno.  They may block: a request waits while
 * the peer is lost (at most dead_ms), or until a client selects this node
 * (without a limit).  The status shows the reason.  engine_stop ends all
 * requests.
 */
#ifndef DUET_ENGINE_H
#define DUET_ENGINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "arbiter/arbiter.h"
#include "core.h"
#include "latency.h"
#include "link/tls-context.h"
#include "store/snapshot.h"
#include "store/store.h"

struct engine;
struct engine_conn;

/* Names for the user.  NULL: unknown. */
struct engine_names {
  const char *volume, *node, *peer;
  /* URIs at which clients on this machine reach this node, one in each line;
   * set before the first client is accepted.
   */
  const char *uris;
};

struct engine_config {
  struct engine_names names;
  const char *file; /* see struct store_config */
  const char *meta;
  uint64_t size;
  uint32_t region_size;
  bool existing;
  bool moved;
  const char *listen; /* see struct link_config */
  const char *peer;
  struct tls_config tls;         /* for the link */
  bool insecure;                 /* see struct link_config */
  struct core_config core;       /* the engine sets "boot" */
  struct arbiter_config arbiter; /* only with ARBITER_ETCD */
  /* Writes a line to the log. */
  void (*log) (const char *line);
  /* Has the client of this thread disconnected, or is the server stopping?
   * Called when a request has waited for long.  May be NULL.
   */
  bool (*gone) (void);
  /* Are only the file descriptors left that are reserved for proxies?  May be
   * NULL.
   */
  bool (*at_client_limit) (void);
  /* Sets NAME to the client of this thread, a process or an address, for the
   * user.  Returns true if it is on this machine.  May be NULL.
   */
  bool (*who) (char *name, size_t size);
  /* The server processes several requests of a connection at a time. */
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
/* Calls engine_end_requests if necessary, ends the link and the threads. */
void engine_stop (struct engine *engine);
void engine_free (struct engine *engine);

/* Returns the size of the volume for new clients, in bytes.  It shrinks only at
 * the end of a rollback.
 */
uint64_t engine_size (const struct engine *engine);

/* Opens a connection for a client.  NAME is the export name, see exportname.h.
 * Returns NULL with errno if this node does not accept the client.  Then ERROR
 * has the reason, the state of the node and the address of the primary.
 */
struct engine_conn *engine_open (struct engine *engine, const char *name,
                                 char *error, size_t error_size);
void engine_close (struct engine_conn *conn);
/* Counts a client that the server has refused, because it has too few file
 * descriptors.
 */
void engine_turned_away (struct engine *engine);
/* Return the size of what was opened, and whether it can be written.  A
 * snapshot has the size that the volume had, and cannot be written.
 */
uint64_t engine_conn_size (const struct engine_conn *conn);
bool engine_conn_writable (const struct engine_conn *conn);
/* Reports what has changed between two snapshots, if "snapshot/NEW/OLD" was
 * opened.  Otherwise the first function returns false.  The second one calls
 * UNCHANGED for ranges that were not written, and otherwise works like
 * engine_extents.  It may report only the first part of the range.
 */
bool engine_conn_compares (const struct engine_conn *conn);
struct engine_extent_calls {
  int (*extent) (void *opaque, uint64_t offset, uint64_t length, bool hole);
  int (*unchanged) (void *opaque, uint64_t offset, uint64_t length);
  void *opaque;
};
int engine_changed_extents (struct engine_conn *conn, uint64_t length,
                            uint64_t offset,
                            const struct engine_extent_calls *calls);

/* Process requests of a client.  ESHUTDOWN: the connection was ended; the
 * client must connect again.
 */
int engine_read (struct engine_conn *conn, void *buffer, uint64_t length,
                 uint64_t offset);
int engine_write (struct engine_conn *conn, const void *buffer, uint64_t length,
                  uint64_t offset);
/* Write zeros.  PUNCH: the space may be freed, as by a trim.  FAST: returns
 * EOPNOTSUPP if it would be as slow as a write.
 */
int engine_trim (struct engine_conn *conn, uint64_t length, uint64_t offset);
int engine_zero (struct engine_conn *conn, uint64_t length, uint64_t offset,
                 bool punch, bool fast);
int engine_flush (struct engine_conn *conn);
int engine_extents (struct engine_conn *conn, uint64_t length, uint64_t offset,
                    int (*extent) (void *opaque, uint64_t offset,
                                   uint64_t length, bool hole),
                    void *opaque);
int engine_cache (struct engine_conn *conn, uint64_t length, uint64_t offset);

/* Writes the description of this node's export (exportname.h), at most
 * EXPORTNAME_DESCRIPTION_MAX bytes.
 */
void engine_describe (struct engine *engine, char *text);
/* Writes the description for a list of exports.  It has the reason if this
 * thread's last engine_open was refused.
 */
void engine_describe_list (struct engine *engine, char *text);
/* Calls ADD for each snapshot that clients can read here, with its name and
 * description.  Stops and returns -1 if ADD returns -1.
 */
int engine_list_snapshots (struct engine *engine,
                           int (*add) (void *opaque, const char *name,
                                       const char *text),
                           void *opaque);
/* Writes the description of the export that CONN has opened.  That of a
 * snapshot is the same on both nodes.
 */
void engine_conn_describe (const struct engine_conn *conn, char *text);

/* ------------------------------------------------------- administration */

/* Carries out a command of the administrator, and waits for the result, at most
 * 2 * dead_ms and a second.  Returns 0, or -1 with errno and a message in
 * ERROR.  While one command is in progress, others are refused.
 */
int engine_admin (struct engine *engine, const struct core_command *command,
                  char *error, size_t error_size);

struct engine_snapshot_request {
  enum wire_snapshot op;
  const char *name; /* ROLLBACK: "" ends the rollback */
  uint64_t size;    /* ROLLBACK: new size of the volume; 0: no change */
};

/* Creates, deletes or releases a snapshot on both nodes, or begins or ends a
 * rollback.  Waits and returns like engine_admin.
 */
int engine_snapshot (struct engine *engine,
                     const struct engine_snapshot_request *request, char *error,
                     size_t error_size);

struct engine_snapshot {
  struct snapshot_info info; /* of this node, if HERE */
  bool here, there;          /* THERE: on the peer, as far as known */
  enum snapshot_state there_state;
};
/* Lists the snapshots of both nodes, oldest first.  LIST has room for 2 *
 * SNAPSHOTS_MAX.
 */
uint32_t engine_snapshots (struct engine *engine, struct engine_snapshot *list);

/* What was written between two snapshots. */
struct engine_interval {
  const char *from, *to; /* names; TO is NULL for the present volume */
  uint64_t size;         /* result: the size of the volume at TO */
};
/* Calls CHANGED for ranges behind OFFSET that were written in the interval, see
 * snapshots_changes.
 */
int engine_changes (struct engine *engine, struct engine_interval *interval,
                    uint64_t offset,
                    int (*changed) (void *opaque, uint64_t offset,
                                    uint64_t length),
                    void *opaque);

/* ----------------------------------------------------------- statistics */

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

struct engine_figures {
  uint64_t count; /* requests answered without an error */
  uint64_t errors;
  uint64_t bytes;
  uint64_t p50_us, p99_us, max_us; /* upper limit of the histogram's bucket */
};

enum {
  ENGINE_REASON = 640, /* longest reason, with its zero byte */
  ENGINE_WARNINGS = 12,
  ENGINE_CLIENT = 80, /* longest name of a client, with its zero byte */
  ENGINE_CLIENTS = 8, /* clients in the status */
};

struct engine_status {
  struct core_view view;
  char reason[ENGINE_REASON]; /* why the node is in this state */
  bool healthy; /* nothing needs to be done, see docs/metrics.md */
  /* Problems that do not stop the node. */
  char warnings[ENGINE_WARNINGS][ENGINE_REASON];
  uint32_t warning_count;
  char clients[ENGINE_CLIENTS][ENGINE_CLIENT]; /* without duplicates */
  bool clients_idle[ENGINE_CLIENTS]; /* only a proxy that has no client */
  uint32_t client_count;
  uint32_t idle_connections;          /* connections of idle proxies */
  uint32_t snapshots, snapshots_lost; /* on this node */
  uint64_t snapshot_bytes;            /* on this node's disk */
  /* Name of the snapshot in view.rollback, if known. */
  char rollback[SNAPSHOT_NAME];
  char resize_ended[ENGINE_REASON]; /* why an enlargement has failed, or "" */
  char peer_address[256];
  enum core_arbiter arbiter;
  enum core_durability durability;
  char arbiter_reason[ETCD_REASON_MAX]; /* why etcd does not answer, or "" */
  bool arbiter_writable;                /* etcd would accept a write */
  struct engine_figures requests[ENGINE_KINDS];
  uint64_t resync_bytes_per_second;   /* in the last five seconds */
  uint64_t verify_bytes_per_second;   /* since it began */
  struct store_unreadable unreadable; /* on this node */
  struct engine_names names;
  /* Space in the file system of the data file.  All 0: unknown, or a block
   * device.
   */
  uint64_t used_bytes, free_bytes, disk_bytes;
  uint64_t fdatasyncs;        /* number for the data file, since the start */
  uint64_t sync_callers;      /* callers that the fdatasyncs served */
  struct engine_figures sync; /* their duration; "count" is their number */
  /* Callers per fdatasync.  The _us fields hold numbers of callers. */
  struct engine_figures sync_group;
  uint64_t rtt_us; /* of the last ping; 0: unknown */
  uint64_t events; /* number of the newest event */
  const char *tls; /* "psk" or "x509"; NULL: the link has no TLS */
  uint64_t bytes_sent, bytes_received; /* of the link */
  uint64_t frames_sent, frames_received;
  uint64_t link_sends, link_receives; /* sendmsg and recv calls */
};
void engine_status (struct engine *engine, struct engine_status *status);

/* Since the start.  sync_group counts callers of an fdatasync, the others are
 * in us.  With 26 KB, this is too large for the stack.
 */
struct engine_histograms {
  struct latency_counts requests[ENGINE_KINDS];
  struct latency_counts sync, sync_group, rtt;
};
void engine_histograms (struct engine *engine,
                        struct engine_histograms *histograms);

const char *engine_kind_name (enum engine_kind kind);

/* -------------------------------------------------------------- events */

enum { ENGINE_EVENTS = 256 }; /* how many are kept */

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
  uint64_t number;  /* from 1, without gaps */
  uint64_t time_ms; /* since 1970 */
  enum engine_event_kind kind;
  enum core_state state; /* the state after the event */
  struct gen_id gen;
  char text[ENGINE_REASON]; /* one sentence */
};

const char *engine_event_name (enum engine_event_kind kind);

/* Copies the events after number AFTER, oldest first.  Copies all that are kept
 * if AFTER is 0, or is higher than the newest number because it comes from an
 * earlier process.  LIST has room for ENGINE_EVENTS.  *BOOT is different for
 * each process.  Returns the newest number.
 */
uint64_t engine_events (struct engine *engine, uint64_t after,
                        struct engine_event *list, uint32_t *count,
                        uint64_t *boot);

#endif /* DUET_ENGINE_H */
