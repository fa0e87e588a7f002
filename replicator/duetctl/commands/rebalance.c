/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rebalance.c: "duetctl rebalance" shows a plan, and adds it as a job.
 */
#include "duetctl/cluster/queue.h"
#include "duetctl/commands.h"
#include "duetctl/decide/rooms.h"
#include "duetctl/history/history.h"
#include "duetctl/host/pool.h"
#include "duetctl/output/table.h"

#define name_of(cluster, volume) cluster_entry (cluster, (volume)->key)->name

/* What --from and --pool select.  The host is an id, or "" for no host. */
struct selection {
  char host[ID_TEXT];
  const char *pool; /* NULL: all */
};

static bool
is_selected (const struct cluster *cluster, const struct selection *selection,
             const struct place_volume *volume)
{
  return selection->host[0] != '\0' &&
    place_has_copy (volume, view_index (cluster, selection->host)) &&
    (selection->pool == NULL ||
     strcmp (cluster_record_pool_on (cluster_entry (cluster, volume->key),
                                     selection->host),
             selection->pool) == 0);
}

static bool
read_selection (const struct cluster *cluster, const struct command_line *line,
                struct selection *selection)
{
  AUTO (strings, pools) = pool_list (cluster->pair);

  *selection = (struct selection){ .pool = line->options[OPTION_POOL] };
  if (selection->pool != NULL && !lists_has_text (pools, selection->pool))
    return fail_with (false, "%s: there is no such pool: duetctl pool list.",
                      selection->pool);
  if (!is_given (line, OPTION_FROM))
    return true;
  int host = view_find_host (cluster, line->options[OPTION_FROM]);

  snprintf (selection->host, ID_TEXT, "%s", view_host (cluster, host));
  return host != NO_HOST;
}

/* A plan for all hosts needs the room and the guests of each one. */
static bool
check_hosts (struct cluster *cluster, const struct selection *selection)
{
  bool good = true;

  for (int i = 0; i < cluster->view.host_count; i++) {
    const struct world_host *host = &cluster->view.hosts[i];
    const char *name = view_name (cluster, i);
    bool is_needed = selection->host[0] == '\0' ||
      strcmp (selection->host, view_host (cluster, i)) == 0;

    if (!calls_confirm_host (cluster, i) && is_needed)
      good = fail_advising (
        false,
        ADVISE ({ ADVICE_START_HOST, name }, { ADVICE_REMOVE_LOST, name }),
        "%s is away.", name);
    else if (is_needed && (host->is_in_maintenance || host->is_leaving))
      good = fail_with (false, "%s is %s.  Wait until that has ended.", name,
                        host->is_leaving ? "being removed" : "in maintenance");
  }
  return good;
}

static void
show_moves (const struct cluster *cluster, const struct rebalance_plan *plan)
{
  static const char *const reasons[REBALANCE_REASONS] = {
    [REBALANCE_EMPTY] = "empties the host",
    [REBALANCE_REBUILD] = "makes space for a rebuild or resync",
    [REBALANCE_GUEST] = "its guest runs there",
    [REBALANCE_TOGETHER] = "keeps the disks of its guest together",
    [REBALANCE_ROOM] = "makes space for the disk of a guest",
    [REBALANCE_FILL] = "evens out the pools",
    [REBALANCE_APART] = "both copies are in one room",
  };
  AUTO (table, rows) = table_new ("VOLUME,FROM,TO,SIZE,REASON");
  uint64_t bytes = 0;

  for (size_t i = 0; i < plan->count; i++) {
    const struct rebalance_move *move = &plan->moves[i];
    struct strings *row = table_new_row (&rows);

    table_add (row, "%s", name_of (cluster, move->volume));
    table_add (row, "%s", view_name (cluster, move->from));
    table_add (row, "%s", view_name (cluster, move->to));
    table_add (row, "%s", SIZE_OF (place_size (move->volume)));
    table_add (row, "%s", reasons[move->reason]);
    bytes += place_size (move->volume);
  }
  printf ("The plan has %zu move%s with %s:\n", plan->count,
          plan->count == 1 ? "" : "s", SIZE_OF (bytes));
  table_print (stdout, rows, "lllrl", 0);
  putchar ('\n');
}

static void
add_room (struct strings *row, const struct place_pool *pool)
{
  table_add (row, "%s (%.0f %%)", SIZE_OF (pool->free_bytes),
             100 * (double) pool->free_bytes / (double) pool->total_bytes);
}

