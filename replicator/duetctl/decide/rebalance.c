/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rebalance.c: searches for the moves of a plan.
 *
 * Each pass serves one aim, and harms no earlier one.  The passes repeat until
 * none finds a move.  They depend only on where the copies are, so a second
 * plan is empty.
 */
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "draft.h"
#include "rooms.h"

/* These are shares of a pool. */
#define LEAST_GAP  0.05  /* between both hosts, on average during a move */
#define LEAST_GAIN 0.02  /* by which a pass must change the fill of a pool */
#define MOVE_COST  0.005 /* a move pauses a guest, which counts as such data */
/* A volume stays if more moves of its size would be needed to close the gap. */
#define MOST_MOVES 500

/* The disks of one guest, or one volume. */
struct group {
  struct place_volume **disks;
  size_t count;
};

struct planner {
  struct draft *draft;
  struct place_view *view;
  struct place_volume **sorted; /* by guest */
  struct group *groups;
  size_t group_count;
  unsigned shortages[PLACE_POOLS]; /* no further host may get one */
};

#define group_foreach(one, planner)           \
  for (struct group *one = (planner)->groups; \
       one < (planner)->groups + (planner)->group_count; one++)
#define disk_foreach(one, group)                   \
  for (struct place_volume **one = (group)->disks; \
       one < (group)->disks + (group)->count; one++)
#define ledger_of(planner, pool) (&(planner)->draft->ledgers[pool])

bool
rebalance_can_move (const struct place_view *view,
                    const struct place_volume *volume)
{
  return volume->is_in_sync && !volume->is_paused &&
    !volume->has_direct_client && volume->target == NO_HOST &&
    place_ask_gate (view, volume, volume->hosts[0]) == GATE_OPEN &&
    place_ask_gate (view, volume, volume->hosts[1]) == GATE_OPEN;
}

bool
rebalance_takes_local_copy (const struct place_volume *volume, int from, int to)
{
  return volume->is_wanted[from] && !volume->is_wanted[to];
}

int
rebalance_find_remote_guest (const struct place_volume *volume)
{
  if (volume->hosts[1] != NO_HOST && volume->is_wanted[volume->hosts[0]] &&
      volume->is_wanted[volume->hosts[1]])
    return NO_HOST;
  for (int i = 0; i < HOSTS_MAX; i++)
    if (volume->is_wanted[i] && !place_has_copy (volume, i))
      return i;
  return NO_HOST;
}

bool
rebalance_has_all_hosts (const struct place_view *view)
{
  for (int i = 0; i < view->host_count; i++)
    if (view->hosts[i].is_up != FACT_YES || view->hosts[i].is_in_maintenance ||
        view->hosts[i].is_leaving)
      return false;
  return true;
}

unsigned
rebalance_find_shortages (const struct place_view *view)
{
  struct ledger ledger;
  unsigned hosts = 0;

  for (unsigned pool = 0; pool < PLACE_POOLS; pool++) {
    ledger_open (&ledger, view, pool, NULL);
    hosts |= ledger_find_shortages (&ledger);
  }
  return hosts;
}

/* ----------------------------------------------------------------- measures */

/* Is 0 if the group meets the aims 3 and 4.  A missing local copy counts more
 * than any number of hosts.
 */
static unsigned
count_flaws (const struct group *group)
{
  unsigned hosts = 0, missing = 0;

  disk_foreach (disk, group) {
    unsigned wanted = 0, local = 0;

    for (int i = 0; i < HOSTS_MAX; i++) {
      bool has_copy = place_has_copy (*disk, i);

      hosts |= (unsigned) has_copy << i;
      wanted += (*disk)->is_wanted[i];
      local += (*disk)->is_wanted[i] && has_copy;
    }
    missing += MIN (wanted, 2) - local;
  }
  return missing * HOSTS_MAX + (unsigned) MAX (__builtin_popcount (hosts), 2) -
    2;
}

/* Is lowest if the hosts are equally full.  If a byte moves, it falls by the
 * gap between the fills of both hosts.
 */
static double
measure_imbalance (const struct ledger *ledger)
{
  double sum = 0;

  for (int i = 0; i < ledger->host_count; i++)
    if (ledger->hosts[i].total_bytes > 0) {
      double fill = ledger_fill (ledger, i);

      sum += fill * fill * (double) ledger->hosts[i].total_bytes / 2;
    }
  return sum;
}

