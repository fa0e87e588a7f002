/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * apply.h: "duetctl apply" makes both hosts match the pair.conf of this host.
 *
 *   load.c         reads pair.conf and the keys
 *   stages.c       the order of its work
 *   edit.c         a new text for pair.conf or VOLUME.conf
 *   survey.c       how one host differs from pair.conf
 *   surveyed.c     the formats of requests, surveys and the task
 *   preview.c      shows these differences, or refuses them
 *   match.c        the facts about one volume, for decide/plan.h
 *   executor.c     takes the steps of that plan, also for restart and upgrade
 *   instances.c    the files of the instances of etcd, on all hosts
 *   new-etcd.c     the volume's key, while the nodes move to another etcd
 *   step.c         carries out one step, on this host or by ssh
 *   shared-files.c pair.conf and the keys, and the change to new keys
 *
 * The task file does not record progress.  Each run compares the files and the
 * running processes with pair.conf, and does what is missing.
 */
#ifndef DUET_DUETCTL_APPLY_H
#define DUET_DUETCTL_APPLY_H

#include "duetctl/change/change.h"
#include "duetctl/decide/plan.h"
#include "duetctl/etcd/instance.h"
#include "duetctl/host/task.h"
#include "surveyed.h"

struct command_line;

/* A host of the pair, as pair.conf lists it. */
struct apply_host {
  const struct conf_node *node;
  struct surveyed_host survey; /* the latest one of all volumes */
  bool is_bare; /* it does not have this duet yet, and is not asked */
};

struct apply {
  struct volume_conf *pair;
  struct apply_host hosts[HOSTS_MAX]; /* this host is the first one */
  size_t host_count;
  struct change *change;
  const struct command_line *line;
  const char *peer_via;
  /* The text of pair.conf and of the shared keys, by path. */
  struct pairs files;
  /* The volumes whose only copy the user has confirmed. */
  struct flags confirmed;
  struct pairs rooms;   /* of "host add --room", by the name of each host */
  const char *key_name; /* name of the new keys; NULL: the keys stay */
  /* For "duetctl set": the only volume of the command, and the line that its
   * VOLUME.conf gets.  Otherwise NULL.
   */
  const char *volume, *setting;
  /* The stored text of pair.conf, if the command replaces it; else NULL. */
  char *old_pair;
  bool changes_witness; /* unused witnesses are removed at the end */
  bool peer_is_lost;    /* ssh has failed */
  bool is_repair;       /* host remove or host repair */
  bool has_fresh_keys;  /* they replace those of a retired host */
  /* The cluster's nodes and etcd may be unable to connect at the old ones. */
  bool has_new_addresses;
  /* The cluster's etcd has no quorum, or is closed.  Until there is a new one,
   * nobody can repair a volume whose nodes are not connected.
   */
  bool has_lost_etcd;
  /* For a cluster: takes the volume NAME with this ID away from the previous
   * etcd, before its nodes restart.  Sets *HAS_LEFT if there is such an etcd.
   * Returns false after printing an error.
   */
  bool (*leave_etcd) (struct apply *apply, const char *name, uint64_t id,
                      bool *has_left);
  bool has_stopped_etcd;  /* the previous one, on all hosts */
  bool has_empty_plan;    /* the preview has found no difference */
  bool has_stored_files;  /* on all hosts */
  struct apply_task task; /* that of an earlier command */
  char *new_key_name;
};

#define apply_foreach(host, apply)                     \
  for (const struct apply_host *host = (apply)->hosts; \
       host < (apply)->hosts + (apply)->host_count; host++)

/* The two nodes of a volume: their hosts, and their entries in the surveys of
 * these hosts.  No entry is NULL, even if the host lacks the volume.  The first
 * node is the one on this host, if there is one.  If a volume of a cluster has
 * one host, both nodes are the same.
 */
struct apply_volume {
  const char *name;
  const struct apply_host *hosts[CONF_NODES];
  const struct surveyed_volume *entries[CONF_NODES];
};

/* Reads the task of this KIND.  The caller clears the result. */
struct apply_task apply_read_task (enum task_kind kind);

/* The parts of a command that ends with a new pair.conf on all hosts. */

/* Reads pair.conf, the keys, and the task of an earlier command.  Returns false
 * after printing an error.
 */
bool apply_load (struct apply *apply, const char *peer_via);
/* Adds the other hosts of that pair.conf to the survey of apply->change. */
void apply_add_hosts (struct apply *apply);
/* Makes TEXT the pair.conf that all hosts will get.  Stores nothing.  Returns
 * false after printing an error.
 */
bool apply_use_pair (struct apply *apply, const char *text);
/* Compares the hosts with that file, and refuses what is not safe.  Changes
 * nothing.  This function and the next ones return the exit status.
 */
