/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-handshake.h: the NBD handshake of a client.  The server must support
 * options (fixed newstyle):
 *
 *   server: greeting    client: [STARTTLS]
 *   server: [ACK]       client: STRUCTURED_REPLY, SET_META_CONTEXT, GO
 *   server: an answer to each; the answer to GO accepts or refuses the client
 *
 * This module makes no system calls.
 */
#ifndef DUET_NBD_HANDSHAKE_H
#define DUET_NBD_HANDSHAKE_H

#include <stddef.h>
#include <stdint.h>

#include "exportname.h"
#include "nbd-list.h"
#include "nbd-protocol.h"

enum {
  NBD_HANDSHAKE_ANSWER_MAX = 2 * NBD_NAME_MAX + 64, /* longest answer */
  /* nbd_handshake_go writes at most this many bytes. */
  NBD_HANDSHAKE_SENT_MAX = 512,
  NBD_HANDSHAKE_NAME_MAX = 224, /* longest export name, with its zero byte */
};

static_assert ((int) NBD_HANDSHAKE_NAME_MAX >= (int) EXPORTNAME_MAX,
               "a proxy's own name fits");

/* What the server has reported about the export. */
struct nbd_handshake {
  /* The last option that was sent.  Several options can be sent at once, and
   * the reply to the last one completes the exchange.
   */
  uint32_t option;
  uint32_t error; /* NBD_REP_ERR_* if this option was refused */
  uint64_t size_bytes;
  uint16_t flags; /* NBD_FLAG_* of the transmission */
  bool has_extents;
  bool has_arena; /* the server has accepted NBD_OPT_DUET_ARENA */
  uint32_t block_min, block_max; /* block size limits; 0: not reported */
  char description[EXPORTNAME_DESCRIPTION_MAX]; /* truncated to fit */
  /* Receives the exports that the server lists; may be NULL. */
  struct nbd_list *list;
};

enum nbd_handshake_progress {
  NBD_HANDSHAKE_PART,    /* wait for more bytes */
  NBD_HANDSHAKE_NEXT,    /* parse the next answer */
  NBD_HANDSHAKE_DONE,    /* the option is acknowledged */
  NBD_HANDSHAKE_REFUSED, /* the option is refused */
  NBD_HANDSHAKE_OLD,     /* the server is not fixed newstyle */
  NBD_HANDSHAKE_BROKEN,  /* this is not NBD, or it exceeds a limit */
};

/* Parses the first NBD_GREETING_BYTES of the server.  Returns DONE, PART, OLD
 * or BROKEN.
 */
enum nbd_handshake_progress nbd_handshake_greeting (const uint8_t *bytes,
                                                    size_t count);

/* Each of these writes a message to AT, which must have room for
 * NBD_HANDSHAKE_SENT_MAX bytes, and returns its length.  Send the flags first.
 * nbd_handshake_option writes an option that carries no data.  nbd_handshake_go
 * writes the three options that open the export NAME.
 */
size_t nbd_handshake_flags (uint8_t *at);
size_t nbd_handshake_option (struct nbd_handshake *handshake, uint32_t option,
                             uint8_t *at);
size_t nbd_handshake_go (struct nbd_handshake *handshake, const char *name,
                         uint8_t *at);
/* The same for NBD_OPT_INFO, which only asks for the description of NAME. */
size_t nbd_handshake_info (const char *name, uint8_t *at);

/* Parses an answer.  COUNT bytes have arrived.  Sets *SIZE to the size of the
 * answer, unless the result is PART.
 */
enum nbd_handshake_progress
nbd_handshake_parse (struct nbd_handshake *handshake, const uint8_t *bytes,
                     size_t count, size_t *size);

#endif /* DUET_NBD_HANDSHAKE_H */
