/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * room.c: plans where the volumes of a return go, before any of them is
 * written.  Only the hosts that get a copy need room for it.
 */
#include "room.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/host/location.h"

bool
room_refresh (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_exists ())
    return true;
  if (!cluster_open (&cluster))
    return false;
  /* The failure of an unrelated volume is shown, and stops no return. */
  calls_sync_all (&cluster, "");
  return cluster.record != NULL;
}

/* ---------------------------------------------------------------- a cluster */

/* A new volume is appended to the view, which must have room for it. */
static void
add_to_view (struct cluster *cluster, const struct entry *entry)
{
  struct place_view *view = &cluster->view;
  struct place_volume *volume = NULL;
  char key[ID_TEXT];

  if (view_find_volume (cluster, entry->arrival.found, key))
    for (size_t i = 0; i < view->count; i++)
      if (view->volumes[i].key != NULL &&
          strcmp (view->volumes[i].key, key) == 0)
        volume = &view->volumes[i];
  if (volume == NULL && entry->arrival.found[0] != '\0')
    return;
  if (volume == NULL) {
    volume = &view->volumes[view->count++];
    *volume = view_new_volume (cluster, entry->copy, entry->arrival.pool);
  }
  volume->incoming_bytes = entry->arrival.needed_bytes;
}

static bool
choose_hosts (const struct entry_list *entries)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_open (&cluster))
    return false;
  struct place_view *view = view_build (&cluster);
  size_t next = view->count;

  view->volumes = reallocarray (view->volumes, next + entries->count + 1,
                                sizeof *view->volumes);
  if (view->volumes == NULL)
    abort ();
  for (int host = 0; host < view->host_count; host++)
    calls_confirm_host (&cluster, host);
  entry_foreach (entry, entries)
    add_to_view (&cluster, entry);
  const struct place_volume *left = place_new_volumes (view, next);

  entry_foreach (entry, entries) {
    const struct place_volume *volume = &view->volumes[next];

    if (entry->arrival.found[0] != '\0')
      continue;
    next++;
    if (volume == left) {
      complain ("%s needs %s on two hosts of the pool %s, beside the other "
                "volumes.  Make room, or start or add a host.",
                entry->copy, SIZE_OF (entry->arrival.needed_bytes),
                entry->arrival.pool);
      view_choose (&cluster, volume, NO_HOST);
    }
    else if (left == NULL)
      entry_set_text (entry->arrival.hosts,
                      files_text ("%s,%s",
                                  view_name (&cluster, volume->hosts[0]),
                                  view_name (&cluster, volume->hosts[1])));
  }
  return left == NULL;
}

/* ---------------------------------------------------------------- each host */

static bool
gets_copy (const struct entry *entry, const char *host)
{
  if (entry->arrival.found[0] != '\0') {
    CLEANUP_LOCATION struct location location = location_find (
      entry->arrival.found);

    return location_copy_on (&location, host) != -1;
  }
  json_auto_t *hosts = list_split (entry->arrival.hosts);

  list_foreach (one, hosts)
    if (names_is_host (json_string_value (one), host))
      return true;
  return entry->arrival.hosts[0] == '\0';
}

/* HOST is from "duetctl pool list".  If its free space is unknown, it passes.
 */
static bool
check_host (const struct entry_list *entries, const char *pool,
            const json_t *host)
{
  uint64_t bytes = 0;

  entry_foreach (entry, entries)
    if (strcmp (entry->arrival.pool, pool) == 0 &&
        gets_copy (entry, listed_pool (host).host))
      bytes += entry->arrival.needed_bytes;
  if (bytes <= listed_pool (host).free_bytes || !listed_pool (host).is_known)
    return true;
  return fail_with (false,
                    "the volumes need %s in the pool %s, and %s has room "
                    "for %s.  Mount the pool, or make room in it.",
                    SIZE_OF (bytes), pool, listed_pool (host).host,
                    SIZE_OF (listed_pool (host).free_bytes));
}

/* The default pool may be too small, or may lack the encryption. */
static bool
check_pool_exists (const json_t *pools, const struct entry *entry)
{
  const char *name = entry->copy, *pool = entry->arrival.pool;

  if (entry->arrival.found[0] != '\0' || listed_find_pool (pools, pool) != NULL)
    return true;
  return fail_with (false,
                    "%s was in the pool %s, which the pair lacks.  Add "
                    "that pool, or first run on the pair: duetctl create %s 1M",
                    name, pool, name);
}

bool
room_check (const struct entry_list *entries, const char *via)
{
  json_auto_t *pools = is_volume (PAIR_NAME)
    ? run_for_json (WORDS ("/proc/self/exe", "pool", "list", "--json",
                           files_text ("--peer-via=%s", via)))
    : NULL;
  bool fits = true;

  entry_foreach (entry, entries)
    fits &= pools == NULL || check_pool_exists (pools, entry);
  if (cluster_exists () && (!fits || !choose_hosts (entries)))
    return false;
  entry_foreach (entry, entries) {
    const char *pool = entry->arrival.pool;

    /* Each pool is checked once. */
    if (entry_find (entries, arrival.pool, pool) == entry)
      list_foreach (host, listed_find_pool (pools, pool))
        fits &= check_host (entries, pool, host);
  }
  return fits;
}
