/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move-snapshots.c: a host that is restored from a backup may bring back the
 * snapshots of a move that has long ended.  A restore needs a boot, so each
 * node is asked once after a boot.
 */
#include "cluster.h"
#include "duetctl/host/world-store.h"

/* sync.c deletes these snapshots before it calls a volume complete. */
static bool
mark_incomplete (struct cluster *cluster, void *key)
{
  struct cluster_entry *entry = cluster_find_entry (cluster, key);

  if (entry != NULL)
    entry->is_filling = true;
  return true;
}

/* Returns false if the node of KEY has to be asked again. */
static bool
check_node (struct cluster *cluster, const char *key, const char *name)
{
  AUTO (snapshot_list, list) = {};

  complain_silence (true);
  bool answers = ask_volume (name, REQUEST ("snapshots"),
                             AS (snapshot_list, &list));

  complain_silence (false);
  vector_foreach (one, list.items)
    if (strncmp (one->name, MOVE_SNAPSHOT, strlen (MOVE_SNAPSHOT)) == 0)
      return cluster_update (cluster, mark_incomplete, files_text ("%s", key));
  return answers;
}

void
move_snapshots_check (struct cluster *cluster)
{
  AUTO (flags, before) = {};
  AUTO (flags, checked) = {};
  AUTO (cluster_record, record) = {};

  /* These are the keys of the volumes whose nodes have been asked. */
  world_file_load (WORLD_SNAPSHOTS, AS (flags, &before));
  cluster_record_set (&record, &cluster->record);

  vector_foreach (entry, record.volumes) {
    /* A node that is not in sync may hang, and would hold back the timer. */
    bool is_due = view_copy (cluster, entry->key, cluster->me)->is_in_sync &&
      !entry->is_filling && !record.is_frozen;

    if (flags_is_set (before, entry->key) ||
        (is_due && check_node (cluster, entry->key, entry->name)))
      flags_put (&checked, entry->key, true);
    if (!cluster->record.exists)
      return;
  }
  if (!schema_equal (AS (flags, &before), AS (flags, &checked)))
    world_store (WORLD_SNAPSHOTS, AS (flags, &checked));
}
