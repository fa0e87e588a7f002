#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl setup --size" on real LVM.  It continues after each interruption,
# never formats a volume that it finds, and hides no files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/disks-functions.sh

step='bash /duet/prepare.sh'

# is_refused PART ARGUMENTS
is_refused ()
{
  ! try_guest 60 "$step $2" && [[ $said = *"$1"* ]] || fail "$2: $said"
}

boot_disks
make_thin_pool 128M
in_guest "$step plan_space 400M"
[[ $said = 'create pve/duet with 400M in pve/data,'* ]] || fail "$said"
is_refused '--from=POOL: pve/data' 'make_space 400M tank'

in_guest 'mkdir /var/lib/duet && touch /var/lib/duet/vm.img'
is_refused 'would hide the files' 'make_space 400M'
in_guest 'rm /var/lib/duet/vm.img'

echo '--- a foreign volume has the name'
in_guest 'lvcreate -V 400M -T pve/data -n duet'
is_refused 'has no ext4' 'make_space 400M'
in_guest '[ ! -s /etc/fstab ]'

echo '--- interrupted before mkfs'
in_guest 'lvrename pve duet duet-unformatted'
in_guest "$step make_space 400M && echo data > /var/lib/duet/vm.img"

echo '--- interrupted before the mount; a reinstalled host; nothing to do'
in_guest 'umount /var/lib/duet'
is_refused 'not mounted' "plan_space ''"
for before in : 'umount /var/lib/duet && printf "# no newline" > /etc/fstab' :
do
  in_guest "$before && $step make_space 400M"
  in_guest 'grep data /var/lib/duet/vm.img && grep duet.*discard /proc/mounts'
  in_guest 'grep duet /etc/fstab'
  [ "$said" = "/dev/pve/duet /var/lib/duet ext4 \
discard,nofail,x-systemd.device-timeout=60s 0 2" ] || fail "$said"
done

echo '--- few inodes, but enough for the snapshots of a small pool'
in_guest 'stat -f -c %c /var/lib/duet'
((said >= 25000 && said <= 26000)) || fail "400M have $said inodes"
for sizes in 4G:65536 500G:1048576; do
  in_guest "lvcreate -V ${sizes%:*} -T pve/data -n ${sizes%:*}"
  in_guest "$step bytes_per_inode /dev/pve/${sizes%:*}"
  [ "$said" = "${sizes#*:}" ] || fail "$sizes: $said"
done
cut_power
