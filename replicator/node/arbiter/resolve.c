/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolve.c: resolves the host name of an etcd endpoint, and passes the
 * addresses to libcurl.
 */
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "net/lookup.h"
#include "resolve.h"

enum { LINE_MAX_BYTES = LOOKUP_HOST_MAX + LOOKUP_ADDRESSES * NI_MAXHOST };

bool
resolve_open (struct resolve *resolve, const char *url)
{
  CURLU *parts = curl_url ();
  bool good = parts != NULL &&
    curl_url_set (parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
    curl_url_get (parts, CURLUPART_HOST, &resolve->host, 0) == CURLUE_OK &&
    curl_url_get (parts, CURLUPART_PORT, &resolve->port, CURLU_DEFAULT_PORT) ==
      CURLUE_OK;

  curl_url_cleanup (parts);
  if (!good)
    return false;
  if (resolve->host[0] == '[')
    return true;
  resolve->lookup = lookup_new (resolve->host, resolve->port);
  return resolve->lookup != NULL;
}

void
resolve_close (struct resolve *resolve)
{
  lookup_free (resolve->lookup);
  curl_slist_free_all (resolve->list);
  curl_free (resolve->host);
  curl_free (resolve->port);
}

void
resolve_apply (struct resolve *resolve, CURL *easy)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  char line[LINE_MAX_BYTES], host[NI_MAXHOST];
  struct curl_slist *list;
  size_t count, length;

  if (resolve->lookup == NULL || lookup_is_fixed (resolve->lookup))
    return;
  lookup_refresh (resolve->lookup);
  count = lookup_addresses (resolve->lookup, addresses);
  if (count == 0)
    return;
  length = (size_t) snprintf (line, sizeof line, "%s:%s:", resolve->host,
                              resolve->port);
  for (size_t i = 0; i < count; i++) {
    if (getnameinfo ((const struct sockaddr *) &addresses[i].sockaddr,
                     addresses[i].length, host, sizeof host, NULL, 0,
                     NI_NUMERICHOST) != 0)
      continue;
    length += (size_t) snprintf (
      line + length, sizeof line - length,
      addresses[i].sockaddr.ss_family == AF_INET6 ? "%s[%s]" : "%s%s",
      line[length - 1] == ':' ? "" : ",", host);
  }
  list = curl_slist_append (NULL, line);
  if (list == NULL)
    return;
  curl_easy_setopt (easy, CURLOPT_RESOLVE, list);
  curl_slist_free_all (resolve->list);
  resolve->list = list;
}
