/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.c: makes the files and units of this host match the cluster's record.
 *
 * The line placement= of VOLUME.conf shows how far the host has followed.  A
 * task file stays until the units match that line.  Each step can be repeated.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/apply/apply.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/host/await.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"
#include "format/generation.h"
#include "spares.h"
#include "volume-text.h"

enum { CONNECT_MS = 3000 };

int
sync_lock (void)
{
  return task_lock (".cluster", true);
}

#define has_error(cluster, key) (lists_get ((cluster)->errors, key) != NULL)

/* -------------------------------------------------------------- VOLUME.conf */

/* Returns the VOLUME.conf of NAME without placement=, or NULL. */
static char *
read_settings (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (name);
  CLEANUP_FREE char *file = conf != NULL ? conf_files_text (conf->path) : NULL;
  const struct conf_line *placement = conf_find (conf, "placement");
  const char *lines[CONF_LINES_MAX] = { NULL };

  if (file == NULL)
    return NULL;
  if (placement != NULL)
    lines[placement - conf->lines] = "";
  return edit_pair (conf, file, lines);
}

/* Returns the TEXT of the VOLUME.conf of NAME for a node in POOL. */
static char *
select_pool (const char *name, const char *text, const char *pool)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (
    path, text, NULL, (char[CONF_ERROR]){ "" });

  if (conf == NULL || strcmp (pools_of_volume (conf), pool) == 0)
    return format_text ("%s", text);
  return edit_setting (
    conf, text,
    files_text ("in-pool=%s", strcmp (pool, POOL_DEFAULT) != 0 ? pool : ""));
}

/* Only a new file gets the record's text.  volume-text.c updates the others. */
static char *
format_conf (const struct cluster *cluster, const char *key, const char *name,
             struct counts hosts, uint64_t serial)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const char *before = "placement=";
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_FREE char *own = conf != NULL ? read_settings (name) : NULL;
  const char *lines = own != NULL ? own
    : entry->text != NULL         ? entry->text
                                  : "";
  char *text = view_keeps_copy (cluster, entry, conf)
    ? format_text ("%s", lines)
    : select_pool (name, lines, view_own_pool (cluster, entry));

  if (text[0] != '\0' && text[strlen (text) - 1] != '\n')
    format_append (&text, "\n");
  vector_foreach (host, hosts) {
    format_append (&text, "%s%s", before,
                   cluster_host_name (cluster, host->key));
    before = ",";
  }
  format_append (&text, "/%s.%" PRIu64 "\n", key, serial);
  return text;
}

bool
sync_write_conf (const struct cluster *cluster, const char *key,
                 const char *name, struct counts hosts, uint64_t serial)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_FREE char *text = format_conf (cluster, key, name, hosts, serial);

  return path != NULL && sync_note_task (name) && conf_files_write (path, text);
}

bool
sync_prepare_restart (const struct cluster *cluster, const char *key,
                      struct counts hosts, uint64_t serial)
{
  const char *name = cluster_entry (cluster, key)->name;
  CLEANUP_FREE char *text = format_conf (cluster, key, name, hosts, serial);

  return restart_prepare (name, name, text);
}

/* --------------------------------------------------------------- one volume */

struct own {
  struct cluster *cluster;
  const char *key, *name;
  const char *file; /* in the pool that the record has for this host */
  const struct cluster_entry *entry;
  struct place_local local;
};

static bool
refuse_leftover (const char *file)
{
  return fail_advising (false, ADVISE ({ ADVICE_MOVE_FILES, file }),
                        "%s is left from a deleted volume of this name.", file);
}

/* Another use of NAME would undo such a rename. */
static bool
check_rename_ended (const char *name)
{
  if (!task_exists (name, TASK_RENAME))
    return true;
  return fail_with (false,
                    "%s: an earlier rename of a volume with this name is not "
                    "complete.  The next run continues it.",
                    name);
}

