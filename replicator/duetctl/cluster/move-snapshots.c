/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move-snapshots.c: a host that is restored from a backup may bring back the
 * snapshots of a move that has long ended.  A restore needs a boot, so each
 * node is asked once after a boot.
 */
#include "cluster.h"
#include "health/listed.h"

/* The keys of the volumes whose nodes have been asked. */
#define CHECKED_FILE "/run/duet-move-snapshots.json"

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
  complain_silence (true);
  json_auto_t *list = ask_volume (name,
                                  json_pack ("{s:s}", "command", "snapshots"));

  complain_silence (false);
  list_foreach (one, listed_snapshots (list))
    if (strncmp (listed_snapshot (one).name, MOVE_SNAPSHOT,
                 strlen (MOVE_SNAPSHOT)) == 0)
      return cluster_update (cluster, mark_incomplete, files_text ("%s", key));
  return list != NULL;
}

void
move_snapshots_check (struct cluster *cluster)
{
  json_auto_t *before = files_load (CHECKED_FILE), *checked = json_object ();
  AUTO (cluster_record, record) = {};

  cluster_record_set (&record, &cluster->record);

  vector_foreach (entry, record.volumes) {
    /* A node that is not in sync may hang, and would hold back the timer. */
    bool is_due = typed_copy (view_copy (cluster, entry->key, cluster->me))
                    .is_in_sync &&
      !entry->is_filling && !record.is_frozen;

    if (has_key (before, entry->key) ||
        (is_due && check_node (cluster, entry->key, entry->name)))
      json_object_set_new (checked, entry->key, json_true ());
    if (!cluster->record.exists)
      return;
  }
  if (!json_equal (before, checked))
    files_save (CHECKED_FILE, checked);
}
