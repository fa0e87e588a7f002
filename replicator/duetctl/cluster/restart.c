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
#include <glib.h>

#include "cluster.h"
#include "conf/inherit.h"
#include "conf/server-command.h"
#include "duetctl/apply/apply.h"
#include "duetctl/host/left-files.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/migrate/old-defaults.h"

#define SAVED(name) files_text ("/run/duet-restart/%s.json", name)

/* The content of that file. */
struct restart_saved {
  struct strings words;
  bool is_renamed;
};

#define SELF restart_saved
SCHEMA_DECLARE (restart_saved);
SCHEMA_STRUCT (restart_saved, OBJECT,
               FIELD_OF (strings, words, "words", .always = true),
               FIELD (is_renamed, "renamed"));
#undef SELF

#define add_word(words, word) lists_add_text (words, "%s", word)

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
find_setting (struct strings words, const char *word)
{
  vector_foreach (one, words)
    if (strncmp (*one, word, strcspn (word, "=") + 1) == 0)
      return *one;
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

struct strings
restart_merge (struct strings applied, struct strings fresh, bool is_renamed)
{
  struct strings words = {};
  bool had_peer = !lists_has_text (applied, "peer=none");
  bool has_peer = !lists_has_text (fresh, "peer=none");

  vector_foreach (word, applied) {
    const char *other = find_setting (fresh, *word);

    /* An upgrade may have replaced the program. */
    if (word == applied.at && fresh.count > 0)
      add_word (&words, fresh.at[0]);
    else if (is_converted_key (*word) && other != NULL)
      add_word (&words, other);
    else if (!comes_from_files (*word, is_renamed) &&
             (has_peer || !is_for_link (*word)))
      add_word (&words, *word);
  }
  vector_foreach (word, fresh)
    if (comes_from_files (*word, is_renamed) ||
        (((!had_peer && is_for_link (*word)) ||
          old_defaults_has_word (*word)) &&
         find_setting (applied, *word) == NULL))
      add_word (&words, *word);
  return words;
}

/* New addresses also change the options of nbdkit. */
struct strings
restart_change_etcd (struct strings applied, struct strings fresh)
{
  const char *address = find_setting (fresh, "listen=");
  bool has_moved = address == NULL || !lists_has_text (applied, address);
  struct strings words = {};

  vector_foreach (word, applied)
    if (!has_moved && !is_for_arbiter (*word))
      add_word (&words, *word);
  vector_foreach (word, fresh)
    if (has_moved || is_for_arbiter (*word))
      add_word (&words, *word);
  return words;
}

static struct strings
list_words (const struct command *command)
{
  struct strings words = {};

  for (size_t i = 0; i < command->count; i++)
    add_word (&words, command->words[i]);
  return words;
}

void
restart_use_applied (const char *name, struct command *command)
{
  AUTO (restart_saved, saved) = {};

  if (!files_load (SAVED (name), AS (restart_saved, &saved)))
    return;
  AUTO (strings, fresh) = list_words (command);
  AUTO (strings, words) = restart_merge (saved.words, fresh, saved.is_renamed);

  if (find_setting (fresh, "peer=") == NULL || words.count > COMMAND_WORDS)
    return;
  for (size_t i = 0; i < command->count; i++)
    free (command->words[i]);
  free (command->error);
  *command = (struct command){ .count = words.count };
  for (size_t i = 0; i < words.count; i++)
    command->words[i] = format_text ("%s", words.at[i]);
}

/* ---------------------------------------------------------- before the stop */

/* The process has opened its files long ago.  They may be gone by now. */
static bool
check_files (struct strings words)
{
  vector_foreach (one, words) {
    const char *word = *one;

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
check_start (const char *name, const char *text, struct strings words)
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

/* Returns no words if the node does not run.  Until duet-start has executed
 * nbdkit, no setting is applied.
 */
static struct strings
read_applied (const char *name)
{
  struct strings words = unit_state_command (units_main_pid ("duet", name));

  if (find_setting (words, "peer=") == NULL)
    strings_clear (&words);
  return words;
}

/* Like read_applied.  But if the node's etcd has been removed, it can start
 * only with that of pair.conf.
 */
static struct strings
read_for_restart (const char *name)
{
  struct strings words = read_applied (name);
  const char *ca = find_setting (words, "etcd-ca=");

  if (ca == NULL || files_exists (strchr (ca, '=') + 1))
    return words;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);

  if (conf == NULL)
    return words;
  struct command *command = server_command_new (conf, name, false);

  if (command->error == NULL) {
    AUTO (strings, applied) = words;
    AUTO (strings, fresh) = list_words (command);

    words = restart_change_etcd (applied, fresh);
  }
  server_command_free (command);
  return words;
}

bool
restart_check (const char *name, const char *text)
{
  AUTO (strings, words) = read_for_restart (name);

  return words.count == 0 || check_start (name, text, words) ||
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
  if (left_files_has (conf))
    return true;
  AUTO (restart_saved, saved) = { read_for_restart (name),
                                  strcmp (name, next_name) != 0 };

  return saved.words.count == 0 ||
    (restart_check (name, text) &&
     files_publish (SAVED (next_name), AS (restart_saved, &saved)));
}

bool
restart_prepare_etcd (const char *name, const struct command *command)
{
  AUTO (strings, applied) = read_applied (name);
  AUTO (strings, fresh) = list_words (command);
  AUTO (restart_saved,
        saved) = { .words = restart_change_etcd (applied, fresh) };

  if (!check_start (name, NULL, saved.words))
    return false;
  return schema_equal (AS (strings, &saved.words), AS (strings, &fresh)) ||
    files_publish (SAVED (name), AS (restart_saved, &saved));
}

void
restart_end (const char *name)
{
  if (files_exists (SAVED (name)))
    files_delete (SAVED (name));
}

/* ------------------------------------------------------------- for the peer */

char *
restart_applied_text (const char *name)
{
  AUTO (strings, words) = read_applied (name);
  AUTO (strings, replacements) = {};
  CLEANUP_FREE char *file = NULL;
  CLEANUP_CONF struct volume_conf *conf = conf_files_read (name);
  const char *lines[CONF_LINES_MAX] = { NULL };
  char plain[VALUES_TEXT];

  if (conf == NULL || (file = conf_files_text (conf->path)) == NULL)
    return NULL;
  /* The record could not store such a text, and would lose its present one. */
  if (!g_utf8_validate (file, -1, NULL))
    return NULL;
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];
    const char *word = files_text ("%s=%s", line->key,
                                   conf_plain_value (line, plain));
    const char *applied = find_setting (words, word);

    if (strcmp (line->key, "placement") == 0)
      lines[i] = "";
    else if (line->table == &node_table && words.count > 0 &&
             !is_for_start (word) && !lists_has_text (words, word)) {
      lists_add_text (&replacements, "%s",
                      applied != NULL ? files_text ("%s\n", applied) : "");
      lines[i] = replacements.at[replacements.count - 1];
    }
  }
  return edit_pair (conf, file, lines);
}
