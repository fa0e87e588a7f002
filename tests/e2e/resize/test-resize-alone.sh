#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume with one copy can be enlarged: with peer=none, and while the peer is
# away.  The peer's copy grows and is resynced when the peer connects.  All
# files of the volume are readable only by their owner, whatever the umask.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/resize-functions.sh

mib=$((1 << 20))
umask 000

# grow_alone MIB: enlarges the volume on a, and writes its last bytes.
grow_alone ()
{
  ctl a resize "$1"M || fail "$(cat "$dir/says")"
  grep -q "has $1 MiB now, on this node" "$dir/says" ||
    fail "$(cat "$dir/says")"
  nbdsh "$proxy_uri" "
assert h.get_size() == $1 << 20
assert h.pread(512, ($1 << 20) - 512) == bytes(512)
h.pwrite(b'end' * 100, ($1 << 20) - 300)"
}

start_plugin a --ip-addr=127.0.0.1 --port="${nbd_port[a]}" file="$dir/a.img" \
  size="$SIZE" peer=none control="$dir/a.ctl"
wait_state a solo
start_proxy state="$dir/proxy.state"
grow_alone 80

# A second node is added, with the first size.
stop_node a
start_node a
start_node b
wait_insync
have_size $((80 * mib))
identical

kill_node b
nbdsh "$proxy_uri" 'h.pwrite(b"x", 0)'
wait_state a solo
ctl a snapshot create small || fail "$(cat "$dir/says")"
grow_alone 96
kill_node a
start_node a
start_node b
wait_insync
have_size $((96 * mib))
identical

ctl a pause || fail "$(cat "$dir/says")"
grow_alone 112
ctl a resume || fail "$(cat "$dir/says")"
wait_insync
have_size $((112 * mib))
identical

# Without a client, the node does not know whether its copy is the newest.
stop_nbdkit proxy
stop_node a
stop_node b
start_node b
ctl_refused 'does not serve alone' b resize 128M

readable=$(find "$dir"/[ab].img* -perm /077)
[ -z "$readable" ] || fail "others have access to $readable"
