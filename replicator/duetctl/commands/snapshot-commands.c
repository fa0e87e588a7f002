/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-commands.c: the arguments and the output of "duetctl snapshot".
 */
#include "base/temporary-snapshots.h"
#include "duetctl/output/table.h"
#include "duetctl/commands.h"
#include "duetctl/host/claim.h"
#include "duetctl/host/location.h"
#include "duetctl/host/files.h"
#include "duetctl/host/task.h"
#include "duetctl/backup/snapshot.h"

/* Returns the node on which the snapshot is in the best state, and sets *STATE
 * to this state.  BESIDE describes the copy on the other node, if it is in a
 * worse state.
 */
static const char *
where_text (const struct snapshot_item *snapshot, const char **state,
            char beside[SIZE_TEXT])
{
  bool here = snapshot->is_here;
  const char *peer = snapshot->peer_state;

  beside[0] = '\0';
  *state = snapshot->state;
  if (!here || peer[0] == '\0')
    return here ? "this node" : "the peer";
  if (strcmp (*state, peer) == 0)
    return "both nodes";
  /* "kept" is better than "released", and that is better than the rest. */
  if (strcmp (*state, "kept") == 0 ||
      (strcmp (*state, "released") == 0 && strcmp (peer, "kept") != 0)) {
    snprintf (beside, SIZE_TEXT, "  (%s at the peer)", peer);
    return "this node";
  }
  snprintf (beside, SIZE_TEXT, "  (%s at this node)", *state);
  *state = peer;
  return "the peer";
}

/* Does another snapshot have the same name?  This happens if both were created
 * while the nodes were not connected.
 */
static bool
has_duplicate_name (struct snapshot_items all,
                    const struct snapshot_item *snapshot)
{
  vector_foreach (other, all)
    if (other != snapshot && strcmp (other->name, snapshot->name) == 0)
      return true;
  return false;
}

static void
warn_of_single_copies (struct snapshot_items all)
{
  size_t single = 0;

  vector_foreach (snapshot, all)
    single += snapshot->copies == 1;
  fflush (stdout);
  if (single > 0)
    fprintf (stderr,
             "warning: %zu snapshot%s only one copy.  duetctl status %s shows "
             "whether\nthe nodes are making the second one.\n",
             single, single == 1 ? " has" : "s have", complain_volume ());
}

static void
add_snapshot (struct table *table, struct snapshot_items all,
              const struct snapshot_item *snapshot)
{
  char when[SIZE_TEXT], beside[SIZE_TEXT];
  bool here = snapshot->is_here;
  bool duplicate = has_duplicate_name (all, snapshot);
  const char *state, *where = where_text (snapshot, &state, beside);
  struct strings *row = table_new_row (table);

  table_add (row, "%s", format_time (snapshot->time_ms / 1000, when));
  table_add (row, "%s", where);
  table_add (row, "%s", state);
  table_add (row, "%s", here ? SIZE_OF (snapshot->changed_bytes) : "-");
  table_add (row, "%s", here ? SIZE_OF (snapshot->disk_bytes) : "-");
  table_add (row, "%" PRIu64, snapshot->copies);
  table_add (row, "%s%s%s%s", snapshot->name, duplicate ? "  id " : "",
             duplicate ? snapshot->id : "", beside);
}

static void
show_snapshots (struct snapshot_items all)
{
  AUTO (table, table) = table_new ("made,on,state,written,on disk,copies,name");

  vector_foreach (snapshot, all)
    add_snapshot (&table, all, snapshot);
  table_print (stdout, table, "lllrrrl", 0);
  vector_foreach (snapshot, all) {
    CLEANUP_FREE char *ranges = snapshot_ranges_text (snapshot->damaged,
                                                      SIZE_MAX);

    if (snapshot->damaged.count > 0)
      printf ("%s is damaged on this node: %s\n", snapshot->name, ranges);
  }
}

int
run_snapshots (const struct command_line *line)
{
  int status;
  AUTO (snapshot_list, all) = snapshot_list (line->socket, NULL, &status);

  if (!commands_needs_text (line, all.exists, AS (snapshot_list, &all)))
    return status;
  if (all.items.count == 0)
    fprintf (stderr, "there are no snapshots\n");
  else
    show_snapshots (all.items);
  warn_of_single_copies (all.items);
  return status;
}

int
run_changes (const struct command_line *line)
{
  int status;
  AUTO (snapshot_changes, changes) = snapshot_ask_changes (
    line->socket, line->words[0], line->words[1], &status);

  if (!commands_needs_text (line, changes.exists,
                            AS (snapshot_changes, &changes)))
    return status;
  vector_foreach (range, changes.ranges)
    printf ("%" PRIu64 " %" PRIu64 "\n", range->offset, range->length);
  fprintf (stderr, "%s in %zu ranges: offset and length in bytes\n",
           SIZE_OF (snapshot_changed_bytes (&changes)), changes.ranges.count);
  return status;
}

int
run_snapshot_create (const struct command_line *line)
{
  const char *name = line->words[0], *volumes = line->options[OPTION_VOLUMES];
  char took[SIZE_TEXT];
  int status;
  AUTO (snapshot_created, done) = {};

  if (snapshot_is_scheduled (name))
    return fail_with (EXIT_USAGE,
                      "%s: such names belong to the schedules, which delete "
                      "their snapshots.  Choose another name.",
                      name);
  if (volumes != NULL)
    done = snapshot_group_create (volumes, name, &status);
  else /* the answer of a single node has no parts */
    status = ask_for (line->socket, snapshot_request ("create", name),
                      AS (snapshot_created, &done));
  size_t count = done.parts.count;

  if (!commands_needs_text (line, done.exists, AS (snapshot_created, &done)))
    return status;
  printf ("%s was created", name);
  if (volumes != NULL)
    printf (" on %zu volume%s", count, count == 1 ? "" : "s");
  printf ("; it took %s, and writes waited %" PRIu64 " ms\n",
          format_duration (done.took_us, took), done.held_ms);
  return status;
}

