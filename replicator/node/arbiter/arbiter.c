/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * arbiter.c: the volume's key in etcd: its name, its value as JSON, and the
 * calls that read and change it.  It makes no decisions.
 *
 * Only duet writes the value, but it arrives by a socket.  If it is not exactly
 * such a value, the core is told that it was not understood (I9).
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arbiter.h"
#include "net/time-limits.h"
#include "base/json-values.h"

enum {
  FORMAT = 1, /* version of the value's format */
  /* Leaves some time to process the answer. */
  ANSWER_MS = CORE_ARBITER_MS - 100,
};

struct arbiter {
  struct etcd *etcd;
  char prefix[ETCD_KEY_MAX - ID_TEXT];
  /* The key that had a generation most recently, and its revision. */
  uint64_t volume, revision;
  bool is_old, was_old; /* the last answer, or any, had an older revision */
};

/* ----------------------------------------------------------------- value */

/* The random part of a generation may be 0, its epoch may not. */
static json_t *
generation_json (struct gen_id gen)
{
  if (gen.epoch == 0)
    return json_null ();
  return json_pack ("{s:I, s:o}", "epoch", (json_int_t) gen.epoch, "id",
                    id_json (gen.id));
}

static json_t *
members_json (const uint64_t members[2])
{
  if (members[1] == 0)
    return json_pack ("[o]", id_or_null_json (members[0]));
  return json_pack ("[o, o]", id_or_null_json (members[0]),
                    id_or_null_json (members[1]));
}

bool
arbiter_format (const struct arbiter_value *value, struct etcd_value *text)
{
  json_t *json = json_pack (
    "{s:i, s:o, s:o, s:o, s:s, s:o, s:o, s:o}", "duet", FORMAT, "volume",
    id_or_null_json (value->volume), "generation", generation_json (value->gen),
    "parent", generation_json (value->parent), "kind",
    gen_kind_name ((enum gen_kind) value->kind), "maker",
    id_or_null_json (value->maker), "primary", id_or_null_json (value->primary),
    "members", members_json (value->members));

  text->size = json_dumpb (json, (char *) text->bytes, sizeof text->bytes,
                           JSON_COMPACT);
  json_decref (json);
  return text->size > 0 && text->size <= sizeof text->bytes;
}

/* Reads an id: 16 lower-case hexadecimal digits, or null for 0 if that is
 * allowed.
 */
static bool
hear_id (const json_t *json, bool may_be_null, uint64_t *id)
{
  const char *text = json_string_value (json);
  char *end;

  *id = 0;
  if (json_is_null (json))
    return may_be_null;
  if (text == NULL || strlen (text) != ID_TEXT - 1 ||
      strspn (text, "0123456789abcdef") != ID_TEXT - 1)
    return false;
  *id = strtoull (text, &end, 16);
  return true;
}

static bool
hear_generation (const json_t *json, bool may_be_null, struct gen_id *gen)
{
  json_int_t epoch = json_integer_value (json_object_get (json, "epoch"));

  *gen = (struct gen_id){ 0 };
  if (json_is_null (json))
    return may_be_null;
  gen->epoch = (uint64_t) epoch;
  return epoch > 0 && json_object_size (json) == 2 &&
    hear_id (json_object_get (json, "id"), false, &gen->id);
}

static bool
hear_kind (const json_t *json, uint32_t *kind)
{
  const char *text = json_string_value (json);

  for (*kind = GEN_NONE + 1; *kind < GEN_KIND_COUNT; (*kind)++)
    if (text != NULL &&
        strcmp (text, gen_kind_name ((enum gen_kind) * kind)) == 0)
      return true;
  return false;
}

static bool
hear_members (const json_t *json, uint64_t members[2])
{
  size_t count = json_array_size (json);

  members[1] = 0;
  if (count < 1 || count > 2 ||
      !hear_id (json_array_get (json, 0), false, &members[0]))
    return false;
  return members[0] != 0 &&
    (count == 1 ||
     (hear_id (json_array_get (json, 1), false, &members[1]) &&
      members[1] != 0 && members[1] != members[0]));
}

/* Is the value consistent?  It must have a volume and a maker, and its primary
 * must be one of its members.
 */
static bool
makes_sense (const struct arbiter_value *value)
{
  const uint64_t *members = value->members;

  return value->volume != 0 && value->maker != 0 &&
    (value->primary == 0 || value->primary == members[0] ||
     value->primary == members[1]);
}

bool
arbiter_parse (const struct etcd_value *text, struct arbiter_value *value)
{
  json_t *json = json_loadb ((const char *) text->bytes, text->size,
                             JSON_REJECT_DUPLICATES, NULL);
  bool good = json_object_size (json) == 8 &&
    json_integer_value (json_object_get (json, "duet")) == FORMAT &&
    hear_id (json_object_get (json, "volume"), false, &value->volume) &&
    hear_generation (json_object_get (json, "generation"), false,
                     &value->gen) &&
    hear_generation (json_object_get (json, "parent"), true, &value->parent) &&
    hear_kind (json_object_get (json, "kind"), &value->kind) &&
    hear_id (json_object_get (json, "maker"), false, &value->maker) &&
    hear_id (json_object_get (json, "primary"), true, &value->primary) &&
    hear_members (json_object_get (json, "members"), value->members);

  json_decref (json);
  return good && makes_sense (value);
}

