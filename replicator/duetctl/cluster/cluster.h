/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster.h: three to eight hosts.  A record in etcd says which two of them
 * have each volume.  A command changes the record in one transaction, and each
 * host then makes its own files match.  README.md lists the files, and
 * docs/dev/disk-format.md has the keys of the record.
 *
 * A host is the text of its id.  A volume is the text of its key in the record.
 * A function that returns false or NULL has printed an error, unless it only
 * looks something up.
 */
#ifndef DUET_DUETCTL_CLUSTER_H
#define DUET_DUETCTL_CLUSTER_H

#include "duetctl/decide/place.h"
#include "duetctl/host/files.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/record/cluster-record.h"
#include "duetctl/volume/volumes.h"
#include "gateway.h"
#include "health/world-parse.h"
#include "replies.h"

VECTOR (advice_list, struct advice *);

struct cluster {
  struct volume_conf *pair;
  struct etcd *etcd;
  char me[ID_TEXT];
  struct cluster_record record;   /* it does not exist if a read has failed */
  unsigned reads;                 /* counts how often that was replaced */
  struct reports reports;         /* a host without one is away */
  char revision[GATEWAY_NUMBER];  /* of the record's key in etcd */
  char lease[GATEWAY_NUMBER];     /* of this host's report in etcd, or "" */
  struct place_view view;         /* see view_build */
  struct strings changed;         /* see sync_changes; none: all volumes */
  struct pairs errors;            /* of sync_volumes, by volume */
  struct advice_list advice;      /* for each of these errors */
  struct gateway_members members; /* of etcd, if members.c has listed them */
  struct counts logins; /* by host: the result of calls_confirm_host */
};

#define CLEANUP_CLUSTER __attribute__ ((cleanup (cluster_close)))

#define cluster_entry(cluster, key) \
  cluster_record_entry (&(cluster)->record, key)
/* For a change.  Returns NULL if there is no such volume. */
#define cluster_find_entry(cluster, text) \
  ((struct cluster_entry *) vector_find ((cluster)->record.volumes, key, text))

#define cluster_host(cluster, id) cluster_record_host (&(cluster)->record, id)

#define cluster_host_name(cluster, id) (cluster_host (cluster, id)->name)

#define cluster_report_of(cluster, host) reported_by ((cluster)->reports, host)
#define cluster_has_report(cluster, host) \
  (cluster_report_of (cluster, host)->exists)
/* Does the present sync leave out the volume KEY? */
#define cluster_skips(cluster, key) \
  ((cluster)->changed.count > 0 && !lists_has_text ((cluster)->changed, key))
enum { FIRST_SERIAL = 1 }; /* of a new volume */

/* ------------------------------------------------------------------ store.c */

/* Does this host's pair.conf describe a cluster? */
bool cluster_exists (void);
/* Takes PAIR, and prepares the connection to its etcd, or only to URLS. */
bool cluster_connect (struct cluster *cluster, struct volume_conf *pair,
                      const char *urls);
/* Reads the record and the reports.  Earlier pointers into them become invalid,
 * as with cluster_update.
 */
bool cluster_read (struct cluster *cluster);
#define cluster_open(cluster)                                  \
  (cluster_connect (cluster, conf_files_read_pair (), NULL) && \
   cluster_read (cluster))
/* The exit status after that has failed. */
#define cluster_open_status(cluster) \
  ((cluster)->etcd != NULL ? EXIT_UNREACHABLE : EXIT_REFUSED)

/* Does the member of etcd at URLS send the record?  URLS may be NULL.  Prints
 * no error.
 */
bool cluster_answers_at (const char *urls);
void cluster_close (struct cluster *cluster);
/* Calls EDIT on the newest record, which already has its next revision, and
 * stores the result.  EDIT may be called again if another host was faster.
 */
bool cluster_update (struct cluster *cluster,
                     bool (*edit) (struct cluster *, void *), void *argument);
/* Returns the advice for a record that is frozen. */
struct advice *cluster_advise_unfinished (const struct cluster *cluster);
/* etcd may have been down or full when a command froze this host's copy of the
 * record.  Freezes it there too, because the next etcd would undo any change.
 */
