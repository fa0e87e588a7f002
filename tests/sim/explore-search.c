/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-search.c: all choices in all states, depth first.  A state is
 * remembered by its 64-bit hash if it has several choices, or if time passes
 * in it.  With N states, the chance that two different ones share their hash is
 * about N * N / 2^65, one in a million for six million states.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <xxhash.h>

#include "explore.h"

enum { AUDIT_EVERY = 16384, PATH_MAX_STEPS = 1 << 16 };

bool telling;

void
tell (const char *format, ...)
{
  va_list args;

  if (!telling)
    return;
  va_start (args, format);
  vprintf (format, args);
  va_end (args);
  putchar ('\n');
}

static void *
grow (void *memory, size_t bytes)
{
  memory = realloc (memory, bytes);
  if (memory == NULL) {
    fprintf (stderr, "explore: no memory\n");
    exit (2);
  }
  return memory;
}

/* ------------------------------------------------------------- violations */

static sigjmp_buf broken;
static char broken_rule[512];

void
violation (const char *format, ...)
{
  va_list args;

  va_start (args, format);
  vsnprintf (broken_rule, sizeof broken_rule, format, args);
  va_end (args);
  siglongjmp (broken, 1);
}

/* An assertion has said itself which one it is. */
static void
aborted (int signal_number)
{
  (void) signal_number;
  strcpy (broken_rule, "an assertion failed, see above");
  siglongjmp (broken, 1);
}

/* ----------------------------------------------------- what has been seen */

static struct seen {
  struct entry {
    uint64_t hash;
    uint32_t holds; /* 1 + the most holds that were left there; 0: unused */
  } * entries;
  uint64_t room, count;
} seen;

static struct entry *
place_of (uint64_t hash)
{
  uint64_t at = hash & (seen.room - 1);

  while (seen.entries[at].holds != 0 && seen.entries[at].hash != hash)
    at = (at + 1) & (seen.room - 1);
  return &seen.entries[at];
}

static void
grow_table (void)
{
  struct seen old = seen;

  seen.room = old.room == 0 ? 1 << 16 : old.room * 2;
  seen.entries = grow (NULL, seen.room * sizeof *seen.entries);
  memset (seen.entries, 0, seen.room * sizeof *seen.entries);
  for (uint64_t i = 0; i < old.room; i++)
    if (old.entries[i].holds != 0)
      *place_of (old.entries[i].hash) = old.entries[i];
  free (old.entries);
}

/* Is there anything in the present state that was not searched yet? */
static bool
is_new (void)
{
  uint64_t hash = core_hash (
    XXH3_64bits (&world, offsetof (struct world, holds_left)));

  if (seen.count * 2 >= seen.room)
    grow_table ();
  struct entry *entry = place_of (hash);

  if (entry->holds > world.holds_left)
    return false;
  seen.count += entry->holds == 0;
  *entry = (struct entry){ hash, world.holds_left + 1 };
  return true;
}

/* ------------------------------------------------------------- the search */

/* A state with several choices on the present path. */
struct level {
  struct choices choices;
  uint32_t next;   /* the choice that is taken next */
  uint32_t length; /* of the path to this state */
  struct world world;
  uint8_t cores[];
};

static struct level **levels;
static uint32_t depth, level_room;
static choice path[PATH_MAX_STEPS];
static uint32_t path_length;

static void
push_level (const struct choices *choices)
{
  if (depth == level_room) {
    levels = grow (levels, ++level_room * sizeof (struct level *));
    levels[depth] = grow (NULL, sizeof (struct level) + core_kept_bytes ());
  }
  struct level *level = levels[depth++];

  level->choices = *choices;
  level->next = 1;
  level->length = path_length;
  memcpy (&level->world, &world, sizeof world);
  core_keep (level->cores);
}

/* Returns to the deepest state that has another choice. */
static choice
next_choice (void)
{
  struct level *level = levels[depth - 1];

  memcpy (&world, &level->world, sizeof world);
  core_put_back (level->cores);
  path_length = level->length;
  if (level->next + 1 == level->choices.count)
    depth--;
  return level->choices.list[level->next++];
}

static void
take (choice c)
{
  if (path_length == PATH_MAX_STEPS)
    violation ("the run does not end");
  path[path_length++] = c;
  world_choose (c);
}

/* core_check is slow, so it only sees the states that are remembered. */
static void
check_cores (void)
{
  for (unsigned n = 0; n < NODES; n++) {
    if (cores[n] != NULL && stepped[n])
      core_check (cores[n]);
    stepped[n] = false;
  }
}

/* Takes the first choice of each state, up to the end or to a known state. */
static void
run_on (struct search_result *result)
{
  static struct choices choices;

  for (;; result->steps++) {
    world_choices (&choices);
    if (choices.count == 0) {
      check_cores ();
      result->runs++;
      return;
    }
    if (choices.count > 1 || choice_kind (choices.list[0]) == E_TIME) {
      if (!is_new ())
        return;
      check_cores ();
      if (seen.count % AUDIT_EVERY == 0)
        core_place_audit ();
    }
    if (choices.count > 1)
      push_level (&choices);
    take (choices.list[0]);
  }
}

static void
tell_path (void)
{
  if (sigsetjmp (broken, 1) == 0) {
    world_begin ();
    telling = true;
    for (uint32_t i = 0; i < path_length; i++) {
      world_tell (path[i]);
      world_choose (path[i]);
    }
  }
  telling = false;
}

void
search_run (uint64_t states_max, bool tells, struct search_result *result)
{
  clock_t began = clock ();

  *result = (struct search_result){ 0 };
  depth = path_length = 0;
  signal (SIGABRT, aborted);
  if (sigsetjmp (broken, 1) == 0) {
    world_begin ();
    run_on (result);
    while (depth > 0 && seen.count < states_max) {
      take (next_choice ());
      run_on (result);
    }
    result->complete = depth == 0;
  }
  else {
    result->found = true;
    memcpy (result->rule, broken_rule, sizeof result->rule);
    if (tells)
      tell_path ();
  }
  signal (SIGABRT, SIG_DFL);
  result->states = seen.count;
  result->seconds = (double) (clock () - began) / CLOCKS_PER_SEC;
  free (seen.entries);
  seen = (struct seen){ 0 };
}
