/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * install.c: links a received snapshot into the chain.
 *
 * The new file has every piece in which the snapshot differs from its
 * successor.  Older snapshots are read through the new file, too.  They must
 * not see its pieces, so the preceding head first gets its own content of each
 * piece that its group does not have.  That head then lists changes that were
 * made after the new snapshot.  An empty file ID.new records that its list is
 * inexact, until the head has been fetched again.
 *
 * A file that replaces the file of the same snapshot is valid in the same
 * place.  So a rename is enough.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "internal.h"

struct install {
  struct snapshots *snapshots;
  const struct plan *plan;
  uint64_t before;
  struct snapshot *snapshot;
  /* The following fields are valid while "command" is held. */
  uint32_t at;            /* index of the entry "before" */
  uint32_t head;          /* index of the preceding head */
  struct snapshot *older; /* its snapshot, or NULL */
  bool older_content;
  /* The head with the id "extended" has all necessary pieces up to "next". */
  uint64_t extended, next;
};

/* Finds the place in front of the entry with the id BEFORE.  Returns an errno,
 * or 0.
 */
static int
find_place (const struct chain *chain, const struct plan *plan, uint64_t before,
            uint32_t *at)
{
  uint32_t same = chain_find (chain, plan->info.label.id);

  *at = chain_find (chain, before);
  if (*at == chain->count || !chain_is_head (chain, *at) ||
      chain->entries[*at].error != 0)
    return ESTALE;
  if (plan->content && !chain_has_content (chain, *at))
    return ENODATA;
  if (plan->kind != PLAN_INSERT)
    return same + 1 == *at && chain->entries[same].state <= SNAPSHOT_RELEASED &&
        (plan->content || !chain_wants_content (chain, same))
      ? 0
      : ESTALE;
  if (same < chain->count)
    return chain->entries[same].state == SNAPSHOT_LOST ? 0 : ESTALE;
  return chain_find_name (chain, plan->info.label.name) == chain->count &&
      chain_has_slot (chain)
    ? 0
    : ESTALE;
}

/* The sizes of the files must not decrease along the chain. */
static uint64_t
size_at (const struct chain *chain, const struct plan *plan, uint32_t at,
         uint64_t size)
{
  uint64_t smallest = at > 0 ? chain->entries[at - 1].snapshot->size : 0;

  return plan->kind != PLAN_INSERT || size < smallest
    ? smallest
    : least (size, chain->entries[at].snapshot->size);
}

uint64_t
install_size (struct snapshots *snapshots, const struct plan *plan,
              uint64_t before, uint64_t peer_size)
{
  uint64_t size = 0;
  uint32_t at;

  pthread_mutex_lock (&snapshots->lock);
  int error = find_place (&snapshots->chain, plan, before, &at);

  if (error == 0)
    size = size_at (&snapshots->chain, plan, at, peer_size);
  pthread_mutex_unlock (&snapshots->lock);
  errno = error != 0 ? error : EPROTO;
  return size >= plan->info.size ? size : 0;
}

static int
locate (struct install *install)
{
  struct snapshots *snapshots = install->snapshots;
  const struct chain *chain = &snapshots->chain;
  uint64_t size = install->snapshot->size;

  pthread_mutex_lock (&snapshots->lock);
  int error = find_place (chain, install->plan, install->before, &install->at);

  if (error == 0 &&
      (snapshots->incoming != install->snapshot->label.id ||
       size_at (chain, install->plan, install->at, size) != size))
    error = ESTALE;
  install->older = NULL;
  if (error == 0 && install->plan->kind == PLAN_INSERT &&
      (install->head = chain_head_before (chain, install->at)) < chain->count) {
    install->older = chain->entries[install->head].snapshot;
    install->older_content = chain_wants_content (chain, install->head);
  }
  pthread_mutex_unlock (&snapshots->lock);
  return result_of (error);
}

/* ---------------------------------------------------- the preceding head */

int
install_mark_inexact (struct snapshots *snapshots, struct snapshot *snapshot)
{
  char *path = folder_path (snapshots, snapshot->label.id, FOLDER_NEW);
  int fd = open (path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY, 0600);

  free (path);
  snapshots->may_have_partial = true;
  pthread_mutex_lock (&snapshots->lock);
  snapshot->is_inexact = true;
  pthread_mutex_unlock (&snapshots->lock);
  return fd == -1 ? -1 : close (fd);
}

/* Returns the next piece from PIECE on that the head needs, or NO_PIECE. */
static uint64_t
next_uncovered (const struct install *install, uint64_t piece)
{
  uint64_t end = pieces_in (install->older->size), before;

  do {
    before = piece_set_next (&install->snapshot->pieces, piece);
    pthread_mutex_lock (&install->snapshots->lock);
    piece = chain_next_gap (&install->snapshots->chain, install->head,
                            install->at, (struct piece_range){ before, end });
    pthread_mutex_unlock (&install->snapshots->lock);
  } while (piece != before && piece < end);
  return piece < end ? piece : NO_PIECE;
}

