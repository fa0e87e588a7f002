/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catalog.c: follows the volumes of the pair, and adds states.  The pair is not
 * trusted: it can add states, but only expire.c removes them.
 */
#include "catalog.h"
#include "spans.h"
#include "sender.h"
#include "source-login.h"

enum { GROUP_MAX = CONF_VOLUME, SETTINGS_MAX = 8192, SLACK_S = 300 };

uint64_t
catalog_newest (const struct entry *entry)
{
  return entry->states.count > 0 ? entry->states.at[entry->states.count - 1]
                                 : 0;
}

uint64_t
catalog_made (const struct entry *entry)
{
  return entry->made != 0 ? entry->made : catalog_newest (entry);
}

const char *
catalog_local_name (const struct entry *entry)
{
  return entry_is_promoted (entry) && !is_volume (entry->copy) ? entry->promoted
                                                               : entry->copy;
}

uint64_t
catalog_count (const struct mirror *mirror, const struct entry *entry,
               enum disk_file file)
{
  uint64_t count = 0;

  vector_foreach (state, entry->states)
    count += disk_has (mirror, entry, *state, file);
  return count;
}

const struct mirror_settings *
catalog_settings (const struct mirror *mirror)
{
  return mirror->settings.exists || mirror->catalog == NULL
    ? &mirror->settings
    : &mirror->catalog->settings;
}

/* Returns the longest time between two rounds of a mirror that runs. */
static uint64_t
gap_s (const struct mirror *mirror)
{
  return 2 * catalog_settings (mirror)->interval_s + SLACK_S;
}

/* The run time begins at 2^32 s, so that adopted states can be older. */
uint64_t
catalog_run_s (const struct mirror *mirror)
{
  return (UINT64_C (1) << 32) + mirror->catalog->clock.run_ms / 1000;
}

/* The uptime may be that of another boot, and the date may be wrong.  So the
 * smaller of their advances counts.
 */
static void
advance_run_time (const struct mirror *mirror)
{
  struct catalog *catalog = mirror->catalog;
  uint64_t up_ms = clock_ms (), last_ms = catalog->clock.up_ms;
  uint64_t now = (uint64_t) time (NULL), last = catalog->clock.time;
  uint64_t most_s = last != 0 && now >= last ? now - last + 1 : 0;

  catalog->clock.run_ms += least (up_ms >= last_ms ? up_ms - last_ms : up_ms,
                                  1000 * least (most_s, gap_s (mirror)));
  catalog->clock.up_ms = up_ms;
  catalog->clock.time = now;
}

char *
catalog_warning (const struct mirror *mirror, const struct entry *entry)
{
  uint64_t run_s = catalog_run_s (mirror);
  uint64_t expires_s = entry->expires_run_s;
  uint64_t late = entry->late_state;
  char *damage;

  if (expires_s != 0 && catalog_newest (entry) != 0 &&
      life_allows (entry, LIFE_EXPIRE))
    return format_text (
      "its last restore points expire within %d h.  To keep them, run at the "
      "mirror: duetctl mirror hold %s --volumes=%s",
      (int) ((expires_s - least (run_s, expires_s)) / 3600 + 1), mirror->name,
      entry->copy);
  if (entry->is_returning)
    return format_text (
      "its return is unfinished.  Unless the command still runs, run at the "
      "mirror, with any HOST of the source that is up: duetctl mirror return "
      "%s --to=HOST",
      mirror->name);
  if (entry->is_written && life_phase (entry) == LIFE_PROMOTED)
    return format_text (
      "the source has written it too, so the sites differ.  Stop its guest at "
      "one site, and save what you need there.  Then run at the mirror: "
      "duetctl mirror return %s --to=HOST, which overwrites the source's "
      "writes, or duetctl mirror promote %s --undo --volumes=%s, which "
      "discards those at the mirror",
      mirror->name, mirror->name, entry->copy);
  if (entry->damaged > 0 && (damage = damage_warning (mirror, entry)) != NULL)
    return damage;
  if (entry->has_lost_states)
    return format_text (
      "restore points are missing on the data disk of the mirror.  To accept "
      "that, run duetctl mirror add %s again at the mirror",
      mirror->name);
  if (late != 0 && disk_has (mirror, entry, late, DISK_HELD))
    return format_text (
      "its guest may have written at the mirror after the return, and only a "
      "held restore point has these writes.  Save them, and run at the mirror: "
      "duetctl mirror hold %s --undo --volumes=%s --state=%s",
      mirror->name, entry->copy, UTC_OF (late));
  if (catalog_newest (entry) > catalog_made (entry) + SLACK_S)
    return lists_copy_text ("the clock of the mirror was set back: check it");
  return catalog_is_mirrored (entry) ? lists_copy_text (entry->warning) : NULL;
}

