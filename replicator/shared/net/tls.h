/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls.h: TLS for a channel.  Only channel.c calls these functions.  The keys
 * are in a struct tls_context, which tls-keys.c fills.
 */
#ifndef DUET_TLS_H
#define DUET_TLS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include <gnutls/gnutls.h>

#include "channel.h"

/* Why a handshake has failed. */
struct tls_failure {
  enum {
    TLS_ERROR,   /* CODE is an error of GnuTLS */
    TLS_REFUSED, /* the other side has refused; CODE is its alert */
    /* The certificate of the other side is invalid; CODE has the bits of
     * gnutls_certificate_status_t.
     */
    TLS_CERTIFICATE,
    TLS_NOT_TLS, /* the other side has no TLS */
  } kind;
  int code;
  /* With TLS_NOT_TLS, the first bytes that the other side has sent. */
  const uint8_t *bytes;
  size_t count; /* length of "bytes" */
};

/* The keys, and how the other side is verified.  Does not change while a
 * channel uses it.
 */
struct tls_context {
  gnutls_priority_t priority;
  /* NULL if pre-shared keys are used. */
  gnutls_certificate_credentials_t certificate;
  gnutls_psk_client_credentials_t psk_client; /* may be NULL on a server */
  gnutls_psk_server_credentials_t psk_server; /* may be NULL on a client */
  struct tls_psks *psks; /* the keys that psk_server accepts on the link */
  bool verify_peer;      /* the other side must have a certificate, too */
  const char *peer_name; /* name in the other side's certificate; NULL: any */
  /* Explains why a handshake has failed, in words for the user.  If it is NULL
   * or returns NULL, the text of GnuTLS is used.
   */
  const char *(*explain) (const struct tls_context *context,
                          const struct tls_failure *failure);
};

/* tls_new creates the TLS state of a channel, or returns NULL if there is no
 * memory.  The functions after it implement the corresponding channel
 * functions, which channel.h documents.
 */
struct tls *tls_new (const struct tls_context *context, bool is_client);
enum channel_progress tls_handshake (struct channel *channel, const char **why);
ssize_t tls_send (struct channel *channel, const struct iovec *iov, int count);
bool tls_has_unsent (struct tls *tls);
ssize_t tls_receive (struct channel *channel, void *buffer, size_t size,
                     const char **why);

/* Tells the other side that the connection ends, if the socket is not full.
 * Frees the TLS state.
 */
void tls_end (struct channel *channel);

#endif /* DUET_TLS_H */
