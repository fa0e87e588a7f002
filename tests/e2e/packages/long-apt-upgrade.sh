#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two hosts install release 0.8 from a signed repository, and become a pair.
# The commands of docs/install.md upgrade one host after the other.  A client
# keeps its connection meanwhile, and loses no write.  A volume that was set up
# by hand, with an open NBD port, restarts with its old defaults.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/writer-functions.sh
. tests/e2e/lib/setup-functions.sh
. tests/e2e/lib/release-functions.sh
. tests/e2e/lib/repository-functions.sh

# runs NAME COMMANDS
runs ()
{
  on_machine "$1" bash -e -c "$2" > "$dir/says" 2>&1 ||
    fail "$1: $2: $(cat "$dir/says")"
  cat "$dir/says"
}

# publish_for_hosts PACKAGES: adds them to the repository, and copies that.
publish_for_hosts ()
{
  local name
  publish PACKAGES="$suite=$1" || fail "$(cat "$dir/says")"
  for name in alpha beta; do
    upload "$name"
  done
}

# has_version NAME VERSION: do the packages and all nodes of the host have it?
has_version ()
{
  runs "$1" "dpkg-query -W -f '\${Version}\n' duet-tools nbdkit-plugin-duet
    for volume in vm idle hand; do
      duetctl status \$volume --json | jq -r .version
    done"
  [ "$(sort -u "$dir/says")" = "$2" ] || fail "$1 does not run $2"
}

# Prints the inode of the program that alpha's proxy runs.
proxy_program ()
{
  on_machine alpha sh -c \
    'stat -Lc %i "/proc/$(systemctl show -P MainPID duetproxy@vm.service)/exe"'
}

build_older_packages 0.8
make_packages
make_machines alpha beta
reset_logins
old=$(cat "$older/version") new=$(cat "$BUILD/version")

publish_for_hosts "$older/deb"
for name in alpha beta; do
  runs $name "$(upgrading_commands 'Install with apt')"
done
runs alpha 'duetctl setup beta --yes
  duetctl create vm 64M
  duetctl create idle 16M'
for name in alpha beta; do
  runs $name 'printf "%s\n" "node=alpha 192.0.2.1" "node=beta 192.0.2.2" \
      size=16M link-port=7300 nbd-port=11300 tls-psk=/etc/duet/pair.psk \
      > /etc/duet/hand.conf
    systemctl enable --now duet@hand'
done
runs alpha 'duetctl wait insync hand --timeout=60'
uri="nbd+unix:///?socket=$(root_of alpha)/run/duetproxy/vm.sock"
start_paced_writer "$uri" connections=1 depth=4
wait_written 100
old_proxy=$(proxy_program)

publish_for_hosts "$dir/duet/build/deb"
for name in alpha beta; do
  has_version $name "$old"
  runs $name "$(upgrading_commands 'Upgrade the hosts')"
  grep -q 'WARNING: hand has an NBD port' "$dir/says" ||
    fail "$name: the upgrade does not warn"
  ! grep -E '(vm|idle).conf' "$dir/says" || fail 'a file of the setup changed'
  has_version $name "$new"
  wait_written 100
done
[ "$(proxy_program)" != "$old_proxy" ] || fail 'the old proxy still runs'

runs beta 'duetctl wait insync hand --timeout=60
  duetctl status hand --json | jq -e ".exclusive == false"
  nbdinfo --list nbd://192.0.2.1:11300 || nbdinfo --list nbd://192.0.2.2:11300'

stop_writer
runs alpha 'duetctl wait insync vm --timeout=60'
verify "$uri"
cmp "$hosts_dir"/{alpha,beta}/disk/vm.img
