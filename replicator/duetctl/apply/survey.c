/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * survey.c: compares the files and the running processes of this host with a
 * pair.conf that may not be stored here yet.  It changes nothing.
 */
#include <netdb.h>
#include <sys/stat.h>

#include "apply.h"
#include "arbiter/arbiter.h"
#include "conf/inherit.h"
#include "conf/server-command.h"
#include "duetctl/host/files.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/volume/create.h"

enum { ETCD_ATTEMPTS = 10 };

/* What this host is compared with. */
struct wanted {
  struct volume_conf *pair;
  const char *pair_text;
  struct flags changed_files;
  const char *setting; /* for the surveyed volume, or NULL */
  bool etcd_moves;     /* the command tests the next etcd itself */
  struct counts pids;  /* of the nodes and proxies, by unit */
};

/* -------------------------------------------------------------- processes */

static long
pid_of (const struct wanted *wanted, const char *unit)
{
  return (long) lists_get_count (wanted->pids, unit);
}

/* Adds a WORD of a command line to SETTINGS, if it is a setting that can need a
 * restart.  PREVIOUS is the word before it.
 */
static void
add_setting (struct flags *settings, const char *previous, const char *word)
{
  /* The first three matter only at a start.  The others are changed or added
   * when the unit starts.
   */
  static const char *const ignored[] = { "size=", "existing=", "moved=",
                                         "resync-queue=", "--filter=" };

  for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
    if (strncmp (word, ignored[i], strlen (ignored[i])) == 0)
      return;
  if (strcmp (previous, "-p") == 0)
    flags_put (settings, files_text ("nbd-port=%s", word), true);
  else if (strchr (word, '=') != NULL)
    flags_put (settings, word, true);
}

/* Returns the settings that differ between COMMAND and the process PID.  A new
 * setting is true, and an old one is false.
 */
static struct flags
differences (const struct command *command, long pid)
{
  struct flags result = {};
  AUTO (flags, running) = {};

  if (pid == 0)
    return result;
  AUTO (strings, words) = unit_state_command (pid);

  for (size_t i = 1; i < command->count; i++)
    add_setting (&result, command->words[i - 1], command->words[i]);
  for (size_t i = 0; i < words.count; i++)
    add_setting (&running, i > 0 ? words.at[i - 1] : "", words.at[i]);
  vector_foreach (one, running)
    if (!flags_remove (&result, one->key))
      flags_put (&result, one->key, false);
  return result;
}

static bool
is_newer (const char *path, const struct stat *other)
{
  struct stat file;

  return stat (path, &file) == 0 &&
    (file.st_mtim.tv_sec != other->st_mtim.tv_sec
       ? file.st_mtim.tv_sec > other->st_mtim.tv_sec
       : file.st_mtim.tv_nsec > other->st_mtim.tv_nsec);
}

/* Does CONF name a key that the command has not stored here yet? */
static bool
lacks_key (const struct wanted *wanted, const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++)
    if (shared_files_is_key (&conf->lines[i]) &&
        flags_is_set (wanted->changed_files, conf->lines[i].value))
      return true;
  return false;
}

/* Has a key of CONF changed since the node created its CONTROL socket? */
static bool
has_old_keys (const struct wanted *wanted, const struct volume_conf *conf,
              const char *control)
{
  struct stat started;

  if (stat (control, &started) == -1)
    return false;
  for (size_t i = 0; i < conf->count; i++)
    if (shared_files_is_key (&conf->lines[i]) &&
        is_newer (conf->lines[i].value, &started))
      return true;
  return lacks_key (wanted, conf);
}

/* ---------------------------------------------------------------- volumes */

/* Returns the settings of pair.conf that CONF does not follow. */
static struct pairs
own_settings (const struct volume_conf *conf, const struct volume_conf *pair)
{
  struct pairs own = {};

  for (size_t i = 0; i < pair->count; i++) {
    const char *key = pair->lines[i].key;
    const char *value = conf_value (conf, key);
    /* Each volume has other ports. */
    bool has_port = value != NULL && inherit_is_for_new_volumes (key) &&
      (strstr (key, "port") != NULL || strchr (value, ':') != NULL);

    if (!has_port && !inherit_is_for_hosts (key) &&
        !inherit_is_same (conf, pair, key))
      lists_set (&own, key, value != NULL ? value : "");
  }
  return own;
}

/* Returns the first key file or certificate of the pair that is missing, and
 * that the command does not copy.  Returns NULL if there is none.
 */
