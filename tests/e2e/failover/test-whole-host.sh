#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl acts on whole hosts: --all handles each volume, delete and rename see
# the clients of the other host, and a failed create --timeout leaves nothing.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts

run () { duetctl_at "$@" || fail "$*: $(cat "$dir/says")"; }
said () { grep -q -e "$1" "$dir/says" || fail "$1: $(cat "$dir/says")"; }

long=$(printf 'n%.0s' {1..87})
refused_at 2 'the limit is 87' alpha create "${long}x" 16M --peer-via=ssh
run alpha create one 16M --peer-via=ssh
run alpha create two 16M --peer-via=ssh --timeout=100
refused_at 2 'the limit is 87' alpha rename two "${long}x" --peer-via=ssh

# alpha is evacuated although the roles are mixed.
run alpha switchover one --to=alpha
run alpha switchover two --to=beta
run alpha switchover --all
said 'one: this node is backup now'
said 'two: skipped: the peer serves already'
run alpha discard --all --yes
said 'two: skipped: it has not diverged'

# beta has a client, and the commands run on alpha.
on_machine beta systemd-run --unit=guest qemu-io -f raw -c 'write 0 4k' \
  -c 'sleep 600000' 'nbd+unix:///?socket=/run/duetproxy/two.sock'
wait_for 20 'on_machine alpha duetctl clients two | grep "holder is beta"'
# Both nodes report the client's write to the resync queue of their host.
for name in alpha beta; do
  wait_for 20 "[ -s '$(root_of $name)/run/duet-resync/queue' ]"
done
refused_at 1 'beta: 1 client connection to the proxy' alpha delete two \
  --peer-via=ssh < /dev/null
refused_at 1 'two is in use' alpha delete two --yes --peer-via=ssh
refused_at 1 'two may be in use' alpha delete two --yes --if-unused
refused_at 1 'two is in use' alpha rename two "$long" --peer-via=ssh
# The client leaves while the answer to the second query is delayed.
install /dev/stdin "$(root_of alpha)/root/slow-ssh" << 'END'
#!/bin/bash
ssh "$@" || exit
[[ $* = *clients* ]] || exit 0
echo >> /root/queries
[ "$(wc -l < /root/queries)" = 2 ] || exit 0
ssh "$1" systemctl stop guest
sleep 3
END
run alpha rename two "$long" --peer-via=/root/slow-ssh
run alpha wait insync "$long" --timeout=60

run alpha take one
run alpha take --all
said 'one: skipped: this host is the holder already'
said "$long is held by alpha now"

# --all continues after a failure, and wait waits for a stopped node.
on_machine alpha systemctl stop "duet@$long"
refused_at 3 'has failed for 1 of 2' alpha switchover --all --to=this
said '^one: '
refused_at 4 'gave up waiting' alpha wait insync "$long" --timeout=0.2

run alpha delete "$long" --data --yes --if-unused --peer-via=ssh
for name in alpha beta; do
  left=$(on_machine "$name" ls /run/duetproxy)
  [ "$left" = one.sock ] || fail "sockets of $name: $left"
done

# The node of beta starts, but never connects.
on_machine beta sh -c 'cd /etc/systemd/system; mkdir duet@late.service.d
  printf "[Service]\nType=simple\nExecStart=\nExecStart=sleep 600\n" \
    > duet@late.service.d/silent.conf'
refused_at 4 'time limit is over' alpha create late 16M --timeout=6 \
  --peer-via=ssh
no_trace_of late

# The cable is pulled, and the node of alpha needs seconds to notice that.
echo 'dead=4s' | tee -a "$(root_of alpha)/etc/duet/one.conf"
on_machine alpha systemctl restart duet@one

# unnoticed STATUS PART ARGUMENT...: runs duetctl on alpha just after the
# primary has fallen silent.
unnoticed ()
{
  run alpha wait insync one --timeout=60
  run alpha switchover one --to=beta
  ip -n "$net-beta" link set dev eth0 down
  refused_at "$1" "$2" alpha "${@:3}"
  [ "$1" != 0 ] || on_machine alpha duetctl wait serving one --timeout=0.1
  ip -n "$net-beta" link set dev eth0 up
}

unnoticed 1 'has failed for 1 of 1' switchover --all
unnoticed 1 'the node says' switchover one --to=peer
unnoticed 0 'held by alpha now' take --all --fence
unnoticed 0 '"state": "solo"' take one --other-host=fenced --writing --json
