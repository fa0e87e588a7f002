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
#include "duetctl/run/request.h"
#include "format/generation.h"
#include "version.h"

enum { DESCRIBE_MS = 30000, STEP_MS = 150000 };

static const char script[] = {
#embed "machine.sh" suffix(, )
  0
};

char *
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
  CLEANUP_FREE char *text = NULL;

  if (pair == NULL || conf == NULL || conf->pair != NULL)
    return true;
  text = conf_files_text (conf->path);
  return text != NULL && inherit_is_of_pair (conf, text, pair);
}

#define SELF facts_copy
#define READ KNOWN_IF (has_metadata)
static SCHEMA_STRUCT (facts_copy, OBJECT, FIELD_INLINE (volume_row, row),
                      FIELD_ID (id, "id", READ), FIELD_ID (node, "node", READ),
                      FIELD_ID (peer, "peer_node", READ),
                      FIELD (epoch, "epoch", READ),
                      FIELD (is_outdated, "outdated", READ));
#undef SELF
SCHEMA_VECTOR (facts_copies, LIST, facts_copy);

static bool
is_listed (const struct volume *volume, const struct volume_conf *pair)
{
  return facts_is_of_pair (volume->conf, pair) &&
    !conf_is_elsewhere (volume->conf);
}

/* Returns a row for each of VOLUMES, but asks only the first node of the pair.
 * If that one is not connected, asks all.
 */
static struct volume_rows
ask_one_node (const struct volumes *volumes, const struct volume_conf *pair,
              struct pool_results probes)
{
  struct volume_rows rows = {};
  size_t first = 0;

  while (first < volumes->count && !is_listed (&volumes->list[first], pair))
    first++;
  if (first + 1 >= volumes->count)
    return rows_ask (volumes, probes, -1);
  CLEANUP_ROWS struct volume_rows one = rows_ask (
    &(struct volumes){ .list = &volumes->list[first], .count = 1 }, probes, -1);

  if (!one.at[0].status.state.is_connected)
    return rows_ask (volumes, probes, -1);
  for (size_t i = 0; i < volumes->count; i++)
    if (i == first) {
      vector_add (&rows, one.at[0]);
      one.at[0] = (struct volume_row){};
    }
    else
      vector_add (
        &rows,
        (struct volume_row){ .name = lists_copy_text (volumes->list[i].name),
                             .status = node_status_none () });
  return rows;
}

bool
facts_list_copies (struct facts_copies *copies, bool is_brief)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  AUTO (pool_results, probes) = pool_state_load ();
  CLEANUP_ROWS struct volume_rows rows = is_brief
    ? ask_one_node (&volumes, pair, probes)
    : rows_ask (&volumes, probes, -1);

  vector_foreach (row, rows) {
    const struct volume *volume = &volumes.list[row - rows.at];
    CLEANUP_FREE char *file = volume_file (volume->name, volume->conf);
    struct facts_copy copy = {};
    struct gen_record meta;

    if (!is_listed (volume, pair))
      continue;
    /* The timer surveys this host too, and must not wait for a disk. */
    if (file != NULL &&
        pool_state_find (probes, pools_of_volume (volume->conf)).state !=
          POOL_IS_HUNG &&
        metadata_read (volume->conf, file, &meta))
      copy = (struct facts_copy){
        .has_metadata = true,
        .id = meta.volume,
        .node = meta.node,
        .peer = meta.peer,
        .epoch = gen_current (&meta).epoch,
        .is_outdated = meta.outdated || meta.data != DATA_CURRENT,
      };
    copy.row = *row;
    *row = (struct volume_row){};
    vector_add (copies, copy);
  }
  return rows.at != NULL;
}

/* ------------------------------------------------------------------ answers */

/* The output of machine.sh.  It has the texts of a struct machine. */
struct facts_answer {
  struct pairs lines; /* the first word and the rest; a word may be repeated */
  struct strings texts, login_keys;
  struct record_file record;
  struct facts_copies copies;
};

#define foreach_line(line, answer, word) \
  vector_foreach (line, (answer)->lines) \
    if (strcmp (line->key, word) == 0)

static void *
allocate (size_t count, size_t size)
{
  void *memory = calloc (count + 1, size);

  if (memory == NULL)
    abort ();
  return memory;
}

/* Destroys OUTPUT. */
static struct facts_answer *
split_lines (char *output)
{
  struct facts_answer *answer = allocate (0, sizeof *answer);

  for (char *line; (line = strsep (&output, "\n")) != NULL;) {
    const char *word = strsep (&line, " ");

    if (line != NULL)
      vector_add (
        &answer->lines,
        (struct pair){ format_text ("%s", word), format_text ("%s", line) });
  }
  return answer;
}

