/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * loop.c: the thread that serves all clients and nodes.
 *
 * In each iteration of its event loop (a "round"), the thread processes all
 * input, and then sends the resulting requests and answers, with one system
 * call for each connection.  The thread also reads the clock and runs the
 * timers that drive node selection (route.h).  It never waits for a node, a
 * file, or a lock that is held during such a wait, so that nothing delays a
 * failover.
 *
 * The one exception is the local copy.  Even io_uring waits if the file system
 * must read metadata first, or if the disk's queue is full.  So there are two
 * threads.  The disk thread normally runs the loop, and is the only one that
 * uses the local copy, between loop_before_disk and loop_after_disk.  If that
 * takes too long, the standby thread runs the loop until the disk thread is
 * back.  Meanwhile, all reads go to the node.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "internal.h"

enum {
  TICK_MS = 250, /* longest time between two calls of route_step */
  /* The same for an idle proxy, which sends a heartbeat at each tick.  The link
   * can sleep above CORE_LONE_READ_MS.  A node doubts a writer's host after two
   * seconds (core/state/writer.c).
   */
  IDLE_TICK_MS = 1500,
  IDLE_AFTER_US = 2000000, /* without an event */
  EVENTS_MAX = 64,
  STANDBY_US = 20000, /* how often the standby thread checks the loop */
  TRIM_MS = 5000,     /* how often unused memory is returned */
};

void
proxy_kick (int eventfd)
{
  uint64_t one = 1;

  if (write (eventfd, &one, sizeof one) == -1)
    assert (errno == EAGAIN);
}

/* ------------------------------------------------------------- the route */

bool
proxy_is_fresh (const struct proxy *proxy)
{
  const struct export_info *info = &proxy->session.info;

  return proxy->live && (info->can & UPSTREAM_IS_DUET) != 0 &&
    last_served_differs (&proxy->last_served, info->description.generation);
}

/* Returns the time at which the oldest request in flight was sent. */
static uint64_t
oldest_sent_ms (const struct proxy *proxy)
{
  uint64_t sent_ms = inflight_sent_ms (proxy->table);

  return proxy->resend_ms < sent_ms ? proxy->resend_ms : sent_ms;
}

void
proxy_event_locked (struct proxy *proxy, enum route_event_type type,
                    uint64_t attempt)
{
  struct route_event event = {
    .type = type,
    .now_ms = clock_ms (),
    .attempt = attempt,
    .sent_ms = oldest_sent_ms (proxy),
    .fresh = proxy_is_fresh (proxy),
    .writing = session_is_writing (proxy),
    .idle = proxy->is_idle,
    .has_backup = type == ROUTE_ACCEPTED &&
      strcmp (proxy->accepted->info.description.state, "primary") == 0,
  };
  struct route_step step;
  struct node_task task;

  if (proxy->stopping)
    return;
  if (type == ROUTE_TICK && proxy->route.ask != ROUTE_ASK_NONE &&
      event.now_ms >= proxy->route.ask_until_ms)
    node_log_locked (&proxy->nodes[proxy->route.ask_node], "cannot be reached",
                     "no answer in time");
  step = route_step (&proxy->route, &event);
  if (step.abandon && step.adopt)
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "session %" PRIu64 " with %s left: no answer "
                      "for %" PRIu64 " ms",
                      proxy->session.number,
                      proxy->nodes[proxy->session.node].uri,
                      event.now_ms - event.sent_ms);
  if (step.abandon)
    session_abandon_locked (proxy);
  if (step.adopt) {
    assert (proxy->accepted_conn != NULL);
    session_adopt_locked (proxy, proxy->accepted, proxy->accepted_conn);
    proxy->accepted_conn = NULL;
    if (proxy->problem_logged)
      proxy_log_locked (proxy, PROXY_NOTICE, "session %" PRIu64 " with %s",
                        proxy->session.number,
                        proxy->nodes[proxy->session.node].uri);
    proxy->problem_logged = false;
  }
  if (step.ask != ROUTE_ASK_NONE) {
    task = (struct node_task){
      .ask = step.ask,
      .attempt = step.attempt,
      .unreachable = step.unreachable,
      .handshake_deadline_ms = step.handshake_deadline_ms,
      .result_deadline_ms = step.result_deadline_ms,
    };
    node_ask_locked (&proxy->nodes[step.node], &task);
  }
  /* The deadline may have changed, so let set_timer calculate it again. */
  proxy->tick_ms = 0;
  if (type != ROUTE_TICK)
    proxy_kick (proxy->kick);
}

