/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-commands.c: duetctl pool: lists the pools, and adds or removes a pool=
 * line in pair.conf on both hosts.  A change can be repeated after an
 * interruption.
 */
#include "duetctl/output/table.h"
#include "duetctl/apply/apply.h"
#include "duetctl/commands.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/status/status.h"
#include "health/pool-state.h"
#include "duetctl/volume/pool-hosts.h"
#include "duetctl/volume/volumes.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands/answers.h"

/* -------------------------------------------------------------------- list */

/* Returns the state of POOL from LIST, which the other HOST has sent.  If LIST
 * lacks the pool, the values are unknown.
 */
static struct pool_facts
find_state (struct pool_rows list, const char *pool, const char *host)
{
  const struct pool_row *row = vector_find (list, name, pool);
  const struct pool_facts unknown = { .host = host, .state_name = "unknown" };
  struct pool_facts state = {};

  pool_facts_set (
    &state, row != NULL && row->hosts.count > 0 ? row->hosts.at : &unknown);
  return state;
}

static struct pool_row
describe (const struct world_sources *sources, const char *pool,
          struct pool_rows peer_list)
{
  const struct volume_conf *pair = sources->pair;
  const struct conf_node *peer = volume_other_node (pair);
  struct pool_row row = { .name = lists_copy_text (pool),
                          .is_of_cluster = conf_is_cluster (pair) };
  char host[CONF_HOST];
  int me = conf_this_node (pair, host);

  if (row.is_of_cluster) {
    row.hosts = report_pool (sources, pool);
    return row;
  }
  vector_add (&row.hosts,
              pool_measure (pair, pool, me != -1 ? pair->nodes[me].name : host,
                            pool_state_find (sources->probes, pool).state));
  if (peer != NULL)
    vector_add (&row.hosts, find_state (peer_list, pool, peer->name));
  return row;
}

static struct pool_rows
describe_all (const struct world_sources *sources, const char *peer_via)
{
  const struct conf_node *peer = volume_other_node (sources->pair);
  AUTO (pool_rows, peer_list) = {};
  AUTO (strings, pools) = pool_list (sources->pair);
  struct pool_rows list = {};

  if (peer != NULL && peer_via != NULL)
    remote_ask (peer_via, peer, WORDS ("pool", "list", "--json"),
                AS (pool_rows, &peer_list));
  vector_foreach (pool, pools)
    vector_add (&list, describe (sources, *pool, peer_list));
  return list;
}

/* Returns what follows the folder of a pool on HOST, unless the pool works. */
static const char *
state_note (const struct pool_facts *host, char text[PATH_MAX])
{
  enum pool_state state = items_pool_state (host);

  if (host->is_known && !host->is_mounted)
    return " (not mounted)";
  return state == POOL_IS_UNKNOWN || state == POOL_IS_WORKING
    ? ""
    : files_format (text, " (%s)", pool_state_name (state));
}

static void
show_pools (struct pool_rows list)
{
  AUTO (table, table) = table_new ("POOL,HOST,FREE,TOTAL,FOLDER");

  vector_foreach (pool, list)
    vector_foreach (host, pool->hosts)
      table_add_row (
        &table,
        WORDS (pool->name, format_or_dash (host->host),
               host->has_free ? SIZE_OF (host->free_bytes) : "-",
               host->has_total ? SIZE_OF (host->total_bytes) : "-",
               files_text ("%s%s", format_or_dash (host->folder),
                           state_note (host, (char[PATH_MAX]){ "" }))));
  table_print (stdout, table, "llrrl", 0);
}

int
run_pool_list (const struct command_line *line)
{
  CLEANUP_SOURCES struct world_sources sources = {
    .pair = conf_files_read_pair ()
  };

  if (sources.pair == NULL)
    return EXIT_REFUSED;
  thin_status_renew ();
  world_parse_load (&sources);
  if (line->peer_via != NULL)
    report_refresh (&sources.view);
  AUTO (pool_rows, list) = describe_all (&sources, line->peer_via);

  if (is_given (line, OPTION_JSON))
    terminal_show_json (AS (pool_rows, &list));
  else
    show_pools (list);
  return EXIT_OK;
}

