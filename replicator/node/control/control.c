/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * control.c: the unix socket for duetctl.
 *
 * A client sends one line with a JSON object, and receives one line: the
 * answer, or {"error": SENTENCE} (commands.c).  Only the command of
 * snapshot-group.c continues with more lines.  Each client has its own thread,
 * so the status is answered while a command runs.  A client gets CLIENT_MS to
 * send its request, CLIENT_MS to receive the answer, and LINE_BYTES of memory.
 * A command itself may take as long as engine_admin.
 *
 * Only the owner of the socket may connect.  Two processes of the same node
 * cannot replace each other's socket, because the second one does not get the
 * lock of the metadata.
 */
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "commands.h"
#include "control.h"
#include "snapshot-group.h"
#include "net/socketfile.h"
#include "base/thread.h"
#include "base/clock.h"

enum {
  LINE_BYTES = 4096,     /* longest request, with its newline */
  CLIENT_MS = 1000,      /* time to send a request, and to receive the answer */
  ACCEPT_AGAIN_MS = 100, /* pause if no client can be accepted */
  /* Time to send the next step of a snapshot, while other commands wait. */
  STEP_MS = 30000,
  CLIENTS_MAX = 64, /* further clients wait in the backlog */
};

#define NEVER UINT64_MAX

struct control_client {
  struct control *control;
  int fd;
  pthread_t thread;
  bool joinable;        /* "thread" was started, and not joined yet */
  atomic_bool finished; /* the thread is about to end */
};

struct control {
  struct engine *engine;
  struct socketfile listener;
  int wake; /* readable after control_stop was called */
  pthread_t thread;
  bool running;
  struct control_client clients[CLIENTS_MAX];
};

/* -------------------------------------------------------------- clients */

static json_t *
on_line (struct control *control, struct snapshot_group *group,
         const char *line, size_t length)
{
  json_t *request = json_loadb (line, length, JSON_REJECT_DUPLICATES, NULL);
  json_t *answer = group->open || snapshot_group_begins (request)
    ? snapshot_group_answer (control->engine, group, request)
    : commands_answer (control->engine, request);

  json_decref (request);
  return answer != NULL ? answer : commands_refusal ("out of memory");
}

enum waited { WAIT_READY, WAIT_LATE, WAIT_STOPPED };

/* Waits until FD is ready for EVENTS, until DEADLINE, or until control_stop is
 * called.  FD may be -1.
 */
static enum waited
wait_for (const struct control *control, int fd, short events,
          uint64_t deadline_ms)
{
  struct pollfd polled[] = {
    { .fd = control->wake, .events = POLLIN },
    { .fd = fd, .events = events },
  };

  for (;;) {
    uint64_t now = clock_ms ();
    int timeout_ms = -1;

    if (deadline_ms != NEVER)
      timeout_ms = now < deadline_ms ? (int) (deadline_ms - now) : 0;
    poll (polled, 2, timeout_ms);
    if (polled[0].revents != 0)
      return WAIT_STOPPED;
    if (polled[1].revents != 0)
      return WAIT_READY;
    if (timeout_ms == 0)
      return WAIT_LATE;
  }
}

/* Reads a line and sets LENGTH.  Returns NULL, or an error for the client.  The
 * line ends with a newline or with the end of the data.
 */
static const char *
receive_line (const struct control *control, int fd, uint64_t deadline_ms,
              char line[LINE_BYTES], size_t *length)
{
  *length = 0;
  while (*length < LINE_BYTES) {
    switch (wait_for (control, fd, POLLIN, deadline_ms)) {
    case WAIT_LATE: return "the request did not come in time";
    case WAIT_STOPPED: return "the node is shutting down";
    case WAIT_READY: break;
    }

    ssize_t got = recv (fd, line + *length, LINE_BYTES - *length, 0);
    if (got == -1 && (errno == EAGAIN || errno == EINTR))
      continue;
    if (got <= 0)
      return NULL;

    const char *end = memchr (line + *length, '\n', (size_t) got);
    if (end != NULL) {
      *length = (size_t) (end - line);
      return NULL;
    }
    *length += (size_t) got;
  }
  return "the request is longer than 4096 bytes";
}

/* Sends TEXT.  If the client does not receive it in time, the rest is dropped.
 */
static void
send_text (const struct control *control, int fd, const char *text,
           size_t length, uint64_t deadline_ms)
{
  while (length > 0) {
    ssize_t sent = send (fd, text, length, MSG_NOSIGNAL);

    if (sent >= 0) {
      text += sent;
      length -= (size_t) sent;
    }
    else if (errno == EAGAIN) {
      if (wait_for (control, fd, POLLOUT, deadline_ms) != WAIT_READY)
        return;
    }
    else if (errno != EINTR)
      return;
  }
}

