/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duet.c: the nbdkit plugin of a node.  It starts and stops the engine, and
 * passes requests to it.
 */
#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client-mtu.h"
#include "client-sockets.h"
#include "connections.h"
#include "engine.h"
#include "exportname.h"
#include "heap.h"
#include "link/link.h"
#include "local-socket/local.h"
#include "control/control.h"
#include "monitoring/node-http.h"
#include "base/notice.h"
#include "conf/parameters.h"
#include "nbd-listen.h"
#include "node-parameters.h"
#include "base/process.h"
#include "server-address.h"
#include "version.h"

#define THREAD_MODEL NBDKIT_THREAD_MODEL_PARALLEL

enum {
  BLOCK_PREFERRED = 4096,
  BLOCK_MAX = 32 * 1024 * 1024,
  MESSAGE = 1024,
};

static struct node_options options;
static char help[OPTIONS_HELP];
static struct engine *engine;
static struct control *control;
static struct local *local;
static struct node_http *http;

/* A connection, and a buffer for its description. */
struct handle {
  struct engine_conn *conn;
  atomic_bool closed; /* flag for connection_check_closed */
  char description[EXPORTNAME_DESCRIPTION_MAX];
};

/* ------------------------------------------------------------- options */

static void
duet_load (void)
{
  heap_map_large_blocks ();
  options_begin (&node_table, &options);
  options_print_help (&node_table, help);
}

static int
duet_config (const char *key, const char *value)
{
  return node_parameters_set (&options, key, value);
}

static int
duet_config_complete (void)
{
  char error[MESSAGE];

  if (node_parameters_complete (&options) == -1)
    return -1;
  if (options.nbd_listen != NULL &&
      nbd_listen (options.nbd_listen, error, sizeof error) == -1) {
    nbdkit_error ("%s", error);
    return -1;
  }
  return server_address_prepare (options.config.insecure);
}

static void
print_default (const char *name)
{
  printf ("duet_default_%s_ms=%" PRIu64 "\n", name,
          options_default (&node_table, name));
}

static void
print_words (const char *name)
{
  char words[OPTION_WORDS_TEXT];

  option_join_words (option_find (&node_table, name), ",", ",", words);
  printf ("duet_%s=%s\n", name, words);
}

static void
duet_dump_plugin (void)
{
  uint32_t lease_ms = (uint32_t) options_default (&node_table, "lease");

  printf ("duet_protocol_version=%d\n", WIRE_VERSION);
  printf ("duet_disk_version=%d\n", META_VERSION);
  printf ("duet_default_size=%lld\n", 256LL << 30);
  print_default ("beat");
  print_default ("dead");
  print_words ("takeover");
  print_words ("arbiter");
  print_words ("durability");
  print_default ("lease");
  printf ("duet_default_grace_ms=%u\n", core_grace_min (lease_ms));
}

/* ---------------------------------------------------------- life cycle */

static void
log_line (const char *line)
{
  notice ("duet", line);
}

static int
duet_thread_model (void)
{
  options.config.parallel = connections_can_be_parallel ();
  return options.config.parallel ? NBDKIT_THREAD_MODEL_PARALLEL
                                 : NBDKIT_THREAD_MODEL_SERIALIZE_REQUESTS;
}

static bool
is_exposed (const char *address)
{
  return address != NULL && link_address_is_exposed (address);
}

/* Returns true if ERROR comes from a wrong configuration, so that a restart
 * cannot help.  A missing disk or address does not count, because it may appear
 * later.
 */
static bool
is_permanent (int error)
{
  return error == EINVAL || error == EFBIG || error == EEXIST ||
    (!options.http.expose && is_exposed (options.http.address)) ||
    (!options.config.insecure && !tls_context_is_wanted (&options.config.tls) &&
     (is_exposed (options.config.listen) || is_exposed (options.config.peer)));
}

static int
refuse_start (const char *why)
{
  if (is_permanent (errno))
    return parameters_refuse (&node_table, NULL, why);
  nbdkit_error ("%s", why);
  return -1;
}