static void
free_answer (struct facts_answer *answer)
{
  if (answer == NULL)
    return;
  pairs_clear (&answer->lines);
  strings_clear (&answer->texts);
  strings_clear (&answer->login_keys);
  record_file_clear (&answer->record);
  facts_copies_clear (&answer->copies);
  free (answer);
}

static const char *
first_line (const struct facts_answer *answer, const char *word)
{
  const char *line = answer != NULL ? lists_get (answer->lines, word) : NULL;

  return line != NULL ? line : "";
}

/* The caller frees the result. */
static char *
join_lines (const struct facts_answer *answer, const char *word)
{
  char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);

  if (out == NULL)
    abort ();
  foreach_line (line, answer, word)
    fprintf (out, "%s\n", line->value);
  fclose (out);
  return text;
}

/* Parses the JSON in the lines of WORD.  Returns false if they have none. */
static bool
parse_lines (const struct facts_answer *answer, const char *word,
             struct schema_ref to)
{
  CLEANUP_FREE char *text = join_lines (answer, word);

  return schema_load (to, NO_STRUCT, text, strlen (text));
}

static uint64_t
hash_of (const char *text)
{
  return text[0] != '\0' ? XXH64 (text, strlen (text), 0) : 0;
}

/* Returns a copy of TEXT that lives as long as ANSWER. */
static const char *
keep_text (struct facts_answer *answer, const char *text)
{
  lists_add_text (&answer->texts, "%s", text);
  return answer->texts.at[answer->texts.count - 1];
}

/* Like keep_text, for the name of a host in the form of the record. */
static const char *
keep_name (struct facts_answer *answer, const char *name)
{
  char *plain = files_text ("%.*s", (int) strcspn (name, "."), name);

  for (char *at = plain; *at != '\0'; at++)
    *at = (char) tolower ((unsigned char) *at);
  return keep_text (answer, plain);
}

static void
add_text (struct texts *texts, const char *text)
{
  texts->items = vector_grow (texts->items, texts->count, sizeof text);
  texts->items[texts->count++] = text;
}

static void
read_nodes (struct facts_answer *answer, struct machine *machine)
{
  CLEANUP_FREE char *text = join_lines (answer, "node");
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *pair = conf_parse (PAIR_NAME ".conf", text,
                                                      strlen (text), error);

  for (int i = 0; pair != NULL && i < pair->node_count; i++) {
    AUTO (strings, addresses) = lists_split (pair->nodes[i].address);

    add_text (&machine->node_names, keep_name (answer, pair->nodes[i].name));
    vector_foreach (address, addresses)
      add_text (&machine->node_addresses, keep_text (answer, *address));
  }
}

static void
read_logins (struct facts_answer *answer, struct machine *machine)
{
  size_t key_count = 0;

  foreach_line (key, answer, "key")
    if (key_count < OWN_KEYS)
      machine->own_keys[key_count++] = hash_of (key->value);
  foreach_line (line, answer, "login") {
    char *comment = files_text ("%s", line->value);
    const char *key = strsep (&comment, " ");
    bool is_root = comment != NULL && strncmp (comment, "root@", 5) == 0;

    lists_add_text (&answer->login_keys, "%s", key);
    machine->logins = vector_grow (machine->logins, machine->login_count,
                                   sizeof *machine->logins);
    machine->logins[machine->login_count++] = (struct login){
      hash_of (key), is_root ? keep_name (answer, comment + 5) : ""
    };
  }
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
  CLEANUP_FREE char *output = remote_script (
    &target, script, WORDS ("describe_logins"), STEP_MS);
  struct machine witness = { .role = ROLE_WITNESS };

  if (output == NULL)
    return false;
  struct facts_answer *answer = split_lines (output);

  read_logins (answer, &witness);
  for (size_t i = 0; i < witness.login_count; i++)
    if (decide_revokes_at_witness (&change->facts, &witness.logins[i]))
      format_append (&keys, "%s\n", answer->login_keys.at[i]);
  free (witness.logins);
  free_answer (answer);
  if (keys == NULL)
    return true;
  printf ("Revoking the login of the retired host on %s\n", destination);
  CLEANUP_FREE char *text = format_text ("%s%s", script, keys);
  CLEANUP_FREE char *revoked = remote_script (&target, text, WORDS ("revoke"),
                                              STEP_MS);

  return revoked != NULL;
}

const char *
facts_login_key (const struct change *change, size_t i, size_t index)
{
  return change->answers[i]->login_keys.at[index];
}

const char *
facts_stamp (const struct change *change, size_t i)
{
  return first_line (change->answers[i], "stamp");
}