/* Renames the files that a move or an import has filled to FILE. */
static bool
take_arrived_files (const struct cluster *cluster, const char *key,
                    const char *file)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  uint64_t since = entry_since (entry, cluster->me);

  return copy_files_rename (copy_spare_path (cluster->pair,
                                             view_own_pool (cluster, entry),
                                             key, since, COPY_NEW),
                            file);
}

bool
sync_awaits_files (const char *name, const struct volume_conf *conf)
{
  if (conf->key == 0 || !task_exists (name, TASK_PLACE))
    return false;

  char key[ID_TEXT];

  return copy_files_exist (copy_spare_path (conf, pools_of_volume (conf),
                                            id_text (conf->key, key),
                                            conf->serial, COPY_NEW));
}

/* Can this host not reach the files of the volume with CONF? */
static bool
must_leave_files (const struct volume_conf *conf)
{
  return left_files_has (conf) ||
    pool_return_must_wait (conf, pools_of_volume (conf));
}

/* If the pool of NAME is down, the volume continues without its node here.  A
 * node that serves keeps running, because it may have the only current copy.
 */
static bool
leave_staying_copy (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (conf == NULL || conf_is_elsewhere (conf) || !must_leave_files (conf))
    return true;
  AUTO (node_status, status) = volume_ask_status (name, conf);

  if (status.state.is_in_charge)
    return true;
  return sync_note_task (name) && units_halt_node (name) &&
    left_files_note (name, conf, true);
}

/* If a rename fails, a later run finds the files as stray ones. */
static bool
set_aside (const struct own *own)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (own->name);

  if (conf == NULL)
    return fail_with (false, "%s.conf is invalid: duetctl check %s", own->name,
                      own->name);
  if (must_leave_files (conf))
    return left_files_note (own->name, conf, false);
  CLEANUP_FREE char *file = volume_file (own->name, conf);

  copy_files_rename_new (file,
                         copy_spare_path (conf, pools_of_volume (conf),
                                          own->key, own->local.conf_serial,
                                          COPY_SUPERSEDED));
  return true;
}

static bool
is_own_file (const struct own *own, const char *file)
{
  char id[ID_TEXT];

  return existing_volume_id (NULL, file, id) &&
    strcmp (own->entry->id, id) == 0;
}

#define has_own_files(own) is_own_file (own, (own)->file)

static bool
has_stray_files (const struct own *own, const struct volume_conf *conf)
{
  if (conf == NULL || !conf_is_elsewhere (conf) ||
      pool_health_is_down (conf, pools_of_volume (conf), NULL))
    return false;
  CLEANUP_FREE char *file = volume_file (own->name, conf);

  return is_own_file (own, file);
}

static bool
check_pool (const struct own *own)
{
  char why[POOL_WHY];

  return !pool_health_is_down (own->cluster->pair,
                               view_own_pool (own->cluster, own->entry), why) ||
    fail_with (false, "%s.", why);
}

/* Makes sure that a new node finds only what belongs to it.  Without
 * VOLUME.conf, files of this volume are the host's copy, which has lost it.
 */
static bool
check_place (const struct own *own)
{
  const struct place_local *local = &own->local;

  if (!local->is_host || (local->is_node && local->conf_serial >= local->since))
    return true;
  if (!check_pool (own))
    return false;
  if (!copy_files_exist (own->file) || local->since == 0 ||
      (!local->has_conf && has_own_files (own)))
    return true;
  return refuse_leftover (own->file);
}

/* "duetctl host remove --force" has given up the peer of this node. */
static bool
confirm_only_copy (const struct own *own)
{
  AUTO (node_status, status) = volume_ask_status (own->name, NULL);
  struct gen_record meta;
  bool is_complete = metadata_read (NULL, own->file, &meta) &&
    meta.data == DATA_CURRENT;

  if (!place_needs_promotion (status.state.is_ready, is_complete))
    return true;
  return ask_volume_promote (own->name);
}

