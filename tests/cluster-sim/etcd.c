/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.c: the keys of an instance of etcd, and its client.  Keys and values
 * stay plain text, because base64 would only cost time.
 */
#include "world.h"

#define RECORD_KEY CLUSTER_PREFIX "state/record"

enum { LATE_MAX = 32 };

/* A request.  Those in this array take effect after their caller has given up.
 */
static struct call {
  struct model_etcd *etcd;
  const char *action;
  json_t *request;
  struct job *job;
  uint64_t arrives_ms;
} late[LATE_MAX];

/* --------------------------------------------------------------------- keys */

static bool
exists (const struct model_key *key)
{
  return key->expires_ms > world.now_ms;
}

static uint64_t
revision_of (const struct model_key *key)
{
  return exists (key) ? key->revision : 0;
}

static struct model_key *
find_key (struct model_etcd *etcd, const char *name)
{
  key_foreach (key, etcd)
    if (is_word (key->name, name))
      return key;
  require (etcd->key_count < KEYS_MAX, "etcd has too many keys");
  etcd->keys[etcd->key_count].name = strdup (name);
  return &etcd->keys[etcd->key_count++];
}

static void
export_value (const struct model_key *key, struct etcd_value *value)
{
  value->revision = revision_of (key);
  value->size = exists (key) ? json_string_length (key->text) : 0;
  if (value->size > 0)
    memcpy (value->bytes, json_string_value (key->text), value->size);
}

static void
store (struct model_etcd *etcd, struct model_key *key, json_t *text)
{
  json_decref (key->text);
  *key = (struct model_key){ .name = key->name,
                             .text = json_incref (text),
                             .revision = ++etcd->revision,
                             .expires_ms = UINT64_MAX };
}

/* ---------------------------------------------------------------- for nodes */

/* A node without etcd has no CLIENT, and never waits for an answer. */
bool
etcd_model_answers (const struct etcd *client)
{
  if (client == NULL)
    return true;
  const struct member *member = quorum_reach (client);

  return member != NULL && quorum_is_connected (member) &&
    quorum_exists (client->instance);
}

bool
etcd_model_takes_writes (const struct etcd *client)
{
  return client == NULL ||
    (etcd_model_answers (client) &&
     world.now_ms >= client->instance->full_until_ms);
}

struct model_key *
etcd_model_key (struct model_etcd *etcd, uint64_t volume)
{
  bool is_witness = world.is_pair && etcd->member_count == 1;

  return find_key (etcd,
                   files_text ("%s%016" PRIx64,
                               is_witness ? "/duet/" : CLUSTER_PREFIX, volume));
}

void
etcd_model_publish (struct model_etcd *etcd, const struct gen_record *record)
{
  struct arbiter_value value = core_arbiter_value_of (record);
  struct model_key *key = etcd_model_key (etcd, record->volume);
  struct etcd_value bytes;

  if (!arbiter_format (&value, &bytes))
    abort ();
  json_auto_t *text = json_stringn ((const char *) bytes.bytes, bytes.size);

  store (etcd, key, text);
  key->gen = value.gen;
}

/* ----------------------------------------------------------------- requests */

static json_t *
read_range (const struct call *call)
{
  json_t *pairs = json_array ();
  const char *start = text_at (call->request, "key");

  key_foreach (key, call->etcd)
    if (exists (key) && starts_with (key->name, start))
      json_array_append_new (
        pairs,
        json_pack ("{s:s, s:O, s:o, s:o*}", "key", key->name, "value",
                   key->text, "mod_revision",
                   json_sprintf ("%" PRIu64, key->revision), "lease",
                   key->lease != 0 ? id_json (key->lease) : NULL));
  return json_pack ("{s:o}", "kvs", pairs);
}

/* The id of a lease has the time of its first expiry, its seconds, and a serial
 * number.  After a renewal, its key has the time.
 */
enum { LEASE_NUMBERS = 1000 };

#define LEASE_END_MS(lease) ((lease) / LEASE_NUMBERS / LEASE_NUMBERS)
#define LEASE_S(lease)      ((lease) / LEASE_NUMBERS % LEASE_NUMBERS)

static json_t *
grant_lease (const struct call *call)
{
  uint64_t seconds = number_at (call->request, "TTL");
  uint64_t id = (world.now_ms + seconds * SECOND) * LEASE_NUMBERS + seconds;

  require (seconds < LEASE_NUMBERS, "such a long lease is not modelled");

  return json_pack (
    "{s:o}", "ID",
    id_json (id * LEASE_NUMBERS + ++call->etcd->revision % LEASE_NUMBERS));
}