/* ------------------------------------------------------------- add, remove */

/* Reads pair.conf under *LOCK, so that no other command's line is lost.
 * Returns NULL after printing an error.
 */
static struct volume_conf *
read_locked (const struct pool_change *change, int *lock)
{
  *lock = pool_task_lock (!change->is_second);
  if (*lock == -1)
    return fail_with (NULL, "run one command for pools at a time.");
  /* That command stores its own text of pair.conf again for each stage. */
  if (task_exists (PAIR_NAME, TASK_APPLY))
    return fail_with (
      NULL,
      "a change of pair.conf is not complete.  Run this command "
      "after: duetctl finish");
  return conf_files_read_pair ();
}

/* Returns the text of PAIR without the line OMITTED, and with the line
 * pool=ADDED.  Both may be NULL.  The caller frees the result.  Returns NULL
 * after printing an error.
 */
static char *
new_text (const struct volume_conf *pair, const struct conf_line *omitted,
          const char *added)
{
  const char *lines[CONF_LINES_MAX] = { NULL };
  struct textfile file;
  const char *wrong = textfile_read (pair->path, &file);
  char *text;

  if (wrong != NULL)
    return fail_with (NULL, "%s cannot be read: %s", pair->path, wrong);
  if (omitted != NULL)
    lines[omitted - pair->lines] = "";
  text = edit_pair (pair, file.text, lines);
  if (added != NULL)
    format_append (&text, "pool=%s\n", added);
  textfile_free (&file);
  return text;
}

/* Sends CHANGE to the other host, and then stores TEXT as pair.conf of this
 * host.  Returns the exit status.
 */
static int
change_both (const struct pool_change *change, const struct volume_conf *pair,
             const char *text)
{
  const struct conf_node *peer = volume_other_node (pair);

  if (!pool_task_change (pair, change, text))
    return EXIT_REFUSED;
  if (peer != NULL && change->peer_via == NULL && !change->is_second)
    printf ("Run the same command on %s.\n", peer->name);
  return EXIT_OK;
}

/* Checks that TEXT is a valid successor of PAIR, and that the pool in it is
 * mounted.  Returns false after printing an error.
 */
static bool
check_new_pool (const struct pool_change *change,
                const struct volume_conf *pair, const char *text)
{
  const char *name = change->name;
  CLEANUP_CONF struct volume_conf *next = edit_parse (text);

  if (next == NULL)
    return false;
  if (pools_find (next, name) == NULL)
    return fail_with (false, "the pool's name is not one word.");
  if (!conf_is_cluster (pair))
    return pool_check_mounted (next, name);
  if (!pool_hosts_check_unused (pair, next, name))
    return false;
  return change->is_second ||
    pool_hosts_check_mounted (next, name, change->folders);
}

/* Returns the folders for the next line of a cluster's pool, which has the line
 * OLD.  Returns NULL if the command cannot change that line.
 */
static char *
change_folders (const struct pool_change *change, const struct conf_line *old)
{
  /* The first host sends the whole line. */
  return change->is_second
    ? format_text ("%s", change->folders)
    : pool_hosts_merge (pools_folders (old), change->folders);
}

