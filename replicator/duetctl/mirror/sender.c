/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.c: tells the members of a pair or cluster from its retired hosts.
 */
#include "sender.h"

#include "base/json-lists.h"
#include "duetctl/record/record.h"

/* What a sender describes, or what the catalog has kept of that. */
struct known {
  const char *host, *pair;
  uint64_t revision;
  json_t *hosts, *retired;
};

static struct known
known_of (const json_t *json)
{
  return (struct known){
    .host = text_at (json, "host"),
    .pair = text_at (json, "pair"),
    .revision = number_at (json, "revision"),
    .hosts = json_object_get (json, "hosts"),
    .retired = json_object_get (json, "retired"),
  };
}

json_t *
sender_describe (void)
{
  const struct record *record = record_stored ();

  if (record->id == 0 || record_own_id () == 0)
    return NULL;
  json_t *hosts = json_array (), *retired = json_array ();

  for (size_t i = 0; i < record->host_count; i++)
    json_array_append_new (hosts, id_json (record->hosts[i].id));
  for (size_t i = 0; i < record->retired_count; i++)
    json_array_append_new (retired, id_json (record->retired[i].id));
  return json_pack ("{s:o, s:o, s:o, s:o, s:o}", "host",
                    id_json (record_own_id ()), "pair", id_json (record->id),
                    "revision", number_json (record->revision), "hosts", hosts,
                    "retired", retired);
}

/* The other site chooses the input, so this keeps only as much as is valid. */
static json_t *
copy_ids (const json_t *ids)
{
  json_t *copy = json_array ();

  list_foreach (id, ids)
    if (id_i < RETIRED_MAX && json_is_string (id))
      json_array_append_new (
        copy, id_json (strtoull (json_string_value (id), NULL, 16)));
  return copy;
}

bool
sender_admit (json_t **known, const json_t *sender)
{
  struct known old = known_of (*known), sent = known_of (sender);

  if (sender == NULL)
    return json_array_size (old.retired) == 0;
  if (strcmp (old.pair, sent.pair) != 0 || sent.revision > old.revision) {
    json_decref (*known);
    *known = json_pack (
      "{s:o, s:o, s:o, s:o}", "pair", id_json (strtoull (sent.pair, NULL, 16)),
      "revision", number_json (sent.revision), "hosts", copy_ids (sent.hosts),
      "retired", copy_ids (sent.retired));
  }
  return !list_has_text (sender_retired (*known), sent.host);
}

json_t *
sender_retired (const json_t *known)
{
  return known_of (known).retired;
}

bool
sender_must_report (const json_t *reported)
{
  const struct record *record = record_stored ();

  return record->retired_count > 0 && reported != NULL &&
    !list_has_text (reported,
                    id_text (record->retired[0].id, (char[ID_TEXT]){ "" }));
}
