#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With peer-via= in pair.conf, commands work on both hosts, whatever a login
# script prints.  What the user types is neither dropped nor changed.  sshd sees
# no connection without a login, and a host that refuses logins is not "off".
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts peer-via=ssh

# works PART NAME ARGUMENT...
works () { refused_at 0 "$@"; }

for name in alpha beta; do
  echo "printf '\\033[1mProduction [1] {\"a\": [\\ncaf\\351 '" \
    > "$(root_of $name)/root/.bashrc"
done
works 'data: ' alpha create data 16M
works 'log: ' beta create log 16M
for name in alpha beta; do
  on_machine $name duetctl list --hosts --json |
    jq -e 'map (.free_bytes > 0) == [true, true]'
done
on_machine alpha duetctl list --hosts --json --peer-via=none |
  jq -e '.[1].free_bytes == null'
echo 'resync-rate=800Mbit' >> "$(root_of alpha)/etc/duet/pair.conf"
works '' alpha apply --yes
works 'resync-rate=100000000 ' beta check data

echo 'the backup passes commands to the primary'
works '' alpha switchover --all --to=beta
works '32 MiB' alpha resize 32M data
works '11.9 MiB/s (100.0 Mbit/s)' alpha verify data --rate=1M --rate=100Mbit
grep 'Only --rate=100Mbit counts' "$dir/says"
odd=$'a b;touch "/root/$USER\'s" `id` \\ *\n~'
refused_at 2 '' alpha resize "$odd" data
[[ $(< "$dir/says") = *Production*"$odd"* ]] || fail "$(cat "$dir/says")"

echo 'the roles change after duetctl has chosen the primary'
# This ssh moves the role while the command is on its way.
printf '%s\n' '#!/bin/sh' '[ -e /root/moved ] ||' \
  '  duetctl switchover data --to=alpha > /root/moved' \
  'exec /usr/bin/ssh "$@"' > "$(root_of alpha)/usr/local/bin/ssh"
on_machine alpha chmod +x /usr/local/bin/ssh
on_machine alpha duetctl snapshot create old data
for command in 'verify data' 'resize 48M data' 'resync --full --yes data' \
    'snapshot rollback old data --no-undo'; do
  on_machine alpha sh -c 'duetctl switchover data --to=beta; rm -f moved'
  # shellcheck disable=SC2086  # several words
  works '' alpha $command
  on_machine alpha grep 'primary now' moved
  on_machine alpha duetctl wait insync data --timeout=60
done
on_machine alpha rm /usr/local/bin/ssh

works '' beta snapshot create both --volumes=data --volumes=log
works both beta snapshot list data
works both beta snapshot list log

echo 'tls-psk=/etc/duet/pair.psk ; note' >> "$(root_of beta)/etc/duet/log.conf"
refused_at 1 'log.conf:.*No such file.*comment' beta check log

echo 'logins fail; OpenSSH 9.8 blocks alpha after four of them'
: > "$(root_of beta)/root/.ssh/authorized_keys"
for _ in {1..6}; do
  refused_at 1 'beta is running' alpha delete data --yes
done
on_machine beta journalctl --sync
on_machine beta journalctl -u ssh -o cat | grep -v '^Accepted\|isconnect' |
  tee "$dir/sshd"
grep -q 'authenticating user' "$dir/sshd"
! grep -E 'kex_exchange|banner|(closed|reset) by [0-9]' "$dir/sshd" ||
  fail 'sshd has seen a connection without a login'

on_machine beta systemctl stop ssh
works 'beta cannot be reached' alpha delete data --yes

echo 'a renamed host names the line to change'
on_machine beta sh -c 'systemctl stop duet@data; hostname omega'
refused_at 1 'pair.conf:2: .*"node=omega ' beta check data
refused_at 2 'pair.conf:2: .*"node=omega ' beta status data
refused_at 1 'pair.conf:2: .*"node=omega ' beta create new 16M
