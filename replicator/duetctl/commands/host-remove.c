/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-remove.c: "duetctl host remove" empties hosts, and then retires them.
 * The moves can take hours, so they are a job between two changes (change.h):
 * the first one only checks and asks.
 */
#include "duetctl/cluster/cluster.h"
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/host-change.h"
#include "duetctl/commands.h"
#include "duetctl/run/reach.h"
#include "duetctl/setup/setup.h"
#include "duetctl/cluster/queue.h"
#include "duetctl/cluster/spares.h"

struct removal {
  struct apply apply;
  struct volume_conf *pair; /* as it is stored */
  struct strings names;     /* in the spelling of the record */
  char *words;              /* the names, for a command line */
  char *text;               /* the next pair.conf */
  bool gives_up, needs_moves;
  bool has_running_host; /* among those that leave */
  bool drops_copies;     /* outdated ones, for which no other host has room */
};

static bool
is_leaving (const struct removal *removal, const char *name)
{
  vector_foreach (one, removal->names)
    if (names_is_host (*one, name))
      return true;
  return false;
}

/* An interrupted addition may have recorded NAME on only some hosts.  Returns
 * its spelling there, or NULL.
 */
static char *
ask_for_name (const struct volume_conf *pair, const char *name)
{
  volume_foreach_other (node, pair) {
    AUTO (record_file, file) = {};
    struct record record;

    if (!reach_has_ssh (node) ||
        !request_ask (volume_via (pair), node, REQ_HOSTS, NO_STRUCT,
                      AS (record_file, &file)))
      continue;
    record_parse (&file, &record);
    free (record.volumes);
    for (size_t i = 0; i < record.host_count; i++)
      if (names_is_host (record.hosts[i].name, name))
        return format_text ("%s", record.hosts[i].name);
  }
  return NULL;
}

/* An interrupted command may have retired the host already. */
static bool
add_name (struct removal *removal, const char *name)
{
  const struct record *record = record_stored ();
  const struct record_host *host = record_find_name (name);
  size_t count = removal->names.count;
  char own[CONF_HOST];

  conf_this_node (removal->pair, own);
  if (names_is_host (own, name))
    return fail_with (
      false, "%s is this host.  Run the command on one that stays.", name);
  for (size_t i = 0; i < record->retired_count && host == NULL; i++)
    if (names_is_host (record->retired[i].name, name))
      host = &record->retired[i];
  CLEANUP_FREE char *known = host != NULL ? format_text ("%s", host->name)
                                          : ask_for_name (removal->pair, name);

  if (known == NULL || count == HOSTS_MAX)
    return fail_with (false, "%s: the cluster has no such host: duetctl host.",
                      name);
  lists_add_text (&removal->names, "%s", known);
  format_append (&removal->words, count > 0 ? " %s" : "%s", known);
  return true;
}

/* An interrupted removal may have left its hosts in pair.conf. */
static bool
add_retired_names (struct removal *removal)
{
  const struct record *record = record_stored ();

  volume_foreach_other (node, removal->pair)
    for (size_t i = 0; i < record->retired_count; i++)
      if (names_is_host (record->retired[i].name, node->name) &&
          record_find_name (node->name) == NULL &&
          !is_leaving (removal, node->name) && !add_name (removal, node->name))
        return false;
  return true;
}

static int
load (struct change *change)
{
  struct removal *removal = change->context;
  struct apply *apply = &removal->apply;
  const char *lines[CONF_LINES_MAX] = { NULL };

  if (!apply_load (apply, volume_via (removal->pair)))
    return EXIT_REFUSED;
  /* No other command can apply new addresses while a host is lost. */
  change->request.accepts_moved = addresses_are_edited (apply->pair);
  remote_find_keys_by_name (change->request.accepts_moved &&
                            pair_text_is_own_via (apply->peer_via));
  for (size_t i = 0; i < apply->pair->count; i++)
    apply_foreach (host, apply)
      if (host->node->line == apply->pair->lines[i].line &&
          is_leaving (removal, host->node->name))
        lines[i] = "";
  free (removal->text);
  removal->text = edit_pair (
    apply->pair, lists_get (apply->files, apply->pair->path), lines);
  if (!apply_use_pair (apply, removal->text))
    return EXIT_REFUSED;
  apply_add_hosts (apply);
  return EXIT_OK;
}

