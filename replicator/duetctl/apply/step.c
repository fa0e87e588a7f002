/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * step.c: the steps of "duetctl apply" on one host.  Each step can be repeated.
 * run/request-table.h lists them.
 */
#include "apply.h"
#include "duetctl/host/applied.h"

/* Checks that no other volume has the ports of the new file PATH with TEXT.
 * After an interrupted rename, the volume is here under its other name.
 */
static bool
check_ports (const char *name, const char *path, const char *text)
{
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *conf = conf_parse_in_pair (path, text, NULL,
                                                              error);
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  unsigned taken;

  if (conf == NULL)
    complain ("%s", error);
  if (conf == NULL || !volumes_list (&volumes))
    return false;
  taken = ports_find_taken (&volumes, name, conf, 0);
  if (taken != 0)
    complain ("%s: its port %u is in use on the host that lacks the volume.\n"
              "If a rename was interrupted, run duetctl finish on both hosts.",
              name, taken);
  return taken == 0;
}

static const char *
volume_of (const struct step_request *request)
{
  return request->volume != NULL ? request->volume : "-";
}

static bool
store_files (const struct step_request *request)
{
  bool is_stored = applied_store (request->files, request->keeps_edits);

  units_start_page ();
  return is_stored;
}

static bool
end_task (const struct step_request *)
{
  task_end (PAIR_NAME, TASK_APPLY);
  return true;
}

static bool
store_conf (const struct step_request *request)
{
  const char *name = volume_of (request), *text = request->text;
  CLEANUP_FREE char *path = conf_path (name);

  return path != NULL && text != NULL &&
    (is_volume (name) || check_ports (name, path, text)) &&
    conf_files_write (path, text);
}

static bool
start_node (const struct step_request *request)
{
  return units_start (volume_of (request)) == EXIT_OK;
}

static bool
stop_node (const struct step_request *request)
{
  return units_run_job ("stop", "duet", volume_of (request));
}

static bool
restart_node (const struct step_request *request)
{
  return units_run_job ("restart", "duet", volume_of (request));
}

static bool
reload_proxy (const struct step_request *request)
{
  return units_reload_proxy_patiently (volume_of (request));
}

static bool
promote_node (const struct step_request *request)
{
  return ask_volume_promote (volume_of (request));
}

static bool
check_etcd (const struct step_request *request)
{
  CLEANUP_CONF struct volume_conf *pair = edit_parse (request->pair);

  return pair != NULL && survey_check_etcd (pair);
}

/* A cluster's host keeps the etcd that it uses.  The asking host may have been
 * restored to a time when that etcd was incomplete.
 */
static bool
forget_etcd (const struct step_request *request)
{
  const char *id = request->witness;
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct instance used;

  if (conf_is_cluster (pair) &&
      instance_read (conf_value (pair, "etcd-ca"), &used) &&
      strcmp (used.id, id) == 0)
    return true;
  return request->keeps_file ? instance_remove_member (id)
                             : instance_delete_file (id);
}

/* The answer does not exist if the step has failed. */
static struct surveyed_host
ask_here (const struct step_request *request)
{
  static bool (*const steps[REQ_COUNT]) (const struct step_request *) = {
#define ROW(...)
#define STEP(id, name, function, old) [REQ_##id] = function,
#include "duetctl/run/request-table.h"
  };

  if (request->step == REQ_SURVEY)
    return survey_host (request);
  return (struct surveyed_host){ .exists = steps[request->step](request) };
}

/* A node of a cluster must not start while its host sets the files aside.  On
 * the command's own host, the executor has the volume's lock.
 */
static struct surveyed_host
answer_other_host (const struct step_request *request)
{
  const char *name = volume_of (request);
  bool starts = request->step == REQ_START || request->step == REQ_RESTART;
  CLEANUP_CONF struct volume_conf *conf = starts ? volume_read_conf (name)
                                                 : NULL;

  if (conf == NULL || conf->key == 0)
    return ask_here (request);
  CLEANUP_CLOSE int lock = task_lock (name, false);

  return lock != -1 ? ask_here (request) : (struct surveyed_host){};
}

int
step_answer (struct step_request *request)
{
  AUTO (step_reply, reply) = { .host = answer_other_host (request) };

  terminal_show_json (AS (step_reply, &reply));
  return EXIT_OK;
}

static struct request_call
start_call (const struct apply *apply, const struct apply_host *host,
            const struct step_request *request)
{
  if (host == apply->hosts)
    return (struct request_call){};
  return request_start (apply->peer_via, host->node, request->step,
                        AS (step_request, request));
}

/* Returns the answer to the CALL of start_call.  This host works only now. */
static struct surveyed_host
end_call (struct apply *apply, const struct apply_host *host,
          const struct step_request *request, struct request_call *call)
{
  struct step_reply reply = {};

  if (host == apply->hosts)
    return ask_here (request);
  if (!request_end (call, AS (step_reply, &reply))) {
    apply->peer_is_lost = true;
    complain ("%s does not answer \"duetctl apply\".  Check that it runs, and "
              "that it has the same version of duet.",
              host->node->name);
  }
  else if (!reply.host.exists)
    complain ("the error above has occurred on %s.", host->node->name);
  return reply.host;
}

bool
step_run (struct apply *apply, const struct apply_host *host,
          struct step_request request)
{
  struct request_call call = start_call (apply, host, &request);
  AUTO (surveyed_host, answer) = end_call (apply, host, &request, &call);

  return answer.exists;
}

bool
step_run_all (struct apply *apply, struct step_request request)
{
  apply_foreach (host, apply)
    if (!step_run (apply, host, request))
      return false;
  return true;
}

bool
step_replace_tasks (struct apply *apply)
{
  apply_foreach (host, apply)
    if (host != apply->hosts && host->survey.is_applying &&
        !step_run (apply, host, (struct step_request){ .step = REQ_END_APPLY }))
      return false;
  return true;
}

bool
step_run_on_nodes (const char *via, const struct conf_node *peer,
                   struct step_request request)
{
  struct apply apply = { .hosts[1].node = peer,
                         .host_count = 1 + (peer != NULL),
                         .peer_via = via };

  return step_run_all (&apply, request);
}

bool
step_survey (struct apply *apply, const char *volume)
{
  /* Before the change begins, pair.conf still names the lost etcd. */
  bool etcd_moves = apply->has_new_addresses ||
    (apply->has_lost_etcd && !apply->change->has_begun);
  const struct step_request request = {
    .step = REQ_SURVEY,
    .files = apply->files,
    .volume = volume != NULL ? volume : apply->volume,
    .setting = apply->setting,
    .etcd_moves = etcd_moves,
  };
  struct request_call calls[HOSTS_MAX] = {};
  bool good = true;

  for (size_t i = 0; i < apply->host_count; i++)
    if (!apply->hosts[i].is_bare)
      calls[i] = start_call (apply, &apply->hosts[i], &request);
  for (size_t i = 0; i < apply->host_count; i++) {
    struct apply_host *host = &apply->hosts[i];

    /* The first failure decides the exit status. */
    if (!good) {
      AUTO (step_reply, ignored) = {};

      request_end (&calls[i], AS (step_reply, &ignored));
      continue;
    }
    surveyed_host_clear (&host->survey);
    host->survey = host->is_bare
      ? (struct surveyed_host){ .exists = true,
                                .node = lists_copy_text (host->node->name) }
      : end_call (apply, host, &request, &calls[i]);
    good = host->survey.exists;
  }
  return good;
}
