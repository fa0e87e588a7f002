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
  json_t *retired = json_array ();

  for (size_t i = 0; i < record->retired_count; i++)
    json_array_append_new (retired, id_json (record->retired[i].id));
  return json_pack ("{s:o, s:o, s:o, s:o}", "host", id_json (record_own_id ()),
                    "pair", id_json (record->id), "revision",
                    number_json (record->revision), "retired", retired);
}

/* The other site chooses the input, so this keeps only as much as is valid. */
static json_t *
copy_record (const json_t *sender)
{
  json_t *retired = json_array ();

  list_foreach (id, json_object_get (sender, "retired"))
    if (id_i < RETIRED_MAX && json_is_string (id))
      json_array_append_new (
        retired, id_json (strtoull (json_string_value (id), NULL, 16)));
  return json_pack ("{s:o, s:o, s:o}", "pair",
                    id_json (strtoull (text_at (sender, "pair"), NULL, 16)),
                    "revision", number_json (number_at (sender, "revision")),
                    "retired", retired);
}

bool
sender_admit (json_t *catalog, const json_t *sender)
{
  const json_t *known = json_object_get (catalog, "record");

  if (sender == NULL)
    return true;
  if (text_is (known, "pair", text_at (sender, "pair")) &&
      number_at (sender, "revision") <= number_at (known, "revision"))
    return !list_has_text (json_object_get (known, "retired"),
                           text_at (sender, "host"));
  json_object_set_new (catalog, "record", copy_record (sender));
  return true;
}
