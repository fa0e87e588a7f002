/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.c: duetctl mirror add and remove.  They reach the other machines with
 * the administrator's own ssh login.  Both can be repeated.
 *
 * "add" sends each machine an order.  The answer is an array with the machine's
 * host keys, followed by an object with its "settings" and "pair".  Format 1
 * has no "changes", "yes" and "pair", and its answer has no such object.  Then
 * the first survey checks the pair ("is_unconfirmed" in catalog.h).
 *
 * The last order for the mirror has only "root_keys", which it revokes.  So
 * later changes of the retention are made on the mirror's machine.
 */
#include "duetctl/mirror/catalog.h"
#include "duetctl/commands.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/task.h"
#include "duetctl/run/reach.h"
#include "duetctl/mirror/retain.h"
#include "duetctl/mirror/sender.h"
#include "duetctl/mirror/source-login.h"
#include "duetctl/mirror/source.h"

#define service_of(name) files_text ("duet-mirror@%s.service", name)
#define node_of(host) \
  (&(struct conf_node){ json_string_value (host), json_string_value (host), 0 })

enum { INTERVAL_MIN_S = 60, INTERVAL_MAX_S = 7 * 24 * 3600 };
enum { ATTEMPTS_MAX = 45 }; /* of duetctl finish, which pauses for 20 s */

/* The pointers are borrowed from the JSON value, and may be NULL. */
struct order {
  bool is_mirror, has_yes; /* the machine's role; the option --yes */
  json_t *changes;         /* the settings that the command line gives */
  json_t *settings;        /* all settings, for a machine that has none yet */
  json_t *pair;            /* all volumes of the pair, which identify it */
  json_t *key, *host_keys; /* for the side that connects */
  const char *public_key;  /* for the other side */
  json_t *root_keys;       /* of the source's hosts; see source-login.h */
};

/* The task is stored before the first change, so that the next boot repeats an
 * interrupted command.
 */
struct add_task {
  json_t *order, *hosts;
  const char *peer_via; /* NULL: only this host of the pair is set up */
  uint64_t attempts;
};

/* Also parses the object at the end of an answer. */
static struct order
order_of (const json_t *order)
{
  return (struct order){
    .is_mirror = is_true (order, "is_mirror"),
    .has_yes = is_true (order, "yes"),
    .changes = json_object_get (order, "changes"),
    .settings = json_object_get (order, "settings"),
    .pair = json_object_get (order, "pair"),
    .key = json_object_get (order, "key"),
    .host_keys = json_object_get (order, "host_keys"),
    .public_key = string_at (order, "public_key"),
    .root_keys = json_object_get (order, "root_keys"),
  };
}

static struct add_task
add_task_of (const json_t *task)
{
  return (struct add_task){
    .order = json_object_get (task, "order"),
    .hosts = json_object_get (task, "hosts"),
    .peer_via = string_at (task, "peer_via"),
    .attempts = number_at (task, "attempts"),
  };
}

/* "add" and "remove" also work with a new data disk. */
static bool
lock_any_disk (struct mirror *mirror)
{
  disk_make_room (mirror, true);
  return mirror->lacks_disk ? mirror_lock (mirror, true)
                            : adopt_lock (mirror, true);
}

/* Returns NULL for --peer-via=none. */
static const char *
peer_via (const struct command_line *line)
{
  return line->peer_via != NULL || is_given (line, OPTION_PEER_VIA)
    ? line->peer_via
    : "ssh";
}

/* Returns pair.conf or, without that file, a volume with two hosts.  May be
 * NULL.
 */
static struct volume_conf *
find_hosts (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  struct volume_conf *conf = volume_read_conf (PAIR_NAME);

  if (conf == NULL)
    volumes_list (&volumes);
  for (size_t i = 0; i < volumes.count && conf == NULL; i++)
    if (volume_other_node (volumes.list[i].conf) != NULL)
      conf = volume_read_conf (volumes.list[i].name);
  return conf;
}

/* -------------------------------------------------------------------- add */

