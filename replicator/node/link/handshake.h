/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.h: a new connection, until TLS is ready and the greeting of the
 * other side has arrived.  The other side may be any program: it may send
 * nothing, garbage, or a part of a greeting.
 */
#ifndef DUET_HANDSHAKE_H
#define DUET_HANDSHAKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "net/channel.h"
#include "wire.h"

enum { HANDSHAKE_BYTES = WIRE_HEADER + WIRE_GREETING };

struct handshake {
  struct channel channel; /* non-blocking; CHANNEL_NONE: unused */
  /* The address of the other end; the caller sets it. */
  struct sockaddr_storage other;
  socklen_t other_length; /* set by the caller */
  uint64_t since_ns;      /* set by the caller */
  uint64_t deadline_ns;   /* set by the caller */
  bool heard;             /* set by the caller */
  size_t count;           /* bytes of the greeting that have arrived */
  uint8_t bytes[HANDSHAKE_BYTES];
};

enum handshake_progress {
  HANDSHAKE_PART,
  HANDSHAKE_WHOLE,
  HANDSHAKE_BAD,
};

/* Begins with the connection FD.  CONTEXT is NULL without TLS.  IS_CLIENT is
 * true if this node has connected.  Returns false and closes FD if there is no
 * memory.
 */
bool handshake_open (struct handshake *handshake, int fd,
                     const struct tls_context *context, bool is_client);

/* Continues the TLS handshake.  HANDSHAKE_WHOLE: it is finished.
 * HANDSHAKE_BAD: WHY is the reason, or NULL if the user need not know it.  The
 * text is valid as long as the context.
 */
enum handshake_progress handshake_secure (struct handshake *handshake,
                                          const char **why);

/* Reads what has arrived of the greeting, and nothing behind it.  WHY as above.
 */
enum handshake_progress handshake_receive (struct handshake *handshake,
                                           struct wire_greeting *greeting,
                                           const char **why);

/* Sends GREETING.  The socket of a new connection always has room for it.
 * Returns false if the connection has ended.
 */
bool handshake_send (struct handshake *handshake,
                     const struct wire_greeting *greeting);

/* Has the other side closed the connection? */
bool handshake_is_closed (const struct handshake *handshake);

/* Did the other side send something that cannot be a greeting? */
bool handshake_is_foreign (const struct handshake *handshake);

/* Closes the socket, if it is open. */
void handshake_close (struct handshake *handshake);

#endif /* DUET_HANDSHAKE_H */
