/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reason-table.h: the messages that explain a node's state or a refusal.
 *
 * A REASON says what happened.  An ADVICE also says what to do; users see its
 * two parts joined by a colon.  reasons.h includes this file to define the
 * identifiers, and reasons.c includes it to define the texts.
 *
 * `make docs` turns each section of this file into a table of docs/messages.md.
 * The comment above an entry is Markdown, and fills the other columns of the
 * entry's row.  A link to "#heading" leads to messages.md if that page has the
 * heading, and otherwise to recovery.md.
 */

/* --- Cloned clients */

/* What to do: go to the machine that is the clone, and do what the message
 * says. `duetctl status` on the nodes lists the connected clients
 */
ADVICE (CLIENT_CLONED,
        "a client is refused, because another one with the same proxy state is "
        "served",
        "if its machine was cloned, stop its proxy, delete the state= file, "
        "and start it again")

/* --- States solo, primary and backup */

/* Meaning: normal operation
 * What to do: nothing
 */
REASON (SYNC_PRIMARY, "both copies are in sync")

/* Meaning: normal operation
 * What to do: nothing
 */
REASON (SYNC_BACKUP, "in sync; the peer is primary")

/* Meaning: the volume is new and has not had a client yet
 * What to do: connect a client
 */
REASON (SYNC_NO_PRIMARY,
        "in sync; the first client decides which node becomes primary")

/* Meaning: the other node is down. Writes are recorded for resync. If this node
 * fails too, the volume stops
 * What to do: start or repair the other node
 */
REASON (SOLO_PEER_AWAY, "serving alone; the peer is away")

/* Meaning: the other node runs but cannot use its disk
 * What to do: on the other node, follow [A disk has failed](#a-disk-has-failed)
 */
ADVICE (SOLO_PEER_FAILED, "serving alone; the peer's disk has failed",
        "see the status of the peer")

/* Meaning: a resync is running
 * What to do: wait
 */
REASON (SOLO_RESYNC, "serving alone; the peer is being brought up to date")

/* Meaning: `duetctl pause` was used on this node. Writes are recorded for
 * resync
 * What to do: `duetctl resume`
 */
ADVICE (SOLO_PAUSED_HERE,
        "serving alone; the link is paused by this node's operator",
        "run duetctl resume")

/* Meaning: `duetctl pause` was used on the other node
 * What to do: `duetctl resume` on the other node
 */
ADVICE (SOLO_PAUSED_THERE,
        "serving alone; the link is paused by the peer's operator",
        "run duetctl resume there")

/* Meaning: `peer=none` is configured
 * What to do: nothing. To add a second copy, see `peer=` in
 * nbdkit-duet-plugin(1)
 */
REASON (SOLO_NO_PEER, "the only copy: this volume has no peer (peer=none)")

/* Meaning: a resync is finishing
 * What to do: nothing
 */
REASON (JOINING_THERE, "the peer is becoming a member")

/* Meaning: a short step when a node starts to serve alone
 * What to do: nothing. If this persists, the disk is hung
 */
REASON (GENERATION_SAVING, "a new generation is being made durable")

/* Meaning: `duetctl verify` found differences: a disk or another program has
 * changed one of the copies. The status says how much differs
 * What to do: if this node's copy is correct, run `duetctl verify --repair`. If
 * the other copy is correct, run `duetctl switchover` first
 */
ADVICE (SYNC_DIFFERENT,
        "both copies hold all acknowledged writes, but a comparison has found "
        "blocks that differ",
        "duetctl verify --repair sends them to the peer")

/* Meaning: after a crash, the nodes compare the blocks that were being written.
 * Requests for these blocks wait
 * What to do: nothing
 */
REASON (SYNC_RECONCILING,
        "both copies hold all acknowledged writes; comparing the blocks that "
        "were in flight")

/* Meaning: `duetctl verify --repair` is running
 * What to do: nothing
 */
REASON (SYNC_REPAIRING,
        "both copies hold all acknowledged writes; repairing blocks that "
        "differ")

/* Meaning: a switchover is running
 * What to do: nothing
 */
REASON (SYNC_SWITCHING, "switching the primary role to the peer")

/* Meaning: the disk is hung. After ten times `dead=`, a primary demotes itself;
 * a node that is alone keeps waiting
 * What to do: check the disk and the kernel's log
 */
REASON (DISK_LATE_HERE,
        "this node's disk has not answered for longer than dead=")

/* Meaning: the file system or a quota is full, and the file system needs new
 * blocks to overwrite the metadata. Writes fail or wait
 * What to do: see [A disk is full](#a-disk-is-full)
 */
ADVICE (METADATA_FULL, "no space is left for the metadata file",
        "make room, and this node continues automatically")

/* Meaning: writes wait for the other node's disk. After ten times `dead=`, this
 * node continues alone
 * What to do: check the other node's disk
 */
REASON (DISK_LATE_THERE,
        "the peer has not acknowledged a write for longer than dead=; its "
        "disk may hang")

/* --- States waiting and candidate */

/* Meaning: the node has started and has not reached its peer yet
 * What to do: start the other node. Check `listen=`, `peer=` and the firewall.
 * If the node knows why connecting failed, the status appends the cause to this
 * message
 */
REASON (NO_PEER_YET, "this node has not reached its peer yet")

/* Meaning: with `durability=flush`, writes that were acknowledged but not
 * flushed may exist only on the other node
 * What to do: start the other node. If it is lost, use `duetctl promote
 * --force`. **Lost:** writes without a flush, unless the client's proxy still
 * runs and repeats them
 */
ADVICE (UNFLUSHED_LOST,
        "this node was restarted, and unflushed writes may be only on the peer",
        "start the peer; if it is lost, run duetctl promote --force")

/* Meaning: the node was restarted with `peer=none`, and the other copy may be
 * newer
 * What to do: go to the node that was primary last, and do what the message
 * says. **Lost:** writes that only the other copy has
 */
ADVICE (ALONE_HAD_PEER,
        "peer=none is set, but this volume had a second copy, which may be "
        "newer",
        "connect the client through its proxy, or run duetctl promote --force")

/* Meaning: the node was serving alone when it stopped. While it was down, its
 * files may have been restored to an older state
 * What to do: nothing. The node serves after `dead=` at the latest
 */
REASON (ALONE_SEARCHING,
        "this node looks for its peer, which may have a newer copy, before it "
        "serves alone")

/* Meaning: the node is new. Creating a volume needs both nodes
 * What to do: start the other node
 */
ADVICE (BLANK, "this node is new, and needs its peer to create the volume",
        "start the peer")

/* Meaning: the nodes are connected
 * What to do: nothing
 */
REASON (CREATING, "the volume is being created")

/* Meaning: one node had data, which becomes the content of the volume
 * What to do: nothing
 */
REASON (CREATED_FROM_DATA, "volume created from this node's data")

/* Meaning: a short step at the end of a resync
 * What to do: nothing. If this persists, the disk is hung
 */
REASON (JOINING_HERE,
        "becoming a member; its new generation is being made durable")

/* Meaning: the node has lost its peer and does not know whether the peer
 * continued without it
 * What to do: start the other node, or start the client with its proxy. If
 * neither the other node nor the client can be started, see [No client can
 * choose a node](#no-client-can-choose-a-node)
 */
REASON (SERVE_PROXY,
        "; waits for the peer, or for a client that was served before and has "
        "a proxy (or run duetctl promote --force)")

/* Meaning: `clients=one`: the node has lost its peer. Only the proxy of the
 * holder (the host that may write) can choose which node serves; `duetctl list`
 * shows the holder
 * What to do: start the other node, or follow the message
 */
REASON (SERVE_HOLDER,
        "; waits for the peer, or for the client that holds the volume (or, if "
        "its host is off, run duetctl take VOLUME --fence on this one)")

/* Meaning: `takeover=any` is configured
 * What to do: make sure that the other node does not serve, and connect a
 * client. **Lost:** writes that only the other copy has
 */
REASON (SERVE_ANY, "; the next client makes this node primary")

/* Meaning: `takeover=manual` is configured, so a client cannot make this node
 * primary
 * What to do: make sure that the other node does not serve. Then either run
 * `duetctl promote --force`, which needs no restart, or restart this node with
 * `takeover=any`. **Lost:** writes that only the other copy has
 */
