/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-speed.c: how long a resync takes and how long clients wait meanwhile,
 * on modelled links and disks.
 */
#include <check.h>
#include <stdlib.h>

#include "check-suite.h"
#include "pair-model.h"

enum { MIB = 1024 * 1024 };

/* A flash disk that writes 1 GB/s, and a hard disk with 7200 rpm. */
#define FLASH \
  {           \
    1000, 300 \
  }
#define HARD_DISK \
  {               \
    100, 8000     \
  }

static const struct model_pair lan = {
  .disk = FLASH,
  .peers_disk = FLASH,
  .link_kib_per_ms = 120, /* 1 Gbit/s */
  .link_us = 100,
  .missed_bytes = 96 * MIB,
  .area_bytes = 16 * MIB,
};

static const struct model_pair wan = {
  .disk = FLASH,
  .peers_disk = FLASH,
  .link_kib_per_ms = 12, /* 100 Mbit/s */
  .link_us = 10000,
  .missed_bytes = 32 * MIB,
  .area_bytes = 8 * MIB,
};

static const struct model_pair one_disk = {
  .disk = FLASH,
  .link_kib_per_ms = 2000,
  .link_us = 20,
  .missed_bytes = 256 * MIB,
  .area_bytes = 64 * MIB,
};

static const struct model_pair slow_target = {
  .disk = FLASH,
  .peers_disk = HARD_DISK,
  .link_kib_per_ms = 120,
  .link_us = 100,
  .missed_bytes = 64 * MIB,
  .area_bytes = 16 * MIB,
};

static const struct model_pair *const all[] = { &lan, &wan, &one_disk,
                                                &slow_target };

enum { ALL = sizeof all / sizeof all[0] };

/* Returns the shortest possible duration of a resync: the time to reconnect,
 * plus the time that the link needs for the missed data.
 */
static uint64_t
link_ms (const struct model_pair *pair)
{
  return CORE_RECONNECT_MS + pair->missed_bytes / 1024 / pair->link_kib_per_ms;
}

static struct model_result
run (const struct model_pair *pair, uint32_t depth, uint64_t seed)
{
  struct model_pair with = *pair;

  with.depth = depth;
  with.seed = seed;
  return model_run (&with);
}

START_TEST (without_clients_the_link_is_full)
{
  ck_assert_uint_le (run (&lan, 0, 1).resync_ms, link_ms (&lan) * 11 / 10);
  ck_assert_uint_le (run (&wan, 0, 1).resync_ms, link_ms (&wan) * 11 / 10);
}
END_TEST

/* A resync ends even if clients write faster than the link can carry. */
START_TEST (a_resync_ends_despite_busy_clients)
{
  struct model_result result = run (all[_i], 32, (uint64_t) _i + 1);

  ck_assert_uint_gt (result.resync_ms, 0);
  if (all[_i] == &lan || all[_i] == &wan)
    ck_assert_uint_le (result.resync_ms, link_ms (all[_i]) * 5 / 2);
}
END_TEST

/* The client writes faster than the link can carry.  Near the end of the
 * resync, its writes must wait, instead of creating new dirty blocks.
 */
START_TEST (busy_clients_do_not_drag_out_the_end)
{
  ck_assert_uint_le (run (&lan, 32, (uint64_t) _i).resync_ms,
                     link_ms (&lan) * 2);
}
END_TEST

/* The limit of three applies to the median latency of a client at depth 1. */
START_TEST (clients_wait_three_times_as_long_at_most)
{
  struct model_result result = run (all[_i], 1, (uint64_t) _i + 1);

  ck_assert_uint_gt (result.resync.count, 100);
  ck_assert_uint_le (result.resync.p50_us, 3 * result.alone.p50_us);
  ck_assert_uint_le (result.resync.p99_us, 5 * result.alone.p50_us);
}
END_TEST

/* Both nodes were restarted.  A write waits until its own blocks are equal on
 * both nodes, but not until the whole reconcile has finished.
 */
START_TEST (a_reconcile_lets_clients_pass)
{
  struct model_pair pair = lan;
  struct model_result result;

  pair.reconcile = true;
  pair.missed_bytes = 256 * MIB;
  pair.area_bytes = 64 * MIB;
  result = run (&pair, 1, (uint64_t) _i);
  ck_assert_uint_gt (result.resync_ms, 0);
  ck_assert_uint_gt (result.resync.count, 50);
  ck_assert_uint_le (result.resync.longest_us, 50000);
}
END_TEST

