/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-disk.c: limits the number of resync chunks in flight, so that
 * the resync does not slow down clients' writes to this node's disk too much.
 * This limit applies in the first stage of a resync, in which clients' writes
 * are acknowledged without waiting for the peer (resync-writes.c).
 * resync-window-disk.h has the rules.
 */
#include "resync-window-disk.h"

static void
restart (struct disk_window *window)
{
  window->chunks = DISK_WINDOW_MIN;
  window->done = 0;
  window->was_too_wide = false;
  window->with_chunks.count = 0;
}

void
resync_window_disk_new (struct disk_window *window, uint64_t now_ms)
{
  *window = (struct disk_window){ .chunks = DISK_WINDOW_MIN };
  baseline_start (&window->baseline_us, now_ms);
}

void
resync_window_disk_start (struct disk_window *window)
{
  restart (window);
  window->paused_until_ms = 0;
}

static bool
clients_write (const struct disk_window *window, uint64_t now_ms)
{
  return window->client_ms != 0 &&
    now_ms - window->client_ms < DISK_WINDOW_IDLE_MS;
}

/* Returns the median and forgets the samples.  Returns 0 if there are too few.
 */
static uint32_t
take_median (struct disk_window_samples *samples)
{
  uint32_t sorted[DISK_WINDOW_SAMPLES] = { 0 }, i, at;

  if (samples->count < DISK_WINDOW_SAMPLES)
    return 0;
  for (i = 0; i < DISK_WINDOW_SAMPLES; i++) {
    for (at = i; at > 0 && sorted[at - 1] > samples->us[i]; at--)
      sorted[at] = sorted[at - 1];
    sorted[at] = samples->us[i];
  }
  samples->count = 0;
  return sorted[DISK_WINDOW_SAMPLES / 2];
}

void
resync_window_disk_wrote (struct disk_window *window, uint64_t now_ms,
                          uint64_t took_us, bool with_chunks)
{
  struct disk_window_samples *samples = with_chunks ? &window->with_chunks
                                                    : &window->without_chunks;
  uint32_t median_us;

  if (took_us == 0)
    return;
  if (!clients_write (window, now_ms))
    restart (window);
  window->client_ms = now_ms;
  if (window->sample_ms == now_ms)
    return;
  window->sample_ms = now_ms;
  samples->us[samples->count++ % DISK_WINDOW_SAMPLES] = took_us < UINT32_MAX
    ? (uint32_t) took_us
    : UINT32_MAX;
  if (with_chunks)
    return;
  median_us = take_median (&window->without_chunks);
  if (median_us == 0)
    return;
  baseline_update (&window->baseline_us, now_ms, median_us);
  window->next_pause_ms = now_ms + DISK_WINDOW_PERIOD_MS;
  window->paused_until_ms = 0;
}

static bool
is_slow (uint64_t took_us, uint64_t baseline_us)
{
  return took_us > DISK_WINDOW_FAST_US &&
    took_us / DISK_WINDOW_FACTOR > baseline_us;
}

static uint32_t
least_window (uint64_t base_rtt_ms)
{
  uint64_t least = DISK_WINDOW_MIN + base_rtt_ms / DISK_WINDOW_RTT_MS;

  return least < CORE_CHUNKS_MAX ? (uint32_t) least : CORE_CHUNKS_MAX;
}

void
resync_window_disk_chunk_done (struct disk_window *window, uint64_t now_ms,
                               uint64_t base_rtt_ms)
{
  uint32_t took_us, least = least_window (base_rtt_ms);
  uint64_t baseline_us;

  if (window->chunks < least)
    window->chunks = least;
  if (!clients_write (window, now_ms) || now_ms < window->paused_until_ms)
    return;
  if (now_ms >= window->next_pause_ms) {
    window->next_pause_ms = now_ms + DISK_WINDOW_PERIOD_MS;
    window->paused_until_ms = now_ms + DISK_WINDOW_PAUSE_MS;
    return;
  }
  if (++window->done < window->chunks ||
      (took_us = take_median (&window->with_chunks)) == 0)
    return;
  window->done = 0;
  baseline_us = baseline_update (&window->baseline_us, now_ms, BASELINE_NONE);
  if (is_slow (took_us, baseline_us)) {
    window->chunks /= 2;
    if (window->chunks < least)
      window->chunks = least;
    window->was_too_wide = true;
  }
  else {
    window->chunks += window->was_too_wide ? 1 : window->chunks;
    if (window->chunks > CORE_CHUNKS_MAX)
      window->chunks = CORE_CHUNKS_MAX;
  }
}

uint32_t
resync_window_disk_chunks (const struct disk_window *window, uint64_t now_ms)
{
  if (!clients_write (window, now_ms))
    return CORE_CHUNKS_MAX;
  return now_ms < window->paused_until_ms ? 0 : window->chunks;
}
