/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.c: reads and changes a key, and logs in if there is a user.  etcd-call.c
 * sends the requests.
 */
#include <gnutls/gnutls.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "etcd-internal.h"
#include "base/textfile.h"

/* ------------------------------------------------------------------ URLs */

/* Accepts http or https, a host and perhaps a port. */
static const char *
check_url (const char *url)
{
  static const CURLUPart others[] = { CURLUPART_USER, CURLUPART_PASSWORD,
                                      CURLUPART_QUERY, CURLUPART_FRAGMENT };
  const char *wrong = NULL;
  char *part = NULL;
  CURLU *parts = curl_url ();

  if (parts == NULL)
    return "out of memory";
  if (strncmp (url, "http://", 7) != 0 && strncmp (url, "https://", 8) != 0)
    wrong = "must begin with http:// or https://";
  else if (curl_url_set (parts, CURLUPART_URL, url, 0) != CURLUE_OK)
    wrong = "not a URL";
  else if (curl_url_get (parts, CURLUPART_PATH, &part, 0) != CURLUE_OK ||
           strcmp (part, "/") != 0)
    wrong = "must have no path";
  curl_free (part);
  for (unsigned i = 0; wrong == NULL && i < 4; i++)
    if (curl_url_get (parts, others[i], &part, 0) == CURLUE_OK) {
      wrong = "must have nothing but a host and a port";
      curl_free (part);
    }
  curl_url_cleanup (parts);
  return wrong;
}

/* Copies the next URL of *LIST to URL, without a slash at its end. */
static const char *
next_url (const char **list, char url[URL_MAX])
{
  size_t length = strcspn (*list, ",");

  if (length == 0)
    return "a URL is missing";
  if (length >= URL_MAX)
    return "a URL is too long";
  memcpy (url, *list, length);
  url[length] = '\0';
  *list += length;
  if (url[length - 1] == '/')
    url[length - 1] = '\0';
  return check_url (url);
}

static const char *
split_urls (const char *list, unsigned *count,
            struct endpoint endpoints[ETCD_ENDPOINTS_MAX])
{
  char url[URL_MAX];

  for (*count = 0;; (*count)++) {
    const char *wrong = next_url (&list, url);

    if (wrong == NULL && *count == ETCD_ENDPOINTS_MAX)
      wrong = "too many URLs";
    if (wrong != NULL)
      return wrong;
    if (endpoints != NULL)
      memcpy (endpoints[*count].url, url, sizeof url);
    if (*list++ == '\0')
      break;
  }
  (*count)++;
  return NULL;
}

int
etcd_check_urls (const char *urls, char *error, size_t error_size)
{
  unsigned count;
  const char *wrong = split_urls (urls, &count, NULL);

  if (wrong == NULL)
    return 0;
  snprintf (error, error_size, "%s", wrong);
  return -1;
}

/* ------------------------------------------------------------- endpoints */

static void
close_endpoints (struct etcd *etcd)
{
  for (unsigned i = 0; i < etcd->count; i++) {
    curl_easy_cleanup (etcd->endpoints[i].easy);
    free (etcd->endpoints[i].answer);
    resolve_close (&etcd->endpoints[i].resolve);
  }
  memset (etcd->endpoints, 0, sizeof etcd->endpoints);
  etcd->count = etcd->preferred = 0;
  free (etcd->urls);
  etcd->urls = NULL;
}

/* URLS must be valid.  If there is no memory, leaves no endpoint, and returns
 * false.
 */
static bool
open_endpoints (struct etcd *etcd, const char *urls)
{
  close_endpoints (etcd);
  split_urls (urls, &etcd->count, etcd->endpoints);
  for (unsigned i = 0; i < etcd->count; i++) {
    struct endpoint *endpoint = &etcd->endpoints[i];

    endpoint->capacity = etcd->answer_bytes;
    endpoint->answer = malloc (endpoint->capacity);
    if (endpoint->answer == NULL || !etcd_prepare (etcd, endpoint)) {
      close_endpoints (etcd);
      return false;
    }
  }
  etcd->urls = strdup (urls);
  return true;
}

