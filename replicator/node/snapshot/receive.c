/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * receive.c: fetches a snapshot from the peer.  plan.c chooses it, and
 * install.c links it into the chain.
 *
 * The pieces go to the file ID.new.  Each piece has the snapshot's own content,
 * whatever the base is.  So the file stays valid after any interruption, and
 * the next attempt fetches only the pieces that it does not have.
 *
 * The volume cannot be a base, because clients keep writing to it.  So this
 * node first takes a hidden snapshot, the barrier, at an instant when both
 * copies are equal.  From then on, the peer's list of changes has every piece
 * in which the wanted snapshot differs from the barrier.  On disk, the barrier
 * is a deleted snapshot, so it disappears by itself after a crash.
 *
 * Receiving never makes the disk nearly full, because a full disk harms the
 * volume or the other snapshots.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "difference.h"
#include "base/fileio.h"

enum {
  /* A batch ends after this time, or at this multiple of the usual size.  No
   * client waits for it.
   */
  BATCH_MS = 1000,
  BATCH_FACTOR = 16,
};

struct receive {
  struct snapshots *snapshots;
  const struct snapshot_peer *peer;
  struct plan plan;
  uint64_t before; /* plan.base, or the barrier */
  struct snapshot *snapshot;
  /* With PLAN_REPAIR, the present file, and its count of damaged pieces. */
  struct snapshot *damaged;
  uint64_t damaged_count;
  uint64_t batch_ms; /* when the batch began */
  uint32_t batch_data;
};

static int
ask (const struct receive *receive, bool content, struct piece_range pieces,
     struct difference *answer)
{
  uint64_t id = receive->plan.info.label.id;
  const struct difference_request request = {
    .interval = { id, receive->plan.base },
    .newest = receive->peer->newest,
    .content = content ? id : 0,
    .pieces = pieces,
  };

  if (difference_ask (receive->peer, &request, answer) == -1)
    return -1;
  return result_of (answer->state == receive->plan.info.state ? 0 : ESTALE);
}

/* ------------------------------------------------------------ the pieces */

/* Moves pieces->first to the first changed piece that the file does not have.
 */
static int
skip_present (const struct receive *receive, struct piece_range *pieces)
{
  struct difference answer;
  const uint8_t *content;
  int r;

  while (pieces->first < pieces->end) {
    if (ask (receive, false, *pieces, &answer) == -1)
      return -1;
    while ((r = difference_next (&answer, &pieces->first, &content)) == 1)
      if (!piece_set_has (&receive->snapshot->pieces, pieces->first))
        return 0;
    if (r == -1)
      return -1;
    pieces->first = answer.next;
  }
  return 0;
}

static int
end_batch (struct receive *receive)
{
  int r = batch_end (receive->snapshots, receive->snapshot, 0);

  receive->batch_ms = clock_ms ();
  receive->batch_data = 0;
  return r;
}

/* CONTENT is NULL if the peer cannot read the piece.  The file that the new one
 * replaces may still have it.
 */
static int
put_piece (const struct receive *receive, uint64_t piece,
           const uint8_t *content)
{
  struct piece_file *file = receive->snapshot->file;
  uint8_t own[SNAPSHOT_PIECE];

  if (!receive->plan.content)
    return piece_file_put (file, piece, NULL);
  if (content == NULL && receive->plan.kind != PLAN_INSERT &&
      read_piece (receive->snapshots, receive->plan.info.label.id,
                  READ_RELEASED, piece, own) == 0)
    content = own;
  return content != NULL ? piece_file_put (file, piece, content)
                         : piece_file_put_damaged (file, piece);
}

static int
store_answer (struct receive *receive, struct difference *answer)
{
  struct piece_file *file = receive->snapshot->file;
  const uint8_t *content;
  uint64_t piece;
  int r;

  if (space_measure (receive->snapshots).spare_bytes <
      (size_t) (answer->end - answer->at))
    return result_of (ENOSPC);
  while ((r = difference_next (answer, &piece, &content)) == 1) {
    if (put_piece (receive, piece, content) == -1)
      return batch_end (receive->snapshots, receive->snapshot, -1);
    receive->batch_data += content != piece_file_zeros;
    if ((piece_file_batched (file) == PIECE_FILE_BATCH ||
         receive->batch_data >=
           BATCH_FACTOR * batch_pieces (receive->snapshots) ||
         clock_ms () >= receive->batch_ms + BATCH_MS) &&
        end_batch (receive) == -1)
      return -1;
  }
  return r;
}

static int
fetch_range (struct receive *receive, struct piece_range pieces)
{
  struct difference answer;

  for (; pieces.first < pieces.end; pieces.first = answer.next)
    if (ask (receive, receive->plan.content, pieces, &answer) == -1 ||
        store_answer (receive, &answer) == -1)
      return -1;
  return 0;
}