/* BEFORE has the hosts without the plan. */
static void
show_room (const struct cluster *cluster, const struct place_view *before)
{
  AUTO (strings, pools) = pool_list (cluster->pair);
  AUTO (table, rows) = table_new ("HOST,POOL,FREE NOW,FREE AFTERWARDS");

  vector_foreach (name, pools)
    for (int i = 0; i < before->host_count; i++) {
      unsigned pool = view_pool_index (cluster, *name);

      if (before->pools[i][pool].total_bytes == 0)
        continue;
      struct strings *row = table_new_row (&rows);

      table_add (row, "%s", view_name (cluster, i));
      table_add (row, "%s", *name);
      add_room (row, &before->pools[i][pool]);
      add_room (row, &cluster->view.pools[i][pool]);
    }
  table_print (stdout, rows, "llrr", 0);
}

static const char *
why_it_stays (const struct place_view *view, const struct place_volume *volume)
{
  if (volume->is_paused)
    return "it is paused, or a host of it is in maintenance";
  if (volume->has_direct_client)
    return "a move would disconnect a client without a proxy";
  if (volume->target != NO_HOST)
    return "it is being moved already";
  if (!rebalance_can_move (view, volume))
    return "its copies are not in sync, or a host of it is in maintenance";
  return NULL;
}

static const char *
why_it_is_remote (const struct cluster *cluster,
                  const struct place_volume *volume, int host)
{
  const struct place_view *view = &cluster->view;

  if (place_check (view, volume, host) != PLACE_OK)
    return view_explain_refusal (cluster, volume, NO_HOST, host);
  for (int i = 0; i < CONF_NODES; i++)
    if (volume->is_wanted[volume->hosts[i]] &&
        rooms_are_same (view->hosts, volume->hosts[i], host))
      return "is in the room of another client's copy";
  return "needs its space for rebuilds";
}

/* Names the aims that the plan misses.  Returns the number of selected copies
 * that stay.
 */
static size_t
show_remains (const struct cluster *cluster, const struct selection *selection)
{
  const struct place_view *view = &cluster->view;
  bool empties = selection->host[0] != '\0';
  unsigned shortages = rebalance_find_shortages (view);
  size_t staying = 0;

  view_foreach (volume, view) {
    const char *why = why_it_stays (view, volume);
    int host = rebalance_find_remote_guest (volume);

    if (is_selected (cluster, selection, volume)) {
      printf ("%s stays, because %s.\n", name_of (cluster, volume),
              why != NULL ? why : "no other host can take it");
      staying++;
    }
    else if (!empties && why != NULL)
      printf ("%s stays, because %s.\n", name_of (cluster, volume), why);
    else if (!empties && host != NO_HOST)
      printf ("%s is used on %s, but gets no copy there: %s %s.\n",
              name_of (cluster, volume), view_name (cluster, host),
              view_name (cluster, host),
              why_it_is_remote (cluster, volume, host));
    if (rooms_has_both (view, volume))
      printf ("%s will have both copies in the room %s%s.\n",
              name_of (cluster, volume), view->hosts[volume->hosts[0]].room,
              empties || why != NULL
                ? ""
                : ", because no host in another room can take one");
  }
  for (int i = 0; i < view->host_count; i++)
    if ((shortages >> i & 1) != 0)
      printf (
        "If %s is lost, the other hosts have no space for all its copies.\n",
        view_name (cluster, i));
  return staying;
}

static struct queued_moves
list_moves (const struct cluster *cluster, const struct rebalance_plan *plan)
{
  struct queued_moves moves = {};

  for (size_t i = 0; i < plan->count; i++)
    vector_add (&moves, queue_edit_planned_move (cluster, &plan->moves[i]));
  return moves;
}

/* Prints the plan, and returns its moves for the queue. */
static struct queued_moves
make_plan (struct cluster *cluster, const struct selection *selection,
           size_t *staying)
{
  struct place_view *view = &cluster->view, before = *view;
  struct rebalance_plan plan = selection->host[0] == '\0'
    ? rebalance_plan (view)
    : rebalance_empty (view, view_index (cluster, selection->host),
                       selection->pool != NULL
                         ? (int) view_pool_index (cluster, selection->pool)
                         : ALL_POOLS);
  struct queued_moves moves = list_moves (cluster, &plan);

  if (plan.count > 0)
    show_moves (cluster, &plan);
  show_room (cluster, &before);
  *staying = show_remains (cluster, selection);
  free (plan.moves);
  return moves;
}

static bool
is_in_pool (const struct cluster *cluster, const struct selection *selection,
            const char *file)
{
  char mount[POOL_PATH] = DATA_FOLDER;

  pools_mount_point_on (cluster->pair, selection->pool,
                        cluster_host_name (cluster, selection->host), mount);
  return strncmp (file, mount, strlen (mount)) == 0;
}

