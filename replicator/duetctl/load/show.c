/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: prints the load as tables.
 */
#include "duetctl/output/table.h"
#include "load.h"

static void
add_rate (GPtrArray *row, uint64_t bytes)
{
  table_add (row, "%.1f", (double) bytes / (1 << 20));
}

static void
add_requests (GPtrArray *row, const struct proxy_requests *requests,
              bool has_bytes)
{
  double ms = (double) requests->us / 1000;

  table_add (row, "%" PRIu64, requests->count);
  if (has_bytes)
    add_rate (row, requests->bytes);
  if (requests->count == 0)
    table_add (row, "-");
  else
    table_add (row, "%.*f", ms < 10 ? 2 : 0, ms);
}

static void
add_cause (GPtrArray *row, const struct load_volume *volume)
{
  if (volume->waiting_us != 0)
    table_add (row, "no answer for %" PRIu64 " s",
               volume->waiting_us / 1000000);
  else if (volume->slow_host != NULL)
    table_add (row, "disk of %s, %u %%", volume->slow_host,
               volume->cause.percent);
  else if (volume->is_slow)
    table_add (row, "network, %u %%", volume->cause.percent);
}

static GPtrArray *
table_of_volumes (const GArray *volumes, size_t most)
{
  GPtrArray *table = table_new ("VOLUME,,HOST,READS,MiB/s,ms,WRITES,MiB/s,ms,"
                                "FLUSHES,ms,LOCAL,SLOW");

  load_foreach (load_volume, volume, volumes) {
    if (table->len > most)
      break;
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s", volume->name);
    if (volume->guest_name != NULL) {
      table_set_head (table, 1, "GUEST");
      table_add (row, "%u %.24s", volume->guest_id, volume->guest_name);
    }
    else
      table_add (row, "%s", "");
    table_add (row, "%s", volume->host != NULL ? volume->host : "-");
    for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++)
      add_requests (row, &volume->requests[kind], kind != PROXY_FLUSH);
    table_add (row, "%s",
               volume->host == NULL || volume->server == NULL   ? "-"
                 : names_is_host (volume->host, volume->server) ? "yes"
                                                                : "no");
    add_cause (row, volume);
  }
  return table;
}

static void
add_shares (GPtrArray *row, const struct load_place *place)
{
  for (enum load_share share = 0; share < SHARES; share++)
    table_add (row, "%" PRIu64 " %%", load_percent (place, share));
}

static GPtrArray *
table_of_pools (const GArray *pools)
{
  GPtrArray *table = table_new (
    "POOL,READ MiB/s,WRITE MiB/s,RESYNC,MOVE,VERIFY");

  load_foreach (load_place, pool, pools) {
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s on %s", pool->name, pool->host);
    add_rate (row, pool->read_bytes);
    add_rate (row, pool->write_bytes);
    add_shares (row, pool);
  }
  return table;
}

/* Links that carry only heartbeats are left out. */
static GPtrArray *
table_of_links (const GArray *links)
{
  enum { BUSY_BYTES = 50 << 10 };
  GPtrArray *table = table_new ("LINK,MiB/s,Mbit/s,RESYNC,MOVE,VERIFY");

  load_foreach (load_place, link, links) {
    if (link->write_bytes < BUSY_BYTES)
      continue;
    GPtrArray *row = table_new_row (table);

    table_add (row, "%s to %s", link->host, link->name);
    add_rate (row, link->write_bytes);
    table_add (row, "%" PRIu64, link->write_bytes / 125000);
    add_shares (row, link);
  }
  return table;
}

static GPtrArray *
table_of_missing (const struct load *load)
{
  GPtrArray *table = table_new (NULL);

  for (size_t i = 0; i < load->missing_count; i++)
    table_add (table_new_row (table),
               "%s is missing: it is down, or refuses the login",
               load->missing_hosts[i]);
  return table;
}

void
load_show (const struct load *load, size_t lines, size_t columns)
{
  enum { VOLUMES_MIN = 3, OTHER_LINES = 5 };
  const GArray *list = load->volumes;
  g_autoptr (GPtrArray) pools = table_of_pools (load->pools);
  g_autoptr (GPtrArray) links = table_of_links (load->links);
  g_autoptr (GPtrArray) missing = table_of_missing (load);
  size_t used = pools->len + links->len + missing->len + OTHER_LINES;
  size_t most = lines == 0       ? SIZE_MAX
    : lines > used + VOLUMES_MIN ? lines - used
                                 : VOLUMES_MIN;
  g_autoptr (GPtrArray) volumes = table_of_volumes (list, most);

  table_print (stdout, missing, "l", columns);
  table_print (stdout, volumes, "lllrrrrrrrrll", columns);
  if (list->len > most)
    printf ("and %zu more\n", list->len - most);
  putchar ('\n');
  table_print (stdout, pools, "lrrrrr", columns);
  if (links->len > 1) {
    putchar ('\n');
    table_print (stdout, links, "lrrrrr", columns);
  }
}
