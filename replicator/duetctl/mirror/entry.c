/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * entry.c: parses and formats the entries of the catalog.  A key is rewritten
 * only if its field has changed.  A missing key means "", 0, false or empty.
 */
#include "entry.h"

/* The fields of the last three types are JSON values. */
enum type { TEXT, NUMBER, FLAG, ARRAY, OBJECT, VALUE };

#define AT(field) \
  offsetof (struct entry, field), sizeof ((struct entry *) NULL)->field

/* The keys "step", "summing" and "took_s" need their own code. */
static const struct field {
  const char *key;
  enum type type;
  size_t offset, size;
} fields[] = {
  { "id", TEXT, AT (id) },
  { "volume", TEXT, AT (volume) },
  { "group", TEXT, AT (group) },
  { "settings", VALUE, AT (settings) },
  { "only_on", TEXT, AT (only_on) },
  { "added", NUMBER, AT (added) },
  { "deleted", NUMBER, AT (deleted) },
  { "deleted_run_s", NUMBER, AT (deleted_run_s) },
  { "expires_run_s", NUMBER, AT (expires_run_s) },
  { "written", FLAG, AT (is_written) },
  { "copy", TEXT, AT (copy) },
  { "node", TEXT, AT (node) },
  { "copy_id", TEXT, AT (copy_id) },
  { "segments", ARRAY, AT (segments) },
  { "writing", FLAG, AT (is_writing) },
  { "compares", FLAG, AT (compares) },
  { "states", ARRAY, AT (states) },
  { "dropped", ARRAY, AT (dropped) },
  { "compared", ARRAY, AT (compared) },
  { "born", OBJECT, AT (born) },
  { "kept_for", OBJECT, AT (kept_for) },
  { "used", ARRAY, AT (used) },
  { "warning", VALUE, AT (warning) },
  { "made", NUMBER, AT (made) },
  { "damaged", NUMBER, AT (damaged) },
  { "missing", FLAG, AT (has_lost_states) },
  { "error", VALUE, AT (error) },
  { "left_bytes", NUMBER, AT (left_bytes) },
  { "left_s", NUMBER, AT (left_s) },
  { "promoted", TEXT, AT (promoted) },
  { "step_state", NUMBER, AT (step_state) },
  { "returning", FLAG, AT (is_returning) },
  { "saves_returns", FLAG, AT (saves_returns) },
  { "is_doubtful", FLAG, AT (is_doubtful) },
  { "is_late", FLAG, AT (is_late) },
  { "late_state", NUMBER, AT (late_state) },
};

enum { FIELDS = sizeof fields / sizeof fields[0] };

static const char *const step_names[LIFE_PHASES] = {
  [LIFE_ROLLBACK] = "rollback",       [LIFE_RENAME] = "rename",
  [LIFE_ORDINARY] = "ordinary",       [LIFE_COPY] = "copy",
  [LIFE_RENAME_BACK] = "rename-back", [LIFE_SAVE] = "save",
  [LIFE_UNDO_ROLLBACK] = "abort",     [LIFE_UNDO_RENAME] = "abort-rename",
  [LIFE_UNDO_COPY] = "undo",          [LIFE_UNDO_RENAME_BACK] = "undo-rename",
};

static bool
has_name (const json_t *stored, const char *key)
{
  return conf_is_volume (text_at (stored, key)) &&
    strlen (text_at (stored, key)) < CONF_VOLUME;
}

bool
entry_is_valid (const json_t *stored)
{
  return has_name (stored, "copy") && has_name (stored, "volume") &&
    (!has_key (stored, "promoted") || has_name (stored, "promoted")) &&
    json_is_string (json_object_get (stored, "id")) &&
    json_is_array (json_object_get (stored, "states")) &&
    json_is_array (json_object_get (stored, "segments"));
}

static enum life_phase
step_of (const json_t *stored)
{
  for (enum life_phase step = LIFE_ROLLBACK; step < LIFE_PHASES; step++)
    if (text_is (stored, "step", step_names[step]))
      return step;
  return LIFE_NO_STEP;
}

static void
parse_field (const json_t *stored, const struct field *field, void *at)
{
  json_t *value = json_object_get (stored, field->key), **owned = at;

  switch (field->type) {
  case TEXT:
    entry_copy_text (at, field->size, text_at (stored, field->key));
    break;
  case NUMBER: *(uint64_t *) at = number_at (stored, field->key); break;
  case FLAG: *(bool *) at = json_is_true (value); break;
  case ARRAY:
    *owned = json_is_array (value) ? json_incref (value) : json_array ();
    break;
  case OBJECT:
    *owned = json_is_object (value) ? json_incref (value) : json_object ();
    break;
  case VALUE: *owned = json_incref (value); break;
  }
}

