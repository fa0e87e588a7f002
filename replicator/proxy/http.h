/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * http.h: the HTTP server of a proxy, with metrics, status and health
 * (docs/metrics.md).
 */
#ifndef DUET_PROXY_HTTP_H
#define DUET_PROXY_HTTP_H

#include <stdbool.h>
#include <stddef.h>

struct http;
struct proxy;

/* Creates the server of PROXY at ADDRESS (HOST:PORT).  Start and free it as
 * admin/http.h says, and stop it before the proxy.  EXPOSE: other machines may
 * connect.  Returns NULL with a message in ERROR if it fails.
 */
struct http *proxy_http_new (struct proxy *proxy, const char *address,
                             bool expose, char *error, size_t error_size);

#endif /* DUET_PROXY_HTTP_H */
