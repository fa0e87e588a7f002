/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * overview-json.c: renders an overview for the page, and for "health --json".
 */
#include "overview.h"

#include "base/json-lists.h"
#include "findings-json.h"

/* ------------------------------------------------------------------ verdict */

static json_t *
describe_problem (const struct problem *problem)
{
  json_t *json = findings_json_one (problem->finding);

  json_object_set_new (json, "severity",
                       json_string (verdict_severity_name (problem->severity)));
  if (problem->cause != NULL)
    json_object_set_new (json, "cause",
                         json_pack ("{s:s, s:s}", "kind",
                                    problem->cause->finding->kind, "subject",
                                    problem->cause->finding->subject));
  return json;
}

static json_t *
list_texts (const char *const *texts, size_t count)
{
  json_t *list = json_array ();

  for (size_t i = 0; i < count; i++)
    json_array_append_new (list, text_json (texts[i]));
  return list;
}

static json_t *
list_notes (const struct verdict *verdict)
{
  return list_texts ((const char *const *) verdict->notes, verdict->note_count);
}

static json_t *
list_problems (const struct verdict *verdict)
{
  json_t *list = json_array ();

  verdict_foreach (problem, verdict)
    if (problem->excuse == NULL)
      json_array_append_new (list, describe_problem (problem));
  return list;
}

static json_t *
list_causes (const struct verdict *verdict)
{
  json_t *list = json_array ();

  for (size_t i = 0; i < verdict->cause_count; i++) {
    const struct problem *cause = verdict->causes[i];
    json_t *json = describe_problem (cause);

    json_object_set_new (json, "affects",
                         list_texts (cause->affects, cause->affect_count));
    json_array_append_new (list, json);
  }
  return list;
}

static json_t *
list_states (const struct overview *overview)
{
  json_t *states = json_object ();

  for (size_t i = 0; i < overview->world.volume_count; i++) {
    const struct verdict_state *state = &overview->verdict.states[i];

    json_object_set_new (states, overview->world.volumes[i].name,
                         json_pack ("{s:s, s:s}", "state", state->name,
                                    "severity",
                                    verdict_severity_name (state->severity)));
  }
  return states;
}

static json_t *
list_pools (const struct verdict *verdict)
{
  json_t *list = json_array ();

  for (size_t i = 0; i < verdict->pool_count; i++) {
    const struct verdict_pool *pool = &verdict->pools[i];

    json_array_append_new (
      list,
      json_pack (
        "{s:s, s:o?, s:o, s:o, s:o?}", "pool", pool->name, "room_bytes",
        pool->has_room ? number_json (pool->room_bytes) : NULL,
        "promised_bytes", number_json (pool->promised_bytes), "snapshot_bytes",
        number_json (pool->snapshot_bytes), "rebuild_margin_bytes",
        pool->has_margin ? json_integer (pool->margin_bytes) : NULL));
  }
  return list;
}

/* -------------------------------------------------------------------- world */

static json_t *
describe_job (const struct world_job *job)
{
  json_t *json = json_pack ("{s:s, s:s, s:s, s:s, s:o, s:o}", "volume",
                            job->volume, "kind", world_job_name (job->kind),
                            "from", job->from, "to", job->to, "done_bytes",
                            number_json (job->done_bytes), "total_bytes",
                            number_json (job->total_bytes));

  if (job->bytes_per_second != 0)
    set_number (json, "bytes_per_second", job->bytes_per_second);
  if (job->is_stuck)
    json_object_set_new (json, "stuck", json_true ());
  return json;
}

static json_t *
list_jobs (const struct world *world)
{
  json_t *list = json_array ();

  for (size_t i = 0; i < world->job_count; i++)
    if (!world->jobs[i].has_ended)
      json_array_append_new (list, describe_job (&world->jobs[i]));
  return list;
}

