/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-http.c: sends arbitrary requests, split into pieces, to the HTTP server
 * of a node or a proxy.  Only GET and HEAD may get status 200.  The server must
 * free each client after its connection is closed.
 */
#include "fuzz-socket.h"

/* clang-format off: this include must come last */
#include "http/http.c"
/* clang-format on */

enum {
  INPUT_MAX = 2 * HTTP_MEMORY,
  ANSWER_MAX = 65536,
  BACKLOG = 8,
  PIECES = 4,
  RUNS = 8, /* calls of MHD_run: enough to accept, read, reply and close */
};

static char path[FUZZ_PATH];
static struct http server = { .listener = -1 };

static void
handle_request (void *opaque, const struct http_request *request,
                struct http_answer *answer)
{
  (void) opaque;
  assert (request->path != NULL && request->after <= INT64_MAX);
  if (strcmp (request->path, "/later") == 0)
    return;
  http_say (answer, "text/plain", strdup ("told\n"), 5);
}

/* Starts the server like http_new, but on a unix socket. */
static void
start_server (void)
{
  fuzz_make_folder ();
  fuzz_put_path (path, "http");

  const struct sockaddr_un address = fuzz_address (path);

  server.config.answer = handle_request;
  server.listener = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
                            0);
  assert (bind (server.listener, (const struct sockaddr *) &address,
                sizeof address) == 0);
  assert (listen (server.listener, BACKLOG) == 0);

  int started = start_daemon (&server);
  assert (started == 0);
}

/* Sends DATA and returns the length of the response.  Runs the server in this
 * thread, because a server thread would wait for the rest of an incomplete
 * request.
 */
static size_t
send_request (const uint8_t *data, size_t size, char answer[ANSWER_MAX])
{
  size_t piece = size > 0 ? size / (data[size - 1] % PIECES + 1u) + 1 : 0;
  int fd = fuzz_dial (path);
  size_t length = 0;

  for (unsigned i = 0; i < RUNS; i++) {
    size_t part = piece < size ? piece : size;

    assert (send (fd, data, part, MSG_NOSIGNAL) == (ssize_t) part ||
            errno == EPIPE);
    data += part;
    size -= part;
    MHD_run (server.daemon);

    ssize_t got = recv (fd, answer + length, ANSWER_MAX - 1 - length,
                        MSG_DONTWAIT);
    length += got > 0 ? (size_t) got : 0;
  }
  close (fd);
  while (!LIST_EMPTY (&server.clients))
    MHD_run (server.daemon);
  return length;
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  static char answer[ANSWER_MAX];

  if (size > INPUT_MAX)
    return 0;
  if (server.daemon == NULL)
    start_server ();
  size_t length = send_request (data, size, answer);

  answer[length] = '\0';
  assert (length == 0 || strncmp (answer, "HTTP/1.", 7) == 0);
  if (length == 0 || strncmp (answer + 8, " 200", 4) != 0)
    return 0;
  while (size > 0 && (*data == '\r' || *data == '\n')) {
    data++;
    size--;
  }
  /* libmicrohttpd ends a method at a zero byte, too. */
  assert (size > 4 &&
          (memcmp (data, "GET", 3) == 0 || memcmp (data, "HEAD", 4) == 0));
  return 0;
}
