/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * http.c: the HTTP server, which uses libmicrohttpd.
 *
 * One thread drives libmicrohttpd.  It has a list of all connections with the
 * time when they were accepted, and shuts down those that are too old.  Each
 * connection has only one request, so none is idle.
 *
 * A foreign web page in a browser on this machine could send requests to
 * loopback: it lets its own host name point there (DNS rebinding), and could
 * read the answers.  So a server on loopback answers only if the client has
 * used an IP address or "localhost" to reach it.
 *
 * A request never changes anything.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "accept.h"
#include "link/address.h"
#include "http.h"
#include "link/listener.h"
#include "base/textfile.h"
#include "base/thread.h"
#include "base/clock.h"

enum {
  HOST_MAX = 64, /* longer than any IP address with a port */
  LINE = 1024,
  ACCEPT_AGAIN_MS = 100, /* pause if accept has no descriptor or no memory */
};

/* A connection.  It is the socket context of libmicrohttpd. */
struct client {
  LIST_ENTRY (client) entry;
  struct http *http;
  int fd;
  uint64_t began_ms;
  bool shut;
};

/* An answer that takes long.  It is the request context of libmicrohttpd.
 * Meanwhile, the connection is suspended.
 */
struct task {
  LIST_ENTRY (task) entry;
  struct http *http;
  struct MHD_Connection *connection;
  struct http_answer answer;
  pthread_t thread;
  bool joined;
};

struct http {
  struct http_config config;
  int listener; /* libmicrohttpd closes it after its start */
  int wake;     /* readable after http_stop was called */
  pthread_t thread;
  bool running;
  /* Only the server's thread uses the following fields. */
  struct MHD_Daemon *daemon;
  uint64_t accepted;
  LIST_HEAD (, client) clients;
  LIST_HEAD (, task) tasks;
};

/* -------------------------------------------------------------- answers */

void
http_say (struct http_answer *answer, const char *type, char *text,
          size_t length)
{
  if (text == NULL) {
    http_line (answer, MHD_HTTP_INTERNAL_SERVER_ERROR, "out of memory");
    return;
  }
  answer->status = MHD_HTTP_OK;
  answer->type = type;
  answer->text = text;
  answer->length = length;
}

void
http_json (struct http_answer *answer, json_t *json)
{
  char *text = json != NULL ? json_dumps (json, JSON_COMPACT) : NULL;

  json_decref (json);
  http_say (answer, "application/json", text, text != NULL ? strlen (text) : 0);
}

void
http_line (struct http_answer *answer, unsigned status, const char *format, ...)
{
  char line[LINE];
  va_list args;

  va_start (args, format);
  vsnprintf (line, sizeof line - 1, format, args);
  va_end (args);
  strcat (line, "\n");
  answer->status = status;
  answer->type = "text/plain; charset=utf-8";
  answer->text = strdup (line);
  answer->length = answer->text != NULL ? strlen (line) : 0;
}

static struct MHD_Response *
response_of (struct http_answer *answer)
{
  /* The parameter is not const, but libmicrohttpd does not change the text. */
  if (answer->text == NULL)
    return MHD_create_response_from_buffer (
      answer->length, (void *) answer->constant, MHD_RESPMEM_PERSISTENT);

  struct MHD_Response *response = MHD_create_response_from_buffer (
    answer->length, answer->text, MHD_RESPMEM_MUST_FREE);
  if (response == NULL)
    free (answer->text);
  return response;
}