static uint64_t
next_tick_ms (const struct proxy *proxy, uint64_t now_ms)
{
  uint64_t tick_ms = now_ms + TICK_MS;
  const struct proxy_snapshot *snapshot;
  uint64_t deadline_ms;

  /* A request may be sent before the next tick.  Tick often enough to notice in
   * time if its answer is late.  An idle proxy sets its timer again instead.
   */
  if (proxy->is_idle)
    tick_ms = now_ms + IDLE_TICK_MS;
  else if (proxy->config.timeout_ms / 4 < TICK_MS)
    tick_ms = now_ms + proxy->config.timeout_ms / 4 + 1;
  deadline_ms = route_deadline (&proxy->route, oldest_sent_ms (proxy));
  TAILQ_FOREACH (snapshot, &proxy->snapshots, next)
    deadline_ms = MIN (deadline_ms, snapshot_route_deadline (snapshot));
  if (deadline_ms < now_ms)
    return now_ms;
  return deadline_ms < tick_ms ? deadline_ms : tick_ms;
}

/* ---------------------------------------------------------------- sources */

int
proxy_watch (struct proxy *proxy, int fd, uint32_t events,
             struct proxy_source *source, bool modify)
{
  struct epoll_event event = { .events = events, .data.ptr = source };

  return epoll_ctl (proxy->epoll, modify ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd,
                    &event);
}

void
proxy_post (struct proxy *proxy, struct proxy_task *task)
{
  struct proxy_task *before = atomic_load (&proxy->tasks);

  do
    task->next = before;
  while (!atomic_compare_exchange_weak (&proxy->tasks, &before, task));
  /* If the list was not empty, the loop has been woken already. */
  if (before == NULL)
    proxy_kick (proxy->kick);
}

static void
run_tasks (struct proxy *proxy)
{
  struct proxy_task *task = atomic_exchange (&proxy->tasks, NULL);
  struct proxy_task *oldest = NULL, *next;

  for (; task != NULL; task = next) {
    next = task->next;
    task->next = oldest;
    oldest = task;
  }
  for (task = oldest; task != NULL; task = next) {
    next = task->next;
    task->run (task);
  }
}

/* ------------------------------------------------------------- the rounds */

static void
flush_all (struct proxy *proxy)
{
  struct conn *conn;

  while ((conn = STAILQ_FIRST (&proxy->writing)) != NULL) {
    STAILQ_REMOVE_HEAD (&proxy->writing, writing);
    conn_flush (conn);
  }
}

/* Ends an event loop iteration: sends requests and answers, and frees closed
 * connections.
 */
static void
end_round (struct proxy *proxy)
{
  struct conn *conn;

  if (proxy->stopping) {
    requests_end (proxy);
    snapshots_end (proxy);
  }
  if (route_is_draining (&proxy->route) && !session_is_writing (proxy))
    proxy_event_locked (proxy, ROUTE_TICK, 0);
  do {
    write_back_step (proxy);
    users_step (proxy);
    claim_step (proxy);
    requests_saved (proxy);
    requests_cover (proxy);
    export_info_step (proxy);
    unflushed_step (proxy);
    requests_enter (proxy);
    if (proxy->may_send)
      requests_send (proxy);
    snapshots_send (proxy);
    if (proxy->on_round != NULL)
      proxy->on_round (proxy->round_opaque);
    flush_all (proxy);
  } while (proxy->may_send && proxy->waiting > 0 && proxy->live);
  /* Free closed connections only now: events of this loop iteration may point
   * to them.
   */
  while ((conn = STAILQ_FIRST (&proxy->closed)) != NULL) {
    STAILQ_REMOVE_HEAD (&proxy->closed, closed);
    conn_free (conn);
  }
}

