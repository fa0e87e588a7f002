/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls.c: TLS for one connection.  GnuTLS encrypts and decrypts in memory.  This
 * file makes the system calls, but not while the mutex is held.  So the sending
 * thread and the receiving thread do not block each other while they wait for
 * the socket.
 *
 * One thread sends while another one receives.  GnuTLS allows this, but not
 * during a key update, and in TLS 1.3 either side may begin one at any time.
 * (GnuTLS does it after about 2^24 records; see its issue 1717.)  So the mutex
 * is held during each call of GnuTLS.  This takes only microseconds.  No other
 * lock is taken meanwhile.
 *
 * Sending: a record has up to 16 KiB.  Short iovec entries, for example the
 * header and the payload of a frame, are copied into one record.  An entry that
 * fills a record is not copied.  GnuTLS encrypts into its own memory, and the
 * result is copied to the buffer "encrypted".  Each system call sends at most
 * ENCRYPTED_MAX bytes from that buffer.
 *
 * Receiving: each recv reads at most RECEIVED_MAX bytes.  GnuTLS copies and
 * decrypts them, and the data is copied to the caller's buffer.
 *
 * Even with TLS, an attacker in the network can end a connection.  So the end
 * of a connection never means that data is complete.
 */
#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "segments.h"
#include "tls.h"

enum {
  RECORD_MAX = 16384, /* maximum plaintext bytes in a TLS record */
  /* Room for one encrypted record, plus a key update that may precede it. */
  RECORD_ROOM = RECORD_MAX + 512,
  ENCRYPTED_MAX = 8 * RECORD_ROOM,
  RECEIVED_MAX = 128 * 1024,
  HANDSHAKE_MAX = 32 * 1024, /* longest message of the handshake */
};

/* The bytes from "start" to "end" are used. */
struct span {
  uint8_t *bytes;
  size_t start, end;
};

struct tls {
  const struct tls_context *context;
  pthread_mutex_t mutex;
  gnutls_session_t session; /* under the mutex */
  /* Encrypted data that is not sent yet.  The mutex guards it, but the sending
   * thread may read it without the mutex.
   */
  struct span encrypted;
  bool handshake_done; /* the handshake is finished */
  /* Gathers the plaintext of short iovec entries, so that they are sent in one
   * TLS record.  Only the sending thread uses this buffer.
   */
  uint8_t *record;
  /* Received data that is not decrypted yet.  Only the receiving thread uses
   * it.
   */
  struct span received;
  /* Why the connection has ended, or NULL.  Only the receiving thread uses it.
   */
  const char *end_reason;
  int end_errno; /* errno to return with "end_reason" */
};

/* ------------------------------------------------- called by GnuTLS */

static ssize_t
on_push (gnutls_transport_ptr_t opaque, const void *bytes, size_t length)
{
  struct tls *tls = opaque;

  if (length > ENCRYPTED_MAX - tls->encrypted.end) {
    gnutls_transport_set_errno (tls->session, EAGAIN);
    return -1;
  }
  memcpy (tls->encrypted.bytes + tls->encrypted.end, bytes, length);
  tls->encrypted.end += length;
  return (ssize_t) length;
}

static ssize_t
on_pull (gnutls_transport_ptr_t opaque, void *bytes, size_t length)
{
  struct tls *tls = opaque;
  size_t left = tls->received.end - tls->received.start;

  if (left == 0) {
    gnutls_transport_set_errno (tls->session, EAGAIN);
    return -1;
  }
  if (length > left)
    length = left;
  memcpy (bytes, tls->received.bytes + tls->received.start, length);
  tls->received.start += length;
  return (ssize_t) length;
}

static int
on_pull_timeout (gnutls_transport_ptr_t opaque, unsigned ms)
{
  const struct tls *tls = opaque;

  (void) ms;
  return tls->received.end > tls->received.start;
}

/* ------------------------------------------------------------- life cycle */

/* Sets the keys, and how the other side is verified.  Returns an error of
 * GnuTLS, or 0.
 */
