#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A failed "duetctl attach" prints the cause that its unit has found, and leaves
# no unit that restarts forever.  Test hosts have no NBD driver.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

# attach_fails PART: attach prints PART, and leaves its unit stopped.
attach_fails ()
{
  local state
  refused_at 1 "$1" alpha attach disk
  state=$(on_machine alpha systemctl show -P SubState duet-attach@disk)
  [[ $state = dead || $state = failed ]] || fail "the unit is $state"
}

# fail_start_with COMMAND: the unit of attach runs COMMAND first, which fails.
fail_start_with ()
{
  local folder=/run/systemd/system/duet-attach@.service.d
  on_machine alpha bash -ec "mkdir -p $folder
    printf '%s\n' '[Service]' 'ExecStartPre=$1' > $folder/fail.conf
    systemctl daemon-reload"
}

start_hosts
duetctl_at alpha create disk 4M --peer-via=ssh || fail "$(cat "$dir/says")"
no_module='disk is not attached: this kernel has no module nbd'
attach_fails "$no_module"

# If the unit fails quickly, its start fails too.
fail_start_with false
attach_fails 'journalctl -u duet-attach@disk'
fail_start_with 'duetctl attach --foreground %i'
attach_fails "$no_module"
