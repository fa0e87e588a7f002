/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catalog.c: follows the volumes of the pair, and adds states.  The pair is not
 * trusted: it can add states, but only expire.c removes them.
 */
#include "catalog.h"
#include "retain.h"
#include "sender.h"

enum { GROUP_MAX = CONF_VOLUME, SETTINGS_MAX = 8192, SLACK_S = 300 };

uint64_t
catalog_newest (const json_t *entry)
{
  const json_t *states = json_object_get (entry, "states");

  return list_number_at (states, json_array_size (states) - 1);
}

uint64_t
catalog_made (const json_t *entry)
{
  return has_key (entry, "made") ? number_at (entry, "made")
                                 : catalog_newest (entry);
}

const char *
catalog_local_name (const json_t *entry)
{
  const char *copy = text_at (entry, "copy");

  return has_key (entry, "promoted") && !is_volume (copy)
    ? text_at (entry, "promoted")
    : copy;
}

uint64_t
catalog_count (const struct mirror *mirror, const json_t *entry,
               enum disk_file file)
{
  uint64_t count = 0;

  list_foreach (state, json_object_get (entry, "states"))
    count += disk_has (mirror, entry, (uint64_t) json_integer_value (state),
                       file);
  return count;
}

const json_t *
catalog_settings (const struct mirror *mirror)
{
  return mirror->settings != NULL
    ? mirror->settings
    : json_object_get (mirror->catalog, "settings");
}

/* Returns the longest time between two rounds of a mirror that runs. */
static uint64_t
gap_s (const struct mirror *mirror)
{
  return 2 * number_at (catalog_settings (mirror), "interval_s") + SLACK_S;
}

/* The run time begins at 2^32 s, so that adopted states can be older. */
uint64_t
catalog_run_s (const struct mirror *mirror)
{
  return (UINT64_C (1) << 32) +
    number_at (json_object_get (mirror->catalog, "clock"), "run_ms") / 1000;
}

/* The uptime may be that of another boot, and the date may be wrong.  So the
 * smaller of their advances counts.
 */
static void
advance_run_time (const struct mirror *mirror)
{
  json_t *clock = child_at (mirror->catalog, "clock", json_object ());
  uint64_t up_ms = clock_ms (), last_ms = number_at (clock, "up_ms");
  uint64_t now = (uint64_t) time (NULL), last = number_at (clock, "time");
  uint64_t most_s = last != 0 && now >= last ? now - last + 1 : 0;

  set_number (clock, "run_ms",
              number_at (clock, "run_ms") +
                least (up_ms >= last_ms ? up_ms - last_ms : up_ms,
                       1000 * least (most_s, gap_s (mirror))));
  set_number (clock, "up_ms", up_ms);
  set_number (clock, "time", now);
}

json_t *
catalog_warning (const struct mirror *mirror, const json_t *entry)
{
  uint64_t run_s = catalog_run_s (mirror);
  uint64_t expires_s = number_at (entry, "expires_run_s");
  uint64_t late = number_at (entry, "late_state");
  json_t *damage;

  if (expires_s != 0 && catalog_newest (entry) != 0 &&
      life_allows (entry, LIFE_EXPIRE))
    return json_sprintf (
      "its last states expire within %d h.  To keep them, "
      "run at the mirror: duetctl mirror hold %s --volumes=%s",
      (int) ((expires_s - least (run_s, expires_s)) / 3600 + 1), mirror->name,
      text_at (entry, "copy"));
  if (is_true (entry, "returning"))
    return json_sprintf (
      "its return is unfinished.  Unless the command still runs, run at the "
      "mirror, with any HOST of the pair that is up: duetctl mirror return %s "
      "--to=HOST",
      mirror->name);
  if (is_true (entry, "written") && life_phase (entry) == LIFE_PROMOTED)
    return json_string ("the pair has written it too, so the sites differ.  "
                        "Stop its guest at one site.  Then run duetctl mirror "
                        "return, or duetctl mirror promote --undo");
  if (number_at (entry, "damaged") > 0 &&
      (damage = damage_warning (mirror, entry)) != NULL)
    return damage;
  if (is_true (entry, "missing"))
    return json_string ("states are missing on the data disk of the mirror.  "
                        "To accept that, run duetctl mirror add again");
  if (late != 0 && disk_has (mirror, entry, late, DISK_HELD))
    return json_sprintf (
      "its guest may have written at the mirror after the return, and only a "
      "held state has these writes.  Save them, and run at the mirror: duetctl "
      "mirror hold %s --undo --volumes=%s --state=%s",
      mirror->name, text_at (entry, "copy"), mirror_time_text (late));
  if (catalog_newest (entry) > catalog_made (entry) + SLACK_S)
    return json_string ("the clock of the mirror was set back: check it");
  return catalog_is_mirrored (entry)
    ? json_incref (json_object_get (entry, "warning"))
    : NULL;
}