/* Fails if writes are not deferred. */
START_TEST (clients_do_not_wait_for_a_slow_link)
{
  struct model_result result = run (&wan, 32, 1);

  ck_assert_uint_le (result.resync.p99_us, 2 * wan.link_us);
}
END_TEST

START_TEST (the_users_limit_is_kept)
{
  struct model_pair pair = lan;
  uint64_t least_ms;

  pair.rate = 32 * MIB;
  least_ms = pair.missed_bytes * 1000 / pair.rate;
  ck_assert_uint_ge (run (&pair, 0, 1).resync_ms, least_ms * 9 / 10);
  ck_assert_uint_le (run (&pair, 0, 1).resync_ms, least_ms * 12 / 10);
}
END_TEST

START_TEST (the_hosts_rate_is_kept)
{
  struct model_pair pair = lan;
  uint64_t took_ms;

  pair.budget = (struct core_budget){ .yields = true, .rate = 48 * MIB };
  pair.budget_ms = 10000;
  took_ms = run (&pair, 0, 1).resync_ms;
  ck_assert_uint_ge (took_ms, 1900);
  ck_assert_uint_le (took_ms, 2100 + CORE_RECONNECT_MS);
}
END_TEST

/* The engine stops renewing the budget, as if its job hung. */
START_TEST (a_resync_waits_until_the_budget_expires)
{
  struct model_pair pair = lan;
  struct model_result result;

  pair.budget.waits = true;
  pair.budget_ms = 5000;
  result = run (&pair, (uint32_t) _i, 1);
  ck_assert_uint_gt (result.resync_ms, pair.budget_ms);
  ck_assert_uint_le (result.resync_ms, pair.budget_ms + 5000);
  ck_assert_uint_le (result.resync.longest_us, 100000);
}
END_TEST

/* The client uses a small part of the regions that must be compared. */
START_TEST (a_reconcile_waits_for_its_turn_but_no_client_does)
{
  struct model_pair pair = lan;
  struct model_result result;

  pair.reconcile = true;
  pair.budget.waits = true;
  pair.budget_ms = 10000;
  result = run (&pair, (uint32_t) _i * 4, 1);
  ck_assert_uint_gt (result.resync_ms, pair.budget_ms);
  ck_assert_uint_le (result.resync.longest_us, 50000);
}
END_TEST

/* A short resync has little time to measure the capacity. */
START_TEST (a_client_of_another_volume_finds_the_link_free)
{
  static const uint32_t flush_us[] = { 100, 2000, 10000 };
  struct model_pair pair = lan;
  struct model_result result;

  pair.missed_bytes = (_i < 3 ? UINT64_C (4096) : 512) * MIB;
  pair.peers_disk.sync_us = flush_us[_i % 3];
  pair.has_neighbour = true;
  result = run (&pair, 0, 1);
  ck_assert_uint_le (result.resync.p50_us, 1000);
  ck_assert_uint_ge (link_ms (&pair) * 100 / result.resync_ms, 60);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("speed");
  TCase *tcase = tcase_create ("speed");

  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, without_clients_the_link_is_full);
  tcase_add_loop_test (tcase, a_resync_ends_despite_busy_clients, 0, ALL);
  tcase_add_loop_test (tcase, busy_clients_do_not_drag_out_the_end, 1,
                       short_or_long (2, 4));
  tcase_add_loop_test (tcase, clients_wait_three_times_as_long_at_most, 0, ALL);
  tcase_add_loop_test (tcase, a_reconcile_lets_clients_pass, 1,
                       short_or_long (2, 4));
  tcase_add_test (tcase, clients_do_not_wait_for_a_slow_link);
  tcase_add_test (tcase, the_users_limit_is_kept);
  tcase_add_test (tcase, the_hosts_rate_is_kept);
  tcase_add_loop_test (tcase, a_resync_waits_until_the_budget_expires, 0, 2);
  tcase_add_loop_test (tcase, a_reconcile_waits_for_its_turn_but_no_client_does,
                       0, 2);
  tcase_add_loop_test (tcase, a_client_of_another_volume_finds_the_link_free,
                       short_or_long (2, 0), 6);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