static enum MHD_Result
send_answer (struct MHD_Connection *connection, struct http_answer *answer)
{
  const char *policy = answer->policy != NULL
    ? answer->policy
    : "default-src 'none'; frame-ancestors 'none'";
  const char *headers[][2] = {
    { "Content-Type", answer->type },
    { "Content-Security-Policy", policy },
    { "X-Content-Type-Options", "nosniff" },
    { "Referrer-Policy", "no-referrer" },
    { "Cross-Origin-Resource-Policy", "same-origin" },
    { "Cache-Control", "no-store" },
    { "Connection", "close" },
  };
  struct MHD_Response *response = response_of (answer);
  enum MHD_Result result = MHD_YES;

  if (response == NULL)
    return MHD_NO;
  for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++)
    if (result == MHD_YES && headers[i][1] != NULL)
      result = MHD_add_response_header (response, headers[i][0], headers[i][1]);
  if (result == MHD_YES && answer->status == MHD_HTTP_METHOD_NOT_ALLOWED)
    result = MHD_add_response_header (response, "Allow", "GET, HEAD");
  if (result == MHD_YES && answer->status == MHD_HTTP_UNAUTHORIZED)
    result = MHD_add_response_header (response, "WWW-Authenticate",
                                      "Basic realm=\"duet\"");
  if (result == MHD_YES)
    result = MHD_queue_response (connection, answer->status, response);
  MHD_destroy_response (response);
  return result;
}

/* -------------------------------------------------------------- tasks */

static void *
run_task (void *opaque)
{
  struct task *task = opaque;

  task->answer.later (&task->answer, task->http->wake);
  MHD_resume_connection (task->connection);
  return NULL;
}

static void
join_task (struct task *task)
{
  if (!task->joined)
    pthread_join (task->thread, NULL);
  task->joined = true;
}

static enum MHD_Result
start_task (struct http *http, struct MHD_Connection *connection,
            const struct http_answer *answer, void **context)
{
  struct task *task = calloc (1, sizeof *task);

  if (task == NULL)
    return MHD_NO;
  task->http = http;
  task->connection = connection;
  task->answer = *answer;
  MHD_suspend_connection (connection);
  if (thread_start (&task->thread, "duet-http-later", run_task, task) != 0) {
    /* The page must work at a limit of tasks.  Other clients wait meanwhile. */
    task->joined = true;
    run_task (task);
  }
  LIST_INSERT_HEAD (&http->tasks, task, entry);
  *context = task;
  return MHD_YES;
}

/* Frees what belongs to a request that has ended, with or without an answer. */
static void
on_completed (void *opaque, struct MHD_Connection *connection, void **context,
              enum MHD_RequestTerminationCode code)
{
  struct task *task = *context;

  (void) opaque;
  (void) connection;
  (void) code;
  if (task == NULL)
    return;
  join_task (task);
  LIST_REMOVE (task, entry);
  free (task->answer.text);
  free (task);
  *context = NULL;
}

/* ------------------------------------------------------------- requests */

struct hosts {
  const char *first;
  unsigned count;
};

static enum MHD_Result
note_host (void *opaque, enum MHD_ValueKind kind, const char *key,
           const char *value)
{
  struct hosts *hosts = opaque;

  (void) kind;
  if (strcasecmp (key, MHD_HTTP_HEADER_HOST) == 0 && hosts->count++ == 0)
    hosts->first = value;
  return MHD_YES;
}

/* Returns the host and port in the request line, or NULL.  If the line contains
 * a whole URL, as for a proxy, this host counts and not that of the header (RFC
 * 9112, 3.2.2).  Moves *PATH to the path in the URL.
 */
static const char *
take_authority (const char **path, size_t *length)
{
  static const char scheme[] = "http://";
  const char *authority = *path + strlen (scheme);

  if (strncasecmp (*path, scheme, strlen (scheme)) != 0)
    return NULL;
  *length = strcspn (authority, "/");
  *path = authority[*length] == '/' ? authority + *length : "/";
  return authority;
}

/* Finds the host that the client has used.  Returns false if there is not
 * exactly one, as HTTP/1.1 requires.
 */
static bool
find_host (struct MHD_Connection *connection, const char *version,
           const char **path, char host[HOST_MAX + 1])
{
  struct hosts hosts = { 0 };
  size_t length;
  const char *name = take_authority (path, &length);

  MHD_get_connection_values (connection, MHD_HEADER_KIND, note_host, &hosts);
  if (name == NULL) {
    name = hosts.first != NULL ? hosts.first : "";
    length = strlen (name);
  }
  /* If the text is cut off here, it is no name of this server anyway. */
  snprintf (host, HOST_MAX + 1, "%.*s", (int) length, name);
  return hosts.count == 1 ||
    (hosts.count == 0 && strcmp (version, "HTTP/1.1") != 0);
}

