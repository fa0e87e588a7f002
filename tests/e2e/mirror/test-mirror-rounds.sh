#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A round sends only changes, and an interrupted one continues.  Meanwhile the
# pair keeps no old data.  The key of a mirror can do nothing else.  verify
# finds a damaged copy, and a late mirror is reported.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/mirror-functions.sh

require_command curl faketime
guests=$hosts_dir/pve/nodes/beta/qemu-server
mkdir -p "$guests"
start_sites http=127.0.0.1:7180
folder=/var/lib/duet-mirror/offsite
succeeds alpha create data 1T --peer-via=ssh
add=(alpha mirror add offsite --to=gamma)
refused_at 2 'whole minutes' "${add[@]}" --interval=10s
refused_at 2 'give counts' "${add[@]}" --retain=hourly=24,dayly=14
refused_at 2 'name of a mirror' alpha mirror add ../x --to=gamma
refused_at 2 'give one host' alpha mirror add offsite --to=-oProxyCommand=x
refused_at 1 'dat' "${add[@]}" --volumes=dat
refused_at 1 'no such mirror' alpha mirror sync offsite
echo 'echo Welcome' > "$(root_of gamma)/root/.bashrc"
succeeds "${add[@]}" --rate=512K
says 'B/s (4.2 Mbit/s)'

# The first round is killed after a checkpoint.
on_machine alpha bash -c 'head -c 24M /dev/urandom > random'
io alpha data 'write -s random 512G 24M'
on_machine alpha systemd-run --quiet --unit=round duetctl mirror sync offsite
wait_for 60 'duetctl_at alpha status data; grep -q "MiB left" "$dir/says"' ||
  fail "no progress: $(cat "$dir/says")"
on_machine alpha bash -c \
  'kill -KILL $(pgrep -P "$(systemctl show -P MainPID round)" -x ssh)'
wait_for 30 '[ "$(snapshot_states beta data)" = released ]' ||
  fail "the pair keeps old data: $(snapshot_states beta data)"
[ -z "$(states data state)" ] || fail 'a part of a round is visible'
io alpha data 'write -P 1 512G 64k'
io alpha data 'write -P 2 0 32M'
succeeds "${add[@]}" --rate=none
succeeds beta mirror sync offsite
[ "$(received_mib)" -lt 30 ] || fail "$(received_mib) MiB were sent"
newest_has data 'read -P 1 512G 64k'
newest_has data 'read -P 2 0 32M'
succeeds alpha mirror verify offsite
[ "$(snapshot_states alpha data)" = released ] || fail 'old snapshots remain'