/* After an error, the pieces that have arrived are kept for the next attempt.
 */
static int
fetch_pieces (struct receive *receive)
{
  const struct piece_set *present = &receive->snapshot->pieces;
  struct piece_range left = { 0, pieces_in (receive->snapshot->size) };
  int r = 0, error;

  receive->batch_ms = clock_ms ();
  while (r == 0 && left.first < left.end) {
    if (piece_set_next (present, left.first) != NO_PIECE)
      r = skip_present (receive, &left);
    uint64_t end = least (piece_set_next (present, left.first), left.end);

    if (r == 0)
      r = fetch_range (receive, (struct piece_range){ left.first, end });
    left.first = end;
  }
  error = r == 0 ? 0 : errno;
  return end_batch (receive) == -1 ? -1 : result_of (error);
}

/* -------------------------------------------------------------- the file */

/* Opens the file of an earlier attempt if it fits, or creates a new one. */
static int
open_partial (struct receive *receive, uint64_t size)
{
  const struct plan *plan = &receive->plan;
  const struct piece_file_opening opening = {
    .id = plan->info.label.id, .size = size, .content = true, .sync = true
  };
  struct snapshot *snapshot = chain_new_snapshot (&plan->info.label, size);

  receive->snapshot = snapshot;
  if (snapshot == NULL)
    return -1;
  char *path = folder_path (receive->snapshots, opening.id, FOLDER_NEW);

  snapshot->limit = plan->info.size < size ? plan->info.size : 0;
  snapshot->has_content = plan->content;
  snapshot->file = piece_file_open (path, &opening, &snapshot->pieces);
  if (snapshot->file == NULL ||
      (plan->content && piece_file_lacks_content (snapshot->file))) {
    piece_file_close (snapshot->file);
    piece_set_clear (&snapshot->pieces);
    snapshot->file = piece_file_new (path, NULL, opening.id, size);
  }
  free (path);
  return snapshot->file != NULL ? 0 : -1;
}

/* Asks for no piece, to learn the sizes and whether the peer has the content.
 */
static int
probe (struct receive *receive, struct difference *answer)
{
  const struct piece_range none = { 0, 0 };
  struct plan *plan = &receive->plan;
  int r = ask (receive, plan->content, none, answer);

  if (r == -1 && errno == ENODATA && plan->kind == PLAN_INSERT &&
      plan->info.state == SNAPSHOT_RELEASED) {
    plan->content = false;
    r = ask (receive, false, none, answer);
  }
  return r;
}

/* A repair fetches the whole file, so it begins only if the peer can read one
 * of the damaged pieces.  Otherwise this fails with ENODATA.
 */
static int
probe_damaged (const struct receive *receive)
{
  struct piece_file *file = receive->damaged->file;
  struct difference answer;
  const uint8_t *content;
  uint64_t found;

  for (uint64_t piece = piece_file_next_damaged (file, 0); piece != NO_PIECE;
       piece = piece_file_next_damaged (file, piece + 1)) {
    struct piece_range one = { piece, piece + 1 };
    int r = ask (receive, true, one, &answer) == 0
      ? difference_next (&answer, &found, &content)
      : -1;

    /* If the peer does not list the piece, the new file does not need it. */
    if (r != 1 || content != NULL)
      return r == -1 ? -1 : 0;
  }
  return result_of (ENODATA);
}

/* ----------------------------------------------------------- the barrier */

static int
raise_barrier (struct receive *receive)
{
  struct snapshots *snapshots = receive->snapshots;

  receive->before = receive->peer->barrier_id;
  chain_lock_command (snapshots);
  snapshots->awaited_barrier = receive->before;
  /* An error is ignored, because snapshots_barrier repeats this step. */
  commands_prepare (snapshots, receive->before);
  chain_unlock_command (snapshots);
  return receive->peer->barrier (receive->peer->opaque, receive->before);
}

/* --------------------------------------------------------- one snapshot */