REASON (SERVE_MANUAL,
        "; takeover=manual: to make it primary, restart it with takeover=any")

/* Meaning: a disk was replaced while no client was connected. The lost disk may
 * have had newer data
 * What to do: follow the message. If the old disk is permanently lost, you can
 * also run `duetctl promote --force` on the other node. **Lost:** writes that
 * only the old disk had
 */
ADVICE (BLANK_HERE_NOT_CHOSEN,
        "this node is blank, and the peer does not know whether its copy is "
        "current",
        "connect through the volume's proxy, or, if the peer has "
        "takeover=any, with any client")

/* Meaning: the other node has a new disk, and this node does not know whether
 * the old disk had newer data
 * What to do: follow the message. If the old disk is permanently lost, you can
 * also run `duetctl promote --force` on this node. **Lost:** writes that only
 * the old disk had
 */
ADVICE (BLANK_THERE_NOT_CHOSEN,
        "the peer is blank, and this node does not know whether its copy is "
        "current",
        "connect through the volume's proxy, or, if this node has "
        "takeover=any, with any client")

/* --- State syncing */

/* Meaning: a resync is running. The status of the other node shows its progress
 * What to do: wait. If there is no progress, see
 * [A resync makes no progress](#a-resync-makes-no-progress)
 */
REASON (RESYNC_TARGET, "being brought up to date by the peer")

/* Meaning: the other node is down
 * What to do: start the other node
 */
REASON (RESYNC_WAITS,
        "this copy is incomplete, and waits for a resync from the peer")

/* Meaning: the resync is finishing
 * What to do: nothing
 */
REASON (RESYNC_COMPLETE, "complete; becoming a member")

/* Meaning: a pause or a full resync is starting
 * What to do: nothing
 */
REASON (RESIGNING, "resigning as backup; the peer continues alone")

/* Meaning: `duetctl pause` was used on this node. This copy stays unchanged
 * during the pause
 * What to do: `duetctl resume`
 */
ADVICE (PAUSED_HERE, "the link is paused by this node's operator",
        "run duetctl resume")

/* Meaning: `duetctl pause` was used on the other node. This copy stays
 * unchanged during the pause
 * What to do: `duetctl resume` on the other node
 */
ADVICE (PAUSED_THERE, "the link is paused by the peer's operator",
        "run duetctl resume there")

/* Meaning: the node was [restored from a
 * backup](#a-machine-was-restored-cloned-or-moved)
 * What to do: start the other node if it is down
 */
REASON (RESTORED_HERE,
        "this copy is older than the peer remembers, as after a restore from "
        "a backup, and needs a resync from the peer")

/* Meaning: this machine was probably [cloned](#a-node-was-cloned), and the
 * clone is connected to the peer
 * What to do: stop the clone. If the peer is lost, prefer the clone's copy: it
 * is newer than this one, unless the clone was stopped long ago. To use this
 * copy instead, run `duetctl promote --force` here. **Lost** in that case: all
 * writes since the clone took this node's place
 */
ADVICE (REPLACED,
        "the peer is linked to another node in place of this one, so this "
        "copy may be outdated",
        "if this machine was cloned, stop the clone; if the peer is lost, run "
        "duetctl promote --force")

/* --- State diverged */

/* Meaning: this node serves, the other one does not
 * What to do: discard one copy
 */
ADVICE (
  DIVERGED_SERVES_HERE,
  "both copies were written independently, and only this node serves clients",
  "discard one copy with duetctl discard on its node")

/* Meaning: neither node serves
 * What to do: discard one copy
 */
ADVICE (
  DIVERGED_SERVES_NONE,
  "both copies were written independently, and neither node serves clients",
  "discard one copy with duetctl discard on its node")

/* Meaning: both nodes serve
 * What to do: stop the clients of the copy that you do not want to keep, and
 * then discard that copy
 */
ADVICE (DIVERGED_SERVES_BOTH,
        "both copies were written independently, and both nodes serve clients",
        "discard one copy with duetctl discard on its node")

/* Meaning: the other node serves, this one does not
 * What to do: discard one copy
 */
ADVICE (
  DIVERGED_SERVES_THERE,
  "both copies were written independently, and only the peer serves clients",
  "discard one copy with duetctl discard on its node")

/* Meaning: this copy was discarded, or the other node has a newer one, as after
 * a restore. The other node is down
 * What to do: start the other node. To keep this copy instead of having it
 * overwritten, run `duetctl promote --force` here before the resync has started
 */
REASON (DISCARDED_WAITS,
        "this copy is outdated, and waits for a resync from the peer")

/* Meaning: with `overruled=resync`, `duetctl take --fence` on the other host
 * has decided against this copy; see [After fencing](failover.md#after-fencing)
 * What to do: nothing. **Lost:** writes that this host acknowledged after it
 * had lost its peer. The log names a snapshot that has them
 */
REASON (OVERRULED,
        "this copy was overruled by take --fence on the other host, and waits "
        "for a resync from the peer")

/* Meaning: `duetctl discard` was used on both nodes
 * What to do: run the command from the message on only one node. **Lost:**
 * writes that only the other copy has
 */
ADVICE (DISCARDED_BOTH, "both copies were discarded",
        "run duetctl promote --force on the node whose copy you want to keep")

/* Meaning: this copy was marked as outdated, and then the other node was
 * restored from an old backup. Neither node serves
 * What to do: to keep this copy, run `duetctl promote --force` here; to keep
 * the older copy, run it on the other node. **Lost:** what the other node wrote
 * while it was alone. If you keep the older copy, all writes since its backup
 * are lost
 */
ADVICE (DISCARDED_FOR_OLDER,
        "this copy was discarded for a newer one, but the peer's copy is "
        "older, as after a restore from a backup",
        "to keep this copy, run duetctl promote --force here")

/* Meaning: the other node's copy was marked as outdated, and then this node was
 * restored from an old backup. Neither node serves
 * What to do: to keep the other copy, run `duetctl promote --force` on the
 * other node; to keep this older copy, run it here. **Lost:** all writes since
 * the backup, if you keep the older copy
 */
ADVICE (OLDER_THAN_DISCARDED,
        "the peer's copy was discarded for a newer one, but this copy is "
        "older, as after a restore from a backup",
        "to keep the peer's copy, run duetctl promote --force there")

/* --- State failed */

/* Meaning: recent writes may not be on this disk
 * What to do: repair or replace the disk, and restart the node
 */
ADVICE (DATA_FDATASYNC, "an fdatasync of the data file failed",
        "repair its disk and restart this node")

/* Meaning: an fdatasync failed at startup or after a change of role
 * What to do: repair or replace the disk, and restart the node
 */
ADVICE (DATA_NOT_DURABLE, "the data file cannot be made durable",
        "repair its disk and restart this node")

/* Meaning: a read or write failed
 * What to do: repair or replace the disk, and restart the node
 */
ADVICE (DATA_ERROR, "the data file gave an error",
        "repair its disk and restart this node")

/* Meaning: the node cannot store its state
 * What to do: repair or replace the disk, and restart the node
 */
ADVICE (METADATA_ERROR, "the metadata file cannot be written",
        "repair its disk and restart this node")

/* Meaning: the file system is full, and the volume needs more space
 * What to do: see [A disk is full](#a-disk-is-full). `space` in the status
 * shows the free space
 */
ADVICE (DATA_NO_SPACE, "no space is left for the data file",
        "make room, and this node is resynced automatically")

/* Meaning: a quota of the file's user or project is reached
 * What to do: raise the quota or delete other files; see [A disk is
 * full](#a-disk-is-full)
 */
ADVICE (DATA_NO_QUOTA, "the quota for the data file is used up",
        "raise it or delete other files, and this node is resynced "
        "automatically")

/* Meaning: the disk hung, and the primary demoted itself. It stays failed until
 * a restart, because the hanging operations may still change the file
 * What to do: repair or replace the disk, and restart the node
 */
ADVICE (DISK_HANGS, "the disk did not answer for ten times dead=",
        "repair its disk and restart this node")

