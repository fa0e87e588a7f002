/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duetproxy.c: the proxy as an nbdkit plugin.
 *
 * Each nbdkit callback passes its request to the proxy (proxy.h) and blocks
 * until the result arrives.  All clients share one session with a node.  They
 * see the export size and features of the first session, so any node that the
 * proxy uses later must offer the same.
 */
#include <errno.h>
#include <inttypes.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "http/http.h"
#include "client-sockets.h"
#include "connections.h"
#include "exportname.h"
#include "base/notice.h"
#include "base/process.h"
#include "conf/parameters.h"
#include "proxy/program-id.h"
#include "proxy/http.h"
#include "proxy/status.h"
#include "proxy/proxy.h"
#include "proxy/tls-files.h"
#include "server-address.h"
#include "version.h"

#define THREAD_MODEL NBDKIT_THREAD_MODEL_PARALLEL

enum { MESSAGE = 1024 };

static struct proxy_options options;
static char help[OPTIONS_HELP];
static struct proxy *proxy;
static struct http *http;

/* The state of one client connection. */
struct client {
  struct proxy_task leave; /* run when the client has disconnected */
  struct proxy_user user;
  struct export_info info;
  struct reader *reader; /* the open snapshot; NULL: the volume */
  atomic_bool closed;    /* the connection has ended (connections.h) */
};

/* -------------------------------------------------------------- options */

static void
duetproxy_load (void)
{
  options_print_help (&proxy_table, help);
}

static int
duetproxy_config (const char *key, const char *value)
{
  return parameters_set_proxy (&options, key, value);
}

static int
duetproxy_config_complete (void)
{
  if (parameters_complete_proxy (&options) == -1 ||
      tls_files_check_nodes (&options.config) == -1)
    return -1;
  return server_address_prepare (options.insecure);
}

static int
duetproxy_thread_model (void)
{
  return connections_can_be_parallel ()
    ? NBDKIT_THREAD_MODEL_PARALLEL
    : NBDKIT_THREAD_MODEL_SERIALIZE_REQUESTS;
}

static void
duetproxy_dump_plugin (void)
{
  printf ("duetproxy_protocol=1\n");
  printf ("duetproxy_nodes_max=%d\n", ROUTE_NODES_MAX);
  printf ("duetproxy_connections_max=%d\n", PROXY_CONNECTIONS_MAX);
  printf ("duetproxy_default_connections=%" PRIu64 "\n",
          options_default (&proxy_table, "connections"));
  printf ("duetproxy_default_timeout_ms=%" PRIu64 "\n",
          options_default (&proxy_table, "timeout"));
  printf ("duetproxy_default_give_up_seconds=%d\n", 0);
  printf ("duetproxy_parallel=%d\n", connections_can_be_parallel ());
  printf ("duetproxy_tls=1\n");
}

/* ----------------------------------------------------------- life cycle */

static int
duetproxy_get_ready (void)
{
  char error[MESSAGE];

  notice_before_fork ();
  process_prepare ();
  proxy = proxy_new (&options.config, error, sizeof error);
  if (proxy == NULL) {
    nbdkit_error ("%s", error);
    return -1;
  }
  if (options.http.address == NULL)
    return 0;
  http = proxy_http_new (proxy, options.http.address, options.http.expose,
                         error, sizeof error);
  if (http == NULL)
    nbdkit_error ("%s", error);
  client_sockets_note (false);
  return http != NULL ? 0 : -1;
}

static void
end_requests (void)
{
  proxy_end_requests (proxy);
}

static int
duetproxy_after_fork (void)
{
  process_prepare_threads ();
  if (server_address_find ("duetproxy") == -1)
    return -1;
  if (proxy_start (proxy) == -1 || (http != NULL && http_start (http) == -1) ||
      connections_start (NULL, end_requests) == -1) {
    nbdkit_error ("cannot start a thread: %m");
    return -1;
  }
  process_report_ready ();
  return 0;
}

static void
duetproxy_cleanup (void)
{
  if (http != NULL)
    http_stop (http);
  if (proxy != NULL)
    proxy_stop (proxy);
}

static void
duetproxy_unload (void)
{
  connections_stop ();
  http_free (http);
  if (proxy != NULL)
    proxy_free (proxy);
  server_address_free ();
  options_free (&proxy_table, &options);
}

/* -------------------------------------------------------------- waiting */

