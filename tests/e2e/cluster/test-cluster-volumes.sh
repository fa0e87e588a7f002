#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each host of a cluster creates, uses, moves, renames and deletes each volume.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/cluster-functions.sh

start_blank_hosts alpha beta gamma
# The nodes of alpha are reached without sshd's forwarding, and those of the
# other hosts with it.
printf '%s no\n' AllowTcpForwarding AllowStreamLocalForwarding \
  >> "$(root_of alpha)/etc/ssh/sshd_config"
on_machine alpha sh -c 'systemctl reload ssh; sshd -T | grep "tcpforwarding no"'
echo 'printf "duet-relay {"' > "$(root_of alpha)/root/.bashrc"
as_documented install alpha 'duetctl setup root@beta root@gamma' 's/$/ --yes/'
succeeds gamma host
[ "$(grep -c 'up .* member' "$dir/says")" = 3 ] || fail "$(cat "$dir/says")"

echo 'Placement'
as_documented operate gamma 'duetctl create data 10G --to=alpha,beta' s/10G/64M/
is_on data alpha,beta
succeeds gamma create vm-7-disk-0 8M --to=gamma,beta
succeeds gamma create vm-7-disk-1 8M
is_on vm-7-disk-1 beta,gamma
refused_at 1 'there is a volume of this name' beta create data 8M
refused_at 1 'no such host' beta create other 8M --to=alpha,omega
refused_at 1 'alpha has one already' beta create other 8M --to=alpha,alpha
refused_at 2 'for all hosts' beta delete data --data --yes --peer-via=none
refused_at 1 'needs no witness' beta witness remove --yes
lists gamma 'data .* 64.* alpha,beta  *[a-z]* ([0-9]* s ago) '
on_machine gamma curl -sSf -u "$(page_login gamma)" \
  http://127.0.0.1:17099/metrics > "$dir/says"
said '^duet_volume_host{name="data",host="alpha"} 1$'
said '^duet_volume_problems{name="data"} [0-9]'
said '^duet_volume_report_age_seconds{name="data"} [0-9]'

echo 'A host without a copy'
does gamma data 'write -P 1 0 8M'
succeeds gamma snapshot create first --volumes=data,vm-7-disk-0
does alpha data 'write -P 2 0 1M'
succeeds gamma resize 96M data
succeeds gamma backup first /root/first.qcow2 data
on_machine gamma qemu-io -c 'read -P 1 0 8M' /root/first.qcow2
succeeds gamma snapshot rollback first data --no-undo
succeeds gamma create clone 64M --from=snapshot/first@data
does beta clone 'read -P 1 0 8M'
refused_at 2 'no copy on this host' gamma discard data --yes
refused_at 2 'Run the command on' gamma restart data
does beta data 'write -z 0 8M'

echo 'The roles change after duetctl has chosen the primary'
# The command waits for the answer to its question meanwhile.
for name in alpha beta gamma; do
  succeeds alpha switchover vm-7-disk-1 --to=gamma
  : > "$dir/asks"
  {
    wait_for 60 "grep 'Go on' $dir/asks"
    succeeds alpha switchover vm-7-disk-1 --to=beta >&2
    printf 'yes\nyes\n'
  } | on_host_input $name script -qec 'duetctl resync --full vm-7-disk-1' \
    /dev/null >> "$dir/asks" || fail "$name: $(cat "$dir/asks")"
  succeeds alpha wait insync vm-7-disk-1 --timeout=60
done

echo 'Moves, while a client writes'
start_paced_writer "$(uri gamma data)"
refused_at 1 'in use' beta delete data --data --yes
refused_at 1 'in use' alpha rename data other
as_documented operate alpha 'duetctl move data --from=beta --to=gamma'
is_on data alpha,gamma
[[ ! $(files_of beta) =~ data|superseded ]] || fail "$(files_of beta)"
wait_written 100
succeeds beta move data --from=alpha
is_on data beta,gamma
wait_written 100
succeeds alpha verify data
stop_writer
succeeds alpha snapshot list data --json
[ "$(jq -c '[.snapshots[] | .name, .void == true]' "$dir/says")" = \
  '["first",false]' ] || fail "$(cat "$dir/says")"
succeeds alpha backup first /root/first.qcow2 data
on_machine alpha qemu-io -c 'read -P 1 0 8M' /root/first.qcow2

echo 'A pool on some hosts'
mount_pool alpha /srv/fast 64
refused_at 1 'mounted on only alpha' gamma pool add fast /srv/fast
refused_at 1 'mounted at /srv/b on beta' gamma pool add fast /srv/fast \
  beta:/srv/b
