/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.c: "duetctl health" prints the verdict on the whole pair or cluster.
 */
#include "duetctl/commands.h"
#include "duetctl/monitor/pair-view.h"
#include "health/mirrors.h"
#include "duetctl/status/status.h"
#include "duetctl/commands/answers.h"

enum { NAMES_SHOWN = 4 };

static bool has_verdict; /* it was printed */

static bool
has_mirror (void)
{
  CLEANUP_GLOB glob_t files = { 0 };

  return glob (MIRRORS_FOLDER "/*/" MIRRORS_SETTINGS, 0, NULL, &files) == 0;
}

static bool
check_this_host (struct world_sources *sources, struct volumes *volumes,
                 bool tests_hosts)
{
  if (!volumes_check_access () || !volumes_list (volumes))
    return false;
  if (is_volume (PAIR_NAME) &&
      (sources->pair = conf_files_read_pair ()) == NULL)
    return false;
  if (sources->pair == NULL && volumes->count == 0 && !has_mirror ())
    return fail_with (false,
                      "this host has no setup and no volume.  See "
                      "duetctl setup --help.");
  if (tests_hosts)
    all_hosts_test (sources);
  all_hosts_check (sources, volumes);
  return true;
}

/* --------------------------------------------------------------- the output */

static void
show_count (uint64_t count, const char *noun, const char *end)
{
  printf ("%" PRIu64 " %s%s%s", count, noun, count == 1 ? "" : "s", end);
}

static void
show_cause (const struct problem *cause)
{
  printf ("%s: %s: %s: %s\n", verdict_severity_name (cause->severity),
          cause->finding->kind, cause->finding->subject, cause->finding->text);
  for (size_t i = 0; i < cause->affect_count && i < NAMES_SHOWN; i++)
    printf ("%s%s", i == 0 ? "  affects " : ", ", cause->affects[i]);
  if (cause->affect_count > NAMES_SHOWN)
    printf (" and %zu more", cause->affect_count - NAMES_SHOWN);
  if (cause->affect_count > 0)
    putchar ('\n');
}

static void
show_job (const struct world_job *job)
{
  if (job->has_ended)
    return;
  printf ("%s: %s", world_job_name (job->kind), job->volume);
  if (job->kind == JOB_RESTART)
    printf (" on %s", job->to);
  else if (job->kind != JOB_DELETE && job->total_bytes == 0)
    printf (" from %s to %s: waiting", job->from, job->to);
  else if (job->kind != JOB_DELETE)
    printf (" from %s to %s: %s of %s", job->from, job->to,
            SIZE_OF (job->done_bytes), SIZE_OF (job->total_bytes));
  puts (job->is_stuck ? "; no progress for over a minute" : "");
}

static void
show_pool (const struct verdict_pool *pool)
{
  if (!pool->has_room)
    return;
  printf ("pool %s: space for %s more; %s promised, %s in snapshots",
          pool->name, SIZE_OF (pool->room_bytes),
          SIZE_OF (pool->promised_bytes), SIZE_OF (pool->snapshot_bytes));
  if (pool->has_margin && pool->margin_bytes >= 0)
    printf ("; a rebuild fits, with %s to spare",
            SIZE_OF ((uint64_t) pool->margin_bytes));
  putchar ('\n');
}

static void
show_headline (const struct world *world, const struct verdict *verdict)
{
  static const char *const words[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };

  printf ("%s: ", words[verdict->status]);
  if (verdict->status != SEVERITY_OK)
    show_count (verdict->cause_count, "problem", "; ");
  show_count (world->volume_count, "volume", "");
  if (world->host_count > 0) {
    printf (" on ");
    show_count (world->host_count, "host", "");
  }
  putchar ('\n');
}

static void
show_verdict (const struct world *world, const struct verdict *verdict)
{
  show_headline (world, verdict);
  for (size_t i = 0; i < verdict->cause_count; i++)
    show_cause (verdict->causes[i]);
  for (size_t i = 0; i < world->job_count; i++)
    show_job (&world->jobs[i]);
  if (world->queue != NULL)
    printf ("rebalance: %s\n", world->queue);
  for (size_t i = 0; i < verdict->pool_count; i++)
    show_pool (&verdict->pools[i]);
  for (size_t i = 0; i < world->hint_count; i++)
    printf ("hint: %s\n", world->hints[i]);
  for (size_t i = 0; i < verdict->note_count; i++)
    printf ("note: %s\n", verdict->notes[i]);
}

int
answer_health (struct request *)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  CLEANUP_VOLUMES struct volumes volumes = { 0 };

  if (!check_this_host (&overview.sources, &volumes, false))
    return EXIT_REFUSED;
  pair_view_answer (&overview.sources);
  return EXIT_OK;
}

int
run_health (const struct command_line *line)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  CLEANUP_VOLUMES struct volumes volumes = { 0 };

  if (line->socket != NULL)
    return fail_with (SEVERITY_UNKNOWN,
                      "health judges all volumes, and takes no socket.  For "
                      "one node, run duetctl status -s %s.",
                      line->socket);
  if (!check_this_host (&overview.sources, &volumes, true))
    return SEVERITY_UNKNOWN;
  all_hosts_judge (&overview, &volumes,
                   pair_view_login (overview.sources.pair));
  if (is_given (line, OPTION_JSON))
    terminal_show_json (AS (overview, &overview));
  else
    show_verdict (&overview.world, &overview.verdict);
  has_verdict = true;
  return (int) overview.verdict.status;
}

int
commands_guard_health (int (*run) (int argc, char **argv), int argc,
                       char **argv)
{
  complain_collect (true);
  int status = run (argc, argv);
  CLEANUP_FREE char *why = complain_take ();

  complain_collect (false);
  if (why[0] != '\0')
    complain ("%s", why);
  if (status == EXIT_OK || (has_verdict && !ferror (stdout)))
    return status;
  printf ("UNKNOWN: %s\n",
          why[0] != '\0' ? why : "a wrong option.  See duetctl health --help.");
  return SEVERITY_UNKNOWN;
}
