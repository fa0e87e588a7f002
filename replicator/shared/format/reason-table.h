/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reason-table.h: the messages that explain a node's state or a refusal.
 *
 * A REASON says what happened.  An ADVICE also says what to do; users see its
 * two parts joined by a colon.  reasons.h includes this file to define the
 * identifiers, and reasons.c includes it to define the texts.
 *
 * A comment above an entry adds what the message leaves out.  It also covers
 * the entries that follow without an empty line.  `make docs` copies the
 * entries with a comment to docs/problems.md, so a comment is Markdown.
 */

/* --- Cloned clients */

/* See [A client was cloned or restored](#a-client-was-cloned-or-restored). */
ADVICE (CLIENT_CLONED,
        "a client is refused, because another one with the same proxy state is "
        "served",
        "if its machine was cloned, stop its proxy, delete the state= file, "
        "and start it again")

/* --- States solo, primary and backup */

REASON (SYNC_PRIMARY, "both copies are in sync")

REASON (SYNC_BACKUP, "in sync; the peer is primary")

REASON (SYNC_NO_PRIMARY,
        "in sync; the first client decides which node becomes primary")

/* Writes are recorded for resync. If this node fails too, the volume stops.
 * Start or repair the other node.
 */
REASON (SOLO_PEER_AWAY, "serving alone; the peer is away")

/* On the other node, follow [A disk has failed](#a-disk-has-failed). */
ADVICE (SOLO_PEER_FAILED, "serving alone; the peer's disk has failed",
        "see the status of the peer")

/* The volume has one current copy until the
 * [resync](#degraded) ends. Keep this node running.
 */
REASON (SOLO_RESYNC, "serving alone; the peer is being brought up to date")

ADVICE (SOLO_PAUSED_HERE,
        "serving alone; the link is paused by this node's operator",
        "run duetctl resume")

ADVICE (SOLO_PAUSED_THERE,
        "serving alone; the link is paused by the peer's operator",
        "run duetctl resume there")

REASON (SOLO_NO_PEER, "the only copy: this volume has no peer (peer=none)")

REASON (JOINING_THERE, "the peer is becoming a member")

/* If this persists, the disk hangs. */
REASON (GENERATION_SAVING, "a new generation is being made durable")

/* A disk or another program has changed a copy. Find out which, from the
 * application's data or the disks' logs. Then
 * [repair the difference](#repair-a-difference).
 */
ADVICE (SYNC_DIFFERENT,
        "both copies hold all acknowledged writes, but a comparison has found "
        "blocks that differ",
        "name the right copy with duetctl verify --repair --from=HOST")

/* This follows a crash. Requests for these blocks wait. */
REASON (SYNC_RECONCILING,
        "both copies hold all acknowledged writes; comparing the blocks that "
        "were in flight")

REASON (SYNC_REPAIRING,
        "both copies hold all acknowledged writes; repairing blocks that "
        "differ")

REASON (SYNC_SWITCHING, "switching the primary role to the peer")

/* Check the disk and the kernel's log. After ten times `dead=`, a primary
 * demotes itself; a node that is alone keeps waiting.
 */
REASON (DISK_LATE_HERE,
        "this node's disk has not answered for longer than dead=")

/* Writes fail or wait; see [A disk is full](#a-disk-is-full). */
ADVICE (METADATA_FULL, "no space is left for the metadata file",
        "make space, and this node continues automatically")

/* Writes wait. After ten times `dead=`, this node continues alone. */
REASON (DISK_LATE_THERE,
        "the peer has not acknowledged a write for longer than dead=; its "
        "disk may hang")

/* --- States waiting and candidate */

/* Check `listen=`, `peer=` and the firewall. */
REASON (NO_PEER_YET, "this node has not reached its peer yet")

/* **Lost:** writes without a flush, unless the client's proxy still runs and
 * repeats them.
 */
ADVICE (UNFLUSHED_LOST,
        "this node was restarted, and unflushed writes may be only on the peer",
        "start the peer; if it is lost, run duetctl promote --force")

/* Do this on the node that was primary last. */
ADVICE (ALONE_HAD_PEER,
        "peer=none is set, but this volume had a second copy, which may be "
        "newer",
        "connect the client through its proxy, or run duetctl promote --force")

/* Its files may have been restored to an older state. It serves after `dead=`
 * at the latest.
 */
REASON (ALONE_SEARCHING,
        "this node looks for its peer, which may have a newer copy, before it "
        "serves alone")

ADVICE (REBOOTED, "this host has booted, and the peer may have gone on alone",
        "start the peer, or repair the network; if that host is off, run "
        "duetctl take VOLUME --fence on this one")

ADVICE (BLANK, "this node is new, and needs its peer to create the volume",
        "start the peer")

REASON (CREATING, "the volume is being created")

REASON (CREATED_FROM_DATA, "volume created from this node's data")

/* If this persists, the disk hangs. */
REASON (JOINING_HERE,
        "becoming a member; its new generation is being made durable")

REASON (SERVE_PROXY,
        "; waits for the peer, or for a client that was served before and has "
        "a proxy (or run duetctl promote --force)")

REASON (SERVE_HOLDER,
        "; waits for the peer, or for the client that holds the volume (or, if "
        "its host is off, run duetctl take VOLUME --fence on this one)")

/* `takeover=any` is set. Before you connect a client, make sure that the other
 * node does not serve.
 */
