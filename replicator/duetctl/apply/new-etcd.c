/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-etcd.c: keeps a volume from using two etcds at the same time.
 *
 * A node that restarts reads the new pair.conf, while its peer may still use
 * the previous etcd.  The nodes cannot detect that.  If both etcds had the
 * volume's key, each node could continue alone after a network cut.  So the key
 * in the new etcd is reserved until no node uses the previous etcd.
 *
 * A cluster copies the keys instead, if it can: see cluster/etcd-move.c.
 */
#include "apply.h"
#include "arbiter/arbiter.h"
#include "base/clock.h"
#include "conf/inherit.h"
#include "duetctl/output/waiting.h"

enum {
  RETRY_MS = 100,
  LIMIT_MS = 30000,
};

typedef bool key_action (struct arbiter *arbiter, uint64_t volume);

bool
new_etcd_is_pending (const struct surveyed_volume *volume)
{
  unsigned count = 0;

  /* The differences have the old line and the new one. */
  vector_foreach (setting, volume->node)
    count += strncmp (setting->key, "etcd=", strlen ("etcd=")) == 0;
  return count == 2;
}

bool
new_etcd_any_is_pending (const struct apply_volume *volume)
{
  return new_etcd_is_pending (volume->entries[0]) ||
    new_etcd_is_pending (volume->entries[1]);
}

static const struct surveyed_volume *
entry_with_copy (const struct apply_volume *volume)
{
  return volume->entries[!volume->entries[0]->has_copy];
}

/* Volumes with the same etcd share a connection, to save TLS handshakes. */
struct connection {
  char *settings;
  struct arbiter *arbiter;
};

static void
connection_clear (struct connection *connection)
{
  free (connection->settings);
  arbiter_free (connection->arbiter);
  *connection = (struct connection){};
}

#define CLEANUP_CONNECTION __attribute__ ((cleanup (connection_clear)))

/* Returns a client of the etcd in CONF, or NULL.  CONNECTION owns it. */
static struct arbiter *
connect_to (struct connection *connection, const struct volume_conf *conf)
{
  char error[CONF_ERROR], *settings = NULL;

  for (size_t i = 0; i < conf->count; i++)
    if (inherit_is_for_arbiter (&conf->lines[i]))
      format_append (&settings, "%s=%s\n", conf->lines[i].key,
                     conf->lines[i].value);
  if (connection->arbiter == NULL ||
      strcmp (connection->settings, settings) != 0) {
    connection_clear (connection);
    *connection = (struct connection){
      settings, survey_open_etcd (conf, error, sizeof error)
    };
  }
  else
    free (settings);
  return connection->arbiter;
}

/* Repeats ACTION until it succeeds, if the volume gets an etcd.  After a
 * failure, prints PROBLEM and returns false.  If PROBLEM is NULL, makes only
 * one attempt, and returns true.
 */
static bool
act_on_key (const struct apply *apply, struct connection *connection,
            const struct apply_volume *volume, key_action *action,
            const char *problem)
{
  const char *name = volume->name;
  const struct surveyed_volume *entry = entry_with_copy (volume);
  uint64_t id = strtoull (entry->id, NULL, 16);
  uint64_t until_ms = clock_ms () + (problem != NULL ? LIMIT_MS : 0);
  char error[CONF_ERROR];
  CLEANUP_FREE char *path = format_text ("%s/%s.conf", conf_folder (), name);
  /* The configuration that the volume will get. */
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (
    path, entry->text, lists_get (apply->files, apply->pair->path), error);
  bool done = id == 0 || conf == NULL || conf_find (conf, "etcd") == NULL;
  struct arbiter *arbiter = NULL;

  if (!done && problem != NULL)
    waiting_set_step ("moving %s to etcd", name);
  if (!done)
    arbiter = connect_to (connection, conf);
  while (arbiter != NULL && !(done = action (arbiter, id)) &&
         clock_ms () < until_ms)
    run_sleep_ms (RETRY_MS);
  if (!done && problem != NULL)
    complain ("%s: %s.  Check %s, and run the command again.", name, problem,
              conf_value (conf, "etcd"));
  return done || problem == NULL;
}

bool
new_etcd_reserve (const struct apply *apply, struct pairs names)
{
  CLEANUP_CONNECTION struct connection connection = {};

  vector_foreach (one, names) {
    struct apply_volume volume = survey_find_nodes (apply, one->key);

    if (new_etcd_any_is_pending (&volume) &&
        !act_on_key (apply, &connection, &volume, arbiter_reserve,
                     "its key in the new etcd cannot be reserved"))
      return false;
  }
  return true;
}

bool
new_etcd_leave_previous (struct apply *apply, const struct apply_volume *volume,
                         bool *has_left)
{
  *has_left = false;
  /* Other commands must work while etcd is down. */
  if (apply->leave_etcd == NULL || !conf_is_cluster (apply->pair) ||
      (!apply->changes_witness && !new_etcd_any_is_pending (volume)))
    return true;
  return apply->leave_etcd (apply, volume->name,
                            strtoull (entry_with_copy (volume)->id, NULL, 16),
                            has_left);
}

bool
new_etcd_release (const struct apply *apply, const struct apply_volume *volume)
{
  /* Other commands must work while etcd is down. */
  bool is_required = apply->changes_witness || new_etcd_any_is_pending (volume);
  CLEANUP_CONNECTION struct connection connection = {};

  return act_on_key (apply, &connection, volume, arbiter_release,
                     is_required ? "its key in the new etcd stays reserved"
                                 : NULL);
}

void
new_etcd_release_each (const struct apply *apply, struct strings names)
{
  CLEANUP_CONNECTION struct connection connection = {};

  vector_foreach (name, names) {
    struct apply_volume volume = survey_find_nodes (apply, *name);

    act_on_key (apply, &connection, &volume, arbiter_release, NULL);
  }
}

static bool
has_generation (struct arbiter *arbiter, uint64_t volume)
{
  struct arbiter_answer answer;

  arbiter_read (arbiter, volume, &answer);
  return answer.understood;
}

bool
new_etcd_wait_for_keys (const struct apply *apply, struct pairs names)
{
  CLEANUP_CONNECTION struct connection connection = {};

  vector_foreach (one, names) {
    struct apply_volume volume = survey_find_nodes (apply, one->key);

    /* The volume may have been deleted since the survey. */
    if (is_volume (one->key) &&
        !act_on_key (apply, &connection, &volume, has_generation,
                     "its nodes have not written its key to etcd"))
      return false;
  }
  return true;
}
