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

#define SELF service_answer
SCHEMA_STRUCT (service_answer, OBJECT, FIELD_KEY (host),
               FIELD_OF (strings, unreachable, "unreachable", .always = true),
               FIELD (time_s, "time_s"));
#undef SELF

SCHEMA_VECTOR (service_answers, MAP, service_answer);

int
service_answer (struct request *)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };
  AUTO (service_answer, answer) = {};

  if (cluster_exists () && !cluster_open (&cluster))
    return EXIT_REFUSED;
  if (cluster.etcd != NULL)
    answer.unreachable = etcd_check_list_unreachable (&cluster);
  answer.time_s = (uint64_t) time (NULL);
  terminal_show_json (AS (service_answer, &answer));
  return EXIT_OK;
}

void
service_ask_hosts (struct service *service)
{
  const struct volume_conf *pair = service->cluster.pair;
  const char *via = conf_value (pair, "peer-via");

  if (via == NULL || strcmp (via, "none") == 0)
    return;
  volume_foreach_other (node, pair) {
    struct service_answer answer = {};

    if (!reach_has_ssh (node) ||
        !request_ask (via, node, REQ_CHECK_MAINTENANCE, NO_STRUCT,
                      AS (service_answer, &answer))) {
      service_answer_clear (&answer);
      continue;
    }
    int64_t offset_s = (int64_t) answer.time_s - time (NULL);

    lists_set_text (&answer.host, node->name);
    vector_add (&service->answers, answer);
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
  const struct service_answer *answer = vector_find (
    service->answers, host, node != NULL ? node->name : "");
  const char *name = cluster_host_name (cluster, to);

  if (answer != NULL) {
    vector_foreach (one, answer->unreachable)
      if (names_is_host (*one, name))
        return false;
    return true;
  }
  return findings_find (&cluster_report_of (cluster, from)->findings,
                        PROBLEM_ETCD, name) == NULL;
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
