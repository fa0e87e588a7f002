/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-address.c: inspects nbdkit's sockets to find the addresses on which it
 * listens.  The TLS options are read from nbdkit's command line.  The path of
 * the unix socket is also read from there, because the path is needed before
 * the socket exists.
 */
#include "server-address.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "client-sockets.h"
#include "conf/exposure.h"
#include "conf/node-uri.h"
#include "net/socketfile.h"
#include "base/notice.h"

enum { URIS = 4096, QUERY = 1024 };

static char uris[URIS], exposure[EXPOSURE_TEXT];

/* ------------------------------------------------------- the command line */

/* Matches the command-line argument WORD against the option NAME and its short
 * form LETTER, which may be bundled with flags, as in -fU.  Returns the
 * option's value, "" if the value is in the next argument, or NULL if WORD does
 * not match.
 */
static const char *
value_in (const char *word, const char *name, char letter)
{
  size_t length = strlen (name), letters;

  if (strncmp (word, name, length) == 0 &&
      (word[length] == '\0' || word[length] == '='))
    return word + length + (word[length] == '=');
  letters = word[0] == '-' ? 1 + strspn (word + 1, "fnorsv") : 0;
  return letters > 0 && letter != '\0' && word[letters] == letter
    ? word + letters + 1
    : NULL;
}

/* Returns the value of an option of nbdkit, or NULL.  The caller frees it. */
static char *
find_option (const char *name, char letter)
{
  FILE *words = fopen ("/proc/self/cmdline", "re");
  const char *value = NULL;
  char *word = NULL, *copy;
  size_t size = 0;

  while (words != NULL && (value == NULL || value[0] == '\0') &&
         getdelim (&word, &size, '\0', words) != -1)
    value = value != NULL ? word : value_in (word, name, letter);
  copy = value != NULL ? strdup (value) : NULL;
  free (word);
  if (words != NULL)
    fclose (words);
  return copy;
}

void
server_address_remove_old (void)
{
  char *path = find_option ("--unix", 'U'), error[256];

  /* If the socket cannot be deleted, nbdkit reports the error. */
  if (path != NULL && strcmp (path, "-") != 0)
    socketfile_remove_stale (path, "-U", error, sizeof error);
  free (path);
}

/* ------------------------------------------------------------------- URIs */

/* How the TLS options of nbdkit appear in a URI. */
struct security {
  const char *scheme; /* "s" for nbds://, "" for nbd:// */
  char *user;         /* user name of the pre-shared key, or NULL */
  char query[QUERY];  /* "tls-...=PATH" or "" */
  bool needs_key;     /* a client without a key or certificate is refused */
};

static void
find_security (struct security *security)
{
  char *tls = find_option ("--tls", '\0');
  char *psk = find_option ("--tls-psk", '\0');
  char *certificates = find_option ("--tls-certificates", '\0');
  char *verify = find_option ("--tls-verify-peer", '\0');
  const char *file = psk != NULL ? psk : certificates, *wrong;
  bool off = tls == NULL || strcmp (tls, "off") == 0 || file == NULL;
  char *path = off ? NULL : node_uri_escape (file);

  *security = (struct security){ .scheme = off ? "" : "s" };
  /* With --tls=on, a client may do without TLS. */
  security->needs_key = tls != NULL && (psk != NULL || verify != NULL) &&
    (strncasecmp (tls, "require", 7) == 0 || strcasecmp (tls, "force") == 0);
  if (path != NULL)
    snprintf (security->query, sizeof security->query, "%s=%s",
              psk != NULL ? "tls-psk-file" : "tls-certificates", path);
  if (path != NULL && psk != NULL)
    security->user = node_uri_user (psk, &wrong);
  free (path);
  free (verify);
  free (certificates);
  free (psk);
  free (tls);
}

/* Adds a URI, unless there is no room left. */
static void
add_uri (const char *uri)
{
  size_t length = strlen (uris);

  if (length + strlen (uri) + 2 <= sizeof uris)
    sprintf (uris + length, "%s\n", uri);
}

/* Returns the host of ADDRESS, or the loopback address if nbdkit listens on all
 * addresses.
 */
static const char *
host_of (const struct sockaddr *address, char host[INET6_ADDRSTRLEN])
{
  const struct sockaddr_in *in = (const void *) address;
  const struct sockaddr_in6 *in6 = (const void *) address;

  if (address->sa_family == AF_INET)
    return in->sin_addr.s_addr == htonl (INADDR_ANY)
      ? "127.0.0.1"
      : inet_ntop (AF_INET, &in->sin_addr, host, INET6_ADDRSTRLEN);
  return IN6_IS_ADDR_UNSPECIFIED (&in6->sin6_addr)
    ? "::1"
    : inet_ntop (AF_INET6, &in6->sin6_addr, host, INET6_ADDRSTRLEN);
}

static void
add_listener (const struct sockaddr *address, void *opaque)
{
  const struct security *security = opaque;
  const struct sockaddr_un *un = (const void *) address;
  /* Also used to read an IPv6 port, which is at the same offset. */
  const struct sockaddr_in *in = (const void *) address;
  const char *user = security->user != NULL ? security->user : "";
  const char *at = security->user != NULL ? "@" : "";
  const char *query = security->query;
  char host[INET6_ADDRSTRLEN], *uri = NULL, *path;
  int length = -1;

  if (!security->needs_key && exposure[0] == '\0')
    exposure_of_listener (address, exposure);
  if (address->sa_family == AF_UNIX && un->sun_path[0] == '/') {
    path = node_uri_escape (un->sun_path);
    length = path == NULL
      ? -1
      : asprintf (&uri, "nbd%s+unix://%s%s/?socket=%s%s%s", security->scheme,
                  user, at, path, query[0] != '\0' ? "&" : "", query);
    free (path);
  }
  else if (address->sa_family == AF_INET || address->sa_family == AF_INET6) {
    bool v6 = address->sa_family == AF_INET6;

    length = asprintf (&uri, "nbd%s://%s%s%s%s%s:%u/%s%s", security->scheme,
                       user, at, v6 ? "[" : "", host_of (address, host),
                       v6 ? "]" : "", ntohs (in->sin_port),
                       query[0] != '\0' ? "?" : "", query);
  }
  if (length != -1) {
    add_uri (uri);
    free (uri);
  }
}

void
server_address_find (const char *who)
{
  struct security security;

  client_sockets_note (true);
  find_security (&security);
  client_sockets_listeners (add_listener, &security);
  free (security.user);
  if (exposure[0] != '\0')
    notice (who, exposure);
}

const char *
server_address_exposure (void)
{
  return exposure;
}

const char *
server_address_uris (void)
{
  return uris;
}
