#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl finds the only node of this machine, or a node by its volume's name.
# It prints help and suggests corrections for mistyped commands.  If a path is
# not a control socket, duetctl says what it is instead.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"

# says STATUS MESSAGE ARG...
says ()
{
  local expected=$1 message=$2 status=0
  shift 2
  timeout 8 "$DUETCTL" "$@" > "$dir/out" 2>&1 || status=$?
  [ "$status" = "$expected" ] || fail "$*: $status: $(cat "$dir/out")"
  grep -qF -- "$message" "$dir/out" || fail "$*: $(cat "$dir/out")"
}

says 0 'say whether all hosts and volumes are well' help
says 0 'switchover  make the other node primary' help --all
says 2 'do you mean "status"' statsu
says 2 'do you mean "switchover"' -s /none swichover
says 2 'do you mean "verify"' scrub
says 2 '"elephant": no such command.' elephant

export DUET_CONF_DIR=$dir/conf
mkdir "$dir/conf"
# configure VOLUME
configure ()
{
  printf '%s\n' "node=$(hostname) 192.0.2.1" 'node=beta 192.0.2.2' \
    "control=$dir/$1.ctl" > "$dir/conf/$1.conf"
}
configure disk
says 2 'this volume is not running: systemctl status duet@disk' status
start_node a control="$dir/disk.ctl"
wait_for 20 "[ -S '$dir/disk.ctl' ]"
says 0 'state       waiting' status
says 0 'state       waiting' status disk
"$DUETCTL" wait waiting disk --timeout=5 || fail "$?"
# duetctl events exits when its reader closes the pipe.
{ timeout 8 "$DUETCTL" events disk || [ $? != 124 ]; } | head -n 1 > "$dir/out"
grep 'the node has started' "$dir/out"
configure data
says 0 'data    -   ' status
says 0 'does not run: systemctl status duet@data' list
says 2 'data: the node of this volume is not running' status data
says 2 'disk runs here, and data does not' snapshot delete daily
says 2 'do you mean "data"?' status Data
says 2 'do you mean "disk"?' status "$dir/conf/disk.conf"
says 2 'disk is a volume, and the command comes first: duetctl events disk' \
  disk events
says 2 'beta is a node, but a volume' switchover beta
says 2 "the name of a node: $(hostname) or " switchover --to=gamma disk
says 1 'the peer is not connected' switchover --to="$(hostname).local" disk
says 4 'gave up waiting for insync' wait disk insync --timeout=0
says 1 'do you mean "disk"?' check DISK
says 1 'do you mean "disk"?' delete disk.conf
printf '%s\n' 'node=x 192.0.2.1' 'node=y 192.0.2.2' > "$dir/conf/far.conf"
says 2 "far: its nodes are x and y, and this is $(hostname)" status far
rm "$dir/conf/far.conf"
says 1 'pair.conf: No such file' create vm1 10 GB
says 2 'Usage: duetctl create' create vm1 10 G more
says 2 'too many arguments' -s "$dir/disk.ctl" status disk
start_node b control="$dir/data.ctl"
wait_for 20 "[ -S '$dir/data.ctl' ]"
says 2 'give the name of one' events --once
says 0 'SERVED BY' status
says 0 'state  ' status data
# duetctl list reports a hung node, and still lists the other volumes.
kill_node b STOP
says 0 'does not answer: systemctl status duet@data' list
says 0 'disk    ' list
wait_for 20 '[ "$("$DUETCTL" status disk --json | jq -r .state)" = candidate ]'
kill_node b CONT
"$DUETCTL" wait insync disk --timeout=20

says 1 'no node is primary yet' resize 10 GiB disk
# A user who cannot read /etc/duet is advised to use sudo.  duetctl must not
# claim that there are no volumes.
if [ "$(id -u)" = 0 ]; then
  chmod 755 "$dir"
  chmod 750 "$dir/conf"
  for command in status 'status disk' list 'check disk' upgrade \
                 'create x 1G'; do
    # shellcheck disable=SC2086 # words
    ! setpriv --reuid=65534 --regid=65534 --clear-groups \
      "$DUETCTL" $command > "$dir/out" 2>&1 || fail "$command"
    grep -q 'as root, for example with sudo' "$dir/out" ||
      fail "$command: $(cat "$dir/out")"
  done
fi

says 3 'this is a file, not a socket' -s "$dir/a.img" status
says 3 'this is a directory, not a socket' -s "$dir" status
kill_node b
says 3 'no process listens' -s "$dir/data.ctl" status
start_nbdkit other -U "$dir/other.sock" null
says 3 'the answer is invalid' -s "$dir/other.sock" status
