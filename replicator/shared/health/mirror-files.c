/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror-files.c: parses and formats the files in a mirror's folder.
 */
#include "mirror-files.h"

#include "base/json-lists.h"

static json_t *
number_or_none (uint64_t number)
{
  return number != 0 ? number_json (number) : NULL;
}

struct mirror_settings
mirror_file_settings (const json_t *content)
{
  json_t *volumes = json_object_get (content, "volumes");

  return (struct mirror_settings){
    .is_valid = has_key (content, "interval_s"),
    .interval_s = number_at (content, "interval_s"),
    .rate = number_at (content, "rate"),
    .retain = json_object_get (content, "retain"),
    .volumes = json_is_array (volumes) ? volumes : NULL,
    .ids = json_object_get (content, "ids"),
    .hosts = json_object_get (content, "hosts"),
    .key_after = text_at (content, "key_after"),
  };
}

struct mirror_report
mirror_file_report (const json_t *content)
{
  return (struct mirror_report){
    .volumes = json_object_get (content, "volumes"),
    .retired = json_object_get (content, "retired"),
    .logins = json_object_get (content, "logins"),
    .time = number_at (content, "time"),
    .interval_s = number_at (content, "interval_s"),
    .received = number_at (content, "received"),
    .error = text_at (content, "error"),
    .warning = string_at (content, "warning"),
  };
}

json_t *
mirror_file_pack_report (struct mirror_report report)
{
  return json_pack ("{s:O*, s:o, s:O*, s:o?, s:s?, s:O}", "logins",
                    report.logins, "time", number_json (report.time), "retired",
                    report.retired, "interval_s",
                    number_or_none (report.interval_s), "error", report.error,
                    "volumes", report.volumes);
}

bool
mirror_file_amend_report (json_t *content, struct mirror_report changes)
{
  return json_object_update_new (
           content,
           json_pack ("{s:o*, s:o*, s:o*}", "received",
                      number_or_none (changes.received), "error",
                      changes.error != NULL ? text_json (changes.error) : NULL,
                      "warning",
                      changes.warning != NULL ? text_json (changes.warning)
                                              : NULL)) == 0;
}

struct mirror_volume
mirror_file_volume (const json_t *volume)
{
  return (struct mirror_volume){
    .id = text_at (volume, "id"),
    .name = text_at (volume, "volume"),
    .copy = text_at (volume, "copy"),
    .error = text_at (volume, "error"),
    .warning = text_at (volume, "warning"),
    .added = number_at (volume, "added"),
    .newest = number_at (volume, "newest"),
    .made = number_at (volume, "state"),
    .took_s = number_at (volume, "took_s"),
    .left_bytes = number_at (volume, "left_bytes"),
    .left_s = number_at (volume, "left_s"),
    .is_deleted = is_true (volume, "deleted"),
    .is_promoted = is_true (volume, "promoted"),
  };
}

json_t *
mirror_file_pack_volume (struct mirror_volume volume)
{
  return json_pack (
    "{s:o, s:s*, s:b, s:b, s:o, s:s, s:s, s:s, s:o, s:s*, s:o*, s:o*, s:o*}",
    "state", number_json (volume.made), "warning", volume.warning, "deleted",
    volume.is_deleted, "promoted", volume.is_promoted, "newest",
    number_json (volume.newest), "id", volume.id, "volume", volume.name, "copy",
    volume.copy, "added", number_json (volume.added), "error", volume.error,
    "took_s", number_or_none (volume.took_s), "left_s",
    number_or_none (volume.left_s), "left_bytes",
    number_or_none (volume.left_bytes));
}

json_t *
mirror_file_find_id (const json_t *volumes, const char *id)
{
  return list_find (volumes, "id", id);
}

json_t *
mirror_file_find_copy (const json_t *volumes, const char *copy)
{
  return list_find (volumes, "copy", copy);
}

struct mirror_verified
mirror_file_verified (const json_t *content)
{
  return (struct mirror_verified){ number_at (content, "time"),
                                   string_at (content, "problem") };
}

json_t *
mirror_file_pack_verified (struct mirror_verified verified)
{
  return json_pack ("{s:o*, s:s*}", "time", number_or_none (verified.time),
                    "problem", verified.problem);
}
