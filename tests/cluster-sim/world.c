/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world.c: the hosts, their timers and guests, and the faults of calls.
 */
#include <stdarg.h>

#include "world.h"

#include "health/world-file.h"

#define FIRST_KEY "duet:00112233445566778899aabbccddeeff\n"

enum { TIMER_MS = 10 * SECOND, CHECK_MS = 30 * SECOND };

struct model_world world;

/* Exists only in a build for coverage. */
void __gcov_dump (void) __attribute__ ((weak));

void
trace (const char *format, ...)
{
  va_list arguments;

  if (!world.is_traced)
    return;
  dprintf (STDOUT_FILENO, "%8.3f ",
           (double) (world.now_ms % 10000000) / (double) SECOND);
  if (running != NULL && running->host != NULL)
    dprintf (STDOUT_FILENO, "%s/%-4d ", running->host->name, running->pid);
  va_start (arguments, format);
  vdprintf (STDOUT_FILENO, format, arguments);
  va_end (arguments);
  dprintf (STDOUT_FILENO, "\n");
}

void
violation (const char *format, ...)
{
  char text[2 * CONF_ERROR];
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (text, sizeof text, format, arguments);
  va_end (arguments);
  for (char *at = text; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  dprintf (STDOUT_FILENO, "FAILED seed %" PRIu64 "%s: %s\n", world.seed,
           world.variant, text);
  world_end (EXIT_FAILURE);
}

void
world_end (int status)
{
  if (__gcov_dump != NULL)
    __gcov_dump ();
  _exit (status);
}

void *
world_allocate (size_t size)
{
  void *memory = calloc (1, size);

  if (memory == NULL)
    abort ();
  return memory;
}

/* -------------------------------------------------------------------- hosts */

struct host *
world_add_host (void)
{
  require (world.host_count < ALL_HOSTS, "there are too many hosts");
  struct host *host = &world.hosts[world.host_count++];
  unsigned char number = (unsigned char) world.host_count;

  snprintf (host->name, sizeof host->name, "h%u", number);
  snprintf (host->address, sizeof host->address, "192.0.2.%u", number);
  host->disk = world_allocate (sizeof *host->disk);
  disk_create (host->disk, "/etc/duet")->is_folder = true;
  disk_create (host->disk, DATA_FOLDER)->is_folder = true;
  disk_create (host->disk, NAMED_MOUNT)->is_folder = true;
  disk_create (host->disk, SPARE_MOUNT)->is_folder = true;
  disk_create (host->disk, "/run")->is_folder = true;
  disk_store (host->disk, MONITOR_TIMER_LINK, "", 0);
  return host;
}

void
world_create (void)
{
  static const char pair[] =
    "node=h1 192.0.2.1\nnode=h2 192.0.2.2\npeer-via=ssh\nrebuild-after=20s\n"
    "tls-psk=" LINK_KEY_FILE "\nnbd-tls-psk=" NBD_KEY_FILE "\n"
    "pool=" NAMED_POOL " " NAMED_MOUNT "\n";

  world = (struct model_world){ .seed = world.seed,
                                .is_traced = world.is_traced,
                                .now_ms = UINT64_C (1800000000) * SECOND };
  for (int i = 0; i < 2; i++) {
    struct disk *disk = world_add_host ()->disk;

    disk_store (disk, PAIR_FILE, pair, strlen (pair));
    disk_store (disk, LINK_KEY_FILE, FIRST_KEY, strlen (FIRST_KEY));
    disk_store (disk, NBD_KEY_FILE, FIRST_KEY, strlen (FIRST_KEY));
    disk_create (disk, login_of (i == 0 ? "h2" : "h1"));
  }
}

struct host *
world_find_host (const char *name)
{
  host_foreach (host)
    if (is_word (host->name, name) || is_word (host->id, name) ||
        is_word (host->address, name))
      return host;
  return NULL;
}

bool
world_is_cluster (void)
{
  if (!world.is_pair || world.record == NULL)
    return world.record != NULL;
  host_foreach (host)
    if (strstr (disk_text (host->disk, PAIR_FILE), CLUSTER_PREFIX) != NULL)
      return true;
  return false;
}

bool
is_recorded_host (const struct host *host)
{
  return world_is_cluster ()
    ? has_key (json_object_get (world.record, "hosts"), host->id)
    : host < world.hosts + CONF_NODES;
}

const char *
world_room (const struct host *host)
{
  return text_at (json_object_get (world.record, "rooms"), host->name);
}

static bool
is_cut (const struct host *a, const struct host *b)
{
  return world.now_ms < world.rooms_cut_until_ms &&
    !is_word (world_room (a), world_room (b)) &&
    !is_word (world_room (a), "witness") &&
    !is_word (world_room (b), "witness");
}

bool
world_connects (const struct host *a, const struct host *b)
{
  return a == b ||
    (a->is_on && b->is_on && !has_trouble (a, HOST_ISOLATED) &&
     !has_trouble (b, HOST_ISOLATED) && !is_cut (a, b));
}

void
world_stop_nodes (struct host *host)
{
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL)
      node_stop (host->nodes[i]);
}

void
world_cut_power (struct host *host, uint64_t for_ms)
{
  trace ("POWER CUT of %s for %" PRIu64 " s", host->name, for_ms / SECOND);
  world_stop_nodes (host);
  host->is_on = false;
  host->trouble_ends_ms[HOST_OFF] = world.now_ms + for_ms;
  host->disk = disk_copy_durable (host->disk);
  process_kill_all (host);
}

