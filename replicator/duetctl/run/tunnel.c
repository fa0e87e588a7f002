/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tunnel.c: reaches the control socket of a node on another host.
 *
 * ssh's forwarding is tried first, because it starts no process for a request,
 * and works with each release.  If sshd refuses it, a child process listens
 * instead, and runs "duetctl --relay" on the other host for each connection.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "duetctl/output/output.h"
#include "net/control-query.h"
#include "net/socketfile.h"
#include "net/time-limits.h"
#include "reach.h"
#include "tunnel.h"

/* The relay prints this first.  Earlier text is from the login. */
#define BEGIN "duet-relay-begins"

/* ------------------------------------------------------------- both ends */

/* Copies what has arrived.  Returns false at the end, or after an error. */
static bool
copy_some (int from, int to)
{
  char bytes[16384];
  ssize_t got = read (from, bytes, sizeof bytes), sent = 0;

  for (ssize_t at = 0; at < got && sent != -1; at += sent)
    sent = write (to, bytes + at, (size_t) (got - at));
  return got > 0 && sent != -1;
}

/* Copies requests from IN to the socket NODE, and its answers to OUT.  The end
 * of the requests is passed on, because it cancels a snapshot.
 */
static void
copy_both_ways (int in, int out, int node)
{
  struct pollfd polled[] = { { .fd = in, .events = POLLIN },
                             { .fd = node, .events = POLLIN } };

  signal (SIGPIPE, SIG_IGN);
  while (poll (polled, 2, -1) > 0) {
    if (polled[0].revents != 0 && !copy_some (in, node)) {
      shutdown (node, SHUT_WR);
      polled[0].fd = -1;
    }
    if (polled[1].revents != 0 && !copy_some (node, out))
      return;
  }
}

int
tunnel_relay (const char *path)
{
  if (path == NULL)
    return EXIT_OK;
  printf (BEGIN);
  fflush (stdout);
  /* A node waits only briefly for the request of a new connection. */
  poll (&(struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN }, 1, -1);

  CLEANUP_CLOSE int node = socketfile_connect (path, LIMIT_QUERY_S);
  if (node == -1)
    return fail_with (EXIT_UNREACHABLE, "%s: %s", path, strerror (errno));
  copy_both_ways (STDIN_FILENO, STDOUT_FILENO, node);
  return EXIT_OK;
}

/* ------------------------------------------------- the child processes */

/* Like fork, but the child ends with its parent. */
static pid_t
fork_tied (void)
{
  pid_t parent = getpid (), child = fork ();

  if (child == 0 &&
      (prctl (PR_SET_PDEATHSIG, SIGKILL) == -1 || getppid () != parent))
    _exit (EXIT_FAILURE);
  return child;
}

static bool
skip_login_text (int fd)
{
  char last[sizeof BEGIN] = "";
  size_t length = strlen (BEGIN);

  while (memcmp (last, BEGIN, length) != 0) {
    memmove (last, last + 1, length);
    if (read (fd, last + length - 1, 1) != 1)
      return false;
  }
  return true;
}

static void
serve_client (int client, const char *const *ssh)
{
  int ends[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return;
  signal (SIGCHLD, SIG_DFL);
  run_start (ssh, ends[1], -1);
  close (ends[1]);
  if (skip_login_text (ends[0]))
    copy_both_ways (client, client, ends[0]);
}

/* The child must not keep duetctl's locks and connections open.  It outlasts a
 * ctrl-C, because duetctl may then send a last request.
 */
static void
serve_clients (int inherited, const char *const *ssh)
{
  int listener = STDERR_FILENO + 1, null;

  dup2 (inherited, listener);
  fcntl (listener, F_SETFD, FD_CLOEXEC);
  closefrom (listener + 1);
  null = open ("/dev/null", O_RDWR | O_CLOEXEC);
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
    dup2 (null, fd);
  setsid ();
  signal (SIGCHLD, SIG_IGN);
  for (;;) {
    poll (&(struct pollfd){ .fd = listener, .events = POLLIN }, 1, -1);

    int client = accept4 (listener, NULL, NULL, SOCK_CLOEXEC);
    if (client == -1)
      _exit (EXIT_FAILURE);
    if (fork_tied () == 0) {
      serve_client (client, ssh);
      _exit (EXIT_SUCCESS);
    }
    close (client);
  }
}

/* ------------------------------------------------------- choosing the way */

/* Listens on LOCAL.  Returns false after printing an error. */
static bool
start_relay (const char *peer_via, const struct conf_node *node,
             const char *path, const char *local)
{
  CLEANUP_FREE char *via = format_text ("%s -oBatchMode=yes", peer_via);
  const char *const *ssh = remote_command (via, node,
                                           WORDS (TUNNEL_RELAY, path));
  struct socketfile listener;
  char error[CONF_ERROR];
  pid_t child;

  if (ssh == NULL)
    return false;
  if (!socketfile_listen (&listener, local, "", error, sizeof error))
    return fail_with (false, "%s", error);
  if ((child = fork_tied ()) == 0)
    serve_clients (listener.fd, ssh);
  if (child == -1)
    complain ("no tunnel to %s can be started: %s", node->name,
              strerror (errno));
  close (listener.fd);
  return child != -1;
}

/* If sshd refuses the forwarding, ssh closes each connection to LOCAL.  It also
 * does so if the node does not run.
 */
static bool
is_forwarded (const char *local)
{
  struct control_query query;
  bool is_open = (control_query_connect (&query, local, LIMIT_QUERY_S) &&
                  control_query_put (&query, AS (node_request, REQUEST (""))) &&
                  control_query_get (&query, NO_STRUCT, NO_STRUCT)) ||
    errno == EAGAIN;

  control_query_end (&query);
  return is_open;
}

char *
tunnel_open (const char *peer_via, const struct conf_node *node,
             const char *path)
{
  static struct strings forwarding_hosts, relays;
  CLEANUP_FREE char *relay = remote_tunnel_path (node, path, "-relay");
  char *local;

  if (lists_has_text (relays, relay))
    return reach_has_ssh (node) ? format_text ("%s", relay) : NULL;
  local = remote_tunnel (peer_via, node, path);
  if (local == NULL || lists_has_text (forwarding_hosts, node->name))
    return local;
  if (is_forwarded (local)) {
    lists_add_text (&forwarding_hosts, "%s", node->name);
    return local;
  }
  if (!start_relay (peer_via, node, path, relay))
    return local;
  free (local);
  lists_add_text (&relays, "%s", relay);
  return format_text ("%s", relay);
}
