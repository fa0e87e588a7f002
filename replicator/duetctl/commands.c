/* SPDX-License-Identifier: BSD-3-Clause */
/* commands.c: the table of all commands.  It is used to parse the command line,
 * to print --help, and to correct misspelt commands.  test-commands checks
 * duetctl(1) against it, and test-completion checks the bash completion.
 */
#include "commands.h"

#include <string.h>

const struct duetctl_command duetctl_commands[] = {
  { "status", "[VOLUME]", "show the state of a node, and the reason for it",
    GROUP_STATE, SCOPE_NODE, "watch json", run_status },
  { "list", "", "show all volumes of this machine, and their problems",
    GROUP_STATE, SCOPE_VOLUMES, "hosts peer-via json", run_list },
  { "clients", "VOLUME", "show the clients of a volume on both hosts",
    GROUP_STATE, SCOPE_VOLUMES, "peer-via json second", run_clients },
  { "events", "[VOLUME]", "show the changes at a node as they happen",
    GROUP_STATE, SCOPE_NODE, "once json", run_events },
  { "wait", "STATE [VOLUME]",
    "wait until a node is in a state, or insync, or serving", GROUP_STATE,
    SCOPE_FUTURE_NODE, "timeout snapshots", run_wait },
  { "monitor", "", "check this host once, and report its problems by mail",
    GROUP_STATE, SCOPE_VOLUMES, "test", run_monitor },

  { "create", "VOLUME SIZE", "create a volume on both nodes of pair.conf",
    GROUP_VOLUMES, SCOPE_VOLUMES,
    "from format pool keep timeout peer-via number second attempt",
    run_create },
  { "delete", "VOLUME", "delete a volume; its data stays", GROUP_VOLUMES,
    SCOPE_VOLUMES, "data if-unused yes peer-via second ids unused",
    run_delete },
  { "rename", "OLD NEW", "rename a volume that no client uses", GROUP_VOLUMES,
    SCOPE_VOLUMES, "peer-via second", run_rename },
  { "apply", "", "make both hosts and all volumes match pair.conf",
    GROUP_VOLUMES, SCOPE_VOLUMES, "new-keys yes peer-via second", run_apply },
  { "finish", "[VOLUME]", "complete an interrupted create, delete or apply",
    GROUP_VOLUMES, SCOPE_VOLUMES, "", run_finish },
  { "pool", "", "list, add or remove file systems for volumes", GROUP_VOLUMES,
    SCOPE_VOLUMES, "peer-via json", run_pool_list },
  { "pool list", "", "show the pools and their free space", GROUP_NONE,
    SCOPE_VOLUMES, "peer-via json", run_pool_list },
  { "pool add", "NAME FOLDER [FOLDER]",
    "add a pool; FOLDER is a mount point, or HOST:FOLDER", GROUP_NONE,
    SCOPE_VOLUMES, "peer-via second", run_pool_add },
  { "pool remove", "NAME", "remove a pool that has no volumes", GROUP_NONE,
    SCOPE_VOLUMES, "peer-via second", run_pool_remove },
  { "resize", "SIZE [VOLUME]", "enlarge a volume while it is in use",
    GROUP_VOLUMES, SCOPE_PRIMARY, "json", run_resize },
  { "take", "VOLUME", "make this host the only writer of a volume",
    GROUP_VOLUMES, SCOPE_VOLUMES, "fence", run_take },
  { "take", "--all", "the same for all volumes", GROUP_NONE, SCOPE_VOLUMES,
    "all fence", run_take_all },
  { "release", "VOLUME", "release a volume that this host has used",
    GROUP_VOLUMES, SCOPE_VOLUMES, "", run_release },
  { "attach", "VOLUME [DEVICE]", "make a volume a block device of this machine",
    GROUP_VOLUMES, SCOPE_ANY, "foreground", run_attach },
  { "detach", "VOLUME", "remove that device, if it is not in use",
    GROUP_VOLUMES, SCOPE_ANY, "force", run_detach },
  { "check", "[VOLUME]", "check VOLUME.conf, and show what it would start",
    GROUP_VOLUMES, SCOPE_ANY, "", run_check },

  { "switchover", "[VOLUME]", "make the other node primary; both stay in sync",
    GROUP_NODES, SCOPE_NODE, "to end-plain json", run_switchover },
  { "switchover", "--all", "let the other host serve all volumes", GROUP_NONE,
    SCOPE_VOLUMES, "all to end-plain", run_switchover_all },
  { "restart", "[VOLUME]", "restart the nodes of this machine one by one",
    GROUP_NODES, SCOPE_ANY, "", run_restart },
  { "upgrade", "[VOLUME]", "the same for nodes that run an older version",
    GROUP_NODES, SCOPE_ANY, "", run_upgrade },
  { "pause", "[VOLUME]", "disconnect the nodes; the primary continues alone",
    GROUP_NODES, SCOPE_NODE, "json", run_pause },
  { "resume", "[VOLUME]", "connect the nodes again", GROUP_NODES, SCOPE_NODE,
    "json", run_resume },

  { "snapshot", "[VOLUME]", "list, create, delete, release, changes, rollback",
    GROUP_DATA, SCOPE_NODE, "json", run_snapshots },
  { "snapshot list", "[VOLUME]", "list all snapshots", GROUP_NONE, SCOPE_NODE,
    "json", run_snapshots },
  { "snapshot create", "NAME [VOLUME]", "create a snapshot on both nodes",
    GROUP_NONE, SCOPE_NODE, "json", run_snapshot_create },
  { "snapshot create", "--volumes=LIST NAME",
    "the same for several volumes, at one instant", GROUP_NONE, SCOPE_VOLUMES,
    "volumes json", run_group_create },
  { "snapshot delete", "NAME [VOLUME]", "delete a snapshot on both nodes",
    GROUP_NONE, SCOPE_NODE, "peer-via json", run_snapshot_delete },
  { "snapshot delete", "--volumes=LIST NAME", "the same for several volumes",
    GROUP_NONE, SCOPE_VOLUMES, "volumes peer-via json", run_group_delete },
  { "snapshot release", "NAME [VOLUME]",
    "delete its content, but keep the list of later changes", GROUP_NONE,
    SCOPE_NODE, "peer-via json", run_snapshot_delete },
  { "snapshot release", "--volumes=LIST NAME", "the same for several volumes",
    GROUP_NONE, SCOPE_VOLUMES, "volumes peer-via json", run_group_delete },
  { "snapshot changes", "OLD [NEW] [VOLUME]",
    "list the ranges written between two snapshots, or since one", GROUP_NONE,
    SCOPE_NODE, "json", run_changes },
  { "snapshot rollback", "NAME [VOLUME]",
    "restore the volume to the content of a snapshot", GROUP_NONE,
    SCOPE_PRIMARY_VOLUME, "from force", run_rollback },
  { "snapshot rollback", "--stop [VOLUME]", "abandon an interrupted rollback",
    GROUP_NONE, SCOPE_NODE, "stop", run_rollback_stop },
  { "backup", "NAME FILE.qcow2 [VOLUME]",
    "copy a snapshot, or the changes since another, to a file", GROUP_DATA,
    SCOPE_ANY, "from since rate", run_backup },
  { "verify", "[VOLUME]", "compare both copies while they are in use",
    GROUP_DATA, SCOPE_PRIMARY, "repair rate json", run_verify },
  { "verify", "--all", "the same for all volumes that this host serves",
    GROUP_NONE, SCOPE_VOLUMES, "all rate scheduled", run_verify_all },
  { "verify", "--stop [VOLUME]", "stop the comparison", GROUP_NONE, SCOPE_NODE,
    "stop json", run_verify_stop },

  { "promote", "[VOLUME]", "make a node serve without its peer: --force",
    GROUP_RECOVERY, SCOPE_NODE, "force json", run_promote },
  { "discard", "[VOLUME]", "discard this copy after both have diverged",
    GROUP_RECOVERY, SCOPE_NODE, "yes json", run_discard },
  { "discard", "--all", "discard all diverged copies of this host", GROUP_NONE,
    SCOPE_VOLUMES, "all yes", run_discard_all },
  { "resync", "[VOLUME]", "compare all data, and send what differs: --full",
    GROUP_RECOVERY, SCOPE_PRIMARY, "full yes json", run_resync },
  { "dump-meta", "FILE", "show the content of a metadata file", GROUP_RECOVERY,
    SCOPE_ANY, "json", run_dump_meta },
  { 0 },
};

