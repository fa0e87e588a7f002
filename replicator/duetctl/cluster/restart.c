/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * restart.c: restarts a node for a new peer, name or etcd, with its applied
 * settings.
 *
 * pair.conf and VOLUME.conf may have edits that were never applied, and with
 * which the node would not start.  The applied settings are the command line of
 * the running node.  It is saved before the node stops, and duet-start takes
 * from the files only what the record has changed.
 */
#include "cluster.h"
#include "conf/inherit.h"
#include "conf/server-command.h"
#include "duetctl/apply/apply.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/migrate/old-defaults.h"

#define SAVED(name) files_text ("/run/duet-restart/%s.json", name)

/* Does WORD begin with one of STARTS? */
static bool
begins_with (const char *word, const char *const *starts)
{
  for (; *starts != NULL; starts++)
    if (strncmp (word, *starts, strlen (*starts)) == 0)
      return true;
  return false;
}

/* These settings act only at a start, so the running node's are used up. */
#define is_for_start(word) \
  begins_with (word, WORDS ("size=", "existing=", "moved="))

static bool
is_for_arbiter (const char *word)
{
  struct conf_line line = {
    .key = files_text ("%.*s", (int) strcspn (word, "="), word), .value = ""
  };

  conf_identify (&line);
  return inherit_is_for_arbiter (&line);
}

/* A node has these settings only if it has a peer. */
static bool
is_for_link (const char *word)
{
  return begins_with (word, WORDS ("listen=", "resync-queue=")) ||
    is_for_arbiter (word);
}

/* Returns the first of WORDS that sets the same key as WORD, or NULL. */
static const char *
find_setting (const json_t *words, const char *word)
{
  list_foreach (one, words)
    if (strncmp (json_string_value (one), word, strcspn (word, "=") + 1) == 0)
      return json_string_value (one);
  return NULL;
}

/* ------------------------------------------------------------ in duet-start */

static bool
comes_from_files (const char *word, bool is_renamed)
{
  return is_for_start (word) ||
    begins_with (word, WORDS ("peer=", "placement=")) ||
    (is_renamed &&
     begins_with (word, WORDS ("file=", "control=", "local-socket=")));
}

/* duet-start converts a key file with DOS line ends at each start. */
static bool
is_converted_key (const char *word)
{
  return begins_with (word, WORDS ("--tls-psk=")) &&
    strstr (word, "control.keys") != NULL;
}

json_t *
restart_merge (const json_t *applied, const json_t *fresh, bool is_renamed)
{
  json_t *words = json_array ();
  bool had_peer = !list_has_text (applied, "peer=none");
  bool has_peer = !list_has_text (fresh, "peer=none");

  list_foreach (one, applied) {
    const char *word = json_string_value (one);
    const char *other = find_setting (fresh, word);

    if (is_converted_key (word) && other != NULL)
      json_array_append_new (words, json_string (other));
    else if (!comes_from_files (word, is_renamed) &&
             (has_peer || !is_for_link (word)))
      json_array_append (words, one);
  }
  list_foreach (one, fresh) {
    const char *word = json_string_value (one);

    if (comes_from_files (word, is_renamed) ||
        (((!had_peer && is_for_link (word)) || old_defaults_has_word (word)) &&
         find_setting (applied, word) == NULL))
      json_array_append (words, one);
  }
  /* An upgrade may have replaced the program. */
  json_array_set (words, 0, json_array_get (fresh, 0));
  return words;
}

/* New addresses also change the options of nbdkit. */
json_t *
restart_change_etcd (const json_t *applied, const json_t *fresh)
{
  const char *address = find_setting (fresh, "listen=");

  if (address == NULL || !list_has_text (applied, address))
    return json_deep_copy (fresh);
  json_t *words = json_array ();

  list_foreach (word, applied)
    if (!is_for_arbiter (json_string_value (word)))
      json_array_append (words, word);
  list_foreach (word, fresh)
    if (is_for_arbiter (json_string_value (word)))
      json_array_append (words, word);
  return words;
}

static json_t *
list_words (const struct command *command)
{
  json_t *words = json_array ();

  for (size_t i = 0; i < command->count; i++)
    json_array_append_new (words, json_string (command->words[i]));
  return words;
}

void
restart_use_applied (const char *name, struct command *command)
{
  json_auto_t *saved = files_load (SAVED (name)), *fresh = list_words (command);
  json_auto_t *words = restart_merge (json_object_get (saved, "words"), fresh,
                                      is_true (saved, "renamed"));

  if (saved == NULL || find_setting (fresh, "peer=") == NULL ||
      json_array_size (words) > COMMAND_WORDS)
    return;
  for (size_t i = 0; i < command->count; i++)
    free (command->words[i]);
  free (command->error);
  *command = (struct command){ .count = json_array_size (words) };
  list_foreach (word, words)
    command->words[word_i] = format_text ("%s", json_string_value (word));
}

/* ---------------------------------------------------------- before the stop */

