/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.c: hourly=24 keeps the first state of each of the last 24 hours that
 * have a state.  So many new states cannot push out a kept one, and a pause
 * deletes nothing.  Each such state also stays for 24 hours of run time, so a
 * wrong date cannot push it out either.
 */
#include "retain.h"

#include <stdio.h>

#include "lists.h"

#define SELF retain_rules
SCHEMA_STRUCT (retain_rules, OBJECT, FIELD_EXISTS (exists),
               FIELD (minutely, "minutely"), FIELD (hourly, "hourly"),
               FIELD (daily, "daily"), FIELD (weekly, "weekly"),
               FIELD (monthly, "monthly"));
#undef SELF

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

static const struct period {
  const char *name;
  uint64_t seconds;
  size_t offset; /* of its count in the rules */
} periods[] = {
  { "minutely", 60, offsetof (struct retain_rules, minutely) },
  { "hourly", HOUR_S, offsetof (struct retain_rules, hourly) },
  { "daily", DAY_S, offsetof (struct retain_rules, daily) },
  { "weekly", 7 * DAY_S, offsetof (struct retain_rules, weekly) },
  { "monthly", 30 * DAY_S, offsetof (struct retain_rules, monthly) },
};

#define count_in(rules, period) \
  (*(uint64_t *) ((char *) (rules) + (period)->offset))

enum { PERIODS = sizeof periods / sizeof periods[0] };

/* Adds a rule such as "hourly=24".  Returns its count, or 0 if it is wrong. */
static uint64_t
add_rule (struct retain_rules *rules, const char *text)
{
  char name[16], rest;
  unsigned count;

  if (sscanf (text, "%15[a-z] = %4u %c", name, &count, &rest) != 2)
    return 0;
  for (size_t i = 0; i < PERIODS; i++)
    if (strcmp (name, periods[i].name) == 0)
      return count_in (rules, &periods[i]) = count;
  return 0;
}

struct retain_rules
retain_parse (const char *text, uint64_t most)
{
  AUTO (strings, words) = lists_split (text);
  struct retain_rules rules = {};
  uint64_t total = 0;

  vector_foreach (word, words) {
    uint64_t count = add_rule (&rules, *word);

    total += count != 0 ? count : most + 1;
  }
  rules.exists = total > 0 && total <= most;
  return rules;
}

/* Is the later STATE in the period that FIRST has begun?  If the clock was set
 * back between them, equal dates prove nothing.
 */
static bool
is_covered (const struct retain_state *state, const struct retain_state *first,
            uint64_t period_s)
{
  return state->time / period_s == first->time / period_s &&
    first->time + state->run_s <= state->time + first->run_s + period_s / 4;
}

void
retain_choose (const struct retain_rules *rules, struct retain_state *states,
               size_t count, uint64_t run_s)
{
  size_t *firsts = calloc (count + 1, sizeof *firsts);

  if (firsts == NULL)
    abort ();
  for (const struct period *period = periods; period < periods + PERIODS;
       period++) {
    uint64_t wanted = count_in (rules, period);
    size_t found = 0, k;

    for (size_t i = 0; i < count && wanted > 0; i++) {
      for (k = 0; k < found; k++)
        if (is_covered (&states[i], &states[firsts[k]], period->seconds))
          break;
      if (k == found)
        firsts[found++] = i;
    }
    for (k = 0; k < found; k++)
      states[firsts[k]].stays |= k + wanted >= found ||
        run_s < states[firsts[k]].run_s + wanted * period->seconds;
  }
  free (firsts);
  if (count > 0)
    states[count - 1].stays = true;
}

uint64_t
retain_longest_s (const struct retain_rules *rules)
{
  uint64_t longest = 0;

  for (size_t i = 0; i < PERIODS; i++) {
    uint64_t seconds = count_in (rules, &periods[i]) * periods[i].seconds;

    longest = seconds > longest ? seconds : longest;
  }
  return longest;
}

uint64_t
retain_next_s (const struct retain_rules *rules, uint64_t time)
{
  uint64_t next = UINT64_MAX;

  for (size_t i = 0; i < PERIODS; i++) {
    uint64_t start = (time / periods[i].seconds + 1) * periods[i].seconds;

    if (count_in (rules, &periods[i]) > 0 && start < next)
      next = start;
  }
  return next;
}
