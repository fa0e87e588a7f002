/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handshake.c: sends and receives the greeting, which is the first frame on a
 * connection.  Never blocks, and never reads a byte of the second frame.
 *
 * If a node without TLS receives the first two bytes of a TLS handshake, it
 * answers with a TLS alert.  So both nodes can report that only one of them has
 * TLS.
 */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "format/reasons.h"
#include "handshake.h"

enum {
  TLS_ALERT = 21, /* types of TLS records */
  TLS_HANDSHAKE = 22,
  TLS_MAJOR = 3, /* major version in each TLS record */
  TLS_BYTES = 2,
  DISCARD_MAX = 65536,
};

bool
handshake_open (struct handshake *handshake, int fd,
                const struct tls_context *context, bool is_client)
{
  handshake->count = 0;
  handshake->channel = (struct channel){ .fd = fd };
  if (context == NULL ||
      channel_start_tls (&handshake->channel, context, is_client))
    return true;
  channel_close (&handshake->channel);
  return false;
}

bool
handshake_send (struct handshake *handshake,
                const struct wire_greeting *greeting)
{
  struct wire_frame frame = {
    .type = WIRE_GREETING_FRAME,
    .payload_length = WIRE_GREETING,
  };
  uint8_t bytes[HANDSHAKE_BYTES];
  const struct iovec iov = { bytes, sizeof bytes };

  wire_encode_greeting (greeting, bytes + WIRE_HEADER);
  frame.payload_crc = wire_crc32c (bytes + WIRE_HEADER, WIRE_GREETING);
  wire_encode (&frame, bytes);
  return channel_send (&handshake->channel, &iov, 1) == sizeof bytes &&
    !channel_has_unsent (&handshake->channel);
}

enum handshake_progress
handshake_secure (struct handshake *handshake, const char **why)
{
  enum channel_progress progress = CHANNEL_READY;

  *why = NULL;
  if (handshake->channel.tls != NULL)
    progress = channel_handshake (&handshake->channel, why);
  if (progress == CHANNEL_ENDED)
    return HANDSHAKE_BAD;
  return progress == CHANNEL_READY ? HANDSHAKE_WHOLE : HANDSHAKE_PART;
}

/* Sends a fatal TLS alert: protocol_version. */
static void
refuse_tls (const struct handshake *handshake)
{
  static const uint8_t alert[] = { TLS_ALERT, TLS_MAJOR, 3, 0, 2, 2, 70 };

  /* If unread data were left when the socket is closed, the kernel would send a
   * reset, and the alert could be lost.
   */
  recv (handshake->channel.fd, NULL, DISCARD_MAX, MSG_TRUNC | MSG_DONTWAIT);
  send (handshake->channel.fd, alert, sizeof alert,
        MSG_DONTWAIT | MSG_NOSIGNAL);
}

static bool
is_tls (const struct handshake *handshake)
{
  return handshake->channel.tls == NULL && handshake->count >= TLS_BYTES &&
    (handshake->bytes[0] == TLS_ALERT ||
     handshake->bytes[0] == TLS_HANDSHAKE) &&
    handshake->bytes[1] == TLS_MAJOR;
}

/* Decodes the greeting, which has arrived completely. */
static enum handshake_progress
decode (const struct handshake *handshake, struct wire_greeting *greeting,
        const char **why)
{
  struct wire_frame frame;
  enum wire_reason reason = wire_decode (handshake->bytes, &frame);

  if (reason == WIRE_BAD_VERSION)
    *why = wire_reason_text (reason);
  if (reason != WIRE_OK || frame.type != WIRE_GREETING_FRAME ||
      wire_check_payload (&frame, handshake->bytes + WIRE_HEADER) != WIRE_OK ||
      wire_decode_greeting (handshake->bytes + WIRE_HEADER, WIRE_GREETING,
                            greeting) != WIRE_OK)
    return HANDSHAKE_BAD;
  return HANDSHAKE_WHOLE;
}

enum handshake_progress
handshake_receive (struct handshake *handshake, struct wire_greeting *greeting,
                   const char **why)
{
  ssize_t received = channel_receive (&handshake->channel,
                                      handshake->bytes + handshake->count,
                                      HANDSHAKE_BYTES - handshake->count, why);

  if (received == -1) {
    /* With EPROTO, TLS has set the reason.  Otherwise the other side has only
     * closed the connection.
     */
    if (errno != EPROTO)
      *why = NULL;
    return HANDSHAKE_BAD;
  }
  *why = NULL;
  handshake->count += (size_t) received;
  if (is_tls (handshake)) {
    refuse_tls (handshake);
    *why = reason_text (REASON_TLS_ONLY_THERE);
    return HANDSHAKE_BAD;
  }
  return handshake->count < HANDSHAKE_BYTES ? HANDSHAKE_PART
                                            : decode (handshake, greeting, why);
}

bool
handshake_is_closed (const struct handshake *handshake)
{
  char byte;
  ssize_t peeked = recv (handshake->channel.fd, &byte, 1,
                         MSG_PEEK | MSG_DONTWAIT);

  return peeked == 0 || (peeked == -1 && errno != EAGAIN && errno != EINTR);
}

bool
handshake_is_foreign (const struct handshake *handshake)
{
  static const uint8_t magic[] = { 'D', 'U', 'E', 'T' };
  size_t count = handshake->count < sizeof magic ? handshake->count
                                                 : sizeof magic;

  return count > 0 && memcmp (handshake->bytes, magic, count) != 0;
}

void
handshake_close (struct handshake *handshake)
{
  channel_close (&handshake->channel);
  handshake->count = 0;
}
