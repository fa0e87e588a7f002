/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore.c: the scopes of the search, and its command line.
 *
 * A scope has the nodes' settings, a script for the guest, and the numbers of
 * holds and faults (explore.h).  Each hold multiplies the states by about
 * thirty, and each fault by about a thousand.  The bounds are still of use,
 * because a wrong rule is nearly always wrong already for one block, one write
 * and the one or two faults that it is about.
 *
 * Before the scopes, environments that lie must be caught.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "explore.h"

#define KIND(name) (1 << ((name) -F_KILL))

enum {
  CRASHES = KIND (F_KILL) | KIND (F_POWER),
  NETWORK = KIND (F_CUT) | KIND (F_PARTITION) | KIND (F_ISOLATE),
  ANY = KIND (F_STORE) - 1,
  STATES_MAX = 30 * 1000 * 1000, /* about 1 GB */
};

struct scope {
  const char *name, *text;
  bool quick; /* part of the short form */
  struct bounds bounds;
};

#define BOUNDS(which, steps, hold_count, fault_count, fault_kinds)  \
  .setup = SETUP_##which, .script = (steps), .holds = (hold_count), \
  .faults = (fault_count), .kinds = (fault_kinds)

/* clang-format off */
static const struct scope scopes[] = {
  { "work", "writes, a flush and a read, in every order", true,
    { BOUNDS (PAIR, "01fa", EVERY_ORDER, 0, 0) } },
  { "pair", "a pair without etcd; any fault", true,
    { BOUNDS (PAIR, "0.f1.a", 1, 1, ANY) } },
  { "etcd", "a pair with etcd; any fault", true,
    { BOUNDS (ETCD, "0.f1.a", 1, 1, ANY) } },
  { "plain", "clients=any and durability=write; any fault", true,
    { BOUNDS (PLAIN, "01.a", 1, 1, ANY) } },
  { "move", "the guest moves, and the primary follows; any fault", true,
    { BOUNDS (PAIR, "m0.f.xz1.f", 0, 1, ANY) } },
  { "etcd-move", "the same with etcd", true,
    { BOUNDS (ETCD, "m0.f.xz1.f", 0, 1, ANY) } },
  { "apart", "two regions, whose dirty bits are cleared; a crash", true,
    { BOUNDS (PAIR, "01.Z0.f", 0, 1, CRASHES), .apart = true } },
  { "disk", "an error of a disk; the node is restarted later", true,
    { BOUNDS (PAIR, "0.f1.a", 1, 1, KIND (F_STORE)) } },
  { "birth", "two blank nodes become a pair; any fault", false,
    { BOUNDS (PAIR, "0.f", 1, 1, ANY), .fresh = true } },
  { "etcd-birth", "the same with etcd", false,
    { BOUNDS (ETCD, "0.f", 1, 1, ANY), .fresh = true } },
  { "pair-held", "any fault, and two events out of order", false,
    { BOUNDS (PAIR, "0.f", 2, 1, ANY) } },
  { "etcd-held", "the same with etcd", false,
    { BOUNDS (ETCD, "0.f", 2, 1, ANY) } },
  { "move-held", "the guest moves; any fault, an event out of order", false,
    { BOUNDS (PAIR, "m0.f.xz1.f", 1, 1, ANY) } },
  { "etcd-moves", "the same with etcd", false,
    { BOUNDS (ETCD, "m0.f.xz1.f", 1, 1, ANY) } },
  { "pair-two", "any two faults", false,
    { BOUNDS (PAIR, "0.f1.a", 0, 2, ANY) } },
  { "etcd-two", "the same with etcd", false,
    { BOUNDS (ETCD, "0.f1.a", 0, 2, ANY) } },
  { "move-two", "the guest moves; two crashes or faults of the network", false,
    { BOUNDS (PAIR, "m0.f.x", 0, 2, CRASHES | NETWORK) } },
};

