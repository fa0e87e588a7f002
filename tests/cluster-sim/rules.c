/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rules.c: the rules that hold at any time.  README.md lists them.
 */
#include "pair.h"
#include "queue.h"
#include "rooms.h"

enum {
  /* A host may act on a report of this age.  That is its lease, and a late
   * answer.
   */
  REPORT_AGE_MS = 90 * SECOND,
};

struct model_volumes model_volumes;

/* Content that the simulator has just taken from one of its copies. */
static struct damage {
  uint64_t write_or_snapshot, until_ms;
} damages[VOLUMES_MAX * (BLOCKS + MODEL_SNAPSHOTS)];
static size_t damage_count;

struct model_volume *
rules_volume (uint64_t key)
{
  model_volume_foreach (volume)
    if (volume->key == key)
      return volume;
  require (model_volumes.count < VOLUMES_MAX, "there are too many volumes");
  model_volumes.list[model_volumes.count].key = key;
  return &model_volumes.list[model_volumes.count++];
}

/* --------------------------------------------------------------------- data */

static bool
has_write (const struct file *file, unsigned block, uint64_t write)
{
  return file->inode->size == BLOCKS * BLOCK &&
    disk_read_block (file->inode, block) == write &&
    (file->inode->bad_blocks >> block & 1) == 0;
}

/* No node can open the snapshots of a move that has not sent the metadata. */
static bool
is_of_partial_copy (const struct host *host, const char *path)
{
  const char *end = strstr (path, "." COPY_NEW ".snapshots/");

  return end != NULL &&
    disk_find (
      host->disk,
      files_text ("%.*s." COPY_NEW ".duet", (int) (end - path), path)) == NULL;
}

static bool
has_snapshot (const struct host *host, const struct file *file, uint64_t id)
{
  return file->inode->size == sizeof (struct model_snapshots) &&
    ends_with (file->path, "/index") &&
    !is_of_partial_copy (host, file->path) &&
    node_snapshot_find ((struct model_snapshots *) (void *) file->inode->bytes,
                        id) != NULL;
}

/* BLOCK is BLOCKS for the id of a snapshot. */
static bool
is_stored (unsigned block, uint64_t content)
{
  host_foreach (host)
    disk_foreach (file, host->disk)
      if (block < BLOCKS ? has_write (file, block, content)
                         : has_snapshot (host, file, content))
        return true;
  return false;
}

static bool
was_damaged (uint64_t content)
{
  for (size_t i = 0; i < damage_count; i++)
    if (damages[i].write_or_snapshot == content &&
        damages[i].until_ms > world.now_ms)
      return true;
  return false;
}

/* --force has chosen a restored copy, and has said that newer writes are lost.
 * The incomplete copy of a cancelled move may still have some of them.
 */
static bool
was_given_up (const struct model_volume *volume, const char *path)
{
  return volume->is_forced && volume->was_restored &&
    strstr (path, "." COPY_NEW) != NULL &&
    disk_find (running->host->disk, files_text ("%s.duet", path)) == NULL;
}

/* PATH is what duetctl has deleted, or NULL if the simulator has done that. */
static void
check_content (const struct model_volume *volume, unsigned block,
               uint64_t *content, const char *path)
{
  if (*content == 0)
    return;
  if (path == NULL && damage_count < sizeof damages / sizeof damages[0])
    damages[damage_count++] = (struct damage){ *content,
                                               world.now_ms + REPORT_AGE_MS };
  if (is_stored (block, *content))
    return;
  require (path == NULL || was_damaged (*content) ||
             was_given_up (volume, path),
           "data: the last copy of a %s of %s is deleted: %s",
           block < BLOCKS ? "write" : "snapshot", volume->name, path);
  *content = 0;
}

static void
check_volume_content (struct model_volume *volume, const char *path)
{
  /* pair-health.c checks the writes if such a volume exists in the end. */
  if (world.is_pair && pair_rules_may_erase (volume))
    return;
  /* The administrator has given this data up. */
  if (!volume->is_recorded && world.purged_name != NULL &&
      is_word (volume->name, world.purged_name))
    path = NULL;
  for (unsigned i = 0; i < BLOCKS; i++)
    check_content (volume, i, &volume->writes[i], path);
  for (unsigned i = 0; i < MODEL_SNAPSHOTS; i++)
    check_content (volume, BLOCKS, &volume->snapshots[i], path);
}