/* Meaning: the data changed while the node ran
 * What to do: after `zfs rollback`, run `duetctl restart`. Otherwise, if the
 * other node is `solo`, stop this node, delete its data file and metadata, and
 * start it. If it was serving alone, see [No whole copy](#no-whole-copy)
 */
ADVICE (DATA_SHORTER, "another program has truncated the data file",
        "restore it, or, if the peer is solo, delete it and the metadata; then "
        "restart this node.  If ZFS was rolled back, only restart this node")

/* Meaning: the node was restarted after a failure, or its disk has room again,
 * and the other node is down
 * What to do: start the other node. If that node is lost, see [No whole
 * copy](#no-whole-copy)
 */
ADVICE (FAILED_EARLIER,
        "the store of this node failed earlier, and its copy needs a resync",
        "start the peer")

/* Meaning: the disk works again, and the peer has no better copy
 * What to do: nothing
 */
REASON (RECOVERED,
        "this copy has all writes that were durable when its disk failed, and "
        "is used again")

/* Meaning: each copy is empty, outdated or partly resynced, or has failed and
 * may be damaged. No node serves
 * What to do: see [No whole copy](#no-whole-copy). **Lost:** at most data in
 * the ranges that the command lists, and what the disk itself has lost
 */
ADVICE (NO_WHOLE_HERE,
        "no copy is known to be whole, and the peer's copy is no better than "
        "this one",
        "run duetctl promote --force on this node; see \"No whole copy\" in "
        "docs/recovery.md")

/* Meaning: as above, but the other copy is newer or more complete
 * What to do: see [No whole copy](#no-whole-copy)
 */
ADVICE (NO_WHOLE_THERE,
        "no copy is known to be whole, and the peer's copy is the better one",
        "run duetctl promote --force on the peer; see \"No whole copy\" in "
        "docs/recovery.md")

/* --- Rollback */

/* Meaning: `duetctl snapshot rollback` is running
 * What to do: wait
 */
REASON (ROLLBACK_RUNS,
        "the volume is being rolled back, and clients are refused until that "
        "is complete")

/* Meaning: the command or a node stopped before the rollback was complete
 * What to do: see [Interrupted rollback](#interrupted-rollback)
 */
ADVICE (ROLLBACK_INTERRUPTED,
        "a rollback was interrupted, and clients are refused until it is "
        "complete",
        "run duetctl snapshot rollback again")

/* Meaning: an old `duetctl` process continued after a newer rollback had
 * started
 * What to do: nothing
 */
REASON (ROLLBACK_OTHER, "the volume is not being rolled back to that snapshot")

/* --- The link was lost */

/* Meaning: the connection was closed: the peer died, or the network reset it
 * What to do: start the other node
 */
REASON (LINK_LOST, "the link to the peer was lost")

/* Meaning: no data arrived for `dead=`: the other machine is off or hangs, or
 * the network failed
 * What to do: check the other machine
 */
REASON (PEER_SILENT, "the peer is silent")

/* Meaning: the other node was shut down normally
 * What to do: start the other node
 */
REASON (PEER_STOPPED, "the peer was stopped")

/* Meaning: the other node closed the connection
 * What to do: read the log of the other node
 */
REASON (PEER_ENDED_LINK, "the peer ended the link")

/* Meaning: the other node has noticed that it was restored from a backup
 * What to do: nothing; see [restored
 * nodes](#a-machine-was-restored-cloned-or-moved)
 */
REASON (RESTORED_THERE,
        "the peer's copy is older than it was, as after a restore from a "
        "backup; this node resyncs it")

/* Meaning: this node has noticed that the other node was restored from a backup
 * What to do: nothing; see [restored
 * nodes](#a-machine-was-restored-cloned-or-moved)
 */
REASON (RESTORED_THERE_FULL,
        "the peer's copy is older than it was, as after a restore from a "
        "backup; all of it is compared")

/* Meaning: the other node's disk returned an error
 * What to do: on the other node, follow [A disk has failed](#a-disk-has-failed)
 */
REASON (PEER_FAILED, "the peer's store failed")

/* Meaning: the other node's disk hung for ten times `dead=`
 * What to do: check the other node's disk
 */
REASON (PEER_STALLS,
        "the peer is connected, but has not acknowledged a write for ten "
        "times dead=")

/* Meaning: the handshake did not finish within `dead=`
 * What to do: if it happens again, the network or a machine is too slow:
 * increase `dead=` on both nodes
 */
REASON (PEER_SLOW_TO_ANSWER, "the peer took too long to answer")

/* Meaning: the other node detected an invalid message
 * What to do: read the log of the other node; see [Protocol
 * errors](#protocol-errors)
 */
ADVICE (PEER_REFUSED, "the peer refused the link", "see the log of the peer")

/* Meaning: `duetctl discard` was used here
 * What to do: nothing
 */
REASON (DISCARDED, "this copy was discarded")

/* Meaning: the other node's copy has all acknowledged writes, so it is used
 * What to do: nothing
 */
REASON (NEVER_ANSWERED,
        "this copy has acknowledged no write since the nodes were last "
        "connected, so the peer's copy is used")

/* Meaning: a pause or a full resync is starting; this node continues alone
 * What to do: nothing
 */
REASON (PEER_RESIGNED, "the peer has resigned as backup")

/* Meaning: a full resync starts with a new connection
 * What to do: nothing
 */
REASON (RESYNC_FULL, "a full resync begins")

/* Meaning: the other node failed during a switchover
 * What to do: nothing. One of the nodes becomes primary
 */
REASON (SWITCH_NOT_COMPLETED, "the peer did not complete the switchover")

/* Meaning: the other node agreed to a switchover after this node had given up
 * waiting
 * What to do: nothing. One of the nodes becomes primary
 */
REASON (SWITCH_TOO_LATE, "the switchover came too late")

/* Meaning: a switchover failed because the key in etcd had changed
 * What to do: nothing
 */
REASON (ETCD_SWITCH_LOST, "etcd did not accept the switchover")

/* Meaning: a switchover was refused because the key in etcd had changed
 * What to do: nothing
 */
REASON (ETCD_SWITCH_BARRED, "etcd does not allow the switchover")

/* Meaning: a switchover needs etcd
 * What to do: check etcd
 */
REASON (ETCD_SWITCH_UNREACHED, "etcd cannot be reached for the switchover")

/* Meaning: a disk of the source or the target failed
 * What to do: see the status of both nodes
 */
REASON (RESYNC_WRITE_FAILED, "a local write failed during resync")

/* Meaning: the only complete copy has errors in many places
 * What to do: copy the readable data to another disk (`ddrescue`), and start
 * the node with that disk and `moved=yes`. **Lost:** unreadable data
 */
REASON (RESYNC_UNREADABLE,
        "this node cannot read its own copy to resync the peer")

/* Meaning: the source has bad sectors, and the peer runs an older version of
 * duet that cannot handle them
 * What to do: upgrade the other node. **Lost:** the content of these sectors
 */
ADVICE (RESYNC_UNREADABLE_PEER_OLD,
        "this copy has unreadable blocks, which the peer's version of duet "
        "cannot record",
        "upgrade the peer")

/* Meaning: this node's copy is on a block device, and the space that the resize
 * adds is being filled with zeros
 * What to do: wait
 */
REASON (GROWING_HERE, "this node's copy is being resized")

/* Meaning: this node has failed or is being stopped
 * What to do: see the status of this node
 */
REASON (NOT_TAKING_PART, "this node has failed or is being stopped")

/* --- Connecting to the peer */

/* Meaning: the machine is off, or a firewall drops the packets
 * What to do: start the machine; open the port of `listen=`
 */
REASON (NO_ANSWER, "no answer")

/* Meaning: no name server has answered yet. The node serves meanwhile and tries
 * again
 * What to do: nothing; or use an address in `peer=` or /etc/hosts
 */
REASON (NAME_LOOKUP, "the name is being resolved")

/* Meaning: the host name resolves to 127.0.1.1, an entry that Debian's
 * installer makes
 * What to do: remove the entry from /etc/hosts, or put this node's IP address
 * in `listen=`
 */
ADVICE (LISTEN_LOOPBACK,
        "listen= is a loopback address here, so the peer cannot reach this "
        "node",
        "look for the name in /etc/hosts")