/* If the file is missing or invalid, the endpoints stay as they are. */
static void
follow_members (struct etcd *etcd)
{
  struct textfile file;
  const char *urls;
  unsigned count;

  if (etcd->members_file == NULL ||
      textfile_read (etcd->members_file, &file) != NULL)
    return;
  file.text[strcspn (file.text, "\n")] = '\0';
  urls = file.text;
  if ((etcd->urls == NULL || strcmp (urls, etcd->urls) != 0) &&
      split_urls (urls, &count, NULL) == NULL)
    open_endpoints (etcd, urls);
  textfile_free (&file);
}

/* --------------------------------------------------------------- calls */

static const char *
hear_login (struct call *call, const char *text, size_t size)
{
  return etcd_parse_login (text, size, &call->header, call->token);
}

static void
forget_token (struct etcd *etcd)
{
  curl_slist_free_all (etcd->token_header);
  etcd->token_header = NULL;
}

/* Gets a token.  Call this only if there is none. */
static bool
login (struct etcd *etcd)
{
  static const char name[] = "Authorization: ";
  char line[sizeof name + ETCD_TOKEN_MAX];
  char token[ETCD_TOKEN_MAX];
  struct call call = {
    .path = "/v3/auth/authenticate",
    .body = etcd_say_login (etcd->user, etcd->password),
    .parse = hear_login,
    .token = token,
  };

  if (!etcd_call (etcd, &call))
    return false;
  snprintf (line, sizeof line, "%s%s", name, token);
  etcd->token_header = curl_slist_append (NULL, line);
  for (const struct curl_slist *more = etcd->plain_header;
       etcd->token_header != NULL && more != NULL; more = more->next) {
    struct curl_slist *longer = curl_slist_append (etcd->token_header,
                                                   more->data);

    if (longer == NULL)
      curl_slist_free_all (etcd->token_header);
    etcd->token_header = longer;
  }
  return etcd->token_header != NULL;
}

/* Like etcd_call, as the configured user.  A token expires.  So if etcd refuses
 * the request, it is sent once more with a new token.  BODY is the text of the
 * request.
 */
static bool
ask_as_user (struct etcd *etcd, struct call *call, const char *body)
{
  bool fresh = etcd->user == NULL || etcd->token_header == NULL;

  if (etcd->user != NULL && fresh && !login (etcd))
    return false;
  call->body = body != NULL ? strdup (body) : NULL;
  if (etcd_call (etcd, call))
    return true;
  if (call->refused)
    forget_token (etcd);
  if (fresh || !call->refused || call->sent || !login (etcd))
    return false;
  call->body = strdup (body);
  return etcd_call (etcd, call);
}

static const char *
hear_range (struct call *call, const char *text, size_t size)
{
  return etcd_parse_range (text, size, call->key, &call->header, call->value);
}

static const char *
hear_swap (struct call *call, const char *text, size_t size)
{
  return etcd_parse_swap (text, size, call->key, &call->header, &call->done,
                          call->value);
}

/* Sends a request whose only argument is the KEY. */
static bool
ask_about_key (struct etcd *etcd, const char *path, const char *key,
               struct etcd_value *value)
{
  struct call call = {
    .path = path,
    .key = key,
    .parse = hear_range,
    .value = value,
  };
  char *body = etcd_say_range (key);
  bool answered = ask_as_user (etcd, &call, body);

  free (body);
  return answered;
}

static enum etcd_outcome
read_key (struct etcd *etcd, const char *key, struct etcd_value *value)
{
  return ask_about_key (etcd, "/v3/kv/range", key, value) ? ETCD_DONE
                                                          : ETCD_UNREACHABLE;
}

