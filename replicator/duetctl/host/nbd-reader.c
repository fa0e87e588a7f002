/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-reader.c: finds the NBD addresses of a volume's nodes and connects to
 * them.
 * Also determines which parts of an export must be copied.
 */
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "conf/conf.h"
#include "conf/node-uri.h"
#include "conf/server-command.h"
#include "conf/uri.h"
#include "nbd-reader.h"
#include "exportname.h"
#include "net/keepalive.h"
#include "net/time-limits.h"

/* Bytes per block status request.  NBD allows less than 4 GiB. */
#define BLOCK_STATUS_BYTES (UINT64_C (4095) << 20)

enum {
  /* Time allowed for a reconnected node to delete obsolete snapshots. */
  CATCH_UP_MS = 5000,
  RETRY_MS = 200,
};

/* libnbd sends the host of a URI as the server's name, and GnuTLS refuses an
 * IPv6 address there.  A pre-shared key needs no name.
 */
static int
begin_connection (struct nbd_handle *nbd, const char *uri)
{
  const struct addrinfo hints = { .ai_family = AF_INET6,
                                  .ai_socktype = SOCK_STREAM,
                                  .ai_flags = AI_NUMERICHOST };
  struct addrinfo *found = NULL;
  struct uri parts;
  int result = -1;

  if (uri_parse (uri, &parts) != NULL)
    return nbd_aio_connect_uri (nbd, uri);
  if (!parts.has_tls || parts.psk == NULL || parts.socket != NULL ||
      strchr (parts.host, ':') == NULL ||
      getaddrinfo (parts.host, parts.port, &hints, &found) != 0)
    result = nbd_aio_connect_uri (nbd, uri);
  else if (nbd_set_tls (nbd, LIBNBD_TLS_REQUIRE) == 0 &&
           nbd_set_tls_psk_file (nbd, parts.psk) == 0 &&
           (parts.user == NULL || nbd_set_tls_username (nbd, parts.user) == 0))
    result = nbd_aio_connect (nbd, found->ai_addr, found->ai_addrlen);
  if (found != NULL)
    freeaddrinfo (found);
  uri_free (&parts);
  return result;
}

/* Connects with a short time limit.  If a machine is off, TCP would wait for
 * minutes.  If IS_LAST is false, the caller will try another path.
 */
static bool
connect_with_timeout (struct nbd_handle *nbd, const char *uri, bool is_last)
{
  uint64_t limit_ms = is_last ? LIMIT_NBD_CONNECT_MS : LIMIT_NBD_PATH_MS;
  uint64_t began_ms = clock_ms (), passed_ms;

  if (begin_connection (nbd, uri) == -1)
    return false;
  while (nbd_aio_is_connecting (nbd)) {
    passed_ms = clock_ms () - began_ms;
    if (passed_ms >= limit_ms) {
      if (is_last)
        complain ("%s does not answer.", uri);
      return false;
    }
    if (nbd_poll (nbd, (int) (limit_ms - passed_ms)) == -1)
      return false;
  }
  return nbd_aio_is_negotiating (nbd);
}

/* Was the last connection refused before libnbd was asked? */
static thread_local bool was_unverified;

const char *
nbd_reader_connect_error (void)
{
  const char *error = was_unverified ? NODE_URI_NO_AUTHORITY : nbd_get_error ();

  return error != NULL ? error : "no answer";
}

static struct nbd_handle *
connect_to (const char *uri, bool is_last)
{
  char error[NODE_URI_ERROR], *clean = node_uri (uri, error);
  struct nbd_handle *nbd = nbd_create ();

  /* If node_uri has failed, libnbd gets the original URI and reports the error.
   */
  if (nbd != NULL &&
      (nbd_set_opt_mode (nbd, true) == -1 ||
       nbd_set_full_info (nbd, true) == -1 ||
       nbd_set_uri_allow_local_file (nbd, true) == -1 ||
       nbd_add_meta_context (nbd, LIBNBD_CONTEXT_BASE_ALLOCATION) == -1 ||
       !connect_with_timeout (nbd, clean != NULL ? clean : uri, is_last))) {
    nbd_close (nbd);
    nbd = NULL;
  }
  free (clean);
  return nbd;
}

/* Tries each path to the node for a short time.  libnbd ignores fallback=. */
static struct nbd_handle *
connect_to_any_path (const char *uri)
{
  /* A command connects several times.  It waits for a dead path only once. */
  static size_t good_path;
  struct paths_text hosts = { 0 };
  struct nbd_handle *nbd = NULL;
  struct uri parts;

  if (uri_parse (uri, &parts) != NULL)
    return NULL;
  if (parts.fallback != NULL)
    uri_hosts (&parts, &hosts);
  for (size_t i = 0; i < hosts.count && nbd == NULL; i++) {
    size_t path = (good_path + i) % hosts.count;
    CLEANUP_FREE char *one = uri_with_host (uri, hosts.items[path], parts.port);

    if (one != NULL)
      nbd = connect_to (one, false);
    if (nbd != NULL)
      good_path = path;
  }
  uri_free (&parts);
  return nbd;
}

