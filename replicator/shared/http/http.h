/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * http.h: a small HTTP server for nodes and proxies.  It supports GET and HEAD,
 * and one request for each connection.  It has one thread.
 *
 * A slow client delays only itself.  A connection ends after HTTP_LIFE_MS.
 * There are at most HTTP_CONNECTIONS, and a request may have HTTP_MEMORY bytes.
 */
#ifndef DUET_HTTP_H
#define DUET_HTTP_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  HTTP_CONNECTIONS = 32,
  HTTP_LIFE_MS = 10000, /* from the beginning of a connection to its end */
  HTTP_MEMORY = 16 * 1024,
  HTTP_TICK_MS = 1000,
};

struct http;

struct http_request {
  const char *path;
  bool openmetrics; /* the client prefers OpenMetrics to text/plain */
  uint64_t after;   /* from ?after=N; 0 if there is none */
};

/* The answer to a request.  At first, it is empty and has status 404. */
struct http_answer {
  unsigned status;
  const char *type; /* Content-Type; static text */
  /* Content-Security-Policy, static text; NULL: allow nothing. */
  const char *policy;
  char *text; /* the server frees it; or */
  const char *constant;
  size_t length; /* length of "text" or "constant" */
  /* For an answer that takes long: a thread calls this to set the other fields.
   * When http_stop is called, STOP becomes readable, and this must return at
   * once.
   */
  void (*later) (struct http_answer *answer, int stop);
};

struct http_config {
  const char *address; /* HOST:PORT, [V6]:PORT */
  bool expose;         /* other machines may connect */
  /* Without "expose", clients need the password in this file, if it exists.
   * May be NULL.  The string must outlive the server.
   */
  const char *password_file;
  uint32_t life_ms; /* 0: HTTP_LIFE_MS */
  /* The server's thread calls both functions.  The first one creates the
   * answer.
   */
  void (*answer) (void *opaque, const struct http_request *request,
                  struct http_answer *answer);
  /* Called every HTTP_TICK_MS.  May be NULL. */
  void (*tick) (void *opaque);
  void *opaque;
};

/* Opens the listening socket.  Returns NULL with a message in ERROR if it
 * fails.
 */
struct http *http_new (const struct http_config *config, char *error,
                       size_t error_size);
/* Starts the thread.  Call this after fork.  Returns -1 with errno if it fails.
 */
int http_start (struct http *http);
void http_stop (struct http *http); /* ends the thread and all connections */
void http_free (struct http *http);

/* Sets the answer to TEXT of LENGTH bytes, which the server frees.  If TEXT is
 * NULL, there was no memory, and the status is 500.
 */
void http_say (struct http_answer *answer, const char *type, char *text,
               size_t length);
/* Sets the answer to JSON, and frees JSON.  If it is NULL, there was no memory.
 */
void http_json (struct http_answer *answer, json_t *json);
/* Sets the answer to one line of text, in the format of printf. */
void http_line (struct http_answer *answer, unsigned status, const char *format,
                ...) __attribute__ ((format (printf, 3, 4)));

#endif /* DUET_HTTP_H */
