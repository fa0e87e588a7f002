/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: finds, compares, opens and deletes the snapshots of one volume.
 */
#include "snapshot.h"
#include "duetctl/host/location.h"
#include "exportname.h"

bool
snapshot_is (const struct snapshot_item *snapshot, const char *word)
{
  return strcmp (snapshot->name, word) == 0 || strcmp (snapshot->id, word) == 0;
}

struct snapshot_list
snapshot_list (const char *path, const char *name, int *status)
{
  struct snapshot_list list = {};
  AUTO (snapshot_items, others) = {};

  *status = ask_for (path, REQUEST ("snapshots"), AS (snapshot_list, &list));
  for (size_t i = list.items.count; name != NULL && i-- > 0;)
    if (!snapshot_is (&list.items.at[i], name)) {
      vector_add (&others, list.items.at[i]);
      vector_remove (&list.items, i);
    }
  return list;
}

struct snapshot_changes
snapshot_ask_changes (const char *path, const char *from, const char *to,
                      int *status)
{
  struct snapshot_changes all = {};

  do {
    AUTO (snapshot_changes, part) = {};

    *status = ask_for (path, snapshot_changes_request (from, to, all.next),
                       AS (snapshot_changes, &part));
    if (part.next != 0 && part.next <= all.next) {
      *status = fail_with (EXIT_REFUSED, "the node's answer is invalid.");
      part.exists = false;
    }
    vector_foreach (range, part.ranges)
      vector_add (&all.ranges, *range);
    all.size_bytes = all.exists ? all.size_bytes : part.size_bytes;
    all.next = part.next;
    all.exists = part.exists;
  } while (all.exists && all.next != 0);
  if (!all.exists)
    snapshot_changes_clear (&all);
  return all;
}

uint64_t
snapshot_changed_bytes (const struct snapshot_changes *changes)
{
  uint64_t bytes = 0;

  vector_foreach (range, changes->ranges)
    bytes += range->length;
  return bytes;
}

struct nbd_handle *
snapshot_open_at (const char *uri, const char *start, const char *name)
{
  struct nbd_handle *nbd = nbd_reader_connect (uri);
  CLEANUP_FREE char *export = format_text ("%s%s", start, name);

  if (nbd != NULL && nbd_set_export_name (nbd, export) == 0 &&
      nbd_opt_go (nbd) == 0)
    return nbd;
  nbd_close (nbd);
  return NULL;
}

struct nbd_handle *
snapshot_open (const char *volume, const char *name)
{
  struct nbd_reader_backup_options nodes = { .name = NULL };
  struct nbd_handle *nbd = NULL;

  nbd_reader_find_nodes (&nodes, NULL, volume);
  for (unsigned i = 0; i < nodes.from_count && nbd == NULL; i++)
    nbd = snapshot_open_at (nodes.from[i], EXPORTNAME_SNAPSHOT, name);
  nbd_reader_free_nodes (&nodes);
  return nbd;
}

int
snapshot_check_readable (const char *path, const char *volume, const char *name)
{
  const char *advice = ".  Select another snapshot.";
  struct nbd_handle *nbd;
  bool is_there = false;
  int ignored;

  /* If this host's node is down, the other one may serve the snapshot. */
  complain_silence (true);
  AUTO (snapshot_list, found) = snapshot_list (path, name, &ignored);
  complain_silence (false);
  vector_foreach (snapshot, found.items) {
    if (snapshot->is_here && strcmp (snapshot->state, "kept") == 0)
      return EXIT_OK;
    is_there |= strcmp (snapshot->peer_state, "kept") == 0;
  }
  if ((nbd = snapshot_open (volume, name)) != NULL) {
    nbd_shutdown (nbd, 0);
    nbd_close (nbd);
    return EXIT_OK;
  }
  if (!units_is_connected (volume))
    advice = " on this host, and the other host is not connected.  Start"
             " that host, or repair the link.";
  else if (is_there)
    advice = " on this host, and the other host does not serve it.  "
             "Allow the volume's NBD port in the firewall.";
  return fail_with (EXIT_REFUSED, "%s has %s snapshot '%s'%s", volume,
                    found.items.count > 0 && !is_there ? "lost its" : "no",
                    name, advice);
}

/* Returns true if the command has succeeded at the peer of the node on PATH. */
static bool
delete_there (const char *path, const char *via, const char *volume,
              const char *what, const char *name)
{
  const char *const words[] = { "snapshot", what, "--", name, volume, NULL };
  CLEANUP_LOCATION struct location location = location_find (volume);
  AUTO (node_status, node) = ask_status_quietly (path);
  int copy = location_copy_of (&location, &node);
  const struct conf_node *peer = copy != -1 ? location.hosts[1 - copy] : NULL;

  if (peer != NULL && location_is_local (&location, 1 - copy))
    return run_quietly (WORDS ("/proc/self/exe", "snapshot", what,
                               "--peer-via=none", "--", name, volume)) ==
      EXIT_OK;
  if (peer != NULL && remote_reach (via, peer) == PEER_READY)
    return remote_run_quietly (via, peer, words) == EXIT_OK;
  if (peer != NULL)
    complain ("%s cannot be reached.  Its node will %s the snapshot when the "
              "nodes\nare connected again.",
              peer->name, what);
  return false;
}

/* A node passes the request to its peer, at once or when the peer is back.  But
 * a peer whose disk is full comes back only when it has room.  So the command
 * is also run on the host of a disconnected peer.
 */
struct snapshot_done
snapshot_delete (const char *path, const char *volume, const char *what,
                 const char *name, const char *peer_via, int *status)
{
  AUTO (snapshot_list, found) = snapshot_list (path, name, status);
  struct snapshot_done done = {};
  const char *id = name;

  if (found.items.count > 0) {
    *status = ask_for (path, snapshot_request (what, name),
                       AS (snapshot_done, &done));
    id = found.items.at[found.items.count - 1].id;
  }
  if (*status == EXIT_OK && peer_via != NULL && !units_is_connected (volume))
    done.exists |= delete_there (path, peer_via, volume, what, id);
  lists_set_text (&done.name, name);
  return done;
}

char *
snapshot_ranges_text (struct byte_ranges ranges, size_t most)
{
  char *text = format_text ("%s", "");

  for (size_t i = 0; i < least (most, ranges.count); i++)
    format_append (&text, "%s%s at offset %" PRIu64, i > 0 ? ", " : "",
                   SIZE_OF (ranges.at[i].length), ranges.at[i].offset);
  if (ranges.count > most)
    format_append (&text, ", and %zu more", ranges.count - most);
  return text;
}
