/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * own.c: the snapshots that a mirror creates at the source, which are called
 * mirror.NAME.TIME.  A snapshot has content only while a round reads it.  Then
 * it is released, and only lists the later changes.  A return leaves such a
 * list on the pair too, which is called mirror.NAME.SOURCE.TIME.
 */
#include "source.h"

/* A round opens its snapshots within this time. */
enum { ABANDONED_S = 60 };

/* Returns 0 if SNAPSHOT does not belong to MIRROR. */
static uint64_t
time_of (const struct mirror *mirror, const struct snapshot_item *snapshot)
{
  const char *name = snapshot->name;
  const char *start = files_text ("mirror.%s.", mirror->name);
  const char *rest = name + strlen (start);

  if (strncmp (name, start, strlen (start)) != 0)
    return 0;
  if (strspn (rest, "0123456789abcdef") == OWN_ID && rest[OWN_ID] == '.')
    rest += OWN_ID + 1;
  uint64_t time = format_read_utc (rest);

  return strcmp (rest, UTC_OF (time)) == 0 ? time : 0;
}

uint64_t
own_newest (const struct mirror *mirror, const char *volume,
            char name[OWN_NAME])
{
  AUTO (snapshot_list, snapshots) = mirror_snapshots (volume);
  const struct snapshot_item *newest = NULL;

  vector_foreach (snapshot, snapshots.items)
    if (time_of (mirror, snapshot) != 0)
      newest = snapshot;
  snprintf (name, OWN_NAME, "%s", newest != NULL ? newest->name : "");
  return newest != NULL ? time_of (mirror, newest) : 0;
}

static bool
has_state (const struct snapshot_item *snapshot, const char *state)
{
  return strcmp (snapshot->state, state) == 0 ||
    strcmp (snapshot->peer_state, state) == 0;
}

bool
own_tidy (const struct mirror *mirror, const char *volume,
          const struct numbers *keep, uint64_t spared)
{
  AUTO (snapshot_list, snapshots) = mirror_snapshots (volume);
  bool done = snapshots.exists;

  vector_foreach (snapshot, snapshots.items) {
    const char *id = snapshot->id;
    uint64_t time = time_of (mirror, snapshot);
    uint64_t made = snapshot->time_ms / 1000;

    if (time == 0 ||
        (made + ABANDONED_S > spared && made < spared + ABANDONED_S))
      continue;
    if (keep != NULL && !lists_has_number (*keep, time))
      done &= mirror_snapshot (volume, "delete", id);
    else if (has_state (snapshot, "kept"))
      done &= mirror_snapshot (
        volume, has_state (snapshot, "lost") ? "delete" : "release", id);
  }
  return done;
}

bool
own_tidy_all (const struct mirror *mirror, const struct numbers *keep,
              uint64_t spared)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool done = volumes_list (&volumes);

  for (size_t i = 0; i < volumes.count; i++)
    if (volumes.list[i].conf != NULL &&
        mirrors_can_cover (volumes.list[i].conf))
      done &= own_tidy (mirror, volumes.list[i].name, keep, spared);
  return done;
}