/* Was ENTRY created with one host, whose node has yet to report its id? */
static bool
begins_alone (const struct cluster_entry *entry)
{
  return entry->hosts.count == 1 && entry->serial == FIRST_SERIAL &&
    !entry->has_id;
}

/* The record gets the id of a new volume only when its copies are in sync.  But
 * guests use the volume before that.
 */
static bool
has_last_copy (const struct own *own)
{
  if (own->entry->has_id)
    return has_own_files (own);
  return existing_volume_id (NULL, own->file, (char[ID_TEXT]){ "" });
}

static bool
start_units (const struct own *own)
{
  bool is_single = own->entry->hosts.count == 1 && !begins_alone (own->entry);
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (own->name);

  /* An invalid file does not show whether this host needs a node. */
  if (conf == NULL)
    return false;
  if (!leave_staying_copy (own->name))
    return false;
  bool has_node = own->local.is_host && !left_files_has (conf);

  if (has_node &&
      (!check_pool (own) ||
       !take_arrived_files (own->cluster, own->key, own->file)))
    return false;
  /* A blank node without a peer would begin an empty volume. */
  if (has_node && is_single && !has_last_copy (own))
    return fail_with (
      false,
      "%s: its last copy is missing on this host, or was never "
      "complete.  If duetctl list shows a superseded copy, "
      "import that with duetctl create NEW --from=FILE --format=raw.",
      own->name);
  if (units_start (own->name) != EXIT_OK)
    return false;
  restart_end (own->name);
  if ((has_node && is_single && !confirm_only_copy (own)) ||
      (own->local.has_conf && !units_reload_proxy_patiently (own->name)))
    return false;
  task_end (own->name, TASK_PLACE);
  return true;
}

/* Returns a host of the volume that pair.conf lacks, or NULL. */
static const char *
find_unlisted_host (const struct own *own)
{
  vector_foreach (host, own->entry->hosts)
    if (calls_node (own->cluster, host->key) == NULL)
      return cluster_host_name (own->cluster, host->key);
  return NULL;
}

/* A restored host may not know its new peer.  A change of hosts brings the next
 * pair.conf and starts the node, but only after each host has followed.
 */
static bool
awaits_pair_conf (const struct own *own)
{
  return own->cluster->record.is_frozen && find_unlisted_host (own) != NULL;
}

/* A VOLUME.conf with an unlisted host is invalid, and cannot follow any further
 * change.  So CONF is replaced by one only on the way to the next pair.conf.
 */
static bool
check_hosts_listed (const struct own *own, const struct volume_conf *conf)
{
  const struct cluster *cluster = own->cluster;
  const char *host = find_unlisted_host (own);

  if (host == NULL || awaits_pair_conf (own) ||
      view_find_removed_host (cluster, conf) != NULL)
    return true;
  return fail_advising (false,
                        ADVISE ({ ADVICE_REPAIR_ELSEWHERE,
                                  cluster_host_name (cluster, cluster->me) }),
                        "%s has a copy on %s, which pair.conf lacks.",
                        own->name, host);
}

