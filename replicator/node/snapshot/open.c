/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * open.c: reads the snapshots at the start.
 *
 * A snapshot that cannot be read now is lost, and this is recorded durably.
 * The snapshot might be readable again at the next start.  But it would then
 * lack the old content of the blocks that were overwritten in the meantime.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fileio.h"
#include "internal.h"
#include "store/store.h"

static bool
is_in_chain (struct snapshots *snapshots, uint64_t id)
{
  return chain_find (&snapshots->chain, id) < snapshots->chain.count;
}

static bool
needs_twin (struct snapshots *snapshots, uint64_t id)
{
  return snapshots->has_twins && (id == 0 || is_in_chain (snapshots, id));
}

static bool
is_never_needed (struct snapshots *snapshots, uint64_t id)
{
  (void) snapshots;
  (void) id;
  return false;
}

/* Opens the file of entry I.  GROUP has the pieces of the older entries of the
 * same group.  See struct piece_file_opening for KEEPS_WRONG.
 */
static int
open_file (struct snapshots *snapshots, const struct chain *chain, uint32_t i,
           const struct piece_set *group, bool keeps_wrong)
{
  struct snapshot *snapshot = chain->entries[i].snapshot;
  char *path = folder_path (snapshots, snapshot->label.id, FOLDER_OLD);
  char *twin = folder_twin (snapshots, snapshot->label.id);

  snapshot->is_inexact = folder_has (snapshots, snapshot->label.id, FOLDER_NEW);
  const struct piece_file_opening opening = {
    .id = snapshot->label.id,
    .size = snapshot->size,
    .content = chain_is_read_through (chain, i),
    .unused = group,
    /* These are the files to which pieces may have been added last. */
    .sync = i + 1 == chain->count || !chain_is_head (chain, i + 1) ||
      snapshot->is_inexact,
    .keeps_wrong = keeps_wrong,
    .twin = twin,
  };

  snapshot->file = piece_file_open (path, &opening, &snapshot->pieces);
  free (twin);
  free (path);
  if (snapshot->file == NULL)
    return -1;
  snapshot->has_content = opening.content &&
    !piece_file_lacks_content (snapshot->file);
  return 0;
}

/* Marks entry I and all older ones as lost, because they need its file. */
static void
lose_up_to (struct snapshots *snapshots, struct chain *chain, uint32_t i,
            char *why, size_t why_size)
{
  const struct snapshot_label *label = &chain->entries[i].snapshot->label;
  int error = errno;
  char *path = folder_path (snapshots, label->id, FOLDER_OLD);

  snprintf (why, why_size,
            "%s: %s: the snapshot \"%s\" and all that are older are lost", path,
            fileio_error (error, path), label->name);
  free (path);
  chain_lose (chain, i + 1, error);
}

/* Where the pieces of entry I came from: the newer files, or the volume. */
struct source {
  struct store *store;
  const struct chain *chain;
  uint32_t i;
};

static int
read_source (void *opaque, void *buffer, uint64_t length, uint64_t offset)
{
  const struct source *source = opaque;
  uint64_t wrong;

  for (uint32_t i = source->i + 1; i < source->chain->count; i++) {
    const struct snapshot *newer = source->chain->entries[i].snapshot;

    if (piece_set_has (&newer->pieces, offset / SNAPSHOT_PIECE))
      return piece_file_read (newer->file, buffer, length, offset, &wrong);
  }
  return store_read (source->store, buffer, offset, length);
}

/* Opens the file of entry I again without the batch that a crash has torn. */
static int
cut_torn_batch (struct snapshots *snapshots, const struct chain *chain,
                uint32_t i)
{
  struct snapshot *snapshot = chain->entries[i].snapshot;
  struct piece_set group = { 0 };

  if (!piece_file_is_torn (snapshot->file, read_source,
                           &(struct source){ snapshots->store, chain, i }))
    return 0;
  for (uint32_t j = i; j > 0 && !chain_is_head (chain, j); j--)
    piece_set_add_set (&group, &chain->entries[j - 1].snapshot->pieces, 0,
                       NO_PIECE);
  piece_file_close (snapshot->file);
  piece_set_clear (&snapshot->pieces);
  int r = open_file (snapshots, chain, i, &group, false);

  piece_set_clear (&group);
  return r;
}

