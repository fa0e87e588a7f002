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
#include "duetctl/mirror/sender.h"
#include "duetctl/mirror/source-login.h"
#include "duetctl/mirror/source.h"
#include "duetctl/commands/answers.h"

#define service_of(name) files_text ("duet-mirror@%s.service", name)
#define node_of(host)    (&(struct conf_node){ host, host, 0 })

enum { INTERVAL_MIN_S = 60, INTERVAL_MAX_S = 7 * 24 * 3600 };
enum { ATTEMPTS_MAX = 45 }; /* of duetctl finish, which pauses for 20 s */

struct order {
  bool exists;
  bool is_mirror, has_yes;         /* the machine's role; the option --yes */
  struct mirror_settings changes;  /* those that the command line gives */
  struct mirror_settings settings; /* all, for a machine that has none yet */
  struct message_volumes pair; /* all volumes of the pair, which identify it */
  const char *key;             /* NULL, or that of the side that connects */
  struct access_keys host_keys;
  const char *public_key; /* NULL, or the key that the other side accepts */
  struct pairs root_keys; /* of the source's hosts; see source-login.h */
  bool has_pair, has_root_keys;
};

struct named_order {
  const char *name; /* of the mirror */
  struct order order;
};

/* The last item of an answer is an order, and each other one a host key. */
struct answer_item {
  const char *host_key;
  struct order order;
};

VECTOR (answer, struct answer_item);

/* The task is stored before the first change, so that the next boot repeats an
 * interrupted command.
 */
struct add_task {
  struct order order;
  struct strings hosts;
  const char *peer_via; /* NULL: only this host of the pair is set up */
  uint64_t attempts;
};

/* The answer to the last order. */
struct revocation {
  const char *text; /* for the user; NULL after an error */
};

SCHEMA_DECLARE (order);
SCHEMA_DECLARE (answer);
SCHEMA_DECLARE (add_task);
SCHEMA_DECLARE (revocation);

static SCHEMA_VECTOR (access_keys, LIST, strings);

#define SELF order
SCHEMA_STRUCT (order, OBJECT, FIELD_EXISTS (exists),
               FIELD_OF (mirror_settings, changes, "changes"),
               FIELD_OF (mirror_settings, settings, "settings"),
               FIELD (is_mirror, "is_mirror", .always = true),
               FIELD (has_yes, "yes", .always = true),
               FIELD_OF (message_volumes, pair, "pair", KNOWN_IF (has_pair)),
               FIELD (key, "key", .keeps_null = true),
               FIELD_OF (access_keys, host_keys, "host_keys"),
               FIELD (public_key, "public_key", .keeps_null = true),
               FIELD_OF (pairs, root_keys, "root_keys",
                         KNOWN_IF (has_root_keys)));
#undef SELF

#define SELF named_order
SCHEMA_STRUCT (named_order, OBJECT, FIELD (name, "name", .is_needed = true),
               FIELD_OF (order, order, "order", .is_needed = true));
#undef SELF

#define SELF answer_item
static SCHEMA_STRUCT (answer_item, EITHER, FIELD (host_key, NULL),
                      FIELD_OF (order, order, NULL));
#undef SELF

SCHEMA_VECTOR (answer, LIST, answer_item);

#define SELF add_task
SCHEMA_STRUCT (add_task, OBJECT, FIELD_OF (order, order, "order"),
               FIELD_OF (strings, hosts, "hosts"),
               FIELD (peer_via, "peer_via", .keeps_null = true),
               FIELD (attempts, "attempts"));
#undef SELF

#define SELF revocation
SCHEMA_STRUCT (revocation, OBJECT, FIELD (text, "text", .keeps_null = true));
#undef SELF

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

