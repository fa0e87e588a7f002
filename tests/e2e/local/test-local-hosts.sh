#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# same-host=socket in pair.conf moves a volume in use to the local socket.  The
# proxy uses the other host's port while its own node is stopped.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command qemu-io

# use COMMAND: runs the qemu-io COMMAND through the proxy of alpha.
use ()
{
  on_machine alpha timeout 60 qemu-io -f raw -c "$1" \
    nbd:unix:/run/duetproxy/disk.sock > /dev/null || fail "$1"
}

# served_by HOST CLIENT: does the node of HOST show the proxy as CLIENT?
served_by ()
{
  use 'write -P 1 0 1M'
  duetctl_at "$1" status disk --json &&
    jq -e --arg name "$2" '.clients | tostring | contains ($name)' "$dir/says" \
      > /dev/null
}

LOCAL='' start_hosts primary=holder primary-delay=100
on_machine alpha duetctl create disk 16M --peer-via=ssh
use 'write -P 7 1M 1M'
wait_for 30 'served_by alpha 192.0.2.1' || fail "$(cat "$dir/says")"

on_machine alpha sh -c 'echo same-host=socket >> /etc/duet/pair.conf'
duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
wait_for 30 'served_by alpha duetproxy' || fail "$(cat "$dir/says")"

on_machine alpha systemctl stop duet@disk
wait_for 30 'served_by beta 192.0.2.1' || fail "$(cat "$dir/says")"
on_machine alpha systemctl start duet@disk
wait_for 30 'served_by alpha duetproxy' || fail "$(cat "$dir/says")"
use 'read -P 7 1M 1M'

# A filter must see all requests.
on_machine alpha sh -c 'echo nbdkit=--filter=noextents >> /etc/duet/pair.conf'
duetctl_at alpha apply --yes || fail "$(cat "$dir/says")"
wait_for 30 'served_by alpha 192.0.2.1' || fail "$(cat "$dir/says")"