static int
apply_context (const struct tls_context *context, gnutls_session_t session,
               bool is_client)
{
  int error = gnutls_priority_set (session, context->priority);

  if (error != 0)
    return error;
  gnutls_session_set_ptr (session, (void *) (uintptr_t) context);
  if (context->certificate != NULL) {
    if (!is_client && context->verify_peer)
      gnutls_certificate_server_set_request (session, GNUTLS_CERT_REQUIRE);
    return gnutls_credentials_set (session, GNUTLS_CRD_CERTIFICATE,
                                   context->certificate);
  }
  if (is_client)
    return gnutls_credentials_set (session, GNUTLS_CRD_PSK,
                                   context->psk_client);
  return gnutls_credentials_set (session, GNUTLS_CRD_PSK, context->psk_server);
}

static void
tls_free (struct tls *tls)
{
  if (tls->session != NULL)
    gnutls_deinit (tls->session);
  pthread_mutex_destroy (&tls->mutex);
  free (tls->encrypted.bytes);
  free (tls->received.bytes);
  free (tls->record);
  free (tls);
}

struct tls *
tls_new (const struct tls_context *context, bool is_client)
{
  unsigned flags = GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS |
    (is_client ? GNUTLS_CLIENT | GNUTLS_FORCE_CLIENT_CERT : GNUTLS_SERVER);
  struct tls *tls = calloc (1, sizeof *tls);

  if (tls == NULL)
    return NULL;
  tls->context = context;
  pthread_mutex_init (&tls->mutex, NULL);
  tls->encrypted.bytes = malloc (ENCRYPTED_MAX);
  tls->received.bytes = malloc (RECEIVED_MAX);
  tls->record = malloc (RECORD_MAX);
  if (tls->encrypted.bytes == NULL || tls->received.bytes == NULL ||
      tls->record == NULL || gnutls_init (&tls->session, flags) != 0) {
    tls->session = NULL;
    tls_free (tls);
    return NULL;
  }
  gnutls_transport_set_ptr (tls->session, tls);
  gnutls_transport_set_push_function (tls->session, on_push);
  gnutls_transport_set_pull_function (tls->session, on_pull);
  gnutls_transport_set_pull_timeout_function (tls->session, on_pull_timeout);
  /* The caller has its own time limit. */
  gnutls_handshake_set_timeout (tls->session, 0);
  gnutls_handshake_set_max_packet_length (tls->session, HANDSHAKE_MAX);
  if (apply_context (context, tls->session, is_client) != 0) {
    tls_free (tls);
    return NULL;
  }
  return tls;
}

void
tls_end (struct channel *channel)
{
  struct tls *tls = channel->tls;

  /* Send close_notify, unless a record is only partly sent. */
  if (tls->handshake_done && tls->end_reason == NULL && !tls_has_unsent (tls) &&
      gnutls_bye (tls->session, GNUTLS_SHUT_WR) == 0)
    tls_send (channel, NULL, 0);
  tls_free (tls);
  channel->tls = NULL;
}

/* -------------------------------------------------------------- handshake */

