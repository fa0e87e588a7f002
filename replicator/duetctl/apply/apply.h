/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.h: "duetctl apply" makes both hosts match the pair.conf of this host.
 *
 *   apply.c        the command, and its task file
 *   edit.c         a new text for pair.conf, also for setup, witness and pool
 *   survey.c       how one host differs from pair.conf
 *   plan.c         shows these differences, or refuses them
 *   converge.c     the order of the steps for one volume
 *   new-etcd.c     the volume's key, while the nodes move to another etcd
 *   step.c         carries out one step, on this host or by ssh
 *   shared-files.c pair.conf and the keys, and the change to new keys
 *
 * The task file does not record progress.  Each run compares the files and the
 * running processes with pair.conf, and does what is missing.
 */
#ifndef DUET_DUETCTL_APPLY_H
#define DUET_DUETCTL_APPLY_H

#include "duetctl/host/files.h"

enum host { HERE, THERE, HOSTS };

/* Returns a new TEXT for PAIR, which the caller frees. */
typedef char *apply_editor (const struct volume_conf *pair, const char *text,
                            const void *context);

struct apply {
  struct volume_conf *pair;
  const struct conf_node *nodes[HOSTS];
  const char *peer_via;
  /* The text of pair.conf and of the shared keys, by path. */
  json_t *files;
  json_t *surveys[HOSTS]; /* the latest ones of all volumes */
  /* The volumes whose only copy the user has confirmed, as keys. */
  json_t *confirmed;
  const char *key_name; /* name of the new keys; NULL: the keys stay */
  /* The stored text of pair.conf, if the command replaces it; else NULL. */
  json_t *old_pair;
  bool changes_witness; /* unused witnesses are removed at the end */
  bool peer_is_lost;    /* ssh has failed */
};

struct command_line;

/* Locks the pair, reads pair.conf, and calls WORK.  Returns the exit status. */
int apply_run (const struct command_line *line,
               int (*work) (struct apply *, const struct command_line *));
/* Carries out "duetctl apply" for the pair.conf that EDIT returns.  EDIT runs
 * while the pair is locked.  Returns the exit status.
 */
int apply_edit (const struct command_line *line, apply_editor *edit,
                const void *context);
/* Makes TEXT the pair.conf that both hosts will get.  Stores nothing.  Returns
 * false after printing an error.
 */
bool apply_use_pair (struct apply *apply, const char *text);
/* Shows the plan, asks for confirmation, and carries the plan out.  Returns the
 * exit status.
 */
int apply_carry_out (struct apply *apply, const struct command_line *line);
/* Resume the tasks TASK_APPLY and TASK_WITNESS.  Return the exit status. */
int apply_finish (const char *name);
int apply_finish_witness (const char *name);

static inline enum host
apply_other_host (enum host host)
{
  return host == HERE ? THERE : HERE;
}

/* ------------------------------------------------------------------- edit */

/* Returns the TEXT of PAIR with LINES[i] instead of pair->lines[i].  "" deletes
 * that line, and NULL keeps it.  The caller frees the result.
 */
char *edit_pair (const struct volume_conf *pair, const char *text,
                 const char *const lines[CONF_LINES_MAX]);
/* Parses TEXT as pair.conf.  Returns NULL after printing an error. */
struct volume_conf *edit_parse (const char *text);

/* ----------------------------------------------------------------- survey */

/* Compares this host with the "files" in REQUEST.  Changes nothing.  Returns
 * NULL after printing an error, or an object with these keys:
 *
 *   node      the name of this host in pair.conf
 *   applying  this host has the task file of an apply command
 *   files     the paths of the files that differ
 *   volumes   an object for each volume, or only for the "volume" in REQUEST
 *
 * A volume has either "skipped" or "refused" with a reason, or these keys:
 *
 *   text         the VOLUME.conf that it should have
 *   converts     the file has another text now
 *   own          its settings that differ from pair.conf
 *   has_copy     the metadata exists, and belongs to a volume
 *   id           the id of that volume
 *   runs         the node runs, and its units are enabled
 *   node, proxy  the settings that differ in the running process
 *   old_keys     a key file has changed since the node started
 *   status       the node's status, if it answers
 */
json_t *survey_host (const json_t *request);
/* Returns the entry of the volume NAME in SURVEY, or NULL. */
const json_t *survey_volume (const json_t *survey, const char *name);
/* The entries of both hosts, which are valid until the end of the block. */
#define survey_entries(apply, name)               \
  ((const json_t *const[HOSTS]){                  \
    survey_volume ((apply)->surveys[HERE], name), \
    survey_volume ((apply)->surveys[THERE], name) })
