/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * http.h: the HTTP server of a proxy, with metrics, status and health
 * (docs/metrics.md).
 */
#ifndef DUET_PROXY_HTTP_H
#define DUET_PROXY_HTTP_H

#include <stddef.h>

struct http;
struct proxy;

/* Creates an HTTP server that listens on ADDRESS (HOST:PORT) and reports
 * PROXY's metrics, status and health.  Start and free the server as
 * http/http.h describes, and stop it before you stop the proxy.  If EXPOSE is
 * true, ADDRESS may be reachable from other machines.  On failure, returns NULL
 * with a message in ERROR.
 */
struct http *proxy_http_new (struct proxy *proxy, const char *address,
                             bool expose, char *error, size_t error_size);

#endif /* DUET_PROXY_HTTP_H */