void
rules_check_removed (const char *path)
{
  model_volume_foreach (volume)
    check_volume_content (volume, path);
}

/* The files of a deleted volume are the administrator's matter. */
void
rules_check_exchanged (const char *mount)
{
  model_volume_foreach (volume)
    if (volume->is_recorded)
      check_volume_content (volume, mount);
  rules_note_damage ();
}

void
rules_note_damage (void)
{
  rules_check_removed (NULL);
}

static bool
has_copy_on (const struct model_volume *volume, const struct host *host)
{
  return volume->hosts[0] == host || volume->hosts[1] == host ||
    has_key (entry_hosts (entry_of (volume)), host->id);
}

void
rules_note_restore (const struct host *host)
{
  model_volume_foreach (volume) {
    if (has_copy_on (volume, host))
      volume->is_restored = volume->was_restored = true;
    if (volume->hosts[0] == host && volume->hosts[1] == NULL)
      volume->erased_gen = volume->gen;
  }
}

void
rules_note_force (const struct host *host)
{
  model_volume_foreach (volume)
    volume->is_forced |= has_copy_on (volume, host);
}

void
rules_note_in_sync (struct node *node)
{
  struct model_volume *volume = node->volume;

  volume->in_sync_ms = world.now_ms;
  for (unsigned block = 0; block < BLOCKS && volume->is_restored; block++)
    if (volume->writes[block] != disk_read_block (node->data, block))
      volume->lost_blocks |= 1u << block;
  /* A restore and a new etcd may have erased each trace of a generation. */
  if (volume->was_restored &&
      !gen_id_equal (volume->gen, gen_current (&node->record)) &&
      node_is_confirmed (node)) {
    volume->gen = gen_current (&node->record);
    volume->members[0] = node->record.node;
    volume->members[1] = node->peer->record.node;
    volume->hosts[0] = node->host;
    volume->hosts[1] = node->peer->host;
  }
  volume->is_restored = false;
}

void
rules_check_unused (const struct host *host, const char *path)
{
  for (int i = 0; i < NODES_MAX; i++)
    require (host->nodes[i] == NULL ||
               !starts_with (path, host->nodes[i]->file),
             "data: a file of a running node is renamed or deleted: %s", path);
}

/* --------------------------------------------------------------- the record */

static void
forget_content (struct model_volume *volume)
{
  memset (volume->writes, 0, sizeof volume->writes);
  memset (volume->snapshots, 0, sizeof volume->snapshots);
}

static bool
is_command (const struct job *job, const char *verb, const char *name)
{
  return job != NULL && strcmp (job->verb, verb) == 0 &&
    strcmp (job->name, name) == 0;
}

static void
note_added (struct job *job, struct model_volume *volume, const char *name)
{
  require (is_command (job, "create", name) ||
             is_command (job, "undelete", name),
           "record: %s appears", name);
  model_volume_foreach (other) {
    require (!other->is_recorded || strcmp (other->name, name) != 0,
             "record: two volumes are called %s", name);
    /* With --keep, the files of a deleted volume may get new content. */
    if (job->keeps && !other->is_recorded)
      forget_content (other);
  }
  job->added++;
  job->volume = volume;
  volume->creator = job;
  volume->is_recorded = true;
  volume->in_sync_ms = volume->complete_ms = world.now_ms;
}

static void
note_removed (struct job *job, struct model_volume *volume, bool is_erased)
{
  bool is_undone = job != NULL && job == volume->creator;

  require (is_undone || is_command (job, "delete", volume->name),
           "record: %s is deleted by a command for another name", volume->name);
  require (!is_erased || (is_undone ? !job->keeps : job->erases),
           "record: %s is erased without --data", volume->name);
  model_volume_foreach (clone)
    require (is_undone || !clone->is_recorded ||
               !ends_with (clone->name, files_text (".%s", volume->name)),
             "record: the template of %s is deleted", clone->name);
  job->removed++;
  volume->revision = number_at (world.record, "revision");
  volume->is_recorded = false;
  volume->renamed_ms = world.now_ms;
  if (is_erased)
    forget_content (volume);
}

