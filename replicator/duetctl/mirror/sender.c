/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.c: tells the members of a pair or cluster from its retired hosts.
 */
#include "sender.h"

#include "base/id-text.h"
#include "duetctl/record/record.h"

#define SELF sender
SCHEMA_STRUCT (sender, OBJECT, FIELD_EXISTS (exists), FIELD (host, "host"),
               FIELD (pair, "pair"),
               FIELD (revision, "revision", .always = true),
               FIELD_OF (strings, hosts, "hosts", .always = true),
               FIELD_OF (strings, retired, "retired", .always = true),
               FIELD_UNKNOWN (unknown));
#undef SELF

static char *
copy_id (uint64_t id)
{
  return lists_copy_text (id_text (id, (char[ID_TEXT]){ "" }));
}

struct sender
sender_describe (void)
{
  const struct record *record = record_stored ();

  if (record->id == 0 || record_own_id () == 0)
    return (struct sender){};
  struct sender sender = { true, copy_id (record_own_id ()),
                           copy_id (record->id), .revision = record->revision };

  for (size_t i = 0; i < record->host_count; i++)
    vector_add (&sender.hosts, copy_id (record->hosts[i].id));
  for (size_t i = 0; i < record->retired_count; i++)
    vector_add (&sender.retired, copy_id (record->retired[i].id));
  return sender;
}

/* The other site chooses the input, so this keeps only as much as is valid. */
static struct strings
copy_ids (struct strings ids)
{
  struct strings copy = {};

  vector_foreach (id, ids)
    if (copy.count < RETIRED_MAX && (*id)[0] != '\0')
      vector_add (&copy, copy_id (strtoull (*id, NULL, 16)));
  return copy;
}

bool
sender_admit (struct sender *known, const struct sender *sender)
{
  if (!sender->exists)
    return known->retired.count == 0;
  if (!known->exists || strcmp (known->pair, sender->pair) != 0 ||
      sender->revision > known->revision) {
    sender_clear (known);
    *known = (struct sender){
      .exists = true,
      .pair = copy_id (strtoull (sender->pair, NULL, 16)),
      .revision = sender->revision,
      .hosts = copy_ids (sender->hosts),
      .retired = copy_ids (sender->retired),
    };
  }
  return !lists_has_text (known->retired, sender->host);
}

bool
sender_must_report (const struct mirror_report *report)
{
  const struct record *record = record_stored ();

  return record->retired_count > 0 && report->has_retired &&
    !lists_has_text (report->retired,
                     id_text (record->retired[0].id, (char[ID_TEXT]){ "" }));
}