void cluster_repeat_freeze (struct cluster *cluster);
/* Stores the first RECORD in a new etcd. */
bool cluster_seed (struct cluster *cluster,
                   const struct cluster_record *record);
/* Puts a copy of this host's REPORT among cluster->reports. */
void cluster_note_report (struct cluster *cluster, const struct report *report);
/* Also stores it in etcd, where it expires unless it is renewed. */
bool cluster_report (struct cluster *cluster, struct report *report);
/* Sets what the key of the volume with this metadata ID says. */
void cluster_read_generation (struct cluster *cluster, const char *id,
                              struct place_generation *generation);

/* ------------------------------------------------------------------- view.c */

/* Returns the name and the state of HOST, for the planners and the saved view.
 * The result borrows its texts from the record.
 */
struct world_host view_describe_host (const struct cluster *cluster,
                                      const struct cluster_host *host);
/* Converts the record and the reports to cluster->view, and returns that. */
struct place_view *view_build (struct cluster *cluster);
/* Returns a cluster that shares all with CLUSTER but its view. */
struct cluster view_borrow (const struct cluster *cluster);
void view_free (struct cluster *borrowed);
#define CLEANUP_VIEW __attribute__ ((cleanup (view_free)))
/* Returns the volume KEY in VIEW, or NULL. */
struct place_volume *view_find_key (const struct place_view *view,
                                    const char *key);
/* Calls view_build, and returns the volume KEY in it, or NULL. */
struct place_volume *view_volume (struct cluster *cluster, const char *key);
/* Does this host have the volume KEY under the name that the record has? */
bool view_has_name (const struct cluster *cluster, const char *key);
/* The pool that the record has for this host's copy of ENTRY, and the data file
 * for NAME there.  The caller frees the latter.
 */
#define view_own_pool(cluster, entry) \
  cluster_record_pool_on (entry, (cluster)->me)
#define view_own_file(cluster, entry, name) \
  volume_file_in_pool (name, (cluster)->pair, view_own_pool (cluster, entry))
/* Has the node of CONF the copy that the record names for this host? */
bool view_keeps_copy (const struct cluster *cluster,
                      const struct cluster_entry *entry,
                      const struct volume_conf *conf);
/* Returns rebuild-after= of pair.conf, or its default. */
uint64_t view_rebuild_after_ms (const struct cluster *cluster);
/* Returns the index of POOL in the view.  No host has the pool 0. */
unsigned view_pool_index (const struct cluster *cluster, const char *pool);
/* Returns the pool that a further copy of VOLUME gets now. */
const char *view_pool (const struct cluster *cluster,
                       const struct place_volume *volume);
/* Lets further copies of VOLUME go to POOL.  WANTED is that of a job, or "". */
void view_set_pool (const struct cluster *cluster, struct place_volume *volume,
                    const char *pool, const char *wanted);
/* Describes a volume without copies. */
struct place_volume view_new_volume (const struct cluster *cluster,
                                     const char *name, const char *pool);
/* Convert between a host and its index, which may be NO_HOST for "". */
int view_index (const struct cluster *cluster, const char *host);
const char *view_host (const struct cluster *cluster, int index);
#define view_name(cluster, index) \
  cluster_host_name (cluster, view_host (cluster, index))
/* Returns the index of the host NAME, or NO_HOST after printing an error. */
int view_find_host (const struct cluster *cluster, const char *name);
/* Returns a host in the placement= of CONF that the record lacks, or NULL. */
const char *view_find_removed_host (const struct cluster *cluster,
                                    const struct volume_conf *conf);
/* Copies the key of the volume NAME to KEY, if there is one. */
bool view_find_volume (const struct cluster *cluster, const char *name,
                       char key[ID_TEXT]);
/* Returns what HOST reports about its node of the present placement.  That may
 * not exist.
 */
const struct reported_copy *view_copy (const struct cluster *cluster,
                                       const char *key, const char *host);
/* Checks with the gate that the copy of VOLUME may leave the host FROM. */
bool view_check_move (const struct cluster *cluster,
                      const struct place_volume *volume, int from);
/* Says why HOST cannot get the copy of VOLUME on FROM, without any name. */
const char *view_explain_refusal (const struct cluster *cluster,
                                  const struct place_volume *volume, int from,
                                  int host);
