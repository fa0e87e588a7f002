/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spare-answers.c: tells the hosts of spares what this host's current copy has.
 */
#include "base/clock.h"
#include "duetctl/host/await.h"
#include "duetctl/host/pool-health.h"
#include "spares.h"

enum { READ_ATTEMPTS = 3, COMPARE_MS = 1000, POLL_MS = 20 };

/* A page that the node is writing can look damaged. */
static bool
read_own_copy (const char *name, struct copy_contents *contents)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_FREE char *file = volume_file (name, conf);
  bool good = false;

  if (pool_health_is_down (conf, pools_of_volume (conf), NULL))
    return false;
  for (int i = 0; i < READ_ATTEMPTS; i++) {
    good = file != NULL && copy_files_read (file, contents);
    if (good && contents->meta.count.own != META_UNKNOWN)
      break;
    run_sleep_ms (POLL_MS);
  }
  return good;
}

struct cluster_keeper
spare_answers_describe_keeper (const char *name)
{
  AUTO (node_status, status) = volume_ask_status (name, NULL);
  struct cluster_keeper keeper = {
    .counter = META_UNKNOWN,
    .is_unconfirmed = status.is_unconfirmed,
  };
  struct copy_contents contents;

  if (read_own_copy (name, &contents)) {
    keeper.node = contents.meta.record.node;
    keeper.counter = contents.meta.count.own;
  }
  return keeper;
}

/* A node restarts for each new peer.  So the last comparison since its start
 * was one of the present copies.  After a repair, another one is needed.  A
 * verify of one copy is no comparison.
 */
static const char *
comparison_of (const struct node_status *status)
{
  const struct node_verify *last = &status->verify;

  if (status->state.state != STATE_PRIMARY)
    return "";
  if (last->is_active)
    return "running";
  if (!last->exists || last->why_ended != NULL || last->is_of_one_copy)
    return "none";
  if (last->different_blocks == 0)
    return "equal";
  return status->compared.different_blocks > 0 ? "different" : "none";
}

static const char *
fate_of (const struct snapshot_summary *snapshots, uint64_t id)
{
  for (uint32_t i = 0; i < snapshots->kept_count; i++)
    if (snapshots->kept[i].id == id)
      return "kept";
  for (uint32_t i = 0; i < snapshots->ended_count; i++)
    if (snapshots->ended[i] == id)
      return "ended";
  return "missing";
}

/* Leaves the answer of COPY as it is if its data may be outdated. */
static void
add_answer (struct reported_copy *copy, const char *name,
            struct reported_spares spares)
{
  AUTO (node_status, status) = volume_ask_status (name, NULL);
  struct reported_answer *answer = &copy->answer;
  struct copy_contents contents;
  const struct gen_record *record = &contents.meta.record;
  char id[ID_TEXT];

  if (!status.exists || !read_own_copy (name, &contents) ||
      record->data != DATA_CURRENT)
    return;
  reported_answer_set (
    answer,
    &(struct reported_answer){ .exists = true,
                               .node = record->node,
                               .counter = contents.meta.count.own,
                               .unreadable = status.unreadable.ranges,
                               .comparison = comparison_of (&status) });
  for (uint32_t i = 0; i < record->history_count; i++) {
    lists_add_text (&answer->history, "%s",
                    id_text (record->history[i].gen.id, id));
    if (record->history[i].kind == GEN_FORCE && answer->forced == 0)
      answer->forced = record->history[i].gen.id;
  }
  vector_foreach (spare, spares)
    if (strcmp (spare->key, copy->key) == 0)
      vector_foreach (one, spare->snapshots)
        lists_set (&answer->fates, *one,
                   fate_of (&contents.snapshots, strtoull (*one, NULL, 16)));
}

void
spare_answers_add (const struct cluster *cluster, struct reported_copies copies,
                   struct reported_spares spares)
{
  vector_foreach (copy, copies)
    if (vector_find (spares, key, copy->key) != NULL &&
        view_has_name (cluster, copy->key))
      add_answer (copy, cluster_entry (cluster, copy->key)->name, spares);
}

/* ----------------------------------------------------------- the comparison */

static bool
has_comparison (const char *name, const char *wanted)
{
  AUTO (node_status, status) = volume_ask_status (name, NULL);

  return strcmp (comparison_of (&status), wanted) == 0;
}

static bool
has_compared (const struct node_state *node)
{
  return !node->is_verifying;
}

/* One volume at a time is compared.  The short wait lets small ones follow each
 * other in the same run.
 */
void
spare_answers_compare (const struct cluster *cluster,
                       struct reported_spares spares)
{
  uint64_t until_ms = clock_ms () + COMPARE_MS;
  AUTO (strings, names) = {};

  vector_foreach (spare, spares) {
    const struct cluster_entry *entry = cluster_entry (cluster, spare->key);

    if (spare->waits && !entry->next.exists &&
        entry_has_host (entry, cluster->me) &&
        !lists_has_text (names, entry->name))
      lists_add_text (&names, "%s", entry->name);
  }
  vector_foreach (name, names)
    if (has_comparison (*name, "running"))
      return;
  vector_foreach (name, names) {
    if (!has_comparison (*name, "none"))
      continue;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (*name);
    CLEANUP_FREE char *control = volume_control (*name, conf);

    /* If the node refuses, the next run asks again. */
    ask_quietly (control, REQUEST ("verify"), NO_STRUCT);
    uint64_t now_ms = clock_ms ();
    AUTO (node_status,
          status) = AWAIT (.control = control, .is_over = has_compared,
                           .limit_ms = now_ms < until_ms ? until_ms - now_ms
                                                         : 0);

    if (status.state.is_verifying)
      return;
  }
}
