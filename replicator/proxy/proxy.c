/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy.c: starts and stops the proxy.  The writer thread writes the state file
 * and the log, so that the loop does not wait for a disk.
 */
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "base/notice.h"
#include "base/process.h"
#include "internal.h"
#include "base/thread.h"
#include "turnfile.h"

enum { DISK_WAIT_S = 1 }; /* at the end, for the last local reads */

void
proxy_lock (struct proxy *proxy)
{
  pthread_mutex_lock (&proxy->turnstile);
  pthread_mutex_lock (&proxy->mutex);
  pthread_mutex_unlock (&proxy->turnstile);
}

void
proxy_unlock (struct proxy *proxy)
{
  pthread_mutex_unlock (&proxy->mutex);
}

uint64_t
proxy_now_us (const struct proxy *proxy)
{
  return proxy->now_us;
}

struct pool *
proxy_pool (struct proxy *proxy)
{
  return &proxy->pool;
}

void
proxy_on_round (struct proxy *proxy, void (*call) (void *opaque), void *opaque)
{
  proxy->on_round = call;
  proxy->round_opaque = opaque;
}

/* ------------------------------------------------------------------ log */

void
proxy_log_locked (struct proxy *proxy, enum proxy_level level,
                  const char *format, ...)
{
  va_list arguments;
  uint32_t line;

  if (proxy->log_count == PROXY_LOG_LINES) {
    proxy->log_first = (proxy->log_first + 1) % PROXY_LOG_LINES;
    proxy->log_count--;
  }
  line = (proxy->log_first + proxy->log_count++) % PROXY_LOG_LINES;
  proxy->log[line].level = level;
  va_start (arguments, format);
  vsnprintf (proxy->log[line].text, PROXY_LOG_MAX, format, arguments);
  va_end (arguments);
  proxy->problem_logged = true;
  sem_post (&proxy->writer_wake);
}

static void
write_log (struct proxy *proxy)
{
  struct log_line line;

  proxy_lock (proxy);
  while (proxy->log_count > 0) {
    line = proxy->log[proxy->log_first];
    proxy->log_first = (proxy->log_first + 1) % PROXY_LOG_LINES;
    proxy->log_count--;
    proxy_unlock (proxy);
    if (line.level == PROXY_ERROR)
      notice_error ("%s", line.text);
    else
      notice ("duetproxy", line.text);
    proxy_lock (proxy);
  }
  proxy_unlock (proxy);
}

/* ------------------------------------------------------------- state file */

/* Are enough session numbers reserved, so that a failover does not wait for the
 * disk?
 */
static bool
has_sessions_locked (const struct proxy *proxy)
{
  return proxy->next_session + PROXY_SESSIONS_AHEAD / 2 <= proxy->state.session;
}

/* Must the state file be written? */
static bool
is_state_due_locked (const struct proxy *proxy)
{
  return last_served_needs_save (&proxy->last_served) ||
    !has_sessions_locked (proxy) || proxy->state_error != 0;
}

static bool
is_save_due_locked (const struct proxy *proxy)
{
  return is_state_due_locked (proxy) || turns_is_due (&proxy->turns);
}

/* Writes the turn file if TURNS has changed.  Returns 0, or an errno. */
static int
save_turns (const char *path, uint64_t client, const struct turns *turns)
{
  if (turns_is_due (turns) && turnfile_save (path, client, turns) == -1)
    return errno;
  return 0;
}

/* Writes the state to the file, if it has changed or if ALWAYS is true.
 * Returns false if that fails.
 */
