/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * backlog.c: see backlog.h.
 */
#include <assert.h>
#include <errno.h>

#include "backlog.h"

void
backlog_init (struct backlog *backlog)
{
  *backlog = (struct backlog){ .bytes_max = BACKLOG_BYTES_MIN };
}

/* --------------------------------------------------------------- the grant */

void
backlog_ask (struct backlog *backlog, struct export_ask *ask)
{
  ask->backlog = backlog->writes > 0;
  if (ask->session > backlog->asked)
    backlog->asked = ask->session;
  if (backlog->mode == EXPORT_WRITE_BACK_GRANTED)
    backlog->mode = EXPORT_WRITE_BACK_OFFERED;
}

void
backlog_session (struct backlog *backlog, const struct export_ask *ask,
                 enum export_write_back mode, uint64_t now_ms)
{
  /* A later handshake may have told a node that there is no backlog. */
  if (mode == EXPORT_WRITE_BACK_GRANTED && ask->session != backlog->asked)
    mode = EXPORT_WRITE_BACK_OFFERED;
  if (mode == EXPORT_WRITE_BACK_GRANTED)
    backlog->ask_gap_ms = 0;
  else if (backlog->is_wanted && backlog->ask_gap_ms < BACKLOG_ASK_MAX_MS)
    backlog->ask_gap_ms += backlog->ask_gap_ms != 0 ? backlog->ask_gap_ms
                                                    : BACKLOG_ASK_MS;
  backlog->ask_ms = now_ms + backlog->ask_gap_ms;
  backlog->mode = mode;
  backlog->is_reported = ask->backlog;
  backlog->is_wanted = false;
}

bool
backlog_needs_session (const struct backlog *backlog, uint64_t now_ms)
{
  return backlog->mode != EXPORT_WRITE_BACK_GRANTED && backlog->writes == 0 &&
    (backlog->is_reported || (backlog->is_wanted && now_ms >= backlog->ask_ms));
}

/* ---------------------------------------------------------------- the size */

bool
backlog_may_answer (struct backlog *backlog, uint64_t bytes, uint64_t oldest_ms,
                    uint64_t now_ms)
{
  backlog->is_wanted |= backlog->mode == EXPORT_WRITE_BACK_OFFERED;
  if (backlog->mode != EXPORT_WRITE_BACK_GRANTED || backlog->failed > 0)
    return false;
  /* One write delays others no longer than it would without its early answer.
   */
  return backlog->writes == 0 ||
    (backlog->writes < BACKLOG_WRITES_MAX &&
     backlog->bytes + bytes <= backlog->bytes_max &&
     now_ms < oldest_ms + BACKLOG_MS);
}

void
backlog_add (struct backlog *backlog, uint32_t writes, uint64_t bytes)
{
  backlog->writes += writes;
  backlog->bytes += bytes;
}

/* The limit grows only while it is in use, and halves for each late write. */
void
backlog_remove (struct backlog *backlog, uint64_t bytes, uint64_t took_ms)
{
  uint64_t limit = backlog->bytes_max;

  assert (backlog->writes > 0 && backlog->bytes >= bytes);
  if (took_ms >= BACKLOG_MS)
    limit /= 2;
  else if (backlog->bytes > limit / 2)
    limit += bytes;
  backlog->bytes_max = limit < BACKLOG_BYTES_MIN ? BACKLOG_BYTES_MIN
    : limit > BACKLOG_BYTES_MAX                  ? BACKLOG_BYTES_MAX
                                                 : limit;
  backlog->writes--;
  backlog->bytes -= bytes;
}

/* ------------------------------------------------------------------ errors */

void
backlog_attempted (struct backlog *backlog, int *last_error, int error,
                   uint64_t now_ms)
{
  backlog->failed -= *last_error != 0;
  backlog->failed += error != 0;
  *last_error = error;
  if (error != 0 || backlog->failed == 0)
    backlog->error = error;
  if (error != 0 && now_ms >= backlog->retry_ms)
    backlog->retry_ms = now_ms + BACKLOG_RETRY_MS;
}

bool
backlog_may_repeat (const struct backlog *backlog, int last_error,
                    uint64_t now_ms)
{
  return last_error == 0 || now_ms >= backlog->retry_ms;
}

/* Any other error may concern only one block, so other writes can succeed. */
int
backlog_refusal (const struct backlog *backlog, bool is_flush)
{
  return is_flush || backlog->error == ENOSPC ? backlog->error : 0;
}