/* Without a key or an authority, libnbd accepts any server. */
static bool
is_unverified (const char *uri)
{
  char folder[NODE_URI_FOLDER];
  struct uri parts;

  if (uri_parse (uri, &parts) != NULL)
    return false;
  bool is_open = parts.has_tls && parts.psk == NULL &&
    !(parts.certificates != NULL ? node_uri_has_authority (parts.certificates)
                                 : node_uri_find_authority (folder));

  uri_free (&parts);
  return is_open;
}

/* Keepalive covers the wait for an answer, and run/watch.c all other cases. */
struct nbd_handle *
nbd_reader_connect (const char *uri)
{
  was_unverified = is_unverified (uri);
  if (was_unverified)
    return NULL;
  struct nbd_handle *nbd = connect_to_any_path (uri);

  if (nbd == NULL)
    nbd = connect_to (uri, true);
  if (nbd != NULL)
    keepalive_start (nbd_aio_get_fd (nbd), LIMIT_NBD_DEAD_S / 2, 1,
                     LIMIT_NBD_DEAD_S / 2);
  return nbd;
}

/* ------------------------------------------------------------- snapshots */

enum { ID = 16 }; /* digits of an id */

/* Reads the id of the snapshot that is open, or "" if the export is not a
 * snapshot.
 */
static void
read_id (struct nbd_handle *nbd, char id[ID + 1])
{
  CLEANUP_FREE char *description = nbd_get_export_description (nbd);
  const char *found = description != NULL ? strstr (description, " id=") : NULL;

  snprintf (id, ID + 1, "%s", found != NULL ? found + strlen (" id=") : "");
}

bool
nbd_reader_is_snapshot (struct nbd_handle *nbd, const char *id)
{
  char found[ID + 1];

  read_id (nbd, found);
  return strcmp (found, id) == 0;
}

/* Reads why a node has refused an export.  The node reports this in its list of
 * exports.
 */
static int
read_refusal (void *opaque, const char *name, const char *text)
{
  struct export_description description;

  if (name[0] == '\0' && exportname_parse_description (text, &description))
    snprintf (opaque, EXPORTNAME_WHY_MAX, "%s", description.why);
  return 0;
}

/* Do all nodes that answer have the same snapshot under the name EXPORT?  If a
 * node refuses the name as ambiguous, WHY gets its message.
 */
static bool
is_one_snapshot (const struct nbd_reader_backup_options *options,
                 const char *export, char why[EXPORTNAME_WHY_MAX])
{
  nbd_list_callback look = { .callback = read_refusal, .user_data = why };
  char id[ID + 1], first[ID + 1] = "";
  bool same = true;

  why[0] = '\0';
  for (unsigned i = 0; i < options->from_count && same; i++) {
    struct nbd_handle *nbd = nbd_reader_connect (options->from[i]);

    if (nbd != NULL && nbd_set_export_name (nbd, export) == 0 &&
        nbd_opt_go (nbd) == 0) {
      read_id (nbd, id);
      same = first[0] == '\0' || strcmp (first, id) == 0;
      memcpy (first, id, sizeof first);
      nbd_shutdown (nbd, 0);
    }
    else if (nbd != NULL && nbd_opt_list (nbd, look) != -1)
      same = why[0] == '\0';
    nbd_close (nbd);
  }
  return same;
}

bool
nbd_reader_check_snapshot (const struct nbd_reader_backup_options *options)
{
  CLEANUP_FREE char *export = format_text (EXPORTNAME_SNAPSHOT "%s",
                                           options->name);
  char why[EXPORTNAME_WHY_MAX];
  uint64_t began_ms = clock_ms ();
  bool same;

  /* A node that has just returned may still have a snapshot that was deleted
   * while the node was away.  The node will soon delete its copy too, so retry
   * for up to CATCH_UP_MS.
   */
  while (!(same = is_one_snapshot (options, export, why)) &&
         clock_ms () - began_ms < CATCH_UP_MS)
    run_sleep_ms (RETRY_MS);
  if (!same)
    complain (
      "%s: %s.", options->name,
      why[0] != '\0'
        ? why
        : ADVICE_FOR (
            "the nodes have different snapshots of that name: duetctl snapshot "
            "list VOLUME\nshows the id of each, which can be used instead",
            complain_volume ()));
  return same;
}

/* ----------------------------------------------------------------- plan */

struct answer {
  struct read_plan *plan;
  enum plan_kind kind;
  uint64_t next;
};