/* Meaning: the peer's name resolves to 127.0.1.1 on this machine, because of an
 * entry that Debian's installer makes
 * What to do: remove the entry from /etc/hosts, or put the peer's IP address in
 * `peer=`
 */
ADVICE (PEER_LOOPBACK,
        "peer= is a loopback address here, so it leads to this machine and "
        "not to the peer",
        "look for the name in /etc/hosts")

/* Meaning: `peer=` names a different port from the peer's `listen=`, perhaps
 * the NBD port
 * What to do: correct `peer=`
 */
REASON (OTHER_PROGRAM, "another program answers there")

/* Meaning: the other node hangs or is stopped, or another program uses the port
 * What to do: check the other node
 */
REASON (NO_GREETING, "it accepts connections but sends nothing")

/* Meaning: the other node hangs or is stopped, or another program uses the port
 * What to do: check the other node
 */
REASON (HANDSHAKE_LATE, "it did not finish the handshake in time")

/* Meaning: the other node is being stopped, or its disk hangs
 * What to do: check the other node
 */
REASON (HANGS_UP, "it closes the connection")

/* Meaning: the address is on another machine, and the link has no TLS
 * What to do: set `tls-psk=`, or `insecure=yes`
 */
REASON (NAMES_NEED_TLS, "none of its addresses may be used without TLS")

/* Meaning: the name in `peer=` resolves to another machine now, and the link
 * has no TLS
 * What to do: set `tls-psk=`, or `insecure=yes`
 */
REASON (NAME_LEADS_OUT,
        "the name now resolves to another machine, and the link has no TLS")

/* Meaning: only the other node has a key
 * What to do: configure the same key on both nodes
 */
REASON (TLS_ONLY_THERE, "it uses TLS, and this node has no tls- parameters")

/* Meaning: only this node has a key
 * What to do: configure the same key on both nodes
 */
REASON (TLS_ONLY_HERE, "it does not use TLS, and this node has tls- parameters")

/* Meaning: the other side is not a duet node, or a firewall or other middlebox
 * interferes with the connection
 * What to do: find out which program listens at this address
 */
REASON (TLS_VERSION, "it does not use TLS 1.3")

/* Meaning: the keys differ, or one node has a key and the other a certificate
 * What to do: use the same key file (`tls-psk=`) on both nodes
 */
REASON (TLS_KEY_THERE,
        "it has another key: is tls-psk= the same on both, or does only one "
        "node use a certificate?")

/* Meaning: the keys differ, or one node has a key and the other a certificate
 * What to do: use the same key file (`tls-psk=`) on both nodes
 */
REASON (TLS_KEY_HERE,
        "it refuses this node's key: is tls-psk= the same on both, or does "
        "only one node use a certificate?")

/* Meaning: the reason is in the other node's log
 * What to do: read the other node's log
 */
REASON (TLS_CERTIFICATE, "it refuses this node's certificate")

/* Meaning: the certificate has expired, or a clock is wrong
 * What to do: renew the certificate or set the clock
 */
REASON (TLS_CERTIFICATE_TIME,
        "it refuses this node's certificate: expired or not valid yet")

/* Meaning: the certificate does not contain the expected name
 * What to do: create a certificate with this name
 */
REASON (TLS_CERTIFICATE_NAME,
        "it refuses this node's certificate: not for the name that it expects "
        "(its peer= or tls-name=)")

/* Meaning: the certificate was signed by another authority
 * What to do: use the same `tls-ca=` on both nodes
 */
REASON (TLS_CERTIFICATE_CA,
        "it refuses this node's certificate: not signed by its tls-ca=")

/* Meaning: the peer's certificate was signed by another authority
 * What to do: use the same `tls-ca=` on both nodes
 */
REASON (TLS_CERTIFICATE_BAD_CA, "its certificate is not signed by tls-ca=")

/* Meaning: `peer=` points to this node, or its metadata was copied to the other
 * node
 * What to do: correct `peer=`. If the metadata was copied, stop the node that
 * it was copied to. Delete that node's data and metadata, and start it again
 */
REASON (HANDSHAKE_OWN_ID,
        "it has this node's own id: does peer= point to this node, or was the "
        "metadata (.duet) copied from one node to the other?")

/* Meaning: a third node tries to connect to a pair
 * What to do: correct `peer=`. If this machine is a clone, delete its data and
 * metadata
 */
REASON (
  HANDSHAKE_LINKED,
  "it is linked to another node: check peer=, and whether this node is a clone")

/* Meaning: two nodes use the same metadata. The one that connected first stays
 * connected
 * What to do: stop the clone, and delete its data and metadata
 */
REASON (HANDSHAKE_CLONE,
        "it has the id of this node's peer, which is linked: was the peer's "
        "machine cloned, or its metadata copied? Stop the clone, and delete "
        "its metadata (.duet) and data")

/* Meaning: a third node, with an id of its own, tried to connect while this
 * node is connected to its peer
 * What to do: correct `peer=` on the third node
 */
REASON (HANDSHAKE_OTHER_NODE, "it is not the node that this node is linked to")

/* --- The peer is incompatible */

/* Meaning: an address or a file name is wrong
 * What to do: correct it. If the other node should join this volume, delete its
 * data and metadata. **Lost:** the deleted data
 */
ADVICE (OTHER_VOLUME, "the peer belongs to another volume",
        "check file= and peer= of both nodes")

/* Meaning: the metadata of one node was copied to the other
 * What to do: on the node with the copied files, delete the data and metadata,
 * and start it
 */
REASON (OWN_ID, "the peer has this node's own id")

/* Meaning: a third node is at this address, or the metadata of the peer was
 * created again
 * What to do: correct `peer=`. If the other node should join this volume,
 * delete its data and metadata. **Lost:** the deleted data
 */
ADVICE (OTHER_PEER_HERE,
        "the peer is not the node that this copy is paired with",
        "check peer= of both nodes")

/* Meaning: the node at this address belongs to another pair, or this node's
 * metadata was created again
 * What to do: correct `peer=`. If this node should join the volume, delete its
 * data and metadata. **Lost:** the deleted data
 */
ADVICE (OTHER_PEER_THERE, "the peer's copy is paired with a different node",
        "check peer= of both nodes")

/* Meaning: `size=` differs; the status appends both sizes to the message
 * What to do: use the same `size=` on both nodes, and delete the files of the
 * node that you have just added to the volume
 */
ADVICE (OTHER_SIZE, "the peer's volume has another size",
        "give both nodes the same size=, and delete the files of the node "
        "that was added")

/* Meaning: `region=` differs
 * What to do: use the same `region=` on both nodes, and delete the files of the
 * node that you have just added to the volume
 */
ADVICE (OTHER_REGION, "the peer uses another region size",
        "give both nodes the same region=, and delete the files of the node "
        "that was added")

/* Meaning: the settings differ
 * What to do: use the same settings, and restart the node
 */
ADVICE (OTHER_ARBITER, "the peer has another arbiter=, lease= or grace=",
        "give both nodes the same")

/* Meaning: the settings differ
 * What to do: use the same setting, and restart the node
 */
ADVICE (OTHER_DURABILITY,
        "the peer has another durability=", "give both nodes the same")

/* Meaning: a resize was interrupted, or this node is new and was set up with
 * the size that the volume had before a resize
 * What to do: nothing. On a block device, growing can take a long time, because
 * the node fills the added space with zeros. Otherwise, if the message
 * persists, the disk is hung
 */
REASON (SMALLER_HERE,
        "the peer's copy is larger; this one grows before the nodes connect")

/* Meaning: a resize was interrupted, or the other node is new and has the
 * volume's original size. In both cases, the other node enlarges its copy
 * before the nodes connect
 * What to do: if this persists, see the status of the other node
 */
ADVICE (SMALLER_THERE,
        "the peer's copy is smaller, and has to grow before the nodes connect",
        "if this persists, see the status of the peer")

/* Meaning: the copies differ in size, and this one cannot grow. The node tries
 * again every ten seconds; meanwhile the other node can serve
 * What to do: enlarge the disk (for a loop device, also run `losetup -c`)
 */
