/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * turns.h: decides which client processes ("programs") may use a volume with
 * clients=one through this proxy.
 *
 * A turn is a period in which programs use the proxy without a break.  Its
 * number works as a fencing token.  The nodes number the turns
 * (include/exportname.h).  A program that connects while others are attached
 * shares their turn.  If a program connects while no other is attached, the
 * proxy requests a new turn.
 *
 * Once a client with a newer turn writes, the nodes permanently refuse all
 * older turns.  The programs that used an older turn are then fenced: their
 * requests fail until they close the disk cleanly (NBD_CMD_DISC) and open it
 * again.  If a fenced program merely loses its connection and reconnects, the
 * proxy recognizes its process id, and the program stays fenced.  This must
 * also hold after a restart of the proxy.  So the first request of a program is
 * sent only when the program is recorded in the turn file (turnfile.h).
 *
 * Only one program writes: the "writer", from its first write until it ends.
 * The write of another program waits, and is refused if the writer is still
 * running after EXPORT_RIVAL_WAIT_MS.  That program can then only read, until
 * it opens the disk again.  The same holds if a node reports a writer on
 * another host, a "rival" (core/state/writer.c).
 *
 * After the announcement of a live migration, the next program that writes
 * replaces the running writer at once.  The announcement also ends with the
 * last program that could have used it, or if none connects in time.
 *
 * The caller writes the file, and reports when that is done.  The simulator
 * runs the same code.
 */
#ifndef DUET_TURNS_H
#define DUET_TURNS_H

#include <stdint.h>

#include "exportname.h"

enum {
  TURNS_PROGRAMS = 64, /* maximum number of programs tracked */
  /* A writer that has dropped its connection counts as running for this long.
   */
  TURNS_DROPPED_MS = 3000,
  /* The same after a restart of the proxy, if the writer is no local process.
   */
  TURNS_RESTARTED_MS = 60000,
  TURNS_INCOMING_MS = 600000, /* an announcement waits so long for a program */
  TURNS_ASK_MS = 200,         /* interval of the questions about a rival */
};

struct program_id {
  /* A process, or a larger number for a device or an address (program-id.h).
   * All clients with the unknown pid 0 count as one program.
   */
  uint64_t pid;
  /* Start of the process, in clock ticks since the boot; 0: unknown. */
  uint64_t started;
};

/* Bits of a pid that is no process. */
#define TURNS_DEVICE  (UINT64_C (1) << 32)
#define TURNS_ADDRESS (UINT64_C (1) << 63)

enum program_role {
  PROGRAM_READER,
  PROGRAM_WRITER,
  PROGRAM_ABSENT,  /* a writer that has not reconnected in time */
  PROGRAM_REFUSED, /* its writes fail, because another writer was running */
};

struct program {
  struct program_id id;
  uint32_t connections;
  uint32_t lost; /* connections that ended without NBD_CMD_DISC */
  bool fenced;   /* its fencing token was revoked, so its requests fail */
  bool began;    /* the program has read data or sent a write */
  enum program_role role;
  bool wrote;          /* a write of it has succeeded */
  bool flushed;        /* so has a flush of it */
  uint64_t absent_ms;  /* when a writer without connections becomes absent */
  uint64_t refusal_ms; /* when its waiting writes are refused; 0: none waits */
  /* Sequence number of the update that added this program to struct turns.
   * That update must be saved to disk (turnfile.h) before the program's first
   * request is sent.
   */
  uint64_t change;
};

struct turns {
  uint64_t turn; /* fencing token for the handshake; 0: request a new one */
  /* Increases when "turn" or "claim" changes in a way that requires a new
   * handshake.  A session that was opened with an older version must be
   * replaced.
   */
  uint64_t version;
  /* Whether the next handshake takes or releases the volume. */
  enum export_claim claim;
  bool is_trying;   /* the claim must not replace a rival */
  bool exclusive;   /* the nodes have clients=one */
  bool vouches;     /* a node has answered since this machine has booted */
  bool has_written; /* a write has succeeded in this turn */
  bool writing;     /* a program has the role PROGRAM_WRITER */
  /* The turn has unflushed writes in write-ring.h.  It lasts and counts as
   * writing until they are flushed, even if all programs end.
   */
  bool owes;
  /* What the node of the live session has reported, and when. */
  enum export_rival rival;
  uint64_t rival_ms;
  /* When the announcement of a migration expires, unless a program has
   * connected; 0: there is none.
   */
  uint64_t incoming_ms;
  /* Sequence number of the update that stored the fencing token in "turn".
   * That update must be saved to disk (turnfile.h) before the token is used.
   */
  uint64_t turn_seq;
  uint64_t change; /* sequence number of the newest update to this struct */
  uint64_t saved;  /* sequence number of the newest update saved to disk */
  /* Programs that are connected, or that may reconnect.  Entry 0 is shared by
   * programs whose process id is unknown, and by those that arrive when the
   * table is full.
   */
  struct program programs[TURNS_PROGRAMS];
};

/* Initializes TURNS.  HAS_FILE says whether the proxy saves TURNS to disk
 * (turnfile.h).  If it is false, every update counts as already saved.
 */
void turns_init (struct turns *turns, bool has_file);
/* After a restart of the proxy, restores the entry of a client process from the
 * turn file (turnfile.h).  The process counts as one that may reconnect.  Call
 * this directly after turns_init.  Returns false if there is no free entry.
 */
bool turns_restore (struct turns *turns, struct program_id id, bool fenced,
                    enum program_role role, uint64_t now_ms);

/* Forgets what has ended with a reboot.  Call this after turns_restore. */
void turns_rebooted (struct turns *turns);