static bool
save (struct proxy *proxy, bool always)
{
  struct proxystate state;
  struct turns turns;
  uint64_t change;
  int error = 0;
  bool due, turns_first;

  pthread_mutex_lock (&proxy->save_mutex);
  proxy_lock (proxy);
  due = always || is_state_due_locked (proxy);
  turns = proxy->turns;
  turns_first = turns.saved < proxy->discard_seq;
  state = proxy->state;
  state.generation = proxy->last_served.generation;
  state.volume = proxy->last_served.volume;
  state.session = proxy->next_session + PROXY_SESSIONS_AHEAD;
  change = proxy->last_served.change;
  proxy_unlock (proxy);
  /* A renumbered turn must not be durable before its generation
   * (turns_accepted).  But if the proxy forgets a discarded generation, the
   * programs that used it must be recorded as fenced by then.
   */
  if (turns_first)
    error = save_turns (proxy->config.state_path, state.client, &turns);
  if (error == 0 && due &&
      proxystate_save (proxy->config.state_path, &state) == -1)
    error = errno;
  if (error == 0 && !turns_first)
    error = save_turns (proxy->config.state_path, state.client, &turns);
  proxy_lock (proxy);
  if (due || error != 0)
    proxy->state_error = error;
  if (error != 0)
    proxy_log_locked (proxy, PROXY_ERROR, "cannot write %s: %s",
                      proxy->config.state_path,
                      fileio_error (error, proxy->config.state_path));
  else if (due) {
    proxy->state.session = state.session;
    last_served_saved (&proxy->last_served, change);
  }
  if (error == 0) {
    turns_saved (&proxy->turns, turns.change);
    proxy->may_send = true;
    proxy_kick (proxy->kick);
  }
  proxy_unlock (proxy);
  pthread_mutex_unlock (&proxy->save_mutex);
  return error == 0;
}

uint64_t
proxy_take_session (struct proxy *proxy)
{
  uint64_t session = 0;
  bool is_free = true;

  proxy_lock (proxy);
  if (proxy->config.state_path != NULL &&
      proxy->next_session > proxy->state.session) {
    proxy_unlock (proxy);
    is_free = save (proxy, false);
    proxy_lock (proxy);
  }
  if (is_free) {
    session = proxy->next_session;
    proxy->next_session += PROXYSTATE_STEP;
  }
  if (proxy->config.state_path != NULL && !has_sessions_locked (proxy))
    sem_post (&proxy->writer_wake);
  proxy_unlock (proxy);
  return session;
}

bool
proxy_write_state_file (struct proxy *proxy)
{
  return proxy->config.state_path == NULL || save (proxy, true);
}

/* Writes the state file and the log.  Reserves session numbers before they are
 * needed, so that a failover does not wait for the disk.
 */
static void *
writer_main (void *argument)
{
  struct proxy *proxy = argument;
  uint64_t retry_ms = 0; /* after an error: time of the next attempt */
  bool ended = false, due;

  while (!ended) {
    if (retry_ms > 0) {
      struct timespec until;

      clock_gettime (CLOCK_MONOTONIC, &until);
      until.tv_sec += PROXY_RETRY_MS / 1000;
      sem_clockwait (&proxy->writer_wake, CLOCK_MONOTONIC, &until);
    }
    else
      sem_wait (&proxy->writer_wake);
    write_log (proxy);
    proxy_lock (proxy);
    ended = proxy->ended;
    due = proxy->config.state_path != NULL && !ended &&
      is_save_due_locked (proxy);
    proxy_unlock (proxy);
    /* A failed save is logged, and each log line wakes this thread.  Without
     * the delay, the thread would retry in a busy loop.
     */
    if (clock_ms () >= retry_ms)
      retry_ms = due && !save (proxy, false) ? clock_ms () + PROXY_RETRY_MS : 0;
  }
  write_log (proxy);
  return NULL;
}

/* ------------------------------------------------------------- life cycle */

/* Creates the descriptors of the loop and of the nodes' threads.  Returns 0, or
 * -1 with errno set.
 */
static int
init_files (struct proxy *proxy)
{
  uint32_t i;

  if (loop_init (proxy) == -1)
    return -1;
  for (i = 0; i < proxy->config.nodes; i++) {
    proxy->nodes[i].cancel = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (proxy->nodes[i].cancel == -1)
      return -1;
  }
  return 0;
}

