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
turns_knows (const struct turns *turns, struct program_id id)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) &&
        is_same (turns->programs[i].id, id))
      return true;
  return false;
}

bool
turns_restore (struct turns *turns, struct program_id id, bool fenced,
               enum program_role role, uint64_t now_ms)
{
  struct program *program = find (turns, id);
  /* QEMU reconnects only for its next request. */
  bool is_process = id.pid != 0 && id.pid < TURNS_DEVICE;

  if (program_is_known (program))
    return false;
  *program = (struct program){
    .id = id,
    .lost = 1,
    .fenced = fenced,
    .began = true,
    .role = role,
    .wrote = role == PROGRAM_WRITER,
    .absent_ms = is_process ? UINT64_MAX : now_ms + TURNS_RESTARTED_MS,
  };
  turns->writing |= role == PROGRAM_WRITER;
  return true;
}

void
turns_rebooted (struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_local (turns->programs[i].id))
      turns->programs[i] = (struct program){ 0 };
  turns->writing = turns_writer (turns) != NULL;
  turns->vouches = false;
  turns->incoming_ms = 0;
}

bool
turns_is_used (const struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) && !turns->programs[i].fenced)
      return true;
  return turns->owes;
}

static void
want_turn (struct turns *turns)
{
  if (turns->turn == 0)
    return;
  turns->turn = 0;
  turns->has_written = false;
  turns->version++;
}

/* The node learns in a new handshake whether a program writes. */
static void
set_role (struct turns *turns, struct program *program, enum program_role role)
{
  bool was_writing = turns_is_writing (turns);

  if (program->role == role)
    return;
  program->role = role;
  program->refusal_ms = 0;
  turns->writing = turns_writer (turns) != NULL;
  turns->version += turns_is_writing (turns) != was_writing;
  turns->change++;
}

/* Could PROGRAM be the destination of a live migration? */
static bool
may_be_incoming (const struct program *program)
{
  return !program->wrote && !program->fenced &&
    program->role != PROGRAM_REFUSED;
}

static bool
has_incoming (const struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) &&
        may_be_incoming (&turns->programs[i]))
      return true;
  return false;
}

static void
set_announcement (struct turns *turns, uint64_t until_ms)
{
  turns->change += turns->incoming_ms != until_ms;
  turns->incoming_ms = until_ms;
}

/* Frees the entry of PROGRAM, which has no connection. */
static void
forget (struct turns *turns, struct program *program)
{
  program->lost = 0;
  turns->change++;
  if (may_be_incoming (program) && !has_incoming (turns))
    set_announcement (turns, 0);
  set_role (turns, program, PROGRAM_READER);
}

struct program *
turns_attach (struct turns *turns, struct program_id id)
{
  struct program *program = find (turns, id);

  if (!program_is_known (program)) {
    if (!turns_is_used (turns))
      want_turn (turns);
    *program = (struct program){ .id = id, .change = ++turns->change };
    if (program == &turns->programs[0])
      program->id = (struct program_id){ 0 };
  }
  program->connections++;
  if (program->lost > 0)
    program->lost--;
  if (program->role == PROGRAM_ABSENT)
    set_role (turns, program, PROGRAM_WRITER);
  return program;
}

void
turns_detach (struct turns *turns, struct program *program, bool closed,
              uint64_t now_ms)
{
  assert (program->connections > 0);
  program->connections--;
  program->lost += !closed;
  program->absent_ms = now_ms + TURNS_DROPPED_MS;
  if (!program_is_known (program))
    forget (turns, program);
}

void
turns_forget_ended (struct turns *turns, bool (*is_alive) (struct program_id))
{
  struct program *program = turns->programs + 1;

  for (; program < turns->programs + TURNS_PROGRAMS; program++)
    if (program->connections == 0 && program->lost > 0 &&
        !is_alive (program->id))
      forget (turns, program);
}