/* Is the next heartbeat the only thing that needs the timer? */
static bool
is_idle (const struct proxy *proxy)
{
  if (proxy->now_us < proxy->event_us + IDLE_AFTER_US || !proxy->live ||
      proxy->joining || proxy->stopping)
    return false;
  if (inflight_count (proxy->table) > 0 || !TAILQ_EMPTY (&proxy->held) ||
      !TAILQ_EMPTY (&proxy->queued) || !proxy_is_flushed (proxy))
    return false;
  /* No event reports the end of a writer that has closed its connections. */
  if (proxy->turns.writing && proxy->users == 0)
    return false;
  return TAILQ_EMPTY (&proxy->waits) && TAILQ_EMPTY (&proxy->snapshots) &&
    proxy->claim == NULL;
}

/* Sets the timer for the next tick, unless it expires earlier anyway.  Passing
 * a timeout to epoll_wait would be slower, because the kernel would have to arm
 * a timer for every call.
 */
static void
set_timer (struct proxy *proxy)
{
  struct itimerspec at = { 0 };

  if (proxy->is_idle != is_idle (proxy)) {
    proxy->is_idle = !proxy->is_idle;
    proxy->tick_ms = 0;
    proxy->timer_ms = UINT64_MAX;
    if (proxy->is_idle)
      proxy_event_locked (proxy, ROUTE_TICK, 0);
  }
  if (proxy->tick_ms == 0)
    proxy->tick_ms = next_tick_ms (proxy, proxy->now_us / 1000);
  if (proxy->timer_ms <= proxy->tick_ms)
    return;
  proxy->timer_ms = proxy->tick_ms;
  at.it_value.tv_sec = (time_t) (proxy->timer_ms / 1000);
  at.it_value.tv_nsec = (long) (proxy->timer_ms % 1000) * 1000000;
  if (timerfd_settime (proxy->timer, TFD_TIMER_ABSTIME, &at, NULL) == -1)
    abort ();
}

static void
on_timer (struct proxy_source *source, uint32_t events)
{
  struct proxy *proxy = (struct proxy *) ((char *) source -
                                          offsetof (struct proxy,
                                                    timer_source));
  uint64_t times;

  (void) events;
  proxy->timer_ms = UINT64_MAX;
  if (read (proxy->timer, &times, sizeof times) == -1)
    assert (errno == EAGAIN);
}

static void
tick (struct proxy *proxy)
{
  if (proxy->now_us / 1000 < proxy->tick_ms)
    return;
  proxy_event_locked (proxy, ROUTE_TICK, 0);
  local_reads_tick (proxy);
  writers_tick (proxy);
  requests_tick (proxy);
  snapshots_tick (proxy);
  session_tick (proxy);
  if (proxy->now_us / 1000 >= proxy->trim_ms) {
    proxy->trim_ms = proxy->now_us / 1000 + TRIM_MS;
    buffer_pool_trim (&proxy->pool);
    ring_file_trim (&proxy->write_back.file);
  }
  proxy->tick_ms = 0;
}

