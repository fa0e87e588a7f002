#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The recipes of docs/problems.md work as they stand there in a cluster.  The
# client is on a host without a copy.  test-cluster-quorum has the recipes for
# etcd, for several lost hosts and for a retired one.  test-cluster-spares has
# those for superseded copies.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# at HOST COMMAND...
at ()
{
  local command
  for command in "${@:2}"; do
    as_documented problems "$1" "$command"
  done
}

# shows HOST TEXT: waits until the status of the volume contains TEXT.
shows ()
{
  wait_for 60 "duetctl_at $1 status disk; grep -q '$2' '$dir/says'" ||
    fail "$(cat "$dir/says")"
}

erase_copy ()
{
  on_machine "$1" sh -c 'rm -r /var/lib/duet/disk.img*'
}

# has_same_copies COMMAND: COMMAND is a read of qemu-io.
has_same_copies ()
{
  is_on disk alpha,beta
  succeeds gamma verify disk
  does gamma disk "$1"
}

disk_mib=512 start_blank_hosts alpha beta gamma delta
succeeds alpha setup beta gamma --yes
succeeds alpha create disk 16M --to=alpha,beta
does gamma disk 'write -P 1 0 1M'
succeeds gamma snapshot create NAME disk

echo 'A node has failed'
cut_power beta
does gamma disk 'write -P 2 0 1M'
at gamma 'duetctl list' 'duetctl status disk'
give_power beta
at beta 'duetctl wait insync disk' 'systemctl status duet@disk' \
  'journalctl -u duet@disk' 'duetctl wait insync disk --snapshots'

echo 'A disk has failed'
at beta 'duetctl restart disk' 'systemctl stop duet@disk'
does gamma disk 'write -P 3 0 1M'
erase_copy beta
at beta 'systemctl start duet@disk' 'duetctl wait insync disk --snapshots'

echo 'After an upgrade or a power failure'
cut_power alpha beta gamma
for name in gamma beta alpha; do
  give_power $name
done
is_on disk alpha,beta
does gamma disk 'read -P 3 0 1M'
at alpha 'duetctl upgrade disk' 'duetctl check disk'
at gamma 'duetctl snapshot rollback NAME disk'
does gamma disk 'read -P 1 0 1M'

echo 'Snapshots'
succeeds gamma snapshot list disk --json
id=$(jq -r '.snapshots[] | select (.name == "NAME") | .id' "$dir/says")
as_documented problems gamma 'duetctl snapshot delete ID disk' "s/ID/$id/"
succeeds beta snapshot list disk --json
! grep -q "$id" "$dir/says" || fail 'the snapshot is still there'

echo 'A disk is full'
! on_machine beta fallocate -l 1G /var/lib/duet/filler || fail 'there is room'
does gamma disk 'write -P 9 8M 8M'
await beta disk '.state == "failed"'
on_machine beta rm /var/lib/duet/filler
is_on disk alpha,beta

echo 'A thin pool is full'
tests/proxmox/disks.py fill "$hosts_dir/beta"
does gamma disk 'write -P 9 2M 6M'
await beta disk '.state == "failed"'
tests/proxmox/disks.py enlarge "$hosts_dir/beta"
if on_machine beta touch /var/lib/duet/; then
  at beta 'duetctl restart disk'
else
  cut_power beta
  give_power beta
fi
has_same_copies 'read -P 9 2M 14M'

echo 'Some sectors cannot be read'
for name in alpha beta; do
  cp "$BUILD/tests/preload-eio.so" "$(root_of $name)/usr/lib/"
  on_machine $name sh -ec 'cd /run/systemd/system
    mkdir duet@disk.service.d
    printf "[Service]\nEnvironment=%s %s\n" LD_PRELOAD=/usr/lib/preload-eio.so \
      EIO_FILE=/var/lib/duet/disk.img > duet@disk.service.d/eio.conf
    install -d -m 777 /var/lib/duet/disk.img.bad
    systemctl daemon-reload'
  at $name 'duetctl restart disk' 'duetctl wait insync disk'
done
on_machine alpha touch /var/lib/duet/disk.img.bad/{1000,2000}
on_machine beta touch /var/lib/duet/disk.img.bad/{2000,3000}
duetctl_at gamma verify disk || true
for name in alpha beta; do
  bad=$(on_machine $name ls /var/lib/duet/disk.img.bad)
  [ "$bad" = 2000 ] || fail "$name has the bad blocks $bad: $(cat "$dir/says")"
