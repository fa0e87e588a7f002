/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * flush-window.c: adapts the window to the durations of the flushes.
 *
 * Each flush takes a base time, whatever it covers: a round trip, a journal
 * commit, the queue of a busy disk.  A smaller window cannot shorten that time.
 * So the target is added to it, and a disk with a high latency keeps its rate.
 *
 * A flush also stores some of the writes that come while it runs, so long and
 * short flushes alternate.  The rate is therefore an average of several.
 *
 * Only a flush of a few writes measures the base time.  If that time is long,
 * it may have been an exception.  So the window closes now and then for one
 * more such flush.
 */
#include <sys/param.h>

#include "flush-window.h"

enum {
  FEW_WRITES = FLUSH_WINDOW_MIN * 3 / 2,
  MEMORY = 8, /* the sums reflect about this many flushes */
  /* A flush of this many targets shows that the sums are outdated. */
  SURPRISE = 4,
};

void
flush_window_init (struct flush_window *window)
{
  *window = (struct flush_window){ .size = FLUSH_WINDOW_START };
}

void
flush_window_add (struct flush_window *window, uint64_t offset,
                  uint64_t data_bytes, uint64_t now_ms)
{
  if (now_ms > window->used_ms + FLUSH_WINDOW_VALID_MS)
    window->size = MIN (window->size, FLUSH_WINDOW_START);
  window->added += data_bytes;
  if (offset != window->next_offset || data_bytes == 0)
    window->added += FLUSH_WINDOW_SEEK;
  window->next_offset = offset + data_bytes;
}

static bool
doubts_base (const struct flush_window *window)
{
  return window->base_ms > FLUSH_WINDOW_TARGET_MS / 4 &&
    window->flushed_ms > window->measured_ms + FLUSH_WINDOW_VALID_MS;
}

bool
flush_window_is_full (const struct flush_window *window, uint64_t since)
{
  return window->added - since >=
    (doubts_base (window) ? FLUSH_WINDOW_MIN : window->size);
}

/* Adds a flush to the sums, and returns the cost that fits into TARGET_MS. */
static uint64_t
estimate (struct flush_window *window, uint64_t cost, uint64_t took_ms,
          uint64_t target_ms)
{
  if (took_ms > SURPRISE * target_ms)
    window->sum_cost = window->sum_ms = 0;
  window->sum_cost += cost - window->sum_cost / MEMORY;
  window->sum_ms += took_ms - window->sum_ms / MEMORY;
  return window->sum_cost * target_ms / MAX (window->sum_ms, 1);
}

void
flush_window_flushed (struct flush_window *window, uint64_t covered,
                      uint64_t began_ms, uint64_t now_ms)
{
  if (covered <= window->flushed)
    return;
  uint64_t cost = covered - window->flushed;
  /* If two flushes overlap, the second one has waited for the first. */
  uint64_t took_ms = now_ms - MAX (began_ms, window->flushed_ms);

  if (cost <= FEW_WRITES && window->added - covered <= FEW_WRITES) {
    window->base_ms = took_ms;
    window->measured_ms = now_ms;
  }
  window->base_ms = MIN (window->base_ms, now_ms - began_ms);
  uint64_t target_ms = window->base_ms + FLUSH_WINDOW_TARGET_MS;
  uint64_t fits = estimate (window, cost, took_ms, target_ms);

  if (now_ms - began_ms > target_ms)
    window->size = MAX (FLUSH_WINDOW_MIN, MIN (window->size, fits));
  else
    window->size = MAX (window->size, MIN (fits, FLUSH_WINDOW_GROWTH * cost));
  if (FLUSH_WINDOW_GROWTH * cost >= window->size)
    window->used_ms = now_ms;
  window->flushed = covered;
  window->flushed_ms = now_ms;
}

void
flush_window_forget (struct flush_window *window)
{
  window->flushed = window->added;
}
