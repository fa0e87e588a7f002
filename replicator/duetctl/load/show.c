/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: prints the load as tables.
 */
#include "duetctl/output/table.h"
#include "load.h"

static void
add_rate (GPtrArray *row, const json_t *object, const char *key)
{
  table_add (row, "%.1f", (double) number_at (object, key) / (1 << 20));
}

static void
add_requests (GPtrArray *row, const json_t *requests, bool has_bytes)
{
  uint64_t count = number_at (requests, "requests_per_second");
  double ms = (double) number_at (requests, "latency_us") / 1000;

  table_add (row, "%" PRIu64, count);
  if (has_bytes)
    add_rate (row, requests, "bytes_per_second");
  if (count == 0)
    table_add (row, "-");
  else
    table_add (row, "%.*f", ms < 10 ? 2 : 0, ms);
}

static void
add_cause (GPtrArray *row, const json_t *volume)
{
  const json_t *slow = json_object_get (volume, "slow");

  if (number_at (volume, "waiting_us") != 0)
    table_add (row, "no answer for %" PRIu64 " s",
               number_at (volume, "waiting_us") / 1000000);
  else if (string_at (slow, "host") != NULL)
    table_add (row, "disk of %s, %" PRIu64 " %%", text_at (slow, "host"),
               number_at (slow, "percent"));
  else if (json_is_object (slow))
    table_add (row, "network, %" PRIu64 " %%", number_at (slow, "percent"));
}

static GPtrArray *
table_of_volumes (const json_t *volumes, size_t most)
{
  GPtrArray *table = table_new ("VOLUME,,HOST,READS,MiB/s,ms,WRITES,MiB/s,ms,"
                                "FLUSHES,ms,LOCAL,SLOW");

  list_foreach (volume, volumes) {
    const json_t *local = json_object_get (volume, "reads_locally");
    const json_t *guest = json_object_get (volume, "guest");

    if (volume_i == most)
      break;
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s", text_at (volume, "volume"));
    if (json_is_object (guest)) {
      table_set_head (table, 1, "GUEST");
      table_add (row, "%" PRIu64 " %.24s", number_at (guest, "id"),
                 text_at (guest, "name"));
    }
    else
      table_add (row, "%s", "");
    table_add (row, "%s", format_get_text (volume, "host"));
    add_requests (row, json_object_get (volume, "read"), true);
    add_requests (row, json_object_get (volume, "write"), true);
    add_requests (row, json_object_get (volume, "flush"), false);
    table_add (row, "%s",
               json_is_true (local)      ? "yes"
                 : json_is_false (local) ? "no"
                                         : "-");
    add_cause (row, volume);
  }
  return table;
}

static void
add_shares (GPtrArray *row, const json_t *place)
{
  table_add (row, "%" PRIu64 " %%", number_at (place, "resync_percent"));
  table_add (row, "%" PRIu64 " %%", number_at (place, "move_percent"));
  table_add (row, "%" PRIu64 " %%", number_at (place, "verify_percent"));
}

static GPtrArray *
table_of_pools (const json_t *pools)
{
  GPtrArray *table = table_new (
    "POOL,READ MiB/s,WRITE MiB/s,RESYNC,MOVE,VERIFY");

  list_foreach (pool, pools) {
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s on %s", text_at (pool, "pool"), text_at (pool, "host"));
    add_rate (row, pool, "read_bytes_per_second");
    add_rate (row, pool, "write_bytes_per_second");
    add_shares (row, pool);
  }
  return table;
}

/* Links that carry only heartbeats are left out. */
static GPtrArray *
table_of_links (const json_t *links)
{
  enum { BUSY_BYTES = 50 << 10 };
  GPtrArray *table = table_new ("LINK,MiB/s,Mbit/s,RESYNC,MOVE,VERIFY");

  list_foreach (link, links) {
    if (number_at (link, "bytes_per_second") < BUSY_BYTES)
      continue;
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s to %s", text_at (link, "from"), text_at (link, "to"));
    add_rate (row, link, "bytes_per_second");
    table_add (row, "%" PRIu64, number_at (link, "bytes_per_second") / 125000);
    add_shares (row, link);
  }
  return table;
}

static GPtrArray *
table_of_missing (const json_t *hosts)
{
  GPtrArray *table = table_new (NULL);

  list_foreach (host, hosts)
    table_add (table_new_row (table),
               "%s is missing: it is down, or refuses the login",
               json_string_value (host));
  return table;
}

void
load_show (const json_t *load, size_t lines, size_t columns)
{
  enum { VOLUMES_MIN = 3, OTHER_LINES = 5 };
  const json_t *list = json_object_get (load, "volumes");
  g_autoptr (GPtrArray)
    pools = table_of_pools (json_object_get (load, "pools"));
  g_autoptr (GPtrArray)
    links = table_of_links (json_object_get (load, "links"));
  g_autoptr (GPtrArray)
    missing = table_of_missing (json_object_get (load, "missing_hosts"));
  size_t used = pools->len + links->len + missing->len + OTHER_LINES;
  size_t most = lines == 0       ? SIZE_MAX
    : lines > used + VOLUMES_MIN ? lines - used
                                 : VOLUMES_MIN;
  g_autoptr (GPtrArray) volumes = table_of_volumes (list, most);

  table_print (stdout, missing, "l", columns);
  table_print (stdout, volumes, "lllrrrrrrrrll", columns);
  if (json_array_size (list) > most)
    printf ("and %zu more\n", json_array_size (list) - most);
  putchar ('\n');
  table_print (stdout, pools, "lrrrrr", columns);
  if (links->len > 1) {
    putchar ('\n');
    table_print (stdout, links, "lrrrrr", columns);
  }
}
