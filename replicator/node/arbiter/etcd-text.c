/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-text.c: requests to etcd's JSON gateway, and its answers.
 *
 * An answer comes from a socket (I9).  The caller limits its size.  An answer
 * that etcd would not write is refused, because the generation of the volume
 * depends on it.
 */
#include <gnutls/gnutls.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etcd-text.h"

#define NOT_JSON  "the answer is not a JSON object"
#define NO_HEADER "the answer has no cluster_id and revision"
#define BAD_KEY   "the answer is not about the key that was asked for"

enum { NUMBER_TEXT = 24 };

/* -------------------------------------------------------------- requests */

static json_t *
base64_json (const void *bytes, size_t size)
{
  gnutls_datum_t plain = { .data = (void *) (uintptr_t) bytes,
                           .size = (unsigned) size };
  gnutls_datum_t coded;
  json_t *text;

  if (size == 0)
    return json_string ("");
  if (gnutls_base64_encode2 (&plain, &coded) < 0)
    return NULL;
  text = json_stringn ((const char *) coded.data, coded.size);
  gnutls_free (coded.data);
  return text;
}

json_t *
etcd_encode (const char *text)
{
  return base64_json (text, strlen (text));
}

/* Returns JSON as text, and frees it.  NULL stays NULL. */
static char *
dump (json_t *json)
{
  char *text = json_dumps (json, JSON_COMPACT);

  json_decref (json);
  return text;
}

char *
etcd_say_range (const char *key)
{
  return dump (json_pack ("{s:o}", "key", etcd_encode (key)));
}

char *
etcd_say_swap (const char *key, uint64_t revision, const void *value,
               size_t size)
{
  char number[NUMBER_TEXT];

  snprintf (number, sizeof number, "%" PRIu64, revision);
  return dump (
    json_pack ("{s:[{s:o, s:s, s:s, s:s}], s:[{s:{s:o, s:o}}], s:[{s:{s:o}}]}",
               "compare", "key", etcd_encode (key), "target", "MOD", "result",
               "EQUAL", "mod_revision", number, "success", "request_put", "key",
               etcd_encode (key), "value", base64_json (value, size), "failure",
               "request_range", "key", etcd_encode (key)));
}

char *
etcd_say_login (const char *user, const char *password)
{
  return dump (json_pack ("{s:s, s:s}", "name", user, "password", password));
}

/* --------------------------------------------------------------- answers */

/* Reads a number, which may be a text.  It cannot be 0, because etcd leaves
 * that out.
 */
static bool
hear_number (const json_t *object, const char *name, uint64_t *number)
{
  const json_t *json = json_object_get (object, name);
  const char *text = json_string_value (json);
  uint64_t sum = 0;

  if (json_is_integer (json)) {
    *number = (uint64_t) json_integer_value (json);
    return json_integer_value (json) > 0;
  }
  if (text == NULL || text[0] == '\0')
    return false;
  for (; *text != '\0'; text++) {
    uint64_t digit = (uint64_t) (unsigned char) *text - '0';

    if (digit > 9 || sum > (UINT64_MAX - digit) / 10)
      return false;
    sum = sum * 10 + digit;
  }
  *number = sum;
  return sum > 0;
}

/* Reads at most MAX bytes from base64 text.  A missing text means no bytes. */
static bool
hear_bytes (const json_t *json, uint8_t *bytes, size_t max, size_t *size)
{
  gnutls_datum_t coded = { .size = (unsigned) json_string_length (json) };
  gnutls_datum_t plain;

  *size = 0;
  if (json != NULL && !json_is_string (json))
    return false;
  if (coded.size == 0)
    return true;
  coded.data = (void *) (uintptr_t) json_string_value (json);
  if (gnutls_base64_decode2 (&coded, &plain) < 0)
    return false;

  bool fits = plain.size <= max;
  if (fits) {
    memcpy (bytes, plain.data, plain.size);
    *size = plain.size;
  }
  gnutls_free (plain.data);
  return fits;
}

/* Reads the answer to a range request: {"kvs": [{...}]}, without "kvs" if the
 * key does not exist.
 */
static const char *
hear_kvs (const json_t *range, const char *key, struct etcd_value *value)
{
  const json_t *kvs = json_object_get (range, "kvs");
  const json_t *kv = json_array_get (kvs, 0);
  uint8_t name[ETCD_KEY_MAX];
  size_t size;

  value->revision = 0;
  value->size = 0;
  if (kvs == NULL || (json_is_array (kvs) && json_array_size (kvs) == 0))
    return NULL;
  if (json_array_size (kvs) != 1)
    return BAD_KEY;
  if (!hear_bytes (json_object_get (kv, "key"), name, sizeof name, &size) ||
      size != strlen (key) || memcmp (name, key, size) != 0)
    return BAD_KEY;
  if (!hear_bytes (json_object_get (kv, "value"), value->bytes, ETCD_VALUE_MAX,
                   &value->size))
    return "the key's value is too long or not base64";
  if (!hear_number (kv, "mod_revision", &value->revision))
    return "the key has no mod_revision";
  return NULL;
}

static const char *
hear_header (const json_t *answer, struct etcd_header *header)
{
  const json_t *json = json_object_get (answer, "header");

  if (!json_is_object (answer))
    return NOT_JSON;
  if (!hear_number (json, "cluster_id", &header->cluster) ||
      !hear_number (json, "revision", &header->revision))
    return NO_HEADER;
  return NULL;
}