struct mirror_report
catalog_report (const struct mirror *mirror)
{
  const struct catalog *catalog = mirror->catalog;
  struct mirror_report report = {
    .exists = true,
    .has_volumes = true,
    .has_retired = catalog != NULL && catalog->record.exists,
    .logins = source_login_list (mirror->name),
    .time = (uint64_t) time (NULL),
    .interval_s = mirror->settings.interval_s,
    .error = catalog != NULL ? lists_copy_text (catalog->error) : NULL,
  };

  if (report.has_retired)
    strings_set (&report.retired, &catalog->record.retired);
  catalog_foreach (mirror, entry) {
    const struct mirror_volume volume = {
      .id = lists_copy_text (entry->id),
      .name = lists_copy_text (entry->volume),
      .copy = lists_copy_text (entry->copy),
      .error = lists_copy_text (entry->error),
      .warning = catalog_warning (mirror, entry),
      .added = entry->added,
      .newest = catalog_newest (entry),
      .made = catalog_made (entry),
      .took_s = entry->took_s,
      .left_bytes = entry->left_bytes,
      .left_s = entry->left_s,
      .is_deleted = entry->deleted != 0,
      .is_promoted = entry_is_promoted (entry),
    };

    vector_add (&report.volumes, volume);
  }
  return report;
}

bool
catalog_save (const struct mirror *mirror)
{
  AUTO (mirror_report, report) = catalog_report (mirror);

  if (mirror->settings.exists)
    mirror_settings_set (&mirror->catalog->settings, &mirror->settings);
  return disk_save_catalog (mirror) && mirror_save_report (mirror, &report);
}

/* ---------------------------------------------------------------- volumes */

struct entry *
catalog_add_entry (const struct mirror *mirror, const char *copy)
{
  struct entry *entry = entry_new ();

  entry_set_text (entry->copy, copy);
  entry->added = (uint64_t) time (NULL);
  vector_add (&mirror->catalog->entries, entry);
  return entry;
}

struct entry *
catalog_add_volume (const struct mirror *mirror, const char *volume)
{
  struct catalog *catalog = mirror->catalog;
  char copy[CONF_VOLUME];

  if (catalog->entries.count >= MIRROR_VOLUMES_MAX) {
    lists_set_text (
      &catalog->error,
      files_text ("a mirror has at most %d volumes: use --volumes",
                  MIRROR_VOLUMES_MAX));
    return NULL;
  }
  do
    snprintf (copy, sizeof copy, "%s.%.48s.%" PRIu64, mirror->name, volume,
              ++catalog->number);
  while (is_volume (copy) || files_exists (copy_image (copy)));
  return catalog_add_entry (mirror, copy);
}

static bool
is_valid (struct message_volume volume)
{
  return conf_is_volume (volume.name) && strlen (volume.name) < CONF_VOLUME &&
    strlen (volume.group) < GROUP_MAX && strlen (volume.id) == ID_TEXT - 1 &&
    strspn (volume.id, "0123456789abcdef") == ID_TEXT - 1;
}

/* Finds the entry of VOLUME.  An entry without an id is found by its name. */
static struct entry *
find_entry (const struct mirror *mirror, struct message_volume volume)
{
  struct entry *known = catalog_find (mirror, id, volume.id), *found = NULL;

  catalog_foreach (mirror, entry)
    if (entry->id[0] == '\0' && strcmp (entry->volume, volume.name) == 0 &&
        (found == NULL || catalog_newest (entry) >= catalog_newest (found)))
      found = entry;
  return known != NULL ? known : found;
}

static void
note_volume (const struct mirror *mirror, struct message_volume volume)
{
  struct entry *entry = find_entry (mirror, volume);

  if (entry == NULL &&
      (entry = catalog_add_volume (mirror, volume.name)) == NULL)
    return;
  entry_set_text (entry->id, volume.id);
  entry_set_text (entry->volume, volume.name);
  entry_set_text (entry->group, volume.group);
  entry_set_text (entry->only_on,
                  strlen (volume.only_on) < CONF_HOST ? volume.only_on : "");
  entry->is_written = volume.is_written;
  if (volume.has_settings &&
      schema_dump_size (AS (pairs, &volume.settings)) <= SETTINGS_MAX) {
    pairs_set (&entry->settings, &volume.settings);
    entry->has_settings = true;
  }
  life_apply (entry, LIFE_LISTED);
}

