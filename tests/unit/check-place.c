/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-place.c: the simulator of duetctl/decide/place.c.  Up to eight hosts
 * follow a record, and rebuild and move copies, one step at a time.  They lose
 * their power between any two steps.  Reports are old, and transactions late.
 *
 * The nodes are a model: two of them connect if they have the same placement,
 * and the volume's key names the copies that are current.  The rules are:
 *
 *   P1  no current copy is superseded, and the record names each one
 *   P2  a superseded copy is deleted only while two current ones exist
 *   P3  no copy takes a host's reserve, or goes to a host without the pool
 *   P4  a moved copy is the one that its peer has last seen
 *   P5  without further faults, each volume gets two copies, and no more
 *
 * SEED and SEEDS select the runs.
 */
#include <string.h>

#include "check-suite.h"
#include "duetctl/decide/place.h"
#include "splitmix.h"

enum { VOLUMES = 3, EVENTS = 1500, AFTER_MS = 3, CALM_ROUNDS = 30 };

struct placement {
  int hosts[2];
  uint64_t serial;
};

enum phase { IDLE, RESERVED, STOPPED, RESTARTED };

struct change {
  int owner, keeper, from, to;
  uint64_t serial, paused; /* serial 0: there is none */
};

/* What one host has of one volume. */
struct site {
  struct placement conf;
  uint64_t copy; /* the serial for which it was made; 0: none */
  unsigned superseded;
  uint64_t alone_ms;
  struct change change; /* of the process that runs here */
  enum phase phase;
};

struct volume {
  struct placement placed;
  uint64_t since[HOSTS_MAX];
  struct change next, late; /* "late" is a commit on its way to etcd */
  uint64_t generation;
  bool is_member[HOSTS_MAX];
  struct site sites[HOSTS_MAX];
  struct place_volume reported;
};

static struct {
  uint64_t seed, random, revision;
  int count;
  bool is_on[HOSTS_MAX];
  struct volume volumes[VOLUMES];
} world;

static unsigned commits, moves, cancels, deletions;

#define pick(count) ((int) (splitmix_next (&world.random) % (uint64_t) (count)))
#define require(condition, rule)                                          \
  do {                                                                    \
    if (!(condition))                                                     \
      ck_abort_msg ("seed %llu: " rule, (unsigned long long) world.seed); \
  } while (0)

/* -------------------------------------------------------------------- nodes */

static unsigned
count_members (const struct volume *volume)
{
  unsigned count = 0;

  for (int i = 0; i < world.count; i++)
    count += volume->is_member[i];
  return count;
}

static bool
runs (const struct volume *volume, int host)
{
  return world.is_on[host] && volume->sites[host].copy != 0;
}

static bool
is_linked (const struct volume *volume, int host)
{
  const struct placement *own = &volume->sites[host].conf;
  int peer = place_peer (own, host);

  return runs (volume, host) && runs (volume, peer) &&
    memcmp (own, &volume->sites[peer].conf, sizeof *own) == 0;
}

static void
go_solo (struct volume *volume, int host)
{
  volume->generation += count_members (volume) == 2;
  memset (volume->is_member, 0, sizeof volume->is_member);
  volume->is_member[host] = true;
}

static void
run_node (struct volume *volume, int host, bool is_cut)
{
  struct site *site = &volume->sites[host];

  if (!runs (volume, host) || !volume->is_member[host])
    return;
  if (is_cut || !is_linked (volume, host)) {
    go_solo (volume, host);
    site->alone_ms++;
  }
  else if (count_members (volume) == 1) {
    volume->is_member[place_peer (&site->conf, host)] = true;
    volume->generation++;
    site->alone_ms = 0;
  }
}

static void
report (struct volume *volume)
{
  struct place_volume *seen = &volume->reported;

  seen->source = NO_HOST;
  seen->is_in_sync = count_members (volume) == 2;
  for (int i = 0; i < world.count; i++)
    if (volume->is_member[i] && runs (volume, i) && !seen->is_in_sync) {
      seen->source = i;
      seen->alone_ms = volume->sites[i].alone_ms;
    }
}

/* -------------------------------------------------------------------- hosts */