void
turns_tick (struct turns *turns, bool has_silent_client, uint64_t now_ms)
{
  struct program *program = turns->programs;

  for (; program < turns->programs + TURNS_PROGRAMS; program++)
    if (program->role == PROGRAM_WRITER && program->connections == 0 &&
        now_ms >= program->absent_ms)
      set_role (turns, program, PROGRAM_ABSENT);
  if (turns->incoming_ms == 0 || has_incoming (turns))
    return;
  /* A restarted proxy knows a silent client only from this time. */
  if (has_silent_client && now_ms + TURNS_INCOMING_MS / 2 > turns->incoming_ms)
    turns_announce (turns, now_ms);
  if (now_ms >= turns->incoming_ms)
    set_announcement (turns, 0);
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

/* ---------------------------------------------------------------- writers */

const struct program *
turns_writer (const struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (turns->programs[i].role == PROGRAM_WRITER)
      return &turns->programs[i];
  return NULL;
}

void
turns_announce (struct turns *turns, uint64_t now_ms)
{
  set_announcement (turns, now_ms + TURNS_INCOMING_MS);
}

bool
turns_rival_stays (const struct turns *turns, uint64_t refusal_ms)
{
  return turns->rival == EXPORT_RIVAL_RUNS && turns->rival_ms >= refusal_ms;
}

bool
turns_rival_is_due (const struct turns *turns, uint64_t now_ms)
{
  return turns->rival != EXPORT_RIVAL_NONE &&
    now_ms >= turns->rival_ms + TURNS_ASK_MS;
}

/* Replaces the live session, whose report of the rival is no longer valid. */
static void
ask_again (struct turns *turns)
{
  turns->rival = EXPORT_RIVAL_NONE;
  turns->version++;
}

/* A writer that is replaced may have cached what the new one overwrites. */
static void
become_writer (struct turns *turns, struct program *program)
{
  struct program *other = turns->programs;

  set_role (turns, program, PROGRAM_WRITER);
  for (; other < turns->programs + TURNS_PROGRAMS; other++)
    if (other != program &&
        (other->role == PROGRAM_WRITER || other->role == PROGRAM_ABSENT))
      set_role (turns, other, PROGRAM_REFUSED);
}

static enum turns_verdict
refuse (struct turns *turns, struct program *program)
{
  set_role (turns, program, PROGRAM_REFUSED);
  return TURNS_REFUSED;
}

enum turns_verdict
turns_write (struct turns *turns, struct program *program, uint64_t now_ms)
{
  if (!turns->exclusive || turns_may_write (turns, program))
    return TURNS_WRITE;
  if (program->role == PROGRAM_REFUSED)
    return TURNS_REFUSED;
  if (!turns->writing || turns->incoming_ms != 0)
    become_writer (turns, program);
  if (program->refusal_ms == 0)
    program->refusal_ms = now_ms + EXPORT_RIVAL_WAIT_MS;
  if (program->role != PROGRAM_WRITER)
    return now_ms >= program->refusal_ms ? refuse (turns, program) : TURNS_WAIT;
  if (turns->incoming_ms == 0 && turns_rival_stays (turns, program->refusal_ms))
    return refuse (turns, program);
  if (turns_rival_is_due (turns, now_ms))
    ask_again (turns);
  return TURNS_WRITE;
}

bool
turns_may_write (const struct turns *turns, const struct program *program)
{
  return !turns->exclusive ||
    (program->role == PROGRAM_WRITER && turns->rival == EXPORT_RIVAL_NONE);
}

void
turns_wrote (struct turns *turns, struct program *program)
{
  if (!program->wrote)
    set_announcement (turns, 0);
  program->wrote = turns->has_written = true;
  program->refusal_ms = 0;
}

bool
turns_may_promise (const struct turns *turns, const struct program *program)
{
  return turns->exclusive && turns->has_written && program->wrote &&
    program->flushed && turns_may_write (turns, program);
}

void
turns_owe (struct turns *turns, bool owes)
{
  turns->version += !turns->writing && owes != turns->owes;
  turns->has_written |= owes;
  turns->owes = owes;
}

/* --------------------------------------------------------------- sessions */

void
turns_claim (struct turns *turns, enum export_claim claim)
{
  struct program *program = turns->programs;

  for (; program < turns->programs + TURNS_PROGRAMS; program++)
    if (program->connections == 0 && program->lost > 0 &&
        !program_is_local (program->id))
      forget (turns, program);
  turns->claim = claim;
  turns->is_trying = false;
  ask_again (turns);
}

void
turns_try (struct turns *turns)
{
  turns_claim (turns, EXPORT_CLAIM_TAKE);
  turns->is_trying = true;
}

uint64_t
turns_ask (const struct turns *turns, struct export_ask *ask)
{
  ask->turn = turns->turn;
  ask->claim = turns->claim;
  /* A turn that has written is the holder's or fenced, unless the node was
   * restored.  That node needs the unflushed writes, which cannot wait.
   */
  ask->defers = !turns->has_written &&
    (turns->claim == EXPORT_CLAIM_WRITES ? turns->incoming_ms == 0
                                         : turns->is_trying);
  ask->writing = turns_is_writing (turns);
  ask->vouches = turns->vouches;
  return turns->version;
}

bool
turns_has_ended (const struct turns *turns)
{
  return turns->exclusive && turns->turn == 0;
}

bool
turns_accepted (struct turns *turns, uint64_t version, uint64_t turn,
                enum export_rival rival, uint64_t now_ms)
{
  bool had_turn = turns->turn != 0;

  if (version != turns->version)
    return false;
  turns->claim = EXPORT_CLAIM_WRITES;
  turns->exclusive = turn != 0;
  turns->rival = rival;
  turns->rival_ms = now_ms;
  if (turn == 0 || turn == turns->turn)
    return false;
  turns->turn = turn;
  turns->turn_seq = ++turns->change;
  return had_turn;
}

void
turns_served (struct turns *turns)
{
  turns->change += !turns->vouches;
  turns->vouches = true;
}

/* A process that has neither read nor written cannot have outdated data, so it
 * continues with the new turn.
 */
void
turns_fence_all (struct turns *turns)
{
  for (uint32_t i = 0; i < TURNS_PROGRAMS; i++)
    if (program_is_known (&turns->programs[i]) && turns->programs[i].began) {
      turns->programs[i].fenced = true;
      set_role (turns, &turns->programs[i], PROGRAM_READER);
    }
  turns->change++;
  turns_owe (turns, false);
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
