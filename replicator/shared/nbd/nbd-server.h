/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-server.h: the server side of NBD: parses the messages of a client,
 * answers its options and returns its requests.
 *
 *   NBD_CLIENT_FLAGS --flags--> NBD_OPTIONS --GO, EXPORT_NAME--> NBD_SERVING
 *
 * This module makes no system calls and allocates no memory.  A client may send
 * any bytes.  If they are invalid, the result is NBD_BROKEN, and the connection
 * cannot be used any more.
 */
#ifndef DUET_NBD_SERVER_H
#define DUET_NBD_SERVER_H

#include <stddef.h>
#include <stdint.h>

#include "nbd-list.h"
#include "nbd-protocol.h"

enum {
  NBD_OPTION_MAX = 16384,     /* maximum length of an option's data */
  NBD_PAYLOAD_MAX = 64 << 20, /* longest write or read */
  /* Longest answer to an option.  The answer to NBD_OPT_LIST can be twice as
   * large as struct nbd_list, because each export gets a reply header.
   */
  NBD_ANSWER_MAX = 512 + NBD_NAME_MAX + 2 * NBD_LIST_MAX,
  NBD_EXTENTS_CONTEXT = 1, /* context id of base:allocation */
};

/* What a client learns about an export. */
struct nbd_export {
  uint64_t size_bytes;
  uint16_t flags; /* NBD_FLAG_* of the transmission, with HAS_FLAGS */
  bool extents;   /* base:allocation is available */
  uint32_t block_preferred, block_max;
  const char *description; /* NULL: there is none */
  const char *refusal;     /* why the export does not exist, or NULL */
};

enum nbd_tls { NBD_TLS_OFF, NBD_TLS_ON, NBD_TLS_REQUIRE };

enum nbd_phase { NBD_CLIENT_FLAGS, NBD_OPTIONS, NBD_SERVING };

struct nbd_server {
  enum nbd_phase phase;
  enum nbd_tls tls; /* the TLS policy; constant */
  bool secure;      /* the caller sets this after NBD_START_TLS */
  bool has_arena;   /* the caller has mapped that of NBD_OPT_DUET_ARENA */
  bool no_zeroes;
  bool structured;
  bool extents; /* the client has selected base:allocation */
};

/* A message of a client.  The data of an option or write follows the first
 * HEADER bytes.
 */
struct nbd_message {
  size_t header, size; /* bytes of the header, and of the whole message */
  uint16_t flags;      /* NBD_CMD_FLAG_* of a request */
  uint16_t command;    /* enum nbd_command, or an unknown number */
  uint32_t option;     /* enum nbd_option_code, or an unknown number */
  uint64_t cookie, offset;
  uint32_t length;
  bool is_in_arena; /* the data of this write is there, at "position" */
  uint64_t position;
};

enum nbd_parsed {
  NBD_PART,   /* more bytes are needed; message.size is the size known so far */
  NBD_WHOLE,  /* the first message.size bytes are a message */
  NBD_BROKEN, /* this is not NBD, or it exceeds a limit */
};

enum nbd_parsed nbd_server_parse (const struct nbd_server *server,
                                  const uint8_t *bytes, size_t count,
                                  struct nbd_message *message);

/* Writes the greeting, which is sent first.  AT has room for
 * NBD_GREETING_BYTES.
 */
void nbd_server_greeting (uint8_t *at);

/* Does the answer to this option contain information about the export? */
bool nbd_server_needs_export (const struct nbd_server *server,
                              const struct nbd_message *message);
/* Returns the name of the snapshot that the option requests, and its *LENGTH.
 * Returns NULL for all other names, which mean the volume.
 */
const uint8_t *nbd_server_snapshot (const struct nbd_message *message,
                                    const uint8_t *bytes, size_t *length);
/* Does the answer contain the list of snapshots? */
bool nbd_server_needs_list (const struct nbd_server *server,
                            const struct nbd_message *message);

enum nbd_next {
  NBD_GO_ON,     /* parse the next message */
  NBD_START_TLS, /* send the answer, then begin TLS */
  NBD_HANG_UP,   /* send the answer, then close the connection */
};

/* A complete handshake message, and the information needed to answer it. */
struct nbd_query {
  const struct nbd_message *message;
  const uint8_t *bytes; /* the message as it was received */
  /* May be NULL if nbd_server_needs_export is false. */
  const struct nbd_export *export;
  /* All exports of the nodes, or NULL.  Only the snapshots among them are
   * listed to the client.
   */
  const struct nbd_list *snapshots;
  const char *listed; /* the volume's description in the list, or NULL */
};

/* Writes the reply to the handshake message QUERY into ANSWER, which must have
 * room for NBD_ANSWER_MAX bytes.  Sets *LENGTH to the number of bytes to send.
 */
enum nbd_next nbd_server_answer (struct nbd_server *server,
                                 const struct nbd_query *query, uint8_t *answer,
                                 size_t *length);

/* Is QUERY an NBD_OPT_GO for an export whose name begins with PREFIX?  If so,
 * REST gets the rest of the name, cut to fit SIZE bytes.
 */
bool nbd_server_opens (const struct nbd_server *server,
                       const struct nbd_query *query, const char *prefix,
                       char *rest, size_t size);
/* In the phase OPTIONS: does MESSAGE request information about the export NAME?
 */
bool nbd_server_informs (const struct nbd_server *server,
                         const struct nbd_message *message,
                         const uint8_t *bytes, const char *name);
/* Answers NBD_OPT_INFO with an empty export whose description is TEXT.  Call
 * this instead of nbd_server_answer.  ANSWER has room for NBD_ANSWER_MAX.
 * Returns the length.
 */
size_t nbd_server_inform (const char *text, uint8_t *answer);

/* In the phase SERVING: is MESSAGE allowed for EXPORT?  Returns 0, or the errno
 * for the answer.
 */
int nbd_server_check (const struct nbd_server *server,
                      const struct nbd_message *message,
                      const struct nbd_export *export);

/* nbd_server_reply builds a reply header in the buffer HEAD, which must have
 * room for NBD_HEAD_MAX bytes.  Returns the header's length.  The caller sends
 * the header and then the payload: the data of a read, or the descriptors of a
 * block status reply.  EXTENTS is the number of these descriptors.  If ERROR is
 * not 0, there is no payload.
 */
enum { NBD_HEAD_MAX = 32, NBD_EXTENT_BYTES = 8 };

size_t nbd_server_reply (const struct nbd_server *server,
                         const struct nbd_message *request, int error,
                         size_t extents, uint8_t *head);

#endif /* DUET_NBD_SERVER_H */
