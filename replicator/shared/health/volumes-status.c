/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes-status.c: asks the nodes of this machine for their status, each on
 * its control socket.  All are asked at the same time, so that a node that
 * hangs does not delay the others.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/values.h"
#include "conf/nodes.h"
#include "net/control-query.h"
#include "node-findings.h"
#include "pool-state.h"
#include "rows.h"

enum { BUSY_MS = 20 }; /* pause before a busy node is asked again */

struct query {
  const struct volume *volume;
  int me; /* index of this machine in conf->nodes; -1: not listed */
  struct control_query exchange;
  int failed; /* errno of the request; 0: no answer yet, or answered */
  struct volume_row *row;
};

/* -------------------------------------------------------------- results */

/* Has the request failed with a transient error? */
static bool
is_busy (const struct query *query)
{
  return query->failed == EAGAIN || query->failed == EMFILE;
}

/* Returns false unless the volume's data is a file on a disk that answers. */
static bool
measure_file (const struct volume *volume, struct pool_results probes,
              struct stat *found)
{
  char *file = volume_file (volume->name, volume->conf);
  bool is_file = file != NULL &&
    pool_state_find (probes, pools_of_volume (volume->conf)).state !=
      POOL_IS_HUNG &&
    stat (file, found) == 0 && S_ISREG (found->st_mode);

  free (file);
  return is_file;
}

/* The file can be sparse.  The size of a device is in the configuration. */
static void
measure (const struct volume *volume, struct pool_results probes,
         struct copy_facts *facts)
{
  const char *given = volume->conf != NULL ? conf_value (volume->conf, "size")
                                           : NULL;
  struct stat found;
  uint64_t size = 0;

  if (measure_file (volume, probes, &found)) {
    size = (uint64_t) found.st_size;
    facts->used_bytes = (uint64_t) found.st_blocks * 512;
    facts->has_used = true;
  }
  else if (given == NULL || values_size (given, &size) != NULL)
    size = 0;
  facts->size_bytes = size;
  facts->has_size = size > 0;
}

/* Returns the name of the node that serves the volume, or NULL if this node
 * knows none.
 */
static const char *
server_of (const struct query *query)
{
  const struct volume_conf *conf = query->volume->conf;
  struct node_state node = query->row->status.state;

  if (node.is_ready)
    return conf->nodes[query->me].name;
  if (node.peer_is_in_charge && node.peer_state != STATE_DIVERGED &&
      conf->node_count == CONF_NODES)
    return conf->nodes[1 - query->me].name;
  return NULL;
}

/* A host that gets a copy writes the file first, and then enables the unit.
 * Both may have happened since the file was read.
 */
static bool
has_stray_unit (const struct volume *volume)
{
  char error[CONF_ERROR], host[CONF_HOST];

  if (!nodes_is_enabled (volume->name))
    return false;
  struct volume_conf *now = conf_read (volume->conf->path, error);
  bool is_stray = now != NULL && conf_this_node (now, host) == -1;

  conf_free (now);
  return is_stray;
}

/* Returns the findings of a volume without the status of a node. */
static struct findings
find_without_node (const struct query *query)
{
  const struct volume *volume = query->volume;
  struct findings findings = { NULL };
  char text[CONF_ERROR], why[POOL_WHY];

  if (volume->conf == NULL)
    findings_note (&findings, FINDING_BAD_VOLUME, volume->error);
  else if (query->me == -1) {
    if (has_stray_unit (volume))
      findings_note (&findings, FINDING_BAD_VOLUME,
                     nodes_explain_unlisted (volume->conf, text));
  }
  else if (query->failed == 0 || is_busy (query))
    findings_note (&findings, FINDING_NODE_HANGS, volume->name);
  else if (pools_is_missing_for (volume->conf, why))
    findings_note (&findings, FINDING_NODE_WITHOUT_POOL, why);
  else if (query->failed == ENOENT || query->failed == ECONNREFUSED)
    findings_note (&findings, FINDING_NODE_STOPPED, volume->name);
  else
    findings_note (&findings, FINDING_BAD_SOCKET,
                   query->row->control != NULL ? query->row->control
                                               : volume->name,
                   strerror (query->failed));
  return findings;
}

/* Takes the facts from the status.  The commands in the node's reason are made
 * complete, wherever the row has it.
 */
static void
add_status (const struct query *query)
{
  const struct volume_conf *conf = query->volume->conf;
  struct volume_row *row = query->row;
  const struct node_status *node = &row->status;
  bool has_peer = conf->node_count == CONF_NODES;
  CLEANUP_FINDINGS struct findings before = node_findings_list (node);
  char buffer[ADVICE_TEXT], other[ADVICE_TEXT];
  const char *reason = advice_complete (
    node->reason_text, row->name, conf->nodes[query->me].name,
    has_peer ? conf->nodes[1 - query->me].name : NULL, buffer);

  findings_foreach (one, &before) {
    struct finding complete = *one;

    if (strcmp (one->text, node->reason_text) == 0)
      complete.text = reason;
    else if (one->subject[0] == '\0')
      complete.text = advice_complete (one->text, row->name, NULL, NULL, other);
    findings_add (&row->facts.findings, &complete, "");
  }
  lists_set_text (&row->facts.state_name, node->state_name);
  row->facts.size_bytes = node->size_bytes;
  row->facts.has_size = row->has_status = true;
  row->facts.is_serving = node->state.is_serving;
  row->facts.is_ready = node->state.is_ready;
  row->facts.lacks_link = has_peer && !node->state.is_connected &&
    !node->state.is_paused && node->state.state != STATE_FAILED;
  row->has_blank_peer = node->reason == REASON_BLANK_THERE_NOT_CHOSEN;
  lists_set_text (&row->facts.served_by, server_of (query));
  node_holder_set (&row->facts.holder, &node->holder);
  row->facts.is_available = node_findings_is_available (&row->status);
  if (!node->is_healthy || (row->status.state.state == STATE_SOLO && has_peer))
    lists_set_text (&row->facts.problem, reason);
}