int
loop_init (struct proxy *proxy)
{
  proxy->epoll = epoll_create1 (EPOLL_CLOEXEC);
  proxy->kick = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
  proxy->timer = timerfd_create (CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  proxy->timer_ms = UINT64_MAX;
  proxy->timer_source.ready = on_timer;
  if (proxy->epoll == -1 || proxy->kick == -1 || proxy->timer == -1 ||
      proxy_watch (proxy, proxy->kick, EPOLLIN, NULL, false) == -1)
    return -1;
  return proxy_watch (proxy, proxy->timer, EPOLLIN, &proxy->timer_source,
                      false);
}

static void
handle_events (struct proxy *proxy)
{
  int timeout_ms = local_reads_are_due (proxy) ? 0 : -1;
  struct epoll_event events[EVENTS_MAX];
  struct proxy_source *source;
  uint64_t kicks;
  int count, i;

  set_timer (proxy);
  proxy_unlock (proxy);
  count = epoll_wait (proxy->epoll, events, EVENTS_MAX, timeout_ms);
  proxy_lock (proxy);
  proxy->now_us = clock_us ();
  for (i = 0; i < count; i++) {
    source = events[i].data.ptr;
    if (source != &proxy->timer_source && proxy->check.stage == REQUEST_NEW)
      proxy->event_us = proxy->now_us;
    if (source != NULL)
      source->ready (source, events[i].events);
    else if (read (proxy->kick, &kicks, sizeof kicks) == -1)
      assert (errno == EAGAIN);
  }
  run_tasks (proxy);
  tick (proxy);
}

static void
wait_or_end (struct proxy *proxy)
{
  if (!proxy->ended || proxy->searches > 0) {
    handle_events (proxy);
    return;
  }
  end_round (proxy);
  proxy->is_loop_over = true;
  sem_post (&proxy->standby_wake);
  sem_post (&proxy->disk_wake);
}

/* --------------------------------------------------------- the disk thread */

void
loop_before_disk (struct proxy *proxy)
{
  proxy->is_at_disk = true;
  proxy->disk_since_us = proxy->now_us;
  proxy->disk_calls++;
  if (proxy->is_standby_idle)
    sem_post (&proxy->standby_wake);
  proxy->is_standby_idle = false;
  proxy_unlock (proxy);
}

void
loop_after_disk (struct proxy *proxy)
{
  proxy_lock (proxy);
  if (proxy->is_disk_given_up) {
    proxy_unlock (proxy);
    pthread_exit (NULL);
  }
  proxy->is_at_disk = false;
  proxy->now_us = clock_us ();
}

/* Only the standby thread knows when it has handled all its events. */
static void
wait_for_standby (struct proxy *proxy)
{
  proxy_kick (proxy->kick);
  proxy_unlock (proxy);
  sem_wait (&proxy->disk_wake);
  proxy_lock (proxy);
}

static void
run_disk_round (struct proxy *proxy)
{
  end_round (proxy);
  bool has_answers = local_reads_run (proxy);

  /* end_round frees what the events of the standby thread may refer to. */
  if (proxy->is_standby_running)
    return;
  if (has_answers)
    end_round (proxy);
  wait_or_end (proxy);
}

void *
loop_disk_main (void *argument)
{
  struct proxy *proxy = argument;

  proxy_lock (proxy);
  proxy->now_us = clock_us ();
  proxy_event_locked (proxy, ROUTE_START, 0);
  while (!proxy->is_loop_over)
    if (proxy->is_standby_running)
      wait_for_standby (proxy);
    else
      run_disk_round (proxy);
  local_reads_end (proxy);
  proxy_unlock (proxy);
  return NULL;
}

/* ------------------------------------------------------ the standby thread */

static void
stand_by (struct proxy *proxy)
{
  uint64_t disk_calls = proxy->disk_calls;
  bool is_idle = proxy->is_standby_idle;

  proxy_unlock (proxy);
  if (is_idle)
    sem_wait (&proxy->standby_wake);
  else
    usleep (STANDBY_US);
  proxy_lock (proxy);
  if (proxy->disk_calls == disk_calls) {
    proxy->is_standby_running = proxy->is_at_disk;
    proxy->is_standby_idle = !proxy->is_at_disk;
  }
}

void *
loop_standby_main (void *argument)
{
  struct proxy *proxy = argument;

  proxy_lock (proxy);
  while (!proxy->is_loop_over)
    if (!proxy->is_standby_running)
      stand_by (proxy);
    else if (proxy->is_at_disk) {
      end_round (proxy);
      wait_or_end (proxy);
    }
    else {
      proxy->is_standby_running = false;
      sem_post (&proxy->disk_wake);
    }
  proxy_unlock (proxy);
  return NULL;
}
