/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.c: creates, renames and deletes a volume of a cluster.  Each command
 * counts with its transaction.  A host that is away follows when it is back.
 */
#include <sys/stat.h>

#include "cluster.h"
#include "duetctl/host/notice.h"
#include "duetctl/change/change.h"
#include "duetctl/host/await.h"
#include "duetctl/host/pool.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"
#include "host-rooms.h"

enum { SERVE_MS = 60000 };

struct work {
  const struct volume_request *request;
  struct creation creation;
  char key[ID_TEXT];
  uint64_t bytes; /* of an imported image */
  bool erases;
  int *gate; /* see lock_share_gate */
};

static bool
check_free (const struct cluster *cluster, const char *name)
{
  return (!view_find_volume (cluster, name, (char[ID_TEXT]){ "" }) &&
          !is_volume (name)) ||
    fail_with (false, "%s: there is a volume of this name: choose another one.",
               name);
}

/* Returns a host of the volume KEY that has not reported its copy, or NULL. */
static const char *
find_silent_host (const struct cluster *cluster, const char *key)
{
  vector_foreach (host, cluster_entry (cluster, key)->hosts)
    if (!reported_copy (cluster_report_of (cluster, host->key), key)->exists)
      return host->key;
  return NULL;
}

/* After a pair has grown, a host finds the entry of its copy by the name.  If
 * that name changed first, the copy would stay outside the cluster.
 */
static bool
check_adopted (struct cluster *cluster, const char *name, const char *key)
{
  const struct cluster_etcd_move *move = &cluster->record.etcd_move;

  if (move->revision != 1 || cluster_entry (cluster, key)->serial != 0 ||
      find_silent_host (cluster, key) == NULL)
    return true;
  calls_sync_all (cluster, "");
  const char *host = find_silent_host (cluster, key);

  return host == NULL || lists_get (move->parts, host) == NULL ||
    fail_with (false,
               "%s: %s has not yet joined the cluster.  Nothing was changed.  "
               "See duetctl health, and run the command again.",
               name, cluster_host_name (cluster, host));
}

/* ------------------------------------------------------------------- delete */

static bool
is_clone_of (const char *name, const char *template)
{
  const char *own = names_template (name);

  return own != NULL && strcmp (own, template) == 0;
}

/* Have all hosts reported since REVISION, and without the volume KEY? */
static bool
is_gone_everywhere (const struct cluster *cluster, const char *key,
                    uint64_t revision)
{
  vector_foreach (host, cluster->record.hosts) {
    const struct report *report = cluster_report_of (cluster, host->id);

    if (report->revision < revision || reported_copy (report, key)->exists)
      return false;
  }
  return true;
}

static bool
remove_entry (struct cluster *cluster, void *argument)
{
  const struct work *work = argument;
  struct counts *erased = &cluster->record.erased;

  for (size_t i = erased->count; i-- > 0;)
    if (is_gone_everywhere (cluster, erased->at[i].key, erased->at[i].value))
      lists_remove_count (erased, erased->at[i].key);
  if (cluster_record_remove_entry (&cluster->record, work->key) && work->erases)
    *lists_count (erased, work->key, 0) = cluster->record.revision;
  return true;
}

/* This host's list may lack what another host has just changed. */
static bool
delete_entry (struct cluster *cluster, void *argument)
{
  const struct work *work = argument;
  const char *name = work->request->name;
  const struct cluster_entry *own = cluster_entry (cluster, work->key);

  if (!own->exists)
    return fail_with (false,
                      "%s: another command has deleted the volume meanwhile.  "
                      "duetctl list shows any data that is left.",
                      name);
  if (strcmp (own->name, name) != 0)
    return fail_with (false,
                      "%s: the volume was renamed to %s meanwhile.  Nothing "
                      "was changed.",
                      name, own->name);
  vector_foreach (entry, cluster->record.volumes)
    if (is_clone_of (entry->name, name))
      return fail_with (false,
                        "%s is the template of the linked clone %s.  Delete "
                        "the clone first.",
                        name, entry->name);
  return remove_entry (cluster, argument);
}

/* Makes the change, and names the hosts that have yet to follow.  The result
 * is that of the transaction, because each host will follow it.  A caller that
 * gets a failure must be able to go on with the former name.
 */
