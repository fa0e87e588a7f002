/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schema.c: walks a table of schema.h, to parse, render or free a struct.
 */
#include "schema.h"

#include "json-lists.h"

/* Each vector has this layout.  It is accessed as bytes. */
struct __attribute__ ((may_alias)) any_vector {
  char *at;
  size_t count;
};

typedef void *__attribute__ ((may_alias)) any_pointer;

#define foreach_field(field, schema)                        \
  for (const struct schema_field *field = (schema)->fields; \
       field->type != NULL; field++)
#define flag_of(field, base) (*(bool *) ((base) + (field)->flag - 1))

static void *
checked (void *memory)
{
  if (memory == NULL)
    abort ();
  return memory;
}

static void
clear (const struct schema *type, char *at)
{
  struct any_vector *list = (struct any_vector *) at;

  if (type->fields != NULL) {
    foreach_field (field, type) {
      clear (field->type, at + field->offset);
      if (field->flag != 0)
        flag_of (field, at) = false;
    }
    return;
  }
  if (type->kind == SCHEMA_POINTER && *(any_pointer *) at != NULL)
    clear (type->item, *(any_pointer *) at);
  if (type->kind == SCHEMA_LIST || type->kind == SCHEMA_MAP)
    for (size_t i = 0; i < list->count; i++)
      clear (type->item, list->at + i * type->item->size);
  if (type->kind == SCHEMA_TEXT || type->kind == SCHEMA_UNKNOWN ||
      type->item != NULL)
    free (*(any_pointer *) at);
  memset (at, 0, type->size);
}

void
schema_clear (struct schema_ref ref)
{
  if (ref.type != NULL)
    clear (ref.type, ref.at);
}

/* ---------------------------------------------------------------- parsing */

static bool parse (const struct schema *type, char *at, const json_t *json);

static bool
has_type (const struct schema *type, const json_t *json)
{
  switch (type->kind) {
  case SCHEMA_FLAG: return json_is_boolean (json);
  case SCHEMA_NUMBER:
  case SCHEMA_BITS: return json_is_integer (json);
  case SCHEMA_CHOICE:
  case SCHEMA_CHARS:
  case SCHEMA_TEXT: return json_is_string (json);
  case SCHEMA_OBJECT:
  case SCHEMA_MAP: return json_is_object (json);
  case SCHEMA_TUPLE:
  case SCHEMA_LIST: return json_is_array (json);
  default: return json != NULL;
  }
}

static bool
parse_field (const struct schema_field *field, char *base, const json_t *json)
{
  bool is_there = has_type (field->type, json);

  if (field->flag != 0)
    flag_of (field, base) = is_there;
  if (!is_there && field->keeps_null)
    return !field->is_needed;
  bool is_valid = parse (field->type, base + field->offset, json);

  if (field->check != NULL && json != NULL)
    return is_there && json_string_length (json) < field->type->size &&
      field->check (json_string_value (json));
  return is_there ? is_valid : !field->is_needed;
}

static char *
unknown_keys (const struct schema *type, const json_t *object)
{
  json_auto_t *rest = json_copy ((json_t *) object);

  foreach_field (field, type)
    if (field->key != NULL)
      json_object_del (rest, field->key);
  return json_object_size (rest) > 0 ? json_dumps (rest, JSON_COMPACT) : NULL;
}

static bool
parse_struct (const struct schema *type, char *at, const json_t *json)
{
  bool is_valid = true;

  foreach_field (field, type)
    if (field->type->kind == SCHEMA_EXISTS)
      *(bool *) (at + field->offset) = json_is_object (json);
    else if (field->type->kind == SCHEMA_UNKNOWN)
      *(const char **) (at + field->offset) = unknown_keys (type, json);
    else
      is_valid &= parse_field (
        field, at,
        type->kind == SCHEMA_OBJECT ? json_object_get (json, field->key)
          : type->kind == SCHEMA_TUPLE
          ? json_array_get (json, (size_t) (field - type->fields))
          : json);
  return is_valid;
}

static bool
parse_item (const struct schema *item, struct any_vector *list,
            const json_t *json)
{
  list->at = vector_grow (list->at, list->count, item->size);
  return parse (
    item, memset (list->at + list->count++ * item->size, 0, item->size), json);
}

/* AT is zeroed. */
static bool
parse (const struct schema *type, char *at, const json_t *json)
{
  const char *text = json_is_string (json) ? json_string_value (json) : "";
  json_int_t number = json_integer_value (json);
  bool is_valid = true;

  switch (type->kind) {
  case SCHEMA_FLAG: *(bool *) at = json_is_true (json); break;
  case SCHEMA_NULL: *(bool *) at = json_is_null (json); break;
  case SCHEMA_NUMBER:
    *(uint64_t *) at = number > 0 ? (uint64_t) number : 0;
    break;
  case SCHEMA_BITS: *(uint64_t *) at = (uint64_t) number; break;
  case SCHEMA_CHOICE:
    for (unsigned i = 0; type->names[i] != NULL; i++)
      if (strcmp (type->names[i], text) == 0)
        *(unsigned *) at = i + 1;
    break;
  case SCHEMA_CHARS:
    snprintf (at, type->size, "%s", text);
    textfile_make_printable (at);
    break;
  case SCHEMA_TEXT: *(const char **) at = checked (strdup (text)); break;
  case SCHEMA_LIST:
    list_foreach (item, json)
      is_valid &= parse_item (type->item, (struct any_vector *) at, item);
    break;
  case SCHEMA_MAP:
    object_foreach (key, value, (json_t *) json) {
      json_auto_t *item = json_pack ("[s, O]", key, value);

      is_valid &= parse_item (type->item, (struct any_vector *) at, item);
    }
    break;
  case SCHEMA_POINTER:
    *(any_pointer *) at = checked (calloc (1, type->item->size));
    return parse (type->item, *(any_pointer *) at, json);
  default: return parse_struct (type, at, json);
  }
  return is_valid;
}

