/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uri.h: the URI of a node.  It has the same meaning as for other clients that
 * use libnbd, see nbd_connect_uri(3).
 */
#ifndef DUET_URI_H
#define DUET_URI_H

#include <sys/un.h>

#include "net/paths.h"

enum {
  URI_HOST = PATHS_TEXT + 8,
  SOCKET_PATH = sizeof ((struct sockaddr_un *) 0)->sun_path,
};

struct uri {
  bool has_tls;
  const char *host, *port; /* for TCP */
  /* More addresses of the host, with commas in between; NULL: not given. */
  const char *fallback;
  const char *socket;       /* path of a unix socket; NULL: TCP */
  const char *local;        /* the node's local-socket=; NULL: not given */
  const char *user;         /* user of the pre-shared key; NULL: not given */
  const char *psk;          /* file with pre-shared keys; NULL: not given */
  const char *certificates; /* folder with certificates; NULL: not given */
  const char *tls_host;     /* name in the server's certificate; NULL: any */
  char *text;               /* buffer that the strings above point into */
};

/* Parses TEXT.  Returns NULL, or a message that says what is wrong with the
 * URI.  After an error, there is nothing to free.
 */
const char *uri_parse (const char *text, struct uri *uri);
void uri_free (struct uri *uri);

/* Like uri_parse, but only checks TEXT. */
const char *uri_check (const char *text);

/* Lists the host of URI, and then its fallback addresses. */
void uri_hosts (const struct uri *uri, struct paths_text *hosts);

/* Write HOST in the form that precedes ":PORT" in a URI, or in a parameter of a
 * node.  An IPv6 address gets brackets.  Both return TEXT.
 */
const char *uri_format_host (const char *host, char text[URI_HOST]);
const char *uri_format_parameter (const char *host, char text[URI_HOST]);

/* Returns the valid TCP URI TEXT with another HOST, or NULL if there is no
 * memory.  The caller frees the result.
 */
char *uri_with_host (const char *text, const char *host, const char *port);

/* Replaces each %XX in TEXT by its byte.  Returns TEXT. */
char *uri_unescape (char *text);

#endif /* DUET_URI_H */