static void
check_hosts (const struct model_volume *volume, const json_t *entry)
{
  /* adopt_volume checks the copies of removed hosts. */
  for (int i = 0; i < 2; i++)
    require (volume->hosts[i] == NULL || !is_recorded_host (volume->hosts[i]) ||
               has_key (entry_hosts (entry), volume->hosts[i]->id),
             "record: the current copy of %s on %s is superseded",
             text_at (entry, "name"), volume->hosts[i]->name);
}

static void
trace_entry (const char *key, const json_t *entry)
{
  if (!world.is_traced)
    return;
  json_auto_t *shown = json_deep_copy (entry);

  json_object_del (shown, "text");
  CLEANUP_FREE char *text = json_dumps (shown, JSON_COMPACT);

  trace ("RECORD %s: %s", key, text != NULL ? text : "deleted");
}

static void
check_entry (struct job *job, const char *key, const json_t *before,
             const json_t *after)
{
  struct model_volume *volume = rules_volume (strtoull (key, NULL, 16));
  const char *name = text_at (after, "name");

  if (before == NULL)
    note_added (job, volume, name);
  else if (strcmp (volume->name, name) != 0) {
    require (is_command (job, "rename", volume->name), "record: %s is renamed",
             volume->name);
    job->renamed++;
    volume->renamed_ms = world.now_ms;
  }
  volume->revision = number_at (world.record, "revision");
  volume->is_moving = entry_next (after) != NULL;
  snprintf (volume->name, sizeof volume->name, "%s", name);
  if (before == NULL || json_equal (entry_hosts (before), entry_hosts (after)))
    return;
  check_hosts (volume, after);
}

/* A move, unlike a rebuild, is owned by the host that it leaves. */
static void
check_maintenance (const json_t *before, const json_t *after)
{
  const json_t *state = json_object_get (after, "maintenance");
  const struct host *host = world_find_host (text_at (state, "host"));
  bool begins = !json_equal (state, json_object_get (before, "maintenance"));

  /* A delayed transaction has no process that could call duetctl's code. */
  if (host == NULL || number_at (state, "until") <= world.now_ms / SECOND)
    return;
  object_foreach (key, entry, json_object_get (after, "volumes")) {
    const json_t *next = entry_next (entry);
    const json_t *old = json_object_get (json_object_get (before, "volumes"),
                                         key);
    bool keeps = has_key (entry_hosts (entry), host->id) &&
      !text_is (next, "from", host->id);

    if (next == NULL || (!begins && json_equal (next, entry_next (old))))
      continue;
    require (!text_is (next, "to", host->id) &&
               !(keeps && text_is (next, "owner", text_at (next, "from"))),
             "gate: the move of %s needs %s, which is in maintenance",
             text_at (entry, "name"), host->name);
  }
}

static void
check_transaction (struct job *job, const json_t *before, const json_t *after)
{
  json_t *old = json_object_get (before, "volumes");
  json_t *new = json_object_get (after, "volumes");

  object_foreach (key, entry, old)
    if (!has_key (new, key)) {
      trace_entry (key, NULL);
      note_removed (job, rules_volume (strtoull (key, NULL, 16)),
                    has_key (json_object_get (after, "erased"), key));
    }
  object_foreach (key, entry, new)
    if (!json_equal (entry, json_object_get (old, key))) {
      trace_entry (key, entry);
      check_entry (job, key, json_object_get (old, key), entry);
    }
}

/* Has a host of RECORD stored this REVISION? */
static bool
was_followed (const json_t *record, uint64_t revision)
{
  object_foreach (id, value, json_object_get (record, "hosts"))
    if (world_find_host (id)->followed >= revision)
      return true;
  return false;
}

/* The first record of an etcd may lack the changes that no host has followed,
 * and the copies on lost hosts.
 */
static void
adopt_volume (const struct job *job, struct model_volume *volume)
{
  const json_t *entry = entry_of (volume);
  bool is_same = volume->is_recorded ? text_is (entry, "name", volume->name)
                                     : entry == NULL;
  bool has_current = volume->hosts[0] == NULL;

  trace_entry (volume->name, entry);
  for (int i = 0; i < 2; i++)
    has_current |= volume->hosts[i] != NULL &&
      has_key (entry_hosts (entry), volume->hosts[i]->id);
  if (!volume->is_forced && was_followed (world.record, volume->revision)) {
    require (is_same, "record: a new etcd undoes a change of %s", volume->name);
    require (entry == NULL || has_current || volume->is_restored,
             "record: host %s gives up the current copy of %s", job->name,
             volume->name);
  }
  if (!is_same)
    volume->renamed_ms = world.now_ms;
  if (entry != NULL)
    snprintf (volume->name, sizeof volume->name, "%s", text_at (entry, "name"));
  volume->is_recorded = entry != NULL;
  volume->is_moving = false;
}