static bool
change_everywhere (struct cluster *cluster, struct work *work,
                   bool (*edit) (struct cluster *, void *))
{
  if (!cluster_update (cluster, edit, work))
    return false;
  uint64_t revision = cluster->record.revision;

  if (!calls_sync_all (cluster, work->key))
    complain ("%s: the change is recorded, and each host follows when the "
              "cause is fixed.",
              work->request->name);
  vector_foreach (host, cluster->record.hosts)
    if (cluster_report_of (cluster, host->id)->revision < revision)
      printf ("%s: %s cannot be reached.  It follows when it is back.\n",
              work->request->name, host->name);
  return true;
}

/* An open question must not hold back a change of the hosts. */
static bool
confirm_deletion (struct work *work)
{
  cleanup_close (work->gate);
  bool is_confirmed = terminal_confirm ("Delete it?");

  *work->gate = is_confirmed ? lock_share_gate () : -1;
  return *work->gate != -1;
}

static bool
delete_in_cluster (struct cluster *cluster, struct work *work,
                   const struct client_query *clients)
{
  const struct volume_request *request = work->request;

  if (!request->confirmed) {
    clients_show (clients);
    printf ("The volume is removed from all hosts.  Its data %s.\n",
            request->data ? "is deleted" : "stays");
  }
  if ((!request->confirmed && !confirm_deletion (work)) ||
      !delete_check_clients (request, clients))
    return fail_with (false, "%s: nothing was changed.", request->name);
  struct notice notice = { JOB_DELETE, request->name,
                           .via = request->peer_via };

  work->erases = request->data;
  notice_begin (&notice);
  bool is_deleted = change_everywhere (cluster, work, delete_entry);

  notice_end (&notice, is_deleted);
  if (!is_deleted)
    return false;
  printf ("%s: deleted%s\n", request->name,
          request->data ? "" : "; its hosts still have the data");
  return true;
}

/* ------------------------------------------------------------------- rename */

static bool
rename_entry (struct cluster *cluster, void *argument)
{
  const struct work *work = argument;
  const char *name = work->request->new_name;
  struct cluster_entry *entry = cluster_find_entry (cluster, work->key);

  if (entry == NULL || strcmp (entry->name, work->request->name) != 0 ||
      entry->next.exists)
    return fail_with (false, "%s: another command changes it.  Try later.",
                      work->request->name);
  view_build (cluster);
  struct place_volume next = view_new_volume (cluster, name, entry->pool);

  vector_foreach (host, entry->hosts)
    if (next.is_blocked[view_index (cluster, host->key)])
      return fail_with (
        false,
        "%s has the data of a deleted volume %s, or of one whose file is "
        "invalid.  See duetctl list there, or choose another name.",
        cluster_host_name (cluster, host->key), name);
  if (!check_free (cluster, name))
    return false;
  lists_set_text (&entry->name, name);
  return true;
}

static bool
rename_in_cluster (struct cluster *cluster, struct work *work,
                   const struct client_query *clients)
{
  const struct volume_request *request = work->request;
  bool was_in_sync = view_volume (cluster, work->key)->is_in_sync;

  if (!names_check_new (request->new_name) || !clients_check_none (clients) ||
      !change_everywhere (cluster, work, rename_entry))
    return false;
  /* The reports were sent while the nodes restarted. */
  if (was_in_sync) {
    AUTO (node_status,
          last) = AWAIT (.volume = request->new_name, .is_on_any_host = true,
                         .is_over = await_in_sync, .limit_ms = SERVE_MS / 6,
                         .obeys_timeout = true);

    calls_sync_all (cluster, work->key);
  }
  printf ("%s: its name is %s now\n", request->name, request->new_name);
  return true;
}

/* ------------------------------------------------------------------- create */

/* Numbers are used in turn, so that a host that has missed a deletion finds no
 * other volume at those ports.
 */
static bool
choose_number (struct cluster *cluster, struct creation *creation)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  uint64_t first = cluster->record.next_number;
  bool is_taken[NUMBER_MAX + 1] = { false };

  vector_foreach (entry, cluster->record.volumes)
    if (entry->has_number)
      is_taken[entry->number % (NUMBER_MAX + 1)] = true;
  if (!volumes_list (&volumes))
    return false;
  for (uint64_t i = first; i <= first + NUMBER_MAX; i++) {
    creation->number = (long) (i % (NUMBER_MAX + 1));
    if (!is_taken[creation->number] &&
        ports_find_taken (&volumes, "", cluster->pair, creation->number) == 0) {
      cluster->record.next_number = i + 1;
      return true;
    }
  }
  return fail_with (false,
                    "no ports are free: a cluster has at most %d volumes.",
                    NUMBER_MAX + 1);
}