/* ----------------------------------------------------------------- the plan */

/* After a restore, only this pair.conf may lack the host NAME.  This host then
 * cannot ask it for its clients.
 */
static bool
check_unlisted_host (const struct change *change, const char *name)
{
  if (!change_reaches_retiring (change, name))
    return true;
  for (size_t i = 1; i < change->facts.count; i++) {
    const struct machine *machine = &change->facts.machines[i];

    if (machine->role == ROLE_HOST &&
        standing_has_text (&machine->node_names, name))
      return fail_with (false,
                        "%s runs, but pair.conf lacks it here.  Run the "
                        "command on %s, or switch %s off.",
                        name, machine->name, name);
  }
  if (change->only_checks)
    printf ("%s runs, but the hosts that stay do not have it in pair.conf.  If "
            "its addition was interrupted, treat it as lost.\n",
            name);
  return true;
}

/* A host that runs must have no clients, and must not be given up. */
static bool
check_host (struct removal *removal, const char *name)
{
  const struct conf_node *node = volume_find_node (removal->pair, name);

  if (node == NULL)
    return check_unlisted_host (removal->apply.change, name);
  if (!reach_has_ssh (node))
    return true;
  /* A reinstalled machine does not answer as this host. */
  AUTO (strings, used) = {};
  bool answers = request_ask (volume_via (removal->pair), node, REQ_USED,
                              NO_STRUCT, AS (strings, &used));

  /* If an interrupted removal has retired it, it can no longer send a copy. */
  bool runs = answers && record_find_name (name) != NULL;

  removal->has_running_host |= runs;
  if (runs && removal->gives_up)
    return fail_advising (false,
                          ADVISE ({ ADVICE_REMOVE_RUNNING, removal->words }),
                          "%s runs, and --force is for lost hosts.", name);
  return GATE_ASK (GATE_RETIRE, .is_in_use = used.count > 0) == GATE_OPEN ||
    fail_advising (false, ADVISE ({ ADVICE_MOVE_GUESTS, name }), "%s uses %s.",
                   name, used.at[0]);
}

static size_t
count_leaving (const struct removal *removal,
               const struct cluster_record *record,
               const struct cluster_entry *entry)
{
  size_t count = 0;

  vector_foreach (host, record->hosts)
    count += entry_has_host (entry, host->id) &&
      is_leaving (removal, host->name);
  return count;
}

/* Collects what the hosts that stay have. */
static void
ask_for_remains (const struct removal *removal, struct request_remains *all)
{
  apply_foreach (host, &removal->apply) {
    AUTO (request_remains, remains) = {};

    complain_silence (true);
    bool answers = calls_ask (removal->apply.pair, host->node,
                              &(struct request){ .id = REQ_REMAINS },
                              AS (request_remains, &remains));

    complain_silence (false);
    if (!answers)
      printf ("  NOTE: %s cannot list its superseded copies.  Look for "
              "*." COPY_SUPERSEDED " in its pools\n",
              host->node->name);
    vector_foreach (key, remains.incomplete)
      lists_add_text (&all->incomplete, "%s", *key);
    reported_add_spares (&all->spares, remains.spares, host->node->name);
  }
}

static void
show_spares (struct reported_spares spares, const char *key)
{
  vector_foreach (spare, spares) {
    CLEANUP_FREE char *place = spares_format (spare);

    if (strcmp (spare->key, key) == 0 && spare->is_whole)
      printf ("    Its superseded copy %s stays.  To get that data as a new "
              "volume, run there after the removal: %s\n",
              place, spares_import_command (spare));
  }
}

