/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rows-json.c: the JSON of the list of volumes.  listed.c parses it again.
 */
#include <errno.h>

#include "base/json-lists.h"
#include "findings-json.h"
#include "rows.h"

bool
rows_send_request (struct control_query *query)
{
  json_auto_t *request = json_pack ("{s:s}", "command", "status");

  return control_query_send (query, request);
}

bool
rows_receive_status (struct control_query *query, struct volume_row *row)
{
  json_auto_t *status = control_query_receive (query);

  if (status == NULL && errno == EAGAIN)
    return false;
  if (text_at (status, "state")[0] != '\0') {
    row->answer = json_incref (status);
    row->status = node_details_parse (status);
    row->findings = findings_json_parse_node (status);
  }
  return true;
}

void
rows_free_answer (struct volume_row *row)
{
  json_decref (row->answer);
}

/* These return NULL for an unknown value. */

static json_t *
size_json (int64_t bytes)
{
  return bytes >= 0 ? json_integer (bytes) : NULL;
}

static json_t *
known_text_json (const char *text)
{
  return text != NULL ? text_json (text) : NULL;
}

static json_t *
describe_row (const struct volume_row *row)
{
  const struct row_facts *facts = &row->facts;
  const struct node_status *status = &row->status;
  const json_t *answer = row->answer;
  bool answers = status->state_name != NULL;
  json_t *json = json_pack (
    "{s:s, s:s?, s:o?, s:o?, s:s?, s:O?, s:b, s:o?, s:o?, s:o?, s:O?, s:O?,"
    " s:O?, s:o, s:O?, s:o, s:b, s:O?, s:O?, s:b, s:b, s:b, s:O?, s:o?, s:o?}",
    "volume", row->name, "state", row->state, "size_bytes",
    size_json (facts->size_bytes), "used_bytes", size_json (facts->used_bytes),
    "served_by", facts->served_by, "holder", json_object_get (answer, "holder"),
    "healthy", facts->is_healthy, "problem", known_text_json (facts->problem),
    "control", known_text_json (row->control), "http",
    known_text_json (row->http), "written_alone",
    json_object_get (answer, "written_alone"), "snapshots",
    json_object_get (answer, "snapshots"), "resync",
    json_object_get (answer, "resync"), "pool", text_json (row->pool),
    "mirrors", json_object_get (answer, "mirrors"), "problems",
    findings_json (&row->findings), "peer_is_blank",
    status->reason == REASON_BLANK_THERE_NOT_CHOSEN, "peer",
    json_object_get (answer, "peer"), "compared",
    json_object_get (answer, "compared"), "serving", status->state.is_serving,
    "ready", status->state.is_ready, "available", facts->is_available,
    "checksums", json_object_get (answer, "checksums"), "read_bytes",
    answers ? number_json (status->read_bytes) : NULL, "write_bytes",
    answers ? number_json (status->write_bytes) : NULL);

  if (row->hosts[0] != NULL)
    json_object_update_new (
      json,
      json_pack ("{s:[s, s*], s:b, s:b, s:O?}", "placement", row->hosts[0],
                 row->hosts[1], "in_use", status->has_clients, "paused",
                 status->state.is_paused, "direct_connections",
                 json_object_get (answer, "direct_connections")));
  if (row->is_reported)
    set_number (json, "report_age_s", row->report_age_s);
  return json;
}

json_t *
rows_json (const struct volume_rows *rows)
{
  json_t *list = rows->list != NULL ? json_array () : NULL;

  rows_foreach (row, rows)
    json_array_append_new (list, describe_row (row));
  return list;
}
