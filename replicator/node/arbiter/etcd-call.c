/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-call.c: one call to etcd's JSON gateway, with libcurl.
 *
 * A call is an HTTP request.  It is sent to one endpoint, and after a pause to
 * the next one, until one answer is valid or the time limit has passed.  Calls
 * are rare, and an old connection may be dead, so each request has a new
 * connection.  A request counts as sent when libcurl has read its body, because
 * etcd cannot carry it out without the body.
 *
 * The size of each answer and the time of the call are limited (invariant I9 in
 * docs/dev/architecture.md).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "etcd-internal.h"

enum {
  PATH_MAX_BYTES = 32,
  HEADER_MAX = 16 * 1024, /* limit for the header of an answer */
  HTTP_OK = 200,
  HTTP_REFUSED = 400, /* a 4xx status means that etcd changed nothing */
  HTTP_FAILED = 500,
};

/* --------------------------------------------------- one HTTP request */

static size_t
on_read (char *to, size_t size, size_t count, void *opaque)
{
  struct endpoint *endpoint = opaque;
  size_t length = size * count;

  if (length > endpoint->body_left)
    length = endpoint->body_left;
  memcpy (to, endpoint->body, length);
  endpoint->body += length;
  endpoint->body_left -= length;
  endpoint->sent = true;
  return length;
}

/* If this returns less than the full size, libcurl ends the transfer with an
 * error.
 */
static size_t
on_write (char *from, size_t size, size_t count, void *opaque)
{
  struct endpoint *endpoint = opaque;
  size_t length = size * count;

  if (length > endpoint->capacity - endpoint->size)
    return 0;
  memcpy (endpoint->answer + endpoint->size, from, length);
  endpoint->size += length;
  return length;
}

static size_t
on_header (char *from, size_t size, size_t count, void *opaque)
{
  struct endpoint *endpoint = opaque;
  size_t length = size * count;

  (void) from;
  if (length > HEADER_MAX - endpoint->header_size)
    return 0;
  endpoint->header_size += length;
  return length;
}

