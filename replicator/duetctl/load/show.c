/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: prints the load as tables.
 */
#include "duetctl/output/table.h"
#include "load.h"

static void
add_rate (struct strings *row, uint64_t bytes)
{
  table_add (row, "%.1f", (double) bytes / (1 << 20));
}

static void
add_requests (struct strings *row, const struct proxy_requests *requests,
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
add_cause (struct strings *row, const struct load_volume *volume)
{
  if (volume->waiting_us != 0)
    table_add (row, "no answer for %" PRIu64 " s",
               volume->waiting_us / 1000000);
  else if (volume->slow.host != NULL)
    table_add (row, "disk of %s, %u %%", volume->slow.host,
               volume->slow.percent);
  else if (volume->slow.exists)
    table_add (row, "network, %u %%", volume->slow.percent);
}

static struct table
table_of_volumes (struct load_volumes volumes, size_t most)
{
  struct table table = table_new ("VOLUME,,HOST,READS,MiB/s,ms,WRITES,MiB/s,ms,"
                                  "FLUSHES,ms,LOCAL,SLOW");

  vector_foreach (volume, volumes) {
    if (table.count > most)
      break;
    struct strings *row = table_new_row (&table);

    table_add (row, "%s", volume->name);
    if (volume->guest.exists) {
      table_set_head (&table, 1, "GUEST");
      table_add (row, "%u %.24s", volume->guest.id, volume->guest.name);
    }
    else
      table_add (row, "%s", "");
    table_add (row, "%s", volume->host != NULL ? volume->host : "-");
    for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++)
      add_requests (row, &volume->requests[kind], kind != PROXY_FLUSH);
    table_add (row, "%s",
               !volume->has_both         ? "-"
                 : volume->reads_locally ? "yes"
                                         : "no");
    add_cause (row, volume);
  }
  return table;
}

static void
add_shares (struct strings *row, const struct load_place *place)
{
  for (enum load_share share = 0; share < SHARES; share++)
    table_add (row, "%" PRIu64 " %%", place->percent[share]);
}

static struct table
table_of_pools (struct load_places pools)
{
  struct table table = table_new (
    "POOL,READ MiB/s,WRITE MiB/s,RESYNC,MOVE,VERIFY");

  vector_foreach (pool, pools) {
    struct strings *row = table_new_row (&table);

    table_add (row, "%s on %s", pool->name, pool->host);
    add_rate (row, pool->read_bytes);
    add_rate (row, pool->write_bytes);
    add_shares (row, pool);
  }
  return table;
}

/* Links that carry only heartbeats are left out. */
static struct table
table_of_links (struct load_places links)
{
  enum { BUSY_BYTES = 50 << 10 };
  struct table table = table_new ("LINK,MiB/s,Mbit/s,RESYNC,MOVE,VERIFY");

  vector_foreach (link, links) {
    if (link->write_bytes < BUSY_BYTES)
      continue;
    struct strings *row = table_new_row (&table);

    table_add (row, "%s to %s", link->host, link->name);
    add_rate (row, link->write_bytes);
    table_add (row, "%" PRIu64, link->write_bytes / 125000);
    add_shares (row, link);
  }
  return table;
}

static struct table
table_of_missing (const struct load *load)
{
  struct table table = table_new (NULL);

  vector_foreach (host, load->missing_hosts)
    table_add (table_new_row (&table),
               "%s is missing: it is down, refuses the login, or needs "
               "an upgrade",
               *host);
  return table;
}

void
load_show (const struct load *load, size_t lines, size_t columns)
{
  enum { VOLUMES_MIN = 3, OTHER_LINES = 5 };
  struct load_volumes list = load->volumes;
  AUTO (table, pools) = table_of_pools (load->pools);
  AUTO (table, links) = table_of_links (load->links);
  AUTO (table, missing) = table_of_missing (load);
  size_t used = pools.count + links.count + missing.count + OTHER_LINES;
  size_t most = lines == 0       ? SIZE_MAX
    : lines > used + VOLUMES_MIN ? lines - used
                                 : VOLUMES_MIN;
  AUTO (table, volumes) = table_of_volumes (list, most);

  table_print (stdout, missing, "l", columns);
  table_print (stdout, volumes, "lllrrrrrrrrll", columns);
  if (list.count > most)
    printf ("and %zu more\n", list.count - most);
  putchar ('\n');
  table_print (stdout, pools, "lrrrrr", columns);
  if (links.count > 1) {
    putchar ('\n');
    table_print (stdout, links, "lrrrrr", columns);
  }
}
