#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A host loses its network while its proxies run.  Meanwhile, two volumes swap
# their names.  A program that starts on that host never gets the volume that
# has lost the name.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

set_cable () { ip -n "$net-gamma" link set dev eth0 "$1"; }

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes
for number in 1 2; do
  succeeds alpha create vm$number 8M --to=alpha,beta
  does alpha vm$number "write -P $number 0 4k"
done
does gamma vm1 'read -P 1 0 4k'
wait_for 20 'on_machine alpha duetctl status vm1 --json |
  jq -e ".connections == .idle_connections"'

set_cable down
wait_for 60 "[ -e '$(root_of gamma)/run/duetproxy/vm1.sock.hold' ]" ||
  fail 'gamma does not notice the loss of contact'
on_machine gamma systemctl stop duet-cluster.timer duet-cluster.service
succeeds alpha rename vm1 old
succeeds alpha rename vm2 vm1

on_machine gamma qemu-io -f raw -c 'read -P 2 0 4k' \
  'nbd+unix:///?socket=/run/duetproxy/vm1.sock' > "$dir/read.out" 2>&1 &
reader=$!
tracked+=("$reader")
set_cable up
wait_for 60 'on_machine gamma sh -c "ssh alpha true"'
! wait_for 2 "! is_alive $reader" ||
  fail "the program was served: $(cat "$dir/read.out")"
on_machine gamma systemctl start duet-cluster.timer
wait_for 60 "! is_alive $reader" || fail 'the program waits for ever'
! grep 'Pattern verification failed' "$dir/read.out" ||
  fail 'the program has got the other volume'
wait_for 60 "on_machine gamma duetctl health"
does gamma vm1 'read -P 2 0 4k'
does gamma old 'read -P 1 0 4k'
