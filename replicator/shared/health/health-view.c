/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health-view.c: parses the overview and the reports of nodes.
 */
#include "health-view.h"

#include <stdlib.h>

#include "base/host-names.h"
#include "base/json-lists.h"
#include "node-details.h"
#include "node-state.h"
#include "problems.h"

struct health_host
health_host_of (const json_t *json)
{
  const json_t *offset = json_object_get (json, "clock_offset_s");

  struct health_host host = {
    .name = text_at (json, "host"),
    .version = string_at (json, "version"),
    .is_up = text_is (json, "state", "away") ? FACT_NO
      : text_is (json, "state", "unknown")   ? FACT_UNKNOWN
                                             : FACT_YES,
    .is_this = is_true (json, "this"),
    .is_in_maintenance = has_key (json, "maintenance"),
    .is_returning = is_true (json, "returning"),
    .report_age_s = number_at (json, "report_age_s"),
    .has_clock = json_is_integer (offset),
    .clock_offset_s = json_integer_value (offset),
  };
  object_foreach (name, pool, json_object_get (json, "pools"))
    if (host.pool_count < HEALTH_POOLS)
      host.pools[host.pool_count++] = (struct health_pool){
        name,
        text_at (pool, "folder"),
        number_at (pool, "free_bytes"),
        number_at (pool, "total_bytes"),
        has_key (pool, "rebuild_margin_bytes"),
        json_integer_value (json_object_get (pool, "rebuild_margin_bytes"))
      };
  return host;
}

/* NODE is an entry of the list of volumes, or the reported part of one. */
static enum fact
parse_node (const json_t *node)
{
  if (has_key (node, "available"))
    return is_true (node, "available") ? FACT_YES : FACT_NO;
  /* The entry of a node that does not answer has only a state. */
  struct node_state state = node_state_of (node);

  if (node != NULL && (!state.answers || state.state == STATE_FAILED))
    return FACT_NO;
  return FACT_UNKNOWN;
}

/* Each host of a pair has a copy.  Only one of two names may have a domain. */
static bool
has_copy (const json_t *entry, const char *host)
{
  list_foreach (one, json_object_get (entry, "placement"))
    if (names_is_host (json_string_value (one), host))
      return true;
  return !has_key (entry, "placement") && !text_is (entry, "state", "client");
}

static void
parse_volume (const struct health_view *view, struct health_volume *volume,
              const json_t *entry, const json_t *nodes)
{
  const json_t *first = json_array_get (json_object_get (entry, "problems"), 0);

  *volume = (struct health_volume){
    .name = text_at (entry, "volume"),
    .pool = text_at (entry, "pool"),
    .problem = string_at (first, "text"),
    .bytes = number_at (entry, "used_bytes"),
    .snapshot_bytes = node_details_snapshots (entry).disk_bytes,
    .size_bytes = number_at (entry, "size_bytes"),
  };
  for (size_t i = 0; i < view->host_count; i++) {
    const json_t *node = json_object_get (nodes, view->hosts[i].name);

    if (volume->copy_count == CONF_NODES ||
        !has_copy (entry, view->hosts[i].name))
      continue;
    if (number_at (node, "bytes") > volume->bytes)
      volume->bytes = number_at (node, "bytes");
    if (number_at (node, "bytes") >
        number_at (node, "used_bytes") + volume->snapshot_bytes)
      volume->snapshot_bytes = number_at (node, "bytes") -
        number_at (node, "used_bytes");
    if (i == view->me)
      node = entry;
    struct node_state state = node_state_of (node);

    volume->copies[volume->copy_count++] = (struct health_copy){
      .host = i,
      .is_available = i == view->me ||
          view->hosts[i].report_age_s <= HEALTH_AGE_S
        ? parse_node (node)
        : FACT_UNKNOWN,
      .has_unreadable_blocks = problems_find (
                                 json_object_get (node, "problems"),
                                 PROBLEM_UNREADABLE, NULL) != NULL,
      .is_current = state.is_in_charge || state.state == STATE_BACKUP ||
        state.state == STATE_CANDIDATE,
      .is_alone = state.state == STATE_SOLO,
    };
  }
}

static void
parse_job (struct health_view *view, const json_t *job)
{
  for (size_t i = 0; i < view->volume_count; i++) {
    struct health_volume *volume = &view->volumes[i];

    if (!text_is (job, "volume", volume->name))
      continue;
    if ((text_is (job, "kind", "move") || text_is (job, "kind", "create")) &&
        !is_true (job, "stuck"))
      volume->change = text_at (job, "kind");
    if (!text_is (job, "kind", "rebuild"))
      continue;
    volume->is_rebuilding = true;
    volume->rebuilt_bytes = number_at (job, "done_bytes");
    volume->rebuild_bytes_per_second = number_at (job, "bytes_per_second");
  }
}

bool
health_view_parse (struct health_view *view, const json_t *overview,
                   const json_t *nodes)
{
  const json_t *volumes = json_object_get (overview, "volumes");

  *view = (struct health_view){
    .is_cluster = is_true (overview, "cluster"),
    .me = CONF_HOSTS,
    .volumes = calloc (json_array_size (volumes) + 1, sizeof *view->volumes),
  };
  if (view->volumes == NULL)
    return false;
  list_foreach (host, json_object_get (overview, "hosts")) {
    if (host_i >= CONF_HOSTS)
      continue;
    view->hosts[view->host_count++] = health_host_of (host);
    view->me = view->hosts[host_i].is_this ? host_i : view->me;
  }
  list_foreach (entry, volumes)
    parse_volume (view, &view->volumes[view->volume_count++], entry,
                  json_object_get (nodes, text_at (entry, "volume")));
  list_foreach (job, json_object_get (overview, "jobs"))
    parse_job (view, job);
  return true;
}
