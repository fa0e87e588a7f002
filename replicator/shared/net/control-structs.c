/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * control-structs.c: sends and receives the structs of control-query.h.
 */
#include <errno.h>

#include "base/schema-json.h"
#include "control-query.h"

bool
control_query_put (struct control_query *query, struct schema_ref request)
{
  json_auto_t *json = schema_render (request);

  return control_query_send (query, json);
}

bool
control_query_get (struct control_query *query, struct schema_ref answer,
                   struct schema_ref also)
{
  json_t *json = control_query_receive (query);
  int error = errno;

  schema_parse (also, json);
  schema_take (answer, json);
  errno = error;
  return json != NULL;
}
