/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read-permit.h: says whether the proxy on a node's machine may read the node's
 * copy itself.  Both processes have the permit in shared memory.
 *
 * The permit works like a seqlock.  Each period in which one session may read
 * has a new number.  The proxy may use the data of a read if the permit was
 * valid before and after the read, with the same number.
 */
#ifndef DUET_READ_PERMIT_H
#define DUET_READ_PERMIT_H

#include <stdatomic.h>
#include <stdint.h>

/* A moment on CLOCK_BOOTTIME and on the wall clock.  Only the wall clock shows
 * that a virtual machine was paused.
 */
struct read_time {
  uint64_t boot_ms, wall_ms;
};

/* What the node allows. */
struct read_terms {
  uint64_t client, session; /* session 0: no session may read */
  uint64_t size;
  struct read_time until;
};

/* Only the node writes this struct.  Initialize it with zeros. */
struct read_permit {
  _Atomic uint64_t period; /* odd while the session may read */
  _Atomic uint64_t client, session, size, until_boot_ms, until_wall_ms;
  /* The store sets these before the file can show wrong data. */
  atomic_bool has_lost_writes, has_bad_blocks;
};

/* The node calls this after each step of its core, before any action. */
void read_permit_publish (struct read_permit *permit,
                          const struct read_terms *terms);

/* What the proxy sees at one moment. */
struct read_view {
  uint64_t client, session;
  struct read_time now;
  /* A dead node cannot end its permit, and its peer may take over at once. */
  bool is_node_alive;
};

/* Returns the period in which the proxy may begin a read that ends at the
 * offset END, or 0.
 */
uint64_t read_permit_begin (struct read_permit *permit,
                            const struct read_view *seen, uint64_t end);
/* May the proxy use the data of a read that began in PERIOD?  SEEN must be from
 * after the read.
 */
bool read_permit_holds (struct read_permit *permit,
                        const struct read_view *seen, uint64_t period);

#endif /* DUET_READ_PERMIT_H */
