/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-internal.h: declarations for etcd.c, etcd-call.c and their test only.
 */
#ifndef DUET_ETCD_INTERNAL_H
#define DUET_ETCD_INTERNAL_H

#include <curl/curl.h>
#include <stdatomic.h>

#include "etcd.h"
#include "resolve.h"

enum { URL_MAX = 256, PASSWORD_MAX = 256 };

/* An endpoint, and the request that was sent to it. */
struct endpoint {
  char url[URL_MAX];
  struct resolve resolve;
  CURL *easy;
  bool running;
  bool sent; /* libcurl took some or all of the request body */
  const char *body;
  size_t body_left;
  size_t header_size;
  size_t size; /* size of the answer */
  size_t capacity;
  char *answer;
  char error[CURL_ERROR_SIZE];
};

/* A call and its result. */
struct call {
  const char *path;
  char *body; /* etcd_call frees it */
  const char *key;
  /* Parses an answer.  Returns NULL, or a message that says what is wrong. */
  const char *(*parse) (struct call *call, const char *text, size_t size);
  struct etcd_header header;
  struct etcd_value *value;
  struct etcd_status *status;
  char *token;
  json_t *json;
  bool done;    /* the key was changed */
  bool sent;    /* an endpoint may have carried out the request */
  bool refused; /* the last endpoint has refused the request */
  bool failed;  /* an endpoint has answered with an error */
};

struct etcd {
  struct endpoint endpoints[ETCD_ENDPOINTS_MAX];
  unsigned count;
  unsigned preferred; /* the endpoint that answered most recently */
  char *urls;         /* of the endpoints */
  char *members_file; /* may be NULL */
  uint32_t answer_bytes;
  CURLM *multi;
  struct curl_slist *plain_header, *token_header;
  char *user;
  char password[PASSWORD_MAX];
  char *ca, *cert, *cert_key;
  uint32_t connect_ms, total_ms, patience_ms;
  uint64_t deadline_ms;      /* time limit of the call in progress */
  struct etcd_header newest; /* header of the newest answer */
  bool has_lost_data;        /* an answer has contradicted that header */
  char reason[ETCD_REASON_MAX];
  /* Why etcd refuses writes, or "". */
  char refusal[ETCD_REASON_MAX];
  /* When etcd was last probed to see if it accepts writes. */
  uint64_t probed_ms;
  /* The status just before the last probe, if etcd has accepted that. */
  struct etcd_status accepted;
  uint64_t accepted_ms;
  atomic_bool stopped;
};

/* Sets the options that are the same for all requests to this endpoint. */
bool etcd_prepare (const struct etcd *etcd, struct endpoint *endpoint);

/* Sends CALL to each endpoint in turn until one gives a valid answer, and frees
 * the body of CALL.  If none does, returns false and leaves the last endpoint's
 * error in etcd->reason.
 */
bool etcd_call (struct etcd *etcd, struct call *call);

#endif /* DUET_ETCD_INTERNAL_H */