REASON (SERVE_ANY, "; the next client makes this node primary")

REASON (SERVE_MANUAL,
        "; takeover=manual: if the peer is off, run duetctl promote --force")

REASON (SERVE_FORCE,
        "; if the peer's copy is lost, run duetctl promote --force")

REASON (SERVE_RECOVER,
        "; if the other copy is lost permanently, run duetctl witness recover")

REASON (SERVE_REMOVE_WITNESS,
        "; before promote, remove the witness as in \"If a copy needs its "
        "lost peer\" in docs/problems.md")

REASON (SERVE_NO_WITNESS,
        "; start one of them, or see \"If the witness and a host are down\" "
        "in docs/problems.md")

REASON (SERVE_CLUSTER_GIVE_UP,
        "; in a cluster, promote is refused: if the peer's host is lost, run "
        "duetctl host remove HOST --force")

REASON (SERVE_CLUSTER_NO_QUORUM,
        "; start the other hosts, or see \"etcd has no quorum\" in "
        "docs/problems.md")

/* A disk was replaced while no client was connected. **Lost:** writes that only
 * the old disk had.
 */
ADVICE (BLANK_HERE_NOT_CHOSEN,
        "this node is blank, and the peer does not know whether its copy is "
        "current",
        "connect through the volume's proxy, or, if the old disk is lost, "
        "run duetctl promote --force on the peer")
ADVICE (BLANK_THERE_NOT_CHOSEN,
        "the peer is blank, and this node does not know whether its copy is "
        "current",
        "connect through the volume's proxy, or, if the old disk is lost, "
        "run duetctl promote --force here")

/* The node has a new disk, or is the target of a rebuild. */
ADVICE (BLANK_REPLACED, "this node has no copy yet, and needs its peer for one",
        "start the peer")

/* See [A volume is lost](#a-volume-is-lost). */
ADVICE (VOLUME_LOST, "the volume is lost, because none of its nodes has a copy",
        "mount an old disk of its pool, or delete the volume and restore a "
        "backup")

/* --- State syncing */

REASON (RESYNC_TARGET, "being brought up to date by the peer")

REASON (RESYNC_WAITS,
        "this copy is incomplete, and waits for a resync from the peer")

REASON (RESYNC_COMPLETE, "complete; becoming a member")

REASON (RESIGNING, "resigning as backup; the peer continues alone")

ADVICE (PAUSED_HERE, "the link is paused by this node's operator",
        "run duetctl resume")

ADVICE (PAUSED_THERE, "the link is paused by the peer's operator",
        "run duetctl resume there")

/* See [A node was restored](#a-node-was-restored). */
REASON (RESTORED_HERE,
        "this copy is older than the peer remembers, as after a restore from "
        "a backup, and needs a resync from the peer")

/* See [The data was
 * changed](#changed-outside).
 */
REASON (CHANGED_HERE,
        "another program may have changed this copy, so it needs a resync from "
        "the peer")

/* Both copies stay as they are. See [the news](NEWS.md). */
ADVICE (PEER_OLD, "the peer runs a release of duet before 0.8",
        "stop its volumes, and upgrade it")

/* If the peer is lost, prefer the [clone's](#a-node-was-cloned) copy, unless
 * the clone was stopped long ago. **Lost** otherwise: all writes since the
 * clone took this node's place.
 */
ADVICE (REPLACED,
        "the peer is linked to another node in place of this one, so this "
        "copy may be outdated",
        "if this machine was cloned, stop the clone; if the peer is lost, run "
        "duetctl promote --force")

/* --- State diverged */

ADVICE (
  DIVERGED_SERVES_HERE,
  "both copies were written independently, and only this node serves clients",
  "discard one copy with duetctl discard on its node")

ADVICE (
  DIVERGED_SERVES_NONE,
  "both copies were written independently, and neither node serves clients",
  "discard one copy with duetctl discard on its node")

/* First stop the clients of that copy. */
ADVICE (DIVERGED_SERVES_BOTH,
        "both copies were written independently, and both nodes serve clients",
        "discard one copy with duetctl discard on its node")

ADVICE (
  DIVERGED_SERVES_THERE,
  "both copies were written independently, and only the peer serves clients",
  "discard one copy with duetctl discard on its node")

/* See [A node was restored](#a-node-was-restored). First stop the clients of
 * the copy that you discard. **Lost:** the writes that only that copy has.
 */
ADVICE (DIVERGED_RESTORED_HERE,
        "this copy was restored from a backup or changed by another program, "
        "and each copy may have writes that the other one lacks",
        "discard one copy with duetctl discard on its node")
ADVICE (DIVERGED_CHANGED_BOTH,
        "the data of both copies was put back or changed by another program, "
        "and duet cannot tell which is newer",
        "inspect both, and discard the worse one with duetctl discard on its "
        "node")
ADVICE (DIVERGED_RESTORED_THERE,
        "the peer's copy was restored from a backup or changed by another "
        "program, and each copy may have writes that the other one lacks",
        "discard one copy with duetctl discard on its node")

/* The node's state is `failed`. If you keep this copy, read
 * [No whole copy](#no-whole-copy), and then discard the other one.
 */
ADVICE (DIVERGED_FAILED,
        "both copies were written independently, and this one has failed",
        "give it up with duetctl discard, or keep it with duetctl promote "
        "--force")

