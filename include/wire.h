/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * wire.h: the protocol of the link between the nodes.  docs/dev/protocol.md
 * describes it.
 *
 * A frame is a header of 64 bytes, little endian, followed by payload_length
 * bytes:
 *
 *     0  u32 magic           "DUET" = 0x54455544
 *     4  u16 version         WIRE_VERSION
 *     6  u8  type            enum wire_type
 *     7  u8  flags           enum wire_flag; unknown bits are refused
 *     8  u32 payload_length  bytes after the header
 *    12  u32 length          of the range of WRITE, ZERO, HASH_REQUEST
 *    16  u64 seq             of data frames, from 1 on each link; ACK: all up
 *                            to this one; otherwise 0
 *    24  u64 offset          WRITE, ZERO, HASH_*; MARKS: page number
 *    32  u64 epoch           generation of the sender, see enum wire_type
 *    40  u64 gen_id
 *    48  u64 arg             see enum wire_type
 *    56  u32 payload_crc     CRC32C of the payload, 0 if there is none
 *    60  u32 header_crc      CRC32C of bytes 0..59
 *
 * CRC32C is the Castagnoli polynomial as in iSCSI (RFC 3720, B.4).
 */
#ifndef DUET_WIRE_H
#define DUET_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "format/generation.h"

#define WIRE_MAGIC UINT32_C (0x54455544)

enum {
  WIRE_VERSION = 1,
  WIRE_HEADER = 64,                    /* bytes */
  WIRE_PAYLOAD_MAX = 1024 * 1024,      /* bytes in one frame */
  WIRE_HASH = 16,                      /* bytes of one XXH3-128 */
  WIRE_REGIONS_MAX = 512,              /* regions in one CLEAR */
  WIRE_PREPARES_MAX = 128,             /* PREPARE frames without an answer */
  WIRE_HELLO = 128 + GEN_HISTORY * 40, /* bytes of a hello's payload */
  WIRE_GREETING = 32,                  /* bytes of a greeting's payload */
  WIRE_SNAPSHOT_LABEL = 96,            /* bytes for each snapshot */
  WIRE_SNAPSHOTS_MAX = 256,            /* snapshots in one list */
  WIRE_DIFFERENCE_BYTES = 48,          /* bytes of a request for a difference */
  WIRE_HOLDER = 32 + 2 * GEN_HOST,     /* size of a holder */
};

/*
 * X (name, word, has_payload).  "source" is the primary or solo node that
 * sends data, "target" the backup or stale node that applies it.
 */
