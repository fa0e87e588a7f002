/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rooms.c: rooms that are named, changed and lost, their rule, and their
 * drills.
 */
#include "rooms.h"

#include "admin.h"
#include "queue.h"

enum { PATIENCE_MS = 900 * SECOND, FOREVER_MS = 100000 * SECOND };

bool rooms_are_used;

static const char *const names[] = { "east", "west", "north" };

#define is_witness(host) is_word (world_room (host), "witness")

static bool
share_room (const struct host *a, const struct host *b)
{
  return world_room (a)[0] != '\0' && is_word (world_room (a), world_room (b));
}

/* Returns a host of ENTRY other than the one with the id EXCEPT, or NULL. */
static const struct host *
find_keeper (const json_t *entry, const char *except)
{
  object_foreach (id, since, entry_hosts (entry))
    if (!is_word (id, except))
      return world_find_host (id);
  return NULL;
}

static bool
is_in_one_room (const json_t *entry)
{
  const struct host *first = find_keeper (entry, "");

  return json_object_size (entry_hosts (entry)) == 2 &&
    share_room (first, find_keeper (entry, first->id));
}

/* ----------------------------------------------------------------- the rule */

/* The rooms may have changed since the claim, so only drills check where a
 * planned move leads.
 */
void
rooms_check_transaction (const json_t *before, const json_t *after)
{
  object_foreach (key, entry, json_object_get (after, "volumes")) {
    const json_t *old = json_object_get (json_object_get (before, "volumes"),
                                         key);

    host_foreach (host)
      require (!is_witness (host) || has_key (entry_hosts (old), host->id) ||
                 (!has_key (entry_hosts (entry), host->id) &&
                  !text_is (entry_next (entry), "to", host->id)),
               "rooms: the witness %s gets a copy of %s", host->name,
               text_at (entry, "name"));
  }
}

/* The files of a deleted volume can keep its name from a host. */
static bool
could_move_apart (const struct model_volume *volume)
{
  const struct host *own = find_keeper (entry_of (volume), "");
  const char *folder = text_is (entry_of (volume), "pool", NAMED_POOL)
    ? NAMED_MOUNT "/duet"
    : DATA_FOLDER;

  host_foreach (host)
    if (is_recorded_host (host) && !is_witness (host) &&
        !share_room (host, own) &&
        !disk_find (host->disk, files_text ("%s/%s.img", folder, volume->name)))
      return true;
  return false;
}

static char *
find_crowded_volume (void)
{
  model_volume_foreach (volume)
    if (volume->is_recorded && is_in_one_room (entry_of (volume)) &&
        !is_true (entry_of (volume), "stays_in_room") &&
        health_has_current_copy (volume) && could_move_apart (volume))
      return format_text ("both copies of %s stay in one room", volume->name);
  return NULL;
}

static int
count_members (const struct host *host)
{
  int count = 0;

  member_foreach (member, world.etcd)
    count += member->host != NULL && share_room (member->host, host);
  return count;
}

static char *
find_crowded_etcd (void)
{
  host_foreach (crowded)
    host_foreach (host) {
      bool has_member = false;

      member_foreach (member, world.etcd)
        has_member |= member->host == host;
      if (is_recorded_host (host) && !has_member &&
          count_members (host) + 1 < count_members (crowded))
        return format_text ("%s gets no vote of the room %s", host->name,
                            world_room (crowded));
    }
  return health_check_etcd ();
}

static char *
find_crowding (void)
{
  char *problem = find_crowded_volume ();

  if (problem == NULL && queue_find_busy_job () != NULL)
    problem = strdup ("a job does not end");
  return problem != NULL ? problem : find_crowded_etcd ();
}

static void
expect_without_command (char *(*find_problem) (void) )
{
  CLEANUP_FREE char *problem = recovery_wait (find_problem, PATIENCE_MS);

  require (problem == NULL, "rooms: %s", problem);
}

/* -------------------------------------------------------- the administrator */

static struct process *
set_room (const char *hosts, const char *room)
{
  return command (any_running_host (), "host set %s --room=%s", hosts, room);
}

