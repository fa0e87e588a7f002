/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gateway.c: the tables of gateway.h.
 */
#include "gateway.h"

#include <glib.h>

#define SELF gateway_key
SCHEMA_STRUCT (gateway_key, OBJECT, FIELD (key, "key"),
               FIELD (range_end, "range_end"), FIELD_CONTENT (value, "value"),
               FIELD (lease, "lease"), FIELD (mod_revision, "mod_revision"));
#undef SELF

#define SELF gateway_test
static SCHEMA_STRUCT (gateway_test, OBJECT, FIELD (key, "key"),
                      FIELD (target, "target"), FIELD (result, "result"),
                      FIELD (mod_revision, "mod_revision"),
                      FIELD (create_revision, "create_revision"));
#undef SELF

#define SELF gateway_step
static SCHEMA_STRUCT (gateway_step, OBJECT,
                      FIELD_OF (gateway_key, put, "request_put"));
#undef SELF

static SCHEMA_VECTOR (gateway_keys, LIST, gateway_key);
static SCHEMA_VECTOR (gateway_tests, LIST, gateway_test);
static SCHEMA_VECTOR (gateway_steps, LIST, gateway_step);

#define SELF gateway_transaction
SCHEMA_STRUCT (gateway_transaction, OBJECT,
               FIELD_OF (gateway_tests, tests, "compare"),
               FIELD_OF (gateway_steps, steps, "success"));
#undef SELF

#define SELF gateway_lease
SCHEMA_STRUCT (gateway_lease, OBJECT, FIELD (id, "ID"), FIELD (seconds, "TTL"));
#undef SELF

#define SELF gateway_member
SCHEMA_STRUCT (gateway_member, OBJECT, FIELD (id, "ID"), FIELD (name, "name"),
               FIELD_OF (strings, peer_urls, "peerURLs"),
               FIELD_OF (strings, client_urls, "clientURLs"),
               FIELD (is_learner, "isLearner"));
#undef SELF

SCHEMA_VECTOR (gateway_members, LIST, gateway_member);

#define SELF gateway_answer
SCHEMA_STRUCT (gateway_answer, OBJECT, FIELD_OF (gateway_keys, keys, "kvs"),
               FIELD_OF (gateway_members, members, "members"),
               FIELD (lease, "ID"), FIELD (has_succeeded, "succeeded"));
#undef SELF

char *
gateway_encode (const char *text)
{
  return g_base64_encode ((const guchar *) text, strlen (text));
}

char *
gateway_decode (const char *coded)
{
  gsize size;
  g_autofree char *bytes = (char *) g_base64_decode (coded, &size);

  return g_strndup (bytes, size);
}
