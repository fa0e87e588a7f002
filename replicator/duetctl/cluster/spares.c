/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spares.c: finds the spares of this host, and the facts for spare_decide.
 */
#include "spares.h"

#include <fnmatch.h>
#include <time.h>

#include "duetctl/host/left-files.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"

struct spare {
  char key[ID_TEXT], file[PATH_MAX];
  uint64_t serial;
  struct copy_contents contents;
  struct spare_facts facts;
  /* The newest of its own snapshots, and the first of its own ranges. */
  const struct snapshot_label *snapshot;
  unsigned own_snapshots;
  uint64_t offset, length;
};

/* ---------------------------------------------------------------- the pools */

/* Adds the data files in POOL that match PATTERN to FILES, as keys. */
static void
add_files (const struct cluster *cluster, const char *pool, const char *pattern,
           json_t *files)
{
  char folder[POOL_PATH];
  json_auto_t *paths = files_glob (files_text (
    "%s/%s", pools_data_folder (cluster->pair, pool, folder), pattern));

  list_foreach (path, paths) {
    char *file = files_text ("%s", json_string_value (path));

    if (strcmp (strrchr (file, '.'), ".duet") == 0)
      *strrchr (file, '.') = '\0';
    json_object_set_new (files, file, json_true ());
  }
}

static json_t *
find_files (const struct cluster *cluster, const char *pattern)
{
  json_t *files = json_object ();
  json_auto_t *pools = pool_list (cluster->pair);

  list_foreach (pool, pools)
    if (!pool_health_is_down (cluster->pair, json_string_value (pool), NULL))
      add_files (cluster, json_string_value (pool), pattern, files);
  return files;
}

#define find_spares(cluster) \
  find_files (cluster, "*.{" COPY_NEW "," COPY_SUPERSEDED "}{,.duet}")

static bool
parse_name (const char *file, struct spare *spare)
{
  char kind[16];

  *spare = (struct spare){ .serial = 0 };
  if (sscanf (basename (file), "%16[0-9a-f]-%18" SCNu64 ".%15[a-z]", spare->key,
              &spare->serial, kind) != 3)
    return false;
  files_format (spare->file, "%s", file);
  spare->facts.kind = strcmp (kind, COPY_NEW) == 0 ? SPARE_INCOMING
                                                   : SPARE_SUPERSEDED;
  return true;
}

/* ---------------------------------------------------------------- the facts */

/* The snapshots of a move or of a mirror's round are temporary. */
static bool
is_users (const struct snapshot_label *label)
{
  return strncmp (label->name, MOVE_SNAPSHOT, strlen (MOVE_SNAPSHOT)) != 0 &&
    fnmatch ("mirror.*.*-*-*T*:*:*Z", label->name, 0) != 0;
}

static bool
is_ahead_of (const struct spare *spare, const struct cluster_keeper *node)
{
  return node != NULL &&
    spare_is_ahead (&spare->contents.meta,
                    &(struct spare_keeper){ node->node,
                                            (uint32_t) node->counter,
                                            node->is_unconfirmed });
}

bool
spares_has_forked (const struct gen_record *record, const json_t *answer)
{
  uint64_t ids[GEN_HISTORY];
  uint32_t count = 0;

  list_foreach (id, typed_answer (answer).history)
    if (count < GEN_HISTORY && json_is_string (id))
      ids[count++] = strtoull (json_string_value (id), NULL, 16);
  return spare_has_forked (record, ids, count);
}

static void
weigh_snapshots (struct spare *spare, const json_t *answers)
{
  const struct snapshot_summary *snapshots = &spare->contents.snapshots;
  char id[ID_TEXT];

  for (uint32_t i = 0; i < snapshots->kept_count; i++) {
    bool is_own = true;

    if (!is_users (&snapshots->kept[i]))
      continue;
    id_text (snapshots->kept[i].id, id);
    list_foreach (answer, answers) {
      enum typed_fate fate = typed_fate (answer, id);

      spare->facts.is_answered &= fate != FATE_UNKNOWN;
      is_own &= fate == FATE_MISSING;
    }
    if (is_own) {
      spare->snapshot = &snapshots->kept[i];
      spare->own_snapshots++;
    }
  }
  spare->facts.has_own_snapshots = spare->own_snapshots > 0;
}