uint64_t
proxy_random_id (void)
{
  uint64_t id = 0;

  while (id == 0)
    if (getrandom (&id, sizeof id, 0) != sizeof id)
      id = 0;
  return id;
}

/* Can the state file become writable again without a restart of the proxy? */
static bool
is_transient (int error)
{
  return error == ENOSPC || error == EDQUOT || error == EROFS || error == EIO;
}

/* Reserves the first session numbers by writing them to the state file.  This
 * reveals at startup whether the file is writable.  If the file existed,
 * clients may be waiting for this proxy.  Then the proxy starts in spite of a
 * transient error, and reports the error.
 */
static bool
reserve_first (struct proxy *proxy, bool has_saved_state)
{
  struct proxystate ahead = proxy->state;

  ahead.session += PROXY_SESSIONS_AHEAD;
  if (proxystate_save (proxy->config.state_path, &ahead) == 0) {
    proxy->state = ahead;
    return true;
  }
  proxy->state_error = errno;
  return has_saved_state && is_transient (proxy->state_error);
}

/* Reads the state file, or creates a new state.  Returns false with a message
 * in ERROR if it fails.
 */
static bool
init_state (struct proxy *proxy, char *error, size_t error_size)
{
  const char *path = proxy->config.state_path, *why;
  bool has_saved_state;

  if (path != NULL) {
    proxy->state_lock.fd = proxystate_load (path, &proxy->state, &why);
    if (proxy->state_lock.fd == -1) {
      snprintf (error, error_size, "state=%s: %s: %m", path, why);
      return false;
    }
  }
  last_served_init (&proxy->last_served, proxy->state.generation,
                    proxy->state.volume, path != NULL);
  turns_init (&proxy->turns, path != NULL);
  if (path != NULL &&
      turnfile_load (path, proxy->state.client, &proxy->turns) == -1) {
    snprintf (error, error_size, "%s.turn: %s", path,
              errno == EINVAL ? "it is not a file of this program"
                              : strerror (errno));
    return false;
  }
  proxy->first_flushes = users_may_return (proxy);
  has_saved_state = proxy->state.client != 0;
  if (!has_saved_state)
    proxy->state.client = proxy_random_id ();
  proxy->next_session = proxystate_session_after (proxy->state.session,
                                                  (uint32_t) time (NULL));
  if (path == NULL || reserve_first (proxy, has_saved_state))
    return true;
  snprintf (error, error_size, "state=%s: cannot write it: %s", path,
            fileio_error (errno, path));
  return false;
}

static_assert ((int) PROXY_NODES_MAX == (int) ROUTE_NODES_MAX,
               "route.c has a place for each node");

/* Sets the name of this machine, which the nodes show as the writer of a volume
 * with clients=one.
 */
static void
init_host (struct proxy *proxy)
{
  char name[HOST_NAME_MAX + 1];

  process_host_name (name, sizeof name);
  exportname_set_host (proxy->host, name);
}

static void
init_nodes (struct proxy *proxy)
{
  const struct proxy_config *config = &proxy->config;
  struct route_config route = { .nodes = config->nodes,
                                .timeout_ms = config->timeout_ms,
                                .seed = proxy_random_id () };
  uint32_t i;

  route_init (&proxy->route, &route);
  for (i = 0; i < config->nodes; i++) {
    proxy->nodes[i].proxy = proxy;
    proxy->nodes[i].index = i;
    proxy->nodes[i].uri = config->uris[i];
    proxy->nodes[i].cancel = -1;
    uri_parse (config->uris[i], &proxy->nodes[i].parts);
  }
}