struct entry *
entry_new (json_t *stored)
{
  struct entry *entry = calloc (1, sizeof *entry);
  const json_t *summing = json_object_get (stored, "summing");

  if (entry == NULL)
    abort ();
  entry->stored = stored != NULL ? json_incref (stored) : json_object ();
  for (const struct field *field = fields; field < fields + FIELDS; field++)
    parse_field (stored, field, (char *) entry + field->offset);
  entry->step = step_of (stored);
  entry->has_duration = has_key (stored, "took_s");
  entry->took_s = number_at (stored, "took_s");
  entry->summing.time = list_number_at (summing, 0);
  entry->summing.base = list_number_at (summing, 1);
  entry->summing.offset = list_number_at (summing, 2);
  entry->summing.value = list_number_at (summing, 3);
  return entry;
}

void
entry_free (struct entry *entry)
{
  for (const struct field *field = fields; field < fields + FIELDS; field++)
    if (field->type >= ARRAY)
      entry_set_value ((void *) ((char *) entry + field->offset), NULL);
  json_decref (entry->stored);
  free (entry);
}

void
entry_reload (struct entry *entry)
{
  struct entry *other = entry_new (entry->stored), before = *entry;

  *entry = *other;
  *other = before;
  entry_free (other);
}

/* Moves VALUE to KEY.  If VALUE is NULL, deletes the key. */
static void
store (json_t *stored, const char *key, json_t *value)
{
  if (value != NULL)
    json_object_set_new (stored, key, value);
  else
    json_object_del (stored, key);
}

static void
store_field (json_t *stored, const struct field *field, const void *at)
{
  const char *key = field->key, *text = at;
  const uint64_t *number = at;
  const bool *flag = at;
  json_t *const *value = at;

  switch (field->type) {
  case TEXT:
    if (!text_is (stored, key, text))
      store (stored, key, text[0] != '\0' ? json_string (text) : NULL);
    break;
  case NUMBER:
    if (number_at (stored, key) != *number)
      store (stored, key, *number != 0 ? number_json (*number) : NULL);
    break;
  case FLAG:
    if (is_true (stored, key) != *flag)
      store (stored, key, *flag ? json_true () : NULL);
    break;
  case ARRAY:
  case OBJECT:
    /* An empty one is not added. */
    if (has_key (stored, key) ||
        json_array_size (*value) + json_object_size (*value) > 0)
      store (stored, key, json_incref (*value));
    break;
  case VALUE: store (stored, key, json_incref (*value)); break;
  }
}

json_t *
entry_json (struct entry *entry)
{
  json_t *stored = entry->stored;

  for (const struct field *field = fields; field < fields + FIELDS; field++)
    store_field (stored, field, (char *) entry + field->offset);
  /* All releases need these keys, even if they are empty. */
  child_at (stored, "id", json_string (""));
  child_at (stored, "group", json_string (""));
  child_at (stored, "states", json_array ());
  child_at (stored, "segments", json_array ());
  if (step_of (stored) != entry->step)
    store (stored, "step", json_string (step_names[entry->step]));
  store (stored, "took_s",
         entry->has_duration ? number_json (entry->took_s) : NULL);
  store (stored, "summing",
         entry->summing.time == 0
           ? NULL
           : json_pack ("[I, I, I, I]", (json_int_t) entry->summing.time,
                        (json_int_t) entry->summing.base,
                        (json_int_t) entry->summing.offset,
                        (json_int_t) entry->summing.value));
  return stored;
}

void
entry_copy_text (char *field, size_t size, const char *text)
{
  snprintf (field, size, "%s", text);
  textfile_make_printable (field);
}

void
entry_set_value (json_t **field, json_t *value)
{
  json_decref (*field);
  *field = value;
}

/* ------------------------------------------------------------------ lists */

void
entry_list_add (struct entry_list *list, struct entry *entry)
{
  list->at = reallocarray (list->at, list->count + 1, sizeof (struct entry *));
  if (list->at == NULL)
    abort ();
  list->at[list->count++] = entry;
}

void
entry_list_clear (struct entry_list *list)
{
  free (list->at);
  *list = (struct entry_list){ .count = 0 };
}

struct entry *
entry_find_at (const struct entry_list *list, size_t offset, const char *text)
{
  entry_foreach (entry, list)
    if (text[0] != '\0' && strcmp ((char *) entry + offset, text) == 0)
      return entry;
  return NULL;
}
