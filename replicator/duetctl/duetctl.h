/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duetctl.h: functions that most files of duetctl use.
 *
 *   duetctl.c         reads the command line
 *   commands.h        the table of all commands
 *   help.c            --help, and suggestions for misspelt commands
 *   complain.c        error messages
 *   ask.c             a request to a node
 *   find-node.c       the socket of a volume's node
 *   running-nodes.h   the nodes that run on this machine
 *   names.c           names of volumes and hosts
 *   switchover.c      a switchover, and its result
 *   all-volumes.c     commands with --all
 *   format.c          numbers as text
 *   progress.c        progress of the nodes while a command waits
 *   nbd-reader.h      a node as an NBD server, for backup and rollback
 *   qcow2.h           the files of backups
 *   volumes.h         commands for whole volumes
 *   server-command.h  the nbdkit that VOLUME.conf describes
 *
 * node-commands.c implements the commands that consist of a single request to a
 * node.  The remaining commands are in files named after them.  start.c also
 * implements duet-start.
 */
#ifndef DUET_DUETCTL_H
#define DUET_DUETCTL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "conf/conf.h"
#include "format/reasons.h"

/* Exit status; see duetctl(1). */
enum {
  EXIT_OK,
  EXIT_REFUSED,
  EXIT_USAGE,
  EXIT_UNREACHABLE,
  EXIT_TIMEOUT,
  EXIT_DIFFERENT,
  EXIT_TAKEN,
  EXIT_NO_VOLUME
};

enum { SIZE_TEXT = 32, HOLDER_TEXT = 128 };

/* Prints a message to the user on stderr. */
void complain (const char *format, ...) __attribute__ ((format (printf, 1, 2)));

/* From now on, each message begins with VOLUME, unless VOLUME is NULL. */
void complain_about (const char *volume);
/* While ON is true, no message is printed. */
void complain_silence (bool on);
/* While ON is true, messages are collected instead of printed.  complain_take
 * returns those since its last call, as a JSON string of one line.
 */
void complain_collect (bool on);
json_t *complain_take (void);
/* Explains why a connection to PATH has failed with the errno FAILED. */
void complain_connect (const char *path, int failed);

/* Sends REQUEST to the node that listens on PATH, and frees REQUEST.  Returns
 * the answer, or NULL after printing an error.  A query has a time limit.  A
 * request that changes something has none, because the node could still carry
 * it out after the limit.
 */
json_t *ask (const char *path, json_t *request);
/* Like ask, but prints no message. */
json_t *ask_quietly (const char *path, json_t *request);
/* Call this after a node has refused a command.  If another node serves, tells
 * the user which one.
 */
void ask_report_primary (const char *path);
/* Like ask, but a refusal is an error, too.  Sets *STATUS to the exit status.
 */
json_t *ask_and_check (const char *path, json_t *request, int *status);
/* The second half of ask_and_check.  Frees ANSWER if it is a refusal. */
json_t *ask_check_answer (json_t *answer, int *status);
/* Returns the node's status, however long the node takes.  Use this to follow a
 * command that the node has begun.  Sets *STATUS to the exit status.
 */
json_t *ask_progress (const char *path, int *status);

/* Translates the value of --to=, which may be a host name, to "this", "peer" or
 * "other".  NODE is the node's status.  Returns NULL after printing an error.
 */
const char *switchover_target (const char *to, const json_t *node);
/* Like ask, for a switchover. */
json_t *switchover_ask (const char *path, const char *to, bool end_plain);
/* Enlarges the volume whose primary listens on PATH, and waits for the end.
 * Returns the node's status if it has a result.  Sets the exit status.
 */
json_t *resize_volume (const char *path, uint64_t bytes, int *status);
/* Runs "duetctl take".  Returns the exit status. */
int take_volume (const char *volume, bool fence);
/* Runs "duetctl release", if this host is the holder and reaches a node that
 * serves.  Prints only errors.
 */
void take_release_if_held (const char *volume);

/* Do A and B name the same host?  Their domains are ignored. */
bool names_is_host (const char *a, const char *b);
/* Is HOST the HOLDER that a node reports?  Nodes shorten long names. */
bool names_is_holder (const char *host, const char *holder);

/* Returns the number at KEY, or 0 if KEY is missing.  Nodes of other versions
 * do not send all keys.
 */
uint64_t format_get_number (const json_t *object, const char *key);
/* Returns the number of connections of clients in a node's status.  Does not
 * count proxies that have no client.
 */
uint64_t format_get_connections (const json_t *status);

