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
#include "base/json-lists.h"
#include "base/json-values.h"
#include "base/values.h"
#include "format/reasons.h"
#include "net/control-query.h"
#include "conf/nodes.h"
#include "findings-json.h"
#include "listed.h"
#include "node-details.h"
#include "node-findings.h"
#include "node-state.h"
#include "pool-state.h"
#include "conf/volumes.h"

enum { BUSY_MS = 20 }; /* pause before a busy node is asked again */

struct query {
  const struct volume *volume;
  int me; /* index of this machine in conf->nodes; -1: not listed */
  char *control;
  struct control_query exchange;
  int failed;    /* errno of the request; 0: no answer yet, or answered */
  json_t *entry; /* the volume's entry in the result; NULL until it is built */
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
measure_file (const struct volume *volume, struct stat *found)
{
  char *file = volume_file (volume->name, volume->conf);
  bool is_file = file != NULL &&
    pool_state_of (pools_of_volume (volume->conf)) != POOL_IS_HUNG &&
    stat (file, found) == 0 && S_ISREG (found->st_mode);

  free (file);
  return is_file;
}

/* Returns the space that the volume uses on the disk.  For a sparse file, this
 * is less than its size.
 */
static json_t *
used_json (const struct volume *volume)
{
  struct stat found;

  return measure_file (volume, &found)
    ? json_integer ((json_int_t) found.st_blocks * 512)
    : json_null ();
}

/* Returns the size of a volume whose node does not run.  For a device, this is
 * the size in the configuration.
 */
static json_t *
size_json (const struct volume *volume)
{
  const char *given = volume->conf != NULL ? conf_value (volume->conf, "size")
                                           : NULL;
  struct stat found;
  uint64_t size = 0;

  if (measure_file (volume, &found))
    size = (uint64_t) found.st_size;
  else if (given == NULL || values_size (given, &size) != NULL)
    size = 0;
  return size > 0 ? json_integer ((json_int_t) size) : json_null ();
}

/* Returns the name of the node that serves the volume, or NULL if this node
 * knows none.
 */
static const char *
server_of (const struct query *query, const json_t *status)
{
  const struct volume_conf *conf = query->volume->conf;
  struct node_state node = node_state_of (status);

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
                   query->control != NULL ? query->control : volume->name,
                   strerror (query->failed));
  return findings;
}

/* Returns why the volume lacks a healthy node or a second copy, or NULL. */
static const char *
main_problem (const struct volume *volume, const json_t *status,
              const struct findings *findings)
{
  if (status == NULL)
    return findings->first != NULL ? findings->first->text : NULL;
  return !node_details_of (status).is_healthy ||
      (node_state_of (status).state == STATE_SOLO &&
       volume->conf->node_count == CONF_NODES)
    ? node_details_of (status).reason
    : NULL;
}

/* Adds the keys that only a volume of a cluster has. */
static json_t *
with_placement (json_t *entry, const struct volume_conf *conf,
                const json_t *status)
{
  if (conf != NULL && conf->key != 0)
    json_object_update_new (
      entry,
      json_pack (
        "{s:[s, s*], s:b, s:b, s:O?}", "placement", conf->nodes[0].name,
        conf->node_count > 1 ? conf->nodes[1].name : NULL, "in_use",
        json_array_size (json_object_get (status, "active_clients")) > 0,
        "paused", string_at (status, "paused") != NULL, "direct_connections",
        json_object_get (status, "direct_connections")));
  return entry;
}

/* Adds the bytes of all requests of a KIND, or null if STATUS is NULL. */
static void
add_total (json_t *entry, const char *key, const json_t *status,
           const char *kind)
{
  const json_t *requests = json_object_get (status, "requests");

  json_object_set_new (
    entry, key,
    json_pack ("O?",
               json_object_get (json_object_get (requests, kind), "bytes")));
}

/* Makes the commands in the node's REASON complete, wherever ENTRY has it. */
static void
complete_advice (const struct query *query, json_t *entry, const char *reason)
{
  const struct volume_conf *conf = query->volume->conf;
  struct listed_volume volume = listed_volume (entry);
  json_auto_t *text = text_json (advice_complete (
    reason, volume.name, conf->nodes[query->me].name,
    conf->node_count == CONF_NODES ? conf->nodes[1 - query->me].name : NULL,
    (char[ADVICE_TEXT]){ "" }));

  list_foreach (problem, volume.problems)
    if (text_is (problem, "text", reason))
      json_object_set (problem, "text", text);
  if (volume.problem != NULL && strcmp (volume.problem, reason) == 0)
    json_object_set (entry, "problem", text);
}

