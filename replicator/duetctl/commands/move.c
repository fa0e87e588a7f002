/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.c: "duetctl move" checks a move, adds it as a job, and shows that job.
 * With --scheduled, it is the unit that runs a move of any job.
 */
#include "duetctl/cluster/host-rooms.h"
#include "duetctl/cluster/move.h"
#include "duetctl/commands.h"
#include "duetctl/host/pool.h"

/* Sets *HOST to the one that OPTION names, or to NO_HOST without it. */
static bool
read_host (const struct cluster *cluster, const struct command_line *line,
           enum option_id option, int *host)
{
  *host = is_given (line, option)
    ? view_find_host (cluster, line->options[option])
    : NO_HOST;
  return *host != NO_HOST || !is_given (line, option);
}

/* Returns the move of an earlier command for the volume KEY, or NULL. */
static const struct queued_move *
find_earlier (const struct cluster *cluster, const char *key, uint64_t *id)
{
  vector_foreach (job, cluster->record.jobs)
    if (cluster_record_kind (job) == QUEUE_FOR_MOVE && job->moves.count > 0 &&
        strcmp (job->moves.at[0].key, key) == 0) {
      *id = job->id;
      return job->moves.at;
    }
  return NULL;
}

static bool
refuse_beside (const struct cluster *cluster, const struct queued_move *earlier,
               uint64_t id)
{
  bool has_pool = earlier->pool[0] != '\0';

  return fail_advising (
    false, ADVISE ({ ADVICE_CANCEL_JOB, files_text ("%" PRIu64, id) }),
    "%s: job %" PRIu64 " moves a copy to %s%s.",
    cluster_entry (cluster, earlier->key)->name, id,
    has_pool ? "the pool " : "",
    has_pool ? earlier->pool : cluster_host_name (cluster, earlier->to));
}

/* ------------------------------------------------------------ to a new host */

/* By default, the copy leaves that is outdated, or else the one in the room of
 * the host TO, or else the one that does not serve.
 */
static int
choose_source (const struct cluster *cluster, const struct place_volume *volume,
               int to)
{
  const struct reported_copy *second = view_copy (
    cluster, volume->key, view_host (cluster, volume->hosts[1]));
  int from = volume->hosts[!reported_state (second).is_in_charge];

  return volume->has_two_members &&
      rooms_joins (&cluster->view, volume, from, to)
    ? place_peer (volume, from)
    : from;
}

/* Sets MOVE.  A repeated command gets the hosts of its job, which continues. */
static bool
plan_host (const struct cluster *cluster, const struct command_line *line,
           const struct place_volume *volume, struct queued_move *move)
{
  uint64_t id;
  const struct queued_move *earlier = find_earlier (cluster, volume->key, &id);
  int from, to;

  if (!read_host (cluster, line, OPTION_FROM, &from) ||
      !read_host (cluster, line, OPTION_TO, &to))
    return false;
  if (from == NO_HOST && to == NO_HOST)
    to = view_index (cluster, cluster->me);
  if (earlier == NULL) {
    from = from != NO_HOST ? from : choose_source (cluster, volume, to);
    if (!move_check_hosts (cluster, volume, from, &to))
      return false;
    if (volume->has_two_members &&
        rooms_joins (&cluster->view, volume, from, to))
      host_rooms_warn (cluster, line->words[0], to);
  }
  else if (earlier->pool[0] != '\0' ||
           (from != NO_HOST && from != view_index (cluster, earlier->from)) ||
           (to != NO_HOST && to != view_index (cluster, earlier->to)))
    return refuse_beside (cluster, earlier, id);
  *move = queue_edit_new_move (cluster, volume, from, to);
  if (earlier != NULL) {
    strcpy (move->from, earlier->from);
    strcpy (move->to, earlier->to);
  }
  return true;
}

/* ------------------------------------------------------------ to a new pool */

