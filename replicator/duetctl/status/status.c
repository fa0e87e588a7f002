/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.c: shows the status of a node as a table, once or continuously.
 */
#include <sys/ioctl.h>

#include "duetctl/host/files.h"
#include "duetctl/output/table.h"
#include "duetctl/host/host.h"
#include "status.h"

enum { WATCH_MS = 500 };

void
status_show_members (FILE *out, const json_t *status)
{
  const json_t *members = json_object_get (status, "members");

  fprintf (out, "members     ");
  list_foreach (member, members) {
    const char *id = json_is_string (member) ? json_string_value (member) : "-";
    bool is_this = strcmp (id, format_get_text (status, "node")) == 0;

    fprintf (out, "%s%s%s", member_i > 0 ? ", " : "",
             format_node_name (status, id), is_this ? " (this node)" : "");
  }
  fprintf (out, "%s\n", json_array_size (members) == 0 ? "none yet" : "");
}

static void
show_peer (FILE *out, const json_t *status)
{
  const json_t *peer = json_object_get (status, "peer");
  bool connected = is_true (peer, "connected");

  fprintf (out, "peer        ");
  if (json_is_string (json_object_get (peer, "name")))
    fprintf (out, "%s at ", format_get_text (peer, "name"));
  fprintf (out, "%s, %s", format_get_text (peer, "address"),
           connected ? "connected" : "not connected");
  if (json_is_string (json_object_get (peer, "state")))
    fprintf (out, ", %s", format_get_text (peer, "state"));
  if (is_true (peer, "serving"))
    fprintf (out, ", serving clients");
  if (json_is_string (json_object_get (status, "paused")))
    fprintf (out, ", paused");
  fprintf (out, "\n");
}

static void
show_paths (FILE *out, const json_t *status)
{
  const json_t *peer = json_object_get (status, "peer");

  list_foreach (path, json_object_get (peer, "paths")) {
    const json_t *up = json_object_get (path, "up");

    fprintf (out, "path        %s, %s%s\n", format_get_text (path, "address"),
             json_is_true (up)      ? "up"
               : json_is_false (up) ? "down"
                                    : "not tested yet",
             is_true (path, "current") ? ", in use" : "");
  }
}

/* Shows the last comparison of both copies. */
static void
show_compared (FILE *out, const json_t *status)
{
  const json_t *compared = json_object_get (status, "compared");
  uint64_t compared_s = number_at (compared, "time");
  uint64_t blocks = number_at (compared, "different_blocks");
  char date[SIZE_TEXT];

  if (!json_is_object (compared))
    return;
  fprintf (out, "compared    ");
  if (blocks > 0)
    fprintf (out, "%s differ, found %s, not repaired\n",
             SIZE_AT (compared, "different_bytes"),
             format_date (number_at (compared, "found"), date));
  else if (compared_s > 0)
    fprintf (out, "%s, both copies were the same or were repaired\n",
             format_date (compared_s, date));
  else
    fprintf (out, "never by this node\n");
}

static void
show_space (FILE *out, const json_t *status)
{
  const json_t *space = json_object_get (status, "space");

  if (json_is_object (space))
    fprintf (out, "space       %s used by the data file, %s free\n",
             SIZE_AT (space, "used_bytes"), SIZE_AT (space, "free_bytes"));
}

/* Shows how much data the outdated copy has missed, if this node knows that. */
static void
show_dirty (FILE *out, const json_t *status)
{
  uint64_t stale_bytes = number_at (status, "filling_total_bytes");

  if (node_state_of (status).state == STATE_FAILED ||
      node_state_of (status).peer_state == STATE_FAILED)
    fprintf (out,
             "dirty       not known: a copy that has failed is compared as "
             "a whole\n");
  else if (stale_bytes > 0)
    fprintf (out, "dirty       this copy is behind by %s\n",
             SIZE_OF (stale_bytes - number_at (status, "filling_done_bytes")));
  else if (node_state_of (status).state == STATE_SYNCING &&
           number_at (status, "dirty_bytes") == 0)
    fprintf (out, "dirty       the peer knows how far this copy is behind\n");
  else
    fprintf (out, "dirty       %s\n", SIZE_AT (status, "dirty_bytes"));
}