/* An operation that a thread of nbdkit passes to the proxy's loop, and waits
 * for.  The loop runs "begin" to start it, and "leave" to cancel it.
 */
struct wait {
  struct proxy_task begin, leave;
  /* Posted once when the operation ends, and once more if "leave" runs. */
  sem_t over;
  bool done; /* the operation has ended; used only by the loop */
  int error;
};

static void
end_wait (struct wait *wait, int error)
{
  wait->done = true;
  wait->error = error;
  sem_post (&wait->over);
}

/* Waits until the request has ended, or until nbdkit ends this connection or
 * shuts down.  Returns an errno.
 */
static int
wait_for (struct wait *wait)
{
  struct timespec until;
  bool closed = false;

  sem_init (&wait->over, 0, 0);
  proxy_post (proxy, &wait->begin);
  clock_gettime (CLOCK_MONOTONIC, &until);
  until.tv_sec++;
  while (sem_clockwait (&wait->over, CLOCK_MONOTONIC, &until) == -1) {
    if (errno != ETIMEDOUT)
      continue;
    until.tv_sec++;
    if (closed || !connection_check_closed ())
      continue;
    closed = true;
    proxy_post (proxy, &wait->leave);
  }
  if (closed)
    sem_wait (&wait->over);
  sem_destroy (&wait->over);
  return wait->error;
}

/* -------------------------------------------------------------- clients */

struct info_wait {
  struct wait wait;
  struct proxy_wait request;
  struct client *client;
};

static void
on_info (struct proxy_wait *request, int error)
{
  end_wait (&((struct info_wait *) ((char *) request -
                                    offsetof (struct info_wait, request)))
               ->wait,
            error);
}

static void
begin_info (struct proxy_task *task)
{
  struct info_wait *info = (struct info_wait *) task;

  proxy_count_user (proxy, &info->client->user);
  proxy_await_info (proxy, &info->request);
}

static void
leave_info (struct proxy_task *task)
{
  struct wait *wait = (struct wait *) (task - 1);

  if (!wait->done) {
    proxy_cancel_wait (proxy, &((struct info_wait *) wait)->request);
    end_wait (wait, ESHUTDOWN);
  }
  sem_post (&wait->over);
}

/* A handle for reading either one snapshot or the list of snapshots. */
struct reader {
  struct proxy_snapshot snapshot;
  struct wait *wait; /* the pending open operation; NULL once it has ended */
};

/* A task that opens or closes a snapshot reader in the proxy's event loop. */
struct reader_wait {
  struct wait wait;
  struct reader *reader;
};

static void
on_opened (struct proxy_snapshot *snapshot, int error)
{
  struct reader *reader = (struct reader *) snapshot;

  if (reader->wait != NULL)
    end_wait (reader->wait, error);
  reader->wait = NULL;
}

static void
begin_open (struct proxy_task *task)
{
  struct reader *reader = ((struct reader_wait *) task)->reader;

  reader->wait = (struct wait *) task;
  proxy_open_snapshot (proxy, &reader->snapshot);
}

static void
begin_close (struct proxy_task *task)
{
  proxy_close_snapshot (&((struct reader_wait *) task)->reader->snapshot);
  end_wait ((struct wait *) task, 0);
}

static void
leave_reader (struct proxy_task *task)
{
  struct wait *wait = (struct wait *) (task - 1);

  if (!wait->done) {
    ((struct reader_wait *) wait)->reader->wait = NULL;
    end_wait (wait, ESHUTDOWN);
  }
  sem_post (&wait->over);
}

static void
close_reader (struct reader *reader)
{
  struct reader_wait closing = {
    .wait = { .begin.run = begin_close, .leave.run = leave_reader },
    .reader = reader,
  };

  wait_for (&closing.wait);
  free (reader);
}

/* Opens the snapshot whose export name is NAME, or the list of snapshots if
 * NAME is "".  On failure, logs an error and returns NULL.
 */
