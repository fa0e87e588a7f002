/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * uri.c: parses the URI of a node.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net/lookup.h"
#include "uri.h"

/* Terminates TEXT at the first character that occurs in ENDS.  Returns the text
 * after that character, or NULL if there is no such character.
 */
static char *
cut (char *text, const char *ends)
{
  char *end = strpbrk (text, ends);

  if (end == NULL)
    return NULL;
  *end = '\0';
  return end + 1;
}

char *
uri_unescape (char *text)
{
  char *to = text;

  for (const char *from = text; *from != '\0'; from++)
    if (from[0] == '%' && isxdigit ((unsigned char) from[1]) &&
        isxdigit ((unsigned char) from[2])) {
      const char digits[] = { from[1], from[2], '\0' };

      *to++ = (char) strtoul (digits, NULL, 16);
      from += 2;
    }
    else
      *to++ = *from;
  *to = '\0';
  return text;
}

/* Parses HOST, HOST:PORT, [V6] or [V6]:PORT.  The zone of a link-local address
 * follows "%25" (RFC 6874).  A plain "%" is accepted, too.
 */
static const char *
parse_authority (struct uri *uri, char *text)
{
  char *port = strrchr (text, ':'), *zone;

  uri->port = "10809";
  if (port != NULL && strchr (port, ']') == NULL) {
    *port = '\0';
    uri->port = port + 1;
  }
  if (text[0] == '[' && text[strlen (text) - 1] == ']') {
    text[strlen (text) - 1] = '\0';
    text++;
  }
  zone = strstr (text, "%25");
  if (zone != NULL && zone[3] != '\0')
    memmove (zone + 1, zone + 3, strlen (zone + 3) + 1);
  uri->host = text;
  if (text[0] == '\0')
    return "names no host";
  if (strlen (text) > LOOKUP_HOST_MAX)
    return "has a host name that is too long";
  if (uri->port[0] == '\0' || strlen (uri->port) > LOOKUP_PORT_MAX ||
      uri->port[strspn (uri->port, "0123456789")] != '\0')
    return "has a port that is not a number";
  return NULL;
}

/* Ignores unknown parameters, like libnbd. */
static void
parse_query (struct uri *uri, char *query)
{
  while (query != NULL) {
    char *next = cut (query, "&;");
    const char *value = cut (query, "=");

    if (value != NULL)
      uri_unescape ((char *) value);
    if (strcmp (query, "socket") == 0)
      uri->socket = value;
    else if (strcmp (query, "tls-psk-file") == 0)
      uri->psk = value;
    else if (strcmp (query, "tls-certificates") == 0)
      uri->certificates = value;
    else if (strcmp (query, "tls-hostname") == 0)
      uri->tls_host = value;
    else if (strcmp (query, "fallback") == 0)
      uri->fallback = value;
    else if (strcmp (query, "local") == 0)
      uri->local = value;
    query = next;
  }
}

static const char *
check_fallback (const char *fallback)
{
  struct paths_text list;

  if (!paths_split (fallback, &list) || list.count == PATHS_MAX)
    return "has more than three addresses in fallback=";
  for (size_t i = 0; i < list.count; i++) {
    const char *host = list.items[i], *colon = strchr (host, ':');

    if (host[0] == '\0' || host[0] == '[' || strlen (host) > LOOKUP_HOST_MAX ||
        (colon != NULL && colon == strrchr (host, ':')))
      return "has a wrong fallback=: write HOST[,HOST...], without ports and "
             "brackets";
  }
  return NULL;
}

/* Returns the text after the scheme, or NULL if the scheme is unknown. */
static char *
parse_scheme (struct uri *uri, bool *is_unix)
{
  static const struct {
    const char *begin;
    bool has_tls, is_unix;
  } schemes[] = {
    { "nbd://", false, false },
    { "nbds://", true, false },
    { "nbd+unix://", false, true },
    { "nbds+unix://", true, true },
  };

  for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++)
    if (strncmp (uri->text, schemes[i].begin, strlen (schemes[i].begin)) == 0) {
      uri->has_tls = schemes[i].has_tls;
      *is_unix = schemes[i].is_unix;
      return uri->text + strlen (schemes[i].begin);
    }
  return NULL;
}