/* This copy was discarded or restored. Start the other node. To keep this copy
 * instead, run `duetctl promote --force` before the resync starts.
 */
REASON (DISCARDED_WAITS,
        "this copy is outdated, and waits for a resync from the peer")

/* The volume lacks the writes that this host acknowledged without its peer. A
 * [snapshot](#writes-were-overruled) has them.
 */
REASON (OVERRULED,
        "this copy was overruled by take --fence on the other host, and waits "
        "for a resync from the peer")

/* The log says why the snapshot has failed. Usually the disk is full, or the
 * volume has too many snapshots. Until then, the volume has one copy.
 */
ADVICE (
  OVERRULED_NO_SNAPSHOT,
  "this copy was overruled by take --fence, and no snapshot can keep its "
  "writes",
  "make space and run duetctl resume, or give them up with duetctl discard")

ADVICE (DISCARDED_BOTH, "both copies were discarded",
        "run duetctl promote --force on the node whose copy you want to keep")

/* Neither node serves. **Lost:** what the restored node wrote alone. If you
 * promote the restored node instead, all writes since its backup are lost.
 */
ADVICE (DISCARDED_FOR_OLDER,
        "this copy was discarded for a newer one, but the peer's copy is "
        "older, as after a restore from a backup",
        "to keep this copy, run duetctl promote --force here")
ADVICE (OLDER_THAN_DISCARDED,
        "the peer's copy was discarded for a newer one, but this copy is "
        "older, as after a restore from a backup",
        "to keep the peer's copy, run duetctl promote --force there")

/* --- State failed */

ADVICE (DATA_FDATASYNC, "an fdatasync of the data file failed",
        "repair its disk and restart this node")

ADVICE (DATA_NOT_DURABLE, "the data file cannot be made durable",
        "repair its disk and restart this node")

ADVICE (DATA_ERROR, "the data file gave an error",
        "repair its disk and restart this node")

ADVICE (METADATA_ERROR, "the metadata file cannot be written",
        "repair its disk and restart this node")

ADVICE (DATA_NO_SPACE, "no space is left for the data file",
        "make space, and this node is resynced automatically")

ADVICE (DATA_NO_QUOTA, "the quota for the data file is used up",
        "raise it or delete other files, and this node is resynced "
        "automatically")

/* The node waits for the hanging operations, which may still change the file.
 * If the disk hangs again soon, the node waits longer, at most 16 minutes.
 */
ADVICE (DISK_HANGS, "the disk did not answer for ten times dead=",
        "check its disk.  When it answers again, this node is resynced "
        "automatically")

/* See [files deleted](#files-deleted). */
ADVICE (FILES_MISSING,
        "another program has deleted or replaced a file of this node",
        "leave this node running.  It saves the open file, and is then "
        "resynced automatically")

/* If this node was serving alone, see [No whole copy](#no-whole-copy). */
ADVICE (DATA_SHORTER, "another program has truncated the data file",
        "restore it, or, if the peer is solo, delete it and the metadata; then "
        "restart this node.  If ZFS was rolled back, only restart this node")

/* If the peer is lost, see [No whole copy](#no-whole-copy). */
ADVICE (FAILED_EARLIER,
        "the store of this node failed earlier, and its copy needs a resync",
        "start the peer")

/* As after a power cut, unflushed writes may be missing. Find out why the disk
 * [has failed](#a-disk-has-failed).
 */
REASON (RECOVERED,
        "this copy has all writes that were durable when its disk failed, and "
        "is used again")

ADVICE (NO_WHOLE_HERE,
        "no copy is known to be whole, and the peer's copy is no better than "
        "this one",
        "run duetctl promote --force on this node; see \"No whole copy\" in "
        "docs/problems.md")

/* With etcd, `promote --force` refuses a complete copy. **Lost:** all writes
 * since the peer continued alone.
 */
ADVICE (NO_WHOLE_OUTDATED,
        "the peer's copy is not whole, and this copy is outdated",
        "to give up the newer writes, stop the peer, restart this node, and "
        "run duetctl witness recover here")

ADVICE (NO_WHOLE_THERE,
        "no copy is known to be whole, and the peer's copy is the better one",
        "run duetctl promote --force on the peer; see \"No whole copy\" in "
        "docs/problems.md")

/* --- Rollback */

REASON (ROLLBACK_RUNS,
        "the volume is being rolled back, and clients are refused until that "
        "is complete")

ADVICE (ROLLBACK_INTERRUPTED,
        "a rollback was interrupted, and clients are refused until it is "
        "complete",
        "run duetctl snapshot rollback again")

/* A rollback instead would serve the content from before the return. */
ADVICE (RETURN_INTERRUPTED,
        "a return from the mirror was interrupted, and clients are refused "
        "until it is complete",
        "run duetctl mirror return again at the mirror")

/* An old `duetctl` process continued after a newer rollback had started.
 * Nothing has to be done.
 */
REASON (ROLLBACK_OTHER, "the volume is not being rolled back to that snapshot")

/* --- The link was lost */

/* The peer died, or the network reset the connection. */
REASON (LINK_LOST, "the link to the peer was lost")

/* No data arrived for `dead=`. The other machine is off or hangs, or the
 * network failed.
 */
REASON (PEER_SILENT, "the peer is silent")

REASON (PEER_STOPPED, "the peer was stopped")

REASON (PEER_ENDED_LINK, "the peer ended the link")

