/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-protocol.h: the constants of the NBD protocol
 * (https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md), with
 * the same names.  All numbers are sent in big endian.
 */
#ifndef DUET_NBD_PROTOCOL_H
#define DUET_NBD_PROTOCOL_H

#include <stdint.h>

#define NBD_MAGIC         UINT64_C (0x4e42444d41474943) /* "NBDMAGIC" */
#define NBD_IHAVEOPT      UINT64_C (0x49484156454f5054) /* "IHAVEOPT" */
#define NBD_REPLY_MAGIC   UINT64_C (0x0003e889045565a9)
#define NBD_REQUEST_MAGIC UINT32_C (0x25609513)
#define NBD_SIMPLE_MAGIC  UINT32_C (0x67446698)
#define NBD_CHUNK_MAGIC   UINT32_C (0x668e33ef)

/* Flags of the handshake, from both sides. */
enum { NBD_FLAG_FIXED_NEWSTYLE = 1, NBD_FLAG_NO_ZEROES = 2 };

enum nbd_option_code {
  NBD_OPT_EXPORT_NAME = 1,
  NBD_OPT_ABORT = 2,
  NBD_OPT_LIST = 3,
  NBD_OPT_STARTTLS = 5,
  NBD_OPT_INFO = 6,
  NBD_OPT_GO = 7,
  NBD_OPT_STRUCTURED_REPLY = 8,
  NBD_OPT_LIST_META_CONTEXT = 9,
  NBD_OPT_SET_META_CONTEXT = 10,
  NBD_OPT_DUET_ARENA = 0x64756574, /* "duet"; see docs/dev/protocol.md */
};

#define NBD_REP_ACK          UINT32_C (1)
#define NBD_REP_SERVER       UINT32_C (2)
#define NBD_REP_INFO         UINT32_C (3)
#define NBD_REP_META_CONTEXT UINT32_C (4)
#define NBD_REP_ERROR_BIT    UINT32_C (0x80000000)
#define NBD_REP_ERR_UNSUP    UINT32_C (0x80000001)
#define NBD_REP_ERR_POLICY   UINT32_C (0x80000002)
#define NBD_REP_ERR_INVALID  UINT32_C (0x80000003)
#define NBD_REP_ERR_TLS_REQD UINT32_C (0x80000005)
#define NBD_REP_ERR_UNKNOWN  UINT32_C (0x80000006)

enum {
  NBD_INFO_EXPORT = 0,
  NBD_INFO_NAME = 1,
  NBD_INFO_DESCRIPTION = 2,
  NBD_INFO_BLOCK_SIZE = 3,
};

/* The metadata context that reports holes. */
#define NBD_EXTENTS_NAME "base:allocation"

/* Transmission flags. */
enum {
  NBD_FLAG_HAS_FLAGS = 1 << 0,
  NBD_FLAG_READ_ONLY = 1 << 1,
  NBD_FLAG_SEND_FLUSH = 1 << 2,
  NBD_FLAG_SEND_FUA = 1 << 3,
  NBD_FLAG_ROTATIONAL = 1 << 4,
  NBD_FLAG_SEND_TRIM = 1 << 5,
  NBD_FLAG_SEND_WRITE_ZEROES = 1 << 6,
  NBD_FLAG_SEND_DF = 1 << 7,
  NBD_FLAG_CAN_MULTI_CONN = 1 << 8,
  NBD_FLAG_SEND_CACHE = 1 << 10,
  NBD_FLAG_SEND_FAST_ZERO = 1 << 11,
};

/* The flags of an extent in base:allocation. */
enum { NBD_STATE_HOLE = 1 << 0, NBD_STATE_ZERO = 1 << 1 };

enum nbd_command {
  NBD_CMD_READ = 0,
  NBD_CMD_WRITE = 1,
  NBD_CMD_DISC = 2,
  NBD_CMD_FLUSH = 3,
  NBD_CMD_TRIM = 4,
  NBD_CMD_CACHE = 5,
  NBD_CMD_WRITE_ZEROES = 6,
  NBD_CMD_BLOCK_STATUS = 7,
};

enum {
  NBD_CMD_FLAG_FUA = 1 << 0,
  NBD_CMD_FLAG_NO_HOLE = 1 << 1,
  NBD_CMD_FLAG_DF = 1 << 2,
  NBD_CMD_FLAG_REQ_ONE = 1 << 3,
  NBD_CMD_FLAG_FAST_ZERO = 1 << 4,
  /* After NBD_OPT_DUET_ARENA: a position follows in place of a write's data. */
  NBD_CMD_FLAG_DUET_ARENA = 1 << 15,
};

enum { NBD_REPLY_FLAG_DONE = 1 };

enum {
  NBD_REPLY_TYPE_NONE = 0,
  NBD_REPLY_TYPE_OFFSET_DATA = 1,
  NBD_REPLY_TYPE_OFFSET_HOLE = 2,
  NBD_REPLY_TYPE_BLOCK_STATUS = 5,
  NBD_REPLY_TYPE_ERROR = 0x8001,
  NBD_REPLY_TYPE_ERROR_BIT = 0x8000,
};

enum {
  NBD_GREETING_BYTES = 18, /* size of the server's greeting */
  NBD_REQUEST_BYTES = 28,  /* size of a request, without the data of a write */
  NBD_POSITION_BYTES = 8,  /* see NBD_CMD_FLAG_DUET_ARENA */
  NBD_SIMPLE_BYTES = 16,
  NBD_CHUNK_BYTES = 20, /* size of the header of a structured reply */
  NBD_NAME_MAX = 4096,
};

/* Reads and writes big endian numbers. */

static inline uint64_t
nbd_get (const uint8_t *at, unsigned bytes)
{
  uint64_t value = 0;

  while (bytes-- > 0)
    value = value << 8 | *at++;
  return value;
}

static inline uint8_t *
nbd_put (uint8_t *at, uint64_t value, unsigned bytes)
{
  unsigned i;

  for (i = 0; i < bytes; i++)
    at[i] = (uint8_t) (value >> (8 * (bytes - 1 - i)));
  return at + bytes;
}

#endif /* DUET_NBD_PROTOCOL_H */