ADVICE (DISK_SMALL_HERE,
        "this node's disk is too small for the volume's new size",
        "enlarge the disk")

/* Meaning: the file system cannot store a data file of the volume's new size,
 * or the metadata does not fit
 * What to do: make room, or move the data file and the metadata file to a
 * larger file system
 */
ADVICE (FILES_FULL_HERE,
        "the file system of this node's data file or metadata has no room for "
        "the new size",
        "see the log of this node, and try again")

/* Meaning: `region=` limits the size of the volume, and cannot be changed
 * What to do: create a new volume with a larger `region=`
 */
ADVICE (REGION_SMALL,
        "the region= of this volume is too small for the region map of the "
        "new size, and cannot be changed",
        "create a new volume with a larger region=")

/* Meaning: the disk returned an error during the resize
 * What to do: see [A disk has failed](#a-disk-has-failed)
 */
ADVICE (DISK_ERROR_HERE, "this node's disk gave an error",
        "see the log of this node")

/* Meaning: the metadata is missing, but there is data
 * What to do: follow the message. If this copy may be the better one, save it
 * first
 */
ADVICE (BLANK_HERE_HAS_DATA,
        "this node is blank, but its data file is not empty and is not "
        "overwritten",
        "put its metadata back; or, to have it filled by the other node, stop "
        "it, delete its data file and its metadata, and start it")

/* Meaning: the other node has data, but no metadata
 * What to do: go to the other node, and do what the message says. If its copy
 * may be the better one, save it first
 */
ADVICE (BLANK_THERE_HAS_DATA,
        "the peer is blank, but its data file is not empty and is not "
        "overwritten",
        "put its metadata back; or, to have it filled by the other node, stop "
        "it, delete its data file and its metadata, and start it")

/* Meaning: both nodes have data, but there is no volume yet
 * What to do: follow the message. **Lost:** the deleted data
 */
ADVICE (BLANK_BOTH_HAVE_DATA,
        "both nodes are blank and neither data file is empty",
        "choose the node that may be overwritten, stop it, delete its data "
        "file and its metadata, and start it")

/* --- etcd is the arbiter */

/* Meaning: the volume works, but would stop if a node failed now
 * What to do: check etcd. `duetctl status` says why it does not answer
 */
REASON (ETCD_SYNC_UNREACHED,
        "in sync; etcd cannot be reached: neither node could continue alone")

/* Meaning: this node cannot serve alone
 * What to do: restore this node's connection to the peer or to etcd
 */
REASON (ETCD_ALONE_UNREACHED,
        "neither the peer nor etcd can be reached, so this node does not serve")

/* Meaning: the primary has to wait until the backup or etcd answers
 * What to do: if this persists, check etcd
 */
REASON (ETCD_LEASE_OVER,
        "the peer has not answered for lease=, and requests wait")

/* Meaning: the old primary may serve for up to `grace=`
 * What to do: nothing
 */
REASON (ETCD_TOOK_OVER,
        "this node has taken over, and waits until the peer's lease has "
        "expired")

/* Meaning: the old primary may serve for up to `grace=`; then this node takes
 * over
 * What to do: nothing
 */
REASON (ETCD_LEASE_WAITS, "this node waits until the peer's lease has expired")

/* Meaning: neither has answered yet
 * What to do: if this persists, check etcd and the network
 */
REASON (ETCD_WAITS, "waits for etcd and the peer")

/* Meaning: etcd stopped answering during a request. The node repeats the
 * request
 * What to do: check etcd
 */
REASON (ETCD_ATTEMPT,
        "etcd was asked for a new generation, and its answer is not known")

/* Meaning: the resync has sent all data, but the peer becomes the backup only
 * when that change is recorded in etcd. This node keeps serving
 * What to do: check etcd
 */
REASON (ETCD_JOIN_UNREACHED,
        "etcd cannot be reached: the peer cannot become a member")

/* Meaning: this copy is outdated
 * What to do: start the other node. If its disk is lost, run
 * `duetctl witness recover`.
 * **Lost:** all writes since the other node continued alone
 */
ADVICE (ETCD_PEER_AHEAD,
        "etcd records that the peer continued without this copy",
        "start the peer")

/* Meaning: this copy was restored from a backup, or a clone of this node has
 * served the volume in its place
 * What to do: start the other node; stop the clone. If no newer copy exists,
 * run `duetctl witness recover`. **Lost:** all writes since the backup or the
 * clone was made
 */
ADVICE (ETCD_FORGOT,
        "etcd holds a later generation of this node, which this node does not "
        "know, as after a restore or with a clone",
        "start the peer, which may have the newer copy")

/* Meaning: a copy that served alone was restored, cloned or lost
 * What to do: find the up-to-date copy, and start its node with it. If that
 * copy is lost, run `duetctl witness recover`. **Lost** in that case:
 * all writes that only the lost copy had
 */
REASON (ETCD_BOTH_BEHIND,
        "etcd holds a later generation, which neither node knows, so neither "
        "may continue alone")

/* Meaning: the volume's key in etcd is missing or old, because etcd was lost or
 * restored
 * What to do: start both nodes. When they are in sync, they write the key again
 */
ADVICE (ETCD_UNKNOWN_GENERATION, "etcd does not know this generation",
        "start the peer, too")

/* Meaning: another program has changed the volume's key in etcd
 * What to do: find out which program it was, and then follow the message
 */
ADVICE (ETCD_FOREIGN_KEY,
        "the volume's key in etcd has a value that does not belong to this "
        "volume",
        "remove the key and start both nodes")

/* Meaning: automatic takeover is switched off
 * What to do: start the other node, or restart this one without
 * `takeover=manual`
 */
REASON (ETCD_MANUAL,
        "takeover=manual is set, so this backup does not take over by itself")

/* Meaning: a client connected to this backup, which has to become primary to
 * serve it. The client waits until etcd answers
 * What to do: nothing
 */
REASON (ETCD_ASKING_SWITCH, "asking etcd whether a switchover is allowed")

/* Meaning: a client was refused, because etcd does not allow this node to
 * become primary. The client tries again
 * What to do: if this persists, check etcd
 */
REASON (ETCD_NO_SWITCH_NOW, "etcd does not allow a switchover now")

/* --- Refused clients */

/* Meaning: a client without a proxy connected to the backup
 * What to do: connect to the other node, or use the proxy
 */
REASON (BACKUP, "backup; the peer is primary")

/* Meaning: the proxy has used newer data than this node has
 * What to do: start the other node. If it is lost and this copy should be used,
 * delete the proxy's state file and start the client again; see [No client can
 * choose a node](#no-client-can-choose-a-node). **Lost:** writes that only the
 * other copy has
 */
REASON (CLIENT_KNOWS_BETTER,
        "the client was served under a generation that this copy does not "
        "know, so this copy may be outdated")

/* Meaning: the client has no proxy, or its proxy is new. So the node does not
 * know whether its copy is current
 * What to do: start the other node, or follow [No client can choose a
 * node](#no-client-can-choose-a-node)
 */
ADVICE (CLIENT_UNKNOWN,
        "the peer is not connected, and this client cannot show that this "
        "copy is current",
        "connect through the proxy that was used before, or restart this node "
        "with takeover=any")

/* Meaning: the node started to serve alone for a client that has not come back
 * What to do: start the other node, or follow [No client can choose a
 * node](#no-client-can-choose-a-node)
 */
ADVICE (CLIENT_UNKNOWN_SOLO,
        "this node has served no client since it is alone, and this client "
        "cannot show that this copy is current",
        "connect through the proxy that was used before, or restart this node "
        "with takeover=any")

/* Meaning: automatic takeover is switched off
 * What to do: do steps 1 and 2 of [No client can choose a
 * node](#no-client-can-choose-a-node). Then restart this node with
 * `takeover=any`. **Lost:** writes that only the other copy has
 */
REASON (MANUAL,
        "takeover=manual: to promote this backup, restart it with takeover=any")

/* Meaning: the node is `diverged`
 * What to do: see [The copies have diverged](#the-copies-have-diverged)
 */
REASON (DIVERGED, "both copies were written independently")

/* Meaning: the node is `syncing`
 * What to do: start the other node
 */
REASON (INCOMPLETE, "this copy is not complete")

