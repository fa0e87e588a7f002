/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * units.c: a model of systemctl.  An enabled unit has its usual link, so that a
 * backup of the host includes that state.
 */
#include "conf/server-command.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/unit-state.h"
#include "queue.h"

#define LINKS        "/etc/systemd/system/multi-user.target.wants/"
#define SOCKET_LINKS "/etc/systemd/system/sockets.target.wants/"
#define link_of(unit) \
  files_text ("%s%s", strstr (unit, ".socket") ? SOCKET_LINKS : LINKS, unit)
/* For the units that have no process in the model. */
#define active_mark(unit) files_text ("/run/systemd/active/%s", unit)

/* systemd starts such a node again: it has ended, but not with EX_CONFIG. */
#define RESTARTS           "/run/systemd/restart/"
#define restart_mark(name) files_text (RESTARTS "%s", name)

/* Copies the volume of a node's UNIT to NAME.  Returns false for other units.
 */
static bool
parse_node_unit (const char *unit, char name[CONF_VOLUME])
{
  if (!starts_with (unit, "duet@"))
    return false;
  snprintf (name, CONF_VOLUME, "%s", unit + strlen ("duet@"));
  *strrchr (name, '.') = '\0';
  return true;
}

bool
systemctl_is_enabled (const struct host *host, const char *unit)
{
  return disk_find (host->disk, link_of (unit)) != NULL;
}

/* Like duet-start.  Sets *IS_BAD if the node would get BAD_SETTING. */
static bool
start_node (const char *name, bool *is_bad)
{
  static pid_t last_pid;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  struct pipe line = { .size = 0 };

  *is_bad = false;
  disk_remove (running->host->disk, restart_mark (name));
  if (node_find (running->host, name) != NULL)
    return true;
  if (conf == NULL || conf_is_elsewhere (conf) || record_retires_this_host () ||
      left_files_blocks (name, conf) || sync_awaits_files (name, conf))
    return false;
  struct command *command = server_command_new (conf, name, false);

  if (command->error != NULL) {
    trace ("node %s does not start: %s", name, command->error);
    server_command_free (command);
    return false;
  }
  restart_use_applied (name, command);
  for (size_t i = 0; i < command->count; i++) {
    *is_bad |= strcmp (command->words[i], BAD_SETTING) == 0;
    pipe_write (&line, command->words[i], strlen (command->words[i]) + 1);
  }
  server_command_free (command);
  bool runs = !*is_bad && node_start (name, conf, ++last_pid);

  if (runs)
    disk_store (running->host->disk, files_text ("/proc/%d/cmdline", last_pid),
                line.bytes, line.size);
  else
    disk_create (running->host->disk, restart_mark (name));
  free (line.bytes);
  return runs;
}

/* duet-finish continues such a command, and has no job. */
static bool
applies_files (const struct process *process)
{
  for (char **word = process->words; *word != NULL; word++)
    if (is_word (*word, "apply") || is_word (*word, "finish"))
      return true;
  return process->job != NULL && process->job->changes_hosts;
}

static bool
control_node (const char *verb, const char *name)
{
  struct node *node = node_find (running->host, name);
  bool is_bad;

  if (strcmp (verb, "is-active") == 0)
    return node != NULL;
  if (node != NULL && strcmp (verb, "start") != 0)
    node_stop (node);
  disk_remove (running->host->disk, restart_mark (name));
  if (strcmp (verb, "stop") == 0)
    return true;
  bool runs = start_node (name, &is_bad);

  require (node == NULL || !is_bad || applies_files (running),
           "a node is restarted with an edit that was never applied");
  return runs;
}

/* duet-finish.service, with its conditions and restarts. */
static int
run_finisher (struct process *process)
{
  for (;; process_sleep (20 * SECOND)) {
    AUTO (strings, tasks) = files_glob (
      "/etc/duet/*.{creating,deleting,renaming,applying,installing,pooling}");

    if (tasks.count == 0 ||
        process_join (process_start (process->host, program_duetctl,
                                     WORDS ("duetctl", "finish"))) == EXIT_OK)
      return EXIT_OK;
  }
}

