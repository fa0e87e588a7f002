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
#include "duetctl/run/request.h"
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
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

  if (status.state.is_in_sync && status.state.is_in_charge)
    switchover_ask (control, "peer", false, NULL);
  return units_halt_node (volume->name);
}

/* ----------------------------------------------------------------- one copy */

#define ALWAYS .always = true

#define SELF pool_copy
SCHEMA_STRUCT (pool_copy, OBJECT, FIELD_KEY (name),
               FIELD (state_name, "state", .keeps_null = true),
               FIELD (is_pool_down, "pool_down", ALWAYS),
               FIELD (is_unreadable, "unreadable", ALWAYS),
               FIELD (unreadable_bytes, "unreadable_bytes", ALWAYS),
               FIELD (bytes, "bytes", ALWAYS),
               FIELD (generation, "generation", .keeps_null = true),
               FIELD (is_blank, "blank"),
               FIELD_OF (strings, kept, "kept", KNOWN_IF (has_metadata)),
               FIELD_OF (strings, ended, "ended", KNOWN_IF (has_metadata)),
               FIELD_OF (strings, history, "history", KNOWN_IF (has_metadata)),
               FIELD (node, "node"));
#undef SELF

SCHEMA_VECTOR (pool_copies, MAP, pool_copy);

static void
add_id (struct strings *ids, uint64_t id)
{
  lists_add_text (ids, "%s", id_text (id, (char[ID_TEXT]){ "" }));
}

static void
add_snapshots (struct pool_copy *copy, const char *beside)
{
  struct snapshot_summary snapshots;

  if (snapshots_summarize (beside, &snapshots) == -1)
    return;
  for (uint32_t i = 0; i < snapshots.kept_count; i++)
    if (!snapshot_is_temporary (snapshots.kept[i].name))
      add_id (&copy->kept, snapshots.kept[i].id);
  for (uint32_t i = 0; i < snapshots.ended_count; i++)
    add_id (&copy->ended, snapshots.ended[i]);
}

/* Returns false with an empty RECORD if the metadata has no generation. */
static bool
read_files (const struct volume *volume, const char *pool,
            struct pool_copy *copy, struct gen_record *record)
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
    copy->is_blank = true;
  *record = (struct gen_record){ .node = 0 };
  return false;
}

static struct pool_copy
describe_copy (const struct volume *volume, const char *pool,
               struct gen_record *record)
{
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);
  struct pool_copy copy = {
    .name = lists_copy_text (volume->name),
    .state_name = lists_copy_text (status.state_name),
    .is_pool_down = pool_health_is_down (volume->conf, pool, NULL),
    .is_unreadable = status.unreadable.bytes > 0,
    .unreadable_bytes = status.unreadable.bytes,
    .bytes = status.space.used_bytes + status.snapshots.disk_bytes,
  };

  if (status.exists && status.generation.id[0] != '\0')
    copy.generation = lists_copy_text (status.generation.id);
  copy.has_metadata = read_files (volume, pool, &copy, record);
  /* The node still has the deleted file open. */
  if (status.missing_file != NULL)
    copy.is_blank = false;
  if (!copy.has_metadata)
    return copy;
  copy.node = lists_copy_text (id_text (record->node, (char[ID_TEXT]){ "" }));
  for (uint32_t i = 0; i < record->history_count; i++)
    add_id (&copy.history, record->history[i].gen.id);
  return copy;
}

bool
pool_copies_describe (const struct volume_conf *pair, const char *pool,
                      struct pool_copies *copies)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  char mount[POOL_PATH];
  struct gen_record record;

  if (!pool_copies_list (pair, pool, mount, &volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (pool_copies_is_stored_in (mount, &volumes.list[i]))
      vector_add (copies, describe_copy (&volumes.list[i], pool, &record));
  return true;
}

/* ------------------------------------------------------------------- losses */

/* Each host is asked only once. */
struct answers {
  struct strings hosts;
  struct pool_copies copies; /* their names are HOST/VOLUME */
};

#define CLEANUP_ANSWERS __attribute__ ((cleanup (clear_answers)))

static void
clear_answers (struct answers *answers)
{
  strings_clear (&answers->hosts);
  pool_copies_clear (&answers->copies);
}

/* Returns the copy on PEER, or an empty one.  It is valid until the next call.
 */
static const struct pool_copy *
ask_peer (const struct volume *volume, const struct conf_node *peer,
          const char *pool, struct answers *answers)
{
  static const struct pool_copy unknown;
  const char *via = volume_via (volume->conf);

  if (peer == NULL)
    return &unknown;
  if (!lists_has_text (answers->hosts, peer->name)) {
    CLEANUP_VECTOR struct pool_copies copies = {};

    lists_add_text (&answers->hosts, "%s", peer->name);
    if (request_reach (via, peer) == PEER_READY)
      request_ask (via, peer, REQ_POOL_COPIES, SUBJECT (pool),
                   AS (pool_copies, &copies));
    vector_foreach (copy, copies) {
      lists_set_text (&copy->name,
                      files_text ("%s/%s", peer->name, copy->name));
      vector_add (&answers->copies, *copy);
    }
  }
  const struct pool_copy *copy = vector_find (
    answers->copies, name, files_text ("%s/%s", peer->name, volume->name));

  return copy != NULL ? copy : &unknown;
}

static enum gate_copy
judge_copy (const struct pool_copy *copy)
{
  struct node_state node = items_state (
    &(struct copy_facts){ .state_name = copy->state_name });

  if (!node.answers)
    return GATE_UNKNOWN;
  if (!copy->has_metadata || copy->is_pool_down)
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
  CLEANUP_ANSWERS struct answers answers = {};
  uint64_t missing = 0;

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    const struct conf_node *peer = volume_other_node (volume->conf);

    if (peer == NULL || !pool_copies_is_stored_in (mount, volume))
      continue;
    AUTO (pool_copy, own) = describe_copy (volume, pool,
                                           &(struct gen_record){ 0 });
    uint64_t there = ask_peer (volume, peer, pool, &answers)->bytes;

    if (judge_copy (&own) != GATE_CURRENT && there > own.bytes)
      missing += there - own.bytes;
  }
  return missing;
}

