/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * last-served.c: remembers the generation that last served a proxy.
 */
#include "last-served.h"

void
last_served_init (struct last_served *last, struct gen_id generation,
                  uint64_t volume, bool has_file)
{
  *last = (struct last_served){
    .generation = generation,
    .volume = volume,
    .saved = has_file ? 0 : UINT64_MAX,
  };
}

bool
last_served_differs (const struct last_served *last, struct gen_id generation)
{
  return !gen_id_equal (generation, last->generation);
}

uint64_t
last_served_update (struct last_served *last, struct gen_id generation,
                    uint64_t volume)
{
  if (last_served_differs (last, generation) || volume != last->volume) {
    last->generation = generation;
    last->volume = volume;
    last->change++;
  }
  return last->change;
}

bool
last_served_is_durable (const struct last_served *last, uint64_t number)
{
  return last->saved >= number;
}

bool
last_served_needs_save (const struct last_served *last)
{
  return last->saved < last->change;
}

void
last_served_saved (struct last_served *last, uint64_t number)
{
  if (last->saved < number)
    last->saved = number;
}