/* Meaning: the other node serves or can serve
 * What to do: `duetctl resume`, or use the other node
 */
ADVICE (PAUSED_PEER_NEWER,
        "the peer is reachable and has the newer copy, but the link is paused",
        "run duetctl resume")

/* Meaning: the volume is not created yet
 * What to do: start the other node
 */
REASON (BLANK_UNMET, "this node is new, and has not reached its peer yet")

/* Meaning: the proxy cannot reach the primary, and the primary has not given up
 * its role
 * What to do: repair the network between the client and the primary
 */
REASON (PEER_KEEPS_ROLE, "the peer did not give up the primary role")

/* Meaning: a backup asks for the primary role at most once a second
 * What to do: nothing
 */
REASON (PEER_ASKED_LATELY,
        "backup; the peer was asked for the primary role a moment ago")

/* Meaning: the node is shutting down
 * What to do: nothing
 */
REASON (STOPPING, "this node is being stopped")

/* Meaning: the same proxy has opened a newer session
 * What to do: nothing
 */
REASON (SESSION_REPLACED, "the client has opened a newer session")

/* Meaning: the same proxy has opened a newer session, or its state file was
 * restored from a backup. The proxy recovers automatically
 * What to do: nothing
 */
REASON (SESSION_OLD, "a newer session of this client exists")

/* Meaning: two proxies use copies of one state file
 * What to do: on the machine that is the clone, stop the proxy, delete its
 * state file, and start the proxy again. Do this on the clone even if the nodes
 * refuse the original machine
 */
ADVICE (SESSION_CLONE,
        "another proxy with the same state is served, and was started before",
        "if this machine was cloned, stop this proxy, delete its state= file, "
        "and start it again")

/* Meaning: `clients=one`: the virtual machine was moved or started on another
 * host, and this client is the old instance. The message names the host that
 * holds the volume. All further writes of this client fail
 * What to do: if this client is the right one, do as the message says
 */
ADVICE (FENCED,
        "another client has written since this one was attached, and holds the "
        "volume now",
        "stop the other one, and restart this one")

/* Meaning: `clients=one`: an older proxy cannot take the volume over from
 * another client
 * What to do: upgrade duetproxy on this machine
 */
ADVICE (FENCED_OLD_PROXY,
        "another client holds the volume, and this client's duetproxy is of an "
        "older release",
        "upgrade duetproxy, or stop the other client")

/* Meaning: with `clients=one`, only the client that holds the volume may choose
 * which node serves after the link is lost. The node appends that client's host
 * name to the message
 * What to do: follow the message. If you use `--fence` while the other host is
 * still running, the copies can diverge. **Lost** in that case: the writes of
 * one of the two hosts
 */
ADVICE (HOLDER_CHOOSES,
        "the peer is not connected, and may serve the client that holds the "
        "volume",
        "repair the network; if the other host is off, run duetctl take VOLUME "
        "--fence on this one")

/* Meaning: with `clients=one`, a proxy whose host does not use the volume waits
 * for the link. A client of that proxy is not affected
 * What to do: nothing
 */
REASON (PROXY_IDLE,
        "the peer is not connected, and a proxy without clients does not make "
        "a node serve alone")

/* Meaning: the client did not wait for the answer
 * What to do: nothing
 */
REASON (CLIENT_DISCONNECTED, "the client has disconnected")

/* --- Warning about clients=one */

/* What to do: follow the message. Until then, all clients may write while both
 * nodes are in sync
 */
ADVICE (CLIENTS_NOT_ONE,
        "clients=one has no effect, because the peer has clients=any or is of "
        "an older release",
        "set clients=one there, too, or upgrade it")

/* --- Waiting clients */

REASON (OPEN_CHANGE, "a change is in progress")
REASON (OPEN_SWITCH, "a change of primary is in progress")
REASON (HOLDER_SAVING, "the holder of the volume is being recorded")
REASON (OPEN_GENERATION, "a new generation is being made")
REASON (OPEN_OLD_SESSION, "an older session's requests are ending")
REASON (OPEN_ASKING_PEER, "asking the peer")
REASON (OPEN_ASKING_SWITCH, "asking the peer for the primary role")
REASON (LINK_CHANGING, "the link is being set up or closed")
REASON (OPEN_PRIMARY_STARTS, "the primary is starting to serve")
REASON (OPEN_CONNECTING, "trying to reach the peer")
REASON (OPEN_FLUSHING, "unflushed writes are being made durable")

/* --- Connection limits */

/* What to do: disconnect clients, or raise the limit. `ss -tnp` shows the
 * connected clients
 */
ADVICE (CLIENTS_NO_FILES,
        "clients are refused, because the connected ones use nearly all file "
        "descriptors of this process",
        "disconnect some, or raise its limit (systemd: LimitNOFILE=)")

/* What to do: disconnect clients. Several clients on one machine can share a
 * proxy, which uses at most 16 connections
 */
ADVICE (
  CLIENTS_AT_LIMIT,
  "clients are refused, because the connection limit is nearly reached and the "
  "last connections are reserved for proxies",
  "disconnect some")

/* --- Refused commands */

/* Command: all
 * What to do: try again later
 */
REASON (ADMIN_BUSY, "another command of an administrator is running")

/* Command: switchover, snapshot
 * What to do: try again later
 */
REASON (CHANGE_RUNS, "another change is in progress")

/* Command: switchover, verify
 * What to do: try again in a moment
 */
REASON (RECONCILING, "blocks that were in flight are being compared")

/* Command: switchover, verify
 * What to do: see [A disk has failed](#a-disk-has-failed)
 */
REASON (STORE_FAILED, "this node's store has failed")

/* Command: switchover
 * What to do: start the other node and run `duetctl wait insync`
 */
REASON (SWITCH_NO_PEER,
        "the peer is not connected, and its copy may be outdated")

/* Command: switchover
 * What to do: check the status
 */
ADVICE (SWITCH_LINK_LOST, "the link was lost before the command was complete",
        "see the status")

/* Command: switchover
 * What to do: `duetctl wait insync`
 */
ADVICE (SWITCH_RESYNC_THERE, "the peer is being brought up to date",
        "wait until it is in sync")

/* Command: switchover
 * What to do: `duetctl wait insync`
 */
ADVICE (SWITCH_RESYNC_HERE, "this node is being brought up to date",
        "wait until it is in sync")

/* Command: switchover
 * What to do: connect a client
 */
ADVICE (NO_PRIMARY, "no node is primary yet", "connect a client first")

/* Command: switchover
 * What to do: see [etcd is the arbiter](#etcd-is-the-arbiter)
 */
ADVICE (SWITCH_ETCD, "etcd does not allow a switchover now", "see the status")

/* Command: switchover
 * What to do: follow the message. A client whose machine has failed is
 * disconnected after 80 seconds
 */
ADVICE (SWITCH_PLAIN_CLIENTS,
        "clients without a proxy are connected to the primary and would be "
        "disconnected",
        "disconnect them, or use --end-plain")

/* Command: switchover
 * What to do: read the other node's log, and try again
 */
REASON (SWITCH_FAILED, "the peer did not complete the command in time")

/* Command: switchover
 * What to do: try again in a moment
 */
ADVICE (SWITCH_PEER_BUSY, "the peer is busy with another change",
        "try again in a moment")

/* Command: switchover, pause, resync --full
 * What to do: wait until the resize has finished
 */
REASON (GROWING, "the volume is being resized")

/* Command: promote, discard
 * What to do: see "Guarantees of each arbiter" in
 * [failover.md](failover.md#guarantees-of-each-arbiter)
 */
ADVICE (ETCD_DECIDES,
        "with arbiter=etcd, the volume's key in etcd decides which copy is "
        "used",
        "see docs/failover.md")

/* Command: promote
 * What to do: see [A disk has failed](#a-disk-has-failed)
 */
ADVICE (STORE_FAILED_FORCE, "this node's store has failed",
        "repair its disk and restart this node; see \"A disk has failed\" in "
        "docs/recovery.md")

/* Command: promote
 * What to do: start the other node
 */
REASON (FORCE_BLANK, "this node is blank, so it has nothing to serve")

