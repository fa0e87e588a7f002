/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * known-names.c: keeps new clients from a volume that has lost its name.
 *
 * While this host is away, a name can pass to another volume.  So a proxy
 * starts only if the record gives its name to the volume in VOLUME.conf.  A
 * file in /run has the key for each name.  After a boot, the file is missing.
 * After a loss of contact, a further file beside the socket of each running
 * proxy makes its new programs wait.  If that file has a text, the proxy
 * disconnects them, because they would keep it from being replaced.
 */
#include "base/clock.h"
#include "cluster.h"
#include "duetctl/host/task.h"
#include "duetctl/host/world-store.h"

/* The administrator creates it if no other host can be started. */
#define TRUST_FILE      "/run/duet-trust-names"
#define HOLD_FILE(name) files_text (PROXY_SOCKET ".hold", name)

enum { POLL_MS = 200 };

/* Returns the key for each name. */
static struct pairs
load_names (void)
{
  struct pairs names = {};

  world_file_load (WORLD_NAMES, AS (pairs, &names));
  return names;
}

static bool
is_confirmed (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  AUTO (pairs, names) = load_names ();
  const char *key = lists_get (names, name);

  /* If a rename is undone, VOLUME.conf returns. */
  if (conf == NULL)
    return !task_exists (name, TASK_RENAME) || !cluster_exists ();
  return conf->key == 0 ||
    (key != NULL && strtoull (key, NULL, 16) == conf->key) ||
    files_exists (TRUST_FILE);
}

static void
hold_new_clients (const char *name, bool holds)
{
  if (holds != files_exists (HOLD_FILE (name)))
    files_save_text (HOLD_FILE (name), holds ? "" : NULL, 0644);
}

static void
end_hold (const char *name)
{
  if (is_confirmed (name) || !units_is_active (PROXY_UNIT (name)))
    hold_new_clients (name, false);
  else
    files_save_text (HOLD_FILE (name), "The volume has lost this name.\n",
                     0644);
}

void
known_names_save (const struct cluster_record *record)
{
  AUTO (pairs, before) = {};
  AUTO (pairs, names) = {};
  bool is_stored = world_file_load (WORLD_NAMES, AS (pairs, &before));

  vector_foreach (entry, record->volumes)
    lists_set (&names, entry->name, entry->key);
  if (!is_stored || !schema_equal (AS (pairs, &names), AS (pairs, &before)))
    world_store (WORLD_NAMES, AS (pairs, &names));
  if (files_exists (TRUST_FILE))
    files_delete (TRUST_FILE);
  vector_foreach (name, before) {
    const char *key = lists_get (names, name->key);

    if (key == NULL || strcmp (key, name->value) != 0)
      end_hold (name->key);
  }
  vector_foreach (name, names)
    if (files_exists (HOLD_FILE (name->key)))
      end_hold (name->key);
}

/* A proxy that runs may have clients, so it must be able to start again after a
 * crash.  It is never stopped here, because /proc/net/unix does not show the
 * clients in other network namespaces.
 */
void
known_names_expire (void)
{
  AUTO (pairs, before) = load_names ();
  AUTO (pairs, used) = {};

  vector_foreach (name, before)
    if (units_is_active (PROXY_UNIT (name->key))) {
      lists_set (&used, name->key, name->value);
      hold_new_clients (name->key, !files_exists (TRUST_FILE));
    }
    else
      hold_new_clients (name->key, false);
  if (used.count < before.count)
    world_store (WORLD_NAMES, AS (pairs, &used));
}

bool
known_names_await (const char *name, uint64_t until_ms)
{
  if (is_confirmed (name))
    return true;
  complain_advise (
    ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_TRUST_NAMES, TRUST_FILE }),
    "%s: this host does not know yet whether the name still means this "
    "volume.  See duetctl list.",
    name);
  for (; !is_confirmed (name); run_sleep_ms (POLL_MS))
    if (clock_ms () > until_ms)
      return false;
  return true;
}