/* Call this after engine_new, which locks out a second process of this node. */
static bool
open_sockets (char *error, size_t error_size)
{
  if (options.control != NULL) {
    control = control_new (options.control, engine, error, error_size);
    if (control == NULL)
      return false;
  }
  if (options.local_socket == NULL)
    return true;
  local = local_new (options.local_socket, engine, error, error_size);
  return local != NULL;
}

/* Any local program can take the port, so a busy one does not stop the node. */
static bool
open_http (char *error, size_t error_size)
{
  if (options.http.address == NULL)
    return true;
  http = node_http_new (options.http.address, options.http.expose, error,
                        error_size);
  if (http != NULL || errno != EADDRINUSE)
    return http != NULL;
  notice_error ("http=%s: the port is in use, so this node has no status page "
                "and no metrics.  Free the port, and restart the node",
                options.http.address);
  return true;
}

static int
duet_get_ready (void)
{
  static char missed[PATH_MAX];
  char error[MESSAGE], host[HOST_NAME_MAX + 1];

  if (options.control != NULL &&
      snprintf (missed, sizeof missed, "%s.missed", options.control) < PATH_MAX)
    options.config.missed_file = missed;
  notice_before_fork ();
  process_prepare ();
  process_host_name (host, sizeof host);
  exportname_set_host (options.config.core.host, host);
  options.config.core.has_existed = getenv ("DUET_HAS_EXISTED") != NULL;
  options.config.log = log_line;
  options.config.client_disconnected = connection_check_closed;
  options.config.at_client_limit = process_is_at_plain_client_limit;
  options.config.identify_client = connection_client;
  parameters_names (&options.config.names.volume, &options.config.names.node,
                    &options.config.names.peer);
  options.config.names.uris = server_address_uris ();
  options.config.names.exposure = server_address_exposure ();
  if (!open_http (error, sizeof error))
    return refuse_start (error);
  engine = engine_new (&options.config, error, sizeof error);
  if (engine == NULL)
    return refuse_start (error);
  if (!open_sockets (error, sizeof error)) {
    engine_undo (engine);
    nbdkit_error ("%s", error);
    return -1;
  }
  client_sockets_note (false);
  return 0;
}

static void
report_mtu (const char *address, int limit)
{
  notice_error ("large packets vanish on the way to the client %s (path MTU): "
                "trying at most %d bytes in a packet",
                address, limit);
  engine_note_client_mtu (engine, address, limit);
}

static void
check_clients (void)
{
  client_mtu_check (report_mtu);
}

static void
end_requests (void)
{
  engine_end_requests (engine);
}

static int
duet_after_fork (void)
{
  char error[MESSAGE];

  process_prepare_threads ();
  if (server_address_find () == -1)
    return -1;
  if (engine_start (engine, error, sizeof error) == -1) {
    nbdkit_error ("%s", error);
    return -1;
  }
  if ((control != NULL && control_start (control) == -1) ||
      (local != NULL && local_start (local) == -1) ||
      (http != NULL && node_http_start (http, engine) == -1) ||
      connections_start (check_clients, end_requests) == -1) {
    nbdkit_error ("cannot start a thread: %m");
    return -1;
  }
  heap_prepare_requests ();
  process_report_ready ();
  return 0;
}

static void
duet_cleanup (void)
{
  if (http != NULL)
    node_http_stop (http);
  if (engine == NULL)
    return;
  if (local != NULL)
    local_stop (local);
  /* End the requests before stopping the control thread, which may be waiting
   * for a command to finish.
   */
  engine_end_requests (engine);
  if (control != NULL)
    control_stop (control);
  engine_stop (engine);
}

static void
duet_unload (void)
{
  connections_stop ();
  node_http_free (http);
  if (control != NULL)
    control_free (control);
  local_free (local);
  engine_free (engine);
  server_address_free ();
  options_free (&node_table, &options);
}

/* --------------------------------------------------------- connections */

static int
add_snapshot (void *exports, const char *name, const char *text)
{
  char export[EXPORTNAME_DESCRIPTION_MAX];

  snprintf (export, sizeof export, EXPORTNAME_SNAPSHOT "%s", name);
  return nbdkit_add_export (exports, export, text);
}