refused_at 1 'omega:/srv/b: give' gamma pool add fast /srv/fast omega:/srv/b
mount_pool beta /srv/b 64
succeeds gamma pool add fast alpha:/srv/fast beta:/srv/b /srv/c
succeeds gamma create quick 32M --pool=fast
is_on quick alpha,beta
does gamma quick 'write 0 16M'
refused_at 1 'gamma lacks the pool' gamma move quick
mount_pool beta /srv/other 64
refused_at 1 'folder on beta cannot change' beta pool add fast beta:/srv/other
mount_pool gamma /srv/fast 17
as_documented install alpha 'duetctl pool add slow gamma:/mnt/slow' \
  's,slow g.*,fast gamma:/srv/fast,'
refused_at 1 'gamma has too little space' gamma move quick
# The host that creates a volume has no space for it to grow.
succeeds gamma create roomy 32M --pool=fast
is_on roomy alpha,beta
succeeds gamma delete roomy --data --yes
succeeds gamma delete quick --data --yes
succeeds gamma pool remove fast
mount_pool alpha /srv/slow 16
mount_pool gamma /srv/slow 16
succeeds beta pool add slow /srv/slow

echo 'Kept data'
succeeds alpha delete clone --yes
refused_at 1 'duetctl undelete clone' alpha create clone 64M
succeeds alpha create clone 64M --keep
does alpha clone 'read -P 1 0 8M'

echo 'A rename waits on a host whose file has a typo'
on_machine gamma sed -i '$a sise=1M' /etc/duet/data.conf
duetctl_at alpha rename data other || true
said 'data cannot get its new name other'
[ ! -e "$(root_of gamma)/etc/duet/other.conf" ] || fail 'gamma has two files'
on_machine gamma sed -i /^sise=/d /etc/duet/data.conf
wait_for 60 'on_machine gamma test -e /var/lib/duet/other.img'
on_machine gamma systemctl start duet-cluster
is_on other beta,gamma
succeeds alpha rename other data

echo 'A host misses a swap of names, and a deletion'
does beta vm-7-disk-0 'write -P 7 0 1M'
succeeds beta switchover vm-7-disk-0 --to=gamma
lists alpha 'vm-7-disk-0 .* gamma ([0-9]* s ago) '
cut_power gamma
# The last report of gamma has not expired yet.
succeeds alpha list --json
jq -e '.[] | select (.volume == "vm-7-disk-0") | .served_by != "gamma" and
  (.healthy | not) and (.problem | test ("no node answers on gamma"))' \
  "$dir/says" || fail "$(cat "$dir/says")"
succeeds alpha rename vm-7-disk-0 other
said 'gamma cannot be reached'
succeeds alpha rename vm-7-disk-1 vm-7-disk-0
succeeds alpha rename other vm-7-disk-1
succeeds alpha delete clone --data --yes
succeeds alpha create clone 8M
# Only one host of this pool is up.
succeeds beta create single 8M --pool=slow
said 'it has one copy'
wait_for 60 "jq -e '.volumes[] | select(.name == \"single\").id' \
  '$(root_of alpha)/etc/duet/cluster.json'" || fail 'single has no id'
does beta single 'write -P 8 0 1M'
give_power gamma
mount_pool gamma /srv/slow 16
is_on single alpha,gamma
succeeds gamma switchover single --to=this
does gamma single 'read -P 8 0 1M'
is_on vm-7-disk-1 beta,gamma
all_is_well alpha beta gamma
does gamma vm-7-disk-1 'read -P 7 0 1M'
does gamma clone 'read -P 0 0 8M'

echo 'A hung host gets no copy, although it has an open port and a report'
on_machine gamma systemctl kill --kill-whom=main -s STOP ssh
succeeds alpha create vm-7-disk-2 8M
on_machine gamma systemctl kill --kill-whom=main -s CONT ssh
is_on vm-7-disk-2 alpha,beta

echo 'The end'
refused_at 1 'still has volumes' alpha teardown --yes
# Simultaneous commands do each other's work, but each prints its own result.
declare -A deletion=()
for name in data clone single vm-7-disk-{0,1,2}; do
  on_machine beta duetctl delete "$name" --data --yes > "$dir/$name.out" 2>&1 &
  deletion[$name]=$!
done
for name in "${!deletion[@]}"; do
  wait "${deletion[$name]}" &&
    [ "$(grep ': deleted' "$dir/$name.out")" = "$name: deleted" ] ||
    fail "delete $name: $(cat "$dir/$name.out")"
done
succeeds alpha teardown --yes
for name in alpha beta gamma; do
  left=$(files_of $name; on_machine $name sh -c 'ls /etc/duet; pgrep -a etcd;:')
  [ -z "$left" ] || fail "$name has: $left"
done
