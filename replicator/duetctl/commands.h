/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commands.h: the table of all commands and their options, and the parsed
 * command line.
 */
#ifndef DUET_DUETCTL_COMMANDS_H
#define DUET_DUETCTL_COMMANDS_H

#include "duetctl.h"
#include "host/nbd-reader.h"
#include "output/outcome.h"

enum option_id {
  OPTION_NONE, /* end of a list */
  OPTION_SOCKET,
  OPTION_HELP,
  OPTION_VERSION,
  OPTION_JSON,
  OPTION_WATCH,
  OPTION_ONCE,
  OPTION_TEST,
  OPTION_SCHEDULED,
  OPTION_TIMEOUT,
  OPTION_SNAPSHOTS,
  OPTION_TO,
  OPTION_END_PLAIN,
  OPTION_FORCE,
  OPTION_FENCE,
  OPTION_IF_NEEDED,
  OPTION_INCOMING,
  OPTION_OTHER_HOST,
  OPTION_OTHER_RECORD,
  OPTION_OWN_RECORD,
  OPTION_NO_QUORUM,
  OPTION_WRITING,
  OPTION_RECORDS,
  OPTION_REFRESH,
  OPTION_NEED,
  OPTION_NO_UNDO,
  OPTION_DRY_RUN,
  OPTION_FULL,
  OPTION_YES,
  OPTION_REPAIR,
  OPTION_ACCEPT,
  OPTION_STOP,
  OPTION_WAIT,
  OPTION_RATE,
  OPTION_SINCE,
  OPTION_UNTIL,
  OPTION_FROM,
  OPTION_FORMAT,
  OPTION_POOL,
  OPTION_LOSE,
  OPTION_KEEP,
  OPTION_INTERVAL,
  OPTION_RETAIN,
  OPTION_STATE,
  OPTION_UNDO,
  OPTION_DATA,
  OPTION_DELETED,
  OPTION_IF_EXISTS,
  OPTION_IF_NOT_EXISTS,
  OPTION_IF_UNUSED,
  OPTION_ALL,
  OPTION_VOLUMES,
  OPTION_HOSTS,
  OPTION_NEW_KEYS,
  OPTION_NETWORK,
  OPTION_ROOM,
  OPTION_WITNESS,
  OPTION_SIZE,
  OPTION_DURABILITY,
  OPTION_FOREGROUND,
  OPTION_LOOP,
  OPTION_PROXY,
  OPTION_PEER_VIA,
  OPTION_NUMBER,
  OPTION_NO_HINTS,
  OPTION_ATTEMPT,
  OPTIONS
};

struct command_option {
  enum option_id id;
  /* The command for which "text" is shown; NULL: every command. */
  const char *command;
  const char *name;
  const char *value; /* "=BYTES", "[=TIMES]", or "" */
  const char *text;  /* help text; NULL: --help omits the option */
};

/* The list ends with OPTION_NONE.  An option can have several entries with
 * different help texts.  --help shows the first entry that matches the command.
 */
extern const struct command_option command_options[];

/* Headings of --help. */
enum command_group {
  GROUP_VOLUMES,
  GROUP_STATE,
  GROUP_RECOVERY,
  GROUPS,
  GROUP_NONE /* a variant or subcommand that --help does not list */
};

/* What a command needs before it runs. */
enum command_scope {
  SCOPE_NODE,           /* a control socket, given by -s or VOLUME */
  SCOPE_FUTURE_NODE,    /* like SCOPE_NODE, but the node need not run yet */
  SCOPE_CURRENT,        /* like SCOPE_NODE, but see find_node_current */
  SCOPE_PRIMARY,        /* the control socket of the primary */
  SCOPE_PRIMARY_VOLUME, /* like SCOPE_PRIMARY, but allows both -s and VOLUME */
  SCOPE_VOLUMES,        /* access to the configuration; -s is refused */
  SCOPE_ANY             /* no requirements */
};

enum { WORDS_MAX = 3 };

struct command_line;

struct duetctl_command {
  const char *name; /* one or two words */
  /* The arguments as --help shows them.  Optional ones are in brackets, and the
   * last one can be [VOLUME].  The words for HOST... are joined with commas,
   * and those for FOLDER... with blanks.
   */
  const char *arguments;
  const char *summary;
  enum command_group group;
  enum command_scope scope;
  const char *options; /* names of the options that the command accepts */
  int (*run) (const struct command_line *line); /* returns the exit status */
};

