#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A round does not fill the host that is not sending.  Each wait of a round has
# a limit.  The name of an expired state is not used again.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command faketime

# fake_clock HOST [SETTING]: the date and the timers of duetctl follow SETTING.
fake_clock ()
{
  local path
  path=$(root_of "$1")/usr/sbin/duetctl
  [ $# -gt 1 ] || { rm "$path"; return; }
  printf '%s\n' '#!/bin/sh' "exec env TZ=UTC faketime -m --exclude-monotonic \
-f '$2' /usr/bin/duetctl \"\$@\"" > "$path"
  chmod +x "$path"
}

# gives_up HOST MESSAGE COMMAND: the shell COMMAND prints MESSAGE, and ends.
gives_up ()
{
  on_machine "$1" timeout 120 bash -c "$3; true" > "$dir/says" 2>&1 ||
    fail "no end: $3"
  says "$2"
}

# start_round HOST UNIT: returns when data arrives at the mirror.
start_round ()
{
  local before
  before=$(received_mib)
  on_machine "$1" systemd-run --quiet --unit="$2" duetctl mirror sync offsite
  wait_for 60 '[ "$(received_mib)" -gt $((before + 1)) ]' || fail 'no round'
}

# has_logged HOST UNIT MESSAGE
has_logged ()
{
  wait_for 40 "on_machine $1 journalctl -u $2 | grep '$3'" ||
    fail "$(on_machine "$1" journalctl -u "$2")"
}

is_released ()
{
  [[ $(snapshot_states alpha vm1) != *kept ]]
}

start_sites when-full=keep-snapshots
mount_pool beta /var/lib/duet 64
succeeds alpha create vm1 40M --peer-via=ssh
succeeds alpha mirror add offsite --to=gamma --retain=daily=1

echo 'a lost catalog, and a clock that is set back'
for second in 10 20 30; do
  fake_clock gamma "2026-03-01 12:00:$second"
  new_state $second
done
! states vm1 state | grep 03-01T12:00:20Z || fail 'the state has not expired'
rm "$(root_of gamma)/var/lib/duet/offsite.mirror/catalog.json"
fake_clock gamma '2026-03-01 12:00:20'
new_state 4
! states vm1 state | grep 03-01T12:00:20Z || fail 'the name is used again'
fake_clock gamma

echo 'a site that is silent or sends only heartbeats, and a lock that stays'
fast="faketime -m -f '+0 x500' duetctl"
round="request mirror-round '{\"name\": \"offsite\"}'"
gives_up gamma 'does not answer' \
  "mkfifo silent; $fast $round <> silent > /dev/null"
gives_up gamma 'makes no progress' \
  "$fast $round < /dev/zero > /dev/null"
gives_up gamma 'another duetctl still works' \
  "flock /var/lib/duet-mirror/offsite/lock $fast mirror hold offsite"

echo 'the other host gets full'
on_machine alpha bash -c 'head -c 36M /dev/urandom > random'
io alpha vm1 'write -s random 0 36M'
succeeds alpha mirror add offsite --rate=300K
start_round alpha filling
io alpha vm1 'write -s random 1M 23M'
has_logged alpha filling 'would fill the pool default on beta'
wait_for 30 is_released || fail 'not released'

echo 'the node of the mirror hangs'
hangs='a node has not answered for 5 minutes'
copy=$(states vm1 copy | tail -n 1)
fake_clock gamma '+0 x20'
start_round alpha receiving
on_machine gamma systemctl kill --signal=STOP "duet@$copy"
has_logged alpha receiving "$copy: $hangs"
wait_for 30 is_released || fail 'not released'
on_machine gamma systemctl kill --signal=CONT "duet@$copy"
fake_clock gamma

echo 'the nodes of the pair hang'
succeeds gamma mirror add offsite --from=alpha
fake_clock alpha '+0 x20'
start_round gamma sending
for name in alpha beta; do
  on_machine $name systemctl kill --signal=STOP duet@vm1
done
has_logged gamma sending "vm1: $hangs"
for name in alpha beta; do
  on_machine $name systemctl kill --signal=CONT duet@vm1
done
fake_clock alpha
io alpha vm1 'write -P 5 0 1M'
succeeds alpha wait insync vm1 --timeout=120
succeeds gamma mirror add offsite --rate=none
succeeds gamma mirror verify offsite
newest_has vm1 'read -P 5 0 1M'

echo 'a node answers queries, but no request for a change'
on_machine alpha duetctl snapshot list vm1 --json | jq -c . \
  > "$(root_of alpha)/root/answer"
cat > "$(root_of alpha)/root/node.py" <<'END'
import os, socket
server, clients = socket.socket(socket.AF_UNIX), []
server.bind("/run/new-node")
server.listen()
os.rename("/run/new-node", "/run/hanging-node")
while True:
    clients.append(server.accept()[0])
    if b'"do"' not in clients[-1].makefile("rb").readline():
        clients[-1].sendall(open("/root/answer", "rb").read())
END
on_machine alpha systemctl stop duet@vm1
echo control=/run/hanging-node >> "$(root_of alpha)/etc/duet/vm1.conf"
on_machine alpha systemd-run --quiet python3 /root/node.py
wait_for 30 'on_machine alpha test -S /run/hanging-node' || fail 'no socket'
gives_up alpha "vm1: $hangs" "faketime -m --exclude-monotonic -f '+0 x30' \
  duetctl mirror remove offsite --peer-via=none"
