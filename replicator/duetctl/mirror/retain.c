/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.c: hourly=24 keeps the first state of each of the last 24 hours that
 * have a state.  So the pair cannot push out a kept state by sending many new
 * ones, and a pause of the mirror deletes nothing.  Each such state also stays
 * for 24 hours of run time, so a wrong date cannot push it out either.
 */
#include "retain.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, SPANS_MAX = 64 };

static const struct period {
  const char *name;
  uint64_t seconds;
} periods[] = {
  { "minutely", 60 },      { "hourly", HOUR_S },      { "daily", DAY_S },
  { "weekly", 7 * DAY_S }, { "monthly", 30 * DAY_S },
};

enum { PERIODS = sizeof periods / sizeof periods[0] };

/* Adds a rule such as "hourly=24".  Returns its count, or 0 if it is wrong. */
static uint64_t
add_rule (json_t *rules, const char *text)
{
  char name[16], rest;
  unsigned count;

  if (sscanf (text, "%15[a-z] = %4u %c", name, &count, &rest) != 2)
    return 0;
  for (size_t i = 0; i < PERIODS; i++)
    if (strcmp (name, periods[i].name) == 0) {
      json_object_set_new (rules, name, json_integer (count));
      return count;
    }
  return 0;
}

json_t *
retain_parse (const char *text)
{
  json_auto_t *words = list_split (text);
  json_auto_t *rules = json_object ();
  uint64_t total = 0;

  list_foreach (word, words) {
    uint64_t count = add_rule (rules, json_string_value (word));

    total += count != 0 ? count : MIRROR_STATES_MAX + 1;
  }
  if (total <= MIRROR_STATES_MAX)
    return json_incref (rules);
  return fail_with (
    NULL,
    "--retain=%s: give counts for minutely, hourly, daily, weekly or "
    "monthly,\nsuch as hourly=24,daily=14.  Their sum can be at most %d.",
    text, MIRROR_STATES_MAX);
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
retain_choose (const json_t *rules, struct retain_state *states, size_t count,
               uint64_t run_s)
{
  CLEANUP_FREE size_t *firsts = calloc (count + 1, sizeof *firsts);

  if (firsts == NULL)
    abort ();
  for (const struct period *period = periods; period < periods + PERIODS;
       period++) {
    uint64_t wanted = number_at (rules, period->name);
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
  if (count > 0)
    states[count - 1].stays = true;
}

uint64_t
retain_longest_s (const json_t *rules)
{
  uint64_t longest = 0;

  for (size_t i = 0; i < PERIODS; i++) {
    uint64_t seconds = number_at (rules, periods[i].name) * periods[i].seconds;

    longest = seconds > longest ? seconds : longest;
  }
  return longest;
}

uint64_t
retain_free_name (const json_t *used, uint64_t time)
{
  list_foreach (span, used)
    if (list_number_at (span, 0) <= time && time <= list_number_at (span, 1))
      return retain_free_name (used, list_number_at (span, 1) + 1);
  return time;
}

void
retain_use_name (json_t *used, uint64_t time, uint64_t gap_s)
{
  list_foreach (span, used)
    if (list_number_at (span, 1) < time &&
        time <= list_number_at (span, 1) + gap_s) {
      json_array_set_new (span, 1, number_json (time));
      return;
    }
  while (json_array_size (used) >= SPANS_MAX)
    json_array_remove (used, 0);
  json_array_append_new (
    used, json_pack ("[o, o]", number_json (time), number_json (time)));
}
