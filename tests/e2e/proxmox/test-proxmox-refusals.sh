#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A refusal of duet-proxmox changes nothing on any host of the cluster.  A setup
# asks one question, logs in once on each host, and reports what it waits for.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/proxmox-functions.sh

require_command dpkg-deb apt-get
start_three_hosts

# A package in place of duet's, whose files the hosts have already.
mkdir -p "$dir/package/DEBIAN"
printf '%s\n' 'Package: duet-test' 'Version: 1' 'Architecture: all' \
  'Maintainer: none' 'Description: none' > "$dir/package/DEBIAN/control"
dpkg-deb -b "$dir/package" "$(root_of alpha)/root/test.deb"
cp "$(root_of alpha)/root/test.deb" "$(root_of gamma)/root"

state ()
{
  local name
  find "$pve" -type f ! -path '*/priv/host-*' -exec md5sum {} + | sort
  for name in alpha beta gamma; do
    on_machine "$name" bash -c 'dpkg-query -W duet-test 2> /dev/null
      find /etc/duet .ssh -type f -size +0 -exec md5sum {} + | sort'
  done
}

# is_refused PART NAME ARGUMENT...
is_refused ()
{
  state > "$dir/before"
  ! proxmox_at "${@:2}" && grep -q -e "$1" "$dir/says" ||
    fail "${*:2}: $(cat "$dir/says")"
  state | diff "$dir/before" - || fail "${*:2} has changed something"
}

logins_on ()
{
  on_machine "$1" journalctl --sync
  journal_of "$1" | grep -c 'Accepted publickey' || true
}

is_refused 'nothing was changed' alpha setup test.deb
is_refused 'no address in 10.9' alpha setup --yes --network=10.9.0.0/24 test.deb
is_refused 'a name begins with a letter' alpha setup --yes --storage=1 test.deb
is_refused 'mounted at /srv on alpha' alpha setup --yes --storage=slow \
  --folder=/srv test.deb

# dpkg is locked, and a second setup begins on the other host.
on_machine alpha systemd-run --quiet --unit=locker /usr/bin/python3 -c '
import fcntl, signal
lock = open("/var/lib/dpkg/lock-frontend", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
open("/run/locked", "w")
signal.pause()'
wait_for 20 "[ -e $(root_of alpha)/run/locked ]"
on_machine alpha bash -c 'echo y | duet-proxmox setup test.deb' \
  > "$dir/first" 2>&1 &
first=$!
wait_grep 'Waiting for .*lock.*python3' "$dir/first" ||
  fail "$(cat "$dir/first")"
proxmox_at beta setup --yes &
second=$!
wait_grep 'Waiting for another duet-proxmox' "$dir/says" ||
  fail "$(cat "$dir/says")"
on_machine alpha systemctl stop locker
wait $first || fail "$(cat "$dir/first")"
wait $second || fail "$(cat "$dir/says")"
cat "$dir/first"
[ "$(grep -c 'Continue?' "$dir/first")" = 1 ] || fail 'not one question'
[ "$(grep -c '^duet:' "$pve/storage.cfg")" = 1 ] || fail 'not one storage'
cmp {"$(root_of alpha)","$(root_of beta)"}/etc/duet/pair.psk
on_machine alpha dpkg --purge duet-test

# Another package lies beside duet's.
on_machine alpha bash -ec 'mkdir files; cp test.deb files
  cp /usr/sbin/duet-proxmox files
  files/duet-proxmox setup --yes --witness=none' > "$dir/says" 2>&1 ||
  fail "$(cat "$dir/says")"
! on_machine alpha dpkg-query -W duet-test || fail 'a foreign package'
does alpha alloc_image duet conf 100 raw undef 4096

# gamma joins, and the setup runs there by mistake.
cluster_has alpha beta gamma
is_refused 'setup --add=gamma' gamma setup --yes test.deb
is_refused 'alpha belongs to a pair' gamma setup --yes --peer=alpha test.deb
is_refused 'alpha belongs to a pair' gamma setup --yes --peer=alpha \
  --storage=other test.deb
is_refused 'still connected' alpha setup --yes --peer=gamma test.deb
is_refused 'not in a pair with that one' alpha remove --yes --peer=gamma
is_refused 'still has volumes' alpha remove --yes
# duetctl refuses only after the firewall was opened.
ip -n "$net-alpha" addr add 198.51.100.1/32 dev eth0
ip -n "$net-beta" addr add 198.51.100.2/32 dev eth0
is_refused 'cannot be reached at 198' alpha setup --yes \
  --network=198.51.100.0/24

# With a second login on beta, duetctl tests the key that it has installed.
before=("$(logins_on beta)" "$(logins_on gamma)")
proxmox_at alpha setup --yes || fail "$(cat "$dir/says")"
after=("$(logins_on beta)" "$(logins_on gamma)")
((after[0] <= before[0] + 2 && after[1] == before[1] + 1)) ||
  fail "the logins have grown from ${before[*]} to ${after[*]}"
! on_machine alpha sh -c 'ls /run/duet-proxmox-*' || fail 'a login stays open'

# beta has lost its files.  It must not take the storage into a new pair.
on_machine beta bash -c 'systemctl stop "duet@*"; rm -r /etc/duet/*'
is_refused 'run the setup on alpha' beta setup --yes --peer=gamma
is_refused 'Run this command on alpha' beta remove --yes
