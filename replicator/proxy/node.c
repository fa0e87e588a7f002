/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node.c: the proxy threads that open sessions with the nodes.
 *
 * The proxy runs one thread per node, so that a slow name server, TLS handshake
 * or node delays nothing else.  The thread decides nothing: it reports to the
 * route, the state machine that selects the node (route.h).  If a session is
 * not needed any more when it is ready, the thread closes it.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "internal.h"
#include "base/clock.h"

static const struct uri without_tls; /* for a node's local socket */

void
node_ask_locked (struct node *node, const struct node_task *task)
{
  node->task = *task;
  node->has_task = true;
  proxy_kick (node->cancel);
}

void
node_join_locked (struct node *node)
{
  node->joins = true;
  proxy_kick (node->cancel);
}

void
node_log_locked (struct node *node, const char *verb, const char *message)
{
  char line[UPSTREAM_MESSAGE_MAX];

  snprintf (line, sizeof line, "%s: %.600s", verb, message);
  if (strcmp (line, node->logged) == 0)
    return;
  memcpy (node->logged, line, sizeof line);
  proxy_log_locked (node->proxy, PROXY_NOTICE, "node %s %s", node->uri, line);
}

static const char *
missing_capability (uint32_t missing)
{
  static const struct {
    uint32_t can;
    const char *name;
  } names[] = {
    { UPSTREAM_CAN_WRITE, "writing" },
    { UPSTREAM_CAN_FLUSH, "flush" },
    { UPSTREAM_CAN_FUA, "forced unit access" },
    { UPSTREAM_CAN_TRIM, "trim" },
    { UPSTREAM_CAN_ZERO, "write-zeroes" },
    { UPSTREAM_CAN_CACHE, "cache" },
    { UPSTREAM_CAN_EXTENTS, "extents" },
    { UPSTREAM_IS_DUET, "the duet protocol" },
  };
  size_t i;

  for (i = 0; i < sizeof names / sizeof names[0]; i++)
    if (missing & names[i].can)
      return names[i].name;
  return "nothing";
}

/* Returns the smallest size that the proxy accepts from a node.  A rollback can
 * shrink a duet volume.  That is acceptable unless a connected client knows the
 * larger size.
 */
static uint64_t
needed_bytes (const struct proxy *proxy, const struct export_info *info)
{
  if (!(info->can & UPSTREAM_IS_DUET))
    return proxy->info.size_bytes;
  return proxy->users > 0 ? proxy->advertised_bytes : 0;
}

/* Returns true if the node has the size and features that were advertised to
 * clients.  If it does not, describes the difference in MESSAGE.
 */
static bool
fits_locked (const struct proxy *proxy, const struct export_info *info,
             char *message)
{
  const struct export_info *advertised = &proxy->info;
  uint32_t missing;

  if (info->block_min_bytes > 1) {
    snprintf (message, UPSTREAM_MESSAGE_MAX,
              "it wants requests in blocks of %" PRIu32 " bytes",
              info->block_min_bytes);
    return false;
  }
  if (!proxy->has_answer)
    return true;
  if (info->size_bytes < needed_bytes (proxy, info)) {
    snprintf (message, UPSTREAM_MESSAGE_MAX,
              "its volume has %" PRIu64 " bytes, %" PRIu64 " are needed",
              info->size_bytes, needed_bytes (proxy, info));
    return false;
  }
  if (info->payload_max_bytes < advertised->payload_max_bytes) {
    snprintf (message, UPSTREAM_MESSAGE_MAX,
              "its largest request is %" PRIu32 " bytes, %" PRIu32
              " are needed",
              info->payload_max_bytes, advertised->payload_max_bytes);
    return false;
  }
  /* The node need not support fast zeroing, because ENOTSUP is always a valid
   * answer to a fast zero request.
   */
  missing = advertised->can & ~info->can & ~(uint32_t) UPSTREAM_CAN_FAST_ZERO;
  if (missing != 0)
    snprintf (message, UPSTREAM_MESSAGE_MAX, "it does not support %s",
              missing_capability (missing));
  return missing == 0;
}

