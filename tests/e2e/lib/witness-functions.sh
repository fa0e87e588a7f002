# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# witness-functions.sh: the hosts alpha and beta with the volumes "idle" and
# "used", and gamma for their witness.  Sourced after functions.sh.

# Both files define cut_power.  These tests need the one for hosts.
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/hosts-functions.sh

require_command etcd etcdctl openssl curl ss qemu-io

succeeds ()
{
  duetctl_at "$@" || fail "${*:2}: $(cat "$dir/says")"
}

said ()
{
  grep -q -e "$1" "$dir/says" || fail "'$1' is not in: $(cat "$dir/says")"
}

# uri HOST VOLUME
uri ()
{
  echo "nbd+unix:///?socket=$(root_of "$1")/run/duetproxy/$2.sock"
}

# start_three_hosts [LINE...]: each LINE is added to pair.conf.
start_three_hosts ()
{
  start_these_hosts 'alpha beta gamma' "$@"
  make_filter
  succeeds alpha create idle 16M --peer-via=ssh
  succeeds alpha create used 64M --peer-via=ssh
}

# await HOST VOLUME CONDITION: waits until the status fulfills a jq CONDITION.
await ()
{
  wait_for 30 "on_machine $1 duetctl status --json $2 2> /dev/null |
    jq -e '$3' > /dev/null" || fail "$(on_machine "$1" duetctl status "$2")"
}

# all_have CONDITION: the same for all nodes.
all_have ()
{
  local host name
  for host in alpha beta; do
    for name in idle used; do
      await $host $name "$1"
    done
  done
}

# does HOST VOLUME COMMAND: runs the qemu-io COMMAND.
does ()
{
  timeout 30 qemu-io -f raw -c "$3" "$(uri "$1" "$2")" || fail "$*"
}

# change_witness COMMAND: runs COMMAND in the folder of the stopped witness.
change_witness ()
{
  on_machine gamma sh -ec 'cd /var/lib/duet-witness/*
    systemctl stop "duet-witness-${PWD##*/}"
    eval "$0"
    systemctl start "duet-witness-${PWD##*/}"' "$1"
}

# monitor_says HOST PATTERN
monitor_says ()
{
  wait_for 30 "duetctl_at $1 monitor; grep -q '$2' '$dir/says'" ||
    fail "$(cat "$dir/says")"
}
