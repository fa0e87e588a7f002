#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# While a unit of duet runs, each package refuses its removal, so that none is
# lost in any order.  Afterwards, all packages can be purged.  duet-nbdkit may
# be removed as soon as it is not needed.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh

make_packages
make_machines alpha
cp "$dir"/duet/build/deb/*.deb "$(root_of alpha)/root"
on_machine alpha bash -c 'dpkg -i ./*.deb'
packages=("$dir"/duet/build/deb/*.deb)
packages=("${packages[@]##*/}")
packages=("${packages[@]%%_*}")

state ()
{
  on_machine alpha dpkg-query -W -f '${Package} ${db:Status-Status}\n' \
    nbdkit "${packages[@]}"
  on_machine alpha systemctl is-active duet-{monitor,verify}.timer
}

# is_refused COMMAND...
is_refused ()
{
  ! on_machine alpha "$@" > "$dir/says" 2>&1 &&
    grep -q 'not removed, because it is in use' "$dir/says" ||
    fail "$*: $(cat "$dir/says")"
  state | diff "$dir/before" - || fail "$* has removed something"
}

on_machine alpha systemctl start duetproxy@disk.socket
state > "$dir/before"
for package in "${packages[@]}"; do
  is_refused dpkg --force-depends --remove "$package"
done
is_refused dpkg --purge "${packages[@]}"
is_refused apt-get remove -y nbdkit

if [[ " ${packages[*]} " = *' duet-nbdkit '* ]]; then
  echo "A newer nbdkit of the system replaces duet's own"
  printf 'node=%s\n' 'alpha 127.0.0.1' 'beta 127.0.0.2' \
    > "$(root_of alpha)/etc/duet/disk.conf"
  printf '%s\n' '#!/bin/sh' 'echo has nbdkit_disconnect' \
    > "$(root_of alpha)/usr/bin/nbdkit"
  on_machine alpha timeout 20 /usr/libexec/duet/duet-start node disk |
    grep nbdkit_disconnect || fail "duet-start uses duet's own nbdkit"
  on_machine alpha dpkg --remove duet-nbdkit
fi

on_machine alpha systemctl stop duetproxy@disk.socket
note=$(root_of alpha)/etc/pve/nodes/alpha/duet-plugin
install -D /dev/null "$note"
on_machine alpha dpkg --purge "${packages[@]}"
! on_machine alpha systemctl is-active duet-monitor.timer || fail 'a timer runs'
[ ! -e "$note" ] || fail 'the cluster still expects the plugin on this host'
