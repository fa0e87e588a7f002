/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * finding-table.h: all that a check can find.  This file is included with a
 * definition of FINDING (name, words, kind, subject, text, advice...).
 *
 * The caller of findings_note gives so many WORDS.  They take the places of $1
 * to $5 in the subject, the text and the advice.  An empty subject means the
 * volume that has the finding.  docs/problems.md explains some texts of the
 * last section.
 */

/* --- The status of a node */

FINDING (FINDING_DIVERGED, 1, PROBLEM_DIVERGED, "", "$1")
FINDING (FINDING_DEGRADED, 1, PROBLEM_DEGRADED, "", "$1")
FINDING (FINDING_BEHIND_ETCD, 1, PROBLEM_ETCD, "", "$1")
FINDING (FINDING_DIFFERENT, 1, PROBLEM_DIFFERENT, "",
         "$1 differ between the copies; see \"Repair a difference\" in "
         "docs/problems.md")
FINDING (FINDING_BAD_BLOCKS, 1, PROBLEM_UNREADABLE, "",
         "$1 of this copy cannot be read; see \"verify\" in duetctl(1)")
FINDING (FINDING_SINGLE_SNAPSHOTS, 1, PROBLEM_ONE_COPY, "",
         "snapshots with one copy: $1")
FINDING (FINDING_LOST_SNAPSHOTS, 2, PROBLEM_LOST, "",
         "lost snapshots: $1; see: duetctl snapshot list $2")
FINDING (FINDING_DAMAGED_SNAPSHOTS, 2, PROBLEM_LOST, "",
         "damaged snapshots: $1; see: duetctl snapshot list $2")
FINDING (FINDING_NO_ARBITER, 1, PROBLEM_ETCD, "",
         "without etcd, the volume stops if a node or the link fails ($1); "
         "see: duetctl witness")
FINDING (FINDING_KEY_REFUSED, 0, PROBLEM_KEY, "",
         "if another host has taken the place of this one, this one is "
         "retired.  Its data stays, and is outdated.  See \"A retired host\" "
         "in docs/problems.md")
FINDING (FINDING_RETURN_UNFINISHED, 3, PROBLEM_UNFINISHED, "",
         "its return from the mirror is unfinished.  Unless the command still "
         "runs, run at the mirror, with any HOST that is up: duetctl mirror "
         "return $1 --to=HOST.  Only if the mirror has lost or discarded the "
         "promoted volume, go back to the old content: duetctl snapshot "
         "rollback $2 $3")
FINDING (FINDING_MIRROR_LATE, 3, PROBLEM_LATE, "$1 at $2", "mirror $2: $3")
FINDING (FINDING_MIRROR_AT_RISK, 3, PROBLEM_AT_RISK, "$1 at $2",
         "mirror $2: $3")

/* --- A volume */

FINDING (FINDING_BAD_VOLUME, 1, PROBLEM_CONF, "", "$1")
FINDING (FINDING_NODE_HANGS, 1, PROBLEM_DOWN, "",
         "does not answer: systemctl status duet@$1")
FINDING (FINDING_NODE_STOPPED, 1, PROBLEM_DOWN, "",
         "does not run: systemctl status duet@$1")
FINDING (FINDING_NODE_WITHOUT_POOL, 1, PROBLEM_DOWN, "", "does not run: $1")
FINDING (FINDING_BAD_SOCKET, 2, PROBLEM_DOWN, "", "$1: $2")
FINDING (FINDING_NODE_DOWN, 1, PROBLEM_DOWN, "", "$1")
FINDING (FINDING_OTHER_NODE_DOWN, 2, PROBLEM_DOWN, "", "$1 reports: $2")
FINDING (FINDING_NODE_FAILED, 1, PROBLEM_DOWN, "",
         "it has failed ($1).  Check that the other host serves the volume")
FINDING (FINDING_NO_REPORT, 0, PROBLEM_DOWN, "",
         "none of its hosts reports: see duetctl host")
FINDING (FINDING_NODE_SILENT, 1, PROBLEM_DOWN, "",
         "no node answers on $1: see duetctl host")
FINDING (FINDING_NODES_SILENT, 2, PROBLEM_DOWN, "",
         "no node answers on $1 or $2: see duetctl host")
FINDING (FINDING_STOPPED, 1, PROBLEM_STOPPED, "",
         "no node serves it ($1).  See \"No node serves\" in docs/problems.md")
FINDING (FINDING_PROXY_STALLS, 1, PROBLEM_STALLED, "", "$1")
FINDING (FINDING_PROXY_UNSTORED, 1, PROBLEM_UNSTORED, "", "$1")
FINDING (FINDING_PROXY_HANGS, 1, PROBLEM_STALLED, "",
         "the proxy has clients, but does not answer: systemctl status "
         "duetproxy@$1")
