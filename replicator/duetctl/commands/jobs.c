/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * jobs.c: "duetctl jobs" shows and cancels the jobs of a cluster, and the
 * subcommands of "duetctl rebalance" do so for its job.
 */
#include <glib.h>

#include "duetctl/cluster/queue.h"
#include "duetctl/commands.h"
#include "duetctl/output/table.h"

static void
show_move (struct table *rows, const struct queue_row *move)
{
  struct strings *row = table_new_row (rows);

  table_add (row, "%s", move->volume);
  table_add (row, "%s", format_or_dash (move->from));
  if (move->pool[0] != '\0')
    table_add (row, "pool %s", move->pool);
  else
    table_add (row, "%s", format_or_dash (move->to));
  table_add (row, "%s", SIZE_OF (move->total_bytes));
  if (move->runs)
    table_add (row, "runs: %s are sent", SIZE_OF (move->done_bytes));
  else
    table_add (
      row, "waits: %s%s%s", move->waits,
      move->error[0] == '\0' ? "" : "; the last attempt: ", move->error);
}

static void
show_job (const struct queue_status *job)
{
  AUTO (table, rows) = table_new ("VOLUME,FROM,TO,SIZE,STATE");

  printf ("%s: %s\n", job->kind, job->text);
  vector_foreach (move, job->moves)
    show_move (&rows, move);
  if (job->moves.count > 0)
    table_print (stdout, rows, "lllrl", 0);
  vector_foreach (move, job->failed)
    printf ("%s: its move from %s to %s was given up, because %s\n",
            format_or_dash (move->volume), format_or_dash (move->from),
            format_or_dash (move->to), move->error);
}

/* --------------------------------------------------------------------- jobs */

int
run_jobs (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (queue_statuses, jobs) = {};

  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  /* The open jobs are last, so that they stay on the screen. */
  for (int is_open = 0; is_open <= 1; is_open++)
    vector_foreach (job, cluster.record.jobs)
      if (job_is_open (job) == is_open)
        vector_add (&jobs, queue_view_describe (&cluster, job));
  if (!commands_needs_text (line, true, AS (queue_statuses, &jobs)))
    return EXIT_OK;
  vector_foreach (job, jobs) {
    printf ("job %" PRIu64 ", ", job->id);
    show_job (job);
  }
  if (jobs.count == 0)
    puts ("There was no job so far.");
  return EXIT_OK;
}

int
run_jobs_cancel (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  uint64_t id;

  if (!g_ascii_string_to_unsigned (line->words[0], 10, 1, INT64_MAX, &id, NULL))
    return fail_with (EXIT_USAGE,
                      "%s: this is not the number of a job.  See: duetctl jobs",
                      line->words[0]);
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  int status = queue_follow_cancel (&cluster, id);
  const struct cluster_job *job = cluster_record_job (&cluster.record, id);

  if (status == EXIT_OK && job != NULL && job_is_open (job))
    puts ("WARNING: a volume whose rebuild has not begun keeps one copy, until "
          "its other host is back.  duetctl health says how to rebuild it.");
  return status;
}

/* ---------------------------------------------------------------- rebalance */

static void
show_rebalance (const struct cluster *cluster, const struct command_line *line)
{
  AUTO (queue_status, job) = queue_view_describe (
    cluster, cluster_record_last_job (&cluster->record, QUEUE_FOR_REBALANCE));

  if (!job.exists)
    puts (is_given (line, OPTION_JSON) ? "null" : "No plan was queued so far.");
  else if (commands_needs_text (line, true, AS (queue_status, &job)))
    show_job (&job);
}

int
jobs_follow_rebalance (struct cluster *cluster, const struct command_line *line,
                       uint64_t id)
{
  int status = queue_follow (cluster, id, line->timeout_ms,
                             is_given (line, OPTION_JSON));

  if (status != EXIT_TIMEOUT)
    show_rebalance (cluster, line);
  return status;
}

int
run_rebalance_status (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  setlinebuf (stdout);
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  const struct cluster_job *job = cluster_record_last_job (&cluster.record,
                                                           QUEUE_FOR_REBALANCE);

  if (job != NULL && is_given (line, OPTION_WAIT))
    return jobs_follow_rebalance (&cluster, line, job->id);
  show_rebalance (&cluster, line);
  return EXIT_OK;
}

int
run_rebalance_control (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  bool pauses = strcmp (line->command->name, "rebalance pause") == 0;

  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  const struct cluster_job *job = queue_view_find_rebalance (&cluster);

  if (job == NULL)
    return fail_with (EXIT_REFUSED,
                      "the queue has no moves.  See: duetctl rebalance status");
  if (strcmp (line->command->name, "rebalance cancel") == 0)
    return queue_follow_cancel (&cluster, job->id);
  if (!queue_edit_pause (&cluster, job->id, pauses))
    return EXIT_REFUSED;
  report_publish (&cluster);
  show_rebalance (&cluster, line);
  if (pauses)
    puts ("A move that runs is completed.  To continue, run: duetctl rebalance "
          "resume");
  return EXIT_OK;
}