static void
begin (struct etcd *etcd)
{
  etcd->deadline_ms = clock_ms () + etcd->total_ms;
  follow_members (etcd);
}

static const char *
hear_status (struct call *call, const char *text, size_t size)
{
  return etcd_parse_status (text, size, &call->header, call->status);
}

/* Each member syncs its disk for a probe, but not for its status.  A database
 * that has accepted a probe accepts the next one too, unless it has grown, has
 * an alarm, or was restarted with another quota.  The status does not show the
 * permissions of a user.
 */
static bool
is_unchanged (struct etcd *etcd, struct etcd_status *status)
{
  struct call call = { .path = "/v3/maintenance/status",
                       .parse = hear_status,
                       .header = etcd->newest,
                       .status = status };

  if (etcd->user != NULL || !ask_as_user (etcd, &call, "{}"))
    *status = (struct etcd_status){ .member = 0 };
  return status->member != 0 && !status->has_errors &&
    status->member == etcd->accepted.member &&
    status->term == etcd->accepted.term &&
    status->size_bytes == etcd->accepted.size_bytes &&
    clock_ms () - etcd->accepted_ms < ETCD_PROBE_MAX_MS;
}

/* Tests whether etcd would accept a write.  Sends a swap whose condition is
 * never true, because no key has the highest possible revision.  etcd checks
 * its quota and the user's permission before the condition.  So it reports a
 * problem, but never writes anything.
 */
static void
probe_writes (struct etcd *etcd, const char *key,
              const struct etcd_value *present)
{
  struct etcd_value unused;
  struct etcd_status status = { .member = 0 };
  struct call call = {
    .path = "/v3/kv/txn",
    .key = key,
    .parse = hear_swap,
    .value = &unused,
  };
  uint64_t now_ms = clock_ms ();
  bool is_first = etcd->probed_ms == 0;
  char *body;

  if (!is_first && now_ms < etcd->probed_ms + ETCD_PROBE_MS)
    return;
  etcd->probed_ms = now_ms;
  if (!is_first && etcd->refusal[0] == '\0' && is_unchanged (etcd, &status))
    return;
  etcd->accepted = (struct etcd_status){ .member = 0 };
  body = etcd_say_swap (key, INT64_MAX, present->bytes, present->size);
  if (ask_as_user (etcd, &call, body)) {
    etcd->refusal[0] = '\0';
    etcd->accepted = status;
    etcd->accepted_ms = now_ms;
  }
  else if (call.failed)
    memcpy (etcd->refusal, etcd->reason, sizeof etcd->refusal);
  free (body);
}

enum etcd_outcome
etcd_read (struct etcd *etcd, const char *key, struct etcd_value *value)
{
  enum etcd_outcome outcome;

  begin (etcd);
  outcome = read_key (etcd, key, value);
  if (outcome == ETCD_DONE)
    probe_writes (etcd, key, value);
  return outcome;
}

/* Was the swap carried out?  Then the key has the wanted value, with a newer
 * revision than before.
 */
static bool
is_done (const struct etcd_value *present, const struct etcd_value *wanted)
{
  return present->revision > wanted->revision &&
    present->size == wanted->size &&
    memcmp (present->bytes, wanted->bytes, wanted->size) == 0;
}

/* Reads the key first.  This shows the result of an earlier attempt.  Also, a
 * cluster without a quorum fails here, and so never gets a request that it
 * could carry out later.
 */
enum etcd_outcome
etcd_swap (struct etcd *etcd, const char *key, const struct etcd_value *wanted,
           struct etcd_value *present)
{
  struct call call = {
    .path = "/v3/kv/txn",
    .key = key,
    .parse = hear_swap,
    .value = present,
  };
  char *body;
  bool answered;

  begin (etcd);
  if (read_key (etcd, key, present) != ETCD_DONE)
    return ETCD_UNREACHABLE;
  if (is_done (present, wanted))
    return ETCD_DONE;
  if (present->revision != wanted->revision)
    return ETCD_CONFLICT;