static double
measure_spread (const struct ledger *ledger)
{
  double least = 1, most = 0;

  for (int i = 0; i < ledger->host_count; i++)
    if (ledger->hosts[i].takes_copies) {
      least = MIN (least, ledger_fill (ledger, i));
      most = MAX (most, ledger_fill (ledger, i));
    }
  return most - least;
}

/* These functions look at the steps from FIRST on. */

static double
sum_bytes (const struct draft *draft, size_t first)
{
  double bytes = 0;

  for (size_t i = first; i < draft->count; i++)
    bytes += (double) ledger_size (draft->steps[i].move.volume);
  return bytes;
}

static uint64_t
list_pools (const struct draft *draft, size_t first)
{
  uint64_t pools = 0;

  for (size_t i = first; i < draft->count; i++)
    pools |= UINT64_C (1) << draft->steps[i].move.volume->pool;
  return pools;
}

static bool
keeps_rebuilds (const struct planner *planner, size_t first)
{
  uint64_t pools = list_pools (planner->draft, first);

  for (unsigned pool = 0; pools >> pool != 0; pool++)
    if ((pools >> pool & 1) != 0 &&
        (ledger_find_shortages (ledger_of (planner, pool)) &
         ~planner->shortages[pool]) != 0)
      return false;
  return true;
}

/* Is higher if the steps lead from fuller pools to emptier ones. */
static double
measure_relief (const struct draft *draft, size_t first)
{
  double relief = 0;

  for (size_t i = first; i < draft->count; i++) {
    const struct rebalance_move *move = &draft->steps[i].move;
    const struct ledger *ledger = &draft->ledgers[move->volume->pool];

    relief += ledger_fill (ledger, move->from) - ledger_fill (ledger, move->to);
  }
  return relief;
}

static void
note_shortages (struct planner *planner)
{
  for (unsigned pool = 0; pool < PLACE_POOLS; pool++)
    planner->shortages[pool] = ledger_find_shortages (
      ledger_of (planner, pool));
}

/* --------------------------------------------------------------- the search */

/* What a search lowers: the shortage of HOST, the room that HOST lacks for
 * VOLUME or for its resyncs, or the imbalance.
 */
struct goal {
  enum rebalance_reason reason;
  unsigned pool;
  int host;
  const struct place_volume *volume;
  const struct group *spared; /* its disks stay */
  bool harms_guests;          /* single disks move, also from their guest */
  bool is_for_resyncs;
};

/* The copies of DISKS leave the host FROM together. */
struct candidate {
  struct group disks;
  const struct group *guest;
  int from, to;
  unsigned refused; /* a bit for each host that is not tried again */
  double score;     /* at its last rating */
};

static double
measure (const struct planner *planner, const struct goal *goal)
{
  const struct ledger *ledger = ledger_of (planner, goal->pool);

  if (goal->is_for_resyncs)
    return (double) MAX (-ledger->hosts[goal->host].free_bytes, 0);
  if (goal->reason == REBALANCE_REBUILD)
    return (double) ledger_shortage (ledger, goal->host);
  if (goal->reason == REBALANCE_ROOM)
    return (double) ledger_lack (ledger, goal->volume, goal->host);
  return measure_imbalance (ledger);
}

/* If this fails, the caller undoes the steps. */
static bool
add_steps (struct planner *planner, const struct goal *goal,
           const struct candidate *candidate, int to)
{
  disk_foreach (disk, &candidate->disks) {
    struct rebalance_move move = { *disk, candidate->from, to, goal->reason };

    if (!place_has_copy (*disk, move.from))
      continue;
    if (!goal->harms_guests &&
        rebalance_takes_local_copy (*disk, move.from, to))
      return false;
    if (!draft_try (planner->draft, move))
      return false;
  }
  return true;
}

/* Is the lower imbalance worth the moved BYTES? */
static bool
is_worthwhile (double gain, double bytes, double pool_bytes)
{
  double gap = gain / MAX (bytes, 1);

  return gap >= LEAST_GAP && bytes * MOST_MOVES >= gap * pool_bytes;
}

/* Finds the host with the most gain for each moved byte.  Among equal ones, the
 * weight decides, as for a new volume.
 */
static void
rate (struct planner *planner, const struct goal *goal,
      struct candidate *candidate, double before)
{
  const struct ledger *ledger = ledger_of (planner, goal->pool);
  double pool_bytes = (double) ledger->hosts[candidate->from].total_bytes;
  size_t first = planner->draft->count;

