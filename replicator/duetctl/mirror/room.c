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
  return cluster.record.exists;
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
      complain (
        "%s needs %s on two hosts of the pool %s, beside the other volumes.  "
        "Make space, or start or add a host.",
        entry->copy, SIZE_OF (entry->arrival.needed_bytes),
        entry->arrival.pool);
      view_choose (&cluster, volume, NO_HOST, NO_HOST);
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
  AUTO (strings, hosts) = lists_split (entry->arrival.hosts);

  vector_foreach (one, hosts)
    if (names_is_host (*one, host))
      return true;
  return entry->arrival.hosts[0] == '\0';
}

/* If the free space of POOL is unknown, it passes. */
static bool
check_host (const struct entry_list *entries, const struct mirror_pool *pool)
{
  uint64_t bytes = 0;

  entry_foreach (entry, entries)
    if (strcmp (entry->arrival.pool, pool->name) == 0 &&
        gets_copy (entry, pool->host))
      bytes += entry->arrival.needed_bytes;
  if (bytes <= pool->free_bytes || !pool->is_known)
    return true;
  return fail_with (
    false,
    "the volumes need %s in the pool %s, and %s has space for %s.  Mount the "
    "pool, or make space in it.",
    SIZE_OF (bytes), pool->name, pool->host, SIZE_OF (pool->free_bytes));
}

/* The default pool may be too small, or may lack the encryption. */
static bool
check_pool_exists (struct mirror_pools pools, const struct entry *entry)
{
  const char *name = entry->copy, *pool = entry->arrival.pool;

  vector_foreach (one, pools)
    if (strcmp (one->name, pool) == 0)
      return true;
  return entry->arrival.found[0] != '\0' ||
    fail_with (
           false,
           "%s was in the pool %s, which the source lacks.  Add that pool, or "
           "first run at the source: duetctl create %s 1M",
           name, pool, name);
}

bool
room_check (const struct entry_list *entries, const char *via)
{
  CLEANUP_VECTOR struct mirror_pools pools = {};
  bool is_known = is_volume (PAIR_NAME) && mirror_add_pools (&pools, via, NULL);
  bool fits = true;

  entry_foreach (entry, entries)
    fits &= !is_known || check_pool_exists (pools, entry);
  if (cluster_exists () && (!fits || !choose_hosts (entries)))
    return false;
  vector_foreach (pool, pools)
    fits &= check_host (entries, pool);
  return fits;
}