  body = etcd_say_swap (key, wanted->revision, wanted->bytes, wanted->size);
  answered = ask_as_user (etcd, &call, body);
  free (body);
  if (!answered)
    return call.sent ? ETCD_UNKNOWN : ETCD_UNREACHABLE;
  etcd->refusal[0] = '\0';
  if (call.done) {
    *present = *wanted;
    present->revision = call.header.revision;
    return ETCD_DONE;
  }
  return is_done (present, wanted) ? ETCD_DONE : ETCD_CONFLICT;
}

bool
etcd_delete (struct etcd *etcd, const char *key)
{
  struct etcd_value unused;

  begin (etcd);
  return ask_about_key (etcd, "/v3/kv/deleterange", key, &unused);
}

static const char *
parse_any (struct call *call, const char *text, size_t size)
{
  json_decref (call->json);
  return etcd_parse_any (text, size, &call->header, &call->json);
}

static const char *
parse_members (struct call *call, const char *text, size_t size)
{
  json_decref (call->json);
  return etcd_parse_members (text, size, &call->header, &call->json);
}

static json_t *
ask_json (struct etcd *etcd, struct call *call, json_t *request)
{
  char *body = json_dumps (request, JSON_COMPACT);

  begin (etcd);
  if (!ask_as_user (etcd, call, body))
    json_decrefp (&call->json);
  free (body);
  json_decref (request);
  return call->json;
}

json_t *
etcd_ask (struct etcd *etcd, const char *path, json_t *request)
{
  struct call call = { .path = path, .parse = parse_any };

  return ask_json (etcd, &call, request);
}

json_t *
etcd_ask_members (struct etcd *etcd, const char *action, json_t *request)
{
  char path[sizeof "/v3/cluster/member/promote"];
  struct call call = { .path = path,
                       .parse = parse_members,
                       .header = etcd->newest };

  snprintf (path, sizeof path, "/v3/cluster/member/%s", action);
  return ask_json (etcd, &call, request);
}

static const char *
parse_renewal (struct call *call, const char *text, size_t size)
{
  return etcd_parse_renewal (text, size, &call->done);
}

bool
etcd_renew_lease (struct etcd *etcd, const char *id)
{
  struct call call = { .path = "/v3/lease/keepalive",
                       .parse = parse_renewal,
                       .header = etcd->newest };

  ask_json (etcd, &call, json_pack ("{s:s}", "ID", id));
  return call.done;
}

bool
etcd_has_lost_data (const struct etcd *etcd)
{
  return etcd->has_lost_data;
}

void
etcd_forget (struct etcd *etcd)
{
  etcd->newest.revision = 0;
  /* With several URLs, one of them may belong to another cluster by mistake. */
  if (etcd->count == 1)
    etcd->newest.cluster = 0;
}

const char *
etcd_last_reason (const struct etcd *etcd)
{
  return etcd->reason;
}

const char *
etcd_write_refusal (const struct etcd *etcd)
{
  return etcd->refusal;
}

/* ----------------------------------------------------------- life cycle */

/* Reads the password, which must be the only line of the file. */
static const char *
read_password (const char *path, char password[PASSWORD_MAX])
{
  struct textfile file;
  const char *wrong = textfile_read (path, &file);
  size_t length = wrong == NULL ? strcspn (file.text, "\n") : 0;

  if (wrong != NULL)
    return wrong;
  if (length == 0)
    wrong = "is empty";
  else if (length >= PASSWORD_MAX ||
           file.text[length + strspn (file.text + length, "\n")] != '\0')
    wrong = "has more than one line, or one that is too long";
  else if (!textfile_is_utf8 (file.text))
    wrong = "has letters that are not UTF-8: save it as UTF-8";
  else {
    memcpy (password, file.text, length);
    password[length] = '\0';
  }
  textfile_free (&file);
  return wrong;
}