static bool
carry_out (const struct own *own, unsigned steps)
{
  /* "duetctl apply" would start the node again, until VOLUME.conf changes. */
  bool needs_lock = (steps & PLACE_SET_ASIDE) != 0;
  CLEANUP_CLOSE int lock = needs_lock ? task_lock (own->name, true) : -1;

  if (needs_lock && lock == -1)
    return false;
  /* A killed process may have saved settings for a restart that never came. */
  if (!own->local.has_conf || (steps & PLACE_SET_ASIDE) != 0 ||
      (steps == 0 && !task_exists (own->name, TASK_PLACE)))
    restart_end (own->name);
  if (steps == (PLACE_STOP | PLACE_CONFIGURE) &&
      !leave_staying_copy (own->name))
    return false;
  if (steps == (PLACE_STOP | PLACE_CONFIGURE) && !awaits_pair_conf (own) &&
      !sync_prepare_restart (own->cluster, own->key, own->entry->hosts,
                             own->local.serial))
    return false;
  if ((steps & PLACE_STOP) != 0 && !units_stop_node (own->name))
    return false;
  if ((steps & PLACE_SET_ASIDE) != 0 && !set_aside (own))
    return false;
  if (!own->local.has_conf && !metadata_forget (own->name))
    return false;
  if ((steps & PLACE_CONFIGURE) != 0 &&
      (!check_place (own) ||
       !sync_write_conf (own->cluster, own->key, own->name, own->entry->hosts,
                         own->local.serial)))
    return false;
  /* The units of a former name must not start. */
  if (own->local.is_moving || strcmp (own->entry->name, own->name) != 0)
    return true;
  return !task_exists (own->name, TASK_PLACE) || start_units (own);
}

/* Each change has a serial of its own. */
static bool
cancel_change (struct cluster *cluster, void *argument)
{
  const struct own *own = argument;
  struct cluster_entry *entry = cluster_find_entry (cluster, own->key);

  if (entry != NULL && entry->next.serial == own->local.next_serial)
    cluster_next_clear (&entry->next);
  return true;
}

static struct place_local
describe (const struct own *own, const struct volume_conf *conf)
{
  struct cluster_next next = own->entry->next;
  const char *me = own->cluster->me;
  bool is_owner = strcmp (next.owner, me) == 0;

  return (struct place_local){
    .is_host = entry_has_host (own->entry, me),
    .serial = own->entry->serial,
    .since = entry_since (own->entry, me),
    .has_conf = conf != NULL,
    .is_node = conf != NULL && !conf_is_elsewhere (conf),
    .has_stray_files = has_stray_files (own, conf),
    .conf_serial = conf != NULL ? conf->serial : 0,
    .next_serial = next.serial,
    .owns_next = is_owner,
    .is_moving = is_owner && copy_files_is_locked (own->key),
  };
}

/* A volume of the pair that has grown gets its placement= here.  Its disk may
 * have died meanwhile, and then only the name is left.
 */
static bool
is_from_pair (const struct own *own, const struct volume_conf *conf)
{
  const char *me = own->cluster->me;
  char id[ID_TEXT];

  if (conf == NULL || conf->key != 0 || conf->pair == NULL)
    return false;
  return existing_volume_id (NULL, own->file, id)
    ? strcmp (own->entry->id, id) == 0
    : entry_has_host (own->entry, me) && entry_since (own->entry, me) == 0;
}

/* May read the record again, so KEY must not point into it. */
static bool
follow_volume (struct cluster *cluster, const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  const char *name = entry->name;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_FREE char *file = view_own_file (cluster, entry, name);
  struct own own = { cluster, key, name, file, entry, { .serial = 0 } };
  bool is_adopted = is_from_pair (&own, conf);
  unsigned steps;

  if (is_volume (name) && !is_adopted &&
      (conf == NULL || conf->key != strtoull (key, NULL, 16)))
    return fail_with (false,
                      "%s.conf is invalid, or is not the cluster's volume: "
                      "duetctl check %s",
                      name, name);
  if (conf == NULL && !check_rename_ended (name))
    return false;
  own.local = describe (&own, conf);
  steps = place_steps (&own.local);
  if ((steps & PLACE_CONFIGURE) != 0 && !check_hosts_listed (&own, conf))
    return false;
  if (steps != PLACE_CANCEL)
    return carry_out (&own, is_adopted ? steps | PLACE_CONFIGURE : steps);
  /* An interrupted move may have paused the link. */
  if (strcmp (entry->next.from, cluster->me) == 0)
    ask_volume (name, REQUEST ("resume"), NO_STRUCT);
  /* Another host may have renamed or moved the volume meanwhile. */
  return cluster_update (cluster, cancel_change, &own);
}

