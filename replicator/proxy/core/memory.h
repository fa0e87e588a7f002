/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * memory.h: remembers the generation that has served a proxy last.
 *
 * A generation is a period in which the primary and the set of current copies
 * do not change.  The proxy sends the last generation in each handshake, so
 * that a node with an older copy refuses to serve (docs/architecture.md, "Who
 * may serve").  This must also hold after a restart of the proxy.  So an answer
 * is passed on only when its generation is in the state file.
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
  uint64_t noted;           /* sequence number of the newest change */
  uint64_t saved;           /* sequence number of the newest durable change */
};

/* Initializes MEMORY with the values from the state file.  Without a file, each
 * change counts as saved.
 */
void memory_init (struct memory *memory, struct gen_id generation,
                  uint64_t volume, bool has_file);

/* Does GENERATION differ from the one that is remembered? */
bool memory_is_old (const struct memory *memory, struct gen_id generation);

/* Records that a session of GENERATION has answered.  Returns the sequence
 * number of the change that must be in the file before the answer is passed on.
 */
uint64_t memory_answered (struct memory *memory, struct gen_id generation,
                          uint64_t volume);
/* Is the change NUMBER durable, so that the answer may be passed on? */
bool memory_may_pass (const struct memory *memory, uint64_t number);

/* If memory_is_due is true, write the state file.  When the file is durable,
 * call memory_saved with the value that "noted" had when the write began.
 */
bool memory_is_due (const struct memory *memory);
void memory_saved (struct memory *memory, uint64_t number);

#endif /* DUET_MEMORY_H */
