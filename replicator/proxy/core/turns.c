/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * turns.c: decides which client processes ("programs") may use a volume with
 * clients=one through this proxy.
 */
#include <assert.h>
#include <string.h>

#include "turns.h"

void
turns_init (struct turns *turns, bool has_file)
{
  memset (turns, 0, sizeof *turns);
  turns->version = 1;
  turns->saved = has_file ? 0 : UINT64_MAX;
}

/* Are both the same program?  An unknown start time matches any other. */
static bool
is_same (struct program_id a, struct program_id b)
{
  return a.pid == b.pid &&
    (a.started == b.started || a.started == 0 || b.started == 0);
}

/* Returns the entry of the program ID, or a free entry if it has none.  If the
 * pid is unknown or the table is full, returns the shared entry 0.
 */
static struct program *
find (struct turns *turns, struct program_id id)
{
  struct program *first = &turns->programs[0], *unused = first, *program;

  if (id.pid == 0)
    return first;
  for (program = first + 1; program < first + TURNS_PROGRAMS; program++) {
    if (program_is_known (program) && is_same (program->id, id))
      return program;
    if (unused == first && !program_is_known (program))
      unused = program;
  }
  return unused;
}

bool
turns_restore (struct turns *turns, struct program_id id, bool fenced)
{
  struct program *program = find (turns, id);

  if (program_is_known (program))
    return false;
  *program = (struct program){
    .id = id,
    .lost = 1,
    .fenced = fenced,
    .began = true,
  };
  return true;
}

/* Returns true if the current turn (the fencing token) is still in use: an
 * unfenced client process is connected or may reconnect.
 */
static bool
is_used (const struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) && !turns->programs[i].fenced)
      return true;
  return false;
}

static void
want_turn (struct turns *turns)
{
  if (turns->turn == 0)
    return;
  turns->turn = 0;
  turns->version++;
}

struct program *
turns_attach (struct turns *turns, struct program_id id)
{
  struct program *program = find (turns, id);

  if (!program_is_known (program)) {
    if (!is_used (turns))
      want_turn (turns);
    *program = (struct program){ .id = id, .change = ++turns->change };
    if (program == &turns->programs[0])
      program->id = (struct program_id){ 0 };
  }
  program->connections++;
  if (program->lost > 0)
    program->lost--;
  return program;
}

void
turns_detach (struct turns *turns, struct program *program, bool closed)
{
  assert (program->connections > 0);
  program->connections--;
  program->lost += !closed;
  if (!program_is_known (program))
    turns->change++;
}

void
turns_forget_ended (struct turns *turns, bool (*is_alive) (struct program_id))
{
  struct program *program = turns->programs + 1;

  for (; program < turns->programs + TURNS_PROGRAMS; program++)
    if (program->connections == 0 && program->lost > 0 &&
        !is_alive (program->id)) {
      program->lost = 0;
      turns->change++;
    }
}

const struct program *
turns_user (const struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (turns->programs[i].connections > 0 && !turns->programs[i].fenced)
      return &turns->programs[i];
  return NULL;
}

bool
turns_may_send (const struct turns *turns, const struct program *program)
{
  return !program->fenced &&
    (!turns->exclusive ||
     (turns->saved >= turns->turn_seq && turns->saved >= program->change));
}

/* --------------------------------------------------------------- sessions */

void
turns_claim (struct turns *turns, enum export_claim claim)
{
  struct program *remote = &turns->programs[0];

  if (remote->connections == 0 && remote->lost > 0) {
    remote->lost = 0;
    turns->change++;
  }
  turns->claim = claim;
  turns->version++;
}

uint64_t
turns_ask (const struct turns *turns, struct export_ask *ask)
{
  ask->has_turn = true;
  ask->turn = turns->turn;
  ask->claim = turns->claim;
  return turns->version;
}

bool
turns_has_ended (const struct turns *turns)
{
  return turns->exclusive && turns->turn == 0;
}

bool
turns_accepted (struct turns *turns, uint64_t version, uint64_t turn)
{
  bool had_turn = turns->turn != 0;

  if (version != turns->version)
    return false;
  turns->claim = EXPORT_CLAIM_WRITES;
  turns->exclusive = turn != 0;
  if (turn == 0 || turn == turns->turn)
    return false;
  turns->turn = turn;
  turns->turn_seq = ++turns->change;
  return had_turn;
}

/* A process that has neither read nor written cannot have outdated data, so it
 * continues with the new turn.
 */
void
turns_fence_all (struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) && turns->programs[i].began)
      turns->programs[i].fenced = true;
  turns->change++;
  want_turn (turns);
}

bool
turns_fenced (struct turns *turns, uint64_t version)
{
  if (version != turns->version || turns->turn == 0)
    return false;
  turns_fence_all (turns);
  return true;
}

/* ------------------------------------------------------------------- file */

bool
turns_is_due (const struct turns *turns)
{
  return turns->exclusive && turns->saved < turns->change;
}

void
turns_saved (struct turns *turns, uint64_t number)
{
  if (turns->saved < number)
    turns->saved = number;
}
