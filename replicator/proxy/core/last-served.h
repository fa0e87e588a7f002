/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * last-served.h: remembers the generation that last served a proxy.
 *
 * A generation is a period in which the primary and the set of current copies
 * do not change.  The proxy sends the last generation in each handshake, so
 * that a node with an older copy refuses to serve (docs/dev/architecture.md,
 * "Who may serve").  This must also hold after a restart of the proxy.  So when
 * a node answers a request, the proxy passes the answer to the client only
 * after the session's generation is saved in the state file.
 *
 * The caller writes the file, and reports when that is done.  The simulator
 * runs the same code.
 */
#ifndef DUET_LAST_SERVED_H
#define DUET_LAST_SERVED_H

#include <stdint.h>

#include "format/generation.h"

struct last_served {
  struct gen_id generation; /* epoch 0: none */
  uint64_t volume;          /* the volume of "generation"; 0: unknown */
  uint64_t change;          /* sequence number of the newest change */
  uint64_t saved;           /* sequence number of the newest durable change */
};

/* Initializes LAST with the values from the state file.  Without a file, each
 * change counts as saved.
 */
void last_served_init (struct last_served *last, struct gen_id generation,
                       uint64_t volume, bool has_file);

/* Does GENERATION differ from the one that is remembered? */
bool last_served_differs (const struct last_served *last,
                          struct gen_id generation);

/* Records that a node has answered in GENERATION.  Returns a sequence number:
 * the answer may be passed to the client only once last_served_is_durable is
 * true for that number.
 */
uint64_t last_served_update (struct last_served *last, struct gen_id generation,
                             uint64_t volume);
/* Is the change NUMBER durable, so that the answer may be passed on? */
bool last_served_is_durable (const struct last_served *last, uint64_t number);

/* If last_served_needs_save is true, write the state file.  When the file is
 * durable, call last_served_saved with the value that "change" had when the
 * write began.
 */
bool last_served_needs_save (const struct last_served *last);
void last_served_saved (struct last_served *last, uint64_t number);

#endif /* DUET_LAST_SERVED_H */