REASON (RESTORED_THERE,
        "the peer's copy is older than it was, as after a restore from a "
        "backup; this node resyncs it")

REASON (RESTORED_THERE_FULL,
        "the peer's copy is older than it was, as after a restore from a "
        "backup; all of it is compared")

/* On the other node, follow [A disk has failed](#a-disk-has-failed). */
REASON (PEER_FAILED, "the peer's store failed")

/* The other node's disk hangs. */
REASON (PEER_STALLS,
        "the peer is connected, but has not acknowledged a write for ten "
        "times dead=")

/* The handshake timed out. If this repeats, increase `dead=` on both nodes. */
REASON (PEER_SLOW_TO_ANSWER, "the peer took too long to answer")

/* The peer has detected a protocol error. */
ADVICE (PEER_REFUSED, "the peer refused the link", "see the log of the peer")

REASON (DISCARDED, "this copy was discarded")

REASON (NEVER_ANSWERED,
        "this copy has acknowledged no write since the nodes were last "
        "connected, so the peer's copy is used")

REASON (PEER_RESIGNED, "the peer has resigned as backup")

REASON (RESYNC_FULL, "a full resync begins")

/* The peer failed, or agreed after the timeout. One node becomes primary by
 * itself.
 */
REASON (SWITCH_NOT_COMPLETED, "the peer did not complete the switchover")
REASON (SWITCH_TOO_LATE, "the switchover came too late")

/* The key in etcd had changed. Nothing has to be done. */
REASON (ETCD_SWITCH_LOST, "etcd did not accept the switchover")
REASON (ETCD_SWITCH_BARRED, "etcd does not allow the switchover")

REASON (ETCD_SWITCH_UNREACHED, "etcd cannot be reached for the switchover")

/* A disk has failed. See the status of both nodes. */
REASON (RESYNC_WRITE_FAILED, "a local write failed during resync")

/* The only complete copy has many errors. Copy it to another disk with
 * `ddrescue`, and start the node there with `moved=yes`. **Lost:** unreadable
 * data.
 */
REASON (RESYNC_UNREADABLE,
        "this node cannot read its own copy to resync the peer")

/* Wait until the added space of the block device is filled with zeros. */
REASON (GROWING_HERE, "this node's copy is being resized")

REASON (NOT_TAKING_PART, "this node has failed or is being stopped")

/* --- Connecting to the peer */

/* The machine is off, or a firewall blocks the port of `listen=`. */
REASON (NO_ANSWER, "no answer")

/* No name server has answered yet. The node serves meanwhile. An address in
 * `peer=` or /etc/hosts avoids the wait.
 */
REASON (NAME_LOOKUP, "the name is being resolved")

/* Debian's installer maps the host name to 127.0.1.1. Remove that entry, or use
 * IP addresses.
 */
ADVICE (LISTEN_LOOPBACK,
        "listen= is a loopback address here, so the peer cannot reach this "
        "node",
        "look for the name in /etc/hosts")
ADVICE (PEER_LOOPBACK,
        "peer= is a loopback address here, so it leads to this machine and "
        "not to the peer",
        "look for the name in /etc/hosts")

/* Correct the port in `peer=`, which may be the NBD port. */
REASON (OTHER_PROGRAM, "another program answers there")

/* The other node hangs or is stopped, or another program uses the port. */
REASON (NO_GREETING, "it accepts connections but sends nothing")
REASON (HANDSHAKE_LATE, "it did not finish the handshake in time")

/* The other node is being stopped, or its disk hangs. */
REASON (HANGS_UP, "it closes the connection")

/* Set `tls-psk=`, or `insecure=yes`. */
REASON (NAMES_NEED_TLS, "none of its addresses may be used without TLS")
REASON (NAME_LEADS_OUT,
        "the name now resolves to another machine, and the link has no TLS")

REASON (TLS_ONLY_THERE, "it uses TLS, and this node has no tls- parameters")

REASON (TLS_ONLY_HERE, "it does not use TLS, and this node has tls- parameters")

/* The other side is not a duet node, or a middlebox interferes. */
REASON (TLS_VERSION, "it does not use TLS 1.3")

REASON (TLS_KEY_THERE,
        "it has another key: is tls-psk= the same on both, or does only one "
        "node use a certificate?")

REASON (TLS_KEY_HERE,
        "it refuses this node's key: is tls-psk= the same on both, or does "
        "only one node use a certificate?")

REASON (TLS_CERTIFICATE, "it refuses this node's certificate")

REASON (TLS_CERTIFICATE_TIME,
        "it refuses this node's certificate: expired or not valid yet")

REASON (TLS_CERTIFICATE_NAME,
        "it refuses this node's certificate: not for the name that it expects "
        "(its peer= or tls-name=)")

REASON (TLS_CERTIFICATE_CA,
        "it refuses this node's certificate: not signed by its tls-ca=")

REASON (TLS_CERTIFICATE_BAD_CA, "its certificate is not signed by tls-ca=")

/* If the metadata was copied, reset the node that got the copy. */
REASON (HANDSHAKE_OWN_ID,
        "it has this node's own id: does peer= point to this node, or was the "
        "metadata (.duet) copied from one node to the other?")

/* If this node is a clone, delete its data and metadata. */
REASON (
  HANDSHAKE_LINKED,
  "it is linked to another node: check peer=, and whether this node is a clone")

