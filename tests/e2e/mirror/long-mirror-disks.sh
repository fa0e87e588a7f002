#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The data disk of a mirror is enough, and is never believed without a check.
# The test runs the commands of the table "If this fails" in docs/mirror.md.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

# from_table HOST COMMAND
from_table ()
{
  grep -q "^|.*\`duetctl $2\`" docs/mirror.md || fail "not in the table: $2"
  # shellcheck disable=SC2086 # several words
  succeeds "$1" $2
  echo "\`duetctl $2\`" >> "$dir/tested"
}

mkdir -p "$hosts_dir/pve/nodes/beta/qemu-server"
echo 'memory: 512' > "$hosts_dir/pve/nodes/beta/qemu-server/100.conf"
start_sites
mount_pool gamma /var/lib/duet 64
disk=$(root_of gamma)/var/lib/duet
catalog=$disk/offsite.mirror/catalog.json
succeeds alpha create vm1 40M --peer-via=ssh
succeeds alpha create vm-100-disk-0 4M --peer-via=ssh
on_machine alpha bash -c 'head -c 32M /dev/urandom > random'
io alpha vm1 'write -s random 8M 32M'
succeeds alpha mirror add offsite --to=gamma --retain=daily=60
new_state 1
first=$(states vm1 state)
cp "$catalog" "$dir/old-catalog"
new_state 2
second=$(states vm1 state | tail -n 1)
succeeds gamma mirror hold offsite

echo 'a catalog that is restored, damaged or deleted'
for content in "$dir/old-catalog" README.md /dev/null; do
  cat "$content" > "$catalog"
  [ -s "$catalog" ] || rm "$catalog"
  new_state 3
  state_has vm1 "$first" 1
  state_has vm1 "$second" 2
  newest_has vm1 'read -P 3 0 1M'
done

echo 'a new machine continues with the differences, and keeps the retention'
reinstall_mirror delta
before=$(received_mib)
from_table alpha 'mirror add offsite --to=gamma'
new_state 4
[ $(($(received_mib) - before)) -lt 4 ] || fail 'all data was sent again'
jq -e '.settings.retain == { daily: 60 }' "$catalog" || fail 'other retention'
succeeds gamma mirror verify offsite
says '\([0-9]\) of \1 restore points match'

echo 'a write that no round has made'
copy=$(states vm1 copy | tail -n 1)
succeeds gamma snapshot rollback "$first" "$copy"
succeeds gamma snapshot delete "$(awk 'END { print $NF }' "$dir/says")" "$copy"
succeeds alpha mirror sync offsite
newest_has vm1 'read -P 4 0 1M'

echo 'a full disk, and a new machine that recovers with one command'
io alpha vm1 'write -P 9 0 40M'
refused_at 1 'vm1: no new restore point' alpha mirror sync offsite
on_machine gamma bash -c '! cat /dev/zero > /var/lib/duet/filler' 2> /dev/null
reinstall_mirror omega
from_table gamma 'mirror promote offsite'
io gamma vm1 'read -P 4 0 1M'
grep -x 'memory: 512' \
  "$(root_of gamma)/var/lib/duet-mirror/offsite/recovered/qemu-server/100.conf"
rm "$disk/filler"
echo > "$catalog"
from_table gamma 'mirror promote offsite --undo --yes'
says 'vm1: a part of the mirror again'
state_has vm1 "$first" 1

echo 'a new disk'
on_machine gamma mount -o remount,size=256M /var/lib/duet
succeeds alpha mirror add offsite --to=gamma
new_state 5
stop_copies
rm -r "${disk:?}"/*
on_machine gamma systemctl start "duet@$copy" "duetproxy@$copy.socket"
refused_at 1 'Mount its disk' alpha mirror sync offsite
succeeds gamma monitor
says 'Mount its disk'
from_table alpha 'mirror add offsite --to=gamma'
new_state 6
newest_has vm1 'read -P 9 1M 39M'

echo 'one volume is restored from an old backup'
stop_copies
cp -a "$disk/$copy".img* "$dir"
new_state 7
stop_copies
rm -r "$disk/$copy".img*
cp -a "$dir/$copy".img* "$disk"
succeeds alpha mirror sync offsite
newest_has vm1 'read -P 7 0 1M'
succeeds alpha monitor
says 'restore points are missing'
from_table gamma 'mirror add offsite'
succeeds alpha mirror sync offsite
says 'vm1: the mirror has lost restore points'
mirror_is_well alpha gamma

echo 'a damaged state'
dd if=/dev/urandom of="$disk/$copy.img" bs=8 count=1 conv=notrunc status=none
refused_at 5 'is damaged' gamma mirror verify offsite
succeeds gamma mirror promote offsite --force
says 'is damaged'
io gamma vm1 'read -P 7 64k 64k'
succeeds gamma mirror promote offsite --undo --yes
succeeds alpha mirror sync offsite
newest_has vm1 'read -P 7 0 1M'

echo 'a host of the pair has lost all files of the mirror'
on_machine alpha rm -r /var/lib/duet-mirror
from_table alpha 'mirror add offsite --to=gamma'
succeeds beta mirror sync offsite

# The table also names "duetctl take", which tests/mirror/losses.py runs.
! grep '^|' docs/mirror.md | grep -o '`duetctl mirror [^`]*`' |
  grep -v -x -F -f "$dir/tested" || fail 'these commands are not tested'