  candidate->score = 0;
  for (int to = 0; to < ledger->host_count; to++) {
    double gain = (candidate->refused >> to & 1) == 0 &&
        add_steps (planner, goal, candidate, to)
      ? before - measure (planner, goal)
      : 0;
    double bytes = sum_bytes (planner->draft, first);
    double score = gain / (bytes + MOVE_COST * pool_bytes + 1);

    draft_undo (planner->draft, first);
    if (gain <= 0 || score < candidate->score ||
        (goal->reason == REBALANCE_FILL &&
         !is_worthwhile (gain, bytes, pool_bytes)))
      continue;
    if (score > candidate->score ||
        ledger_weigh (ledger, to) > ledger_weigh (ledger, candidate->to))
      candidate->to = to;
    candidate->score = score;
  }
}

/* Can the copies of DISKS on the host FROM leave, and does that concern GOAL?
 */
static bool
is_candidate (const struct planner *planner, const struct goal *goal,
              const struct group *disks, int from)
{
  bool is_in_pool = false;

  if (goal->reason == REBALANCE_ROOM && from != goal->host)
    return false;
  disk_foreach (disk, disks) {
    if (!place_has_copy (*disk, from))
      continue;
    if (!rebalance_can_move (planner->view, *disk))
      return false;
    is_in_pool |= (*disk)->pool == goal->pool;
  }
  return is_in_pool;
}

/* LIST has room for two candidates for each volume.  Returns their number. */
static size_t
list_candidates (const struct planner *planner, const struct goal *goal,
                 struct candidate *list)
{
  size_t count = 0;

  group_foreach (guest, planner) {
    size_t size = goal->harms_guests ? 1 : guest->count;

    for (size_t i = 0; i < guest->count && guest != goal->spared; i += size)
      for (int from = 0; from < planner->view->host_count; from++) {
        struct group disks = { guest->disks + i, size };

        if (is_candidate (planner, goal, &disks, from))
          list[count++] = (struct candidate){ disks,   guest, from,
                                              NO_HOST, 0,     INFINITY };
      }
  }
  return count;
}

/* Scores rarely rise as the goal comes nearer.  So a candidate is rated again
 * only if its last score could win.
 */
static struct candidate *
find_best (struct planner *planner, const struct goal *goal,
           struct candidate *list, size_t count)
{
  double before = measure (planner, goal), most = 0;
  struct candidate *best = NULL;

  for (size_t i = 0; i < count && before > 0; i++) {
    if (list[i].score > most)
      rate (planner, goal, &list[i], before);
    if (list[i].score > most) {
      best = &list[i];
      most = best->score;
    }
  }
  return best;
}

/* A move for one pool can take along disks in others.  The sum of all
 * imbalances must fall, or the passes for two pools could undo each other.
 */
static double
sum_imbalances (const struct planner *planner)
{
  double sum = 0;

  for (unsigned pool = 0; pool < PLACE_POOLS; pool++)
    sum += measure_imbalance (ledger_of (planner, pool));
  return sum;
}

/* Adds the steps of CANDIDATE, unless they harm an earlier aim. */
static bool
take (struct planner *planner, const struct goal *goal,
      const struct candidate *candidate, int to)
{
  bool is_for_fill = goal->reason == REBALANCE_FILL;
  double imbalance = is_for_fill ? sum_imbalances (planner) : 0;
  unsigned flaws = count_flaws (candidate->guest);
  size_t first = planner->draft->count;

  if (add_steps (planner, goal, candidate, to) &&
      (goal->harms_guests || count_flaws (candidate->guest) <= flaws) &&
      (!is_for_fill || sum_imbalances (planner) < imbalance) &&
      (goal->is_for_resyncs || keeps_rebuilds (planner, first)))
    return true;
  draft_undo (planner->draft, first);
  return false;
}

/* Takes the best candidates until none is left.  Returns false if none was. */
static bool
take_candidates (struct planner *planner, const struct goal *goal,
                 struct candidate *list)
{
  size_t count = list_candidates (planner, goal, list);
  size_t first = planner->draft->count;
  struct candidate *best;

  while ((best = find_best (planner, goal, list, count)) != NULL)
    while (best->score > 0 && !take (planner, goal, best, best->to)) {
      best->refused |= 1u << best->to;
      rate (planner, goal, best, measure (planner, goal));
    }
  return planner->draft->count > first;
}

