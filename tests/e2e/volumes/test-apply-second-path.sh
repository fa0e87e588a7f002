#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# "duetctl apply" adds a second path while a client writes.  If the first path
# is dead, duetctl reaches the other host on the second one.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/hosts-functions.sh

succeeds ()
{
  duetctl_at "$@" || fail "$(cat "$dir/says")"
}

shown_paths ()
{
  duetctl_at alpha status used
  sed -n 's/^path  *[^ ]* //p' "$dir/says" | paste -sd ';'
}

# wait_paths TEXT: waits until the status on alpha shows these paths.
wait_paths ()
{
  wait_for 30 "[ \"\$(shown_paths)\" = '$1' ]" || fail "$(cat "$dir/says")"
}

start_hosts
succeeds alpha create used 64M --peer-via=ssh
start_paced_writer \
  "nbd+unix:///?socket=$(root_of alpha)/run/duetproxy/used.sock" \
  connections=1 depth=2 max=8192

on_machine alpha sed -i -E 's/192.0.2.(.)/&,198.51.100.\1/' /etc/duet/pair.conf
refused_at 1 'alpha does not have the address 198.51.100.1' alpha apply --yes
ip -n "$net-alpha" addr add 198.51.100.1/24 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/24 dev eth0
# The first reload fails, as it does if a node is slow to flush.
folder=$(root_of alpha)/run/systemd/system/duetproxy@used.service.d
mkdir "$folder"
cat > "$folder/slow.conf" << 'END'
[Service]
ExecReload=
ExecReload=+sh -c '! rm /root/slow'
ExecReload=duetproxy --reload=${MAINPID}
END
on_machine alpha sh -c 'touch /root/slow; systemctl daemon-reload'
succeeds alpha apply --yes
on_machine alpha test ! -e /root/slow || fail 'no reload has failed'
grep -q 'on alpha, reload the proxy' "$dir/says" || fail "$(cat "$dir/says")"
# Without --yes and without a terminal, a command with work to do would fail.
succeeds alpha apply < /dev/null
wait_paths 'up, in use;up'
wait_written 20

ip -n "$net-beta" route add blackhole 192.0.2.1
wait_paths 'down;up, in use'
wait_written 20
succeeds alpha create new 16M --peer-via=ssh
succeeds alpha delete new --data --yes --peer-via=ssh
no_trace_of new
stop_writer
