#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Snapshots can be read at the proxy's socket: they are in the list of exports.
# A client goes on reading if its node dies, and if the proxy is upgraded.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

LOCAL=${LOCAL:+with-port} # the proxy reads snapshots

require_command qemu-img qemu-nbd nbdinfo nbdcopy
SIZE=48M
name=a.b:c_d+e@f-g # all characters that a name may have

snapshot_uri ()
{
  echo "nbd+unix:///snapshot/$1?socket=$dir/proxy.sock"
}

# Read the snapshot by small requests, many at a time, and compare it.
read_slowly ()
{
  nbdsh "$(snapshot_uri "$name")" "
held = open('$dir/old.raw', 'rb').read()
assert h.is_read_only() and h.get_size() == len(held)
done = 0
while done < 3 or not os.path.exists('$dir/enough'):
    for at in range(0, len(held), 16 << 16):
        parts = [(p, nbd.Buffer(1 << 16)) for p in
                 range(at, min(at + (16 << 16), len(held)), 1 << 16)]
        cookies = [h.aio_pread(buffer, p) for p, buffer in parts]
        for cookie in cookies:
            while not h.aio_command_completed(cookie):
                h.poll(-1)
        for p, buffer in parts:
            assert buffer.to_bytearray() == held[p:p + (1 << 16)], p
        open('$dir/reads', 'w').close()
    done += 1"
}

try_proxy ()
{
  rm -f "$dir/enough"
  start_proxy
  nbdinfo --list "$proxy_uri" > "$dir/list"
  grep -q "^export=\"snapshot/$name\":" "$dir/list" || fail "$(cat "$dir/list")"
  grep -q '^export="":' "$dir/list" || fail "$(cat "$dir/list")"
  ! grep -q released "$dir/list" || fail 'a released snapshot is listed'
  qemu-img info "$(snapshot_uri "$name")" | grep -q '48 MiB' ||
    fail 'qemu-img info shows the wrong size'
  nbdcopy "$(snapshot_uri "$name")" "$dir/copy.raw"
  cmp "$dir/copy.raw" "$dir/old.raw"

  # A snapshot is read-only.  An unknown snapshot name does not open the volume.
  ! nbdsh "$(snapshot_uri "$name")" 'h.set_strict_mode(0); h.pwrite(b"x", 0)' \
    2> /dev/null || fail 'a snapshot was written'
  ! qemu-img info "$(snapshot_uri none)" > "$dir/says" 2>&1 ||
    fail 'a snapshot that does not exist was opened'
  grep -q 'no readable snapshot "none"' "$dir/says" || fail "$(cat "$dir/says")"
  wait_grep 'none' "$dir/proxy.log" ||
    fail 'the log does not name the missing snapshot'
  ! nbdinfo "$(snapshot_uri "$(printf %300s "" | tr ' ' x)")" 2> /dev/null ||
    fail 'a snapshot that does not exist was opened'

  # duetctl backup needs no more than the socket, also for an increment.
  rm -f "$dir"/*.qcow2
  ctl a backup old "$dir/old.qcow2" --from="$proxy_uri" ||
    fail "$(cat "$dir/says")"
  ctl a backup "$name" "$dir/$name.qcow2" --since=old --from="$proxy_uri" ||
    fail "$(cat "$dir/says")"
  qemu-img compare -f qcow2 -F raw "$dir/$name.qcow2" "$dir/old.raw"

  read_slowly &
  reader=$!
  tracked+=("$reader")
  wait_for 20 "[ -e '$dir/reads' ]" || fail 'nothing is read'
  "$BUILD/duetproxy" --reload="${pid[proxy]}" || fail 'the reload failed'
  for victim in a b $(short_or_long "" a); do
    rm -f "$dir/reads"
    wait_for 20 "[ -e '$dir/reads' ]" || fail "nothing is read with $victim"
    kill_node "$victim"
    rm -f "$dir/reads"
    wait_for 20 "[ -e '$dir/reads' ]" || fail "nothing is read without $victim"
    nbdcopy "$(snapshot_uri "$name")" "$dir/copy.raw" # one node is away
    cmp "$dir/copy.raw" "$dir/old.raw"
    start_node "$victim"
    wait_insync
  done
  touch "$dir/enough"
  wait "$reader"
  stop_nbdkit proxy
}

start_node a
start_node b
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(8 << 20), 4096)'
wait_insync
ctl a snapshot create old || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(8 << 20), (16 << 20) + 5)'
nbdcopy "$(node_uri a)" "$dir/old.raw"
ctl a snapshot create "$name" || fail "$(cat "$dir/says")"
ctl a snapshot create released || fail "$(cat "$dir/says")"
ctl a snapshot release released || fail "$(cat "$dir/says")"
nbdsh "$(node_uri a)" 'h.pwrite(os.urandom(8 << 20), 8 << 20)'
try_proxy

# If no node answers, reads fail after give-up=.  The first read is in flight,
# and the second one waits for a connection.
start_proxy give-up=3
nbdsh "$(snapshot_uri "$name")" "
open('$dir/connected', 'w').close()
while not os.path.exists('$dir/stopped'):
    time.sleep(0.01)
for _ in range(2):
    try:
        h.pread(512, 0)
        sys.exit('a stopped node has answered')
    except nbd.Error as error:
        assert error.errno == 'EIO', error" &
reader=$!
tracked+=("$reader")
wait_for 20 '[ -e "$dir/connected" ]' || fail 'the client does not connect'
kill_nbdkit a STOP
kill_nbdkit b STOP
touch "$dir/stopped"
wait "$reader" || fail 'give-up= is ignored'
kill -CONT "${pid[a]}" "${pid[b]}"