/* Waits until the stage of OPENING is at least WANTED. */
static void
wait_stage (struct node *node, struct opening *opening,
            enum upstream_stage wanted, uint64_t until_ms)
{
  while (opening->stage < wanted)
    if (!upstream_wait (opening, 1, node->cancel, until_ms))
      break;
  if (opening->stage < wanted) {
    opening->stage = UPSTREAM_UNREACHABLE;
    snprintf (opening->message, sizeof opening->message, "no answer in time");
  }
}

/* Gives SESSION a new session number.  Also fills in session->ask, which the
 * proxy sends to the node as the NBD export name: the client id, the last
 * generation, the fencing token and so on (exportname.h).  Returns false if the
 * session number cannot be reserved in the state file.
 */
static bool
prepare_session (struct node *node, const struct node_task *task,
                 struct session *session)
{
  struct proxy *proxy = node->proxy;
  struct export_ask ask = { .unreachable = task->unreachable };

  ask.session = proxy_take_session (proxy);
  proxy_lock (proxy);
  ask.client = proxy->state.client;
  ask.shown = proxy->last_served.generation;
  session->version = turns_ask (&proxy->turns, &ask);
  memcpy (ask.host, proxy->host, sizeof ask.host);
  backlog_ask (&proxy->write_back.backlog, &ask);
  ask.idle = users_are_gone (proxy);
  proxy->asked_idle = ask.idle && ask.claim == EXPORT_CLAIM_WRITES;
  proxy_unlock (proxy);
  if (node->predates_writer)
    ask.defers = ask.writing = ask.vouches = ask.backlog = false;
  session->predates_writer = node->predates_writer;
  session->number = ask.session;
  session->node = node->index;
  session->ask = ask;
  return ask.session != 0;
}

/* ----------------------------------------------------- more connections */

/* Compares two export descriptions: the one that the node sent on a new
 * connection (NOW), and the one that it sent when SESSION began.  If the node
 * has another boot id, the session is lost.  If only the generation is newer,
 * for example because the node's peer has returned, the session continues in
 * that generation.
 */
static void
compare_locked (struct proxy *proxy, const struct session *session,
                const struct export_description *now)
{
  struct gen_id *known = &proxy->session.info.description.generation;

  if (!proxy->live || proxy->session.number != session->number)
    return;
  if (now->boot != session->info.description.boot)
    session_lost_locked (proxy, session->number, ROUTE_LOST_SHUTDOWN,
                         "the node was restarted or resynced");
  else if (now->generation.epoch > known->epoch)
    *known = now->generation;
}

/* Adds a connection to SESSION. */
static void
add_joined (struct proxy *proxy, const struct session *session,
            struct opening *opening)
{
  struct export_info info;
  struct conn *conn;

  if (upstream_info (opening, &info)) {
    conn = conn_new (proxy, opening, session->number);
    if (conn == NULL)
      snprintf (opening->message, sizeof opening->message, "%s",
                strerror (errno));
    proxy_lock (proxy);
    if (conn != NULL)
      session_add_conn_locked (proxy, conn);
    compare_locked (proxy, session, &info.description);
    proxy_unlock (proxy);
  }
  upstream_drop (opening);
}

static bool
is_session_live (struct proxy *proxy, const struct session *session)
{
  bool live;

  proxy_lock (proxy);
  live = proxy->live && proxy->session.number == session->number;
  proxy_unlock (proxy);
  return live;
}

/* Returns why one of the connections could not be opened, or NULL. */
static const char *
find_message (const struct opening *openings, uint32_t count)
{
  uint32_t i;

  for (i = 0; i < count; i++)
    if (openings[i].message[0] != '\0')
      return openings[i].message;
  return NULL;
}

/* Opens COUNT more connections of SESSION at the same time.  If some fail, the
 * session continues without them, and requests them again later.
 */
