/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * combine.c: turns the samples of all hosts into the load of each volume, pool
 * and link.  It reads no file, and asks nobody.
 */
#include "duetctl/decide/slow.h"
#include "load.h"

enum {
  /* For the order: a request loads a disk about as much as so many bytes. */
  REQUEST_BYTES = 64 << 10,
  WAITING_US = 1000000, /* a shorter wait is part of the latency */
};

static const char *const kinds[] = { "read", "write", "flush" };
static const char *const shares[] = { "resync", "move", "verify" };

/* A node or a proxy of a volume.  The host is NULL if there is none. */
struct part {
  const char *host, *pool;
  const json_t *self, *rates;
};

struct parts {
  struct part server, other, proxy;
};

static struct part
part_of (const char *host, const json_t *volume, const char *key)
{
  const json_t *self = json_object_get (volume, key);

  return (struct part){ self != NULL ? host : NULL, text_at (volume, "pool"),
                        self, json_object_get (self, "rates") };
}

/* A proxy without requests sends heartbeats, which read one byte. */
static uint64_t
count_of (const json_t *rates, const char *kind)
{
  bool is_heartbeat = strcmp (kind, "read") == 0 &&
    number_at (rates, "read_bytes") <= number_at (rates, "read");

  return is_heartbeat ? 0 : number_at (rates, kind);
}

static uint64_t
bytes_of (const json_t *rates, const char *kind)
{
  return count_of (rates, kind) != 0
    ? number_at (rates, files_text ("%s_bytes", kind))
    : 0;
}

static uint64_t
time_of (const json_t *rates, const char *kind)
{
  return number_at (rates, files_text ("%s_us", kind));
}

static uint64_t
weight_of (const json_t *rates)
{
  uint64_t weight = 0;

  for (size_t i = 0; i < 3; i++)
    weight += bytes_of (rates, kinds[i]) +
      count_of (rates, kinds[i]) * REQUEST_BYTES;
  return weight;
}

static struct parts
find_parts (json_t *samples, const char *name)
{
  struct parts parts = { .server.host = NULL };

  object_foreach (host, sample, samples) {
    const json_t *volume = json_object_get (json_object_get (sample, "volumes"),
                                            name);
    struct part node = part_of (host, volume, "node");
    struct part proxy = part_of (host, volume, "proxy");

    if (parts.server.host == NULL &&
        (text_is (node.self, "state", "primary") ||
         text_is (node.self, "state", "solo")))
      parts.server = node;
    else if (node.host != NULL)
      parts.other = node;
    if (proxy.host != NULL &&
        (parts.proxy.host == NULL ||
         weight_of (proxy.rates) > weight_of (parts.proxy.rates)))
      parts.proxy = proxy;
  }
  return parts;
}

/* --------------------------------------------------------------- a volume */

/* A client without a proxy is seen only by the node. */
static const json_t *
guest_rates (const struct parts *parts)
{
  return weight_of (parts->proxy.rates) != 0 ? parts->proxy.rates
                                             : parts->server.rates;
}

static uint64_t
latency_of (const json_t *rates, const char *kind)
{
  return count_of (rates, kind) != 0
    ? time_of (rates, kind) / count_of (rates, kind)
    : 0;
}

static json_t *
describe_slowness (const struct parts *parts)
{
  static const char *const names[] = { [SLOW_DISK] = "disk",
                                       [SLOW_OTHER_DISK] = "other disk",
                                       [SLOW_NETWORK] = "network" };
  const json_t *server = parts->server.rates;
  struct slow_times times = {
    .read_us = time_of (server, "read"),
    .write_us = time_of (server, "write") + time_of (server, "flush"),
    .disk_us = number_at (server, "disk_us"),
    .other_disk_us = number_at (parts->other.rates, "disk_us"),
  };
  bool is_slow = false;

  for (size_t i = 0; i < 3; i++) {
    is_slow |= latency_of (guest_rates (parts), kinds[i]) >= SLOW_LATENCY_US;
    times.guest_us += time_of (parts->proxy.rates, kinds[i]);
  }
  /* Without the figures of a backup, its disk would count as network. */
  if (!is_slow || parts->server.host == NULL ||
      (text_is (parts->server.self, "state", "primary") &&
       parts->other.host == NULL))
    return json_null ();
  struct slow_cause cause = slow_find_cause (&times);

  return json_pack ("{s:s, s:s?, s:i}", "where", names[cause.place], "host",
                    cause.place == SLOW_DISK        ? parts->server.host
                      : cause.place == SLOW_NETWORK ? NULL
                                                    : parts->other.host,
                    "percent", (int) cause.percent);
}