#define WIRE_TYPES(X)                                                          \
  /* the first frame on each connection, from both nodes; only for link/ */    \
  X (WIRE_GREETING_FRAME, "greeting", true)                                    \
  /* handshake: struct wire_hello of the sender */                             \
  X (WIRE_HELLO_FRAME, "hello", true)                                          \
  /* the sender ends the link; arg = enum gen_verdict or enum wire_bye */      \
  X (WIRE_BYE, "bye", false)                                                   \
  /* data from the source; applied and acknowledged in the order of seq */     \
  X (WIRE_WRITE, "write", true)                                                \
  /* arg of a client's ZERO: the bytes at its beginning (high 32 bits) and */  \
  /* at its end that are durable zeros on both nodes already */                \
  X (WIRE_ZERO, "zero", false)                                                 \
  /* target: all frames up to seq are durable */                               \
  X (WIRE_ACK, "ack", false)                                                   \
  /* target: its store has failed, and this is recorded; arg = errno */        \
  X (WIRE_NACK, "nack", false)                                                 \
  /* heartbeat; the answer is PONG with the same arg; offset 1: idle sender */ \
  X (WIRE_PING, "ping", false)                                                 \
  X (WIRE_PONG, "pong", false)                                                 \
  /* to the source: a page of the sender's region map; offset = its number */  \
  /* arg = number of pages; the last page ends the exchange */                 \
  X (WIRE_MARKS, "marks", true)                                                \
  /* source: request for hashes of blocks; target: the hashes; arg = chunk */  \
  X (WIRE_HASH_REQUEST, "hash-request", false)                                 \
  X (WIRE_HASH_REPLY, "hash-reply", true)                                      \
  /* record this generation: struct wire_hello of the sender; arg = kind */    \
  X (WIRE_ADOPT, "adopt", true)                                                \
  /* the generation is durable on the sender */                                \
  X (WIRE_ADOPTED, "adopted", false)                                           \
  /* backup: request to become primary.  The primary finishes writes and */    \
  /* grants it, or denies it (busy, or the higher id with a request of its */  \
  /* own).  arg = enum wire_switch, enum wire_deny.  seq of the grant: */      \
  /* the sender's write verifier, whose writes are all durable; or 0 */        \
  X (WIRE_SWITCH_REQUEST, "switch-request", false)                             \
  X (WIRE_SWITCH_GRANT, "switch-grant", false)                                 \
  X (WIRE_SWITCH_DENY, "switch-deny", false)                                   \
  /* source: these regions are equal and durable on both: u64 numbers */       \
  /* arg = 1: they also leave the working set */                               \
  X (WIRE_CLEAR, "clear", true)                                                \
  /* the sender was primary, and its store has failed (recorded): the peer */  \
  /* takes over; arg = errno */                                                \
  X (WIRE_HANDOVER, "handover", false)                                         \
  /* primary: its operator wants a switchover, so send a SWITCH_REQUEST */     \
  X (WIRE_SWITCH_OFFER, "switch-offer", false)                                 \
  /* primary: the backup shall resign.  backup: its operator wants that */     \
  X (WIRE_RESIGN, "yield", false)                                              \
  /* backup: it has resigned (recorded), so the primary may serve alone; */    \
  /* arg = 1: its operator has paused the link */                              \
  X (WIRE_RESIGNED, "yielded", false)                                          \
  /* durability=flush; target: all up to seq is written, but not durable */    \
  X (WIRE_RECEIVED, "received", false)                                         \
  /* source: make all data durable; arg counts from 1 on each link */          \
  /* target: the flush with this arg is finished */                            \
  X (WIRE_FLUSH, "flush", false)                                               \
  X (WIRE_FLUSHED, "flushed", false)                                           \
  /* primary: enlarge your copy; arg = its new size in bytes */                \
  X (WIRE_RESIZE, "resize", false)                                             \
  /* backup: result, arg = enum wire_resized; offset = the size that is */     \
  /* durable now; with WIRE_RESIZED_SMALL, the size of its device */           \
  X (WIRE_RESIZED, "resized", false)                                           \
  /* the count arg of the sender is durable, with all */                       \
  /* data frames up to seq.  The first MARKS has counts, too: seq is the */    \
  /* sender's, length is the newest that it knows of the peer's */             \
  X (WIRE_COUNT, "count", false)                                               \
  /* source: which of length chunks, from chunk arg on, are holes? */          \
  /* target: a bit for each chunk; seq = its next chunk with data. */          \
  /* length = 0 (release 0.8): the regions of map page offset */               \
  X (WIRE_HOLES_REQUEST, "holes-request", false)                               \
  X (WIRE_HOLES, "holes", true)                                                \
  /* offset = enum wire_snapshot; arg = id.  A new */                          \
  /* snapshot has all earlier frames and no later ones.  payload: its label */ \
  X (WIRE_SNAPSHOT, "snapshot", true)                                          \
  /* result, durable: offset = enum wire_snapshot_result; arg = id; */         \
  /* length = how long writes have waited, in ms */                            \
  X (WIRE_SNAPSHOT_DONE, "snapshot-done", false)                               \
  /* all snapshots of the sender; arg = the snapshot of a rollback that is */  \
  /* not finished, or 0 */                                                     \
  X (WIRE_SNAPSHOTS, "snapshots", true)                                        \
  /* primary: request for data that it cannot read */                          \
  /* backup: the data, or length = 0 if it cannot read it either.  If the */   \
  /* request has seq = 1, bad data is sent too: seq = enum block_state */      \
  X (WIRE_READ_REQUEST, "read-request", false)                                 \
  X (WIRE_READ_REPLY, "read-reply", true)                                      \
  /* clients=one; source: this client may write: struct gen_holder; */         \
  /* arg = its number.  Target: this is durable; the same arg */               \
  X (WIRE_HOLDER_FRAME, "holder", true)                                        \
  X (WIRE_HELD, "held", false)                                                 \
  /* a part of a snapshot (snapshot/difference.c) */                           \
  /* arg = number of the request; the answer has the same arg */               \
  X (WIRE_DIFFERENCE_REQUEST, "difference-request", true)                      \
  X (WIRE_DIFFERENCE, "difference", true)                                      \
  /* target: its disk is slow, but makes progress */                           \
  X (WIRE_PROGRESS, "progress", false)                                         \
  /* primary: save the dirty bits of this range */                             \
  /* backup: this is done for the first arg such frames of the link */         \
  X (WIRE_PREPARE, "prepare", false)                                           \
  X (WIRE_PREPARED, "prepared", false)