/* Does a setting of the node change that begins with START? */
bool survey_changes (const json_t *volume, const char *start);
bool survey_changes_arbiter (const json_t *volume);
/* Does the node of this entry need a restart? */
bool survey_needs_restart (const json_t *volume);
/* Returns a client of the etcd in CONF, or NULL with a message in ERROR. */
struct arbiter *survey_open_etcd (const struct volume_conf *conf, char *error,
                                  size_t size);
/* Can this host use the etcd in CONF, if there is one?  Returns false after
 * printing an error.
 */
bool survey_check_etcd (const struct volume_conf *conf);

/* ------------------------------------------------------------------- plan */

/* Returns an object whose keys are the volumes that the command works on. */
json_t *plan_volumes (const struct apply *apply);
/* Can the differences be applied safely?  Returns false after printing an
 * error.
 */
bool plan_check (const struct apply *apply);
/* Prints the plan, and adds the volumes with one copy to apply->confirmed.
 * Returns false if there is nothing to change.
 */
bool plan_show (struct apply *apply);

/* --------------------------------------------------------------- converge */

enum converge_result {
  CONVERGE_DONE,
  CONVERGE_DEGRADED, /* the volume has a problem of its own */
  CONVERGE_FAILED,   /* a step has failed, and may fail for other volumes too */
};

/* Locks the volume NAME, makes it match pair.conf on both hosts, and waits for
 * two copies.  Prints an error unless the result is CONVERGE_DONE.
 */
enum converge_result converge_volume (struct apply *apply, const char *name);
/* Must both nodes of a volume stop, because the old and the new settings cannot
 * connect?  VOLUMES are its entries in the surveys.
 */
bool converge_stops_both (const struct apply *apply,
                          const json_t *const volumes[HOSTS]);

/* --------------------------------------------------------------- new etcd */

/* Does the node of this entry in a survey use another etcd than it should? */
bool new_etcd_is_pending (const json_t *volume);
/* Is that true for the node of either host? */
bool new_etcd_any_is_pending (const json_t *const volumes[HOSTS]);
/* Reserves the keys of those volumes in NAMES that move to another etcd.  Call
 * this before pair.conf is stored.  This function and the next two return false
 * after printing an error.
 */
bool new_etcd_reserve (const struct apply *apply, json_t *names);
/* Ends the reservation.  No node of the volume may use the previous etcd. */
bool new_etcd_release (const struct apply *apply, const char *name,
                       const json_t *const volumes[HOSTS]);
/* Waits until the nodes have written the keys of the volumes in NAMES.  Without
 * its key, a node cannot continue alone.
 */
bool new_etcd_wait_for_keys (const struct apply *apply, json_t *names);

/* ------------------------------------------------------------------- step */

/* Sends REQUEST to HOST, and frees REQUEST.  step.c has the possible values of
 * its "step".  Returns false after printing an error.
 */
bool step_run (struct apply *apply, enum host host, json_t *request);
/* The same for this host, and then for the other one. */
bool step_run_both (struct apply *apply, json_t *request);
/* The same outside of "duetctl apply".  PEER is NULL if there is one host. */
bool step_run_on_nodes (const char *via, const struct conf_node *peer,
                        json_t *request);
/* Replaces the SURVEYS of both hosts, for VOLUME, or for all if it is NULL.
 * The caller frees both, also after an error.  Returns false after printing an
 * error.
 */
bool step_survey (struct apply *apply, const char *volume,
                  json_t *surveys[HOSTS]);
/* Answers the request of the other host on standard input.  Returns the exit
 * status.
 */
int step_answer (void);

/* ----------------------------------------------------------- shared files */

/* Is this line the path of a key file that is the same on both hosts? */
bool shared_files_is_key (const struct conf_line *line);
/* Reads pair.conf, and the shared keys of the pair and of its volumes.  Returns
 * an object for apply->files, or NULL after printing an error.
 */
json_t *shared_files_read (const struct volume_conf *pair);
/* Makes the stored versions of FILES durable, because a user may have just
 * edited them.  Returns false after printing an error.
 */
bool shared_files_commit (json_t *files);

/* Writes COUNT random bytes, at most 32, to HEX in hexadecimal. */
void shared_files_random_hex (char *hex, size_t count);
/* Returns the line of a key file with a new random key for the user NAME. */
json_t *shared_files_new_key (const char *name);
/* Returns a name that no older key has.  The caller frees it. */
char *shared_files_new_key_name (void);
/* Moves the keys in apply->files one stage towards apply->key_name.  The stages
 * are: accept the new key, use it, and delete the old keys.  A node can connect
 * to a peer that is one stage behind.  Returns a description of the new stage,
 * or NULL if the keys have reached the last stage.
 */
const char *shared_files_advance_keys (struct apply *apply);

#endif /* DUET_DUETCTL_APPLY_H */