FINDING (FINDING_UNVERIFIED, 1, PROBLEM_UNVERIFIED, "",
         "the monthly verify could not compare the copies: journalctl -u "
         "duet-verify shows why.  Then run: duetctl verify $1")
FINDING (FINDING_TASK, 2, PROBLEM_UNFINISHED, "$1", "$2: duetctl finish $1")
FINDING (FINDING_UNIT_WITHOUT_FILE, 2, PROBLEM_CONF, "$1",
         "$2/$1.conf is missing, but its node is enabled.  Copy the file from "
         "the other host, or run: systemctl disable duet@$1")

/* --- A pool */

FINDING (FINDING_FILE_SYSTEM_FULL, 3, PROBLEM_FULL, "$1",
         "$2 % of the file system are used, and $3 are free.  Delete "
         "snapshots or volumes, or enlarge it")
FINDING (FINDING_THIN_POOL_FULL, 4, PROBLEM_FULL, "$1",
         "$2 % of the thin pool $3 are used, and $4 are free.  Enlarge the "
         "thin pool with lvextend, or delete snapshots or volumes and run "
         "fstrim")
FINDING (FINDING_THIN_METADATA_FULL, 3, PROBLEM_FULL, "$1",
         "$2 % of the metadata of the thin pool $3 are used.  Enlarge the "
         "metadata with lvextend --poolmetadatasize")
FINDING (FINDING_BAD_FOLDER, 2, PROBLEM_UNREADABLE, "$1",
         "$2.  Check that the disk works and is mounted")
FINDING (FINDING_POOL_MISSING, 2, PROBLEM_UNREADABLE, "$1", "$2")
FINDING (FINDING_POOL_FAILED, 3, PROBLEM_POOL, "pool $1 on $2",
         "$3.  Check the mount, and journalctl -k",
         { ADVICE_REPLACE_DISK, "$1" })
FINDING (FINDING_WRONG_DATA, 3, PROBLEM_WRONG_DATA, "$1",
         "its disk has returned wrong bytes (checksum errors: $2, in $3).  "
         "Check the disk, its cable and the memory: see \"Checksum errors\" in "
         "docs/problems.md")
FINDING (FINDING_POOL_HALF_REPLACED, 2, PROBLEM_UNFINISHED, "pool $1 on $2",
         "the replacement of its disk is not complete",
         { ADVICE_CONTINUE_REPLACEMENT, "$1" })
FINDING (FINDING_POOL_IGNORES_SYNCS, 2, PROBLEM_CONF, "pool $1 on $2",
         "its ZFS dataset has sync=disabled, so a power cut loses flushed "
         "writes.  Run there: zfs set sync=standard DATASET")

/* --- The schedules */

FINDING (FINDING_SNAPSHOTS_LATE, 2, PROBLEM_SCHEDULE, "snapshots on $1",
         "they are overdue for $2.  Run on $1: systemctl status "
         "duet-snapshots.timer duet-snapshots")
FINDING (FINDING_BACKUPS_LATE, 3, PROBLEM_SCHEDULE, "backups on $1",
         "they are overdue for $2.  Run on $3: systemctl status "
         "duet-backups.timer duet-backups")
FINDING (
  FINDING_GAVE_WAY, 2, PROBLEM_GAVE_WAY, "snapshots on $1",
  "the oldest scheduled snapshots of $2 were deleted, because a pool is nearly "
  "full.  Make space, or keep fewer: duetctl set snapshots=LIST")
FINDING (FINDING_BACKUP_FOLDER, 2, PROBLEM_BACKUP, "backups on $1", "$2")
FINDING (FINDING_BACKUP_FAILED, 2, PROBLEM_BACKUP, "backup of $1", "$2")

/* --- A host */

FINDING (FINDING_BAD_SETTINGS, 2, PROBLEM_CONF, "$1", "$2")
FINDING (FINDING_KEY_FILE_MISSING, 3, PROBLEM_CONF, "$1",
         "this key file is missing, so the nodes cannot start again.  Copy it "
         "from the other host, or correct $2:$3")
FINDING (FINDING_RETIRED, 1, PROBLEM_RETIRED, "pair", "$1")
FINDING (FINDING_RETIRED_HAS_KEY, 1, PROBLEM_UNFINISHED, "pair",
         "the retired host $1 still has a login or a key.  Run the setup again")
FINDING (
  FINDING_LOGIN_AT_MIRROR, 2, PROBLEM_LOGIN, "mirror $1",
  "root of $2 can log in at the mirror, and erase its restore points.  Give "
  "yourself another login there, and run there: duetctl mirror add $1.  See "
  "\"Root's login\" in docs/mirror.md")
