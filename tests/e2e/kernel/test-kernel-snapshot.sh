#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Ten snapshots are taken of ext4 on /dev/nbd0, while fio (with verification)
# and other programs write, and the nodes are killed in turn.  Each snapshot is
# equal on both nodes.  Each is crash-consistent: after a journal replay, the
# file system has no errors.  qemu-img restores one full and five incremental
# backups byte for byte.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

require_command nbdcopy qemu-img qemu-nbd e2fsck
SIZE=256M
guest_cpus=1 # as in test-kernel-short
from=(--from="$(node_uri a)" --from="$(node_uri b)")

start_pair
boot_guest
start_guest_proxy
in_guest 'attach nbd0 -connections 2'
in_guest 'make_fs ext4'
start_work
start_in_guest fio 'fio_rounds /mnt/fs/fio'

for i in {1..10}; do
  wait_insync 60
  wait_primary
  in_guest longest_pause
  ctl "$second" snapshot create "s$i" || fail "$(cat "$dir/says")"
  in_guest longest_pause
  echo "s$i: $(cat "$dir/says"); the longest pause was $said ms"
  if [ "$i" -le 6 ]; then
    last=s$((i - 1))
    [ "$i" -gt 1 ] || last=
    "$DUETCTL" backup "${from[@]}" ${last:+--since="$last"} "s$i" \
      "$dir/s$i.qcow2" > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
    cat "$dir/says"
  fi
  case $((i % 4)) in
    1) fault=backup_killed ;;
    3) fault=primary_killed ;;
    *) continue ;;
  esac
  "fault_$fault"
  in_guest longest_pause
  "heal_$fault"
done
end_work
await_guest fio
in_guest 'tail -n 1 /run/fio.log'
echo "done: $said"
wait_insync 60

for i in {1..10}; do
  snapshot_is_ext4 "s$i"
  if [ "$i" -le 6 ]; then
    qemu-img check -q "$dir/s$i.qcow2"
    qemu-img convert -O raw "$dir/s$i.qcow2" "$dir/restored"
    cmp "$dir/restored" "$dir/s$i.a" || fail "the backup of s$i is wrong"
  fi
  rm "$dir/s$i".[ab]
done
check_work ext4
in_guest 'detach nbd0'
stop_guest
stop_pair
