#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The database of the witness is damaged, deleted, or restored from a backup.
# "duetctl witness" and the monitor report that, an outdated node does not
# serve, and "witness replace" with the same machine repairs the witness.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/witness-functions.sh

# beta stops, and alpha writes PATTERN alone.  The backup says "in sync".
outdate_beta ()
{
  change_witness 'rm -rf /root/backup; cp -a data /root/backup'
  on_machine beta systemctl stop duet@used
  does alpha used "write -P $1 0 1M"
}

# beta_is_blocked TEXT: beta returns without a link, and has TEXT as its reason.
beta_is_blocked ()
{
  cut alpha beta
  on_machine beta systemctl start duet@used
  await beta used "(.reason | test(\"$1.*witness recover\"))
                   and (.serving | not)"
  does alpha used 'write 1M 1M'
  repair_network
}

# repair TEXT: the problem is reported with TEXT, and is then repaired.
repair ()
{
  monitor_says alpha "etcd down: used: .*$1"
  refused_at 3 'duetctl witness replace gamma' alpha witness
  succeeds alpha witness replace gamma --yes
  all_have '.problems == []'
  succeeds beta witness
}

start_three_hosts
succeeds alpha witness add gamma --yes
does alpha used 'write -P 1 0 1M'

echo 'A witness keeps its database over a power cut, and is not replaced'
cp "$(root_of alpha)/etc/duet/pair.conf" "$dir"
cut_power gamma
give_power gamma
wait_for 30 'duetctl_at alpha witness' || fail "$(cat "$dir/says")"
all_have '.problems == []'
succeeds alpha witness replace gamma --yes
cmp "$(root_of alpha)/etc/duet/pair.conf" "$dir/pair.conf"

echo 'Damaged, while a client writes'
start_paced_writer "$(uri alpha idle)" connections=1 depth=2 max=8192 \
  area=$((16 << 20))
change_witness 'shred -n 1 -s 16K data/member/snap/db' || true
repair 'without etcd'
wait_written 20
stop_writer

echo 'Deleted: without a link, neither node serves'
change_witness 'rm -r data'
monitor_says beta 'etcd down: used: etcd has lost data'
cut alpha beta
all_have '(.serving | not) and (.reason | test("neither the peer nor etcd"))'
repair_network
repair 'has lost data'

echo 'The files are restored, and only the outdated node reaches the witness'
outdate_beta 2
cut alpha gamma
change_witness 'rm -r data; cp -a /root/backup data'
beta_is_blocked 'does not know this generation'
repair 'has lost data'

echo 'The whole machine is rolled back, which the witness cannot notice'
outdate_beta 3
change_witness 'rm -r data; cp -a /root/backup data; sh guard record'
await alpha used '.arbiter.reached and (.warnings | any(test("lost data")))'
beta_is_blocked 'continued without this copy'
repair 'has lost data'

echo 'The new witness works'
cut_power alpha
does beta used 'read -P 3 0 1M'
does beta used 'write -P 4 0 1M'

echo 'The current copy is lost, and its node returns blank'
on_machine beta sh -c 'systemctl stop duet@used; rm -r /var/lib/duet/used.img*
  systemctl start duet@used'
give_power alpha
await beta used '.reason_id == "BLANK_HERE_NOT_CHOSEN"'
await alpha used '.reason | test("witness recover")'
succeeds alpha witness recover used --yes
does alpha used 'read -P 3 0 1M'
succeeds alpha wait insync used --timeout=60
