#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# A guest with ext4 and a database runs on a volume with write-back=yes for
# DURATION seconds.  Processes are killed, the other host loses its power, and
# the guest is snapshotted and migrated.  It gets no error and loses nothing.
# Then its own host loses its power, and each flushed write is there.
#
# Each host is a node on a disk that forgets unsynced data, and a proxy.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/kernel-functions.sh
. tests/e2e/lib/http-functions.sh

require_command qemu-img e2fsck socat curl

RANDOM=${SEED:-1}
SIZE=$(stat -c %s "$GUEST/root.img")
CLIENTS=one LOCAL=with-port
declare -A ring=() struck=()
here=a there=b

start () { start_lossy_node "$1" write-back=yes; }

start_proxy_on ()
{
  start_proxy_to "proxy-$1" "$(proxied_uri "$1")" \
    "$(node_uri "$(peer_of "$1")")" -- \
    state="$dir/$1.state" timeout=$silence_ms "$(http_of "$1")"
}

# Waits until the guest's writes get early answers again.
await_grant ()
{
  wait_for 60 '[ "$(http_get $here status.json | jq .write_back)" = true ]' ||
    fail "no grant: $(http_get $here status.json)"
  [ -n "${ring[$here]:-}" ] && return
  ring[$here]=$(grep -om 1 '/dev/shm/duetproxy-.*' \
                  "/proc/${pid[proxy-$here]}/maps")
  at_exit "rm -f ${ring[$here]}"
}

cut_host ()
{
  kill_nbdkit "proxy-$1" STOP
  cut_power "$1"
  kill_nbdkit "proxy-$1"
  rm -f "${ring[$1]:-}"
}

# boot_on HOST [ARG...]: starts QEMU, to boot or to receive a migration.
boot_on ()
{
  root_disk=(-blockdev "driver=nbd,node-name=root,server.type=unix,\
server.path=$dir/proxy-$1.sock,reconnect-delay=60,discard=unmap"
             -device 'virtio-blk-pci,drive=root')
  boot_guest -monitor "unix:$dir/monitor.$1,server=on,wait=off" "${@:2}"
}

monitor ()
{
  echo "$2" | socat - "unix-connect:$dir/monitor.$1"
}

# strike_processes: kills some of the guest's proxy and the nodes at once.
strike_processes ()
{
  local choice=$((1 + RANDOM % 7)) name victims=()
  ((choice & 1)) && victims+=("proxy-$here")
  ((choice & 2)) && victims+=("$here")
  ((choice & 4)) && victims+=("$there")
  echo "kill ${victims[*]}"
  for name in "${victims[@]}"; do
    kill -KILL "${pid[$name]}"
  done
  for name in "${victims[@]}"; do
    wait_nbdkit "$name" || true
    if [[ $name = proxy-* ]]; then start_proxy_on $here; else start "$name"; fi
  done
}

strike_other_host ()
{
  cut_host $there
  in_guest longest_pause
  start $there
  start_proxy_on $there
}

strike_snapshot ()
{
  ctl $there snapshot create now || fail "$(cat "$dir/says")"
  snapshot_is_ext4 now
  wait_for 20 'ctl $there snapshot delete now' || fail "$(cat "$dir/says")"
}

strike_migration ()
{
  local old=$qemu
  [[ $(send_claim "$(proxy_uri_of proxy-$there)" incoming) == *state=done* ]]
  rm -f "$dir/migrate.sock"
  incoming=1 boot_on $there -incoming "unix:$dir/migrate.sock"
  wait_for 20 '[ -S "$dir/migrate.sock" ]' || fail "$(cat "$dir/qemu.log")"
  monitor $here "migrate -d unix:$dir/migrate.sock" > /dev/null
  wait_for 120 "monitor $here 'info migrate' |
                  grep -E 'status: (completed|failed)' > /dev/null"
  said=$(monitor $here 'info migrate')
  [[ $said == *'status: completed'* ]] || fail "the migration failed: $said"
  monitor $here quit > /dev/null || true
  wait_for 20 "! is_alive $old" || fail 'the old QEMU does not end'
  here=$there there=$(peer_of $there)
  in_guest longest_pause
  ctl $here switchover --to=this || fail "$(cat "$dir/says")"
}

for name in a b; do
  start $name
  start_proxy_on $name
done
wait_insync
qemu-img convert -n -f raw -O raw "$GUEST/root.img" "$(proxy_uri_of proxy-a)"
guest_words=rw
boot_on a
in_guest 'mkdir /work'
start_work /work

kinds=(processes other_host processes snapshot processes migration)
end=$((SECONDS + ${DURATION:-120}))
for ((round = 0; round < ${#kinds[@]} || SECONDS < end; round++)); do
  kind=${kinds[round % ${#kinds[@]}]}
  wait_insync 60
  await_grant
  sleep "0.$((RANDOM % 10))"
  "strike_$kind"
  in_guest longest_pause
  echo "$kind: the longest pause was $said ms"
  struck[$kind]=$((${struck[$kind]:-0} + 1))
done
end_work
in_guest 'all_sums_are_right /work'
in_guest 'database_is_whole /work/db'
in_guest kernel_is_content
for kind in "${!struck[@]}"; do
  echo "$kind: ${struck[$kind]} times"
done
echo "proxies that found unflushed writes: $(cat "$dir"/proxy-?.log |
  grep -c "of the proxy's last process")"

# The guest counts each transaction in its memory, after the commit.
wait_insync 60
await_grant
in_guest 'sqlite3 /work/last "CREATE TABLE t (n INTEGER PRIMARY KEY)"'
commit='sqlite3 /work/last "PRAGMA synchronous=3; INSERT INTO t VALUES ($n)"'
start_in_guest last \
  "n=1; while $commit; do echo \$n >> /run/committed; n=\$((n + 1)); done"
in_guest 'wait_until 60 "grep -x 20 /run/committed"'
in_guest 'tail -n 1 /run/committed'
committed=$said
kill -STOP "$qemu"
cut_host $here
kill -KILL "$qemu"
[[ $(send_claim "$(proxy_uri_of proxy-$there)" fence) == *state=done* ]]
boot_on $there
in_guest 'all_sums_are_right /work'
in_guest 'database_is_whole /work/db'
in_guest "sqlite3 /work/last 'SELECT count(*) FROM t WHERE n <= $committed'"
[ "$said" = "$committed" ] || fail "$said of $committed commits are there"
in_guest 'mount -o remount,ro /'
stop_guest
e2fsck -fn "$dir/$there.img" > "$dir/e2fsck.log" 2>&1 ||
  fail "$(cat "$dir/e2fsck.log")"
