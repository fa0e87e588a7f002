#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An apply without a change starts as many programs for five volumes as for one.
# It still finds a stopped node, and a unit that is not enabled.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

require_command strace
start_hosts peer-via=ssh

succeeds ()
{
  duetctl_at alpha "$@" || fail "$(cat "$dir/says")"
}

# Prints how many programs an apply starts on alpha.  The other host surveys
# itself with the same code, and each call to it is one of these programs.
count_programs ()
{
  on_machine alpha strace -f -z -e trace=execve -o /run/programs \
    duetctl apply < /dev/null > "$dir/says" 2>&1 || fail "$(cat "$dir/says")"
  on_machine alpha grep -c 'execve(' /run/programs
}

succeeds create disk1 16M
succeeds apply --yes
few=$(count_programs)
for number in 2 3 4 5; do
  succeeds create disk$number 16M
done
many=$(count_programs)
grep -q 'Volumes in sync: 5' "$dir/says" || fail "$(cat "$dir/says")"
[ "$many" = "$few" ] || fail "$few programs for one volume, and $many for five"

on_machine beta systemctl stop duet@disk2
on_machine alpha systemctl disable --quiet duet@disk3
on_machine beta systemctl disable --quiet duetproxy@disk4.socket
succeeds apply --yes
diff - <(grep 'the node$' "$dir/says") << 'END' || fail "$(cat "$dir/says")"
disk2: on beta, start the node
disk3: on alpha, start the node
disk4: on beta, start the node
END
on_machine alpha systemctl is-enabled --quiet duet@disk3
on_machine beta systemctl is-enabled --quiet duetproxy@disk4.socket
