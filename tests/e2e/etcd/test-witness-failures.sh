#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With a witness, the holder's host wins a network cut, and an isolated host
# acknowledges no write.  If the only current copy is lost, "witness recover"
# makes the other copy current, and a reinstalled host gets the certificate.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/witness-functions.sh

in_sync ()
{
  succeeds alpha wait insync idle --timeout=60
  succeeds alpha wait insync used --timeout=60
}

start_three_hosts primary=holder
succeeds alpha witness add gamma --yes
does alpha idle 'write -P 1 0 1M'
succeeds alpha snapshot create monday idle
start_paced_writer "$(uri beta used)" connections=1 depth=2 max=8192

echo "The holder's host wins, although it has the backup"
await beta used '.state == "primary"'
# The peer refuses while it finishes the previous change of roles.
wait_for 20 'duetctl_at beta switchover used' || fail "$(cat "$dir/says")"
cut alpha beta
await beta used '.state == "solo"'
await alpha idle '.state == "solo"'
wait_written 20
repair_network
in_sync

echo 'An isolated host acknowledges no write'
await beta used '.state == "primary"'
isolate beta
await alpha used '.state == "solo"'
before=$(written)
verify "$hosts_dir/alpha/disk/used.img"
await beta used '.reason | test("neither the peer nor etcd")'
[ "$(written)" = "$before" ] || fail 'the isolated host has written'
repair_network
in_sync
wait_written 20
stop_writer

echo 'The only current copy is lost'
does beta used 'write -P 1 0 1M'
# A paused copy is marked as outdated.  A stopped one is not.
succeeds alpha pause idle
on_machine beta systemctl stop duet@used
does beta used 'write -P 2 0 1M'
does alpha idle 'write -P 2 0 1M'
cut_power alpha
on_machine beta systemctl restart duet@used duet@idle
for name in idle used; do
  await beta $name '.reason | test("continued without this copy")'
done
refused_at 1 'newer writes are lost' beta witness recover
on_machine beta systemd-run --quiet --unit=guest \
  qemu-io -f raw -c 'sleep 100000' nbd:unix:/run/duetproxy/used.sock
wait_for 20 'on_machine beta ss -Hx | grep -q duetproxy/used.sock'
refused_at 1 'has the volume open' beta witness recover used --yes
on_machine beta systemctl stop guest
succeeds beta witness recover --yes
succeeds beta witness recover --yes
for name in idle used; do
  does beta $name 'read -P 1 0 1M'
  does beta $name 'write -P 3 1M 1M'
done

echo 'The lost node does not serve if it returns'
cut alpha beta
give_power alpha
await alpha used '(.reason | test("without this copy")) and (.serving | not)'

echo 'A reinstalled host'
cut_power alpha
repair_network
rm -r "$hosts_dir"/alpha/{upper/{etc/duet/*,var/lib/duet*},disk/*} \
  "$hosts_dir"/alpha/upper/etc/systemd/system/*.wants/duet*@*
give_power alpha
succeeds beta apply --yes
all_have '.arbiter.reached'
cut_power beta
does alpha used 'read -P 3 1M 1M'
succeeds alpha snapshot list idle
said monday