/* Checks the host WANTED for a copy of VOLUME, or chooses one if it is NO_HOST.
 * FROM is as for place_choose.  Returns the host, or NO_HOST after printing the
 * reasons.
 */
int view_choose (const struct cluster *cluster,
                 const struct place_volume *volume, int from, int wanted);

/* ----------------------------------------------------------------- report.c */

/* Reports this host's pools and nodes.  The caller holds sync_lock. */
bool report_send (struct cluster *cluster);
/* Saves what the scheduled run has found since it read the record's REVISION,
 * for the next reports.
 */
void report_findings (const struct cluster *cluster,
                      const struct findings *findings, uint64_t revision);
/* Saves that the record could not be read, with the FINDINGS that say why. */
void report_failure (const struct findings *findings);
/* Saves what the list, the page and the mail show of the other hosts. */
void report_publish (const struct cluster *cluster);
/* Renews the saved VIEW of a cluster with new reports.  Prints no error. */
void report_refresh (struct saved_view *view);
/* Returns the record from etcd, or else this host's copy.  In a pair, it does
 * not exist.  Prints no error.
 */
struct cluster_record report_newest_record (void);
/* Returns the name, id, state and number of copies of each host. */
struct view_hosts report_hosts (const struct cluster *cluster);
/* Returns the host whose node knows most about the volume KEY, or "". */
const char *report_best_host (const struct cluster *cluster, const char *key);
/* Returns the saved state of POOL for each host, this one first. */
struct pool_hosts report_pool (const struct world_sources *sources,
                               const char *pool);
/* Return or print the saved spares of all hosts. */
struct reported_spares report_saved_spares (const struct saved_view *view);
void report_show_spares (const struct saved_view *view);

/* --------------------------------------------------------------- job-list.c */

/* Returns the running jobs, as in health/view.h. */
struct view_jobs job_list_build (const struct cluster *cluster);
/* Marks the jobs of VIEW that have not advanced for a minute.  BEFORE is the
 * previous view.
 */
void job_list_mark_stuck (struct saved_view *view,
                          const struct saved_view *before, uint64_t now_ms);

/* ------------------------------------------------------------- etcd-check.c */

/* Tests each member of etcd on each path, and adds to FINDINGS.  Saves the
 * result for the page, together with IS_WRITABLE.
 */
void etcd_check_members (const struct cluster *cluster, bool is_writable,
                         struct findings *findings);
/* Returns the names of the members that this host cannot reach on any path. */
struct strings etcd_check_list_unreachable (const struct cluster *cluster);
/* Adds to FINDINGS if etcd answers reads but refuses writes. */
void etcd_check_writes (const struct cluster *cluster,
                        struct findings *findings);

/* ------------------------------------------------------------------ calls.c */

const struct conf_node *calls_node (const struct cluster *cluster,
                                    const char *host);
/* The report of a host outlasts it by some seconds.  If HOST does not answer,
 * it counts as away in cluster->view.  Returns true if it is up.
 */
bool calls_confirm_host (struct cluster *cluster, int host);
/* Returns false after printing an error if pair.conf lacks HOST. */
bool calls_check_host (const struct cluster *cluster, int host);
/* Sends REQUEST to NODE, which may be this host. */
bool calls_ask (const struct volume_conf *pair, const struct conf_node *node,
                const struct request *request, struct schema_ref answer);
/* Lets all hosts that answer follow the record, and reads their new reports.
 * KEY is the volume that the command changes, or "" for all.  Prints the error
 * of each host with that volume.  Returns false if such a host has a part in
 * the volume: it has a copy, or runs the command.
 */
bool calls_sync_all (struct cluster *cluster, const char *key);
/* If etcd does not answer: takes the names from the newest record that a host
 * has stored.  If no other host answers either, the names expire.
 */
void calls_confirm_names (const struct cluster *cluster);

/* ------------------------------------------------------------ known-names.c */

/* Lets the proxies start that have the same name in RECORD. */
void known_names_save (const struct cluster_record *record);
/* Lets new clients wait for the next known_names_save. */
void known_names_expire (void);
/* Waits until a new client may use the volume that has this NAME here. */
bool known_names_await (const char *name, uint64_t until_ms);

/* ---------------------------------------------------------------- restart.c */

