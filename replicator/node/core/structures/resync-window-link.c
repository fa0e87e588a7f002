/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resync-window-link.c: limits the number of resync chunks in flight while the
 * chunks share the link with clients' writes.  resync-window-link.h has the
 * rules.
 */
#include <assert.h>

#include "bitmaps.h"
#include "resync-window-link.h"

void
resync_window_link_start (struct link_window *window, uint64_t now_ms)
{
  *window = (struct link_window){
    .chunks = 2,
  };
  baseline_start (&window->baseline_ms, now_ms);
}

void
resync_window_link_client (struct link_window *window, uint64_t now_ms)
{
  window->idle_from_ms = now_ms + LINK_WINDOW_IDLE_MS;
}

void
resync_window_link_acked (struct link_window *window, uint64_t now_ms,
                          uint64_t took_ms, uint64_t client_bytes)
{
  uint64_t baseline_ms = baseline_update (&window->baseline_ms, now_ms,
                                          took_ms);
  uint64_t share = client_bytes / 2 / BITMAPS_CHUNK, most = CORE_CHUNKS_MAX;
  uint64_t allowed_ms = LINK_WINDOW_SLOW_MS;

  assert (window->chunks >= 1 && window->chunks <= CORE_CHUNKS_MAX);
  if (now_ms < window->idle_from_ms && allowed_ms > baseline_ms)
    allowed_ms = baseline_ms;
  if (took_ms - baseline_ms > allowed_ms) {
    if (share < 1)
      share = 1;
    if (share < most)
      most = share;
  }
  if (window->chunks > most) {
    window->acks = 0;
    window->chunks /= 2;
    if (window->chunks < most)
      window->chunks = (uint32_t) most;
  }
  else if (++window->acks >= window->chunks) {
    window->acks = 0;
    if (window->chunks < most)
      window->chunks++;
  }
}