/* The page also shows what decides nothing, as the host has reported it. */
static json_t *
describe_host (const struct overview *overview, size_t i)
{
  struct world_host host = overview->world.hosts[i];
  AUTO (strings,
        addresses) = lists_split (overview->sources.pair->nodes[i].address);
  enum fact fits = overview->verdict.rebuild_fits[i];
  json_t *json = json_pack (
    "{s:o, s:n, s:{}, s:o?, s:o*, s:o*}", "addresses",
    schema_render (AS (strings, &addresses)), "copies", "pools", "rebuild_fits",
    fits != FACT_UNKNOWN ? json_boolean (fits == FACT_YES) : NULL, "this",
    host.is_this ? json_true () : NULL, "report_age_s",
    host.has_age ? number_json (host.report_age_s) : NULL);

  host.id = NULL;
  host.stamp = 0;
  host.has_age = false;
  json_object_update_new (json, schema_render (AS (world_host, &host)));
  return json;
}

/* ---------------------------------------------------------------- the whole */

/* Returns the keys that both renderings have, with the causes at KEY. */
static json_t *
describe_common (const struct overview *overview, const char *key)
{
  const struct verdict *verdict = &overview->verdict;
  const struct world *world = &overview->world;

  return json_pack (
    "{s:s, s:o, s:o, s:o, s:o?, s:o, s:o}", "status",
    verdict_severity_name (verdict->status), key, list_causes (verdict),
    "notes", list_notes (verdict), "jobs", list_jobs (world), "queue",
    schema_render (AS (view_queue, &overview->sources.view.queue)), "hints",
    list_texts (world->hints, world->hint_count), "pools",
    list_pools (verdict));
}

static json_t *
render_whole (const void *at)
{
  const struct overview *overview = at;
  json_t *json = describe_common (overview, "causes"), *hosts = json_array ();

  for (size_t i = 0; i < overview->world.host_count; i++)
    json_array_append_new (hosts, describe_host (overview, i));
  json_object_update_new (
    json,
    json_pack ("{s:o, s:b, s:o, s:o, s:o, s:o?, s:o?}", "host",
               text_json (overview->world.here), "cluster",
               overview->world.is_cluster, "problems",
               list_problems (&overview->verdict), "states",
               list_states (overview), "hosts", hosts, "etcd",
               schema_render (AS (saved_etcd, &overview->sources.etcd)),
               "volumes", schema_render (AS (volume_rows, &overview->list))));
  return json;
}

static json_t *
render_summary (const void *at)
{
  const struct overview *overview = at;
  const struct world *world = &overview->world;
  json_t *json = describe_common (overview, "problems");
  uint64_t free_bytes = 0, total_bytes = 0;

  for (size_t i = 0; i < world->host_count; i++)
    vector_foreach (pool, world->hosts[i].pools) {
      free_bytes += pool->free_bytes;
      total_bytes += pool->total_bytes;
    }
  set_number (json, "hosts", world->host_count);
  set_number (json, "volumes", world->volume_count);
  set_number (json, "used_bytes", total_bytes - free_bytes);
  set_number (json, "free_bytes", free_bytes);
  return json;
}

static json_t *
render_causes (const void *at)
{
  const struct overview *overview = at;

  return json_pack (
    "{s:o?, s:o, s:o}", "problems",
    overview->sources.monitor.exists ? list_causes (&overview->verdict) : NULL,
    "states", list_states (overview), "notes", list_notes (&overview->verdict));
}

const struct schema overview_causes_schema = {
  .kind = SCHEMA_CUSTOM,
  .codec = &(const struct schema_codec){ .render = render_causes },
};
const struct schema overview_schema = {
  .kind = SCHEMA_CUSTOM,
  .codec = &(const struct schema_codec){ .render = render_summary },
};
const struct schema overview_whole_schema = {
  .kind = SCHEMA_CUSTOM,
  .codec = &(const struct schema_codec){ .render = render_whole },
};
