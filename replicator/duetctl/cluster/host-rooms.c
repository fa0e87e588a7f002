/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-rooms.c: stores the rooms, reports those that volumes depend on, and
 * lets copies move apart.
 */
#include "host-rooms.h"

#include "duetctl/etcd/instance.h"
#include "duetctl/run/reach.h"
#include "queue.h"

enum { ROOM_LENGTH = 32 };

/* --------------------------------------------------------------- the record */

static bool
check_no_copies (const struct cluster_record *record,
                 const struct cluster_host *host)
{
  vector_foreach (entry, record->volumes)
    if (entry_has_host (entry, host->id) ||
        strcmp (entry->next.to, host->id) == 0)
      return fail_with (false,
                        "%s has a copy of %s, so it cannot be a witness.  "
                        "First run: duetctl rebalance --from=%s",
                        host->name, entry->name, host->name);
  return true;
}

/* With capitals, "East" and "east" would pass for two rooms. */
bool
host_rooms_check (const struct cluster_record *record, struct strings names,
                  const char *room)
{
  if (room[strspn (room, "abcdefghijklmnopqrstuvwxyz0123456789_.-")] != '\0' ||
      strlen (room) > ROOM_LENGTH)
    return fail_with (false,
                      "--room=%s: give a name of up to %d small letters, "
                      "digits, _ . and -.",
                      room, ROOM_LENGTH);
  if (strcmp (room, WORLD_WITNESS_ROOM) != 0)
    return true;
  vector_foreach (host, record->hosts)
    vector_foreach (name, names)
      if (names_is_host (*name, host->name) && !check_no_copies (record, host))
        return false;
  return true;
}

void
host_rooms_set (struct cluster_record *record, struct pairs rooms)
{
  vector_foreach (one, rooms) {
    const struct pair *old = cluster_record_find_room (record, one->key);

    lists_set (&record->rooms,
               files_text ("%s", old != NULL ? old->key : one->key),
               one->value[0] != '\0' ? one->value : NULL);
  }
}

void
host_rooms_prune (struct cluster_record *record)
{
  AUTO (pairs, kept) = {};

  vector_foreach (host, record->hosts) {
    const struct pair *room = cluster_record_find_room (record, host->name);

    if (room != NULL)
      lists_set (&kept, host->name, room->value);
  }
  pairs_set (&record->rooms, &kept);
}

/* ------------------------------------------------------------- what to tell */

void
host_rooms_warn (const struct cluster *cluster, const char *name, int host)
{
  printf ("%s: WARNING: both copies will be in the room %s, and stay there "
          "until you run: duetctl rebalance\n",
          name,
          cluster_record_room (&cluster->record, view_name (cluster, host)));
}

/* All hosts of a room give the same finding, and it is added once. */
static void
judge_copies (const struct cluster *cluster, int host,
              struct findings *findings)
{
  const struct place_view *view = &cluster->view;
  const char *name = NULL;
  size_t count = 0;

  view_foreach (volume, view)
    if (rooms_has_both (view, volume) &&
        rooms_are_same (view->hosts, volume->hosts[0], host) && count++ == 0)
      name = cluster_entry (cluster, volume->key)->name;
  if (count > 0)
    findings_note (findings, FINDING_ROOM_HAS_COPIES, view->hosts[host].room,
                   name,
                   count > 1 ? files_text (" and %zu more", count - 1) : "");
}

static void
judge_votes (const struct cluster *cluster, struct findings *findings)
{
  const struct place_view *view = &cluster->view;
  unsigned voters = 0;

  for (int i = 0; i < view->host_count; i++)
    voters |= (unsigned) instance_has_member (cluster->pair,
                                              view_name (cluster, i))
      << i;
  int deciding = rooms_find_deciding (view, voters);
  bool has_free_room = false;

  if (deciding == NO_HOST)
    return;
  for (int i = 0; i < view->host_count; i++)
    has_free_room |= rooms_count (view->hosts, voters, i) == 0;
  CLEANUP_ADVICE struct advice *advice = ADVISE (
    { has_free_room ? ADVICE_REPAIR : ADVICE_ADD_WITNESS, "" });

  findings_advise (findings, FINDING_ROOM_HAS_QUORUM, advice,
                   view->hosts[deciding].room);
}

void
host_rooms_judge (const struct cluster *cluster, struct findings *findings)
{
  if (cluster->record.rooms.count == 0)
    return;
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  const struct place_view *view = view_build (&own);
  unsigned unnamed = rooms_find_unnamed (view);

  for (int i = 0; i < view->host_count; i++) {
    if ((unnamed >> i & 1) != 0)
      findings_note (findings, FINDING_NO_ROOM, view->hosts[i].name);
    judge_copies (&own, i, findings);
  }
  judge_votes (&own, findings);
}

/* ---------------------------------------------------------------- by itself */

/* If the cable between two rooms is cut, the hosts of both still report. */
static bool
reaches (const struct cluster *cluster, int host)
{
  const struct conf_node *node = volume_find_node (cluster->pair,
                                                   view_name (cluster, host));

  return node != NULL && reach_has_ssh (node);
}

void
host_rooms_queue_separation (struct cluster *cluster)
{
  if (cluster->record.rooms.count == 0 || cluster->record.is_frozen ||
      queue_view_find_old_host (cluster) != NULL)
    return;
  struct rebalance_plan plan = rebalance_separate (view_build (cluster));
  int me = view_index (cluster, cluster->me);
  enum fact answers[HOSTS_MAX] = {};
  AUTO (queued_moves, moves) = {};

  for (size_t i = 0; i < plan.count; i++) {
    const struct rebalance_move *move = &plan.moves[i];

    if (move->from != me)
      continue;
    if (answers[move->to] == FACT_UNKNOWN)
      answers[move->to] = reaches (cluster, move->to) ? FACT_YES : FACT_NO;
    if (answers[move->to] == FACT_YES)
      vector_add (&moves, queue_edit_planned_move (cluster, move));
  }
  free (plan.moves);
  if (moves.count > 0)
    queue_edit_add (cluster, QUEUE_FOR_SEPARATION, moves, (struct strings){});
}
