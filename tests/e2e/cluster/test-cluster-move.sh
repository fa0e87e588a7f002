#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A move gives the new host the right data, whatever happens to the volume
# meanwhile.  If the leaving copy cannot be the source, the other one is used.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

# has_received HOST: does its incoming copy have more than 1 MiB of data?
has_received ()
{
  find "$(root_of "$1")/var/lib/duet/" -name '*.incoming' -printf '%k\n' |
    awk '$1 > 1024 { found = 1 } END { exit !found }'
}

# begin_move VOLUME FROM TO
begin_move ()
{
  on_machine "$2" duetctl move "$1" --from="$2" --to="$3" > "$dir/move" 2>&1 &
  mover=$!
  wait_for 60 "has_received $3" || fail "no move: $(cat "$dir/move")"
}

# end_move PATTERN: the move must succeed, and print PATTERN.
end_move ()
{
  wait "$mover" && grep -q "$1" "$dir/move" || fail "$(cat "$dir/move")"
}

# has_snapshots VOLUME NAMES
has_snapshots ()
{
  succeeds alpha snapshot list "$1" --json
  [ "$(jq -r '[.snapshots[] | select (.copies == 2) | .name] | join (" ")' \
    "$dir/says")" = "$2" ] || fail "$(cat "$dir/says")"
}

conf_of ()
{
  echo "$(root_of "$1")/etc/duet/$2.conf"
}

start_blank_hosts alpha beta gamma
succeeds alpha setup beta gamma --yes

echo 'A rollback shrinks the volume, and each file has lines of the user'
succeeds alpha create data 48M --to=alpha,beta
succeeds alpha snapshot create small data
succeeds alpha resize 96M data
does alpha data 'write -P 1 48M 48M'
printf '# slow disks\nresync-rate=4M\n' >> "$(conf_of beta data)"
# The new node gets only the settings that the remaining one runs with.
echo flush-every=7s >> "$(conf_of alpha data)"
succeeds alpha restart data
succeeds alpha wait insync data --timeout=60
printf '# a busy host\nproxy-timeout=9s\n' >> "$(conf_of gamma data)"
begin_move data beta gamma
duetctl_at gamma health || true
said '^move: data from beta to gamma: .* of .*iB$'
succeeds alpha snapshot rollback small data --no-undo
end_move 'are in sync'
! grep -q 'again\|cannot' "$dir/move" ||
  fail "the files were not the source: $(cat "$dir/move")
$(on_machine beta duetctl history data)"
[ "$(on_machine gamma sh -c 'cd /var/lib/duet; echo *.sums')" = \
  data.img.duet.sums ] || fail "$(on_machine gamma ls /var/lib/duet)"
! on_machine beta test -e /var/lib/duet/data.img.duet.sums ||
  fail 'the checksums of the old copy keep their name'
succeeds beta history data --json
jq -e 'all(.events[]; .kind != "failure")' "$dir/says" > /dev/null ||
  fail "a move is listed as a failure: $(cat "$dir/says")"
! grep 'has not read' "$dir/move" || fail 'a good copy was repaired'
succeeds alpha resize 96M data
succeeds gamma switchover data --to=this
does gamma data 'read -P 0 0 96M'
succeeds alpha verify data
for line in 'gamma # a busy host' 'gamma proxy-timeout=9s' \
  'gamma flush-every=7s' 'beta # slow disks' 'beta resync-rate=4M'; do
  grep -qxF "${line#* }" "$(conf_of "${line%% *}" data)" || fail "lost: $line"
done

echo 'A bad sector'
does alpha data 'write -P 2 0 16M'
cp "$BUILD/tests/preload-eio.so" "$(root_of gamma)/root/"
mkdir "$(root_of gamma)/var/lib/duet/data.img.bad"
touch "$(root_of gamma)/var/lib/duet/data.img.bad/1000"
on_machine gamma sh -ec 'cd /run/systemd/system
  mkdir duet-move@.service.d
  printf "[Service]\nEnvironment=%s %s\n" LD_PRELOAD=/root/preload-eio.so \
    EIO_FILE=/var/lib/duet/data.img > duet-move@.service.d/eio.conf
  systemctl daemon-reload'
succeeds gamma move data --from=gamma --to=beta
said 'cannot be the source, because its files cannot be read'
rm -r "$(root_of gamma)/var/lib/duet/data.img.bad"
on_machine gamma sh -ec 'rm -r /run/systemd/system/duet-move@.service.d
  systemctl daemon-reload'
