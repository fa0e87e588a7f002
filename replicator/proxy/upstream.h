/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upstream.h: opens an NBD connection to a node.  When it is ready, conn.c uses
 * it.  This file also declares the parameters of a request.
 *
 * Several connections can be opened at the same time with poll, and each can be
 * cancelled at any time.
 */
#ifndef DUET_UPSTREAM_H
#define DUET_UPSTREAM_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "exportname.h"
#include "net/channel.h"
#include "net/dial.h"
#include "nbd/nbd-handshake.h"
#include "resolver.h"

enum {
  UPSTREAM_MESSAGE_MAX = 640,
  /* Maximum payload of a request, unless the node reports a lower limit. */
  UPSTREAM_PAYLOAD_MAX = 32 << 20,
  UPSTREAM_REPLY_MAX = 64 << 20, /* longest reply in one piece */
};

/* Feature flags of a server. */
enum {
  UPSTREAM_CAN_WRITE = 1 << 0,
  UPSTREAM_CAN_FLUSH = 1 << 1,
  UPSTREAM_CAN_FUA = 1 << 2,
  UPSTREAM_CAN_TRIM = 1 << 3,
  UPSTREAM_CAN_ZERO = 1 << 4,
  UPSTREAM_CAN_FAST_ZERO = 1 << 5,
  UPSTREAM_CAN_CACHE = 1 << 6,
  UPSTREAM_CAN_EXTENTS = 1 << 7,
  UPSTREAM_IS_DUET = 1 << 8, /* the server is a duet node */
};

struct export_info {
  uint64_t size_bytes;
  uint32_t can; /* UPSTREAM_CAN_*, UPSTREAM_IS_DUET */
  bool is_rotational;
  bool is_multi_conn;
  uint32_t block_min_bytes;
  uint32_t payload_max_bytes;            /* limit for one read or write */
  struct export_description description; /* valid with UPSTREAM_IS_DUET */
};

enum upstream_stage {
  UPSTREAM_CONNECTING,
  UPSTREAM_GREETING,    /* waits for the first bytes of the server */
  UPSTREAM_STARTTLS,    /* has requested TLS */
  UPSTREAM_SECURING,    /* TLS handshake in progress */
  UPSTREAM_NEGOTIATING, /* waits for upstream_go */
  UPSTREAM_OPENING,     /* waits for the node's decision */
  UPSTREAM_READY,       /* requests can be sent */
  UPSTREAM_REFUSED,     /* the node has refused the export */
  UPSTREAM_UNREACHABLE,
};

/* A connection to a node, from connect() to the end of the NBD handshake. */
struct opening {
  enum upstream_stage stage;
  const struct uri *uri;
  struct dial dial;
  struct channel channel;   /* owned by this struct until conn_new */
  struct tls_context *keys; /* owned like "channel" */
  struct arena *arena;      /* owned like "channel"; may be NULL */
  struct nbd_handshake handshake;
  uint32_t received_bytes; /* total since the connection was opened */
  size_t count;            /* bytes that were not parsed yet */
  uint8_t bytes[NBD_HANDSHAKE_ANSWER_MAX];
  /* Why the node has refused or cannot be reached. */
  char message[UPSTREAM_MESSAGE_MAX];
};

/* Starts an attempt to connect to one of ADDRESSES, with the deadline UNTIL_MS.
 * URI must stay valid while OPENING is in use.  opening->stage shows the
 * result.  MAX_SEGMENT limits TCP's segments, unless it is 0.
 */
void upstream_start (struct opening *opening, const struct uri *uri,
                     const struct resolver_result *addresses, int max_segment,
                     uint64_t until_ms);

/* Offers a local node shared memory for large writes.  Call this right before
 * upstream_go.  If the node accepts, opening->handshake.has_arena is set.
 */
void upstream_offer_arena (struct opening *opening);

/* Opens the export NAME.  Call this only in the stage NEGOTIATING. */
void upstream_go (struct opening *opening, const char *name);

