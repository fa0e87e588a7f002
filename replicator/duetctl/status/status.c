/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * status.c: shows the status of a node as a table, once or continuously.
 */
#include <sys/ioctl.h>

#include "duetctl/host/files.h"
#include "duetctl/output/table.h"
#include "duetctl/host/host.h"
#include "health/node-findings.h"
#include "status.h"

enum { WATCH_MS = 500 };

static void
show_members (FILE *out, const struct node_status *status)
{
  fprintf (out, "members     ");
  vector_foreach (id, status->members)
    fprintf (out, "%s%s%s", id != status->members.at ? ", " : "",
             node_status_name_of (status, *id),
             strcmp (*id, status->node_id) == 0 ? " (this node)" : "");
  fprintf (out, "%s\n", status->members.count == 0 ? "none yet" : "");
}

static void
show_peer (FILE *out, const struct node_status *status)
{
  const struct node_peer *peer = &status->peer;

  fprintf (out, "peer        ");
  if (peer->name[0] != '\0')
    fprintf (out, "%s at ", peer->name);
  fprintf (out, "%s, %s", format_or_dash (peer->address),
           peer->is_connected ? "connected" : "not connected");
  if (peer->state_name[0] != '\0')
    fprintf (out, ", %s", peer->state_name);
  if (peer->is_serving)
    fprintf (out, ", serving clients");
  if (status->state.is_paused)
    fprintf (out, ", paused");
  fprintf (out, "\n");
  vector_foreach (path, peer->paths)
    fprintf (out, "path        %s, %s%s\n", format_or_dash (path->address),
             path->is_up         ? "up"
               : path->is_tested ? "down"
                                 : "not tested yet",
             path->is_current ? ", in use" : "");
}

static void
show_compared (FILE *out, const struct node_compared *compared)
{
  char date[SIZE_TEXT];

  if (!compared->exists)
    return;
  fprintf (out, "compared    ");
  if (compared->different_blocks > 0)
    fprintf (out, "%s differ, found %s, not repaired\n",
             SIZE_OF (compared->different_bytes),
             format_date (compared->found_s, date));
  else if (compared->time_s > 0)
    fprintf (out, "%s, both copies were the same or were repaired\n",
             format_date (compared->time_s, date));
  else
    fprintf (out, "never by this node\n");
}

/* Shows how much data the outdated copy has missed, if this node knows that. */
static void
show_dirty (FILE *out, const struct node_status *status)
{
  const struct node_state *node = &status->state;

  if (node->state == STATE_FAILED || node->peer_state == STATE_FAILED)
    fprintf (out,
             "dirty       not known: a copy that has failed is compared as "
             "a whole\n");
  else if (status->filling_total_bytes > 0)
    fprintf (
      out, "dirty       this copy is behind by %s\n",
      SIZE_OF (status->filling_total_bytes - status->filling_done_bytes));
  else if (node->state == STATE_SYNCING && status->dirty_bytes == 0)
    fprintf (out, "dirty       the peer knows how far this copy is behind\n");
  else
    fprintf (out, "dirty       %s\n", SIZE_OF (status->dirty_bytes));
}

/* Shows the version of the node, and whether it should be restarted. */
static void
show_version (FILE *out, const struct node_status *status)
{
  const struct node_peer *peer = &status->peer;

  fprintf (out, "version     %s", format_or_dash (status->version));
  if (status->is_replaced)
    fprintf (out, "; another version is installed: duetctl upgrade");
  else if (peer->is_connected && peer->version[0] != '\0' &&
           strcmp (status->version, peer->version) != 0)
    fprintf (out, "; the peer runs %s", peer->version);
  fprintf (out, "\n");
}

