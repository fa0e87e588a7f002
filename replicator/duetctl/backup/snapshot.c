/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot.c: finds, compares, opens and deletes the snapshots of one volume.
 */
#include "snapshot.h"
#include "duetctl/host/location.h"
#include "exportname.h"

json_t *
snapshot_request (const char *what, const char *name)
{
  return json_pack ("{s:s, s:s, s:s}", "command", "snapshot", "do", what,
                    "name", name);
}

json_t *
snapshot_list (const char *path, const char *name, int *status)
{
  json_auto_t *answer = ask_and_check (
    path, json_pack ("{s:s}", "command", "snapshots"), status);
  json_t *found = answer != NULL ? json_array () : NULL;

  list_foreach (snapshot, listed_snapshots (answer))
    if (name == NULL || listed_snapshot_is (snapshot, name))
      json_array_append (found, snapshot);
  return found;
}

struct snapshot_changes
snapshot_parse_changes (const json_t *changes)
{
  return (struct snapshot_changes){
    .ranges = json_object_get (changes, "ranges"),
    .size_bytes = number_at (changes, "size_bytes"),
    .next = number_at (changes, "next"),
  };
}

json_t *
snapshot_changes_request (const char *from, const char *to, uint64_t after)
{
  return json_pack ("{s:s, s:s, s:s*, s:I}", "command", "changes", "from", from,
                    "to", to, "after", (json_int_t) after);
}

json_t *
snapshot_ask_changes (const char *path, const char *from, const char *to,
                      int *status)
{
  json_auto_t *all = NULL;
  uint64_t after = 0, next;

  do {
    json_auto_t *answer = ask_and_check (
      path, snapshot_changes_request (from, to, after), status);

    if (answer == NULL)
      return NULL;
    next = snapshot_parse_changes (answer).next;
    if (next != 0 && next <= after) {
      complain ("the node's answer is invalid.");
      *status = EXIT_REFUSED;
      return NULL;
    }
    after = next;
    if (all == NULL)
      all = json_incref (answer);
    else
      json_array_extend (snapshot_parse_changes (all).ranges,
                         snapshot_parse_changes (answer).ranges);
  } while (after != 0);
  json_object_del (all, "next");
  return json_incref (all);
}

uint64_t
snapshot_changed_bytes (const json_t *changes)
{
  uint64_t bytes = 0;

  list_foreach (range, snapshot_parse_changes (changes).ranges)
    bytes += list_number_at (range, 1);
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
  json_auto_t *found = NULL;
  const char *advice = ".  Select another snapshot.";
  struct nbd_handle *nbd;
  bool is_there = false;
  int ignored;

  /* If this host's node is down, the other one may serve the snapshot. */
  complain_silence (true);
  found = snapshot_list (path, name, &ignored);
  complain_silence (false);
  list_foreach (snapshot, found) {
    if (listed_snapshot (snapshot).is_here &&
        strcmp (listed_snapshot (snapshot).state, "kept") == 0)
      return EXIT_OK;
    is_there |= strcmp (listed_snapshot (snapshot).peer_state, "kept") == 0;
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
  return fail_with (
    EXIT_REFUSED, "%s has %s snapshot '%s'%s", volume,
    json_array_size (found) > 0 && !is_there ? "lost its" : "no", name, advice);
}

/* Returns true if the command has succeeded at the peer of the node on PATH. */
static bool
delete_there (const char *path, const char *via, const char *volume,
              const char *what, const char *name)
{
  const char *const words[] = { "snapshot", what, "--", name, volume, NULL };
  CLEANUP_LOCATION struct location location = location_find (volume);
  json_auto_t *status = ask_status_quietly (path);
  int copy = location_copy_of (&location, status);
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
json_t *
snapshot_delete (const char *path, const char *volume, json_t *request,
                 const char *peer_via, int *status)
{
  const char *name = text_at (request, "name"), *id = name;
  json_auto_t *found = snapshot_list (path, name, status);
  json_t *answer = NULL;

  if (json_array_size (found) > 0) {
    answer = ask_and_check (path, json_incref (request), status);
    id = listed_snapshot (json_array_get (found, json_array_size (found) - 1))
           .id;
  }
  if (*status == EXIT_OK && peer_via != NULL && !units_is_connected (volume) &&
      delete_there (path, peer_via, volume, text_at (request, "do"), id) &&
      answer == NULL)
    answer = json_object ();
  json_object_set_new (answer, "name", text_json (name));
  return answer;
}

char *
snapshot_ranges_text (const json_t *ranges, size_t most)
{
  char *text = format_text ("%s", "");

  list_foreach (range, ranges)
    if (range_i < most)
      format_append (&text, "%s%s at offset %" PRIu64, range_i > 0 ? ", " : "",
                     SIZE_OF (list_number_at (range, 1)),
                     list_number_at (range, 0));
  if (json_array_size (ranges) > most)
    format_append (&text, ", and %zu more", json_array_size (ranges) - most);
  return text;
}