bool
etcd_prepare (const struct etcd *etcd, struct endpoint *endpoint)
{
  CURL *easy = curl_easy_init ();
  bool good = easy != NULL && resolve_open (&endpoint->resolve, endpoint->url);

  endpoint->easy = easy;
#define SET(option, value) \
  good = good && curl_easy_setopt (easy, CURLOPT_##option, value) == CURLE_OK
  SET (PRIVATE, endpoint);
  SET (ERRORBUFFER, endpoint->error);
  SET (NOSIGNAL, 1L);
  SET (PROTOCOLS_STR, "http,https");
  SET (HTTP_VERSION, (long) CURL_HTTP_VERSION_1_1);
  SET (FRESH_CONNECT, 1L);
  SET (FORBID_REUSE, 1L);
  SET (NOPROXY, "*");
  SET (CONNECTTIMEOUT_MS, (long) etcd->connect_ms);
  SET (READFUNCTION, on_read);
  SET (READDATA, endpoint);
  SET (WRITEFUNCTION, on_write);
  SET (WRITEDATA, endpoint);
  SET (HEADERFUNCTION, on_header);
  SET (HEADERDATA, endpoint);
  SET (POST, 1L);
  if (etcd->ca != NULL) {
    SET (CAINFO, etcd->ca);
    /* Unless CAPATH is cleared, Debian's libcurl also trusts the system's
     * certificates.
     */
    SET (CAPATH, NULL);
  }
  if (etcd->cert != NULL) {
    SET (SSLCERT, etcd->cert);
    SET (SSLKEY, etcd->cert_key);
  }
#undef SET
  return good;
}

static bool
start (struct etcd *etcd, struct endpoint *endpoint, const struct call *call)
{
  bool with_token = etcd->token_header != NULL && call->token == NULL;
  char url[URL_MAX + PATH_MAX_BYTES];

  snprintf (url, sizeof url, "%s%s", endpoint->url, call->path);
  endpoint->body = call->body;
  endpoint->body_left = strlen (call->body);
  endpoint->size = endpoint->header_size = 0;
  endpoint->sent = false;
  endpoint->error[0] = '\0';
  resolve_apply (&endpoint->resolve, endpoint->easy);
  if (curl_easy_setopt (endpoint->easy, CURLOPT_URL, url) != CURLE_OK ||
      curl_easy_setopt (endpoint->easy, CURLOPT_POSTFIELDSIZE,
                        (long) endpoint->body_left) != CURLE_OK ||
      curl_easy_setopt (endpoint->easy, CURLOPT_HTTPHEADER,
                        with_token ? etcd->token_header : etcd->plain_header) !=
        CURLE_OK)
    return false;
  endpoint->running = curl_multi_add_handle (etcd->multi, endpoint->easy) ==
    CURLM_OK;
  return endpoint->running;
}

static void
end (struct etcd *etcd, struct endpoint *endpoint)
{
  curl_multi_remove_handle (etcd->multi, endpoint->easy);
  endpoint->running = false;
}

/* ------------------------------------------------------------- answers */

/* Checks that the answer is from the same cluster as before, and that the
 * cluster has not lost any revision.  Otherwise, two nodes could get different
 * answers.
 */
static const char *
check_header (const struct etcd *etcd, const struct etcd_header *header)
{
  if (etcd->newest.cluster == 0)
    return NULL;
  if (header->cluster != etcd->newest.cluster)
    return "another etcd cluster answers there";
  if (header->revision < etcd->newest.revision)
    return "etcd's revision has gone backwards (restored from a backup?)";
  return NULL;
}

static void
note_reason (struct etcd *etcd, const struct endpoint *endpoint,
             const char *what)
{
  snprintf (etcd->reason, sizeof etcd->reason, "%s: %s", endpoint->url, what);
}

/* Processes the result of the request to ENDPOINT.  Returns true if it is a
 * valid answer.
 */
static bool
finish_request (struct etcd *etcd, struct endpoint *endpoint, CURLcode result,
                struct call *call)
{
  char refusal[ETCD_REFUSAL_MAX];
  char text[ETCD_REFUSAL_MAX + 32];
  const char *wrong;
  long status = 0;

  curl_easy_getinfo (endpoint->easy, CURLINFO_RESPONSE_CODE, &status);
  if (result != CURLE_OK) {
    wrong = endpoint->error[0] != '\0' ? endpoint->error
                                       : curl_easy_strerror (result);
    call->sent |= endpoint->sent;
  }
  else if (status != HTTP_OK) {
    etcd_parse_refusal (endpoint->answer, endpoint->size, refusal);
    snprintf (text, sizeof text, "HTTP status %ld%s%s", status,
              refusal[0] != '\0' ? ": " : "", refusal);
    wrong = text;
    call->failed = true;
    call->refused = status >= HTTP_REFUSED && status < HTTP_FAILED;
    call->sent |= !call->refused;
  }
  else {
    wrong = call->parse (call, endpoint->answer, endpoint->size);
    if (wrong == NULL) {
      wrong = check_header (etcd, &call->header);
      /* A member that lags behind may answer a login, but not a read. */
      etcd->has_lost_data |= wrong != NULL && call->key != NULL;
    }
    call->sent |= wrong != NULL;
  }
  if (wrong == NULL) {
    etcd->newest = call->header;
    etcd->preferred = (unsigned) (endpoint - etcd->endpoints);
    return true;
  }
  note_reason (etcd, endpoint, wrong);
  return false;
}

/* --------------------------------------------------------------- calls */

/* Advances the running requests without waiting.  Returns true if there is a
 * valid answer.  Sets *FAILED if a request has failed.
 */
static bool
advance_requests (struct etcd *etcd, struct call *call, unsigned *running,
                  bool *failed)
{
  int unused;
  CURLMsg *message;

  curl_multi_perform (etcd->multi, &unused);
  while ((message = curl_multi_info_read (etcd->multi, &unused)) != NULL) {
    struct endpoint *endpoint = NULL;
    CURLcode result = message->data.result;

    if (message->msg != CURLMSG_DONE)
      continue;
    curl_easy_getinfo (message->easy_handle, CURLINFO_PRIVATE,
                       (char **) &endpoint);
    bool answered = finish_request (etcd, endpoint, result, call);
    end (etcd, endpoint);
    if (answered)
      return true;
    (*running)--;
    *failed = true;
  }
  return false;
}

bool
etcd_call (struct etcd *etcd, struct call *call)
{
  unsigned begun = 0, running = 0;
  uint64_t now = clock_ms (), next_ms = now;
  bool answered = false;

  snprintf (etcd->reason, sizeof etcd->reason, "%s",
            call->body == NULL ? "out of memory" : "etcd does not answer");
  while (call->body != NULL && !answered && now < etcd->deadline_ms &&
         !atomic_load (&etcd->stopped)) {
    bool failed = false;
    uint64_t wake_ms = etcd->deadline_ms;

    if (begun < etcd->count && now >= next_ms) {
      unsigned which = (etcd->preferred + begun++) % etcd->count;

      failed = !start (etcd, &etcd->endpoints[which], call);
      running += !failed;
      next_ms = now + etcd->patience_ms;
    }
    answered = advance_requests (etcd, call, &running, &failed);
    if (answered || (running == 0 && begun == etcd->count))
      break;
    if (failed)
      next_ms = now;
    if (begun < etcd->count && next_ms < wake_ms)
      wake_ms = next_ms;
    now = clock_ms ();
    curl_multi_poll (etcd->multi, NULL, 0,
                     wake_ms > now ? (int) (wake_ms - now) : 0, NULL);
    now = clock_ms ();
  }
  for (unsigned i = 0; i < etcd->count; i++) {
    struct endpoint *endpoint = &etcd->endpoints[i];

    if (!endpoint->running)
      continue;
    call->sent |= endpoint->sent;
    if (!answered)
      note_reason (etcd, endpoint, "no answer in time");
    end (etcd, endpoint);
  }
  free (call->body);
  call->body = NULL;
  return answered;
}