/* Lists the volume and the snapshots.  The volume comes first, because proxies
 * read only its description.
 */
static int
duet_list_exports (int readonly, int is_tls, struct nbdkit_exports *exports)
{
  char text[EXPORTNAME_DESCRIPTION_MAX];

  (void) readonly;
  if (!server_address_admits (is_tls))
    return -1;
  engine_describe_list (engine, text);
  if (nbdkit_add_export (exports, "", text) == -1)
    return -1;
  return engine_list_snapshots (engine, add_snapshot, exports);
}

static int
duet_preconnect (int readonly)
{
  struct engine_client client = { .socket = -1 };

  connection_client (&client);
  if (connections_are_stopping () ||
      (!client.is_local && client_mtu_avoids (client.name)))
    return -1;
  int result = connections_preconnect (readonly);

  if (result == -1)
    engine_note_fd_limit (engine);
  return result;
}

static void *
duet_open (int readonly)
{
  const char *name = nbdkit_export_name ();
  char error[MESSAGE];
  struct handle *h;

  (void) readonly;
  if (!server_address_admits (nbdkit_is_tls () == 1))
    return NULL;
  h = calloc (1, sizeof *h);
  if (h == NULL) {
    nbdkit_error ("calloc: %m");
    return NULL;
  }
  connection_enter (&h->closed);
  h->conn = engine_open (engine, name != NULL ? name : "", error, sizeof error);
  connection_enter (NULL);
  if (h->conn == NULL) {
    notice_error ("%s", error);
    free (h);
    return NULL;
  }
  return h;
}

static void
duet_close (void *handle)
{
  struct handle *h = handle;

  engine_close (h->conn);
  free (h);
  heap_trim ();
}

static const char *
duet_export_description (void *handle)
{
  struct handle *h = handle;

  engine_conn_describe (h->conn, h->description);
  return h->description;
}

static int64_t
duet_get_size (void *handle)
{
  const struct handle *h = handle;

  return (int64_t) engine_conn_size (h->conn);
}

static int
duet_can_write (void *handle)
{
  const struct handle *h = handle;

  return engine_conn_writable (h->conn);
}

static int
yes (void *handle)
{
  (void) handle;
  return 1;
}

static int
no (void *handle)
{
  (void) handle;
  return 0;
}

static int
duet_can_fua (void *handle)
{
  (void) handle;
  return NBDKIT_FUA_NATIVE;
}

static int
duet_can_cache (void *handle)
{
  (void) handle;
  return NBDKIT_CACHE_NATIVE;
}

static int
duet_block_size (void *handle, uint32_t *minimum, uint32_t *preferred,
                 uint32_t *maximum)
{
  (void) handle;
  *minimum = 1;
  *preferred = BLOCK_PREFERRED;
  *maximum = BLOCK_MAX;
  return 0;
}

/* ------------------------------------------------------------ requests */

/* Returns the connection of HANDLE, and records that this thread is serving it.
 * Every request callback calls this first.
 */
static struct engine_conn *
conn_of (void *handle)
{
  struct handle *h = handle;

  connection_enter (&h->closed);
  return h->conn;
}

/* Reports the result to nbdkit.  ESHUTDOWN means that the engine no longer
 * serves this connection.  In that case, this function tells nbdkit to close
 * the socket, so that the client notices at once.
 */
static int
answer (int r)
{
  if (r == 0)
    return 0;
  nbdkit_set_error (errno);
  if (errno == ESHUTDOWN)
    connection_end ();
  else if (errno != EOPNOTSUPP)
    notice_error ("request failed: %m");
  return -1;
}

static int
duet_pread (void *handle, void *buf, uint32_t count, uint64_t offset,
            uint32_t flags)
{
  (void) flags;
  return answer (engine_read (conn_of (handle), buf, count, offset));
}

static int
duet_pwrite (void *handle, const void *buf, uint32_t count, uint64_t offset,
             uint32_t flags)
{
  return answer (engine_write (conn_of (handle), buf, count, offset,
                               (flags & NBDKIT_FLAG_FUA) != 0));
}

