/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * arbiter.h: carries out ACT_KEY_READ and ACT_KEY_CAS of the core, which read
 * and change the volume's key in etcd.  See "arbiter=etcd" in core.h.
 */
#ifndef DUET_ARBITER_H
#define DUET_ARBITER_H

#include "core.h"
#include "etcd.h"

struct arbiter_config {
  struct etcd_config etcd; /* without the times, which arbiter_new sets */
  /* First part of the key's name; the volume's id follows. */
  const char *prefix;
};

struct arbiter;

/* Returns 0, or -1 with a message in ERROR. */
int arbiter_check_prefix (const char *prefix, char *error, size_t error_size);

/* Like etcd_new.  Does not connect yet. */
struct arbiter *arbiter_new (const struct arbiter_config *config, char *error,
                             size_t error_size);
void arbiter_free (struct arbiter *arbiter);

/* Ends the call in progress and all later ones at once.  Any thread may call
 * this.
 */
void arbiter_stop (struct arbiter *arbiter);

/* Both functions block for CORE_ARBITER_MS at most.  Only one thread may call
 * them at a time.
 */
void arbiter_read (struct arbiter *arbiter, uint64_t volume,
                   struct arbiter_answer *answer);
void arbiter_swap (struct arbiter *arbiter, uint64_t revision,
                   const struct arbiter_value *value,
                   struct arbiter_answer *answer);

/* If the key does not exist, writes a placeholder.  A node does not understand
 * that value, so it neither replaces it nor continues alone.  Returns false if
 * etcd has not answered.
 */
bool arbiter_reserve (struct arbiter *arbiter, uint64_t volume);
/* Deletes the placeholder, if the key has it.  Returns false if etcd has not
 * answered.
 */
bool arbiter_release (struct arbiter *arbiter, uint64_t volume);

/* Keeps all nodes from creating a generation in the PREVIOUS etcd.  A node that
 * is restored from a backup would still use it.  Returns false if the key may
 * still be open.
 */
bool arbiter_close (struct arbiter *previous, uint64_t volume);

/* If the key has the placeholder, or is missing, takes its generation from the
 * PREVIOUS etcd.  From then on, no node can create a generation there.  Each
 * step can be repeated, also by another host.
 */
enum arbiter_transfer {
  KEY_TRANSFER_DONE,    /* the key has a generation */
  KEY_TRANSFER_NO_KEY,  /* PREVIOUS is NULL, does not answer, or has none */
  KEY_TRANSFER_UNKNOWN, /* try again */
};
enum arbiter_transfer arbiter_transfer (struct arbiter *arbiter,
                                        struct arbiter *previous,
                                        uint64_t volume);

/* Has etcd ever lost data that this client had seen?  Calls fail for as long as
 * etcd answers with older data.
 */
bool arbiter_has_lost_data (const struct arbiter *arbiter);
/* Makes the next call accept older data. */
void arbiter_forget (struct arbiter *arbiter);

/* Returns why the last call has failed. */
const char *arbiter_reason (const struct arbiter *arbiter);

/* Returns why etcd answers reads but would refuse to change the key.  The text
 * is empty if it would accept a change.
 */
const char *arbiter_write_refusal (const struct arbiter *arbiter);

/* Convert between the value and its bytes in etcd, see docs/dev/protocol.md.
 * Return false if there is no memory, or if the bytes are invalid.
 */
bool arbiter_format (const struct arbiter_value *value,
                     struct etcd_value *text);
bool arbiter_parse (const struct etcd_value *text, struct arbiter_value *value);

#endif /* DUET_ARBITER_H */
