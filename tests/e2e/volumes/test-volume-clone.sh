#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A volume can be created as a copy of another volume's snapshot, or of any NBD
# export.  duetctl rename renames a volume and its data files on both hosts.
# duetctl list --json reports each volume's size and each host's free space.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts

# use VOLUME COMMAND: runs the qemu-io COMMAND on VOLUME, through alpha's proxy.
use ()
{
  local socket
  socket=$(root_of alpha)/run/duetproxy/$1.sock
  timeout 60 qemu-io -f raw -c "$2" "nbd+unix:///?socket=$socket" \
    > "$dir/out" 2>&1 || fail "$1: $2: $(cat "$dir/out")"
}

run_at ()
{
  duetctl_at "$@" || fail "${*:2}: $(cat "$dir/says")"
}

run_at alpha create vm1 16M --peer-via=ssh
use vm1 'write -P 1 1M 1M'
run_at alpha snapshot create monday vm1
use vm1 'write -P 2 1M 1M'

# Create a larger volume from the snapshot "monday".
run_at alpha create vm2 32M --from=snapshot/monday@vm1 --peer-via=ssh
use vm2 'read -P 1 1M 1M'
use vm2 'read -P 0 16M 16M'
use vm1 'read -P 2 1M 1M'
use vm2 'write -P 3 1M 1M'
run_at alpha create vm3 16M --peer-via=ssh \
  --from='nbd+unix:///?socket=/run/duetproxy/vm1.sock'
use vm3 'read -P 2 1M 1M'

refused_at 1 'no node serves this snapshot' alpha create vm4 16M \
  --from=snapshot/sunday@vm1 --peer-via=ssh
refused_at 1 'no such volume' alpha create vm4 16M --from=snapshot/monday@vm9
refused_at 1 'a disk of 16M: make the volume' alpha create vm4 8M \
  --from=snapshot/monday@vm1
no_trace_of vm4

# --------------------------------------------------------------- rename

refused_at 7 'no such volume' alpha rename vm9 vm8 --peer-via=ssh
refused_at 1 'there is a volume of this name' alpha rename vm2 vm1 \
  --peer-via=ssh
# The volume cannot be locked.
lock=$(root_of alpha)/run/duetctl-vm2.lock
rm -f "$lock"
mkdir "$lock"
refused_at 1 'vm2.lock' alpha rename vm2 web
rmdir "$lock"
# If one file of the new name exists, no file is renamed on either host.
on_machine alpha touch /var/lib/duetproxy/web.state
refused_at 1 'web.state.* already exists' alpha rename vm2 web --peer-via=ssh
no_trace_of web
on_machine alpha rm /var/lib/duetproxy/web.state
on_machine alpha bash -c 'sleep 100 |
  qemu-io -f raw "nbd+unix:///?socket=/run/duetproxy/vm2.sock"' \
  > "$dir/out" 2>&1 &
tracked+=($!)
in_use () { on_machine alpha grep -q ' 03 .*vm2.sock' /proc/net/unix; }
wait_for 10 in_use
refused_at 1 'vm2 is in use' alpha rename vm2 web --peer-via=ssh
on_machine alpha bash -c 'kill $(pidof qemu-io)'
wait_for 10 '! in_use'
cut_power beta
refused_at 1 'beta cannot be reached' alpha rename vm2 web --peer-via=ssh
give_power beta
run_at alpha rename vm2 web --peer-via=ssh
no_trace_of vm2
! on_machine alpha ls /var/lib/duetproxy | grep '^vm2\.' ||
  fail 'files of the proxy have the old name'
use web 'read -P 3 1M 1M'
run_at alpha wait insync web --timeout=60
# After an error between two files, the volume keeps its name.
on_machine alpha mount --bind /etc/duet/web.conf /etc/duet/web.conf
refused_at 1 'web keeps its name' alpha rename web www --peer-via=ssh
no_trace_of www
use web 'read -P 3 1M 1M'
on_machine alpha umount /etc/duet/web.conf
# Only alpha has renamed the volume.  The same command on beta completes it.
run_at alpha rename web www
run_at beta rename web www --peer-via=ssh
no_trace_of web
run_at beta wait insync www --timeout=60
use www 'read -P 3 1M 1M'

# rename keeps the paths of meta= and proxy-state=.  delete removes the files.
run_at alpha create own 16M --peer-via=ssh
use own 'write -P 5 0 1M'
meta=/var/lib/duet/own.img.duet
state=/var/lib/duetproxy/own.state
printf 'meta=%s\nproxy-state=%s\n' $meta $state \
  >> "$(root_of alpha)/etc/duet/own.conf"
run_at alpha rename own moved --peer-via=ssh
on_machine alpha ls $meta $state /var/lib/duet/moved.img
use moved 'read -P 5 0 1M'
run_at alpha delete moved --data --yes --peer-via=ssh
! on_machine alpha ls /var/lib/duet /var/lib/duetproxy | grep '^own\.' ||
  fail 'files of the volume are left'

# Each of many running volumes is found by its name.
on_machine alpha bash -ec '
  for name in many{1..70}; do ln -s www /run/duet/$name; done
  for name in many{1..70}; do duetctl wait insync $name --timeout=60; done
  rm /run/duet/many*' || fail 'a running volume is not found'

# ------------------------------------------------------------ JSON output

on_machine alpha systemctl stop duet@vm3.service
run_at alpha list --json --peer-via=ssh
jq -e 'length == 3 and (map (select (.volume == "vm3"))[0] |
  .size_bytes == 16777216 and .state == null) and all (.hosts | length == 2 and
  all (.free_bytes > 0 and .total_bytes >= .free_bytes))' "$dir/says" ||
  fail "$(cat "$dir/says")"
run_at alpha list --hosts --json --peer-via=ssh
[ "$(jq -r 'map (.host) | join (" ")' "$dir/says")" = 'alpha beta' ] ||
  fail "$(cat "$dir/says")"

# The list of volumes does not need pair.conf.
rm "$(root_of alpha)/etc/duet/pair.conf"
on_machine alpha duetctl list --json > /dev/null 2> "$dir/says"
[ ! -s "$dir/says" ] || fail "$(cat "$dir/says")"