#define WIRE_TYPE_ENUM(name, word, payload) name,
enum wire_type { WIRE_TYPES (WIRE_TYPE_ENUM) WIRE_TYPE_COUNT };

enum wire_flag {
  WIRE_PUNCH = 1,  /* ZERO: free the space (a trim, or a hole) */
  WIRE_RESYNC = 2, /* WRITE, ZERO: from a resync, not from a client */
  /* ZERO: no copy has the data, so reading it returns an
   * error until it is written.
   */
  WIRE_UNREADABLE = 4,
};

/* arg of SWITCH_REQUEST and SWITCH_OFFER.  Unknown bits are ignored. */
enum wire_switch {
  /* Switch over even if this disconnects clients without a proxy. */
  WIRE_SWITCH_END_PLAIN = 1,
  /* With WIRE_PRIMARY_HOLDER: the holder is on the sender's host. */
  WIRE_SWITCH_FOLLOW = 2,
};

/* arg of SWITCH_DENY.  An unknown value means "busy". */
enum wire_deny {
  WIRE_DENY_BUSY,
  WIRE_DENY_PLAIN,    /* clients without a proxy are connected */
  WIRE_DENY_SNAPSHOT, /* a snapshot command is in progress: ask again */
};

/* arg of RESIZED.  An unknown value means an error. */
enum wire_resized {
  WIRE_RESIZED_DONE,
  WIRE_RESIZED_SMALL, /* the block device is too small */
  WIRE_RESIZED_SPACE, /* the file system does not allow such a large file */
  WIRE_RESIZED_MAP,   /* the region map would be too large */
  WIRE_RESIZED_ERROR, /* the disk has returned an error */
};

/* offset of SNAPSHOT. */
enum wire_snapshot {
  WIRE_SNAPSHOT_MAKE, /* to the backup: make a snapshot */
  WIRE_SNAPSHOT_DELETE,
  WIRE_SNAPSHOT_RELEASE,
  WIRE_SNAPSHOT_ASK, /* to the primary: make a snapshot on both nodes */
  /* A rollback to this snapshot has begun; arg = 0: it has ended. */
  WIRE_SNAPSHOT_ROLLBACK,
  /* To the primary: ASK in three steps.  RESERVE: run no
   * other snapshot command.  HOLD: hold the writes.  COMMIT: make the snapshot.
   */
  WIRE_SNAPSHOT_RESERVE,
  WIRE_SNAPSHOT_HOLD,
  WIRE_SNAPSHOT_COMMIT,
  WIRE_SNAPSHOT_CANCEL, /* instead of HOLD or COMMIT; it gets no answer */
};

