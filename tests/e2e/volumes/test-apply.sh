#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl apply" changes settings, arbiter, addresses and keys of all volumes,
# and fills a reinstalled host.  Meanwhile a client writes, and sees no error.
# A killed command is completed.  A change that is not safe is refused.
. "$(dirname "$0")/../lib/functions.sh"
# Both files define cut_power.  This test needs the one for hosts.
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/hosts-functions.sh

DURABILITY= # the command changes it to flush

require_command psktool etcd etcdctl
start_hosts
etc=$(root_of alpha)/etc/duet

succeeds ()
{
  duetctl_at "$@" || fail "$(cat "$dir/says")"
}

said ()
{
  grep -q -e "$1" "$dir/says" || fail "'$1' is not in: $(cat "$dir/says")"
}

# Applies pair.conf.  Afterwards, a second command has nothing to do.
applies ()
{
  succeeds alpha apply --yes
  cat "$dir/says"
  on_machine alpha duetctl apply < /dev/null > "$dir/again" 2>&1 ||
    fail "$(cat "$dir/again")"
  cmp "$etc/pair.conf" "$(root_of beta)/etc/duet/pair.conf"
  [ -z "$writer" ] || wait_written 20
}

# edit SCRIPT: edits alpha's pair.conf with sed.
edit ()
{
  on_machine alpha sed -i "$1" /etc/duet/pair.conf
}

# runs_with HOST VOLUME SETTING
runs_with ()
{
  on_machine "$1" sh -c 'grep -qzx "$2" \
    "/proc/$(systemctl show -P MainPID "duet@$1")/cmdline"' - "$2" "$3" ||
    fail "$2 on $1 does not have $3"
}

uri ()
{
  echo "nbd+unix:///${3:-}?socket=$(root_of "$1")/run/duetproxy/$2.sock"
}

# killed_at TEXT OPTION...: kills the command when it has printed TEXT.  Waits
# until duet-finish.service has completed it.
killed_at ()
{
  : > "$dir/says"
  on_machine alpha sh -c 'echo $$ > /run/apply.pid; exec duetctl apply "$@"' \
    - --yes "${@:2}" > "$dir/says" 2>&1 &
  wait_for 90 "grep -q '$1' '$dir/says'" || fail "$(cat "$dir/says")"
  moment 500
  on_machine alpha sh -c 'kill -9 "$(cat /run/apply.pid)"' || true
  wait $! || true
  wait_for 120 "[ ! -e '$etc/pair.applying' ]" ||
    fail "$(journal_of alpha -u duet-finish)"
  succeeds alpha apply < /dev/null
  wait_written 20
}

for name in idle used; do
  succeeds alpha create $name 64M --peer-via=ssh
done
! grep -E '^(node|insecure)=' "$etc/used.conf" || fail 'a setting is copied'
qemu-io -f raw -c 'write -P 1 0 1M' "$(uri alpha idle)"
succeeds alpha snapshot create monday idle
succeeds alpha resize 80M idle
qemu-io -f raw -c 'write -P 2 0 1M' -c 'write -P 2 79M 1M' "$(uri alpha idle)"
# One volume has a complete file, with a setting of its own.
for host in alpha beta; do
  on_machine $host sh -c 'cd /etc/duet; cat pair.conf >> idle.conf
    echo dead=6s >> idle.conf'
done
start_paced_writer "$(uri alpha used)" connections=1 depth=2 max=8192

echo 'Changes that are refused'
cp "$etc/pair.conf" "$dir/pair.conf"
while IFS='|' read -r script message; do
  edit "$script"
  refused_at 1 "$message" alpha apply --yes
  cat "$dir/pair.conf" > "$etc/pair.conf"
done << 'END'
s/192.0.2.1/192.0.2.9/|alpha does not have the address 192.0.2.9
$ a arbiter=etcd\netcd=http://192.0.2.2:2379|etcd cannot be used
$ a file=/var/lib/duet/all.img|file= is for one volume
$ a flush-after=1M|durability=flush
$ a tls-psk=/etc/duet/missing.psk|missing.psk: No such file
END
cmp "$dir/pair.conf" "$(root_of beta)/etc/duet/pair.conf"

echo 'A setting for all volumes'
edit '$ a dead=5s'
refused_at 1 'nothing was changed' alpha apply < /dev/null
said 'used: on beta, restart the node with dead=5000'
cmp "$dir/pair.conf" "$(root_of beta)/etc/duet/pair.conf"
applies
said 'idle: keeps dead=6s'
! grep -E '^(node|insecure)=' "$etc/idle.conf" || fail 'it is not converted'
for host in alpha beta; do
  runs_with $host used dead=5000
  runs_with $host idle dead=6000
done

echo 'Volumes that match cost no further step'
! grep '^\[[0-9]' "$dir/again" || fail "$(cat "$dir/again")"

echo 'One line for all hosts'
on_machine beta sh -c 'cp /etc/duet/pair.conf /root; echo beat=200 >> \
  /etc/duet/pair.conf'
