#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A node whose copy has failed because its disk is full still deletes and
# releases snapshots.  With --peer-via, a command on the other host reaches it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

require_root
SIZE=16M
mkdir "$dir/disk" "$dir/a" "$dir/b"
mount -t tmpfs -o size=64M none "$dir/disk" 2> /dev/null || skip 'no mount here'
at_exit 'umount "$dir/disk"'
for host in a b; do
  printf '%s\n' 'node=a 127.0.0.1' 'node=b 127.0.0.2' \
    "control=$dir/$host.ctl" > "$dir/$host/disk.conf"
done
cat > "$dir/ssh" << END
#!/bin/sh
shift 2
DUET_NODE=b DUET_CONF_DIR=$dir/b exec "$DUETCTL" "\$@"
END
chmod +x "$dir/ssh"

# states NODE: prints the snapshots that NODE has.
states ()
{
  "$DUETCTL" -s "$dir/$1.ctl" snapshot list --json |
    jq -r '[.snapshots[] | select (.here) | .name + ":" + .state] | join (" ")'
}

start_node a when-full=keep-snapshots
start_node b when-full=keep-snapshots file="$dir/disk/b.img"
wait_insync
nbdsh "$(node_uri a)" 'h.pwrite(b"1" * 12582912, 0)'
for name in first second third; do
  ctl a snapshot create "$name" || fail "$(cat "$dir/says")"
done
nbdsh "$(node_uri a)" 'h.pwrite(b"2" * 6291456, 0)'
cat /dev/zero > "$dir/disk/filler" 2> /dev/null || true
nbdsh "$(node_uri a)" 'h.pwrite(b"3" * 12582912, 0)'
wait_state b failed

ctl b snapshot release first || fail "$(cat "$dir/says")"
ctl b snapshot delete second || fail "$(cat "$dir/says")"
[ "$(states b)" = 'first:released third:kept' ] || fail "$(states b)"
ctl_refused 'failed' b snapshot create fourth

wait_for 20 '[ "$(node_status a .peer.connected)" = false ]'
DUET_NODE=a DUET_CONF_DIR=$dir/a "$DUETCTL" snapshot delete third disk \
  --peer-via="$dir/ssh"
[ "$(states b)" = first:released ] || fail "$(states b)"

# The peer repeats the commands of the failed node when that node is back.
rm "$dir/disk/filler"
wait_insync 60
wait_for 30 '[ "$(states a) $(states b)" = "first:released first:released" ]' ||
  fail "a has $(states a), and b has $(states b)"
cmp "$dir/a.img" "$dir/disk/b.img"