/* Is HOST, from the request, an IP address or "localhost"? */
static bool
is_of_here (const char *host)
{
  uint8_t bytes[sizeof (struct in6_addr)];
  size_t length = strcspn (host, host[0] == '[' ? "]" : ":");
  char text[HOST_MAX + 1];

  if (host[0] == '[') {
    host++;
    length--;
  }
  if (length > HOST_MAX)
    return false;
  memcpy (text, host, length);
  text[length] = '\0';
  return strcasecmp (text, "localhost") == 0 ||
    inet_pton (AF_INET, text, bytes) == 1 ||
    inet_pton (AF_INET6, text, bytes) == 1;
}

/* Reads "?after=".  AFTER is 0 without it.  Returns false if it is no number.
 */
static bool
read_after (struct MHD_Connection *connection, uint64_t *after)
{
  const char *text = MHD_lookup_connection_value (
    connection, MHD_GET_ARGUMENT_KIND, "after");
  char *end;

  *after = 0;
  if (text == NULL)
    return true;
  if (text[0] < '0' || text[0] > '9')
    return false;
  errno = 0;
  *after = strtoull (text, &end, 10);
  return *end == '\0' && errno == 0 && *after <= INT64_MAX;
}

static const char *
header (struct MHD_Connection *connection, const char *name)
{
  const char *value = MHD_lookup_connection_value (connection, MHD_HEADER_KIND,
                                                   name);
  return value != NULL ? value : "";
}

/* The time does not depend on where the texts differ. */
static bool
is_password (const char *given, const char *password, size_t length)
{
  unsigned differences = 0;

  if (length == 0 || strlen (given) != length)
    return false;
  for (size_t i = 0; i < length; i++)
    differences |= (unsigned char) (given[i] ^ password[i]);
  return differences == 0;
}

/* Each local user reaches loopback, and so does a guest with QEMU's user
 * networking.  The file is read each time, so a change needs no restart.
 */
static bool
is_authorized (const struct http_config *config,
               struct MHD_Connection *connection)
{
  struct textfile file;
  char *user, *given = NULL;
  bool is_right;

  if (config->expose || config->password_file == NULL ||
      (access (config->password_file, F_OK) == -1 && errno == ENOENT))
    return true;
  if (textfile_read (config->password_file, &file) != NULL)
    return false;
  user = MHD_basic_auth_get_username_password (connection, &given);
  is_right = given != NULL &&
    is_password (given, file.text, strcspn (file.text, "\n"));
  MHD_free (user);
  MHD_free (given);
  textfile_free (&file);
  return is_right;
}

