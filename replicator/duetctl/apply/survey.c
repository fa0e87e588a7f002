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
#include "duetctl/host/task.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/volume/create.h"

enum { ETCD_ATTEMPTS = 10 };

/* What this host is compared with. */
struct wanted {
  struct volume_conf *pair;
  const char *pair_text;
  json_t *changed_files; /* their paths, as keys */
  const char *setting;   /* for the surveyed volume, or NULL */
  bool etcd_moves;       /* the command tests the next etcd itself */
};

/* -------------------------------------------------------------- processes */

/* Adds a WORD of a command line to SETTINGS, if it is a setting that can need a
 * restart.  PREVIOUS is the word before it.
 */
static void
add_setting (json_t *settings, const char *previous, const char *word)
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
    json_object_set_new (settings, files_text ("nbd-port=%s", word),
                         json_true ());
  else if (strchr (word, '=') != NULL)
    json_object_set_new (settings, word, json_true ());
}

/* Returns the settings of the process PID as the keys of an object. */
static json_t *
running_settings (long pid)
{
  json_t *settings = json_object ();
  json_auto_t *words = unit_state_command (pid);
  const char *previous = "";

  list_foreach (word, words) {
    add_setting (settings, previous, json_string_value (word));
    previous = json_string_value (word);
  }
  return settings;
}

/* Returns an object with the settings that differ between COMMAND and the
 * process PID.  A new setting is true, and an old one is false.
 */
static json_t *
differences (const struct command *command, long pid)
{
  json_t *result = json_object ();
  json_auto_t *running = NULL;

  if (pid == 0)
    return result;
  for (size_t i = 1; i < command->count; i++)
    add_setting (result, command->words[i - 1], command->words[i]);
  running = running_settings (pid);
  object_foreach (word, value, running)
    if (json_object_del (result, word) == -1)
      json_object_set_new (result, word, json_false ());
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
        is_true (wanted->changed_files, conf->lines[i].value))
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

/* Returns the settings of pair.conf that CONF does not follow, as keys. */
static json_t *
own_settings (const struct volume_conf *conf, const struct volume_conf *pair)
{
  json_t *own = json_object ();

  for (size_t i = 0; i < pair->count; i++) {
    const char *key = pair->lines[i].key;
    const char *value = conf_value (conf, key);
    /* Each volume has other ports. */
    bool has_port = value != NULL && inherit_is_for_new_volumes (key) &&
      (strstr (key, "port") != NULL || strchr (value, ':') != NULL);

    if (!has_port && !inherit_is_for_hosts (key) &&
        !inherit_is_same (conf, pair, key))
      json_object_set_new (own, key, json_string (value != NULL ? value : ""));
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
        !is_true (wanted->changed_files, line->value))
      return line;
  }
  return NULL;
}

/* Returns the differences of the node, whose process is PID. */
static json_t *
node_differences (const struct command *command, long pid, const char *psk,
                  const char *control)
{
  json_t *result = differences (command, pid);

  /* If the key file has DOS line ends, nbdkit gets a converted copy. */
  if (psk != NULL &&
      json_object_del (result, files_text ("--tls-psk=%s.keys", control)) == 0)
    json_object_del (result, files_text ("--tls-psk=%s", psk));
  return result;
}

/* Describes the volume NAME, which gets the configuration CONF. */
static json_t *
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
  long pid = units_main_pid ("duet", name);
  char id[ID_TEXT] = "", why[POOL_WHY];
  bool has_copy;
  json_t *entry;

  if (file == NULL || control == NULL)
    abort ();
  has_copy = existing_volume_id (conf, file, id);
  /* A missing pool may have the newest copy, so it must not count as empty. */
  if (error == NULL && pools_is_missing_for (conf, why))
    error = why;
  if (error != NULL)
    entry = json_pack ("{s:s}", "refused", error);
  else
    entry = json_pack (
      "{s:o, s:b, s:s, s:b, s:o, s:o, s:b, s:o*}", "own",
      own_settings (conf, wanted->pair), "has_copy", has_copy, "id", id, "runs",
      pid != 0 && units_are_enabled (name), "node",
      node_differences (node, pid, psk, control), "proxy",
      differences (proxy, units_main_pid ("duetproxy", name)), "old_keys",
      pid != 0 && has_old_keys (wanted, conf, control), "status",
      ask_status_quietly (control));
  if (conf_is_cluster (conf))
    json_object_set_new (entry, "hosts",
                         json_pack ("[s, s]", conf->nodes[0].name,
                                    conf->nodes[conf->node_count - 1].name));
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

