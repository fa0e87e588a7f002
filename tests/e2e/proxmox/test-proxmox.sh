#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The storage plugin for Proxmox VE works as a shared storage, on two hosts with
# the real duet commands.  Disks are created, listed, resized, rolled back,
# renamed and copied.  A disk that cannot be created leaves nothing behind.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command nbdcopy
start_cluster

# without_warning COMMAND...: alpha's status must stay silent during COMMAND,
# and just after it.
without_warning ()
{
  local poller
  on_machine alpha bash -ec 'until [ -e /run/done ]; do
      call-plugin status shop conf undef
    done; rm /run/done; call-plugin status shop conf undef' \
    > /dev/null 2> "$dir/warnings" &
  poller=$!
  "$@"
  on_machine alpha touch /run/done
  wait $poller && [ ! -s "$dir/warnings" ] || fail "$*: $(cat "$dir/warnings")"
}

# Create disks from either host.
without_warning \
  returns '["vm-100-disk-0"]' alpha alloc_image shop conf 100 raw undef 16384
returns '["vm-100-disk-1"]' beta alloc_image shop conf 100 raw '' 16384.5
returns '["vm-9-state-Before_2"]' beta \
  alloc_image shop conf 9 raw vm-9-state-Before_2 4096
refuses 'is not the name of a disk of guest 9' alpha \
  alloc_image shop conf 9 raw vm-100-disk-7 4096
