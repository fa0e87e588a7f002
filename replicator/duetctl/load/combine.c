/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * combine.c: turns the samples of all hosts into the load of each volume, pool
 * and link.  It reads no file, and asks nobody.
 */
#include "load.h"

enum {
  /* For the order: a request loads a disk about as much as so many bytes. */
  REQUEST_BYTES = 64 << 10,
  WAITING_US = 1000000, /* a shorter wait is part of the latency */
};

/* A node or a proxy of a volume.  The host is NULL if there is none. */
struct part {
  const char *host, *pool;
  struct load_part self;
};

struct parts {
  struct part server, other, proxy;
};

/* A proxy without requests sends heartbeats, which read one byte. */
static struct proxy_requests
requests_of (const struct part *part, enum proxy_kind kind)
{
  struct proxy_requests requests = part->self.rates.requests[kind];

  if (requests.count == 0 ||
      (kind == PROXY_READ && requests.bytes <= requests.count))
    requests.count = requests.bytes = 0;
  return requests;
}

static uint64_t
weight_of (const struct part *part)
{
  uint64_t weight = 0;

  for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++)
    weight += requests_of (part, kind).bytes +
      requests_of (part, kind).count * REQUEST_BYTES;
  return weight;
}

static bool
has_state (const struct part *node, const char *state)
{
  return g_strcmp0 (node->self.state, state) == 0;
}

static struct parts
find_parts (const struct load_samples *samples, const char *name)
{
  struct parts parts = { .server.host = NULL };

  for (size_t i = 0; i < samples->count; i++) {
    const struct load_entry *entry = load_find_entry (&samples->list[i], name);

    if (entry == NULL)
      continue;
    struct part node = { samples->list[i].host, entry->pool, entry->node };
    struct part proxy = { samples->list[i].host, entry->pool, entry->proxy };

    if (parts.server.host == NULL &&
        (has_state (&node, "primary") || has_state (&node, "solo")))
      parts.server = node;
    else if (node.self.exists)
      parts.other = node;
    if (proxy.self.exists &&
        (parts.proxy.host == NULL ||
         weight_of (&proxy) > weight_of (&parts.proxy)))
      parts.proxy = proxy;
  }
  return parts;
}

/* --------------------------------------------------------------- a volume */

static void
find_slowness (struct load_volume *volume, const struct parts *parts)
{
  const union load_figures *server = &parts->server.self.rates;
  struct slow_times times = {
    .read_us = server->requests[PROXY_READ].us,
    .write_us = server->requests[PROXY_WRITE].us +
      server->requests[PROXY_FLUSH].us,
    .disk_us = server->disk_us,
    .other_disk_us = parts->other.self.rates.disk_us,
  };
  bool is_slow = false;

  for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
    is_slow |= volume->requests[kind].us >= SLOW_LATENCY_US;
    times.guest_us += requests_of (&parts->proxy, kind).us;
  }
  /* Without the figures of a backup, its disk would count as network. */
  if (!is_slow || parts->server.host == NULL ||
      (has_state (&parts->server, "primary") && parts->other.host == NULL))
    return;
  volume->is_slow = true;
  volume->cause = slow_find_cause (&times);
  if (volume->cause.place != SLOW_NETWORK)
    volume->slow_host = volume->cause.place == SLOW_DISK ? parts->server.host
                                                         : parts->other.host;
}

static struct load_volume
describe_volume (const char *name, const struct parts *parts)
{
  /* A client without a proxy is seen only by the node. */
  const struct part *guest = weight_of (&parts->proxy) != 0 ? &parts->proxy
                                                            : &parts->server;
  uint64_t waiting_us = parts->proxy.self.waiting_us;
  struct load_volume volume = {
    .name = name,
    .host = parts->proxy.host,
    .server = parts->server.host,
    .waiting_us = waiting_us >= WAITING_US ? waiting_us : 0,
    .weight = weight_of (guest),
  };

  if (volume.host == NULL && volume.weight != 0)
    volume.host = parts->server.self.holder;
  for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
    struct proxy_requests *requests = &volume.requests[kind];

    *requests = requests_of (guest, kind);
    requests->us = requests->count != 0 ? requests->us / requests->count : 0;
  }
  find_slowness (&volume, parts);
  return volume;
}

static int
compare_volumes (const void *a, const void *b)
{
  const struct load_volume *x = a, *y = b;

  if (x->waiting_us != y->waiting_us)
    return x->waiting_us > y->waiting_us ? -1 : 1;
  if (x->weight != y->weight)
    return x->weight > y->weight ? -1 : 1;
  return strcmp (x->name, y->name);
}

/* -------------------------------------------------------- pools and links */

/* Adds the place if it is new.  The result is valid until the next call. */
static struct load_place *
find_place (GArray *places, const char *host, const char *name)
{
  load_foreach (load_place, place, places)
    if (strcmp (place->host, host) == 0 && strcmp (place->name, name) == 0)
      return place;
  struct load_place fresh = { .host = host, .name = name };

  g_array_append_val (places, fresh);
  return &g_array_index (places, struct load_place, places->len - 1);
}

