#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The check of a pool reports a ZFS dataset with sync=disabled, and the pool
# stays in use.  A script replaces the command zfs.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts peer-via=ssh
on_machine alpha touch /dev/zfs

# check_with VALUE: the pool's dataset has sync=VALUE.
check_with ()
{
  printf '%s\n' '#!/bin/sh' \
    "[ \"\$*\" = 'get -H -o value sync /var/lib/duet' ] && echo $1" |
    install /dev/stdin "$(root_of alpha)/usr/local/sbin/zfs"
  on_machine alpha systemctl start duet-pool-check.service
  duetctl_at alpha health || true
}

check_with disabled
grep -q 'sync=disabled.*zfs set sync=standard' "$dir/says" ||
  fail "$(cat "$dir/says")"
duetctl_at alpha create vm 16M || fail "$(cat "$dir/says")"
check_with standard
! grep sync= "$dir/says" || fail 'the problem stays'
