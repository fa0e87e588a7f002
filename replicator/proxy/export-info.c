/* SPDX-License-Identifier: BSD-3-Clause */
/* export-info.c: the requests that the proxy sends on its own behalf, to keep
 * the export info and the session up to date.  New clients wait until the
 * export info is known.
 */
#include <errno.h>
#include <sys/stat.h>

#include "internal.h"

/* Idle time after which the next tick of the loop sends a heartbeat. */
enum { HEARTBEAT_US = 400 * 1000 };

static bool
is_duet (const struct proxy *proxy)
{
  return (proxy->info.can & UPSTREAM_IS_DUET) != 0;
}

static void
on_first (struct proxy_request *request, int error)
{
  struct proxy *proxy = request->proxy;

  proxy->has_answer = error == 0;
  /* The first block of the volume may be unreadable. */
  proxy->first_flushes = true;
  proxy->first_ms = proxy->now_us / 1000 + PROXY_RETRY_MS;
}

static void
on_check (struct proxy_request *request, int error)
{
  struct proxy *proxy = request->proxy;

  (void) error;
  proxy->checks_done = proxy->checks_begun;
}

void
export_info_init (struct proxy *proxy)
{
  TAILQ_INIT (&proxy->waits);
  proxy->first = (struct proxy_request){ .internal = true, .done = on_first };
  proxy->check = (struct proxy_request){
    .call = { .kind = UPSTREAM_PREAD, .length = 1, .in = &proxy->check_byte },
    .internal = true,
    .done = on_check,
  };
}

/* Sends an internal request ahead of all client requests, to get a first answer
 * early.  The proxy remembers a node's generation only after an answer.  A node
 * that has lost its peer accepts a proxy only if the proxy presents a
 * generation.  This applies even to the primary.  So if the backup failed
 * before the first answer, the primary would have to refuse this proxy until
 * the backup returned (docs/dev/architecture.md, "Who may serve").
 *
 * The request is a flush if a client of an earlier process may still be there.
 * Otherwise it is a read, because a node that serves alone counts a flush as a
 * write, and the other copy would be outdated.
 */
static void
ask_first (struct proxy *proxy)
{
  if (proxy->has_answer || !proxy->info_known || proxy->stopping ||
      proxy->first.stage != REQUEST_NEW ||
      proxy->now_us / 1000 < proxy->first_ms)
    return;
  if (proxy->first_flushes || !proxy->turns.exclusive)
    proxy->first.call = (struct upstream_call){ .kind = UPSTREAM_FLUSH };
  else
    proxy->first.call = proxy->check.call;
  if (is_duet (proxy))
    proxy_begin (proxy, &proxy->first);
  else
    proxy->has_answer = true;
}

/* Tests the session with a one-byte read.  If the node has ended the session,
 * the read causes a new one to be opened.
 */
static void
check_session (struct proxy *proxy)
{
  if (!proxy->has_answer || proxy->stopping ||
      proxy->check.stage != REQUEST_NEW)
    return;
  proxy->checks_begun = proxy->checks_wanted;
  proxy->sign_us = proxy->now_us;
  proxy_begin (proxy, &proxy->check);
}

/* Delays a new client until the node no longer counts the proxy as idle, but at
 * most for PROXY_CHECK_MS.  Returns true when the wait is over.
 */
static bool
await_client_report (const struct proxy *proxy, struct proxy_wait *wait,
                     uint64_t now_ms)
{
  if (wait->count_ms == 0)
    wait->count_ms = now_ms + PROXY_CHECK_MS;
  return !users_are_unreported (proxy) || now_ms >= wait->count_ms;
}

/* Delays reporting the size to a new client until a test read shows that the
 * session still works.  A node whose volume has grown ends its sessions, but an
 * idle proxy may not have noticed yet.  A proxy without a session may have
 * missed a rollback, and cannot serve a client that knows the larger size.  If
 * no node serves, the client waits as long as a request would.  Returns true
 * when the wait is over.
 */
static bool
await_session_check (struct proxy *proxy, struct proxy_wait *wait)
{
  if (wait->check == 0) {
    if (!is_duet (proxy))
      return true;
    wait->check = ++proxy->checks_wanted;
  }
  if (proxy->checks_done >= wait->check)
    return true;
  check_session (proxy);
  return false;
}

/* A host that has lost its cluster cannot know whether the proxy's name still
 * means this volume (duetctl/cluster/known-names.c).  Returns EAGAIN then, and
 * ESTALE if the volume has lost the name.
 */
