#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Zeroing the new part of a block device can take minutes.  Writes continue
# meanwhile, even at a limit of tasks, and even if they need a new dirty bit or
# the repair of a bad sector.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/limit-functions.sh
require_root
require_command losetup
SIZE=512M
LOCAL=yes
kept_threads=$((kept_threads + 1))

for node in a b; do
  truncate -s 520M "$dir/$node.disk"
  loop=$(losetup -f --show "$dir/$node.disk") || skip 'no loop device'
  at_exit "losetup -d $loop"
  ln -s "$loop" "$dir/$node.device"
  with_preload eio EIO_FILE="$dir/$node.device" \
    start_node $node file="$loop" meta="$dir/$node.meta" \
    local-socket="$dir/$node.local"
done
wait_insync 60
start_proxy state="$dir/proxy.state"
nbdsh "$proxy_uri" 'h.pwrite (b"x" * 4096, 0); h.flush ()'
wait_primary
limit_tasks a b

bad=$dir/$first.device.bad
echo fallocate > "$dir/$first.device.hang"
ctl "$first" resize 520M &
resize=$!
tracked+=("$resize")
write_beside_hang "$dir/$first.device" "
h.pwrite (bytes (4096), 400 << 20)
h.flush ()
os.mkdir ('$bad')
open ('$bad/0', 'w').close ()
h.pwrite (b'new', 100)
assert h.pread (4096, 0) == b'x' * 100 + b'new' + b'x' * 3993
assert not os.listdir ('$bad')"
wait "$resize" || fail "$(cat "$dir/says")"
nbdsh "$proxy_uri" 'assert h.get_size () == 520 << 20'