/* Returns the settings that the command line gives. */
static json_t *
read_changes (const struct command_line *line)
{
  const char *interval = line->options[OPTION_INTERVAL];
  const char *retain = line->options[OPTION_RETAIN];
  const char *volumes = line->options[OPTION_VOLUMES];
  json_t *rules = NULL;
  uint64_t ms;

  if (interval != NULL &&
      (values_time (interval, 1000, &ms) != NULL || ms % 60000 != 0 ||
       ms / 1000 < INTERVAL_MIN_S || ms / 1000 > INTERVAL_MAX_S))
    return fail_with (
      NULL,
      "--interval=%s: give whole minutes from 1min to 7d, such as 15min or 1h.",
      interval);
  if (retain != NULL && (rules = retain_parse (retain)) == NULL)
    return NULL;
  return json_pack ("{s:o*, s:o*, s:o*, s:o*}", "interval_s",
                    interval != NULL ? number_json (ms / 1000) : NULL, "rate",
                    is_given (line, OPTION_RATE) ? number_json (line->rate)
                                                 : NULL,
                    "retain", rules, "volumes",
                    volumes == NULL        ? NULL
                      : volumes[0] == '\0' ? json_null ()
                                           : list_split (volumes));
}

/* Copies the settings that all machines share from FROM, which may be NULL. */
static void
update_settings (json_t *settings, const json_t *from)
{
  static const char *const keys[] = { "interval_s", "rate", "retain",
                                      "volumes" };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    json_object_set (settings, keys[i], json_object_get (from, keys[i]));
}

/* A volume that an existing mirror names may have been renamed or deleted. */
static bool
check_on_pair (const struct mirror *mirror, json_t *settings)
{
  struct mirror_settings old = mirror_file_settings (mirror->settings);
  const json_t *volumes = mirror_file_settings (settings).volumes;

  if (old.is_valid &&
      (volumes == old.volumes || json_equal (volumes, old.volumes)))
    json_object_set (settings, "ids", old.ids);
  else
    list_foreach (volume, volumes)
      if (!volume_check_exists (json_string_value (volume)))
        return false;
  return true;
}

static bool
check_expiry (const struct mirror *mirror, const json_t *settings, bool has_yes)
{
  size_t count = expire_count (mirror, settings);

  if (count == 0 || has_yes)
    return true;
  return fail_with (false,
                    "%s: with these settings, %zu of the kept states "
                    "expire.  If you want that, add --yes.",
                    mirror->name, count);
}

static bool
refuse_retention (const char *name)
{
  return fail_with (false,
                    "%s: the source cannot change the retention.  Run on the "
                    "mirror's machine: duetctl mirror add %s --retain=LIST",
                    name, name);
}

static bool
check_at_mirror (const struct mirror *mirror, struct order order)
{
  const json_t *pair = order.pair;
  const json_t *old = mirror_file_settings (mirror->settings).retain;
  bool is_released = mirror->settings == NULL && order.has_yes;
  bool is_from_source = order.public_key != NULL;

  if (!pool_check_mounted (NULL, POOL_DEFAULT) ||
      (pair != NULL && !is_released && !catalog_check_pair (mirror, pair)))
    return false;
  if (is_from_source && old != NULL &&
      !json_equal (old, mirror_file_settings (order.settings).retain))
    return refuse_retention (mirror->name);
  if (mirror->catalog != NULL)
    mirror->catalog->is_unconfirmed = pair == NULL && !is_released;
  return check_expiry (mirror, order.settings, order.has_yes);
}

/* Completes the settings in ORDER, and checks that this machine can take it. */
static bool
check_order (const struct mirror *mirror, struct order order)
{
  json_t *settings = order.settings;

  if (order.changes != NULL)
    update_settings (settings, catalog_settings (mirror));
  update_settings (settings, order.changes);
  if (order.is_mirror ? mirror->catalog == NULL && mirror->settings != NULL
                      : mirror->catalog != NULL)
    return fail_with (false,
                      "%s: this machine is the other side of a mirror of "
                      "this name.  Choose another name.",
                      mirror->name);
  return order.is_mirror ? check_at_mirror (mirror, order)
                         : check_on_pair (mirror, settings);
}

/* The administrator has read the reports of the mirror. */
static void
accept_changes (const struct mirror *mirror)
{
  catalog_foreach (mirror, entry)
    if (entry->has_lost_states) {
      complain ("%s: the mirror has lost states, and continues without them.",
                entry->volume);
      entry->has_lost_states = false;
    }
}