/* Its key stays, so that health.c can tell whether the others still use it. */
void
world_lose_host (struct host *host)
{
  trace ("LOST: %s", host->name);
  world_cut_power (host, 0);
  host->is_lost = true;
  for (int pool = 0; pool < POOLS; pool++)
    pools_erase (host, pool);
  rules_note_damage ();
}

void
world_back_up_host (struct host *host)
{
  trace ("BACKUP of %s", host->name);
  host->backup = disk_copy_durable (host->disk);
  host->backup_followed = host->followed;
}

void
world_restore_disk (struct host *host, uint64_t off_ms)
{
  trace ("RESTORE of %s", host->name);
  world_cut_power (host, off_ms);
  host->disk = host->backup;
  host->followed = host->backup_followed;
  host->is_restored = true;
  rules_note_restore (host);
}

/* The other members of etcd refuse one with old data. */
void
world_restore_host (struct host *host)
{
  world_restore_disk (host, pick (5 * SECOND));
  quorum_lose_data (host);
  rules_note_damage ();
}

/* ------------------------------------------------------------------- faults */

/* Most calls are those of timers that have nothing to do. */
static bool
has_fault (unsigned rarity)
{
  if (running->job == NULL && !running->has_changed)
    rarity *= 8;
  /* A change of hosts makes many calls, and must reach its last steps. */
  else if (running->job != NULL && running->job->changes_hosts)
    rarity *= running->job->changed != NULL ? 6 : 30;
  return world.fault_odds != 0 && pick (world.fault_odds * rarity) == 0;
}

void
world_may_crash (void)
{
  if (world.is_stepping && running->has_changed) {
    process_wake (&world.is_stepping);
    process_sleep (1);
  }
  if (!has_fault (4))
    return;
  if (pick (2) == 0)
    world_cut_power (running->host, pick (pick (2) ? 5 * SECOND : 60 * SECOND));
  trace ("KILLED");
  process_kill (running);
}

static void
take_time (void)
{
  uint64_t ms = has_fault (2) ? pick (15 * SECOND) : pick (10);

  if (ms >= 10)
    trace ("a call is %" PRIu64 " ms late", ms);
  process_sleep (ms);
  world_may_crash ();
}

enum fault
world_begin_call (void)
{
  static const char *const texts[] = { [FAULT_FAILS] = "fails",
                                       [FAULT_NO_ANSWER] = "gets no answer",
                                       [FAULT_DELAYED] = "is delayed" };

  take_time ();
  if (!has_fault (1))
    return FAULT_NONE;
  enum fault fault = FAULT_FAILS + pick (3);

  trace ("a call %s", texts[fault]);
  return fault;
}

void
world_end_call (void)
{
  take_time ();
}

/* ---------------------------------------------------------------- each tick */

static int
run_timer (struct process *process)
{
  if (!systemctl_is_enabled (process->host, TIMER_UNIT))
    return EXIT_OK;
  int status = program_duetctl (process);

  /* A retired host reports only that it is retired. */
  if (status == EXIT_OK && !record_retires_this_host ())
    rules_check_reported (process);
  return status;
}

/* Does the work of duet-pool-check.timer. */
static void
tick_check (struct host *host)
{
  if (host->check != NULL && host->check->is_done) {
    host->check = NULL;
    host->check_ms = world.now_ms + CHECK_MS;
  }
  if (host->is_on && host->check == NULL && world.now_ms >= host->check_ms)
    host->check = process_start (host, program_duetctl,
                                 WORDS ("duetctl", "pool", "--scheduled"));
}

/* Boots HOST, and does the work of duet-cluster.timer. */
static void
tick_host (struct host *host)
{
  if (!host->is_on && !host->is_lost && !has_trouble (host, HOST_OFF)) {
    trace ("%s boots", host->name);
    host->is_on = true;
    host->has_missed_etcd = false;
    host->booted_ms = world.now_ms;
    host->timer = host->check = NULL;
    host->check_ms = world.now_ms + 5 * SECOND;
    host->timer_ms = world.now_ms + SECOND + pick (SECOND);
    process_start (host, systemctl_boot, NULL);
  }
  if (host->timer != NULL && host->timer->is_done) {
    host->timer = NULL;
    host->timer_ms = world.now_ms + TIMER_MS + pick (SECOND);
  }
  if (host->is_on && host->timer == NULL && world.now_ms >= host->timer_ms)
    host->timer = process_start (host, run_timer,
                                 WORDS ("duetctl", "host", "--scheduled"));
}

unsigned
world_write (struct model_volume *volume)
{
  static uint64_t last_write = IMPORTED_WRITE;
  struct node *server = node_find_server (volume->key);
  unsigned block = pick (BLOCKS - volume->is_shrunk);

  if (server != NULL && node_use_disks (server)) {
    volume->writes[block] = ++last_write;
    volume->lost_blocks &= ~(1u << block);
    node_write (server, block, last_write);
  }
  return block;
}

void
world_tick (void)
{
  etcd_model_tick ();
  host_foreach (host) {
    tick_host (host);
    tick_check (host);
    systemctl_tick (host);
  }
  nodes_tick ();
  /* Guests are most active while their volume has a change of hosts. */
  model_volume_foreach (volume)
    if (volume->is_recorded && volume->is_created && !volume->is_idle &&
        pick (volume->is_moving ? 2 : 150) == 0)
      world_write (volume);
}

json_t *
world_load_view (const struct host *host)
{
  json_auto_t *file = disk_load (host->disk, WORLD_FILE);

  return json_incref (
    json_object_get (json_object_get (file, "cluster"), "value"));
}
