#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume in a pool is stored on the pool's file system, which has another
# mount point on each host.  While that file system is not mounted, commands and
# nodes refuse the pool.  When it is mounted, the nodes start.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command qemu-io
start_hosts
ssh=--peer-via=ssh
declare -A folder=([alpha]=/srv/slow [beta]=/home/slow-disks)
add=(pool add slow "alpha:${folder[alpha]}" "beta:${folder[beta]}" "$ssh")

succeeds ()
{
  duetctl_at "$@" || fail "$*: $(cat "$dir/says")"
}

# stores HOST FILE...: the host's pool has exactly these data files.
stores ()
{
  local found
  found=$(find "$(root_of "$1")${folder[$1]}" -name '*.img' -printf '%f\n')
  [ "$(sort <<< "$found" | xargs)" = "${*:2}" ] || fail "$1 has: $found"
}

# A pool needs a file system on both hosts.
mount_pool alpha /srv/slow 64
on_machine beta mkdir -p "${folder[beta]}" /disk
refused_at 1 'mounted at /home/slow-disks on beta' alpha "${add[@]}"
refused_at 1 'beta needs a mount point' alpha pool add slow alpha:/srv/slow
refused_at 1 'no such pool' alpha create vm1 16M --pool=slow $ssh
on_machine beta mount --bind /disk "${folder[beta]}"
succeeds alpha "${add[@]}"
succeeds beta "${add[@]}"
refused_at 1 'pool of this name already' alpha pool add slow /srv/other
cmp "$(root_of alpha)/etc/duet/pair.conf" "$(root_of beta)/etc/duet/pair.conf"
succeeds beta pool list --json $ssh
jq -e '.[1] | .pool == "slow" and .hosts[1].total_bytes == 67108864' \
  "$dir/says" > /dev/null || fail "$(cat "$dir/says")"

on_machine alpha bash -c 'head -c 1M /dev/zero | tr "\0" "\7" > image.raw'
succeeds alpha create vm1 16M --pool=slow --from=image.raw $ssh
refused_at 1 'in another pool' beta create vm1 16M $ssh
refused_at 1 'still has the volume vm1' alpha pool remove slow $ssh
succeeds beta rename vm1 vm2 $ssh
no_trace_of vm1
succeeds alpha wait insync vm2 --timeout=60
stores alpha vm2.img
stores beta vm2.img

# beta starts without its pool.
cut_power beta
give_power beta
on_machine beta systemctl start duet@vm2 2> /dev/null &&
  fail 'the node starts without its pool'
refused_at 1 'mounted at' beta create vm3 16M --pool=slow $ssh
refused_at 1 'mounted at' alpha create vm3 16M --pool=slow $ssh
refused_at 1 'mounted at' alpha rename vm2 vm3 $ssh
refused_at 1 'mounted at' beta delete vm2 --data --yes $ssh
no_trace_of vm3
stores alpha vm2.img
stores beta
succeeds beta pool
grep -q 'slow-disks (not mounted)' "$dir/says" || fail "$(cat "$dir/says")"
on_machine beta mount --bind /disk "${folder[beta]}"
succeeds beta wait insync vm2 --timeout=60

# At boot, the node waits for a slow mount.
cat >> "$(root_of beta)/etc/fstab" << END
/disk ${folder[beta]} none bind,nofail,x-systemd.requires=unlock.service
END
printf '%s\n' '[Service]' Type=oneshot 'ExecStart=sleep 2' \
  > "$(root_of beta)/etc/systemd/system/unlock.service"
sync_disks beta
cut_power beta
give_power beta
succeeds beta wait insync vm2 --timeout=60
! on_machine beta journalctl -b -u duet@vm2 | grep -i assert ||
  fail 'the node has not waited for its pool'
on_machine beta qemu-io -f raw -c 'read -P 7 0 1M' \
  nbd:unix:/run/duetproxy/vm2.sock > "$dir/says" || fail "$(cat "$dir/says")"

succeeds alpha delete vm2 --data --yes $ssh
succeeds alpha pool remove slow $ssh
no_trace_of vm2
for name in alpha beta; do
  stores $name
  ! grep -r slow "$(root_of $name)"/etc/{duet,systemd/system} ||
    fail "$name still knows the pool"
  ! find "$(root_of $name)/etc/systemd/system" -type l | grep slow ||
    fail "$name still has a unit for the pool"
done