static void
place (struct volume_row *row, const struct volume_conf *conf)
{
  row->placement = (struct row_placement){
    .exists = conf->node_count > 0,
    .is_in_use = row->status.clients.count > 0,
    .is_paused = row->status.state.is_paused,
    .has_direct = row->status.state_name != NULL,
    .direct_connections = row->status.direct_connections,
  };
  for (int i = 0; i < conf->node_count && i < CONF_NODES; i++)
    lists_add_text (&row->placement.hosts, "%s", conf->nodes[i].name);
}

static void
complete_row (const struct query *query, struct pool_results probes)
{
  const struct volume_conf *conf = query->volume->conf;
  struct volume_row *row = query->row;

  lists_set_text (&row->pool, pools_of_volume (conf));
  if (query->me != -1)
    lists_set_text (&row->http, conf_value (conf, "http"));
  if (conf != NULL && conf->key != 0)
    place (row, conf);
  row->facts.exists = row->facts.knows_available = true;
  measure (query->volume, probes, &row->facts);
  if (row->status.state_name != NULL)
    add_status (query);
  else if ((row->facts.findings = find_without_node (query)).first != NULL)
    lists_set_text (&row->facts.problem, row->facts.findings.first->text);
  else if (query->me == -1) {
    lists_set_text (&row->facts.state_name, "client");
    row->is_elsewhere = row->placement.exists;
  }
  row->facts.is_healthy = row->facts.problem == NULL;
}

/* --------------------------------------------------------------- asking */

static void
ask (struct query *query)
{
  query->failed = 0;
  if (!control_query_connect (&query->exchange, query->row->control, 0) ||
      !control_query_put (&query->exchange,
                          AS (node_request, REQUEST ("status")))) {
    query->failed = errno;
    control_query_end (&query->exchange);
  }
}

/* Waits until all nodes have answered, UNTIL_MS has passed, or STOP is
 * readable.  POLLED has room for one more entry than COUNT.
 */
static void
ask_all (struct query *queries, struct pollfd *polled, size_t count,
         uint64_t until_ms, int stop)
{
  uint64_t now;

  for (size_t i = 0; i < count; i++)
    if (queries[i].me != -1 && queries[i].row->control != NULL)
      ask (&queries[i]);
  while ((now = clock_ms ()) < until_ms) {
    int wait_ms = (int) (until_ms - now);
    bool any = false;

    for (size_t i = 0; i < count; i++) {
      if (is_busy (&queries[i]))
        ask (&queries[i]);
      if (is_busy (&queries[i]) && wait_ms > BUSY_MS)
        wait_ms = BUSY_MS;
      any = any || queries[i].exchange.fd != -1 || is_busy (&queries[i]);
      polled[i] = (struct pollfd){ .fd = queries[i].exchange.fd,
                                   .events = POLLIN };
    }
    polled[count] = (struct pollfd){ .fd = stop, .events = POLLIN };
    if (!any)
      return;
    poll (polled, count + 1, wait_ms);
    if (polled[count].revents != 0)
      return;
    for (size_t i = 0; i < count; i++)
      if (polled[i].revents != 0 &&
          (control_query_get (&queries[i].exchange,
                              AS (node_status, &queries[i].row->status),
                              NO_STRUCT) ||
           errno != EAGAIN))
        control_query_end (&queries[i].exchange);
  }
}

struct volume_rows
rows_ask (const struct volumes *volumes, struct pool_results probes, int stop)
{
  size_t count = volumes->count;
  struct query *queries = calloc (count + 1, sizeof *queries);
  struct pollfd *polled = calloc (count + 1, sizeof *polled);
  struct volume_rows rows = { calloc (count + 1, sizeof *rows.at), count };

  if (queries == NULL || polled == NULL || rows.at == NULL)
    abort ();
  for (size_t i = 0; i < count; i++) {
    const struct volume *volume = &volumes->list[i];
    struct volume_row *row = &rows.at[i];
    char *control = volume_control (volume->name, volume->conf);
    char host[CONF_HOST];

    lists_set_text (&row->name, volume->name);
    lists_set_text (&row->control, control);
    row->status = node_status_none ();
    free (control);
    queries[i] = (struct query){
      .volume = volume,
      .me = volume->conf != NULL ? conf_this_node (volume->conf, host) : -1,
      .row = row,
      .exchange = { .fd = -1 },
    };
  }
  ask_all (queries, polled, count, clock_ms () + VOLUMES_MS, stop);
  for (size_t i = 0; i < count; i++) {
    control_query_end (&queries[i].exchange);
    complete_row (&queries[i], probes);
  }
  free (queries);
  free (polled);
  return rows;
}