/* WANTED is the name of a host, or NULL.  Returns like view_choose. */
static int
choose_host (struct cluster *cluster, struct place_volume *volume,
             const char *wanted)
{
  int host = NO_HOST, chosen;

  if (wanted != NULL && (host = view_find_host (cluster, wanted)) == NO_HOST)
    return NO_HOST;
  while ((chosen = view_choose (cluster, volume, NO_HOST, host)) != NO_HOST &&
         !calls_confirm_host (cluster, chosen))
    ;
  return chosen;
}

/* Could a host that is away take a copy in POOL?  Without its report, only the
 * line of the pool is known.
 */
static bool
has_absent_host (const struct cluster *cluster, const char *pool)
{
  vector_foreach (host, cluster->record.hosts) {
    const struct report *report = cluster_report_of (cluster, host->id);
    const struct pool_facts *state = vector_find (report->pools, name, pool);
    const struct world_host *facts = &cluster->view
                                        .hosts[view_index (cluster, host->id)];

    if (facts->is_up == FACT_YES || facts->is_leaving ||
        world_is_witness (facts))
      continue;
    if (report->exists ? state != NULL && state->is_mounted
                       : strcmp (pool, POOL_DEFAULT) == 0 ||
            pools_mount_point_on (cluster->pair, pool, host->name,
                                  (char[POOL_PATH]){ "" }))
      return true;
  }
  return false;
}

/* As in a pair, a volume begins with one copy if the host for the other one is
 * away.  A rebuild adds the second copy as soon as a host can take it.
 */
static bool
must_begin_alone (struct cluster *cluster, const struct place_volume *volume,
                  const char *pool)
{
  int host;

  while ((host = place_choose (&cluster->view, volume, NO_HOST)) != NO_HOST)
    if (calls_confirm_host (cluster, host))
      return false;
  return has_absent_host (cluster, pool);
}

/* With --keep, an empty copy must not take the place of one with data.  NAMES
 * are the hosts that the user has chosen.
 */
static bool
check_kept_copies (const struct cluster *cluster, const char *name,
                   const struct place_volume *volume, struct strings names)
{
  int left_out = NO_HOST, kept = 0;

  for (int i = 0; i < cluster->view.host_count; i++) {
    bool is_named = false;

    vector_foreach (one, names)
      is_named |= names_is_host (*one, view_name (cluster, i));
    if (volume->is_blocked[i] && !is_named)
      left_out = i;
    kept += volume->is_blocked[i] && is_named;
  }
  return GATE_ASK (GATE_RETIRE,
                   .own = left_out != NO_HOST ? GATE_UNKNOWN : GATE_NO_COPY,
                   .other = kept == CONF_NODES ? GATE_CURRENT : GATE_UNKNOWN) ==
    GATE_OPEN ||
    fail_with (false,
               "%s may have the newest data of %s.  Name that host in --to, or "
               "move the file away there.",
               view_name (cluster, left_out), name);
}

/* With --keep, the hosts that have the old data get the volume. */
static bool
wanted_hosts (const struct cluster *cluster, const struct work *work,
              struct place_volume *volume, struct strings *names)
{
  const struct volume_request *request = work->request;

  if (request->hosts != NULL)
    *names = lists_split (request->hosts);
  if (request->keep && request->hosts != NULL &&
      !check_kept_copies (cluster, request->name, volume, *names))
    return false;
  for (int i = 0; i < cluster->view.host_count; i++) {
    if (volume->is_blocked[i] && !request->keep)
      return fail_with (
        false,
        "%s.img is left from a deleted volume on %s.  Bring "
        "it back with duetctl undelete %s, or delete it with duetctl purge %s.",
        request->name, view_name (cluster, i), request->name, request->name);
    if (volume->is_blocked[i] && request->hosts == NULL)
      lists_add_text (names, "%s", view_name (cluster, i));
    volume->is_blocked[i] = false;
  }
  if (names->count == CONF_NODES || (request->hosts == NULL && !request->keep))
    return true;
  return fail_with (false, "name the two hosts of %s with --to=HOST,HOST.",
                    request->name);
}

static bool
choose_hosts (struct cluster *cluster, const struct work *work,
              struct counts *hosts)
{
  const struct volume_request *request = work->request;

  view_build (cluster);
  struct place_volume volume = view_new_volume (cluster, request->name,
                                                work->creation.pool);
  AUTO (strings, names) = {};
  int me = view_index (cluster, cluster->me);