static void
join (struct node *node, const struct session *session, uint32_t count)
{
  struct proxy *proxy = node->proxy;
  struct opening openings[PROXY_CONNECTIONS_MAX];
  uint64_t until_ms = clock_ms () + ROUTE_OPEN_MS;
  char name[EXPORTNAME_MAX];
  uint32_t i, pending;

  exportname_format (&session->ask, name);
  for (i = 0; i < count; i++)
    upstream_start (&openings[i], &node->parts, &node->addresses,
                    node->max_segment, until_ms);
  do {
    pending = 0;
    for (i = 0; i < count; i++) {
      if (openings[i].stage == UPSTREAM_NEGOTIATING)
        upstream_go (&openings[i], name);
      if (openings[i].stage == UPSTREAM_READY && openings[i].channel.fd != -1)
        add_joined (proxy, session, &openings[i]);
      pending += openings[i].stage < UPSTREAM_READY;
    }
  } while (pending > 0 && is_session_live (proxy, session) &&
           upstream_wait (openings, count, node->cancel, until_ms));
  proxy_lock (proxy);
  if (proxy->live && proxy->session.number == session->number)
    session_joined_locked (proxy, find_message (openings, count));
  proxy_unlock (proxy);
  for (i = 0; i < count; i++)
    upstream_drop (&openings[i]);
}

/* Opens more connections of the live session, if it is still at this node. */
static void
join_session (struct node *node)
{
  struct proxy *proxy = node->proxy;
  struct session session;
  uint32_t missing;
  bool joining;

  proxy_lock (proxy);
  session = proxy->session;
  joining = proxy->live && proxy->joining && session.node == node->index;
  missing = joining ? proxy->join_max - proxy->conn_count : 0;
  proxy_unlock (proxy);
  if (joining)
    join (node, &session, missing);
}

/* -------------------------------------------------------------- opening */

static bool
is_wanted_locked (const struct proxy *proxy, const struct node_task *task)
{
  return !proxy->stopping && proxy->route.ask == task->ask &&
    proxy->route.attempt == task->attempt;
}

/* Logs why the node does not serve.  Reports the failed attempt to the state
 * machine that selects the node (route.h).
 */
static void
report (struct node *node, const struct node_task *task,
        enum upstream_stage stage, const char *message)
{
  struct proxy *proxy = node->proxy;
  bool refused = stage == UPSTREAM_REFUSED;

  proxy_lock (proxy);
  if (is_wanted_locked (proxy, task)) {
    node_log_locked (node, refused ? "refused" : "cannot be reached", message);
    proxy_event_locked (proxy, refused ? ROUTE_REFUSED : ROUTE_UNREACHABLE,
                        task->attempt);
  }
  proxy_unlock (proxy);
}

/* Explains why the node does not serve, from its description. */
static void
format_refusal (char message[UPSTREAM_MESSAGE_MAX],
                const struct export_description *description, uint64_t volume)
{
  const char *primary = description->primary[0] != '\0' ? description->primary
                                                        : "-";

  if (!description->has_turn)
    snprintf (message, UPSTREAM_MESSAGE_MAX,
              "it runs a release of duet before 0.8: upgrade it");
  else if (volume != 0 && description->volume != 0 &&
           description->volume != volume)
    snprintf (
      message, UPSTREAM_MESSAGE_MAX,
      "its volume is not the one that this proxy used before: if the volume "
      "was recreated, stop this proxy and its client, delete the state= file, "
      "and start them again");
  else
    snprintf (message, UPSTREAM_MESSAGE_MAX,
              "does not serve%s%s (state=%s primary=%.100s)",
              description->why[0] != '\0' ? ": " : "", description->why,
              description->state, primary);
}

/* Handles a node's refusal of the export.  First reports the refusal to
 * route_step, so that the next node can be tried at once.  Then asks the
 * refusing node for its reason, and logs that reason.
 */
