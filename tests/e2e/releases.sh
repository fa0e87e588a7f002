#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
#
# releases.sh SUITE...: duet can be installed, upgraded and removed on plain
# installations of these Debian releases.  `make check-releases` runs this
# script.  It needs root and network access.  It takes hours, or minutes with
# CHECK=no.
#
# For each SUITE, fresh.sh first runs all tests on a fresh installation.  Then
# debootstrap creates a root file system below build-deps/releases, and the
# README's first commands build the packages in it.  Three machines boot from
# copies of it, with systemd.  The script prints a line for each step: install
# release 0.8, upgrade under load, refuse removal while in use, purge,
# reinstall with another UID for the service user, and `make install` with the
# checkout moved away.  Finally boot.sh boots a machine with its own kernel.
. "$(dirname "$0")/lib/functions.sh"
. tests/e2e/lib/guide-functions.sh
. tests/e2e/lib/release-functions.sh

previous=$(release_commit 0.8)
mirror=${MIRROR:-http://deb.debian.org/debian}
cache=$PWD/build-deps/releases
repository=$(git rev-parse --path-format=absolute --git-common-dir)

require_root
require_command debootstrap systemd-nspawn git ip nft

say ()
{
  echo "$suite: $*"
}

# ---------------------------------------------------------------- the root

# in_root COMMAND: runs COMMAND in the root file system, with this machine's
# network and without systemd.
in_root ()
{
  systemd-nspawn -q -D "$cache/$suite" --register=no --console=pipe \
    "${keep_unit[@]}" --bind-ro="$repository:/repository" \
    --setenv=DEBIAN_FRONTEND=noninteractive \
    bash -e -c "$1" < /dev/null > "$dir/root.out" 2>&1 ||
    fail "$suite: $1: $(tail -n 30 "$dir/root.out")"
}

# If this machine runs no systemd, containers cannot get their own scope unit.
keep_unit=()
[ -d /run/systemd/system ] || keep_unit=(--keep-unit)

make_root ()
{
  [ -e "$cache/$suite.complete" ] || {
    mkdir -p "$cache"
    rm -rf "${cache:?}/$suite"
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus \
      "$suite" "$cache/$suite" "$mirror" > "$dir/root.out" 2>&1 ||
      fail "$suite: $(tail "$dir/root.out")"
    touch "$cache/$suite.complete"
  }
  in_root 'apt-get -q update; apt-get install -y -q git make'
  tests/tools/lend-gcc.sh "$cache/$suite"
  say 'a bare system, git, make and GCC'
  in_root "rm -rf /root/*
    git config --global --add safe.directory '*'
    git clone -q file:///repository /root/duet
    cd /root/duet && git checkout -q $(git rev-parse HEAD)
    make deb"
  say "make deb: $(cd "$cache/$suite/root/duet/build/deb" && echo *.deb)"
  in_root "git clone -q file:///repository /root/previous
    cd /root/previous && git checkout -q $previous
    PATH=/usr/bin:\$PATH DEB_BUILD_OPTIONS='noopt noautodbgsym' make deb-built"
  say 'packages of 0.8'
}

# ------------------------------------------------------------ the machines

# As in guide-functions.sh, but from the root file system of the release.
boot_machine ()
{
  local here=$hosts_dir/$1 name=$1 group
  mount -t overlay overlay "$here/root" \
    -o "lowerdir=$cache/$suite,upperdir=$here/upper,workdir=$here/work"
  echo "$name" > "$here/root/etc/hostname"
  (
    for group in /sys/fs/cgroup/{unified,systemd,.}; do
      [ -d /run/systemd/system ] || [ ! -e "$group/cgroup.procs" ] || {
        mkdir -p "$group/$net-$name"
        echo "$BASHPID" > "$group/$net-$name/cgroup.procs"
      }
    done 2> /dev/null
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec \
      nsenter --net="/run/netns/$net-$name" systemd-nspawn -q \
      -D "$here/root" --boot --register=no "${keep_unit[@]}" \
      --machine="$net-$name" --hostname="$name" --resolv-conf=off \
      --console=pipe > "$here/boot.out" 2>&1 < /dev/null
  ) &
  pid[$name]=$!
  # The first children of systemd-nspawn only prepare the container.
  wait_for 60 "init[$name]=\$(pgrep -P ${pid[$name]} -x systemd)" ||
    fail "$(cat "$here/boot.out")"
  wait_for 60 "on_machine $name systemctl is-system-running --wait |
               grep -E 'running|degraded'" || fail "$(cat "$here/boot.out")"
}

# Stops the machines, and removes their mounts and cgroups.
end_machines ()
{
  local name
  for name in "${!init[@]}"; do
    # The container's processes would survive if only systemd-nspawn were
    # killed.
    [ -z "${pid[$name]:-}" ] || {
      kill -KILL "${init[$name]}"
      kill_nbdkit "$name"
    }
    umount -l "$hosts_dir/$name/root" || true
    tests/proxmox/disks.py remove "$hosts_dir/$name"
    find /sys/fs/cgroup/{unified,systemd,.}/"$net-$name" -depth -type d \
      -exec rmdir {} + 2> /dev/null || true
  done
}

# both COMMAND: runs COMMAND on alpha and then on beta.
both ()
{
  on_machine alpha bash -e -c "$1" && on_machine beta bash -e -c "$1"
}

# ------------------------------------------------------------- the scenario

# Starts a client of gamma's proxy.  It runs as long as $dir/load exists.
start_load ()
{
  touch "$dir/load"
  /usr/bin/python3 -c '
import nbd, os, sys, time
h = nbd.NBD()
h.connect_unix(sys.argv[1])
rounds = 0
while os.path.exists(sys.argv[2]):
  for i in range(64):
    h.pwrite(b"load" * 1024, 1 << 20 | i << 12)
  assert h.pread(64 << 12, 1 << 20) == b"load" * 65536
  rounds += 1
print(64 * rounds, "writes")' \
    "/proc/${init[gamma]}/root/run/duetproxy/disk.sock" "$dir/load" \
    > "$dir/load.out" 2>&1 &
  load=$!
  tracked+=("$load")
}

end_load ()
{
  rm "$dir/load"
  wait "$load" || fail "$suite: the client saw an error: $(cat "$dir/load.out")"
  cat "$dir/load.out"
}

node_pid ()
{
  on_machine "$1" systemctl show -P MainPID duet@disk
}

configuration='
  cd /root
  install -m 640 -g duet disk.conf disk.psk disk.nbd.psk /etc/duet'
ctl='duetctl -s /run/duet/disk/control'

previous_release ()
{
  in_root '
    cd /root
    psktool -u duet -p disk.psk
    psktool -u duet -p disk.nbd.psk
    printf "%s\n" "node=alpha 192.0.2.1" "node=beta 192.0.2.2" size=1G \
      tls-psk=/etc/duet/disk.psk nbd-tls-psk=/etc/duet/disk.nbd.psk > disk.conf'
  for name in alpha beta gamma; do
    on_machine "$name" bash -e -c "
      cd /root/previous/build/deb
      apt-get install -y -q ./{nbdkit-plugin-duet,duet-tools}_*.deb
      $configuration"
  done > "$dir/apt.out" 2>&1 || fail "$suite: $(tail "$dir/apt.out")"
  both 'systemctl enable -q --now duet@disk'
  on_machine gamma systemctl enable -q --now \
    duetproxy@disk.socket duetproxy@disk.service
  both "$ctl wait insync --timeout 60"
  say '0.8: pair and proxy run by their units'
}

# upgrade FOLDER: upgrades to the packages in FOLDER, while a client writes.
upgrade ()
{
  local name before
  start_load
  for name in alpha beta; do
    before=$(node_pid "$name")
    on_machine "$name" bash -e -c "apt-get install -y -q $1/*.deb" \
      > "$dir/apt.out" 2>&1 || fail "$suite: $(tail "$dir/apt.out")"
    [ "$(node_pid "$name")" = "$before" ] || fail "$suite: apt stopped $name"
    grep '^duet: these still run' "$dir/apt.out" > /dev/null ||
      fail "$suite: no restart notice on $name: $(cat "$dir/apt.out")"
    on_machine "$name" duetctl upgrade
    [ "$(node_pid "$name")" != "$before" ] ||
      fail "$suite: the node on $name was not restarted"
  done
  end_load
  [ "$(on_machine alpha bash -c "$ctl status --json" |
       jq '.version == .peer.version and (.replaced | not)')" = true ] ||
    fail "$suite: $(on_machine alpha bash -c "$ctl status")"
}

removal ()
{
  local name purge='apt-get purge -y -q nbdkit-plugin-duet duet-tools'
  ! on_machine alpha bash -c "$purge" > "$dir/apt.out" 2>&1 ||
    fail "$suite: the packages were removed while in use"
  grep 'not removed, because it is in use' "$dir/apt.out" > /dev/null ||
    fail "$suite: $(cat "$dir/apt.out")"
  both "$ctl wait insync --timeout 60"
  say 'not removed while it is in use'
  on_machine gamma systemctl disable -q --now \
    duetproxy@disk.socket duetproxy@disk.service
  both 'systemctl stop duet@disk'
  both "$purge" > "$dir/apt.out" 2>&1 || fail "$suite: $(tail "$dir/apt.out")"
  both '
    test -s /var/lib/duet/disk.img
    test -s /etc/duet/disk.psk
    test -z "$(find /etc/systemd -name "duet*")"'
  say 'purged: volumes, configuration and keys remain, unit links are removed'
}

# Reinstalls duet after its old UID was given to another user.
other_number ()
{
  both '
    old=$(id -u duet)
    userdel duet
    groupadd -g "$old" other && useradd -u "$old" -g other other
    apt-get install -y -q --allow-downgrades /root/duet/build/deb/*.deb \
      > /dev/null 2>&1
    test "$(id -u duet)" != "$old"
    systemctl enable -q --now duet@disk'
  both "$ctl wait insync --timeout 60"
  say 'reinstalled with another UID: the nodes run with the existing data'
}

from_sources ()
{
  both '
    systemctl stop duet@disk
    apt-get purge -y -q nbdkit-plugin-duet duet-tools > /dev/null 2>&1
    cd /root/duet
    make install > /root/install.out 2>&1
    cd /root && mv duet away
    systemctl enable -q --now duet@disk'
  both "$ctl wait insync --timeout 60"
  on_machine gamma systemctl start duetproxy@disk.socket duetproxy@disk.service
  start_load
  wait_for 20 'on_machine alpha bash -c "$ctl status --json" |
    jq -e ".requests.write.count + .requests.read.count > 100" ||
    on_machine beta bash -c "$ctl status --json" |
    jq -e ".requests.write.count + .requests.read.count > 100"'
  end_load
  say 'make install, the checkout moved away: runs'
}

for suite; do
  [ "${CHECK:-yes}" = no ] || tests/e2e/fresh.sh "$suite"
  hosts_dir=$dir/hosts-$suite
  make_root
  in_root 'cd /root/duet && make all'
  make_machines alpha beta gamma
  before_kills end_machines
  previous_release
  upgrade /root/duet/build/deb
  say 'upgraded from 0.8, under load'
  mkdir -p "$dir/duet/build/deb"
  cp "$cache/$suite"/root/duet/build/deb/*.deb "$dir/duet/build/deb"
  make_newer
  for name in alpha beta; do
    mkdir "/proc/${init[$name]}/root/root/newer"
    cp "$dir"/duet/build/deb/*.deb "/proc/${init[$name]}/root/root/newer"
  done
  upgrade /root/newer
  say 'upgraded from the previous build, under load'
  removal
  other_number
  from_sources
  end_machines
  remove_network
  tests/e2e/boot.sh "$suite" "$cache/$suite/root/duet/build/deb"
  init=() hosts=()
done
