/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * json.c: a sample has the key "volumes".  By name, each has its "pool", and
 * may have:
 *
 *   node    the answer to the command "load", with "rates" for its "totals"
 *   proxy   "rates" with the same keys for requests, and "waiting_us"
 *
 * A rate of 0 is left out.  The sample's "arriving" has the rate of each pool.
 */
#include "base/clock.h"
#include "guest-load.h"
#include "health/world-file.h"
#include "load.h"

#define TOTALS_FILE "/run/duet-load.json" /* of the guests */

enum { GUESTS_MIN_MS = 3000 };

static const char *const figure_keys[LOAD_FIGURES] = {
  "read",
  "read_bytes",
  "read_us",
  "write",
  "write_bytes",
  "write_us",
  "flush",
  "flush_bytes",
  "flush_us",
  "disk_us",
  "replica_bytes",
  "sent_bytes",
  "work_read_bytes",
  "work_written_bytes",
  "work_sent_bytes",
};
static_assert (sizeof (union load_figures) == LOAD_FIGURES * sizeof (uint64_t));

/* ------------------------------------------------------------------ samples */

static struct load_part
parse_part (const json_t *json)
{
  struct load_part part = {
    .exists = json != NULL,
    .has_totals = has_key (json, "totals"),
    .boot = id_at (json, "boot"),
    .state = g_intern_string (string_at (json, "state")),
    .holder = g_intern_string (string_at (json, "holder")),
    .verifies = is_true (json, "verifies"),
    .waiting_us = number_at (json, "waiting_us"),
  };

  for (size_t i = 0; i < LOAD_FIGURES; i++) {
    part.totals.all[i] = number_at (json_object_get (json, "totals"),
                                    figure_keys[i]);
    part.rates.all[i] = number_at (json_object_get (json, "rates"),
                                   figure_keys[i]);
  }
  return part;
}

bool
load_send_request (struct control_query *query)
{
  json_auto_t *request = json_pack ("{s:s}", "command", "load");

  return control_query_send (query, request);
}

bool
load_receive_answer (struct control_query *query, struct load_part *node,
                     bool *is_older)
{
  json_auto_t *answer = control_query_receive (query);

  *is_older |= has_key (answer, "error");
  if (has_key (answer, "totals"))
    *node = parse_part (answer);
  return answer != NULL;
}

static json_t *
describe_rates (const struct load_part *part)
{
  json_t *rates = json_object ();

  for (size_t i = 0; i < LOAD_FIGURES; i++)
    if (part->rates.all[i] != 0)
      set_number (rates, figure_keys[i], part->rates.all[i]);
  return rates;
}

static json_t *
describe_entry (const struct load_entry *entry)
{
  const struct load_part *node = &entry->node, *proxy = &entry->proxy;
  json_t *json = json_pack ("{s:s}", "pool", entry->pool);

  if (node->exists)
    json_object_set_new (json, "node",
                         json_pack ("{s:s?, s:b, s:s?, s:o}", "state",
                                    node->state, "verifies", node->verifies,
                                    "holder", node->holder, "rates",
                                    describe_rates (node)));
  if (proxy->exists)
    json_object_set_new (json, "proxy",
                         json_pack ("{s:o, s:o}", "waiting_us",
                                    number_json (proxy->waiting_us), "rates",
                                    describe_rates (proxy)));
  return json;
}

void
load_print_sample (const struct load_sample *sample)
{
  json_t *volumes = json_object (), *arriving = json_object ();
  json_auto_t *json = json_pack ("{s:o, s:o, s:b}", "volumes", volumes,
                                 "arriving", arriving, "is_older",
                                 sample->is_older);

  load_foreach (load_entry, entry, sample->entries)
    json_object_set_new (volumes, entry->volume, describe_entry (entry));
  load_foreach (load_arrival, arrival, sample->arrivals)
    if (arrival->rate != 0)
      set_number (arriving, arrival->pool, arrival->rate);
  json_dumpf (json, stdout, JSON_COMPACT);
  putchar ('\n');
}

bool
load_parse_sample (struct load_sample *sample, const char *line, size_t length)
{
  json_auto_t *json = json_loadb (line, length, 0, NULL);
  json_t *arriving = json_object_get (json, "arriving");

  if (!has_key (json, "volumes"))
    return false;
  load_free_sample (sample);
  sample->entries = load_new_list (load_entry);
  sample->arrivals = load_new_list (load_arrival);
  sample->is_older = is_true (json, "is_older");
  object_foreach (name, volume, json_object_get (json, "volumes")) {
    struct load_entry entry = {
      .volume = g_intern_string (name),
      .pool = g_intern_string (text_at (volume, "pool")),
      .node = parse_part (json_object_get (volume, "node")),
      .proxy = parse_part (json_object_get (volume, "proxy")),
    };

    g_array_append_val (sample->entries, entry);
  }
  object_foreach (pool, rate, arriving) {
    struct load_arrival arrival = { .pool = g_intern_string (pool),
                                    .rate = number_at (arriving, pool) };

    g_array_append_val (sample->arrivals, arrival);
  }
  return true;
}

GArray *
load_read_moves (void)
{
  json_auto_t *view = world_file_load (WORLD_CLUSTER);
  GArray *moves = load_new_list (load_move);

  list_foreach (job, json_object_get (view, "jobs")) {
    struct load_move move = { g_intern_string (text_at (job, "volume")),
                              g_intern_string (text_at (job, "from")),
                              g_intern_string (text_at (job, "to")) };

    if (text_is (job, "kind", "move"))
      g_array_append_val (moves, move);
  }
  return moves;
}

/* ------------------------------------------------------------------ figures */

