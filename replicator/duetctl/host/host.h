/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host.h: this host: its volumes, files and units, and its nodes.
 */
#ifndef DUET_DUETCTL_HOST_H
#define DUET_DUETCTL_HOST_H

#include "base/host-names.h"
#include "conf/nodes.h"
#include "conf/volumes.h"
#include "duetctl/output/output.h"
#include "duetctl/run/remote.h"
#include "health/items.h"
#include "flags.h"

/* ---------------------------------------------------------------- volumes.c */

/* If this machine has exactly one volume, returns its name, else NULL.  The
 * caller frees the result.
 */
char *volume_only_name (void);
/* Does a volume of this name have a configuration file here? */
bool is_volume (const char *name);
/* Like is_volume, but returns false after printing an error. */
bool volume_check_exists (const char *name);
/* For a command that means this host's copy.  If a cluster's volume has none
 * here, names its hosts in an error, and returns false.
 */
bool volume_check_copy (const char *name);
/* Can this user read the folder of the volumes?  Returns false after printing
 * an error.
 */
bool volumes_check_access (void);
/* Reports that WORD is not a volume, and suggests a similar name. */
void volume_report_missing (const char *word);

/* Does this machine have more than one volume? */
bool volumes_are_several (void);
/* Finds the volumes of this machine.  Returns false after printing an error. */
bool volumes_list (struct volumes *volumes);
/* Returns the content of NAME.conf, or NULL if it is missing or invalid. */
struct volume_conf *volume_read_conf (const char *name);
/* Returns the status of the volume's node on this machine.  It does not
 * exist if the node does not answer.  CONF may be NULL.
 */
struct node_status volume_ask_status (const char *name,
                                      const struct volume_conf *conf);
/* Returns the peer of this machine in CONF, or NULL if there is none.  CONF may
 * be NULL.
 */
const struct conf_node *volume_other_node (const struct volume_conf *conf);
/* Returns the node after PREVIOUS, or the first one, but never this machine's.
 * Returns NULL at the end, or if CONF is NULL or lacks this machine.
 */
const struct conf_node *volume_next_other (const struct volume_conf *conf,
                                           const struct conf_node *previous);
#define volume_foreach_other(node, conf)    \
  for (const struct conf_node *node = NULL; \
       (node = volume_next_other (conf, node)) != NULL;)
/* Returns the node of CONF on the host NAME, or NULL. */
const struct conf_node *volume_find_node (const struct volume_conf *conf,
                                          const char *name);
/* Returns the peer-via= of the cluster that CONF describes or belongs to. */
const char *volume_via (const struct volume_conf *conf);
/* Does PEER have the volume NAME?  Returns FALLBACK if it sends no list. */
bool volume_is_on_peer (const char *via, const struct conf_node *peer,
                        const char *name, bool fallback);

/* ----------------------------------------------------------------- guests.c */

#define GUESTS_FOLDERS  "/etc/pve/nodes/*/{qemu-server,lxc}"
#define GUESTS_STORAGES "/etc/pve/storage.cfg"

struct guest_disk {
  const char *name, *pool;
  uint64_t guest; /* that uses it */
};

VECTOR (guest_disks, struct guest_disk);
SCHEMA_DECLARE (guest_disks);

/* Reads the configurations of Proxmox VE's guests, for guests_user_of. */
struct guest_disks guests_read (void);
/* Returns the name of each guest, by its number. */
struct pairs guests_read_names (void);
/* Returns the guest that uses VOLUME, or else its owner, or 0. */
unsigned guests_user_of (struct guest_disks disks, const char *volume);

/* ------------------------------------------------------------------ names.c */

/* Can a volume get this name?  Returns false after printing an error. */
bool names_check_new (const char *name);
/* Returns the number of the Proxmox VE guest that owns the disk NAME, or 0. */
unsigned names_guest (const char *name);
/* In Proxmox VE, the linked clone vm-101-disk-0.base-100-disk-0 reads the
 * template base-100-disk-0.  Returns that name, or NULL for any other volume.
 */
const char *names_template (const char *name);
/* Is HOST the HOLDER that a node reports?  Nodes shorten long names. */
bool names_is_holder (const char *host, const char *holder);

/* ------------------------------------------------------------- conf-files.c */

/* Read NAME.conf or pair.conf.  Return NULL after printing an error. */
struct volume_conf *conf_files_read (const char *name);
struct volume_conf *conf_files_read_pair (void);
/* Checks that no line of CONF belongs into another file, such as file= in
 * pair.conf.  Returns false after printing an error.
 */
bool conf_files_check_places (const struct volume_conf *conf);
/* Returns the text of the file PATH, which the caller frees, or NULL if it
 * cannot be read.
 */
char *conf_files_text (const char *path);
/* Gives the file PATH the content TEXT, durably.  A file that has this content
 * keeps its timestamp.  Returns false after printing an error.
 */
bool conf_files_write (const char *path, const char *text);

/* ------------------------------------------------------------ conf-access.c */

/* Can the services read CONF, its pair.conf and its keys, and write its other
 * paths?  The paths that are set in IGNORED are not checked.  Returns false
 * after printing an error.
 */