static void
report_refusal (struct node *node, const struct node_task *task,
                const struct session *session, struct opening *opening)
{
  struct proxy *proxy = node->proxy;
  struct export_description description;
  bool wanted;

  proxy_lock (proxy);
  wanted = is_wanted_locked (proxy, task);
  if (wanted)
    proxy_event_locked (proxy, ROUTE_REFUSED, task->attempt);
  proxy_unlock (proxy);
  if (!wanted ||
      !upstream_describe (opening, node->cancel, clock_ms () + ROUTE_OPEN_MS,
                          &description))
    return;
  node->predates_writer = !description.knows_writer;
  /* A node of 0.8 cannot parse the state of the writer.  The next attempt omits
   * that, so this refusal is not logged.
   */
  if (node->predates_writer && !session->predates_writer)
    return;
  proxy_lock (proxy);
  users_refused_locked (proxy, session, &description);
  claim_refused_locked (proxy, session, &description);
  /* If the node has seen a newer session with this proxy's id, continue after
   * that session number.  This happens if the proxy's state file was restored
   * from a backup, or was copied from another proxy.
   */
  if (description.newest >= proxy->next_session)
    proxy->next_session = proxystate_session_after (
      description.newest, (uint32_t) proxy->next_session);
  format_refusal (opening->message, &description, proxy->last_served.volume);
  if (!proxy->stopping && !description.fenced)
    node_log_locked (node, "refused", opening->message);
  proxy_unlock (proxy);
}

/* Reports an accepted session to route_step.  If the attempt is still current,
 * the session becomes the live one and the result is true.  Otherwise CONN is
 * closed.
 */
static bool
offer_session (struct node *node, const struct node_task *task,
               const struct session *session, struct conn *conn, char *message)
{
  struct proxy *proxy = node->proxy;
  bool adopted = false;

  proxy_lock (proxy);
  if (is_wanted_locked (proxy, task) &&
      fits_locked (proxy, &session->info, message)) {
    proxy->accepted = session;
    proxy->accepted_conn = conn;
    node->logged[0] = '\0';
    proxy_event_locked (proxy, ROUTE_ACCEPTED, task->attempt);
    adopted = proxy->accepted_conn == NULL;
    proxy->accepted = NULL;
    proxy->accepted_conn = NULL;
  }
  if (!adopted)
    session_add_conn_locked (proxy, conn);
  proxy_unlock (proxy);
  return adopted;
}

/* Was the node upgraded?  True if SESSION omitted a part of the export name
 * because the node ran 0.8, but the node now supports that part.
 */
static bool
is_upgraded (const struct session *session)
{
  return session->predates_writer && session->info.description.knows_writer;
}

/* Opens the export of SESSION.  A local node sends its files with the answer.
 */
static void
open_export (struct node *node, const struct node_task *task,
             struct opening *opening, struct session *session)
{
  struct read_files files = READ_FILES_NONE;
  char name[EXPORTNAME_MAX];

  exportname_format (&session->ask, name);
  opening->channel.files = session->is_local ? &files : NULL;
  if (session->is_local)
    upstream_offer_arena (opening);
  upstream_go (opening, name);
  wait_stage (node, opening, UPSTREAM_READY, task->result_deadline_ms);
  opening->channel.files = NULL;
  session->copy = local_copy_new (&files);
  read_page_close_files (&files);
}

static void
open_session (struct node *node, const struct node_task *task,
              struct opening *opening)
{
  struct session session = { .is_local = opening->uri == &without_tls };
  bool is_adopted = false;
  struct conn *conn;

  if (opening->stage == UPSTREAM_NEGOTIATING) {
    if (prepare_session (node, task, &session))
      open_export (node, task, opening, &session);
    else {
      opening->stage = UPSTREAM_REFUSED;
      snprintf (opening->message, sizeof opening->message,
                "cannot write the state file, so it was not asked");
    }
  }
  if (opening->stage == UPSTREAM_REFUSED)
    resolver_demote (node->resolver);
  if (opening->stage == UPSTREAM_READY) {
    if (!upstream_info (opening, &session.info))
      snprintf (opening->message, sizeof opening->message,
                "it speaks another version of the duet protocol");
    else if (is_upgraded (&session)) {
      node->predates_writer = false;
      snprintf (opening->message, sizeof opening->message,
                "it was upgraded; reconnecting");
    }
    else if ((conn = conn_new (node->proxy, opening, session.number)) == NULL)
      snprintf (opening->message, sizeof opening->message, "%s",
                strerror (errno));
    else
      is_adopted = offer_session (node, task, &session, conn, opening->message);
    if (!is_adopted)
      report (node, task, UPSTREAM_REFUSED, opening->message);
  }
  else if (opening->stage == UPSTREAM_REFUSED &&
           opening->handshake.error == NBD_REP_ERR_UNKNOWN)
    report_refusal (node, task, &session, opening);
  else
    report (node, task, opening->stage, opening->message);
  proxy_lock (node->proxy);
  local_reads_unref_copy (node->proxy, session.copy);
  proxy_unlock (node->proxy);
}