static int
add_pool (const void *argument)
{
  const struct pool_change *change = argument;
  const char *name = change->name;
  CLEANUP_CLOSE int lock = -1;
  CLEANUP_CONF struct volume_conf *pair = read_locked (change, &lock);

  if (pair == NULL)
    return EXIT_REFUSED;
  const struct conf_line *old = pools_find (pair, name);
  CLEANUP_FREE char *changed = old != NULL && conf_is_cluster (pair)
    ? change_folders (change, old)
    : NULL;
  const char *folders = changed != NULL ? changed : change->folders;
  bool is_same = old != NULL && strcmp (pools_folders (old), folders) == 0;
  CLEANUP_FREE char *value = format_text ("%s %s", name, folders);
  CLEANUP_FREE char *text = is_same
    ? new_text (pair, NULL, NULL)
    : new_text (pair, changed != NULL ? old : NULL, value);

  if (text == NULL || !check_new_pool (change, pair, text))
    return EXIT_REFUSED;
  struct pool_change whole = *change;

  whole.folders = folders;
  outcome_note (!is_same || task_exists (PAIR_NAME, TASK_POOL));
  return change_both (&whole, pair, text);
}

/* Checks that no volume of this host is in POOL.  Returns false after printing
 * an error.
 */
static bool
check_empty (const char *pool)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  AUTO (cluster_record, record) = cluster_record_load ();
  bool empty = volumes_list (&volumes);

  vector_foreach (entry, record.volumes)
    if (strcmp (cluster_record_wanted_pool (&record, entry->key), pool) == 0 ||
        strcmp (entry->next.pool, pool) == 0)
      return fail_with (false, "pool %s: %s moves there.  See: duetctl jobs",
                        pool, entry->name);
  for (size_t i = 0; i < volumes.count; i++)
    if (strcmp (pools_of_volume (volumes.list[i].conf), pool) == 0) {
      complain ("pool %s still has the volume %s.  Delete the volume first.",
                pool, volumes.list[i].name);
      empty = false;
    }
  return empty;
}

static int
remove_pool (const void *argument)
{
  const struct pool_change *change = argument;
  const char *name = change->name;
  CLEANUP_CLOSE int lock = -1;
  CLEANUP_CONF struct volume_conf *pair = read_locked (change, &lock);
  const struct conf_line *old = pair != NULL ? pools_find (pair, name) : NULL;
  CLEANUP_FREE char *text = NULL;

  if (pair == NULL)
    return EXIT_REFUSED;
  /* An interrupted command may have removed the pool on the second host. */
  if (old == NULL && !change->is_second)
    complain ("pool %s: %s has no such pool.  See: duetctl pool list", name,
              pair->path);
  else if (check_empty (name))
    text = new_text (pair, old, NULL);
  if (text == NULL || change_both (change, pair, text) != EXIT_OK)
    return EXIT_REFUSED;
  pool_forget (pair, name);
  return EXIT_OK;
}

static int
change_pools (const struct command_line *line, int (*run) (const void *))
{
  const struct pool_change change = { line->words[0], line->words[1],
                                      .peer_via = line->peer_via };
  struct change_work work = { .kind = REQUEST_OTHER,
                              .via = line->peer_via,
                              .run = run,
                              .argument = &change };
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (!cluster_exists ())
    return change_volumes (&work);
  if (!cluster_open (&cluster))
    return EXIT_UNREACHABLE;
  if (work.via != NULL && !pool_hosts_check_up (cluster.pair, work.via))
    return EXIT_REFUSED;
  int status = change_volumes (&work);

  /* Each host reports the new pool, before a volume can go there. */
  cluster_close (&cluster);
  if (status == EXIT_OK && cluster_open (&cluster))
    calls_sync_all (&cluster, "");
  return status;
}

int
run_pool_add (const struct command_line *line)
{
  return change_pools (line, add_pool);
}

int
run_pool_remove (const struct command_line *line)
{
  return change_pools (line, remove_pool);
}

/* On the other hosts, the request is a step of the first host's change. */
int
answer_add_pool (struct pool_change *change)
{
  change->is_second = true;
  return change->folders != NULL
    ? add_pool (change)
    : fail_with (EXIT_REFUSED, "pool %s: the request has no folder.",
                 change->name);
}

int
answer_remove_pool (struct pool_change *change)
{
  change->is_second = true;
  return remove_pool (change);
}