static json_t *
describe_volume (const char *name, const struct parts *parts)
{
  const json_t *rates = guest_rates (parts);
  const char *server = parts->server.host, *host = parts->proxy.host;
  uint64_t waiting_us = number_at (parts->proxy.self, "waiting_us");

  if (host == NULL && weight_of (rates) != 0)
    host = string_at (parts->server.self, "holder");
  json_t *volume = json_pack (
    "{s:s, s:s?, s:s?, s:o, s:o, s:o, s:o}", "volume", name, "host", host,
    "served_by", server, "reads_locally",
    host != NULL && server != NULL ? json_boolean (names_is_host (host, server))
                                   : json_null (),
    "waiting_us", number_json (waiting_us >= WAITING_US ? waiting_us : 0),
    "slow", describe_slowness (parts), "weight",
    number_json (weight_of (rates)));

  for (size_t i = 0; i < 3; i++)
    json_object_set_new (
      volume, kinds[i],
      json_pack ("{s:o, s:o, s:o}", "requests_per_second",
                 number_json (count_of (rates, kinds[i])), "bytes_per_second",
                 number_json (bytes_of (rates, kinds[i])), "latency_us",
                 number_json (latency_of (rates, kinds[i]))));
  return volume;
}

static int
compare_volumes (const void *a, const void *b)
{
  const json_t *x = *(json_t *const *) a, *y = *(json_t *const *) b;

  if (number_at (x, "waiting_us") != number_at (y, "waiting_us"))
    return number_at (x, "waiting_us") > number_at (y, "waiting_us") ? -1 : 1;
  if (number_at (x, "weight") != number_at (y, "weight"))
    return number_at (x, "weight") > number_at (y, "weight") ? -1 : 1;
  return strcmp (text_at (x, "volume"), text_at (y, "volume"));
}

/* -------------------------------------------------------- pools and links */

struct places {
  json_t *pools, *links; /* by their two names */
};

static json_t *
find_pool (struct places *places, const char *host, const char *pool)
{
  return child_at (places->pools, files_text ("%s %s", host, pool),
                   json_pack ("{s:s, s:s, s:i, s:i}", "host", host, "pool",
                              pool, "read_bytes_per_second", 0,
                              "write_bytes_per_second", 0));
}

static json_t *
find_link (struct places *places, const char *from, const char *to)
{
  return child_at (places->links, files_text ("%s %s", from, to),
                   json_pack ("{s:s, s:s, s:i}", "from", from, "to", to,
                              "bytes_per_second", 0));
}

/* Adds BYTES at KEY, and also to the SHARE of background work, unless NULL. */
static void
add_bytes (json_t *place, const char *key, const char *share, uint64_t bytes)
{
  set_number (place, key, number_at (place, key) + bytes);
  if (share != NULL)
    set_number (place, share, number_at (place, share) + bytes);
}

static void
add_node (struct places *places, const struct part *node,
          const struct part *peer, const char *share)
{
  const json_t *rates = node->rates;
  uint64_t sent = number_at (rates, "sent_bytes");
  uint64_t work = number_at (rates, "work_sent_bytes");

  if (node->host == NULL)
    return;
  json_t *pool = find_pool (places, node->host, node->pool);

  add_bytes (pool, "read_bytes_per_second", NULL, bytes_of (rates, "read"));
  add_bytes (pool, "read_bytes_per_second", share,
             number_at (rates, "work_read_bytes"));
  add_bytes (pool, "write_bytes_per_second", NULL,
             bytes_of (rates, "write") + number_at (rates, "replica_bytes"));
  add_bytes (pool, "write_bytes_per_second", share,
             number_at (rates, "work_written_bytes"));
  if (peer->host == NULL)
    return;
  json_t *link = find_link (places, node->host, peer->host);

  add_bytes (link, "bytes_per_second", share, work < sent ? work : sent);
  add_bytes (link, "bytes_per_second", NULL, work < sent ? sent - work : 0);
}