/* STATUS is the node's answer, or NULL if there is none. */
static json_t *
volume_json (const struct query *query, const json_t *status)
{
  const struct volume *volume = query->volume;
  const char *state = NULL, *http = NULL;
  CLEANUP_FINDINGS struct findings findings = status != NULL
    ? findings_json_parse_node (status)
    : find_without_node (query);
  const char *problem = main_problem (volume, status, &findings);
  struct node_status node = node_details_parse (status);

  if (volume->conf != NULL) {
    state = query->me == -1 && problem == NULL ? "client" : NULL;
    http = query->me == -1 ? NULL : conf_value (volume->conf, "http");
  }
  if (status != NULL)
    state = text_at (status, "state");
  json_t *entry = json_pack (
    "{s:s, s:s?, s:o?, s:o, s:s?, s:O?, s:b, s:s?, s:s?, s:s?, s:O?, s:O?,"
    " s:O?, s:s, s:O?, s:o, s:b, s:O?, s:O?, s:b, s:b, s:b}",
    "volume", volume->name, "state", state, "size_bytes",
    status != NULL ? json_incref (json_object_get (status, "size_bytes"))
                   : size_json (volume),
    "used_bytes", used_json (volume), "served_by", server_of (query, status),
    "holder", json_object_get (status, "holder"), "healthy", problem == NULL,
    "problem", problem, "control", query->control, "http", http,
    "written_alone", json_object_get (status, "written_alone"), "snapshots",
    json_object_get (status, "snapshots"), "resync",
    json_object_get (status, "resync"), "pool", pools_of_volume (volume->conf),
    "mirrors", json_object_get (status, "mirrors"), "problems",
    findings_json (&findings), "peer_is_blank",
    node.reason == REASON_BLANK_THERE_NOT_CHOSEN, "peer",
    json_object_get (status, "peer"), "compared",
    json_object_get (status, "compared"), "serving", node.state.is_serving,
    "ready", node.state.is_ready, "available",
    node_findings_is_available (&node));

  if (status != NULL)
    complete_advice (query, entry, node_details_of (status).reason);
  json_object_set_new (entry, "checksums",
                       json_pack ("O?", json_object_get (status, "checksums")));
  add_total (entry, "read_bytes", status, "read");
  add_total (entry, "write_bytes", status, "write");
  return with_placement (entry, volume->conf, status);
}

/* --------------------------------------------------------------- asking */

static void
ask (struct query *query)
{
  json_t *request = json_pack ("{s:s}", "command", "status");

  query->failed = 0;
  if (!control_query_connect (&query->exchange, query->control, 0) ||
      !control_query_send (&query->exchange, request)) {
    query->failed = errno;
    control_query_end (&query->exchange);
  }
  json_decref (request);
}

static void
receive (struct query *query)
{
  json_t *status = control_query_receive (&query->exchange);

  if (status == NULL && errno == EAGAIN)
    return;
  query->entry = volume_json (
    query, text_at (status, "state")[0] != '\0' ? status : NULL);
  json_decref (status);
  control_query_end (&query->exchange);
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
    if (queries[i].me != -1 && queries[i].control != NULL)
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
      if (polled[i].revents != 0)
        receive (&queries[i]);
  }
}

json_t *
volumes_json (const struct volumes *volumes, int stop)
{
  size_t count = volumes->count;
  struct query *queries = calloc (count + 1, sizeof *queries);
  struct pollfd *polled = calloc (count + 1, sizeof *polled);
  json_t *list = json_array ();

  if (queries == NULL || polled == NULL) {
    json_decref (list);
    list = NULL;
    count = 0;
  }
  for (size_t i = 0; i < count; i++) {
    const struct volume *volume = &volumes->list[i];
    char host[CONF_HOST];

    queries[i] = (struct query){
      .volume = volume,
      .me = volume->conf != NULL ? conf_this_node (volume->conf, host) : -1,
      .control = volume_control (volume->name, volume->conf),
      .exchange = { .fd = -1 },
    };
  }
  ask_all (queries, polled, count, clock_ms () + VOLUMES_MS, stop);
  for (size_t i = 0; i < count; i++) {
    control_query_end (&queries[i].exchange);
    if (queries[i].entry == NULL)
      queries[i].entry = volume_json (&queries[i], NULL);
    json_array_append_new (list, queries[i].entry);
    free (queries[i].control);
  }
  free (queries);
  free (polled);
  return list;
}