struct command;

/* If the node of NAME runs, checks that it could start again with the
 * VOLUME.conf TEXT, or with its present one if TEXT is NULL.
 */
bool restart_check (const char *name, const char *text);
/* The same before the node stops.  Until restart_end of NEXT_NAME, the node of
 * that name starts with the applied settings of NAME.
 */
bool restart_prepare (const char *name, const char *next_name,
                      const char *text);
/* The same for a restart with the etcd of COMMAND, which is from the files. */
bool restart_prepare_etcd (const char *name, const struct command *command);
void restart_end (const char *name);
/* For duet-start: changes the node's COMMAND after restart_prepare. */
void restart_use_applied (const char *name, struct command *command);
/* Returns the APPLIED command line, with the peer and the name of FRESH. */
struct strings restart_merge (struct strings applied, struct strings fresh,
                              bool is_renamed);
/* Returns the APPLIED command line with the etcd of FRESH.  If the host has new
 * addresses, returns FRESH.
 */
struct strings restart_change_etcd (struct strings applied,
                                    struct strings fresh);
/* Returns the VOLUME.conf of NAME for a new peer: without placement=, and
 * without edits that the node does not use.  The caller frees it.
 */
char *restart_applied_text (const char *name);

/* ------------------------------------------------------------- copy-files.c */

/* The files of a copy that no node uses are called KEY-SERIAL.KIND.  The kind
 * COPY_NEW is in files.h.
 */
#define COPY_SUPERSEDED "superseded"
#define copy_spare_path(pair, pool, key, serial, kind)                      \
  files_text ("%s/%s-%" PRIu64 "." kind,                                    \
              pools_data_folder (pair, pool, (char[POOL_PATH]){ "" }), key, \
              serial)

/* Renames the data file FROM with its metadata and snapshots, if they exist. */
bool copy_files_rename (const char *from, const char *to);
/* The same, but refuses to replace a file. */
bool copy_files_rename_new (const char *from, const char *to);
bool copy_files_exist (const char *file);
/* A process locks the volume KEY while it creates or moves a copy on this host.
 * Returns the file, or NULL without a message if it is locked.
 */
FILE *copy_files_lock (const char *key);
bool copy_files_is_locked (const char *key);

/* ------------------------------------------------------------ pool-return.c */

/* Must this host leave its files in POOL as they are, until that is back? */
bool pool_return_must_wait (const struct volume_conf *pair, const char *pool);
/* Renames the files that this host has left in pools that are back.  Calls
 * sync_note_error for each failure.
 */
void pool_return_files (struct cluster *cluster);

/* ------------------------------------------------------------------- sync.c */

/* Do the files of a move still have to take the name of the volume NAME?  A
 * node must not start before that, because they would replace its own files.
 */
bool sync_awaits_files (const char *name, const struct volume_conf *conf);
/* Hold this lock for the following functions.  Returns like task_lock. */
int sync_lock (void);
/* Makes this host match cluster->record.  Sets cluster->errors. */
void sync_volumes (struct cluster *cluster);
/* Stores the collected messages as the error of the volume KEY. */
void sync_note_error (struct cluster *cluster, const char *key);
void sync_note_forget (struct cluster *cluster);
/* Notes that the units of NAME have yet to match its VOLUME.conf. */
bool sync_note_task (const char *name);
/* Writes NAME.conf for KEY, with a placement= for HOSTS and SERIAL. */
bool sync_write_conf (const struct cluster *cluster, const char *key,
                      const char *name, struct counts hosts, uint64_t serial);
/* Calls restart_prepare for the file that sync_write_conf would write. */
bool sync_prepare_restart (const struct cluster *cluster, const char *key,
                           struct counts hosts, uint64_t serial);
/* Takes the lock, reads the record, follows it, and reports.  The errors of
 * single volumes are in cluster->errors, and are no failure.
 */
bool sync_host (struct cluster *cluster);
/* The same for a command that changes the volume KEY, or all if KEY is "".
 * Leaves the volumes to the timer whose entries this host has seen before.
 */
bool sync_changes (struct cluster *cluster, const char *key);
/* Like sync_host, for "duetctl finish".  Returns the exit status. */
int sync_finish (const char *name);

