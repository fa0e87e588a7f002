#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A failed "duetctl attach" prints the cause that its unit has found, and leaves
# no unit that restarts forever.  Test hosts have no NBD driver.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts
duetctl_at alpha create disk 4M --peer-via=ssh || fail "$(cat "$dir/says")"
refused_at 1 'disk is not attached: this kernel has no module nbd' \
  alpha attach disk
state=$(on_machine alpha systemctl show -P SubState duet-attach@disk)
[[ $state = dead || $state = failed ]] || fail "the unit is $state"
