#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duetctl restart and upgrade find each node of a host, even if control= puts
# its socket in another place.  upgrade restarts a node only if the plugin was
# replaced.  The hosts exclude each other.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/hosts-functions.sh

# restarts VOLUMES ARGUMENT...: duetctl must restart exactly these VOLUMES.
restarts ()
{
  duetctl_at alpha "${@:2}" || fail "$(cat "$dir/says")"
  [ "$(sed -n 's/: runs .*, in sync$//p' "$dir/says" | xargs)" = "$1" ] ||
    fail "${*:2}: expected '$1': $(cat "$dir/says")"
}

start_hosts peer-via=ssh
for volume in usual moved; do
  duetctl_at alpha create $volume 16M --peer-via=ssh ||
    fail "$(cat "$dir/says")"
done
on_machine alpha systemctl stop duet@moved.service
echo control=/var/lib/duet/moved.ctl >> "$(root_of alpha)/etc/duet/moved.conf"
on_machine alpha systemctl start duet@moved.service
for volume in usual moved; do
  wait_for 30 "duetctl_at alpha wait insync $volume --timeout 1" ||
    fail "$(cat "$dir/says")"
done

restarts moved restart moved
restarts 'usual moved' restart
restarts '' upgrade
plugin=$(root_of alpha)$(pkg-config --variable=plugindir nbdkit)
plugin+=/nbdkit-duet-plugin.so
cp "$plugin" "$plugin.new"
mv "$plugin.new" "$plugin"
restarts 'usual moved' upgrade
restarts '' upgrade

# Both hosts restart their nodes at once, as under Ansible.  The times of their
# units show that the nodes of a volume were never down together.
down_time ()
{
  on_machine "$1" systemctl show "duet@$2" -P ActiveExitTimestampMonotonic \
    -P ActiveEnterTimestampMonotonic | sort -n | xargs
}
for _ in 1 2 3; do
  on_machine beta duetctl restart > "$dir/beta-says" 2>&1 &
  other=$!
  restarts 'usual moved' restart
  wait $other || fail "$(cat "$dir/beta-says")"
  for volume in usual moved; do
    read -r stop1 start1 < <(down_time alpha $volume)
    read -r stop2 start2 < <(down_time beta $volume)
    ((start1 < stop2 || start2 < stop1)) ||
      fail "both nodes of $volume were down"
  done
done

# A command that waits says so every five seconds, with the real time.
on_machine beta flock /run/duetctl-usual.lock sh -c \
  'touch /run/locked; until [ -e /run/enough ]; do sleep 0.1; done' &
other=$!
wait_for 30 'on_machine beta test -e /run/locked' || fail 'beta has no lock'
began=$SECONDS
duetctl_at alpha restart usual &
waiter=$!
line='^  still restarting the node of usual: a command on beta has the volume'
wait_for 60 '[ "$(grep -c "$line ([0-9]* s)$" "$dir/says")" -ge 2 ]' ||
  fail "$(cat "$dir/says")"
mapfile -t times < <(sed -n 's/^  still .*(\([0-9]*\) s)$/\1/p' "$dir/says")
((times[0] <= 6 && times[1] - times[0] <= 6)) &&
  ((times[1] <= SECONDS - began)) || fail "$(cat "$dir/says")"
on_machine beta touch /run/enough
wait $other
wait $waiter || fail "$(cat "$dir/says")"

# An error in the configuration stops no node.  Another error stops only one.
conf=$(root_of alpha)/etc/duet/pair.conf
cp "$conf" "$dir/pair.conf"
echo cahce=none >> "$conf"
refused_at 1 'pair.conf:.*cahce' alpha restart
on_machine alpha systemctl is-active duet@usual
cp "$dir/pair.conf" "$conf"
units=$(root_of alpha)/run/systemd/system
printf '%s\n' '[Service]' ExecStartPre=false Restart=no |
  install -D -m 644 /dev/stdin "$units/duet@.service.d/x.conf"
on_machine alpha systemctl daemon-reload
refused_at 1 'no further node' alpha restart
on_machine alpha sh -ec 'systemctl is-active duet@moved
  rm /run/systemd/system/duet@.service.d/x.conf
  systemctl daemon-reload
  systemctl start duet@usual
  duetctl wait insync usual --timeout=60'

# The status of a failed node advises a restart, although the pair is not in
# sync.  The file gets its size back first, as the status advises, too.
state_is ()
{
  duetctl_at alpha status usual --json || true
  [ "$(jq -r .state "$dir/says")" = "$1" ]
}
on_machine alpha truncate -s 8M /var/lib/duet/usual.img
wait_for 30 'state_is failed' || fail "$(cat "$dir/says")"
on_machine alpha truncate -s 16M /var/lib/duet/usual.img
duetctl_at alpha restart usual || fail "$(cat "$dir/says")"
wait_for 60 'duetctl_at alpha wait insync usual --timeout 1' ||
  fail "$(cat "$dir/says")"