static enum MHD_Result
on_request (void *opaque, struct MHD_Connection *connection, const char *path,
            const char *method, const char *version, const char *data,
            size_t *size, void **context)
{
  struct http *http = opaque;
  struct http_request request = { .path = path };
  struct http_answer answer = { .status = MHD_HTTP_NOT_FOUND };
  const char *accept = header (connection, "Accept");
  char host[HOST_MAX + 1];
  bool is_named;

  (void) data;
  (void) size;
  if (*context != NULL) {
    struct task *task = *context;

    join_task (task);
    answer = task->answer;
    task->answer.text = NULL;
    return send_answer (connection, &answer);
  }
  is_named = find_host (connection, version, &request.path, host);
  if (!is_named)
    http_line (&answer, MHD_HTTP_BAD_REQUEST,
               "HTTP/1.1 needs one Host header that names the server");
  else if (strcmp (method, "GET") != 0 && strcmp (method, "HEAD") != 0)
    http_line (&answer, MHD_HTTP_METHOD_NOT_ALLOWED,
               "nothing can be changed here: GET or HEAD only");
  else if (!http->config.expose && host[0] != '\0' && !is_of_here (host))
    http_line (&answer, MHD_HTTP_MISDIRECTED_REQUEST,
               "this server is on loopback: use localhost or its IP address "
               "in the URL (or set http-expose=yes or host-http-expose=yes)");
  else if (!is_authorized (&http->config, connection))
    http_line (&answer, MHD_HTTP_UNAUTHORIZED,
               "log in with any user name, and the password in %s",
               http->config.password_file);
  else if (!read_after (connection, &request.after))
    http_line (&answer, MHD_HTTP_BAD_REQUEST, "after= must be a number");
  else {
    unsigned plain = accept_weight (accept, "text/plain");
    unsigned open = accept_weight (accept, "application/openmetrics-text");

    /* If the client prefers neither format, it gets text/plain, which all
     * programs can read.
     */
    request.openmetrics = open > 0 && open >= plain &&
      strcasestr (accept, "application/openmetrics-text") != NULL;
    http->config.answer (http->config.opaque, &request, &answer);
    if (answer.later != NULL)
      return start_task (http, connection, &answer, context);
    if (answer.type == NULL)
      http_line (&answer, MHD_HTTP_NOT_FOUND, "there is no such page here");
  }
  return send_answer (connection, &answer);
}

/* ---------------------------------------------------------- connections */

static void
on_connection (void *opaque, struct MHD_Connection *connection, void **context,
               enum MHD_ConnectionNotificationCode code)
{
  struct http *http = opaque;
  struct client *client = *context;
  const union MHD_ConnectionInfo *info;

  if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
    if (client != NULL) {
      LIST_REMOVE (client, entry);
      free (client);
    }
    return;
  }
  http->accepted++;
  info = MHD_get_connection_info (connection,
                                  MHD_CONNECTION_INFO_CONNECTION_FD);
  client = calloc (1, sizeof *client);
  *context = client;
  if (client == NULL) {
    /* Without an entry in the list, the connection would have no time limit. */
    shutdown (info->connect_fd, SHUT_RDWR);
    return;
  }
  client->http = http;
  client->fd = info->connect_fd;
  client->began_ms = clock_ms ();
  LIST_INSERT_HEAD (&http->clients, client, entry);
}

/* Shuts down connections that are too old.  libmicrohttpd notices this and
 * closes them.  Data that was not sent is dropped; otherwise the kernel would
 * keep it for a client that does not read.
 */
static void
shut_old (struct http *http, uint64_t now)
{
  const struct linger none = { .l_onoff = 1 };
  struct client *client;

  LIST_FOREACH (client, &http->clients, entry)
    if (!client->shut && now >= client->began_ms + http->config.life_ms) {
      client->shut = true;
      setsockopt (client->fd, SOL_SOCKET, SO_LINGER, &none, sizeof none);
      shutdown (client->fd, SHUT_RDWR);
    }
}

/* Lets libmicrohttpd work.  If there is no connection before and after that,
 * although the socket was readable, a client could not be accepted: there is no
 * descriptor or no memory.  Then a pause is needed, because the socket stays
 * readable.
 */
static void
work (struct http *http, struct pollfd *wake, bool woken)
{
  bool was_empty = LIST_EMPTY (&http->clients);
  uint64_t accepted = http->accepted;

  MHD_run (http->daemon);
  if (woken && was_empty && http->accepted == accepted)
    poll (wake, 1, ACCEPT_AGAIN_MS);
}