static void
add_volume (struct places *places, const struct parts *parts)
{
  const char *share = is_true (parts->server.self, "verifies") ? "verify"
                                                               : "resync";
  const char *guest = parts->proxy.host, *server = parts->server.host;

  add_node (places, &parts->server, &parts->other, share);
  add_node (places, &parts->other, &parts->server, share);
  if (guest == NULL || server == NULL || strcmp (guest, server) == 0)
    return;
  add_bytes (find_link (places, guest, server), "bytes_per_second", NULL,
             bytes_of (parts->proxy.rates, "write"));
  add_bytes (find_link (places, server, guest), "bytes_per_second", NULL,
             bytes_of (parts->proxy.rates, "read"));
}

/* Returns the name under which SAMPLES has HOST, or NULL. */
static const char *
find_host (json_t *samples, const char *host)
{
  object_foreach (name, sample, samples)
    if (names_is_host (name, host))
      return name;
  return NULL;
}

static bool
is_move_to (const json_t *job, const char *host)
{
  return text_is (job, "kind", "move") &&
    names_is_host (text_at (job, "to"), host);
}

/* The moves to one HOST count as equally fast. */
static void
add_moves (struct places *places, json_t *samples, const json_t *jobs,
           const char *host)
{
  json_t *arriving = json_object_get (json_object_get (samples, host),
                                      "arriving");
  uint64_t bytes = 0, count = 0;

  object_foreach (pool, rate, arriving) {
    bytes += number_at (arriving, pool);
    add_bytes (find_pool (places, host, pool), "write_bytes_per_second", "move",
               number_at (arriving, pool));
  }
  list_foreach (job, jobs)
    count += is_move_to (job, host);
  list_foreach (job, jobs) {
    const char *from = find_host (samples, text_at (job, "from"));

    if (count == 0 || from == NULL || !is_move_to (job, host))
      continue;
    const json_t *volume = json_object_get (
      json_object_get (json_object_get (samples, from), "volumes"),
      text_at (job, "volume"));

    add_bytes (find_link (places, from, host), "bytes_per_second", "move",
               bytes / count);
    if (volume != NULL)
      add_bytes (find_pool (places, from, text_at (volume, "pool")),
                 "read_bytes_per_second", "move", bytes / count);
  }
}

static int
compare_places (const void *a, const void *b)
{
  static const char *const keys[] = { "host", "pool", "from", "to" };
  int order = 0;

  for (size_t i = 0; i < 4 && order == 0; i++)
    order = strcmp (text_at (*(json_t *const *) a, keys[i]),
                    text_at (*(json_t *const *) b, keys[i]));
  return order;
}

/* Returns a new list of PLACES, in which the shares are percentages. */
static json_t *
list_places (json_t *places)
{
  json_t *list = json_array ();

  object_foreach (key, place, places) {
    uint64_t total = number_at (place, "bytes_per_second") +
      number_at (place, "read_bytes_per_second") +
      number_at (place, "write_bytes_per_second");

    for (size_t i = 0; i < 3; i++) {
      set_number (place, files_text ("%s_percent", shares[i]),
                  total != 0 ? number_at (place, shares[i]) * 100 / total : 0);
      json_object_del (place, shares[i]);
    }
    json_array_append (list, place);
  }
  list_sort (list, compare_places);
  return list;
}

json_t *
load_combine (json_t *samples, const json_t *jobs)
{
  json_auto_t *names = json_object (), *pools = json_object ();
  json_auto_t *links = json_object ();
  json_t *volumes = json_array (), *missing = json_array ();
  struct places places = { pools, links };

  object_foreach (host, sample, samples) {
    json_object_update (names, json_object_get (sample, "volumes"));
    add_moves (&places, samples, jobs, host);
    if (!json_is_object (sample) || is_true (sample, "is_older"))
      json_array_append_new (missing, text_json (host));
  }
  object_foreach (name, unused, names) {
    struct parts parts = find_parts (samples, name);

    json_array_append_new (volumes, describe_volume (name, &parts));
    add_volume (&places, &parts);
  }
  list_sort (volumes, compare_volumes);
  list_foreach (volume, volumes)
    json_object_del (volume, "weight");
  return json_pack ("{s:o, s:o, s:o, s:o}", "volumes", volumes, "pools",
                    list_places (pools), "links", list_places (links),
                    "missing_hosts", missing);
}