/* ---------------------------------------------------------- names that end */

/* A command that changes one volume can also find the deletion of another one.
 * It prints only its own result.
 */
static bool
remove_with_copy (const struct cluster *cluster, const struct volume *volume,
                  const char *key, const char *file)
{
  bool erases = spares_may_erase (cluster, key, volume->conf, file);

  if (!delete_from_host (volume->name, file, &erases))
    return false;
  if (cluster->changed.count == 0)
    printf ("%s: it was deleted in the cluster, and this host follows%s\n",
            volume->name,
            erases ? "" : files_text ("; %s is still there", file));
  return true;
}

static bool
remove_volume (const struct cluster *cluster, const struct volume *volume,
               const char *key)
{
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
  bool has_copy = !conf_is_elsewhere (volume->conf);
  /* A change of hosts would start the node again, until VOLUME.conf is gone. */
  CLEANUP_CLOSE int lock = task_lock (volume->name, true);

  if (lock == -1)
    return false;
  task_end (volume->name, TASK_PLACE);
  restart_end (volume->name);
  if (has_copy && !must_leave_files (volume->conf))
    return remove_with_copy (cluster, volume, key, file);
  return units_stop (volume->name) &&
    (!has_copy || left_files_note (volume->name, volume->conf, false)) &&
    delete_default_proxy_state (volume->name) &&
    metadata_forget (volume->name) && files_delete (volume->conf->path);
}

/* A client that waits for the proxy means the volume that has the name now.
 * Its connection is closed, because it would count as a client of this volume.
 */
static bool
drop_waiting_clients (const char *name)
{
  return units_is_active (PROXY_UNIT (name)) ||
    clients_count_here (name) == 0 ||
    (units_stop_if_active (SOCKET_UNIT (name)) &&
     units_run_job ("stop", "duetproxy", name));
}

/* A node in charge keeps its files, also in a pool that is down. */
static bool
can_rename_files (const struct volume *volume)
{
  const struct volume_conf *conf = volume->conf;

  return conf_is_elsewhere (conf) || left_files_has (conf) ||
    !pool_health_is_down (conf, pools_of_volume (conf), NULL) ||
    fail_with (false,
               "%s keeps its former name here, because its pool is down, and "
               "its node is in charge.  See duetctl list.",
               volume->name);
}

/* If VOLUME has its data and metadata, the files of NAME are not its own. */
static bool
check_new_name (const struct volume *volume, const char *name)
{
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
  CLEANUP_FREE char *next = volume_file (name, volume->conf);

  if (file == NULL || next == NULL || strcmp (file, next) == 0 ||
      is_volume (name) || conf_is_elsewhere (volume->conf) ||
      left_files_has (volume->conf))
    return true;
  if (files_exists (file) && files_exists (files_text ("%s.duet", file)) &&
      copy_files_exist (next))
    return refuse_leftover (next);
  return true;
}

/* Without the arrived files, the rename of VOLUME would start a blank node. */
static bool
finish_arrival (const struct cluster *cluster, const struct volume *volume,
                const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  uint64_t since = entry_since (entry, cluster->me);
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

  if (!task_exists (volume->name, TASK_PLACE) ||
      conf_is_elsewhere (volume->conf) || volume->conf->serial < since ||
      left_files_has (volume->conf))
    return true;
  return take_arrived_files (cluster, key, file);
}

/* A rename restarts the node, but that of a superseded copy may never start
 * again.  So this copy is set aside first.  Updates VOLUME->conf.
 */