/* ----------------------------------------------------------------- calls */

static void
name_key (const struct arbiter *arbiter, uint64_t volume,
          char key[ETCD_KEY_MAX])
{
  snprintf (key, ETCD_KEY_MAX, "%s%016" PRIx64, arbiter->prefix, volume);
}

/* Sets ANSWER.  If the key has the value of another volume, it counts as not
 * understood.
 */
static void
fill (struct arbiter_answer *answer, enum etcd_outcome outcome,
      const struct etcd_value *present, uint64_t volume)
{
  static const enum arbiter_result results[] = {
    [ETCD_DONE] = ARBITER_DONE,
    [ETCD_CONFLICT] = ARBITER_CONFLICT,
    [ETCD_UNKNOWN] = ARBITER_UNKNOWN,
    [ETCD_UNREACHABLE] = ARBITER_UNREACHABLE,
  };

  *answer = (struct arbiter_answer){ .result = results[outcome] };
  if (outcome != ETCD_DONE && outcome != ETCD_CONFLICT)
    return;
  answer->revision = present->revision;
  answer->understood = present->revision != 0 &&
    arbiter_parse (present, &answer->value) && answer->value.volume == volume;
}

/* Refuses a key from a backup.  etcd.c notices a restored etcd only until the
 * writes of other volumes have raised its revision again.
 */
static void
refuse_if_old (struct arbiter *arbiter, struct arbiter_answer *answer)
{
  arbiter->is_old = answer->understood &&
    answer->value.volume == arbiter->volume &&
    answer->revision < arbiter->revision;
  arbiter->was_old |= arbiter->is_old;
  if (arbiter->is_old)
    *answer = (struct arbiter_answer){ .result = ARBITER_UNREACHABLE };
  else if (answer->understood) {
    arbiter->volume = answer->value.volume;
    arbiter->revision = answer->revision;
  }
}

void
arbiter_read (struct arbiter *arbiter, uint64_t volume,
              struct arbiter_answer *answer)
{
  char key[ETCD_KEY_MAX];
  struct etcd_value present;

  name_key (arbiter, volume, key);
  fill (answer, etcd_read (arbiter->etcd, key, &present), &present, volume);
  refuse_if_old (arbiter, answer);
}

void
arbiter_swap (struct arbiter *arbiter, uint64_t revision,
              const struct arbiter_value *value, struct arbiter_answer *answer)
{
  char key[ETCD_KEY_MAX];
  struct etcd_value wanted = { .revision = revision };
  struct etcd_value present;
  enum etcd_outcome outcome = ETCD_UNREACHABLE;

  name_key (arbiter, value->volume, key);
  if (arbiter_format (value, &wanted))
    outcome = etcd_swap (arbiter->etcd, key, &wanted, &present);
  fill (answer, outcome, &present, value->volume);
  refuse_if_old (arbiter, answer);
}

static const char placeholder[] = "reserved by duetctl";
/* Stands before a value that another etcd takes over. */
static const char moved[] = "moved by duetctl: ";

static bool
is_reserved (const struct etcd_value *value)
{
  return value->size == strlen (placeholder) &&
    memcmp (value->bytes, placeholder, value->size) == 0;
}

bool
arbiter_reserve (struct arbiter *arbiter, uint64_t volume)
{
  struct etcd_value wanted = { .size = strlen (placeholder) }, present;
  char key[ETCD_KEY_MAX];
  enum etcd_outcome outcome;

  name_key (arbiter, volume, key);
  memcpy (wanted.bytes, placeholder, wanted.size);
  outcome = etcd_swap (arbiter->etcd, key, &wanted, &present);
  return outcome == ETCD_DONE || outcome == ETCD_CONFLICT;
}

bool
arbiter_release (struct arbiter *arbiter, uint64_t volume)
{
  char key[ETCD_KEY_MAX];
  struct etcd_value present;

  name_key (arbiter, volume, key);
  if (etcd_read (arbiter->etcd, key, &present) != ETCD_DONE)
    return false;
  return !is_reserved (&present) || etcd_delete (arbiter->etcd, key);
}

/* Makes the key in PREVIOUS one that no node understands.  Sets the bytes of
 * *VALUE to its last generation, and *REVISION to its new revision.
 */
