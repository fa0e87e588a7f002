/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ask-json.c: the requests to a node, for callers that still use JSON.
 */
#include "await.h"
#include "pool.h"

#define rendered(name, call)           \
  ({                                   \
    AUTO (name, value) = call;         \
    schema_render (AS (name, &value)); \
  })

static json_t *
join (struct node_result result, json_t *answer)
{
  if (!result.is_refused)
    return answer;
  json_decref (answer);
  return schema_render (AS (node_result, &result));
}

json_t *
ask (const char *path, json_t *request)
{
  bool has_range = has_key (request, "offset");
  AUTO (node_request, typed) = node_request_take (request);
  AUTO (raw, answer) = {};

  typed.has_range = has_range;
  struct node_result result = ask_typed (path, &typed, AS (raw, &answer));

  return join (result, schema_render (AS (raw, &answer)));
}

json_t *
ask_quietly (const char *path, json_t *request)
{
  complain_silence (true);
  json_t *answer = ask (path, request);

  complain_silence (false);
  return answer;
}

json_t *
ask_check_answer (json_t *answer, int *status)
{
  *status = ask_check_answer_typed (node_result_take (json_incref (answer)));
  if (*status == EXIT_OK)
    return answer;
  json_decref (answer);
  return NULL;
}

json_t *
ask_and_check (const char *path, json_t *request, int *status)
{
  return ask_check_answer (ask (path, request), status);
}

int
ask_to (const char *path, json_t *request)
{
  int status;

  json_decref (ask_and_check (path, request, &status));
  return status;
}

json_t *
ask_promote (const char *path, bool any_copy, int *status)
{
  AUTO (raw, answer) = {};

  *status = ask_promote_typed (path, any_copy, AS (raw, &answer));
  return schema_render (AS (raw, &answer));
}

json_t *
ask_for_status (const char *path, int *status)
{
  return rendered (node_status, ask_for_status_typed (path, status));
}

json_t *
ask_status_quietly (const char *path)
{
  return rendered (node_status, ask_status_quietly_typed (path));
}

json_t *
ask_progress (const char *path, int *status)
{
  return rendered (node_status, ask_progress_typed (path, status));
}

json_t *
ask_snapshots_quietly (const char *control)
{
  AUTO (snapshot_list, list) = ask_snapshots_quietly_typed (control);

  return list.exists ? schema_render (AS (snapshot_items, &list.items)) : NULL;
}

json_t *
ask_volume (const char *volume, json_t *request)
{
  AUTO (node_request, typed) = node_request_take (request);
  AUTO (raw, answer) = {};

  ask_volume_typed (volume, &typed, AS (raw, &answer));
  return schema_render (AS (raw, &answer));
}

json_t *
ask_volume_current (const char *volume, json_t *request)
{
  AUTO (node_request, typed) = node_request_take (request);
  AUTO (raw, answer) = {};

  ask_volume_current_typed (volume, &typed, AS (raw, &answer));
  return schema_render (AS (raw, &answer));
}

const char *
switchover_target (const char *to, const json_t *node)
{
  AUTO (node_status, status) = node_status_take (json_incref ((json_t *) node));

  return switchover_target_typed (to, &status);
}

json_t *
switchover_ask (const char *path, const char *to, bool end_plain)
{
  AUTO (node_done, done) = {};
  struct node_result result = switchover_ask_typed (path, to, end_plain, &done);

  return join (result, schema_render (AS (node_done, &done)));
}

int
switchover_here (const char *path, const json_t *node)
{
  struct node_state state = node_state_of (node);

  return switchover_here_typed (path, &state);
}

json_t *
present_confirm (const char *path, json_t *node, int *status)
{
  AUTO (node_status, typed) = node_status_take (node);

  present_confirm_typed (path, &typed, status);
  return schema_render (AS (node_status, &typed));
}

json_t *
present_status (const char *path, int *status)
{
  return rendered (node_status, present_status_typed (path, status));
}

json_t *
await_node (const struct await *wait)
{
  return rendered (node_status, await_node_typed (wait));
}

json_t *
volume_ask_status (const char *name, const struct volume_conf *conf)
{
  return rendered (node_status, volume_ask_status_typed (name, conf));
}

json_t *
find_node_status (const char *volume)
{
  return rendered (node_status, find_node_status_typed (volume));
}

void
progress_show_waiting (struct progress *progress, const json_t *status)
{
  AUTO (node_status,
        typed) = node_status_take (json_incref ((json_t *) status));

  progress_show_waiting_typed (progress, &typed);
}

json_t *
pool_list (const struct volume_conf *conf)
{
  return rendered (strings, pool_list_typed (conf));
}

json_t *
pool_measure (const struct volume_conf *conf, const char *pool,
              const char *host)
{
  return rendered (pool_facts, pool_measure_typed (conf, pool, host));
}