static void
weigh_blocks (struct spare *spare, const json_t *answer)
{
  list_foreach (range, typed_answer (answer).unreadable)
    if (!spare->facts.has_own_blocks &&
        spare_may_read (&spare->contents.meta, list_number_at (range, 0),
                        list_number_at (range, 1))) {
      spare->facts.has_own_blocks = true;
      spare->offset = list_number_at (range, 0);
      spare->length = list_number_at (range, 1);
    }
}

/* The keeper's answer stays valid when it gets a new peer.  A comparison counts
 * only for the present hosts.
 */
static void
weigh_answers (const struct cluster *cluster, struct spare *spare)
{
  struct spare_facts *facts = &spare->facts;
  json_auto_t *answers = json_array ();

  vector_foreach (host, cluster_entry (cluster, spare->key)->hosts) {
    const json_t *copy = json_object_get (
      cluster_report_of (cluster, host->key).copies, spare->key);
    json_t *answer = typed_copy (copy).answer;
    const char *comparison = typed_answer (answer).comparison;

    if (answer == NULL ||
        !(node_state_of (copy).is_ready || typed_copy (copy).is_in_sync) ||
        typed_copy (copy).serial < host->value)
      continue;
    json_array_append (answers, answer);
    AUTO (cluster_keeper, keeper) = cluster_keeper_take (json_incref (answer));
    facts->has_own_writes |= is_ahead_of (spare, &keeper) ||
      (facts->kind == SPARE_INCOMING &&
       spare_misses_promotion (&spare->contents.meta.record,
                               typed_answer (answer).forced)) ||
      spares_has_forked (&spare->contents.meta.record, answer);
    weigh_blocks (spare, answer);
    if (strcmp (comparison, "different") == 0)
      facts->comparison = SPARE_DIFFERENT;
    else if (strcmp (comparison, "equal") == 0 &&
             facts->comparison != SPARE_DIFFERENT &&
             view_copy (cluster, spare->key, host->key) != NULL)
      facts->comparison = SPARE_EQUAL;
  }
  facts->is_answered = json_array_size (answers) >=
    (facts->has_two_copies ? CONF_NODES : 1);
  weigh_snapshots (spare, answers);
}

static bool
has_two_copies (struct cluster *cluster, const char *key)
{
  const struct place_volume *volume = view_volume (cluster, key);
  struct place_generation now;

  if (volume == NULL || !volume->is_in_sync)
    return false;
  cluster_read_generation (cluster, cluster_entry (cluster, key)->id, &now);
  return place_has_two_copies (volume, now.members);
}

static bool
lacks_source (struct cluster *cluster, const char *key)
{
  const struct place_volume *volume = view_volume (cluster, key);

  return volume != NULL && !volume->is_in_sync && volume->source == NO_HOST;
}

static bool
is_erased (const struct cluster *cluster, const char *key)
{
  return !cluster_entry (cluster, key)->exists &&
    vector_find (cluster->record.erased, key, key) != NULL;
}

/* IS_LOCKED was tested before the record was read. */
static enum spare_verdict
judge (struct cluster *cluster, struct spare *spare, bool is_locked)
{
  const struct cluster_entry *entry = cluster_entry (cluster, spare->key);
  const struct cluster_keeper *keeper = vector_find (entry->replaced, host,
                                                     cluster->me);
  uint64_t since = entry_since (entry, cluster->me);
  struct spare_facts *facts = &spare->facts;
  AUTO (left_notes, left) = left_files_load ();

  facts->is_returning = vector_find (left, key, spare->key) != NULL;
  facts->is_empty = !files_exists (spare->file) ||
    existing_data_use (NULL, spare->file) == USE_NONE;
  facts->is_expected = is_locked || since == spare->serial ||
    entry->next.serial == spare->serial;
  facts->is_import = spare->serial == FIRST_SERIAL;
  facts->has_metadata = copy_files_read (spare->file, &spare->contents);
  facts->is_in_record = entry->exists;
  facts->is_erased = is_erased (cluster, spare->key);
  facts->is_in_the_way = since > spare->serial && entry->evicts == since;
  facts->has_two_copies = has_two_copies (cluster, spare->key);
  facts->lacks_source = lacks_source (cluster, spare->key);
  if (facts->has_metadata) {
    facts->has_own_writes = (facts->kind == SPARE_SUPERSEDED &&
                             is_ahead_of (spare, keeper)) ||
      files_exists (files_text ("%s" COPY_NEWER, spare->file));
    weigh_answers (cluster, spare);
  }
  return spare_decide (facts);
}

