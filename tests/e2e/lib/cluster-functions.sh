# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# cluster-functions.sh: up to five hosts with duet, for a cluster.  Sourced
# after functions.sh.

. tests/e2e/lib/witness-functions.sh

# start_blank_hosts NAME...: none of them has a pair.conf.
start_blank_hosts ()
{
  local name
  start_these_hosts "$*"
  make_filter
  for name; do
    on_machine "$name" rm /etc/duet/pair.conf
  done
  sync_disks "$@"
}

# only_ipv6 NAME...: these hosts get fd00::1 and so on, and lose IPv4.
only_ipv6 ()
{
  local name number=0 table='127.0.0.1 localhost'
  for name; do
    on_machine "$name" ip -4 address flush dev eth0
    on_machine "$name" ip address add "fd00::$((++number))/64" dev eth0 nodad
    table+=$'\n'"fd00::$number $name"
  done
  for name; do
    echo "$table" > "$(root_of "$name")/etc/hosts"
  done
}

# set_in_pair HOST LINE: adds LINE to pair.conf, and applies it.
set_in_pair ()
{
  echo "$2" >> "$(root_of "$1")/etc/duet/pair.conf"
  succeeds "$1" apply --yes
}

# hosts_of HOST VOLUME: prints the sorted hosts of VOLUME, as HOST knows them.
hosts_of ()
{
  sed -En 's,^placement=(.*)/.*,\1,p' "$(root_of "$1")/etc/duet/$2.conf" |
    tr , '\n' | sort | paste -sd ,
}

# is_on VOLUME HOST,HOST: waits until these hosts have copies that are in sync.
is_on ()
{
  wait_for 120 "[ \$(hosts_of ${2%,*} $1) = $2 ]" ||
    fail "$1 is not on $2: $(on_machine "${2%,*}" duetctl list)"
  succeeds "${2%,*}" wait insync "$1" --snapshots --timeout=120
}

# members_of HOST: prints the hosts with etcd, as HOST knows them.
members_of ()
{
  on_machine "$1" duetctl host --json |
    jq -rs '[.[][] | select(.etcd).host] | join(",") | sub("^$"; "none")'
}

# files_of HOST: prints the names in its pool.
files_of ()
{
  ls "$(root_of "$1")/var/lib/duet" | sed /lost+found/d | paste -sd ' '
}

# lists HOST PATTERN: waits until "duetctl list" prints PATTERN.
lists ()
{
  wait_for 120 "duetctl_at $1 list; grep -q '$2' '$dir/says' || ! sleep 1" ||
    fail "$(cat "$dir/says")"
}

is_calm ()
{
  duetctl_at "$1" list && ! grep -qv 'PROBLEM$\| -$' "$dir/says" &&
    [[ ! $(files_of "$1") =~ incoming|superseded ]]
}

# all_is_well HOST...: waits until they have no problem and no unused copy.
all_is_well ()
{
  local name
  for name; do
    wait_for 120 "is_calm $name || ! sleep 1" ||
      fail "$name: $(cat "$dir/says"; files_of "$name")"
  done
}

# mails_of HOST...: their monitors run without a delay.  Prints the subjects.
mails_of ()
{
  local name
  for name in "$@" "$@"; do
    on_machine "$name" sh -ec 'cd /root
      printf "%s\n" "#!/bin/sh" "cat >> /root/mails" > sendmail
      chmod +x sendmail
      printf "%s\n" delay=0 full=100 sendmail=/root/sendmail \
        > /etc/duet/monitor.rc
      duetctl monitor
      rm /etc/duet/monitor.rc
      duetctl host --scheduled' >&2
  done
  for name; do
    grep -hs ^Subject: "$(root_of "$name")/root/mails" || true
  done
}

# has_verdict HOST STATUS PROBLEMS
has_verdict ()
{
  local status=0
  duetctl_at "$1" health --json || status=$?
  [ $status = "$2" ] && [ "$3" = "$(jq -r '[.problems[] | .kind + " " +
    ([.subject] + .affects | join("+"))] | sort | join("; ")' "$dir/says")" ]
}

# verdict_is STATUS PROBLEMS HOST...
verdict_is ()
{
  local name
  for name in "${@:3}"; do
    wait_for 20 "has_verdict $name $1 '$2' || ! sleep 1" ||
      fail "$name: $(cat "$dir/says")"
  done
  on_machine "$3" duetctl health || true
}