/* Where each lie is found soonest. */
static const struct bounds plant_bounds[PLANT_COUNT] = {
  [PLANT_SUPERBLOCK] = { BOUNDS (PAIR, "0.f", 0, 2, KIND (F_KILL)) },
  [PLANT_SYNC] = { BOUNDS (PAIR, "0.f", 0, 0, 0) },
  [PLANT_MAP] = { BOUNDS (PAIR, "0.f", 0, 1, CRASHES), .apart = true },
  [PLANT_RESEND] = { BOUNDS (PAIR, "0.za", 0, 2, KIND (F_POWER)) },
  [PLANT_ETCD] = { BOUNDS (ETCD, "0.f", 0, 2, NETWORK | KIND (F_ETCD)) },
};
/* clang-format on */

enum { SCOPES = sizeof scopes / sizeof scopes[0] };

static void
print_figures (const struct search_result *result)
{
  printf ("  %llu states, %llu steps, %llu runs to the end; %s; %.1f s\n",
          (unsigned long long) result->states,
          (unsigned long long) result->steps, (unsigned long long) result->runs,
          result->complete  ? "complete"
            : result->found ? "stopped"
                            : "CUT OFF",
          result->seconds);
  fflush (stdout);
}

static bool
run_scope (const struct scope *scope)
{
  struct search_result result;

  printf ("%s: %s\n  script %s, holds %u, faults %u\n", scope->name,
          scope->text, bounds.script, bounds.holds, bounds.faults);
  fflush (stdout);
  search_run (STATES_MAX, true, &result);
  if (result.found)
    printf ("BROKEN: %s\n", result.rule);
  print_figures (&result);
  return result.complete;
}

static bool
run_plants (void)
{
#define PLANT_TEXT(name, word, text) word ": " text,
  static const char *const texts[] = { PLANTS (PLANT_TEXT) };
  struct search_result result;
  bool caught = true;

  for (enum plant plant = PLANT_NONE + 1; plant < PLANT_COUNT; plant++) {
    bounds = plant_bounds[plant];
    bounds.plant = plant;
    search_run (STATES_MAX, false, &result);
    printf ("planted, %s\n  %s: %s\n", texts[plant],
            result.found ? "caught" : "NOT CAUGHT", result.rule);
    print_figures (&result);
    caught &= result.found;
  }
  return caught;
}

static int
usage (void)
{
  fputs ("usage: explore [--all]\n"
         "       explore --scope NAME [--script STEPS] [--holds N] "
         "[--faults N]\n"
         "scopes (* also without --all):\n",
         stderr);
  for (unsigned i = 0; i < SCOPES; i++)
    fprintf (stderr, "%c %-10s %s\n", scopes[i].quick ? '*' : ' ',
             scopes[i].name, scopes[i].text);
  return 2;
}

static const struct scope *
select_scope (const char *name)
{
  for (unsigned i = 0; i < SCOPES; i++)
    if (strcmp (name, scopes[i].name) == 0) {
      bounds = scopes[i].bounds;
      return &scopes[i];
    }
  exit (usage ());
}

int
main (int argc, char **argv)
{
  static const struct option options[] = {
    { "all", no_argument, NULL, 'a' },
    { "scope", required_argument, NULL, 'o' },
    { "script", required_argument, NULL, 's' },
    { "holds", required_argument, NULL, 'h' },
    { "faults", required_argument, NULL, 'f' },
    { NULL, 0, NULL, 0 }
  };
  const struct scope *scope = NULL;
  bool all = false;

  for (int c; (c = getopt_long (argc, argv, "", options, NULL)) != -1;)
    switch (c) {
    case 'a': all = true; break;
    case 'o': scope = select_scope (optarg); break;
    case 's': bounds.script = optarg; break;
    case 'h': bounds.holds = (uint32_t) strtoul (optarg, NULL, 10); break;
    case 'f': bounds.faults = (uint32_t) strtoul (optarg, NULL, 10); break;
    default: return usage ();
    }
  if (optind != argc)
    return usage ();
  if (scope != NULL)
    return !run_scope (scope);
  bool is_sound = run_plants ();

  for (unsigned i = 0; i < SCOPES; i++)
    if (all || scopes[i].quick)
      is_sound &= run_scope (select_scope (scopes[i].name));
  return !is_sound;
}