/* Shows the version of the node, and whether it should be restarted. */
static void
show_version (FILE *out, const json_t *status)
{
  const char *version = format_get_text (status, "version");
  const json_t *peer = json_object_get (status, "peer");
  const char *peer_version = string_at (peer, "version");

  fprintf (out, "version     %s", version);
  if (is_true (status, "replaced"))
    fprintf (out, "; another version is installed: duetctl upgrade");
  else if (is_true (peer, "connected") && peer_version != NULL &&
           strcmp (version, peer_version) != 0)
    fprintf (out, "; the peer runs %s", peer_version);
  fprintf (out, "\n");
}

/* Shows the state of the etcd arbiter, if the volume uses one. */
static void
show_arbiter (FILE *out, const json_t *status)
{
  const json_t *arbiter = json_object_get (status, "arbiter");
  const json_t *reason = json_object_get (arbiter, "reason");
  const json_t *attempt = json_object_get (arbiter, "attempt");

  if (strcmp (format_get_text (arbiter, "kind"), "etcd") != 0)
    return;
  fprintf (out, "arbiter     etcd, ");
  if (json_is_string (reason))
    fprintf (out, "does not answer: %s", json_string_value (reason));
  else if (!is_true (arbiter, "reached"))
    fprintf (out, "not asked yet");
  else
    fprintf (out, "%s",
             json_is_false (json_object_get (arbiter, "writable"))
               ? "answers reads, but refuses writes"
               : "answers");
  if (json_is_string (attempt))
    fprintf (out, "; waits for \"%s\"", json_string_value (attempt));
  fprintf (out, "\n");
}

static void
show_resync (FILE *out, const json_t *status)
{
  const json_t *resync = json_object_get (status, "resync");
  uint64_t rate = number_at (resync, "bytes_per_second");
  uint64_t done, total;
  char buffer[SIZE_TEXT];

  if (!format_get_resync (status, &done, &total) && !json_is_object (resync)) {
    fprintf (out, "resync      %s\n",
             node_state_of (status).state == STATE_SYNCING
               ? "waits for the peer"
               : "none");
    return;
  }
  if (total == 0) {
    fprintf (out, "resync      starting\n");
    return;
  }
  if (done > total)
    done = total;
  terminal_show_bar (out, "resync", done, total);
  fprintf (out, "%s of %s", SIZE_OF (done), SIZE_OF (total));
  if (is_true (resync, "waiting"))
    fprintf (out, ", waiting as number %" PRIu64,
             number_at (resync, "position"));
  else if (rate > 0)
    fprintf (out, ", %s/s, %s left", SIZE_OF (rate),
             format_clock ((total - done) / rate, buffer));
  fprintf (out, "\n");
}

static void
show_checksums (FILE *out, const json_t *status)
{
  struct node_checksums checksums = node_details_checksums (status);

  if (!checksums.is_known)
    return;
  fprintf (out, "checksums   ");
  if (checksums.why_off != NULL)
    fprintf (out, "off: %s", checksums.why_off);
  else if (checksums.uncovered_bytes > 0)
    fprintf (out, "on, up to %s are not covered yet",
             SIZE_OF (checksums.uncovered_bytes));
  else
    fprintf (out, "on, all data is covered");
  if (checksums.errors > 0)
    fprintf (out, "; errors since the start: %" PRIu64, checksums.errors);
  fprintf (out, "\n");
}

static void
show_unreadable (FILE *out, const json_t *unreadable)
{
  list_foreach (range, json_object_get (unreadable, "ranges"))
    fprintf (out, "unreadable  %" PRIu64 " bytes at %" PRIu64 "\n",
             list_number_at (range, 1), list_number_at (range, 0));
}

static void
show_clients (FILE *out, const json_t *clients)
{
  if (json_array_size (clients) == 0)
    return;
  fprintf (out, "clients     ");
  format_names (out, clients);
  fprintf (out, "\n");
}