static json_t *
describe_volume (const struct load_volume *volume)
{
  static const char *const places[] = { [SLOW_DISK] = "disk",
                                        [SLOW_OTHER_DISK] = "other disk",
                                        [SLOW_NETWORK] = "network" };
  json_t *slow = volume->is_slow
    ? json_pack ("{s:s, s:s?, s:i}", "where", places[volume->cause.place],
                 "host", volume->slow_host, "percent",
                 (int) volume->cause.percent)
    : NULL;
  json_t *json = json_pack (
    "{s:s, s:s?, s:s?, s:o?, s:o, s:o?}", "volume", volume->name, "host",
    volume->host, "served_by", volume->server, "reads_locally",
    volume->host != NULL && volume->server != NULL
      ? json_boolean (names_is_host (volume->host, volume->server))
      : NULL,
    "waiting_us", number_json (volume->waiting_us), "slow", slow);

  for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
    const struct proxy_requests *one = &volume->requests[kind];

    json_object_set_new (json, proxy_ask_kind_name (kind),
                         json_pack ("{s:o, s:o, s:o}", "requests_per_second",
                                    number_json (one->count),
                                    "bytes_per_second",
                                    number_json (one->bytes), "latency_us",
                                    number_json (one->us)));
  }
  json_object_set_new (json, "guest",
                       volume->guest_name != NULL
                         ? json_pack ("{s:i, s:s}", "id",
                                      (int) volume->guest_id, "name",
                                      volume->guest_name)
                         : json_null ());
  return json;
}

/* Adds the shares of PLACE to JSON, and returns that. */
static json_t *
with_shares (json_t *json, const struct load_place *place)
{
  set_number (json, "resync_percent", load_percent (place, SHARE_RESYNC));
  set_number (json, "move_percent", load_percent (place, SHARE_MOVE));
  set_number (json, "verify_percent", load_percent (place, SHARE_VERIFY));
  return json;
}

void
load_show_json (const struct load *load)
{
  json_t *volumes = json_array (), *pools = json_array ();
  json_t *links = json_array (), *missing = json_array ();
  json_auto_t *json = json_pack ("{s:o, s:o, s:o, s:o}", "volumes", volumes,
                                 "pools", pools, "links", links,
                                 "missing_hosts", missing);

  load_foreach (load_volume, volume, load->volumes)
    json_array_append_new (volumes, describe_volume (volume));
  load_foreach (load_place, pool, load->pools)
    json_array_append_new (
      pools,
      with_shares (json_pack ("{s:s, s:s, s:o, s:o}", "host", pool->host,
                              "pool", pool->name, "read_bytes_per_second",
                              number_json (pool->read_bytes),
                              "write_bytes_per_second",
                              number_json (pool->write_bytes)),
                   pool));
  load_foreach (load_place, link, load->links)
    json_array_append_new (
      links,
      with_shares (json_pack ("{s:s, s:s, s:o}", "from", link->host, "to",
                              link->name, "bytes_per_second",
                              number_json (link->write_bytes)),
                   link));
  for (size_t i = 0; i < load->missing_count; i++)
    json_array_append_new (missing, text_json (load->missing_hosts[i]));
  terminal_show_json (json);
}

/* ------------------------------------------------------------------- guests */

static GArray *
parse_guests (json_t *totals)
{
  GArray *guests = load_new_list (load_guest);

  object_foreach (name, one, totals) {
    struct load_guest guest = { .volume = g_intern_string (name),
                                .is_of_node = text_is (one, "source", "node"),
                                .read_bytes = number_at (one, "read_bytes"),
                                .write_bytes = number_at (one, "write_bytes") };

    g_array_append_val (guests, guest);
  }
  return guests;
}

static json_t *
describe_guest_rates (uint64_t read_rate, uint64_t write_rate)
{
  return json_pack ("{s:o, s:o}", "read_bytes_per_second",
                    number_json (read_rate), "write_bytes_per_second",
                    number_json (write_rate));
}

/* Returns the content of TOTALS_FILE. */
static json_t *
describe_guests (const GArray *guests, uint64_t now_ms)
{
  json_t *totals = json_object (), *busy = json_object ();
  uint64_t read_rate = 0, write_rate = 0;

  load_foreach (load_guest, guest, guests) {
    json_object_set_new (
      totals, guest->volume,
      json_pack ("{s:s, s:o, s:o}", "source",
                 guest->is_of_node ? "node" : "proxy", "read_bytes",
                 number_json (guest->read_bytes), "write_bytes",
                 number_json (guest->write_bytes)));
    if (guest->is_busy)
      json_object_set_new (
        busy, guest->volume,
        describe_guest_rates (guest->read_rate, guest->write_rate));
    read_rate += guest->read_rate;
    write_rate += guest->write_rate;
  }
  json_t *load = describe_guest_rates (read_rate, write_rate);

  json_object_set_new (load, "volumes", busy);
  return json_pack ("{s:o, s:o, s:o}", "clock_ms", number_json (now_ms), "load",
                    load, "totals", totals);
}

json_t *
guest_load_measure (const struct volume_conf *pair,
                    const struct volumes *volumes,
                    const struct volume_rows *rows)
{
  json_auto_t *last = files_load (TOTALS_FILE);
  uint64_t now_ms = clock_ms ();
  uint64_t passed_ms = now_ms - number_at (last, "clock_ms");

  if (last != NULL && passed_ms < GUESTS_MIN_MS)
    return json_incref (json_object_get (last, "load"));
  g_autoptr (GArray) before = parse_guests (json_object_get (last, "totals"));
  g_autoptr (GArray) guests = load_read_guests (pair, volumes, rows);

  load_add_guest_rates (guests, before, passed_ms);
  json_auto_t *next = describe_guests (guests, now_ms);

  files_save (TOTALS_FILE, next);
  return json_incref (json_object_get (next, "load"));
}