static void
add_work (struct load_place *place, enum load_share share, uint64_t read_bytes,
          uint64_t write_bytes)
{
  place->read_bytes += read_bytes;
  place->write_bytes += write_bytes;
  place->share_bytes[share] += read_bytes + write_bytes;
}

static void
add_node (struct load *load, const struct part *node, const struct part *peer,
          enum load_share share)
{
  const union load_figures *rates = &node->self.rates;

  if (node->host == NULL)
    return;
  struct load_place *pool = find_place (load->pools, node->host, node->pool);

  pool->read_bytes += requests_of (node, PROXY_READ).bytes;
  pool->write_bytes += requests_of (node, PROXY_WRITE).bytes +
    rates->replica_bytes;
  add_work (pool, share, rates->work_read_bytes, rates->work_written_bytes);
  if (peer->host == NULL)
    return;
  struct load_place *link = find_place (load->links, node->host, peer->host);

  link->write_bytes += rates->sent_bytes;
  link->share_bytes[share] += MIN (rates->work_sent_bytes, rates->sent_bytes);
}

static void
add_volume (struct load *load, const struct load_samples *samples,
            const char *name)
{
  struct parts parts = find_parts (samples, name);
  struct load_volume volume = describe_volume (name, &parts);
  enum load_share share = parts.server.self.verifies ? SHARE_VERIFY
                                                     : SHARE_RESYNC;
  const char *guest = parts.proxy.host, *server = parts.server.host;

  g_array_append_val (load->volumes, volume);
  add_node (load, &parts.server, &parts.other, share);
  add_node (load, &parts.other, &parts.server, share);
  if (guest == NULL || server == NULL || strcmp (guest, server) == 0)
    return;
  find_place (load->links, guest, server)
    ->write_bytes += requests_of (&parts.proxy, PROXY_WRITE).bytes;
  find_place (load->links, server, guest)
    ->write_bytes += requests_of (&parts.proxy, PROXY_READ).bytes;
}

/* Returns the sample of HOST, or NULL. */
static const struct load_sample *
find_host (const struct load_samples *samples, const char *host)
{
  for (size_t i = 0; i < samples->count; i++)
    if (names_is_host (samples->list[i].host, host))
      return &samples->list[i];
  return NULL;
}

/* The moves to the host of one sample count as equally fast. */
static void
add_moves (struct load *load, const struct load_samples *samples,
           const GArray *moves, const struct load_sample *to)
{
  uint64_t bytes = 0, count = 0;

  load_foreach (load_arrival, arrival, to->arrivals) {
    bytes += arrival->rate;
    if (arrival->rate != 0)
      add_work (find_place (load->pools, to->host, arrival->pool), SHARE_MOVE,
                0, arrival->rate);
  }
  load_foreach (load_move, move, moves)
    count += names_is_host (move->to, to->host);
  load_foreach (load_move, move, moves) {
    const struct load_sample *from = find_host (samples, move->from);

    if (count == 0 || from == NULL || !names_is_host (move->to, to->host))
      continue;
    const struct load_entry *entry = load_find_entry (from, move->volume);

    add_work (find_place (load->links, from->host, to->host), SHARE_MOVE, 0,
              bytes / count);
    if (entry != NULL)
      add_work (find_place (load->pools, from->host, entry->pool), SHARE_MOVE,
                bytes / count, 0);
  }
}

static int
compare_places (const void *a, const void *b)
{
  const struct load_place *x = a, *y = b;
  int order = strcmp (x->host, y->host);

  return order != 0 ? order : strcmp (x->name, y->name);
}

uint64_t
load_percent (const struct load_place *place, enum load_share share)
{
  uint64_t total = place->read_bytes + place->write_bytes;

  return total != 0 ? place->share_bytes[share] * 100 / total : 0;
}

struct load
load_combine (const struct load_samples *samples, const GArray *moves)
{
  g_autoptr (GHashTable) names = g_hash_table_new (NULL, NULL);
  struct load load = { .volumes = load_new_list (load_volume),
                       .pools = load_new_list (load_place),
                       .links = load_new_list (load_place) };

  for (size_t i = 0; i < samples->count; i++) {
    const struct load_sample *sample = &samples->list[i];

    load_foreach (load_entry, entry, sample->entries)
      if (g_hash_table_add (names, (void *) entry->volume))
        add_volume (&load, samples, entry->volume);
    add_moves (&load, samples, moves, sample);
    if (sample->entries == NULL || sample->is_older)
      load.missing_hosts[load.missing_count++] = sample->host;
  }
  g_array_sort (load.volumes, compare_volumes);
  g_array_sort (load.pools, compare_places);
  g_array_sort (load.links, compare_places);
  return load;
}

void
load_free (struct load *load)
{
  g_array_unref (load->volumes);
  g_array_unref (load->pools);
  g_array_unref (load->links);
}
