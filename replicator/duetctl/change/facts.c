/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * facts.c: surveys machines, and converts their answers for decide/.  It
 * changes nothing.
 */
#include <ctype.h>
#include <xxhash.h>

#include "duetctl/host/metadata.h"
#include "change.h"
#include "conf/inherit.h"
#include "duetctl/volume/create.h"
#include "format/generation.h"
#include "version.h"
#include "health/rows.h"

enum { DESCRIBE_MS = 30000, STEP_MS = 150000 };

static const char script[] = {
#embed "machine.sh" suffix(, )
  0
};

json_t *
facts_run_script (const struct change *change, size_t i,
                  const char *const *words, const char *input)
{
  CLEANUP_FREE char *text = format_text ("%s%s", script,
                                         input != NULL ? input : "");

  return remote_script (&change->targets[i], text, words, STEP_MS);
}

/* ------------------------------------------------------- this host's copies */

bool
facts_is_of_pair (const struct volume_conf *conf,
                  const struct volume_conf *pair)
{
  json_auto_t *text = NULL;

  if (pair == NULL || conf == NULL || conf->pair != NULL)
    return true;
  text = conf_files_text (conf->path);
  return text != NULL &&
    inherit_is_of_pair (conf, json_string_value (text), pair);
}

json_t *
facts_list_copies (void)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  CLEANUP_ROWS struct volume_rows rows = volumes_list (&volumes)
    ? rows_ask (&volumes, -1)
    : (struct volume_rows){};
  json_auto_t *all = rows_json (&rows);
  json_t *copies = all != NULL ? json_array () : NULL;

  list_foreach (entry, all) {
    const struct volume *volume = &volumes.list[entry_i];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
    struct gen_record meta;

    if (!facts_is_of_pair (volume->conf, pair) ||
        conf_is_elsewhere (volume->conf))
      continue;
    /* The timer surveys this host too, and must not wait for a disk. */
    if (file != NULL &&
        pool_state_of (pools_of_volume (volume->conf)) != POOL_IS_HUNG &&
        metadata_read (volume->conf, file, &meta))
      json_object_update_new (
        entry,
        json_pack ("{s:o, s:o, s:o, s:o, s:b}", "id", id_json (meta.volume),
                   "node", id_json (meta.node), "peer_node",
                   id_json (meta.peer), "epoch",
                   number_json (gen_current (&meta).epoch), "outdated",
                   meta.outdated || meta.data != DATA_CURRENT));
    json_array_append (copies, entry);
  }
  return copies;
}

/* ------------------------------------------------------------------ answers */

/* Returns an object that has an array for each first word of the lines. */
static json_t *
split_lines (const char *text)
{
  CLEANUP_FREE char *copy = format_text ("%s", text);
  json_t *answer = json_object ();

  for (char *rest = copy, *line; (line = strsep (&rest, "\n")) != NULL;) {
    const char *word = strsep (&line, " ");

    if (line != NULL)
      json_array_append_new (child_at (answer, word, json_array ()),
                             json_string (line));
  }
  return answer;
}

#define lines_at(answer, word) json_object_get (answer, word)

static const char *
first_line (const json_t *answer, const char *word)
{
  const json_t *line = json_array_get (lines_at (answer, word), 0);

  return line != NULL ? json_string_value (line) : "";
}

/* The caller frees the result. */
static char *
join_lines (const json_t *answer, const char *word)
{
  char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);

  if (out == NULL)
    abort ();
  list_foreach (line, lines_at (answer, word))
    fprintf (out, "%s\n", json_string_value (line));
  fclose (out);
  return text;
}

/* Replaces the lines of WORD by the JSON in them, and returns that or NULL. */
static const json_t *
parse_lines (json_t *answer, const char *word)
{
  CLEANUP_FREE char *text = join_lines (answer, word);
  json_t *json = json_loads (text, 0, NULL);

  json_object_set_new (answer, word, json != NULL ? json : json_null ());
  return json;
}

static uint64_t
hash_of (const char *text)
{
  return text[0] != '\0' ? XXH64 (text, strlen (text), 0) : 0;
}

/* Appends TEXT to the array WORD of ANSWER, and returns the copy. */
static const char *
keep_text (json_t *answer, const char *word, const char *text)
{
  json_t *copy = json_string (text);

  json_array_append_new (child_at (answer, word, json_array ()), copy);
  return json_string_value (copy);
}