struct process *
rooms_name_all (struct host *const *together)
{
  char *lists[2] = {};
  unsigned count = 0;

  host_foreach (host) {
    unsigned room = together != NULL
      ? host != together[0] && host != together[1]
      : count++ % 2;

    if (is_recorded_host (host) && !is_witness (host))
      format_append (&lists[room], " %s", host->name);
  }
  if (lists[1] != NULL)
    command_await (set_room (lists[1], names[1]));
  struct process *last = set_room (lists[0] != NULL ? lists[0] : "h1",
                                   names[0]);

  free (lists[0]);
  free (lists[1]);
  return last;
}

/* A full cluster gets a third room with copies instead. */
static struct host *
add_third_vote (void)
{
  if (world.host_count == HOSTS_MAX) {
    command_expect_success (set_room (world.hosts->name, names[2]));
    return world.hosts;
  }
  struct host *witness = admin_spare_host ();

  command_expect_success (command (any_running_host (),
                                   "host add root@%s --room=witness --yes",
                                   witness->name));
  return witness;
}

void
rooms_set_up (void)
{
  recovery_end_faults ();
  expect_without_command (health_find_problem);
  command_expect_success (rooms_name_all (NULL));
  /* The addition may meet the first separation. */
  process_sleep (pick (20 * SECOND));
  if (pick (2))
    add_third_vote ();
  /* A drill begins with volumes at rest. */
  if (drills_wanted[0] != '\0')
    expect_without_command (find_crowding);
}

static void
cut_power_of (const char *room, uint64_t for_ms)
{
  host_foreach (host)
    if (is_word (world_room (host), room))
      world_cut_power (host, for_ms);
}

static void
cut_cable (uint64_t for_ms)
{
  trace ("CUT between the rooms for %" PRIu64 " s", for_ms / SECOND);
  world.rooms_cut_until_ms = world.now_ms + for_ms;
}

void
rooms_act (void)
{
  const struct host *host = any_host ();
  const char *room = names[pick (3)];
  uint64_t ms = pick (120 * SECOND);

  switch (pick (8)) {
  case 0: cut_power_of (room, ms); break;
  case 1: cut_cable (ms); break;
  case 2:
  case 3: set_room (host->name, room); break;
  default: break;
  }
}

void
rooms_await_end (void)
{
  if (json_object_size (json_object_get (world.record, "rooms")) == 0)
    return;
  host_foreach (host)
    if (is_recorded_host (host) && world_room (host)[0] == '\0')
      command_expect_success (set_room (host->name, names[pick (2)]));
  /* A separation can leave an old copy that needs the administrator. */
  process_sleep (15 * SECOND);
  queue_await_end ();
  expect_without_command (find_crowding);
  recovery_follow_advice ();
}

/* ------------------------------------------------------------------- drills */

static void
expect_health (const char *text)
{
  struct process *health = process_start (any_running_host (), program_duetctl,
                                          WORDS ("duetctl", "health"));

  process_join (health);
  CLEANUP_FREE char *output = pipe_take (health->output);

  require (strstr (output, text) != NULL, "rooms: health lacks \"%s\": %s",
           text, output);
}

/* No copy goes back and forth, and no member of etcd. */
static void
expect_rest (void)
{
  process_sleep (30 * SECOND);
  uint64_t revision = number_at (world.record, "revision");
  struct model_etcd before = *world.etcd;

  process_sleep (120 * SECOND);
  require (number_at (world.record, "revision") == revision,
           "rooms: the record keeps changing");
  for (size_t i = 0; i < before.member_count; i++)
    require (is_word (before.members[i].id, world.etcd->members[i].id),
             "rooms: the members of etcd keep changing");
}

static void
expect_safe_rooms (void)
{
  expect_without_command (find_crowding);
  model_volume_foreach (volume)
    require (!is_in_one_room (entry_of (volume)), "rooms: %s is in one room",
             volume->name);
  expect_without_command (health_find_problem);
  expect_rest ();
  expect_health ("OK: ");
}