REASON (HANDSHAKE_CLONE,
        "it has the id of this node's peer, which is linked: was the peer's "
        "machine cloned, or its metadata copied? Stop the clone, and delete "
        "its metadata (.duet) and data")

/* A third node tried to connect. Correct its `peer=`. */
REASON (HANDSHAKE_OTHER_NODE, "it is not the node that this node is linked to")

/* --- The peer is incompatible */

/* If the settings are right, a node's metadata was created again. Reset the
 * node that should join the volume.
 */
ADVICE (OTHER_VOLUME, "the peer belongs to another volume",
        "check file= and peer= of both nodes")

/* If the metadata was copied, reset the node that got the copy. */
REASON (OWN_ID, "the peer has this node's own id")
ADVICE (OTHER_PEER_HERE,
        "the peer is not the node that this copy is paired with",
        "check peer= of both nodes, or in a cluster, see duetctl list")
ADVICE (OTHER_PEER_THERE, "the peer's copy is paired with a different node",
        "check peer= of both nodes, or in a cluster, see duetctl list")

ADVICE (OTHER_SIZE, "the peer's volume has another size",
        "give both nodes the same size=, and delete the files of the node "
        "that was added")

ADVICE (OTHER_REGION, "the peer uses another region size",
        "give both nodes the same region=, and delete the files of the node "
        "that was added")

ADVICE (OTHER_ARBITER, "the peer has another arbiter=, lease= or grace=",
        "give both nodes the same")

ADVICE (OTHER_DURABILITY,
        "the peer has another durability=", "give both nodes the same")

/* A resize was interrupted, or this node is new. Filling a block device with
 * zeros can take long. With a file, a lasting message means that the disk
 * hangs.
 */
REASON (SMALLER_HERE,
        "the peer's copy is larger; this one grows before the nodes connect")

ADVICE (SMALLER_THERE,
        "the peer's copy is smaller, and has to grow before the nodes connect",
        "if this persists, see the status of the peer")

/* For a loop device, also run `losetup -c`. The node tries again every ten
 * seconds, and its peer can serve meanwhile.
 */
ADVICE (DISK_SMALL_HERE,
        "this node's disk is too small for the volume's new size",
        "enlarge the disk")

/* Make space, or move both files to a larger file system. */
ADVICE (
  FILES_FULL_HERE,
  "the file system of this node's data file or metadata has no space for the "
  "new size",
  "see the log of this node, and try again")

ADVICE (REGION_SMALL,
        "the region= of this volume is too small for the region map of the "
        "new size, and cannot be changed",
        "create a new volume with a larger region=")

ADVICE (DISK_ERROR_HERE, "this node's disk gave an error",
        "see the log of this node")

ADVICE (BLANK_HERE_HAS_DATA,
        "this node is blank, but its data file is not empty and is not "
        "overwritten",
        "put its metadata back; or, to have it filled by the other node, stop "
        "it, delete its data file and its metadata, and start it")

ADVICE (BLANK_THERE_HAS_DATA,
        "the peer is blank, but its data file is not empty and is not "
        "overwritten",
        "put its metadata back; or, to have it filled by the other node, stop "
        "it, delete its data file and its metadata, and start it")

ADVICE (BLANK_BOTH_HAVE_DATA,
        "both nodes are blank and neither data file is empty",
        "choose the node that may be overwritten, stop it, delete its data "
        "file and its metadata, and start it")

/* --- etcd is the arbiter */

/* The volume works, but stops if a node or the link fails too. Start or repair
 * the witness.
 */
REASON (ETCD_SYNC_UNREACHED,
        "in sync; etcd cannot be reached: neither node could continue alone")

/* Check this host's network first. If it works, start the other node or the
 * witness.
 */
REASON (ETCD_ALONE_UNREACHED,
        "neither the peer nor etcd can be reached, so this node does not serve")

REASON (ETCD_LEASE_OVER,
        "the peer has not answered for lease=, and requests wait")

/* This takes at most `grace=`. */
REASON (ETCD_TOOK_OVER,
        "this node has taken over, and waits until the peer's lease has "
        "expired")
REASON (ETCD_LEASE_WAITS, "this node waits until the peer's lease has expired")

REASON (ETCD_WAITS, "waits for etcd and the peer")

/* The node repeats the request. */
REASON (ETCD_ATTEMPT,
        "etcd was asked for a new generation, and its answer is not known")

/* The resync has sent all data. This node keeps serving. */
REASON (ETCD_JOIN_UNREACHED,
        "etcd cannot be reached: the peer cannot become a member")

/* A copy that served alone is down, or was restored or cloned. Stop any clone,
 * and start the node with the newest copy. If that copy is lost, run `duetctl
 * witness recover`. **Lost:** writes that only that copy had.
 */
ADVICE (ETCD_PEER_AHEAD,
        "etcd records that the peer continued without this copy",
        "start the peer")
ADVICE (ETCD_FORGOT,
        "etcd holds a later generation of this node, which this node does not "
        "know, as after a restore or with a clone",
        "start the peer, which may have the newer copy")
REASON (ETCD_BOTH_BEHIND,
        "etcd holds a later generation, which neither node knows, so neither "
        "may continue alone")

/* etcd was lost or restored. When both nodes are in sync, they write the key
 * again.
 */
