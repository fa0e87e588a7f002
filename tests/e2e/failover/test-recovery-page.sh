#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The commands of docs/problems.md work as they stand there: after a power
# failure, with a new disk, without a client, and with diverged copies.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command qemu-io

# at HOST COMMAND...
at ()
{
  local command
  for command in "${@:2}"; do
    as_documented problems "$1" "$command"
  done
}

# use HOST COMMAND: runs the qemu-io COMMAND through the proxy of HOST.
use ()
{
  on_machine "$1" timeout 60 qemu-io -f raw -c "$2" \
    nbd:unix:/run/duetproxy/disk.sock || fail "$1: $2"
}

start_hosts
on_machine alpha duetctl create disk 16M --peer-via=ssh
use alpha 'write -P 1 0 1M'

# A node has failed.
cut_power beta
use alpha 'write -P 2 0 1M'
at alpha 'duetctl status disk'
on_machine alpha duetctl snapshot create NAME disk
give_power beta
at beta 'duetctl wait insync disk' 'systemctl status duet@disk' \
  'journalctl -u duet@disk' 'duetctl wait insync disk --snapshots'

# A disk has failed.
at beta 'journalctl -k' 'duetctl restart disk' 'systemctl stop duet@disk'
use alpha 'write -P 3 0 1M'
on_machine beta sh -c 'rm -r /var/lib/duet/disk.img*'
at beta 'systemctl start duet@disk' 'duetctl wait insync disk'

# After an upgrade or a power failure.
at alpha 'duetctl list' 'duetctl upgrade disk' 'duetctl check disk' \
  'duetctl snapshot rollback NAME disk'
use alpha 'read -P 2 0 1M'

# Snapshots; no whole copy.
id=$(on_machine alpha duetctl snapshot list disk --json |
       jq -r '.snapshots[] | select (.name == "NAME") | .id')
as_documented problems alpha 'duetctl snapshot delete ID disk' "s/ID/$id/"
duetctl_at beta snapshot list disk --json
! grep -q "$id" "$dir/says" || fail 'the snapshot is still there'
at alpha \
  'dd if=/var/lib/duet/disk.img of=/dev/null bs=1M conv=noerror iflag=direct'

# Serve without the peer.  The forced node makes the copies diverge.
at beta 'systemctl stop duet@disk'
use alpha 'write -P 4 0 1M'
at alpha 'systemctl stop duet@disk'
at beta 'systemctl start duet@disk' 'duetctl promote --force disk'
on_machine beta duetctl take disk --fence
use beta 'write -P 5 0 1M'
at alpha 'systemctl start duet@disk'
on_machine beta duetctl wait diverged disk --timeout=60
at beta 'duetctl status disk --json | jq .diverged' 'duetctl discard disk' \
  'duetctl wait insync disk'
use beta 'read -P 4 0 1M'
