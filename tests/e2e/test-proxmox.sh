#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The storage plugin for Proxmox VE works as a shared storage, on two hosts with
# the real duet commands.  Disks are created, listed, resized, rolled back,
# renamed and copied.  After a host has lost power, its guest's disk can be used
# on the other host.
. "$(dirname "$0")/functions.sh"
. tests/e2e/hosts-functions.sh

require_command perl nbdcopy qemu-io
perl -MJSON -e 1 2> /dev/null || skip 'no JSON for Perl (libjson-perl)'

# plugin HOST METHOD WORD...: calls METHOD.  The result is in $dir/returned.
plugin ()
{
  on_machine "$1" stand-in-proxmox "${@:2}" > "$dir/returned" 2> "$dir/says"
}

# does HOST METHOD WORD...: METHOD must succeed, with nothing on standard error.
does ()
{
  plugin "$@" || fail "$*: $(cat "$dir/says")"
  [ ! -s "$dir/says" ] || fail "$* says: $(cat "$dir/says")"
}

# returns JSON HOST METHOD WORD...
returns ()
{
  does "${@:2}"
  [ "$(cat "$dir/returned")" = "$1" ] || fail "${*:2}: $(cat "$dir/returned")"
}

# refuses PART HOST METHOD WORD...
refuses ()
{
  ! plugin "${@:2}" || fail "${*:2}: $(cat "$dir/returned")"
  grep -q -e "$1" "$dir/says" || fail "'$1' is not in: $(cat "$dir/says")"
}

# use HOST VOLUME COMMAND: activates VOLUME on HOST, and runs the qemu-io
# COMMAND on it.  $format is the image format, raw by default.
use ()
{
  local path
  does "$1" activate_volume shop conf "$2"
  does "$1" path conf "$2" shop
  path=$(jq -r '.[0]' "$dir/returned")
  on_machine "$1" timeout 60 qemu-io -f "${format:-raw}" -c "$3" "$path" \
    > "$dir/out" 2>&1 ||
    fail "$1: $3: $(cat "$dir/out")"
  ! grep -i 'fail\|error' "$dir/out" || fail "$1: $3"
}

start_hosts
for name in alpha beta; do
  root=$(root_of "$name")
  mkdir -p "$root/etc/pve" "$root/usr/share/perl5/PVE/Storage/Custom"
  cp docs/packaging/proxmox/DuetPlugin.pm \
    "$root/usr/share/perl5/PVE/Storage/Custom/"
  install tests/tools/stand-in-proxmox.pl \
    "$root/usr/local/bin/stand-in-proxmox"
done

# Create disks from either host.
returns '["vm-100-disk-0"]' alpha alloc_image shop conf 100 raw undef 16384
returns '["vm-100-disk-1"]' beta alloc_image shop conf 100 raw undef 16384.5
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
echo '4096 8192' > "$(root_of alpha)/etc/pve/kv-duet-space-beta"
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
does beta free_image shop conf "$clone"

# Export a disk as a stream, and import it again.
does alpha volume_export conf shop output base-100-disk-0 raw+size
mv "$dir/returned" "$(root_of beta)/root/stream"
for name in vm-101-disk-0 base-103-disk-0; do
  on_machine beta bash -c 'stand-in-proxmox volume_import conf shop input \
    "$1" raw+size < stream' - "$name" > "$dir/returned" 2> "$dir/says" ||
    fail "$(cat "$dir/says")"
  [ "$(cat "$dir/returned")" = "[\"shop:$name\"]" ] ||
    fail "$(cat "$dir/returned")"
  use alpha "$name" 'read -P 1 0 1M'
done

# Deleted disks leave no files behind.
for name in vm-100-disk-1 vm-9-state-Before_2 base-100-disk-0; do
  does alpha free_image shop conf "$name"
  no_trace_of "$name"
done

# beta fails.  Its guest's disk is used on alpha as soon as the guest belongs to
# alpha, unless alpha's copy is outdated.
returns '["vm-200-disk-0"]' beta alloc_image shop conf 200 raw undef 16384
use beta vm-200-disk-0 'write -P 5 0 1M'
for name in vm-200-disk-{1,2}; do
  does beta alloc_image shop conf 200 raw "$name" 16384
  does beta volume_snapshot conf shop "$name" empty
  use beta "$name" 'write -P 5 0 1M'
done
pve=$(root_of alpha)/etc/pve
cut_power beta
wait_for 20 '[ "$(on_machine alpha duetctl status --json vm-200-disk-0 |
  jq .peer.connected)" = false ]'
refuses 'link to beta is interrupted' alpha \
  activate_volume shop conf vm-200-disk-0
echo beta > "$pve/offline"
echo '200 beta' > "$pve/guests"
refuses 'guest 200 still belongs to it' alpha \
  activate_volume shop conf vm-200-disk-0
echo '200 alpha' > "$pve/guests"
echo vm-200-disk-0 > "$pve/duet-alone.beta"
refuses 'beta has served this volume alone' alpha \
  activate_volume shop conf vm-200-disk-0
rm "$pve/duet-alone.beta"
use alpha vm-200-disk-0 'read -P 5 0 1M'
use alpha vm-200-disk-0 'write -P 6 0 1M'
does alpha status shop conf undef
grep -qx vm-200-disk-0 "$pve/duet-alone.alpha" ||
  fail 'beta could not know that its copy is outdated'

# Proxmox VE does not activate a disk before a snapshot or a rollback.
does alpha volume_snapshot conf shop vm-200-disk-1 alone
does alpha volume_snapshot_rollback conf shop vm-200-disk-2 empty
use alpha vm-200-disk-2 'read -P 0 0 1M'