/* ---------------------------------------------------------------- replace.c */

struct queue_claim;

/* The copy of the volume KEY on one host is replaced by one on another host,
 * or in another pool.
 */
struct replacement {
  char key[ID_TEXT];
  int from, to;                    /* "to" may be NO_HOST until replace_begin */
  uint64_t serial;                 /* set by replace_begin */
  uint64_t paused;                 /* see place_may_commit */
  const struct queue_claim *claim; /* for replace_begin */
};

/* Reserves the room, and notes the change in the record. */
bool replace_begin (struct cluster *cluster, struct replacement *change);
/* After that: names the new host, with the pool if that is another one.  The
 * caller frees the text.
 */
char *replace_name_target (const struct cluster *cluster,
                           const struct replacement *change);
/* On the host that keeps its copy: restarts the node for its new peer, and
 * changes the record.  The caller holds sync_lock.
 */
bool replace_commit (struct cluster *cluster, struct replacement *change);
/* Both steps for a copy that starts empty. */
bool replace_rebuild (struct cluster *cluster, struct replacement *change);
/* The same for the lost copy of CLAIM, on the best host.  Does not wait for the
 * resync.
 */
bool replace_lost_copy (struct cluster *cluster,
                        const struct queue_claim *claim);

/* Queues the rebuilds that are due on this host, or adds to FINDINGS why not.
 */
void replace_queue_rebuilds (struct cluster *cluster,
                             struct findings *findings);

/* ------------------------------------------------------- move.c, transfer.c */

#define MOVE_SNAPSHOT "move.round-"

/* For the timer: has the snapshots of a move deleted that a restore has brought
 * back.  May lose cluster->record, like cluster_update.
 */
void move_snapshots_check (struct cluster *cluster);

struct transfer;

struct transfer *transfer_open (const struct cluster *cluster,
                                const struct replacement *change);
/* Sends the RANGES of the data, or all of it if they are NULL, and the changed
 * files of snapshots.  Returns when they are durable.  The last round, after
 * the node has stopped, also sends the metadata.
 */
bool transfer_round (struct transfer *transfer,
                     const struct byte_ranges *ranges, bool is_last);
void transfer_close (struct transfer *transfer);
/* The other end, on standard input and output. */
bool transfer_receive (const char *file);

/* ---------------------------------------------------------------- volumes.c */

/* Does the command for the volume NAME belong to a cluster's record? */
bool cluster_has_volume (const struct volume_request *request);
/* Creates, renames or deletes it.  Returns the exit status. */
int cluster_change_volume (const struct volume_request *request);

/* -------------------------------------------------------------------- use.c */

struct takeover_request;
struct takeover_result;

/* Follows the record before a guest starts, because NAME may have passed to
 * another volume.  Returns an exit status.
 */
int use_confirm_name (const char *name);
/* The same before a command, for those of NAMES that belong to a cluster. */
int use_confirm_names (struct strings names);
/* What takeover_run is for a pair. */
int use_volume (const struct takeover_request *request, const char *name,
                struct takeover_result *result);

/* ------------------------------------------------------------- etcd-hosts.c */

struct apply;

/* The work of each change of hosts.  Gives all hosts the pair.conf TEXT, and a
 * new etcd if the present one does not fit them.  A copy on any other host is
 * given up if GIVES_UP is true.  Returns the exit status.
 */
int etcd_hosts_apply (struct apply *apply, const char *text, bool gives_up);
/* Returns the newest record that etcd or a host of APPLY has.  For a pair, it
 * is made from the survey.  Refuses volumes that could not move to a new etcd.
 * The record then does not exist.
 */
struct cluster_record etcd_hosts_find_record (struct apply *apply);
bool etcd_hosts_is_member (const struct cluster *cluster, const char *host);
/* Is HOST a member of etcd that answers? */
bool etcd_hosts_is_working (const struct cluster *cluster, const char *host);
/* Does this host's member of etcd answer, if there is one? */
bool etcd_hosts_is_back (const struct cluster *cluster);
/* Adds to FINDINGS if etcd would not survive the loss of a host. */
void etcd_hosts_check (const struct cluster *cluster,
                       struct findings *findings);

#endif /* DUET_DUETCTL_CLUSTER_H */