static void
show_arbiter (FILE *out, const struct node_status *status)
{
  const struct node_arbiter *arbiter = &status->arbiter;

  if (strcmp (arbiter->kind, "etcd") != 0)
    return;
  fprintf (out, "arbiter     etcd, ");
  if (arbiter->failure != NULL)
    fprintf (out, "does not answer: %s", arbiter->failure);
  else if (!arbiter->is_reached)
    fprintf (out, "not asked yet");
  else
    fprintf (out, "%s",
             status->state.has_read_only_etcd
               ? "answers reads, but refuses writes"
               : "answers");
  if (arbiter->attempt != NULL)
    fprintf (out, "; waits for \"%s\"", arbiter->attempt);
  fprintf (out, "\n");
}

static void
show_resync (FILE *out, const struct node_status *status)
{
  const struct node_resync *resync = &status->resync;
  uint64_t rate = resync->bytes_per_second, done, total;
  char buffer[SIZE_TEXT];

  if (!node_status_resync (status, &done, &total) && !resync->exists) {
    fprintf (out, "resync      %s\n",
             status->state.state == STATE_SYNCING ? "waits for the peer"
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
  if (resync->waits)
    fprintf (out, ", waiting as number %" PRIu64, resync->position);
  else if (rate > 0)
    fprintf (out, ", %s/s, %s left", SIZE_OF (rate),
             format_clock ((total - done) / rate, buffer));
  fprintf (out, "\n");
}

static void
show_checksums (FILE *out, const struct node_checksums *checksums)
{
  if (!checksums->is_known)
    return;
  fprintf (out, "checksums   ");
  if (checksums->why_off != NULL)
    fprintf (out, "off: %s", checksums->why_off);
  else if (checksums->uncovered_bytes > 0)
    fprintf (out, "on, up to %s are not covered yet",
             SIZE_OF (checksums->uncovered_bytes));
  else
    fprintf (out, "on, all data is covered");
  if (checksums->errors > 0)
    fprintf (out, "; errors since the start: %" PRIu64, checksums->errors);
  fprintf (out, "\n");
}

static void
show_snapshots (FILE *out, const struct node_snapshots *snapshots)
{
  if (snapshots->count > 0)
    fprintf (out, "snapshots   %" PRIu64 ", with %s of old content\n",
             snapshots->count, SIZE_OF (snapshots->disk_bytes));
  if (snapshots->single > 0 && !snapshots->awaits_peer)
    fprintf (out, "one copy    snapshot%s %s\n",
             snapshots->single == 1 ? "" : "s",
             format_or_dash (snapshots->single_names));
  if (snapshots->receiving != NULL)
    fprintf (out, "receiving   snapshot %s\n", snapshots->receiving);
}

/* Shows an enlargement in progress, or the last one if it has failed. */
static void
show_resize (FILE *out, const struct node_status *status)
{
  if (status->growing_to_bytes > 0)
    fprintf (out, "growing     to %s\n", SIZE_OF (status->growing_to_bytes));
  else if (status->resize.failure != NULL)
    fprintf (out, "resize      not to %s: %s\n",
             SIZE_OF (status->resize.to_bytes), status->resize.failure);
}

static void
show_requests (FILE *out, struct node_requests requests)
{
  char p50[SIZE_TEXT], p99[SIZE_TEXT], max[SIZE_TEXT];
  AUTO (table, table) = table_new ("requests,count,bytes,errors,p50,p99,max");

  vector_foreach (one, requests)
    table_add_row (&table,
                   WORDS (one->kind, files_text ("%" PRIu64, one->count),
                          SIZE_OF (one->bytes),
                          files_text ("%" PRIu64, one->errors),
                          format_duration (one->p50_us, p50),
                          format_duration (one->p99_us, p99),
                          format_duration (one->max_us, max)));
  fputc ('\n', out);
  table_print (out, table, "lrrrrrr", 0);
}

static void
show_costs (FILE *out, const struct node_status *status)
{
  const struct node_link *link = &status->link;
  uint64_t syncs = status->fdatasyncs, callers = status->sync_callers;

  fprintf (out, "\nfdatasync   %" PRIu64, syncs);
  if (syncs > 0)
    fprintf (out, " for %" PRIu64 " requests and frames, %.1f each", callers,
             (double) callers / (double) syncs);
  fprintf (out, "\nsent        %" PRIu64 " frames, %s\n", link->frames_sent,
           SIZE_OF (link->bytes_sent));
  fprintf (out, "received    %" PRIu64 " frames, %s\n", link->frames_received,
           SIZE_OF (link->bytes_received));
  fprintf (out, "memory      %s\n", SIZE_OF (status->rss_bytes));
}

/* The other lines of the status have the details. */
static void
show_problems (FILE *out, const struct node_status *status)
{
  CLEANUP_FINDINGS struct findings findings = node_findings_list (status);

  findings_foreach (one, &findings)
    if (strcmp (one->kind, PROBLEM_KEY) == 0)
      fprintf (out, "problem     " PROBLEM_KEY ": %s\n", one->text);
    else
      fprintf (out, "problem     %s\n", one->kind);
  vector_foreach (warning, status->warnings)
    fprintf (out, "warning     %s\n",
             ADVICE_FOR (*warning, status->volume_name));
}

static void
show_role (FILE *out, const struct node_status *status)
{
  const char *name = status->volume_name;
  char holder[HOLDER_TEXT];

  fprintf (out, "volume      %s, %s\n",
           name[0] != '\0' ? name : format_or_dash (status->volume_id),
           SIZE_OF (status->size_bytes));
  fprintf (out, "node        %s\n",
           node_status_name_of (status, status->node_id));
  fprintf (out, "state       %s, %s clients\n",
           format_or_dash (status->state_name),
           status->is_serving ? "serving" : "not serving");
  fprintf (out, "reason      %s\n", REASON_OF (status));
  show_problems (out, status);
  if (status->generation.epoch == 0)
    fprintf (out, "generation  none yet\n");
  else
    fprintf (out, "generation  %" PRIu64 ".%s\n", status->generation.epoch,
             status->generation.id);
  show_members (out, status);
  if (status->is_exclusive)
    fprintf (out, "holder      %s\n", format_holder (status->holder, holder));
}

void
status_show (FILE *out, const struct node_status *status)
{
  CLEANUP_FREE char *clients = lists_join (status->all_clients, ", ");

  show_role (out, status);
  show_peer (out, status);
  show_arbiter (out, status);
  show_dirty (out, status);
  if (status->state.resyncs_after_restart)
    fprintf (out, "unflushed   %s\n", SIZE_OF (status->unflushed_bytes));
  if (status->has_write_back)
    fprintf (out, "write-back  %s\n",
             status->uses_write_back ? "active"
                                     : "set; not in use at this node");
  if (status->all_clients.count > 0)
    fprintf (out, "clients     %s\n", clients);
  show_snapshots (out, &status->snapshots);
  vector_foreach (row, status->mirrors)
    fprintf (out, "mirror      %s: %s\n", row->mirror, row->text);
  show_resync (out, status);
  show_resize (out, status);
  show_compared (out, &status->compared);
  show_checksums (out, &status->checksums);
  vector_foreach (range, status->unreadable.ranges)
    fprintf (out, "unreadable  %" PRIu64 " bytes at %" PRIu64 "\n",
             range->length, range->offset);
  if (status->space.exists)
    fprintf (out, "space       %s used by the data file, %s free\n",
             SIZE_OF (status->space.used_bytes),
             SIZE_OF (status->space.free_bytes));
  show_version (out, status);
  show_requests (out, status->requests);
  show_costs (out, status);
}

/* --------------------------------------------------------------- watching */

/* Returns the table as text, which the caller frees, or NULL if there is no
 * memory.
 */
static char *
table_text (const char *path, const struct node_status *status)
{
  char *table = NULL;
  size_t size;
  FILE *out = open_memstream (&table, &size);

  if (out == NULL)
    return NULL;
  if (status->exists)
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

    AUTO (node_status, status) = ask_status_quietly (path);
    CLEANUP_FREE char *table = table_text (path, &status);

    if (table != NULL && terminal)
      draw (table, i == 0);
    else if (table != NULL)
      printf ("%s%s", i > 0 ? "\n" : "", table);
    if (fflush (stdout) != 0)
      break;
  }
  return EXIT_OK;
}