/* Returns the host with the third vote. */
static struct host *
make_safe_rooms (void)
{
  command_expect_success (rooms_name_all (NULL));
  process_sleep (15 * SECOND);
  expect_without_command (find_crowding);
  expect_health ("because etcd needs the votes there");
  struct host *third = add_third_vote ();

  expect_safe_rooms ();
  return third;
}

/* The copies are rebuilt in the other room, which also gets new volumes. */
void
lose_room (struct node *node UNUSED)
{
  make_safe_rooms ();
  unsigned lost = pick (2);

  if (pick (3) == 0)
    cut_cable (FOREVER_MS);
  else
    cut_power_of (names[lost], FOREVER_MS);
  process_sleep (15 * SECOND);
  model_volume_foreach (volume)
    require (node_find_server (volume->key) != NULL, "rooms: %s is not served",
             volume->name);
  process_sleep (pick (200 * SECOND));
  host_foreach (host)
    if (is_word (world_room (host), names[!lost])) {
      command_expect_success (command (host, "create new 1M"));
      break;
    }
  recovery_end_faults ();
  expect_safe_rooms ();
}

/* Its vote goes to a room and comes back, also in a new etcd. */
void
lose_witness (struct node *node UNUSED)
{
  struct host *third = make_safe_rooms (), *host = &world.hosts[2];

  world_cut_power (third, FOREVER_MS);
  process_sleep (200 * SECOND);
  expect_without_command (health_check_etcd);
  expect_health ("because etcd needs the votes there");
  recovery_end_faults ();
  expect_safe_rooms ();
  host->is_unwanted = true;
  command_expect_success (
    command (any_other_host (host), "host remove %s --yes", host->name));
  expect_safe_rooms ();
}

static void
expect_one_room_until_rebalance (const struct model_volume *volume)
{
  expect_rest ();
  require (is_in_one_room (entry_of (volume)),
           "rooms: a copy moves against a command");
  expect_health ("because both copies are there");
  command_expect_success (command (any_running_host (), "rebalance --yes"));
  require (!is_in_one_room (entry_of (volume)),
           "rooms: rebalance leaves %s in one room", volume->name);
}

/* The only host of a room is emptied, as before the exchange of its disk. */
void
empty_room (struct node *node)
{
  const struct model_volume *volume = node->volume;
  const struct host *emptied = node->host;

  command_expect_success (set_room (emptied->name, names[0]));
  host_foreach (host)
    if (host != emptied)
      command_expect_success (set_room (host->name, names[1]));
  process_sleep (15 * SECOND);
  expect_without_command (find_crowding);
  command_expect_success (
    pick (2) ? command (any_host (), "rebalance --from=%s --yes", emptied->name)
             : command (any_host (), "move %s --from=%s", volume->name,
                        emptied->name));
  expect_one_room_until_rebalance (volume);
}

void
cancel_separation (struct node *node)
{
  const struct model_volume *volume = node->volume;

  for (int i = 0; i < 4 * BLOCKS; i++)
    world_write (node->volume);
  command_expect_success (
    rooms_name_all ((struct host *[]){ node->host, node->peer_host }));
  for (uint64_t until_ms = world.now_ms + PATIENCE_MS; !volume->is_moving;
       process_sleep (1))
    require (world.now_ms < until_ms, "rooms: no separation begins");
  command_expect_success (
    command (any_running_host (), "jobs cancel %" PRIu64,
             number_at (queue_last_job (world.record, "separation"), "id")));
  /* The move may have been in its last round. */
  if (is_in_one_room (entry_of (volume)))
    expect_one_room_until_rebalance (volume);
}

/* The timers add the host, and must know its room. */
void
interrupt_addition_of_witness (struct node *node)
{
  if (world.host_count == HOSTS_MAX)
    return;
  struct host *witness = admin_spare_host ();
  struct process *addition = command (
    node->host, "host add root@%s --room=witness --yes", witness->name);

  while (!addition->is_done && health_find_phase (node->host) != PHASE_APPLYING)
    process_sleep (1);
  process_kill (addition);
  expect_without_command (health_find_problem);
  require (is_recorded_host (witness) && is_witness (witness),
           "rooms: the witness has joined without its room");
  command_expect_success (command (witness, "create new 1M"));
}