/* Like keep_text, for the name of a host in the form of the record. */
static const char *
keep_name (json_t *answer, const char *word, const char *name)
{
  char *plain = files_text ("%.*s", (int) strcspn (name, "."), name);

  for (char *at = plain; *at != '\0'; at++)
    *at = (char) tolower ((unsigned char) *at);
  return keep_text (answer, word, plain);
}

static void *
allocate (size_t count, size_t size)
{
  void *memory = calloc (count + 1, size);

  if (memory == NULL)
    abort ();
  return memory;
}

static struct texts
texts_of (const json_t *list)
{
  struct texts texts = { allocate (json_array_size (list), sizeof (char *)),
                         json_array_size (list) };

  list_foreach (one, list)
    texts.items[one_i] = json_string_value (one);
  return texts;
}

static void
read_nodes (json_t *answer, struct machine *machine)
{
  CLEANUP_FREE char *text = join_lines (answer, "node");
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *pair = conf_parse (PAIR_NAME ".conf", text,
                                                      strlen (text), error);

  for (int i = 0; pair != NULL && i < pair->node_count; i++) {
    json_auto_t *addresses = list_split (pair->nodes[i].address);

    keep_name (answer, "node-names", pair->nodes[i].name);
    json_array_extend (child_at (answer, "node-addresses", json_array ()),
                       addresses);
  }
  machine->node_names = texts_of (lines_at (answer, "node-names"));
  machine->node_addresses = texts_of (lines_at (answer, "node-addresses"));
}

static void
read_logins (json_t *answer, struct machine *machine)
{
  const json_t *lines = lines_at (answer, "login");
  struct login *logins = allocate (json_array_size (lines), sizeof *logins);

  list_foreach (key, lines_at (answer, "key"))
    if (key_i < OWN_KEYS)
      machine->own_keys[key_i] = hash_of (json_string_value (key));
  list_foreach (line, lines) {
    char *comment = files_text ("%s", json_string_value (line));
    const char *key = strsep (&comment, " ");
    bool is_root = comment != NULL && strncmp (comment, "root@", 5) == 0;

    logins[line_i] = (struct login){
      hash_of (keep_text (answer, "login-keys", key)),
      is_root ? keep_name (answer, "names", comment + 5) : ""
    };
  }
  machine->logins = logins;
  machine->login_count = json_array_size (lines);
}

bool
facts_revoke_at_witness (const struct change *change, const char *destination)
{
  const struct machine *self = &change->facts.machines[0];
  const struct remote_target target = { .via = "ssh",
                                        .destination = destination };
  CLEANUP_FREE char *keys = NULL;

  if (!standing_shares_secret (&self->record, self, SECRET_WITNESS))
    return true;
  json_auto_t *output = remote_script (&target, script,
                                       WORDS ("describe_logins"), STEP_MS);
  json_auto_t *answer = output != NULL
    ? split_lines (json_string_value (output))
    : NULL;
  struct machine witness = { .role = ROLE_WITNESS };

  if (answer == NULL)
    return false;
  read_logins (answer, &witness);
  for (size_t i = 0; i < witness.login_count; i++)
    if (decide_revokes_at_witness (&change->facts, &witness.logins[i]))
      format_append (&keys, "%s\n",
                     json_string_value (
                       json_array_get (lines_at (answer, "login-keys"), i)));
  free (witness.logins);
  if (keys == NULL)
    return true;
  printf ("Revoking the login of the retired host on %s\n", destination);
  CLEANUP_FREE char *text = format_text ("%s%s", script, keys);
  json_auto_t *revoked = remote_script (&target, text, WORDS ("revoke"),
                                        STEP_MS);

  return revoked != NULL;
}

const char *
facts_login_key (const struct change *change, size_t i, size_t index)
{
  return json_string_value (
    json_array_get (lines_at (change->answers[i], "login-keys"), index));
}

static void
read_copies (json_t *answer, const json_t *list, struct machine *machine)
{
  struct volume_copy *copies = allocate (json_array_size (list),
                                         sizeof *copies);

  list_foreach (entry, list) {
    const char *peer = text_at (json_object_get (entry, "peer"), "name");

    copies[entry_i] = (struct volume_copy){
      .name = text_at (entry, "volume"),
      .id = id_at (entry, "id"),
      .node = id_at (entry, "node"),
      .peer = id_at (entry, "peer_node"),
      .epoch = number_at (entry, "epoch"),
      .is_connected = node_state_of (entry).is_connected,
      .is_outdated = is_true (entry, "outdated"),
      .is_ready = node_state_of (entry).is_ready,
    };
    if (peer[0] != '\0')
      machine->peer_name = keep_name (answer, "names", peer);
  }
  machine->copies = copies;
  machine->copy_count = json_array_size (list);
  machine->knows_copies = json_is_array (list);
}

