/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-structs.c: see etcd-structs.h.
 */
#include "etcd-structs.h"

#include "base/schema-json.h"

static bool
take_answer (struct schema_ref answer, json_t *json)
{
  bool has_answer = json != NULL;

  schema_take (answer, json);
  return has_answer;
}

bool
etcd_structs_ask (struct etcd *etcd, const char *path,
                  struct schema_ref request, struct schema_ref answer)
{
  return take_answer (answer, etcd_ask (etcd, path, schema_render (request)));
}

bool
etcd_structs_ask_members (struct etcd *etcd, const char *action,
                          struct schema_ref request, struct schema_ref answer)
{
  return take_answer (answer,
                      etcd_ask_members (etcd, action, schema_render (request)));
}