struct proxy *
proxy_new (const struct proxy_config *config, char *error, size_t error_size)
{
  struct proxy *proxy = calloc (1, sizeof *proxy);

  if (proxy == NULL ||
      (proxy->table = inflight_new (PROXY_REQUESTS_MAX)) == NULL ||
      !unflushed_init (proxy)) {
    snprintf (error, error_size, "out of memory");
    if (proxy != NULL)
      inflight_free (proxy->table);
    free (proxy);
    return NULL;
  }
  proxy->config = *config;
  stalls_init (&proxy->stalls, config->timeout_ms);
  proxy->epoll = proxy->kick = proxy->timer = proxy->state_lock.fd = -1;
  pthread_mutex_init (&proxy->turnstile, NULL);
  pthread_mutex_init (&proxy->mutex, NULL);
  pthread_mutex_init (&proxy->save_mutex, NULL);
  sem_init (&proxy->writer_wake, 0, 0);
  sem_init (&proxy->standby_wake, 0, 0);
  sem_init (&proxy->disk_wake, 0, 0);
  TAILQ_INIT (&proxy->held);
  TAILQ_INIT (&proxy->queued);
  TAILQ_INIT (&proxy->unsaved);
  TAILQ_INIT (&proxy->unsure);
  STAILQ_INIT (&proxy->writing);
  STAILQ_INIT (&proxy->closed);
  TAILQ_INIT (&proxy->snapshots);
  init_nodes (proxy);
  init_host (proxy);
  export_info_init (proxy);
  if (init_state (proxy, error, error_size) &&
      write_back_init (proxy, error, error_size)) {
    if (init_files (proxy) == 0)
      return proxy;
    snprintf (error, error_size, "cannot make event descriptors: %m");
  }
  proxy_free (proxy);
  return NULL;
}

void
proxy_load_state (struct proxy *proxy, const struct proxy_saved *saved)
{
  /* With a state file, the proxy has read its state already. */
  if (proxy->config.state_path == NULL) {
    proxy->state.client = saved->client;
    last_served_init (&proxy->last_served, saved->generation, saved->volume,
                      false);
    proxy->next_session = saved->session;
    turnfile_parse (saved->turns, strlen (saved->turns), saved->client,
                    &proxy->turns);
  }
  /* Keep the predecessor's start time in the session numbers.  Otherwise the
   * nodes would take this proxy for a clone.
   */
  proxy->next_session = proxystate_session_after (proxy->next_session,
                                                  (uint32_t) saved->session);
  proxy->info_known = proxy->has_answer = saved->advertised;
  if (saved->advertised) {
    proxy->info = saved->info;
    proxy->advertised_bytes = saved->info.size_bytes;
  }
}

void
proxy_save_state (const struct proxy *proxy, struct proxy_saved *saved)
{
  *saved = (struct proxy_saved){
    .client = proxy->state.client,
    .session = proxy->next_session,
    .generation = proxy->last_served.generation,
    .volume = proxy->last_served.volume,
    .advertised = proxy->has_answer,
    .info = proxy->info,
  };
  turnfile_format (&proxy->turns, proxy->state.client, saved->turns);
}

/* Starts a thread.  Returns 0, or -1 with errno set. */
static int
start_thread (struct proxy *proxy, const char *name, void *(*run) (void *),
              void *argument)
{
  int error = thread_start (&proxy->threads[proxy->thread_count], name, run,
                            argument);

  errno = error;
  if (error != 0)
    return -1;
  proxy->thread_count++;
  return 0;
}

static int
start_disk_thread (struct proxy *proxy)
{
  errno = thread_start (&proxy->disk_thread, "proxy-loop", loop_disk_main,
                        proxy);
  proxy->has_disk_thread = errno == 0;
  return proxy->has_disk_thread ? 0 : -1;
}