static const struct conf_line *
missing_certificate (const struct wanted *wanted)
{
  static const char *const keys[] = { "tls-cert", "tls-key", "etcd-cert",
                                      "etcd-key", "nbd-tls-certificates" };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
    const struct conf_line *line = conf_find (wanted->pair, keys[i]);

    if (line != NULL && access (line->value, F_OK) == -1 &&
        !flags_is_set (wanted->changed_files, line->value))
      return line;
  }
  return NULL;
}

/* Returns the differences of the node, whose process is PID. */
static struct flags
node_differences (const struct command *command, long pid, const char *psk,
                  const char *control)
{
  struct flags result = differences (command, pid);

  /* If the key file has DOS line ends, nbdkit gets a converted copy. */
  if (psk != NULL &&
      flags_remove (&result, files_text ("--tls-psk=%s.keys", control)))
    flags_remove (&result, files_text ("--tls-psk=%s", psk));
  return result;
}

/* Describes the volume NAME, which gets the configuration CONF. */
static struct surveyed_volume
describe (const struct wanted *wanted, const char *name,
          const struct volume_conf *conf)
{
  struct command *node = server_command_new (conf, name, false);
  struct command *proxy = server_command_new (conf, name, true);
  const char *psk = conf_value (conf, "nbd-tls-psk");
  /* The proxy's command needs its key, which may not be stored here yet. */
  const char *error = node->error != NULL || lacks_key (wanted, conf)
    ? node->error
    : proxy->error;
  CLEANUP_FREE char *file = volume_file (name, conf);
  CLEANUP_FREE char *control = volume_control (name, conf);
  long pid = pid_of (wanted, NODE_UNIT (name));
  char id[ID_TEXT] = "", why[POOL_WHY];
  bool has_copy;
  struct surveyed_volume entry = {};

  if (file == NULL || control == NULL)
    abort ();
  has_copy = existing_volume_id (conf, file, id);
  /* A missing pool may have the newest copy, so it must not count as empty. */
  if (error == NULL && pools_is_missing_for (conf, why))
    error = why;
  if (error != NULL)
    entry.refused = lists_copy_text (error);
  else {
    entry = (struct surveyed_volume){
      .is_examined = true,
      .own = own_settings (conf, wanted->pair),
      .has_copy = has_copy,
      .runs = pid != 0 && units_are_enabled (name),
      .node = node_differences (node, pid, psk, control),
      .proxy = differences (proxy, pid_of (wanted, PROXY_UNIT (name))),
      .has_old_keys = pid != 0 && has_old_keys (wanted, conf, control),
      .status = ask_status_quietly (control),
    };
    strcpy (entry.id, id);
  }
  if (conf_is_cluster (conf)) {
    lists_add_text (&entry.hosts, "%s", conf->nodes[0].name);
    lists_add_text (&entry.hosts, "%s", conf->nodes[conf->node_count - 1].name);
  }
  server_command_free (node);
  server_command_free (proxy);
  return entry;
}

struct arbiter *
survey_open_etcd (const struct volume_conf *conf, char *error, size_t size)
{
  struct node_options options = { .control = NULL };
  char ignored[OPTION_ERROR];
  struct arbiter *arbiter;

  /* conf_parse has checked the values. */
  for (size_t i = 0; i < conf->count; i++)
    if (conf->lines[i].table == &node_table && conf->lines[i].option != NULL)
      options_set (&node_table, &options, conf->lines[i].key,
                   conf->lines[i].value, ignored);
  options_complete (&node_table, &options, ignored);
  arbiter = arbiter_new (&options.config.arbiter, error, size);
  options_free (&node_table, &options);
  return arbiter;
}

char *
survey_etcd_problem (const struct volume_conf *conf)
{
  struct arbiter_answer answer = { .result = ARBITER_UNREACHABLE };
  char error[OPTION_ERROR];
  struct arbiter *arbiter;
  const char *why = error;
  char *problem = NULL;

  if (conf_find (conf, "etcd") == NULL)
    return NULL;
  arbiter = survey_open_etcd (conf, error, sizeof error);
  if (arbiter != NULL) {
    /* The first TLS handshake can be too slow on a small or busy machine. */
    for (int i = 0; i < ETCD_ATTEMPTS && answer.result != ARBITER_DONE; i++) {
      /* The members of a new cluster may not listen yet. */
      if (i > 0 && conf_is_cluster (conf))
        run_sleep_ms (1000);
      arbiter_read (arbiter, 0, &answer);
    }
    why = answer.result != ARBITER_DONE ? arbiter_reason (arbiter) : NULL;
  }
  if (why != NULL)
    problem = format_text ("etcd cannot be used: %s", why);
  arbiter_free (arbiter);
  return problem;
}