static struct place_view
make_view (struct place_volume volumes[VOLUMES])
{
  struct place_view view = { .host_count = world.count,
                             .volumes = volumes,
                             .count = VOLUMES };

  for (int i = 0; i < world.count; i++)
    view.hosts[i] = (struct place_host){
      .is_up = world.is_on[i],
      .free_bytes = { 500 + (uint64_t) pick (500) },
      .total_bytes = { 1000 }
    };
  for (int i = 0; i < VOLUMES; i++) {
    const struct volume *volume = &world.volumes[i];

    volumes[i] = volume->reported;
    memcpy (volumes[i].hosts, volume->placed.hosts, sizeof volumes[i].hosts);
    volumes[i].target = volume->next.serial != 0 ? volume->next.to : NO_HOST;
  }
  return view;
}

/* A change holds the lock of the host that keeps its copy. */
static bool
is_locked (const struct volume *volume, int host)
{
  for (int i = 0; i < world.count; i++)
    if (volume->sites[i].change.keeper == host &&
        volume->sites[i].phase >= (i == host ? RESERVED : RESTARTED))
      return true;
  return false;
}

static void
follow (struct volume *volume, int host)
{
  struct site *site = &volume->sites[host];
  bool is_owner = volume->next.serial != 0 && volume->next.owner == host;
  unsigned steps = place_steps (&(struct place_local){
    .is_host = place_has_copy (&volume->placed, host),
    .serial = volume->placed.serial,
    .since = volume->since[host],
    .has_conf = true,
    .is_node = place_has_copy (&site->conf, host),
    .conf_serial = site->conf.serial,
    .next_serial = volume->next.serial,
    .owns_next = is_owner,
    .is_moving = is_owner && site->phase != IDLE,
  });

  if (is_locked (volume, host))
    return;
  if ((steps & PLACE_CANCEL) != 0) {
    volume->next.serial = 0;
    cancels++;
  }
  if ((steps & PLACE_SET_ASIDE) != 0) {
    require (!volume->is_member[host], "P1: a current copy is superseded");
    site->superseded++;
    site->copy = 0;
  }
  if ((steps & PLACE_CONFIGURE) != 0) {
    site->conf = volume->placed;
    site->alone_ms = 0;
    if (place_has_copy (&site->conf, host) && site->copy == 0)
      site->copy = volume->since[host];
    require (site->copy == volume->since[host], "P1: a superseded copy runs");
  }
  if (site->superseded > 0 &&
      place_has_two_copies (&volume->reported, count_members (volume))) {
    require (count_members (volume) == 2, "P2: a copy is deleted too early");
    site->superseded = 0;
    deletions++;
  }
}

static void
reserve (struct volume *volume, struct change change)
{
  struct site *site = &volume->sites[change.owner];

  if (site->phase != IDLE || change.to == NO_HOST ||
      is_locked (volume, change.owner) ||
      !place_has_copy (&volume->placed, change.owner) ||
      site->conf.serial != volume->placed.serial)
    return;
  change.serial = ++world.revision;
  volume->next = site->change = change;
  site->phase = RESERVED;
}

static void
begin_rebuild (int host)
{
  struct place_volume volumes[VOLUMES];
  struct place_view view = make_view (volumes);
  int to = NO_HOST;
  const struct place_volume *lost = place_next_rebuild (&view, host, AFTER_MS,
                                                        &to);

  if (lost != NULL)
    reserve (&world.volumes[lost - volumes],
             (struct change){ host, host, place_peer (lost, host), to, 0, 0 });
}

static void
begin_move (struct volume *volume, int host)
{
  struct place_volume volumes[VOLUMES],
    *seen = volumes + (volume - world.volumes);
  struct place_view view = make_view (volumes);

  if (volume->next.serial == 0)
    reserve (volume,
             (struct change){ host, place_peer (seen, host), host,
                              place_choose (&view, seen), 0, 0 });
}

static void
commit (struct volume *volume)
{
  struct change change = volume->late;

  if (change.serial == 0 || change.serial != volume->next.serial)
    return;
  require (!volume->is_member[change.from],
           "P1: the record loses a current copy");
  require (change.paused == 0 || change.paused == volume->generation,
           "P4: the moved files are old");
  volume->placed = (struct placement){ { change.keeper, change.to },
                                       change.serial };
  volume->since[change.from] = 0;
  volume->since[change.to] = change.serial;
  volume->next.serial = 0;
  commits++;
  moves += change.paused != 0;
}