ADVICE (ETCD_UNKNOWN_GENERATION, "etcd does not know this generation",
        "start the peer, too")

ADVICE (
  ETCD_LOST_DATA, "etcd has lost data, so a failover may be impossible",
  "run duetctl witness replace; with an etcd of your own, restart both nodes")

ADVICE (ETCD_CLUSTER_LOST_DATA,
        "the cluster's etcd has lost data, so a failover may be impossible",
        "run duetctl host repair")

/* The hosts finish an interrupted move by themselves. */
ADVICE (ETCD_CLUSTER_KEY_MOVES,
        "the volume's key is moving to another etcd, or is damaged",
        "if this persists, see duetctl list, and run duetctl host repair")

/* If `duetctl witness` was interrupted, run it again instead. Otherwise, first
 * find the program that has changed the key.
 */
ADVICE (ETCD_FOREIGN_KEY,
        "the volume's key in etcd has a value that does not belong to this "
        "volume",
        "remove the key and start both nodes")

/* Start the other node, or restart this one without that setting. */
REASON (ETCD_MANUAL,
        "takeover=manual is set, so this backup does not take over by itself")

REASON (ETCD_ASKING_SWITCH, "asking etcd whether a switchover is allowed")

REASON (ETCD_NO_SWITCH_NOW, "etcd does not allow a switchover now")

/* --- Refused clients */

/* Connect to the other node, or use the proxy. */
REASON (BACKUP, "backup; the peer is primary")

/* The proxy has used newer data. Start the other node. If it is lost, see
 * [Serve without the peer](#serve-without-the-peer).
 */
REASON (CLIENT_KNOWS_BETTER,
        "the client was served under a generation that this copy does not "
        "know, so this copy may be outdated")

/* The client has no proxy, or a new one. Start the other node, or see [Serve
 * without the peer](#serve-without-the-peer).
 */
ADVICE (CLIENT_UNKNOWN,
        "the peer is not connected, and this client cannot show that this "
        "copy is current",
        "connect through the proxy that was used before, or see duetctl status")
ADVICE (
  CLIENT_UNKNOWN_SOLO,
  "this node has served no client since it is alone, and this client "
  "cannot show that this copy is current",
  "use the earlier proxy; if the peer is off, run duetctl promote --force")

REASON (MANUAL,
        "takeover=manual: to promote this backup, run duetctl promote --force")

/* See [The copies have diverged](#diverged). */
REASON (DIVERGED, "both copies were written independently")

/* The other node has the current data. Start it, and wait for the resync. */
REASON (INCOMPLETE, "this copy is not complete")

ADVICE (PAUSED_PEER_NEWER,
        "the peer is reachable and has the newer copy, but the link is paused",
        "run duetctl resume")

REASON (BLANK_UNMET, "this node is new, and has not reached its peer yet")

/* Repair the network between the client and the primary. */
REASON (PEER_KEEPS_ROLE, "the peer did not give up the primary role")

/* A backup asks at most once a second. */
REASON (PEER_ASKED_LATELY,
        "backup; the peer was asked for the primary role a moment ago")

REASON (STOPPING, "this node is being stopped")

REASON (SESSION_REPLACED, "the client has opened a newer session")

/* The proxy has reconnected, or its state file was restored. It recovers by
 * itself.
 */
REASON (SESSION_OLD, "a newer session of this client exists")

/* Do this on the clone, even if the nodes refuse the original. `duetctl status`
 * lists the connected clients.
 */
ADVICE (SESSION_CLONE,
        "another proxy with the same state is served, and was started before",
        "if this machine was cloned, stop this proxy, delete its state= file, "
        "and start it again")

/* The guest was moved or started on the host that the message names. Follow the
 * advice only if this client is the right one.
 */
ADVICE (FENCED,
        "another client has written since this one was attached, and holds the "
        "volume now",
        "stop the other one, and restart this one")

ADVICE (SECOND_WRITER, "another program is writing to the volume",
        "end that program, and open the volume again")

/* With `write-back=yes`, other clients, snapshots and resizes wait for the
 * proxy of the writing program. If that host is switched off, they continue
 * after some seconds. If only its proxy has ended, they wait for up to a
 * minute.
 */
ADVICE (BACKLOG,
        "the holder's proxy may have answered writes that are not stored yet",
        "run duetctl health on the holder's host, and try again")

/* If the other host still runs, the copies can diverge. **Lost** in that case:
 * the writes of one host.
 */
ADVICE (HOLDER_CHOOSES,
        "the peer is not connected, and may serve the client that holds the "
        "volume",
        "repair the network; if the other host is off, run duetctl take VOLUME "
        "--fence on this one")

/* A client of that proxy is not affected. */
REASON (PROXY_IDLE,
        "the peer is not connected, and a proxy without clients does not make "
        "a node serve alone")

REASON (CLIENT_DISCONNECTED, "the client has disconnected")

/* --- Warning about clients=one */

/* Until then, all clients may write while both nodes are in sync. */
ADVICE (CLIENTS_NOT_ONE,
        "clients=one has no effect, because the peer has clients=any",
        "set clients=one there, too")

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

ADVICE (CLIENTS_NO_FILES,
        "clients are refused, because the connected ones use nearly all file "
        "descriptors of this process",
        "disconnect some, or raise its limit (systemd: LimitNOFILE=)")