static bool
give_up_superseded (struct cluster *cluster, struct volume *volume,
                    const char *key)
{
  const struct cluster_entry *entry = cluster_entry (cluster, key);
  CLEANUP_FREE char *file = view_own_file (cluster, entry, volume->name);
  struct own own = { cluster, key, volume->name, file, entry, { .serial = 0 } };

  own.local = describe (&own, volume->conf);
  unsigned steps = place_steps (&own.local);

  /* With an unlisted host, VOLUME.conf would be invalid for the rename. */
  if ((steps & PLACE_SET_ASIDE) == 0 || find_unlisted_host (&own) != NULL)
    return true;
  if (!carry_out (&own, steps))
    return false;
  conf_free (volume->conf);
  volume->conf = conf_files_read (volume->name);
  return volume->conf != NULL;
}

/* Two volumes may have swapped their names while this host was away.  Then the
 * first one takes its key as a name, until the next pass.
 */
static bool
follow_name (struct cluster *cluster, struct volume *volume, const char *key)
{
  const char *name = cluster_entry (cluster, key)->name;
  struct volume_request request = {
    .name = volume->name,
    .new_name = is_volume (name) && strcmp (volume->name, key) != 0 ? key
                                                                    : name,
    .second = true,
  };

  if (!cluster_entry (cluster, key)->exists)
    return remove_volume (cluster, volume, key);
  if (!give_up_superseded (cluster, volume, key))
    return false;
  if (!leave_staying_copy (volume->name) || !can_rename_files (volume))
    return false;
  if (!finish_arrival (cluster, volume, key))
    return false;
  if (!check_rename_ended (request.new_name))
    return false;
  if (!check_new_name (volume, request.new_name))
    return false;
  /* If the rename is undone, start_units must check the former name. */
  if (!sync_note_task (volume->name) || !drop_waiting_clients (volume->name))
    return false;
  if (entry_has_host (cluster_entry (cluster, key), cluster->me) &&
      !restart_prepare (volume->name, request.new_name, NULL))
    return false;
  int status = rename_volume (&request);

  restart_end (request.new_name);
  if (status == EXIT_OK)
    task_end (volume->name, TASK_PLACE);
  return status == EXIT_OK;
}

/* Has an interrupted undo given files of the volume with CONF the NAME back? */
static bool
has_files_of (const char *name, const struct volume_conf *conf)
{
  CLEANUP_FREE char *file = volume_file (name, conf);

  return !conf_is_elsewhere (conf) && !must_leave_files (conf) &&
    copy_files_exist (file);
}

/* An interrupted rename of NAME has left its task, and perhaps files of both
 * names.  If the new name has its units, clients may use it already, so that
 * rename counts.  Otherwise it is undone, and follow_name begins again.
 */
static bool
finish_rename (const char *name, const char *new_name,
               const struct volume_conf *conf)
{
  if (is_volume (name) || !units_is_enabled (SOCKET_UNIT (new_name)) ||
      has_files_of (name, conf))
    return rename_finish (name) == EXIT_OK && !task_exists (name, TASK_RENAME);
  if (!sync_note_task (new_name))
    return false;
  task_end (name, TASK_RENAME);
  return !task_exists (name, TASK_RENAME);
}

static void
finish_renames (struct cluster *cluster)
{
  AUTO (strings, names) = task_list (TASK_RENAME);

  vector_foreach (one, names) {
    const char *name = *one;
    AUTO (task_rename, task) = task_content_rename (name);
    const char *new_name = task.new_name;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (
      is_volume (name) ? name : new_name);

    if (conf != NULL && conf->key != 0 && !finish_rename (name, new_name, conf))
      sync_note_error (cluster, id_text (conf->key, (char[ID_TEXT]){ "" }));
  }
}

/* An interruption can leave the task of a name that has no VOLUME.conf. */
static void
end_orphaned_tasks (void)
{
  AUTO (strings, names) = task_list (TASK_PLACE);

  vector_foreach (one, names) {
    const char *name = *one;

    if (!is_volume (name) && !task_exists (name, TASK_RENAME))
      task_end (name, TASK_PLACE);
  }
}

/* The invalid VOLUME.conf of NAME may belong to a volume with a new name.  That
 * volume waits, because it would get a second file.
 */
