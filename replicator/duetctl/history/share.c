/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * share.c: each run of the monitor sends the new events of its host to all
 * other hosts, so that the history survives the loss of a host.  For each
 * receiver, a file has the journal's cursor of the last entry that it has got.
 * If that is lost, the receiver gets events twice, and merge.c drops them.
 */
#include "duetctl/host/world-store.h"
#include "duetctl/run/reach.h"
#include "duetctl/run/request.h"
#include "history.h"
#include "net/time-limits.h"

/* No host has these names. */
#define PAGE        "the page"
#define PROXMOX     "Proxmox VE"
#define PROXMOX_LOG "/usr/share/perl5/PVE/Cluster.pm"

enum {
  SHARED_MAX = 2000, /* events for a receiver that has been away */
  PAGE_LINES = 30,
  PROXMOX_MAX = 50, /* its log keeps only about a thousand lines */
  PROXMOX_MS = 20000,
};

/* Sets EVENTS to those of this host since CURSOR, which may be NULL.  Returns
 * false if the journal cannot be read.
 */
static bool
list_new (const char *cursor, struct history_events *events)
{
  AUTO (history_events, all) = {};
  CLEANUP_VECTOR struct history_events own = {};

  if (!history_read (
        &(struct history_query){ .after = cursor, .count = SHARED_MAX }, &all,
        NULL))
    return false;
  vector_foreach (event, all)
    if (strcmp (event->host, history_this_host ()) == 0)
      vector_add (&own, *event);
  *events = history_merge (own);
  return true;
}

static bool
send_to_host (const char *via, const struct conf_node *node,
              struct history_events events)
{
  if (events.count == 0)
    return true;
  if (!reach_has_ssh (node))
    return false;
  const struct history_message request = { .events = events,
                                           .has_events = true };

  return request_ask (via, node, REQ_STORE_EVENTS,
                      AS (history_message, &request), NO_STRUCT);
}

static bool
send_to_proxmox (struct history_events events)
{
  static const char script[] =
    "while (<STDIN>) { chomp; my ($level, $text) = split / /, $_, 2; "
    "PVE::Cluster::log_msg ($level, 'root@pam', $text); }";
  CLEANUP_FREE char *lines = NULL;
  size_t count = 0;

  vector_foreach (event, events) {
    const char *kind = event->kind;

    if ((journal_is_important (kind) || strcmp (kind, KIND_RESOLVED) == 0) &&
        count++ < PROXMOX_MAX)
      format_append (&lines, "%s duet: %s%s%s: %.300s\n",
                     journal_is_important (kind) ? "warning" : "info", kind,
                     event->volume != NULL ? " of " : "",
                     event->volume != NULL ? event->volume : "", event->text);
  }
  if (count > PROXMOX_MAX)
    format_append (&lines, "warning duet: %zu more events: duetctl history\n",
                   count - PROXMOX_MAX);
  CLEANUP_FREE char *answer = lines != NULL
    ? run_capture (WORDS ("perl", "-MPVE::Cluster", "-e", script), lines, true,
                   PROXMOX_MS)
    : NULL;

  return lines == NULL || answer != NULL;
}

/* Saves the newest lines for the cluster's page.  One line can stand for the
 * events of all volumes, so this reads as many as "duetctl history" does.
 * Returns true if the page's cursor has changed.
 */
static bool
update_page (struct pairs *cursors, const char *newest)
{
  const char *cursor = lists_get (*cursors, PAGE);
  AUTO (history_events, events) = {};
  AUTO (raw, before) = {};

  if ((cursor != NULL && strcmp (cursor, newest) == 0 &&
       world_file_load (WORLD_HISTORY, AS (raw, &before))) ||
      !history_read (&(struct history_query){ .count = HISTORY_EVENTS_MAX },
                     &events, NULL))
    return false;
  AUTO (history_events, merged) = history_merge (events);
  AUTO (history_events, lines) = history_tell (merged);
  struct history_events shown = lines;

  if (lines.count > PAGE_LINES)
    shown = (struct history_events){ lines.at + lines.count - PAGE_LINES,
                                     PAGE_LINES };
  if (!world_store (WORLD_HISTORY, AS (history_events, &shown)))
    return false;
  lists_set (cursors, PAGE, newest);
  return true;
}

/* NODE is NULL for Proxmox VE.  Returns true if its cursor has changed. */
static bool
update_receiver (struct pairs *cursors, const char *newest,
                 const struct conf_node *node)
{
  const char *name = node != NULL ? node->name : PROXMOX;
  const char *cursor = lists_get (*cursors, name);
  AUTO (history_events, events) = {};

  if ((cursor != NULL && strcmp (cursor, newest) == 0) ||
      !list_new (cursor, &events) ||
      !(node != NULL ? send_to_host (remote_default_via (), node, events)
                     : send_to_proxmox (events)))
    return false;
  lists_set (cursors, name, newest);
  return true;
}

void
history_share (const char *path)
{
  if (getenv ("DUET_CONF_DIR") != NULL || !is_volume (PAIR_NAME))
    return;
  CLEANUP_FREE char *newest = NULL;
  AUTO (history_events, last) = {};
  AUTO (pairs, cursors) = {};

  history_read (&(struct history_query){ .count = 1 }, &last, &newest);
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  const char *via = remote_default_via ();

  if (newest == NULL)
    return;
  files_load (path, AS (pairs, &cursors));
  bool has_changed = update_page (&cursors, newest);

  if (files_exists (PROXMOX_LOG))
    has_changed |= update_receiver (&cursors, newest, NULL);
  if (via != NULL && strcmp (via, "none") != 0)
    volume_foreach_other (node, pair)
      has_changed |= update_receiver (&cursors, newest, node);
  if (has_changed)
    files_save (path, AS (pairs, &cursors));
}