static int
check_name (const struct proxy *proxy, const struct proxy_wait *wait)
{
  struct stat hold;

  if (wait->hold_path[0] == '\0' || turns_knows (&proxy->turns, wait->id) ||
      stat (wait->hold_path, &hold) == -1)
    return 0;
  return hold.st_size == 0 ? EAGAIN : ESTALE;
}

static bool
is_info_ready (struct proxy *proxy, struct proxy_wait *wait, uint64_t now_ms)
{
  return proxy->has_answer && await_client_report (proxy, wait, now_ms) &&
    await_session_check (proxy, wait);
}

static bool
is_resized (const struct proxy *proxy)
{
  return proxy->live && is_duet (proxy) &&
    proxy->session.info.size_bytes != proxy->info.size_bytes;
}

/* Sends a dummy read to the node if the session has a new generation or size.
 * The proxy adopts these values only after the node answers a request.  Without
 * the read, an idle proxy would present an outdated generation in its next
 * handshake.  A node that missed another client's writes could then accept the
 * proxy.  Clients may also be waiting for the new size.
 */
static void
check_if_changed (struct proxy *proxy)
{
  if (proxy_is_fresh (proxy) || is_resized (proxy))
    check_session (proxy);
}

/* Is it time to send a heartbeat request?  A node can report the end of a
 * session only in reply to a request.  So the proxy sends heartbeats while its
 * clients are idle.  A primary that loses its backup depends on this: it ends
 * its sessions, and stays in the state "candidate", not serving, until a proxy
 * reconnects.  Heartbeats also reveal a resize, so that an idle kernel device
 * grows with its volume.  And they show the node that the writer's host is
 * running, which other reads do not: they may never reach the node's core.
 */
static bool
is_heartbeat_due (const struct proxy *proxy)
{
  if (!proxy->live || !is_duet (proxy))
    return false;
  if (turns_is_writing (&proxy->turns) &&
      proxy->now_us >= proxy->sign_us + HEARTBEAT_US)
    return true;
  return proxy->users > 0 && inflight_count (proxy->table) == 0 &&
    proxy->now_us >= proxy->quiet_us + HEARTBEAT_US;
}

/* The waiting clients count as users, but know no size yet. */
static void
forget_advertised_size (struct proxy *proxy)
{
  const struct proxy_wait *wait;
  uint64_t waiting = 0;

  TAILQ_FOREACH (wait, &proxy->waits, next)
    waiting++;
  if (proxy->users <= waiting)
    proxy->advertised_bytes = 0;
}

void
export_info_step (struct proxy *proxy)
{
  uint64_t now_ms = proxy->now_us / 1000;
  struct proxy_wait *wait, *next;
  int error;

  forget_advertised_size (proxy);
  ask_first (proxy);
  check_if_changed (proxy);
  if (is_heartbeat_due (proxy))
    check_session (proxy);
  for (wait = TAILQ_FIRST (&proxy->waits); wait != NULL; wait = next) {
    next = TAILQ_NEXT (wait, next);
    if (proxy->stopping)
      error = ESHUTDOWN;
    /* The time limit comes first: a check also ends at its own, later limit. */
    else if (now_ms >= wait->end_ms)
      error = EIO;
    else
      error = check_name (proxy, wait);
    if (error == EAGAIN || (error == 0 && !is_info_ready (proxy, wait, now_ms)))
      continue;
    TAILQ_REMOVE (&proxy->waits, wait, next);
    wait->info = proxy->info;
    if (error == 0 && wait->info.size_bytes > proxy->advertised_bytes)
      proxy->advertised_bytes = wait->info.size_bytes;
    wait->done (wait, error);
  }
}

uint64_t
proxy_size_bytes (const struct proxy *proxy)
{
  return proxy->info_known ? proxy->info.size_bytes : 0;
}

void
proxy_await_info (struct proxy *proxy, struct proxy_wait *wait)
{
  uint64_t give_up_ms = proxy->config.give_up_ms;

  wait->end_ms = give_up_ms > 0 ? proxy->now_us / 1000 + give_up_ms
                                : UINT64_MAX;
  wait->began_ms = proxy->now_us / 1000;
  wait->check = wait->count_ms = 0;
  TAILQ_INSERT_TAIL (&proxy->waits, wait, next);
}

void
proxy_cancel_wait (struct proxy *proxy, struct proxy_wait *wait)
{
  TAILQ_REMOVE (&proxy->waits, wait, next);
}
