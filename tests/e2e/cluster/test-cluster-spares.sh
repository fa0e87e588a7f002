#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host returns after its volumes were rebuilt and renamed.  It keeps each copy
# that has something unique, and the commands that duetctl names save that.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# follow_advice HOST PATTERN NAME: runs the command in the last output that
# matches PATTERN, with NAME for the new volume.
follow_advice ()
{
  local command
  command=$(grep -o -m 1 -e "$2" "$dir/says") || fail "$(cat "$dir/says")"
  on_machine "$1" sh -c "${command/NEW/$3}" > "$dir/advice" 2>&1 ||
    fail "$command: $(cat "$dir/advice")"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup root@beta root@gamma --yes
set_in_pair alpha rebuild-after=5s

echo 'A read-only pool gets no copy'
for name in alpha beta gamma; do
  mount_pool $name /srv/small 16
done
succeeds alpha pool add small /srv/small
succeeds alpha create big 9M --pool=small --to=alpha,beta
does alpha big 'write -P 1 0 9M'
on_machine gamma mount -o remount,ro /srv/small
refused_at 1 'gamma cannot write to the pool' gamma move big
on_machine gamma mount -o remount,rw /srv/small

echo 'A superseded copy gives its room to the next one'
on_machine gamma systemctl mask -q --runtime duet@big
on_machine beta systemctl stop duet@big
lists beta 'superseded copy of big: beta:.*(9.* MiB, last written . min ago)'
is_on big alpha,beta
does beta big 'read -P 1 0 9M'
on_machine gamma systemctl unmask -q --runtime duet@big
succeeds alpha delete big --data --yes

echo 'Rebuilds, while the files have wrong edits'
for name in snapped plain differs; do
  succeeds alpha create $name 8M --to=alpha,beta
  does alpha $name 'write -P 1 0 1M'
done
succeeds alpha snapshot create monday --volumes=snapped,plain
does alpha snapped 'write -P 2 0 1M'
succeeds alpha create base-1-disk-0 8M --to=beta,gamma
succeeds beta create shared 8M --to=beta,gamma
# After a create, alpha's proxy counts as a client for a second.  After a power
# cut in that second, it would count until a timeout.
for name in beta gamma; do
  await $name base-1-disk-0 '.active_clients == []'
done
on_machine alpha systemctl disable -q --now duet-cluster.timer
sync_disks alpha
on_machine beta systemctl stop duet-cluster.timer duet-cluster.service
cut_power alpha
await beta snapped '.state == "solo"'
# A running node would save the deleted snapshot again.
on_machine beta sh -ec 'systemctl stop duet@snapped
  rm -r /var/lib/duet/snapped.img.snapshots; systemctl start duet@snapped'
await beta snapped '.state == "solo"'
cp "$(root_of beta)/etc/duet/pair.conf" "$dir/pair.conf"
echo beat=1h | tee -a "$(root_of beta)"/etc/duet/{pair,plain}.conf
on_machine beta systemctl start duet-cluster.timer
for name in snapped plain differs; do
  is_on $name beta,gamma
done
cat "$dir/pair.conf" > "$(root_of beta)/etc/duet/pair.conf"
sed -i /^beat=1h/d "$(root_of beta)/etc/duet/plain.conf"
succeeds beta snapshot delete monday plain
# A region that was never written has no checksums that could decide.
echo wrong | dd of="$(root_of gamma)/var/lib/duet/differs.img" bs=1M seek=7 \
  conv=notrunc,fsync status=none
succeeds beta create vm-2-disk-0.base-1-disk-0 8M
succeeds beta rename shared former
succeeds beta create shared 8M
does beta shared 'write -P 5 0 1M'

echo 'The host returns, and its clients wait until it has read the record'
give_power alpha
qemu-io -f raw -c 'write -P 9 1M 1M' "$(uri alpha shared)" &
early=$!
tracked+=("$early")
wait_for 30 "on_machine alpha journalctl -u duetproxy@shared |
  grep -q 'does not know yet'" || fail 'the proxy does not wait'
refused_at 1 'template of the linked clone' alpha delete base-1-disk-0 --yes
# The hook of libvirt runs this, and does not wait for the timer.
succeeds alpha take --if-needed shared
! wait "$early" || fail 'the client was served'
does alpha shared 'read -P 5 0 1M'
on_machine alpha systemctl enable -q --now duet-cluster.timer
does alpha former 'read -P 0 0 2M'

echo 'Only the copy without anything unique is deleted'
lists alpha 'copy of differs stays, because the current copies differ'
lists alpha 'copy of snapped stays, because it has snapshots'
follow_advice alpha "nbdkit .*'" saved
does alpha saved 'read -P 1 0 1M'
succeeds alpha list --json
[ "$(jq -c '.[] | select (.volume == "snapped") | .superseded[] |
  [.host, .waits]' "$dir/says")" = '["alpha",false]' ] ||
  fail "$(cat "$dir/says")"
on_machine alpha sh -c "rm -r $(jq -r '.[] | select (.volume == "snapped") |
  .superseded[].file' "$dir/says")*"
refused_at 5 'sent again' beta verify --repair --from=beta differs
all_is_well alpha beta gamma

echo 'The source of a rebuild is lost'
for name in snapped plain differs saved shared former \
    vm-2-disk-0.base-1-disk-0 base-1-disk-0; do
  succeeds alpha delete $name --data --yes
done
succeeds alpha create last 32M --to=alpha,beta
does alpha last 'write -P 7 0 32M'
echo resync-rate=100K >> "$(root_of alpha)/etc/duet/last.conf"
succeeds alpha restart last
succeeds alpha wait insync last --timeout=60
on_machine beta systemctl stop duet@last
lists beta 'superseded copy of last'
await alpha last '.resync.active'
cut_power alpha
succeeds gamma host remove alpha --force --yes
said 'leave last WITHOUT SERVICE'
follow_advice beta 'duetctl create NEW .*' again
does gamma again 'read -P 7 0 32M'