/* Does the client run on this machine, so that it ends with a reboot? */
static inline bool
program_is_local (struct program_id id)
{
  return id.pid != 0 && (id.pid & TURNS_ADDRESS) == 0;
}

static inline bool
program_is_known (const struct program *program)
{
  return program->connections > 0 || program->lost > 0;
}

/* Is the program ID connected, or may it reconnect? */
bool turns_knows (const struct turns *turns, struct program_id id);

/* Registers a connection when it sends its first request.  ID identifies the
 * client program.
 */
struct program *turns_attach (struct turns *turns, struct program_id id);
/* Records that a connection of the program has ended.  CLOSED is true if the
 * program has sent NBD_CMD_DISC.
 */
void turns_detach (struct turns *turns, struct program *program, bool closed,
                   uint64_t now_ms);
/* Forgets client processes that have exited and have no connection left.  Call
 * this before turns_attach.
 */
void turns_forget_ended (struct turns *turns,
                         bool (*is_alive) (struct program_id id));

/* Lets absent writers and an unused announcement expire.  HAS_SILENT_CLIENT is
 * true if a client is connected, but has not sent a request yet.
 */
void turns_tick (struct turns *turns, bool has_silent_client, uint64_t now_ms);

/* Returns true if the current turn (the fencing token) is still in use: an
 * unfenced client process is connected or may reconnect, or has left writes.
 */
bool turns_is_used (const struct turns *turns);
/* Returns a client process that is connected and not fenced, or NULL. */
const struct program *turns_user (const struct turns *turns);

/* May a request of the client process PROGRAM be sent?  The caller must also
 * check that the live session was opened with the current turns->version.
 */
bool turns_may_send (const struct turns *turns, const struct program *program);

enum turns_verdict {
  TURNS_WRITE,   /* the program is the writer of this proxy */
  TURNS_WAIT,    /* another program of this proxy is */
  TURNS_REFUSED, /* another program, here or elsewhere, has kept the volume */
};

/* Decides on a write of PROGRAM.  Repeat the call while the write cannot be
 * sent.
 */
enum turns_verdict turns_write (struct turns *turns, struct program *program,
                                uint64_t now_ms);
/* Like turns_may_send, and needed in addition for a write. */
bool turns_may_write (const struct turns *turns, const struct program *program);
/* Records that a write of PROGRAM has succeeded. */
void turns_wrote (struct turns *turns, struct program *program);
/* May a write of PROGRAM be answered early?  A program that never flushes may
 * rely on the answer alone.
 */
bool turns_may_promise (const struct turns *turns,
                        const struct program *program);
/* Sets turns->owes. */
void turns_owe (struct turns *turns, bool owes);

/* Must the node keep the volume for this proxy? */
static inline bool
turns_is_writing (const struct turns *turns)
{
  return turns->writing || turns->owes;
}

/* Returns the program that writes through this proxy, or NULL. */
const struct program *turns_writer (const struct turns *turns);
/* Announces that the next writer on this host continues a running one. */
void turns_announce (struct turns *turns, uint64_t now_ms);

/* Requests a change of the holder (the host that may write).  The request is
 * sent in the next handshake.  If CLAIM is TAKE or FENCE, this proxy's unfenced
 * client processes get a new turn (fencing token).
 *
 * Nothing shows that a TCP client has exited.  So this call forgets those that
 * are not connected.
 */
void turns_claim (struct turns *turns, enum export_claim claim);
/* Like turns_claim with TAKE, but a rival keeps the volume. */
void turns_try (struct turns *turns);
/* Is the rival of the live session running, and has it been at REFUSAL_MS? */
bool turns_rival_stays (const struct turns *turns, uint64_t refusal_ms);
/* Is it time to ask the node again about the rival? */
bool turns_rival_is_due (const struct turns *turns, uint64_t now_ms);

/* Fills ASK for the handshake of the next session.  Returns turns->version. */
uint64_t turns_ask (const struct turns *turns, struct export_ask *ask);
/* Has a turn ended, and the next one not begun?  Then the caller must give up
 * its unflushed writes before it calls turns_accepted.  Their programs have
 * ended or are fenced.  If they were sent again with the new turn, they could
 * overwrite what another host has written in between.
 */
bool turns_has_ended (const struct turns *turns);
/* Records that a node accepted a session.  VERSION is what turns_ask returned
 * for that session.  TURN is the fencing token that the node assigned, or 0 if
 * the node does not use clients=one.  RIVAL is from its description.
 *
 * Returns true if the current turn continues with a new number, as after
 * duetctl take.  Then the caller must record the session's generation, as for
 * an answer (last-served.h).  The node may have missed another host's writes,
 * and the new number may be above that host's.  If the node's copy is
 * discarded, only the generation shows that this proxy's programs and unflushed
 * writes are outdated.
 */
bool turns_accepted (struct turns *turns, uint64_t version, uint64_t turn,
                     enum export_rival rival, uint64_t now_ms);
/* Records that the proxy knows the generation of the live session. */
void turns_served (struct turns *turns);
/* Fences all client processes of this proxy that have read or written, and
 * requests a new turn.
 */
void turns_fence_all (struct turns *turns);
/* Calls turns_fence_all, because a node permanently refused the proxy's turn.
 * VERSION is what turns_ask returned for the refused handshake.  Returns false
 * and does nothing if VERSION is outdated or the proxy has no turn.
 */
bool turns_fenced (struct turns *turns, uint64_t version);

/* If turns_is_due returns true, the caller must write the turn file
 * (turnfile.h).  Once the file is durable, call turns_saved.  NUMBER is the
 * value of turns->change in the state that was written.
 */
bool turns_is_due (const struct turns *turns);
void turns_saved (struct turns *turns, uint64_t number);

#endif /* DUET_TURNS_H */
