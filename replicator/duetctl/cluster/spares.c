/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spares.c: finds the spares of this host, and the facts for spare_decide.
 */
#include "base/temporary-snapshots.h"
#include "spares.h"

#include <fnmatch.h>
#include <time.h>

#include "duetctl/host/left-files.h"
#include "duetctl/host/pool-health.h"
#include "duetctl/host/pool.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"
#include "duetctl/volume/deleted.h"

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

/* Adds the data files in POOL that match PATTERN to FILES. */
static void
add_files (const struct cluster *cluster, const char *pool, const char *pattern,
           struct strings *files)
{
  char folder[POOL_PATH];
  AUTO (strings, paths) = files_glob (files_text (
    "%s/%s", pools_data_folder (cluster->pair, pool, folder), pattern));

  vector_foreach (path, paths) {
    char *file = files_text ("%s", *path);

    if (strcmp (strrchr (file, '.'), ".duet") == 0)
      *strrchr (file, '.') = '\0';
    if (!lists_has_text (*files, file))
      lists_add_text (files, "%s", file);
  }
}

static struct strings
find_files (const struct cluster *cluster, const char *pattern)
{
  struct strings files = {};
  AUTO (strings, pools) = pool_list (cluster->pair);

  vector_foreach (pool, pools)
    if (!pool_health_is_down (cluster->pair, *pool, NULL))
      add_files (cluster, *pool, pattern, &files);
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
    !snapshot_is_scheduled (label->name) &&
    fnmatch ("mirror.*.*-*-*T*:*:*Z", label->name, 0) != 0;
}

static bool
is_ahead_of (const struct spare *spare, uint64_t node, uint64_t counter,
             bool is_unconfirmed)
{
  struct spare_keeper keeper = { node, (uint32_t) counter, is_unconfirmed };

  return spare_is_ahead (&spare->contents.meta, &keeper);
}

bool
spares_has_forked (const struct gen_record *record, struct strings history)
{
  uint64_t ids[GEN_HISTORY];
  uint32_t count = 0;

  vector_foreach (id, history)
    if (count < GEN_HISTORY)
      ids[count++] = strtoull (*id, NULL, 16);
  return spare_has_forked (record, ids, count);
}

VECTOR (answers, const struct reported_answer *);

static void
weigh_snapshots (struct spare *spare, struct answers answers)
{
  const struct snapshot_summary *snapshots = &spare->contents.snapshots;
  char id[ID_TEXT];

  for (uint32_t i = 0; i < snapshots->kept_count; i++) {
    bool is_own = true;

    if (!is_users (&snapshots->kept[i]))
      continue;
    id_text (snapshots->kept[i].id, id);
    vector_foreach (answer, answers) {
      const char *fate = lists_get ((*answer)->fates, id);

      spare->facts.is_answered &= fate != NULL;
      is_own &= fate != NULL && strcmp (fate, "missing") == 0;
    }
    if (is_own) {
      spare->snapshot = &snapshots->kept[i];
      spare->own_snapshots++;
    }
  }
  spare->facts.has_own_snapshots = spare->own_snapshots > 0;
}

static void
weigh_blocks (struct spare *spare, const struct reported_answer *answer)
{
  vector_foreach (range, answer->unreadable)
    if (!spare->facts.has_own_blocks &&
        spare_may_read (&spare->contents.meta, range->offset, range->length)) {
      spare->facts.has_own_blocks = true;
      spare->offset = range->offset;
      spare->length = range->length;
    }
}

/* A host answers all the time while the volume has any spare.  If its report is
 * from before the move that has left SPARE, it lacks the last writes.
 */
static bool
is_outdated (const struct cluster *cluster, const struct spare *spare,
             const struct reported_copy *copy)
{
  return spare->facts.kind == SPARE_SUPERSEDED &&
    copy->serial < spare->serial &&
    copy->serial < cluster_entry (cluster, spare->key)->serial;
}

/* The keeper's answer stays valid when it gets a new peer.  A comparison counts
 * only for the present hosts.
 */
static void
weigh_answers (const struct cluster *cluster, struct spare *spare)
{
  struct spare_facts *facts = &spare->facts;
  CLEANUP_VECTOR struct answers answers = {};

  vector_foreach (host, cluster_entry (cluster, spare->key)->hosts) {
    const struct reported_copy *copy = reported_copy (
      cluster_report_of (cluster, host->key), spare->key);
    const struct reported_answer *answer = &copy->answer;
    const char *comparison = answer->comparison;

    if (!answer->exists ||
        !(reported_state (copy).is_ready || copy->is_in_sync) ||
        copy->serial < host->value || is_outdated (cluster, spare, copy))
      continue;
    vector_add (&answers, answer);
    facts->has_own_writes |= is_ahead_of (spare, answer->node, answer->counter,
                                          answer->is_unconfirmed) ||
      (facts->kind == SPARE_INCOMING &&
       spare_misses_promotion (&spare->contents.meta.record, answer->forced)) ||
      spares_has_forked (&spare->contents.meta.record, answer->history);
    weigh_blocks (spare, answer);
    if (strcmp (comparison, "different") == 0)
      facts->comparison = SPARE_DIFFERENT;
    else if (strcmp (comparison, "equal") == 0 &&
             facts->comparison != SPARE_DIFFERENT &&
             view_copy (cluster, spare->key, host->key)->exists)
      facts->comparison = SPARE_EQUAL;
  }
  facts->is_answered = answers.count >=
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
  const struct left_note *note = vector_find (left, key, spare->key);

  facts->is_returning = note != NULL && note->serial == spare->serial;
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
                             keeper != NULL &&
                             is_ahead_of (spare, keeper->node, keeper->counter,
                                          keeper->is_unconfirmed)) ||
      files_exists (files_text ("%s" COPY_NEWER, spare->file));
    weigh_answers (cluster, spare);
  }
  return spare_decide (facts);
}

