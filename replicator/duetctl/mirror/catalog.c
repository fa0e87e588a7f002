/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catalog.c: keeps the catalog and the snapshots of the copies in step.  The
 * pair is not trusted: it can add states, but only retain.c removes them.
 */
#include <time.h>
#include <unistd.h>

#include "catalog.h"
#include "copy.h"
#include "duetctl/run.h"
#include "node.h"
#include "retain.h"

enum { GROUP_MAX = CONF_VOLUME, GUEST_FILE = 2 * CONF_VOLUME };

static json_t *
entries_of (const struct mirror *mirror)
{
  return json_object_get (mirror->catalog, "volumes");
}

bool
catalog_is_mirrored (const json_t *entry)
{
  return json_object_get (entry, "deleted") == NULL &&
    json_object_get (entry, "promoted") == NULL;
}

uint64_t
catalog_newest (const json_t *entry)
{
  const json_t *states = json_object_get (entry, "states");

  return mirror_number_at (states, json_array_size (states) - 1);
}

json_t *
catalog_report (const struct mirror *mirror)
{
  static const char *const keys[] = { "id",     "volume",     "copy",
                                      "added",  "error",      "took_s",
                                      "left_s", "left_bytes", NULL };
  json_t *entry, *volumes = json_array ();
  size_t i;

  catalog_foreach (mirror, i, entry) {
    json_t *volume = json_pack (
      "{s:o, s:b, s:b}", "state", number_json (catalog_newest (entry)),
      "deleted", json_object_get (entry, "deleted") != NULL, "promoted",
      json_object_get (entry, "promoted") != NULL);

    for (const char *const *key = keys; *key != NULL; key++)
      json_object_set (volume, *key, json_object_get (entry, *key));
    json_array_append_new (volumes, volume);
  }
  return json_pack (
    "{s:I, s:O?, s:O?, s:o}", "time", (json_int_t) time (NULL), "interval_s",
    json_object_get (mirror->settings, "interval_s"), "error",
    json_object_get (mirror->catalog, "error"), "volumes", volumes);
}

bool
catalog_save (const struct mirror *mirror)
{
  json_t *report = catalog_report (mirror);
  bool saved = mirror_save (mirror->name, MIRROR_CATALOG, mirror->catalog) &&
    (mirror->settings == NULL ||
     mirror_save (mirror->name, MIRRORS_REPORT, report));

  json_decref (report);
  return saved;
}

/* ---------------------------------------------------------------- volumes */

/* Finds the object in LIST that has VALUE at KEY. */
static json_t *
find_with (const json_t *list, const char *key, const json_t *value)
{
  json_t *object;
  size_t i;

  json_array_foreach (list, i, object)
    if (json_equal (json_object_get (object, key), value))
      return object;
  return NULL;
}

static json_t *
add_entry (struct mirror *mirror, const json_t *volume)
{
  uint64_t number = format_get_number (mirror->catalog, "number");
  char copy[CONF_VOLUME];
  json_t *entry;

  if (json_array_size (entries_of (mirror)) >= MIRROR_VOLUMES_MAX) {
    json_object_set_new (
      mirror->catalog, "error",
      json_sprintf ("a mirror has at most %d volumes: use --volumes",
                    MIRROR_VOLUMES_MAX));
    return NULL;
  }
  do
    snprintf (copy, sizeof copy, "%s.%.48s.%" PRIu64, mirror->name,
              format_get_text (volume, "volume"), ++number);
  while (is_volume (copy));
  mirror_set_number (mirror->catalog, "number", number);
  entry = json_pack ("{s:O, s:s, s:I, s:[], s:[]}", "id",
                     json_object_get (volume, "id"), "copy", copy, "added",
                     (json_int_t) time (NULL), "states", "segments");
  json_array_append_new (entries_of (mirror), entry);
  return entry;
}

static bool
is_valid (const json_t *volume)
{
  const char *name = format_get_text (volume, "volume");

  return conf_is_volume (name) && strlen (name) < CONF_VOLUME &&
    strlen (format_get_text (volume, "group")) < GROUP_MAX &&
    strlen (format_get_text (volume, "id")) == ID_TEXT - 1 &&
    strspn (format_get_text (volume, "id"), "0123456789abcdef") == ID_TEXT - 1;
}

static void
note_volume (struct mirror *mirror, const json_t *volume)
{
  json_t *name = json_object_get (volume, "volume");
  json_t *entry = find_with (entries_of (mirror), "id",
                             json_object_get (volume, "id"));

  /* "mirror return" may have created this volume from a promoted one. */
  if (entry == NULL &&
      find_with (entries_of (mirror), "promoted", name) == NULL)
    entry = add_entry (mirror, volume);
  if (entry == NULL)
    return;
  json_object_set (entry, "volume", name);
  json_object_set_new (entry, "group",
                       json_string (format_get_text (volume, "group")));
  json_object_del (entry, "deleted");
}

