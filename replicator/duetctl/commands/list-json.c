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

/* -------------------------------------------------------------------- hosts */

/* Takes the sizes of the host NAME from SPACE, which may be NULL. */
static json_t *
host_json (const char *name, const json_t *space)
{
  return json_pack ("{s:s, s:O?, s:O?}", "host", name, "free_bytes",
                    json_object_get (space, "free_bytes"), "total_bytes",
                    json_object_get (space, "total_bytes"));
}

/* Asks PEER for its disk space.  The sizes are null if it cannot be reached. */
static json_t *
other_host (const char *peer_via, const struct conf_node *peer)
{
  const char *words[] = { "list", "--hosts", "--json", NULL };
  json_auto_t *list = peer_via != NULL ? remote_ask (peer_via, peer, words)
                                       : NULL;

  return host_json (peer->name, json_array_get (list, 0));
}

/* Returns an array with an object for each host, this host first.  Each object
 * has the keys "host", "free_bytes" and "total_bytes".
 */
static json_t *
list_hosts_json (const char *peer_via)
{
  char host[CONF_HOST];
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  const struct conf_node *peer = volume_other_node (pair);
  json_auto_t *space = NULL;
  int me = pair != NULL ? conf_this_node (pair, host) : -1;

  if (me == -1)
    return json_array ();
  thin_status_renew ();
  if (conf_is_cluster (pair)) {
    AUTO (pool_hosts, hosts) = report_pool (pair, POOL_DEFAULT);

    return schema_render (AS (pool_hosts, &hosts));
  }
  space = pool_measure (NULL, POOL_DEFAULT, pair->nodes[me].name);
  return json_pack ("[o, o*]", host_json (pair->nodes[me].name, space),
                    peer != NULL ? other_host (peer_via, peer) : NULL);
}

int
list_hosts (const char *peer_via, bool json)
{
  json_auto_t *hosts = list_hosts_json (peer_via);
  int status = json_array_size (hosts) > 0 ? EXIT_OK : EXIT_REFUSED;
  AUTO (table, table) = table_new ("HOST,FREE,TOTAL");

  list_foreach (host, hosts)
    table_add_row (&table,
                   WORDS (format_get_text (host, "host"),
                          SIZE_IF_KNOWN (host, "free_bytes"),
                          SIZE_IF_KNOWN (host, "total_bytes")));
  if (json)
    terminal_show_json (hosts);
  else if (status == EXIT_OK)
    table_print (stdout, table, "lrr", 0);
  return status;
}

/* ------------------------------------------------------------------ volumes */

static void
add_spares (json_t *list)
{
  AUTO (reported_spares, spares) = report_saved_spares ();

  vector_foreach (spare, spares) {
    json_t *volume = listed_find_volume (list, spare->name);

    if (volume != NULL && spare->key[0] != '\0')
      json_array_append_new (
        child_at (volume, "superseded", json_array ()),
        json_pack ("{s:s, s:s, s:o, s:o, s:b, s:s}", "host", spare->host,
                   "file", spare->file, "bytes", number_json (spare->bytes),
                   "written", number_json (spare->written_s), "waits",
                   spare->waits, "reason", spare->reason));
  }
}

/* Each object also gets the disk space of both hosts, so that it is
 * self-contained.
 */
void
list_show_json (const struct volume_rows *rows, const struct volumes *volumes,
                const char *peer_via)
{
  json_auto_t *list = rows_json (rows);

  add_spares (list);
  /* pair.conf is optional. */
  json_auto_t *hosts = is_volume (PAIR_NAME) ? list_hosts_json (peer_via)
                                             : json_array ();

  list_foreach (volume, list) {
    json_t *warnings = child_at (volume, "warnings", json_array ());

    findings_foreach (one, &rows->at[volume_i].facts.findings)
      if (!list_is_in_row (&rows->at[volume_i], one->text))
        json_array_append_new (warnings, text_json (one->text));
    if (list_is_exposed (&volumes->list[volume_i]))
      json_array_append_new (warnings, json_string (LIST_EXPOSURE_WARNING));
    json_object_set (volume, "hosts", hosts);
  }
  terminal_show_json (list);
}

int
list_copies (const struct command_line *line)
{
  AUTO (facts_copies, copies) = {};

  if (!facts_list_copies (&copies) || !is_given (line, OPTION_JSON))
    return EXIT_REFUSED;
  terminal_show_json_typed (AS (facts_copies, &copies));
  return EXIT_OK;
}