bool
survey_check_etcd (const struct volume_conf *conf)
{
  CLEANUP_FREE char *problem = survey_etcd_problem (conf);

  if (problem != NULL)
    complain ("%s.  Check that %s runs, and that the firewall allows its port.",
              problem, conf_value (conf, "etcd"));
  return problem == NULL;
}

/* With durability=flush, no node serves after a restart until etcd answers. */
static bool
needs_etcd (const struct surveyed_volume *volume)
{
  return survey_changes_arbiter (volume) ||
    (survey_needs_restart (volume) &&
     volume->status.state.resyncs_after_restart);
}

/* Describes a volume of the pair, whose file NOW has TEXT. */
static struct surveyed_volume
describe_converted (const struct wanted *wanted, const char *name,
                    const struct volume_conf *now, const char *text)
{
  char error[CONF_ERROR];
  CLEANUP_FREE char *new = now->pair == NULL
    ? inherit_convert (now, text, wanted->pair)
    : wanted->setting != NULL ? edit_setting (now, text, wanted->setting)
                              : strdup (text);
  CLEANUP_CONF struct volume_conf *conf = NULL;
  struct surveyed_volume entry = {};

  if (new == NULL)
    abort ();
  conf = conf_parse_in_pair (now->path, new, wanted->pair_text, error);
  const char *place;
  const struct conf_line *line = conf != NULL
    ? inherit_find_misplaced (conf, &place)
    : NULL;

  if (line != NULL)
    snprintf (error, sizeof error, "%s: %s= %s", now->path, line->key, place);
  if (conf != NULL && line == NULL)
    entry = describe (wanted, name, conf);
  else
    entry.refused = lists_copy_text (error);
  /* Files that this host does not have yet were tested on the other host. */
  if (conf != NULL && needs_etcd (&entry) && !wanted->etcd_moves &&
      !lacks_key (wanted, conf))
    entry.refused = survey_etcd_problem (conf);
  entry.text = format_text ("%s", new);
  entry.converts = now->pair == NULL;
  entry.edits = now->pair != NULL && strcmp (new, text) != 0;
  return entry;
}

/* After a restore, a placement= may name a removed host. */
static bool
has_removed_host (const struct wanted *wanted, const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (conf == NULL || conf->key == 0)
    return false;
  for (int node = 0; node < conf->node_count; node++)
    if (volume_find_node (wanted->pair, conf->nodes[node].name) == NULL)
      return true;
  return false;
}

static struct surveyed_volume
describe_volume (const struct wanted *wanted, const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  CLEANUP_FREE char *text = path != NULL ? shared_files_text (path) : NULL;
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = text != NULL
    ? conf_parse_in_pair (path, text, wanted->pair_text, error)
    : NULL;
  struct surveyed_volume entry = {};

  if (task_exists (name, TASK_DELETE))
    entry.skipped = lists_copy_text ("its deletion is not complete");
  else if (task_exists (name, TASK_RENAME))
    entry.skipped = lists_copy_text (task_describe (TASK_RENAME));
  else if (text == NULL)
    entry.refused = format_text ("%s.conf cannot be read as UTF-8", name);
  /* Before etcd moves, each host follows the cluster's record. */
  else if (conf == NULL && wanted->etcd_moves &&
           has_removed_host (wanted, name))
    entry.skipped = lists_copy_text ("it first gets its present hosts");
  else if (conf == NULL)
    entry.refused = lists_copy_text (error);
  else if (!inherit_is_of_pair (conf, text, wanted->pair))
    entry = (struct surveyed_volume){
      .skipped = lists_copy_text (SURVEY_FOREIGN),
      .psk = lists_copy_text (conf_value (conf, "tls-psk")),
      .nbd_psk = lists_copy_text (conf_value (conf, "nbd-tls-psk")),
    };
  else
    entry = describe_converted (wanted, name, conf, text);
  if (task_exists (name, TASK_CREATE) && !entry.has_copy) {
    surveyed_volume_clear (&entry);
    entry.skipped = lists_copy_text ("its creation is not complete");
  }
  entry.exists = true;
  entry.name = format_text ("%s", name);
  if (entry.text == NULL)
    entry.text = lists_copy_text ("");
  return entry;
}

/* If VOLUME has no copy here, notes in PROXIES whether its proxy needs a
 * reload, and returns true.
 */
