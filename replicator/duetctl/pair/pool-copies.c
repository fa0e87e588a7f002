/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pool-copies.c: collects the facts for the gate.  The host of the other copy
 * describes it in the same way as this one.
 */
#include "pool-copies.h"

#include "base/temporary-snapshots.h"
#include "duetctl/cluster/spares.h"
#include "duetctl/host/files.h"
#include "duetctl/host/gate-facts.h"
#include "duetctl/host/metadata.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "snapshot/snapshot.h"

bool
pool_copies_list (const struct volume_conf *pair, const char *pool,
                  char mount[POOL_PATH], struct volumes *volumes)
{
  size_t count = 0;

  if (!pools_mount_point (pair, pool, mount))
    snprintf (mount, POOL_PATH, "%s",
              strcmp (pool, POOL_DEFAULT) == 0 ? DATA_FOLDER : "");
  if (!volumes_list (volumes))
    return false;
  for (size_t i = 0; i < volumes->count; i++) {
    struct volume *volume = &volumes->list[i];

    if (volume->conf != NULL && pool_has_node (mount, volume) &&
        conf_this_node (volume->conf, (char[CONF_HOST]){ "" }) != -1)
      volumes->list[count++] = *volume;
    else {
      free (volume->name);
      conf_free (volume->conf);
    }
  }
  volumes->count = count;
  return true;
}

bool
pool_copies_is_stored_in (const char *mount, const struct volume *volume)
{
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
  size_t length = strlen (mount);

  return file != NULL && strncmp (file, mount, length) == 0 &&
    file[length] == '/';
}

/* If the switchover fails, the clients fail over when the node stops. */
bool
pool_copies_stop_node (const struct volume *volume)
{
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);
  json_auto_t *status = volume_ask_status (volume->name, volume->conf);

  if (node_state_of (status).is_in_sync && node_state_of (status).is_in_charge)
    json_decref (switchover_ask (control, "peer", false));
  return units_halt_node (volume->name);
}

/* ----------------------------------------------------------------- one copy */

static void
add_snapshots (json_t *copy, const char *beside)
{
  json_t *kept = child_at (copy, "kept", json_array ());
  json_t *ended = child_at (copy, "ended", json_array ());
  struct snapshot_summary snapshots;

  if (snapshots_summarize (beside, &snapshots) == -1)
    return;
  for (uint32_t i = 0; i < snapshots.kept_count; i++)
    if (!snapshot_is_temporary (snapshots.kept[i].name))
      json_array_append_new (kept, id_json (snapshots.kept[i].id));
  for (uint32_t i = 0; i < snapshots.ended_count; i++)
    json_array_append_new (ended, id_json (snapshots.ended[i]));
}

/* Returns false with an empty RECORD if the metadata has no generation. */
static bool
read_files (const struct volume *volume, const char *pool, json_t *copy,
            struct gen_record *record)
{
  CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
  const char *meta = conf_value (volume->conf, "meta");
  enum pool_state state = pool_state_of (pool);

  *record = (struct gen_record){ .node = 0 };
  if (file == NULL || state == POOL_IS_HUNG ||
      pools_is_missing (volume->conf, pool, NULL))
    return false;
  bool is_read = metadata_read (volume->conf, file, record);

  if (is_read && record->history_count > 0) {
    add_snapshots (copy, meta != NULL ? meta : file);
    return true;
  }
  /* The first resync into a new disk leaves the history empty. */
  if (is_read ? !record->has_data
              : state < POOL_IS_HUNG && !files_exists (file) && errno == ENOENT)
    json_object_set_new (copy, "blank", json_true ());
  *record = (struct gen_record){ .node = 0 };
  return false;
}

static json_t *
describe_copy (const struct volume *volume, const char *pool,
               struct gen_record *record)
{
  json_auto_t *status = volume_ask_status (volume->name, volume->conf);
  json_t *copy = json_pack (
    "{s:s*, s:b, s:b, s:o}", "state", string_at (status, "state"), "pool_down",
    pool_health_is_down (volume->conf, pool, NULL), "unreadable",
    node_details_of (status).unreadable_bytes > 0, "unreadable_bytes",
    number_json (node_details_of (status).unreadable_bytes));

