/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * meta-dump-json.c: what "duetctl dump-meta --json" prints.
 */
#include "base/json-values.h"
#include "base/schema-json.h"
#include "meta-dump.h"

static json_t *
generation_json (const struct generation *gen)
{
  return json_pack (
    "{s:o, s:o, s:s, s:o, s:o, s:o}", "epoch", number_json (gen->gen.epoch),
    "id", id_or_null_json (gen->gen.id), "kind",
    gen_kind_name ((enum gen_kind) gen->kind), "client",
    id_or_null_json (gen->client), "session",
    gen->client != 0 ? number_json (gen->session) : json_null (), "made",
    gen->made_s != 0 ? number_json (gen->made_s) : json_null ());
}

static json_t *
attempt_json (const struct gen_record *record)
{
  const struct generation *attempt = &record->attempt;

  if (attempt->kind == GEN_NONE)
    return json_null ();
  return json_pack ("{s:o, s:o, s:s, s:o}", "epoch",
                    number_json (attempt->gen.epoch), "id",
                    id_or_null_json (attempt->gen.id), "kind",
                    gen_kind_name ((enum gen_kind) attempt->kind), "revision",
                    number_json (record->attempt_revision));
}

static json_t *
history_json (const struct gen_record *record)
{
  json_t *history = json_array ();

  for (uint32_t i = 0; i < record->history_count; i++)
    json_array_append_new (history, generation_json (&record->history[i]));
  return history;
}

static json_t *
members_json (const struct gen_record *record)
{
  json_t *members = json_array ();

  if (record->history_count > 0)
    json_array_append_new (members, id_or_null_json (record->node));
  if (record->history_count > 0 && record->both)
    json_array_append_new (members, id_or_null_json (record->peer));
  return members;
}

/* Converts a size to JSON.  A size of 0 becomes null. */
static json_t *
size_json (uint64_t bytes)
{
  return bytes != 0 ? number_json (bytes) : json_null ();
}

static json_t *
record_json (const struct gen_record *record)
{
  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o, s:s, s:o, s:o, s:b, s:b, s:b, s:o, s:o, s:o,"
    " s:o}",
    "volume", id_or_null_json (record->volume), "node",
    id_or_null_json (record->node), "peer", id_or_null_json (record->peer),
    "size_bytes", number_json (record->size), "region_bytes",
    number_json (record->region_size), "data",
    gen_data_name ((enum data_state) record->data), "primary",
    id_or_null_json (record->primary), "members", members_json (record),
    "answered", (int) record->answered, "discard", (int) record->outdated,
    "has_data", (int) record->has_data, "history", history_json (record),
    "attempt", attempt_json (record), "made_bytes",
    size_json (record->made_size), "growing_to_bytes",
    size_json (record->grow_to));
}

static json_t *
disk_json (const struct meta_dump *dump)
{
  return json_pack ("{s:o, s:o, s:o}", "name",
                    text_or_null_json (dump->disk.name), "samples",
                    number_json (dump->disk.sample_count), "unreadable_bytes",
                    number_json (dump->unreadable_bytes));
}

static json_t *
slot_json (const struct dumped_slot *slot)
{
  bool valid = slot->reason == META_OK;

  return json_pack ("{s:s, s:b, s:o?, s:o?}", "state",
                    meta_reason_text (slot->reason), "newest", slot->is_newest,
                    "sequence", valid ? number_json (slot->sequence) : NULL,
                    "generation",
                    valid && slot->record.history_count > 0
                      ? generation_json (&slot->record.history[0])
                      : NULL);
}

static json_t *
map_json (const struct dumped_map *map)
{
  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o}", "pages", number_json (map->pages), "bad_pages",
    number_json (map->bad_pages), "regions", number_json (map->regions),
    "regions_set", number_json (map->regions_set), "dirty_bytes",
    number_json (map->dirty_bytes));
}

static json_t *
render (const void *at)
{
  const struct meta_dump *dump = at;
  bool usable = dump->reason == META_OK;

  return json_pack ("{s:o, s:b, s:s, s:[o, o], s:o?, s:o?, s:o?}", "file",
                    text_json (dump->file), "locked", dump->is_locked,
                    "superblock", meta_reason_text (dump->reason), "slots",
                    slot_json (&dump->slots[0]), slot_json (&dump->slots[1]),
                    "record", usable ? record_json (&dump->record) : NULL,
                    "disk", usable ? disk_json (dump) : NULL, "map",
                    usable ? map_json (&dump->map) : NULL);
}

const struct schema meta_dump_schema = {
  .kind = SCHEMA_CUSTOM,
  .codec = &(const struct schema_codec){ .render = render },
};
