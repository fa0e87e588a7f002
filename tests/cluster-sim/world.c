/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world.c: the hosts, their timers and guests, and the faults of calls.
 */
#include <stdarg.h>

#include "world.h"

#define KEY_FILE "duet:00112233445566778899aabbccddeeff\n"

enum { TIMER_MS = 10 * SECOND };

struct world world;

/* Exists only in a build for coverage. */
void __gcov_dump (void) __attribute__ ((weak));

void
trace (const char *format, ...)
{
  va_list arguments;

  if (!world.is_traced)
    return;
  dprintf (STDOUT_FILENO, "%8.3f ",
           (double) (world.now_ms % 10000000) / SECOND);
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
  dprintf (STDOUT_FILENO, "FAILED seed %" PRIu64 ": %s\n", world.seed, text);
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

static void
install (struct host *host, const char *pair)
{
  host->disk = world_allocate (sizeof *host->disk);
  disk_store (host->disk, "/etc/duet/pair.conf", pair, strlen (pair));
  disk_store (host->disk, "/etc/duet/host.id", host->id, strlen (host->id));
  disk_store (host->disk, "/etc/duet/pair.psk", KEY_FILE, strlen (KEY_FILE));
  disk_create (host->disk, DATA_FOLDER)->is_folder = true;
  disk_create (host->disk, "/run")->is_folder = true;
}

void
world_create (void)
{
  json_t *hosts = json_object ();
  CLEANUP_FREE char *pair = format_text (
    "peer-via=ssh\narbiter=etcd\netcd=http://127.0.0.1:1\n"
    "etcd-prefix=" CLUSTER_PREFIX "\nrebuild-after=20s\n"
    "tls-psk=/etc/duet/pair.psk\n");

  world.random = splitmix_hash (world.seed);
  world.now_ms = UINT64_C (1800000000) * SECOND;
  world.host_count = 3 + (int) pick (pick (8) == 0 ? HOSTS_MAX - 2 : 2);
  host_foreach (host) {
    unsigned char number = (unsigned char) (host - world.hosts + 1);

    snprintf (host->name, sizeof host->name, "h%u", number);
    id_text (number, host->id);
    json_object_set_new (hosts, host->id,
                         json_pack ("{s:s}", "name", host->name));
    format_append (&pair, "node=%s 127.0.0.%u\n", host->name, number);
  }
  host_foreach (host)
    install (host, pair);
  etcd_model_seed (json_pack ("{s:i, s:i, s:o, s:{}}", "format", 1, "revision",
                              1, "hosts", hosts, "volumes"));
}

struct host *
world_find_host (const char *name)
{
  host_foreach (host)
    if (strcmp (host->name, name) == 0 || strcmp (host->id, name) == 0)
      return host;
  violation ("there is no host \"%s\"", name);
}

bool
world_connects (const struct host *a, const struct host *b)
{
  return a == b ||
    (a->is_on && b->is_on && !has_trouble (a, HOST_ISOLATED) &&
     !has_trouble (b, HOST_ISOLATED));
}

void
world_cut_power (struct host *host, uint64_t for_ms)
{
  trace ("POWER CUT of %s for %" PRIu64 " s", host->name, for_ms / SECOND);
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL)
      node_stop (host->nodes[i]);
  host->is_on = false;
  host->trouble_ends_ms[HOST_OFF] = world.now_ms + for_ms;
  host->disk = disk_copy_durable (host->disk);
  process_kill_all (host);
}

/* ------------------------------------------------------------------- faults */

/* Most calls are those of timers that have nothing to do. */
static bool
has_fault (unsigned rarity)
{
  if (running->job == NULL && !running->has_changed)
    rarity *= 8;
  return world.fault_odds != 0 && pick (world.fault_odds * rarity) == 0;
}

void
world_may_crash (void)
{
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
  int status = program_duetctl (process);

  if (status == EXIT_OK)
    rules_check_reported (process);
  return status;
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
    host->timer = NULL;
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

/* Guests are most active while their volume has a change of hosts. */
static void
tick_guest (struct model_volume *volume)
{
  static uint64_t last_write = IMPORTED_WRITE;
  const json_t *entry = json_object_get (
    json_object_get (etcd_model_record (), "volumes"),
    id_text (volume->key, (char[ID_TEXT]){ "" }));

  if (pick (entry_next (entry) != NULL ? 2 : 150) != 0)
    return;
  struct node *server = node_find_server (volume->key);
  unsigned block = pick (BLOCKS);

  if (server != NULL) {
    volume->writes[block] = ++last_write;
    node_write (server, block, last_write);
  }
}

void
world_tick (void)
{
  etcd_model_tick ();
  host_foreach (host)
    tick_host (host);
  nodes_tick ();
  model_volume_foreach (volume)
    if (volume->is_recorded && volume->is_created)
      tick_guest (volume);
}