static const char *
explain_certificate (unsigned status)
{
  if ((status & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0)
    return "its certificate is not signed by a trusted authority";
  if ((status & GNUTLS_CERT_REVOKED) != 0)
    return "its certificate is revoked";
  if ((status & GNUTLS_CERT_EXPIRED) != 0)
    return "its certificate has expired";
  if ((status & GNUTLS_CERT_NOT_ACTIVATED) != 0)
    return "its certificate is not valid yet";
  if ((status & GNUTLS_CERT_UNEXPECTED_OWNER) != 0)
    return "its certificate is for another name";
  return "its certificate is invalid (signature, algorithm or use)";
}

static const char *
explain (const struct tls *tls, const struct tls_failure *failure)
{
  const char *why = NULL;

  if (tls->context->explain != NULL)
    why = tls->context->explain (tls->context, failure);
  if (why != NULL)
    return why;
  switch (failure->kind) {
  case TLS_ERROR: return gnutls_strerror (failure->code);
  case TLS_REFUSED:
    return gnutls_alert_get_name ((gnutls_alert_description_t) failure->code);
  case TLS_CERTIFICATE: return explain_certificate ((unsigned) failure->code);
  case TLS_NOT_TLS: break;
  }
  return "what it sent is not TLS";
}

static const char *
explain_error (const struct tls *tls, int error)
{
  struct tls_failure failure = { .kind = TLS_ERROR, .code = error };

  if (error == GNUTLS_E_FATAL_ALERT_RECEIVED) {
    failure.kind = TLS_REFUSED;
    failure.code = (int) gnutls_alert_get (tls->session);
  }
  else if (tls->handshake_done)
    return gnutls_strerror (error);
  return explain (tls, &failure);
}

/* Sends an alert, if the socket is not full.  The connection ends anyway. */
static void
send_alert (struct channel *channel, gnutls_alert_description_t alert)
{
  gnutls_alert_send (channel->tls->session, GNUTLS_AL_FATAL, alert);
  tls_send (channel, NULL, 0);
}

/* Does RECEIVED begin like a TLS record?  The first byte is a type from 20 to
 * 24.
 */
static bool
is_record (const struct span *received)
{
  return received->bytes[0] >= 20 && received->bytes[0] <= 24;
}

/* Receives the next part of the handshake. */
static enum channel_progress
receive_part (struct channel *channel, const char **why)
{
  struct span *received = &channel->tls->received;
  bool is_first = received->end == 0;
  ssize_t count;

  assert (received->start == received->end);
  count = recv (channel->fd, received->bytes, RECEIVED_MAX, MSG_DONTWAIT);
  if (count == -1 && (errno == EAGAIN || errno == EINTR))
    return CHANNEL_AGAIN;
  if (count <= 0)
    return CHANNEL_ENDED;
  received->start = 0;
  received->end = (size_t) count;
  if (!is_first || is_record (received))
    return CHANNEL_READY;
  *why = explain (channel->tls,
                  &(struct tls_failure){ .kind = TLS_NOT_TLS,
                                         .bytes = received->bytes,
                                         .count = received->end });
  send_alert (channel, GNUTLS_A_UNEXPECTED_MESSAGE);
  return CHANNEL_ENDED;
}

static gnutls_alert_description_t
certificate_alert (unsigned status)
{
  if ((status & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0)
    return GNUTLS_A_UNKNOWN_CA;
  if ((status & (GNUTLS_CERT_EXPIRED | GNUTLS_CERT_NOT_ACTIVATED)) != 0)
    return GNUTLS_A_CERTIFICATE_EXPIRED;
  if ((status & GNUTLS_CERT_UNEXPECTED_OWNER) != 0)
    return GNUTLS_A_CERTIFICATE_UNKNOWN;
  return GNUTLS_A_BAD_CERTIFICATE;
}

static bool
has_used_key (gnutls_session_t session)
{
  gnutls_kx_algorithm_t used = gnutls_kx_get (session);

  return used == GNUTLS_KX_ECDHE_PSK || used == GNUTLS_KX_DHE_PSK ||
    used == GNUTLS_KX_PSK;
}

/* Checks the key or certificate of the other side after the handshake.  Returns
 * NULL if the other side is accepted.  Otherwise returns the reason, and sets
 * *ALERT to the alert to send.
 */
static const char *
verify_peer (const struct tls *tls, gnutls_alert_description_t *alert)
{
  const struct tls_context *context = tls->context;
  unsigned status;

  *alert = GNUTLS_A_HANDSHAKE_FAILURE;
  if (context->certificate == NULL)
    return has_used_key (tls->session) ? NULL
                                       : "it has agreed on no pre-shared key";
  if (!context->verify_peer)
    return NULL;
  if (gnutls_certificate_verify_peers3 (tls->session, context->peer_name,
                                        &status) != 0)
    return "its certificate cannot be checked";
  if (status == 0)
    return NULL;
  *alert = certificate_alert (status);
  return explain (
    tls,
    &(struct tls_failure){ .kind = TLS_CERTIFICATE, .code = (int) status });
}

/* Processes the end of the handshake.  RESULT is from gnutls_handshake. */
static enum channel_progress
finish_handshake (struct channel *channel, int result, const char **why)
{
  struct tls *tls = channel->tls;
  gnutls_alert_description_t alert;

  if (result == 0) {
    *why = verify_peer (tls, &alert);
    tls->handshake_done = *why == NULL;
    if (tls->handshake_done)
      return CHANNEL_READY;
  }
  else {
    *why = explain_error (tls, result);
    alert = (gnutls_alert_description_t) gnutls_error_to_alert (result, NULL);
  }
  if (result != GNUTLS_E_FATAL_ALERT_RECEIVED)
    send_alert (channel, alert);
  return CHANNEL_ENDED;
}

/* Sends encrypted data.  Returns false if the connection has ended. */
static bool
flush (struct channel *channel)
{
  return !tls_has_unsent (channel->tls) || tls_send (channel, NULL, 0) != -1 ||
    errno == EAGAIN;
}

/* Calls recv at most once, so that one connection does not delay the others. */
enum channel_progress
tls_handshake (struct channel *channel, const char **why)
{
  struct tls *tls = channel->tls;
  bool has_received = false;

  *why = NULL;
  while (!tls->handshake_done) {
    int result = gnutls_handshake (tls->session);

    if (result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED) {
      enum channel_progress progress = CHANNEL_AGAIN;

      if (!flush (channel))
        return CHANNEL_ENDED;
      if (!has_received)
        progress = receive_part (channel, why);
      if (progress != CHANNEL_READY)
        return progress;
      has_received = true;
    }
    else if ((result == 0 || gnutls_error_is_fatal (result)) &&
             finish_handshake (channel, result, why) == CHANNEL_ENDED)
      return CHANNEL_ENDED;
  }
  if (!flush (channel))
    return CHANNEL_ENDED;
  return tls_has_unsent (tls) ? CHANNEL_AGAIN : CHANNEL_READY;
}

/* -------------------------------------------------------------- sending */

/* A position in an iovec. */
struct position {
  const struct iovec *iov;
  int count; /* number of entries, starting at "iov" */
  size_t at; /* offset in "iov" */
};

static void
advance (struct position *position, size_t length)
{
  while (position->count > 0 &&
         length >= position->iov->iov_len - position->at) {
    length -= position->iov->iov_len - position->at;
    position->iov++;
    position->count--;
    position->at = 0;
  }
  position->at += length;
}

/* Returns the plaintext for the next TLS record.  If the current iovec entry
 * has enough data for a full record, the result points into that entry.
 * Otherwise the entries are gathered into the buffer RECORD.
 */
static const uint8_t *
next_record (struct position position, uint8_t *record, size_t *length)
{
  const uint8_t *bytes = (const uint8_t *) position.iov->iov_base + position.at;

  *length = position.iov->iov_len - position.at;
  if (*length >= RECORD_MAX) {
    *length = RECORD_MAX;
    return bytes;
  }
  *length = 0;
  while (position.count > 0 && *length < RECORD_MAX) {
    size_t part = position.iov->iov_len - position.at;

    if (part > RECORD_MAX - *length)
      part = RECORD_MAX - *length;
    memcpy (record + *length,
            (const uint8_t *) position.iov->iov_base + position.at, part);
    *length += part;
    advance (&position, part);
  }
  return record;
}

/* Encrypts as much of IOV as fits into tls->encrypted.  Returns the number of
 * plaintext bytes consumed, or -1 with errno set.
 */
static ssize_t
encrypt (struct tls *tls, const struct iovec *iov, int count)
{
  struct position position = { iov, count, 0 };
  ssize_t taken = 0;

  advance (&position, 0); /* skips empty entries */
  while (position.count > 0 &&
         ENCRYPTED_MAX - tls->encrypted.end >= RECORD_ROOM) {
    size_t length;
    const uint8_t *bytes = next_record (position, tls->record, &length);
    ssize_t sent;

    pthread_mutex_lock (&tls->mutex);
    sent = gnutls_record_send (tls->session, bytes, length);
    pthread_mutex_unlock (&tls->mutex);
    if (sent <= 0) {
      errno = EPROTO;
      return -1;
    }
    taken += sent;
    advance (&position, (size_t) sent);
  }
  return taken;
}

ssize_t
tls_send (struct channel *channel, const struct iovec *iov, int count)
{
  struct tls *tls = channel->tls;
  struct span *encrypted = &tls->encrypted;
  size_t start, end;
  ssize_t taken = 0;
  ssize_t sent;

  if (!tls_has_unsent (tls)) {
    taken = encrypt (tls, iov, count);
    if (taken == -1)
      return -1;
  }
  pthread_mutex_lock (&tls->mutex);
  start = encrypted->start;
  end = encrypted->end;
  pthread_mutex_unlock (&tls->mutex);

  const struct iovec unsent = { encrypted->bytes + start, end - start };

  sent = channel->sends_apart
    ? segments_send_apart (channel->fd, &unsent, 1)
    : send (channel->fd, unsent.iov_base, unsent.iov_len,
            MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent == -1)
    return taken > 0 && errno == EAGAIN ? taken : -1;

  pthread_mutex_lock (&tls->mutex);
  encrypted->start += (size_t) sent;
  if (encrypted->start == encrypted->end)
    encrypted->start = encrypted->end = 0;
  pthread_mutex_unlock (&tls->mutex);
  return taken;
}

bool
tls_has_unsent (struct tls *tls)
{
  bool has_unsent;

  pthread_mutex_lock (&tls->mutex);
  has_unsent = tls->encrypted.end > tls->encrypted.start;
  pthread_mutex_unlock (&tls->mutex);
  return has_unsent;
}

/* -------------------------------------------------------------- receiving */

/* Decrypts what has arrived.  Returns the number of bytes in BUFFER. */
static size_t
decrypt (struct tls *tls, uint8_t *buffer, size_t size)
{
  size_t count = 0;

  while (count < size && tls->end_reason == NULL) {
    ssize_t length;

    pthread_mutex_lock (&tls->mutex);
    length = gnutls_record_recv (tls->session, buffer + count, size - count);
    if (length < 0 && gnutls_error_is_fatal ((int) length)) {
      tls->end_reason = explain_error (tls, (int) length);
      tls->end_errno = EPROTO;
    }
    pthread_mutex_unlock (&tls->mutex);

    if (length > 0)
      count += (size_t) length;
    else if (length == GNUTLS_E_AGAIN || length == GNUTLS_E_INTERRUPTED) {
      /* GnuTLS also returns this after a key update, although more records may
       * have arrived.
       */
      if (tls->received.start == tls->received.end)
        break;
    }
    else if (length == 0)
      tls->end_reason = "closed by the peer";
  }
  return count;
}

/* Refills "received".  Returns true if more data may be waiting. */
static bool
refill (struct channel *channel, int flags)
{
  struct tls *tls = channel->tls;
  struct span *received = &tls->received;
  ssize_t arrived;

  assert (received->start == received->end);
  arrived = recv (channel->fd, received->bytes, RECEIVED_MAX, flags);
  channel->receives++;
  received->start = 0;
  received->end = arrived > 0 ? (size_t) arrived : 0;
  if (arrived == 0)
    tls->end_reason = "closed by the peer";
  else if (arrived == -1 && errno != EAGAIN && errno != EINTR) {
    tls->end_errno = errno;
    tls->end_reason = strerrordesc_np (errno);
  }
  return arrived == RECEIVED_MAX;
}

/* Returns all data that has arrived, as recv does.  A backup syncs its disk
 * when it finds no further frame.  So if a call ended after RECEIVED_MAX bytes,
 * each of these pieces would wait for its own fdatasync.
 */
ssize_t
tls_receive (struct channel *channel, void *buffer, size_t size,
             const char **why)
{
  struct tls *tls = channel->tls;
  size_t count = decrypt (tls, buffer, size);
  bool has_more = true;

  while (has_more && count < size && tls->end_reason == NULL) {
    size_t before = count;

    has_more = refill (channel, count > 0 ? MSG_DONTWAIT : 0);
    count += decrypt (tls, (uint8_t *) buffer + count, size - count);
    has_more &= count > before;
  }
  if (count > 0)
    return (ssize_t) count;
  *why = tls->end_reason;
  errno = tls->end_errno;
  return tls->end_reason != NULL ? -1 : 0;
}
