#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If a volume shares the file system of /var/lib, a twentieth of that stays
# free: for writes, for zeros without holes, and for the data of a snapshot.
# Overwrites still succeed.  A file system of its own can be filled.
if [ -z "${OWN_MOUNTS:-}" ] && unshare -m true 2> /dev/null; then
  OWN_MOUNTS=1 exec unshare -m "$0"
fi
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
[ -n "${OWN_MOUNTS:-}" ] || skip 'no mount namespaces here'
PATH=$PATH:/usr/sbin
require_command mkfs.ext4

SIZE=256M WHEN_FULL=''
truncate -s 100M "$dir/disk.raw"
mkfs.ext4 -q -m 0 "$dir/disk.raw"
mkdir "$dir/disk"
mount -o loop "$dir/disk.raw" "$dir/disk" || skip 'no loop devices here'
at_exit 'umount -l "$dir/disk"'
margin_kib=$(($(df --output=size "$dir/disk" | tail -n 1) / 20))

free_kib ()
{
  sync -f "$dir/disk"
  df --output=avail "$dir/disk" | tail -n 1
}

# fill: writes from the start of the volume until it gets ENOSPC.
fill ()
{
  nbdsh "$(node_uri a)" "
import errno
try:
    for at in range(0, 200 << 20, 1 << 18):
        h.pwrite(os.urandom(1 << 18), at)
    sys.exit('the disk is never full')
except nbd.Error as error:
    assert error.errnum == errno.ENOSPC, error"
}

# keeps_margin WHAT: ext4 needs a few blocks of it for its own metadata.
keeps_margin ()
{
  local free
  free=$(free_kib)
  ((free > margin_kib * 9 / 10)) || fail "$1: $free of $margin_kib KiB are free"
}

start_node a peer=none file="$dir/disk/own.img"
fill
(($(free_kib) < margin_kib / 2)) || fail 'a pool of its own has a margin'
stop_node a
rm -r "$dir"/disk/own.img*

mount --bind "$dir/disk" /var/lib
start_node a peer=none file="$dir/disk/a.img"
fill
keeps_margin writes
(($(free_kib) < margin_kib * 2)) || fail 'the margin is too large'
nbdsh "$(node_uri a)" "
h.pwrite(b'o' * (8 << 20), 0)
for at in range(128 << 20, 160 << 20, 1 << 20):
    h.zero(1 << 20, at, nbd.CMD_FLAG_NO_HOLE)"
keeps_margin zeros
nbdsh "$(node_uri a)" 'h.trim(16 << 20, 64 << 20)'
ctl a snapshot create monday || fail "$(cat "$dir/says")"
fill
keeps_margin 'a snapshot'

# New copies are not placed into the margin.
mkdir "$dir/conf"
echo 'node=alpha 127.0.0.1' > "$dir/conf/pair.conf"
DUET_CONF_DIR=$dir/conf DUET_NODE=alpha "$DUETCTL" pool list --json |
  jq -e ".[0].hosts[0].free_bytes < $margin_kib * 512" ||
  fail 'the pool offers its margin'
