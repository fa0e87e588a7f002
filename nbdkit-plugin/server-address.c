/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-address.c: inspects nbdkit's sockets to find the addresses on which it
 * listens.  The TLS options are read from nbdkit's command line.  So are the
 * addresses before the sockets exist: nbdkit opens them so late that a refusal
 * would come after the command has succeeded.
 */
#include "server-address.h"

#include <arpa/inet.h>
#include <getopt.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "client-sockets.h"
#include "conf/exposure.h"
#include "conf/node-uri.h"
#include "conf/parameters.h"
#include "net/socketfile.h"
#include "base/notice.h"

enum { URIS = 4096, QUERY = 1024 };

static char uris[URIS], exposure[EXPOSURE_TEXT];
static bool is_insecure;

/* ------------------------------------------------------- the command line */

/* The options of nbdkit that say where it listens, and for whom. */
enum server_option {
  UNIX,
  ADDRESS,
  PORT,
  SINGLE,
  RUN,
  VSOCK,
  TLS,
  PSK,
  CERTIFICATES,
  VERIFY,
  OPTIONS
};

/* Their last values.  NULL: not given; "": the option has no value. */
static char *given[OPTIONS];

static void
parse_words (int count, char **words)
{
  static const struct option names[] = {
    { "unix", required_argument, NULL, 'U' },
    { "ipaddr", required_argument, NULL, 'i' },
    { "ip-addr", required_argument, NULL, 'i' },
    { "port", required_argument, NULL, 'p' },
    { "single", no_argument, NULL, 's' },
    { "stdin", no_argument, NULL, 's' },
    { "run", required_argument, NULL, 'R' },
    { "vsock", no_argument, NULL, 'S' },
    { "tls", required_argument, NULL, 'T' },
    { "tls-psk", required_argument, NULL, 'K' },
    { "tls-certificates", required_argument, NULL, 'C' },
    { "tls-verify-peer", no_argument, NULL, 'Y' },
    { NULL, 0, NULL, 0 },
  };
  static const char letters[] = "UipsRSTKCY"; /* by enum server_option */
  const int old_index = optind, old_errors = opterr;
  int letter;

  optind = opterr = 0;
  while ((letter = getopt_long (count, words, "46D:e:fg:i:nop:P:rst:u:U:vV",
                                names, NULL)) != -1) {
    const char *known = strchr (letters, letter);

    if (known != NULL) {
      free (given[known - letters]);
      given[known - letters] = strdup (optarg != NULL ? optarg : "");
    }
  }
  optind = old_index;
  opterr = old_errors;
}

static void
read_command_line (void)
{
  FILE *file = fopen ("/proc/self/cmdline", "re");
  char **words = NULL, **more, *word = NULL;
  size_t size = 0, count = 0;

  while (file != NULL && getdelim (&word, &size, '\0', file) != -1 &&
         (more = reallocarray (words, count + 1, sizeof *words)) != NULL) {
    words = more;
    words[count++] = word;
    word = NULL;
  }
  free (word);
  if (file != NULL)
    fclose (file);
  if (count > 0)
    parse_words ((int) count, words);
  while (count > 0)
    free (words[--count]);
  free (words);
}

/* With --tls=on, the user lets clients do without TLS. */
static bool
requires_tls (void)
{
  if (given[TLS] == NULL)
    return given[PSK] != NULL || given[CERTIFICATES] != NULL ||
      given[VERIFY] != NULL;
  return strncasecmp (given[TLS], "require", 7) == 0 ||
    strcasecmp (given[TLS], "force") == 0;
}

static bool
needs_key (void)
{
  return requires_tls () && (given[PSK] != NULL || given[VERIFY] != NULL);
}

bool
server_address_admits (bool is_tls)
{
  if (is_tls || !requires_tls ())
    return true;
  notice_error ("this server has a key, and a client has connected without "
                "TLS: use nbds:// in its URI");
  return false;
}

void
server_address_free (void)
{
  for (size_t i = 0; i < OPTIONS; i++)
    free (given[i]);
}

/* ---------------------------------------------------------- open NBD ports */

static void
check_listener (const struct sockaddr *address, void *count)
{
  if (count != NULL)
    ++*(unsigned *) count;
  if (!needs_key () && exposure[0] == '\0')
    exposure_of_listener (address, is_insecure, exposure);
}

/* Checks the TCP port that nbdkit is going to open.  With only --run, that
 * depends on its version, and server_address_find decides.
 */
static void
check_own_port (void)
{
  const struct addrinfo hints = { .ai_flags = AI_PASSIVE,
                                  .ai_socktype = SOCK_STREAM };
  struct addrinfo *found;

  if (given[UNIX] != NULL || given[SINGLE] != NULL || given[VSOCK] != NULL ||
      (given[RUN] != NULL && given[ADDRESS] == NULL && given[PORT] == NULL) ||
      getaddrinfo (given[ADDRESS], given[PORT] != NULL ? given[PORT] : "10809",
                   &hints, &found) != 0)
    return;
  for (const struct addrinfo *one = found; one != NULL; one = one->ai_next)
    check_listener (one->ai_addr, NULL);
  freeaddrinfo (found);
}

static int
refuse_open_port (void)
{
  return exposure[0] == '\0' || is_insecure
    ? 0
    : parameters_refuse (&node_table, NULL, exposure);
}

int
server_address_prepare (bool insecure)
{
  unsigned inherited = 0;
  char error[256];

  is_insecure = insecure;
  read_command_line ();
  /* If the socket cannot be deleted, nbdkit reports the error. */
  if (given[UNIX] != NULL && strcmp (given[UNIX], "-") != 0)
    socketfile_remove_stale (given[UNIX], "-U", error, sizeof error);
  client_sockets_note (true);
  client_sockets_listeners (check_listener, &inherited);
  if (inherited == 0)
    check_own_port ();
  return refuse_open_port ();
}

/* ------------------------------------------------------------------- URIs */

/* How the TLS options of nbdkit appear in a URI. */
struct security {
  const char *scheme; /* "s" for nbds://, "" for nbd:// */
  char *user;         /* user name of the pre-shared key, or NULL */
  char query[QUERY];  /* "tls-...=PATH" or "" */
};

static void
find_security (struct security *security)
{
  const char *psk = given[PSK], *wrong;
  const char *file = psk != NULL ? psk : given[CERTIFICATES];
  bool off = file == NULL ||
    (given[TLS] != NULL && strcmp (given[TLS], "off") == 0);
  char *path = off ? NULL : node_uri_escape (file);

  *security = (struct security){ .scheme = off ? "" : "s" };
  if (path != NULL)
    snprintf (security->query, sizeof security->query, "%s=%s",
              psk != NULL ? "tls-psk-file" : "tls-certificates", path);
  if (path != NULL && psk != NULL)
    security->user = node_uri_user (psk, &wrong);
  free (path);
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

  check_listener (address, NULL);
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

int
server_address_find (void)
{
  struct security security;

  client_sockets_note (true);
  find_security (&security);
  client_sockets_listeners (add_listener, &security);
  free (security.user);
  if (exposure[0] != '\0' && is_insecure)
    notice ("duet", exposure);
  return refuse_open_port ();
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
