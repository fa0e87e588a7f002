/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node.c: requests to the node of a volume, which is given by its name.
 */
#include "duetctl/backup/snapshot.h"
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
  json_auto_t *status = location.is_in_cluster ? find_node_status (volume)
                                               : NULL;
  int copy = location_copy_of (&location, status);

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

static void
append_rest (json_t *ranges, uint64_t begin, uint64_t end)
{
  if (begin < end)
    json_array_append_new (
      ranges,
      json_pack ("[o, o]", number_json (begin), number_json (end - begin)));
}

/* The node lists only its first ranges.  Those are so many that the rest can be
 * searched window by window.
 */
json_t *
mirror_changes (const char *volume, const char *old, const char *new,
                uint64_t begin, uint64_t end)
{
  json_auto_t *answer = NULL;
  json_t *ranges = json_array ();

  if (begin + MIRROR_WINDOW < end) {
    complain_silence (true);
    answer = ask_volume_current (volume,
                                 snapshot_changes_request (old, new, begin));
    complain_silence (false);
  }
  struct snapshot_changes listed = snapshot_parse_changes (answer);

  if (json_array_extend (ranges, listed.ranges) == -1)
    append_rest (ranges, begin, end);
  else if (listed.next != 0)
    append_rest (ranges, listed.next, end);
  return ranges;
}

uint64_t
mirror_next_change (const json_t *changes, uint64_t at, uint64_t end)
{
  uint64_t next = changes != NULL ? end : at;

  for (size_t low = 0, high = json_array_size (changes); low < high;) {
    size_t middle = (low + high) / 2;
    const json_t *range = json_array_get (changes, middle);

    if (list_number_at (range, 0) + list_number_at (range, 1) <= at)
      low = middle + 1;
    else {
      high = middle;
      next = list_number_at (range, 0);
    }
  }
  return least (next > at ? next : at, end);
}

bool
mirror_plan (struct plan *plan, struct nbd_handle *nbd, const json_t *changes,
             uint64_t begin, uint64_t end)
{
  free (plan->list);
  *plan = (struct plan){ .size = least (begin, end) };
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
mirror_next_extent (const struct plan *plan, uint64_t at)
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

json_t *
mirror_status (const char *volume)
{
  return ask_volume_current (volume, json_pack ("{s:s}", "command", "status"));
}

json_t *
mirror_snapshots (const char *volume)
{
  json_auto_t *answer = ask_volume_current (
    volume, json_pack ("{s:s}", "command", "snapshots"));

  return json_incref (listed_snapshots (answer));
}

bool
mirror_snapshot (const char *volume, const char *what, const char *name)
{
  WATCHDOG (volume);
  json_auto_t *answer = ask_volume_current (volume,
                                            snapshot_request (what, name));

  return answer != NULL;
}

bool
mirror_set_rollback (const char *volume, const char *name, uint64_t size)
{
  WATCHDOG (volume);
  json_auto_t *answer = ask_volume_current (
    volume,
    json_pack ("{s:s, s:s, s:s, s:o}", "command", "snapshot", "do", "rollback",
               "name", name, "size", number_json (size)));

  return answer != NULL;
}

uint64_t
mirror_changed_bytes (const char *volume, const char *snapshot, uint64_t end)
{
  uint64_t bytes = 0;

  complain_silence (true);
  CLEANUP_FREE char *socket = find_node_current (volume,
                                                 (char[CONF_VOLUME]){ "" });
  json_auto_t *changes = socket != NULL
    ? snapshot_ask_changes (socket, snapshot, NULL, &(int){ 0 })
    : NULL;

  complain_silence (false);
  list_foreach (range, snapshot_parse_changes (changes).ranges)
    bytes += least (list_number_at (range, 1),
                    end - least (end, list_number_at (range, 0)));
  return changes != NULL ? bytes : UINT64_MAX;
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