/* A volume whose node is stopped has no id in the list. */
static bool
is_listed (const struct entry *entry, struct message_volumes volumes)
{
  const struct message_volume *named = vector_find (volumes, name,
                                                    entry->volume);

  return message_find_id (volumes, entry->id) != NULL ||
    (named != NULL && message_is_stopped (named));
}

bool
catalog_check_pair (const struct mirror *mirror, struct message_volumes volumes)
{
  bool has_states = false, is_known = false;

  catalog_foreach (mirror, one) {
    has_states |= catalog_is_mirrored (one) && catalog_newest (one) != 0;
    is_known |= is_listed (one, volumes);
  }
  vector_foreach (one, volumes)
    is_known |= find_entry (mirror, *one) != NULL;
  if (has_states && !is_known)
    complain (
      "%s: the mirror has the restore points of another source.  Choose "
      "another name.  To let these restore points expire instead, remove the "
      "mirror without --data, and add it with --yes.",
      mirror->name);
  return !has_states || is_known;
}

void
catalog_update (const struct mirror *mirror, struct message_volumes volumes,
                const char *peer)
{
  advance_run_time (mirror);
  vector_foreach (one, volumes)
    if (is_valid (*one))
      note_volume (mirror, *one);
  /* A reinstalled host has no volumes, although nobody has deleted them. */
  catalog_foreach (mirror, one)
    if (volumes.count > 0 && !is_listed (one, volumes) &&
        !catalog_is_only_on (one, peer) && life_apply (one, LIFE_UNLISTED))
      one->deleted = (uint64_t) time (NULL);
}

/* ----------------------------------------------------------------- states */

/* Returns the first name from TIME on that no volume of GROUP has used. */
static uint64_t
free_name (const struct entry_list *group, uint64_t time)
{
  for (size_t i = 0; i < group->count;) {
    const struct entry *entry = group->at[i];
    uint64_t free = spans_free_name (entry->used, time);
    bool is_kept = lists_has_number (entry->states, free);

    vector_foreach (segment, entry->segments)
      is_kept |= segment->time == free;
    i = free + is_kept == time ? i + 1 : 0;
    time = free + is_kept;
  }
  return time;
}

uint64_t
catalog_name_state (const struct mirror *mirror, const struct entry_list *group,
                    uint64_t pair_time)
{
  uint64_t now, name;

  while (now = (uint64_t) time (NULL),
         (name = free_name (group, now)) == now + 1)
    run_sleep_ms (50);
  if (name != now && pair_time != 0 && pair_time <= UINT32_MAX &&
      free_name (group, pair_time) == pair_time)
    name = pair_time;
  entry_foreach (entry, group)
    spans_use_name (&entry->used, name, gap_s (mirror));
  return name;
}

/* Until all volumes have the snapshot, it counts as dropped.  Otherwise adopt.c
 * would take a part of the group for a state after a crash.
 */
bool
catalog_add_state (const struct mirror *mirror, const struct entry_list *group,
                   uint64_t time, struct message_snapshots taken)
{
  const char *name = UTC_OF (time);

  entry_foreach (entry, group)
    vector_add (&entry->dropped, time);
  if (!disk_save_catalog (mirror))
    return false;
  entry_foreach (entry, group) {
    struct message_snapshot sent = message_snapshot_of (taken, entry->id);

    lists_set_text (&entry->warning,
                    sent.why_no_guest != NULL
                      ? files_text ("%.300s", sent.why_no_guest)
                      : NULL);
    if (!mirror_snapshot (entry->copy, "create", name) ||
        (sent.guest.exists &&
         !disk_write (mirror, entry, time, DISK_GUEST,
                      AS (message_guest, &sent.guest))))
      return false;
  }
  entry_foreach (entry, group) {
    entry->dropped.count--;
    vector_add (&entry->states, time);
    *lists_count (&entry->born, name, 0) = catalog_run_s (mirror);
    if (entry->compares)
      vector_add (&entry->compared, time);
    entry->compares = entry->is_writing = false;
  }
  return true;
}
