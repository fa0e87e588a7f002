/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * step.c: the steps of "duetctl apply" on one host.  Each step can be repeated.
 * The other host gets its request as the standard input of "duetctl apply
 * --second".
 */
#include "apply.h"
#include "duetctl/host/applied.h"
#include "duetctl/host/task.h"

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

static bool
store_conf (const char *name, const char *text)
{
  CLEANUP_FREE char *path = conf_path (name);

  return path != NULL && (is_volume (name) || check_ports (name, path, text)) &&
    conf_files_write (path, text);
}

static bool
check_etcd (const char *text)
{
  CLEANUP_CONF struct volume_conf *pair = edit_parse (text);

  return pair != NULL && survey_check_etcd (pair);
}

/* A cluster's host keeps the etcd that it uses.  The asking host may have been
 * restored to a time when that etcd was incomplete.
 */
static bool
forget_instance (const char *id, bool keeps_file)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  struct instance used;

  if (conf_is_cluster (pair) &&
      instance_read (conf_value (pair, "etcd-ca"), &used) &&
      strcmp (used.id, id) == 0)
    return true;
  return keeps_file ? instance_remove_member (id) : instance_delete_file (id);
}

/* Each step uses only some of the fields.  survey.c parses its own request. */
struct step_request {
  const char *step, *volume;
  const char *text;    /* of VOLUME.conf */
  const char *pair;    /* the text of pair.conf */
  const char *witness; /* the id of an instance of etcd */
  json_t *files;
  bool keeps_edits, keeps_file;
};

static struct step_request
parse_request (const json_t *request)
{
  return (struct step_request){
    .step = format_get_text (request, "step"),
    .volume = format_get_text (request, "volume"),
    .text = format_get_text (request, "text"),
    .pair = format_get_text (request, "pair"),
    .witness = format_get_text (request, "witness"),
    .files = json_object_get (request, "files"),
    .keeps_edits = is_true (request, "keeps_edits"),
    .keeps_file = is_true (request, "keeps_file"),
  };
}

/* Carries out any step but the survey. */
static bool
carry_out (const struct step_request *request)
{
  const char *step = request->step, *name = request->volume;

  if (strcmp (step, "files") == 0) {
    bool is_stored = applied_store (request->files, request->keeps_edits);

    units_start_page ();
    return is_stored;
  }
  if (strcmp (step, "replace") == 0) {
    task_end (PAIR_NAME, TASK_APPLY);
    return true;
  }
  if (strcmp (step, "conf") == 0)
    return store_conf (name, request->text);
  if (strcmp (step, "start") == 0)
    return units_start (name) == EXIT_OK;
  if (strcmp (step, "stop") == 0 || strcmp (step, "restart") == 0)
    return units_run_job (step, "duet", name);
  if (strcmp (step, "reload") == 0)
    return units_reload_proxy_patiently (name);
  if (strcmp (step, "promote") == 0)
    return ask_volume_promote (name);
  if (strcmp (step, "etcd") == 0)
    return check_etcd (request->pair);
  if (strcmp (step, "forget") == 0)
    return forget_instance (request->witness, request->keeps_file);
  complain ("apply: the step \"%s\" is unknown here.  Install the same version "
            "on both hosts.",
            step);
  return false;
}

static json_t *
ask_here (const json_t *request)
{
  struct step_request parsed = parse_request (request);

  if (strcmp (parsed.step, "survey") == 0)
    return survey_host (request);
  return carry_out (&parsed) ? json_object () : NULL;
}

/* A node of a cluster must not start while its host sets the files aside.  On
 * the command's own host, converge_volume has the volume's lock.
 */
static json_t *
answer_other_host (const json_t *request)
{
  struct step_request parsed = parse_request (request);
  const char *name = parsed.volume;
  bool starts = strcmp (parsed.step, "start") == 0 ||
    strcmp (parsed.step, "restart") == 0;
  CLEANUP_CONF struct volume_conf *conf = starts ? volume_read_conf (name)
                                                 : NULL;

  if (conf == NULL || conf->key == 0)
    return ask_here (request);
  CLEANUP_CLOSE int lock = task_lock (name, false);

  return lock != -1 ? ask_here (request) : NULL;
}

int
step_answer (void)
{
  json_auto_t *request = json_loadf (stdin, 0, NULL);
  json_auto_t *answer = answer_other_host (request);

  /* A failed step is an answer too, so that it differs from a failed ssh. */
  terminal_show_json (answer != NULL ? answer : json_false ());
  return EXIT_OK;
}

static json_t *
ask_host (struct apply *apply, const struct apply_host *host,
          const json_t *request)
{
  json_t *answer;

  if (host == apply->hosts)
    return ask_here (request);
  answer = remote_send (apply->peer_via, host->node,
                        WORDS ("apply", "--second"), request);
  if (json_is_object (answer))
    return answer;
  if (answer == NULL) {
    apply->peer_is_lost = true;
    complain ("%s does not answer \"duetctl apply\".  Check that it runs, and "
              "that it has the same version of duet.",
              host->node->name);
  }
  else
    complain ("the error above has occurred on %s.", host->node->name);
  json_decref (answer);
  return NULL;
}

bool
step_run (struct apply *apply, const struct apply_host *host, json_t *request)
{
  json_auto_t *answer = ask_host (apply, host, request);

  json_decref (request);
  return answer != NULL;
}

bool
step_run_all (struct apply *apply, json_t *request)
{
  json_auto_t *shared = request;

  apply_foreach (host, apply)
    if (!step_run (apply, host, json_incref (shared)))
      return false;
  return true;
}

bool
step_replace_tasks (struct apply *apply)
{
  apply_foreach (host, apply)
    if (host != apply->hosts && surveyed_host (host->survey).is_applying &&
        !step_run (apply, host, json_pack ("{s:s}", "step", "replace")))
      return false;
  return true;
}

bool
step_run_on_nodes (const char *via, const struct conf_node *peer,
                   json_t *request)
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
  json_auto_t *request = json_pack (
    "{s:s, s:O, s:s*, s:s*, s:b}", "step", "survey", "files", apply->files,
    "volume", volume != NULL ? volume : apply->volume, "setting",
    apply->setting, "etcd_moves", etcd_moves);

  for (size_t i = 0; i < apply->host_count; i++) {
    struct apply_host *host = &apply->hosts[i];

    json_decref (host->survey);
    host->survey = host->is_bare ? json_pack ("{s:s}", "node", host->node->name)
                                 : ask_host (apply, host, request);
    if (host->survey == NULL)
      return false;
  }
  return true;
}