ADVICE (
  CLIENTS_AT_LIMIT,
  "clients are refused, because the connection limit is nearly reached and the "
  "last connections are reserved for proxies",
  "disconnect some")

/* --- Refused commands */

REASON (ADMIN_BUSY, "another command of an administrator is running")

REASON (CHANGE_RUNS, "another change is in progress")

REASON (RECONCILING, "blocks that were in flight are being compared")

REASON (STORE_FAILED, "this node's store has failed")

REASON (SWITCH_NO_PEER,
        "the peer is not connected, and its copy may be outdated")

ADVICE (SWITCH_LINK_LOST, "the link was lost before the command was complete",
        "see the status")

ADVICE (SWITCH_RESYNC_THERE, "the peer is being brought up to date",
        "wait until it is in sync")

ADVICE (SWITCH_RESYNC_HERE, "this node is being brought up to date",
        "wait until it is in sync")

ADVICE (NO_PRIMARY, "no node is primary yet", "connect a client first")

ADVICE (SWITCH_ETCD, "etcd does not allow a switchover now", "see the status")

/* A client whose machine has failed is disconnected after 80 seconds. */
ADVICE (SWITCH_PLAIN_CLIENTS,
        "clients without a proxy are connected to the primary and would be "
        "disconnected",
        "disconnect them, or use --end-plain")

REASON (SWITCH_FAILED, "the peer did not complete the command in time")

ADVICE (SWITCH_PEER_BUSY, "the peer is busy with another change",
        "try again in a moment")

REASON (GROWING, "the volume is being resized")

ADVICE (ETCD_DECIDES,
        "with arbiter=etcd, the volume's key in etcd decides which copy is "
        "used",
        "duetctl status on this host says what to do; see docs/problems.md")

ADVICE (STORE_FAILED_FORCE, "this node's store has failed",
        "repair its disk and restart this node; see \"A disk has failed\" in "
        "docs/problems.md")

REASON (FORCE_BLANK, "this node is blank, so it has nothing to serve")

/* Start the other node. If its copy is lost, restore a backup. */
REASON (FORCE_NEVER_FILLED,
        "this copy never had the whole volume, because its first resync has "
        "not finished")

ADVICE (FORCE_INCOMPLETE,
        "this copy is not complete, because its resync has not finished",
        "start the peer; if the peer's copy is lost, add --yes")

ADVICE (FORCE_FAILED_EARLIER,
        "this copy has failed earlier, and the peer may have a better one",
        "start the peer; if the peer's copy is lost, add --yes")

/* **Lost:** all writes since the other node continued alone. */
ADVICE (FORCE_ETCD_AHEAD,
        "this copy is chosen, but etcd records that the peer continued without "
        "it",
        "to give up the peer's newer writes, run duetctl witness recover")

ADVICE (FORCE_IN_SYNC, "the peer is connected and in sync",
        "use duetctl switchover")

REASON (FORCE_SOURCE,
        "this node has the newer copy already and resyncs the peer, so there "
        "is nothing to force")

REASON (FORCE_PEER_NEWER, "the peer is connected and has the newer copy")

REASON (FORCE_SERVES,
        "this node serves alone already, so there is nothing to force")

ADVICE (FORCE_PAUSED,
        "the peer is reachable and has the newer copy, but the link is paused",
        "run duetctl resume, or stop the peer first")

ADVICE (STORE_FAILED_DISCARD, "this node's store has failed",
        "repair its disk and restart it first")

REASON (DISCARDED_ALREADY, "this copy was discarded already")

REASON (DISCARD_NOT_DIVERGED,
        "a copy can be discarded only while the node is diverged and "
        "connected to its peer")

ADVICE (DISCARD_CANCELLED,
        "both copies were discarded at the same time, so both are kept",
        "run duetctl discard on only one node")

ADVICE (DISCARD_PEER_FAILED,
        "the peer's store has failed, so its copy cannot replace this one",
        "to keep that copy anyway, first run duetctl promote --force on the "
        "peer")

ADVICE (VERIFY_RUNS, "a comparison is running already", "see the status")

ADVICE (VERIFY_NOT_IN_SYNC,
        "the copies can be compared only while both nodes are in sync",
        "wait for that, or check one copy on a node that serves alone")

ADVICE (NOT_PRIMARY, "this node is not primary",
        "run the command on the other node")

ADVICE (VERIFY_GROWING, "the volume is being resized",
        "try again when that has finished")

REASON (VERIFY_NONE, "no comparison is running on this node")

REASON (PAUSED_ALREADY, "the link is paused already")

REASON (PAUSE_FAILED,
        "this node's store has failed, so there is no link to pause")

REASON (PAUSE_BLANK,
        "this node is blank, so there is no copy to keep unchanged")

REASON (
  PAUSE_DIVERGED,
  "both copies were written independently, and no data flows between them")

/* Start the other node, or connect the client. */
REASON (PAUSE_NO_LINK,
        "the peer is not connected, and it is not decided which node "
        "continues alone")

REASON (ETCD_NOT_ALONE,
        "etcd does not let the primary continue alone now: see the status")

REASON (ETCD_ASKING, "etcd is being asked")

REASON (RESIGN_TIMEOUT, "the peer did not resign as backup in time")

/* A pause was cancelled. */
ADVICE (RESIGN_UNCONFIRMED,
        "the primary did not confirm in time that its disk works",
        "see the status of the peer")