/* Returns false if the node has no local socket. */
static bool
greet_locally (struct node *node, const struct node_task *task,
               struct opening *opening)
{
  struct resolver_result socket = { .count = 1 };

  if (node->parts.local == NULL)
    return false;
  resolver_set_socket (&socket.addresses[0], node->parts.local);
  upstream_start (opening, &without_tls, &socket, 0,
                  task->handshake_deadline_ms);
  if (opening->stage == UPSTREAM_UNREACHABLE) {
    upstream_drop (opening);
    return false;
  }
  wait_stage (node, opening, UPSTREAM_NEGOTIATING, task->handshake_deadline_ms);
  if (task->ask == ROUTE_ASK_OPEN)
    node->path = 0;
  return true;
}

/* Returns NULL, or the reason why the node has no address. */
static const char *
greet (struct node *node, const struct node_task *task, struct opening *opening)
{
  const char *why = resolver_find (node->resolver, node->cancel,
                                   task->handshake_deadline_ms,
                                   &node->addresses);

  if (why != NULL)
    return why;
  if (clock_ms () < node->avoid_ms)
    return "its path passes only small packets";
  upstream_start (opening, &node->parts, &node->addresses, node->max_segment,
                  task->handshake_deadline_ms);
  wait_stage (node, opening, UPSTREAM_NEGOTIATING, task->handshake_deadline_ms);
  if (opening->stage == UPSTREAM_NEGOTIATING) {
    /* All connections of the session must be to the same node. */
    node->addresses.addresses[0] = dial_best (&opening->dial)->address;
    node->addresses.count = 1;
    node_paths_answered (
      node, task,
      resolver_prefer (node->resolver, &node->addresses.addresses[0]));
  }
  return NULL;
}

static void
carry_out (struct node *node, const struct node_task *task)
{
  struct proxy *proxy = node->proxy;
  struct opening opening;
  const char *why = "out of memory";

  if (node->resolver != NULL)
    why = greet_locally (node, task, &opening) ? NULL
                                               : greet (node, task, &opening);
  if (why != NULL) {
    report (node, task, UPSTREAM_UNREACHABLE, why);
    return;
  }
  if (task->ask == ROUTE_ASK_OPEN)
    open_session (node, task, &opening);
  else if (opening.stage == UPSTREAM_NEGOTIATING) {
    proxy_lock (proxy);
    proxy_event_locked (proxy, ROUTE_REACHED, task->attempt);
    proxy_unlock (proxy);
  }
  else
    report (node, task, UPSTREAM_UNREACHABLE, opening.message);
  upstream_drop (&opening);
}

/* Waits for work.  Sets *JOINS if the work is to open more connections, and
 * fills TASK otherwise.  Returns false when the proxy ends.
 */
static bool
next_task (struct node *node, struct node_task *task, bool *joins)
{
  struct pollfd kicked = { .fd = node->cancel, .events = POLLIN };
  struct proxy *proxy = node->proxy;
  bool has_task = false, stopping = false;
  uint64_t kicks;

  *joins = false;
  for (;;) {
    proxy_lock (proxy);
    if (read (node->cancel, &kicks, sizeof kicks) == -1)
      assert (errno == EAGAIN);
    stopping = proxy->stopping;
    has_task = node->has_task;
    node->has_task = false;
    *task = node->task;
    if (!has_task) {
      *joins = node->joins;
      node->joins = false;
    }
    proxy_unlock (proxy);
    if (has_task || *joins || stopping)
      return !stopping;
    poll (&kicked, 1, node_paths_check (node));
  }
}

void *
node_main (void *argument)
{
  struct node *node = argument;
  struct node_task task;
  bool joins;

  if (node->parts.text != NULL)
    node->resolver = resolver_new (&node->parts);
  while (next_task (node, &task, &joins))
    if (joins)
      join_session (node);
    else
      carry_out (node, &task);
  resolver_free (node->resolver);
  return NULL;
}
