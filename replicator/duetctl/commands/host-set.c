/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-set.c: "duetctl host set" stores the room of hosts.  The timers then
 * move the copies and the members of etcd.
 */
#include "duetctl/cluster/host-rooms.h"
#include "duetctl/cluster/queue.h"
#include "duetctl/commands.h"

struct setting {
  struct strings names;
  const char *room;
};

static bool
check_two_hosts (const struct cluster *cluster)
{
  size_t count = 0;

  vector_foreach (host, cluster->record.hosts)
    count += strcmp (cluster_record_room (&cluster->record, host->name),
                     WORLD_WITNESS_ROOM) != 0;
  return count >= CONF_NODES ||
    fail_with (false,
               "a witness gets no copies, and each volume needs two hosts.  "
               "Add a host first.");
}

static bool
store_rooms (struct cluster *cluster, void *argument)
{
  const struct setting *setting = argument;
  const char *old_host = queue_view_find_old_host (cluster);
  AUTO (pairs, rooms) = {};

  if (old_host != NULL)
    return fail_with (false,
                      "%s has release 0.8 of duet, which ignores rooms.  "
                      "Upgrade it first: see docs/install.md.",
                      old_host);
  vector_foreach (name, setting->names) {
    int host = view_find_host (cluster, *name);

    if (host == NO_HOST)
      return false;
    lists_set (&rooms, view_name (cluster, host), setting->room);
  }
  if (!host_rooms_check (&cluster->record, setting->names, setting->room))
    return false;
  CLEANUP_FREE char *before = schema_dump (
    AS (cluster_record, &cluster->record));

  host_rooms_set (&cluster->record, rooms);
  CLEANUP_FREE char *after = schema_dump (
    AS (cluster_record, &cluster->record));

  outcome_note (strcmp (before, after) != 0);
  return strcmp (setting->room, WORLD_WITNESS_ROOM) != 0 ||
    check_two_hosts (cluster);
}

int
run_host_set (const struct command_line *line)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (strings, names) = lists_split (line->words[0]);
  struct setting setting = { names, line->options[OPTION_ROOM] };

  if (setting.room == NULL)
    return fail_with (EXIT_USAGE,
                      "host set: give --room=ROOM, or --room= for no room.");
  if (!cluster_open (&cluster))
    return cluster_open_status (&cluster);
  if (!cluster_update (&cluster, store_rooms, &setting))
    return EXIT_REFUSED;
  report_publish (&cluster);
  vector_foreach (name, names)
    printf ("%s is in %s%s.\n", *name,
            setting.room[0] != '\0' ? "the room " : "no room", setting.room);
  if (setting.room[0] != '\0')
    puts ("Once each host has a room, copies that share one move apart.  See: "
          "duetctl health");
  return EXIT_OK;
}
