/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node.c: requests to the node of a volume, which is given by its name.
 */
#include "duetctl/host/location.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/create.h"
#include "mirror.h"

int
mirror_this_node (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);

  return conf != NULL ? conf_this_node (conf, (char[CONF_HOST]){ "" }) : -1;
}

const char *
mirror_read_id (const char *volume, char id[ID_TEXT])
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  CLEANUP_FREE char *file = volume_file (volume, location.conf);

  if (location.is_in_cluster)
    return location_read_id (&location, id) ? id : "";
  return location.conf != NULL && existing_volume_id (location.conf, file, id)
    ? id
    : "";
}

bool
mirror_find_volume (const char *id, char name[CONF_VOLUME])
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (id[0] == '\0' || strcmp (mirror_id_of (name), id) == 0)
    return id[0] != '\0';
  volumes_list (&volumes);
  for (size_t i = 0; i < volumes.count; i++)
    if (mirrors_can_cover (volumes.list[i].conf) &&
        strcmp (mirror_id_of (volumes.list[i].name), id) == 0)
      return snprintf (name, CONF_VOLUME, "%s", volumes.list[i].name) > 0;
  return false;
}

const char *
mirror_via (void)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const char *via = conf_value (pair, "peer-via");
  static char text[PATH_MAX];

  return files_format (text, "%s", via != NULL ? via : "ssh -oBatchMode=yes");
}

bool
mirror_check_idle (const char *volume, const char *via)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);

  return clients_check_none (&(struct client_query){
    volume, conf, via != NULL ? volume_other_node (conf) : NULL, via, false });
}

struct nbd_handle *
mirror_connect (const char *volume, const char *export)
{
  struct nbd_reader_backup_options nodes = { .name = NULL };
  struct nbd_handle *nbd = NULL;
  CLEANUP_LOCATION struct location location = location_find (volume);
  AUTO (node_status, node) = location.is_in_cluster ? find_node_status (volume)
                                                    : (struct node_status){};
  int copy = location_copy_of (&location, &node);

  if (copy != -1 && nbd_reader_find_nodes (&nodes, NULL, volume) == EXIT_OK)
    nbd = snapshot_open_at (nodes.from[location_index (&location, copy)], "",
                            export);
  nbd_reader_free_nodes (&nodes);
  return nbd;
}

void
mirror_disconnect (struct nbd_handle *nbd)
{
  if (nbd != NULL)
    nbd_shutdown (nbd, 0);
  nbd_close (nbd);
}

/* The node lists only its first ranges.  Those are so many that the rest can be
 * searched window by window.
 */
struct byte_ranges
mirror_changes (const char *volume, const char *old, const char *new,
                uint64_t begin, uint64_t end)
{
  struct snapshot_changes listed = {};

  if (begin + MIRROR_WINDOW < end) {
    complain_silence (true);
    ask_volume_current (volume, snapshot_changes_request (old, new, begin),
                        AS (snapshot_changes, &listed));
    complain_silence (false);
  }
  uint64_t rest = !listed.exists ? begin : listed.next != 0 ? listed.next : end;

  if (rest < end)
    vector_add (&listed.ranges, (struct byte_range){ rest, end - rest });
  return listed.ranges;
}

uint64_t
mirror_next_change (const struct byte_ranges *changes, uint64_t at,
                    uint64_t end)
{
  if (changes == NULL)
    return least (at, end);
  uint64_t next = end;

  for (size_t low = 0, high = changes->count; low < high;) {
    size_t middle = (low + high) / 2;
    const struct byte_range *range = &changes->at[middle];

    if (range->offset + range->length <= at)
      low = middle + 1;
    else {
      high = middle;
      next = range->offset;
    }
  }
  return least (next > at ? next : at, end);
}

bool
mirror_plan (struct read_plan *plan, struct nbd_handle *nbd,
             const struct byte_ranges *changes, uint64_t begin, uint64_t end)
{
  free (plan->list);
  *plan = (struct read_plan){ .size = least (begin, end) };
  while (plan->size < end) {
    plan->begin = mirror_next_change (changes, plan->size, end);
    plan->size = least (end, plan->begin + MIRROR_WINDOW);
    if (!nbd_reader_make_plan (plan, nbd,
                               changes != NULL ? PLAN_CHANGED : PLAN_DATA))
      return false;
    watchdog_restart ();
  }
  return true;
}

struct extent
mirror_next_extent (const struct read_plan *plan, uint64_t at)
{
  struct extent next = { .offset = plan->size, .zero = true };

  for (size_t low = 0, high = plan->count; low < high;) {
    size_t middle = (low + high) / 2;

    if (plan->list[middle].offset + plan->list[middle].length <= at)
      low = middle + 1;
    else
      next = plan->list[high = middle];
  }
  uint64_t done = at > next.offset ? least (at - next.offset, next.length) : 0;

  return (struct extent){ next.offset + done, next.length - done, next.zero };
}

struct node_status
mirror_status (const char *volume)
{
  struct node_status status = {};

  ask_volume_current (volume, REQUEST ("status"), AS (node_status, &status));
  return status;
}

struct snapshot_list
mirror_snapshots (const char *volume)
{
  struct snapshot_list list = {};

  ask_volume_current (volume, REQUEST ("snapshots"), AS (snapshot_list, &list));
  return list;
}

bool
mirror_snapshot (const char *volume, const char *what, const char *name)
{
  WATCHDOG (volume);
  return ask_volume_current (volume, snapshot_request (what, name), NO_STRUCT);
}

bool
mirror_set_rollback (const char *volume, const char *name, uint64_t size)
{
  WATCHDOG (volume);
  return ask_volume_current (volume, snapshot_rollback_request (name, size),
                             NO_STRUCT);
}

uint64_t
mirror_changed_bytes (const char *volume, const char *snapshot, uint64_t end)
{
  uint64_t bytes = 0;

  complain_silence (true);
  CLEANUP_FREE char *socket = find_node_current (volume,
                                                 (char[CONF_VOLUME]){ "" });
  AUTO (snapshot_changes, changes) = socket != NULL
    ? snapshot_ask_changes (socket, snapshot, NULL, &(int){ 0 })
    : (struct snapshot_changes){};

  complain_silence (false);
  vector_foreach (range, changes.ranges)
    bytes += least (range->length, end - least (end, range->offset));
  return changes.exists ? bytes : UINT64_MAX;
}

void
mirror_restore_template (const char *volume)
{
  if (strncmp (volume, "base-", strlen ("base-")) != 0)
    return;
  /* The snapshot may exist already.  DuetPlugin.pm defines its name. */
  complain_silence (true);
  mirror_snapshot (volume, "create", "template.base");
  complain_silence (false);
}