static bool
describe_proxy (const struct wanted *wanted, const struct volume *volume,
                struct flags *proxies)
{
  char error[CONF_ERROR];

  /* The file is invalid if the present pair.conf lacks one of its hosts. */
  if (volume->conf != NULL && !conf_is_elsewhere (volume->conf))
    return false;
  CLEANUP_FREE char *path = conf_path (volume->name);
  CLEANUP_FREE char *text = path != NULL ? shared_files_text (path) : NULL;
  CLEANUP_CONF struct volume_conf *conf = text != NULL
    ? conf_parse_in_pair (path, text, wanted->pair_text, error)
    : NULL;

  if (conf == NULL || !conf_is_elsewhere (conf))
    return false;
  struct command *proxy = server_command_new (conf, volume->name, true);
  AUTO (flags, changes) = differences (
    proxy, pid_of (wanted, PROXY_UNIT (volume->name)));

  flags_put (proxies, volume->name, changes.count > 0);
  server_command_free (proxy);
  return true;
}

static bool
is_chosen (const char *name, const char *only)
{
  return strcmp (name, PAIR_NAME) != 0 &&
    (only == NULL || strcmp (only, name) == 0);
}

static struct counts
find_processes (const struct volumes *volumes, const char *only)
{
  AUTO (strings, units) = {};

  for (size_t i = 0; i < volumes->count; i++) {
    const char *name = volumes->list[i].name;

    if (!is_chosen (name, only))
      continue;
    lists_add_text (&units, "%s", NODE_UNIT (name));
    lists_add_text (&units, "%s", PROXY_UNIT (name));
  }
  return unit_state_main_pids (units);
}

/* Adds the volume ONLY to SURVEY, or all VOLUMES if it is NULL. */
static void
describe_volumes (const struct wanted *wanted, const struct volumes *volumes,
                  const char *only, struct surveyed_host *survey)
{
  for (size_t i = 0; i < volumes->count; i++) {
    const char *one = volumes->list[i].name;

    if (is_chosen (one, only) &&
        !describe_proxy (wanted, &volumes->list[i], &survey->proxies))
      vector_add (&survey->volumes, describe_volume (wanted, one));
  }
  /* A volume that is deleted only here must not be copied back. */
  AUTO (strings, deleted) = task_list (TASK_DELETE);

  vector_foreach (name, deleted) {
    struct surveyed_volume entry = describe_volume (wanted, *name);
    struct surveyed_volume *old = vector_find (survey->volumes, name, *name);

    if (old != NULL) {
      surveyed_volume_clear (old);
      *old = entry;
    }
    else
      vector_add (&survey->volumes, entry);
  }
}

/* ------------------------------------------------------------------- host */

static bool
is_local_address (const char *address)
{
  struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
  bool local = false;

  if (getaddrinfo (address, NULL, &hints, &found) != 0)
    return false;
  for (struct addrinfo *one = found; one != NULL; one = one->ai_next) {
    CLEANUP_CLOSE int fd = socket (one->ai_family, SOCK_STREAM | SOCK_CLOEXEC,
                                   0);

    local = local || bind (fd, one->ai_addr, one->ai_addrlen) == 0;
  }
  freeaddrinfo (found);
  return local;
}

bool
survey_has_address (const struct conf_node *node)
{
  struct paths_text addresses;

  paths_split (node->address, &addresses);
  for (size_t i = 0; i < addresses.count; i++)
    if (is_local_address (addresses.items[i]))
      return true;
  return false;
}

/* Returns this machine in the pair if it can run nodes with these settings.
 * Returns NULL after printing an error.
 */
static const struct conf_node *
check_host (const struct wanted *wanted)
{
  const struct volume_conf *pair = wanted->pair;
  const struct conf_line *missing = missing_certificate (wanted);
  struct paths_text addresses;
  char host[CONF_HOST];
  int me = conf_this_node (pair, host);

  if (me == -1)
    return fail_with (NULL, "%s: no node= line has the name of the host %s.",
                      pair->path, host);
  paths_split (pair->nodes[me].address, &addresses);
  for (size_t i = 0; i < addresses.count; i++)
    if (!is_local_address (addresses.items[i]))
      return fail_with (NULL,
                        "%s:%u: %s does not have the address %s.  Configure "
                        "its network first.",
                        pair->path, pair->nodes[me].line, host,
                        addresses.items[i]);
  if (missing != NULL)
    return fail_with (NULL,
                      "%s:%u: %s does not have %s.  Each host has its own "
                      "certificates: install them first.",
                      pair->path, missing->line, host, missing->value);
  return &pair->nodes[me];
}