static int
fill_batch (struct install *install)
{
  struct snapshot *older = install->older;
  uint32_t most = install->older_content ? batch_pieces (install->snapshots)
                                         : PIECE_FILE_BATCH;
  uint8_t buffer[SNAPSHOT_PIECE];

  if (install->older_content &&
      space_measure (install->snapshots).spare_bytes == 0)
    return result_of (ENOSPC);
  for (; install->next != NO_PIECE && most > 0; most--) {
    if (install->older_content &&
        read_piece (install->snapshots, older->label.id, READ_UNCHECKED,
                    install->next, buffer) == -1) {
      if (!damage_is_local (install->snapshots, errno) ||
          piece_file_put_damaged (older->file, install->next) == -1)
        return -1;
    }
    else if (piece_file_put (older->file, install->next,
                             install->older_content ? buffer : NULL) == -1)
      return -1;
    install->next = next_uncovered (install, install->next + 1);
  }
  return 0;
}

/* Adds one batch to the preceding head.  Returns 1 if the head needs nothing
 * more, 0 after a batch, or -1.
 */
static int
extend_older (struct install *install)
{
  struct snapshot *older = install->older;

  if (older == NULL)
    return 1;
  if (install->extended != older->label.id) {
    if (install_mark_inexact (install->snapshots, older) == -1)
      return -1;
    install->extended = older->label.id;
    install->next = 0;
  }
  if (install->next != NO_PIECE)
    install->next = next_uncovered (install, install->next);
  if (install->next == NO_PIECE)
    return 1;
  pthread_mutex_lock (&older->adding);
  int r = batch_end (install->snapshots, older, fill_batch (install));

  pthread_mutex_unlock (&older->adding);
  return r;
}

/* ------------------------------------------------------------- the entry */

static int
rename_file (const struct install *install)
{
  uint64_t id = install->snapshot->label.id;
  char *from = folder_path (install->snapshots, id, FOLDER_NEW);
  char *to = folder_path (install->snapshots, id, FOLDER_OLD);
  int r = rename (from, to);

  free (from);
  free (to);
  return r;
}

/* Lets the draft replace the chain.  The new snapshot inherits the readers of
 * REPLACED, which may be NULL.
 */
static void
publish (const struct install *install, struct snapshot *replaced)
{
  struct snapshots *snapshots = install->snapshots;

  pthread_mutex_lock (&snapshots->lock);
  if (replaced != NULL) {
    install->snapshot->readers = replaced->readers;
    install->snapshot->blocked = replaced->blocked;
  }
  chain_hold (install->snapshot);
  index_publish_locked (snapshots);
  pthread_mutex_unlock (&snapshots->lock);
}

/* Sets *REPLACED to a lost snapshot with the same id, or leaves it. */
static int
insert_entry (const struct install *install, struct snapshot **replaced)
{
  struct snapshots *snapshots = install->snapshots;
  uint64_t id = install->snapshot->label.id;
  struct chain *draft = index_begin (snapshots);
  uint32_t same = chain_find (draft, id), at = install->at;
  struct snapshot *lost = NULL;
  int r = result_of (draft->entries[at].error != 0 ? ESTALE : 0);

  if (same < draft->count) {
    lost = draft->entries[same].snapshot;
    chain_remove (draft, same);
    at--;
  }
  chain_insert (draft, at,
                (struct entry){ install->snapshot, install->plan->info.state, 0,
                                install->plan->info.is_void });
  if (r == 0 &&
      (folder_write_limit (snapshots, install->snapshot) == -1 ||
       rename_file (install) == -1 || folder_sync (snapshots) == -1 ||
       index_save (snapshots) == -1))
    r = -1;
  if (r == 0)
    publish (install, *replaced = lost);
  index_end (snapshots);
  int error = errno;

  if (r == -1 && index_ensure (snapshots) == 0)
    folder_remove_all (snapshots, id);
  errno = error;
  return r;
}

static int
replace_file (const struct install *install, struct snapshot **replaced)
{
  struct snapshots *snapshots = install->snapshots;
  struct entry *entry = &index_begin (snapshots)->entries[install->at - 1];
  int r = entry->error != 0 ? result_of (ESTALE) : rename_file (install);
  /* Later pieces go to the new file, so it must be the one that survives. */
  int sync_error = r == 0 && folder_sync (snapshots) == -1 ? errno : 0;

  if (r == 0) {
    *replaced = entry->snapshot;
    install->snapshot->limit = entry->snapshot->limit;
    entry->snapshot = install->snapshot;
    publish (install, *replaced);
  }
  index_end (snapshots);
  if (sync_error == 0)
    return r;
  space_lose_all (snapshots, sync_error);
  return result_of (sync_error);
}

int
install_snapshot (struct snapshots *snapshots, const struct plan *plan,
                  uint64_t before, struct snapshot *snapshot)
{
  struct install install = {
    .snapshots = snapshots, .plan = plan, .before = before, .snapshot = snapshot
  };
  struct snapshot *replaced = NULL;
  int r;

  do {
    chain_lock_command (snapshots);
    r = locate (&install) == 0 ? extend_older (&install) : -1;
    if (r == 1 &&
        (plan->kind == PLAN_INSERT ? insert_entry (&install, &replaced)
                                   : replace_file (&install, &replaced)) == -1)
      r = -1;
    chain_unlock_command (snapshots);
  } while (r == 0);
  chain_put (replaced);
  return r == 1 ? 0 : -1;
}
