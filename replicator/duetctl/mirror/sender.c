/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.c: tells the members of a pair or cluster from its retired hosts.
 */
#include "sender.h"

#include "base/json-lists.h"
#include "duetctl/record/record.h"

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

/* Returns the members of RECORD that are HOST, or that are in SEEN. */
static json_t *
seen_members (const json_t *record, const json_t *seen, const char *host)
{
  json_t *members = json_array ();

  list_foreach (id, json_object_get (record, "hosts"))
    if (json_is_string (id) &&
        (strcmp (json_string_value (id), host) == 0 ||
         list_has_text (seen, json_string_value (id))))
      json_array_append (members, id);
  return members;
}

static bool
admits_older_release (const json_t *known)
{
  size_t hosts = json_array_size (json_object_get (known, "hosts"));

  return hosts == 0 ||
    json_array_size (json_object_get (known, "retired")) == 0 ||
    json_array_size (json_object_get (known, "seen")) < hosts;
}

bool
sender_admit (json_t *catalog, const json_t *sender)
{
  json_t *known = json_object_get (catalog, "record");
  json_auto_t *seen = json_incref (json_object_get (known, "seen"));

  if (sender == NULL)
    return admits_older_release (known);
  if (!text_is (known, "pair", text_at (sender, "pair")) ||
      number_at (sender, "revision") > number_at (known, "revision")) {
    known = json_pack ("{s:o, s:o, s:o, s:o}", "pair",
                       id_json (id_at (sender, "pair")), "revision",
                       number_json (number_at (sender, "revision")), "hosts",
                       copy_ids (json_object_get (sender, "hosts")), "retired",
                       copy_ids (json_object_get (sender, "retired")));
    json_object_set_new (catalog, "record", known);
  }
  json_object_set_new (known, "seen",
                       seen_members (known, seen, text_at (sender, "host")));
  return !list_has_text (json_object_get (known, "retired"),
                         text_at (sender, "host"));
}

void
sender_forget_seen (json_t *catalog)
{
  json_object_del (json_object_get (catalog, "record"), "seen");
}

json_t *
sender_report (const json_t *catalog)
{
  return json_incref (
    json_object_get (json_object_get (catalog, "record"), "retired"));
}

/* The report of an older release has no such key. */
bool
sender_must_report (const json_t *report)
{
  const struct record *record = record_stored ();

  return record->retired_count > 0 && has_key (report, "retired") &&
    !list_has_text (json_object_get (report, "retired"),
                    id_text (record->retired[0].id, (char[ID_TEXT]){ "" }));
}