static void
show_losses (const struct removal *removal, const struct cluster_record *record)
{
  AUTO (request_remains, remains) = {};

  ask_for_remains (removal, &remains);
  vector_foreach (entry, record->volumes) {
    enum place_fate fate = place_after_removal (
      entry->hosts.count, count_leaving (removal, record, entry), true);
    const char *name = entry->name;

    if (fate == PLACE_UNTOUCHED)
      continue;
    if (fate == PLACE_FORGOTTEN)
      printf ("  FORGET %s, which has no other current copy\n", name);
    else if (lists_has_text (remains.incomplete, entry->key))
      printf ("  leave %s WITHOUT SERVICE, because its remaining copy is "
              "incomplete\n",
              name);
    else
      printf (
        "  continue %s with its remaining copy.  If the lost one had newer "
        "writes, these are LOST\n",
        name);
    show_spares (remains.spares, entry->key);
  }
}

static bool
has_leaving_copy (const struct removal *removal, const struct cluster *cluster,
                  const struct place_volume *volume)
{
  return count_leaving (removal, &cluster->record,
                        cluster_entry (cluster, volume->key)) > 0;
}

/* Are the leaving hosts dead, and does a host that stays serve each of their
 * volumes alone?  Then their copies have no write of their own.
 */
static bool
has_only_outdated_copies (const struct removal *removal,
                          struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);

  for (size_t i = 0; i < view->count; i++) {
    const struct place_volume *volume = &view->volumes[i];

    if (has_leaving_copy (removal, cluster, volume) &&
        (volume->source == NO_HOST ||
         is_leaving (removal, view_name (cluster, volume->source))))
      return false;
  }
  return !removal->has_running_host;
}

static bool
show_dropped_copies (struct removal *removal, struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);

  for (size_t i = 0; i < view->count; i++) {
    const struct place_volume *volume = &view->volumes[i];

    if (has_leaving_copy (removal, cluster, volume))
      printf (
        "  continue %s with its current copy on %s.  It has ONE COPY until a "
        "host has space\n",
        cluster_entry (cluster, volume->key)->name,
        view_name (cluster, volume->source));
  }
  removal->drops_copies = true;
  return true;
}

/* A leaving host may have returned while the user read the plan. */
static bool
check_dropped_copies (const struct removal *removal)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_open (&cluster) || !calls_sync_all (&cluster, ""))
    return false;
  if (!has_only_outdated_copies (removal, &cluster))
    return fail_with (false, "a host that leaves has returned meanwhile.");
  return true;
}

/* Is the copy of ENTRY on a host that stays known to be current?  If IS_ALONE
 * is true, it must also serve without its peer.
 */
static bool
has_current_copy (const struct change *change,
                  const struct cluster_entry *entry, bool is_alone)
{
  char id[ID_TEXT];

  for (size_t i = 0; i < change->facts.count; i++) {
    const struct volume_copy *copy = decide_find_copy (
      &change->facts.machines[i], entry_id (entry), entry->name);

    if (copy != NULL && !copy->is_outdated &&
        (is_alone ? copy->is_ready && !copy->is_connected
                  : copy->is_ready || copy->is_connected) &&
        entry_has_host (entry, id_text (change->plan.ids[i], id)))
      return true;
  }
  return false;
}

/* No copy can move while the RECORD is frozen.  But the outdated copies of lost
 * hosts can be dropped, and are then rebuilt with the next etcd.
 */
static bool
drop_outdated_copies (struct removal *removal,
                      const struct cluster_record *record)
{
  bool is_outdated = !removal->has_running_host;

  vector_foreach (entry, record->volumes)
    is_outdated &= count_leaving (removal, record, entry) == 0 ||
      has_current_copy (removal->apply.change, entry, true);
  /* After the question, only what the plan has shown may be dropped. */
  removal->drops_copies = is_outdated &&
    (removal->apply.change->only_checks || removal->drops_copies);
  if (removal->drops_copies)
    return true;
  return fail_advising (
    false,
    ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_CONTINUE_CHANGE, "" },
            { ADVICE_GIVE_UP, removal->words }),
    "no copy can move, because an earlier change of hosts is not complete.");
}