/* Returns the next phase of the process on HOST. */
static enum phase
advance (struct volume *volume, int host)
{
  struct site *site = &volume->sites[host];
  struct change *change = &site->change;
  struct place_generation now = { volume->generation -
                                    !volume->is_member[change->keeper],
                                  volume->generation, count_members (volume) };

  if (site->phase == IDLE || change->serial != volume->next.serial ||
      !runs (volume, change->keeper))
    return IDLE;
  if (site->phase == RESERVED && change->from == host) {
    if (now.members != 2 || !is_linked (volume, host))
      return IDLE;
    site->conf.serial = change->serial;
    go_solo (volume, change->keeper);
    change->paused = volume->generation;
    return STOPPED;
  }
  if (site->phase != RESTARTED) {
    volume->sites[change->keeper].conf = (struct placement){
      { change->keeper, change->to }, change->serial
    };
    volume->sites[change->keeper].alone_ms = volume->reported.alone_ms = 0;
    return RESTARTED;
  }
  if (place_may_commit (&now, change->paused))
    volume->late = *change;
  if (pick (2))
    commit (volume);
  return IDLE;
}

static void
switch_off (int host)
{
  world.is_on[host] = false;
  for (struct volume *one = world.volumes; one < world.volumes + VOLUMES; one++)
    for (int i = 0; i < world.count; i++)
      if (i == host || one->sites[i].change.keeper == host)
        one->sites[i].phase = IDLE;
}

/* --------------------------------------------------------------------- runs */

static void
happen (void)
{
  struct volume *volume = &world.volumes[pick (VOLUMES)];
  int host = pick (2) ? volume->placed.hosts[pick (2)] : pick (world.count);
  int kind = pick (40);

  if (!world.is_on[host])
    world.is_on[host] = kind < 3;
  else if (kind == 0)
    switch_off (host);
  else if (kind < 12)
    run_node (volume, host, kind < 4);
  else if (kind < 15)
    report (volume);
  else if (kind < 21)
    follow (volume, host);
  else if (kind < 24)
    begin_rebuild (host);
  else if (kind < 26)
    begin_move (volume, host);
  else if (kind < 27)
    commit (volume);
  else
    volume->sites[host].phase = advance (volume, host);
}

/* One host stays off, unless it has an only current copy. */
static void
calm_down (void)
{
  int lost = pick (world.count);

  switch_off (lost);
  for (int round = 0; round < CALM_ROUNDS; round++)
    for (int i = 0; i < world.count * VOLUMES; i++) {
      struct volume *volume = &world.volumes[i % VOLUMES];
      int host = i / VOLUMES;

      world.is_on[host] |= host != lost ||
        (volume->is_member[host] && count_members (volume) == 1);
      if (!world.is_on[host])
        continue;
      volume->sites[host].phase = advance (volume, host);
      commit (volume);
      follow (volume, host);
      run_node (volume, host, false);
      report (volume);
      if (volume->sites[host].alone_ms > 0)
        begin_rebuild (host);
    }
}

static void
run_seed (uint64_t seed)
{
  memset (&world, 0, sizeof world);
  world.seed = world.random = seed;
  world.revision = 1;
  world.count = 3 + pick (1 + pick (HOSTS_MAX - 2));
  for (int i = 0; i < world.count * VOLUMES; i++) {
    struct volume *volume = &world.volumes[i % VOLUMES];
    int host = i / VOLUMES;

    volume->sites[host].conf = volume->placed = (struct placement){ { 0, 1 },
                                                                    1 };
    volume->sites[host]
      .copy = volume->since[host] = volume->is_member[host] = host < 2;
    volume->generation = 2;
    world.is_on[host] = true;
  }
  for (int i = 0; i < EVENTS; i++)
    happen ();
  calm_down ();
  for (struct volume *one = world.volumes; one < world.volumes + VOLUMES;
       one++) {
    unsigned copies = 0;

    for (int i = 0; i < world.count; i++)
      if (world.is_on[i])
        copies += one->sites[i].superseded + (one->sites[i].copy != 0);
    require (count_members (one) == 2 && copies == 2, "P5: not two copies");
  }
}