/* Asks for the list of exports.  Call this only in the stage NEGOTIATING.  When
 * the stage becomes READY, LIST contains the exports.  The connection cannot be
 * used after that.
 */
void upstream_list (struct opening *opening, struct nbd_list *list);

/* Waits until one of COUNT connection attempts makes progress, until CANCEL_FD
 * is readable, or until UNTIL_MS (clock_ms).  Updates all stages.  Returns
 * false if the wait was cancelled or timed out.
 */
bool upstream_wait (struct opening *openings, size_t count, int cancel_fd,
                    uint64_t until_ms);

/* Asks the node for its description on the same connection, after the node
 * refused the export with NBD_REP_ERR_UNKNOWN.  Returns false if no answer
 * arrives by UNTIL_MS, if CANCEL_FD is readable, or if the server is not a duet
 * node.
 */
bool upstream_describe (struct opening *opening, int cancel_fd,
                        uint64_t until_ms,
                        struct export_description *description);

/* Stores the size and features of the export in INFO.  Call this only in the
 * stage READY.  Returns false if the export is a snapshot, or if the
 * description is of an unknown version.
 */
bool upstream_info (const struct opening *opening, struct export_info *info);

/* Like upstream_info, for a snapshot.  The export description is not parsed
 * into INFO; the caller finds it in opening->handshake.  Returns false if the
 * export is not a snapshot.
 */
bool upstream_snapshot_info (const struct opening *opening,
                             struct export_info *info);

/* Closes the connection, without waiting for the server. */
void upstream_drop (struct opening *opening);

/* --------------------------------------------------------------- requests */

/* Extents as the server has reported them. */
struct upstream_extents {
  struct {
    uint32_t length, type;
  } * list;
  size_t count;
  size_t room;
};

enum upstream_kind {
  UPSTREAM_PREAD,
  UPSTREAM_PWRITE,
  UPSTREAM_FLUSH,
  UPSTREAM_TRIM,
  UPSTREAM_ZERO,
  UPSTREAM_CACHE,
  UPSTREAM_EXTENTS,
};
enum { UPSTREAM_KINDS = UPSTREAM_EXTENTS + 1 };

static inline bool
upstream_is_write (enum upstream_kind kind)
{
  return kind == UPSTREAM_PWRITE || kind == UPSTREAM_TRIM ||
    kind == UPSTREAM_ZERO;
}

static inline enum nbd_command
upstream_command (enum upstream_kind kind)
{
  static const enum nbd_command commands[] = {
    [UPSTREAM_PREAD] = NBD_CMD_READ,
    [UPSTREAM_PWRITE] = NBD_CMD_WRITE,
    [UPSTREAM_FLUSH] = NBD_CMD_FLUSH,
    [UPSTREAM_TRIM] = NBD_CMD_TRIM,
    [UPSTREAM_ZERO] = NBD_CMD_WRITE_ZEROES,
    [UPSTREAM_CACHE] = NBD_CMD_CACHE,
    [UPSTREAM_EXTENTS] = NBD_CMD_BLOCK_STATUS,
  };

  return commands[kind];
}

struct upstream_call {
  enum upstream_kind kind;
  uint32_t flags; /* NBD_CMD_FLAG_* */
  uint64_t offset;
  uint32_t length;
  union {
    void *in;        /* for a read */
    const void *out; /* for a write */
    struct upstream_extents *extents;
  };
};

/* Does CALL make all answered writes durable?  Unlike other NBD servers, a node
 * of any release also does that for FUA.
 */
static inline bool
upstream_flushes (const struct upstream_call *call)
{
  return call->kind == UPSTREAM_FLUSH || (call->flags & NBD_CMD_FLAG_FUA) != 0;
}

static inline uint32_t
upstream_payload_bytes (const struct upstream_call *call)
{
  return call->kind == UPSTREAM_PWRITE ? call->length : 0;
}

/* Adds an extent.  If the list has reached its limit, ignores the extent.
 * Returns -1 if there is no memory.
 */
int upstream_add_extent (struct upstream_extents *extents, uint32_t length,
                         uint32_t type);

#endif /* DUET_UPSTREAM_H */