bool
schema_parse (struct schema_ref to, const json_t *json)
{
  schema_clear (to);
  return to.type == NULL
    ? json != NULL
    : parse (to.type, to.at, json) && has_type (to.type, json);
}

bool
schema_take (struct schema_ref to, json_t *json)
{
  bool is_valid = schema_parse (to, json);

  json_decref (json);
  return is_valid;
}

bool
schema_load (struct schema_ref to, struct schema_ref also, const char *text,
             size_t length)
{
  json_auto_t *json = json_loadb (text, length, 0, NULL);

  schema_parse (to, json);
  schema_parse (also, json);
  return json != NULL;
}

char *
schema_take_text (json_t *json)
{
  char *text = json_is_string (json)
    ? checked (strdup (json_string_value (json)))
    : NULL;

  json_decref (json);
  return text;
}

/* -------------------------------------------------------------- rendering */

static json_t *render (const struct schema *type, const char *at);

static bool
is_empty (const struct schema_field *field, const char *base,
          const json_t *json)
{
  if (field->flag != 0)
    return !flag_of (field, base);
  if (field->keeps_null)
    return *(const char *const *) (base + field->offset) == NULL;
  if (field->type->kind == SCHEMA_TUPLE) {
    foreach_field (part, field->type)
      if (!is_empty (
            part, base + field->offset,
            json_array_get (json, (size_t) (part - field->type->fields))))
        return false;
    return true;
  }
  if (field->type->kind == SCHEMA_OBJECT || field->type->kind == SCHEMA_NULL)
    return json == NULL;
  return !json_is_true (json) && json_integer_value (json) == 0 &&
    json_string_length (json) + json_array_size (json) +
      json_object_size (json) ==
    0;
}

/* Returns NULL if the field is left out. */
static json_t *
render_field (const struct schema_field *field, const char *base)
{
  json_t *json = render (field->type, base + field->offset);

  if (field->always || !is_empty (field, base, json))
    return json;
  json_decref (json);
  return field->or_null ? json_null () : NULL;
}

static json_t *
render_object (const struct schema *type, const char *at)
{
  json_auto_t *object = json_object ();

  foreach_field (field, type) {
    const char *member = at + field->offset;

    if (field->type->kind == SCHEMA_EXISTS && !*(const bool *) member)
      return NULL;
    if (field->type->kind == SCHEMA_UNKNOWN &&
        *(const char *const *) member != NULL)
      json_object_update_missing_new (
        object, json_loads (*(const char *const *) member, 0, NULL));
    if (field->key != NULL)
      json_object_set_new (object, field->key, render_field (field, at));
  }
  return json_incref (object);
}

static json_t *
render_vector (const struct schema *type, const struct any_vector *list)
{
  json_t *all = type->kind == SCHEMA_MAP ? json_object () : json_array ();

  for (size_t i = 0; i < list->count; i++) {
    json_auto_t *item = render (type->item, list->at + i * type->item->size);

    if (type->kind == SCHEMA_MAP)
      json_object_set (all, json_string_value (json_array_get (item, 0)),
                       json_array_get (item, 1));
    else
      json_array_append (all, item);
  }
  return all;
}

static json_t *
render (const struct schema *type, const char *at)
{
  const char *const *text = (const char *const *) at;
  const unsigned *choice = (const unsigned *) at;
  json_t *json = NULL;

  switch (type->kind) {
  case SCHEMA_FLAG: return json_boolean (*(const bool *) at);
  case SCHEMA_NULL: return *(const bool *) at ? json_null () : NULL;
  case SCHEMA_NUMBER: return number_json (*(const uint64_t *) at);
  case SCHEMA_BITS: return json_integer (*(const int64_t *) at);
  case SCHEMA_CHOICE:
    return *choice > 0 ? json_string (type->names[*choice - 1]) : NULL;
  case SCHEMA_CHARS: return text_json (at);
  case SCHEMA_TEXT: return text_json (*text != NULL ? *text : "");
  case SCHEMA_OBJECT: return render_object (type, at);
  case SCHEMA_TUPLE:
    json = json_array ();
    foreach_field (field, type)
      json_array_append_new (json, render (field->type, at + field->offset));
    return json;
  case SCHEMA_EITHER:
    foreach_field (field, type)
      json = json != NULL ? json : render_field (field, at);
    return json;
  case SCHEMA_LIST:
  case SCHEMA_MAP: return render_vector (type, (const struct any_vector *) at);
  case SCHEMA_POINTER: return render (type->item, *(const any_pointer *) at);
  default: return NULL;
  }
}

json_t *
schema_render (struct schema_ref from)
{
  return from.type != NULL ? render (from.type, from.at) : NULL;
}

char *
schema_dump (struct schema_ref from)
{
  json_auto_t *json = schema_render (from);

  return json_dumps (json, JSON_COMPACT);
}

size_t
schema_dump_size (struct schema_ref from)
{
  json_auto_t *json = schema_render (from);

  return json_dumpb (json, NULL, 0, JSON_COMPACT);
}

bool
schema_equal (struct schema_ref a, struct schema_ref b)
{
  json_auto_t *first = schema_render (a), *second = schema_render (b);

  return first == second || json_equal (first, second);
}
