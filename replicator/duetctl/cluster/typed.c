/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * typed.c: parses the record and the reports.
 */
#include "typed.h"

#include "base/json-values.h"

struct typed_record
typed_record (const json_t *record)
{
  return (struct typed_record){
    .revision = number_at (record, "revision"),
    .is_frozen = is_true (record, "frozen"),
    .hosts = json_object_get (record, "hosts"),
    .volumes = json_object_get (record, "volumes"),
  };
}

struct typed_host
typed_host (const json_t *host)
{
  return (struct typed_host){
    .name = text_at (host, "name"),
    .is_leaving = is_true (host, "leaving"),
  };
}

struct typed_entry
typed_entry (const json_t *entry)
{
  return (struct typed_entry){
    .name = text_at (entry, "name"),
    .pool = text_at (entry, "pool"),
    .id = text_at (entry, "id"),
    .serial = number_at (entry, "serial"),
    .is_filling = is_true (entry, "filling"),
  };
}

struct typed_next
typed_next (const json_t *entry)
{
  const json_t *next = json_object_get (entry, "next");

  return (struct typed_next){
    .owner = text_at (next, "owner"),
    .from = text_at (next, "from"),
    .to = text_at (next, "to"),
    .serial = number_at (next, "serial"),
  };
}

struct typed_copy
typed_copy (const json_t *copy)
{
  return (struct typed_copy){
    .serial = number_at (copy, "serial"),
    .bytes = number_at (copy, "bytes"),
    .size_bytes = number_at (copy, "size_bytes"),
    .alone_ms = number_at (copy, "alone_ms"),
    .reported_s = number_at (copy, "reported_s"),
    .is_in_sync = is_true (copy, "in_sync"),
    .is_in_use = is_true (copy, "in_use"),
  };
}

struct typed_spare
typed_spare (const json_t *spare)
{
  return (struct typed_spare){
    .key = text_at (spare, "key"),
    .name = text_at (spare, "name"),
    .host = text_at (spare, "host"),
    .file = text_at (spare, "file"),
    .reason = text_at (spare, "reason"),
    .bytes = number_at (spare, "bytes"),
    .waits = is_true (spare, "waits"),
    .is_whole = is_true (spare, "whole"),
    .is_redundant = is_true (spare, "redundant"),
  };
}