/* The process has opened its files long ago.  They may be gone by now. */
static bool
check_files (const json_t *words)
{
  list_foreach (one, words) {
    const char *word = json_string_value (one);

    if (begins_with (word,
                     WORDS ("file=/", "meta=/", "tls-psk=/", "tls-ca=/",
                            "tls-cert=/", "tls-key=/", "etcd-ca=/",
                            "etcd-cert=/", "etcd-key=/", "etcd-password-file=/",
                            "--tls-psk=/", "--tls-certificates=/")) &&
        !files_exists (strchr (word, '/')))
      return fail_with (false, "%s is missing.", strchr (word, '/'));
  }
  return true;
}

static bool
check_start (const char *name, const char *text, const json_t *words)
{
  CLEANUP_FREE char *path = conf_path (name);
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = text != NULL
    ? conf_parse_in_pair (path, text, NULL, error)
    : conf_read (path, error);

  if (conf == NULL)
    return fail_with (false, "%s.", error);
  if (conf_is_elsewhere (conf))
    return fail_with (false, "pair.conf does not name this host.");
  if (unit_state_is_masked (NODE_UNIT (name)))
    return fail_with (false, "%s is masked.", NODE_UNIT (name));
  if (!pool_check_mounted (conf, pools_of_volume (conf)))
    return false;
  if (!pool_is_writable (conf, pools_of_volume (conf)))
    return fail_with (false, "the pool %s cannot be written.",
                      pools_of_volume (conf));
  return check_files (words);
}

/* Returns NULL if the node does not run.  Until duet-start has executed nbdkit,
 * no setting is applied.
 */
static json_t *
read_applied (const char *name)
{
  json_auto_t *words = unit_state_command (units_main_pid ("duet", name));

  return find_setting (words, "peer=") != NULL ? json_incref (words) : NULL;
}

/* Like read_applied.  But if the node's etcd has been removed, it can start
 * only with that of pair.conf.
 */
static json_t *
read_for_restart (const char *name)
{
  json_auto_t *words = read_applied (name);
  const char *ca = find_setting (words, "etcd-ca=");

  if (ca == NULL || files_exists (strchr (ca, '=') + 1))
    return json_incref (words);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (conf == NULL)
    return json_incref (words);
  struct command *command = server_command_new (conf, name, false);
  json_auto_t *fresh = command->error == NULL ? list_words (command) : NULL;

  server_command_free (command);
  return fresh != NULL ? restart_change_etcd (words, fresh)
                       : json_incref (words);
}

bool
restart_check (const char *name, const char *text)
{
  json_auto_t *words = read_for_restart (name);

  return words == NULL || check_start (name, text, words) ||
    fail_with (false,
               "The node of %s keeps running, because it could not start "
               "again.  Fix the cause.",
               name);
}

bool
restart_prepare (const char *name, const char *next_name, const char *text)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  /* A node whose disk hangs outlasts its stop, but is not started again. */
  json_auto_t *words = !left_files_has (conf) ? read_for_restart (name) : NULL;

  if (words == NULL)
    return true;
  if (!restart_check (name, text))
    return false;
  json_auto_t *saved = json_pack ("{s:O, s:b}", "words", words, "renamed",
                                  strcmp (name, next_name) != 0);

  return files_publish (SAVED (next_name), saved);
}

bool
restart_prepare_etcd (const char *name, const struct command *command)
{
  json_auto_t *applied = read_applied (name), *fresh = list_words (command);
  json_auto_t *words = restart_change_etcd (applied, fresh);
  json_auto_t *saved = json_pack ("{s:O}", "words", words);

  if (!check_start (name, NULL, words))
    return false;
  return json_equal (words, fresh) || files_publish (SAVED (name), saved);
}

void
restart_end (const char *name)
{
  if (files_exists (SAVED (name)))
    files_save (SAVED (name), NULL);
}

/* ------------------------------------------------------------- for the peer */

json_t *
restart_applied_text (const char *name)
{
  json_auto_t *words = read_applied (name);
  json_auto_t *file = NULL, *replacements = json_array ();
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (name);
  const char *lines[CONF_LINES_MAX] = { NULL };
  char plain[VALUES_TEXT];

  if (conf == NULL || (file = conf_files_text (conf->path)) == NULL)
    return NULL;
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];
    const char *word = files_text ("%s=%s", line->key,
                                   conf_plain_value (line, plain));
    const char *applied = find_setting (words, word);

    if (strcmp (line->key, "placement") == 0)
      lines[i] = "";
    else if (line->table == &node_table && words != NULL &&
             !is_for_start (word) && !list_has_text (words, word)) {
      json_t *text = applied != NULL ? json_sprintf ("%s\n", applied)
                                     : json_string ("");

      lines[i] = json_string_value (text);
      json_array_append_new (replacements, text);
    }
  }
  CLEANUP_FREE char *text = edit_pair (conf, json_string_value (file), lines);

  return json_string (text);
}
