/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule-hosts.c: each host takes the volumes that it serves, because only a
 * host with a copy has their settings.  There are two exceptions, for which it
 * asks the others: the disks of a guest are taken together, and a folder for
 * backups may exist on one host only.
 */
#include "duetctl/run/request.h"
#include "schedule.h"

#define SELF schedule_due
static SCHEMA_STRUCT (schedule_due, OBJECT, FIELD (name, "volume"),
                      FIELD (rules, "rules"), FIELD (kind, "kind"));
#undef SELF
SCHEMA_VECTOR (schedule_dues, LIST, schedule_due);

struct snapshot_list
schedule_ask_snapshots (const struct volume *volume)
{
  CLEANUP_FREE char *control = volume_control (volume->name, volume->conf);

  return ask_snapshots_quietly (control);
}

/* During a rollback, the volume has a mix of two states. */
struct retain_rules
schedule_own_rules (const struct volume *volume, enum schedule_kind kind)
{
  struct retain_rules rules = schedules_parse (
    conf_value (volume->conf, schedules_key (kind)));

  if (!rules.exists)
    return rules;
  AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

  rules.exists = status.state.is_ready && !status.state.is_rolling_back;
  return rules;
}

struct schedule_dues
schedule_list_own (const struct volumes *volumes, enum schedule_kind kind)
{
  struct schedule_dues dues = {};

  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];
    struct retain_rules rules = schedule_own_rules (volume, kind);

    if (!rules.exists)
      continue;
    AUTO (snapshot_list, list) = schedule_ask_snapshots (volume);
    const char *text = conf_value (volume->conf, schedules_key (kind));

    if (list.exists &&
        (kind == SCHEDULE_BACKUPS || schedule_has_slot (list.items)) &&
        schedule_is_due (kind, &rules, list.items, (uint64_t) time (NULL)))
      vector_add (&dues,
                  (struct schedule_due){ lists_copy_text (volume->name),
                                         lists_copy_text (text), kind,
                                         .is_ours = true });
  }
  return dues;
}

/* A host that does not answer serves nothing, or takes its volumes alone. */
static void
add_other_hosts (struct schedule_dues *dues, const struct volume_conf *pair,
                 enum schedule_kind kind)
{
  struct request_call calls[CONF_HOSTS];
  const char *via = remote_default_via ();
  size_t count = 0;

  if (via == NULL)
    return;
  volume_foreach_other (node, pair)
    calls[count++] = request_start (via, node, REQ_DUE, NO_STRUCT);
  for (size_t i = 0; i < count; i++) {
    AUTO (schedule_dues, there) = {};

    request_end (&calls[i], AS (schedule_dues, &there));
    vector_foreach (one, there)
      if (one->kind == kind && is_volume (one->name) &&
          schedules_parse (one->rules).exists &&
          vector_find (*dues, name, one->name) == NULL)
        vector_add (dues,
                    (struct schedule_due){ lists_copy_text (one->name),
                                           lists_copy_text (one->rules),
                                           .kind = kind });
  }
}

/* Does a guest of DUES have a further disk? */
static bool
lacks_disk (struct schedule_dues dues, const struct volumes *volumes,
            struct guest_disks disks)
{
  AUTO (numbers, guests) = {};

  vector_foreach (one, dues)
    vector_add (&guests, guests_user_of (disks, one->name));
  for (size_t i = 0; i < volumes->count && dues.count > 0; i++) {
    const char *name = volumes->list[i].name;
    unsigned guest = guests_user_of (disks, name);

    if (guest != 0 && lists_has_number (guests, guest) &&
        vector_find (dues, name, name) == NULL)
      return true;
  }
  return false;
}

bool
schedule_is_folder_host (const struct volume_conf *pair, const char *host)
{
  char here[CONF_HOST];

  conf_this_node (pair, here);
  return names_is_host (here, host);
}

static int
compare_names (const void *a, const void *b)
{
  return strcmp (((const struct schedule_due *) a)->name,
                 ((const struct schedule_due *) b)->name);
}

struct schedule_dues
schedule_list (const struct volumes *volumes, enum schedule_kind kind)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct schedule_dues dues = schedule_list_own (volumes, kind);
  char host[CONF_HOST] = "";

  if (kind == SCHEDULE_BACKUPS)
    schedules_folder (pair, host);
  bool takes_all = host[0] != '\0' && schedule_is_folder_host (pair, host);

  if (dues.count == 0 && !takes_all)
    return dues;
  AUTO (guest_disks, disks) = guests_read ();

  if (host[0] != '\0' ? takes_all : lacks_disk (dues, volumes, disks))
    add_other_hosts (&dues, pair, kind);
  vector_foreach (one, dues) {
    one->guest = guests_user_of (disks, one->name);
    if (host[0] != '\0')
      one->is_ours = takes_all;
  }
  vector_sort (dues, compare_names);
  return dues;
}

bool
schedule_create (struct schedule_dues group, const char *name)
{
  CLEANUP_FREE char *names = NULL;
  int status;

  vector_foreach (one, group)
    format_append (&names, "%s%s", names != NULL ? "," : "", one->name);
  AUTO (snapshot_created, done) = snapshot_group_create (names, name, &status);

  return done.exists;
}

bool
schedule_drop (const char *volume, const char *what, const char *id)
{
  return ask_volume_current (volume, snapshot_request (what, id), NO_STRUCT);
}