static bool
save_order (struct mirror *mirror, struct order order)
{
  json_decref (mirror->settings);
  mirror->settings = json_incref (order.settings);
  if (order.is_mirror && mirror->catalog == NULL)
    mirror->catalog = disk_new_catalog (NULL);
  accept_changes (mirror);
  return (mirror->catalog == NULL ||
          (disk_save_catalog (mirror) && disk_save_role (mirror))) &&
    (order.key == NULL ||
     access_save (mirror->name, order.key, order.host_keys)) &&
    access_authorize (mirror->name, order.public_key) &&
    sync_set_timer (mirror->name, true) &&
    files_publish (mirror_path (mirror->name, MIRRORS_SETTINGS),
                   mirror->settings) &&
    (mirror->catalog == NULL || catalog_save (mirror));
}

/* Sets up this machine.  Unless SAVES is true, only checks ORDER. */
static bool
install (const char *name, const json_t *order, bool saves)
{
  mirror_auto_t mirror = { .name = NULL };

  return mirror_read (&mirror, name) &&
    (mirror.catalog == NULL || lock_any_disk (&mirror)) &&
    check_order (&mirror, order_of (order)) &&
    (!saves || save_order (&mirror, order_of (order)));
}

/* Returns the answer of HOST. */
static json_t *
install_at (const char *name, const char *via, const struct conf_node *host,
            const json_t *order)
{
  const char *words[] = { "mirror", "add", name, "--second", NULL };
  json_t *keys = remote_send (via, host, words, order);

  if (keys == NULL)
    complain ("%s: not set up on %s.  If no reason is shown, check that \"%s "
              "%s duetctl --version\" works as root, and prints this version.  "
              "A password or a forwarded agent is enough for that login.  "
              "Then run the same command again.",
              name, host->name, via, reach_address (host));
  return keys;
}

/* Revokes root's login of the source on this machine.  KEYS may be NULL.
 * Returns an object with a "text" for the user, or NULL.
 */
static json_t *
revoke_here (const char *name, const json_t *keys)
{
  mirror_auto_t mirror = { .name = NULL };

  if (!mirror_open_catalog (&mirror, name) || !adopt_lock (&mirror, true))
    return NULL;
  source_login_note (name, keys);
  json_auto_t *text = source_login_revoke (name);

  return text != NULL && catalog_save (&mirror)
    ? json_pack ("{s:O}", "text", text)
    : NULL;
}

static bool
show_revocation (const char *name, const json_t *result)
{
  if (text_at (result, "text")[0] != '\0')
    printf ("%s: %s\n", name, text_at (result, "text"));
  return result != NULL;
}

static int
add_second (const char *name)
{
  json_auto_t *order = json_loadf (stdin, 0, NULL);

  if (order_of (order).settings == NULL && order_of (order).root_keys != NULL) {
    json_auto_t *result = revoke_here (name, order_of (order).root_keys);

    if (result != NULL)
      terminal_show_json (result);
    return result != NULL ? EXIT_OK : EXIT_REFUSED;
  }
  json_auto_t *keys = access_host_keys ();
  bool installed = json_is_object (order_of (order).settings) &&
    install (name, order, true);

  json_array_append_new (
    keys,
    json_pack ("{s:o*, s:O?, s:o*}", "root_keys",
               order_of (order).is_mirror ? NULL : source_login_describe (),
               "settings", order_of (order).settings, "pair",
               order_of (order).is_mirror
                 ? NULL
                 : source_list_pair (&(struct mirror){ .name = name })));
  if (installed)
    terminal_show_json (keys);
  return installed ? EXIT_OK : EXIT_REFUSED;
}

static struct order
answer_of (const json_t *keys)
{
  return order_of (json_array_get (keys, json_array_size (keys) - 1));
}

/* Adds to ORDER what another machine knows.  The mirror's settings win. */
static void
note_answer (json_t *order, const json_t *keys)
{
  struct order answer = answer_of (keys);
  struct order own = order_of (order);

  update_settings (own.is_mirror ? own.settings : own.changes, answer.settings);
  if (answer.pair != NULL)
    json_array_extend (child_at (order, "pair", json_array ()), answer.pair);
}

/* Sets up the HOSTS to which this machine connects, and then this machine.
 * Completes ORDER, which is the order for this machine, and ROOT_KEYS.
 */
