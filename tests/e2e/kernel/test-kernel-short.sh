#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The kernel's own NBD client with ext4 on /dev/nbd0 sees nothing of a
# primary that dies and comes back, but a pause; and a snapshot that was taken
# meanwhile is a file system as a pulled plug would leave it.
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
start_guest_proxy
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
stop_guest
stop_pair
