/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * move.c: "duetctl move" checks a move, adds it as a job, and shows that job.
 * With --scheduled, it is the unit that runs a move of any job.
 */
#include "duetctl/cluster/host-rooms.h"
#include "duetctl/cluster/move.h"
#include "duetctl/commands.h"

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
plan_move (struct cluster *cluster, const struct command_line *line,
           const char *key, struct queued_move *move)
{
  const struct place_volume *volume = view_volume (cluster, key);
  uint64_t id;
  const struct queued_move *earlier = find_earlier (cluster, key, &id);
  int from, to;

  if (volume == NULL)
    return fail_with (false, "%s was deleted meanwhile.", line->words[0]);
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
  else if ((from != NO_HOST && from != view_index (cluster, earlier->from)) ||
           (to != NO_HOST && to != view_index (cluster, earlier->to)))
    return fail_advising (
      false, ADVISE ({ ADVICE_CANCEL_JOB, files_text ("%" PRIu64, id) }),
      "%s: job %" PRIu64 " moves a copy to %s.", line->words[0], id,
      cluster_host_name (cluster, earlier->to));
  *move = queue_edit_new_move (cluster, volume, from, to);
  if (earlier != NULL) {
    strcpy (move->from, earlier->from);
    strcpy (move->to, earlier->to);
  }
  return true;
}

int
run_move (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  const char *name = line->words[0];
  struct queued_move move = {};
  char key[ID_TEXT];

  setlinebuf (stdout);
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  if (!view_find_volume (&cluster, name, key))
    return fail_with (
      EXIT_REFUSED, "%s: the cluster has no such volume: duetctl list.", name);
  if (!calls_sync_all (&cluster, key) ||
      !queue_view_check_releases (&cluster) ||
      !plan_move (&cluster, line, key, &move))
    return fail_with (EXIT_REFUSED, "%s: nothing was changed.", name);
  uint64_t id = queue_edit_add (&cluster, QUEUE_FOR_MOVE,
                                (struct queued_moves){ &move, 1 },
                                (struct strings){});

  if (id == 0)
    return EXIT_REFUSED;
  printf ("%s: its move is job %" PRIu64 ", and continues if this command "
          "ends.  See: duetctl jobs\n",
          name, id);
  return queue_follow (&cluster, id, 0, false);
}

int
run_move_scheduled (const struct command_line *line)
{
  setlinebuf (stdout);
  return queue_run_move (line->words[0]);
}