static void
show_rebuilds (const struct removal *removal,
               const struct cluster_record *record)
{
  vector_foreach (entry, record->volumes)
    if (count_leaving (removal, record, entry) > 0)
      printf ("  continue %s with its current copy, and rebuild the other one "
              "afterwards\n",
              entry->name);
}

/* An interrupted removal has dropped outdated copies from RECORD.  Since then,
 * their host may have returned, and taken over.
 */
static bool
check_earlier_drops (const struct removal *removal,
                     const struct cluster_record *record)
{
  if (removal->gives_up || removal->has_running_host || !record->is_frozen)
    return true;
  vector_foreach (entry, record->volumes)
    if (entry->hosts.count == 1 &&
        !has_current_copy (removal->apply.change, entry, false))
      return fail_advising (
        false,
        ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_GIVE_UP, removal->words }),
        "%s: its remaining copy is not known to be current.  If a resync runs, "
        "wait for it.",
        entry->name);
  return true;
}

/* The repair of a host that stays may need all hosts, so also the lost one. */
static bool
fail_to_move (const struct removal *removal)
{
  if (!removal->has_running_host)
    complain_advise (ADVISE ({ ADVICE_GIVE_UP, removal->words }),
                     "the copies cannot move until that is fixed.");
  return false;
}

static bool
show_moves (struct removal *removal)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_open (&cluster))
    return false;
  if (!calls_sync_all (&cluster, ""))
    return fail_to_move (removal);
  bool can_drop = has_only_outdated_copies (removal, &cluster);
  struct place_view *view = view_build (&cluster);

  /* A host with release 0.8 runs no job, but rebuilds a dropped copy. */
  if (can_drop && queue_view_find_old_host (&cluster) != NULL) {
    show_rebuilds (removal, &cluster.record);
    removal->drops_copies = true;
    return true;
  }
  if (!queue_view_check_releases (&cluster))
    return fail_to_move (removal);
  for (int i = 0; i < view->host_count; i++)
    view->hosts[i].is_leaving |= is_leaving (removal, view_name (&cluster, i));
  for (int i = 0; i < view->host_count; i++) {
    const struct place_volume *stuck = is_leaving (removal,
                                                   view_name (&cluster, i))
      ? place_empty (view, i)
      : NULL;

    if (stuck == NULL)
      continue;
    if (can_drop)
      return show_dropped_copies (removal, &cluster);
    if (place_ask_gate (view, stuck, i) == GATE_OTHER_IN_MAINTENANCE)
      return view_check_move (&cluster, stuck, i);
    complain_about (cluster_entry (&cluster, stuck->key)->name);
    if (view_choose (&cluster, stuck, i, NO_HOST) != NO_HOST)
      complain_advise (
        ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_GIVE_UP, removal->words }),
        "no host but %s is known to have a current copy.  If a resync "
        "runs, wait for it.",
        view_name (&cluster, i));
    else if (removal->has_running_host)
      complain_advise (ADVISE ({ ADVICE_ADD_HOST, "" }),
                       "the hosts that stay cannot take all copies.");
    else
      complain_advise (
        ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_GIVE_UP, removal->words }),
        "a host that leaves may have the only current copy of a volume.");
    complain_about (NULL);
    return false;
  }
  for (size_t i = 0; i < view->count; i++)
    if (view->volumes[i].target != NO_HOST)
      printf ("  give %s a copy on %s\n",
              cluster_entry (&cluster, view->volumes[i].key)->name,
              view_name (&cluster, view->volumes[i].target));
  return true;
}