/* Command: promote
 * What to do: start the other node. If its copy is lost, restore the volume
 * from a backup
 */
REASON (FORCE_NEVER_FILLED,
        "this copy never had the whole volume, because its first resync has "
        "not finished")

/* Command: promote
 * What to do: see [No whole copy](#no-whole-copy)
 */
ADVICE (FORCE_INCOMPLETE,
        "this copy is not complete, because its resync has not finished",
        "start the peer; if the peer's copy is lost, add --yes")

/* Command: promote
 * What to do: see [No whole copy](#no-whole-copy)
 */
ADVICE (FORCE_FAILED_EARLIER,
        "this copy has failed earlier, and the peer may have a better one",
        "start the peer; if the peer's copy is lost, add --yes")

/* Command: promote
 * What to do: see [failover.md](failover.md#if-the-current-copy-is-lost).
 * **Lost:** all writes since the other node continued alone
 */
ADVICE (FORCE_ETCD_AHEAD,
        "this copy is chosen, but etcd records that the peer continued without "
        "it",
        "to give up the peer's newer writes, run duetctl witness recover")

/* Command: promote
 * What to do: follow the message
 */
ADVICE (FORCE_IN_SYNC, "the peer is connected and in sync",
        "use duetctl switchover")

/* Command: promote
 * What to do: nothing
 */
REASON (FORCE_SOURCE,
        "this node has the newer copy already and resyncs the peer, so there "
        "is nothing to force")

/* Command: promote
 * What to do: nothing. The peer will bring this copy up to date
 */
REASON (FORCE_PEER_NEWER, "the peer is connected and has the newer copy")

/* Command: promote
 * What to do: nothing. If a client is refused, see [Refused
 * clients](#refused-clients)
 */
REASON (FORCE_SERVES,
        "this node serves alone already, so there is nothing to force")

/* Command: promote
 * What to do: follow the message
 */
ADVICE (FORCE_PAUSED,
        "the peer is reachable and has the newer copy, but the link is paused",
        "run duetctl resume, or stop the peer first")

/* Command: discard
 * What to do: follow the message
 */
ADVICE (STORE_FAILED_DISCARD, "this node's store has failed",
        "repair its disk and restart it first")

/* Command: discard
 * What to do: nothing
 */
REASON (DISCARDED_ALREADY, "this copy was discarded already")

/* Command: discard
 * What to do: start the other node
 */
REASON (DISCARD_NOT_DIVERGED,
        "a copy can be discarded only while the node is diverged and "
        "connected to its peer")

/* Command: discard
 * What to do: repair the other node's disk first
 */
REASON (DISCARD_PEER_FAILED,
        "the peer's store has failed, so its copy cannot replace this one")

/* Command: verify
 * What to do: wait, or run `duetctl verify --stop`
 */
ADVICE (VERIFY_RUNS, "a comparison is running already", "see the status")

/* Command: verify
 * What to do: `duetctl wait insync`
 */
REASON (VERIFY_NOT_IN_SYNC,
        "the copies can be compared only while both nodes are in sync")

/* Command: verify
 * What to do: run the command on the other node
 */
ADVICE (NOT_PRIMARY, "this node is not primary",
        "run the command on the other node")

/* Command: verify
 * What to do: wait until the resize has finished
 */
ADVICE (VERIFY_GROWING, "the volume is being resized",
        "try again when that has finished")

/* Command: verify --stop
 * What to do: nothing
 */
REASON (VERIFY_NONE, "no comparison is running on this node")

/* Command: pause
 * What to do: nothing
 */
REASON (PAUSED_ALREADY, "the link is paused already")

/* Command: pause
 * What to do: see [A disk has failed](#a-disk-has-failed)
 */
REASON (PAUSE_FAILED,
        "this node's store has failed, so there is no link to pause")

/* Command: pause
 * What to do: start the other node
 */
REASON (PAUSE_BLANK,
        "this node is blank, so there is no copy to keep unchanged")

/* Command: pause
 * What to do: see [The copies have diverged](#the-copies-have-diverged)
 */
REASON (
  PAUSE_DIVERGED,
  "both copies were written independently, and no data flows between them")

/* Command: pause
 * What to do: start the other node, or connect the client
 */
REASON (PAUSE_NO_LINK,
        "the peer is not connected, and it is not decided which node "
        "continues alone")

/* Command: pause, resync --full
 * What to do: see [etcd is the arbiter](#etcd-is-the-arbiter)
 */
REASON (ETCD_NOT_ALONE,
        "etcd does not let the primary continue alone now: see the status")

/* Command: pause, resync --full
 * What to do: try again in a moment
 */
REASON (ETCD_ASKING, "etcd is being asked")

/* Command: pause, resync --full
 * What to do: read the other node's log, and try again
 */
REASON (RESIGN_TIMEOUT, "the peer did not resign as backup in time")

/* Command: pause
 * What to do: the link is not paused. Check the other node's status and disk
 */
ADVICE (RESIGN_UNCONFIRMED,
        "the primary did not confirm in time that its disk works",
        "see the status of the peer")

/* Command: pause, resync --full
 * What to do: check the status. If the command was `pause`, the pause was
 * cancelled
 */
ADVICE (ALONE_TIMEOUT, "this node could not continue alone in time",
        "see the status")

/* Command: resume
 * What to do: nothing
 */
REASON (NOT_PAUSED, "the link is not paused")

/* Command: resume
 * What to do: run the command on the other node
 */
ADVICE (NOT_PAUSED_HERE, "the link is paused at the peer, not here",
        "run the command there")

/* Command: resync --full
 * What to do: run the command on the other node
 */
ADVICE (RESYNC_NOT_CURRENT, "this copy is outdated",
        "run the command on the node that serves")

/* Command: resync --full
 * What to do: see [The copies have diverged](#the-copies-have-diverged)
 */
ADVICE (RESYNC_DIVERGED, "both copies were written independently",
        "discard one copy with duetctl discard first")

/* Command: resync --full
 * What to do: start the other node
 */
ADVICE (RESYNC_NO_PEER,
        "the peer is not connected, and it is not decided which node "
        "continues alone",
        "start the peer")

/* Command: resize
 * What to do: nothing
 */
REASON (RESIZE_SAME, "the volume has this size already")

/* Command: resize
 * What to do: specify a size that is larger than the current one
 */
REASON (RESIZE_SMALLER, "the volume is larger than that, and can only grow")

/* Command: resize
 * What to do: use a smaller size
 */
REASON (RESIZE_TOO_LARGE, "no volume can be so large")

/* Command: resize
 * What to do: start the other node, or see [No node serves](#no-node-serves). A
 * node whose state is `solo` can grow without its peer
 */
ADVICE (RESIZE_NO_PEER,
        "the peer is not connected, and this node does not serve alone",
        "start the peer, or first connect a client to this node")

/* Command: resize
 * What to do: try again in a moment
 */
ADVICE (RESIZE_CREATING, "the volume is being created", "try again in a moment")

/* Command: resize
 * What to do: `duetctl wait insync`
 */
ADVICE (RESIZE_RECONCILING, "blocks are being compared or repaired",
        "wait until that has finished")

/* Command: resize
 * What to do: wait, or run `duetctl verify --stop`
 */
ADVICE (RESIZE_VERIFY, "the copies are being compared",
        "wait until that has finished, or run duetctl verify --stop")

/* Command: resize
 * What to do: try again in a moment
 */
ADVICE (RESIZE_CHANGE_RUNS, "another change is in progress",
        "try again in a moment")

/* Command: resize
 * What to do: wait. The status shows the progress
 */
ADVICE (RESIZE_RUNS, "the volume is being resized already", "see the status")

/* Command: snapshot
 * What to do: use another name, or delete the existing snapshot
 */
REASON (SNAPSHOT_EXISTS_HERE, "there is a snapshot of that name")

/* Command: snapshot
 * What to do: use another name, or delete the existing snapshot
 */
ADVICE (SNAPSHOT_EXISTS_THERE, "the peer has a snapshot of that name",
        "see duetctl snapshot list")

/* Command: snapshot
 * What to do: check the name with `duetctl snapshot list`
 */
REASON (SNAPSHOT_NONE, "there is no such snapshot")

/* Command: snapshot
 * What to do: delete some snapshots
 */
