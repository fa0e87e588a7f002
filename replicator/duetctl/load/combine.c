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
  return node->self.state != NULL && strcmp (node->self.state, state) == 0;
}

static struct parts
find_parts (const struct load_samples *samples, const char *name)
{
  struct parts parts = { .server.host = NULL };

  for (size_t i = 0; i < samples->count; i++) {
    const struct load_entry *entry = vector_find (samples->list[i].entries,
                                                  volume, name);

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
  static const char *const places[] = { [SLOW_DISK] = "disk",
                                        [SLOW_OTHER_DISK] = "other disk",
                                        [SLOW_NETWORK] = "network" };
  const struct load_figures *server = &parts->server.self.rates;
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
  struct slow_cause cause = slow_find_cause (&times);

  volume->slow = (struct load_slowness){ .exists = true,
                                         .where = places[cause.place],
                                         .percent = cause.percent };
  if (cause.place != SLOW_NETWORK)
    volume->slow.host = cause.place == SLOW_DISK ? parts->server.host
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
  volume.has_both = volume.host != NULL && volume.server != NULL;
  volume.reads_locally = volume.has_both &&
    names_is_host (volume.host, volume.server);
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
find_place (struct load_places *places, const char *host, const char *name)
{
  vector_foreach (place, *places)
    if (strcmp (place->host, host) == 0 && strcmp (place->name, name) == 0)
      return place;
  vector_add (places, (struct load_place){ .host = host, .name = name });
  return &places->at[places->count - 1];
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
  const struct load_figures *rates = &node->self.rates;

  if (node->host == NULL)
    return;
  struct load_place *pool = find_place (&load->pools, node->host, node->pool);

  pool->read_bytes += requests_of (node, PROXY_READ).bytes;
  pool->write_bytes += requests_of (node, PROXY_WRITE).bytes +
    rates->replica_bytes;
  add_work (pool, share, rates->work_read_bytes, rates->work_written_bytes);
  if (peer->host == NULL)
    return;
  struct load_place *link = find_place (&load->links, node->host, peer->host);

  link->write_bytes += rates->sent_bytes;
  link->share_bytes[share] += rates->work_sent_bytes < rates->sent_bytes
    ? rates->work_sent_bytes
    : rates->sent_bytes;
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

  vector_add (&load->volumes, volume);
  add_node (load, &parts.server, &parts.other, share);
  add_node (load, &parts.other, &parts.server, share);
  if (guest == NULL || server == NULL || strcmp (guest, server) == 0)
    return;
  find_place (&load->links, guest, server)
    ->write_bytes += requests_of (&parts.proxy, PROXY_WRITE).bytes;
  find_place (&load->links, server, guest)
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

static bool
is_move_to (const struct view_job *job, const char *host)
{
  return strcmp (job->kind, "move") == 0 && names_is_host (job->to, host);
}

/* The moves to the host of one sample count as equally fast. */
static void
add_moves (struct load *load, const struct load_samples *samples,
           struct view_jobs jobs, const struct load_sample *to)
{
  uint64_t bytes = 0, count = 0;

  vector_foreach (arrival, to->arrivals) {
    bytes += arrival->rate;
    if (arrival->rate != 0)
      add_work (find_place (&load->pools, to->host, arrival->pool), SHARE_MOVE,
                0, arrival->rate);
  }
  vector_foreach (move, jobs)
    count += is_move_to (move, to->host);
  vector_foreach (move, jobs) {
    const struct load_sample *from = find_host (samples, move->from);

    if (count == 0 || from == NULL || !is_move_to (move, to->host))
      continue;
    const struct load_entry *entry = vector_find (from->entries, volume,
                                                  move->volume);

    add_work (find_place (&load->links, from->host, to->host), SHARE_MOVE, 0,
              bytes / count);
    if (entry != NULL)
      add_work (find_place (&load->pools, from->host, entry->pool), SHARE_MOVE,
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

static void
complete_places (struct load_places places, bool are_links)
{
  vector_foreach (place, places) {
    uint64_t total = place->read_bytes + place->write_bytes;

    place->is_link = are_links;
    place->is_pool = !are_links;
    for (enum load_share share = 0; share < SHARES && total != 0; share++)
      place->percent[share] = place->share_bytes[share] * 100 / total;
  }
  vector_sort (places, compare_places);
}

struct load
load_combine (const struct load_samples *samples, struct view_jobs jobs)
{
  struct load load = {};

  for (size_t i = 0; i < samples->count; i++) {
    const struct load_sample *sample = &samples->list[i];

    vector_foreach (entry, sample->entries)
      if (vector_find (load.volumes, name, entry->volume) == NULL)
        add_volume (&load, samples, entry->volume);
    add_moves (&load, samples, jobs, sample);
    if (!sample->exists || sample->is_older)
      vector_add (&load.missing_hosts, sample->host);
  }
  vector_sort (load.volumes, compare_volumes);
  complete_places (load.pools, false);
  complete_places (load.links, true);
  return load;
}

void
load_free (struct load *load)
{
  vector_free (&load->volumes);
  vector_free (&load->pools);
  vector_free (&load->links);
  vector_free (&load->missing_hosts);
}