/* A volume whose node is stopped has no id in the list. */
static bool
is_listed (const json_t *entry, const json_t *volumes)
{
  const json_t *namesake = find_with (volumes, "volume",
                                      json_object_get (entry, "volume"));

  return find_with (volumes, "id", json_object_get (entry, "id")) != NULL ||
    json_is_null (json_object_get (namesake, "id"));
}

void
catalog_update (struct mirror *mirror, const json_t *volumes)
{
  json_t *one;
  size_t i;

  /* The user has deleted a promoted volume, so the mirror starts again. */
  for (i = json_array_size (entries_of (mirror)); i-- > 0;) {
    one = json_array_get (entries_of (mirror), i);
    if (json_object_get (one, "promoted") != NULL &&
        !is_volume (format_get_text (one, "promoted")) &&
        !is_volume (format_get_text (one, "copy")))
      json_array_remove (entries_of (mirror), i);
  }
  json_array_foreach (volumes, i, one)
    if (is_valid (one))
      note_volume (mirror, one);
  /* A reinstalled host has no volumes, although nobody has deleted them. */
  catalog_foreach (mirror, i, one)
    if (json_array_size (volumes) > 0 && catalog_is_mirrored (one) &&
        !is_listed (one, volumes))
      mirror_set_number (one, "deleted", (uint64_t) time (NULL));
}

void
catalog_expire_deleted (struct mirror *mirror)
{
  uint64_t longest_s = retain_longest_s (
    json_object_get (mirror->settings, "retain"));
  char file[GUEST_FILE], path[PATH_MAX];

  for (size_t i = json_array_size (entries_of (mirror)); i-- > 0;) {
    const json_t *entry = json_array_get (entries_of (mirror), i);
    uint64_t deleted = format_get_number (entry, "deleted");

    if (deleted == 0 || json_object_get (entry, "promoted") != NULL ||
        deleted + longest_s > (uint64_t) time (NULL) ||
        !copy_delete (format_get_text (entry, "copy")))
      continue;
    snprintf (file, sizeof file, "guests/%s", format_get_text (entry, "copy"));
    run_program ((const char *[]){
      "rm", "-rf", mirror_path (mirror->name, file, path), NULL });
    json_array_remove (entries_of (mirror), i);
  }
}

/* ----------------------------------------------------------------- states */

static const char *
guest_file (const json_t *entry, uint64_t time, char file[GUEST_FILE])
{
  char text[MIRROR_TIME];

  snprintf (file, GUEST_FILE, "guests/%s/%s", format_get_text (entry, "copy"),
            mirror_time_text (time, text));
  return file;
}

json_t *
catalog_guest (const struct mirror *mirror, const json_t *entry, uint64_t time)
{
  char file[GUEST_FILE];

  return mirror_load (mirror->name, guest_file (entry, time, file));
}

/* A volume also keeps the states that the others of its group keep.  Otherwise
 * a disk that was added later would have its first state alone.
 */
static void
thin_out (const struct mirror *mirror, json_t *group)
{
  json_t *entry, *kept = json_array ();
  size_t i;

  json_array_foreach (group, i, entry) {
    retain_choose (json_object_get (mirror->settings, "retain"),
                   json_object_get (entry, "states"), kept);
  }
  json_array_foreach (group, i, entry) {
    retain_only (json_object_get (entry, "states"), kept);
  }
  json_decref (kept);
}

bool
catalog_add_state (const struct mirror *mirror, json_t *group, uint64_t time,
                   const json_t *taken)
{
  char name[MIRROR_TIME], file[GUEST_FILE];
  json_t *entry;
  size_t i;

  json_array_foreach (group, i, entry) {
    const json_t *guest = json_object_get (
      json_object_get (taken, format_get_text (entry, "id")), "guest");

    /* After a crash, old snapshots may use up the slots of the node. */
    catalog_delete_unlisted (mirror, entry);
    if (!mirror_snapshot (format_get_text (entry, "copy"), "create",
                          mirror_time_text (time, name)) ||
        (json_is_object (guest) &&
         !mirror_save (mirror->name, guest_file (entry, time, file), guest)))
      return false;
  }
  json_array_foreach (group, i, entry) {
    json_array_append_new (json_object_get (entry, "states"),
                           number_json (time));
  }
  thin_out (mirror, group);
  return true;
}

/* A snapshot that is being read stays until a later round.  Snapshots with
 * other names belong to the user.
 */
void
catalog_delete_unlisted (const struct mirror *mirror, const json_t *entry)
{
  const char *copy = format_get_text (entry, "copy");
  char file[GUEST_FILE], path[PATH_MAX];
  json_t *snapshot, *snapshots;
  size_t i;

  complain_silence (true);
  snapshots = mirror_snapshots (copy);
  json_array_foreach (snapshots, i, snapshot) {
    const char *name = format_get_text (snapshot, "name");
    uint64_t time = mirror_time_of (name);

    if (time == 0 || mirror_has_time (json_object_get (entry, "states"), time))
      continue;
    unlink (mirror_path (mirror->name, guest_file (entry, time, file), path));
    mirror_snapshot (copy, "delete", name);
  }
  complain_silence (false);
  json_decref (snapshots);
}
