/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * memory.c: remembers the generation that has served a proxy last.
 */
#include "memory.h"

void
memory_init (struct memory *memory, struct gen_id generation, uint64_t volume,
             bool has_file)
{
  *memory = (struct memory){
    .generation = generation,
    .volume = volume,
    .saved = has_file ? 0 : UINT64_MAX,
  };
}

bool
memory_is_old (const struct memory *memory, struct gen_id generation)
{
  return !gen_id_equal (generation, memory->generation);
}

uint64_t
memory_answered (struct memory *memory, struct gen_id generation,
                 uint64_t volume)
{
  if (memory_is_old (memory, generation) || volume != memory->volume) {
    memory->generation = generation;
    memory->volume = volume;
    memory->noted++;
  }
  return memory->noted;
}

bool
memory_may_pass (const struct memory *memory, uint64_t number)
{
  return memory->saved >= number;
}

bool
memory_is_due (const struct memory *memory)
{
  return memory->saved < memory->noted;
}

void
memory_saved (struct memory *memory, uint64_t number)
{
  if (memory->saved < number)
    memory->saved = number;
}
