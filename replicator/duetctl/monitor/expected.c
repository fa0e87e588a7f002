/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * expected.c: no mail reports that a host in maintenance is down, or that its
 * volumes have one copy.  Each host judges the problems of its own nodes before
 * it passes them on to the host that sends the mails.
 */
#include "duetctl/pair/service.h"
#include "monitor.h"

/* ENTRY is from volumes_json, or NULL. */
static bool
explains_volume (const json_t *state, const json_t *entry)
{
  CLEANUP_CONF struct volume_conf *conf = entry != NULL
    ? volume_read_conf (text_at (entry, "volume"))
    : NULL;
  const struct conf_node *peer = volume_other_node (conf);
  struct downtime_copy copy = service_describe (entry);

  if (peer == NULL || volume_find_node (conf, text_at (state, "host")) == NULL)
    return false;
  return downtime_explains (&copy, !maintenance_has_host (state, peer->name));
}

static bool
is_explained (const json_t *state, const json_t *list, const json_t *problem)
{
  const char *subject = text_at (problem, "subject");
  const json_t *entry = list_find (list, "volume", subject);
  bool is_down = text_is (problem, "kind", PROBLEM_DOWN);

  /* A volume may have the name of a host. */
  if (entry == NULL && maintenance_has_host (state, subject))
    return is_down || text_is (problem, "kind", PROBLEM_ETCD);
  return (is_down || text_is (problem, "kind", PROBLEM_DEGRADED)) &&
    explains_volume (state, entry);
}

void
expected_remove (json_t *problems, const json_t *list, json_t *alerts)
{
  json_auto_t *state = maintenance_load ();

  if (!maintenance_is_active (state))
    return;
  for (size_t i = json_array_size (problems); i-- > 0;) {
    const json_t *problem = json_array_get (problems, i);

    /* The next mail would call a listed problem resolved. */
    if (is_explained (state, list, problem) &&
        !alerts_have_listed (alerts, problem))
      json_array_remove (problems, i);
  }
}