int
proxy_start (struct proxy *proxy)
{
  uint32_t i;
  int result, error;

  proxy->search_jobs = jobs_new (PROXY_SEARCH_THREADS, proxy);
  if (proxy->search_jobs == NULL)
    return -1;
  private_fd_move (&proxy->state_lock);
  result = jobs_keep_thread (proxy->search_jobs);
  for (i = 0; i < proxy->config.nodes && result == 0; i++)
    result = start_thread (proxy, "proxy-node", node_main, &proxy->nodes[i]);
  if (result == 0)
    result = start_thread (proxy, "proxy-writer", writer_main, proxy);
  if (result == 0)
    result = start_disk_thread (proxy);
  if (result == 0)
    result = start_thread (proxy, "proxy-standby", loop_standby_main, proxy);
  if (result == 0)
    return 0;
  error = errno;
  proxy_stop (proxy);
  errno = error;
  return -1;
}

static void
stop_locked (struct proxy *proxy)
{
  uint32_t i;

  proxy->stopping = true;
  if (proxy->live)
    session_abandon_locked (proxy);
  for (i = 0; i < proxy->config.nodes; i++)
    proxy_kick (proxy->nodes[i].cancel);
  sem_post (&proxy->writer_wake);
  proxy_kick (proxy->kick);
}

void
proxy_end_requests (struct proxy *proxy)
{
  proxy_lock (proxy);
  stop_locked (proxy);
  proxy_unlock (proxy);
}

static void
join_disk_thread (struct proxy *proxy)
{
  struct timespec until;

  clock_gettime (CLOCK_REALTIME, &until);
  until.tv_sec += DISK_WAIT_S;
  if (pthread_timedjoin_np (proxy->disk_thread, NULL, &until) == 0)
    return;
  proxy_lock (proxy);
  proxy->is_disk_given_up = true;
  proxy_unlock (proxy);
  pthread_detach (proxy->disk_thread);
  notice_error ("the disk of this host's copy does not answer: the proxy has "
                "stopped, but its process may remain until the disk answers");
}

bool
proxy_stop (struct proxy *proxy)
{
  uint32_t joined = 0;

  if (proxy->search_jobs == NULL)
    return !proxy->is_disk_given_up;
  proxy_end_requests (proxy);
  /* The nodes' threads end first, because the disk thread closes their copies.
   */
  while (joined < proxy->thread_count && joined < proxy->config.nodes)
    pthread_join (proxy->threads[joined++], NULL);
  proxy_lock (proxy);
  proxy->ended = true;
  stop_locked (proxy);
  proxy_unlock (proxy);
  while (joined < proxy->thread_count)
    pthread_join (proxy->threads[joined++], NULL);
  if (proxy->has_disk_thread)
    join_disk_thread (proxy);
  jobs_stop (proxy->search_jobs);
  jobs_free (proxy->search_jobs);
  proxy->search_jobs = NULL;
  return !proxy->is_disk_given_up;
}

void
proxy_unlock_state_file (struct proxy *proxy)
{
  private_fd_close (&proxy->state_lock);
}

static void
close_file (int fd)
{
  if (fd != -1)
    close (fd);
}

void
proxy_free (struct proxy *proxy)
{
  struct conn *conn;
  uint32_t i;

  proxy_unlock_state_file (proxy);
  /* The disk thread still needs the mutex, and the kernel the buffers. */
  if (proxy->is_disk_given_up)
    return;
  /* Free any connections that the per-node threads closed after the loop thread
   * exited.
   */
  while ((conn = STAILQ_FIRST (&proxy->closed)) != NULL) {
    STAILQ_REMOVE_HEAD (&proxy->closed, closed);
    conn_free (conn);
  }
  for (i = 0; i < proxy->config.nodes; i++) {
    close_file (proxy->nodes[i].cancel);
    uri_free (&proxy->nodes[i].parts);
  }
  close_file (proxy->kick);
  close_file (proxy->timer);
  close_file (proxy->epoll);
  inflight_free (proxy->table);
  unflushed_end (proxy);
  ring_file_close (&proxy->write_back.file);
  buffer_pool_empty (&proxy->pool);
  free (proxy);
}