  if (!wanted_hosts (cluster, work, &volume, &names))
    return false;
  /* This host has stored the image already. */
  volume.bytes[me] = work->bytes;
  cluster->view.pools[me][volume.pool].free_bytes += work->bytes;
  volume.is_wanted[me] = true;
  values_size (request->size, &volume.full_bytes);
  for (size_t i = 0; i < CONF_NODES; i++) {
    const char *wanted = i < names.count ? names.at[i] : NULL;

    if (i == 0 && wanted == NULL && request->from != NULL &&
        place_check (&cluster->view, &volume, me) == PLACE_OK)
      wanted = view_name (cluster, me);
    if (i == 1 && wanted == NULL &&
        must_begin_alone (cluster, &volume, work->creation.pool))
      break;
    volume.hosts[i] = choose_host (cluster, &volume, wanted);
    if (volume.hosts[i] == NO_HOST)
      return false;
    lists_count (hosts, view_host (cluster, volume.hosts[i]),
                 request->keep ? 0 : FIRST_SERIAL);
  }
  if (vector_find (*hosts, key, cluster->me) != NULL)
    return create_check_size (&work->creation);
  return request->from == NULL ||
    fail_with (false, "--from: run the command on %s, which gets a copy.",
               view_name (cluster, volume.hosts[0]));
}

static bool
are_in_one_room (const struct cluster *cluster, struct counts hosts)
{
  return hosts.count == CONF_NODES &&
    rooms_are_same (cluster->view.hosts, view_index (cluster, hosts.at[0].key),
                    view_index (cluster, hosts.at[1].key));
}

static bool
add_entry (struct cluster *cluster, void *argument)
{
  struct work *work = argument;
  const char *name = work->request->name;
  AUTO (counts, hosts) = {};

  if (!check_free (cluster, name) || !choose_hosts (cluster, work, &hosts) ||
      !choose_number (cluster, &work->creation))
    return false;
  struct cluster_entry entry = {
    .exists = true,
    .key = lists_copy_text (work->key),
    .name = lists_copy_text (name),
    .pool = lists_copy_text (work->creation.pool),
    .text = new_conf_text (&work->creation),
    .number = (uint64_t) work->creation.number,
    .has_number = true,
    .serial = FIRST_SERIAL,
    .is_filling = true,
    .stays_in_room = work->request->hosts != NULL &&
      are_in_one_room (cluster, hosts),
  };

  counts_set (&entry.hosts, &hosts);
  /* The next placement may come before the first report. */
  values_size (work->request->size, &entry.first_size);
  vector_add (&cluster->record.volumes, entry);
  return true;
}

/* The image is complete and durable before the record names the volume. */
static bool
import_image (struct cluster *cluster, struct work *work)
{
  struct creation *creation = &work->creation;
  AUTO (counts, hosts) = {};
  bool has_hosts = check_free (cluster, work->request->name) &&
    choose_hosts (cluster, work, &hosts);
  struct stat file;
  bool done;

  creation->file = copy_spare_path (cluster->pair, creation->pool, work->key,
                                    (uint64_t) FIRST_SERIAL, COPY_NEW);
  done = has_hosts && pool_prepare_folder (cluster->pair, creation->pool) &&
    create_import (creation) && stat (creation->file, &file) == 0;
  work->bytes = done ? (uint64_t) file.st_blocks * 512 : 0;
  creation->file = NULL;
  image_close (&creation->image);
  return done;
}

static bool
start_volume (struct cluster *cluster, const struct work *work)
{
  const struct volume_request *request = work->request;

  if (!calls_sync_all (cluster, work->key))
    return false;
  AUTO (node_status,
        status) = AWAIT (.volume = request->name, .is_on_any_host = true,
                         .is_over = await_usable,
                         .limit_ms = request->timeout_ms != 0 ? AWAIT_NO_LIMIT
                                                              : SERVE_MS,
                         .obeys_timeout = true);
  struct node_state node = status.state;

  if (!await_usable (&node))
    return fail_with (false, "%s: its nodes do not serve: %s.", request->name,
                      REASON_OF (&status));
  create_use_once (request->name);
  return true;
}

static void
show_creation (const char *name, const struct cluster *cluster,
               struct counts hosts)
{
  printf ("%s: created on", name);
  vector_foreach (host, hosts)
    printf (" %s", cluster_host_name (cluster, host->key));
  printf ("\n");
  if (hosts.count == 1)
    printf ("%s: it has one copy, because a host is away.  It gets the second "
            "one when a host can take it.\n",
            name);
}

