/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * health.c: compares the keys in the witness with the status of the nodes.
 */
#include "arbiter/arbiter.h"
#include "health.h"
#include "health/node-findings.h"

/* A node notices a missing or old key only at its next read, seconds later. */
static bool
has_lost_key (const struct volume_conf *conf, const struct node_status *status)
{
  uint64_t epoch = status->state.epoch;
  struct arbiter_answer answer = { .result = ARBITER_UNREACHABLE };
  char error[OPTION_ERROR];
  struct arbiter *arbiter;

  /* A volume that was created on one host gets its key when the peer joins. */
  if (status->state.members != CONF_NODES)
    return false;
  arbiter = survey_open_etcd (conf, error, sizeof error);
  if (arbiter != NULL)
    arbiter_read (arbiter, strtoull (status->volume_id, NULL, 16), &answer);
  arbiter_free (arbiter);
  return answer.result == ARBITER_DONE &&
    (!answer.understood || answer.value.gen.epoch < epoch);
}

static bool
uses_witness (const struct volume_conf *pair, const struct volume_conf *conf)
{
  const char *url = conf_value (conf, "etcd");

  return url != NULL && conf_find (pair, "etcd") != NULL &&
    strcmp (url, conf_value (pair, "etcd")) == 0;
}

/* STATUS is that of a node of the volume NAME, and may not exist. */
static bool
check_node (const struct volume_conf *pair, const char *name,
            const struct node_status *status)
{
  if (!status->exists)
    return true;
  CLEANUP_FINDINGS struct findings findings = node_findings_list (status);
  const struct finding *problem = findings_find (&findings, PROBLEM_ETCD, NULL);
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  bool good = !uses_witness (pair, conf) ||
    (problem == NULL && !has_lost_key (conf, status));

  if (!good)
    complain (
      "%s: %s.", name,
      problem != NULL
        ? problem->text
        : "etcd has lost data, or has never had the volume's current key");
  return good;
}

bool
health_check_host (const struct volume_conf *pair)
{
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool good = true;

  if (!survey_check_etcd (pair) || !volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume *volume = &volumes.list[i];
    AUTO (node_status, status) = volume_ask_status (volume->name, volume->conf);

    good &= check_node (pair, volume->name, &status);
  }
  return good;
}

bool
health_check_pair (struct apply *apply)
{
  bool good = survey_check_etcd (apply->pair) && step_survey (apply, NULL);

  vector_foreach (entry, apply->hosts[0].survey.volumes) {
    struct apply_volume volume = survey_find_nodes (apply, entry->name);

    /* An interrupted command has yet to move this volume. */
    if (survey_changes_arbiter (volume.entries[0]) ||
        survey_changes_arbiter (volume.entries[1]))
      continue;
    for (int i = 0; good && i < CONF_NODES; i++)
      good = check_node (apply->pair, entry->name, &volume.entries[i]->status);
  }
  return good;
}