/* offset of SNAPSHOT_DONE.  An unknown value means an error. */
enum wire_snapshot_result {
  WIRE_SNAPSHOT_OK,
  WIRE_SNAPSHOT_EXISTS,
  WIRE_SNAPSHOT_MISSING,
  WIRE_SNAPSHOT_READ, /* the snapshot is being read */
  WIRE_SNAPSHOT_MANY,
  WIRE_SNAPSHOT_SPACE,
  WIRE_SNAPSHOT_ERROR,
  WIRE_SNAPSHOT_BUSY,    /* another command is in progress */
  WIRE_SNAPSHOT_NOT_NOW, /* the status of the sender has the reason */
  WIRE_SNAPSHOT_ENDED,   /* the reservation or the hold has ended */
};

/* arg of BYE, in addition to enum gen_verdict. */
enum wire_bye {
  WIRE_BYE_STOP = 64, /* the node stops */
  WIRE_BYE_DEADLINE,  /* the handshake took too long */
  WIRE_BYE_PROTOCOL,  /* a frame that is not allowed now */
  WIRE_BYE_STORE,     /* the store has failed, and this could not be recorded */
  WIRE_BYE_PAUSE,     /* the sender's operator has paused the link */
  WIRE_BYE_BEHIND,    /* the peer's copy is older than it was */
  WIRE_BYE_AHEAD,     /* the sender's copy is older than it was */
};

/* The header of a frame. */
struct wire_frame {
  uint8_t type;
  uint8_t flags;
  uint32_t payload_length;
  uint32_t length;
  uint64_t seq;
  uint64_t offset;
  struct gen_id gen;
  uint64_t arg;
  uint32_t payload_crc;
  /* Not on the wire: the CRC32C of each block of the payload, or NULL.  They
   * give payload_crc, and the store need not compute them again.
   */
  const uint32_t *block_sums;
};

/* The payload of HELLO and ADOPT. */
struct wire_hello {
  struct gen_record record;
  uint64_t boot;       /* new at each start */
  uint64_t features;   /* enum wire_feature; unknown bits are refused */
  uint32_t resyncable; /* 1: the copy has failed and may be overwritten */
  uint32_t lease_ms;   /* with WIRE_ETCD, else 0 */
  uint32_t grace_ms;
};

enum wire_feature {
  WIRE_ETCD = 1, /* arbiter=etcd */
  /* The sender's operator has paused the link: end it again. */
  WIRE_PAUSED = 2,
  WIRE_CACHED = 4, /* durability=flush */
};

/* offset of HELLO is the sender's version_number.  This is that of 0.8.0, the
 * oldest release that a node works with.
 */
#define WIRE_OLDEST_VERSION (UINT64_C (8) << 51)

/* arg of HELLO: settings that have an effect only if both nodes have them.
 * Unknown bits are ignored.  Bits 32 to 63 are the peer's write counter, as the
 * sender has stored it.  Those of seq are the sender's own.
 */
enum wire_setting {
  WIRE_CLIENTS_ONE = 128,     /* holder, held */
  WIRE_PRIMARY_HOLDER = 1024, /* WIRE_SWITCH_FOLLOW */
};

/* In arg of HELLO: the sender's write counter is even only after a clean stop.
 */
enum { WIRE_SEALS = 1 << 22 };

/* Always set in arg of HELLO.  Without these bits, 0.8 omits some frames. */
enum { WIRE_HELLO_BITS = 0x1db63 };

/* length of HELLO.  Unknown bits are ignored. */
enum wire_fencing {
  WIRE_OVERRULES = 1,        /* gen_record.overrules of the sender */
  WIRE_CAN_BE_OVERRULED = 2, /* the sender has overruled=resync */
};

/* More bits in the length of HELLO: struct gen_doubt. */
enum wire_doubt {
  WIRE_WRITTEN = 4,
  WIRE_CHANGED = 8,
  WIRE_GIVEN_UP = 16,
  WIRE_PROVEN = 32,
  WIRE_UNWRITTEN = 256, /* the unit of a count of 8 bits */
};

/* Another bit in the length of HELLO: core_config.has_existed of a blank node.
 */
