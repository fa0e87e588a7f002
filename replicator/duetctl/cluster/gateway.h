/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * gateway.h: the requests and answers of etcd's JSON gateway.  It has numbers
 * as decimal texts, and keys and values in base64.
 */
#ifndef DUET_DUETCTL_GATEWAY_H
#define DUET_DUETCTL_GATEWAY_H

#include "arbiter/etcd-structs.h"
#include "base/lists.h"

enum { GATEWAY_NUMBER = 24 };

/* A key that is read or written, or a range of keys. */
struct gateway_key {
  const char *key, *range_end, *value;
  const char *lease, *mod_revision;
};

VECTOR (gateway_keys, struct gateway_key);

struct gateway_test {
  const char *key, *target, *result;
  const char *mod_revision, *create_revision; /* one of them */
};

VECTOR (gateway_tests, struct gateway_test);

struct gateway_step {
  struct gateway_key put;
};

VECTOR (gateway_steps, struct gateway_step);

struct gateway_transaction {
  struct gateway_tests tests;
  struct gateway_steps steps;
};

/* A request has one of the two. */
struct gateway_lease {
  const char *id;
  uint64_t seconds;
};

struct gateway_member {
  const char *id;
  const char *name; /* "": it has never started */
  bool is_learner;
  struct strings peer_urls, client_urls;
};

VECTOR (gateway_members, struct gateway_member);

/* Each request sets one of these. */
struct gateway_answer {
  struct gateway_keys keys;
  struct gateway_members members;
  char lease[GATEWAY_NUMBER];
  bool has_succeeded; /* the test of a transaction was true */
};

SCHEMA_DECLARE (gateway_key);
SCHEMA_DECLARE (gateway_transaction);
SCHEMA_DECLARE (gateway_lease);
SCHEMA_DECLARE (gateway_member);
SCHEMA_DECLARE (gateway_members);
SCHEMA_DECLARE (gateway_answer);

/* A transaction that carries out PUT if TEST is true.  Both are pointers. */
#define GATEWAY_PUT_IF(test, put)     \
  AS (gateway_transaction,            \
      (&(struct gateway_transaction){ \
        { test, 1 }, { &(struct gateway_step){ *(put) }, 1 } }))

/* The caller frees the results. */
char *gateway_encode (const char *text);
char *gateway_decode (const char *coded);

#endif /* DUET_DUETCTL_GATEWAY_H */