static int
refuse_missing (const char *name)
{
  complain ("there is no snapshot \"%s\": see duetctl snapshot list %s.", name,
            complain_volume ());
  return EXIT_REFUSED;
}

int
run_snapshot_delete (const struct command_line *line)
{
  const char *what = strchr (line->command->name, ' ') + 1,
             *name = line->words[0];
  AUTO (snapshot_done, done) = {};
  int status = EXIT_USAGE;

  if (line->peer_via == NULL)
    status = ask_for (line->socket, snapshot_request (what, name),
                      AS (snapshot_done, &done));
  else if (line->volume != NULL)
    done = snapshot_delete (line->socket, line->volume, what, name,
                            line->peer_via, &status);
  else
    complain ("--peer-via needs the name of the volume instead of -s.");
  if (status == EXIT_OK && !done.exists)
    return refuse_missing (name);
  if (commands_needs_text (line, done.exists, AS (snapshot_done, &done)))
    printf ("%s is %sd\n", name, what);
  return status;
}

struct deleted_part {
  const char *volume;
};

VECTOR (deleted_parts, struct deleted_part);

struct deleted_group {
  const char *name;
  struct deleted_parts parts;
};

#define SELF deleted_part
static SCHEMA_STRUCT (deleted_part, OBJECT, FIELD (volume, "volume"));
#undef SELF
static SCHEMA_VECTOR (deleted_parts, LIST, deleted_part);
#define SELF deleted_group
static SCHEMA_STRUCT (deleted_group, OBJECT, FIELD (name, "name"),
                      FIELD_OF (deleted_parts, parts, "volumes"));
#undef SELF

int
run_group_delete (const struct command_line *line)
{
  const char *what = strchr (line->command->name, ' ') + 1;
  const char *name = line->words[0];
  AUTO (pairs,
        sockets) = snapshot_group_sockets (line->options[OPTION_VOLUMES]);
  CLEANUP_VECTOR struct deleted_parts parts = {};
  int status, first = sockets.count > 0 ? EXIT_OK : EXIT_USAGE;

  vector_foreach (socket, sockets) {
    const char *volume = socket->key;

    complain_about (volume);
    AUTO (snapshot_done, done) = snapshot_delete (
      socket->value, volume, what, name, line->peer_via, &status);
    complain_about (NULL);
    first = first != EXIT_OK ? first : status;
    if (done.exists)
      vector_add (&parts, (struct deleted_part){ volume });
    if (status != EXIT_OK || is_given (line, OPTION_JSON))
      continue;
    if (done.exists)
      printf ("%s: %s is %sd\n", volume, name, what);
    else
      printf ("%s: skipped: it has no snapshot %s\n", volume, name);
  }
  if (first == EXIT_OK && parts.count == 0)
    return refuse_missing (name);
  if (first == EXIT_OK && is_given (line, OPTION_JSON))
    terminal_show_json (
      AS (deleted_group, (&(struct deleted_group){ name, parts })));
  return first;
}

int
run_rollback (const struct command_line *line)
{
  const char *volumes = line->options[OPTION_VOLUMES];
  struct rollback_request request = {
    .socket = line->socket,
    .volume = line->volume,
    .options = backup_options (line),
    .force = is_given (line, OPTION_FORCE) ||
      take_is_abandoned (line->volume, line->options[OPTION_OTHER_HOST]),
    .no_undo = is_given (line, OPTION_NO_UNDO),
  };

  if (!is_given (line, OPTION_DRY_RUN))
    return rollback_run (&request);
  if (line->volume != NULL)
    return rollback_check (&request, volumes != NULL ? volumes : line->volume,
                           line->peer_via);
  complain ("--dry-run needs the name of the volume instead of -s.");
  return EXIT_USAGE;
}

/* In a cluster, each host can run a rollback. */
static bool
check_other_hosts (const char *volume)
{
  CLEANUP_LOCATION struct location location = location_find (volume);
  const struct volume_conf *hosts = location.is_in_cluster ? location.conf->pair
                                                           : NULL;
  const struct conf_node *other = hosts != NULL
    ? claim_find_other (&(struct claim){ volume, hosts, volume_via (hosts) })
    : NULL;

  return other == NULL ||
    fail_with (false,
               "%s: another command changes this volume on %s.  End that "
               "command first.",
               volume, other->name);
}

int
run_rollback_stop (const struct command_line *line)
{
  /* A rollback that still runs would overwrite the clients' new data.  As in
   * rollback_run, only root can take the lock.
   */
  bool locks = line->volume != NULL && geteuid () == 0;
  CLEANUP_CLOSE int lock = locks ? task_lock (line->volume, false) : -1;
  int status = !locks || (lock != -1 && check_other_hosts (line->volume))
    ? ask_to (line->socket, snapshot_request ("rollback", ""))
    : EXIT_REFUSED;

  if (status != EXIT_OK)
    return status;
  if (line->volume != NULL && task_exists (line->volume, TASK_ROLLBACK))
    task_end (line->volume, TASK_ROLLBACK);
  printf ("clients are served with the present content of the volume\n");
  return EXIT_OK;
}
