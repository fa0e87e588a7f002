#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A proxy that was started from VOLUME.conf reads the file again on a reload,
# while its clients stay connected.  If the new settings are wrong, the reload
# fails with a message, and the proxy keeps running.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
[ -z "$SAN" ] || skip 'duet-start does not preload the sanitizer runtime'

# configure ADDRESS [LINE...]: writes disk.conf, with the node at ADDRESS.
configure ()
{
  printf '%s\n' "node=alpha $1" "nbd-port=${nbd_port[a]}" size="$SIZE" \
    proxy-state="$dir/proxy.state" "${@:2}" > "$dir/conf/disk.conf"
}

start_at ()
{
  start_node a --ip-addr="$1" peer=none listen=127.0.0.1:"${link_port[a]}"
}

reload ()
{
  "$BUILD/duetproxy" --reload="${pid[proxy]}" 2> "$dir/says"
}

# refused TEXT: a reload fails and says TEXT, as does the log.
refused ()
{
  ! reload || fail "the reload succeeded, expected: $1"
  grep -qF -- "$1" "$dir/says" || fail "$(cat "$dir/says")"
  wait_grep -F -- "$1" "$dir/proxy.log" || fail "not in the log: $1"
  nbdsh "$proxy_uri" 'h.pread (1, 0)'
}

mkdir "$dir/conf" "$dir/bin"
ln -s "$DUETCTL" "$dir/bin/duet-start"
ln -s "$BUILD/duetproxy" "$dir/bin/duetproxy"
configure 127.0.0.1
start_at 127.0.0.1

# Start the proxy as systemd does, with the socket as file descriptor 3.
env DUET_CONF_DIR="$dir/conf" PATH="$dir/bin:$PATH" /usr/bin/python3 -c "
import os, socket
s = socket.socket (socket.AF_UNIX)
s.bind ('$dir/proxy.sock')
s.listen (16)
os.dup2 (s.fileno (), 3)
os.set_inheritable (3, True)
os.environ.update (LISTEN_FDS='1', LISTEN_PID=str (os.getpid ()))
os.execvp ('duet-start', ['duet-start', 'proxy', 'disk'])" \
  > "$dir/proxy.log" 2>&1 &
pid[proxy]=$!
wait_for 20 "[ -S '$dir/proxy.sock' ]"

nbdsh "$proxy_uri" "
h.pwrite (b'1' * 4096, 0)
h.flush ()
open ('$dir/first', 'w').close ()
while not os.path.exists ('$dir/moved'):
    time.sleep (0.01)
h.pwrite (b'2' * 4096, 4096)
assert h.pread (8192, 0) == b'1' * 4096 + b'2' * 4096" &
client=$!
tracked+=("$client")
wait_for 20 "[ -e '$dir/first' ]" || fail "$(cat "$dir/proxy.log")"

configure 127.0.0.1 proxy-connections=99
refused "disk.conf:5: proxy-connections=99: must be 1 to 16"
configure 127.0.0.1 proxy-state="$dir/none/state"
refused 'disk.conf:5: proxy-state='
configure 127.0.0.1
sed -i "s|^proxy-state=.*|proxy-state=$dir/none/state|" "$dir/conf/disk.conf"
refused "$dir/none/state"
rm "$dir/conf/disk.conf"
refused "$dir/conf/disk.conf"

# The node's machine has a new address.
stop_node a
start_at 127.0.0.2
configure 127.0.0.2 proxy-connections=3
reload || fail "$(cat "$dir/says")"
touch "$dir/moved"
wait "$client" || fail 'the client saw an error'
tr '\0' ' ' < "/proc/${pid[proxy]}/cmdline" > "$dir/command"
grep -q "node=nbd://127.0.0.2:.* connections=3" "$dir/command" ||
  fail "$(cat "$dir/command")"

# If the HTTP port is in use, the reload fails, but clients are still served.
configure 127.0.0.2 proxy-http="127.0.0.2:${nbd_port[a]}"
refused 'but not http='
configure 127.0.0.2
reload || fail "$(cat "$dir/says")"

status=0
"$BUILD/duetproxy" --reload=$$ 2> "$dir/says" || status=$?
[ "$status" = 1 ] || fail "status $status for a process that is no proxy"
stop_nbdkit proxy
