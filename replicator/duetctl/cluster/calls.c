/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * calls.c: sends requests to the other hosts of a cluster.
 */
#include "cluster.h"
#include "duetctl/run/reach.h"

const struct conf_node *
calls_node (const struct cluster *cluster, const char *host)
{
  return volume_find_node (cluster->pair, cluster_host_name (cluster, host));
}

/* A host that was restored from a backup may not know the newer hosts. */
static bool
check_node (const struct volume_conf *pair, const struct conf_node *node)
{
  char here[CONF_HOST] = "";

  if (node != NULL)
    return true;
  conf_this_node (pair, here);
  return fail_advising (false, ADVISE ({ ADVICE_REPAIR_ELSEWHERE, here }),
                        "%s lacks a host.", pair->path);
}

bool
calls_check_host (const struct cluster *cluster, int host)
{
  return check_node (cluster->pair,
                     calls_node (cluster, view_host (cluster, host)));
}

bool
calls_confirm_host (struct cluster *cluster, int host)
{
  const char *id = view_host (cluster, host);
  enum fact *is_up = &cluster->view.hosts[host].is_up;

  if (*is_up != FACT_YES || strcmp (id, cluster->me) == 0)
    return *is_up == FACT_YES;
  if (vector_find (cluster->logins, key, id) == NULL)
    lists_count (
      &cluster->logins, id,
      remote_answers (volume_via (cluster->pair), calls_node (cluster, id)));
  if (lists_get_count (cluster->logins, id) == 0)
    *is_up = FACT_NO;
  return *is_up == FACT_YES;
}

bool
calls_ask (const struct volume_conf *pair, const struct conf_node *node,
           const struct request *request, struct schema_ref answer)
{
  char host[CONF_HOST];

  if (!check_node (pair, node))
    return false;
  bool is_here = node - pair->nodes == conf_this_node (pair, host);

  return request_ask (volume_via (pair), is_here ? NULL : node, request->id,
                      AS (request, request), answer) ||
    fail_with (false,
               "the step \"%s\" has failed on %s.  Check that it is up, "
               "and has the same version of duet.",
               request_rows[request->id].name, node->name);
}

static bool
check_errors (const char *host, struct pairs errors, const char *key)
{
  bool good = true;

  vector_foreach (error, errors)
    if (key[0] == '\0' || strcmp (error->key, key) == 0)
      good = fail_with (false, "on %s: %s", host, error->value);
  return good;
}

bool
calls_sync_all (struct cluster *cluster, const char *key)
{
  const struct volume_conf *pair = cluster->pair;
  struct request_call calls[CONF_HOSTS] = {};
  bool has_part[CONF_HOSTS] = { false };
  const struct request request = { .key = key };
  bool good;

  /* After a change of hosts, the new etcd has no reports yet. */
  vector_foreach (host, cluster->record.hosts) {
    const struct conf_node *node = calls_node (cluster, host->id);

    if (node == NULL || strcmp (host->id, cluster->me) == 0 ||
        record_has_retired (strtoull (host->id, NULL, 16)) ||
        (key[0] != '\0' && !cluster_has_report (cluster, host->id)) ||
        !reach_has_ssh (node))
      continue;
    has_part[node - pair->nodes] = key[0] == '\0' ||
      entry_has_host (cluster_entry (cluster, key), host->id);
    calls[node - pair->nodes] = request_start (
      volume_via (pair), node, REQ_SYNC, AS (request, &request));
  }
  good = sync_changes (cluster, key) &&
    check_errors (cluster_host_name (cluster, cluster->me), cluster->errors,
                  key);
  for (int i = 0; i < pair->node_count; i++) {
    AUTO (pairs, errors) = {};

    request_end (&calls[i], AS (pairs, &errors));
    if (!check_errors (pair->nodes[i].name, errors, key) && has_part[i])
      good = false;
  }
  if (!cluster_read (cluster))
    return false;
  report_publish (cluster);
  return good;
}

void
calls_confirm_names (const struct cluster *cluster)
{
  AUTO (cluster_record, newest) = {};

  volume_foreach_other (node, cluster->pair) {
    AUTO (cluster_record, record) = {};

    if (reach_has_ssh (node) &&
        request_ask (volume_via (cluster->pair), node, REQ_RECORD, NO_STRUCT,
                     AS (cluster_record, &record)) &&
        record.revision > newest.revision)
      cluster_record_set (&newest, &record);
  }
  int lock = sync_lock ();
  AUTO (cluster_record, own) = cluster_record_load ();

  if (!newest.exists)
    known_names_expire ();
  else
    known_names_save (own.revision > newest.revision ? &own : &newest);
  cleanup_close (&lock);
}