static void
read_copies (struct facts_answer *answer, struct machine *machine)
{
  machine->copies = allocate (answer->copies.count, sizeof *machine->copies);
  vector_foreach (copy, answer->copies) {
    const struct node_status *status = &copy->row.status;

    machine->copies[machine->copy_count++] = (struct volume_copy){
      .name = copy->row.name,
      .id = copy->id,
      .node = copy->node,
      .peer = copy->peer,
      .epoch = copy->epoch,
      .is_connected = status->state.is_connected,
      .is_outdated = copy->is_outdated,
      .is_ready = status->state.is_ready,
    };
    if (status->peer.exists && status->peer.name[0] != '\0')
      machine->peer_name = keep_name (answer, status->peer.name);
  }
}

/* Does the machine with ANSWER have this host's witness, or its only etcd? */
static bool
runs_witness (const struct change *change, const struct facts_answer *answer)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const char *url = conf_value (pair, "etcd");

  foreach_line (address, answer, "address")
    if (url != NULL && strchr (url, ',') == NULL &&
        (strstr (url, files_text ("/%s:", address->value)) ||
         strstr (url, files_text ("[%s]", address->value))))
      return true;
  foreach_line (instance, answer, "instance")
    if (strcmp (instance->value, first_line (change->answers[0], "witness")) ==
        0)
      return true;
  return false;
}

static void
read_answer (struct change *change, size_t i, bool is_brief)
{
  struct machine *machine = &change->facts.machines[i];
  struct facts_answer *answer = change->answers[i];
  uint64_t version = version_number (first_line (answer, "duetctl"));

  machine->answers = true;
  machine->is_too_old = version != 0 &&
    version < version_number (DUET_OLDEST_RELEASE);
  machine->name = keep_name (answer, first_line (answer, "name"));
  machine->token = hash_of (first_line (answer, "token"));
  machine->id = strtoull (first_line (answer, "id"), NULL, 16);
  foreach_line (address, answer, "address")
    add_text (&machine->addresses, address->value);
  machine->conf = hash_of (first_line (answer, "conf"));
  machine->secrets[SECRET_LINK] = hash_of (first_line (answer, "link"));
  machine->secrets[SECRET_NBD] = hash_of (first_line (answer, "nbd"));
  machine->secrets[SECRET_WITNESS] = strtoull (first_line (answer, "witness"),
                                               NULL, 16);
  machine->runs_witness = runs_witness (change, answer);
  parse_lines (answer, "record", AS (record_file, &answer->record));
  record_parse (&answer->record, &machine->record);
  read_nodes (answer, machine);
  read_logins (answer, machine);
  machine->knows_copies = i == 0 ? facts_list_copies (&answer->copies, is_brief)
                                 : first_line (answer, "copies")[0] == '[' &&
      parse_lines (answer, "copies", AS (facts_copies, &answer->copies));
  read_copies (answer, machine);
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
  free_answer (change->answers[i]);
  change->answers[i] = NULL;
  *machine = (struct machine){
    .role = machine->role,
    .ssh_address = machine->ssh_address != NULL ? machine->ssh_address : "",
    .ssh_port = machine->ssh_port,
    .name = "",
    .peer_name = "",
  };
}

/* Returns the words of a request as one text.  The caller frees it. */
static char *
join_request (enum request_id id)
{
  char *text = NULL;

  for (const char *const *word = request_words (id, NO_STRUCT); *word != NULL;
       word++)
    format_append (&text, "%s ", *word);
  return text;
}

static struct run_capture
start_survey (const struct change *change, size_t i, bool is_brief)
{
  const struct remote_target *target = &change->targets[i];
  CLEANUP_FREE char *brief = join_request (REQ_BRIEF_COPIES);
  CLEANUP_FREE char *full = join_request (REQ_COPIES);
  const char *words[4] = { "describe" };
  size_t count = 1;

  if (change->is_lost[i] ||
      (target->node != NULL &&
       remote_reach (target->via, target->node) != PEER_READY))
    return (struct run_capture){ .child = 0 };
  if (i > 0 && is_brief)
    words[count++] = brief;
  /* Release 0.8 knows only this request. */
  if (i > 0)
    words[count++] = full;
  return remote_script_start (target, script, words, DESCRIBE_MS);
}

bool
facts_survey (struct change *change, bool is_brief)
{
  struct run_capture scripts[MACHINES_MAX];

  facts_free (change);
  for (size_t i = 0; i < change->facts.count; i++)
    scripts[i] = start_survey (change, i, is_brief);
  for (size_t i = 0; i < change->facts.count; i++) {
    CLEANUP_FREE char *output = remote_script_end (scripts[i]);

    change->is_lost[i] = output == NULL;
    if (output != NULL) {
      change->answers[i] = split_lines (output);
      read_answer (change, i, is_brief);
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