ADVICE (ALONE_TIMEOUT, "this node could not continue alone in time",
        "see the status")

REASON (NOT_PAUSED, "the link is not paused")

ADVICE (NOT_PAUSED_HERE, "the link is paused at the peer, not here",
        "run the command there")

ADVICE (RESYNC_NOT_CURRENT, "this copy is outdated",
        "run the command on the node that serves")

ADVICE (RESYNC_DIVERGED, "both copies were written independently",
        "discard one copy with duetctl discard first")

ADVICE (RESYNC_NO_PEER,
        "the peer is not connected, and it is not decided which node "
        "continues alone",
        "start the peer")

REASON (RESIZE_SAME, "the volume has this size already")

REASON (RESIZE_SMALLER, "the volume is larger than that, and can only grow")

REASON (RESIZE_TOO_LARGE, "no volume can be so large")

ADVICE (RESIZE_NO_PEER,
        "the peer is not connected, and this node does not serve alone",
        "start the peer, or first connect a client to this node")

ADVICE (RESIZE_CREATING, "the volume is being created", "try again in a moment")

ADVICE (RESIZE_RECONCILING, "blocks are being compared or repaired",
        "wait until that has finished")

ADVICE (RESIZE_VERIFY, "the copies are being compared",
        "wait until that has finished, or run duetctl verify --stop")

ADVICE (RESIZE_CHANGE_RUNS, "another change is in progress",
        "try again in a moment")

ADVICE (RESIZE_RUNS, "the volume is being resized already", "see the status")

REASON (SNAPSHOT_EXISTS_HERE, "there is a snapshot of that name")

ADVICE (SNAPSHOT_EXISTS_THERE, "the peer has a snapshot of that name",
        "see duetctl snapshot list")

REASON (SNAPSHOT_NONE, "there is no such snapshot")

ADVICE (SNAPSHOT_TOO_MANY, "the volume has the maximum number of snapshots",
        "delete some first")

ADVICE (SNAPSHOT_BUSY_HERE, "another operation on a snapshot is running",
        "try again in a moment")

ADVICE (SNAPSHOT_BUSY_THERE, "the peer is busy with another snapshot",
        "try again in a moment")

REASON (SNAPSHOT_READ_HERE,
        "this snapshot is being read: stop the reader first")

/* A client whose machine has failed is disconnected after 80 seconds. */
REASON (SNAPSHOT_READ_THERE,
        "this snapshot is being read at the peer: stop the reader first")

ADVICE (SNAPSHOT_IN_USE,
        "this snapshot is being read, or the volume is being rolled back to it",
        "stop the reader, or finish the rollback")

ADVICE (SNAPSHOT_ROLLBACK, "the volume is being rolled back to this snapshot",
        "end the rollback first")

ADVICE (SNAPSHOT_LOST, "this node has lost this snapshot", "delete it")

ADVICE (SNAPSHOT_FULL_THERE,
        "the file system of the peer's snapshots is full or has no inodes "
        "left, or a quota is used up",
        "see the log of the peer")

ADVICE (SNAPSHOT_FULL_HERE,
        "the file system of this node's snapshots is full or has no inodes "
        "left, or a quota is used up",
        "see the log of this node")

ADVICE (SNAPSHOT_ERROR_THERE, "the peer's disk gave an error for its snapshots",
        "see the log of the peer")

ADVICE (SNAPSHOT_ERROR_HERE, "this node's disk gave an error for its snapshots",
        "see the log of this node")

ADVICE (SNAPSHOT_LINK_LOST,
        "the link was lost before the snapshot was complete",
        "see duetctl snapshot list")

ADVICE (SNAPSHOT_TIMEOUT_THERE, "the peer did not answer in time",
        "see duetctl snapshot list")

ADVICE (SNAPSHOT_TIMEOUT_HERE, "this node's disk is slow",
        "see duetctl snapshot list")

ADVICE (SNAPSHOT_NOT_NOW, "the primary cannot make a snapshot now",
        "see its status")

ADVICE (NOT_SERVING, "this node does not serve", "see its status")

REASON (SNAPSHOT_BLANK, "this node is blank, so there is no data to keep")

ADVICE (SNAPSHOT_WRITES_HANG, "writes in progress do not finish",
        "see the status")

ADVICE (SNAPSHOT_HOLD_ENDED,
        "this volume could not wait until all volumes were ready",
        "see the status, and try again")

/* --- Interrupted verify */

REASON (VERIFY_LINK_LOST, "the link was lost")
REASON (VERIFY_NOT_PRIMARY, "this node is no longer primary")
REASON (VERIFY_STOPPED, "duetctl verify --stop was used")
REASON (VERIFY_FAILED, "this node's copy has failed")
ADVICE (VERIFY_NOT_ALONE, "this node no longer serves alone",
        "run the command again when the copies are in sync")
ADVICE (VERIFY_READ_ERROR, "the disk of the only copy has too many errors",
        "see the kernel's log, and copy the volume to another disk")

/* --- Failed resize */

ADVICE (DISK_SMALL_THERE,
        "the peer's disk is too small for the volume's new size",
        "enlarge that disk, and try again")

ADVICE (
  FILES_FULL_THERE,
  "the file system of the peer's data file or metadata has no space for the "
  "new size",
  "see the log of the peer, and try again")

ADVICE (DISK_ERROR_THERE, "the peer's disk gave an error",
        "see the log of the peer")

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