/* Sets CHANGES to the settings that the command line gives. */
static bool
read_changes (const struct command_line *line, struct mirror_settings *changes)
{
  const char *interval = line->options[OPTION_INTERVAL];
  const char *retain = line->options[OPTION_RETAIN];
  const char *volumes = line->options[OPTION_VOLUMES];
  uint64_t ms = 0;

  if (interval != NULL &&
      (values_time (interval, 1000, &ms) != NULL || ms % 60000 != 0 ||
       ms / 1000 < INTERVAL_MIN_S || ms / 1000 > INTERVAL_MAX_S))
    return fail_with (
      false,
      "--interval=%s: give whole minutes from 1min to 7d, such as 15min or 1h.",
      interval);
  *changes = (struct mirror_settings){
    .exists = true,
    .has_interval = interval != NULL,
    .has_rate = is_given (line, OPTION_RATE),
    .selects = volumes != NULL && volumes[0] != '\0',
    .takes_all = volumes != NULL && volumes[0] == '\0',
    .interval_s = ms / 1000,
    .rate = line->rate,
  };
  if (changes->selects)
    changes->volumes = lists_split (volumes);
  if (retain != NULL)
    changes->retain = retain_parse (retain, MIRROR_STATES_MAX);
  return retain == NULL || changes->retain.exists ||
    fail_with (false,
               "--retain=%s: " RETAIN_SYNTAX ",\n"
               "such as hourly=24,daily=14.  Their sum can be at most %d.",
               retain, MIRROR_STATES_MAX);
}

/* Copies the settings that all machines share, as far as FROM has them. */
static void
update_settings (struct mirror_settings *to, const struct mirror_settings *from)
{
  if (!from->exists)
    return;
  to->interval_s = from->has_interval ? from->interval_s : to->interval_s;
  to->has_interval |= from->has_interval;
  to->rate = from->has_rate ? from->rate : to->rate;
  to->has_rate |= from->has_rate;
  to->retain = from->retain.exists ? from->retain : to->retain;
  if (!from->selects && !from->takes_all)
    return;
  strings_set (&to->volumes, &from->volumes);
  to->selects = from->selects;
  to->takes_all = from->takes_all;
}

/* A volume that an existing mirror names may have been renamed or deleted. */
static bool
check_on_pair (const struct mirror *mirror, struct mirror_settings *settings)
{
  const struct mirror_settings *old = &mirror->settings;

  if (old->has_interval && settings->selects == old->selects &&
      schema_equal (AS (strings, &settings->volumes),
                    AS (strings, &old->volumes)))
    strings_set (&settings->ids, &old->ids);
  else
    vector_foreach (volume, settings->volumes)
      if (!volume_check_exists (*volume))
        return false;
  return true;
}

