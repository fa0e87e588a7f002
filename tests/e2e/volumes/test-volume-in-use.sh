#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Only --force ends the clients of a volume.  That holds for a client on the
# other host, for one that waits in its proxy, and for a reader of a snapshot.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# open_on HOST EXPORT OPTION...: a program keeps EXPORT of vm open, and serves
# it at /run/guest.  It has a network of its own, as in a container.
open_on ()
{
  on_machine "$1" systemd-run --quiet --collect --unit=guest \
    -p PrivateNetwork=yes qemu-nbd --persistent -f raw "${@:3}" \
    --socket=/run/guest "nbd+unix:///$2?socket=/run/duetproxy/vm.sock"
  wait_for 20 "guest_does $1 'read 0 4k'" || fail 'the guest does not start'
}

# guest_does HOST COMMAND [OPTION]
guest_does ()
{
  on_machine "$1" timeout 60 qemu-io "${3:--r}" -f raw -c "$2" \
    nbd:unix:/run/guest
}

start_hosts peer-via=ssh clients=one dead=4s
succeeds alpha create vm 8M
does alpha vm 'write -P 1 0 1M'
succeeds alpha snapshot create first vm

echo 'A reader of a snapshot'
open_on beta snapshot/first --read-only
refused_at 1 'vm is in use' alpha delete vm --data --yes
duetctl_at alpha snapshot delete first vm && fail 'the snapshot is deleted'
guest_does beta 'read -P 1 0 1M'
on_machine beta systemctl stop guest

echo 'A guest on the other host'
open_on alpha ''
guest_does alpha 'write -P 2 0 1M' -n
refused_at 1 'vm is in use' beta delete vm --data --yes
said 'duetctl delete vm --data --force'
refused_at 2 'not both' beta delete vm --force --if-unused

echo 'The guest waits in its proxy'
succeeds beta delete vm --yes --peer-via=none
guest_does alpha 'write -P 3 0 1M' -n
on_machine alpha systemctl stop duet@vm
refused_at 1 'vm is in use' alpha delete vm --data --yes
refused_at 1 'not created on alpha' beta create vm 8M --keep
on_machine alpha systemctl start duet@vm
guest_does alpha 'read -P 3 0 1M'

echo 'With --force'
succeeds alpha delete vm --data --yes --force
! guest_does alpha 'read 0 4k' || fail 'the guest still reads'
[ ! -e "$(root_of alpha)/var/lib/duet/vm.img" ] || fail 'the data stays'