/* ----------------------------------------------------------------- deleting */

void
spares_collect (struct cluster *cluster)
{
  json_auto_t *files = find_spares (cluster);
  struct spare spare;

  object_foreach (file, value, files) {
    if (!parse_name (file, &spare))
      continue;
    bool is_incoming = spare.facts.kind == SPARE_INCOMING;
    bool is_locked = is_incoming && copy_files_is_locked (spare.key);
    const char *newer = files_text ("%s" COPY_NEWER, file);

    /* A process may have changed the record just before it ended. */
    if (is_incoming && !is_locked && !cluster_read (cluster))
      return;
    enum spare_verdict verdict = judge (cluster, &spare, is_locked);

    if (verdict == SPARE_DELETE && delete_copy (NULL, file))
      files_save (newer, NULL);
    /* The current copies move on, and the evidence disappears. */
    if (verdict == SPARE_OWN_WRITES && !files_exists (newer))
      files_save_text (newer, "", 0600);
  }
}

bool
spares_may_erase (const struct cluster *cluster, const char *key,
                  const struct volume_conf *conf, const char *file)
{
  struct spare_facts facts = {
    .kind = SPARE_NAMED,
    .is_empty = existing_data_use (conf, file) == USE_NONE,
    .is_in_record = cluster_entry (cluster, key)->exists,
    .is_erased = is_erased (cluster, key),
  };

  return spare_decide (&facts) == SPARE_DELETE;
}

/* ---------------------------------------------------------------- reporting */

static const char *const reasons[] = {
  [SPARE_DELETE] = "it is about to be deleted",
  [SPARE_AWAITS_NAME] = "its files are still being renamed",
  [SPARE_AWAITS_ANSWER] = "the hosts of the current copies have not confirmed "
                          "that these have all its data",
  [SPARE_AWAITS_COPIES] = "the volume does not have two complete copies yet",
  [SPARE_AWAITS_COMPARISON] = "the current copies are not compared yet",
  [SPARE_VOLUME_GONE] = "its volume was deleted or given up",
  [SPARE_DAMAGED] = "its metadata or its list of snapshots cannot be read",
  [SPARE_OWN_WRITES] = "it may have writes that the current copies lack",
  [SPARE_OWN_SNAPSHOTS] = "it has snapshots that the current copies lack",
  [SPARE_OWN_BLOCKS] = "it may have blocks that the current copies cannot read",
  [SPARE_COPIES_DIFFER] = "the current copies differ",
};

/* Returns the commands that take from SPARE what is missing. */
static json_t *
advise (const struct spare *spare, enum spare_verdict verdict,
        const json_t *item)
{
  const char *name = typed_spare (item).name;

  if (spare->facts.kind == SPARE_INCOMING && !spare->facts.has_metadata)
    return json_string ("Its move was interrupted, so it has only a part of "
                        "the data");
  if (verdict == SPARE_OWN_SNAPSHOTS)
    return json_sprintf (
      "Their number is %u.  To save the newest one as a volume, run there: "
      "nbdkit -U - duet file=%s peer=none --run 'duetctl create NEW %" PRIu64
      " --from=\"nbd+unix:///snapshot/%s?socket=$unixsocket\"'",
      spare->own_snapshots, spare->file, typed_spare (item).size_bytes,
      spare->snapshot->name);
  if (verdict == SPARE_OWN_BLOCKS)
    return json_sprintf (
      "duetctl status %s lists them.  If the first range was not written "
      "since, stop the guest, and run there: dd if=%s of=/root/blocks "
      "skip=%" PRIu64 " count=%" PRIu64 " iflag=skip_bytes,count_bytes && "
      "qemu-io -f raw -c 'write -s /root/blocks %" PRIu64 " %" PRIu64
      "' nbd:unix:" PROXY_SOCKET,
      name, spare->file, spare->offset, spare->length, spare->offset,
      spare->length, name);
  if (verdict == SPARE_COPIES_DIFFER)
    return json_sprintf (
      "Name the host with the right copy (after a move, the one that stayed): "
      "duetctl verify --repair --from=HOST %s.  To save the old data "
      "first, run "
      "there: %s",
      name, spares_import_command (item));
  return json_sprintf ("To save its data as a volume, run there: %s",
                       spares_import_command (item));
}