/* No copy begins to move unless both have a place.  Changes VOLUME. */
static bool
check_pool (const struct cluster *cluster, struct place_volume *volume,
            const char *pool)
{
  const char *name = cluster_entry (cluster, volume->key)->name;

  if (names_guest (name) != 0)
    return fail_with (false,
                      "%s is a disk of Proxmox VE, which finds it by its "
                      "pool.  Use Move Storage there, or qm disk move.",
                      name);
  if (!volume->has_two_members)
    return fail_with (false,
                      "%s: its copies are not in sync.  See: duetctl status %s",
                      name, name);
  view_set_pool (cluster, volume, pool, pool);
  for (int i = 0; i < CONF_NODES; i++) {
    int from = volume->hosts[i], to = NO_HOST;

    if (!volume->is_in_other_pool[from])
      continue;
    if (!move_check_hosts (cluster, volume, from, &to))
      return false;
    volume->hosts[i] = to;
  }
  return true;
}

/* Sets MOVE.  It has no "from" if nothing is left to do. */
static bool
plan_pool (const struct cluster *cluster, struct place_volume *volume,
           const char *pool, struct queued_move *move)
{
  AUTO (strings, pools) = pool_list (cluster->pair);
  uint64_t id;
  const struct queued_move *earlier = find_earlier (cluster, volume->key, &id);

  if (!lists_has_text (pools, pool))
    return fail_with (false, "%s: there is no such pool: duetctl pool list.",
                      pool);
  *move = queue_edit_pool_move (cluster, volume, pool);
  if (earlier == NULL)
    return move->from[0] == '\0' || check_pool (cluster, volume, pool);
  strcpy (move->from, earlier->from);
  return strcmp (earlier->pool, pool) == 0 ||
    refuse_beside (cluster, earlier, id);
}

/* -------------------------------------------------------------- the command */

static bool
plan_move (struct cluster *cluster, const struct command_line *line,
           const char *key, struct queued_move *move)
{
  struct place_volume *volume = view_volume (cluster, key);

  if (volume == NULL)
    return fail_with (false, "%s was deleted meanwhile.", line->words[0]);
  return is_given (line, OPTION_POOL)
    ? plan_pool (cluster, volume, line->options[OPTION_POOL], move)
    : plan_host (cluster, line, volume, move);
}

int
run_move (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  const char *name = line->words[0];
  struct queued_move move = {};
  char key[ID_TEXT];

  setlinebuf (stdout);
  if (is_given (line, OPTION_POOL) &&
      (is_given (line, OPTION_FROM) || is_given (line, OPTION_TO)))
    return fail_with (
      EXIT_USAGE, "--pool moves both copies, so leave out --from and --to.");
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  if (!view_find_volume (&cluster, name, key))
    return fail_with (
      EXIT_REFUSED, "%s: the cluster has no such volume: duetctl list.", name);
  if (!calls_sync_all (&cluster, key) ||
      !queue_view_check_releases (&cluster) ||
      !plan_move (&cluster, line, key, &move))
    return fail_with (EXIT_REFUSED, "%s: nothing was changed.", name);
  if (move.pool[0] != '\0' && move.from[0] == '\0') {
    printf ("%s is in the pool %s already.\n", name, move.pool);
    outcome_note (false);
    return EXIT_OK;
  }
  uint64_t id = queue_edit_add (&cluster, QUEUE_FOR_MOVE,
                                (struct queued_moves){ &move, 1 },
                                (struct strings){});

  if (id == 0)
    return EXIT_REFUSED;
  printf ("%s: its move is job %" PRIu64 ", and continues if this command "
          "ends.  See: duetctl jobs\n",
          name, id);
  int status = queue_follow (&cluster, id, 0, false);

  if (status == EXIT_OK && move.pool[0] != '\0')
    printf ("%s is in the pool %s now.\n", name, move.pool);
  return status;
}

int
run_move_scheduled (const struct command_line *line)
{
  setlinebuf (stdout);
  return queue_run_move (line->words[0]);
}