bool conf_access_check (const struct volume_conf *conf, struct flags ignored);

/* ------------------------------------------------------------------ ports.c */

enum { NUMBER_MAX = 999 };

/* Checks the ports that the volume NAME would get with the port offset NUMBER.
 * Returns one that another volume or a program uses on this node, or 0 if all
 * are free.  PAIR is pair.conf, or the file of an existing volume.
 */
unsigned ports_find_taken (const struct volumes *volumes, const char *name,
                           const struct volume_conf *pair, long number);
/* Looks up a base port in PAIR, and returns that port plus NUMBER.  KEY selects
 * the port: "link-port", "nbd-port", "http" or "proxy-http".  Returns 0 if KEY
 * is not set.
 */
unsigned ports_of_number (const struct volume_conf *pair, const char *key,
                          long number);

/* ------------------------------------------------------------------ units.c */

/* Start and stop the units of the volume on this node: the node, the proxy, and
 * the socket of the proxy.  units_start returns the exit status.  If the node
 * may still run, units_stop prints an error and returns false.
 */
int units_start (const char *name);
bool units_stop (const char *name);
/* Disables and stops only the node.  Reloads the proxy, if it runs.  Both
 * return false after printing an error.
 */
bool units_stop_node (const char *name);
bool units_reload_proxy (const char *name);
/* The same after a restart of a node, which may not serve at once. */
bool units_reload_proxy_patiently (const char *name);
/* Stops the node, which stays enabled.  Returns false after printing an error.
 */
bool units_halt_node (const char *name);
/* Enables or disables up to four UNITS durably.  The list may begin with an
 * option of systemctl, and ends with NULL.  No other code may run "systemctl
 * enable" or "disable".  Returns false after printing an error.
 */
bool units_set_enabled (const char *const *units, bool enabled);
bool units_has_systemd (void);
/* Starts duet-status.service if pair.conf has host-http=.  Ignores errors. */
void units_start_page (void);
bool units_is_enabled (const char *unit);
bool units_are_enabled (const char *name);
/* Runs "systemctl VERB" for the volume's PROGRAM, which is "duet" or
 * "duetproxy".  Returns false after printing an error.
 */
bool units_run_job (const char *verb, const char *program, const char *name);
/* Returns false after printing an error if a stop of the volume's node could
 * lose a deleted file that it has open.  units_run_job checks this too.
 */
bool units_may_stop_node (const char *name);
/* Starts the volume's proxy and its socket.  If a client made the socket start
 * the proxy, that job could wait for the client's own unit.  Returns false
 * after printing an error.
 */
bool units_start_proxy (const char *name);
/* Is this host shutting down? */
bool units_is_shutdown (void);
bool units_is_active (const char *unit);
/* Both return false after printing an error. */
bool units_start_if_inactive (const char *unit);
bool units_stop_if_active (const char *unit);
/* Returns the process id of the volume's PROGRAM, or 0 if it does not run. */
long units_main_pid (const char *program, const char *name);
/* Is the node of the volume NAME connected to its peer? */
bool units_is_connected (const char *name);

/* ------------------------------------------------------------- nbd-device.c */

#define DEVICES "/sys/block"

struct driver;

/* Returns false after printing an error. */
bool nbd_device_open_driver (struct driver *driver);
/* Returns the device of VOLUME, which the caller frees, or NULL.  Asks the
 * kernel, because udev updates the symlinks in /dev/duet later.
 */
char *nbd_device_path (const char *volume);
/* Checks that the device of VOLUME, if there is one, was not detached by force.
 * Returns false after printing an error.
 */
bool nbd_device_check_usable (const char *volume);
/* Removes the device of VOLUME; with FORCE, even if it is in use.  Returns the
 * exit status.  If there is no device, returns EXIT_NO_VOLUME silently.
 */
int nbd_device_detach (const char *volume, bool force);

/* -------------------------------------------------------------- find-node.c */

/* Returns the control socket of VOLUME's node on this machine.  If VOLUME is
 * NULL, finds the only node that runs here, and sets NAME.  The caller frees
 * the result.  Returns NULL after printing an error.
 */
char *find_node (const char *volume, char name[CONF_VOLUME]);
/* Like find_node, for a request that concerns the whole volume.  In a cluster,
 * a node of this host that is stopped or out of sync is passed over.
 */
char *find_node_current (const char *volume, char name[CONF_VOLUME]);
/* Like find_node, for the NODE of a cluster's volume, which may be on another
 * host.  If this host has no copy, find_node chooses one of these itself.
 */
char *find_node_on (const char *volume, const struct volume_conf *conf,
                    const struct conf_node *node);
/* Like volume_ask_status.  In a cluster, returns the status of the node that
 * serves, or else of any that answers.
 */
struct node_status find_node_status (const char *volume);
/* Like find_node, but also returns the socket of a node that is configured on
 * this machine and does not run yet.  If a cluster's volume has no copy here,
 * that socket does not exist: use find_node_status.
 */
