#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# An older state of a group is promoted, and returns to the pair: one volume has
# survived there, and the other has not.  The mirror then continues without
# sending everything again.  A promoted volume can get a peer.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

start_sites
for name in alpha beta; do
  mount_pool $name /srv/slow 128
done
succeeds alpha pool add slow /srv/slow --peer-via=ssh
succeeds alpha create log 32M --pool=slow --peer-via=ssh
for volume in data other; do
  succeeds alpha create $volume 32M --peer-via=ssh
done
for name in alpha beta; do
  printf '%s\n' durability=flush nbdkit=--threads=8 \
    >> "$(root_of $name)/etc/duet/log.conf"
done
on_machine alpha bash -c 'head -c 16M /dev/urandom > random'
io alpha data 'write -s random 16M 16M'
io alpha data 'write -P 1 0 1M'
io alpha log 'write -P 1 0 1M'
add=(gamma mirror add offsite --from=alpha --from=beta '--volumes=data,log')
succeeds "${add[@]}" --rate=512K

# The host that does not send learns the progress of a long round too.
on_machine gamma systemd-run --quiet duetctl mirror sync offsite
wait_for 30 'duetctl_at beta mirror list; grep -q "MiB left" "$dir/says"' ||
  fail "no progress: $(cat "$dir/says")"
succeeds gamma mirror add offsite --rate=none
succeeds gamma mirror sync offsite
good=$(states data state)
[ "$(states log state)" = "$good" ] || fail 'the group has two times'
[ -z "$(states other state)" ] || fail 'the mirror has another volume'

# The mirror's key cannot run a command on the pair.
on_machine gamma ssh -i /var/lib/duet-mirror/offsite/key -oIdentitiesOnly=yes \
  alpha duetctl delete other --yes > /dev/null 2>&1 || true
succeeds alpha status other

# The pair damages one volume, and deletes the other.
succeeds alpha rename data data2 --peer-via=ssh
io alpha data2 'write -P 9 0 2M'
succeeds alpha switchover data2 --to=this
succeeds alpha resize 48M data2
succeeds alpha delete log --data --yes --peer-via=ssh
succeeds gamma mirror sync offsite
newest_has data2 'read -P 9 0 2M'
refused_at 1 'at the mirror' alpha mirror promote offsite
refused_at 1 'no such restore point' gamma mirror promote offsite \
  --state='2001-01-01 00:00'
refused_at 1 'no promoted volume' gamma mirror return offsite --to=alpha --yes
succeeds gamma mirror promote offsite --state="$good"
succeeds gamma mirror promote offsite --state="$good"
says 'promoted already'
for volume in data2 log; do
  io gamma $volume 'read -P 1 0 1M'
  io gamma $volume 'write -P 5 4M 1M'
done
refused_at 1 'data2: no new restore point: it is promoted' \
  gamma mirror sync offsite
io gamma data2 'read -P 0 1M 1M'

# The first return runs while a guest uses the volume at the mirror.
on_machine gamma systemd-run --quiet --unit=guest qemu-nbd --persistent -f raw \
  --socket=/run/guest nbd:unix:/run/duetproxy/data2.sock
wait_for 20 "[ -S $(root_of gamma)/run/guest ]"
succeeds beta mirror return offsite --from=gamma --yes
says 'data2: returned; 3 MiB were written'
says 'data2: still in use'
says 'log: this setting was not restored: nbdkit=--threads=8'
[ "$(grep -c 'not restored' "$dir/says")" = 1 ] || fail "$(cat "$dir/says")"
for name in alpha beta; do
  on_machine $name test -e /srv/slow/duet/log.img
  succeeds $name status log --json
  says '"flush"'
done

# The old content stays if the volume only shrinks, and if an interrupted
# command has written all differences.
succeeds beta resize 48M data2
succeeds beta mirror return offsite --from=gamma --yes
says 'data2: the snapshot before-return.* has its old content'
succeeds beta snapshot create before-return.killed data2
jq -nc '{ command: "snapshot", "do": "rollback", name: "before-return.killed",
          size: 33554432 }' > "$(root_of beta)/root/request"
on_machine beta bash -c \
  'socat -t 30 - UNIX-CONNECT:/run/duet/data2/control < request'
wait_for 20 '{ on_machine alpha duetctl list; on_machine beta duetctl list; } |
  grep "run duetctl mirror return again"' || fail 'the list gives other advice'
succeeds beta mirror return offsite --from=gamma --yes
says 'data2: the snapshot before-return.killed has its old content'

on_machine gamma systemctl stop guest
io gamma data2 'write -P 6 8M 64k'
succeeds gamma mirror return offsite --to=alpha --yes
says 'data2: returned; 64 KiB were written'
for volume in data2 log; do
  io beta $volume 'read -P 1 0 1M'
  io beta $volume 'read -P 5 4M 1M'
done
io beta data2 'read -P 6 8M 64k'
succeeds beta status data2 --json
says '"size_bytes": 33554432'

before=$(received_mib)
succeeds gamma mirror verify offsite
[ $(($(received_mib) - before)) -lt 4 ] || fail 'all data was sent again'
[ "$(states log copy | sort -u | wc -l)" = 1 ] || fail 'log has a second copy'
[ "$(states log state | head -n 1)" = "$good" ] || fail 'a kept state is gone'

# beta leaves the pair, and becomes the peer of gamma.
succeeds gamma mirror remove offsite
pair_is_clean data2 log
for volume in data2 log other; do
  succeeds alpha delete $volume --data --yes --peer-via=ssh
done
succeeds gamma mirror promote offsite --volumes=log
printf '%s\n' 'node=gamma 192.0.2.3' 'node=beta 192.0.2.2' insecure=yes \
  > "$(root_of gamma)/etc/duet/pair.conf"
rm "$(root_of beta)/etc/duet/pair.conf"
succeeds gamma apply --yes
succeeds beta wait insync log --timeout=60
io beta log 'read -P 5 4M 1M'