static int
create_in_cluster (struct cluster *cluster, struct work *work)
{
  const struct volume_request *request = work->request;
  bool is_added;

  work->creation = (struct creation){
    .request = request,
    .pair = cluster->pair,
    .pool = request->pool != NULL ? request->pool : POOL_DEFAULT,
  };
  id_text ((uint64_t) arc4random () << 32 | arc4random () | 1, work->key);
  FILE *lock = copy_files_lock (work->key);

  is_added = lock != NULL &&
    (request->from == NULL || import_image (cluster, work)) &&
    cluster_update (cluster, add_entry, work);
  if (lock != NULL)
    fclose (lock);
  if (!is_added)
    return EXIT_REFUSED;
  const struct cluster_entry *entry = cluster_entry (cluster, work->key);

  if (entry->stays_in_room)
    host_rooms_warn (cluster, request->name,
                     view_index (cluster, entry->hosts.at[0].key));
  if (start_volume (cluster, work)) {
    show_creation (request->name, cluster,
                   cluster_entry (cluster, work->key)->hosts);
    return EXIT_OK;
  }
  int status = run_timed_out () ? EXIT_TIMEOUT : EXIT_REFUSED;

  run_set_timeout (0);
  work->erases = !request->keep;
  if (change_everywhere (cluster, work, remove_entry))
    complain ("%s: the incomplete volume is deleted.", request->name);
  else
    complain_advise (ADVISE ({ ADVICE_DELETE_VOLUME,
                               files_text ("%s%s", request->name,
                                           work->erases ? " --data" : "") }),
                     "%s: the incomplete volume may still exist.",
                     request->name);
  return status;
}

/* ------------------------------------------------------------- entry points */

/* A host that was removed while it was away does not know that.  It can clear
 * its own files with --peer-via=none, if the cluster no longer accepts it.
 */
bool
cluster_has_volume (const struct volume_request *request)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (request->name);
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  bool is_host;

  if (!cluster_exists () || (conf != NULL && conf->pair == NULL))
    return false;
  if (request->peer_via != NULL || request->size != NULL)
    return true;
  complain_silence (true);
  is_host = cluster_open (&cluster);
  complain_silence (false);
  return is_host;
}

int
cluster_change_volume (const struct volume_request *request)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct work work = { .request = request };

  if (request->peer_via == NULL)
    return fail_with (
      EXIT_USAGE,
      "--peer-via=none: in a cluster, this command is for all "
      "hosts.  To take a copy from one host: duetctl move %s --from=HOST",
      request->name);
  if (request->size != NULL && !create_check_request (request))
    return EXIT_USAGE;
  CLEANUP_CLOSE int gate = lock_share_gate ();

  work.gate = &gate;
  if (gate == -1 || !cluster_open (&cluster))
    return fail_with (EXIT_UNREACHABLE, "nothing was changed.");
  AUTO (cluster_record, stored) = cluster_record_load ();

  /* This host may have just started. */
  if (!cluster_has_report (&cluster, cluster.me) ||
      stored.revision + 1 < cluster.record.revision ||
      is_volume (request->name) !=
        view_find_volume (&cluster, request->name, work.key))
    sync_host (&cluster);
  if (!cluster.record.exists && !cluster_read (&cluster))
    return fail_with (EXIT_UNREACHABLE, "nothing was changed.");
  if (request->size != NULL)
    return create_in_cluster (&cluster, &work);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (request->name);
  struct client_query clients = { request->name, conf, NULL, request->peer_via,
                                  request->is_fenced };

  if (!view_find_volume (&cluster, request->name, work.key)) {
    volume_report_missing (request->name);
    return request->new_name != NULL ? EXIT_NO_VOLUME : EXIT_REFUSED;
  }
  if (conf == NULL || conf->key != strtoull (work.key, NULL, 16))
    return fail_with (EXIT_REFUSED,
                      "%s: this host does not have its current configuration.  "
                      "See duetctl list, or use another host.",
                      request->name);
  if (!check_adopted (&cluster, request->name, work.key))
    return EXIT_REFUSED;
  return (request->new_name != NULL ? rename_in_cluster : delete_in_cluster) (
           &cluster, &work, &clients)
    ? EXIT_OK
    : EXIT_REFUSED;
}
