/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-source.c: chooses the node from which a snapshot is read.
 */
#include <errno.h>

#include "base/clock.h"
#include "exportname.h"
#include "snapshot-source.h"

enum {
  RETRY_MS = 500,     /* pause between searches for a node with the snapshot */
  TIMEOUT_MS = 30000, /* time limit for finding a node */
  READ_TRIES = 3,     /* attempts to read one piece, for each node */
  BLOCK = 4096,
};

void
snapshot_source_name (struct snapshot_source *source, const char *name,
                      const char *since)
{
  snprintf (source->export, sizeof source->export, EXPORTNAME_SNAPSHOT "%s%s%s",
            name, since != NULL ? "/" : "", since != NULL ? since : "");
}

static int
look_for_backup (void *opaque, const char *name, const char *description)
{
  bool *found = opaque;

  *found |= name[0] == '\0' && strstr (description, "state=backup") != NULL;
  return 0;
}

/* Opens the snapshot on the node at URI.  Fails if it differs from the snapshot
 * that was opened earlier, or if ONLY_BACKUP is true and the node is not in the
 * state "backup".
 */
static bool
open_at (struct snapshot_source *source, const char *uri, bool only_backup)
{
  struct nbd_handle *nbd = nbd_reader_connect (uri);
  bool is_backup = false;
  CLEANUP_FREE char *identity = NULL;
  nbd_list_callback look = { .callback = look_for_backup,
                             .user_data = &is_backup };

  if (nbd == NULL)
    return false;
  source->answered = true;
  if ((!only_backup || (nbd_opt_list (nbd, look) != -1 && is_backup)) &&
      nbd_set_export_name (nbd, source->export) == 0 && nbd_opt_go (nbd) == 0)
    identity = nbd_get_export_description (nbd);
  char *suffix = identity != NULL ? strstr (identity, EXPORTNAME_VOID) : NULL;

  source->is_void = suffix != NULL;
  if (source->is_void)
    *suffix = '\0';
  if (identity != NULL && strstr (identity, " id=") != NULL &&
      (!source->is_void || source->accepts_void) &&
      (source->identity[0] == '\0' ||
       strcmp (source->identity, identity) == 0)) {
    snprintf (source->identity, sizeof source->identity, "%s", identity);
    source->nbd = nbd;
    source->connections++;
  }
  else
    nbd_close (nbd);
  return source->nbd != NULL;
}

/* Tries to open the snapshot on each node in turn, starting at index FIRST. */
static bool
open_from (struct snapshot_source *source, unsigned first, bool only_backup)
{
  const struct nbd_reader_backup_options *nodes = source->nodes;

  for (unsigned i = 0; i < nodes->from_count; i++) {
    source->node = (first + i) % nodes->from_count;
    if (open_at (source, nodes->from[source->node], only_backup))
      return true;
  }
  return false;
}

bool
snapshot_source_open (struct snapshot_source *source)
{
  return open_from (source, 0, true) || open_from (source, 0, false);
}

/* Reopens the snapshot after a failed read.  Tries the other node first, and
 * keeps trying all nodes for up to TIMEOUT_MS.
 */
static bool
open_again (struct snapshot_source *source)
{
  uint64_t began_ms = clock_ms ();

  nbd_close (source->nbd);
  source->nbd = NULL;
  while (!open_from (source, source->node + 1, false)) {
    if (clock_ms () - began_ms > TIMEOUT_MS)
      return false;
    run_sleep_ms (RETRY_MS);
  }
  return true;
}

bool
snapshot_source_read (struct snapshot_source *source, void *buffer,
                      uint64_t length, uint64_t offset)
{
  unsigned nodes = source->nodes->from_count;
  unsigned tries = READ_TRIES * nodes, disk_errors = 0;
  uint64_t half = (offset + length / 2 + BLOCK - 1) / BLOCK * BLOCK - offset;

  while (nbd_pread (source->nbd, buffer, length, offset, 0) == -1) {
    /* Each node may have lost another block of the range. */
    if (nbd_get_errno () == EIO && ++disk_errors >= nodes && nodes > 1 &&
        half > 0 && half < length)
      return snapshot_source_read (source, buffer, half, offset) &&
        snapshot_source_read (source, (char *) buffer + half, length - half,
                              offset + half);
    complain ("%s", nbd_get_error ());
    if (--tries == 0)
      return fail_with (false,
                        "no node can read the snapshot at offset %" PRIu64
                        ".  See the logs of the nodes.",
                        offset);
    if (!open_again (source))
      return fail_with (false, "no node that has the snapshot can be reached.");
  }
  return true;
}

void
snapshot_source_request (struct snapshot_source *source,
                         struct snapshot_source_piece *piece)
{
  piece->connection = source->connections;
  piece->cookie = nbd_aio_pread (source->nbd, piece->buffer, piece->length,
                                 piece->offset, NBD_NULL_COMPLETION, 0);
}

/* A piece is read again if it has failed, or if its connection is gone. */
bool
snapshot_source_receive (struct snapshot_source *source,
                         const struct snapshot_source_piece *piece)
{
  int result = piece->cookie != -1 && piece->connection == source->connections
    ? 0
    : -1;

  while (result == 0) {
    result = nbd_aio_command_completed (source->nbd, (uint64_t) piece->cookie);
    if (result == 0 && nbd_poll (source->nbd, -1) == -1)
      result = -1;
  }
  return result == 1 ||
    snapshot_source_read (source, piece->buffer, piece->length, piece->offset);
}

void
snapshot_source_close (struct snapshot_source *source)
{
  /* Without the request to disconnect, the node would log an error. */
  if (source->nbd != NULL)
    nbd_aio_disconnect (source->nbd, 0);
  nbd_close (source->nbd);
  source->nbd = NULL;
}