static struct reader *
open_reader (const char *name)
{
  struct reader *reader = calloc (1, sizeof *reader);
  struct reader_wait opening = {
    .wait = { .begin.run = begin_open, .leave.run = leave_reader },
    .reader = reader,
  };
  int error = ENOENT;

  if (reader == NULL) {
    nbdkit_error ("calloc: %m");
    return NULL;
  }
  reader->snapshot.done = on_opened;
  if (strlen (name) < sizeof reader->snapshot.name) {
    strcpy (reader->snapshot.name, name);
    error = wait_for (&opening.wait);
    if (error == 0)
      return reader;
    notice_error ("the export \"%s\" cannot be read: %s", name,
                  error == ENOENT ? reader->snapshot.why : strerror (error));
    close_reader (reader);
  }
  else {
    notice_error ("the name is too long for a snapshot: %s", name);
    free (reader);
  }
  return NULL;
}

static int
duetproxy_list_exports (int readonly, int is_tls,
                        struct nbdkit_exports *exports)
{
  if (!server_address_admits (is_tls))
    return -1;
  struct reader *reader = open_reader ("");
  const uint8_t *export;
  size_t at = 0, length, name_length;
  int result = nbdkit_add_export (exports, "", NULL);

  (void) readonly;
  if (reader == NULL)
    return result;
  while (result == 0 &&
         (export = nbd_list_next (reader->snapshot.list, &at, &length)) !=
           NULL) {
    name_length = nbd_get (export, 4);
    char *name = strndup ((const char *) export + 4, name_length);
    char *text = strndup ((const char *) export + 4 + name_length,
                          length - 4 - name_length);

    if (name != NULL && text != NULL && exportname_snapshot (name) != NULL)
      result = nbdkit_add_export (exports, name, text);
    free (name);
    free (text);
  }
  close_reader (reader);
  return result;
}

static void *
open_snapshot (const char *name)
{
  struct client *client = calloc (1, sizeof *client);

  if (client == NULL) {
    nbdkit_error ("calloc: %m");
    return NULL;
  }
  connection_enter (&client->closed);
  client->reader = open_reader (name);
  connection_enter (NULL);
  if (client->reader == NULL) {
    free (client);
    return NULL;
  }
  client->info = client->reader->snapshot.info;
  return client;
}

/* Ends the connection of a client.  nbdkit does not report whether the client
 * sent NBD_CMD_DISC.  So the connection always counts as lost, and not as
 * closed on purpose.
 */
static void
leave (struct proxy_task *task)
{
  struct client *client = (struct client *) task;

  proxy_end_user (proxy, &client->user, false);
  free (client);
}

static void
duetproxy_close (void *handle)
{
  struct client *client = handle;

  if (client->reader != NULL)
    close_reader (client->reader);
  client->leave.run = leave;
  proxy_post (proxy, &client->leave);
}

static void *
duetproxy_open (int readonly)
{
  const char *name = nbdkit_export_name ();
  struct client *client;
  struct info_wait info = {
    .wait = { .begin.run = begin_info, .leave.run = leave_info },
    .request.done = on_info,
  };
  int error;

  if (!server_address_admits (nbdkit_is_tls () == 1))
    return NULL;
  if (name != NULL && exportname_snapshot (name) != NULL)
    return open_snapshot (name);
  if (options.snapshots_only) {
    nbdkit_error (PROXY_SNAPSHOTS_ONLY);
    return NULL;
  }
  if (name != NULL && exportname_is_claim (name)) {
    nbdkit_error ("duetctl take and release need the program duetproxy");
    return NULL;
  }
  client = calloc (1, sizeof *client);
  if (client == NULL) {
    nbdkit_error ("calloc: %m");
    return NULL;
  }
  info.client = client;
  connection_enter (&client->closed);
  error = wait_for (&info.wait);
  connection_enter (NULL);
  if (error != 0) {
    notice_error ("no node serves: %s", strerror (error));
    duetproxy_close (client);
    return NULL;
  }
  struct engine_client who = { .socket = -1 };

  connection_client (&who);
  client->user.id = who.is_local ? program_id_of_process ((int64_t) who.process)
                                 : program_id_of_address (who.name);
  client->info = info.request.info;
  if (readonly)
    client->info.can &= ~(uint32_t) UPSTREAM_CAN_WRITE;
  return client;
}

static const char *
duetproxy_export_description (void *handle)
{
  const struct client *client = handle;

  return client->reader != NULL ? client->reader->snapshot.description : NULL;
}

static bool
can (void *handle, uint32_t what)
{
  struct client *client = handle;

  return (client->info.can & what) != 0;
}

static int64_t
duetproxy_get_size (void *handle)
{
  struct client *client = handle;

  return (int64_t) client->info.size_bytes;
}

