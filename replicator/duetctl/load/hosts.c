/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * hosts.c: sends the request "load" to each other host.  The host stays
 * connected, and answers each line of its input with a line of JSON.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/process.h"
#include "health/silent-hosts.h"
#include "load.h"
#include "net/time-limits.h"
#include "duetctl/run/request.h"

enum { RETRY_MS = 30000 };

static void
connect_host (struct load_connection *other, const char *via)
{
  CLEANUP_CLOSE int errors = open ("/dev/null", O_WRONLY | O_CLOEXEC);
  int ends[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return;
  pid_t child = request_open (via, other->node, REQ_LOAD, NO_STRUCT, ends[1],
                              errors);

  close (ends[1]);
  if (child == -1)
    close (ends[0]);
  else {
    other->child = child;
    other->socket = ends[0];
  }
}

static void
disconnect_host (struct load_connection *other)
{
  if (other->child != 0) {
    close (other->socket);
    kill (other->child, SIGKILL);
    waitpid (other->child, NULL, 0);
  }
  free (other->input);
  *other = (struct load_connection){ .node = other->node,
                                     .retry_ms = clock_ms () + RETRY_MS };
}

/* Returns true if a login has begun. */
static bool
connect_hosts (struct load_hosts *hosts)
{
  struct silent_hosts silent = { .is_tested = false };
  bool has_begun = false;

  for (size_t i = 0; i < hosts->count && hosts->via != NULL; i++) {
    struct load_connection *other = &hosts->others[i];

    if (other->child != 0 || clock_ms () < other->retry_ms)
      continue;
    if (!silent.is_tested)
      silent = silent_hosts_find (hosts->pair);
    other->retry_ms = clock_ms () + RETRY_MS;
    if (!silent_hosts_have (&silent, other->node->name))
      connect_host (other, hosts->via);
    has_begun |= other->child != 0;
  }
  return has_begun;
}

/* Reads what has arrived.  Lines of a login script are skipped. */
static void
receive (struct load_connection *other, struct load_sample *sample)
{
  char bytes[65536], *end;
  ssize_t count = recv (other->socket, bytes, sizeof bytes, MSG_DONTWAIT);

  if (count <= 0) {
    disconnect_host (other);
    return;
  }
  format_append (&other->input, "%.*s", (int) count, bytes);
  while ((end = strchr (other->input, '\n')) != NULL) {
    struct load_sample line = { .host = sample->host };

    schema_load (AS (load_sample, &line), NO_STRUCT, other->input,
                 (size_t) (end - other->input));
    load_sample_clear (line.exists ? sample : &line);
    if (line.exists) {
      *sample = line;
      other->is_asked = false;
    }
    memmove (other->input, end + 1, strlen (end + 1) + 1);
  }
}

/* SAMPLES are those of the other hosts. */
static void
await_samples (struct load_hosts *hosts, struct load_sample *samples,
               uint64_t until_ms)
{
  for (uint64_t now_ms; (now_ms = clock_ms ()) < until_ms;) {
    struct pollfd polled[CONF_HOSTS];
    bool is_any_asked = false;

    for (size_t i = 0; i < hosts->count; i++) {
      const struct load_connection *other = &hosts->others[i];

      polled[i] = (struct pollfd){ .fd = other->is_asked ? other->socket : -1,
                                   .events = POLLIN };
      is_any_asked |= other->is_asked;
    }
    if (!is_any_asked ||
        poll (polled, hosts->count, (int) (until_ms - now_ms)) <= 0)
      return;
    for (size_t i = 0; i < hosts->count; i++)
      if (polled[i].revents != 0)
        receive (&hosts->others[i], &samples[i]);
  }
}

/* SAMPLE borrows the lists of the sampler. */
static void
sample_this_host (struct load_hosts *hosts, struct load_sample *sample)
{
  *sample = *load_sample (&hosts->sampler);
  sample->host = hosts->name;
}

const struct load_samples *
load_hosts_sample (struct load_hosts *hosts)
{
  bool logs_in = connect_hosts (hosts);
  struct load_samples *samples = &hosts->samples;

  for (size_t i = 0; i < hosts->count; i++) {
    struct load_connection *other = &hosts->others[i];

    load_sample_clear (&samples->list[1 + i]);
    samples->list[1 + i].host = other->node->name;
    if (other->child != 0 && !other->is_asked)
      other->is_asked = send (other->socket, "\n", 1, MSG_NOSIGNAL) == 1;
    if (other->child != 0 && !other->is_asked)
      disconnect_host (other);
  }
  if (!logs_in)
    sample_this_host (hosts, &samples->list[0]);
  await_samples (hosts, &samples->list[1],
                 clock_ms () +
                   (logs_in ? LIMIT_SSH_LOGIN_MS : 2 * LOAD_INTERVAL_MS));
  /* The samples of all hosts should cover the same time. */
  if (logs_in)
    sample_this_host (hosts, &samples->list[0]);
  samples->count = 1 + hosts->count;
  return samples;
}

bool
load_hosts_open (struct load_hosts *hosts, const char *via)
{
  int me = -1;

  *hosts = (struct load_hosts){ .via = via };
  process_host_name (hosts->name, sizeof hosts->name);
  if (is_volume (PAIR_NAME) && (hosts->pair = conf_files_read_pair ()) == NULL)
    return false;
  if (hosts->pair != NULL)
    me = conf_this_node (hosts->pair, (char[CONF_HOST]){ "" });
  for (int i = 0; hosts->pair != NULL && i < hosts->pair->node_count; i++)
    if (i == me)
      snprintf (hosts->name, sizeof hosts->name, "%s",
                hosts->pair->nodes[i].name);
    else
      hosts->others[hosts->count++].node = &hosts->pair->nodes[i];
  return true;
}

void
load_hosts_close (struct load_hosts *hosts)
{
  for (size_t i = 0; i < hosts->count; i++) {
    disconnect_host (&hosts->others[i]);
    load_sample_clear (&hosts->samples.list[1 + i]);
  }
  load_sample_clear (&hosts->sampler.last);
  conf_free (hosts->pair);
}