char *find_future_node (const char *volume, char name[CONF_VOLUME]);

/* -------------------------------------------------------------------- ask.c */

/* Sends REQUEST to the node that listens on PATH, and parses its ANSWER, which
 * may be NO_STRUCT.  If there is none, prints an error.  A query has a time
 * limit.  A request that changes something cannot be withdrawn, so it waits as
 * long as ask_is_alive allows.  After a refusal, ANSWER is empty.
 */
struct node_result ask (const char *path, const struct node_request *request,
                        struct schema_ref answer);
/* Queries a node whose answer is late, and updates *ANSWERED_MS.  If the node
 * has been silent for LIMIT_SILENT_MS, prints an error and returns false.
 */
bool ask_is_alive (const char *path, uint64_t *answered_ms);
/* Like ask, but prints no message. */
struct node_result ask_quietly (const char *path,
                                const struct node_request *request,
                                struct schema_ref answer);
/* Call this after a node has refused a command.  If another node serves, tells
 * the user which one.
 */
void ask_report_primary (const char *path);
/* While ALLOWED, ask_check_answer is silent if a node refuses a request
 * because it is not primary.  The status is then ASK_NOT_PRIMARY.
 */
enum { ASK_NOT_PRIMARY = -2 };
void ask_allow_role_change (bool allowed);
bool ask_allows_role_change (void);
/* Prints the error of a refusal, and returns the exit status. */
int ask_check_answer (struct node_result result);
/* Both steps, with or without an answer. */
int ask_for (const char *path, const struct node_request *request,
             struct schema_ref answer);
int ask_to (const char *path, const struct node_request *request);
/* Like ask_for.  This is the only function that promotes by force, which can
 * lose the peer's writes.  The user must have given up the peer's copy, or the
 * peer must be fenced.  ANY_COPY is as for engine_promote.
 */
int ask_promote (const char *path, bool any_copy, struct schema_ref answer);
/* Like ask_for and ask_quietly.  *STATUS is the exit status. */
struct node_status ask_for_status (const char *path, int *status);
struct node_status ask_status_quietly (const char *path);
struct snapshot_list ask_snapshots_quietly (const char *path);
/* Returns the node's status, even if the node is slow.  Use this to follow a
 * command that the node has begun.  Sets *STATUS to the exit status.
 */
struct node_status ask_progress (const char *path, int *status);

/* ------------------------------------------------------------- ask-volume.c */

/* Like ask_for, for the node from find_node or find_node_current.  They return
 * false after printing an error.
 */
bool ask_volume (const char *volume, const struct node_request *request,
                 struct schema_ref answer);
bool ask_volume_current (const char *volume, const struct node_request *request,
                         struct schema_ref answer);
/* Calls ask_promote for the node from find_node. */
bool ask_volume_promote (const char *volume);

/* ------------------------------------------------------------- switchover.c */

/* Translates the value of --to=, which may be a host name, to "this", "peer" or
 * "other".  Returns NULL after printing an error.
 */
const char *switchover_target (const char *to, const struct node_status *node);
/* Like ask, for a switchover.  DONE may be NULL. */
struct node_result switchover_ask (const char *path, const char *to,
                                   bool end_plain, struct node_done *done);
/* Makes the node on PATH serve, for a resize or a rollback.  Returns the exit
 * status.
 */
int switchover_here (const char *path, const struct node_state *node);
/* If the nodes are in sync, moves the role to this one (HERE) or to its peer.
 * Repeats a refused request for a while.  Returns the exit status.
 */
int switchover_insist (const char *path, bool here);

/* ---------------------------------------------------------------- present.c */

/* Like ask_for_status, but if the peer is connected, it has sent a frame during
 * this call.  Use this if a command succeeds because of what the peer does.
 */
struct node_status present_status (const char *path, int *status);
/* The same for NODE, a status that has just been received.  Replaces it. */
void present_confirm (const char *path, struct node_status *node, int *status);

/* --------------------------------------------------------------- progress.c */

/* State of the progress line, which is shown only on a terminal.  The speed is
 * measured from "since_ms", when "from_bytes" were done.
 */
struct progress {
  uint64_t total_bytes, left_bytes; /* the caller of progress_show sets these */
  uint64_t since_ms, from_bytes, speed;
};
/* Measures the speed, and shows a bar with this NAME. */
void progress_show (struct progress *progress, const char *name);
/* Adds the state of a node to the step of output/waiting.h. */
void progress_note_waiting (const struct node_status *status);
/* Returns the estimated seconds until the end, or 0 if they are unknown. */
uint64_t progress_left_s (const struct progress *progress);
void progress_show_waiting (struct progress *progress,
                            const struct node_status *status);
/* Shows the progress until both copies are in sync, or until the link is lost.
 */
void progress_follow_resync (const char *path);

/* After progress_watch_interrupt, ctrl-C does not end the process at once.  The
 * next progress_check_interrupt prints MESSAGE and then ends the process.
 */
void progress_watch_interrupt (void);
void progress_check_interrupt (const char *message);

#endif /* DUET_DUETCTL_HOST_H */
