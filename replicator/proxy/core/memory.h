/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * memory.h: remembers the generation that has served a proxy last.
 *
 * The proxy shows it to each node at which it connects, so that no older copy
 * serves (docs/architecture.md, "Who may serve").  This must also hold after a
 * restart of the proxy.  So an answer is passed on only when its generation is
 * in the state file.
 *
 * The caller writes the file, and reports when that is done.  The simulator
 * runs the same code.
 */
#ifndef DUET_MEMORY_H
#define DUET_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "core/generation.h"

struct memory {
  struct gen_id generation; /* epoch 0: none */
  uint64_t volume;          /* the volume of "generation"; 0: unknown */
  uint64_t noted;           /* counts the changes */
  uint64_t saved;           /* the newest change that is in the file */
};

/* Sets the content of the state file.  Without a file, nothing has to be saved.
 */
void memory_init (struct memory *memory, struct gen_id generation,
                  uint64_t volume, bool has_file);

/* Would an answer of GENERATION change the memory? */
bool memory_is_old (const struct memory *memory, struct gen_id generation);

/* Records that a session of GENERATION has answered.  Returns the change that
 * must be in the file before the answer is passed on.
 */
uint64_t memory_answered (struct memory *memory, struct gen_id generation,
                          uint64_t volume);
bool memory_may_pass (const struct memory *memory, uint64_t number);

/* The first function tells whether the file must be written.  Call the second
 * one when the file has the change NUMBER.
 */
bool memory_is_due (const struct memory *memory);
void memory_saved (struct memory *memory, uint64_t number);

#endif /* DUET_MEMORY_H */