static int
duet_flush (void *handle, uint32_t flags)
{
  (void) flags;
  return answer (engine_flush (conn_of (handle)));
}

static int
duet_trim (void *handle, uint32_t count, uint64_t offset, uint32_t flags)
{
  return answer (engine_trim (conn_of (handle), count, offset,
                              (flags & NBDKIT_FLAG_FUA) != 0));
}

static int
duet_zero (void *handle, uint32_t count, uint64_t offset, uint32_t flags)
{
  return answer (engine_zero (
    conn_of (handle), count, offset, (flags & NBDKIT_FLAG_MAY_TRIM) != 0,
    (flags & NBDKIT_FLAG_FAST_ZERO) != 0, (flags & NBDKIT_FLAG_FUA) != 0));
}

/* The answer to a request for block status. */
struct extent_list {
  struct nbdkit_extents *extents;
  bool wants_one; /* QEMU asks for one extent at a time */
};

/* Ends the search with ECANCELED if the answer is complete. */
static int
add_to_list (struct extent_list *list, uint64_t offset, uint64_t length,
             uint32_t type)
{
  if (nbdkit_add_extent (list->extents, offset, length, type) == -1)
    return -1;
  errno = ECANCELED;
  return list->wants_one && length > 0 ? -1 : 0;
}

static int
add_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  return add_to_list (opaque, offset, length,
                      hole ? NBDKIT_EXTENT_HOLE | NBDKIT_EXTENT_ZERO : 0);
}

/* Adds an extent for unchanged data.  It is reported as a hole, but not as
 * zeros.
 */
static int
add_unchanged (void *opaque, uint64_t offset, uint64_t length)
{
  return add_to_list (opaque, offset, length, NBDKIT_EXTENT_HOLE);
}

static int
duet_extents (void *handle, uint32_t count, uint64_t offset, uint32_t flags,
              struct nbdkit_extents *extents)
{
  struct engine_conn *conn = conn_of (handle);
  struct extent_list list = { extents, (flags & NBDKIT_FLAG_REQ_ONE) != 0 };
  const struct engine_extent_calls calls = { .extent = add_extent,
                                             .unchanged = add_unchanged,
                                             .opaque = &list };
  int r = engine_conn_is_diff (conn)
    ? engine_changed_extents (conn, count, offset, &calls)
    : engine_extents (conn, count, offset, add_extent, &list);

  return answer (r == -1 && errno == ECANCELED ? 0 : r);
}

static int
duet_cache (void *handle, uint32_t count, uint64_t offset, uint32_t flags)
{
  (void) flags;
  return answer (engine_cache (conn_of (handle), count, offset));
}

static struct nbdkit_plugin plugin = {
  .name = "duet",
  .longname = "duet replicated block device",
  .version = duet_version,
  .description = "one of two nodes that keep a volume identical",
  .load = duet_load,
  .unload = duet_unload,
  .config = duet_config,
  .config_complete = duet_config_complete,
  .config_help = help,
  .magic_config_key = "file",
  .dump_plugin = duet_dump_plugin,
  .thread_model = duet_thread_model,
  .get_ready = duet_get_ready,
  .after_fork = duet_after_fork,
  .cleanup = duet_cleanup,
  .list_exports = duet_list_exports,
  .preconnect = duet_preconnect,
  .open = duet_open,
  .close = duet_close,
  .export_description = duet_export_description,
  .get_size = duet_get_size,
  .can_write = duet_can_write,
  .can_flush = yes,
  .can_trim = yes,
  .can_zero = yes,
  .can_fast_zero = yes,
  .can_extents = yes,
  .can_multi_conn = yes,
  .is_rotational = no,
  .can_fua = duet_can_fua,
  .can_cache = duet_can_cache,
  .block_size = duet_block_size,
  .pread = duet_pread,
  .pwrite = duet_pwrite,
  .flush = duet_flush,
  .trim = duet_trim,
  .zero = duet_zero,
  .extents = duet_extents,
  .cache = duet_cache,
  .errno_is_preserved = 1,
};

NBDKIT_REGISTER_PLUGIN (plugin)