/* An old copy stays if it has something that the current ones lack. */
static bool
check_no_spares (const struct cluster *cluster,
                 const struct selection *selection)
{
  const struct report *report = cluster_report_of (cluster, selection->host);
  const char *name = cluster_host_name (cluster, selection->host);
  bool good = true;

  vector_foreach (spare, report->spares) {
    const struct cluster_entry *entry = cluster_entry (cluster, spare->key);

    if (entry->exists &&
        (selection->pool == NULL ||
         is_in_pool (cluster, selection, spare->file)))
      good = fail_with (false,
                        "%s still has the old copy %s of %s, because %s.  "
                        "See: duetctl list",
                        name, spare->file, entry->name, spare->reason);
  }
  return good;
}

/* A new volume or a rebuild may have brought a copy meanwhile. */
static int
check_empty (struct cluster *cluster, const struct selection *selection)
{
  const char *name = cluster_host_name (cluster, selection->host);

  view_build (cluster);
  view_foreach (volume, &cluster->view)
    if (is_selected (cluster, selection, volume))
      return fail_advising (EXIT_REFUSED, ADVISE ({ ADVICE_REPEAT, "" }),
                            "%s still has a copy of %s.", name,
                            name_of (cluster, volume));
  if (!check_no_spares (cluster, selection))
    return EXIT_REFUSED;
  printf ("%s has no copies%s%s.\n", name,
          selection->pool != NULL ? " in the pool " : "",
          selection->pool != NULL ? selection->pool : "");
  return EXIT_OK;
}

static int
carry_out (struct cluster *cluster, const struct command_line *line,
           struct queued_moves moves)
{
  if (!is_given (line, OPTION_YES) &&
      !terminal_agree ("Each move pauses its guest for a moment.  Continue?"))
    return fail_with (EXIT_REFUSED, "nothing was changed.");
  uint64_t id = queue_edit_add (cluster, QUEUE_FOR_REBALANCE, moves,
                                (struct strings){});

  if (id == 0)
    return EXIT_REFUSED;
  history_note (KIND_MOVE, NULL, "rebalance: a plan with %zu move%s is queued",
                moves.count, moves.count == 1 ? "" : "s");
  report_publish (cluster);
  puts (
    "The moves are queued, and continue if this command ends.  See: duetctl "
    "rebalance status");
  return jobs_follow_rebalance (cluster, line, id);
}

/* Reads new reports, and checks that a plan can rely on them. */
static bool
prepare (struct cluster *cluster, const struct command_line *line,
         struct selection *selection)
{
  if (!read_selection (cluster, line, selection))
    return false;
  if (queue_view_find_rebalance (cluster) != NULL)
    return fail_with (false,
                      "an earlier plan is not complete.  See duetctl rebalance "
                      "status, or run: duetctl rebalance cancel");
  /* A volume with an error is not in sync, and so stays where it is. */
  calls_sync_all (cluster, "");
  if (!cluster->record.exists || !queue_view_check_releases (cluster))
    return false;
  view_build (cluster);
  if (selection->host[0] != '\0' &&
      view_index (cluster, selection->host) == NO_HOST)
    return fail_with (false, "the host was removed meanwhile.");
  return check_hosts (cluster, selection);
}

int
run_rebalance (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  struct selection selection;
  size_t staying;

  setlinebuf (stdout);
  if (is_given (line, OPTION_POOL) && !is_given (line, OPTION_FROM))
    return fail_with (EXIT_USAGE,
                      "--pool needs --from=HOST, because a copy "
                      "moves to the same pool of another host.  For another "
                      "pool, see: duetctl move --help");
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  if (!prepare (&cluster, line, &selection))
    return fail_with (EXIT_REFUSED, "nothing was changed.");
  AUTO (queued_moves, moves) = make_plan (&cluster, &selection, &staying);
  bool has_moves = moves.count > 0;
  bool empties = selection.host[0] != '\0';

  if (!has_moves && !empties)
    puts ("Nothing moves, because no move would gain enough.");
  if (is_given (line, OPTION_DRY_RUN))
    return staying == 0
      ? EXIT_OK
      : fail_with (EXIT_REFUSED, "the plan does not move all these copies.");
  outcome_note (has_moves);
  int status = has_moves ? carry_out (&cluster, line, moves) : EXIT_OK;

  return status == EXIT_OK && empties ? check_empty (&cluster, &selection)
                                      : status;
}
