#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The mirror has data that the pair lacks, or that only one host has.  Writes
# that the pair has lost reach no later state.  Writes after a return are held.
# A volume of one host does not count as deleted, and holds up no other one.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

# edit_first_entry STATEMENT: changes the catalog with Python.  jq 1.6 would
# round its 64-bit numbers, and the catalog would then count as damaged.
edit_first_entry ()
{
  python3 -c 'import json, pathlib, sys
path = pathlib.Path(sys.argv[1])
catalog = json.loads(path.read_text())
exec(sys.argv[2], {"entry": catalog["volumes"][0]})
path.write_text(json.dumps(catalog))' "$catalog" "$1"
}

start_sites
catalog=$(root_of gamma)/var/lib/duet/offsite.mirror/catalog.json
succeeds alpha create vm1 32M --peer-via=ssh
succeeds alpha mirror add offsite --to=gamma
new_state 1

echo 'a guest writes at the mirror after a return was interrupted'
succeeds gamma mirror promote offsite
on_machine gamma systemd-run --quiet --unit=guest qemu-nbd --persistent -f raw \
  --pid-file=/run/guest.pid --socket=/run/guest nbd:unix:/run/duetproxy/vm1.sock
wait_for 60 "[ -s $(root_of gamma)/run/guest.pid ]" || fail 'no guest'
succeeds gamma mirror return offsite --to=alpha --yes
on_machine gamma systemctl stop guest
# Without the guest, the command would have recorded this step next.
edit_first_entry 'entry["step"] = "copy"'
io gamma vm1 'write -P 2 0 1M'
new_state 3
new_state 4
succeeds alpha monitor
says 'vm1.*written at the mirror after the return'
advice=$(grep -o 'duetctl mirror hold .*Z' "$dir/says" | tail -n 1)
state_has vm1 "${advice##*=}" 2
on_machine gamma bash -c "$advice"
new_state 1
mirror_is_well alpha gamma

echo 'only alpha has one disk of a guest'
shared=vm-7-disk-0 own=vm-7-disk-1
succeeds alpha create $shared 4M --peer-via=ssh
printf '%s\n' 'node=alpha 127.0.0.1' insecure=yes size=4M nbd-port=12000 \
  > "$(root_of alpha)/etc/duet/$own.conf"
on_machine alpha systemctl start duet@$own duetproxy@$own.socket
io alpha $own 'write -P 5 0 1M'
succeeds alpha mirror sync offsite
io alpha $shared 'write -P 6 0 1M'
for command in sync verify; do
  refused_at 1 "$own: no new restore point: only alpha has it" \
    beta mirror $command offsite
done
newest_has $shared 'read -P 6 0 1M'
succeeds beta verify --all --scheduled
mirror_is_well beta
succeeds gamma mirror promote offsite --dry-run
says "$own: would get the restore point"
succeeds alpha delete $own --data --yes
succeeds alpha mirror sync offsite
succeeds beta mirror sync offsite

echo 'a round copies a part of the writes that a forced promotion then loses'
copy=$(root_of gamma)/var/lib/duet/$(states vm1 copy | tail -n 1).img
succeeds alpha mirror add offsite --to=gamma --rate=1M
on_machine beta systemctl stop duet@vm1
on_machine alpha bash -c 'head -c 24M /dev/urandom > random'
io alpha vm1 'write -s random 0 24M'
on_machine alpha systemd-run --quiet --unit=round duetctl mirror sync offsite
wait_for 60 "cmp -s -n 65536 $copy $(root_of alpha)/root/random" ||
  fail 'the round has written nothing'
on_machine alpha systemctl kill -s KILL round
on_machine alpha systemctl stop duet@vm1
on_machine beta systemctl start duet@vm1
succeeds beta promote vm1 --force
succeeds beta mirror sync offsite
newest_has vm1 'read -P 1 0 1M'
newest_has vm1 'read -P 0 1M 31M'

echo 'an earlier release has left content that may be a mixture'
succeeds gamma mirror promote offsite --volumes=vm1
io gamma vm1 'write -P 7 0 1M'
succeeds gamma mirror promote offsite --undo --yes
edit_first_entry 'del entry["saves_returns"]'
refused_at 1 'is damaged.*--force' gamma mirror promote offsite --volumes=vm1
succeeds gamma mirror promote offsite --volumes=vm1 --force
io gamma vm1 'read -P 7 0 1M'
