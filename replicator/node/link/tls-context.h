/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-context.h: the link's TLS keys.  Both nodes have the same options, and
 * each verifies the other.  The link uses only TLS 1.3, without resumption of
 * sessions.
 */
#ifndef DUET_TLS_CONTEXT_H
#define DUET_TLS_CONTEXT_H

#include <stddef.h>

/* The tls- options.  Either "psk" is set, or "ca", "cert" and "key".  If all
 * are NULL, the link has no TLS.
 */
struct tls_config {
  const char *psk;  /* file with pre-shared keys */
  const char *ca;   /* file with the trusted authorities */
  const char *cert; /* file with this node's certificate */
  const char *key;  /* file with this node's private key */
  /* The host that the peer's certificate must name.  If NULL, the host of peer=
   * is used.
   */
  const char *name;
  const char *placement; /* see "label" in net/tls-keys.h */
};

/* Checks that these options are complete and may be used together.  Returns -1
 * with a message if not.
 */
int tls_context_check (const struct tls_config *config, char *error,
                       size_t error_size);
bool tls_context_is_wanted (const struct tls_config *config);

/* Creates a TLS context from the files named in CONFIG.  PEER is HOST:PORT.  On
 * failure, returns NULL with a message in ERROR.
 */
struct tls_context *tls_context_new (const struct tls_config *config,
                                     const char *peer, char *error,
                                     size_t error_size);
void tls_context_free (struct tls_context *context);

#endif /* DUET_TLS_CONTEXT_H */
