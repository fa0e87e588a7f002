#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Commands meet a second command, an invalid configuration, foreign files, a
# blank or outdated copy, a node that does not stop, and records that change.
# Each either does all its work, or says why not and keeps the data.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

start_hosts peer-via=ssh
alpha=$(root_of alpha) beta=$(root_of beta)

succeeds ()
{
  duetctl_at "$@" || fail "${*:2}: $(cat "$dir/says")"
}

# await_waiters LOCK COUNT: so many commands on alpha have opened that file.
await_waiters ()
{
  local count=$2 path=/run/duetctl-$1.lock
  wait_for 20 '[ "$(on_machine alpha find /proc -maxdepth 3 -path "*/fd/*" \
    -lname "$path" {lock}>&- 2> /dev/null | wc -l)" = "$count" ]' ||
    fail "no command waits for $path"
}

two_pools_at_once ()
{
  local pool lock commands=()
  exec {lock}>> "$alpha/run/duetctl-pair.pools.lock"
  flock "$lock"
  for pool in slow fast; do
    mount_pool alpha /srv/$pool 64
    mount_pool beta /srv/$pool 64
    on_machine alpha duetctl pool add $pool /srv/$pool {lock}>&- &
    commands+=($!)
  done
  await_waiters pair.pools 2
  flock --unlock "$lock"
  wait "${commands[0]}"
  wait "${commands[1]}"
  [ "$(grep -c ^pool= "$alpha/etc/duet/pair.conf")" = 2 ] ||
    fail "$(cat "$alpha/etc/duet/pair.conf")"
  cmp {"$alpha","$beta"}/etc/duet/pair.conf
}

invalid_configuration ()
{
  succeeds alpha create vm 16M --pool=slow
  # A deleted volume of this name has left its data in the default pool.
  echo old | tee {"$alpha","$beta"}/var/lib/duet/vm.img
  echo 'cahce=none' | tee -a {"$alpha","$beta"}/etc/duet/vm.conf
  refused_at 1 'vm.conf:.*cahce' alpha delete vm --data --yes
  refused_at 1 'vm.conf:.*cahce' alpha rename vm other
  sed -i /cahce/d "$alpha/etc/duet/vm.conf"
  refused_at 1 'not deleted on beta yet' alpha delete vm --data --yes
  sed -i /cahce/d "$beta/etc/duet/vm.conf"
  succeeds alpha delete vm --data --yes
  ! find {"$alpha","$beta"}/srv/slow -name 'vm*' | grep . || fail 'data remains'
  # A creation was killed before it had written its configuration.
  echo '{"size": "16M", "pool": "slow"}' > "$alpha/etc/duet/vm.creating"
  succeeds alpha delete vm --data --yes
  rm {"$alpha","$beta"}/var/lib/duet/vm.img

  succeeds alpha create vm 16M
  echo 'cahce=none' | tee -a {"$alpha","$beta"}/etc/duet/vm.conf
  refused_at 0 'vm: deleted' alpha delete vm --data --yes
  no_trace_of vm
}

foreign_file ()
{
  local folder=$alpha/var/lib/duet/vm.img.snapshots
  succeeds alpha create vm 16M
  mkdir -p "$folder"
  touch "$folder"/{notes.txt,0123456789abcdef.old}
  refused_at 0 'snapshots stays' alpha delete vm --data --yes
  [ "$(ls "$folder")" = notes.txt ] || fail "$(ls "$folder")"
  rm -r "$folder"
  no_trace_of vm
}