static void
start_finisher (void)
{
  struct host *host = running->host;

  if (host->finisher != NULL && !host->finisher->is_done)
    return;
  host->finisher = process_start (host, run_finisher, NULL);
  host->finisher->job = NULL;
}

static bool
control_unit (const char *verb, const char *unit)
{
  struct disk *disk = running->host->disk;
  char name[CONF_VOLUME];

  if (strcmp (verb, "is-enabled") == 0)
    return systemctl_is_enabled (running->host, unit);
  if (strcmp (verb, "enable") == 0) {
    if (has_trouble (running->host, SYSTEM_DISK_FULL))
      return false;
    disk_create (disk, link_of (unit));
  }
  else if (strcmp (verb, "disable") == 0)
    disk_remove (disk, link_of (unit));
  else if (is_word (unit, "duet-finish.service"))
    start_finisher ();
  else if (starts_with (unit, "duet-move@"))
    queue_start_unit (strtoull (strchr (unit, '@') + 1, NULL, 16));
  else if (parse_node_unit (unit, name))
    return control_node (verb, name);
  else if (strcmp (verb, "is-active") == 0)
    return disk_find (disk, active_mark (unit)) != NULL;
  else if (strcmp (verb, "stop") == 0)
    disk_remove (disk, active_mark (unit));
  else
    disk_create (disk, active_mark (unit));
  return true;
}

int
systemctl (const char *const *words)
{
  bool is_query = starts_with (words[1], "is-"), good = true;
  enum fault fault = is_query ? FAULT_NONE : world_begin_call ();

  if (fault == FAULT_FAILS)
    return 1;
  for (size_t i = 2; words[i] != NULL; i++)
    if (words[i][0] != '-')
      good &= control_unit (words[1], words[i]);
  if (!is_query) {
    running->has_changed = true;
    world_end_call ();
  }
  return !good || fault != FAULT_NONE;
}

void
systemctl_crash_nodes (struct host *host)
{
  for (int i = 0; i < NODES_MAX; i++)
    if (host->nodes[i] != NULL)
      disk_create (host->disk, restart_mark (host->nodes[i]->name));
  world_stop_nodes (host);
}

static int
restart_nodes (struct process *process UNUSED)
{
  AUTO (strings, marks) = files_glob (RESTARTS "*");

  vector_foreach (mark, marks)
    start_node (*mark + strlen (RESTARTS), &(bool){ false });
  return EXIT_OK;
}

void
systemctl_tick (struct host *host)
{
  if (!host->is_on || world.now_ms < host->restart_ms)
    return;
  host->restart_ms = world.now_ms + 5 * SECOND;
  disk_foreach (file, host->disk)
    if (starts_with (file->path, RESTARTS)) {
      process_start (host, restart_nodes, NULL);
      return;
    }
}

int
systemctl_boot (struct process *process)
{
  AUTO (strings, links) = files_glob (LINKS "duet@*");
  char name[CONF_VOLUME];

  start_finisher ();
  disk_create (process->host->disk, "/run/systemd/system");
  vector_foreach (link, links)
    if (parse_node_unit (*link + strlen (LINKS), name))
      start_node (name, &(bool){ false });
  return EXIT_OK;
}

WRAP (bool, unit_state_is_replaced, const char *unit UNUSED)
{
  return false;
}

WRAP (struct counts, unit_state_main_pids, struct strings units)
{
  struct counts pids = {};
  char name[CONF_VOLUME];

  vector_foreach (unit, units) {
    const struct node *node = parse_node_unit (*unit, name)
      ? node_find (running->host, name)
      : NULL;

    if (node != NULL)
      lists_count (&pids, *unit, (uint64_t) node->pid);
  }
  return pids;
}