static bool
show_plan (struct removal *removal, const struct cluster_record *record)
{
  printf ("The plan:\n");
  if (removal->gives_up)
    show_losses (removal, record);
  else if (record->is_frozen)
    show_rebuilds (removal, record);
  else if (removal->needs_moves && !show_moves (removal))
    return false;
  preview_show_retired (removal->apply.change);
  if (removal->apply.change->request.accepts_moved)
    printf ("  use the new addresses in pair.conf\n");
  printf (
    "  install etcd anew, and restart the nodes of one volume at a time\n");
  if (removal->apply.host_count < 3)
    printf (
      "  WARNING: until the cluster has three hosts again, the loss of one "
      "stops all volumes\n");
  return is_given (removal->apply.line, OPTION_YES) ||
    (removal->gives_up ? terminal_confirm ("Are these hosts lost permanently?")
                       : terminal_agree ("Continue?"));
}

static int
preview (struct change *change)
{
  struct removal *removal = change->context;

  if (!addresses_check_moved (&removal->apply))
    return EXIT_REFUSED;
  AUTO (cluster_record, found) = etcd_hosts_find_record (&removal->apply);
  const struct cluster_record *record = &found;
  bool good = record->exists;

  removal->needs_moves = removal->has_running_host = false;
  vector_foreach (entry, record->volumes)
    removal->needs_moves |= !removal->gives_up &&
      count_leaving (removal, record, entry) > 0;
  vector_foreach (name, removal->names)
    good = good && check_host (removal, *name);
  if (good && !removal->gives_up && !record->is_frozen) {
    CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

    good = cluster_open (&cluster);
    if (!good && !removal->has_running_host)
      complain_advise (ADVISE ({ ADVICE_GIVE_UP, removal->words }),
                       "no copy can move without etcd.");
  }
  if (good && removal->needs_moves && record->is_frozen)
    good = drop_outdated_copies (removal, record);
  if (good)
    good = check_earlier_drops (removal, record);
  if (good && !change->only_checks && removal->needs_moves &&
      !record->is_frozen)
    good = removal->drops_copies
      ? check_dropped_copies (removal)
      : fail_with (false, "a host that leaves has got a new copy meanwhile.");
  return good && (!change->only_checks || show_plan (removal, record))
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* ----------------------------------------------------------------- the work */

/* Adds the job that empties the hosts.  Returns like queue_edit_add. */
static uint64_t
queue_removal (const struct removal *removal, struct cluster *cluster)
{
  const struct place_view *view = view_build (cluster);
  AUTO (queued_moves, moves) = {};
  AUTO (strings, leaving) = {};

  for (int i = 0; i < view->host_count; i++) {
    if (!is_leaving (removal, view_name (cluster, i)))
      continue;
    lists_add_text (&leaving, "%s", view_host (cluster, i));
    view_foreach (volume, view)
      if (place_has_copy (volume, i))
        vector_add (&moves, queue_edit_new_move (cluster, volume, i, NO_HOST));
  }
  return queue_edit_add (cluster, QUEUE_FOR_REMOVAL, moves, leaving);
}

static bool
empty_hosts (struct removal *removal)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  /* A repeated command may find the record frozen, and the hosts empty. */
  if (!removal->needs_moves)
    complain_silence (true);
  uint64_t id = cluster_open (&cluster) ? queue_removal (removal, &cluster) : 0;

  if (!removal->needs_moves)
    complain_silence (false);
  if (id == 0)
    return !removal->needs_moves;
  if (queue_follow (&cluster, id, 0, false) != EXIT_OK)
    return fail_to_move (removal);
  AUTO (reported_spares, spares) = spares_of_cluster (&cluster);

  vector_foreach (spare, spares) {
    CLEANUP_FREE char *place = spares_format (spare);

    if (is_leaving (removal, spare->host))
      printf ("The copy %s leaves the cluster with its host.  It was kept, "
              "because %s.\n",
              place, spare->reason);
  }
  return true;
}

