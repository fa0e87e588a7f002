#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# If a node cannot read a snapshot, duetctl backup uses the other node.  If no
# node can read it, the command fails.
. "$(dirname "$0")/../lib/functions.sh"

require_command qemu-img qemu-nbd

# serve NAME COMMAND: a server with a snapshot.  COMMAND answers its reads.
serve ()
{
  local preload=()
  start_nbdkit "$1" -U "$dir/$1.sock" eval get_size='echo 4M' pread="$2" \
    export_description='echo duet/1 snapshot=day id=0000000000000001 made=1'
}

serve bad 'echo EIO >&2; exit 1'
serve good 'head -c $3 /dev/zero | tr "\0" x'
good="nbd+unix:///?socket=$dir/good.sock"
backup=(timeout 30 "$DUETCTL" backup day "$dir/day.qcow2"
        --from="nbd+unix:///?socket=$dir/bad.sock")

! "${backup[@]}" 2> "$dir/says" || fail 'a read error is ignored'
grep -q 'no node can read the snapshot at offset 0' "$dir/says" ||
  fail "$(tail "$dir/says")"
"${backup[@]}" --from="$good" 2> "$dir/says" || fail "$(tail "$dir/says")"
qemu-img compare -f qcow2 -F raw "$dir/day.qcow2" "$good"

# spoiled OFFSET: a command for serve that fails reads of this byte.
spoiled ()
{
  echo "if [ \$4 -le $1 ] && [ \$((\$4 + \$3)) -gt $1 ]; then
          echo EIO >&2; exit 1
        fi; head -c \$3 /dev/zero | tr '\\0' x"
}

echo 'each node has lost one of two adjacent blocks'
serve left "$(spoiled 8192)"
serve right "$(spoiled 12288)"
"$DUETCTL" backup day "$dir/both.qcow2" \
  --from="nbd+unix:///?socket=$dir/"{left,right}.sock 2> "$dir/says" ||
  fail "$(tail "$dir/says")"
qemu-img compare -f qcow2 -F raw "$dir/both.qcow2" "$good"
