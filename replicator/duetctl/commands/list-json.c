/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * list-json.c: what "duetctl list" prints as JSON, and the disk space of the
 * hosts.
 */
#include "list.h"

#include "duetctl/change/change.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/host/pool.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/output/table.h"
#include "duetctl/status/status.h"
#include "duetctl/commands/answers.h"

/* -------------------------------------------------------------------- hosts */

/* Asks PEER for its default pool.  Without an answer, its sizes are unknown. */
static struct pool_facts
ask_peer (const char *peer_via, const struct conf_node *peer)
{
  AUTO (pool_hosts, hosts) = {};
  struct pool_facts pool = {};

  if (peer_via != NULL)
    remote_ask (peer_via, peer, WORDS ("list", "--hosts", "--json"),
                AS (pool_hosts, &hosts));
  if (hosts.count > 0)
    pool_facts_set (&pool, &hosts.at[0]);
  lists_set_text (&pool.host, peer->name);
  return pool;
}

/* Returns the default pool of each host, this one first. */
static struct pool_hosts
measure_hosts (const struct world_sources *sources, const char *peer_via)
{
  const struct volume_conf *pair = sources->pair;
  const struct conf_node *peer = volume_other_node (pair);
  int me = pair != NULL ? conf_this_node (pair, (char[CONF_HOST]){ "" }) : -1;
  struct pool_hosts hosts = {};

  if (me == -1)
    return hosts;
  if (conf_is_cluster (pair))
    return report_pool (sources, POOL_DEFAULT);
  vector_add (
    &hosts,
    pool_measure (NULL, POOL_DEFAULT, pair->nodes[me].name,
                  pool_state_find (sources->probes, POOL_DEFAULT).state));
  if (peer != NULL)
    vector_add (&hosts, ask_peer (peer_via, peer));
  return hosts;
}

int
list_hosts (const char *peer_via, bool json)
{
  CLEANUP_SOURCES struct world_sources sources = {
    .pair = conf_files_read_pair ()
  };

  thin_status_renew ();
  world_parse_load (&sources);
  AUTO (pool_hosts, hosts) = measure_hosts (&sources, peer_via);
  AUTO (table, table) = table_new ("HOST,FREE,TOTAL");

  vector_foreach (host, hosts)
    table_add_row (&table,
                   WORDS (host->host,
                          host->has_free ? SIZE_OF (host->free_bytes) : "-",
                          host->has_total ? SIZE_OF (host->total_bytes) : "-"));
  if (json)
    terminal_show_json (AS (pool_hosts, &hosts));
  else if (hosts.count > 0)
    table_print (stdout, table, "lrr", 0);
  return hosts.count > 0 ? EXIT_OK : EXIT_REFUSED;
}

/* ------------------------------------------------------------------ volumes */

struct superseded {
  const char *host, *file, *reason;
  uint64_t bytes, written_s;
  bool waits;
};

VECTOR (superseded_list, struct superseded);

/* It borrows all texts.  With the hosts, each entry is self-contained. */
struct listed {
  struct volume_row row;
  struct superseded_list superseded;
  struct strings warnings;
  struct pool_hosts hosts;
};

VECTOR (listing, struct listed);

#define SELF superseded
static SCHEMA_STRUCT (superseded, OBJECT, FIELD (host, "host"),
                      FIELD (file, "file"),
                      FIELD (bytes, "bytes", .always = true),
                      FIELD (written_s, "written", .always = true),
                      FIELD (waits, "waits", .always = true),
                      FIELD (reason, "reason", .always = true));
#undef SELF
static SCHEMA_VECTOR (superseded_list, LIST, superseded);
#define SELF listed
static SCHEMA_STRUCT (listed, OBJECT, FIELD_INLINE (volume_row, row),
                      FIELD_OF (superseded_list, superseded, "superseded"),
                      FIELD_OF (strings, warnings, "warnings", .always = true),
                      FIELD_OF (pool_hosts, hosts, "hosts", .always = true));
#undef SELF
static SCHEMA_VECTOR (listing, LIST, listed);

static struct listed
describe (const struct volume_row *row, const struct volume *volume,
          struct reported_spares spares)
{
  struct listed listed = { .row = *row };

  vector_foreach (spare, spares)
    if (strcmp (spare->name, row->name) == 0 && spare->key[0] != '\0')
      vector_add (&listed.superseded,
                  (struct superseded){ spare->host, spare->file, spare->reason,
                                       spare->bytes, spare->written_s,
                                       spare->waits });
  findings_foreach (one, &row->facts.findings)
    if (row->facts.problem == NULL ||
        strcmp (row->facts.problem, one->text) != 0)
      vector_add (&listed.warnings, one->text);
  if (list_is_exposed (volume))
    vector_add (&listed.warnings, LIST_EXPOSURE_WARNING);
  return listed;
}

void
list_show_json (const struct overview *overview, const struct volumes *volumes,
                const char *peer_via)
{
  const struct volume_rows *rows = &overview->list;
  AUTO (reported_spares,
        spares) = report_saved_spares (&overview->sources.view);
  AUTO (pool_hosts, hosts) = measure_hosts (&overview->sources, peer_via);
  CLEANUP_VECTOR struct listing listing = {};

  for (size_t i = 0; i < rows->count; i++) {
    vector_add (&listing, describe (&rows->at[i], &volumes->list[i], spares));
    listing.at[i].hosts = hosts;
  }
  terminal_show_json (AS (listing, &listing));
  vector_foreach (listed, listing) {
    vector_free (&listed->superseded);
    vector_free (&listed->warnings);
  }
}

static int
reply_copies (bool is_brief)
{
  AUTO (facts_copies, copies) = {};

  return facts_list_copies (&copies, is_brief)
    ? answers_reply (AS (facts_copies, &copies))
    : EXIT_REFUSED;
}

int
answer_copies (struct request *)
{
  return reply_copies (false);
}

int
answer_brief_copies (struct request *)
{
  return reply_copies (true);
}