/* Sends ANSWER, and frees it. */
static void
send_answer (const struct control *control, int fd, json_t *answer)
{
  char *text = json_dumps (answer, JSON_COMPACT);
  uint64_t deadline_ms = clock_ms () + CLIENT_MS;

  json_decref (answer);
  if (text == NULL)
    return;
  send_text (control, fd, text, strlen (text), deadline_ms);
  send_text (control, fd, "\n", 1, deadline_ms);
  free (text);
}

/* Serves the next request of a snapshot of several volumes.  There is a time
 * limit only while other commands wait for this one.
 */
static void
serve_step (struct control *control, int fd, struct snapshot_group *group)
{
  uint64_t deadline_ms = group->part.has_turn ? clock_ms () + STEP_MS : NEVER;
  char line[LINE_BYTES];
  size_t length;
  const char *fault = receive_line (control, fd, deadline_ms, line, &length);

  if (fault == NULL && length == 0)
    fault = "the snapshot was cancelled";
  send_answer (control, fd,
               fault != NULL
                 ? snapshot_group_cancel (control->engine, group, fault)
                 : on_line (control, group, line, length));
}

static void
serve (struct control *control, int fd)
{
  struct snapshot_group group = { .open = false };
  char line[LINE_BYTES];
  size_t length;
  const char *fault = receive_line (control, fd, clock_ms () + CLIENT_MS, line,
                                    &length);

  if (fault == NULL && length == 0)
    return; /* the client only tested whether this process is running */
  send_answer (control, fd,
               fault != NULL ? commands_refusal (fault)
                             : on_line (control, &group, line, length));
  while (group.open)
    serve_step (control, fd, &group);
}

/* -------------------------------------------------------------- threads */

static void *
run_client (void *argument)
{
  struct control_client *client = argument;

  serve (client->control, client->fd);
  close (client->fd);
  atomic_store (&client->finished, true);
  return NULL;
}

static void
join_client (struct control_client *client)
{
  if (client->joinable)
    pthread_join (client->thread, NULL);
  client->joinable = false;
}

/* Returns NULL if the connection limit is reached. */
static struct control_client *
find_unused (struct control *control)
{
  for (unsigned i = 0; i < CLIENTS_MAX; i++) {
    struct control_client *client = &control->clients[i];

    if (!client->joinable || atomic_load (&client->finished)) {
      join_client (client);
      return client;
    }
  }
  return NULL;
}

/* Returns false if there is no room, no descriptor or no memory. */
static bool
accept_client (struct control *control)
{
  struct control_client *client = find_unused (control);

  if (client == NULL)
    return false;
  client->fd = accept4 (control->listener.fd, NULL, NULL,
                        SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (client->fd == -1)
    return errno == EAGAIN || errno == EINTR || errno == ECONNABORTED;
  client->control = control;
  atomic_store (&client->finished, false);
  client->joinable = thread_start (&client->thread, "duet-command", run_client,
                                   client) == 0;
  /* The administrator must reach even a node that can start no more threads. */
  if (!client->joinable)
    run_client (client);
  return true;
}

static void *
run (void *argument)
{
  struct control *control = argument;

  while (wait_for (control, control->listener.fd, POLLIN, NEVER) == WAIT_READY)
    if (!accept_client (control))
      wait_for (control, -1, 0, clock_ms () + ACCEPT_AGAIN_MS);
  for (unsigned i = 0; i < CLIENTS_MAX; i++)
    join_client (&control->clients[i]);
  return NULL;
}

/* ----------------------------------------------------------- the socket */

struct control *
control_new (const char *path, struct engine *engine, char *error,
             size_t error_size)
{
  struct control *control = calloc (1, sizeof *control);
  if (control == NULL) {
    snprintf (error, error_size, "control=%s: out of memory", path);
    return NULL;
  }
  control->engine = engine;
  control->listener.fd = -1;
  control->wake = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (control->wake == -1)
    snprintf (error, error_size, "control=%s: %s", path, strerror (errno));
  else if (socketfile_listen (&control->listener, path, "control=", error,
                              error_size))
    return control;
  control_free (control);
  return NULL;
}

int
control_start (struct control *control)
{
  int failed = thread_start (&control->thread, "duet-control", run, control);

  if (failed != 0) {
    errno = failed;
    return -1;
  }
  control->running = true;
  return 0;
}

void
control_stop (struct control *control)
{
  if (control->running) {
    eventfd_write (control->wake, 1);
    pthread_join (control->thread, NULL);
    control->running = false;
  }
  socketfile_close (&control->listener);
}

void
control_free (struct control *control)
{
  if (control == NULL)
    return;
  control_stop (control);
  if (control->wake != -1)
    close (control->wake);
  free (control);
}
