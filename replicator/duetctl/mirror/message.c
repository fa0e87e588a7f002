/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * message.c: parses and formats the messages of protocol 1.
 */
#include "message.h"

static const char *const kinds[DO_KINDS] = {
  [DO_SURVEY] = "survey", [DO_TIDY] = "tidy", [DO_SNAPSHOT] = "snapshot",
  [DO_BEGIN] = "begin",   [DO_PLAN] = "plan", [DO_READ] = "read",
  [DO_END] = "end",
};

/* These return NULL for a value that a message leaves out. */
static json_t *
flag_or_none (bool flag)
{
  return flag ? json_true () : NULL;
}

static json_t *
number_if (bool is_sent, uint64_t number)
{
  return is_sent ? number_json (number) : NULL;
}

static const char *
text_or_none (const char *text)
{
  return text != NULL && text[0] != '\0' ? text : NULL;
}

struct message_request
message_request_of (const json_t *message)
{
  struct message_request request = {
    .id = text_at (message, "id"),
    .offset = number_at (message, "offset"),
    .end = number_at (message, "end"),
    .time = number_at (message, "time"),
    .since = number_at (message, "since"),
    .compares = is_true (message, "compare"),
    .keep = json_object_get (message, "keep"),
    .report = json_object_get (message, "report"),
    .sender = json_object_get (message, "sender"),
  };

  for (enum message_kind kind = DO_SURVEY; kind < DO_KINDS; kind++)
    if (text_is (message, "do", kinds[kind]))
      request.kind = kind;
  return request;
}

json_t *
message_request (struct message_request request)
{
  bool has_range = request.kind == DO_PLAN || request.kind == DO_READ;

  return json_pack (
    "{s:s, s:s*, s:o*, s:o*, s:o*, s:o*, s:o*, s:O*, s:O*, s:O*}", "do",
    kinds[request.kind], "id", request.id, "offset",
    number_if (has_range, request.offset), "end",
    number_if (has_range, request.end), "compare",
    has_range ? json_boolean (request.compares) : NULL, "since",
    number_if (request.kind == DO_PLAN, request.since), "time",
    number_if (request.keep != NULL, request.time), "keep", request.keep,
    "report", request.report, "sender", request.sender);
}

struct message_survey
message_survey_of (const json_t *message)
{
  return (struct message_survey){
    .volumes = json_object_get (message, "volumes"),
    .sender = json_object_get (message, "sender"),
    .root_keys = json_object_get (message, "root_keys"),
    .peer = text_at (message, "peer"),
    .time = number_at (message, "time"),
  };
}

json_t *
message_survey (struct message_survey survey)
{
  return json_pack ("{s:O*, s:O, s:s*, s:o, s:O*}", "root_keys",
                    survey.root_keys, "volumes", survey.volumes, "peer",
                    survey.peer, "time", number_json (survey.time), "sender",
                    survey.sender);
}

struct message_volume
message_volume_of (const json_t *volume)
{
  return (struct message_volume){
    .name = text_at (volume, "volume"),
    .id = text_at (volume, "id"),
    .group = text_at (volume, "group"),
    .only_on = text_at (volume, "only_on"),
    .settings = json_object_get (volume, "settings"),
    .is_stopped = json_is_null (json_object_get (volume, "id")),
    .is_written = is_true (volume, "written"),
    .origin = text_at (volume, "origin"),
    .changed_bytes = number_at (volume, "changed_bytes"),
  };
}

json_t *
message_volume (struct message_volume volume)
{
  return json_pack (
    "{s:s, s:s*, s:O*, s:s?, s:s, s:o*, s:s*, s:o*}", "volume", volume.name,
    "only_on", text_or_none (volume.only_on), "settings", volume.settings, "id",
    text_or_none (volume.id), "group", volume.group, "written",
    flag_or_none (volume.is_written), "origin", text_or_none (volume.origin),
    "changed_bytes",
    number_if (volume.changed_bytes != 0, volume.changed_bytes));
}

json_t *
message_find_id (const json_t *volumes, const char *id)
{
  return list_find (volumes, "id", id);
}

json_t *
message_find_name (const json_t *volumes, const char *name)
{
  return list_find (volumes, "volume", name);
}

struct message_snapshot
message_snapshot_of (const json_t *answer, const char *id)
{
  const json_t *snapshot = json_object_get (answer, id);

  return (struct message_snapshot){ number_at (snapshot, "size"),
                                    json_object_get (snapshot, "guest") };
}

json_t *
message_snapshot (struct message_snapshot snapshot)
{
  return json_pack ("{s:o, s:O?}", "size", number_json (snapshot.size), "guest",
                    snapshot.guest);
}

struct message_guest
message_guest_of (const json_t *guest)
{
  return (struct message_guest){ number_at (guest, "number"),
                                 is_true (guest, "container"),
                                 text_at (guest, "text") };
}

json_t *
message_guest (struct message_guest guest)
{
  return json_pack ("{s:o, s:b, s:o}", "number", number_json (guest.number),
                    "container", guest.is_container, "text",
                    text_json (guest.text));
}

struct message_plan
message_plan_of (const json_t *message)
{
  return (struct message_plan){ is_true (message, "compare"),
                                number_at (message, "bytes") };
}

json_t *
message_plan (struct message_plan plan)
{
  return json_pack ("{s:b, s:o}", "compare", plan.compares, "bytes",
                    number_json (plan.bytes));
}

struct message_data
message_data_of (const json_t *message)
{
  return (struct message_data){
    .ranges = json_object_get (message, "ranges"),
    .sum = text_at (message, "sum"),
    .next = number_at (message, "next"),
    .left_bytes = number_at (message, "left"),
  };
}

json_t *
message_data (struct message_data data)
{
  return data.ranges != NULL
    ? json_pack ("{s:O, s:s}", "ranges", data.ranges, "sum", data.sum)
    : json_pack ("{s:o, s:o}", "next", number_json (data.next), "left",
                 number_json (data.left_bytes));
}

struct message_end
message_end_of (const json_t *message)
{
  return (struct message_end){
    .report = json_object_get (message, "report"),
    .errors = json_object_get (message, "errors"),
    .different_bytes = number_at (message, "different_bytes"),
    .is_idle = is_true (message, "idle"),
    .is_retired = is_true (message, "retired"),
    .is_busy = is_true (message, "busy"),
    .is_damaged = is_true (message, "damaged"),
    .is_complete = is_true (message, "complete"),
    .returned = json_object_get (message, "returned"),
    .staying = json_object_get (message, "staying"),
  };
}

/* The answer in a return, which has "staying", is no request. */
json_t *
message_end (struct message_end end)
{
  return json_pack (
    "{s:s*, s:O*, s:O*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:O*, s:O*}", "do",
    end.staying == NULL ? kinds[DO_END] : NULL, "report", end.report, "errors",
    end.errors, "different_bytes",
    number_if (end.different_bytes != 0, end.different_bytes), "idle",
    flag_or_none (end.is_idle), "retired", flag_or_none (end.is_retired),
    "busy", flag_or_none (end.is_busy), "damaged",
    flag_or_none (end.is_damaged), "complete", flag_or_none (end.is_complete),
    "returned", end.returned, "staying", end.staying);
}