done
shows gamma $((2000 * 4096))
does gamma disk 'write -P 9 8000k 4k'
has_same_copies 'read -P 9 2M 14M'
for name in alpha beta; do
  on_machine $name rmdir /var/lib/duet/disk.img.bad
done

echo 'A client was cloned'
does alpha disk 'read -P 9 2M 14M'
at alpha 'systemctl stop duetproxy@disk.socket duetproxy@disk.service'
on_machine gamma cat /var/lib/duetproxy/disk.state |
  on_host_input alpha dd of=/var/lib/duetproxy/disk.state status=none
at alpha 'systemctl start duetproxy@disk.socket'
readers=()
for name in gamma alpha; do
  yes $'read 0 4k\nsleep 100' |
    qemu-io -r -f raw "$(uri $name disk)" > /dev/null &
  readers+=("$!")
done
tracked+=("${readers[@]}")
wait_for 60 'journal_of alpha -u duetproxy@disk | grep "with the same state"'
does gamma disk 'read -P 9 2M 14M'
kill "${readers[@]}"
at alpha 'systemctl stop duetproxy@disk.socket duetproxy@disk.service' \
  'rm /var/lib/duetproxy/disk.state' 'systemctl start duetproxy@disk.socket'
does alpha disk 'read -P 9 2M 14M'

echo 'A node was cloned'
mapfile -d '' words < <(on_machine beta sh -c \
  'cat /proc/$(systemctl show -P MainPID duet@disk)/cmdline')
on_machine delta mkdir /root/clone
on_machine beta tar -c /etc/duet /var/lib/duet/disk.img{,.duet} |
  on_host_input delta tar -x -C /root/clone
on_machine delta mkdir -p /root/clone/run/{duet/disk,duet-resync}
words=("${words[@]/=\//=/root/clone/}")
words=("${words[@]/#192.0.2.2/192.0.2.4}")
on_machine delta systemd-run --unit=clone \
  "${words[@]/#listen=192.0.2.2/listen=192.0.2.4}" moved=yes
shows alpha 'machine cloned'
does gamma disk 'write -P 8 2M 14M'
on_machine delta systemctl stop clone
has_same_copies 'read -P 8 2M 14M'

echo 'A node was restored'
at beta 'systemctl stop duet@disk'
on_machine beta cp -a /var/lib/duet /root/saved
at beta 'systemctl start duet@disk' 'duetctl wait insync disk'
does gamma disk 'write -P 6 2M 14M'
at beta 'systemctl stop duet@disk'
on_machine beta cp -aT /root/saved /var/lib/duet
at beta 'systemctl start duet@disk'
has_same_copies 'read -P 6 2M 14M'

echo 'The data was moved, replaced or restored'
# A node recognizes its data by samples, which it takes from idle regions.
dump='on_machine beta duetctl dump-meta --json /var/lib/duet/disk.img.duet'
wait_for 300 "$dump | jq -e '.disk.samples > 0 and .map.regions_set == 0' ||
  ! sleep 2" || fail "no sample is taken: $($dump)"
at beta 'systemctl stop duet@disk'
# The node's own file with other data would count as changed, and not as moved.
on_machine beta sh -ec 'cd /var/lib/duet
  cp -a disk.img other
  qemu-io -f raw -c "write -P 77 0 16M" other
  mv other disk.img'
! on_machine beta systemctl start duet@disk || fail 'it runs with other data'
wait_for 60 'journal_of beta -u duet@disk | grep "does not have the data"'
on_machine beta sed -i '$a moved=yes' /etc/duet/disk.conf
at beta 'systemctl start duet@disk'
on_machine beta sed -i /^moved=/d /etc/duet/disk.conf
has_same_copies 'read -P 6 2M 14M'

echo 'The data was changed while the node was stopped; the copies have diverged'
at beta 'systemctl stop duet@disk'
does gamma disk 'write -P 8 8M 1M'
at alpha 'systemctl stop duet@disk'
on_machine alpha qemu-io -f raw -c 'write -P 7 1k 1k' /var/lib/duet/disk.img
at alpha 'systemctl start duet@disk'
does gamma disk 'write -P 1 0 1M'
at beta 'systemctl start duet@disk'
succeeds beta wait diverged disk --timeout=60
at beta 'duetctl status disk --json | jq .diverged' 'duetctl discard disk' \
  'duetctl wait insync disk'