/* If the previous etcd keeps running, a dropped copy could take over with it.
 */
static void
check_fenced (const json_t *record)
{
  const json_t *move = json_object_get (record, "etcd_move");
  struct model_etcd *previous = quorum_find (text_at (move, "from"));

  if (!is_true (move, "has_keys"))
    return;
  object_foreach (key, entry, json_object_get (record, "volumes"))
    if (number_at (entry, "serial") == number_at (record, "revision") - 1)
      require (etcd_model_key (previous, id_at (entry, "id"))->gen.epoch == 0,
               "data: the dropped copy of %s is not fenced",
               text_at (entry, "name"));
}

void
rules_check_record (struct job *job, struct model_etcd *etcd, json_t *record,
                    bool is_first)
{
  json_auto_t *before = json_incref (world.record), *after = record;

  /* The hosts refuse the record of a previous etcd. */
  if (etcd != world.etcd && !is_first)
    return;
  json_decref (world.record);
  world.record = json_incref (after);
  world.etcd = etcd;
  if (world.is_pair)
    return;
  if (!is_first) {
    check_transaction (job, before, after);
    check_maintenance (before, after);
    queue_check_transaction (job, before, after);
    rooms_check_transaction (before, after);
    return;
  }
  trace ("NEW ETCD %s", etcd->id);
  check_fenced (after);
  model_volume_foreach (volume)
    adopt_volume (job, volume);
}

void
rules_note_change (const char *path)
{
  if (running->job != NULL && running->job->changed == NULL &&
      (starts_with (path, "/etc/duet/pair.") ||
       starts_with (path, MEMBER_FOLDERS) || starts_with (path, LOGINS)))
    running->job->changed = strdup (path);
  if (!is_word (path, "/etc/duet/cluster.json"))
    return;
  json_auto_t *record = disk_load (running->host->disk, path);

  if (!is_true (record, "frozen"))
    running->host->followed = number_at (record, "revision");
}

/* ----------------------------------------------------------------- commands */

static bool
has_said (const struct job *job, const char *text)
{
  return job->output.size > 0 && strstr (job->output.bytes, text) != NULL;
}

static bool
has_had_effect (const struct job *job)
{
  if (is_word (job->verb, "create") || is_word (job->verb, "move"))
    return job->added > job->removed;
  return job->removed + job->renamed > 0;
}

static void
check_host_status (const struct job *job, int status)
{
  bool adds = is_word (job->name, "add");

  if (status != EXIT_OK) {
    require (job->changed == NULL ||
               !has_said (job, "duetctl: nothing was changed"),
             "status: %s %s is refused, but has changed %s", job->verb,
             job->name, job->changed);
    return;
  }
  if (!adds && !is_word (job->name, "remove"))
    return;
  for (char **word = job->words + 3; *word != NULL && **word != '-'; word++)
    require (is_recorded_host (world_find_host (strchr (*word, 'h'))) == adds,
             "status: host %s %s succeeds without an effect", job->name, *word);
}

static void
check_volume_status (const struct job *job, int status)
{
  bool is_unknown = has_said (job, "may still take effect") ||
    has_said (job, "has not confirmed the change") ||
    has_said (job, "may still exist") ||
    has_said (job, "ssh: the connection is lost");
  /* Another command may have deleted an incomplete volume first. */
  bool is_deleted = job->volume != NULL && !job->volume->is_recorded;
  /* A move has several steps.  Its message names those that are done. */
  bool is_partial = strcmp (job->verb, "move") == 0 &&
    !has_said (job, "nothing was changed");

  /* The volume may be there already.  The rule "pool" checks that. */
  bool names_pool = is_word (job->verb, "move") &&
    strstr (job->line, "--pool=") != NULL;
  const json_t *recorded = queue_find_job (world.record, job->recorded_job);

  require (
    status != EXIT_OK || recorded == NULL ||
      (number_at (recorded, "done") > 0 &&
       count_of (recorded, "moves") + count_of (recorded, "failed") == 0),
    "status: move %s succeeds before its job is done", job->name);
  if (status == EXIT_OK)
    require (has_had_effect (job) || job->recorded_job != 0 || names_pool,
             "status: %s %s succeeds without an effect", job->verb, job->name);
  else
    require (!has_had_effect (job) || is_deleted || is_unknown || is_partial,
             "status: %s %s fails, but has taken effect", job->verb, job->name);
}