/* The list ends with an entry without a name.  If several commands fit what the
 * user has typed, the last one counts.  If the usage string ("arguments") of an
 * entry begins with an option, the entry fits only if that option was given.
 */
extern const struct duetctl_command duetctl_commands[];

struct command_line {
  const struct duetctl_command *command;
  /* The value of each option: "" if it was given without a value, or NULL if it
   * was not given.
   */
  const char *options[OPTIONS];
  const char *words[WORDS_MAX]; /* the arguments; NULL: not given */
  const char *volume;           /* the argument [VOLUME] */
  const char *setting;          /* KEY=VALUE, or NULL */
  const char *socket;
  /* From --peer-via or pair.conf.  NULL: the command works only on this host.
   */
  const char *peer_via;
  const char *from[BACKUP_NODES]; /* values of each --from */
  unsigned from_count;
  uint64_t timeout_ms;
  uint64_t rate;  /* --rate in bytes per second; 0: no limit */
  uint64_t times; /* how many times --watch shows the status; 0: no limit */
};

/* Parses the options, and moves the other words to the end.  optind is then the
 * index of the first such word.  Returns false after printing an error.
 */
bool command_line_read_options (struct command_line *line, int count,
                                char **words);
/* Parses those other words.  Returns the exit status. */
int command_line_read_command (struct command_line *line, int count,
                               char **words);
/* Runs the same command for line->volume on PEER, like remote_forward. */
int command_line_forward (const struct command_line *line,
                          const struct conf_node *peer);

static inline bool
is_given (const struct command_line *line, enum option_id option)
{
  return line->options[option] != NULL;
}

/* With --json, prints ANSWER.  Returns true if the caller has to print it as
 * text instead.  ANSWER may be NULL.
 */
static inline bool
commands_needs_text (const struct command_line *line, bool exists,
                     struct schema_ref answer)
{
  if (exists && is_given (line, OPTION_JSON))
    terminal_show_json (answer);
  return exists && !is_given (line, OPTION_JSON);
}

/* Is this command called NAME, or is it in the group NAME, as "snapshot create"
 * is in "snapshot"?
 */
bool commands_is_of (const struct duetctl_command *command, const char *name);
bool commands_takes_option (const struct duetctl_command *command,
                            const char *name);

/* Collects the options of a backup or rollback. */
struct nbd_reader_backup_options
backup_options (const struct command_line *line);

/* For --if-exists and similar options.  Returns -1 if the command has work to
 * do, and otherwise the exit status.
 */
int repeated_check (const struct command_line *line);

/* Can `duetctl wait` wait for WORD? */
bool node_commands_is_wait_condition (const char *word);

/* ------------------------------------------------------------------ help */

/* The commands for recovery are listed only with SHOWS_ALL. */
void help_show (bool shows_all);
/* Prints the help for a command, or for a group of them.  Returns false if NAME
 * does not exist.
 */
bool help_show_command (const char *name);
/* Follows an error message with a hint on how to get help for COMMAND, or for
 * all commands if COMMAND is NULL.  Returns EXIT_USAGE.
 */
int help_wrong_usage (const struct duetctl_command *command);
/* Reports that the command TYPED does not exist.  NEXT is the word after it, or
 * NULL.  Returns the exit status.
 */
int help_refuse_command (const char *typed, const char *next);

/* ----------------------------------------------------------- the commands */

int run_status (const struct command_line *line);
int run_events (const struct command_line *line);
int run_health (const struct command_line *line);
/* Calls RUN, which is the whole program.  If that fails without a verdict, ends
 * as a plugin for Nagios must: with the status 3, and one line on stdout.
 */
int commands_guard_health (int (*run) (int argc, char **argv), int argc,
                           char **argv);
int run_top (const struct command_line *line);
int run_history (const struct command_line *line);
int run_report (const struct command_line *line);
int run_monitor (const struct command_line *line);
int run_wait (const struct command_line *line);
int run_switchover (const struct command_line *line);
int run_restart (const struct command_line *line);
int run_upgrade_hosts (const struct command_line *line);
int run_request (const struct command_line *line);
int run_promote (const struct command_line *line);
int run_discard (const struct command_line *line);
int run_resync (const struct command_line *line);
int run_verify (const struct command_line *line);
/* Does NODE, a status, serve alone?  Then a verify reads only its copy. */
bool verify_has_one_copy (const struct node_state *node);
int run_verify_repair (const struct command_line *line);
/* Before a full resync overwrites a copy that is in sync: repairs the primary's
 * bad sectors from it, and keeps its different blocks in a snapshot.
 */
