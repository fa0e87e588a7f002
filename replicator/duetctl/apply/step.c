/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * step.c: the steps of "duetctl apply" on one host.  Each step can be repeated.
 * The other host gets its request as the standard input of "duetctl apply
 * --second".
 */
#include <stdlib.h>
#include <string.h>

#include "apply.h"
#include "duetctl/duetctl.h"
#include "duetctl/volume/delete.h"
#include "duetctl/witness/instance.h"

static const char *
volume_of (const json_t *request)
{
  return format_get_text (request, "volume");
}

static bool
store_files (const json_t *request)
{
  const char *path;
  json_t *text;

  json_object_foreach (json_object_get (request, "files"), path, text)
    if (!json_is_string (text) ||
        !conf_files_write (path, json_string_value (text)))
      return false;
  return true;
}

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
store_conf (const json_t *request)
{
  const char *name = volume_of (request);
  const char *text = format_get_text (request, "text");
  CLEANUP_FREE char *path = conf_path (name);

  return path != NULL && (is_volume (name) || check_ports (name, path, text)) &&
    conf_files_write (path, text);
}

static bool
start_node (const json_t *request)
{
  return units_start (volume_of (request)) == EXIT_OK;
}

static bool
stop_node (const json_t *request)
{
  return units_run_job ("stop", "duet", volume_of (request));
}

static bool
restart_node (const json_t *request)
{
  return units_run_job ("restart", "duet", volume_of (request));
}

static bool
reload_proxy (const json_t *request)
{
  const char *name = volume_of (request);

  return units_main_pid ("duetproxy", name) == 0 ||
    units_run_job ("reload", "duetproxy", name);
}

static bool
promote_node (const json_t *request)
{
  char name[CONF_VOLUME], *control = find_node (volume_of (request), name);
  int status = EXIT_UNREACHABLE;

  if (control != NULL)
    json_decref (ask_and_check (
      control, json_pack ("{s:s, s:b}", "command", "promote", "force", 1),
      &status));
  free (control);
  return status == EXIT_OK;
}

static bool
check_etcd (const json_t *request)
{
  const char *text = format_get_text (request, "pair");
  char error[CONF_ERROR];
  CLEANUP_CONF struct volume_conf *pair = conf_parse (PAIR_NAME ".conf", text,
                                                      strlen (text), error);

  if (pair == NULL)
    complain ("%s", error);
  return pair != NULL && survey_check_etcd (pair);
}

static bool
forget_witness (const json_t *request)
{
  return instance_delete_file (format_get_text (request, "witness"));
}

static json_t *
carry_out (const json_t *request)
{
  static const struct {
    const char *name;
    bool (*run) (const json_t *request);
  } steps[] = {
    { "files", store_files },     { "conf", store_conf },
    { "start", start_node },      { "stop", stop_node },
    { "restart", restart_node },  { "reload", reload_proxy },
    { "promote", promote_node },  { "etcd", check_etcd },
    { "forget", forget_witness },
  };
  const char *step = format_get_text (request, "step");

  if (strcmp (step, "survey") == 0)
    return survey_host (request);
  for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
    if (strcmp (step, steps[i].name) == 0)
      return steps[i].run (request) ? json_object () : NULL;
  complain ("apply: the step \"%s\" is unknown here.  Install the same version "
            "on both hosts.",
            step);
  return NULL;
}

int
step_answer (void)
{
  json_auto_t *request = json_loadf (stdin, 0, NULL);
  json_auto_t *answer = carry_out (request);

  /* A failed step is an answer too, so that it differs from a failed ssh. */
  terminal_show_json (answer != NULL ? answer : json_false ());
  return EXIT_OK;
}

static json_t *
ask_peer (struct apply *apply, const json_t *request)
{
  const char *words[] = { "apply", "--second", NULL };
  const struct conf_node *peer = apply->nodes[THERE];
  json_t *answer = remote_send (apply->peer_via, peer, words, request);

  if (json_is_object (answer))
    return answer;
  if (answer == NULL) {
    apply->peer_is_lost = true;
    complain ("%s does not answer \"duetctl apply\".  Check that it runs, and "
              "that it has the same version of duet.",
              peer->name);
  }
  else
    complain ("the error above has occurred on %s.", peer->name);
  json_decref (answer);
  return NULL;
}

bool
step_run (struct apply *apply, enum host host, json_t *request)
{
  json_auto_t *answer = host == HERE ? carry_out (request)
                                     : ask_peer (apply, request);

  json_decref (request);
  return answer != NULL;
}

bool
step_survey (struct apply *apply, const char *volume, json_t *surveys[HOSTS])
{
  json_auto_t *request = json_pack ("{s:s, s:O, s:s*}", "step", "survey",
                                    "files", apply->files, "volume", volume);

  surveys[HERE] = survey_host (request);
  surveys[THERE] = surveys[HERE] != NULL ? ask_peer (apply, request) : NULL;
  return surveys[THERE] != NULL;
}