ADVICE (SNAPSHOT_TOO_MANY, "the volume has the maximum number of snapshots",
        "delete some first")

/* Command: snapshot
 * What to do: try again in a moment
 */
ADVICE (SNAPSHOT_BUSY_HERE, "another operation on a snapshot is running",
        "try again in a moment")

/* Command: snapshot
 * What to do: try again in a moment
 */
ADVICE (SNAPSHOT_BUSY_THERE, "the peer is busy with another snapshot",
        "try again in a moment")

/* Command: snapshot
 * What to do: disconnect the client that is reading the snapshot
 */
REASON (SNAPSHOT_READ_HERE,
        "this snapshot is being read: stop the reader first")

/* Command: snapshot
 * What to do: disconnect the client that is reading the snapshot. A client
 * whose machine has failed is disconnected after 80 seconds
 */
REASON (SNAPSHOT_READ_THERE,
        "this snapshot is being read at the peer: stop the reader first")

/* Command: snapshot
 * What to do: disconnect the client that is reading the snapshot, or finish the
 * [rollback](#interrupted-rollback)
 */
ADVICE (SNAPSHOT_IN_USE,
        "this snapshot is being read, or the volume is being rolled back to it",
        "stop the reader, or finish the rollback")

/* Command: snapshot
 * What to do: finish the [rollback](#interrupted-rollback)
 */
ADVICE (SNAPSHOT_ROLLBACK, "the volume is being rolled back to this snapshot",
        "end the rollback first")

/* Command: snapshot release
 * What to do: delete it; see [Snapshots](#snapshots)
 */
ADVICE (SNAPSHOT_LOST, "this node has lost this snapshot", "delete it")

/* Command: snapshot
 * What to do: make room on the other node. The volume is not affected
 */
ADVICE (SNAPSHOT_FULL_THERE,
        "the file system of the peer's snapshots is full or has no inodes "
        "left, or a quota is used up",
        "see the log of the peer")

/* Command: snapshot
 * What to do: make room. The volume is not affected
 */
ADVICE (SNAPSHOT_FULL_HERE,
        "the file system of this node's snapshots is full or has no inodes "
        "left, or a quota is used up",
        "see the log of this node")

/* Command: snapshot
 * What to do: repair the other node's disk
 */
ADVICE (SNAPSHOT_ERROR_THERE, "the peer's disk gave an error for its snapshots",
        "see the log of the peer")

/* Command: snapshot
 * What to do: repair the disk
 */
ADVICE (SNAPSHOT_ERROR_HERE, "this node's disk gave an error for its snapshots",
        "see the log of this node")

/* Command: snapshot
 * What to do: check with `duetctl snapshot list`
 */
ADVICE (SNAPSHOT_LINK_LOST,
        "the link was lost before the snapshot was complete",
        "see duetctl snapshot list")

/* Command: snapshot
 * What to do: check with `duetctl snapshot list`
 */
ADVICE (SNAPSHOT_TIMEOUT_THERE, "the peer did not answer in time",
        "see duetctl snapshot list")

/* Command: snapshot
 * What to do: check with `duetctl snapshot list`
 */
ADVICE (SNAPSHOT_TIMEOUT_HERE, "this node's disk is slow",
        "see duetctl snapshot list")

/* Command: snapshot
 * What to do: upgrade the other node
 */
ADVICE (SNAPSHOT_PEER_OLD, "the peer's version of duet has no snapshots",
        "upgrade the peer")

/* Command: snapshot
 * What to do: check the status of the primary, for example for a lost link, and
 * try again
 */
ADVICE (SNAPSHOT_NOT_NOW, "the primary cannot make a snapshot now",
        "see its status")

/* Command: snapshot
 * What to do: run the command on the other node
 */
ADVICE (NOT_SERVING, "this node does not serve", "see its status")

/* Command: snapshot
 * What to do: start the other node
 */
REASON (SNAPSHOT_BLANK, "this node is blank, so there is no data to keep")

/* Command: snapshot
 * What to do: check the status, and try again
 */
ADVICE (SNAPSHOT_WRITES_HANG, "writes in progress do not finish",
        "see the status")

/* Command: snapshot create --volumes
 * What to do: check the status of the primary, for example for a lost link or a
 * slow disk, and try again
 */
ADVICE (SNAPSHOT_HOLD_ENDED,
        "this volume could not wait until all volumes were ready",
        "see the status, and try again")

/* Command: snapshot create --volumes
 * What to do: upgrade the other node, or run `duetctl switchover --to=this`
 */
ADVICE (SNAPSHOT_PEER_NO_GROUPS,
        "the primary's version of duet has no snapshots of several volumes",
        "upgrade the peer, or make this node the primary")

/* --- Interrupted verify */

REASON (VERIFY_LINK_LOST, "the link was lost")
REASON (VERIFY_NOT_PRIMARY, "this node is no longer primary")
REASON (VERIFY_STOPPED, "duetctl verify --stop was used")
REASON (VERIFY_FAILED, "this node's copy has failed")

/* --- Failed resize */

/* What to do: enlarge the other node's disk, and try again. The status appends
 * the current size of that disk to the message
 */
ADVICE (DISK_SMALL_THERE,
        "the peer's disk is too small for the volume's new size",
        "enlarge that disk, and try again")

/* What to do: make room on the other node, and try again */
ADVICE (FILES_FULL_THERE,
        "the file system of the peer's data file or metadata has no room for "
        "the new size",
        "see the log of the peer, and try again")

/* What to do: check the other node's log */
ADVICE (DISK_ERROR_THERE, "the peer's disk gave an error",
        "see the log of the peer")

/* What to do: wait for `insync`, check the size, and try again if it is the old
 * size
 */
ADVICE (RESIZE_LINK_LOST, "the link was lost before the resize was complete",
        "when the nodes are in sync, see the size, and try again if it is the "
        "old one")

/* --- Protocol errors */

REASON (BAD_HELLO, "the peer sent a second hello")
REASON (BAD_GENERATION, "the peer sent an invalid generation")
REASON (BAD_GROWTH, "the peer reported a growth that was not requested")
REASON (BAD_SNAPSHOT, "the peer sent an invalid message about a snapshot")
REASON (BAD_SIZE, "the peer sent an invalid size")
REASON (BAD_ADOPTION, "the peer accepted a generation that was not sent")
REASON (BAD_SWITCH_REQUEST,
        "the peer requested a switchover before the handshake was complete")
REASON (BAD_GRANT, "the peer granted a switchover that was not requested")
REASON (BAD_OFFER, "the peer sent an invalid offer of a switchover")
REASON (BAD_PONG, "the peer answered a ping that was not sent")
REASON (BAD_EARLY_FRAME,
        "the peer sent a frame before the handshake was complete")
REASON (BAD_FRAME, "the peer sent an unexpected frame")
REASON (BAD_HASH_REQUEST,
        "the peer requested blocks from the source of a resync")
REASON (BAD_HASH_RANGE, "the peer requested blocks outside the volume")
REASON (BAD_HASHES, "the peer sent hashes that were not requested")
REASON (BAD_ACK, "the peer acknowledged a write that was not sent")
REASON (BAD_RECEIVED,
        "the peer reported the receipt of a write that was not sent")
REASON (BAD_FLUSH, "the peer sent an invalid flush")
REASON (BAD_FLUSH_DONE, "the peer completed a flush that was not requested")
REASON (BAD_RESIGN_REQUEST,
        "the peer asked this node to resign, but this node is not a backup")
REASON (BAD_RESIGNATION, "the peer resigned, but is not a backup")
REASON (BAD_MARKS, "the peer sent an invalid part of its region map")
REASON (BAD_DATA, "the peer sent unexpected data")
REASON (BAD_CLEAR, "the peer sent an invalid request to clear regions")
REASON (BAD_COUNT, "the peer sent an invalid write counter")
REASON (BAD_HOLES_REQUEST, "the peer asked the source of a resync for holes")
REASON (BAD_HOLES_RANGE, "the peer sent an invalid request for holes")
REASON (BAD_HOLES, "the peer sent holes that were not requested")
REASON (BAD_HOLDER, "the peer sent an invalid holder of the volume")
