#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Wrong options of the proxy are refused, each with a message that names it.
. "$(dirname "$0")/../lib/functions.sh"

good='nbd://127.0.0.1:1'

# refused TEXT OPTION...: the proxy must not start, and say TEXT.
refused ()
{
  local text=$1 status=0
  shift
  timeout 20 "$DUETPROXY" -f -U "$dir/x.sock" "$@" > "$dir/out" 2>&1 ||
    status=$?
  [ $status = 1 ] || fail "status $status for: $*"
  grep -qF -- "$text" "$dir/out" || {
    cat "$dir/out"
    fail "no '$text' for: $*"
  }
}

refused 'node= is missing'
refused 'must begin with nbd://' node=http://host
refused 'names no host' node=nbd://
refused 'names no host' node=nbd:///
refused 'must not name an export' node=nbd://host/disk
refused 'must not name an export' 'node=nbd+unix:///disk?socket=/tmp/x'
refused 'names no socket' node=nbd+unix:///
refused 'absolute path' 'node=nbd+unix:///?socket=x.sock'
refused 'must be 1 to 16' node=$good connections=0
refused 'must be 1 to 16' node=$good connections=17
refused 'connections' node=$good connections=many
refused 'must be 10 to 3600000' node=$good timeout=9
refused 'must be 10 to 3600000' node=$good timeout=3600001
refused 'timeout' node=$good timeout=-1
refused 'give-up' node=$good give-up=-1
refused "unknown parameter 'colour'" node=$good colour=blue
for bad in 127.0.0.1 127.0.0.1:0 ''; do
  refused "http=$bad: " node=$good http="$bad"
done
refused 'http-expose=yes needs http=' node=$good http-expose=yes
for address in 0.0.0.0:1 '[::]:1'; do
  refused "http=$address: this is not a loopback address" node=$good \
    http="$address"
done
many=()
for ((i = 0; i < 17; i++)); do many+=("node=$good"); done
refused 'more than 16 times' "${many[@]}"

# State files that are invalid, cannot be written, or are in use.
echo rubbish > "$dir/rubbish"
refused 'not a state file' node=$good state="$dir/rubbish"
[ "$(cat "$dir/rubbish")" = rubbish ] || fail 'a foreign file was overwritten'
refused 'state=' node=$good state="$dir/nowhere/state"
start_duetproxy first -U "$dir/first.sock" node=$good state="$dir/state"
refused 'another proxy is using it' node=$good state="$dir/state"
stop_nbdkit first

# The stale socket of a killed process is replaced.  Other files are preserved.
/usr/bin/python3 -c 'import socket, sys
socket.socket (socket.AF_UNIX).bind (sys.argv[1])' "$dir/left.sock"
start_duetproxy left -U "$dir/left.sock" node=$good
stop_nbdkit left
echo dear > "$dir/dear"
refused "$dir/dear: this is not a socket: remove it" -U "$dir/dear" node=$good
[ "$(cat "$dir/dear")" = dear ] || fail 'a plain file was overwritten'

# The program's help and its manual have the same options.
"$DUETPROXY" --help | grep -q '^http-expose=yes|no ' ||
  fail 'no parameters in the help'
"$DUETPROXY" --help | grep -oE -- '--[a-z-]+' | sort -u > "$dir/help"
sed -n '/^=head1 OPTIONS/,/^=head1 PARAMETERS/{/^=item/p}' \
  docs/man/duetproxy.pod | grep -oE -- '--[a-z-]+' | sort -u > "$dir/manual"
[ "$(wc -l < "$dir/help")" -gt 10 ] || fail 'no options in the help'
diff "$dir/help" "$dir/manual" || fail 'the manual has other options'
