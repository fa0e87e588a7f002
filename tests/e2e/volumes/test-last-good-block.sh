#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Without checksums, the only good content of a block survives a repair in the
# wrong direction, a full resync, and the replacement of the disk that has it.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# spoil HOST: the disk returns wrong data for the block at 1 MiB.
spoil ()
{
  printf x | dd of="$(root_of "$1")/var/lib/duet/vm.img" bs=1 seek=1M \
    conv=notrunc status=none
}

# bad_sector HOST BLOCK
bad_sector ()
{
  touch "$(root_of "$1")/var/lib/duet/vm.img.bad/$2"
}

snapshots ()
{
  on_machine alpha duetctl snapshot list vm --json | jq -r '.snapshots[].name'
}

start_hosts peer-via=ssh clients=one dead=4s checksums=no
for name in alpha beta; do
  cp "$BUILD/tests/preload-eio.so" "$(root_of $name)/usr/lib/"
  on_machine $name sh -ec 'cd /etc/systemd/system
    mkdir -p duet@.service.d
    printf "%s\n" [Service] Environment=LD_PRELOAD=/usr/lib/preload-eio.so \
      Environment=EIO_FILE=/var/lib/duet/vm.img > duet@.service.d/eio.conf
    systemctl daemon-reload'
done
succeeds alpha create vm 8M
for name in alpha beta; do
  on_machine $name install -d -o duet /var/lib/duet/vm.img.bad
done
does alpha vm 'write -P 7 0 4M'
succeeds alpha switchover vm --to=alpha

echo 'A repair in the wrong direction'
spoil alpha
refused_at 2 '--from=alpha or --from=beta' alpha verify vm --repair
refused_at 2 'cannot know' alpha verify vm --repair --from=gamma
refused_at 1 'vm: its copies differ' beta pool replace default
refused_at 5 'sent again' beta verify vm --repair --from=alpha
kept=$(snapshots)
said "the snapshot $kept has the old content"
as_documented problems alpha 'duetctl switchover vm1 --to=alpha' s/vm1/vm/
as_documented problems alpha \
  'duetctl backup before-repair.TIME old.qcow2 vm1' \
  "s/vm1/vm/; s/before-repair.TIME /$kept \/root\//"
on_machine alpha qemu-io -r -c 'read -P 7 0 4M' /root/old.qcow2
succeeds alpha snapshot delete "$kept" vm
does alpha vm 'write -P 7 0 4M'

echo 'The backup has the right copy'
spoil alpha
refused_at 5 'sent again' alpha verify vm --repair --from=beta
does alpha vm 'read -P 7 0 4M'
await alpha vm '.state == "primary"'
kept=$(snapshots)
succeeds alpha verify vm --repair --from=alpha
[ "$(snapshots)" = "$kept" ] || fail "a needless snapshot: $(snapshots)"
succeeds alpha snapshot delete "$kept" vm

echo 'A full resync'
bad_sector alpha 50
spoil beta
succeeds alpha resync --full vm --yes
succeeds alpha wait insync vm --snapshots --timeout=60
does alpha vm 'read -P 7 0 4M'
kept=$(snapshots)
[[ $kept = before-repair.* ]] || fail "snapshots: $kept"
succeeds alpha snapshot delete "$kept" vm

echo 'Only the old disk has one block, and neither disk has another one'
bad_sector alpha 100
bad_sector alpha 200
bad_sector beta 200
succeeds beta pool replace default
said "vm: neither copy can read 4096 bytes at $((200 * 4096))"
on_machine beta umount /var/lib/duet
mount_pool beta /var/lib/duet 64
succeeds beta pool replace default --timeout=120
[ ! -e "$(root_of alpha)/var/lib/duet/vm.img.bad/100" ] ||
  fail 'the bad sector was not repaired'
succeeds beta switchover vm --to=beta
does beta vm 'read -P 7 0 800k'