  set_number (copy, "bytes",
              node_details_of (status).used_bytes +
                node_details_snapshots (status).disk_bytes);
  json_object_set (
    copy, "generation",
    json_object_get (json_object_get (status, "generation"), "id"));
  bool is_read = read_files (volume, pool, copy, record);

  /* The node still has the deleted file open. */
  if (node_details_of (status).missing_file != NULL)
    json_object_del (copy, "blank");
  if (!is_read)
    return copy;
  json_t *history = child_at (copy, "history", json_array ());

  json_object_set_new (copy, "node", id_json (record->node));
  for (uint32_t i = 0; i < record->history_count; i++)
    json_array_append_new (history, id_json (record->history[i].gen.id));
  return copy;
}

json_t *
pool_copies_describe (const struct volume_conf *pair, const char *pool)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char mount[POOL_PATH];
  struct gen_record record;

  if (!pool_copies_list (pair, pool, mount, &volumes))
    return NULL;
  json_t *copies = json_object ();

  for (size_t i = 0; i < volumes.count; i++)
    if (pool_copies_is_stored_in (mount, &volumes.list[i]))
      json_object_set_new (copies, volumes.list[i].name,
                           describe_copy (&volumes.list[i], pool, &record));
  return copies;
}

/* ------------------------------------------------------------------- losses */

/* ANSWERS keeps the description of each host, so that it is asked only once. */
static const json_t *
ask_peer (const struct volume *volume, const struct conf_node *peer,
          const char *pool, json_t *answers)
{
  const char *via = volume_via (volume->conf);

  if (!has_key (answers, peer->name)) {
    json_t *answer = remote_reach (via, peer) == PEER_READY
      ? remote_ask (via, peer, WORDS ("pool", "replace", "--second", pool))
      : NULL;

    json_object_set_new (answers, peer->name,
                         answer != NULL ? answer : json_null ());
  }
  return json_object_get (json_object_get (answers, peer->name), volume->name);
}

struct pool_copy
pool_copies_parse (const json_t *copy)
{
  return (struct pool_copy){
    .node = string_at (copy, "node"),
    .generation = json_object_get (copy, "generation"),
    .history = json_object_get (copy, "history"),
    .kept = json_object_get (copy, "kept"),
    .ended = json_object_get (copy, "ended"),
    .is_blank = is_true (copy, "blank"),
    .is_pool_down = is_true (copy, "pool_down"),
    .unreadable_bytes = has_key (copy, "unreadable_bytes")
      ? number_at (copy, "unreadable_bytes")
      : is_true (copy, "unreadable"),
    .bytes = number_at (copy, "bytes"),
  };
}

static enum gate_copy
judge_copy (const json_t *copy)
{
  struct node_state node = node_state_of (copy);
  struct pool_copy described = pool_copies_parse (copy);

  if (!node.answers)
    return GATE_UNKNOWN;
  if (described.history == NULL || described.is_pool_down)
    return GATE_OUTDATED;
  if (node.state == STATE_CANDIDATE)
    return GATE_CANDIDATE;
  return node.is_in_charge || node.state == STATE_BACKUP ? GATE_CURRENT
                                                         : GATE_OUTDATED;
}

uint64_t
pool_copies_count_missing (const struct volumes *volumes, const char *pool,
                           const char *mount)
{
  json_auto_t *answers = json_object ();
  uint64_t missing = 0;

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    const struct conf_node *peer = volume_other_node (volume->conf);

    if (peer == NULL || !pool_copies_is_stored_in (mount, volume))
      continue;
    json_auto_t *own = describe_copy (volume, pool, &(struct gen_record){ 0 });
    uint64_t here = pool_copies_parse (own).bytes;
    uint64_t there = pool_copies_parse (ask_peer (volume, peer, pool, answers))
                       .bytes;

    if (judge_copy (own) != GATE_CURRENT && there > here)
      missing += there - here;
  }
  return missing;
}

static bool
has_own_snapshots (const struct pool_copy *own, const struct pool_copy *other)
{
  list_foreach (id, own->kept)
    if (!list_has_text (other->kept, json_string_value (id)) &&
        !list_has_text (other->ended, json_string_value (id)))
      return true;
  return false;
}

