/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolve.h: resolves the host name of an etcd endpoint in advance.  Otherwise
 * libcurl would query a name server during every call, which could use up the
 * call's short timeout.
 */
#ifndef DUET_RESOLVE_H
#define DUET_RESOLVE_H

#include <curl/curl.h>

struct lookup;

struct resolve {
  struct lookup *lookup; /* NULL if the URL has an IPv6 address */
  char *host;
  char *port;
  /* The list for CURLOPT_RESOLVE.  libcurl does not copy it. */
  struct curl_slist *list;
};

/* URL must be valid.  Returns false if there is no memory. */
bool resolve_open (struct resolve *resolve, const char *url);
void resolve_close (struct resolve *resolve);

/* Passes the most recently resolved addresses to the curl handle EASY, which
 * must be idle.  If there are none yet, libcurl resolves the name itself.
 */
void resolve_apply (struct resolve *resolve, CURL *easy);

#endif /* DUET_RESOLVE_H */
