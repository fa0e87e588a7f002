/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * deleted.c: "duetctl list --deleted", "undelete" and "purge".  They are the
 * same for a pair and a cluster, because they only ask the hosts for files.
 */
#include "duetctl/volume/deleted.h"

#include "duetctl/cluster/cluster.h"
#include "duetctl/commands.h"
#include "duetctl/commands/answers.h"
#include "duetctl/output/table.h"
#include "duetctl/volume/volumes.h"

/* Returns the copies from FIRST on that belong to the same volume. */
static struct deleted_copies
volume_at (struct deleted_copies all, struct deleted_copy *first)
{
  struct deleted_copies same = { first, 0 };

  while (first + same.count < all.at + all.count &&
         strcmp (first[same.count].name, first->name) == 0 &&
         strcmp (first[same.count].id, first->id) == 0)
    same.count++;
  return same;
}

/* A copy that has missed a resize is smaller. */
static const struct deleted_copy *
largest (struct deleted_copies copies)
{
  const struct deleted_copy *found = copies.at;

  vector_foreach (copy, copies)
    if (copy->size_bytes > found->size_bytes)
      found = copy;
  return found;
}

/* The caller frees the result. */
static char *
hosts_of (struct deleted_copies copies)
{
  char *text = NULL;

  vector_foreach (copy, copies)
    format_append (&text, "%s%s", text != NULL ? "," : "", copy->host);
  return text;
}

static void
show (struct deleted_copies all)
{
  AUTO (table, table) = table_new ("VOLUME,POOL,SIZE,USED,HOSTS,DELETED");

  for (size_t i = 0; i < all.count;) {
    struct deleted_copies copies = volume_at (all, &all.at[i]);
    const struct deleted_copy *copy = largest (copies);
    CLEANUP_FREE char *hosts = hosts_of (copies);
    char age[SIZE_TEXT];

    table_add_row (&table,
                   WORDS (copy->name, copy->pool, SIZE_OF (copy->size_bytes),
                          SIZE_OF (copy->used_bytes), hosts,
                          format_ago (copy->deleted_s, age)));
    i += copies.count;
  }
  table_print (stdout, table, "llrrll", 0);
}

int
run_list_deleted (const struct command_line *line)
{
  AUTO (deleted_list, list) = deleted_list_all (line->peer_via);

  strings_clear (&list.begun_names);
  if (!commands_needs_text (line, list.exists, AS (deleted_list, &list)))
    return list.exists ? EXIT_OK : EXIT_REFUSED;
  if (list.copies.count > 0)
    show (list.copies);
  else
    printf ("No data of a deleted volume is kept.\n");
  vector_foreach (host, list.missing_hosts)
    printf ("warning: %s cannot be asked, and may have more.\n", *host);
  return EXIT_OK;
}

/* Returns the copies of LIST that the command line names.  It borrows them. */
static struct deleted_copies
select_copies (const struct command_line *line, const struct deleted_list *list)
{
  const char *pool = line->options[OPTION_POOL];
  struct deleted_copies copies = {};

  vector_foreach (copy, list->copies)
    if (strcmp (copy->name, line->words[0]) == 0 &&
        (pool == NULL || strcmp (copy->pool, pool) == 0))
      vector_add (&copies, *copy);
  return copies;
}

/* A host that does not answer matters only if a copy is missing.  Returns the
 * exit status.
 */
static int
check_copies (const char *name, const struct deleted_list *list,
              struct deleted_copies copies)
{
  if (!list->exists)
    return EXIT_REFUSED;
  if (copies.count < CONF_NODES && list->missing_hosts.count > 0)
    return fail_with (
      EXIT_UNREACHABLE,
      "%s: %s cannot be asked, and may have a copy.  Start that "
      "host, and run the command again.",
      name, list->missing_hosts.at[0]);
  if (copies.count == 0)
    return fail_with (EXIT_REFUSED,
                      "%s: no data of a deleted volume has this name.  See: "
                      "duetctl list --deleted",
                      name);
  vector_foreach (copy, copies)
    if (strcmp (copy->pool, copies.at[0].pool) != 0)
      return fail_with (EXIT_USAGE,
                        "%s: the pools %s and %s have deleted volumes of this "
                        "name.  Choose one with --pool.",
                        name, copies.at[0].pool, copy->pool);
  return EXIT_OK;
}

/* Returns false after printing an error. */
static bool
check_one_volume (const char *name, struct deleted_copies copies)
{
  size_t count = volume_at (copies, copies.at).count;

  if (is_volume (name))
    return fail_with (false,
                      "%s: another volume has this name now.  Rename that one "
                      "first.",
                      name);
  if (count < copies.count)
    return fail_with (
      false,
      "%s on %s and %s on %s do not belong to one volume.  Move "
      "the files away that you do not want.",
      copies.at[0].file, copies.at[0].host, copies.at[count].file,
      copies.at[count].host);
  return largest (copies)->size_bytes > 0 ||
    fail_with (false,
               "%s: its metadata cannot be read.  To import the data, run on "
               "%s: duetctl create NEW --format=raw --from=%s",
               name, copies.at[0].host, copies.at[0].file);
}