static struct flags
changed_files (struct pairs files)
{
  struct flags changed = {};

  vector_foreach (file, files) {
    CLEANUP_FREE char *stored = shared_files_text (file->key);

    if (stored == NULL || file->value == NULL ||
        strcmp (stored, file->value) != 0)
      flags_put (&changed, file->key, true);
  }
  return changed;
}

/* The files that change get their mode when they are written. */
static bool
can_services_read (const struct volume_conf *pair,
                   const struct volumes *volumes, struct flags changed)
{
  bool good = conf_access_check (pair, changed);

  for (size_t i = 0; good && i < volumes->count; i++)
    good = volumes->list[i].conf == NULL ||
      conf_access_check (volumes->list[i].conf, changed);
  return good;
}

struct surveyed_host
survey_host (const struct step_request *request)
{
  struct surveyed_host survey = { .files = changed_files (request->files) };
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  const char *text = lists_get (request->files, path);
  CLEANUP_CONF struct volume_conf *pair = edit_parse (text != NULL ? text
                                                                   : "-");
  struct wanted wanted = { .pair = pair,
                           .pair_text = text,
                           .changed_files = survey.files,
                           .setting = request->setting,
                           .etcd_moves = request->etcd_moves };
  const struct conf_node *node = pair != NULL ? check_host (&wanted) : NULL;
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (node != NULL && volumes_list (&volumes) &&
      can_services_read (pair, &volumes, survey.files)) {
    AUTO (apply_task, task) = apply_read_task (TASK_APPLY);
    AUTO (counts, pids) = find_processes (&volumes, request->volume);

    survey.node = lists_copy_text (node->name);
    survey.is_applying = task.exists;
    survey.key_name = lists_copy_text (task.key_name);
    survey.exists = survey.is_surveyed = true;
    wanted.pids = pids;
    describe_volumes (&wanted, &volumes, request->volume, &survey);
  }
  if (!survey.exists)
    surveyed_host_clear (&survey);
  return survey;
}

const struct surveyed_volume *
survey_volume (const struct surveyed_host *survey, const char *name)
{
  static const struct surveyed_volume none = { .text = "" };
  const struct surveyed_volume *found = vector_find (survey->volumes, name,
                                                     name);

  return found != NULL ? found : &none;
}

struct apply_volume
survey_find_nodes (const struct apply *apply, const char *name)
{
  struct apply_volume volume = { .name = name };
  struct strings names = {};
  size_t count = 0;

  apply_foreach (host, apply)
    if (names.count == 0)
      names = survey_volume (&host->survey, name)->hosts;
  apply_foreach (host, apply)
    if (count < CONF_NODES &&
        (names.count > 0 ? lists_has_text (names, host->node->name)
                         : apply->host_count == CONF_NODES ||
             survey_volume (&host->survey, name)->exists))
      volume.hosts[count++] = host;
  for (size_t i = 0; i < CONF_NODES; i++) {
    if (i >= count)
      volume.hosts[i] = i > 0 ? volume.hosts[0] : apply->hosts;
    volume.entries[i] = survey_volume (&volume.hosts[i]->survey, name);
  }
  return volume;
}

bool
survey_needs_restart (const struct surveyed_volume *volume)
{
  return volume->node.count > 0 || volume->has_old_keys;
}

bool
survey_needs_reload (const struct apply *apply,
                     const struct apply_volume *volume,
                     const struct apply_host *host)
{
  struct flags proxies = host->survey.proxies;

  for (int node = 0; node < CONF_NODES; node++) {
    const struct surveyed_volume *entry = volume->entries[node];

    if (volume->hosts[node] == host &&
        (entry->proxy.count > 0 ||
         (entry->has_old_keys && apply->key_name == NULL)))
      return true;
  }
  return flags_is_set (proxies, volume->name) ||
    (vector_find (proxies, key, volume->name) != NULL &&
     apply->key_name == NULL && volume->entries[0]->has_old_keys);
}

bool
survey_changes (const struct surveyed_volume *volume, const char *start)
{
  vector_foreach (setting, volume->node)
    if (strncmp (setting->key, start, strlen (start)) == 0)
      return true;
  return false;
}

bool
survey_changes_arbiter (const struct surveyed_volume *volume)
{
  return survey_changes (volume, "arbiter=") || survey_changes (volume, "etcd");
}