enum { WIRE_HAS_EXISTED = 1 << 16 };

/* The accepting node's answer to a greeting. */
enum wire_answer {
  WIRE_TAKEN = 0, /* accepted; also in the greeting of the connecting node */
  /* refused: use the connection that the accepting node has opened. */
  WIRE_CROSSING = 1,
  /* refused: it is the same node, or it is linked to another one. */
  WIRE_REFUSED = 2,
};

/* The payload of a greeting.  It is enough to select one of two connections,
 * and to recognize an old one (docs/dev/protocol.md).
 */
struct wire_greeting {
  uint64_t node;   /* not 0 */
  uint64_t boot;   /* new at each start */
  uint64_t dials;  /* connections that the sender has opened since its start */
  uint64_t answer; /* enum wire_answer */
};

#define WIRE_REASONS(X)                                            \
  X (WIRE_OK, "ok")                                                \
  X (WIRE_BAD_MAGIC, "not a duet link (bad magic)")                \
  X (WIRE_BAD_VERSION, "the peer speaks another protocol version") \
  X (WIRE_BAD_HEADER_CRC, "header checksum mismatch")              \
  X (WIRE_BAD_PAYLOAD_CRC, "payload checksum mismatch")            \
  X (WIRE_BAD_TYPE, "unknown frame type")                          \
  X (WIRE_BAD_FLAGS, "unknown flag")                               \
  X (WIRE_BAD_LENGTH, "length out of bounds")                      \
  X (WIRE_BAD_HELLO, "malformed hello")                            \
  X (WIRE_BAD_GREETING, "malformed greeting")
#define WIRE_REASON_ENUM(name, text) name,
enum wire_reason { WIRE_REASONS (WIRE_REASON_ENUM) WIRE_REASON_COUNT };

const char *wire_type_name (uint8_t type);

/* Does the frame only report what the target has done with the source's data?
 */
static inline bool
wire_is_ack (uint8_t type)
{
  return type == WIRE_ACK || type == WIRE_RECEIVED || type == WIRE_FLUSHED;
}
const char *wire_reason_text (enum wire_reason reason);

uint32_t wire_crc32c (const void *data, size_t length);

uint32_t wire_payload_crc (const struct wire_frame *frame, const void *payload);

/* Encodes FRAME.  The caller has set payload_crc. */
void wire_encode (const struct wire_frame *frame, uint8_t header[WIRE_HEADER]);

/* Decodes a header, and checks what it alone can show: magic, version,
 * checksum, type, flags, payload_length, and that offset + length does not
 * overflow.  For a WRITE, payload_length == length > 0.
 */
enum wire_reason wire_decode (const uint8_t header[WIRE_HEADER],
                              struct wire_frame *frame);

enum wire_reason wire_check_payload (const struct wire_frame *frame,
                                     const void *payload);

void wire_encode_hello (const struct wire_hello *hello,
                        uint8_t payload[WIRE_HELLO]);
/* Refuses all values that are not allowed. */
enum wire_reason wire_decode_hello (const uint8_t *payload, size_t length,
                                    struct wire_hello *hello);
uint32_t wire_encode_doubt (const struct gen_doubt *doubt);
/* Ignores unknown bits, and values that contradict RECORD. */
struct gen_doubt wire_decode_doubt (uint32_t bits,
                                    const struct gen_record *record);
void wire_encode_holder (const struct gen_holder *holder,
                         uint8_t payload[WIRE_HOLDER]);
/* Decodes a holder.  Returns false if a value is not allowed. */
bool wire_decode_holder (const uint8_t payload[WIRE_HOLDER],
                         struct gen_holder *holder);
void wire_encode_greeting (const struct wire_greeting *greeting,
                           uint8_t payload[WIRE_GREETING]);
enum wire_reason wire_decode_greeting (const uint8_t *payload, size_t length,
                                       struct wire_greeting *greeting);

#endif /* DUET_WIRE_H */
