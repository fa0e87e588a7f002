/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-uri.h: converts the option node= to a URI for libnbd.
 */
#ifndef DUET_NODE_URI_H
#define DUET_NODE_URI_H

#define NODE_URI_NO_AUTHORITY                                              \
  "nothing can verify this server: add ?tls-psk-file=FILE to the URI, or " \
  "?tls-certificates=FOLDER with its authority in FOLDER/ca-cert.pem"

enum { NODE_URI_ERROR = 1024, NODE_URI_FOLDER = 4064 };

/* Returns VALUE as a URI: "HOST:PORT" becomes nbd://HOST:PORT.  If the file of
 * tls-psk-file= needs conversion (textfile.h), the URI names a converted copy.
 * The caller frees the result.  Returns NULL with a message in ERROR after an
 * error.
 */
char *node_uri (const char *value, char error[NODE_URI_ERROR]);

/* Returns TEXT with %XX for each character that has a meaning in a URI.  The
 * caller frees the result.
 */
char *node_uri_escape (const char *text);
/* Returns the name of the first key in FILE, which has lines NAME:KEY.  The
 * name is escaped for a URI, and the caller frees it.  Returns NULL with a
 * message in WRONG after an error.
 */
char *node_uri_user (const char *file, const char **wrong);

/* Is there a ca-cert.pem in FOLDER? */
bool node_uri_has_authority (const char *folder);
/* Finds the default folder of libnbd that has one, for a URI without a folder.
 */
bool node_uri_find_authority (char folder[NODE_URI_FOLDER]);

#endif /* DUET_NODE_URI_H */