int apply_check (struct apply *apply);
/* The same, and shows the plan, and asks. */
int apply_preview (struct apply *apply, const struct command_line *line);
/* Has each host the pair.conf that apply_use_pair has replaced?  Otherwise, the
 * command would spread or undo another edit.  Returns the exit status.
 */
int apply_check_no_edits (struct apply *apply);
/* Checks again, and makes the hosts match. */
int apply_execute (struct apply *apply);
/* The same without another check. */
int apply_execute_checked (struct apply *apply);
/* Calls change_hosts for apply->change, and then clears APPLY. */
int apply_change (struct apply *apply, const struct command_line *line);
void apply_clear (struct apply *apply);
/* Resume the tasks TASK_APPLY and TASK_WITNESS.  Return the exit status. */
int apply_finish (const char *name);
int apply_finish_witness (const char *name);

/* ------------------------------------------------------------------- edit */

/* Returns the TEXT of PAIR with LINES[i] instead of pair->lines[i].  "" deletes
 * that line, and NULL keeps it.  The caller frees the result.
 */
char *edit_pair (const struct volume_conf *pair, const char *text,
                 const char *const lines[CONF_LINES_MAX]);
/* Returns the TEXT of CONF with the line SETTING in place of those with its
 * key.  "KEY=" only removes them.  The caller frees the result.
 */
char *edit_setting (const struct volume_conf *conf, const char *text,
                    const char *setting);
/* Parses TEXT as pair.conf.  Returns NULL after printing an error. */
struct volume_conf *edit_parse (const char *text);

/* ----------------------------------------------------------------- survey */

/* Compares this host with the files in REQUEST.  Changes nothing.  After
 * printing an error, returns a survey that does not exist.
 */
struct surveyed_host survey_host (const struct step_request *request);
#define SURVEY_FOREIGN "its nodes are not those of pair.conf"
/* Returns the entry of the volume NAME in SURVEY, which may not exist. */
const struct surveyed_volume *survey_volume (const struct surveyed_host *survey,
                                             const char *name);
/* Finds the nodes of the volume NAME in the latest surveys. */
struct apply_volume survey_find_nodes (const struct apply *apply,
                                       const char *name);
/* Does a setting of the node change that begins with START? */
bool survey_changes (const struct surveyed_volume *volume, const char *start);
bool survey_changes_arbiter (const struct surveyed_volume *volume);
/* Does the node of this entry need a restart? */
bool survey_needs_restart (const struct surveyed_volume *volume);
/* Must the proxy of VOLUME on HOST read its settings or its key again? */
bool survey_needs_reload (const struct apply *apply,
                          const struct apply_volume *volume,
                          const struct apply_host *host);
/* Does this host have one of the addresses of NODE? */
bool survey_has_address (const struct conf_node *node);
/* Returns a client of the etcd in CONF, or NULL with a message in ERROR. */
struct arbiter *survey_open_etcd (const struct volume_conf *conf, char *error,
                                  size_t size);
/* Returns NULL, or why this host cannot use the etcd in CONF.  The caller
 * frees the text.
 */
char *survey_etcd_problem (const struct volume_conf *conf);
/* Can this host use the etcd in CONF, if there is one?  Returns false after
 * printing an error.
 */
bool survey_check_etcd (const struct volume_conf *conf);

/* ---------------------------------------------------------------- preview */

/* Returns the volumes that the command works on: the id, or "", by name. */
struct pairs preview_volumes (const struct apply *apply);
/* Can the differences be applied safely?  Returns false after printing an
 * error.
 */
bool preview_check (const struct apply *apply);
/* Do the surveys show the same pair.conf and keys on each host?  Returns false
 * after printing an error.
 */
bool preview_check_same_files (const struct apply *apply);
/* The check for another arbiter, before pair.conf can name that arbiter. */
bool preview_check_connected (const struct apply *apply);
/* Prints the plan.  Returns false if there is nothing to change. */
bool preview_show (const struct apply *apply);
/* Prints who is retired, and what that means.  Returns false if nobody is. */
bool preview_show_retired (const struct change *change);
/* Sets the volumes that have only one copy in NAMES. */
void preview_add_single_copies (const struct apply *apply, struct flags *names);

/* ------------------------------------------------------------------ match */

/* Can two nodes not connect if they differ in this KEY=VALUE? */
bool match_needs_both (const char *setting);
struct plan_world match_describe (const struct apply *apply,
                                  const struct apply_volume *volume);
/* Do the surveys of all volumes leave any work for match_volume? */
bool match_is_needed (const struct apply *apply, const char *name);
/* Makes the volume NAME match pair.conf on both hosts, and waits for two
 * copies.  Returns false after printing an error.  Sets *STOPS_JOB if that
 * error may occur for other volumes too.
 */
bool match_volume (struct apply *apply, const char *name, bool *stops_job);