/* ----------------------------------------------------------------- deleting */

void
spares_collect (struct cluster *cluster)
{
  AUTO (strings, files) = find_spares (cluster);
  struct spare spare;

  vector_foreach (one, files) {
    const char *file = *one;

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
      files_delete (newer);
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
static char *
advise (const struct spare *spare, enum spare_verdict verdict,
        const struct reported_spare *item)
{
  const char *name = item->name;

  if (spare->facts.kind == SPARE_INCOMING && !spare->facts.has_metadata)
    return format_text ("Its move was interrupted, so it has only a part of "
                        "the data");
  if (verdict == SPARE_OWN_SNAPSHOTS)
    return format_text (
      "Their number is %u.  To save the newest one as a volume, run there: "
      "nbdkit -U - duet file=%s peer=none --run 'duetctl create NEW %" PRIu64
      " --from=\"nbd+unix:///snapshot/%s?socket=$unixsocket\"'",
      spare->own_snapshots, spare->file, item->size_bytes,
      spare->snapshot->name);
  if (verdict == SPARE_OWN_BLOCKS)
    return format_text (
      "duetctl status %s lists them.  If the first range was not written "
      "since, stop the guest, and run there: dd if=%s of=/root/blocks "
      "skip=%" PRIu64 " count=%" PRIu64 " iflag=skip_bytes,count_bytes && "
      "qemu-io -f raw -c 'write -s /root/blocks %" PRIu64 " %" PRIu64
      "' nbd:unix:" PROXY_SOCKET,
      name, spare->file, spare->offset, spare->length, spare->offset,
      spare->length, name);
  if (verdict == SPARE_COPIES_DIFFER)
    return format_text (
      "Name the host with the right copy (after a move, the one that stayed): "
      "duetctl verify --repair --from=HOST %s.  To save the old data "
      "first, run "
      "there: %s",
      name, spares_import_command (item));
  return format_text ("To save its data as a volume, run there: %s",
                      spares_import_command (item));
}

static struct reported_spare
describe (const struct cluster *cluster, const struct spare *spare,
          enum spare_verdict verdict)
{
  const struct gen_record *record = &spare->contents.meta.record;
  const struct snapshot_summary *snapshots = &spare->contents.snapshots;
  struct reported_spare item = copy_files_measure (spare->file);
  char id[ID_TEXT];

  item.key = lists_copy_text (spare->key);
  item.name = lists_copy_text (cluster_entry (cluster, spare->key)->name);
  item.reason = lists_copy_text (reasons[verdict]);
  item.is_judged = true;
  item.is_whole = record->history_count > 0 && record->data != DATA_SYNCING;
  item.waits = verdict < SPARE_VOLUME_GONE;
  item.is_redundant = verdict == SPARE_AWAITS_COPIES;
  for (uint32_t i = 0; i < snapshots->kept_count; i++)
    if (is_users (&snapshots->kept[i]))
      lists_add_text (&item.snapshots, "%s",
                      id_text (snapshots->kept[i].id, id));
  if (!item.waits)
    item.advice = advise (spare, verdict, &item);
  return item;
}

/* These are the files of "duetctl delete" without --data.  Or the pool was
 * missing when the volume left this host.
 */
static void
add_named (const struct cluster *cluster, struct reported_spares *list)
{
  AUTO (pairs, files) = deleted_find_files (cluster->pair);

  vector_foreach (file, files) {
    struct reported_spare item = copy_files_measure (file->key);
    char *name = lists_copy_text (basename (file->key));

    *strrchr (name, '.') = '\0';
    item.key = lists_copy_text ("");
    item.name = name;
    item.reason = lists_copy_text ("no volume uses it");
    vector_add (list, item);
  }
}

struct reported_spares
spares_describe (struct cluster *cluster)
{
  AUTO (strings, files) = find_spares (cluster);
  struct reported_spares list = {};
  struct spare spare;

  vector_foreach (file, files) {
    if (!parse_name (*file, &spare))
      continue;
    enum spare_verdict verdict = judge (cluster, &spare,
                                        spare.facts.kind == SPARE_INCOMING &&
                                          copy_files_is_locked (spare.key));

    if (verdict != SPARE_IN_USE)
      vector_add (&list, describe (cluster, &spare, verdict));
  }
  add_named (cluster, &list);
  return list;
}

struct reported_spares
spares_of_cluster (const struct cluster *cluster)
{
  struct reported_spares list = {};

  vector_foreach (host, cluster->record.hosts)
    reported_add_spares (&list, cluster_report_of (cluster, host->id)->spares,
                         host->name);
  return list;
}

char *
spares_format (const struct reported_spare *spare)
{
  return format_text ("%s:%s (%s, last written %s)", spare->host, spare->file,
                      SIZE_OF (spare->bytes),
                      format_ago (spare->written_s, (char[SIZE_TEXT]){ "" }));
}