# Each disk of the pair changes another block before a round reads it.
io alpha data 'write -P 4 1G 8k'
for place in alpha:0 beta:4096; do
  on_machine "${place%:*}" dd if=/dev/zero of=/var/lib/duet/data.img bs=1 \
    count=8 seek=$(((1 << 30) + ${place#*:})) conv=notrunc,fsync status=none
done
succeeds alpha mirror sync offsite
newest_has data 'read -P 4 1G 8k'
succeeds alpha verify data

# The copy serves only states, and the key only rounds.
copy=$(states data copy | tail -n 1)
! on_machine gamma qemu-io -f raw -c 'read 0 512' \
  "nbd:unix:/run/duetproxy/$copy.sock" > "$dir/says" 2>&1 ||
  fail 'the unfinished content can be opened'
says 'only snapshots'
on_machine alpha ssh -i $folder/key -oIdentitiesOnly=yes gamma \
  duetctl mirror remove offsite --data --yes > /dev/null 2>&1 || true
refused_at 2 'cannot delete' alpha mirror remove offsite --data --yes
first=$(states data state | head -n 1)
[ -n "$first" ] || fail 'the key of the pair has deleted the states'

# The user duet owns the data disk, so root follows no link there.
home=/var/lib/duet/offsite.mirror
on_machine gamma mkdir elsewhere
on_machine gamma ln -s /root/elsewhere $home/held
refused_at 1 'symbolic link' gamma mirror hold offsite
on_machine gamma bash -ec "rm $home/held; mv $home{,.aside}
  ln -s /root/elsewhere $home"
refused_at 1 'symbolic link' gamma mirror verify offsite
on_machine gamma bash -ec "rmdir elsewhere; rm $home; mv $home{.aside,}"

# A file that cannot be read is a problem.
for file in report.json settings.json; do
  path=$(root_of beta)$folder/$file
  mv "$path" "$path.aside"
  echo '{' > "$path"
  for command in monitor 'status data'; do
    # shellcheck disable=SC2086 # two words
    succeeds beta $command
    says "$file cannot be read"
  done
  mv "$path.aside" "$path"
done

# A disk of the mirror changes bytes, first in states without checksums.
damage=(on_machine gamma dd if=/dev/urandom of="/var/lib/duet/$copy.img" bs=1
        count=8 conv=notrunc status=none)
on_machine gamma rm -r /var/lib/duet/offsite.mirror/sums
"${damage[@]}"
refused_at 5 '64 KiB differed' alpha mirror verify offsite
newest_has data 'read -P 2 0 32M'
"${damage[@]}" seek=1M
refused_at 5 "data: the restore point $first is damaged" gamma verify --all
refused_at 1 'is damaged.*--force' gamma mirror promote offsite
succeeds alpha mirror sync offsite
newest_has data 'read -P 2 0 32M'
# If a full hour has passed since the first state, retention keeps one more.
refused_at 5 '1 of [23] restore points match' gamma mirror verify offsite
[[ $(states data damaged | xargs) =~ ^(true ){1,2}false$ ]] ||
  fail 'wrong marks'
succeeds alpha monitor
says 'states at risk'

# A new volume is late even if the mirror has never heard of it.
new=vm-7-disk-0
succeeds alpha create $new 16M --peer-via=ssh
on_machine alpha env NO_FAKE_STAT=1 faketime -f +1h duetctl mirror list \
  > "$dir/says"
says "$new .*no restore point yet, late"
succeeds alpha status $new
says 'no restore point yet'

# Its guest's configuration is too large.  Then the volume is deleted.
yes '# a note' | head -c 300K > "$guests/7.conf" || true
io alpha $new 'write -P 3 0 1M'
succeeds alpha mirror sync offsite
succeeds alpha monitor
says '7.conf is not mirrored: it is larger'
succeeds alpha delete $new --data --yes --peer-via=ssh
succeeds alpha mirror sync offsite
newest_has $new 'read -P 3 0 1M'
succeeds gamma list
says "$new .* the source has deleted the volume$"
[ "$(states data state | head -n 1)" = "$first" ] || fail 'a kept state is gone'

# The last report is an hour old, and the mirror is away.
ip -n "$net-gamma" link set dev eth0 down
report=$(root_of alpha)$folder/report.json
jq '.volumes[].state -= 3600 | .volumes[0].took_s = 600' "$report" > "$dir/old"
cat "$dir/old" > "$report"
touch "$(root_of alpha)/root/scheduled"
on_machine alpha systemctl start duet-mirror@offsite
for command in list 'status data' monitor; do
  # shellcheck disable=SC2086 # two words
  succeeds alpha $command
  says '6. min old, late; the line is too slow .* no connection to the mirror'
done
on_machine alpha curl -s -u "$(page_login alpha)" 127.0.0.1:7180/metrics \
  > "$dir/says"
says '^duet_mirror_age_seconds{mirror="offsite"} \(3[6-9]\|4[01]\)'
says '^duet_mirror_late{mirror="offsite"} 1'
ip -n "$net-gamma" link set dev eth0 up
wait_for 60 'on_machine alpha systemctl start duet-mirror@offsite
  duetctl_at alpha mirror list; ! grep -q late "$dir/says"' ||
  fail "$(cat "$dir/says")"

succeeds beta mirror remove offsite
pair_is_clean data
newest_has data 'read -P 2 0 32M'
