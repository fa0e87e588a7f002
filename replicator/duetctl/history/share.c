/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * share.c: each run of the monitor sends the new events of its host to all
 * other hosts, so that the history survives the loss of a host.  For each
 * receiver, a file has the journal's cursor of the last entry that it has got.
 * If that is lost, the receiver gets events twice, and merge.c drops them.
 */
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

/* Returns a new list of this host's events since CURSOR, which may be NULL.
 * Returns NULL if the journal cannot be read.
 */
static GArray *
list_new (const char *cursor)
{
  g_autoptr (GArray) all = history_read (
    &(struct history_query){ .after = cursor, .count = SHARED_MAX }, NULL);
  g_autoptr (GArray) own = history_new ();

  if (all == NULL)
    return NULL;
  history_foreach (event, all)
    if (strcmp (event->host, history_this_host ()) == 0)
      g_array_append_val (own, *event);
  return history_merge (own);
}

static bool
send_to_host (const char *via, const struct conf_node *node,
              const GArray *events)
{
  if (events->len == 0)
    return true;
  if (!reach_has_ssh (node))
    return false;
  CLEANUP_FREE char *text = history_format_events (events);
  const char *const *command = remote_command (via, node,
                                               WORDS ("history", "--second"));
  CLEANUP_FREE char *answer = command != NULL
    ? run_capture (command, text, true, LIMIT_SSH_LOGIN_MS)
    : NULL;

  return answer != NULL;
}

static bool
send_to_proxmox (const GArray *events)
{
  static const char script[] =
    "while (<STDIN>) { chomp; my ($level, $text) = split / /, $_, 2; "
    "PVE::Cluster::log_msg ($level, 'root@pam', $text); }";
  CLEANUP_FREE char *lines = NULL;
  size_t count = 0;

  history_foreach (event, events) {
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

static void
publish_newest (const GArray *events)
{
  g_autoptr (GArray) merged = history_merge (events);
  g_autoptr (GArray) newest = history_tell (merged);

  if (newest->len > PAGE_EVENTS)
    g_array_remove_range (newest, 0, newest->len - PAGE_EVENTS);
  history_publish (newest);
}

/* NODE is NULL for Proxmox VE.  Returns true if its cursor has changed. */
static bool
update_receiver (GHashTable *cursors, const char *newest,
                 const struct conf_node *node)
{
  const char *name = g_intern_string (node != NULL ? node->name : PROXMOX);
  const char *cursor = g_hash_table_lookup (cursors, name);
  g_autoptr (GArray) events = cursor != newest ? list_new (cursor) : NULL;

  if (events == NULL ||
      !(node != NULL ? send_to_host (remote_default_via (), node, events)
                     : send_to_proxmox (events)))
    return false;
  g_hash_table_insert (cursors, (void *) name, (void *) newest);
  return true;
}

void
history_share (const char *path)
{
  if (getenv ("DUET_CONF_DIR") != NULL || !is_volume (PAIR_NAME))
    return;
  const char *newest = NULL;
  g_autoptr (GArray) events = history_read (
    &(struct history_query){ .count = CONF_HOSTS * PAGE_EVENTS }, &newest);
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  const char *via = remote_default_via ();
  g_autoptr (GHashTable) cursors = history_load_cursors (path);
  bool has_changed = false;

  if (newest == NULL)
    return;
  publish_newest (events);
  if (files_exists (PROXMOX_LOG))
    has_changed = update_receiver (cursors, newest, NULL);
  if (via != NULL && strcmp (via, "none") != 0)
    volume_foreach_other (node, pair)
      has_changed |= update_receiver (cursors, newest, node);
  if (has_changed)
    history_save_cursors (path, cursors);
}
