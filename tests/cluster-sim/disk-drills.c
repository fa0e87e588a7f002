/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-drills.c: the drills (drills.c) in which the disk of a pool breaks, or
 * is replaced.
 */
#include "admin.h"

enum { MINUTE = 60 * SECOND, FOREVER_MS = 1000 * MINUTE };

static void
stop_guests (void)
{
  model_volume_foreach (volume)
    volume->is_idle = true;
}

/* Each host must name the pool, and BROKEN must still report. */
static void
expect_report (const struct host *broken, int pool)
{
  const char *subject = files_text ("pool %s on %s", pools_name (pool),
                                    broken->name);

  host_foreach (host) {
    json_auto_t *view = world_load_view (host);
    CLEANUP_FINDINGS struct findings found = { NULL };

    schema_parse (AS (findings, &found), json_object_get (view, "problems"));
    require (findings_find (&found, PROBLEM_POOL, subject) != NULL &&
               findings_find (&found, PROBLEM_DOWN, broken->name) == NULL,
             "report: %s does not show %s", host->name, subject);
  }
}

void
break_idle_disk (struct node *node)
{
  struct host *host = node->host;
  int pool = pools_index (node->file);

  stop_guests ();
  pools_break (host, pool, pick (2) ? DISK_DEAD : DISK_HANGS, FOREVER_MS);
  process_sleep (MINUTE);
  require (node->state != NODE_IN_SYNC,
           "report: the copy of %s on a broken disk still counts", node->name);
  process_sleep (2 * MINUTE);
  expect_report (host, pool);
  require (!has_key (entry_hosts (entry_of (node->volume)), host->id),
           "unattended: %s is not rebuilt", node->name);
  recovery_end_faults ();
}

static void
expect_followed (struct host *host)
{
  model_volume_foreach (volume) {
    const char *text = disk_text (
      host->disk, files_text ("/etc/duet/%s.conf", volume->name));
    bool has_key = strstr (text,
                           id_text (volume->key, (char[ID_TEXT]){ "" })) !=
      NULL;

    require (has_key == volume->is_recorded,
             "unattended: %s has not followed %s", host->name, volume->name);
  }
}

static void
expect_own_files (const struct host *host)
{
  model_volume_foreach (volume) {
    const json_t *entry = entry_of (volume);
    const char *path = files_text (NAMED_MOUNT "/duet/%s.img.duet",
                                   volume->name);
    struct gen_record record = { .volume = 0 };

    if (!text_is (entry, "pool", NAMED_POOL))
      continue;
    node_read_record (disk_find (host->disk, path), &record);
    require (
      record.volume ==
        (has_key (entry_hosts (entry), host->id) ? id_at (entry, "id") : 0),
      "data: %s on %s is not the file of that volume", path, host->name);
  }
}

/* A rebuild that is just beginning would hold back the next command. */
static void
prevent_rebuilds (void)
{
  host_foreach (host)
    host->trouble_ends_ms[POOL_FULL] = UINT64_MAX;
  process_sleep (MINUTE);
}

/* Two volumes swap their names, and a third one is created again. */
void
change_volumes_without_pool (struct node *node)
{
  static const char *const names[] = { "one", "two", "three" };
  struct host *host = node->host, *other = node->peer->host;
  unsigned fault = pick (DISK_DEAD);

  for (size_t i = 0; i < 3; i++)
    command_expect_success (
      command (other, "create %s 1M --pool=" NAMED_POOL " --to=%s,%s", names[i],
               host->name, other->name));
  process_sleep (15 * SECOND);
  stop_guests ();
  pools_break (host, 1, fault, FOREVER_MS);
  /* The copies stay on the host, or some or all are rebuilt elsewhere. */
  process_sleep (pick (2) * pick (2 * MINUTE));
  prevent_rebuilds ();
  command_expect_success (command (other, "rename one swapped"));
  command_expect_success (command (other, "rename two one"));
  command_expect_success (command (other, "rename swapped two"));
  command_expect_success (command (other, "delete three --data --yes"));
  host_foreach (one)
    one->trouble_ends_ms[POOL_FULL] = 0;
  process_sleep (15 * SECOND);
  command_expect_success (
    command (other, "create three 1M --pool=" NAMED_POOL));
  prevent_rebuilds ();
  expect_followed (host);
  command_expect_success (command (host, "host maintenance"));
  command_expect_success (command (host, "host maintenance --stop"));
  pools_end_faults (host);
  process_sleep (MINUTE);
  expect_own_files (host);
  recovery_end_faults ();
}

/* nodes.c checks that no empty volume takes the place of the lost one. */
void
lose_both_disks (struct node *node)
{
  struct host *hosts[] = { node->host, node->peer->host };
  int pool = pools_index (node->file);

  for (size_t i = 0; i < 2; i++) {
    world_cut_power (hosts[i], pick (5 * SECOND));
    pools_erase (hosts[i], pool);
  }
  rules_note_damage ();
  process_sleep (MINUTE);
}

/* The command must refuse while the peer lacks a snapshot. */
void
replace_working_disk (struct node *node)
{
  struct node *peer = node->peer;
  int pool = pools_index (node->file);

  node->volume->snapshots[0] = splitmix_next (&world.random) | 1;
  node_snapshot_create (node, "daily", node->volume->snapshots[0]);
  node_snapshots (peer)->count = 0;
  peer->fetches_ms = world.now_ms + 30 * SECOND;
  require (!recovery_replace_disk (node->host, pool),
           "data: a disk with the only copy of a snapshot is replaced");
  process_sleep (MINUTE);
  require (recovery_replace_disk (node->host, pool),
           "status: a disk whose copies are in sync is not replaced");
  CLEANUP_FREE char *problem = recovery_wait (health_find_problem, 0);

  require (problem == NULL, "status: after the replacement, %s", problem);
}

/* A boot starts the nodes of a disk that waits for its replacement. */
void
break_released_disk (struct node *node)
{
  struct host *host = node->host;
  const char *name = files_text ("%s", node->name);
  int pool = pools_index (node->file);

  stop_guests ();
  command_expect_success (command (host, "pool replace %s", pools_name (pool)));
  world_cut_power (host, SECOND);
  process_sleep (40 * SECOND);
  pools_break (host, pool, DISK_DEAD, FOREVER_MS);
  process_sleep (MINUTE);
  node = node_find (host, name);
  require (node == NULL || node->state != NODE_IN_SYNC,
           "report: the copy of %s on a broken disk still counts", name);
  recovery_end_faults ();
}