refuses 'is not the name of a duet volume' alpha path conf ../../etc/passwd shop
refuses 'format raw' alpha alloc_image shop conf 9 qcow2 undef 4096
does beta list_images shop conf 100
[ "$(jq -r '.[0][] | [.volid, .vmid, .size] | @text' "$dir/returned")" = \
  '["shop:vm-100-disk-0","100",16777216]
["shop:vm-100-disk-1","100",16777728]' ] || fail "$(cat "$dir/returned")"

# The status reports the free space of the fuller host.
does alpha status shop conf undef
free=$(jq '.[1]' "$dir/returned")
[ "$free" -gt 4096 ] || fail "$(cat "$dir/returned")"
echo '4096 8192' > "$pve/.values/beta-kv-duet-space"
returns '[8192,4096,4096,1]' alpha status shop conf undef

# Use a disk on one host, then on the other.
use alpha vm-100-disk-0 'write -P 1 0 1M'
does alpha deactivate_volume shop conf vm-100-disk-0
use beta vm-100-disk-0 'read -P 1 0 1M'

# Snapshots.
does alpha volume_snapshot conf shop vm-100-disk-0 Before_Update-2
use beta vm-100-disk-0 'write -P 2 0 1M'
does beta deactivate_volume shop conf vm-100-disk-0
does alpha volume_snapshot_rollback conf shop vm-100-disk-0 Before_Update-2
use alpha vm-100-disk-0 'read -P 1 0 1M'
does beta volume_snapshot_info conf shop vm-100-disk-0
[ "$(jq -c '.[0] | keys' "$dir/returned")" = '["Before_Update-2"]' ] ||
  fail "$(cat "$dir/returned")"
does beta volume_snapshot_delete conf shop vm-100-disk-0 Before_Update-2
returns '[{}]' alpha volume_snapshot_info conf shop vm-100-disk-0
refuses 'has no snapshot' alpha \
  volume_rollback_is_possible conf shop vm-100-disk-0 Before_Update-2

# A larger disk, which a rollback makes smaller again.  The user's snapshot
# stays, although duetctl gives similar names to its own snapshots.
does alpha volume_snapshot conf shop vm-100-disk-0 before-rollback-1
does beta volume_resize conf shop vm-100-disk-0 67108864 0
use beta vm-100-disk-0 'write -P 4 0 1M'
does beta deactivate_volume shop conf vm-100-disk-0
does alpha volume_snapshot_rollback conf shop vm-100-disk-0 before-rollback-1
use alpha vm-100-disk-0 'read -P 1 0 1M'
does beta volume_size_info conf shop vm-100-disk-0 5
[ "$(jq -c ".[0]" "$dir/returned")" = 16777216 ] ||
  fail "$(cat "$dir/returned")"
does beta volume_snapshot_info conf shop vm-100-disk-0
[ "$(jq -c '.[0] | keys' "$dir/returned")" = '["before-rollback-1"]' ] ||
  fail "$(cat "$dir/returned")"
does beta volume_snapshot_delete conf shop vm-100-disk-0 before-rollback-1

# Enlarge the disk.  Then convert it to a template, which renames it.
does beta volume_resize conf shop vm-100-disk-0 33554432 0
does alpha volume_size_info conf shop vm-100-disk-0 5
[ "$(jq -c '.[:2]' "$dir/returned")" = '[33554432,"raw"]' ] ||
  fail "$(cat "$dir/returned")"
# An interrupted conversion has left its snapshot.
on_machine alpha duetctl snapshot create template.base vm-100-disk-0
without_warning \
  returns '["base-100-disk-0"]' alpha create_base shop conf vm-100-disk-0

# A linked clone has the template's content, and can be enlarged.
returns '["base-100-disk-0/vm-102-disk-0"]' beta \
  clone_image conf shop base-100-disk-0 102 undef
clone=base-100-disk-0/vm-102-disk-0
format=qcow2 use beta "$clone" 'read -P 1 0 1M'
does beta volume_resize conf shop "$clone" 67108864 0
format=qcow2 use beta "$clone" 'write -P 3 60M 1M'
does alpha list_images shop conf 102
[ "$(jq -r '.[0][] | [.volid, .parent, .size] | @text' "$dir/returned")" = \
  "[\"shop:$clone\",\"base-100-disk-0\",67108864]" ] ||
  fail "$(cat "$dir/returned")"
returns '[1]' beta volume_has_feature conf copy shop "$clone"
returns '[0]' beta volume_has_feature conf copy shop "$clone" monday

# A copy of its volume would lack the template.  The advised command has it.
volume=vm-102-disk-0.base-100-disk-0
on_machine beta duetctl snapshot create now $volume
refused_at 1 'is a linked clone' beta create copy --from=snapshot/now@$volume
refused_at 1 'is a linked clone' beta backup now now.qcow2 $volume
on_machine beta sh -ec "$(tail -n 1 "$dir/says")"'
  qemu-io -r -c "read -P 1 0 1M" -c "read -P 3 60M 1M" \
    --image-opts driver=qcow2,file.filename=FILE.qcow2
  ! qemu-img info FILE.qcow2 | grep backing'
does beta free_image shop conf "$clone"

# A task uses a new disk or template at once, and its log has no warning.
on_machine alpha bash -ec 'call-plugin alloc_image shop conf 5 raw undef 4096
  call-plugin activate_volume shop conf vm-5-disk-0
  call-plugin create_base shop conf vm-5-disk-0
  call-plugin activate_volume shop conf base-5-disk-0' \
  > /dev/null 2> "$dir/says" && says_nothing ||
  fail "$(cat "$dir/says")"

# Export a disk as a stream, and import it again.
does alpha volume_export conf shop output base-100-disk-0 raw+size
mv "$dir/returned" "$(root_of beta)/root/stream"
for name in vm-101-disk-0 base-103-disk-0; do
  on_machine beta bash -c 'call-plugin volume_import conf shop input \
    "$1" raw+size < stream' - "$name" > "$dir/returned" 2> "$dir/says" ||
    fail "$(cat "$dir/says")"
  [ "$(cat "$dir/returned")" = "[\"shop:$name\"]" ] ||
    fail "$(cat "$dir/returned")"
  use alpha "$name" 'read -P 1 0 1M'
  for file in {"$(root_of alpha)","$(root_of beta)"}/var/lib/duet/$name.img; do
    (($(stat -c %b "$file") <= 8192)) || fail "not thin: $(du -k "$file")"
  done
done

! on_machine beta bash -c 'head -c 100000 stream |
  call-plugin volume_import conf shop input vm-104-disk-0 raw+size' \
  2> "$dir/says" && grep -q 'ends after 99992 of' "$dir/says" ||
  fail "a truncated stream: $(cat "$dir/says")"
no_trace_of vm-104-disk-0

# Deleted disks leave no files behind.
for name in vm-100-disk-1 vm-9-state-Before_2 base-100-disk-0; do
  does alpha free_image shop conf "$name"
  no_trace_of "$name"
done

# A socket file without a volume is not a disk.
on_machine alpha /usr/bin/python3 -c 'import socket
socket.socket(socket.AF_UNIX).bind("/run/duetproxy/vm-100-disk-1.sock")'
refuses 'no such volume' alpha activate_volume shop conf vm-100-disk-1
mv "$(root_of beta)/root/stream" "$(root_of alpha)/root/stream"
on_machine alpha bash -c 'call-plugin volume_import conf shop input \
  vm-100-disk-1 raw+size < stream' > "$dir/says" 2>&1 ||
  fail "$(cat "$dir/says")"

# A firewall blocks replication, so the nodes of a new disk cannot connect.
ip netns exec "$net-beta" nft 'add table ip wall
  add chain ip wall in { type filter hook input priority 0; }
  add rule ip wall in tcp dport 7100-7199 drop
  add rule ip wall in tcp sport 7100-7199 drop'
refuses 'vm-7-disk-0.*does not serve' alpha alloc_image shop conf 7 raw '' 4096
no_trace_of vm-7-disk-0
