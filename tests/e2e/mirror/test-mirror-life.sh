#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# What follows a promotion loses nothing: the disks of a guest change sides
# together, their content becomes a state, and a name selects only one volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

disks=(vm-100-disk-0 vm-100-disk-1)
guests=$hosts_dir/pve/nodes/beta/qemu-server
recovered=/var/lib/duet-mirror/offsite/recovered

# both_have HOST PATTERN
both_have ()
{
  local disk
  for disk in "${disks[@]}"; do
    io "$1" "$disk" "read -P $2 0 1M"
  done
}

# start_guest HOST: a client keeps the second disk open.
start_guest ()
{
  on_machine "$1" systemd-run --quiet --unit=guest qemu-nbd --persistent \
    -f raw --pid-file=/run/guest.pid --socket=/run/guest \
    "nbd:unix:/run/duetproxy/${disks[1]}.sock"
  wait_for 60 "[ -s $(root_of "$1")/run/guest.pid ]" || fail 'no guest'
}

# read_mib HOST: prints how much the node of the first disk has read.
read_mib ()
{
  on_machine "$1" bash -c 'pid=$(systemctl show -P MainPID "duet@$1")
    awk "/^rchar/ { print int(\$2 / 1048576) }" "/proc/$pid/io"' - "${disks[0]}"
}

mkdir -p "$guests"
echo 'memory: 512' > "$guests/100.conf"
start_sites
for disk in "${disks[@]}"; do
  succeeds alpha create "$disk" 16M --peer-via=ssh
  io alpha "$disk" 'write -P 1 0 16M'
done
succeeds alpha mirror add offsite --to=gamma
succeeds alpha mirror sync offsite
old_copy=$(states "${disks[0]}" copy)
first=$(states "${disks[0]}" state)
succeeds gamma mirror hold offsite
succeeds gamma mirror promote offsite
for disk in "${disks[@]}"; do
  io gamma "$disk" 'write -P 2 0 1M'
done

echo 'sync and verify name the volumes that get no state'
for command in sync verify; do
  refused_at 1 "${disks[1]}: no new restore point: it is promoted" \
    alpha mirror $command offsite
done

echo 'a return checks all volumes first'
start_guest alpha
refused_at 1 'no volume was returned' \
  gamma mirror return offsite --to=alpha --yes
on_machine alpha systemctl stop guest
both_have alpha 1

echo 'one disk that is in use keeps both at the mirror'
start_guest gamma
refused_at 1 'is in use' gamma mirror promote offsite --undo --yes
succeeds gamma mirror return offsite --to=alpha --yes
says "${disks[0]}: stays promoted"

echo 'a repeated return reads only the changes, unless the pair was written'
io gamma "${disks[0]}" 'write -P 5 2M 64k'
io alpha "${disks[1]}" 'write -P 6 0 64k'
before=$(($(read_mib alpha) + $(read_mib gamma)))
succeeds gamma mirror return offsite --to=alpha --yes
mib=$(($(read_mib alpha) + $(read_mib gamma) - before))
[ $mib -lt 8 ] || fail "$mib MiB were read"
io alpha "${disks[0]}" 'read -P 5 2M 64k'
both_have alpha 2
on_machine gamma systemctl stop guest
both_have gamma 2

echo 'a promotion after a return takes the returned content'
succeeds gamma mirror return offsite --to=alpha --yes
[[ $(snapshot_states alpha "${disks[0]}") != *released* ]] ||
  fail 'a list of changes is left'
[ "$(states "${disks[0]}" state)" = "$(states "${disks[1]}" state)" ] ||
  fail 'the guest has two times'
on_machine gamma rm -r $recovered
succeeds gamma mirror promote offsite
both_have gamma 2
on_machine gamma grep -x 'memory: 512' $recovered/qemu-server/100.conf

echo 'an undo says what it discards, and makes no state of it'
io gamma "${disks[0]}" 'write -P 3 0 128k'
succeeds gamma mirror promote offsite --undo --yes
says "${disks[0]}: a part of the mirror again; up to 128 KiB"
newest_has "${disks[0]}" 'read -P 2 0 1M'

echo 'an undo ends the hold of a state that is no longer the newest'
succeeds gamma mirror hold offsite --undo
says "${disks[0]}: the restore point $first can expire again"

echo 'a name that two volumes have had'
succeeds alpha delete "${disks[0]}" --data --yes --peer-via=ssh
succeeds alpha create "${disks[0]}" 4M --peer-via=ssh
succeeds alpha mirror sync offsite
for command in hold promote; do
  refused_at 1 "volumes=$old_copy: deleted" \
    gamma mirror $command offsite --volumes="${disks[0]}"
done

echo 'after a return into the new volume, it feeds only one copy'
succeeds gamma mirror promote offsite --volumes="$old_copy"
succeeds gamma mirror return offsite --to=alpha --yes
io alpha "${disks[0]}" 'write -P 4 0 1M'
succeeds alpha mirror sync offsite
newest_has "$old_copy" 'read -P 4 0 1M'
newest_has "$(states "${disks[0]}" copy | tail -n 1)" 'read -P 0 0 1M'

echo 'deleting a promoted volume leaves no file that blocks its name'
succeeds gamma mirror promote offsite --volumes="$old_copy"
folder=/var/lib/duet/${disks[0]}.img.snapshots
on_machine gamma test -e "$folder/index" || fail "$folder has no index"
succeeds gamma delete "${disks[0]}" --data --yes
on_machine gamma test ! -e "$folder" || fail "$folder is left"
