/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * retain.c: hourly=24 keeps the first state of each of the last 24 hours that
 * have a state.  The times come from the clock of the mirror.  So the pair
 * cannot push out a kept state by sending many new ones, and a pause of the
 * mirror deletes nothing.
 */
#include "retain.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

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
  json_t *word, *words = mirror_split (text), *rules = json_object ();
  uint64_t total = 0;
  size_t i;

  json_array_foreach (words, i, word) {
    uint64_t count = add_rule (rules, json_string_value (word));

    total += count != 0 ? count : MIRROR_STATES_MAX + 1;
  }
  json_decref (words);
  if (total <= MIRROR_STATES_MAX)
    return rules;
  complain ("--retain=%s: give counts for minutely, hourly, daily, weekly or "
            "monthly,\nsuch as hourly=24,daily=14.  Their sum can be at most "
            "%d.",
            text, MIRROR_STATES_MAX);
  json_decref (rules);
  return NULL;
}

static uint64_t
period_of (const json_t *states, size_t i, const struct period *period)
{
  return mirror_number_at (states, i) / period->seconds;
}

void
retain_choose (const json_t *rules, const json_t *states, json_t *kept)
{
  size_t count = json_array_size (states);

  if (count > 0)
    json_array_append (kept, json_array_get (states, count - 1));
  for (const struct period *period = periods; period < periods + PERIODS;
       period++) {
    uint64_t left = format_get_number (rules, period->name);

    for (size_t i = count; i-- > 0 && left > 0;)
      if (i == 0 ||
          period_of (states, i - 1, period) != period_of (states, i, period)) {
        json_array_append (kept, json_array_get (states, i));
        left--;
      }
  }
}

void
retain_only (json_t *states, const json_t *kept)
{
  for (size_t i = json_array_size (states); i-- > 0;)
    if (!mirror_has_time (kept, mirror_number_at (states, i)))
      json_array_remove (states, i);
}

uint64_t
retain_longest_s (const json_t *rules)
{
  uint64_t longest = 0;

  for (size_t i = 0; i < PERIODS; i++) {
    uint64_t seconds = format_get_number (rules, periods[i].name) *
      periods[i].seconds;

    longest = seconds > longest ? seconds : longest;
  }
  return longest;
}
