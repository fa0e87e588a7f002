/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-keys.h: loads pre-shared keys and certificates into a TLS context.  The
 * callers choose the files: link/tls-context.c for the link, proxy/tls-files.c
 * for NBD connections.
 */
#ifndef DUET_TLS_KEYS_H
#define DUET_TLS_KEYS_H

#include <stddef.h>

/* Moves ChaCha20 to the end of a list of priorities.  See tls-keys.c. */
#define TLS_CHACHA20_LAST "-CHACHA20-POLY1305:+CHACHA20-POLY1305"

struct tls_context;

enum tls_use {
  /* Both client and server.  The files are checked strictly, and messages name
   * the tls- options.
   */
  TLS_FOR_LINK,
  /* These two accept the files that libnbd and nbdkit accept. */
  TLS_FOR_NBD_CLIENT,
  TLS_FOR_NBD_SERVER,
};

/* Paths of the files.  If "psk" is set, the certificates are ignored. */
struct tls_keys {
  enum tls_use use;
  const char *psk; /* lines NAME:KEY, as psktool writes them */
  /* For the link: if this is set, each key is replaced by its HMAC of this
   * text.  So only a peer with the same text is accepted.
   */
  const char *label;
  /* The name of an NBD client's key.  If NULL, the login name is tried, then
   * the first key is used.
   */
  const char *user;
  const char *ca;         /* trusted authorities, or NULL */
  const char *cert, *key; /* own certificate and private key, or NULL */
  const char *crl;        /* revoked certificates, or NULL */
};

/* Sets the ciphers and the keys of CONTEXT.  Returns 0, or -1 with a message in
 * ERROR.  In both cases, the caller must call tls_keys_clear later.
 */
int tls_keys_load (struct tls_context *context, const struct tls_keys *keys,
                   char *error, size_t error_size);

/* Frees and erases what tls_keys_load has put into CONTEXT. */
void tls_keys_clear (struct tls_context *context);

#endif /* DUET_TLS_KEYS_H */
