#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No package is replaced while a node or a proxy shows a release before
# 0.8.  After the command in the message, the upgrade succeeds.  A command for
# both hosts refuses such a host.  The old programs are those of this build,
# with another version in their files.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/mirror-functions.sh

# disguise HOST PROGRAM: the installed PROGRAM shows the release 0.7.
disguise ()
{
  local version
  version=$(cat "$BUILD/version")
  on_machine "$1" bash -ec "sed -i.new 's/$version/0.7.0+${version#*+}/' $2"
}

# undisguise HOST PROGRAM: its processes keep the old file.
undisguise ()
{
  on_machine "$1" bash -ec "file=\$(echo $2); mv \$file.new \$file"
}

install_at ()
{
  on_machine "$1" bash -c 'dpkg -i ./*.deb' > "$dir/says" 2>&1
}

# is_refused HOST UNIT
is_refused ()
{
  local inodes=(stat -c %i /usr/bin/duet{ctl,proxy}) before
  before=$(on_machine "$1" "${inodes[@]}")
  ! install_at "$1" || fail "$1 was upgraded beside $2"
  says "^duet:   $2\$"
  [ "$(on_machine "$1" "${inodes[@]}")" = "$before" ] ||
    fail 'a program was replaced'
  ! on_machine "$1" dpkg-query -W -f '${db:Status-Status}\n' \
    nbdkit-plugin-duet duet-tools | grep -vx installed ||
    fail 'a package is broken'
}

plugin='/usr/lib/*/nbdkit/plugins/nbdkit-duet-plugin.so'
make_packages
make_machines alpha beta
for name in alpha beta; do
  cp "$dir"/duet/build/deb/*{nbdkit,tools}*.deb "$(root_of $name)/root"
  install_at $name || fail "$(cat "$dir/says")"
done
succeeds alpha setup root@beta --yes
succeeds alpha create vm 4M

echo 'A proxy was not reloaded'
on_machine alpha systemctl stop duetproxy@vm.service
disguise alpha /usr/bin/duetproxy
io alpha vm 'write -P 1 0 1M'
undisguise alpha /usr/bin/duetproxy
is_refused alpha duetproxy@vm.service
on_machine alpha systemctl reload duetproxy@vm.service
install_at alpha || fail "$(cat "$dir/says")"

echo 'The other host has an old duetctl'
disguise beta /usr/bin/duetctl
refused_at 1 'beta has a release of duet before 0.8' alpha create other 4M
no_trace_of other
undisguise beta /usr/bin/duetctl

echo 'A node was not restarted'
disguise beta "$plugin"
on_machine beta systemctl restart duet@vm
undisguise beta "$plugin"
is_refused beta duet@vm.service
stop=$(grep -om 1 'systemctl stop .*' "$dir/says")
grep -qF "$stop" docs/NEWS.md || fail "NEWS.md lacks: $stop"
for name in alpha beta; do
  on_machine $name bash -ec "$stop"
done
for name in alpha beta; do
  install_at $name || fail "$(cat "$dir/says")"
  on_machine $name systemctl start duet@vm duetproxy@vm.socket
done
io alpha vm 'read -P 1 0 1M'