is_on data alpha,beta
has_snapshots data small
succeeds beta switchover data --to=this
does beta data 'read -P 2 0 16M'
grep -qx resync-rate=4M "$(conf_of beta data)" || fail 'beta has lost its line'

# spoil HOST OFFSET: the disk returns a wrong byte.
spoil ()
{
  printf x | dd of="$(root_of "$1")/var/lib/duet/data.img" bs=1 seek="$2" \
    conv=notrunc,fsync status=none
}

echo 'Wrong bytes on the copy that leaves, and then on the one that stays'
does beta data 'write -P 2 0 16M'
spoil beta 5M
succeeds beta move data --from=beta --to=gamma
said 'cannot be the source, because its files cannot be read'
does alpha data 'write -P 2 0 16M'
spoil alpha 6M
succeeds gamma move data --from=gamma --to=beta
said 'has not read all its data, so the copies are compared and repaired'
cmp "$(root_of alpha)/var/lib/duet/data.img" \
  "$(root_of beta)/var/lib/duet/data.img" || fail 'a move has spread damage'
succeeds beta switchover data --to=this
does beta data 'read -P 2 0 16M'

echo 'The leaving node restarts, and misses a write'
begin_move data beta gamma
on_machine beta systemctl stop duet@data
does alpha data 'write -P 3 0 1M'
on_machine beta systemctl start duet@data
end_move 'begins again'
is_on data alpha,gamma
succeeds gamma switchover data --to=this
does gamma data 'read -P 3 0 1M'
succeeds alpha verify data
succeeds alpha delete data --data --yes

echo 'The largest number of snapshots'
succeeds alpha create many 4M --to=alpha,beta
does alpha many 'write -P 4 0 1M'
on_machine alpha sh -ec \
  'for n in $(seq 256); do duetctl snapshot create "s$n" many; done' > /dev/null
succeeds alpha move many --from=beta --to=gamma
said 'too many snapshots'
has_snapshots many "$(echo s{1..256})"
succeeds alpha delete many --data --yes

echo 'The leaving pool is full, and has lost the snapshots'
for name in alpha beta gamma; do
  mount_pool "$name" /srv/small 64
done
succeeds alpha pool add small /srv/small
succeeds alpha create full 8M --pool=small --to=alpha,beta
echo when-full=drop-snapshots >> "$(conf_of beta full)"
on_machine beta systemctl restart duet@full
succeeds alpha wait insync full --timeout=60
does alpha full 'write -P 5 0 8M'
succeeds alpha snapshot create monday full
on_machine beta sh -c 'cat /dev/zero > /srv/small/junk 2> /dev/null
  truncate -s -2M /srv/small/junk'
does alpha full 'write -P 6 0 8M'
succeeds beta snapshot list full --json
jq -e '.snapshots[0].state == "lost"' "$dir/says" || fail "$(cat "$dir/says")"
succeeds alpha move full --from=beta --to=gamma
has_snapshots full monday
succeeds gamma switchover full --to=this
does gamma full 'read -P 6 0 8M'
succeeds gamma backup monday /root/monday.qcow2 full
on_machine gamma qemu-io -c 'read -P 5 0 8M' /root/monday.qcow2

echo 'No blank node starts while the files of a move await their name'
succeeds alpha create late 4M --to=alpha,beta
on_machine beta systemctl stop duet-cluster.timer duet-cluster.service duet@late
incoming=$(sed -En 's,^placement=.*/(.*)\.(.*),\1-\2.incoming,p' \
  "$(conf_of beta late)")
on_machine beta sh -ec "cd /var/lib/duet
  mv late.img $incoming
  mv late.img.duet $incoming.duet
  echo {} > /etc/duet/late.placing"
! on_machine beta systemctl start duet@late || fail 'the node has started'
wait_for 60 'journal_of beta -u duet@late | grep "not in its place yet"'
on_machine beta systemctl start duet-cluster.timer duet-cluster.service
is_on late alpha,beta

echo 'ext4 refuses writes after an error, and gets no copy'
succeeds alpha create last 4M --to=alpha,gamma
mount -o remount,errors=remount-ro,abort "$hosts_dir/beta/disk"
refused_at 1 'beta cannot write to the pool' alpha move last --to=beta