blank_copy ()
{
  succeeds alpha create vm 16M
  on_machine beta qemu-io -f raw -c 'write -P 7 0 4k' \
    nbd:unix:/run/duetproxy/vm.sock
  on_machine alpha systemctl stop duet@vm
  rm -r "$alpha"/var/lib/duet/vm.img*
  refused_at 1 'there is a volume of this name on alpha' alpha create vm 16M
  succeeds alpha delete vm --yes --peer-via=none
  on_machine beta qemu-io -f raw -c 'write -P 7 0 4k' \
    nbd:unix:/run/duetproxy/vm.sock
  refused_at 1 'volume of this name on beta' alpha create vm 16M --keep
  grep 'alpha has no .*vm.img' "$dir/says"
  succeeds beta apply --yes
  on_machine alpha systemctl stop duet@vm
  rm -r "$alpha"/var/lib/duet/vm.img*
  succeeds alpha delete vm --yes
  qemu-io -f raw -c 'read -P 7 0 4k' "$beta/var/lib/duet/vm.img"
  rm -r "$beta"/var/lib/duet/vm.img* "$beta"/var/lib/duetproxy/vm.*
  no_trace_of vm
}

# alpha has missed that the snapshot was deleted and created again.
outdated_snapshot ()
{
  local lock
  succeeds alpha create vm 16M
  succeeds alpha snapshot create base vm
  on_machine alpha systemctl stop duet@vm
  succeeds beta take vm --other-host=fenced
  succeeds beta snapshot delete base vm
  succeeds beta snapshot create base vm
  on_machine alpha nft 'add table ip wall
    add chain ip wall in { type filter hook input priority 0; }
    add rule ip wall in tcp dport 7100 drop
    add rule ip wall in tcp sport 7100 drop'
  on_machine alpha systemctl start duet@vm
  refused_at 1 'different snapshots' beta create new 16M --from=snapshot/base@vm

  # The lock stands for a rollback that still writes.  The wall stays until the
  # command waits, because a connected alpha would forward it to beta.
  exec {lock}>> "$alpha/run/duetctl-vm.lock"
  flock "$lock"
  on_machine alpha duetctl snapshot rollback --stop vm {lock}>&- &
  await_waiters vm 1
  on_machine alpha nft delete table ip wall {lock}>&-
  flock --unlock "$lock"
  wait $! || true
  succeeds alpha delete vm --data --yes
}

# The proxy's failure ends the creation when the node runs already.
node_does_not_stop ()
{
  local units=$alpha/etc/systemd/system
  mkdir "$units"/{duet@vm.service.d,duetproxy@vm.socket.d}
  printf '%s\n' '[Unit]' RefuseManualStop=yes \
    > "$units/duet@vm.service.d/x.conf"
  printf '%s\n' '[Socket]' ExecStartPre=false \
    > "$units/duetproxy@vm.socket.d/x.conf"
  on_machine alpha systemctl daemon-reload
  refused_at 1 'incomplete volume is still there' alpha create vm 16M
  ls "$alpha"/{etc/duet/vm.conf,var/lib/duet/vm.img}
  rm -r "$units"/{duet@vm.service.d,duetproxy@vm.socket.d}
  on_machine alpha systemctl daemon-reload
  refused_at 0 'vm: deleted' alpha delete vm --yes
  no_trace_of vm
}

# beta's record appears after the first decision, and vanishes when alpha has
# stored its own.  Each read of that file gets a new pipe.
record_comes_and_goes ()
{
  local records=$alpha/root/records
  succeeds alpha create vm 16M
  cut_power beta
  wait_for 60 'duetctl_at alpha status vm --json;
    jq -e ".peer.connected | not" "$dir/says"'
  mkfifo "$records.beta"
  (
    for ((read = 0; ; read++)); do
      exec 3> "$records.beta"
      mkfifo "$records.next"
      mv "$records.next" "$records.beta"
      [ $read = 0 ] || [ -e "$records.alpha" ] || echo vm >&3
      exec 3>&-
    done
  ) &
  tracked+=($!)
  refused_at 1 'is outdated' alpha take vm --other-host=fenced --writing \
    --records=/root/records.
}

for part in two_pools_at_once invalid_configuration foreign_file blank_copy \
  outdated_snapshot node_does_not_stop record_comes_and_goes; do
  echo "--- $part, after $SECONDS s"
  $part
done
