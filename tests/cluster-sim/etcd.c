/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.c: replaces the client of etcd.  The first three hosts are its members.
 * Keys and values stay plain text, because base64 would only cost time.
 */
#include "arbiter/arbiter.h"
#include "net/time-limits.h"
#include "world.h"

enum { MEMBERS = 3, LATE_MAX = 32 };

/* The record is first, and then the report of each host. */
static struct stored {
  json_t *text, *value;
  uint64_t revision, expires_ms;
} stored[1 + HOSTS_MAX];

static uint64_t revision;
static struct generation_key keys[VOLUMES_MAX];

/* Requests that take effect after their caller has given up. */
static struct late {
  json_t *request;
  struct host *host;
  struct job *job;
  uint64_t arrives_ms;
} late[LATE_MAX];

static bool
has_quorum (void)
{
  int count = 0;

  for (int i = 0; i < MEMBERS; i++)
    count += world.hosts[i].is_on &&
      !has_trouble (&world.hosts[i], HOST_ISOLATED);
  return count > MEMBERS / 2 && world.now_ms >= world.etcd_down_until_ms;
}

bool
etcd_model_answers (const struct host *host)
{
  return has_quorum () && !has_trouble (host, HOST_ISOLATED);
}

bool
etcd_model_takes_writes (const struct host *host)
{
  return etcd_model_answers (host) && world.now_ms >= world.etcd_full_until_ms;
}

struct generation_key *
etcd_model_key (uint64_t volume)
{
  struct generation_key *key = keys;

  while (key->volume != volume && key->volume != 0)
    key++;
  require (key < keys + VOLUMES_MAX - 1, "etcd has too many keys");
  key->volume = volume;
  return key;
}

const json_t *
etcd_model_record (void)
{
  return stored[0].value;
}

static void
store (struct stored *slot, json_t *text, uint64_t expires_ms)
{
  json_decref (slot->text);
  json_decref (slot->value);
  *slot = (struct stored){ json_incref (text),
                           json_loads (json_string_value (text), 0, NULL),
                           ++revision, expires_ms };
}

void
etcd_model_seed (json_t *record)
{
  CLEANUP_FREE char *text = json_dumps (record, JSON_COMPACT);

  store (&stored[0], json_string (text), UINT64_MAX);
}

/* ----------------------------------------------------------------- requests */

static json_t *
read_range (void)
{
  json_t *pairs = json_array ();

  for (size_t i = 0; i < 1 + HOSTS_MAX; i++)
    if (stored[i].expires_ms > world.now_ms)
      json_array_append_new (
        pairs,
        json_pack ("{s:O, s:o}", "value", stored[i].value, "mod_revision",
                   json_sprintf ("%" PRIu64, stored[i].revision)));
  return json_pack ("{s:o}", "kvs", pairs);
}

static json_t *
swap_record (struct job *job, const json_t *request)
{
  const json_t *test = json_array_get (json_object_get (request, "compare"), 0);
  const json_t *put = json_object_get (
    json_array_get (json_object_get (request, "success"), 0), "request_put");

  if (strtoull (text_at (test, "mod_revision"), NULL, 10) != stored[0].revision)
    return json_object ();
  json_auto_t *before = json_incref (stored[0].value);

  store (&stored[0], json_object_get (put, "value"), UINT64_MAX);
  rules_check_record (job, before, stored[0].value);
  return json_pack ("{s:b}", "succeeded", true);
}

/* The id of a lease is the time at which it expires. */
static json_t *
carry_out (const struct host *host, struct job *job, const json_t *request)
{
  if (has_key (request, "range_end"))
    return read_range ();
  if (world.now_ms < world.etcd_full_until_ms)
    return NULL;
  if (has_key (request, "compare"))
    return swap_record (job, request);
  if (has_key (request, "TTL"))
    return json_pack (
      "{s:o}", "ID",
      id_json (world.now_ms + number_at (request, "TTL") * SECOND));
  require (has_key (request, "lease"), "etcd gets an unknown request");
  if (id_at (request, "lease") <= world.now_ms)
    return NULL;
  store (&stored[1 + host - world.hosts], json_object_get (request, "value"),
         id_at (request, "lease"));
  return json_object ();
}

void
etcd_model_tick (void)
{
  for (struct late *one = late; one < late + LATE_MAX; one++)
    if (one->request != NULL && one->arrives_ms <= world.now_ms) {
      if (has_quorum ())
        json_decref (carry_out (one->host, one->job, one->request));
      json_decrefp (&one->request);
    }
}

static void
delay (json_t *request)
{
  struct late *slot = &late[pick (LATE_MAX)];

  json_decref (slot->request);
  *slot = (struct late){ json_incref (request), running->host, running->job,
                         world.now_ms + pick (30 * SECOND) };
}

/* Returns NULL, as a call does at its time limit. */
static json_t *
time_out (void)
{
  running->host->has_missed_etcd = true;
  process_sleep (LIMIT_ETCD_CALL_MS);
  return NULL;
}

/* --------------------------------------------------------------- the client */

WRAP (json_t *, etcd_ask, struct etcd *etcd UNUSED, const char *path UNUSED,
      json_t *request)
{
  json_auto_t *sent = request, *answer = NULL;

  running->has_changed |= has_key (request, "compare");
  enum fault fault = world_begin_call ();

  if (fault == FAULT_FAILS || !etcd_model_answers (running->host))
    return time_out ();
  if (fault == FAULT_DELAYED)
    delay (sent);
  else
    answer = carry_out (running->host, running->job, sent);
  /* A lost answer often comes from a loss of the leader. */
  if (fault != FAULT_NONE && pick (4) == 0)
    world.etcd_down_until_ms = world.now_ms + pick (20 * SECOND);
  world_end_call ();
  return fault == FAULT_NONE ? json_incref (answer) : time_out ();
}

WRAP (enum etcd_outcome, etcd_read, struct etcd *etcd UNUSED, const char *name,
      struct etcd_value *text)
{
  if (world_begin_call () != FAULT_NONE ||
      !etcd_model_answers (running->host)) {
    time_out ();
    return ETCD_UNREACHABLE;
  }
  const struct generation_key *key = etcd_model_key (
    strtoull (name + strlen (CLUSTER_PREFIX), NULL, 16));
  struct arbiter_value value = {
    .volume = key->volume,
    .gen = key->gen,
    .kind = GEN_SOLO,
    .maker = key->members[0],
    .members = { key->members[0], key->members[1] },
  };

  text->size = text->revision = 0;
  if (key->members[0] != 0 && !arbiter_format (&value, text))
    abort ();
  world_end_call ();
  return ETCD_DONE;
}

WRAP (struct etcd *, etcd_new, const struct etcd_config *config UNUSED,
      char *error UNUSED, size_t error_size UNUSED)
{
  return (struct etcd *) stored;
}

WRAP (void, etcd_free, struct etcd *etcd UNUSED)
{
}

WRAP (const char *, etcd_last_reason, const struct etcd *etcd UNUSED)
{
  return "a fault of the simulator";
}

WRAP (json_t *, etcd_encode, const char *text)
{
  return json_string (text);
}

WRAP (json_t *, etcd_decode_json, const json_t *value)
{
  return json_deep_copy (value);
}