/* Sets *TO to a copy of TEXT, or to NULL if TEXT is NULL. */
static bool
copy (const char *text, char **to)
{
  *to = text != NULL ? strdup (text) : NULL;
  return (*to == NULL) == (text == NULL);
}

static const char *
check_files (const struct etcd_config *config, const char **which)
{
  const char *const files[] = { config->ca, config->cert, config->cert_key };

  for (unsigned i = 0; i < 3; i++) {
    const char *wrong;

    *which = files[i];
    wrong = files[i] != NULL ? textfile_check_pem (files[i]) : NULL;
    if (wrong != NULL)
      return wrong;
  }
  return NULL;
}

static uint32_t
or_default (uint32_t value, uint32_t usual)
{
  return value != 0 ? value : usual;
}

static bool
allocate (struct etcd *etcd, const struct etcd_config *config)
{
  static const char *const lines[] = { "Content-Type: application/json",
                                       "Expect:" };

  if (!copy (config->user, &etcd->user) || !copy (config->ca, &etcd->ca) ||
      !copy (config->cert, &etcd->cert) ||
      !copy (config->cert_key, &etcd->cert_key))
    return false;
  for (unsigned i = 0; i < 2; i++) {
    struct curl_slist *longer = curl_slist_append (etcd->plain_header,
                                                   lines[i]);

    if (longer == NULL)
      return false;
    etcd->plain_header = longer;
  }
  if (config->ca != NULL && !config->is_fixed &&
      asprintf (&etcd->members_file, "%s" ETCD_MEMBERS_ENDING, config->ca) ==
        -1) {
    etcd->members_file = NULL;
    return false;
  }
  if (!open_endpoints (etcd, config->urls))
    return false;
  etcd->multi = curl_multi_init ();
  return etcd->multi != NULL;
}

struct etcd *
etcd_new (const struct etcd_config *config, char *error, size_t error_size)
{
  struct etcd *etcd;
  const char *which = config->urls;
  const char *wrong;
  unsigned count;

  if (curl_global_init (CURL_GLOBAL_DEFAULT) != CURLE_OK ||
      (etcd = calloc (1, sizeof *etcd)) == NULL) {
    snprintf (error, error_size, "libcurl does not start");
    return NULL;
  }
  etcd->connect_ms = or_default (config->connect_ms, ETCD_CONNECT_MS);
  etcd->total_ms = or_default (config->total_ms, ETCD_TOTAL_MS);
  etcd->patience_ms = or_default (config->patience_ms, ETCD_PATIENCE_MS);
  etcd->answer_bytes = or_default (config->answer_bytes, ETCD_ANSWER_MAX);
  wrong = split_urls (config->urls, &count, NULL);
  if (wrong == NULL)
    wrong = check_files (config, &which);
  if (wrong == NULL && config->password_file != NULL) {
    which = config->password_file;
    wrong = read_password (which, etcd->password);
  }
  if (wrong == NULL && !allocate (etcd, config)) {
    which = "etcd";
    wrong = "out of memory";
  }
  if (wrong == NULL)
    return etcd;
  snprintf (error, error_size, "%s: %s", which, wrong);
  etcd_free (etcd);
  return NULL;
}

void
etcd_free (struct etcd *etcd)
{
  if (etcd == NULL)
    return;
  close_endpoints (etcd);
  free (etcd->members_file);
  curl_multi_cleanup (etcd->multi);
  curl_slist_free_all (etcd->plain_header);
  curl_slist_free_all (etcd->token_header);
  free (etcd->user);
  free (etcd->ca);
  free (etcd->cert);
  free (etcd->cert_key);
  gnutls_memset (etcd->password, 0, sizeof etcd->password);
  free (etcd);
  curl_global_cleanup ();
}

void
etcd_stop (struct etcd *etcd)
{
  atomic_store (&etcd->stopped, true);
  curl_multi_wakeup (etcd->multi);
}
