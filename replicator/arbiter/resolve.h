/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resolve.h: looks up the addresses of an endpoint in advance.  Otherwise,
 * libcurl asks a name server during each call, and a call has a short time
 * limit.
 */
#ifndef DUET_RESOLVE_H
#define DUET_RESOLVE_H

#include <curl/curl.h>
#include <stdbool.h>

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

/* Gives EASY, which must be idle, the last addresses that were found.  If there
 * are none yet, libcurl looks up the name itself.
 */
void resolve_apply (struct resolve *resolve, CURL *easy);

#endif /* DUET_RESOLVE_H */
