#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Wrong options of the proxy are refused, each with a message that names it.
. "$(dirname "$0")/../lib/functions.sh"

good='nbd://127.0.0.1:1'

# refused TEXT OPTION...: nbdkit must not start, and say TEXT.
refused ()
{
  local text=$1
  shift
  if env "${preload[@]}" timeout 20 "$NBDKIT" -f -U "$dir/x.sock" \
       "$DUETPROXY" "$@" --run true > "$dir/out" 2>&1; then
    fail "accepted: $*"
  fi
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
many=()
for ((i = 0; i < 17; i++)); do many+=("node=$good"); done
refused 'more than 16 times' "${many[@]}"

# State files that are invalid, cannot be written, or are in use.
echo rubbish > "$dir/rubbish"
refused 'not a state file' node=$good state="$dir/rubbish"
[ "$(cat "$dir/rubbish")" = rubbish ] || fail 'a foreign file was overwritten'
refused 'state=' node=$good state="$dir/nowhere/state"
start_nbdkit first -U "$dir/first.sock" "$DUETPROXY" node=$good \
  state="$dir/state"
refused 'another proxy is using it' node=$good state="$dir/state"
stop_nbdkit first

# The stale socket of a killed process is replaced.  Other files are preserved.
for option in "-U $dir/left.sock" "-rU$dir/left.sock" "--unix $dir/left.sock" \
              "--unix=$dir/left.sock"; do
  rm -f "$dir/left.sock"
  /usr/bin/python3 -c 'import socket, sys
socket.socket (socket.AF_UNIX).bind (sys.argv[1])' "$dir/left.sock"
  # shellcheck disable=SC2086
  env "${preload[@]}" timeout 20 "$NBDKIT" -f $option "$DUETPROXY" \
    node=$good --run true || fail "$option: the stale socket was not replaced"
done
echo dear > "$dir/dear"
refused 'in use' -U "$dir/dear" node=$good
if timeout 20 "$BUILD/duetproxy" -U "$dir/dear" node=$good > "$dir/out" 2>&1
then
  fail 'the proxy accepted a plain file as its socket'
fi
grep -q "$dir/dear: this is not a socket: remove it" "$dir/out" ||
  fail "said: $(cat "$dir/out")"
[ "$(cat "$dir/dear")" = dear ] || fail 'a plain file was overwritten'

# Further keys of --dump-plugin.
env "${preload[@]}" "$NBDKIT" --dump-plugin "$DUETPROXY" > "$dir/dump"
for key in duetproxy_protocol=1 duetproxy_nodes_max=16 \
           duetproxy_connections_max=16; do
  grep -qx "$key" "$dir/dump" || fail "no $key in --dump-plugin"
done

# The program's help and its manual have the same options.
"$BUILD/duetproxy" --help | grep -oE -- '--[a-z-]+' | sort -u > "$dir/help"
sed -n '/^=head1 OPTIONS/,/^=head1 SIGNALS/{/^=item/p}' docs/man/duetproxy.pod |
  grep -oE -- '--[a-z-]+' | sort -u > "$dir/manual"
[ "$(wc -l < "$dir/help")" -gt 10 ] || fail 'no options in the help'
diff "$dir/help" "$dir/manual" || fail 'the manual has other options'
