/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json-values.h: converts ids, large numbers and text of unknown origin to
 * JSON, and reads the values of an object.
 */
#ifndef DUET_JSON_VALUES_H
#define DUET_JSON_VALUES_H

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "id-text.h"
#include "textfile.h"

static inline json_t *
id_json (uint64_t id)
{
  char text[ID_TEXT];

  return json_string (id_text (id, text));
}

/* Converts an id.  0 becomes null. */
static inline json_t *
id_or_null_json (uint64_t id)
{
  return id != 0 ? id_json (id) : json_null ();
}

/* jansson's integers are signed, so VALUE is capped at 2^63 - 1. */
static inline json_t *
number_json (uint64_t value)
{
  return json_integer ((json_int_t) (value < INT64_MAX ? value : INT64_MAX));
}

/* Converts text of unknown origin, for example a file name, to a JSON string.
 * JSON allows only UTF-8, so other bytes are replaced.  Otherwise one invalid
 * name would prevent the whole JSON reply from being encoded.
 */
static inline json_t *
text_json (const char *text)
{
  char *copy = strdup (text);
  json_t *json = NULL;

  if (copy != NULL) {
    textfile_make_printable (copy);
    json = json_string (copy);
  }
  free (copy);
  return json;
}

/* Converts TEXT to a JSON string, or to JSON null if TEXT is empty. */
static inline json_t *
text_or_null_json (const char *text)
{
  return text[0] != '\0' ? text_json (text) : json_null ();
}

/* Returns 0 if the value at KEY is missing, or is not a positive integer. */
static inline uint64_t
number_at (const json_t *object, const char *key)
{
  json_int_t value = json_integer_value (json_object_get (object, key));

  return value > 0 ? (uint64_t) value : 0;
}

/* Returns NULL if the value at KEY is missing, or is not a string. */
static inline const char *
string_at (const json_t *object, const char *key)
{
  return json_string_value (json_object_get (object, key));
}

/* Returns "" if the value at KEY is missing, or is not a string. */
static inline const char *
text_at (const json_t *object, const char *key)
{
  const char *text = string_at (object, key);

  return text != NULL ? text : "";
}

/* False also if OBJECT is NULL or has no KEY. */
static inline bool
is_true (const json_t *object, const char *key)
{
  return json_is_true (json_object_get (object, key));
}

#endif /* DUET_JSON_VALUES_H */