static void
show_snapshots (FILE *out, const json_t *snapshots)
{
  if (number_at (snapshots, "count") > 0)
    fprintf (out, "snapshots   %" PRIu64 ", with %s of old content\n",
             number_at (snapshots, "count"), SIZE_AT (snapshots, "disk_bytes"));
  if (number_at (snapshots, "one_copy") > 0 &&
      !is_true (snapshots, "awaits_peer"))
    fprintf (out, "one copy    snapshot%s %s\n",
             number_at (snapshots, "one_copy") == 1 ? "" : "s",
             format_get_text (snapshots, "one_copy_names"));
  if (json_is_string (json_object_get (snapshots, "receiving")))
    fprintf (out, "receiving   snapshot %s\n",
             format_get_text (snapshots, "receiving"));
}

static void
show_mirrors (FILE *out, const json_t *mirrors)
{
  list_foreach (mirror, mirrors)
    fprintf (out, "mirror      %s: %s\n", format_get_text (mirror, "mirror"),
             format_get_text (mirror, "text"));
}

/* Shows an enlargement in progress, or the last one if it has failed. */
static void
show_resize (FILE *out, const json_t *status)
{
  const json_t *resize = json_object_get (status, "resize");
  const char *ended = string_at (resize, "ended");

  if (number_at (status, "growing_to_bytes") > 0)
    fprintf (out, "growing     to %s\n", SIZE_AT (status, "growing_to_bytes"));
  else if (ended != NULL)
    fprintf (out, "resize      not to %s: %s\n", SIZE_AT (resize, "to_bytes"),
             ended);
}

static void
show_requests (FILE *out, json_t *requests)
{
  char p50[SIZE_TEXT], p99[SIZE_TEXT], max[SIZE_TEXT];
  g_autoptr (GPtrArray)
    table = table_new ("requests,count,bytes,errors,p50,p99,max");

  object_foreach (kind, figures, requests)
    table_add_row (
      table,
      WORDS (kind, files_text ("%" PRIu64, number_at (figures, "count")),
             SIZE_AT (figures, "bytes"),
             files_text ("%" PRIu64, number_at (figures, "errors")),
             format_duration (number_at (figures, "p50_us"), p50),
             format_duration (number_at (figures, "p99_us"), p99),
             format_duration (number_at (figures, "max_us"), max)));
  fputc ('\n', out);
  table_print (out, table, "lrrrrrr", 0);
}

static void
show_costs (FILE *out, const json_t *status)
{
  const json_t *link = json_object_get (status, "link");
  uint64_t syncs = number_at (status, "fdatasyncs");
  uint64_t callers = number_at (status, "sync_callers");

  fprintf (out, "\nfdatasync   %" PRIu64, syncs);
  if (syncs > 0)
    fprintf (out, " for %" PRIu64 " requests and frames, %.1f each", callers,
             (double) callers / (double) syncs);
  fprintf (out, "\nsent        %" PRIu64 " frames, %s\n",
           number_at (link, "frames_sent"), SIZE_AT (link, "bytes_sent"));
  fprintf (out, "received    %" PRIu64 " frames, %s\n",
           number_at (link, "frames_received"),
           SIZE_AT (link, "bytes_received"));
  fprintf (out, "memory      %s\n", SIZE_AT (status, "rss_bytes"));
}

/* The other lines of the status have the details. */
static void
show_problems (FILE *out, const json_t *status)
{
  CLEANUP_FINDINGS struct findings findings = findings_json_parse_node (status);

  findings_foreach (one, &findings)
    if (strcmp (one->kind, PROBLEM_KEY) == 0)
      fprintf (out, "problem     " PROBLEM_KEY ": %s\n", one->text);
    else
      fprintf (out, "problem     %s\n", one->kind);
  list_foreach (warning, json_object_get (status, "warnings"))
    fprintf (out, "warning     %s\n", json_string_value (warning));
}

