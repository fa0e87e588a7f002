/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flush-window.h: how many writes the disks can flush in a short time.
 *
 * The page cache accepts writes at any rate, and a hard disk needs minutes for
 * what it has accepted in a second.  So each write has a cost, and the window
 * is the cost that one flush may have.  The window follows the durations of the
 * flushes, which include both disks and all other load on them.
 */
#ifndef DUET_CORE_FLUSH_WINDOW_H
#define DUET_CORE_FLUSH_WINDOW_H

#include <stdint.h>

/* Costs are in bytes. */
enum {
  /* Added for a write that does not continue the previous one.  A hard disk
   * writes about this much in the time of a short seek.
   */
  FLUSH_WINDOW_SEEK = 256 << 10,
  FLUSH_WINDOW_MIN = 8 * FLUSH_WINDOW_SEEK,
  FLUSH_WINDOW_START = 64 * FLUSH_WINDOW_SEEK,
  FLUSH_WINDOW_GROWTH = 4, /* the largest factor from one flush to the next */
  /* How much longer than a flush of a few writes a flush should take. */
  FLUSH_WINDOW_TARGET_MS = 120,
  /* After this time, a measurement may no longer fit the disks. */
  FLUSH_WINDOW_VALID_MS = 10000,
};

struct flush_window {
  uint64_t size;
  /* The costs of all writes since the start, and of the durable ones. */
  uint64_t added, flushed;
  /* Of the last flushes; older ones count less. */
  uint64_t sum_cost, sum_ms;
  uint64_t next_offset; /* the end of the last write */
  uint64_t base_ms;     /* the duration of a flush of a few writes */
  uint64_t measured_ms; /* when such a flush last ended */
  uint64_t flushed_ms;  /* when the last flush ended */
  uint64_t used_ms;     /* when a flush last confirmed the size */
};

void flush_window_init (struct flush_window *window);

/* Counts a write of DATA_BYTES at OFFSET.  A trim or zeroing has no data. */
void flush_window_add (struct flush_window *window, uint64_t offset,
                       uint64_t data_bytes, uint64_t now_ms);

/* Do the writes fill the window that came after "added" had the value SINCE? */
bool flush_window_is_full (const struct flush_window *window, uint64_t since);

/* Records the end of a flush.  It began at BEGAN_MS, when "added" had the value
 * COVERED.
 */
void flush_window_flushed (struct flush_window *window, uint64_t covered,
                           uint64_t began_ms, uint64_t now_ms);

/* Counts all writes as durable, without a conclusion about the disks. */
void flush_window_forget (struct flush_window *window);

#endif /* DUET_CORE_FLUSH_WINDOW_H */
