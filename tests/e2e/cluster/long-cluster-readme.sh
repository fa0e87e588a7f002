#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The README and docs/operate.md lead from the packages to a guest on three
# hosts.  It survives a power cut, a maintenance, and the replacement of a host.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/cluster-functions.sh
. tests/e2e/lib/counter-functions.sh

require_command qemu-system-x86_64

# readme_at HOST SCRIPT: runs the README's commands that the sed SCRIPT prints.
readme_at ()
{
  on_machine "$1" bash -e -c 'duetctl () { command duetctl "$@" <<< yes; }
    '"$(code_of README.md 'Set up' | sed -n "$2")"
}

# The guest writes to both copies.
guest_runs ()
{
  local name
  for name in $(hosts_of gamma vm1 | tr , ' '); do
    counts "$name" vm1
  done
}

make_packages
start_new_hosts alpha beta gamma delta
make_disk "$(root_of alpha)/root/disk.qcow2"

echo 'The setup'
readme_at alpha '/^apt-get\|setup/p; /create vm1/,$p'
all_is_well alpha beta gamma
guest_runs
other=$(hosts_of alpha vm1 | sed s/alpha,//)

echo 'A power cut'
cut_power alpha
readme_at gamma '/qemu-system/,$p'
counts "$other" vm1
give_power alpha
all_is_well alpha beta gamma
guest_runs

echo 'A maintenance'
as_documented operate alpha 'duetctl host maintenance beta'
shut_down beta
counts alpha vm1
give_power beta
as_documented operate alpha 'duetctl host maintenance --wait'
guest_runs

echo 'A dead host is replaced'
cut_power alpha
lists gamma 'alpha: this host does not answer'
as_documented operate gamma 'duetctl host remove alpha'
as_documented operate gamma 'duetctl host add root@delta'
all_is_well beta gamma delta
guest_runs
succeeds delta verify vm1
