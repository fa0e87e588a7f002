/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * limiter.c: rate-limits the log by counting the lines of each kind.  Two lines
 * are of the same kind if they differ only in their numbers.  If there is no
 * free entry for a new kind, the new kind replaces the least recently used one.
 */
#include "limiter.h"

/* Returns a hash (FNV-1a) of LINE that ignores numbers.  The letters a to f are
 * skipped too, because numbers may be hexadecimal.
 */
static uint64_t
kind_of (const char *line)
{
  uint64_t hash = UINT64_C (0xcbf29ce484222325);

  for (; *line != '\0'; line++)
    if (!(*line >= '0' && *line <= '9') && !(*line >= 'a' && *line <= 'f'))
      hash = (hash ^ (uint8_t) *line) * UINT64_C (0x100000001b3);
  return hash | 1;
}

bool
limiter_admit (struct limiter *limiter, const char *line, uint64_t now_ms,
               uint32_t *left_out)
{
  uint64_t kind = kind_of (line), passed;
  uint32_t at = 0, i;

  for (i = 0; i < LIMITER_KINDS; i++) {
    if (limiter->kinds[i].kind == kind) {
      at = i;
      break;
    }
    if (limiter->kinds[i].from_ms < limiter->kinds[at].from_ms)
      at = i;
  }
  if (limiter->kinds[at].kind != kind) {
    limiter->kinds[at].kind = kind;
    limiter->kinds[at].from_ms = now_ms;
    limiter->kinds[at].lines = limiter->kinds[at].left_out = 0;
  }

  passed = (now_ms - limiter->kinds[at].from_ms) / LIMITER_PAUSE_MS;
  limiter->kinds[at].from_ms += passed * LIMITER_PAUSE_MS;
  if (limiter->kinds[at].lines <= passed)
    limiter->kinds[at].lines = 0;
  else
    limiter->kinds[at].lines -= (uint32_t) passed;
  *left_out = limiter->kinds[at].left_out;
  if (limiter->kinds[at].lines == LIMITER_BURST) {
    limiter->kinds[at].left_out++;
    return false;
  }
  limiter->kinds[at].lines++;
  limiter->kinds[at].left_out = 0;
  return true;
}