void
status_show (FILE *out, const json_t *status)
{
  const json_t *generation = json_object_get (status, "generation");
  const char *name = string_at (status, "volume_name");
  bool serving = is_true (status, "serving");
  char holder[HOLDER_TEXT];

  fprintf (out, "volume      %s, %s\n",
           name != NULL ? name : format_get_text (status, "volume"),
           SIZE_AT (status, "size_bytes"));
  fprintf (out, "node        %s\n",
           format_node_name (status, format_get_text (status, "node")));
  fprintf (out, "state       %s, %s clients\n",
           format_get_text (status, "state"),
           serving ? "serving" : "not serving");
  fprintf (out, "reason      %s\n", format_get_text (status, "reason"));
  show_problems (out, status);
  if (number_at (generation, "epoch") == 0)
    fprintf (out, "generation  none yet\n");
  else
    fprintf (out, "generation  %" PRIu64 ".%s\n",
             number_at (generation, "epoch"),
             format_get_text (generation, "id"));
  status_show_members (out, status);
  if (is_true (status, "exclusive"))
    fprintf (out, "holder      %s\n",
             format_holder (node_details_holder (status), holder));
  show_peer (out, status);
  show_paths (out, status);
  show_arbiter (out, status);
  show_dirty (out, status);
  if (text_is (status, "durability", "flush"))
    fprintf (out, "unflushed   %s\n", SIZE_AT (status, "unflushed_bytes"));
  if (is_true (status, "write_back"))
    fprintf (out, "write-back  %s\n",
             is_true (status, "write_back_active")
               ? "active"
               : "set; not in use at this node");
  show_clients (out, json_object_get (status, "clients"));
  show_snapshots (out, json_object_get (status, "snapshots"));
  show_mirrors (out, json_object_get (status, "mirrors"));
  show_resync (out, status);
  show_resize (out, status);
  show_compared (out, status);
  show_checksums (out, status);
  show_unreadable (out, json_object_get (status, "unreadable"));
  show_space (out, status);
  show_version (out, status);
  show_requests (out, json_object_get (status, "requests"));
  show_costs (out, status);
}

/* --------------------------------------------------------------- watching */

/* Returns the table as text, which the caller frees, or NULL if there is no
 * memory.
 */
static char *
table_text (const char *path, const json_t *status)
{
  char *table = NULL;
  size_t size;
  FILE *out = open_memstream (&table, &size);

  if (out == NULL)
    return NULL;
  if (status != NULL)
    status_show (out, status);
  else
    fprintf (out, "%s: the node cannot be reached; trying again\n", path);
  fclose (out);
  return table;
}

/* Returns how many of the LENGTH characters of LINE fit into COLUMNS.  Prefers
 * to end at a blank, if there is one in the second half.
 */
static int
fitting (const char *line, int length, int columns)
{
  if (length <= columns)
    return length;
  for (int i = columns; i > columns / 2; i--)
    if (line[i] == ' ')
      return i;
  return columns;
}

/* Draws as much of the status table as fits, starting in the terminal's upper
 * left corner.  Erases what remains of the previous table.  Long lines are
 * wrapped rather than cut off, because the explanation of a node's state ends
 * with what the user should do.
 */
static void
draw (const char *table, bool first)
{
  enum { INDENT = 12 };
  struct winsize size;
  int row = 1;

  /* A serial console reports the size 0. */
  if (ioctl (STDOUT_FILENO, TIOCGWINSZ, &size) == -1 || size.ws_row == 0 ||
      size.ws_col == 0)
    size = (struct winsize){ .ws_row = 24, .ws_col = 80 };
  printf ("%s", first ? "\033[2J\033[H" : "\033[H");
  while (row < size.ws_row && *table != '\0') {
    int length = (int) strcspn (table, "\n"), indent = 0;

    do {
      int part = fitting (table, length, size.ws_col - indent);

      printf ("%*s%.*s\033[K\n", indent, "", part, table);
      part += part < length && table[part] == ' ';
      table += part;
      length -= part;
      indent = size.ws_col > 2 * INDENT ? INDENT : 0;
    } while (++row < size.ws_row && length > 0);
    table += length;
    table += *table == '\n';
  }
  printf ("\033[J");
}

int
status_watch (const char *path, uint64_t times)
{
  bool terminal = isatty (STDOUT_FILENO) != 0;

  for (uint64_t i = 0; times == 0 || i < times; i++) {
    if (i > 0)
      run_sleep_ms (WATCH_MS);

    json_auto_t *status = ask_status_quietly (path);
    CLEANUP_FREE char *table = table_text (path, status);

    if (table != NULL && terminal)
      draw (table, i == 0);
    else if (table != NULL)
      printf ("%s%s", i > 0 ? "\n" : "", table);
    if (fflush (stdout) != 0)
      break;
  }
  return EXIT_OK;
}