static bool
install_all (const char *name, json_t *hosts, json_t *order, json_t *root_keys)
{
  mirror_auto_t old = { .name = NULL };
  bool renews = mirror_read (&old, name) && old.catalog == NULL &&
    access_is_exposed (name, old.settings);
  json_t *settings = order_of (order).settings, *public_key;
  json_t *host_keys = json_array (),
         *key = access_key (name, renews, &public_key);
  json_auto_t *theirs = json_deep_copy (order);
  bool done = json_object_set_new (order, "key", key) == 0;

  json_object_set_new (theirs, "is_mirror",
                       json_boolean (!order_of (order).is_mirror));
  json_object_set_new (theirs, "public_key", public_key);
  list_foreach (host, hosts) {
    json_t *keys = done ? install_at (name, "ssh", node_of (host), theirs)
                        : NULL;

    done = json_array_append_new (host_keys, keys) == 0;
    note_answer (order, keys);
    json_object_update (root_keys, answer_of (keys).root_keys);
  }
  json_object_set_new (order, "host_keys", host_keys);
  json_object_set (settings, "hosts", hosts);
  json_object_set_new (
    settings, "key_after",
    json_string (access_last_retired ((char[ID_TEXT]){ "" })));
  return done && install (name, order, true);
}

/* Returns the hosts to which this machine connects, and sets *IS_MIRROR.
 * Stored names are checked too, because the user duet can replace the catalog.
 */
static json_t *
read_hosts (const struct command_line *line, bool *is_mirror)
{
  bool sends = is_given (line, OPTION_TO);
  mirror_auto_t old = { .name = NULL };
  json_auto_t *hosts = json_pack ("[s*]", line->options[OPTION_TO]);

  *is_mirror = !sends;
  for (unsigned i = 0; i < line->from_count; i++)
    json_array_append_new (hosts, text_json (line->from[i]));
  if (!sends && line->from_count == 0 && mirror_read (&old, line->words[0])) {
    *is_mirror = old.catalog != NULL;
    json_array_extend (hosts,
                       mirror_file_settings (catalog_settings (&old)).hosts);
  }
  bool valid = json_array_size (hosts) > 0 && !(sends && line->from_count > 0);

  if (!valid)
    complain ("give --to=MIRROR on a host of the pair, or --from=HOST for each "
              "host of the pair at the mirror.");
  list_foreach (host, hosts)
    valid &= json_is_string (host) &&
      access_check_host (json_string_value (host));
  return valid ? json_incref (hosts) : NULL;
}

/* Runs a round that only lists the volumes, and renews the reports. */
static int
survey (const char *name)
{
  mirror_auto_t mirror = { .name = NULL };

  return mirror_open (&mirror, name) ? sync_mirror (&mirror, ROUND_SURVEY)
                                     : EXIT_REFUSED;
}

/* MIRROR is NULL on its own machine. */
static bool
revoke_login (const char *name, const json_t *mirror, json_t *root_keys)
{
  json_auto_t *order = json_pack ("{s:O}", "root_keys", root_keys);
  json_auto_t *result = mirror == NULL
    ? revoke_here (name, root_keys)
    : remote_send ("ssh", node_of (mirror),
                   WORDS ("mirror", "add", name, "--second"), order);

  return show_revocation (name, result) ||
    fail_with (
           false,
           "%s: root of the source may still log in at the mirror, and erase "
           "its states.  If the mirror has duet 0.8, upgrade it.  "
           "Then run there: duetctl mirror add %s",
           name, name);
}

/* Root's login is revoked only after the new key has worked. */
static int
start_mirror (const char *name, const json_t *mirror, json_t *root_keys)
{
  int status = survey (name);

  if (status == EXIT_OK && revoke_login (name, mirror, root_keys))
    status = survey (name);
  if (status == EXIT_OK &&
      run_program (
        WORDS ("systemctl", "start", "--no-block", service_of (name))) == 0)
    printf ("%s: the mirror is set up.  To follow it: duetctl mirror list\n",
            name);
  return status;
}

/* Adds the keys of the source's other hosts to ROOT_KEYS. */
static int
run_task (const char *name, const json_t *stored, json_t *root_keys)
{
  struct add_task task = add_task_of (stored);
  json_auto_t *order = json_deep_copy (task.order);
  int status = EXIT_OK;
  bool is_mirror = order_of (order).is_mirror;
  CLEANUP_CONF struct volume_conf *conf = is_mirror || task.peer_via == NULL
    ? NULL
    : find_hosts ();

  if (!is_mirror)
    json_object_set_new (order, "pair",
                         source_list_pair (&(struct mirror){ .name = name }));
  if (!task_write (name, TASK_MIRROR, stored) ||
      !install (name, order, false) ||
      !install_all (name, task.hosts, order, root_keys))
    return EXIT_REFUSED;
  /* Each host connects to the mirror, so that any can fail. */
  volume_foreach_other (peer, conf) {
    json_auto_t *answer = install_at (name, task.peer_via, peer, order);

    json_object_update (root_keys, answer_of (answer).root_keys);
    status = answer != NULL ? status : EXIT_UNREACHABLE;
  }
  return status;
}

