/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * share.c: each run of the monitor sends the new events of its host to all
 * other hosts, so that the history survives the loss of a host.  For each
 * receiver, a file has the journal's cursor of the last entry that it has got.
 * If that is lost, the receiver gets events twice, and merge.c drops them.
 */
#include "duetctl/host/world-store.h"
#include "duetctl/run/reach.h"
#include "history.h"
#include "net/time-limits.h"

/* No host has this name. */
#define PROXMOX     "Proxmox VE"
#define PROXMOX_LOG "/usr/share/perl5/PVE/Cluster.pm"

enum {
  SHARED_MAX = 2000, /* events for a receiver that has been away */
  PAGE_EVENTS = 30,
  PROXMOX_MAX = 50, /* its log keeps only about a thousand lines */
  PROXMOX_MS = 20000,
};

/* Returns a new list of this host's events since CURSOR, which may be NULL. */
static json_t *
list_new (const char *cursor)
{
  CLEANUP_PAGE struct history_page page = history_read (
    &(struct history_query){ .after = cursor, .count = SHARED_MAX });
  json_auto_t *own = json_array ();

  list_foreach (event, page.events)
    if (strcmp (history_parse_event (event).host, history_this_host ()) == 0)
      json_array_append (own, event);
  return page.events != NULL ? history_merge (own) : NULL;
}

static bool
send_to_host (const char *via, const struct conf_node *node,
              const json_t *events)
{
  json_auto_t *request = json_pack ("{s:O}", "events", events);

  if (json_array_size (events) == 0)
    return events != NULL;
  if (!reach_has_ssh (node))
    return false;
  CLEANUP_FREE char *text = json_dumps (request, JSON_COMPACT);
  const char *const *command = remote_command (via, node,
                                               WORDS ("history", "--second"));
  CLEANUP_FREE char *answer = text != NULL && command != NULL
    ? run_capture (command, text, true, LIMIT_SSH_LOGIN_MS)
    : NULL;

  return answer != NULL;
}

static bool
send_to_proxmox (const json_t *events)
{
  static const char script[] =
    "while (<STDIN>) { chomp; my ($level, $text) = split / /, $_, 2; "
    "PVE::Cluster::log_msg ($level, 'root@pam', $text); }";
  CLEANUP_FREE char *lines = NULL;
  size_t count = 0;

  list_foreach (event, events) {
    const char *kind = text_at (event, "kind");

    if ((journal_is_important (kind) || strcmp (kind, KIND_RESOLVED) == 0) &&
        count++ < PROXMOX_MAX)
      format_append (&lines, "%s duet: %s%s%s: %.300s\n",
                     journal_is_important (kind) ? "warning" : "info", kind,
                     has_key (event, "volume") ? " of " : "",
                     text_at (event, "volume"), text_at (event, "text"));
  }
  if (count > PROXMOX_MAX)
    format_append (&lines, "warning duet: %zu more events: duetctl history\n",
                   count - PROXMOX_MAX);
  CLEANUP_FREE char *answer = lines != NULL
    ? run_capture (WORDS ("perl", "-MPVE::Cluster", "-e", script), lines, true,
                   PROXMOX_MS)
    : NULL;

  return events != NULL && (lines == NULL || answer != NULL);
}

static void
publish_newest (const json_t *events)
{
  json_auto_t *merged = history_merge (events), *newest = history_tell (merged);
  json_auto_t *before = world_file_load (WORLD_HISTORY);

  while (json_array_size (newest) > PAGE_EVENTS)
    json_array_remove (newest, 0);
  if (!json_equal (before, newest))
    world_store (WORLD_HISTORY, newest);
}

/* NODE is NULL for Proxmox VE. */
static void
update_receiver (json_t *cursors, json_t *newest, const struct conf_node *node)
{
  const char *name = node != NULL ? node->name : PROXMOX;

  if (json_equal (json_object_get (cursors, name), newest))
    return;
  json_auto_t *events = list_new (string_at (cursors, name));

  if (node != NULL ? send_to_host (remote_default_via (), node, events)
                   : send_to_proxmox (events))
    json_object_set (cursors, name, newest);
}

void
history_share (const char *path)
{
  if (getenv ("DUET_CONF_DIR") != NULL || !is_volume (PAIR_NAME))
    return;
  CLEANUP_PAGE struct history_page page = history_read (
    &(struct history_query){ .count = CONF_HOSTS * PAGE_EVENTS });
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  const char *via = remote_default_via ();
  json_auto_t *before = files_load (path);
  json_auto_t *cursors = json_is_object (before) ? json_copy (before)
                                                 : json_object ();

  if (page.cursor == NULL)
    return;
  publish_newest (page.events);
  if (files_exists (PROXMOX_LOG))
    update_receiver (cursors, page.cursor, NULL);
  if (via != NULL && strcmp (via, "none") != 0)
    volume_foreach_other (node, pair)
      update_receiver (cursors, page.cursor, node);
  if (!json_equal (before, cursors))
    files_save (path, cursors);
}