static json_t *
describe (const struct cluster *cluster, const struct spare *spare,
          enum spare_verdict verdict)
{
  const struct gen_record *record = &spare->contents.meta.record;
  const struct snapshot_summary *snapshots = &spare->contents.snapshots;
  json_t *item = copy_files_measure (spare->file);

  json_object_update_new (
    item,
    json_pack (
      "{s:s, s:s?, s:b, s:[], s:b, s:b, s:s}", "key", spare->key, "name",
      cluster_entry (cluster, spare->key)->exists
        ? cluster_entry (cluster, spare->key)->name
        : NULL,
      "whole", record->history_count > 0 && record->data != DATA_SYNCING,
      "snapshots", "waits", verdict < SPARE_VOLUME_GONE, "redundant",
      verdict == SPARE_AWAITS_COPIES, "reason", reasons[verdict]));
  for (uint32_t i = 0; i < snapshots->kept_count; i++)
    if (is_users (&snapshots->kept[i]))
      json_array_append_new (typed_spare (item).snapshots,
                             id_json (snapshots->kept[i].id));
  if (verdict >= SPARE_VOLUME_GONE)
    json_object_set_new (item, "advice", advise (spare, verdict, item));
  return item;
}

/* These are the files of "duetctl delete" without --data.  Or the pool was
 * missing when the volume left this host.
 */
static void
add_named (const struct cluster *cluster, json_t *list)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  json_auto_t *files = find_files (cluster, "*.img");

  if (!volumes_list (&volumes))
    return;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);

    if (file != NULL && !conf_is_elsewhere (volume->conf))
      json_object_del (files, file);
  }
  object_foreach (file, value, files) {
    char *name = files_text ("%s", basename (file));

    if (!files_exists (files_text ("%s.duet", file)))
      continue;
    json_t *item = copy_files_measure (file);

    *strrchr (name, '.') = '\0';
    json_object_update_new (item,
                            json_pack ("{s:s, s:s, s:s}", "key", "", "name",
                                       name, "reason", "no volume uses it"));
    json_array_append_new (list, item);
  }
}

json_t *
spares_describe (struct cluster *cluster)
{
  json_auto_t *files = find_spares (cluster);
  json_t *list = json_array ();
  struct spare spare;

  object_foreach (file, value, files) {
    if (!parse_name (file, &spare))
      continue;
    enum spare_verdict verdict = judge (cluster, &spare,
                                        spare.facts.kind == SPARE_INCOMING &&
                                          copy_files_is_locked (spare.key));

    if (verdict != SPARE_IN_USE)
      json_array_append_new (list, describe (cluster, &spare, verdict));
  }
  add_named (cluster, list);
  return list;
}

json_t *
spares_of_cluster (const struct cluster *cluster)
{
  json_t *list = json_array ();

  vector_foreach (host, cluster->record.hosts)
    list_foreach (spare, cluster_report_of (cluster, host->id).spares) {
      json_t *item = json_copy (spare);

      json_object_set_new (item, "host", json_string (host->name));
      json_array_append_new (list, item);
    }
  return list;
}

char *
spares_format (const json_t *spare)
{
  enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };
  uint64_t now_s = (uint64_t) time (NULL),
           then_s = typed_spare (spare).written_s;
  uint64_t age_s = now_s > then_s ? now_s - then_s : 0;
  uint64_t unit_s = age_s >= 2 * DAY ? DAY : age_s >= 2 * HOUR ? HOUR : MINUTE;

  return format_text ("%s:%s (%s, last written %" PRIu64 " %s ago)",
                      typed_spare (spare).host, typed_spare (spare).file,
                      SIZE_OF (typed_spare (spare).bytes), age_s / unit_s,
                      unit_s == DAY      ? "days"
                        : unit_s == HOUR ? "hours"
                                         : "min");
}