static json_t *
describe_loss (enum gate_answer loss, const char *peer)
{
  switch (loss) {
  case GATE_OPEN: return NULL;
  case GATE_LAST_COPY:
    return json_string ("this pool has its only current copy");
  case GATE_MAYBE_LAST_COPY:
    return json_sprintf ("its node on %s does not answer, so this pool may "
                         "have its only current copy",
                         peer);
  case GATE_LAST_WRITES:
    return json_sprintf ("the old disk may have writes that %s lacks", peer);
  case GATE_LAST_BLOCKS:
    return json_sprintf ("the old disk may have blocks that %s cannot read",
                         peer);
  case GATE_LAST_SNAPSHOT:
    return json_sprintf ("the old disk has snapshots that %s lacks", peer);
  default: return json_string (gate_explain (loss));
  }
}

/* Returns NULL if VOLUME loses nothing.  GENERATION may be "".  The old disk is
 * known to lack LOST_BYTES of those that the other copy cannot read.
 */
static json_t *
find_loss (const struct volume *volume, const char *pool,
           const char *generation, uint64_t lost_bytes, json_t *answers,
           const struct cluster_record *recorded)
{
  const struct conf_node *peer = volume_other_node (volume->conf);
  const json_t *other = peer != NULL ? ask_peer (volume, peer, pool, answers)
                                     : NULL;
  struct gen_record record;
  json_auto_t *own = describe_copy (volume, pool, &record);
  struct pool_copy here = pool_copies_parse (own);
  struct pool_copy there = pool_copies_parse (other);
  struct gate_question question = {
    .step = GATE_REPLACE,
    .own = here.is_blank ? GATE_NO_COPY : judge_copy (own),
    .other = peer != NULL ? judge_copy (other) : GATE_NO_COPY,
    .is_broken = here.history == NULL,
    .is_known_to_other = list_has_text (there.history, generation),
    .has_own_writes = spares_has_forked (&record, other),
    .has_own_snapshots = has_own_snapshots (&here, &there),
    .has_own_blocks = there.unreadable_bytes > lost_bytes,
  };

  gate_facts_add_jobs_typed (&question, volume->conf, recorded);
  return describe_loss (gate_ask (&question), peer != NULL ? peer->name : "");
}

/* A superseded copy counts until it is known to have nothing of its own. */
static void
add_spares (const struct volume_conf *pair, const char *pool, json_t *losses)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  char folder[POOL_PATH];
  const char *start = files_text ("%s/",
                                  pools_data_folder (pair, pool, folder));

  if (!conf_is_cluster (pair) ||
      !cluster_connect (&cluster, conf_files_read_pair (), NULL))
    return;
  if (!cluster_read (&cluster))
    cluster.record = cluster_record_load ();
  json_auto_t *spares = spares_describe (&cluster);

  list_foreach (one, spares) {
    struct typed_spare spare = typed_spare (one);

    if (spare.key[0] != '\0' && spare.name[0] != '\0' && !spare.is_redundant &&
        strncmp (spare.file, start, strlen (start)) == 0)
      json_object_set_new (
        losses, spare.name,
        json_sprintf ("its superseded copy %s is kept, because %s", spare.file,
                      spare.reason));
  }
}

json_t *
pool_copies_find_losses (const struct volume_conf *pair, const char *pool,
                         const struct pool_replacement *progress,
                         bool ignores_blocks)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  json_auto_t *answers = json_object ();
  AUTO (cluster_record, record) = report_newest_record_typed ();
  char mount[POOL_PATH];

  if (!pool_copies_list (pair, pool, mount, &volumes))
    return NULL;
  json_t *losses = json_object ();

  add_spares (pair, pool, losses);
  for (size_t i = 0; i < volumes.count; i++) {
    const char *name = volumes.list[i].name;
    const char *generation = lists_get (progress->generations, name);
    uint64_t lost_bytes = ignores_blocks
      ? UINT64_MAX
      : lists_get_count (progress->unreadable, name);

    if (pool_copies_is_stored_in (mount, &volumes.list[i]))
      json_object_set_new (losses, name,
                           find_loss (&volumes.list[i], pool,
                                      generation != NULL ? generation : "",
                                      lost_bytes, answers, &record));
  }
  return losses;
}