static int
duetproxy_block_size (void *handle, uint32_t *minimum, uint32_t *preferred,
                      uint32_t *maximum)
{
  (void) handle;
  *minimum = 1;
  *preferred = 4096;
  *maximum = UPSTREAM_PAYLOAD_MAX;
  return 0;
}

static int
duetproxy_can_write (void *handle)
{
  return can (handle, UPSTREAM_CAN_WRITE);
}

static int
duetproxy_can_flush (void *handle)
{
  return can (handle, UPSTREAM_CAN_FLUSH);
}

static int
duetproxy_is_rotational (void *handle)
{
  struct client *client = handle;

  return client->info.is_rotational;
}

static int
duetproxy_can_trim (void *handle)
{
  return can (handle, UPSTREAM_CAN_TRIM);
}

static int
duetproxy_can_zero (void *handle)
{
  /* If the server cannot write zeros, nbdkit sends them as data. */
  return can (handle, UPSTREAM_CAN_ZERO);
}

static int
duetproxy_can_fast_zero (void *handle)
{
  return can (handle, UPSTREAM_CAN_FAST_ZERO);
}

static int
duetproxy_can_fua (void *handle)
{
  if (can (handle, UPSTREAM_CAN_FUA))
    return NBDKIT_FUA_NATIVE;
  return can (handle, UPSTREAM_CAN_FLUSH) ? NBDKIT_FUA_EMULATE
                                          : NBDKIT_FUA_NONE;
}

/* A client may always open several connections, because they all share the
 * proxy's one session.  If the node does not support multi-conn, that session
 * uses a single connection.
 */
static int
duetproxy_can_multi_conn (void *handle)
{
  (void) handle;
  return 1;
}

static int
duetproxy_can_extents (void *handle)
{
  return can (handle, UPSTREAM_CAN_EXTENTS);
}

static int
duetproxy_can_cache (void *handle)
{
  return can (handle, UPSTREAM_CAN_CACHE) ? NBDKIT_CACHE_NATIVE
                                          : NBDKIT_CACHE_NONE;
}

/* ------------------------------------------------------------- requests */

struct call {
  struct wait wait;
  struct proxy_request request;
};

static void
on_answered (struct proxy_request *request, int error)
{
  end_wait (
    &((struct call *) ((char *) request - offsetof (struct call, request)))
       ->wait,
    error);
}

static void
begin_call (struct proxy_task *task)
{
  proxy_begin (proxy, &((struct call *) task)->request);
}

static void
leave_call (struct proxy_task *task)
{
  struct wait *wait = (struct wait *) (task - 1);

  if (!wait->done)
    proxy_drop (&((struct call *) wait)->request);
  sem_post (&wait->over);
}

static int
run_call (void *handle, const struct upstream_call *what)
{
  struct client *client = handle;
  struct call call = {
    .wait = { .begin.run = begin_call, .leave.run = leave_call },
    .request = { .call = *what, .done = on_answered },
  };
  int error;

  if (client->reader != NULL)
    call.request.snapshot = &client->reader->snapshot;
  else
    call.request.user = &client->user;

  connection_enter (&client->closed);
  error = wait_for (&call.wait);
  if (error == 0)
    return 0;
  /* Two failures are not logged.  For a fast zero request, ENOTSUP is a normal
   * answer.  For a fenced client, the log already reports the fencing.
   */
  if (error == ESHUTDOWN)
    connection_end ();
  else if (!call.request.fenced && !(what->flags & NBD_CMD_FLAG_FAST_ZERO))
    notice_error ("%s of %u bytes at %llu: %s", proxy_kind_name (what->kind),
                  what->length, (unsigned long long) what->offset,
                  strerror (error));
  nbdkit_set_error (error);
  return -1;
}

static uint32_t
fua (uint32_t flags)
{
  return flags & NBDKIT_FLAG_FUA ? NBD_CMD_FLAG_FUA : 0;
}

static int
duetproxy_pread (void *handle, void *buffer, uint32_t length, uint64_t offset,
                 uint32_t flags)
{
  struct upstream_call call = {
    .kind = UPSTREAM_PREAD, .offset = offset, .length = length, .in = buffer
  };

  (void) flags;
  return run_call (handle, &call);
}