/* Adds steps while they lower the measure of GOAL.  Returns true if it is 0. */
static bool
pursue (struct planner *planner, const struct goal *goal)
{
  struct candidate *list = draft_allocate (2 * planner->view->count,
                                           sizeof *list);

  while (measure (planner, goal) > 0 && take_candidates (planner, goal, list))
    ;
  free (list);
  return measure (planner, goal) <= 0;
}

/* -------------------------------------------------------------------- rooms */

/* The copy stays on the host of its guest, or else on the one with most disks
 * of that guest, or else in the emptier pool.
 */
static int
choose_leaving (const struct planner *planner, const struct group *guest,
                const struct place_volume *volume)
{
  double scores[2];

  for (int i = 0; i < 2; i++) {
    int host = volume->hosts[i];
    size_t ties = volume->is_wanted[host] ? 2 * guest->count : 0;

    disk_foreach (disk, guest)
      ties += place_has_copy (*disk, host);
    scores[i] = (double) ties -
      ledger_fill (ledger_of (planner, volume->pool), host);
  }
  return volume->hosts[scores[0] >= scores[1]];
}

static void
separate (struct planner *planner,
          bool (*is_due) (const struct place_view *,
                          const struct place_volume *))
{
  const struct place_view *view = planner->view;

  group_foreach (guest, planner)
    disk_foreach (disk, guest) {
      if (!is_due (view, *disk) || !rebalance_can_move (view, *disk))
        continue;
      int from = choose_leaving (planner, guest, *disk);
      int to = place_choose (view, *disk, from);

      if (to != NO_HOST && !rooms_are_same (view->hosts, from, to))
        draft_try (planner->draft,
                   (struct rebalance_move){ *disk, from, to, REBALANCE_APART });
    }
  note_shortages (planner);
}

/* ----------------------------------------------------------------- rebuilds */

/* No move helps if the other hosts are too small for the data of the pool. */
static bool
is_hopeless (const struct ledger *ledger, int lost)
{
  int64_t room = 0;

  for (size_t i = 0; i < ledger->large_count; i++)
    if (place_has_copy (&ledger->large[i], lost))
      room -= ledger->large[i].bytes;
  for (int i = 0; i < ledger->host_count; i++) {
    const struct ledger_sums *host = &ledger->hosts[i];
    int64_t usable = host->free_bytes -
      host->total_bytes / 100 * PLACE_RESERVE_PERCENT;

    room -= ledger->small_bytes[lost][i];
    if (i != lost && host->takes_copies)
      room += MAX (usable, 0);
  }
  return room < 0;
}

/* A smaller lack is no gain, so the steps stay only if none is left. */
static void
pursue_fully (struct planner *planner, struct goal goal)
{
  size_t first = planner->draft->count;

  if (!pursue (planner, &goal)) {
    goal.harms_guests = true;
    if (!pursue (planner, &goal))
      draft_undo (planner->draft, first);
  }
  note_shortages (planner);
}

static void
make_rebuilds_fit (struct planner *planner, unsigned pool, int host)
{
  if ((planner->shortages[pool] >> host & 1) != 0 &&
      !is_hopeless (ledger_of (planner, pool), host))
    pursue_fully (
      planner,
      (struct goal){ .reason = REBALANCE_REBUILD, .pool = pool, .host = host });
}

/* The ledger counts each outdated copy with the size that it will have. */
static void
make_resyncs_fit (struct planner *planner)
{
  for (unsigned pool = 0; pool < PLACE_POOLS; pool++)
    for (int host = 0; host < planner->view->host_count; host++)
      if (ledger_of (planner, pool)->hosts[host].free_bytes < 0 &&
          place_has_outdated (planner->view, pool, host))
        pursue_fully (planner,
                      (struct goal){ .reason = REBALANCE_REBUILD,
                                     .pool = pool,
                                     .host = host,
                                     .is_for_resyncs = true });
}

/* ------------------------------------------------------------------- guests */

/* For each pool and host, the least room that could not be made there. */
struct limits {
  int64_t bytes[PLACE_POOLS][HOSTS_MAX];
};

/* Adds MOVE.  If it does not fit, first moves copies that no guest needs. */
static bool
add_with_room (struct planner *planner, const struct group *guest,
               struct rebalance_move move, struct limits *limits)
{
  const struct goal goal = { .reason = REBALANCE_ROOM,
                             .pool = move.volume->pool,
                             .host = move.to,
                             .volume = move.volume,
                             .spared = guest };
  int64_t *limit = &limits->bytes[goal.pool][move.to];
  int64_t size = ledger_size (move.volume);

