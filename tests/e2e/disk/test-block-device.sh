#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A block device as the data of a node; then its name in /dev leads to somebody
# else's disk, which is not touched.
. "$(dirname "$0")/../lib/functions.sh"

require_root
require_command losetup qemu-io mke2fs
truncate -s 64M "$dir/ours" "$dir/theirs"
mke2fs -q -t ext4 "$dir/theirs"
loops=()
at_exit 'losetup -d "${loops[@]}"'
for name in ours theirs; do
  loops+=("$(losetup -f --show "$dir/$name")") || skip 'no loop device'
done
ln -s "${loops[0]}" "$dir/disk"
start_node a file="$dir/disk" meta="$dir/a.meta"
start_node b
wait_insync
start_proxy state="$dir/proxy.state"
qemu-io -f raw -c 'write -P 7 1000 5000' -c 'discard 1M 1M' "$proxy_uri" \
  > /dev/null
qemu-io -r -f raw -c 'read -P 7 1000 5000' "$proxy_uri" > /dev/null
stop_nbdkit proxy
stop_node a
stop_node b
cmp "${loops[0]}" "$dir/b.img"

# refuses MESSAGE [PARAMETER...]: node a does not start, and says so.
refuses ()
{
  ! (start_node a file="$dir/disk" "${@:2}") > /dev/null 2>&1 ||
    fail "started: $1"
  grep -q -- "$1" "$dir/a.log" || fail "said: $(cat "$dir/a.log"), not: $1"
  cmp "$dir/theirs" "$dir/before"
}

cp --sparse=always "$dir/theirs" "$dir/before"
ln -sfn "${loops[1]}" "$dir/disk"
refuses '/theirs", not "loop ' meta="$dir/a.meta"
refuses 'holds a file system (ext4): is it the right disk' meta="$dir/new.meta"
[ ! -e "$dir/new.meta" ] || fail 'metadata was left behind'

# The data was moved there: it is known again, or said to be right.
cat "$dir/ours" > "$dir/theirs"
start_node a file="$dir/disk" meta="$dir/a.meta" moved=yes
start_node b
wait_insync