static void
hold_back_rename (struct cluster *cluster, const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_FREE char *text = path != NULL ? conf_files_text (path) : NULL;

  if (text == NULL)
    return;
  vector_foreach (entry, cluster->record.volumes) {
    if (is_volume (entry->name) ||
        strstr (text, files_text ("/%s.", entry->key)) == NULL)
      continue;
    complain ("%s cannot get its new name %s, because %s is invalid.  See: "
              "duetctl check %s",
              name, entry->name, path, name);
    sync_note_error (cluster, entry->key);
  }
}

/* Returns true if a volume had to be deleted or renamed. */
static bool
follow_names (struct cluster *cluster)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char key[ID_TEXT];
  bool any = false;

  volumes_list (&volumes);
  for (size_t i = 0; i < volumes.count; i++) {
    struct volume *volume = &volumes.list[i];

    if (volume->conf == NULL)
      hold_back_rename (cluster, volume->name);
    if (volume->conf == NULL || volume->conf->key == 0 ||
        has_error (cluster, id_text (volume->conf->key, key)) ||
        strcmp (cluster_entry (cluster, key)->name, volume->name) == 0)
      continue;
    any = true;
    if (!follow_name (cluster, volume, key))
      sync_note_error (cluster, key);
  }
  return any;
}

/* -------------------------------------------------------------- all volumes */

static void
note_changes (struct cluster *cluster, const struct cluster_record *stored)
{
  vector_foreach (entry, cluster->record.volumes)
    if (!schema_equal (
          AS (cluster_entry, entry),
          AS (cluster_entry, cluster_record_entry (stored, entry->key))))
      lists_add_text (&cluster->changed, "%s", entry->key);
}

/* Returns false if the record has changed meanwhile. */
static bool
follow_record (struct cluster *cluster)
{
  const struct cluster_record *record = &cluster->record;
  const unsigned reads = cluster->reads;
  AUTO (cluster_record, stored) = cluster_record_load ();

  if (cluster->changed.count > 0)
    note_changes (cluster, &stored);
  known_names_save (record);
  /* A recovery without etcd must know all that a host has acted on. */
  if (!schema_equal (AS (cluster_record, &stored),
                     AS (cluster_record, record)) &&
      (!volume_text_follow (cluster, &stored) ||
       !files_save (CLUSTER_COPY, AS (cluster_record, record)))) {
    vector_foreach (entry, cluster->record.volumes) {
      free (complain_take ());
      complain_advise (ADVISE ({ ADVICE_FREE_SYSTEM_DISK, "" }),
                       "%s cannot be saved.", CLUSTER_COPY);
      sync_note_error (cluster, entry->key);
    }
    return true;
  }
  pool_return_files (cluster);
  finish_renames (cluster);
  if (follow_names (cluster))
    follow_names (cluster);
  /* The proxies of lost names have stopped now. */
  known_names_save (record);
  end_orphaned_tasks ();
  vector_foreach (entry, record->volumes) {
    const char *key = files_text ("%s", entry->key);

    if (cluster_skips (cluster, key))
      continue;
    free (complain_take ());
    if (!has_error (cluster, key) && !follow_volume (cluster, key))
      sync_note_error (cluster, key);
    if (cluster->reads != reads)
      return false;
  }
  return true;
}

void
sync_volumes (struct cluster *cluster)
{
  sync_note_forget (cluster);
  complain_collect (true);
  while (cluster->record.exists && !follow_record (cluster))
    ;
  complain_collect (false);
}

/* ------------------------------------------------------ when nodes are done */

static bool
is_solo (const struct node_state *node)
{
  return node->state == STATE_SOLO;
}

/* Deletes the snapshots that a move has used.  Returns false if the peer may
 * have missed that, because the node has left the state COMPLETE.
 */