/* Root's login may need a password, so the attempts have a limit.  If no round
 * works afterwards, or if that login remains, the monitor reports that.
 */
int
mirror_finish_add (const char *name)
{
  CLEANUP_CLOSE int lock = task_lock (name, true);
  json_auto_t *task = task_read (name, TASK_MIRROR), *keys = json_object ();
  uint64_t attempts = add_task_of (task).attempts + 1;

  if (lock == -1)
    return EXIT_REFUSED;
  set_number (task, "attempts", attempts);
  int status = add_task_of (task).order != NULL ? run_task (name, task, keys)
                                                : EXIT_OK;

  if (status == EXIT_OK || attempts >= ATTEMPTS_MAX)
    task_end (name, TASK_MIRROR);
  return status;
}

/* Makes CHANGES, which have at most the retention, on the mirror's machine. */
static bool
change_at_mirror (struct mirror *mirror, const json_t *changes, bool has_yes)
{
  if (!pool_check_mounted (NULL, POOL_DEFAULT) || !adopt_lock (mirror, true))
    return false;
  json_auto_t *settings = json_deep_copy (mirror->settings);

  update_settings (settings, changes);
  if (!check_expiry (mirror, settings, has_yes))
    return false;
  entry_set_value (&mirror->settings, json_incref (settings));
  accept_changes (mirror);
  if (!disk_save_role (mirror) ||
      !files_publish (mirror_path (mirror->name, MIRRORS_SETTINGS), settings) ||
      !catalog_save (mirror))
    return false;
  mirror_unlock (mirror);
  json_auto_t *result = revoke_here (mirror->name, NULL);

  return show_revocation (mirror->name, result);
}

/* Carries out a command that needs no other machine.  Returns the exit status,
 * or -1 for any other command.
 */
static int
add_locally (const struct command_line *line)
{
  mirror_auto_t mirror = { .name = NULL };
  bool sets_retention = is_given (line, OPTION_RETAIN);

  if (is_given (line, OPTION_TO) || line->from_count > 0 ||
      !mirror_read (&mirror, line->words[0]) || mirror.settings == NULL)
    return -1;
  if (mirror.catalog == NULL)
    return sets_retention && !refuse_retention (mirror.name) ? EXIT_REFUSED
                                                             : -1;
  json_auto_t *changes = read_changes (line);
  bool concerns_source = json_object_size (changes) > sets_retention;

  if (changes == NULL)
    return EXIT_USAGE;
  if (access_count_hosts (&mirror) > 0 && (concerns_source || !sets_retention))
    return -1;
  if (concerns_source)
    return fail_with (
      EXIT_USAGE,
      "%s: only --retain is changed here.  For the other settings, run "
      "the command on the source.",
      mirror.name);
  if (!change_at_mirror (&mirror, changes, is_given (line, OPTION_YES)))
    return EXIT_REFUSED;
  printf ("%s: the settings are saved.\n", mirror.name);
  return EXIT_OK;
}

int
run_mirror_add (const struct command_line *line)
{
  const char *name = line->words[0];
  json_auto_t *hosts = NULL, *order = NULL, *task = NULL;
  bool is_mirror;
  int lock, status;

  if (!mirror_check_name (name))
    return EXIT_USAGE;
  if (is_given (line, OPTION_SECOND))
    return add_second (name);
  if ((status = add_locally (line)) != -1)
    return status;
  hosts = read_hosts (line, &is_mirror);
  order = json_pack (
    "{s:o, s:{s:i, s:i, s:o, s:n, s:[]}, s:b, s:b}", "changes",
    hosts != NULL ? read_changes (line) : NULL, "settings", "interval_s", 300,
    "rate", 0, "retain", retain_parse ("hourly=24,daily=14"), "volumes", "ids",
    "is_mirror", is_mirror, "yes", is_given (line, OPTION_YES));
  if (order == NULL)
    return EXIT_USAGE;
  task = json_pack ("{s:O, s:O, s:s*}", "order", order, "hosts", hosts,
                    "peer_via", peer_via (line));
  if ((lock = task_lock (name, true)) == -1)
    return EXIT_REFUSED;
  json_auto_t *root_keys = is_mirror ? json_object ()
                                     : source_login_describe ();

  status = run_task (name, task, root_keys);
  task_end (name, TASK_MIRROR);
  close (lock);
  return status == EXIT_OK
    ? start_mirror (name, is_mirror ? NULL : json_array_get (hosts, 0),
                    root_keys)
    : status;
}