static bool
check_expiry (const struct mirror *mirror,
              const struct mirror_settings *settings, bool has_yes)
{
  size_t count = expire_count (mirror, settings);

  if (count == 0 || has_yes)
    return true;
  return fail_with (
    false,
    "%s: with these settings, %zu of the kept restore points expire.  If you "
    "want that, add --yes.",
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
check_at_mirror (const struct mirror *mirror, const struct order *order)
{
  const struct retain_rules *old = &mirror->settings.retain;
  bool is_released = !mirror->settings.exists && order->has_yes;
  bool is_from_source = order->public_key != NULL;

  if (!pool_check_mounted (NULL, POOL_DEFAULT) ||
      (order->has_pair && !is_released &&
       !catalog_check_pair (mirror, order->pair)))
    return false;
  if (is_from_source && old->exists &&
      !schema_equal (AS (retain_rules, old),
                     AS (retain_rules, &order->settings.retain)))
    return refuse_retention (mirror->name);
  if (mirror->catalog != NULL)
    mirror->catalog->is_unconfirmed = !order->has_pair && !is_released;
  return check_expiry (mirror, &order->settings, order->has_yes);
}

/* Completes the settings in ORDER, and checks that this machine can take it. */
static bool
check_order (const struct mirror *mirror, struct order *order)
{
  struct mirror_settings *settings = &order->settings;

  if (order->changes.exists)
    update_settings (settings, catalog_settings (mirror));
  update_settings (settings, &order->changes);
  if (order->is_mirror ? mirror->catalog == NULL && mirror->settings.exists
                       : mirror->catalog != NULL)
    return fail_with (false,
                      "%s: this machine is the other side of a mirror of "
                      "this name.  Choose another name.",
                      mirror->name);
  return order->is_mirror ? check_at_mirror (mirror, order)
                          : check_on_pair (mirror, settings);
}

/* The administrator has read the reports of the mirror. */
static void
accept_changes (const struct mirror *mirror)
{
  catalog_foreach (mirror, entry)
    if (entry->has_lost_states) {
      complain (
        "%s: the mirror has lost restore points, and continues without them.",
        entry->volume);
      entry->has_lost_states = false;
    }
}

static bool
save_order (struct mirror *mirror, const struct order *order)
{
  mirror_settings_set (&mirror->settings, &order->settings);
  if (order->is_mirror && mirror->catalog == NULL)
    mirror->catalog = disk_new_catalog ();
  accept_changes (mirror);
  return (mirror->catalog == NULL ||
          (disk_save_catalog (mirror) && disk_save_role (mirror))) &&
    (order->key == NULL ||
     access_save (mirror->name, order->key, order->host_keys)) &&
    access_authorize (mirror->name, order->public_key) &&
    sync_set_timer (mirror->name, true) && mirror_save_settings (mirror) &&
    (mirror->catalog == NULL || catalog_save (mirror));
}

/* Sets up this machine.  Unless SAVES is true, only checks ORDER. */
static bool
install (const char *name, struct order *order, bool saves)
{
  mirror_auto_t mirror = { .name = NULL };

  return mirror_read (&mirror, name) &&
    (mirror.catalog == NULL || lock_any_disk (&mirror)) &&
    check_order (&mirror, order) && (!saves || save_order (&mirror, order));
}

/* Sets ANSWER, and adds the keys that it names to ROOT_KEYS. */
static bool
install_at (const char *name, const char *via, const struct conf_node *host,
            const struct order *order, struct answer *answer,
            struct pairs *root_keys)
{
  const struct named_order request = { name, *order };
  bool done = request_ask (via, host, REQ_ADD_MIRROR,
                           AS (named_order, &request), AS (answer, answer));

  vector_foreach (item, *answer)
    vector_foreach (key, item->order.root_keys)
      lists_set (root_keys, key->key, key->value);
  if (!done)
    complain ("%s: not set up on %s.  If no reason is shown, check that \"%s "
              "%s duetctl --version\" works as root, and prints this version.  "
              "A password or a forwarded agent is enough for that login.  "
              "Then run the same command again.",
              name, host->name, via, reach_address (host));
  return done;
}

/* Revokes root's login of the source on this machine. */
static struct revocation
revoke_here (const char *name, struct pairs keys)
{
  mirror_auto_t mirror = { .name = NULL };
  struct revocation result = {};

  if (!mirror_open_catalog (&mirror, name) || !adopt_lock (&mirror, true))
    return result;
  source_login_note (name, keys);
  result.text = source_login_revoke (name);
  if (result.text != NULL && !catalog_save (&mirror))
    revocation_clear (&result);
  return result;
}

static bool
show_revocation (const char *name, struct revocation result)
{
  if (result.text != NULL && result.text[0] != '\0')
    printf ("%s: %s\n", name, result.text);
  return result.text != NULL;
}

int
answer_revoke_login (struct named_order *request)
{
  if (!mirror_check_name (request->name))
    return EXIT_REFUSED;
  AUTO (revocation, result) = revoke_here (request->name,
                                           request->order.root_keys);

  return result.text != NULL ? answers_reply (AS (revocation, &result))
                             : EXIT_REFUSED;
}

int
answer_add_mirror (struct named_order *request)
{
  const char *name = request->name;
  struct order *order = &request->order;
  AUTO (answer, answer) = {};

  if (!mirror_check_name (name) || !order->settings.exists ||
      !install (name, order, true))
    return EXIT_REFUSED;
  AUTO (strings, keys) = access_host_keys ();
  struct order own = { .exists = true, .has_root_keys = !order->is_mirror };

  mirror_settings_set (&own.settings, &order->settings);
  if (!order->is_mirror) {
    own.root_keys = source_login_describe ();
    own.has_pair = source_list_pair (&(struct mirror){ .name = name },
                                     &own.pair);
  }
  vector_foreach (key, keys)
    vector_add (&answer,
                (struct answer_item){ .host_key = lists_copy_text (*key) });
  vector_add (&answer, (struct answer_item){ .order = own });
  return answers_reply (AS (answer, &answer));
}

/* Moves what another machine knows to ORDER.  The mirror's settings win. */
static void
note_answer (struct order *order, struct answer answer)
{
  struct strings keys = {};

  vector_foreach (item, answer) {
    if (!item->order.exists)
      lists_add_text (&keys, "%s", item->host_key);
    update_settings (order->is_mirror ? &order->settings : &order->changes,
                     &item->order.settings);
    order->has_pair |= item->order.has_pair;
    vector_foreach (volume, item->order.pair)
      vector_add (&order->pair, *volume);
    item->order.pair.count = 0;
  }
  vector_add (&order->host_keys, keys);
}

/* Sets up the HOSTS to which this machine connects, and then this machine.
 * Completes ORDER, which is the order for this machine, and ROOT_KEYS.
 */
static bool
install_all (const char *name, struct strings hosts, struct order *order,
             struct pairs *root_keys)
{
  mirror_auto_t old = { .name = NULL };
  bool renews = mirror_read (&old, name) && old.catalog == NULL &&
    access_is_exposed (name, &old.settings);
  AUTO (order, theirs) = {};

  order_set (&theirs, order);
  theirs.is_mirror = !order->is_mirror;
  order->key = access_key (name, renews, &theirs.public_key);
  if (order->key == NULL)
    return false;
  vector_foreach (host, hosts) {
    AUTO (answer, answer) = {};

    if (!install_at (name, "ssh", node_of (*host), &theirs, &answer, root_keys))
      return false;
    note_answer (order, answer);
  }
  strings_set (&order->settings.hosts, &hosts);
  lists_set_text (&order->settings.key_after,
                  access_last_retired ((char[ID_TEXT]){ "" }));
  return install (name, order, true);
}

/* Sets the hosts of TASK, to which this machine connects, and its role.  Stored
 * names are checked too, because the user duet can replace the catalog.
 */
static bool
read_hosts (const struct command_line *line, struct add_task *task)
{
  bool sends = is_given (line, OPTION_TO);
  mirror_auto_t old = { .name = NULL };

  task->order.is_mirror = !sends;
  if (sends)
    lists_add_text (&task->hosts, "%s", line->options[OPTION_TO]);
  for (unsigned i = 0; i < line->from_count; i++)
    vector_add (&task->hosts, lists_copy_text (line->from[i]));
  if (!sends && line->from_count == 0 && mirror_read (&old, line->words[0])) {
    task->order.is_mirror = old.catalog != NULL;
    strings_set (&task->hosts, &catalog_settings (&old)->hosts);
  }
  bool valid = task->hosts.count > 0 && !(sends && line->from_count > 0);

  if (!valid)
    complain (
      "give --to=MIRROR on a host of the source, or --from=HOST for each host "
      "of the source at the mirror.");
  vector_foreach (host, task->hosts)
    valid &= access_check_host (*host);
  return valid;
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
revoke_login (const char *name, const char *mirror, struct pairs root_keys)
{
  const struct named_order request = {
    name, { true, .root_keys = root_keys, .has_root_keys = true }
  };
  AUTO (revocation, result) = {};

  if (mirror == NULL)
    result = revoke_here (name, root_keys);
  else
    request_ask ("ssh", node_of (mirror), REQ_REVOKE_LOGIN,
                 AS (named_order, &request), AS (revocation, &result));
  return show_revocation (name, result) ||
    fail_with (
           false,
           "%s: root of the source may still log in at the mirror, and erase "
           "its restore points.  Run there: duetctl mirror add %s",
           name, name);
}

/* Root's login is revoked only after the new key has worked. */
static int
start_mirror (const char *name, const char *mirror, struct pairs root_keys)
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
run_task (const char *name, const struct add_task *task,
          struct pairs *root_keys)
{
  AUTO (order, order) = {};
  int status = EXIT_OK;
  CLEANUP_CONF struct volume_conf *conf = task->order.is_mirror ||
      task->peer_via == NULL
    ? NULL
    : find_hosts ();

  volume_foreach_other (peer, conf)
    if (!request_check_release (task->peer_via, peer))
      return EXIT_REFUSED;
  order_set (&order, &task->order);
  if (!order.is_mirror)
    order.has_pair = source_list_pair (&(struct mirror){ .name = name },
                                       &order.pair);
  if (!task_write (name, TASK_MIRROR, AS (add_task, task)) ||
      !install (name, &order, false) ||
      !install_all (name, task->hosts, &order, root_keys))
    return EXIT_REFUSED;
  /* Each host connects to the mirror, so that any can fail. */
  volume_foreach_other (peer, conf) {
    AUTO (answer, answer) = {};

    if (!install_at (name, task->peer_via, peer, &order, &answer, root_keys))
      status = EXIT_UNREACHABLE;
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
  AUTO (add_task, task) = {};

  task_read (name, TASK_MIRROR, AS (add_task, &task));
  AUTO (pairs, keys) = {};

  if (lock == -1)
    return EXIT_REFUSED;
  task.attempts++;
  int status = task.order.exists ? run_task (name, &task, &keys) : EXIT_OK;

  if (status == EXIT_OK || task.attempts >= ATTEMPTS_MAX)
    task_end (name, TASK_MIRROR);
  return status;
}

/* Makes CHANGES, which have at most the retention, on the mirror's machine. */
static bool
change_at_mirror (struct mirror *mirror, const struct mirror_settings *changes,
                  bool has_yes)
{
  AUTO (mirror_settings, settings) = {};

  if (!pool_check_mounted (NULL, POOL_DEFAULT) || !adopt_lock (mirror, true))
    return false;
  mirror_settings_set (&settings, &mirror->settings);
  update_settings (&settings, changes);
  if (!check_expiry (mirror, &settings, has_yes))
    return false;
  mirror_settings_set (&mirror->settings, &settings);
  accept_changes (mirror);
  if (!disk_save_role (mirror) || !mirror_save_settings (mirror) ||
      !catalog_save (mirror))
    return false;
  mirror_unlock (mirror);
  AUTO (revocation, result) = revoke_here (mirror->name, (struct pairs){});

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
      !mirror_read (&mirror, line->words[0]) || !mirror.settings.exists)
    return -1;
  if (mirror.catalog == NULL)
    return sets_retention && !refuse_retention (mirror.name) ? EXIT_REFUSED
                                                             : -1;
  AUTO (mirror_settings, changes) = {};

  if (!read_changes (line, &changes))
    return EXIT_USAGE;
  bool concerns_source = changes.has_interval || changes.has_rate ||
    changes.selects || changes.takes_all;
  if (access_count_hosts (&mirror) > 0 && (concerns_source || !sets_retention))
    return -1;
  if (concerns_source)
    return fail_with (
      EXIT_USAGE,
      "%s: only --retain is changed here.  For the other settings, run the "
      "command at the source.",
      mirror.name);
  if (!change_at_mirror (&mirror, &changes, is_given (line, OPTION_YES)))
    return EXIT_REFUSED;
  printf ("%s: the settings are saved.\n", mirror.name);
  return EXIT_OK;
}

int
run_mirror_add (const struct command_line *line)
{
  const char *name = line->words[0];
  AUTO (add_task, task) = {
    .order.exists = true,
    .order.has_yes = is_given (line, OPTION_YES),
    .order.settings = { .exists = true,
                        .has_interval = true,
                        .has_rate = true,
                        .has_ids = true,
                        .takes_all = true,
                        .interval_s = 300,
                        .retain = { true, .hourly = 24, .daily = 14 } },
    .peer_via = lists_copy_text (peer_via (line)),
  };
  int lock, status;

  if (!mirror_check_name (name))
    return EXIT_USAGE;
  if ((status = add_locally (line)) != -1)
    return status;
  if (!read_hosts (line, &task) || !read_changes (line, &task.order.changes))
    return EXIT_USAGE;
  if ((lock = task_lock (name, true)) == -1)
    return EXIT_REFUSED;
  bool is_mirror = task.order.is_mirror;
  AUTO (pairs, root_keys) = {};

  if (!is_mirror)
    root_keys = source_login_describe ();
  status = run_task (name, &task, &root_keys);
  task_end (name, TASK_MIRROR);
  close (lock);
  return status == EXIT_OK
    ? start_mirror (name, is_mirror ? NULL : task.hosts.at[0], root_keys)
    : status;
}

/* ----------------------------------------------------------------- remove */

static bool
remove_at (const char *name, const char *via, const struct conf_node *host)
{
  if (request_run (via, host, REQ_REMOVE_MIRROR, SUBJECT (name)) == EXIT_OK)
    return true;
  return fail_with (
    false, "%s: not removed on %s.  Run this there: duetctl mirror remove %s",
    name, host->name, name);
}

/* VIA reaches the other hosts of CONF, which may be NULL. */
static bool
remove_on_pair (const struct mirror *mirror, const struct volume_conf *conf,
                const char *via)
{
  bool at_peer = true, is_clean;

  volume_foreach_other (peer, conf)
    at_peer &= remove_at (mirror->name, via, peer);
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
  AUTO (strings, hosts) = {};

  /* The lock reads the settings again, and their file is deleted by now. */
  strings_set (&hosts, &mirror->settings.hosts);
  bool done = lock_any_disk (mirror), deleted = done;

  vector_foreach (host, hosts)
    done &= remove_at (mirror->name, "ssh", node_of (*host));
  catalog_foreach (mirror, one)
    deleted = deleted && with_data && copy_delete (one->copy);
  if (with_data)
    done &= deleted &&
      files_remove (files_text (DATA_FOLDER "/%s" DISK_END, mirror->name)) &&
      files_remove (files_text (MIRRORS_FOLDER "/%s", mirror->name));
  return done;
}

/* VIA is NULL if the other hosts of the pair are left alone. */
static bool
remove_mirror (struct mirror *mirror, bool with_data, const char *via)
{
  const char *name = mirror->name;
  CLEANUP_CONF struct volume_conf *conf = mirror->catalog == NULL && via != NULL
    ? find_hosts ()
    : NULL;

  volume_foreach_other (peer, conf)
    if (!request_check_release (via, peer))
      return false;
  if (mirror->catalog != NULL)
    vector_foreach (host, mirror->settings.hosts)
      if (!request_check_release ("ssh", node_of (*host)))
        return false;
  task_end (name, TASK_MIRROR);
  if (with_data)
    task_end (name, TASK_PROMOTE);
  /* A round that the other side has started ends at its next survey. */
  return sync_set_timer (name, false) &&
    run_program (WORDS ("systemctl", "stop", "--quiet", service_of (name))) ==
    0 &&
    access_remove (name) &&
    files_delete (mirror_path (name, MIRRORS_SETTINGS)) &&
    files_delete (mirror_path (name, MIRRORS_REPORT)) &&
    files_delete (mirror_path (name, MIRRORS_VERIFIED)) &&
    (mirror->catalog != NULL ? remove_at_mirror (mirror, with_data)
                             : remove_on_pair (mirror, conf, via));
}

int
answer_remove_mirror (struct request_subject *subject)
{
  const char *name = subject->name;
  mirror_auto_t mirror = { .name = NULL };

  return mirror_check_name (name) &&
      (!files_exists (mirror_path (name, "")) ||
       (mirror_open (&mirror, name) && remove_mirror (&mirror, false, NULL)))
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
run_mirror_remove (const struct command_line *line)
{
  const char *name = line->words[0];
  mirror_auto_t mirror = { .name = NULL };
  bool with_data = is_given (line, OPTION_DATA);

  if (!mirror_open (&mirror, name))
    return EXIT_REFUSED;
  if (with_data && mirror.catalog == NULL)
    return fail_with (
      EXIT_USAGE,
      "--data: the source cannot delete the restore points.  Run the command "
      "at the mirror.");
  if (with_data && !is_given (line, OPTION_YES) &&
      !terminal_confirm ("Delete all restore points of this mirror?"))
    return EXIT_REFUSED;
  if (!remove_mirror (&mirror, with_data, peer_via (line)))
    return EXIT_REFUSED;
  printf (
    "%s: removed%s\n", name,
    with_data
      ? ""
      : ".  The restore points stay until you run the command with --data at "
        "the mirror.");
  return EXIT_OK;
}
