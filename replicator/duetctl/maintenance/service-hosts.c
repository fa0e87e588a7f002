/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * service-hosts.c: asks the other hosts before a maintenance begins.  Each one
 * answers with its "time_s", and with the members of etcd that are
 * "unreachable" from there.
 */
#include <time.h>

#include "duetctl/run/reach.h"
#include "service.h"

/* A smaller difference may only be the time of the call. */
enum { LEAST_OFFSET_S = 60 };

bool
service_answer (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  if (cluster_exists () && !cluster_open (&cluster))
    return false;
  json_t *unreachable = cluster.etcd != NULL
    ? etcd_check_list_unreachable (&cluster)
    : json_array ();
  json_auto_t *answer = json_pack ("{s:o, s:I}", "unreachable", unreachable,
                                   "time_s", (json_int_t) time (NULL));

  terminal_show_json (answer);
  return true;
}

/* What another host says before a maintenance. */
struct host_answer {
  json_int_t time_s;   /* by its clock */
  json_t *unreachable; /* the members of etcd that it cannot reach */
};

static struct host_answer
parse_answer (const json_t *answer)
{
  return (struct host_answer){
    .time_s = (json_int_t) number_at (answer, "time_s"),
    .unreachable = json_object_get (answer, "unreachable"),
  };
}

void
service_ask_hosts (struct service *service)
{
  const struct volume_conf *pair = service->cluster.pair;
  const char *via = conf_value (pair, "peer-via");

  service->unreachable = json_object ();

  if (via == NULL || strcmp (via, "none") == 0)
    return;
  volume_foreach_other (node, pair) {
    json_auto_t *answer = reach_has_ssh (node)
      ? remote_ask_quietly (via, node,
                            WORDS ("host", "maintenance", "--second"))
      : NULL;
    json_int_t offset_s = parse_answer (answer).time_s - time (NULL);

    if (answer == NULL)
      continue;
    json_object_set (service->unreachable, node->name,
                     parse_answer (answer).unreachable);
    if (imaxabs (offset_s) >= LEAST_OFFSET_S)
      vector_add (
        &service->offsets,
        (struct maintenance_offset){ lists_copy_text (node->name), offset_s });
  }
}

/* A host that gave no answer is judged by its last report. */
static bool
reaches (const struct service *service, const char *from, const char *to)
{
  const struct cluster *cluster = &service->cluster;
  const struct conf_node *node = calls_node (cluster, from);
  const json_t *names = json_object_get (service->unreachable,
                                         node != NULL ? node->name : "");

  const char *name = cluster_host_name (cluster, to);

  list_foreach (one, names)
    if (json_is_string (one) && names_is_host (json_string_value (one), name))
      return false;
  CLEANUP_FINDINGS struct findings reported = findings_json_parse (
    cluster_report_of (cluster, from).problems);

  return names != NULL || findings_find (&reported, PROBLEM_ETCD, name) == NULL;
}

struct gate_members
service_find_members (const struct service *service)
{
  const struct cluster *cluster = &service->cluster;
  struct gate_members members = { .count = 0 };
  const char *ids[GATE_MEMBERS];

  vector_foreach (host, cluster->record.hosts)
    if (members.count < GATE_MEMBERS &&
        etcd_hosts_is_member (cluster, host->id))
      ids[members.count++] = host->id;
  for (size_t i = 0; i < members.count; i++) {
    members.stays[i] = strcmp (ids[i], cluster->me) != 0 &&
      etcd_hosts_is_working (cluster, ids[i]);
    for (size_t j = 0; j < members.count; j++)
      members.reaches[i][j] = reaches (service, ids[i], ids[j]);
  }
  return members;
}