static bool
delete_snapshots (const char *name,
                  bool (*complete) (const struct node_state *))
{
  AUTO (snapshot_list, list) = {};
  bool done = ask_volume (name, REQUEST ("snapshots"),
                          AS (snapshot_list, &list));

  vector_foreach (one, list.items)
    if (strncmp (one->name, MOVE_SNAPSHOT, strlen (MOVE_SNAPSHOT)) == 0)
      done &= ask_volume (name, snapshot_request ("delete", one->id),
                          NO_STRUCT);
  if (!done)
    return false;
  /* The list has the peer's snapshots only while the peer is connected. */
  AUTO (node_status, status) = volume_ask_status (name, NULL);

  return complete (&status.state);
}

/* A volume whose copies are complete, with the id in its metadata. */
struct completion {
  char key[ID_TEXT], id[ID_TEXT];
  uint64_t serial;
};

VECTOR (completions, struct completion);

static bool
note_complete (struct cluster *cluster, void *argument)
{
  const struct completions *completions = argument;

  vector_foreach (seen, *completions) {
    struct cluster_entry *entry = cluster_find_entry (cluster, seen->key);

    if (entry != NULL && !entry->next.exists && entry->serial == seen->serial) {
      strcpy (entry->id, seen->id);
      entry->has_id = true;
      entry->filled = cluster->record.revision;
      entry->is_filling = false;
      entry->filling_bytes = entry->evicts = 0;
    }
  }
  return true;
}

/* Waits a moment for new nodes, so that the report does not call them degraded.
 */
static void
complete_volumes (struct cluster *cluster)
{
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  CLEANUP_VECTOR struct completions completions = {};

  vector_foreach (entry, cluster->record.volumes) {
    const char *name = entry->name;
    bool (*complete) (const struct node_state *) = begins_alone (entry)
      ? is_solo
      : await_in_sync;

    if (!entry->is_filling || entry->next.exists ||
        !entry_has_host (entry, cluster->me) ||
        cluster_skips (cluster, entry->key))
      continue;
    uint64_t now_ms = clock_ms ();
    AUTO (node_status,
          status) = AWAIT (.volume = name, .is_over = complete,
                           .limit_ms = entry->has_id || now_ms > until_ms
                             ? 0
                             : until_ms - now_ms);
    struct node_state node = status.state;
    struct completion seen = { .serial = entry->serial };

    snprintf (seen.key, ID_TEXT, "%s", entry->key);
    snprintf (seen.id, ID_TEXT, "%s", status.volume_id);
    if (complete (&node) && seen.id[0] != '\0' &&
        strcmp (entry->hosts.at[0].key, cluster->me) == 0 &&
        delete_snapshots (name, complete))
      vector_add (&completions, seen);
  }
  if (completions.count > 0)
    cluster_update (cluster, note_complete, &completions);
}

bool
sync_host (struct cluster *cluster)
{
  CLEANUP_CLOSE int lock = sync_lock ();

  if (lock == -1 || !cluster_read (cluster))
    return false;
  /* A new node may need the room of a spare. */
  spares_collect (cluster);
  sync_volumes (cluster);
  if (!cluster->record.exists)
    return fail_advising (false, ADVISE ({ ADVICE_START_HOSTS, "" }),
                          "the cluster's record can no longer be read.  See: "
                          "duetctl list.");
  complete_volumes (cluster);
  return cluster->record.exists && report_send (cluster);
}

bool
sync_changes (struct cluster *cluster, const char *key)
{
  if (key[0] != '\0')
    lists_add_text (&cluster->changed, "%s", key);
  bool good = sync_host (cluster);

  strings_clear (&cluster->changed);
  return good;
}

int
sync_finish (const char *name)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_open (&cluster) || !sync_host (&cluster))
    return EXIT_UNREACHABLE;
  vector_foreach (error, cluster.errors)
    complain ("%s", error->value);
  if (!is_volume (name))
    task_end (name, TASK_PLACE);
  return EXIT_OK;
}