json_t *
catalog_report (const struct mirror *mirror)
{
  static const char *const keys[] = { "id",     "volume",     "copy",
                                      "added",  "error",      "took_s",
                                      "left_s", "left_bytes", NULL };
  json_t *volumes = json_array ();

  catalog_foreach (mirror, entry) {
    json_t *volume = json_pack (
      "{s:o, s:o*, s:b, s:b}", "state", number_json (catalog_made (entry)),
      "warning", catalog_warning (mirror, entry), "deleted",
      has_key (entry, "deleted"), "promoted", has_key (entry, "promoted"));

    set_number (volume, "newest", catalog_newest (entry));
    for (const char *const *key = keys; *key != NULL; key++)
      json_object_set (volume, *key, json_object_get (entry, *key));
    json_array_append_new (volumes, volume);
  }
  return json_pack (
    "{s:I, s:o*, s:O?, s:O?, s:o}", "time", (json_int_t) time (NULL), "retired",
    sender_report (mirror->catalog), "interval_s",
    json_object_get (mirror->settings, "interval_s"), "error",
    json_object_get (mirror->catalog, "error"), "volumes", volumes);
}

bool
catalog_save (const struct mirror *mirror)
{
  json_auto_t *report = catalog_report (mirror);

  if (mirror->settings != NULL)
    json_object_set (mirror->catalog, "settings", mirror->settings);
  return disk_save_catalog (mirror) && mirror_save_report (mirror, report);
}

/* ---------------------------------------------------------------- volumes */

json_t *
catalog_add_entry (const struct mirror *mirror, const char *copy)
{
  json_t *entry = json_pack ("{s:s, s:s, s:s, s:I, s:[], s:[]}", "id", "",
                             "group", "", "copy", copy, "added",
                             (json_int_t) time (NULL), "states", "segments");

  json_array_append_new (catalog_entries (mirror), entry);
  return entry;
}

json_t *
catalog_add_volume (const struct mirror *mirror, const json_t *volume)
{
  uint64_t number = number_at (mirror->catalog, "number");
  char copy[CONF_VOLUME];

  if (json_array_size (catalog_entries (mirror)) >= MIRROR_VOLUMES_MAX) {
    json_object_set_new (
      mirror->catalog, "error",
      json_sprintf ("a mirror has at most %d volumes: use --volumes",
                    MIRROR_VOLUMES_MAX));
    return NULL;
  }
  do
    snprintf (copy, sizeof copy, "%s.%.48s.%" PRIu64, mirror->name,
              text_at (volume, "volume"), ++number);
  while (is_volume (copy) || files_exists (copy_image (copy)));
  set_number (mirror->catalog, "number", number);
  return catalog_add_entry (mirror, copy);
}

static bool
is_valid (const json_t *volume)
{
  const char *name = text_at (volume, "volume");

  return conf_is_volume (name) && strlen (name) < CONF_VOLUME &&
    strlen (text_at (volume, "group")) < GROUP_MAX &&
    strlen (text_at (volume, "id")) == ID_TEXT - 1 &&
    strspn (text_at (volume, "id"), "0123456789abcdef") == ID_TEXT - 1;
}

/* Finds the entry of VOLUME.  An entry without an id is found by its name. */
static json_t *
find_entry (const struct mirror *mirror, const json_t *volume)
{
  json_t *known = catalog_find (mirror, "id", text_at (volume, "id"));
  json_t *found = NULL;

  catalog_foreach (mirror, entry)
    if (text_at (entry, "id")[0] == '\0' &&
        text_is (entry, "volume", text_at (volume, "volume")) &&
        catalog_newest (entry) >= catalog_newest (found))
      found = entry;
  return known != NULL ? known : found;
}

static void
note_volume (const struct mirror *mirror, const json_t *volume)
{
  json_t *settings = json_object_get (volume, "settings");
  json_t *entry = find_entry (mirror, volume);

  if (entry == NULL && (entry = catalog_add_volume (mirror, volume)) == NULL)
    return;
  /* A running transfer points to the id. */
  if (text_at (entry, "id")[0] == '\0')
    json_object_set (entry, "id", json_object_get (volume, "id"));
  json_object_set (entry, "volume", json_object_get (volume, "volume"));
  json_object_set (entry, "written",
                   json_boolean (is_true (volume, "written")));
  json_object_set_new (entry, "group", json_string (text_at (volume, "group")));
  json_object_del (entry, "only_on");
  if (strlen (text_at (volume, "only_on")) < CONF_HOST)
    json_object_set (entry, "only_on", json_object_get (volume, "only_on"));
  if (json_dumpb (settings, NULL, 0, JSON_COMPACT) <= SETTINGS_MAX)
    json_object_set (entry, "settings", settings);
  life_apply (entry, LIFE_LISTED);
}

