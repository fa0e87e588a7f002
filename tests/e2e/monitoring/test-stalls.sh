#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Requests that wait too long are a problem in the status, the list, the mail
# and the metrics, whether they wait in a node or only in the proxy.  Failovers
# that take seconds are no such problem.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/http-functions.sh
require_root
require_command unshare curl
SIZE=16M
LOCAL=yes
stall_ms=$((silence_ms + 200))

mkdir -p "$dir"/{conf,lib,run/duetproxy}
printf '#!/bin/sh\ncat >> "%s"\n' "$dir/mail" > "$dir/sendmail"
chmod +x "$dir/sendmail"
printf '%s\n' "sendmail=$dir/sendmail" delay=0 > "$dir/conf/monitor.rc"
# Other tests must not have a volume of this name: /proc/net/unix lists theirs.
volume=stalls$$
printf '%s\n' 'node=here 127.0.0.1' 'node=there 127.0.0.2' insecure=yes \
  size=$SIZE "control=$dir/a.ctl" "file=$dir/a.img" > "$dir/conf/$volume.conf"
on_host=(env DUET_CONF_DIR="$dir/conf" DUET_NODE=here
         unshare --mount --propagation private sh -ec '
           mount -n --bind "$0/lib" /var/lib
           mount -n --bind "$0/run" /run
           exec "$@"' "$dir")
proxy_uri="nbd+unix:///?socket=$dir/run/duetproxy/$volume.sock"

# listed JQ-FILTER: prints a part of the volume's entry in duetctl list.
listed ()
{
  "${on_host[@]}" "$DUETCTL" list --json | jq -r ".[0] | $1"
}

# is_listed TEXT: the volume is not healthy, and has a stall with this text.
is_listed ()
{
  listed 'select (.healthy | not) | .problems[]
          | select (.kind == "requests stall") | .text' | grep -F "$1"
}

# Prints how many stalls a, b and the proxy have counted.
counted ()
{
  echo "$(metric a duet_stalls_total) $(metric b duet_stalls_total)" \
    "$(metric proxy duetproxy_stalls_total)"
}

# start_write: $writer ends when its write is durable.
start_write ()
{
  qemu-io -f raw -c 'write 0 4k' "$proxy_uri" > /dev/null &
  writer=$!
  tracked+=("$writer")
}

# start NAME
start ()
{
  with_preload slow-sync SLOW_SYNC_FILE="$dir/$1.slow" \
    start_node "$1" durability=flush local-socket="$dir/$1.local" \
    "$(http_of "$1")"
}

start a
start b
wait_insync
choose_primary a
# The library delays the state file.
echo 0 > "$dir/proxy.slow"
"${on_host[@]}" env SLOW_SYNC_FILE="$dir/proxy.slow" \
  ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" \
  LD_PRELOAD="$BUILD/tests/preload-slow-sync.so" "$BUILD/duetproxy" -f \
  -U "/run/duetproxy/$volume.sock" node="$(proxied_uri a)" \
  node="$(proxied_uri b)" timeout=$silence_ms state="$dir/proxy.state" \
  "$(http_of proxy)" 2> "$dir/proxy.log" &
pid[proxy]=$!
wait_for 20 "qemu-io -f raw -c 'write 0 4k' '$proxy_uri'"
mkfifo "$dir/guest"
qemu-io -f raw "$proxy_uri" <> "$dir/guest" > "$dir/guest.out" &
guest=$!
tracked+=("$guest")
echo 'write 0 4k' > "$dir/guest"
wait_grep wrote "$dir/guest.out"
wait_for 10 '[ "$(listed .healthy)" = true ]' || fail "$(listed .problems)"

echo 'A failover that takes seconds is not counted'
before=$(metric proxy duetproxy_stalls_total)
kill_node a STOP
start_write
wait "$writer"
kill_node a CONT
wait_insync
[ "$(metric proxy duetproxy_stalls_total)" = "$before" ] ||
  fail 'the failover counts as a stall'
[ "$(metric a duet_stalled)" = 0 ]
wait_for 10 '[ "$(listed .healthy)" = true ]' || fail "$(listed .problems)"

echo 'A request waits in the proxy, while the nodes are well'
echo -1 > "$dir/proxy.slow"
wait_for 20 'ctl b switchover' || fail "$(cat "$dir/says")"
echo 'write 0 4k' > "$dir/guest"
wait_for 30 'is_listed "at the proxy, which has to write its state file"' ||
  fail "$(listed .)"
[ "$(node_status a .healthy)" = true ]
[ "$(metric proxy duetproxy_stalled)" = 1 ]
[ "$(http_status proxy healthz)" = 503 ]
health_says proxy 'a request has been waiting for [0-9]+ s'
"${on_host[@]}" "$DUETCTL" monitor > "$dir/says" 2>&1
grep -q "^Subject: .*requests stall" "$dir/mail" || fail "$(cat "$dir/says")"
grep -q 'its state file' "$dir/run/duet-world.json"
echo 0 > "$dir/proxy.slow"
wait_for 10 '[ "$(listed .healthy)" = true ]' || fail "$(listed .problems)"

echo 'A proxy hangs'
kill_nbdkit proxy STOP
is_listed 'the proxy has clients, but does not answer' || fail "$(listed .)"
kill_nbdkit proxy CONT

echo 'Repeated stalls stay visible after the last one'
echo $stall_ms > "$dir/a.slow"
for _ in 1 2 3; do
  nbdsh "$proxy_uri" 'h.pwrite (bytes (4096), 0); h.flush ()'
done
echo 0 > "$dir/a.slow"
wait_insync
is_listed 'stalled repeatedly, the last time for' || fail "$(counted)"
[ "$(metric a duet_stalled) $(metric proxy duetproxy_stalled)" = '1 1' ] ||
  fail "$(counted)"
[ "$(http_status a healthz)" = 503 ]
ctl a status
grep -q '^problem  *requests stall' "$dir/says" || fail "$(cat "$dir/says")"
grep -q '^warning .*check the disks' "$dir/says" || fail "$(cat "$dir/says")"

echo 'A proxy accepts no client, and the node of its host is disabled'
kill "$guest"
wait_for 20 "! grep -q ' 03 .*/$volume.sock' /proc/net/unix"
kill_nbdkit proxy STOP
start_write
wait_grep " 02 .*/$volume.sock" /proc/net/unix
stop_node a
is_listed 'the proxy has clients, but does not answer' || fail "$(listed .)"
install -D /bin/false "$dir/bin/systemctl"
PATH=$dir/bin:$PATH listed '.problems[].kind' > "$dir/says"
[ "$(cat "$dir/says")" = 'requests stall' ] || fail "$(cat "$dir/says")"
kill_nbdkit proxy CONT