/* -------------------------------------------------------------- instances */

/* Installs a new instance, and stores its file on both hosts.  Returns false
 * after printing an error.  If instance->path is set, the caller finally calls
 * instance_undo, also after a success.
 */
bool instance_install (struct apply *apply, const char *destination,
                       struct instance *instance);
/* The same with a member on each of the first hosts of APPLY. */
bool instance_install_on_hosts (struct apply *apply, struct instance *instance);
/* Makes INSTANCE, which may be NULL, the etcd in the next pair.conf.  Returns
 * false after printing an error.
 */
bool instance_use (struct apply *apply, const struct instance *instance);
/* Ends the task (task.h) of instance_install.  First removes the instance ID,
 * unless pair.conf names it or is about to.  Returns false after printing an
 * error.
 */
bool instance_undo (struct apply *apply, const char *id);
/* Removes the instances that no configuration names.  Call this only if all
 * nodes match pair.conf, or with ONLY_INCOMPLETE.  Returns false after printing
 * an error.
 */
bool instance_remove_unused (struct apply *apply, bool only_incomplete);

/* --------------------------------------------------------------- new etcd */

/* Does the node of this entry in a survey use another etcd than it should? */
bool new_etcd_is_pending (const struct surveyed_volume *volume);
/* Is that true for the node of either host? */
bool new_etcd_any_is_pending (const struct apply_volume *volume);
/* Calls apply->leave_etcd, if VOLUME may need that. */
bool new_etcd_leave_previous (struct apply *apply,
                              const struct apply_volume *volume,
                              bool *has_left);
/* Reserves the keys of those volumes in NAMES that move to another etcd.  Call
 * this before pair.conf is stored.  The functions that return a bool return
 * false after printing an error.
 */
bool new_etcd_reserve (const struct apply *apply, struct pairs names);
/* Ends the reservation.  No node of the volume may use the previous etcd. */
bool new_etcd_release (const struct apply *apply,
                       const struct apply_volume *volume);
/* The same for each of NAMES, but ignores failures. */
void new_etcd_release_each (const struct apply *apply, struct strings names);
/* Waits until the nodes have written the keys of the volumes in NAMES.  Without
 * its key, a node cannot continue alone.
 */
bool new_etcd_wait_for_keys (const struct apply *apply, struct pairs names);

/* ------------------------------------------------------------------- step */

/* Sends REQUEST to HOST.  Returns false after printing an error. */
bool step_run (struct apply *apply, const struct apply_host *host,
               struct step_request request);
/* The same for this host, and then for the others. */
bool step_run_all (struct apply *apply, struct step_request request);
/* The same outside of "duetctl apply".  PEER is NULL if there is one host. */
bool step_run_on_nodes (const char *via, const struct conf_node *peer,
                        struct step_request request);
/* Replaces the surveys of all hosts, for VOLUME, or for all if it is NULL.
 * The hosts work at the same time.  Returns false after printing an error.
 */
bool step_survey (struct apply *apply, const char *volume);
/* In a cluster, ends the tasks of interrupted commands on the other hosts.
 * This command does their work.  Returns false after printing an error.
 */
bool step_replace_tasks (struct apply *apply);
/* The handler of each step that another host has sent. */
int step_answer (struct step_request *request);

/* ----------------------------------------------------------- shared files */

/* Is this line the path of a key file that is the same on both hosts? */
bool shared_files_is_key (const struct conf_line *line);
/* Like conf_files_text, but refuses a file that is not in UTF-8.  It could not
 * be sent to another host.
 */
char *shared_files_text (const char *path);
/* Reads pair.conf, and the shared keys of the pair and of its volumes.  They
 * replace the content of FILES.  Returns false after printing an error.
 */
bool shared_files_read (const struct volume_conf *pair, struct pairs *files);
/* Makes the stored versions of FILES durable, because a user may have just
 * edited them.  Returns false after printing an error.
 */
bool shared_files_commit (struct pairs files);

/* Writes COUNT random bytes, at most 32, to HEX in hexadecimal. */
void shared_files_random_hex (char *hex, size_t count);
/* Returns the line of a key file with a new random key for the user NAME.  The
 * caller frees it.
 */
char *shared_files_new_key (const char *name);
/* Replaces the pair's keys in apply->files by new ones. */
void shared_files_replace_keys (struct apply *apply);
/* Returns a name that no older key has.  The caller frees it. */
char *shared_files_new_key_name (void);
/* Moves the keys in apply->files one stage towards apply->key_name.  The stages
 * are: accept the new key, use it, and delete the old keys.  A node can connect
 * to a peer that is one stage behind.  Returns a description of the new stage,
 * or NULL if the keys have reached the last stage.
 */
const char *shared_files_advance_keys (struct apply *apply);

#endif /* DUET_DUETCTL_APPLY_H */