static json_t *
renew_lease (const struct call *call)
{
  json_t *result = json_object ();

  key_foreach (key, call->etcd)
    if (exists (key) && key->lease == id_at (call->request, "ID")) {
      key->expires_ms = world.now_ms + LEASE_S (key->lease) * SECOND;
      set_number (result, "TTL", LEASE_S (key->lease));
    }
  return result;
}

static json_t *
put (const struct call *call, const json_t *request)
{
  struct model_key *key = find_key (call->etcd, text_at (request, "key"));
  uint64_t lease = id_at (request, "lease");
  bool is_first = !exists (key);
  uint64_t ends_ms = key->lease == lease ? key->expires_ms
                                         : LEASE_END_MS (lease);

  if (lease != 0 && ends_ms <= world.now_ms)
    return NULL;
  store (call->etcd, key, json_object_get (request, "value"));
  key->lease = lease;
  if (lease != 0)
    key->expires_ms = ends_ms;
  if (is_word (key->name, RECORD_KEY))
    rules_check_record (call->job, call->etcd,
                        json_loads (json_string_value (key->text), 0, NULL),
                        is_first);
  return json_pack ("{s:b, s:o}", "succeeded", true, "revision",
                    number_json (key->revision));
}

/* A test of create_revision is always for 0, as is a missing mod_revision. */
static json_t *
transact (const struct call *call)
{
  const json_t *test = json_array_get (
    json_object_get (call->request, "compare"), 0);
  const json_t *step = json_array_get (
    json_object_get (call->request, "success"), 0);

  if (strtoull (text_at (test, "mod_revision"), NULL, 10) !=
      revision_of (find_key (call->etcd, text_at (test, "key"))))
    return json_object ();
  return put (call, json_object_get (step, "request_put"));
}

static json_t *
swap_value (const struct call *call)
{
  struct model_key *key = find_key (call->etcd, text_at (call->request, "key"));
  struct arbiter_value value;
  struct etcd_value bytes;

  if (number_at (call->request, "revision") != revision_of (key))
    return json_object ();
  trace ("KEY %s in %s: %.24s", key->name, call->etcd->id,
         text_at (call->request, "value"));
  json_t *answer = put (call, call->request);

  export_value (key, &bytes);
  if (arbiter_parse (&bytes, &value))
    key->gen = value.gen;
  return answer;
}

/* Deletes one key, or the keys of a lease. */
static json_t *
delete_keys (const struct call *call)
{
  key_foreach (key, call->etcd)
    if (text_is (call->request, "key", key->name) ||
        (key->lease != 0 && key->lease == id_at (call->request, "ID"))) {
      trace ("KEY %s in %s is deleted", key->name, call->etcd->id);
      key->expires_ms = 0;
    }
  return json_object ();
}

static json_t *
carry_out (const struct call *call)
{
  const char *action = call->action;

  if (is_word (action, "range"))
    return read_range (call);
  if (is_word (action, "revoke") || is_word (action, "deleterange"))
    return delete_keys (call);
  if (is_word (action, "add") || is_word (action, "remove") ||
      is_word (action, "promote"))
    return quorum_change (call->etcd, action, call->request) ? json_object ()
                                                             : NULL;
  if (is_word (action, "keepalive"))
    return renew_lease (call);
  if (world.now_ms < call->etcd->full_until_ms)
    return NULL;
  if (is_word (action, "txn"))
    return transact (call);
  if (is_word (action, "swap"))
    return swap_value (call);
  if (is_word (action, "grant"))
    return grant_lease (call);
  require (is_word (action, "put"), "etcd's %s is not modelled", action);
  return put (call, call->request);
}

void
etcd_model_tick (void)
{
  for (struct call *one = late; one < late + LATE_MAX; one++)
    if (one->request != NULL && one->arrives_ms <= world.now_ms) {
      if (quorum_exists (one->etcd))
        json_decref (carry_out (one));
      json_decrefp (&one->request);
    }
}

static void
delay (const struct call *call)
{
  struct call *slot = &late[pick (LATE_MAX)];

  json_decref (slot->request);
  *slot = *call;
  json_incref (slot->request);
  slot->arrives_ms = world.now_ms + pick (30 * SECOND);
}

/* Returns NULL, as a call does at its time limit. */
static json_t *
time_out (const struct etcd *client)
{
  running->host->has_missed_etcd |= client->list != NULL;
  process_sleep (client->limit_ms);
  return NULL;
}