static const char *
parse (struct uri *uri)
{
  bool is_unix;
  char *rest = parse_scheme (uri, &is_unix), *query, *path, *at;

  if (rest == NULL)
    return "must begin with nbd://, nbds://, nbd+unix:// or nbds+unix://";
  cut (rest, "#");
  query = cut (rest, "?");
  path = cut (rest, "/");
  if (path != NULL && path[0] != '\0')
    return "must not name an export: the proxy uses the export name to "
           "identify itself";
  at = strrchr (rest, '@');
  if (at != NULL) {
    *at = '\0';
    uri->user = uri_unescape (rest);
    rest = at + 1;
  }
  parse_query (uri, query);
  if (uri->local != NULL &&
      (uri->local[0] != '/' || strlen (uri->local) >= SOCKET_PATH))
    return "has a wrong local=: write the absolute path of the node's "
           "local-socket=";
  if (!is_unix) {
    const char *wrong = parse_authority (uri, rest);

    uri->socket = NULL;
    if (uri->tls_host == NULL)
      uri->tls_host = uri->host;
    return wrong == NULL && uri->fallback != NULL
      ? check_fallback (uri->fallback)
      : wrong;
  }
  uri->fallback = NULL;
  if (uri->socket == NULL)
    return "names no socket: nbd+unix:///?socket=/PATH";
  if (uri->socket[0] != '/')
    return "needs the absolute path of the socket";
  return strlen (uri->socket) < SOCKET_PATH
    ? NULL
    : "has a longer path than a socket may have";
}

const char *
uri_parse (const char *text, struct uri *uri)
{
  const char *wrong = "cannot be read: out of memory";

  *uri = (struct uri){ .text = strdup (text) };
  if (uri->text != NULL)
    wrong = parse (uri);
  if (wrong != NULL)
    uri_free (uri);
  return wrong;
}

void
uri_free (struct uri *uri)
{
  free (uri->text);
  uri->text = NULL;
}

void
uri_hosts (const struct uri *uri, struct paths_text *hosts)
{
  hosts->count = 0;
  if (uri->fallback != NULL)
    paths_split (uri->fallback, hosts);
  memmove (hosts->items[1], hosts->items[0], hosts->count++ * PATHS_TEXT);
  snprintf (hosts->items[0], PATHS_TEXT, "%s", uri->host);
}

/* A link-local IPv6 address may end with a zone, such as "%eth0".  PERCENT
 * replaces the first character of the zone.
 */
static const char *
format_host (const char *host, const char *percent, char text[URI_HOST])
{
  const char *zone = strchr (host, '%');
  bool v6 = strchr (host, ':') != NULL;

  snprintf (text, URI_HOST, "%s%.*s%s%s%s", v6 ? "[" : "",
            (int) strcspn (host, "%"), host, zone != NULL ? percent : "",
            zone != NULL ? zone + 1 : "", v6 ? "]" : "");
  return text;
}

const char *
uri_format_host (const char *host, char text[URI_HOST])
{
  return format_host (host, "%25", text);
}

const char *
uri_format_parameter (const char *host, char text[URI_HOST])
{
  return format_host (host, "%", text);
}

char *
uri_with_host (const char *text, const char *host, const char *port)
{
  const char *start = strchr (text, '/') + strlen ("//");
  const char *end = start + strcspn (start, "/?#");
  const char *at = memrchr (start, '@', (size_t) (end - start));
  char formatted[URI_HOST], *uri;

  if (at != NULL)
    start = at + 1;
  return asprintf (&uri, "%.*s%s:%s%s", (int) (start - text), text,
                   uri_format_host (host, formatted), port, end) == -1
    ? NULL
    : uri;
}

const char *
uri_check (const char *text)
{
  struct uri uri;
  const char *wrong = uri_parse (text, &uri);

  if (wrong == NULL)
    uri_free (&uri);
  return wrong;
}