static json_t *
load (const char *text, size_t size)
{
  return json_loadb (text, size, JSON_REJECT_DUPLICATES, NULL);
}

const char *
etcd_parse_any (const char *text, size_t size, struct etcd_header *header,
                json_t **answer)
{
  *answer = load (text, size);
  return hear_header (*answer, header);
}

const char *
etcd_parse_members (const char *text, size_t size, struct etcd_header *header,
                    json_t **answer)
{
  *answer = load (text, size);
  if (!json_is_object (*answer))
    return NOT_JSON;
  if (!hear_number (json_object_get (*answer, "header"), "cluster_id",
                    &header->cluster))
    return NO_HEADER;
  return NULL;
}

const char *
etcd_parse_status (const char *text, size_t size, struct etcd_header *header,
                   struct etcd_status *status)
{
  json_auto_t *answer = NULL;
  const char *wrong = etcd_parse_members (text, size, header, &answer);

  *status = (struct etcd_status){
    .has_errors = json_array_size (json_object_get (answer, "errors")) > 0,
  };
  if (wrong == NULL &&
      !(hear_number (json_object_get (answer, "header"), "member_id",
                     &status->member) &&
        hear_number (answer, "raftTerm", &status->term) &&
        hear_number (answer, "dbSize", &status->size_bytes)))
    return NO_HEADER;
  return wrong;
}

/* The answer is a stream, which can end with an error after the result. */
const char *
etcd_parse_renewal (const char *text, size_t size, bool *is_renewed)
{
  json_auto_t *answer = json_loadb (text, size, JSON_DISABLE_EOF_CHECK, NULL);
  uint64_t seconds = 0;

  if (!json_is_object (answer))
    return NOT_JSON;
  *is_renewed = hear_number (json_object_get (answer, "result"), "TTL",
                             &seconds) &&
    seconds > 0;
  return NULL;
}

const char *
etcd_parse_range (const char *text, size_t size, const char *key,
                  struct etcd_header *header, struct etcd_value *value)
{
  json_t *answer = load (text, size);
  const char *wrong = hear_header (answer, header);

  if (wrong == NULL)
    wrong = hear_kvs (answer, key, value);
  json_decref (answer);
  return wrong;
}

static const char *
hear_outcome (const json_t *answer, const char *key, bool *done,
              struct etcd_value *present)
{
  const json_t *responses = json_object_get (answer, "responses");
  const json_t *first = json_array_get (responses, 0);
  const json_t *range = json_object_get (first, "response_range");

  *done = json_is_true (json_object_get (answer, "succeeded"));
  if (json_array_size (responses) != 1)
    return "the answer has no result of the transaction";
  if (*done)
    return json_is_object (json_object_get (first, "response_put"))
      ? NULL
      : "the answer has no result of the put request";
  if (!json_is_object (range))
    return "the answer has no result of the range request";
  return hear_kvs (range, key, present);
}

const char *
etcd_parse_swap (const char *text, size_t size, const char *key,
                 struct etcd_header *header, bool *done,
                 struct etcd_value *present)
{
  json_t *answer = load (text, size);
  const char *wrong = hear_header (answer, header);

  if (wrong == NULL)
    wrong = hear_outcome (answer, key, done, present);
  json_decref (answer);
  return wrong;
}

/* Is this a valid token?  It becomes a line of the HTTP header. */
static bool
is_token (const char *text)
{
  size_t length = text != NULL ? strlen (text) : 0;

  if (length == 0 || length >= ETCD_TOKEN_MAX)
    return false;
  for (; *text != '\0'; text++)
    if (*text <= ' ' || *text > '~')
      return false;
  return true;
}

const char *
etcd_parse_login (const char *text, size_t size, struct etcd_header *header,
                  char token[ETCD_TOKEN_MAX])
{
  json_t *answer = load (text, size);
  const char *wrong = hear_header (answer, header);
  const char *given = json_string_value (json_object_get (answer, "token"));

  if (wrong == NULL && !is_token (given))
    wrong = "the answer has no token";
  if (wrong == NULL)
    memcpy (token, given, strlen (given) + 1);
  json_decref (answer);
  return wrong;
}

void
etcd_parse_refusal (const char *text, size_t size,
                    char refusal[ETCD_REFUSAL_MAX])
{
  json_t *answer = load (text, size);
  const char *said = json_string_value (json_object_get (answer, "error"));
  int length = size < ETCD_REFUSAL_MAX ? (int) size : ETCD_REFUSAL_MAX;
  char *c;

  /* The error is in "message" since etcd 3.6, and in "error" before.  Some
   * errors are plain text.
   */
  if (said == NULL)
    said = json_string_value (json_object_get (answer, "message"));
  if (said != NULL)
    snprintf (refusal, ETCD_REFUSAL_MAX, "%s", said);
  else
    snprintf (refusal, ETCD_REFUSAL_MAX, "%.*s", length, text);
  refusal[strcspn (refusal, "\r\n")] = '\0';
  for (c = refusal; *c != '\0'; c++)
    if (*c < ' ' || *c > '~')
      *c = '?';
  json_decref (answer);
}