static void
open_files (struct snapshots *snapshots, char *why, size_t why_size)
{
  struct chain *draft = index_begin (snapshots);
  struct piece_set group = { 0 };

  for (uint32_t i = 0; i < draft->count; i++) {
    if (chain_is_head (draft, i))
      piece_set_clear (&group);
    else if (i > 0)
      piece_set_add_set (&group, &draft->entries[i - 1].snapshot->pieces, 0,
                         NO_PIECE);
    if (draft->entries[i].error == 0 &&
        open_file (snapshots, draft, i, &group, true) == -1)
      lose_up_to (snapshots, draft, i, why, why_size);
  }
  piece_set_clear (&group);
  for (uint32_t i = draft->count; i-- > 0 && draft->entries[i].error == 0;)
    if (cut_torn_batch (snapshots, draft, i) == -1)
      lose_up_to (snapshots, draft, i, why, why_size);
  if (why[0] != '\0')
    index_save (snapshots);
  index_publish_locked (snapshots);
  index_end (snapshots);
}

/* Deletes the index, so that these snapshots can never be used again. */
static void
forget_all (struct snapshots *snapshots, char *why, size_t why_size)
{
  if (errno == ESTALE)
    snprintf (why, why_size,
              "%s: the snapshots there belong to another copy, which was here "
              "before, and are lost with it",
              snapshots->folder);
  else
    snprintf (why, why_size,
              "%s: the list of snapshots cannot be read (%s): they are lost",
              snapshots->folder,
              errno == EINVAL ? "it is damaged" : strerror (errno));
  index_forget (snapshots);
  folder_clean (snapshots, FOLDER_NEW, is_never_needed);
}

static int
before_write (void *snapshots, uint64_t offset, uint64_t length, bool zeros)
{
  const struct snapshot_write write = { offset, length, zeros };

  return snapshots_any (snapshots)
    ? snapshots_before_writes (snapshots, &write, 1)
    : 0;
}

static bool
make_room (void *snapshots)
{
  return snapshots_make_room (snapshots);
}

struct snapshots *
snapshots_open (struct store *store, const struct snapshots_config *config,
                char *why, size_t why_size)
{
  struct snapshots *snapshots = calloc (1, sizeof *snapshots);

  why[0] = '\0';
  if (snapshots == NULL)
    return NULL;
  if (asprintf (&snapshots->folder, FOLDER_NAME, config->beside) == -1) {
    free (snapshots);
    return NULL;
  }
  snapshots->store = store;
  snapshots->node = config->node;
  snapshots->when_full = config->when_full;
  snapshots->has_twins = config->is_alone;
  snapshots->index = -1;
  snapshots->last_waiter = &snapshots->first_waiter;
  pthread_mutex_init (&snapshots->turnstile, NULL);
  pthread_mutex_init (&snapshots->command, NULL);
  pthread_mutex_init (&snapshots->index_lock, NULL);
  pthread_mutex_init (&snapshots->lock, NULL);
  pthread_cond_init (&snapshots->copied, NULL);
  pthread_cond_init (&snapshots->stepped, NULL);
  if (index_open (snapshots) == 0)
    open_files (snapshots, why, why_size);
  else if (errno != ENOENT && errno != ENOTDIR)
    forget_all (snapshots, why, why_size);
  if (void_open (snapshots) && why[0] == '\0')
    snprintf (why, why_size,
              "the data was changed or restored: " SNAPSHOT_VOID_TEXT);
  /* A crash can leave files that the index does not list. */
  folder_clean (snapshots, FOLDER_OLD, is_in_chain);
  folder_clean (snapshots, FOLDER_LIMIT, is_in_chain);
  folder_clean (snapshots, FOLDER_TWIN, needs_twin);
  snapshots->may_have_partial = true;
  store_set_guard (store,
                   &(struct store_guard){ before_write, make_room, snapshots });
  return snapshots;
}

void
snapshots_close (struct snapshots *snapshots)
{
  if (snapshots == NULL)
    return;
  store_set_guard (snapshots->store, NULL);
  /* After a failed write, the index may list the prepared snapshot. */
  if (snapshots->prepared != NULL && !snapshots->index_is_unsure)
    folder_remove_all (snapshots, snapshots->prepared->label.id);
  chain_put (snapshots->prepared);
  for (uint32_t i = 0; i < snapshots->chain.count; i++)
    chain_put (snapshots->chain.entries[i].snapshot);
  if (snapshots->index != -1)
    close (snapshots->index);
  pthread_cond_destroy (&snapshots->stepped);
  pthread_cond_destroy (&snapshots->copied);
  pthread_mutex_destroy (&snapshots->lock);
  pthread_mutex_destroy (&snapshots->index_lock);
  pthread_mutex_destroy (&snapshots->command);
  pthread_mutex_destroy (&snapshots->turnstile);
  free (snapshots->folder);
  free (snapshots);
}
