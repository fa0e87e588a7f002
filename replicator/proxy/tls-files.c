/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-files.c: chooses the files with the TLS keys of an NBD connection, in the
 * same way as libnbd and nbdkit.  Unlike libnbd, a client always verifies its
 * server.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "conf/node-uri.h"
#include "conf/parameters.h"
#include "conf/uri.h"
#include "net/tls-keys.h"
#include "net/tls.h"
#include "tls-files.h"

enum { PATH = NODE_URI_FOLDER + 32, FOLDER = NODE_URI_FOLDER };

static int
load (struct tls_context *context, const struct tls_files *files,
      bool is_client, char *error, size_t error_size)
{
  struct tls_keys keys = {
    .use = is_client ? TLS_FOR_NBD_CLIENT : TLS_FOR_NBD_SERVER,
    .psk = files->psk,
    .user = files->user,
  };
  const char *folder = files->certificates;
  const char *whose = is_client ? "client" : "server";
  char found[FOLDER], ca[PATH], cert[PATH], key[PATH], crl[PATH];

  if (files->psk != NULL)
    return tls_keys_load (context, &keys, error, error_size);
  context->verify_peer = files->verify_peer;
  if (is_client) {
    if (folder == NULL && !node_uri_find_authority (found)) {
      snprintf (error, error_size, NODE_URI_NO_AUTHORITY);
      return -1;
    }
    if (folder == NULL)
      folder = found;
    context->verify_peer = true;
    context->peer_name = files->host;
  }
  snprintf (ca, sizeof ca, "%s/ca-cert.pem", folder);
  snprintf (cert, sizeof cert, "%s/%s-cert.pem", folder, whose);
  snprintf (key, sizeof key, "%s/%s-key.pem", folder, whose);
  snprintf (crl, sizeof crl, "%s/ca-crl.pem", folder);
  keys.ca = ca;
  /* A client's own certificate is optional. */
  keys.cert = !is_client || access (cert, R_OK) == 0 ? cert : NULL;
  keys.key = key;
  keys.crl = access (crl, R_OK) == 0 ? crl : NULL;
  return tls_keys_load (context, &keys, error, error_size);
}

struct tls_context *
tls_files_load (const struct tls_files *files, bool is_client, char *error,
                size_t error_size)
{
  struct tls_context *context = calloc (1, sizeof *context);

  snprintf (error, error_size, "out of memory");
  if (context != NULL &&
      load (context, files, is_client, error, error_size) == 0)
    return context;
  tls_files_free (context);
  return NULL;
}

int
tls_files_check_nodes (const struct proxy_config *config)
{
  char folder[FOLDER], error[OPTION_ERROR];

  for (size_t i = 0; i < config->nodes; i++) {
    struct uri uri;

    if (uri_parse (config->uris[i], &uri) != NULL)
      continue;
    bool is_unverified = uri.has_tls && uri.psk == NULL &&
      uri.certificates == NULL && !node_uri_find_authority (folder);

    uri_free (&uri);
    if (is_unverified) {
      snprintf (error, sizeof error, "node=%.500s: " NODE_URI_NO_AUTHORITY,
                config->uris[i]);
      return parameters_refuse (&proxy_table, NULL, error);
    }
  }
  return 0;
}

void
tls_files_free (struct tls_context *context)
{
  if (context == NULL)
    return;
  tls_keys_clear (context);
  free (context);
}
