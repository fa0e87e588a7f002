#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Nodes without settings have clients=one; test-snapshot-keep checks the default
# of when-full=.  An upgrade from 0.8 writes the old values into each
# VOLUME.conf that relies on them, and into no other file.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh

CLIENTS='' SIZE=16M

start_node a peer=none
[ "$(node_status a .exclusive)" = true ] || fail 'clients=one is not built in'
stop_node a
start_node a peer=none clients=any
[ "$(node_status a .exclusive)" = false ] || fail 'clients=any has no effect'
stop_node a

# ------------------------------------------------------------- the upgrade

export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha
mkdir "$dir/conf"
cd "$dir/conf" || exit
near=$'node=alpha 127.0.0.1\nnode=beta 127.0.0.2'
printf '%s\n' "$near" clients=any > pair.conf
printf '%s\n' link-port=7101 nbd-port=10810 clients=one > inherits.conf
printf '%s\n' "$near" clients=one when-full=keep-snapshots > chosen.conf
# Other machines reach these NBD ports without a key.
far=('node=alpha 192.0.2.1' 'node=beta 192.0.2.2' clients=one
     when-full=keep-snapshots "tls-psk=$dir/key")
printf '%s\n' "${far[@]}" insecure=no > open.conf
printf '%s\n' "${far[@]}" "nbdkit=--tls-psk=$dir/key" > optional.conf
printf '%s\n' "${far[@]}" "nbd-tls-psk=$dir/key" > closed.conf
echo size=large > broken.conf
printf %s "$near" > "$dir/linked"
chmod 604 "$dir/linked"
[ "$(id -u)" != 0 ] || chown nobody "$dir/linked"
owner=$(stat -c %U "$dir/linked")
ln -s ../linked plain.conf

# upgrade_from VERSION
upgrade_from ()
{
  (exec -a duet-start "$DUETCTL" --after-upgrade "$1") > "$dir/says" 2>&1 ||
    fail "$(cat "$dir/says")"
}

# gets VOLUME WORDS: the command of its node has these settings.
gets ()
{
  local found
  found=$( (exec -a duet-start "$DUETCTL" --print node "$1") |
             grep -oE '(clients|when-full|insecure|--tls)=[a-z-]+' | xargs)
  [ "$found" = "$2" ] || fail "$1 has '$found'"
}

before=$(md5sum ./*.conf)
upgrade_from "$("$DUETCTL" --version | cut -d ' ' -f 2)"
[ "$(md5sum ./*.conf)" = "$before" ] || fail 'a new volume got old defaults'

upgrade_from 0.8.0+20270105.104511
gets plain 'clients=any when-full=drop-snapshots'
gets inherits 'clients=one when-full=drop-snapshots'
safe='clients=one when-full=keep-snapshots'
gets open "$safe insecure=yes"
gets optional "--tls=on $safe insecure=yes"
for part in plain.conf inherits.conf clients=any broken.conf:1 'WARNING: open'
do
  grep -qF "$part" "$dir/says" || fail "no $part in: $(cat "$dir/says")"
done
[ -L plain.conf ] && [ "$(stat -Lc %a%U plain.conf)" = "604$owner" ] ||
  fail 'the link, the mode or the owner is lost'
grep -E 'pair|chosen|closed|broken' <<< "$before" | md5sum -c --quiet

before=$(md5sum ./*.conf)
upgrade_from 0.1.0
[ "$(md5sum ./*.conf)" = "$before" ] || fail 'the lines were added twice'