FINDING (FINDING_MIRROR_KEY_EXPOSED, 2, PROBLEM_LOGIN, "key of mirror $1",
         "the retired host $2 may have this key.  To replace it, run: duetctl "
         "mirror add $1")
FINDING (FINDING_LOGIN_ON_PROXMOX, 2, PROBLEM_LOGIN, "$1",
         "this retired host can still log in as root.  Delete its node from "
         "the Proxmox cluster, and the line of its key, which ends in $2, from "
         "/etc/pve/priv/authorized_keys")
FINDING (FINDING_PEER_SILENT, 1, PROBLEM_DOWN, "$1",
         "this host does not answer.  Check its network",
         { ADVICE_START_HOST, "$1" })
FINDING (FINDING_HOST_SILENT, 1, PROBLEM_DOWN, "$1",
         "this host does not answer.  Check its network",
         { ADVICE_START_HOST, "$1" }, { ADVICE_REMOVE_LOST, "$1" })
FINDING (FINDING_LINK_DOWN, 3, PROBLEM_LINK, "$1 and $2",
         "the nodes of these hosts run, but are not connected.  Check the "
         "network and the firewall between them, and run there: duetctl "
         "status $3")
FINDING (FINDING_PEER_NOT_ASKED, 1, PROBLEM_UNKNOWN, "$1",
         "this host cannot be asked.  Check the login, and that it has the "
         "same release: duetctl list --hosts --peer-via=ssh")
FINDING (FINDING_NOT_CHECKED, 1, PROBLEM_UNKNOWN, "$1",
         "this host has not checked itself lately.  It begins two minutes "
         "after a boot.  Check: systemctl status duet-monitor.timer")
FINDING (FINDING_NO_VIEW, 0, PROBLEM_ETCD, "cluster",
         "this host does not follow the cluster's record.  Check: systemctl "
         "status duet-cluster.timer duet-cluster")
FINDING (FINDING_CLOCK, 4, PROBLEM_CLOCK, "$1",
         "its clock is $2 minutes $3 that of $4.  Check the time server on "
         "both: timedatectl")
FINDING (FINDING_OLD_RELEASE, 1, PROBLEM_CONF, "$1",
         "it has a release of duet before 0.8, and gets no copies.  Upgrade "
         "it: see docs/NEWS.md.")

/* --- A cluster */

FINDING (FINDING_HOST_AWAY, 1, PROBLEM_DOWN, "$1", "this host does not report",
         { ADVICE_START_HOST, "$1" }, { ADVICE_CHECK_TIMER, "$1" },
         { ADVICE_REMOVE_LOST, "$1" }, { ADVICE_REPAIR, "" })
FINDING (FINDING_HOST_BACK, 1, PROBLEM_DOWN, "$1",
         "this host has just returned, and the effects of its absence have not "
         "ended yet")
FINDING (FINDING_HOST_IN_MAINTENANCE, 1, PROBLEM_DOWN, "$1",
         "this host is down for its maintenance")
FINDING (FINDING_NO_MONITOR, 1, PROBLEM_UNKNOWN, "$1",
         "this host does not check itself.  Run there: systemctl enable --now "
         "duet-monitor.timer")
FINDING (FINDING_HOST_LEAVES, 1, PROBLEM_UNFINISHED, "$1",
         "this host is being removed", { ADVICE_CONTINUE_REMOVAL, "$1" },
         { ADVICE_KEEP_HOST, "$1" })
FINDING (FINDING_HOST_RETIRED, 1, PROBLEM_UNFINISHED, "$1",
         "this host is being removed", { ADVICE_CONTINUE_REMOVAL, "$1" })
FINDING (FINDING_HOST_HALF_ADDED, 1, PROBLEM_UNFINISHED, "$1",
         "the addition of this host is not complete",
         { ADVICE_CONTINUE_ADDITION, "$1" }, { ADVICE_CANCEL_ADDITION, "$1" },
         { ADVICE_REMOVE_LOST, "$1" })
FINDING (FINDING_RECORD_FROZEN, 0, PROBLEM_UNFINISHED, "cluster",
         "a change of hosts is not complete")
FINDING (FINDING_NOT_FOLLOWED, 2, PROBLEM_UNFINISHED, "$1",
         "this host cannot follow the cluster's record: $2")
FINDING (FINDING_FILE_LACKS_HOST, 3, PROBLEM_UNFINISHED, "$1:$2",
         "this file lacks $3, as after a restore from a backup",
         { ADVICE_REPAIR_ELSEWHERE, "$1" })
FINDING (FINDING_MISSED_ADDITION, 1, PROBLEM_UNFINISHED, "$1:ssh",
         "this host has missed the addition of another one, and may lack its "
         "keys for ssh",
         { ADVICE_REPAIR_ELSEWHERE, "$1" })