/* ----------------------------------------------------------------- remove */

static bool
remove_at (const char *name, const char *via, const struct conf_node *host)
{
  const char *words[] = { "mirror", "remove", name, "--second", NULL };

  if (remote_run (via, host, words) == EXIT_OK)
    return true;
  return fail_with (
    false, "%s: not removed on %s.  Run this there: duetctl mirror remove %s",
    name, host->name, name);
}

static bool
remove_on_pair (const struct mirror *mirror, const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *conf = is_given (line, OPTION_SECOND) ||
      peer_via (line) == NULL
    ? NULL
    : find_hosts ();
  bool at_peer = true, is_clean;

  volume_foreach_other (peer, conf)
    at_peer &= remove_at (mirror->name, peer_via (line), peer);
  complain_silence (true);
  is_clean = own_tidy_all (mirror, OWN_NONE, 0);
  complain_silence (false);
  /* A round may still read its snapshots until its next survey. */
  if (!is_clean)
    run_sleep_ms (2 * MIRROR_STEP_MS);
  if (is_clean || own_tidy_all (mirror, OWN_NONE, 0))
    return files_remove (files_text (MIRRORS_FOLDER "/%s", mirror->name)) &&
      at_peer;
  return fail_with (false,
                    "%s: the mirror is stopped, but some of its snapshots "
                    "remain.  Fix the error, and run the same command again.",
                    mirror->name);
}

static bool
remove_at_mirror (struct mirror *mirror, bool with_data)
{
  json_auto_t *hosts = json_incref (
    mirror_file_settings (mirror->settings).hosts);
  bool done = lock_any_disk (mirror), deleted = done;

  list_foreach (host, hosts)
    done &= remove_at (mirror->name, "ssh", node_of (host));
  catalog_foreach (mirror, one)
    deleted = deleted && with_data && copy_delete (one->copy);
  if (with_data)
    done &= deleted &&
      files_remove (files_text (DATA_FOLDER "/%s" DISK_END, mirror->name)) &&
      files_remove (files_text (MIRRORS_FOLDER "/%s", mirror->name));
  return done;
}

int
run_mirror_remove (const struct command_line *line)
{
  const char *name = line->words[0];
  mirror_auto_t mirror = { .name = NULL };
  bool with_data = is_given (line, OPTION_DATA);

  if (is_given (line, OPTION_SECOND) && mirror_check_name (name) &&
      !files_exists (mirror_path (name, "")))
    return EXIT_OK;
  if (!mirror_open (&mirror, name))
    return EXIT_REFUSED;
  if (with_data && mirror.catalog == NULL)
    return fail_with (EXIT_USAGE,
                      "--data: the pair cannot delete the states.  Run the "
                      "command at the mirror.");
  if (with_data && !is_given (line, OPTION_YES) &&
      !terminal_confirm ("Delete all states of this mirror?"))
    return EXIT_REFUSED;
  task_end (name, TASK_MIRROR);
  if (with_data)
    task_end (name, TASK_PROMOTE);
  /* A round that the other side has started ends at its next survey. */
  if (!sync_set_timer (name, false) ||
      run_program (WORDS ("systemctl", "stop", "--quiet", service_of (name))) !=
        0 ||
      !access_remove (name) ||
      !files_save (mirror_path (name, MIRRORS_SETTINGS), NULL) ||
      !files_save (mirror_path (name, MIRRORS_REPORT), NULL) ||
      !files_save (mirror_path (name, MIRRORS_VERIFIED), NULL) ||
      !(mirror.catalog != NULL ? remove_at_mirror (&mirror, with_data)
                               : remove_on_pair (&mirror, line)))
    return EXIT_REFUSED;
  if (!is_given (line, OPTION_SECOND))
    printf ("%s: removed%s\n", name,
            with_data ? ""
                      : ".  The states stay until you run the command with "
                        "--data at the mirror.");
  return EXIT_OK;
}