static bool
has_own_snapshots (const struct pool_copy *own, const struct pool_copy *other)
{
  vector_foreach (id, own->kept)
    if (!lists_has_text (other->kept, *id) &&
        !lists_has_text (other->ended, *id))
      return true;
  return false;
}

static char *
describe_loss (enum gate_answer loss, const char *peer)
{
  switch (loss) {
  case GATE_OPEN: return NULL;
  case GATE_LAST_COPY:
    return format_text ("this pool has its only current copy");
  case GATE_MAYBE_LAST_COPY:
    return format_text ("its node on %s does not answer, so this pool may "
                        "have its only current copy",
                        peer);
  case GATE_LAST_WRITES:
    return format_text ("the old disk may have writes that %s lacks", peer);
  case GATE_LAST_BLOCKS:
    return format_text ("the old disk may have blocks that %s cannot read",
                        peer);
  case GATE_LAST_SNAPSHOT:
    return format_text ("the old disk has snapshots that %s lacks", peer);
  default: return format_text ("%s", gate_explain (loss));
  }
}

/* Returns NULL if VOLUME loses nothing.  GENERATION may be "".  The old disk is
 * known to lack LOST_BYTES of those that the other copy cannot read.
 */
static char *
find_loss (const struct volume *volume, const char *pool,
           const char *generation, uint64_t lost_bytes, struct answers *answers,
           const struct cluster_record *recorded)
{
  const struct conf_node *peer = volume_other_node (volume->conf);
  const struct pool_copy *other = ask_peer (volume, peer, pool, answers);
  struct gen_record record;
  AUTO (pool_copy, own) = describe_copy (volume, pool, &record);
  struct gate_question question = {
    .step = GATE_REPLACE,
    .own = own.is_blank ? GATE_NO_COPY : judge_copy (&own),
    .other = peer != NULL ? judge_copy (other) : GATE_NO_COPY,
    .is_broken = !own.has_metadata,
    .is_known_to_other = lists_has_text (other->history, generation),
    .has_own_writes = spares_has_forked (&record, other->history),
    .has_own_snapshots = has_own_snapshots (&own, other),
    /* Release 0.8 says only that there are such bytes. */
    .has_own_blocks = (other->unreadable_bytes > 0
                         ? other->unreadable_bytes
                         : other->is_unreadable) > lost_bytes,
  };

  gate_facts_add_jobs (&question, volume->conf, recorded);
  return describe_loss (gate_ask (&question), peer != NULL ? peer->name : "");
}

/* A superseded copy counts until it is known to have nothing of its own. */
static void
add_spares (const struct volume_conf *pair, const char *pool,
            struct pairs *losses)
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
  AUTO (reported_spares, spares) = spares_describe (&cluster);

  vector_foreach (spare, spares)
    if (spare->key[0] != '\0' && spare->name[0] != '\0' &&
        !spare->is_redundant &&
        strncmp (spare->file, start, strlen (start)) == 0) {
      CLEANUP_FREE char *text = format_text (
        "its superseded copy %s is kept, because %s", spare->file,
        spare->reason);

      lists_set (losses, spare->name, text);
    }
}

bool
pool_copies_find_losses (const struct volume_conf *pair, const char *pool,
                         const struct pool_replacement *progress,
                         bool ignores_blocks, struct pairs *losses)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  CLEANUP_ANSWERS struct answers answers = {};
  AUTO (cluster_record, record) = report_newest_record ();
  char mount[POOL_PATH];

  if (!pool_copies_list (pair, pool, mount, &volumes))
    return false;
  add_spares (pair, pool, losses);
  for (size_t i = 0; i < volumes.count; i++) {
    const char *name = volumes.list[i].name;
    const char *generation = lists_get (progress->generations, name);
    uint64_t lost_bytes = ignores_blocks
      ? UINT64_MAX
      : lists_get_count (progress->unreadable, name);

    if (!pool_copies_is_stored_in (mount, &volumes.list[i]))
      continue;
    CLEANUP_FREE char *loss = find_loss (&volumes.list[i], pool,
                                         generation != NULL ? generation : "",
                                         lost_bytes, &answers, &record);

    if (loss != NULL)
      lists_set (losses, name, loss);
  }
  return true;
}