static enum arbiter_transfer
close_key (struct arbiter *previous, const char *key, struct etcd_value *value,
           uint64_t *revision)
{
  const size_t skip = strlen (moved);
  struct etcd_value present, closed;
  struct arbiter_value parsed;

  if (etcd_read (previous->etcd, key, &present) != ETCD_DONE)
    return KEY_TRANSFER_NO_KEY;
  if (present.size < skip || memcmp (present.bytes, moved, skip) != 0) {
    if (!arbiter_parse (&present, &parsed) ||
        present.size + skip > sizeof closed.bytes)
      return KEY_TRANSFER_NO_KEY;
    closed.revision = present.revision;
    closed.size = skip + present.size;
    memcpy (closed.bytes, moved, skip);
    memcpy (closed.bytes + skip, present.bytes, present.size);
    if (etcd_swap (previous->etcd, key, &closed, &present) != ETCD_DONE)
      return KEY_TRANSFER_UNKNOWN;
  }
  *revision = present.revision;
  value->size = present.size - skip;
  memcpy (value->bytes, present.bytes + skip, value->size);
  return arbiter_parse (value, &parsed) ? KEY_TRANSFER_DONE
                                        : KEY_TRANSFER_NO_KEY;
}

bool
arbiter_close (struct arbiter *previous, uint64_t volume)
{
  char key[ETCD_KEY_MAX];
  struct arbiter_value parsed;
  struct etcd_value value;
  uint64_t revision;

  name_key (previous, volume, key);
  if (close_key (previous, key, &value, &revision) == KEY_TRANSFER_DONE)
    return true;
  if (etcd_read (previous->etcd, key, &value) != ETCD_DONE)
    return false;
  return !arbiter_parse (&value, &parsed);
}

enum arbiter_transfer
arbiter_transfer (struct arbiter *arbiter, struct arbiter *previous,
                  uint64_t volume)
{
  struct etcd_value wanted, present;
  enum arbiter_transfer result;
  char key[ETCD_KEY_MAX], old_key[ETCD_KEY_MAX];
  uint64_t revision;

  name_key (arbiter, volume, key);
  if (etcd_read (arbiter->etcd, key, &present) != ETCD_DONE)
    return KEY_TRANSFER_UNKNOWN;
  if (present.revision != 0 && !is_reserved (&present)) {
    if (previous != NULL && !arbiter_close (previous, volume))
      return KEY_TRANSFER_UNKNOWN;
    return KEY_TRANSFER_DONE;
  }
  if (previous == NULL)
    return KEY_TRANSFER_NO_KEY;
  name_key (previous, volume, old_key);
  wanted.revision = present.revision;
  result = close_key (previous, old_key, &wanted, &revision);
  if (result != KEY_TRANSFER_DONE)
    return result;
  if (etcd_swap (arbiter->etcd, key, &wanted, &present) != ETCD_DONE)
    return KEY_TRANSFER_UNKNOWN;
  /* The closed value is about to be outdated, and must not be used again. */
  wanted.revision = revision;
  wanted.size = strlen (moved);
  memcpy (wanted.bytes, moved, wanted.size);
  etcd_swap (previous->etcd, old_key, &wanted, &present);
  return KEY_TRANSFER_DONE;
}

bool
arbiter_has_lost_data (const struct arbiter *arbiter)
{
  return arbiter->was_old || etcd_has_lost_data (arbiter->etcd);
}

void
arbiter_forget (struct arbiter *arbiter)
{
  arbiter->revision = 0;
  etcd_forget (arbiter->etcd);
}

const char *
arbiter_reason (const struct arbiter *arbiter)
{
  if (arbiter->is_old)
    return "the volume's key has gone backwards (restored from a backup?)";
  return etcd_last_reason (arbiter->etcd);
}

const char *
arbiter_write_refusal (const struct arbiter *arbiter)
{
  return etcd_write_refusal (arbiter->etcd);
}

/* ----------------------------------------------------------- life cycle */

int
arbiter_check_prefix (const char *prefix, char *error, size_t error_size)
{
  const char *wrong = NULL;

  if (prefix[0] == '\0')
    wrong = "a prefix is missing";
  if (strlen (prefix) >= ETCD_KEY_MAX - ID_TEXT)
    wrong = "is too long";
  for (const char *c = prefix; *c != '\0'; c++)
    if (*c <= ' ' || *c > '~')
      wrong = "must be printable ASCII without blanks";
  if (wrong == NULL)
    return 0;
  snprintf (error, error_size, "%s", wrong);
  return -1;
}

struct arbiter *
arbiter_new (const struct arbiter_config *config, char *error,
             size_t error_size)
{
  struct arbiter *arbiter = calloc (1, sizeof *arbiter);
  struct etcd_config etcd = config->etcd;

  if (arbiter == NULL) {
    snprintf (error, error_size, "out of memory");
    return NULL;
  }
  etcd.total_ms = ANSWER_MS;
  etcd.connect_ms = LIMIT_ETCD_NODE_CONNECT_MS;
  snprintf (arbiter->prefix, sizeof arbiter->prefix, "%s", config->prefix);
  arbiter->etcd = etcd_new (&etcd, error, error_size);
  if (arbiter->etcd == NULL) {
    free (arbiter);
    return NULL;
  }
  return arbiter;
}

void
arbiter_free (struct arbiter *arbiter)
{
  if (arbiter == NULL)
    return;
  etcd_free (arbiter->etcd);
  free (arbiter);
}

void
arbiter_stop (struct arbiter *arbiter)
{
  etcd_stop (arbiter->etcd);
}