int verify_prepare_resync (const struct command_line *line);
int run_verify_stop (const struct command_line *line);
int run_resize (const struct command_line *line);
int run_snapshots (const struct command_line *line);
int run_snapshot_create (const struct command_line *line);
int run_snapshot_delete (const struct command_line *line);
int run_group_delete (const struct command_line *line);
int run_changes (const struct command_line *line);
int run_rollback (const struct command_line *line);
int run_rollback_stop (const struct command_line *line);
int run_backup (const struct command_line *line);
int run_schedule (const struct command_line *line);
int run_restore (const struct command_line *line);
int run_dump_meta (const struct command_line *line);
int run_check (const struct command_line *line);

int run_take (const struct command_line *line);
int run_takeover (const struct command_line *line);
int run_release (const struct command_line *line);
int run_announce (const struct command_line *line);

int run_take_all (const struct command_line *line);
int run_switchover_all (const struct command_line *line);
int run_verify_all (const struct command_line *line);
int run_verify_hosts (const struct command_line *line);
int run_discard_all (const struct command_line *line);

int run_list (const struct command_line *line);
int run_clients (const struct command_line *line);
int run_create (const struct command_line *line);
struct volume_request;
/* The same after its arguments are read. */
int volume_commands_create (const struct volume_request *request);
int run_delete (const struct command_line *line);
int run_list_deleted (const struct command_line *line);
int run_undelete (const struct command_line *line);
int run_purge (const struct command_line *line);
int run_rename (const struct command_line *line);
int run_setup (const struct command_line *line);
int run_host (const struct command_line *line);
int run_host_add (const struct command_line *line);
int run_host_set (const struct command_line *line);
int run_host_remove (const struct command_line *line);
int run_host_maintenance (const struct command_line *line);
int run_move (const struct command_line *line);
int run_move_scheduled (const struct command_line *line);
int run_rebalance (const struct command_line *line);
int run_rebalance_status (const struct command_line *line);
int run_rebalance_control (const struct command_line *line);
int run_jobs (const struct command_line *line);
int run_jobs_cancel (const struct command_line *line);

struct cluster;

/* Shows the rebalance ID until it has ended.  Returns the exit status. */
int jobs_follow_rebalance (struct cluster *cluster,
                           const struct command_line *line, uint64_t id);

int run_teardown (const struct command_line *line);
int run_apply (const struct command_line *line);
int run_set (const struct command_line *line);
/* The same, but new addresses of a cluster are applied as by "host add". */
int run_apply_to_hosts (const struct command_line *line);
int run_finish (const struct command_line *line);
int run_witness_add (const struct command_line *line);
int run_witness_recover (const struct command_line *line);
int run_witness_remove (const struct command_line *line);
int run_witness_replace (const struct command_line *line);
int run_witness_show (const struct command_line *line);
int run_pool_list (const struct command_line *line);
int run_pool_add (const struct command_line *line);
int run_pool_remove (const struct command_line *line);
int run_pool_check (const struct command_line *line);
int run_pool_replace (const struct command_line *line);
int run_attach (const struct command_line *line);
int run_detach (const struct command_line *line);
int run_loop_attach (const struct command_line *line);
int run_loop_detach (const struct command_line *line);
int run_proxy_attach (const struct command_line *line);
int run_proxy_detach (const struct command_line *line);
int run_detach_all (const struct command_line *line);
int run_detach_from (const struct command_line *line);

int run_mirror_list (const struct command_line *line);
int run_mirror_states (const struct command_line *line);
int run_mirror_add (const struct command_line *line);
int run_mirror_remove (const struct command_line *line);
int run_mirror_sync (const struct command_line *line);
int run_mirror_verify (const struct command_line *line);
int run_mirror_hold (const struct command_line *line);
int run_mirror_promote (const struct command_line *line);
int run_mirror_return (const struct command_line *line);

#endif /* DUET_DUETCTL_COMMANDS_H */
