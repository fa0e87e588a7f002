#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With primary=holder, the node on the holder's host becomes primary: after the
# writer has moved, and after that node was resynced.  Each time, there is one
# switchover, and the writer sees no error.  A reader on the other host does not
# move the primary.  An operator's switchover is final, and commands that
# coincide with an automatic switchover succeed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/holder-functions.sh

require_command qemu-io

DELAY_MS=100

uri_at () { echo "nbd+unix:///?socket=$(root_of "$1")/run/duetproxy/vm.sock"; }
status_at () { on_machine "$1" duetctl status vm --json | jq -r "$2"; }
epoch () { status_at alpha .generation.epoch; }
must () { duetctl_at "$@" || fail "$*: $(cat "$dir/says")"; }

primary_is ()
{
  wait_for 60 "[ \"\$(status_at $1 '[.state, .serving] | join(\" \")')\" = \
    'primary true' ]" || fail "$1: $(on_machine "$1" duetctl status vm)"
}

# start_client HOST read|write: the client repeats its request until end_client.
declare -A client
start_client ()
{
  rm -f "$dir/$1.stop"
  while [ -d "$dir" ] && ! [ -e "$dir/$1.stop" ]; do
    echo "$2 0 4k"
    sleep 0.05
  done | qemu-io -f raw "$(uri_at "$1")" > "$dir/$1.io" 2>&1 &
  client[$1]=$!
}

end_client ()
{
  touch "$dir/$1.stop"
  wait "${client[$1]}" || fail "the client on $1: $(tail "$dir/$1.io")"
  grep -q '4096/4096' "$dir/$1.io" || fail "no request on $1 has succeeded"
}

# stays: no switchover happens in twenty times the delay.
stays ()
{
  local before
  before=$(epoch)
  sleep $((20 * DELAY_MS / 1000))
  [ "$(epoch)" = "$before" ] || fail "$(on_machine alpha duetctl events vm)"
}

start_hosts primary=holder primary-delay=$DELAY_MS dead=5s proxy-timeout=5s
must alpha create vm 8M --peer-via=ssh
start_client alpha write
holder_is alpha
primary_is alpha

start_client beta read
stays
end_client beta
end_client alpha

before=$(epoch)
start_client beta write
primary_is beta
stays
[ "$(epoch)" = $((before + 1)) ] || fail 'there was more than one switchover'

# The command is final on whichever node it runs.
must beta switchover vm --to=alpha
stays
primary_is alpha
must alpha switchover vm --to=beta
must alpha switchover vm --to=alpha
stays
primary_is alpha

on_machine beta systemctl stop duet@vm
must alpha wait solo vm --timeout 60
on_machine beta systemctl start duet@vm
primary_is beta
end_client beta

# Each "take" causes a switchover, at another moment of the commands.
size=8
for name in alpha beta $(short_or_long "" "alpha beta alpha beta"); do
  must "$name" take vm
  must alpha snapshot create "a$size" vm
  must beta snapshot create "b$size" vm
  must "$name" switchover vm --to=this
  must "$name" resize $((++size))M vm
done
wait_healthy
same_data