succeeds gamma verify disk
does gamma disk 'read -P 8 8M 1M'

echo 'No whole copy'
at beta 'systemctl stop duet@disk'
does gamma disk 'write -P 7 8M 1M'
on_machine alpha truncate -s 12M /var/lib/duet/disk.img
await alpha disk '.state == "failed"'
at alpha 'systemctl stop duet@disk'
on_machine alpha truncate -s '>16M' /var/lib/duet/disk.img
at alpha 'systemctl start duet@disk'
at beta 'systemctl start duet@disk'
at alpha \
  'dd if=/var/lib/duet/disk.img of=/dev/null bs=1M conv=noerror iflag=direct'
shows alpha 'promote --force disk on this node'
at alpha 'duetctl promote --force disk'
succeeds beta wait diverged disk --timeout=60
at beta 'duetctl discard disk' 'duetctl wait insync disk'
does gamma disk 'read -P 7 8M 1M'

echo 'A host is alone'
cut_power alpha beta gamma
give_power alpha
on_machine alpha systemctl start --no-block duetproxy@disk
wait_for 120 'journal_of alpha -u duetproxy@disk | grep duet-trust-names'
# The start gives up before systemd's time limit, and is repeated.
wait_for 150 'journal_of alpha -u duetproxy@disk | grep "restart counter" ||
  ! sleep 2' || fail 'the start of the proxy does not end'
journal_of alpha -u duetproxy@disk | grep status=75 > /dev/null ||
  fail "$(journal_of alpha -u duetproxy@disk)"
at alpha "$(journal_of alpha -u duetproxy@disk |
  grep -oP 'you can run: \K\S+ \S+[^. ]' | tail -n 1)"
wait_for 60 'on_machine alpha pgrep -x duetproxy'
give_power beta
give_power gamma
is_on disk alpha,beta

echo 'The current copy is lost; reset a proxy'
at alpha 'systemctl stop duet@disk'
does gamma disk 'write -P 4 0 1M'
at beta 'systemctl stop duet@disk'
erase_copy beta
at alpha 'systemctl start duet@disk'
shows alpha 'etcd records that the peer continued without this copy'
at alpha 'duetctl witness recover disk'
at gamma 'systemctl stop duetproxy@disk.socket duetproxy@disk.service' \
  'rm /var/lib/duetproxy/disk.state' 'systemctl start duetproxy@disk.socket'
does gamma disk 'read -P 1 0 1M'

echo 'The copy of a failed disk is rebuilt elsewhere'
at gamma 'duetctl move disk --from=beta'
is_on disk alpha,gamma

echo 'The metadata of the only good copy is lost'
at gamma 'systemctl stop duet@disk'
does beta disk 'write -P 5 0 1M'
at alpha 'systemctl stop duet@disk'
on_machine alpha rm /var/lib/duet/disk.img.duet
as_documented problems alpha \
  'duetctl create rescued SIZE --from=/var/lib/duet/disk.img --format=raw' \
  s/SIZE/16M/
at alpha 'duetctl delete disk --data' 'duetctl rename rescued disk'
does beta disk 'read -P 5 0 1M'
all_is_well alpha beta gamma

echo 'A host is lost'
cut_power alpha
does beta disk 'write -P 6 0 1M'
lists gamma 'alpha: this host does not answer'
as_documented operate gamma 'duetctl host remove alpha'
on_machine beta sh -c 'cd /etc/duet
  tar -cf /root/old.tar pair.conf pair.applied pair.json cluster-logins.json'
as_documented operate gamma 'duetctl host add root@delta'
all_is_well beta gamma delta
does delta disk 'read -P 6 0 1M'

echo 'A host gets its files from before the addition'
on_machine beta tar -C /etc/duet -xf /root/old.tar
wait_for 120 'on_machine beta grep node=delta /etc/duet/pair.conf' ||
  fail 'beta has not fetched pair.conf'
lists gamma 'beta.*has missed the addition'
at gamma 'duetctl host repair'
all_is_well beta gamma delta
