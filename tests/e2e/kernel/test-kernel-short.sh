#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The kernel's own NBD client with ext4 on /dev/nbd0 sees nothing of a
# primary that dies and comes back, but a pause; and a snapshot that was taken
# meanwhile is a file system as a pulled plug would leave it.  duetctl attach
# refuses a device that was detached by force and is still open.
#
# One processor: with two, both emulated at the same time on a host that is
# busy with other tests, the kernel's thread that receives answers was once
# not woken for 50 s, although its socket had been shut down meanwhile.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/kernel-functions.sh

SIZE=128M
guest_cpus=1
start_pair
boot_guest
# On a busy host, an emulated guest can need over a second for each handshake.
start_guest_proxy timeout=$silence_ms
in_guest 'attach nbd0 -connections 2'
in_guest 'make_fs ext4'
start_work
with_fault none
ctl "$second" snapshot create live || fail "$(cat "$dir/says")"
with_fault primary_killed
end_work
snapshot_is_ext4 live
check_work ext4
in_guest 'detach nbd0'
in_guest kernel_is_content

in_guest 'attach_volume && exec 5< /dev/duet/disk'
in_guest 'duetctl detach --force disk && job_ends attachment'
! try_guest 60 'duetctl attach disk --foreground 5<&-' &&
  [[ $said == *'was detached, but is still open'* ]] || fail "attach: $said"
in_guest 'exec 5<&-'
stop_guest 'block nbd[0-9]'
stop_pair