/* --------------------------------------------------------------- the client */

WRAP (json_t *, etcd_ask, struct etcd *client, const char *path,
      json_t *request)
{
  json_auto_t *sent = request, *answer = NULL;
  struct call call = { client->instance, basename (path), sent, running->job,
                       0 };

  running->has_changed |= has_key (request, "compare");
  enum fault fault = world_begin_call ();

  if (fault == FAULT_FAILS || !etcd_model_answers (client))
    return time_out (client);
  if (fault == FAULT_DELAYED)
    delay (&call);
  else
    answer = carry_out (&call);
  /* A lost answer often comes from a loss of the leader. */
  if (fault != FAULT_NONE && pick (4) == 0)
    world.etcd_down_until_ms = world.now_ms + pick (20 * SECOND);
  world_end_call ();
  return fault == FAULT_NONE ? json_incref (answer) : time_out (client);
}

/* A member lists the members also without a quorum. */
WRAP (bool, etcd_renew_lease, struct etcd *client, const char *id)
{
  json_auto_t *answer = etcd_ask (client, "keepalive",
                                  json_pack ("{s:s}", "ID", id));

  return has_key (answer, "TTL");
}

WRAP (json_t *, etcd_ask_members, struct etcd *client, const char *action,
      json_t *request)
{
  json_auto_t *answer = NULL;

  if (is_word (action, "list"))
    json_decref (request);
  else
    answer = etcd_ask (client, action, request);
  if (!is_word (action, "remove") && client->instance != NULL &&
      client->instance->silent_until_ms > world.now_ms)
    return time_out (client);
  if (!is_word (action, "list"))
    return json_incref (answer);
  if (world_begin_call () != FAULT_NONE || quorum_reach (client) == NULL)
    return time_out (client);
  return quorum_list (client->instance);
}

WRAP (enum etcd_outcome, etcd_read, struct etcd *client, const char *name,
      struct etcd_value *value)
{
  if (world_begin_call () != FAULT_NONE || !etcd_model_answers (client)) {
    time_out (client);
    return ETCD_UNREACHABLE;
  }
  export_value (find_key (client->instance, name), value);
  client->has_seen_refusal = !etcd_model_takes_writes (client);
  world_end_call ();
  return ETCD_DONE;
}

WRAP (enum etcd_outcome, etcd_swap, struct etcd *client, const char *name,
      const struct etcd_value *wanted, struct etcd_value *present)
{
  json_auto_t *answer = etcd_ask (
    client, "swap",
    json_pack ("{s:s, s:s%, s:o}", "key", name, "value", wanted->bytes,
               wanted->size, "revision", number_json (wanted->revision)));

  if (answer == NULL)
    return ETCD_UNKNOWN;
  if (!is_true (answer, "succeeded")) {
    export_value (find_key (client->instance, name), present);
    return ETCD_CONFLICT;
  }
  *present = *wanted;
  present->revision = number_at (answer, "revision");
  return ETCD_DONE;
}

WRAP (bool, etcd_delete, struct etcd *client, const char *name)
{
  json_auto_t *answer = etcd_ask (client, "deleterange",
                                  json_pack ("{s:s}", "key", name));

  return answer != NULL;
}

/* The name of the file with the keys has the id of the instance. */
WRAP (struct etcd *, etcd_new, const struct etcd_config *config, char *error,
      size_t error_size)
{
  if (config->ca == NULL ||
      disk_find (running->host->disk, config->ca) == NULL) {
    snprintf (error, error_size, "the file of etcd-ca= is missing");
    return NULL;
  }
  struct etcd *client = world_allocate (sizeof *client);

  client->host = running->host;
  client->instance = quorum_find (config->ca);
  client->urls = strdup (config->urls);
  client->limit_ms = config->total_ms;
  if (!config->is_fixed)
    client->list = format_text ("%s" ETCD_MEMBERS_ENDING, config->ca);
  return client;
}

WRAP (void, etcd_free, struct etcd *client)
{
  if (client == NULL)
    return;
  free (client->urls);
  free (client->list);
  free (client);
}

WRAP (const char *, etcd_last_reason, const struct etcd *client UNUSED)
{
  return "no answer";
}

WRAP (const char *, etcd_write_refusal, const struct etcd *client)
{
  return client->has_seen_refusal ? "no space" : "";
}

WRAP (char *, gateway_encode, const char *text)
{
  return strdup (text);
}

WRAP (char *, gateway_decode, const char *coded)
{
  return strdup (coded);
}
