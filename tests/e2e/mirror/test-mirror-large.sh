#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A round asks the nodes of both sites only about the changed parts of a large
# volume, and not about each 4 GiB.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

windows=2048 # of 4 GiB

# segments HOST: prints the number of TCP segments that HOST has received.
segments ()
{
  on_machine "$1" awk '/^Tcp: [0-9]/ { print $11 }' /proc/net/snmp
}

round ()
{
  local host count
  local -A before
  for host in alpha gamma; do
    before[$host]=$(segments $host)
  done
  succeeds alpha mirror sync offsite
  for host in alpha gamma; do
    count=$(($(segments $host) - before[$host]))
    echo "$host has received $count segments"
    [ $count -lt $((windows / 2)) ] || fail 'the round depends on the size'
  done
}

start_sites
succeeds alpha create data $((windows * 4))G --peer-via=ssh
io alpha data 'write -P 1 5T 128k'
succeeds alpha mirror add offsite --to=gamma
succeeds alpha mirror sync offsite

echo 'an unchanged round'
round

echo 'scattered changes, also across the end of a window'
changes=('2 0 4k' "3 $(((4095 << 20) - 4096)) 8k" '0 5T 64k'
         "4 $(((windows << 32) - 4096)) 4k")
for change in "${changes[@]}"; do
  io alpha data "write -P $change"
done
round
for change in "${changes[@]}" "1 $(((5 << 40) + 65536)) 64k"; do
  newest_has data "read -P $change"
done
succeeds alpha mirror verify offsite
