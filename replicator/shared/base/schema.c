/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schema.c: walks a table of schema.h, to parse, render or free a struct.
 */
#include "schema-json.h"

#include <limits.h>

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

static bool
owns_text (enum schema_kind kind)
{
  return kind == SCHEMA_TEXT || kind == SCHEMA_CONTENT || kind == SCHEMA_RAW ||
    kind == SCHEMA_SOURCE || kind == SCHEMA_UNKNOWN;
}

static char *
dump (const json_t *json)
{
  return json_dumps (json, JSON_COMPACT | JSON_ENCODE_ANY);
}

static json_t *
load (const char *text)
{
  return text != NULL ? json_loads (text, JSON_DECODE_ANY, NULL) : NULL;
}

static void
clear (const struct schema *type, char *at)
{
  struct any_vector *list = (struct any_vector *) at;

  if (type->codec != NULL)
    type->codec->clear (at);
  if (type->fields != NULL) {
    foreach_field (field, type) {
      clear (field->type, at + field->offset);
      if (field->flag != 0)
        flag_of (field, at) = false;
    }
    if (type->derive != NULL)
      memset (at, 0, type->size);
    return;
  }
  if (type->kind == SCHEMA_POINTER && *(any_pointer *) at != NULL)
    clear (type->item, *(any_pointer *) at);
  if (type->kind == SCHEMA_LIST || type->kind == SCHEMA_MAP)
    for (size_t i = 0; i < list->count; i++)
      clear (type->item, list->at + i * type->item->size);
  if (type->kind == SCHEMA_ARRAY)
    for (size_t i = 0; i < type->size; i += type->item->size)
      clear (type->item, at + i);
  else if (owns_text (type->kind) || type->item != NULL)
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
  case SCHEMA_ID:
  case SCHEMA_CHOICE:
  case SCHEMA_CHARS:
  case SCHEMA_CONTENT:
  case SCHEMA_TEXT: return json_is_string (json);
  case SCHEMA_OBJECT:
  case SCHEMA_MAP: return json_is_object (json);
  case SCHEMA_TUPLE:
  case SCHEMA_ARRAY:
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

static void
remove_known_keys (const struct schema *type, json_t *object)
{
  foreach_field (field, type)
    if (field->is_inline)
      remove_known_keys (field->type, object);
    else if (field->key != NULL)
      json_object_del (object, field->key);
}

static char *
unknown_keys (const struct schema *type, const json_t *object)
{
  json_auto_t *rest = json_copy ((json_t *) object);

  remove_known_keys (type, rest);
  return json_object_size (rest) > 0 ? dump (rest) : NULL;
}

/* Returns the value of FIELD in JSON.  KEY is that of an item of a map. */
static const json_t *
find_value (const struct schema *type, const struct schema_field *field,
            const json_t *json, const json_t *key)
{
  if (type->kind == SCHEMA_TUPLE)
    return json_array_get (json, (size_t) (field - type->fields));
  if (type->kind == SCHEMA_EITHER || field->is_inline)
    return json;
  return field->key != NULL ? json_object_get (json, field->key) : key;
}

static bool
parse_struct (const struct schema *type, char *at, const json_t *json,
              const json_t *key)
{
  bool is_valid = true;

  foreach_field (field, type)
    if (field->type->kind == SCHEMA_EXISTS)
      *(bool *) (at + field->offset) = json_is_object (json);
    else if (field->type->kind == SCHEMA_UNKNOWN)
      *(const char **) (at + field->offset) = unknown_keys (type, json);
    else if (field->type->kind == SCHEMA_SOURCE)
      *(const char **) (at + field->offset) = dump (json);
    else if (!field->is_hidden)
      is_valid &= parse_field (field, at, find_value (type, field, json, key));
  if (type->derive != NULL)
    type->derive (at);
  return is_valid;
}

static char *
add_item (const struct schema *item, struct any_vector *list)
{
  list->at = vector_grow (list->at, list->count, item->size);
  return memset (list->at + list->count++ * item->size, 0, item->size);
}

static bool
parse_map (const struct schema *item, struct any_vector *list,
           const json_t *json)
{
  bool is_valid = true;

  object_foreach (key, value, (json_t *) json) {
    json_auto_t *pair = json_pack ("[s, O]", key, value);

    is_valid &= parse_struct (item, add_item (item, list),
                              item->kind == SCHEMA_TUPLE ? pair : value,
                              json_array_get (pair, 0));
  }
  return is_valid;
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
    number = number > 0 ? number : 0;
    if (type->size == sizeof (unsigned))
      *(unsigned *) at = number < UINT_MAX ? (unsigned) number : UINT_MAX;
    else
      *(uint64_t *) at = (uint64_t) number;
    break;
  case SCHEMA_ID: *(uint64_t *) at = strtoull (text, NULL, 16); break;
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
  case SCHEMA_CONTENT:
  case SCHEMA_TEXT: *(const char **) at = checked (strdup (text)); break;
  case SCHEMA_RAW: *(const char **) at = dump (json); break;
  case SCHEMA_CUSTOM: type->codec->parse (at, json); break;
  case SCHEMA_LIST:
    list_foreach (item, json)
      is_valid &= parse (type->item,
                         add_item (type->item, (struct any_vector *) at), item);
    break;
  case SCHEMA_ARRAY:
    list_foreach (item, json)
      if (item_i < type->size / type->item->size)
        is_valid &= parse (type->item, at + item_i * type->item->size, item);
    break;
  case SCHEMA_MAP:
    return parse_map (type->item, (struct any_vector *) at, json);
  case SCHEMA_POINTER:
    *(any_pointer *) at = checked (calloc (1, type->item->size));
    return parse (type->item, *(any_pointer *) at, json);
  default: return parse_struct (type, at, json, NULL);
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

bool
schema_read (struct schema_ref to, const char *text)
{
  json_auto_t *json = load (text);

  schema_parse (to, json);
  return json != NULL;
}

bool
schema_read_valid (struct schema_ref to, const char *text)
{
  return schema_take (to, load (text));
}

bool
schema_read_file (struct schema_ref to, const char *path)
{
  json_auto_t *json = json_load_file (path, 0, NULL);

  schema_parse (to, json);
  return json != NULL;
}

bool
schema_read_last (struct schema_ref to, const char *text)
{
  json_auto_t *last = NULL;
  json_error_t end;

  while (text != NULL && (text = strpbrk (text, "{[f")) != NULL) {
    json_t *next = json_loads (text, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK,
                               &end);

    text += next != NULL ? end.position : 1;
    if (next != NULL) {
      json_decref (last);
      last = next;
    }
  }
  schema_parse (to, last);
  return last != NULL;
}

void
schema_copy (struct schema_ref to, struct schema_ref from)
{
  schema_take (to, schema_render (from));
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
  if (field->type->kind == SCHEMA_ID)
    return *(const uint64_t *) (base + field->offset) == 0;
  if (field->type->kind == SCHEMA_OBJECT || field->type->kind == SCHEMA_NULL ||
      field->type->kind == SCHEMA_RAW)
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
    if (field->type->kind == SCHEMA_SOURCE &&
        *(const char *const *) member != NULL)
      return load (*(const char *const *) member);
    if (field->type->kind == SCHEMA_UNKNOWN)
      json_object_update_missing_new (object,
                                      load (*(const char *const *) member));
    if (field->is_inline)
      json_object_update_new (object, render (field->type, member));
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
    const char *at = list->at + i * type->item->size;
    json_auto_t *item = render (type->item, at);

    if (type->kind == SCHEMA_LIST) {
      json_array_append (all, item);
      continue;
    }
    const struct schema_field *first = type->item->fields;
    json_auto_t *key = render (first->type, at + first->offset);

    json_object_set (all, json_string_value (key),
                     type->item->kind == SCHEMA_TUPLE ? json_array_get (item, 1)
                                                      : item);
  }
  return all;
}

static json_t *
render_array (const struct schema *type, const char *at)
{
  const struct schema *item = type->item;
  json_t *all = json_array ();

  for (const char *one = at; one < at + type->size; one += item->size) {
    if (owns_text (item->kind) && *(const char *const *) one == NULL)
      break;
    json_array_append_new (all, render (item, one));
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
  case SCHEMA_NUMBER:
    return number_json (type->size == sizeof (unsigned)
                          ? *(const unsigned *) at
                          : *(const uint64_t *) at);
  case SCHEMA_ID: return id_json (*(const uint64_t *) at);
  case SCHEMA_CONTENT: return json_string (*text != NULL ? *text : "");
  case SCHEMA_RAW: return load (*text);
  case SCHEMA_CUSTOM: return type->codec->render (at);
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
  case SCHEMA_ARRAY: return render_array (type, at);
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

  return dump (json);
}

char *
schema_dump_lines (struct schema_ref from, unsigned indent)
{
  json_auto_t *json = schema_render (from);

  return json_dumps (json, JSON_INDENT (indent) | JSON_ENCODE_ANY);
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