const struct command_option command_options[] = {
  { OPTION_WATCH, NULL, "watch", "[=TIMES]", "print it again twice a second" },
  { OPTION_ONCE, NULL, "once", "", "print the existing events and exit" },
  { OPTION_TEST, NULL, "test", "", "only send a test mail" },
  { OPTION_ALL, "verify", "all", "", "all volumes that this host serves" },
  { OPTION_ALL, "switchover", "all", "",
    "all volumes of this host; default: --to=peer" },
  { OPTION_ALL, "discard", "all", "", "all diverged copies of this host" },
  { OPTION_ALL, NULL, "all", "", "all volumes of this host" },
  { OPTION_SCHEDULED, NULL, "scheduled", "",
    "with --all: skip recent volumes; report by mail" },
  { OPTION_VOLUMES, NULL, "volumes", "=LIST",
    "names of volumes, separated by commas" },
  { OPTION_TIMEOUT, "create", "timeout", "=SECONDS",
    "give up after this time, and delete the volume" },
  { OPTION_TIMEOUT, NULL, "timeout", "=SECONDS", "give up after this time" },
  { OPTION_SNAPSHOTS, NULL, "snapshots", "",
    "also wait until each snapshot has two copies" },
  { OPTION_TO, NULL, "to", "=WHICH", "this, peer, other, or a node's name" },
  { OPTION_END_PLAIN, NULL, "end-plain", "",
    "disconnect clients that use no proxy" },
  { OPTION_FORCE, "promote", "force", "",
    "although the peer may have newer data" },
  { OPTION_FORCE, "detach", "force", "",
    "although it is in use: unwritten data is lost" },
  { OPTION_FORCE, NULL, "force", "", "although clients are connected" },
  { OPTION_FENCE, NULL, "fence", "", "the other host is switched off" },
  { OPTION_FULL, NULL, "full", "", "required: compare all data" },
  { OPTION_REPAIR, NULL, "repair", "", "send blocks that differ to the peer" },
  { OPTION_SINCE, NULL, "since", "=OLD",
    "only data that was written since this snapshot" },
  { OPTION_FROM, "create", "from", "=IMAGE",
    "copy this disk image, snapshot/NAME@VOLUME or NBD URI" },
  { OPTION_FROM, NULL, "from", "=URI",
    "the NBD server of a node; can be repeated" },
  { OPTION_FORMAT, NULL, "format", "=FORMAT",
    "of IMAGE; other files that it names are read too" },
  { OPTION_POOL, NULL, "pool", "=NAME", "store the volume in this pool" },
  { OPTION_KEEP, NULL, "keep", "", "use the data of a deleted volume" },
  { OPTION_RATE, NULL, "rate", "=BYTES", "limit in bytes per second" },
  { OPTION_STOP, "verify", "stop", "", "stop the running comparison" },
  { OPTION_STOP, NULL, "stop", "", "serve the present content" },
  { OPTION_DATA, NULL, "data", "", "delete the data too" },
  { OPTION_IF_UNUSED, NULL, "if-unused", "",
    "refuse if there is a client on either host" },
  { OPTION_HOSTS, NULL, "hosts", "", "show the disk space of both hosts" },
  { OPTION_NEW_KEYS, NULL, "new-keys", "", "replace the pre-shared keys" },
  { OPTION_YES, NULL, "yes", "", "do not ask for confirmation" },
  { OPTION_FOREGROUND, NULL, "foreground", "",
    "attach it by this process, which keeps it connected" },
  { OPTION_PEER_VIA, NULL, "peer-via", "=ssh",
    "reach the other node by this program" },
  { OPTION_JSON, NULL, "json", "", "print JSON, for programs" },
  { OPTION_SOCKET, NULL, "socket", "=SOCKET", NULL },
  { OPTION_HELP, NULL, "help", "", NULL },
  { OPTION_VERSION, NULL, "version", "", NULL },
  /* Internal options, with which duetctl calls duetctl on the other node. */
  { OPTION_NUMBER, NULL, "number", "=N", NULL },
  { OPTION_SECOND, NULL, "second", "", NULL },
  { OPTION_ATTEMPT, NULL, "attempt", "", NULL },
  { OPTION_IDS, NULL, "ids", "=IDS", NULL },
  { OPTION_UNUSED, NULL, "unused", "", NULL },
  { 0 },
};

bool
commands_is_of (const struct duetctl_command *command, const char *name)
{
  size_t length = strlen (name);

  return strncmp (command->name, name, length) == 0 &&
    (command->name[length] == '\0' || command->name[length] == ' ');
}

bool
commands_takes_option (const struct duetctl_command *command, const char *name)
{
  const char *at = command->options;
  size_t length = strlen (name);

  while (*at != '\0') {
    size_t next = strcspn (at, " ");

    if (next == length && strncmp (at, name, length) == 0)
      return true;
    at += next + strspn (at + next, " ");
  }
  return false;
}