/* A volume whose node is stopped has no id in the list. */
static bool
is_listed (const json_t *entry, const json_t *volumes)
{
  const json_t *namesake = list_find (volumes, "volume",
                                      text_at (entry, "volume"));

  return list_find (volumes, "id", text_at (entry, "id")) != NULL ||
    json_is_null (json_object_get (namesake, "id"));
}

bool
catalog_check_pair (const struct mirror *mirror, const json_t *volumes)
{
  bool has_states = false, is_known = false;

  catalog_foreach (mirror, one) {
    has_states |= catalog_is_mirrored (one) && catalog_newest (one) != 0;
    is_known |= is_listed (one, volumes);
  }
  list_foreach (one, volumes)
    is_known |= find_entry (mirror, one) != NULL;
  if (has_states && !is_known)
    complain ("%s: the mirror has the states of another pair.  Choose another "
              "name.  To let these states expire instead, remove the mirror "
              "without --data, and add it with --yes.",
              mirror->name);
  return !has_states || is_known;
}

void
catalog_update (const struct mirror *mirror, const json_t *volumes,
                const char *peer)
{
  advance_run_time (mirror);
  list_foreach (one, volumes)
    if (is_valid (one))
      note_volume (mirror, one);
  /* A reinstalled host has no volumes, although nobody has deleted them. */
  catalog_foreach (mirror, one)
    if (json_array_size (volumes) > 0 && !is_listed (one, volumes) &&
        !catalog_is_only_on (one, peer) && life_apply (one, LIFE_UNLISTED))
      set_number (one, "deleted", (uint64_t) time (NULL));
}

/* ----------------------------------------------------------------- states */

/* Returns the first name from TIME on that no volume of GROUP has used. */
static uint64_t
free_name (const json_t *group, uint64_t time)
{
  for (size_t i = 0; i < json_array_size (group);) {
    const json_t *entry = json_array_get (group, i);
    uint64_t free = retain_free_name (json_object_get (entry, "used"), time);
    bool is_kept = list_has_number (json_object_get (entry, "states"), free);

    list_foreach (segment, json_object_get (entry, "segments"))
      is_kept |= list_has_number (segment, free);
    i = free + is_kept == time ? i + 1 : 0;
    time = free + is_kept;
  }
  return time;
}

uint64_t
catalog_name_state (const struct mirror *mirror, const json_t *group,
                    uint64_t pair_time)
{
  uint64_t now, name;

  while (now = (uint64_t) time (NULL),
         (name = free_name (group, now)) == now + 1)
    run_sleep_ms (50);
  if (name != now && pair_time != 0 && pair_time <= UINT32_MAX &&
      free_name (group, pair_time) == pair_time)
    name = pair_time;
  list_foreach (entry, group)
    retain_use_name (child_at (entry, "used", json_array ()), name,
                     gap_s (mirror));
  return name;
}

/* Until all volumes have the snapshot, it counts as dropped.  Otherwise adopt.c
 * would take a part of the group for a state after a crash.
 */
bool
catalog_add_state (const struct mirror *mirror, json_t *group, uint64_t time,
                   const json_t *taken)
{
  const char *name = mirror_time_text (time);

  list_foreach (entry, group)
    json_array_insert_new (child_at (entry, "dropped", json_array ()), 0,
                           number_json (time));
  if (!disk_save_catalog (mirror))
    return false;
  list_foreach (entry, group) {
    const json_t *answer = json_object_get (taken, text_at (entry, "id"));
    const json_t *guest = json_object_get (answer, "guest");

    json_object_del (entry, "warning");
    if (json_is_string (guest))
      json_object_set_new (
        entry, "warning",
        text_json (files_text ("%.300s", json_string_value (guest))));
    if (!mirror_snapshot (text_at (entry, "copy"), "create", name) ||
        (json_is_object (guest) &&
         !disk_write (mirror, entry, time, DISK_GUEST, guest)))
      return false;
  }
  list_foreach (entry, group) {
    json_array_remove (json_object_get (entry, "dropped"), 0);
    json_array_append_new (json_object_get (entry, "states"),
                           number_json (time));
    set_number (child_at (entry, "born", json_object ()), name,
                catalog_run_s (mirror));
    if (json_object_del (entry, "compares") == 0)
      json_array_append_new (child_at (entry, "compared", json_array ()),
                             number_json (time));
    json_object_del (entry, "writing");
  }
  return true;
}