refused_at 1 'pair.conf or a key differs on beta' alpha set dead=4s --yes
on_machine beta sh -c 'cat /root/pair.conf > /etc/duet/pair.conf'
refused_at 2 'several lines' alpha set 'node=gamma 192.0.2.3' --yes
refused_at 1 'dead=soon' alpha set dead=soon --yes
cmp "$etc/pair.conf" "$(root_of beta)/root/pair.conf"
succeeds beta set dead=4s --yes
said '^\[1/1\] used'
runs_with alpha used dead=4000
runs_with alpha idle dead=6000
succeeds alpha set
said '^dead=4s$'
[ "$(grep -c ^dead= "$dir/says")" = 1 ] || fail "$(cat "$dir/says")"
succeeds alpha set idle
said '^dead=6s$'
said '^# /etc/duet/pair.conf$'
refused_at 1 'other' alpha set other

echo 'Another arbiter, and back'
on_machine beta systemd-run --quiet --unit=witness etcd --data-dir=/tmp/etcd \
  --{listen,advertise}-client-urls=http://192.0.2.2:2379
wait_for 60 'on_machine alpha env ETCDCTL_API=3 etcdctl \
  --endpoints=192.0.2.2:2379 put up yes > /dev/null 2>&1' || fail 'no etcd'
edit '$ a arbiter=etcd\netcd=http://192.0.2.2:2379'
applies
runs_with beta used arbiter=etcd
edit '/etcd/ d'
applies
said 'used: on beta, restart the node without arbiter=etcd'
on_machine beta systemctl stop witness

echo 'A new network, TLS and another durability'
ip -n "$net-alpha" addr add 198.51.100.1/24 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/24 dev eth0
on_machine alpha sh -c 'cd /etc/duet; psktool -u duet -p pair.psk
  psktool -u duet -p pair.nbd.psk; chgrp duet ./*.psk; chmod 640 ./*.psk'
edit 's/192.0.2/198.51.100/; /insecure/ d
  $ a tls-psk=/etc/duet/pair.psk\nnbd-tls-psk=/etc/duet/pair.nbd.psk
  $ a durability=flush'
killed_at '2/2] used'
runs_with beta used listen=198.51.100.2:7101
runs_with alpha idle durability=flush

echo 'New keys'
cat "$etc"/*.psk > "$dir/old.psk"
killed_at 'stage 2' --new-keys
for key in pair.psk pair.nbd.psk; do
  cmp "$etc/$key" "$(root_of beta)/etc/duet/$key"
  [ "$(wc -l < "$etc/$key")" = 1 ] || fail "$key does not have one key"
  ! grep -qFf "$dir/old.psk" "$etc/$key" || fail "$key has the old key"
done

echo 'A volume that is created and renamed while the keys change'
exec {lock}>> "$(root_of alpha)/run/duetctl-used.lock"
flock "$lock"
on_machine alpha duetctl apply --yes --new-keys > "$dir/keys" 2>&1 &
wait_for 90 "grep -q '2/2] used' '$dir/keys'" || fail "$(cat "$dir/keys")"
succeeds beta create early 16M --peer-via=ssh
succeeds beta rename early late --peer-via=ssh
refused_at 1 'change of pair.conf is not complete' alpha pool add slow /srv \
  --peer-via=ssh
flock --unlock "$lock"
wait $! || fail "$(cat "$dir/keys")"
succeeds alpha apply < /dev/null
succeeds alpha delete late --data --yes --peer-via=ssh

echo 'A key that was replaced by hand'
on_machine alpha sh -c 'sed -i "s/:..../:0000/" /etc/duet/*.psk'
applies

echo 'A reinstalled host'
cut_power beta
rm -r "$hosts_dir"/beta/{upper/{etc/duet/*,var/lib/duet*},disk/*} \
  "$hosts_dir"/beta/upper/etc/systemd/system/*.wants/duet*@*
wait_written 20
refused_at 3 'needs both hosts' alpha apply --yes
give_power beta
cp "$dir/pair.conf" "$(root_of beta)/etc/duet"
refused_at 1 'Run the command on alpha' beta apply --yes
applies
said 'idle: copy data and snapshots from alpha to beta'

echo 'A volume without any copy is not started'
succeeds alpha create lost 16M --peer-via=ssh
for host in alpha beta; do
  on_machine $host sh -c 'systemctl stop duet@lost; rm -r /var/lib/duet/lost.*'
done
refused_at 1 'lost: not started' alpha apply --yes
[ ! -e "$(root_of beta)/var/lib/duet/lost.img" ] || fail 'it is created anew'
succeeds alpha delete lost --yes --peer-via=ssh

echo 'The new host has all data'
stop_writer
cut_power alpha
succeeds beta take --all --fence
verify "$(uri beta used)"
qemu-io -f raw -c 'read -P 2 0 1M' -c 'read -P 2 79M 1M' "$(uri beta idle)"
qemu-io -r -f raw -c 'read -P 1 0 1M' "$(uri beta idle snapshot/monday)"