/* Returns the string at KEY, or "-" if KEY is missing. */
const char *format_get_text (const json_t *object, const char *key);
/* Does a node's STATUS show this REASON? */
bool format_has_reason (const json_t *status, enum reason reason);
/* Prints the strings of an array on one line. */
void format_names (FILE *out, const json_t *names);
/* Returns the name of the node with this ID.  Returns the ID if the name is
 * unknown.
 */
const char *format_node_name (const json_t *status, const char *id);
/* Reads the progress of the resync, in bytes, from the STATUS of either node.
 * Returns false if no resync runs, or if its progress is unknown.
 */
bool format_get_resync (const json_t *status, uint64_t *done, uint64_t *total);
/* These functions format a value in BUFFER and return it: a size in binary
 * units, a duration such as "1.5 ms", or a remaining time such as "1:05:00".
 */
const char *format_size (uint64_t bytes, char buffer[SIZE_TEXT]);
const char *format_duration (uint64_t us, char buffer[SIZE_TEXT]);
const char *format_clock (uint64_t seconds, char buffer[SIZE_TEXT]);
/* Formats a Unix time as local "YYYY-MM-DD HH:MM". */
const char *format_date (uint64_t seconds, char buffer[SIZE_TEXT]);
/* Describes which host may write to a volume with clients=one, and since when.
 * Also names the fenced host, if there is one.
 */
const char *format_holder (const json_t *holder, char buffer[HOLDER_TEXT]);

/* Returns the control socket of VOLUME's node on this machine.  If VOLUME is
 * NULL, finds the only node that runs here, and sets NAME.  The caller frees
 * the result.  Returns NULL after printing an error.
 */
char *find_node (const char *volume, char name[CONF_VOLUME]);
/* Like find_node, but also returns the socket of a node that is configured on
 * this machine and does not run yet.
 */
char *find_future_node (const char *volume, char name[CONF_VOLUME]);
/* If this machine has exactly one volume, returns its name, else NULL.  The
 * caller frees the result.
 */
char *volume_only_name (void);
/* Does a volume of this name have a configuration file here? */
bool is_volume (const char *name);
/* Can this user read the folder of the volumes?  Returns false after printing
 * an error.
 */
bool check_access (void);
/* Reports that WORD is not a volume, and suggests a similar name. */
void volume_report_missing (const char *word);

void status_show (FILE *out, const json_t *status);
/* Does STATUS fulfil the condition WORD of `duetctl wait`? */
bool node_commands_status_is (const json_t *status, const char *word);
/* Shows the status twice a second.  Stops after TIMES updates, or runs until
 * interrupted if TIMES is 0.  Returns the exit status.
 */
int status_watch (const char *path, uint64_t times);

/* Prints an answer as --json does. */
void duetctl_show_json (const json_t *answer);

/* Returns what was written between two snapshots, or since FROM if TO is NULL.
 * The answer has "ranges" with pairs of offset and length, and "size_bytes".
 * Returns NULL after printing an error.
 */
json_t *snapshot_ask_changes (const char *path, const char *from,
                              const char *to, int *status);

enum { BACKUP_NODES = 8 };

struct nbd_reader_backup_options {
  const char *name, *file;
  const char *since;              /* an older snapshot, or NULL */
  const char *from[BACKUP_NODES]; /* URIs of the nodes */
  unsigned from_count;
  char *found[BACKUP_NODES]; /* the URIs that nbd_reader_find_nodes has added */
  uint64_t rate;             /* bytes per second; 0: no limit */
};

/* The program duet-start, which has its own arguments.  Returns an exit status
 * of sysexits.h.
 */
int start_main (int count, char **words);

/* Shows the progress in percent, rounded down, so that 100 % means complete. */
void status_show_bar (FILE *out, const char *name, uint64_t done,
                      uint64_t total);

/* State of the progress line, which is shown only on a terminal.  The speed is
 * measured from "since_ms", when "from_bytes" were done.
 */
struct progress {
  uint64_t since_ms, from_bytes, speed;
};
bool progress_on_terminal (void);
void progress_clear_line (void);
void progress_show_waiting (struct progress *progress, const json_t *status);
/* Shows the progress until both copies are in sync, or until the link is lost.
 */
void progress_follow_resync (const char *path);

/* After progress_watch_interrupt, ctrl-C does not end the process at once.  The
 * next progress_check_interrupt prints MESSAGE and then ends the process.
 */
void progress_watch_interrupt (void);
void progress_check_interrupt (const char *message);

/* Asks the user to confirm by typing "yes". */
bool duetctl_confirm (const char *question);

void duetctl_sleep_ms (uint64_t ms);

#endif /* DUET_DUETCTL_H */
