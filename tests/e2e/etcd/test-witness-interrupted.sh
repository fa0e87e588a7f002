#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl witness replace" is killed, and one node restarts with the new
# witness.  With durability=write, the previous witness returns, and the link is
# cut.  Only one node may serve.  With flush, the restarted node needs a resync,
# which has no witness.  The repeated command moves both nodes.  After that, a
# volume can be created while one host is off.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/witness-functions.sh

start_three_hosts
succeeds alpha witness add gamma --yes
id=$(sed -n 's/^etcd-ca=.*witness-\(.*\)\.pem/\1/p' \
       "$(root_of alpha)/etc/duet/pair.conf")
previous=duet-witness-$id
wait_for 20 'duetctl_at alpha switchover used --to=this'
await alpha used '.state == "primary"'

echo 'The command is killed before it has moved a volume'
on_machine gamma systemctl stop "$previous"
on_machine alpha systemctl mask --runtime duet-finish
# The command waits for the lock of its first volume.
on_machine alpha systemd-run --quiet --unit=lock \
  flock /run/duetctl-idle.lock flock /run/duetctl-used.lock sleep infinity
wait_for 20 '! on_machine alpha flock -n /run/duetctl-used.lock true'
on_machine alpha sh -c 'echo $$ > /run/witness.pid; exec duetctl "$@"' \
  - witness replace root@192.0.2.3 --yes > "$dir/killed" 2>&1 &
wait_for 60 "grep -q '^.1/2' '$dir/killed'" || fail "$(cat "$dir/killed")"
on_machine alpha sh -c 'kill -9 "$(cat /run/witness.pid)"'
wait $! || true
on_machine alpha systemctl stop lock

echo 'The nodes use different witnesses'
on_machine alpha systemctl restart duet@used
if [ "$DURABILITY" = flush ]; then
  await beta used '(.serving | not) and (.reason | test("etcd cannot be"))'
else
  succeeds alpha wait insync used --timeout=60
  await alpha used '.state == "primary" and .arbiter.reached'
  on_machine gamma systemctl start "$previous"
  await beta used '.arbiter.reached'
  cut alpha beta
  await beta used '.state == "solo"'
  await alpha used '(.serving | not) and (.reason | test("key in etcd"))'
  repair_network
fi

echo 'The command is repeated'
await alpha used '.peer.connected'
succeeds alpha witness replace root@192.0.2.3 --yes
cut_power beta
await alpha used '.state == "solo"'
await alpha idle '.state == "solo"'

echo 'A volume is created while the other host is off'
succeeds alpha create new 16M --peer-via=ssh
timeout 30 qemu-io -f raw -c 'write -P 1 0 1M' "$(uri alpha new)"
give_power beta
succeeds alpha finish
succeeds alpha wait insync new --timeout=60
cut_power alpha
timeout 30 qemu-io -f raw -c 'read -P 1 0 1M' "$(uri beta new)"
