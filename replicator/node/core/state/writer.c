/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * writer.c: with clients=one, a running writer keeps its volume.  Another
 * client becomes the holder (holder.c) only if it has no such rival.
 *
 * A proxy reports in each handshake whether one of its programs writes.  If so,
 * it sends a request at least every 1.5 seconds.  That program keeps the volume
 *
 *   - until its proxy opens a session without that report;
 *   - or until the proxy has been silent for some seconds: its host is dead,
 *     frozen or cut off;
 *   - or for RECONNECT_MS after the proxy has closed a session.  Then the host
 *     still answers, and the proxy may be restarting.
 *
 * A client without a proxy sends no heartbeats.  It keeps the volume from its
 * first write until its last connection is closed.
 *
 * None of this is stored or replicated.  So a new primary assumes that the
 * writer is running, until the holder has reported or has been silent.  A wrong
 * guess loses no acknowledged write: the old holder is fenced as usual.
 */
#include "core/internal.h"
#include "conns.h"
#include "holder.h"
#include "role.h"
#include "writer.h"

enum {
  ANSWER_MS = 2000, /* a host answers if its proxy was heard within this time */
  /* With dead_ms, the time in which a proxy finds a new primary. */
  SILENT_MS = 3000,
  RECONNECT_MS = 60000, /* the manual's reconnect-delay for QEMU */
};

static struct writer *
own (struct core *core)
{
  return (struct writer *) &core->writer;
}

/* Returns how long a silent holder keeps the volume. */
uint64_t
writer_silence_ms (const struct core *core)
{
  return core->config.dead_ms + SILENT_MS;
}

static uint64_t
silence_ends_ms (const struct core *core)
{
  return core->now_ms + writer_silence_ms (core);
}

static void
hear (struct core *core)
{
  own (core)->heard_ms = core->now_ms;
  own (core)->until_ms = silence_ends_ms (core);
}

static bool
is_holders (const struct core *core, const struct core_open *open)
{
  return open->client == core->record.holder.client;
}

static bool
is_writing_session (const struct core *core, const struct conn *conn)
{
  return conn->open.writing && conn->state == CONN_OPEN &&
    is_holders (core, &conn->open);
}

static bool
is_same_program (const struct conn *a, const struct conn *b)
{
  return a->open.client == b->open.client && a->open.process == b->open.process;
}

/* ----------------------------------------------------------------- events */

/* Called when a proxy has opened a session, or when a client has become the
 * holder.
 */
void
writer_on_holder (struct core *core, const struct core_open *open)
{
  if (!is_holders (core, open))
    return;
  *own (core) = (struct writer){ .is_known = true };
  if (open->writing)
    hear (core);
}

/* Called before a write of CONN, which has no rival. */
void
writer_on_write (struct core *core, struct conn *conn)
{
  if (conn->open.proxied || conn->wrote || core->config.clients != CLIENTS_ONE)
    return;
  conn->wrote = true;
  writer_on_holder (core, &conn->open);
}

/* Called when a request of CONN has ended. */
void
writer_on_request (struct core *core, const struct conn *conn)
{
  /* The recall of a grant ends a session whose proxy is running. */
  if (is_writing_session (core, conn) ||
      (conn->is_granted && is_holders (core, &conn->open)))
    hear (core);
}

/* Called when the client has closed CONN, or its machine has been given up. */
void
writer_on_disconnect (struct core *core, const struct conn *conn)
{
  if (is_writing_session (core, conn) &&
      (core->now_ms < core->writer.until_ms || conn->requests > 0))
    own (core)->until_ms = core->now_ms + RECONNECT_MS;
  for (uint32_t i = 0; i < CORE_CONNS_MAX && conn->wrote; i++)
    if (core->conns.list[i].state == CONN_OPEN &&
        is_same_program (&core->conns.list[i], conn))
      conns_get (core, i)->wrote = true;
}

/* The time in which this node answers no request is no silence of the holder.
 */
void
writer_note_pause (struct core *core)
{
  if (!core->writer.is_known || core->now_ms < core->writer.until_ms)
    own (core)->is_paused = true;
}

void
writer_advance (struct core *core)
{
  struct writer *writer = own (core);

  if (core->config.clients != CLIENTS_ONE)
    return;
  if (!core_is_primary (core))
    *writer = (struct writer){ .is_known = false };
  if (!role_is_serving (core))
    writer_note_pause (core);
  else if (writer->is_paused || !writer->is_known) {
    writer->is_known = true;
    writer->is_paused = false;
    if (writer->until_ms < silence_ends_ms (core))
      writer->until_ms = silence_ends_ms (core);
  }
}

/* -------------------------------------------------------------- decisions */

/* Does a connection show that a program other than CONN's is writing? */
static bool
is_rival_connected (const struct core *core, const struct conn *conn)
{
  const struct conn *other = core->conns.list;

  for (; other < core->conns.list + CORE_CONNS_MAX; other++)
    if (other->state == CONN_OPEN && is_holders (core, &other->open) &&
        !is_same_program (other, conn) &&
        (other->wrote || (other->open.writing && other->requests > 0)))
      return true;
  return false;
}

static bool
has_fallen_silent (const struct core *core)
{
  const struct writer *writer = &core->writer;

  return writer->is_known && !writer->is_paused &&
    core->now_ms >= writer->until_ms;
}

/* May the holder's proxy still send writes?  A slow disk is no silence. */
bool
writer_may_run (const struct core *core)
{
  const struct conn *conn = core->conns.list;

  if (!has_fallen_silent (core))
    return true;
  for (; conn < core->conns.list + CORE_CONNS_MAX; conn++)
    if (conn->requests > 0 && conn->open.writing &&
        is_holders (core, &conn->open))
      return true;
  return false;
}

/* Returns what keeps the client of CONN from writing. */
enum export_rival
writer_rival (const struct core *core, const struct conn *conn)
{
  const struct writer *writer = &core->writer;
  bool is_holder = is_holders (core, &conn->open);

  /* A proxy tells its own programs apart (proxy/core/turns.h). */
  if (conn->open.proxied ? is_holder || !conn->open.defers
                         : is_holder && conn->wrote)
    return EXPORT_RIVAL_NONE;
  if (conn->open.rollback != 0 || !holder_is_enforced (core) ||
      holder_is_free (core))
    return EXPORT_RIVAL_NONE;
  if (is_rival_connected (core, conn))
    return EXPORT_RIVAL_RUNS;
  if (is_holder || has_fallen_silent (core))
    return EXPORT_RIVAL_NONE;
  return writer->heard_ms != 0 && core->now_ms < writer->heard_ms + ANSWER_MS
    ? EXPORT_RIVAL_RUNS
    : EXPORT_RIVAL_AWAY;
}

/* Decides on the waiting writes of CONN, which has no proxy. */
enum writer_verdict
writer_judge (struct core *core, struct conn *conn)
{
  if (conn->is_refused)
    return WRITER_REFUSED;

  enum export_rival rival = writer_rival (core, conn);

  if (rival == EXPORT_RIVAL_NONE) {
    conn->refusal_ms = 0;
    return WRITER_FREE;
  }
  if (conn->refusal_ms == 0)
    conn->refusal_ms = core->now_ms + EXPORT_RIVAL_WAIT_MS;
  conn->is_refused = rival == EXPORT_RIVAL_RUNS &&
    core->now_ms >= conn->refusal_ms;
  return conn->is_refused ? WRITER_REFUSED : WRITER_WAITS;
}