static void *
run (void *opaque)
{
  struct http *http = opaque;
  const union MHD_DaemonInfo *info = MHD_get_daemon_info (
    http->daemon, MHD_DAEMON_INFO_EPOLL_FD);
  struct pollfd polled[] = {
    { .fd = http->wake, .events = POLLIN },
    { .fd = info->epoll_fd, .events = POLLIN },
  };
  uint64_t tick_ms = clock_ms ();

  for (;;) {
    uint64_t now = clock_ms ();
    MHD_UNSIGNED_LONG_LONG wait_ms = HTTP_TICK_MS, wanted_ms;

    if (now >= tick_ms) {
      if (http->config.tick != NULL)
        http->config.tick (http->config.opaque);
      shut_old (http, now);
      tick_ms += HTTP_TICK_MS;
      if (tick_ms <= now) /* the process was stopped for a while */
        tick_ms = now + HTTP_TICK_MS;
    }
    if (tick_ms - now < wait_ms)
      wait_ms = tick_ms - now;
    if (MHD_get_timeout (http->daemon, &wanted_ms) == MHD_YES &&
        wanted_ms < wait_ms)
      wait_ms = wanted_ms;
    poll (polled, 2, (int) wait_ms);
    if (polled[0].revents != 0)
      return NULL;
    work (http, &polled[0], polled[1].revents != 0);
    if (polled[0].revents != 0)
      return NULL;
  }
}

/* ----------------------------------------------------------- life cycle */

/* Opens the listening socket.  Returns -1 with a message if it fails. */
static int
listen_at (const struct http_config *config, char *error, size_t error_size)
{
  struct addrinfo *addresses = address_resolve (config->address, 1, error,
                                                error_size);
  int fd = -1;

  if (addresses == NULL)
    return -1;
  if (!config->expose && !address_is_loopback (addresses))
    snprintf (error, error_size,
              "http=%s: this is not a loopback address, and the HTTP server "
              "has no TLS: use a loopback address, or let anybody read it "
              "with http-expose=yes",
              config->address);
  else if (listener_open_all (addresses, "http", config->address, false, &fd, 1,
                              error, error_size) == -1)
    fd = -1;
  freeaddrinfo (addresses);
  return fd;
}

struct http *
http_new (const struct http_config *config, char *error, size_t error_size)
{
  struct http *http = calloc (1, sizeof *http);

  snprintf (error, error_size, "http=%s: out of memory", config->address);
  if (http == NULL)
    return NULL;
  http->config = *config;
  if (config->life_ms == 0)
    http->config.life_ms = HTTP_LIFE_MS;
  http->listener = http->wake = -1;
  LIST_INIT (&http->clients);
  LIST_INIT (&http->tasks);
  http->listener = listen_at (config, error, error_size);
  if (http->listener != -1) {
    http->wake = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (http->wake != -1)
      return http;
    snprintf (error, error_size, "http=%s: %m", config->address);
  }
  http_free (http);
  return NULL;
}

static int
start_daemon (struct http *http)
{
  errno = 0;
  http->daemon = MHD_start_daemon (
    MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, on_request, http,
    MHD_OPTION_LISTEN_SOCKET, http->listener, MHD_OPTION_CONNECTION_LIMIT,
    (unsigned) HTTP_CONNECTIONS, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
    (size_t) HTTP_MEMORY, MHD_OPTION_NOTIFY_CONNECTION, on_connection, http,
    MHD_OPTION_NOTIFY_COMPLETED, on_completed, http, MHD_OPTION_END);
  if (http->daemon == NULL) {
    if (errno == 0)
      errno = ENOMEM;
    return -1;
  }
  http->listener = -1;
  return 0;
}

int
http_start (struct http *http)
{
  if (start_daemon (http) == -1)
    return -1;

  int failed = thread_start (&http->thread, "duet-http", run, http);
  errno = failed;
  http->running = failed == 0;
  return failed == 0 ? 0 : -1;
}

void
http_stop (struct http *http)
{
  struct task *task;

  if (http->running) {
    eventfd_write (http->wake, 1);
    pthread_join (http->thread, NULL);
    http->running = false;
  }
  /* libmicrohttpd cannot stop while a connection is suspended. */
  LIST_FOREACH (task, &http->tasks, entry)
    join_task (task);
  if (http->daemon != NULL)
    MHD_stop_daemon (http->daemon);
  http->daemon = NULL;
}

void
http_free (struct http *http)
{
  if (http == NULL)
    return;
  http_stop (http);
  if (http->listener != -1)
    close (http->listener);
  if (http->wake != -1)
    close (http->wake);
  free (http);
}
