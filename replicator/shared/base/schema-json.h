/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schema-json.h: converts between the structs of schema.h and jansson's values,
 * for the files that parse or render by hand.
 */
#ifndef DUET_SCHEMA_JSON_H
#define DUET_SCHEMA_JSON_H

#include <jansson.h>

#include "schema.h"

/* For SCHEMA_CUSTOM.  A struct that is only rendered needs only that. */
struct schema_codec {
  void (*parse) (void *at, const json_t *json);
  json_t *(*render) (const void *at);
  void (*clear) (void *at);
};

/* Like schema_read_valid.  JSON may be NULL.  schema_take also frees it. */
bool schema_parse (struct schema_ref to, const json_t *json);
bool schema_take (struct schema_ref to, json_t *json);
/* Returns NULL for an object that does not exist. */
json_t *schema_render (struct schema_ref from);

#endif /* DUET_SCHEMA_JSON_H */