  if (draft_try (planner->draft, move))
    return true;
  if (*limit != 0 && size >= *limit)
    return false;
  if (pursue (planner, &goal))
    return draft_try (planner->draft, move);
  *limit = size;
  return false;
}

/* Brings the copies of DISKS to the hosts PAIR, as far as these hosts may have
 * them.  If LIMITS is NULL, the steps need not fit.
 */
static bool
gather (struct planner *planner, const struct group *guest,
        const struct group *disks, const int pair[2], struct limits *limits)
{
  disk_foreach (at, disks)
    for (int i = 0; i < 2; i++) {
      struct place_volume *disk = *at;
      int to = pair[i], from = disk->hosts[0];

      if (!rebalance_can_move (planner->view, disk) ||
          place_check_host (planner->view, disk, to) != PLACE_OK)
        continue;
      if (from == pair[!i] ||
          (disk->is_wanted[from] && disk->hosts[1] != pair[!i]))
        from = disk->hosts[1];
      /* The copy in the room of the new host has to be the one that leaves. */
      if (rooms_joins (planner->view, disk, from, to))
        from = place_peer (disk, from);
      struct rebalance_move move = { disk, from, to,
                                     disk->is_wanted[to] ? REBALANCE_GUEST
                                                         : REBALANCE_TOGETHER };

      if (from == pair[!i] || rebalance_takes_local_copy (disk, from, to))
        continue;
      if (limits == NULL)
        draft_add (planner->draft, move);
      else if (!add_with_room (planner, guest, move, limits))
        return false;
    }
  return true;
}

/* What gather would achieve with a pair of hosts. */
struct option {
  int pair[2];
  unsigned flaws;
  double bytes, relief;
};

static int
compare_options (const void *first, const void *second)
{
  const struct option *a = first, *b = second;

  if (a->flaws != b->flaws)
    return a->flaws < b->flaws ? -1 : 1;
  if (a->bytes != b->bytes)
    return a->bytes < b->bytes ? -1 : 1;
  if (a->relief != b->relief)
    return a->relief > b->relief ? -1 : 1;
  return (a->pair[0] - b->pair[0]) * HOSTS_MAX + a->pair[1] - b->pair[1];
}

/* Gives DISKS, which belong to GUEST, the best pair of hosts that fits. */
static void
serve_guest (struct planner *planner, const struct group *guest,
             const struct group *disks, struct limits *limits)
{
  struct draft *draft = planner->draft;
  size_t first = draft->count, count = 0;
  unsigned flaws = count_flaws (guest);

  if (flaws == 0)
    return;
  struct option options[HOSTS_MAX * HOSTS_MAX] = { { .flaws = 0 } };

  for (int a = 0; a < planner->view->host_count; a++)
    for (int b = a + 1; b < planner->view->host_count; b++) {
      gather (planner, guest, disks, (int[]){ a, b }, NULL);
      options[count] = (struct option){ { a, b },
                                        count_flaws (guest),
                                        sum_bytes (draft, first),
                                        measure_relief (draft, first) };
      count += options[count].flaws < flaws;
      draft_undo (draft, first);
    }
  qsort (options, count, sizeof *options, compare_options);
  for (size_t i = 0; i < count; i++) {
    if (gather (planner, guest, disks, options[i].pair, limits) &&
        keeps_rebuilds (planner, first))
      return;
    draft_undo (draft, first);
  }
}

/* If the disks of a guest do not all fit on its host, some of them may. */
static void
serve_guests (struct planner *planner)
{
  struct limits limits = { 0 };

  group_foreach (guest, planner)
    serve_guest (planner, guest, guest, &limits);
  group_foreach (guest, planner)
    for (size_t i = 0; i < guest->count && guest->count > 1; i++)
      serve_guest (planner, guest, &(struct group){ guest->disks + i, 1 },
                   &limits);
  note_shortages (planner);
}

/* -------------------------------------------------------------------- pools */

static void
level_pool (struct planner *planner, unsigned pool)
{
  const struct ledger *ledger = ledger_of (planner, pool);
  const struct ledger before = *ledger;
  size_t first = planner->draft->count;
  double change = 0;

  if (measure_spread (ledger) * 100 <= (double) REBALANCE_SPREAD_PERCENT)
    return;
  pursue (
    planner,
    &(struct goal){ .reason = REBALANCE_FILL, .pool = pool, .host = NO_HOST });
  for (int i = 0; i < ledger->host_count; i++)
    if (ledger->hosts[i].takes_copies)
      change = MAX (change,
                    fabs (ledger_fill (ledger, i) - ledger_fill (&before, i)));
  if (change < LEAST_GAIN)
    draft_undo (planner->draft, first);
  note_shortages (planner);
}