/* Does the machine with ANSWER have this host's witness, or its only etcd? */
static bool
runs_witness (const struct change *change, const json_t *answer)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const char *url = conf_value (pair, "etcd");

  list_foreach (address, lines_at (answer, "address"))
    if (url != NULL && strchr (url, ',') == NULL &&
        (strstr (url, files_text ("/%s:", json_string_value (address))) ||
         strstr (url, files_text ("[%s]", json_string_value (address)))))
      return true;
  return list_has_text (lines_at (answer, "instance"),
                        first_line (change->answers[0], "witness"));
}

static void
read_answer (struct change *change, size_t i)
{
  struct machine *machine = &change->facts.machines[i];
  json_t *answer = change->answers[i];
  uint64_t version = version_number (first_line (answer, "duetctl"));

  machine->answers = true;
  machine->is_too_old = version != 0 &&
    version < version_number (DUET_OLDEST_RELEASE);
  machine->name = keep_name (answer, "names", first_line (answer, "name"));
  machine->token = hash_of (first_line (answer, "token"));
  machine->id = strtoull (first_line (answer, "id"), NULL, 16);
  machine->addresses = texts_of (lines_at (answer, "address"));
  machine->conf = hash_of (first_line (answer, "conf"));
  machine->secrets[SECRET_LINK] = hash_of (first_line (answer, "link"));
  machine->secrets[SECRET_NBD] = hash_of (first_line (answer, "nbd"));
  machine->secrets[SECRET_WITNESS] = strtoull (first_line (answer, "witness"),
                                               NULL, 16);
  machine->runs_witness = runs_witness (change, answer);
  json_object_set_new (answer, "stamp",
                       json_string (first_line (answer, "stamp")));
  record_parse (parse_lines (answer, "record"), &machine->record);
  read_nodes (answer, machine);
  read_logins (answer, machine);
  if (i == 0)
    json_object_set_new (answer, "copies", facts_list_copies ());
  read_copies (answer,
               i == 0 ? json_object_get (answer, "copies")
                      : parse_lines (answer, "copies"),
               machine);
}

/* ------------------------------------------------------------------- survey */

/* Keeps what the command has said about the machine. */
static void
forget_answer (struct change *change, size_t i)
{
  struct machine *machine = &change->facts.machines[i];

  free (machine->addresses.items);
  free (machine->node_names.items);
  free (machine->node_addresses.items);
  free (machine->logins);
  free (machine->copies);
  free (machine->record.volumes);
  json_decref (change->answers[i]);
  change->answers[i] = NULL;
  *machine = (struct machine){
    .role = machine->role,
    .ssh_address = machine->ssh_address != NULL ? machine->ssh_address : "",
    .ssh_port = machine->ssh_port,
    .name = "",
    .peer_name = "",
  };
}

static struct run_capture
start_survey (const struct change *change, size_t i)
{
  const struct remote_target *target = &change->targets[i];

  if (change->is_lost[i] ||
      (target->node != NULL &&
       remote_reach (target->via, target->node) != PEER_READY))
    return (struct run_capture){ .child = 0 };
  return remote_script_start (
    target, script, WORDS ("describe", i > 0 ? "list" : NULL), DESCRIBE_MS);
}

bool
facts_survey (struct change *change)
{
  struct run_capture scripts[MACHINES_MAX];

  facts_free (change);
  for (size_t i = 0; i < change->facts.count; i++)
    scripts[i] = start_survey (change, i);
  for (size_t i = 0; i < change->facts.count; i++) {
    json_auto_t *output = remote_script_end (scripts[i]);

    change->is_lost[i] = output == NULL;
    if (output != NULL) {
      change->answers[i] = split_lines (json_string_value (output));
      read_answer (change, i);
    }
  }
  return change->facts.machines[0].knows_copies ||
    fail_with (false, "this host could not be examined.");
}

void
facts_free (struct change *change)
{
  for (size_t i = 0; i < change->facts.count; i++)
    forget_answer (change, i);
}
