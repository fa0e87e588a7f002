/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spare-answers.c: tells the hosts of spares what this host's current copy has.
 * An answer has these keys:
 *
 *   node, counter  see struct spare_keeper
 *   history        the ids of its generations
 *   forced         the id of the newest forced one, if there is any
 *   snapshots      by id, for those of the spares: "kept", "ended" or "missing"
 *   unreadable     its ranges, as in the node's status
 *   comparison     on the primary: "none", "running", "equal" or "different"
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

static json_t *
describe_node (const struct spare_metadata *meta)
{
  return json_pack ("{s:o, s:o}", "node", id_json (meta->record.node),
                    "counter", number_json (meta->count.own));
}

struct cluster_keeper
spare_answers_describe_keeper (const char *name)
{
  json_auto_t *status = volume_ask_status (name, NULL);
  struct cluster_keeper keeper = {
    .counter = META_UNKNOWN,
    .is_unconfirmed = node_details_of (status).is_unconfirmed,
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
comparison_of (const json_t *status)
{
  struct node_comparison last = node_details_comparison (status);

  if (node_state_of (status).state != STATE_PRIMARY)
    return NULL;
  if (last.is_active)
    return "running";
  if (!last.exists || last.is_cancelled || last.is_of_one_copy)
    return "none";
  if (last.different_blocks == 0)
    return "equal";
  return last.left_blocks > 0 ? "different" : "none";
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

static json_t *
answer_for (const char *key, const char *name, const json_t *spares)
{
  json_auto_t *status = volume_ask_status (name, NULL);
  struct copy_contents contents;
  const struct gen_record *record = &contents.meta.record;

  if (status == NULL || !read_own_copy (name, &contents) ||
      record->data != DATA_CURRENT)
    return NULL;
  json_t *answer = describe_node (&contents.meta);
  json_t *history = child_at (answer, "history", json_array ());
  json_t *fates = child_at (answer, "snapshots", json_object ());

  for (uint32_t i = 0; i < record->history_count; i++) {
    json_array_append_new (history, id_json (record->history[i].gen.id));
    if (record->history[i].kind == GEN_FORCE && !has_key (answer, "forced"))
      json_object_set_new (answer, "forced",
                           id_json (record->history[i].gen.id));
  }
  list_foreach (spare, spares)
    list_foreach (id,
                  strcmp (typed_spare (spare).key, key) == 0
                    ? typed_spare (spare).snapshots
                    : NULL)
      json_object_set_new (
        fates, json_string_value (id),
        json_string (fate_of (&contents.snapshots,
                              strtoull (json_string_value (id), NULL, 16))));
  json_object_set (answer, "unreadable",
                   node_details_of (status).unreadable_ranges);
  json_object_set_new (answer, "comparison",
                       json_pack ("s?", comparison_of (status)));
  return answer;
}

void
spare_answers_add (const struct cluster *cluster, json_t *copies,
                   const json_t *spares)
{
  object_foreach (key, copy, copies) {
    const char *name = cluster_entry (cluster, key)->name;

    if (list_find (spares, "key", key) != NULL && view_has_name (cluster, key))
      json_object_set_new (copy, "answer", answer_for (key, name, spares));
  }
}

/* ----------------------------------------------------------- the comparison */

static bool
has_comparison (const char *name, const char *wanted)
{
  json_auto_t *status = volume_ask_status (name, NULL);
  const char *found = comparison_of (status);

  return found != NULL && strcmp (found, wanted) == 0;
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
spare_answers_compare (const struct cluster *cluster, const json_t *spares)
{
  uint64_t until_ms = clock_ms () + COMPARE_MS;
  json_auto_t *names = json_object ();

  list_foreach (spare, spares) {
    const struct cluster_entry *entry = cluster_entry (cluster,
                                                       typed_spare (spare).key);

    if (typed_spare (spare).waits && !entry->next.exists &&
        entry_has_host (entry, cluster->me))
      json_object_set_new (names, entry->name, json_true ());
  }
  object_foreach (name, value, names)
    if (has_comparison (name, "running"))
      return;
  object_foreach (name, value, names) {
    if (!has_comparison (name, "none"))
      continue;
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
    CLEANUP_FREE char *control = volume_control (name, conf);

    /* If the node refuses, the next run asks again. */
    json_decref (
      ask_quietly (control, json_pack ("{s:s}", "command", "verify")));
    uint64_t now_ms = clock_ms ();
    json_auto_t *status = AWAIT (.control = control, .is_over = has_compared,
                                 .limit_ms = now_ms < until_ms
                                   ? until_ms - now_ms
                                   : 0);

    if (node_state_of (status).is_verifying)
      return;
  }
}
