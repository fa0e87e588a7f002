/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-text.h: converts requests to etcd's JSON gateway to text, and parses the
 * answers.  Uses no sockets.
 *
 * The gateway offers etcd's gRPC interface as JSON.  Keys and values are
 * base64, 64-bit numbers are strings, and members that are 0, false or empty
 * are missing.  It is below /v3 since etcd 3.4.
 */
#ifndef DUET_ETCD_TEXT_H
#define DUET_ETCD_TEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  ETCD_KEY_MAX = 512,
  ETCD_VALUE_MAX = 8192,
  ETCD_ANSWER_MAX = 64 * 1024, /* limit for an answer */
  ETCD_TOKEN_MAX = 4096,
  ETCD_REFUSAL_MAX = 200,
};

/* The value of a key: bytes, which need not be text. */
struct etcd_value {
  uint64_t revision; /* of the last change; 0: the key does not exist */
  size_t size;
  uint8_t bytes[ETCD_VALUE_MAX];
};

/* What each answer contains about the cluster. */
struct etcd_header {
  uint64_t cluster;
  uint64_t revision; /* of the whole store; only grows */
};

/* What one member says about itself. */
struct etcd_status {
  uint64_t member; /* its id; 0: unknown */
  uint64_t term;   /* grows with each election */
  uint64_t size_bytes;
  bool has_errors; /* an alarm, or no leader */
};

/* Return the body of a request, which the caller frees, or NULL if there is no
 * memory or if a text is not UTF-8.  "swap" writes the value if the key still
 * has this REVISION, and otherwise returns the present value.
 */
char *etcd_say_range (const char *key);
char *etcd_say_swap (const char *key, uint64_t revision, const void *value,
                     size_t size);
char *etcd_say_login (const char *user, const char *password);

/* Parse the answers to these requests.  Return NULL, or a constant text that
 * says what is wrong.  If a swap was refused, VALUE is what the key has.  If it
 * was carried out, the header has the new revision.
 */
const char *etcd_parse_range (const char *text, size_t size, const char *key,
                              struct etcd_header *header,
                              struct etcd_value *value);
const char *etcd_parse_swap (const char *text, size_t size, const char *key,
                             struct etcd_header *header, bool *done,
                             struct etcd_value *present);
const char *etcd_parse_login (const char *text, size_t size,
                              struct etcd_header *header,
                              char token[ETCD_TOKEN_MAX]);
/* A member may lag behind, so header->revision stays as it is. */
const char *etcd_parse_status (const char *text, size_t size,
                               struct etcd_header *header,
                               struct etcd_status *status);

/* Sets *ANSWER to the whole answer, or to NULL.  The caller frees it. */
const char *etcd_parse_any (const char *text, size_t size,
                            struct etcd_header *header, json_t **answer);
/* A lease that has expired is not renewed. */
const char *etcd_parse_renewal (const char *text, size_t size,
                                bool *is_renewed);
/* Like etcd_parse_any, for the member API.  Its answers have no revision, so
 * header->revision stays as it is.
 */
const char *etcd_parse_members (const char *text, size_t size,
                                struct etcd_header *header, json_t **answer);

/* Converts a text to its form in the gateway.  Returns NULL after an error. */
json_t *etcd_encode (const char *text);

/* Returns the error in an answer, as text for a log.  It may be empty. */
void etcd_parse_refusal (const char *text, size_t size,
                         char refusal[ETCD_REFUSAL_MAX]);

#endif /* DUET_ETCD_TEXT_H */