static int
trust (struct change *change, size_t machine)
{
  const struct apply *apply = &((struct removal *) change->context)->apply;

  (void) machine;
  return !pair_text_is_own_via (apply->peer_via) ||
      addresses_exchange_logins (apply)
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
work (struct change *change, size_t machine)
{
  struct removal *removal = change->context;

  int status = etcd_hosts_apply (&removal->apply, removal->text,
                                 removal->gives_up || removal->drops_copies);

  (void) machine;
  /* The previous etcd has needed these members to survive a failure.  If one
   * stays, the teardown of its host removes it.
   */
  for (size_t i = 1; i < change->facts.count && status == EXIT_OK; i++)
    if (change->facts.machines[i].role == ROLE_FORMER &&
        decide_changes (&change->plan, i))
      free (facts_run_script (change, i, WORDS ("leave_cluster"), NULL));
  return status;
}

static int
run_change (struct removal *removal, bool only_checks)
{
  static const struct change_hooks hooks = {
    load, preview, { [STEP_TRUST] = trust, [STEP_WORK] = work }
  };
  struct change change = {
    .request = { .kind = REQUEST_APPLY,
                 .leaving = { removal->names.at, removal->names.count } },
    .hooks = &hooks,
    .context = removal,
    .only_checks = only_checks,
  };
  int status;

  removal->apply.change = &change;
  removal->apply.is_repair = true;
  status = change_hosts (&change);
  remote_find_keys_by_name (false);
  removal->apply.change = NULL;
  apply_clear (&removal->apply);
  return status;
}

static int
remove_hosts (struct removal *removal)
{
  int status = run_change (removal, true);

  if (status != EXIT_OK)
    return fail_with (status, "nothing was changed.");
  status = removal->gives_up || removal->drops_copies || empty_hosts (removal)
    ? run_change (removal, false)
    : EXIT_REFUSED;
  if (status != EXIT_OK)
    return fail_advising (status, ADVISE ({ ADVICE_REPEAT, "" }),
                          "the command is not complete.");
  vector_foreach (name, removal->names)
    printf ("%s is removed.  To clear it, run there: duetctl teardown "
            "--peer-via=none\n",
            *name);
  return EXIT_OK;
}

static void
clear_removal (struct removal *removal)
{
  strings_clear (&removal->names);
  free (removal->words);
  free (removal->text);
}

/* Removes the hosts GIVEN, which may be none, and those of an earlier removal.
 */
static int
remove_named (const struct command_line *line, struct strings given,
              bool *has_run)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();

  __attribute__ ((cleanup (clear_removal))) struct removal removal = {
    .apply.line = line, .pair = pair, .gives_up = is_given (line, OPTION_FORCE)
  };

  if (pair == NULL)
    return EXIT_REFUSED;
  vector_foreach (name, given)
    if (!add_name (&removal, *name))
      return EXIT_REFUSED;
  if (!add_retired_names (&removal))
    return EXIT_REFUSED;
  if (removal.names.count == 0)
    return EXIT_OK;
  *has_run = true;
  setlinebuf (stdout);
  if (given.count == 0)
    printf ("The removal of %s was interrupted, and is finished first.\n",
            removal.words);
  return remove_hosts (&removal);
}

int
host_remove_continue (const struct command_line *line, bool *has_run)
{
  if (!cluster_exists () || record_retires_this_host ())
    return EXIT_OK;
  return remove_named (line, (struct strings){}, has_run);
}

int
run_host_remove (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  AUTO (strings, given) = lists_split (line->words[0]);

  if (!conf_is_cluster (pair))
    return fail_with (EXIT_REFUSED,
                      "this is no cluster.  To replace a host of a pair, run: "
                      "duetctl setup NEW-HOST.  To cancel an interrupted "
                      "duetctl host add, run: duetctl apply");
  host_change_advance_all ();
  return remove_named (line, given, &(bool){ false });
}