/* Empties a random host of a cluster whose pools have random sizes. */
static bool
empty_host (struct place_volume *volumes, size_t count, int hosts, int room)
{
  struct place_view view = { .host_count = hosts,
                             .volumes = volumes,
                             .count = count };
  uint64_t added[HOSTS_MAX] = { 0 }, total = (uint64_t) room * 2;

  for (int i = 0; i < hosts; i++)
    view.hosts[i] = (struct place_host){
      .is_up = true,
      .is_leaving = i == 0,
      .free_bytes = { (uint64_t) (room / 2 + pick (room)) },
      .total_bytes = { i != 3 ? total : 0 },
    };
  for (size_t i = 0; i < count; i++) {
    volumes[i] = (struct place_volume){ .guest = (unsigned) pick (count),
                                        .hosts = { 0, 1 + pick (hosts - 1) },
                                        .target = NO_HOST,
                                        .bytes = { 1 + (uint64_t) pick (100) },
                                        .is_in_sync = true };
  }
  if (place_empty (&view, 0) != NULL)
    return false;
  for (size_t i = 0; i < count; i++) {
    int to = volumes[i].target;

    require (to > 0 && to != 3 && to != volumes[i].hosts[1],
             "P3: a wrong host");
    added[to] += volumes[i].bytes[0];
    require (added[to] + total / 10 <= view.hosts[to].free_bytes[0],
             "P3: a host is filled");
  }
  return true;
}

START_TEST (the_rules_hold)
{
  uint64_t first = number_from ("SEED", 1), emptied = 0;
  uint64_t count = number_from ("SEEDS",
                                (uint64_t) short_or_long (5000, 100000));
  struct place_volume volumes[12];

  for (uint64_t seed = first; seed < first + count; seed++) {
    run_seed (seed);
    emptied += empty_host (volumes, 12, world.count, 400);
  }
  ck_assert (count < 1000 ||
             (moves > count && commits - moves > count && cancels > count &&
              deletions > count && emptied > 0 && emptied < count));
}
END_TEST

START_TEST (a_thousand_volumes_are_planned)
{
  static struct place_volume volumes[1000];

  ck_assert (empty_host (volumes, 1000, HOSTS_MAX, 100000));
}
END_TEST

START_TEST (rebuilds_wait_and_have_an_order)
{
  struct place_volume volumes[VOLUMES];
  int to;

  memset (&world, 0, sizeof world);
  memset (world.is_on, true, sizeof world.is_on);
  world.count = 3;
  struct place_view view = make_view (volumes);

  for (int i = 0; i < VOLUMES; i++) {
    volumes[i].hosts[1] = 1;
    volumes[i].alone_ms = 10;
  }
  volumes[2].is_in_use = true;
  ck_assert (place_next_rebuild (&view, 0, 10, &to) == &volumes[2] && to == 2);
  ck_assert_ptr_null (place_next_rebuild (&view, 0, 11, &to));
  ck_assert_ptr_null (place_next_rebuild (&view, 0, 0, &to));
  ck_assert_ptr_null (place_next_rebuild (&view, 1, 10, &to));
  /* Its host has the only current copy. */
  ck_assert_ptr_eq (place_empty (&view, 0), &volumes[0]);
  volumes[2].is_paused = true;
  ck_assert_ptr_eq (place_next_rebuild (&view, 0, 10, &to), &volumes[0]);
  volumes[1].is_filling = volumes[2].is_filling = true;
  ck_assert_ptr_null (place_next_rebuild (&view, 0, 10, &to));
}
END_TEST

START_TEST (a_spare_gives_its_room_only_to_a_rebuild)
{
  struct place_volume volume = { .hosts = { 0, 1 },
                                 .target = NO_HOST,
                                 .bytes = { 600 },
                                 .spare_bytes = { [2] = 600 } };
  struct place_host full = { .is_up = true,
                             .free_bytes = { 400 },
                             .total_bytes = { 1000 } };
  struct place_view view = { { full, full, full, full }, 4, &volume, 1 };

  ck_assert_int_eq (place_choose (&view, &volume), 2);
  ck_assert (place_needs_eviction (&view, &volume, 2));
  view.hosts[3].free_bytes[0] = 800;
  ck_assert_int_eq (place_choose (&view, &volume), 3);
  ck_assert (!place_needs_eviction (&view, &volume, 3));
  view.hosts[3].is_read_only[0] = true;
  ck_assert_int_eq (place_check (&view, &volume, 3), PLACE_READ_ONLY);
  volume.source = NO_HOST;
  ck_assert_int_eq (place_choose (&view, &volume), NO_HOST);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("place");
  TCase *runs_case = tcase_create ("runs"), *plans = tcase_create ("plans");

  tcase_set_timeout (runs_case, 1800);
  tcase_add_test (runs_case, the_rules_hold);
  tcase_add_test (plans, a_thousand_volumes_are_planned);
  tcase_add_test (plans, rebuilds_wait_and_have_an_order);
  tcase_add_test (plans, a_spare_gives_its_room_only_to_a_rebuild);
  suite_add_tcase (suite, runs_case);
  suite_add_tcase (suite, plans);

  return run_suite (suite);
}