int
run_undelete (const struct command_line *line)
{
  const char *name = line->words[0];
  CLEANUP_CLOSE int lock = deleted_lock (name, line->peer_via, true);

  if (lock == -1)
    return EXIT_REFUSED;
  AUTO (deleted_list, list) = deleted_list_all (line->peer_via);
  CLEANUP_VECTOR struct deleted_copies copies = select_copies (line, &list);

  if (copies.count == 0 && is_volume (name))
    return fail_with (EXIT_REFUSED, "%s exists, and is not deleted.", name);
  int status = check_copies (name, &list, copies);

  if (status != EXIT_OK)
    return status;
  if (!check_one_volume (name, copies))
    return EXIT_REFUSED;
  const struct deleted_copy *copy = largest (copies);
  AUTO (pairs, settings) = {};

  pairs_set (&settings, &copy->settings);
  lists_set (&settings, "in-pool", NULL);
  return volume_commands_create (&(struct volume_request){
    .name = name,
    .size = values_size_text (copy->size_bytes, (char[VALUES_TEXT]){ "" }),
    .pool = strcmp (copy->pool, POOL_DEFAULT) != 0 ? copy->pool : NULL,
    .hosts = line->options[OPTION_TO],
    .settings = settings,
    .peer_via = line->peer_via,
    .number = -1,
    .keep = true,
  });
}

static int
purge_copy (const struct command_line *line, const struct deleted_copy *copy)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const struct volume_request request = { copy->name, .pool = copy->pool,
                                          .ids = copy->id };

  volume_foreach_other (node, pair)
    if (strcmp (node->name, copy->host) == 0)
      return request_run (line->peer_via, node, REQ_PURGE,
                          AS (volume_request, &request));
  return deleted_purge_here (copy->name, copy->pool, copy->id);
}

/* An interrupted "undelete" has no lock, but still takes effect: by its task in
 * a pair, and by the record in a cluster.  The hosts of a cluster follow here,
 * so that they know which of their files are in use.
 */
static bool
check_not_returning (const char *name, const char *via)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  complain_silence (true);
  if (via != NULL && cluster_exists () && cluster_open (&cluster))
    calls_sync_all (&cluster, "");
  complain_silence (false);
  AUTO (deleted_list, list) = deleted_list_all (via);

  return !lists_has_text (list.begun_names, name) ||
    fail_with (false,
               "%s is not yet created on both nodes, and may need this data.  "
               "Nothing was changed.  Run on both hosts: duetctl finish %s",
               name, name);
}

int
run_purge (const struct command_line *line)
{
  const char *name = line->words[0];
  AUTO (deleted_list, list) = deleted_list_all (line->peer_via);
  CLEANUP_VECTOR struct deleted_copies copies = select_copies (line, &list);

  /* The user has asked for this host alone. */
  if (line->peer_via == NULL)
    strings_clear (&list.missing_hosts);
  int status = check_copies (name, &list, copies);

  if (status != EXIT_OK)
    return status;
  if (!is_given (line, OPTION_YES)) {
    show (copies);
    if (!terminal_confirm ("Delete this data and its snapshots?"))
      return fail_with (EXIT_REFUSED, "%s: nothing was changed.", name);
  }
  CLEANUP_CLOSE int lock = deleted_lock (name, line->peer_via, true);

  if (lock == -1 || !check_not_returning (name, line->peer_via))
    return EXIT_REFUSED;
  vector_foreach (copy, copies) {
    if (purge_copy (line, copy) != EXIT_OK)
      return fail_with (EXIT_REFUSED, "%s: its data is still on %s.", name,
                        copy->host);
    printf ("%s: %s are free on %s\n", name, SIZE_OF (copy->used_bytes),
            copy->host);
  }
  return EXIT_OK;
}

int
answer_deleted (struct request *)
{
  AUTO (deleted_list, list) = deleted_list_here ();

  return list.exists ? answers_reply (AS (deleted_list, &list)) : EXIT_REFUSED;
}

int
answer_purge (struct volume_request *request)
{
  /* This step goes on if the command is killed, whose lock then ends. */
  CLEANUP_CLOSE int lock = deleted_lock (request->name, NULL, false);

  if (lock == -1)
    return EXIT_REFUSED;
  return deleted_purge_here (request->name,
                             request->pool != NULL ? request->pool : "",
                             request->ids != NULL ? request->ids : "");
}
