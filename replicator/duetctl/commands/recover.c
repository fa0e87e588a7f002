/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * recover.c: "duetctl witness recover" makes the outdated copies of this host
 * current, after the other copy is lost permanently.
 *
 * The command writes the generation of this copy into the volume's key.  The
 * node then takes over as after any failure.  If the lost node returns, it
 * finds an unknown generation in the key, and does not serve.
 */
#include "duetctl/host/await.h"
#include "duetctl/host/metadata.h"
#include "arbiter/arbiter.h"
#include "duetctl/apply/apply.h"
#include "duetctl/commands.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"

enum { TAKEOVER_MS = 30000 };

/* Does the key in etcd keep the node with STATUS from continuing alone? */
static bool
is_blocked (const struct node_status *status)
{
  return status->reason == REASON_ETCD_PEER_AHEAD ||
    status->reason == REASON_ETCD_FORGOT ||
    status->reason == REASON_ETCD_BOTH_BEHIND ||
    status->reason == REASON_ETCD_FOREIGN_KEY ||
    status->reason == REASON_ETCD_UNKNOWN_GENERATION;
}

static bool
is_available (const struct node_status *status)
{
  struct node_state node = status->state;

  return node.is_ready || node.is_in_sync;
}

/* The proxy refuses a copy that is older than the data that it has seen.  Its
 * clients would be corrupted by such a copy, so they must be stopped first.
 */
static bool
reset_proxy (const char *name, const struct volume_conf *conf)
{
  const char *state = conf_value (conf, "proxy-state");

  if (clients_count_here (name) > 0) {
    complain ("%s: a program on this host has the volume open, and may have "
              "seen the lost writes.  Stop it, and run the command again.",
              name);
    return false;
  }
  return (units_main_pid ("duetproxy", name) == 0 ||
          units_run_job ("stop", "duetproxy", name)) &&
    (state != NULL ? delete_proxy_state (state)
                   : delete_default_proxy_state (name));
}

/* Returns NULL, or the reason why the key was not written. */
static const char *
write_key (struct arbiter *arbiter, const struct volume_conf *conf,
           const char *file)
{
  struct arbiter_answer answer;
  struct arbiter_value value;
  struct gen_record record;

  if (!metadata_read (conf, file, &record))
    return "the metadata cannot be read";
  arbiter_read (arbiter, record.volume, &answer);
  if (answer.result != ARBITER_DONE)
    return arbiter_reason (arbiter);
  /* After an interrupted command, the node may be taking over right now.  So
   * the record must be at least as new as the key.
   */
  if (!metadata_read (conf, file, &record))
    return "the metadata cannot be read";
  value = core_arbiter_value_of (&record);
  if (answer.understood &&
      (gen_id_equal (answer.value.gen, value.gen) ||
       gen_id_equal (answer.value.gen, record.attempt.gen)))
    return NULL;
  arbiter_swap (arbiter, answer.revision, &value, &answer);
  if (answer.result == ARBITER_CONFLICT)
    return "a node has changed it meanwhile";
  return answer.result == ARBITER_DONE ? NULL : arbiter_reason (arbiter);
}

static bool
reset_key (const char *name, const struct volume_conf *conf)
{
  CLEANUP_FREE char *file = volume_file (name, conf);
  char error[OPTION_ERROR];
  struct arbiter *arbiter = survey_open_etcd (conf, error, sizeof error);
  const char *why;

  if (file == NULL)
    abort ();
  why = arbiter != NULL ? write_key (arbiter, conf, file) : error;
  if (why != NULL)
    complain ("%s: its key in etcd was not changed: %s.  Check the status, and "
              "run the command again.",
              name, why);
  arbiter_free (arbiter);
  return why == NULL;
}

static bool
wait_available (const char *name, const struct volume_conf *conf)
{
  CLEANUP_FREE char *control = volume_control (name, conf);
  AUTO (node_status, status) = AWAIT (.control = control,
                                      .is_over = await_usable,
                                      .limit_ms = TAKEOVER_MS);
  bool available = is_available (&status);

  if (available)
    printf ("%s: this copy is current.\n", name);
  else
    complain ("%s: the node does not serve: %s.  See \"No whole copy\" in "
              "docs/problems.md.",
              name, REASON_OF (&status));
  return available;
}

static bool
recover_volume (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  AUTO (node_status, status) = volume_ask_status (name, conf);
  bool done = conf != NULL;

  /* The peer may have returned while the user read the question. */
  if (done && is_blocked (&status))
    done = (is_available (&status) || reset_proxy (name, conf)) &&
      reset_key (name, conf);
  return done && wait_available (name, conf);
}

/* Adds VOLUME to BLOCKED if the command applies to it.  Returns false after
 * printing an error, if the volume is unavailable for another reason.
 */
static bool
select_volume (const char *name, const struct volume_conf *conf,
               struct strings *blocked)
{
  AUTO (node_status, status) = volume_ask_status (name, conf);
  bool good = is_blocked (&status) || is_available (&status);

  if (is_blocked (&status))
    lists_add_text (blocked, "%s", name);
  if (!good)
    complain ("%s: not changed: %s.  See: duetctl status %s", name,
              status.exists ? REASON_OF (&status) : "the node does not answer",
              name);
  return good;
}

static bool
confirm (const struct command_line *line, struct strings blocked)
{
  CLEANUP_FREE char *names = lists_join (blocked, ", ");

  printf ("These copies become current.  All newer writes are lost:\n%s\n",
          names);
  return is_given (line, OPTION_YES) ||
    terminal_confirm ("Is the other copy lost permanently?");
}

int
run_witness_recover (const struct command_line *line)
{
  const char *only = line->volume;
  AUTO (strings, blocked) = {};
  CLEANUP_VOLUMES struct volumes volumes = { 0 };
  bool done = true;

  if (only != NULL && !volume_check_exists (only))
    return EXIT_NO_VOLUME;
  if (only != NULL && !volume_check_copy (only))
    return EXIT_USAGE;
  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  for (size_t i = 0; i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;
    const char *one = volumes.list[i].name;

    if (conf_find (conf, "etcd") != NULL && strcmp (one, PAIR_NAME) != 0 &&
        !conf_is_elsewhere (conf) && (only == NULL || strcmp (only, one) == 0))
      done = select_volume (one, conf, &blocked) && done;
  }
  if (blocked.count == 0)
    printf ("The witness blocks no copy of this host.\n");
  else if (!confirm (line, blocked))
    done = false;
  else
    vector_foreach (name, blocked)
      done = recover_volume (*name) && done;
  return done ? EXIT_OK : EXIT_REFUSED;
}
