#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# All hosts of a cluster shut down while a guest is slow.  They wait for it, and
# all volumes serve after the next boot, even without the host that was last.
# If the guest needs too long, it can write after the other hosts are off.  A
# host that is off for its maintenance keeps its member of etcd.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/shutdown-functions.sh

# has_reported COUNT HOST: waits until HOST has sent so many further reports,
# which are ten seconds apart.
has_reported ()
{
  local file last i
  file=$(root_of "$2")/run/duet-world.json
  for ((i = 0; i < $1; i++)); do
    last=$(jq '.report.clock_ms // 0' "$file")
    wait_for 30 "jq -e '.report.clock_ms > ${last:-0}' $file" ||
      fail "$2 sends no report"
  done
}

# all_serve HOST BYTE: each volume has its data, and accepts a write.
all_serve ()
{
  local name
  for name in ab ag bg; do
    timeout 120 qemu-io -f raw -c 'read -P 1 1M 1M' -c 'write -f 2M 4k' \
      "$(uri "$1" $name)" || fail "$name: $(on_machine "$1" duetctl list)"
  done
  does "$1" ab "read -P $2 0 1M"
}

start_blank_hosts alpha beta gamma delta
succeeds alpha setup root@beta root@gamma --yes
succeeds alpha create ab 8M --to=alpha,beta
succeeds alpha create ag 8M --to=alpha,gamma
succeeds alpha create bg 8M --to=beta,gamma
for name in ab ag bg; do
  does beta $name 'write -P 1 1M 1M'
done

echo 'The host with the slow guest does not return'
start_slow_guest beta ab
all_is_well alpha beta gamma
begin_shutdown alpha gamma beta
has_reported 4 alpha
guest_writes beta 2
end_slow_guest beta
began_ms=$(now_ms)
await_off alpha beta gamma
echo "the hosts are off $(($(now_ms) - began_ms)) ms after the guest"
give_power alpha
give_power gamma
all_serve gamma 2
give_power beta
all_is_well alpha beta gamma

echo 'The slow guest has no copy on its host, and the first host stays off'
start_slow_guest gamma ab
begin_shutdown alpha
has_reported 1 alpha
begin_shutdown beta gamma
has_reported 4 beta
guest_writes gamma 3
end_slow_guest gamma
await_off alpha beta gamma
give_power beta
give_power gamma
all_serve beta 3
give_power alpha
all_is_well alpha beta gamma

echo 'A guest on a host without etcd outlasts the wait'
succeeds alpha host add root@delta --yes
succeeds delta create ad 8M --to=alpha,delta
start_slow_guest delta ad
all_is_well alpha delta
# The quorum must last for alpha's node, although these hosts have no copy.
limit_shutdown 20s beta gamma
limit_shutdown 25s alpha
begin_shutdown delta alpha beta gamma
await_off alpha beta gamma
guest_writes delta 4
end_slow_guest delta
await_off delta
for name in alpha beta gamma delta; do
  give_power $name
done
all_is_well alpha beta gamma delta
does alpha ad 'read -P 4 0 1M'

echo 'A member of etcd is replaced only after the end of its maintenance'
set_in_pair alpha rebuild-after=15s
all_is_well alpha beta gamma delta
succeeds gamma host maintenance
shut_down gamma
lists alpha ' (maintenance)$'
# gamma's last report is valid for 45 seconds.
has_reported 9 alpha
[ "$(members_of alpha)" = alpha,beta,gamma ] || fail "$(members_of alpha)"
succeeds alpha host maintenance --stop
began_ms=$(now_ms)
wait_for 90 '[ "$(members_of alpha)" = alpha,beta,delta ] || ! sleep 2' ||
  fail "the members are $(members_of alpha)"
echo "the member is replaced after $(($(now_ms) - began_ms)) ms"