void
rules_check_status (const struct job *job, int status)
{
  require (status == EXIT_OK || job->output.size > 0,
           "status: %s %s fails without a message", job->verb, job->name);
  if (job->changes_hosts)
    check_host_status (job, status);
  else if (world.is_pair)
    pair_rules_note_exit (job, status);
  else if (is_word (job->verb, "create") || is_word (job->verb, "delete") ||
           is_word (job->verb, "rename") || is_word (job->verb, "move"))
    check_volume_status (job, status);
}

static bool
is_retired_anywhere (const struct host *host)
{
  host_foreach (one) {
    json_auto_t *list = disk_load (one->disk, "/etc/duet/" RECORD_FILE);

    if (list_find (json_object_get (list, "retired"), "id", host->id) != NULL)
      return true;
  }
  return false;
}

/* The errors of a remote call appear on the calling host, so they need a name.
 */
void
rules_check_message (const char *bytes, size_t size)
{
  static const char text[] = "duetctl: this host is retired";
  const struct host *host = running->parent_host != NULL ? running->parent_host
                                                         : running->host;

  if (memmem (bytes, size, text, strlen (text)) != NULL)
    require (is_retired_anywhere (host), "status: %s is called retired",
             host->name);
}

/* Without etcd, a host relies on the newest record that it can find. */
void
rules_check_name (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (conf == NULL || running->host->has_missed_etcd ||
      !is_recorded_host (running->host))
    return;
  const struct model_volume *volume = rules_volume (conf->key);

  require ((volume->is_recorded && strcmp (volume->name, name) == 0) ||
             volume->renamed_ms >= running->host->booted_ms,
           "name: a guest gets the volume that was once called %s", name);
}

void
rules_check_reported (const struct process *timer)
{
  json_auto_t *view = NULL;

  model_volume_foreach (volume) {
    if (!volume->is_recorded || volume->renamed_ms >= timer->began_ms ||
        volume->in_sync_ms + REPORT_AGE_MS >= timer->began_ms)
      continue;
    if (view == NULL)
      view = world_load_view (timer->host);
    const json_t *copy = json_object_get (json_object_get (view, "volumes"),
                                          volume->name);

    require (copy == NULL ||
               json_array_size (json_object_get (copy, "problems")) > 0,
             "report: %s shows no problem of %s, which has one copy",
             timer->host->name, volume->name);
  }
}

/* ------------------------------------------------- the verdict and the gate */

/* Does VOLUME lack only its copy on the host that is in maintenance? */
static bool
is_excused (const struct model_volume *volume)
{
  const json_t *state = json_object_get (world.record, "maintenance");
  const struct host *host = world_find_host (text_at (state, "host"));
  const struct node *server = node_find_server (volume->key);

  return host != NULL && number_at (state, "until") > world.now_ms / SECOND &&
    has_key (entry_hosts (entry_of (volume)), host->id) && server != NULL &&
    server->host != host;
}

void
rules_check_silence (const struct host *host, uint64_t began_ms)
{
  model_volume_foreach (volume)
    require (!volume->is_recorded || is_excused (volume) ||
               volume->complete_ms + REPORT_AGE_MS >= began_ms,
             "verdict: %s finds no problem, but %s or a snapshot has one copy",
             host->name, volume->name);
}

const char *
rules_find_need (const struct host *host)
{
  model_volume_foreach (volume) {
    const struct node *node = volume->is_recorded
      ? node_find (host, volume->name)
      : NULL;

    if (node == NULL || node->volume != volume)
      continue;
    if (node == node_find_server (volume->key) && node->state == NODE_SOLO)
      return "a current copy";
    if (node->state == NODE_IN_SYNC && node_has_own_snapshot (node) &&
        !pools_is_broken (host, pools_index (node->file)))
      return "a snapshot";
  }
  return quorum_survives (world.etcd, host) ? NULL : "the quorum";
}