json_t *
survey_etcd_problem (const struct volume_conf *conf)
{
  struct arbiter_answer answer = { .result = ARBITER_UNREACHABLE };
  char error[OPTION_ERROR];
  struct arbiter *arbiter;
  const char *why = error;
  json_t *problem = NULL;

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
    problem = json_sprintf ("etcd cannot be used: %s", why);
  arbiter_free (arbiter);
  return problem;
}

bool
survey_check_etcd (const struct volume_conf *conf)
{
  json_auto_t *problem = survey_etcd_problem (conf);

  if (problem != NULL)
    complain ("%s.  Check that %s runs, and that the firewall allows its port.",
              json_string_value (problem), conf_value (conf, "etcd"));
  return problem == NULL;
}

/* With durability=flush, no node serves after a restart until etcd answers. */
static bool
needs_etcd (const json_t *volume)
{
  return survey_changes_arbiter (volume) ||
    (survey_needs_restart (volume) &&
     node_state_of (surveyed_volume (volume).status).resyncs_after_restart);
}

/* Describes a volume of the pair, whose file NOW has TEXT. */
static json_t *
describe_converted (const struct wanted *wanted, const char *name,
                    const struct volume_conf *now, const char *text)
{
  char error[CONF_ERROR];
  CLEANUP_FREE char *new = now->pair == NULL
    ? inherit_convert (now, text, wanted->pair)
    : wanted->setting != NULL ? edit_setting (now, text, wanted->setting)
                              : strdup (text);
  CLEANUP_CONF struct volume_conf *conf = NULL;
  json_t *entry;

  if (new == NULL)
    abort ();
  conf = conf_parse_in_pair (now->path, new, wanted->pair_text, error);
  const char *place;
  const struct conf_line *line = conf != NULL
    ? inherit_find_misplaced (conf, &place)
    : NULL;

  if (line != NULL)
    snprintf (error, sizeof error, "%s: %s= %s", now->path, line->key, place);
  entry = conf != NULL && line == NULL ? describe (wanted, name, conf)
                                       : json_pack ("{s:s}", "refused", error);
  /* Files that this host does not have yet were tested on the other host. */
  if (conf != NULL && needs_etcd (entry) && !wanted->etcd_moves &&
      !lacks_key (wanted, conf))
    json_object_set_new (entry, "refused", survey_etcd_problem (conf));
  json_object_set_new (entry, "text", json_string (new));
  json_object_set_new (entry, "converts", json_boolean (now->pair == NULL));
  if (now->pair != NULL && strcmp (new, text) != 0)
    json_object_set_new (entry, "edits", json_true ());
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

static json_t *
describe_volume (const struct wanted *wanted, const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  json_auto_t *file = path != NULL ? conf_files_text (path) : NULL;
  const char *text = json_string_value (file);
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = text != NULL
    ? conf_parse_in_pair (path, text, wanted->pair_text, error)
    : NULL;
  json_t *entry;

  if (task_exists (name, TASK_DELETE))
    entry = json_pack ("{s:s}", "skipped", "its deletion is not complete");
  else if (task_exists (name, TASK_RENAME))
    entry = json_pack ("{s:s}", "skipped", task_describe (TASK_RENAME));
  else if (text == NULL)
    entry = json_pack ("{s:o}", "refused",
                       json_sprintf ("%s.conf cannot be read as UTF-8", name));
  /* Before etcd moves, each host follows the cluster's record. */
  else if (conf == NULL && wanted->etcd_moves &&
           has_removed_host (wanted, name))
    entry = json_pack ("{s:s}", "skipped", "it first gets its present hosts");
  else if (conf == NULL)
    entry = json_pack ("{s:s}", "refused", error);
  else if (!inherit_is_of_pair (conf, text, wanted->pair))
    entry = json_pack ("{s:s, s:s*, s:s*}", "skipped", SURVEY_FOREIGN,
                       "tls-psk", conf_value (conf, "tls-psk"), "nbd-tls-psk",
                       conf_value (conf, "nbd-tls-psk"));
  else
    entry = describe_converted (wanted, name, conf, text);
  if (task_exists (name, TASK_CREATE) && !surveyed_volume (entry).has_copy) {
    json_decref (entry);
    entry = json_pack ("{s:s}", "skipped", "its creation is not complete");
  }
  return entry;
}

/* If VOLUME has no copy here, notes in PROXIES whether its proxy needs a
 * reload, and returns true.
 */
static bool
describe_proxy (const struct wanted *wanted, const struct volume *volume,
                json_t *proxies)
{
  char error[CONF_ERROR];

  /* The file is invalid if the present pair.conf lacks one of its hosts. */
  if (volume->conf != NULL && !conf_is_elsewhere (volume->conf))
    return false;
  CLEANUP_FREE char *path = conf_path (volume->name);
  json_auto_t *text = path != NULL ? conf_files_text (path) : NULL;
  CLEANUP_CONF struct volume_conf *conf = text != NULL
    ? conf_parse_in_pair (path, json_string_value (text), wanted->pair_text,
                          error)
    : NULL;

  if (conf == NULL || !conf_is_elsewhere (conf))
    return false;
  struct command *proxy = server_command_new (conf, volume->name, true);
  json_auto_t *changes = differences (
    proxy, units_main_pid ("duetproxy", volume->name));

  json_object_set_new (proxies, volume->name,
                       json_boolean (json_object_size (changes) > 0));
  server_command_free (proxy);
  return true;
}

/* Describes the volume ONLY, or all volumes if it is NULL. */
static json_t *
describe_volumes (const struct wanted *wanted, const char *only,
                  json_t *proxies)
{
  json_auto_t *deleted = NULL;
  json_t *entries;
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return NULL;
  entries = json_object ();
  for (size_t i = 0; i < volumes.count; i++) {
    const char *one = volumes.list[i].name;

    if (strcmp (one, PAIR_NAME) != 0 &&
        (only == NULL || strcmp (only, one) == 0) &&
        !describe_proxy (wanted, &volumes.list[i], proxies))
      json_object_set_new (entries, one, describe_volume (wanted, one));
  }
  /* A volume that is deleted only here must not be copied back. */
  deleted = task_list (TASK_DELETE);
  list_foreach (name, deleted)
    json_object_set_new (entries, json_string_value (name),
                         describe_volume (wanted, json_string_value (name)));
  return entries;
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

static json_t *
changed_files (json_t *files)
{
  json_t *changed = json_object ();

  object_foreach (path, text, files) {
    json_auto_t *stored = conf_files_text (path);

    if (!json_equal (stored, text))
      json_object_set_new (changed, path, json_true ());
  }
  return changed;
}

/* The files that change get their mode when they are written. */
static bool
can_services_read (const struct volume_conf *pair, const json_t *changed)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  bool good = conf_access_check (pair, changed);
  complain_silence (true);

  volumes_list (&volumes);
  complain_silence (false);
  for (size_t i = 0; good && i < volumes.count; i++)
    good = volumes.list[i].conf == NULL ||
      conf_access_check (volumes.list[i].conf, changed);
  return good;
}

json_t *
survey_host (const json_t *request)
{
  json_t *files = json_object_get (request, "files");
  json_auto_t *changed = changed_files (files), *proxies = json_object ();
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  const char *text = format_get_text (files, path);
  CLEANUP_CONF struct volume_conf *pair = edit_parse (text);
  struct wanted wanted = { pair, text, changed, string_at (request, "setting"),
                           is_true (request, "etcd_moves") };
  const struct conf_node *node = pair != NULL ? check_host (&wanted) : NULL;

  if (node == NULL || !can_services_read (pair, changed))
    return NULL;
  json_auto_t *task = task_read (PAIR_NAME, TASK_APPLY);

  return json_pack (
    "{s:O, s:s, s:b, s:s*, s:O, s:o}", "proxies", proxies, "node", node->name,
    "applying", task != NULL, "key_name", apply_parse_task (task).key_name,
    "files", changed, "volumes",
    describe_volumes (&wanted, string_at (request, "volume"), proxies));
}

const json_t *
survey_volume (const json_t *survey, const char *name)
{
  return json_object_get (surveyed_host (survey).volumes, name);
}

struct apply_volume
survey_find_nodes (const struct apply *apply, const char *name)
{
  struct apply_volume volume = { .name = name };
  const json_t *names = NULL;
  size_t count = 0;

  apply_foreach (host, apply)
    if (names == NULL)
      names = surveyed_volume (survey_volume (host->survey, name)).hosts;
  apply_foreach (host, apply)
    if (count < CONF_NODES &&
        (names != NULL ? list_has_text (names, host->node->name)
                       : apply->host_count == CONF_NODES ||
             survey_volume (host->survey, name) != NULL))
      volume.hosts[count++] = host;
  for (size_t i = 0; i < CONF_NODES; i++) {
    if (i >= count)
      volume.hosts[i] = i > 0 ? volume.hosts[0] : apply->hosts;
    volume.entries[i] = survey_volume (volume.hosts[i]->survey, name);
  }
  return volume;
}

bool
survey_needs_restart (const json_t *volume)
{
  return json_object_size (surveyed_volume (volume).node) > 0 ||
    surveyed_volume (volume).has_old_keys;
}

bool
survey_changes (const json_t *volume, const char *start)
{
  object_foreach (setting, is_new, surveyed_volume (volume).node)
    if (strncmp (setting, start, strlen (start)) == 0)
      return true;
  return false;
}

bool
survey_changes_arbiter (const json_t *volume)
{
  return survey_changes (volume, "arbiter=") || survey_changes (volume, "etcd");
}
