/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-files.h: reads the TLS keys for NBD connections.  The files have the same
 * names and formats as in nbdkit and libnbd.
 */
#ifndef DUET_TLS_FILES_H
#define DUET_TLS_FILES_H

#include <stddef.h>

struct proxy_config;
struct tls_context;

struct tls_files {
  const char *psk; /* a file with lines NAME:KEY; NULL: use certificates */
  /* A folder with ca-cert.pem, server-cert.pem, ... */
  const char *certificates;
  bool verify_peer; /* for a server: clients need a certificate, too */
  const char *user; /* for a client: the PSK user name, or NULL */
  /* For a client: the name that the server's certificate must have, or NULL for
   * any name.  The string must outlive the result of tls_files_load.
   */
  const char *host;
};

/* Reads the files.  If files->user is NULL, a client uses the pre-shared key
 * for the login name, or failing that, the first key.  If files->certificates
 * is NULL, a client looks for certificates in libnbd's default folders.
 * Returns NULL with a message in ERROR if it fails.
 */
struct tls_context *tls_files_load (const struct tls_files *files,
                                    bool is_client, char *error,
                                    size_t error_size);
void tls_files_free (struct tls_context *context);

/* Refuses a node with TLS that the proxy could not verify, and then returns -1.
 */
int tls_files_check_nodes (const struct proxy_config *config);

#endif /* DUET_TLS_FILES_H */
