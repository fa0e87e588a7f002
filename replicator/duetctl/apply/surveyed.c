/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * surveyed.c: parses the survey of a host.
 */
#include "surveyed.h"

#include "base/json-lists.h"

struct surveyed_host
surveyed_host (const json_t *survey)
{
  return (struct surveyed_host){
    .is_applying = is_true (survey, "applying"),
    .key_name = string_at (survey, "key_name"),
    .files = json_object_get (survey, "files"),
    .proxies = json_object_get (survey, "proxies"),
    .volumes = json_object_get (survey, "volumes"),
  };
}

struct surveyed_volume
surveyed_volume (const json_t *volume)
{
  return (struct surveyed_volume){
    .skipped = string_at (volume, "skipped"),
    .refused = string_at (volume, "refused"),
    .text = text_at (volume, "text"),
    .id_text = text_at (volume, "id"),
    .id = id_at (volume, "id"),
    .is_examined = has_key (volume, "has_copy"),
    .edits = is_true (volume, "edits"),
    .converts = is_true (volume, "converts"),
    .has_copy = is_true (volume, "has_copy"),
    .runs = is_true (volume, "runs"),
    .has_old_keys = is_true (volume, "old_keys"),
    .hosts = json_object_get (volume, "hosts"),
    .own = json_object_get (volume, "own"),
    .node = json_object_get (volume, "node"),
    .proxy = json_object_get (volume, "proxy"),
    .status = json_object_get (volume, "status"),
  };
}