/* ----------------------------------------------------------------- the plan */

/* The order in the view decides among equal volumes, because qsort does not. */
static int
compare_guests (const void *first, const void *second)
{
  const struct place_volume *a = *(struct place_volume *const *) first;
  const struct place_volume *b = *(struct place_volume *const *) second;

  if (a->guest != b->guest)
    return a->guest < b->guest ? -1 : 1;
  return (a > b) - (a < b);
}

static int
compare_sizes (const void *first, const void *second)
{
  int64_t a = ledger_size (*(struct place_volume *const *) first);
  int64_t b = ledger_size (*(struct place_volume *const *) second);

  return a != b ? (a < b) - (a > b) : compare_guests (first, second);
}

/* The caller frees the list. */
static struct place_volume **
sort_volumes (const struct place_view *view,
              int (*compare) (const void *, const void *))
{
  struct place_volume **list = draft_allocate (view->count,
                                               sizeof (struct place_volume *));

  for (size_t i = 0; i < view->count; i++)
    list[i] = &view->volumes[i];
  qsort (list, view->count, sizeof (struct place_volume *), compare);
  return list;
}

static void
find_groups (struct planner *planner)
{
  struct place_volume **sorted = sort_volumes (planner->view, compare_guests);

  planner->sorted = sorted;
  planner->groups = draft_allocate (planner->view->count,
                                    sizeof *planner->groups);
  for (size_t i = 0; i < planner->view->count; i++) {
    if (i == 0 || sorted[i]->guest == 0 ||
        sorted[i]->guest != sorted[i - 1]->guest)
      planner->groups[planner->group_count++].disks = &sorted[i];
    planner->groups[planner->group_count - 1].count++;
  }
}

static struct rebalance_plan
finish_plan (struct planner *planner)
{
  free (planner->sorted);
  free (planner->groups);
  return draft_finish (planner->draft);
}

/* The guests are early, because their moves often serve the other aims too. */
struct rebalance_plan
rebalance_plan (struct place_view *view)
{
  struct planner planner = { .draft = draft_open (view), .view = view };
  size_t before;

  find_groups (&planner);
  note_shortages (&planner);
  make_resyncs_fit (&planner);
  do {
    before = planner.draft->count;
    separate (&planner, rooms_has_both);
    serve_guests (&planner);
    for (unsigned pool = 0; pool < PLACE_POOLS; pool++)
      for (int host = 0; host < view->host_count; host++)
        make_rebuilds_fit (&planner, pool, host);
    for (unsigned pool = 0;
         pool < PLACE_POOLS && planner.draft->count == before; pool++)
      level_pool (&planner, pool);
  } while (planner.draft->count > before);
  return finish_plan (&planner);
}

static bool
awaits_separation (const struct place_view *view,
                   const struct place_volume *volume)
{
  for (int i = 0; i < view->host_count; i++)
    if (volume->is_queued_for[i])
      return false;
  return rooms_must_separate (view, volume);
}

struct rebalance_plan
rebalance_separate (struct place_view *view)
{
  struct planner planner = { .draft = draft_open (view), .view = view };

  find_groups (&planner);
  separate (&planner, awaits_separation);
  return finish_plan (&planner);
}

/* The largest volume is first, because the small ones can fill the gaps. */
struct rebalance_plan
rebalance_empty (struct place_view *view, int host, int pool)
{
  struct place_volume **sorted = sort_volumes (view, compare_sizes);
  struct draft *draft = draft_open (view);

  for (int i = 0; i < PLACE_POOLS; i++)
    view->pools[host][i].is_draining = pool == ALL_POOLS || pool == i;
  for (size_t i = 0; i < view->count; i++) {
    struct rebalance_move move = { sorted[i], host, NO_HOST, REBALANCE_EMPTY };

    if (place_has_copy (move.volume, host) &&
        view->pools[host][move.volume->pool].is_draining &&
        rebalance_can_move (view, move.volume) &&
        (move.to = place_choose (view, move.volume, host)) != NO_HOST)
      draft_try (draft, move);
  }
  free (sorted);
  return draft_finish (draft);
}