static bool
is_planned (enum plan_kind kind, uint32_t flags)
{
  bool zero = (flags & LIBNBD_STATE_ZERO) != 0;

  switch (kind) {
  case PLAN_DATA: return !zero;
  /* HOLE without ZERO means: not written since the older snapshot. */
  case PLAN_CHANGED: return zero || flags == 0;
  case PLAN_FLAGGED: return flags == 1;
  }
  return true;
}

static int
add_extents (void *opaque, const char *context, uint64_t offset,
             uint32_t *entries, size_t count, int *error)
{
  struct answer *answer = opaque;
  struct read_plan *plan = answer->plan;

  (void) context;
  (void) offset;
  (void) error;
  for (size_t i = 0; i + 1 < count; i += 2) {
    uint64_t length = least (entries[i], plan->size - answer->next);
    uint32_t flags = entries[i + 1];

    if (length > 0 && is_planned (answer->kind, flags)) {
      if (plan->count == plan->room) {
        plan->room = plan->room * 2 + 1024;
        plan->list = realloc (plan->list, plan->room * sizeof *plan->list);
        if (plan->list == NULL)
          abort ();
      }
      plan->list[plan->count++] = (struct extent){
        .offset = answer->next,
        .length = length,
        .zero = (flags & LIBNBD_STATE_ZERO) != 0,
      };
      plan->total += length;
    }
    answer->next += length;
  }
  return 0;
}

bool
nbd_reader_make_plan (struct read_plan *plan, struct nbd_handle *source,
                      enum plan_kind kind)
{
  struct answer answer = { .plan = plan, .kind = kind, .next = plan->begin };
  nbd_extent_callback add = { .callback = add_extents, .user_data = &answer };

  while (answer.next < plan->size) {
    uint64_t left = plan->size - answer.next, before = answer.next;

    if (nbd_block_status (source, least (left, BLOCK_STATUS_BYTES), before, add,
                          0) == -1 ||
        answer.next == before)
      return fail_with (false, "%s", nbd_get_error ());
  }
  return true;
}

void
nbd_reader_clip_plan (struct read_plan *plan, uint64_t from)
{
  size_t remaining = 0;

  for (size_t i = 0; i < plan->count; i++) {
    struct extent extent = plan->list[i];
    uint64_t end = extent.offset + extent.length;

    if (end <= from)
      continue;
    if (extent.offset < from) {
      extent.offset = from;
      extent.length = end - from;
    }
    plan->list[remaining++] = extent;
  }
  plan->count = remaining;
}

/* ---------------------------------------------------------------- nodes */

static void
add_node (struct nbd_reader_backup_options *options, const char *uri)
{
  unsigned i = options->from_count;

  if (i < BACKUP_NODES)
    options->from[options->from_count++] = options->found[i] = format_text (
      "%s", uri);
}

/* Adds the nodes to which a proxy of the volume would connect. */
static void
add_configured (struct nbd_reader_backup_options *options, const char *volume)
{
  static const char key[] = "node=";
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (volume);

  if (conf == NULL)
    return;
  struct command *command = server_command_new (conf, volume, true);
  if (command->error != NULL)
    complain ("%s", command->error);
  else
    for (size_t i = 0; i < command->count; i++)
      if (strncmp (command->words[i], key, strlen (key)) == 0)
        add_node (options, command->words[i] + strlen (key));
  server_command_free (command);
}

static int
add_reported (struct nbd_reader_backup_options *options, const char *socket)
{
  int status;
  AUTO (node_status, node) = ask_for_status (socket, &status);
  const char *volume = node.volume_name;

  if (volume[0] != '\0' && is_volume (volume))
    add_configured (options, volume);
  if (options->from_count == 0)
    vector_foreach (uri, node.nbd_uris)
      add_node (options, *uri);
  if (node.exists && options->from_count == 0)
    complain ("the node on %s does not report where it serves NBD: use\n"
              "--from=URI, such as --from=nbd://192.0.2.1.",
              socket);
  return status;
}

int
nbd_reader_find_nodes (struct nbd_reader_backup_options *options,
                       const char *socket, const char *volume)
{
  int status = EXIT_OK;

  if (options->from_count > 0)
    return EXIT_OK;
  if (volume != NULL && (socket == NULL || is_volume (volume)))
    add_configured (options, volume);
  else if (socket != NULL)
    status = add_reported (options, socket);
  else
    complain (
      "the source is missing.  Name a volume that is configured here, or give\n"
      "a control socket with -s, or the NBD server of a node with --from=URI,\n"
      "such as --from=nbd://192.0.2.1.  If you give both nodes, the one that\n"
      "does not serve clients is read.");
  return status != EXIT_OK || options->from_count > 0 ? status : EXIT_USAGE;
}

void
nbd_reader_free_nodes (struct nbd_reader_backup_options *options)
{
  for (unsigned i = 0; i < options->from_count; i++)
    free (options->found[i]);
  options->from_count = 0;
}