static int
duetproxy_pwrite (void *handle, const void *buffer, uint32_t length,
                  uint64_t offset, uint32_t flags)
{
  struct upstream_call call = { .kind = UPSTREAM_PWRITE,
                                .offset = offset,
                                .length = length,
                                .out = buffer,
                                .flags = fua (flags) };

  return run_call (handle, &call);
}

static int
duetproxy_flush (void *handle, uint32_t flags)
{
  struct upstream_call call = { .kind = UPSTREAM_FLUSH };

  (void) flags;
  return run_call (handle, &call);
}

static int
duetproxy_trim (void *handle, uint32_t length, uint64_t offset, uint32_t flags)
{
  struct upstream_call call = { .kind = UPSTREAM_TRIM,
                                .offset = offset,
                                .length = length,
                                .flags = fua (flags) };

  return run_call (handle, &call);
}

static int
duetproxy_zero (void *handle, uint32_t length, uint64_t offset, uint32_t flags)
{
  struct upstream_call call = { .kind = UPSTREAM_ZERO,
                                .offset = offset,
                                .length = length,
                                .flags = fua (flags) };

  if (!(flags & NBDKIT_FLAG_MAY_TRIM))
    call.flags |= NBD_CMD_FLAG_NO_HOLE;
  if (flags & NBDKIT_FLAG_FAST_ZERO)
    call.flags |= NBD_CMD_FLAG_FAST_ZERO;
  return run_call (handle, &call);
}

static int
duetproxy_cache (void *handle, uint32_t length, uint64_t offset, uint32_t flags)
{
  struct upstream_call call = { .kind = UPSTREAM_CACHE,
                                .offset = offset,
                                .length = length };

  (void) flags;
  return run_call (handle, &call);
}

static int
duetproxy_extents (void *handle, uint32_t length, uint64_t offset,
                   uint32_t flags, struct nbdkit_extents *extents)
{
  struct upstream_extents found = { 0 };
  struct upstream_call call = { .kind = UPSTREAM_EXTENTS,
                                .offset = offset,
                                .length = length,
                                .extents = &found };
  uint64_t at = offset;
  size_t i;
  int result;

  if (flags & NBDKIT_FLAG_REQ_ONE)
    call.flags = NBD_CMD_FLAG_REQ_ONE;
  result = run_call (handle, &call);
  /* The flags for holes and zeros are the same in libnbd, nbdkit and the
   * protocol.
   */
  for (i = 0; i < found.count && result == 0; i++) {
    result = nbdkit_add_extent (extents, at, found.list[i].length,
                                found.list[i].type);
    at += found.list[i].length;
  }
  free (found.list);
  return result;
}

static struct nbdkit_plugin plugin = {
  .name = "duetproxy",
  .longname = "duet failover proxy",
  .version = duet_version,
  .load = duetproxy_load,
  .description = "serve a volume of two duet nodes, whichever is primary",
  .config = duetproxy_config,
  .config_complete = duetproxy_config_complete,
  .config_help = help,
  .magic_config_key = "node",
  .thread_model = duetproxy_thread_model,
  .dump_plugin = duetproxy_dump_plugin,
  .get_ready = duetproxy_get_ready,
  .after_fork = duetproxy_after_fork,
  .cleanup = duetproxy_cleanup,
  .unload = duetproxy_unload,
  .preconnect = connections_preconnect,
  .list_exports = duetproxy_list_exports,
  .open = duetproxy_open,
  .close = duetproxy_close,
  .export_description = duetproxy_export_description,
  .get_size = duetproxy_get_size,
  .block_size = duetproxy_block_size,
  .can_write = duetproxy_can_write,
  .can_flush = duetproxy_can_flush,
  .is_rotational = duetproxy_is_rotational,
  .can_trim = duetproxy_can_trim,
  .can_zero = duetproxy_can_zero,
  .can_fast_zero = duetproxy_can_fast_zero,
  .can_fua = duetproxy_can_fua,
  .can_multi_conn = duetproxy_can_multi_conn,
  .can_extents = duetproxy_can_extents,
  .can_cache = duetproxy_can_cache,
  .pread = duetproxy_pread,
  .pwrite = duetproxy_pwrite,
  .flush = duetproxy_flush,
  .trim = duetproxy_trim,
  .zero = duetproxy_zero,
  .cache = duetproxy_cache,
  .extents = duetproxy_extents,
};

NBDKIT_REGISTER_PLUGIN (plugin)