FINDING (FINDING_NEW_ADDRESSES, 2, PROBLEM_UNFINISHED, "$1:$2",
         "this file has new addresses, which are not applied",
         { ADVICE_APPLY, "$1" })
FINDING (FINDING_OLD_ADDRESSES, 2, PROBLEM_UNFINISHED, "$1:$2",
         "this host has none of its addresses in this file",
         { ADVICE_EDIT_ADDRESSES, "$1" })
FINDING (FINDING_NO_ETCD, 1, PROBLEM_ETCD, "cluster", "$1")
FINDING (FINDING_ETCD_SILENT, 0, PROBLEM_ETCD, "cluster",
         "etcd has stopped answering")
FINDING (FINDING_ETCD_READ_ONLY, 1, PROBLEM_ETCD, "cluster",
         "etcd refuses writes, so no node can take over ($1)",
         { ADVICE_FREE_SYSTEM_DISK, "" }, { ADVICE_REPAIR, "" })
FINDING (FINDING_FEW_HOSTS, 0, PROBLEM_ETCD, "cluster",
         "with fewer than three hosts, no volume survives the loss of one",
         { ADVICE_ADD_HOST, "" })
FINDING (FINDING_FEW_MEMBERS, 0, PROBLEM_ETCD, "cluster",
         "etcd has fewer than three members, so the next failure can stop all "
         "failovers",
         { ADVICE_START_HOSTS, "" }, { ADVICE_REPAIR, "" })
FINDING (FINDING_ROOM_HAS_COPIES, 3, PROBLEM_ROOM, "room $1",
         "the loss of this room would stop $2$3, because both copies are there",
         { ADVICE_SEPARATE, "" })
FINDING (FINDING_ROOM_HAS_QUORUM, 1, PROBLEM_ROOM, "etcd in room $1",
         "the loss of this room would stop its volumes, because etcd needs the "
         "votes there")
FINDING (FINDING_NO_ROOM, 1, PROBLEM_ROOM, "$1",
         "other hosts have a room, but this one has none, so it may fail "
         "together with any of them",
         { ADVICE_SET_ROOM, "$1" })
FINDING (FINDING_MEMBER_NOT_REPLACED, 1, PROBLEM_ETCD, "cluster",
         "a lost member of etcd is not replaced, because $1",
         { ADVICE_REPAIR, "" }, { ADVICE_REMOVE_ANY_LOST, "" })
FINDING (FINDING_MEMBER_PATH_DOWN, 4, PROBLEM_PATH, "$1",
         "$2 cannot reach this member of etcd at $3, port $4, and uses another "
         "path.  Check the network and the firewall")
FINDING (FINDING_MEMBER_UNREACHABLE, 4, PROBLEM_ETCD, "$1",
         "$2 cannot reach this member of etcd at $3, port $4, so the next "
         "failure can stop all failovers",
         { ADVICE_OPEN_PORTS, "$1" }, { ADVICE_REPAIR, "" })
FINDING (FINDING_MEMBER_SILENT, 1, PROBLEM_ETCD, "$1",
         "this member of etcd does not answer: see journalctl -u "
         "'duet-witness-*' there",
         { ADVICE_REPAIR, "" })
FINDING (FINDING_NO_RESTART_FOR_ETCD, 2, PROBLEM_UNFINISHED, "$1",
         "its node cannot restart for the new etcd: $2")
FINDING (FINDING_HALF_MOVED_KEY, 2, PROBLEM_UNFINISHED, "$1",
         "it cannot fail over, because its move to the new etcd was "
         "interrupted",
         { ADVICE_START_HOST, "$2" }, { ADVICE_REPAIR, "" },
         { ADVICE_GIVE_UP, "$2" })
FINDING (FINDING_NOT_REBUILT, 2, PROBLEM_UNFINISHED, "$1",
         "its second copy is not rebuilt, because $2")
FINDING (FINDING_TWO_POOLS, 3, PROBLEM_UNFINISHED, "$1",
         "one copy has moved to the pool $2, but the other one is in $3",
         { ADVICE_MOVE_TO_POOL, "$1 --pool=$2" })
FINDING (FINDING_COPY_OF_OTHER_PEER, 2, PROBLEM_UNFINISHED, "$1",
         "the copy on $2 cannot be resynced, because it is from a time when it "
         "had another peer",
         { ADVICE_REBUILD, "$1 --from=$2" })
FINDING (FINDING_KEPT_COPY, 5, PROBLEM_SUPERSEDED, "$1:$2",
         "this superseded copy$3 stays, because $4.  $5",
         { ADVICE_DELETE_FILES, "$2" })