static int
fetch (struct receive *receive)
{
  struct snapshots *snapshots = receive->snapshots;
  const struct plan *plan = &receive->plan;
  struct difference answer;
  uint64_t size;

  if (probe (receive, &answer) == -1 || index_ensure (snapshots) == -1 ||
      (plan->kind == PLAN_REPAIR && probe_damaged (receive) == -1))
    return -1;
  /* If both lists are inexact, only one node corrects its list.  Otherwise the
   * nodes could swap them.
   */
  if (plan->kind == PLAN_CORRECT && answer.inexact_node > snapshots->node)
    return result_of (ENODATA);
  if (space_measure (snapshots).spare_bytes +
        folder_disk_bytes (snapshots, plan->info.label.id, FOLDER_NEW) <=
      (plan->content ? answer.disk_bytes : 0))
    return result_of (ENOSPC);
  if (plan->kind == PLAN_INSERT || plan->kind == PLAN_REPAIR)
    receive->peer->began (receive->peer->opaque, &plan->info.label);
  receive->before = plan->base;
  if (plan->base == 0 && raise_barrier (receive) == -1)
    return -1;
  size = install_size (snapshots, plan, receive->before, answer.size);
  if (size == 0 || open_partial (receive, size) == -1 ||
      fetch_pieces (receive) == -1)
    return -1;
  return install_snapshot (snapshots, plan, receive->before, receive->snapshot);
}

static bool
is_inexact (struct snapshots *snapshots, uint64_t id)
{
  const struct chain *chain = &snapshots->chain;

  pthread_mutex_lock (&snapshots->lock);
  uint32_t i = chain_find (chain, id);
  bool inexact = i < chain->count && chain->entries[i].snapshot->is_inexact;

  pthread_mutex_unlock (&snapshots->lock);
  if (inexact)
    snapshots->may_have_partial = true;
  return inexact;
}

/* Deletes the files of earlier attempts.  The caller holds "command". */
static void
remove_partial (struct snapshots *snapshots)
{
  if (!snapshots->may_have_partial)
    return;
  snapshots->may_have_partial = false;
  folder_clean (snapshots, FOLDER_NEW, is_inexact);
}

static bool
begin (struct receive *receive)
{
  struct snapshots *snapshots = receive->snapshots;

  chain_lock_command (snapshots);
  pthread_mutex_lock (&snapshots->lock);
  bool found = plan_next (&snapshots->chain, receive->peer, &receive->plan);

  if (found && receive->plan.kind == PLAN_REPAIR) {
    uint32_t i = chain_find (&snapshots->chain, receive->plan.info.label.id);

    receive->damaged = chain_hold (snapshots->chain.entries[i].snapshot);
    receive->damaged_count = damage_count_pieces (receive->damaged);
  }
  pthread_mutex_unlock (&snapshots->lock);
  snapshots->keeps_released = found && receive->plan.kind != PLAN_CORRECT;
  if (found) {
    snapshots->incoming = receive->plan.info.label.id;
    snapshots->may_have_partial = true;
  }
  else
    remove_partial (snapshots);
  chain_unlock_command (snapshots);
  return found;
}

/* Lets the barrier become an ordinary deleted snapshot.  If GIVES_UP is true,
 * this node keeps its own file of the snapshot, and does not ask again.
 */
static void
finish (const struct receive *receive, bool gives_up)
{
  struct snapshots *snapshots = receive->snapshots;
  const struct chain *chain = &snapshots->chain;

  chain_lock_command (snapshots);
  pthread_mutex_lock (&snapshots->lock);
  uint32_t barrier = chain_find (chain, snapshots->awaited_barrier);
  uint32_t i = chain_find (chain, receive->plan.info.label.id);

  if (barrier < chain->count)
    chain->entries[barrier].snapshot->is_barrier = false;
  chain_update_any (snapshots);
  if (gives_up && receive->plan.kind == PLAN_REPAIR)
    receive->damaged->hopeless_count = receive->damaged_count;
  else if (gives_up && i < chain->count) {
    chain->entries[i].snapshot->peer_lacks_content |= receive->plan.kind ==
      PLAN_REFILL;
    chain->entries[i].snapshot->is_inexact = false;
  }
  pthread_mutex_unlock (&snapshots->lock);
  snapshots->awaited_barrier = snapshots->incoming = 0;
  chain_unlock_command (snapshots);
}

int
snapshots_receive (struct snapshots *snapshots,
                   const struct snapshot_peer *peer)
{
  struct receive receive = { .snapshots = snapshots, .peer = peer };

  if (!begin (&receive))
    return 0;
  int error = fetch (&receive) == 0 ? 0 : errno;
  bool gives_up = error == ENODATA && receive.plan.kind != PLAN_INSERT;

  if (fileio_is_full (error))
    folder_empty (snapshots, receive.plan.info.label.id, FOLDER_NEW);
  finish (&receive, gives_up);
  chain_put (receive.snapshot);
  chain_put (receive.damaged);
  return error == 0 || gives_up ? 1 : result_of (error);
}

void
snapshots_pause_receiving (struct snapshots *snapshots)
{
  chain_lock_command (snapshots);
  snapshots->keeps_released = false;
  if (snapshots->may_have_partial && space_measure (snapshots).spare_bytes == 0)
    remove_partial (snapshots);
  chain_unlock_command (snapshots);
}
